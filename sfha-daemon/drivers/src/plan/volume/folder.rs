//! Whether a folder of the host is used, imported, put back after an interrupted import, or replaced at a removal.

use serde::{Deserialize, Serialize};

/// What a node has at the path of a folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Content {
    /// Nothing exists at the path.
    Absent,
    /// A folder without entries, or a file without bytes.
    Empty,
    /// A plain folder or file with data.
    Files,
    /// The mount of a volume, or its placeholder.
    Volume,
}

/// Whether a folder with that content may be imported. An absent folder does not count as an empty one, except in a new
/// project, where Docker would have created it at the first start.
pub fn may_import(content: Content, is_new_project: bool) -> bool {
    match content {
        Content::Absent => is_new_project,
        Content::Volume => false,
        Content::Empty | Content::Files => true,
    }
}

/// Whether the application may go on with a plain folder whose import into its existing volume has failed. It has used
/// that folder until now if this node `was_primary`.
pub fn may_stay_plain(content: Content, was_primary: bool) -> bool {
    was_primary && may_import(content, false)
}

/// Returns the path from which the first import has to copy a folder, or `None` if the folder may start empty.
/// `origin` is the anonymous Docker volume that a container has for it now, and `seen` is what this function returned
/// last time. Files that were once seen stay required, although their container or their folder has gone since.
pub fn source_of<'a>(
    folder: &'a str,
    exists: bool,
    origin: Option<&'a str>,
    seen: Option<&'a str>,
) -> Option<&'a str> {
    origin.or(seen).or(exists.then_some(folder))
}

/// Returns the index of the first folder that shows that no backup was unpacked on this node. A primary that an
/// operator has chosen, and that has no copy, starts from such a backup in its own folders.
#[must_use]
pub fn first_unrestored(contents: &[Content]) -> Option<usize> {
    contents.iter().position(|it| !may_import(*it, false) || !contents.contains(&Content::Files))
}

/// Whether sfha has to wait for the programs in an original to leave, because no lock would keep them from writing.
pub fn must_be_left(has_visitors: bool, is_lockable: impl FnOnce() -> bool) -> bool {
    has_visitors && !is_lockable()
}

/// Whether an earlier attempt at a removal has already put a plain folder in place, which may have been written to
/// since. `copy` is the inode that the attempt was about to put there. A mount may have the same inode number.
pub fn is_released(copy: u64, inode: u64, content: Content) -> bool {
    inode == copy && content != Content::Volume
}

/// What is found after an import has begun to replace a folder with a mount.
#[derive(Debug, Clone, Copy)]
pub struct Replacement {
    pub folder: Content,
    /// What is at the name under which the original was to be kept.
    pub aside: Content,
    /// Programs were in the original, so it may be locked. An empty original that is locked looks like a placeholder.
    pub had_visitors: bool,
    pub is_in_volume: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Recovery {
    /// The original has never moved, and the placeholder still has the name that was meant for the original.
    RemovePlaceholder,
    LeaveAside,
    PutBack,
    Forget,
}

impl Replacement {
    pub fn recovery(self) -> Recovery {
        match self.aside {
            Content::Volume if !self.had_visitors => Recovery::RemovePlaceholder,
            Content::Empty if self.folder == Content::Files => Recovery::RemovePlaceholder,
            _ if self.is_in_volume => Recovery::LeaveAside,
            Content::Absent => Recovery::Forget,
            Content::Volume | Content::Empty | Content::Files => Recovery::PutBack,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Content::{Absent, Empty, Files, Volume};
    use super::Recovery::{Forget, LeaveAside, PutBack, RemovePlaceholder};
    use super::*;

    #[test]
    fn only_a_new_project_imports_an_absent_folder() {
        let verdicts =
            |is_new_project| [Absent, Empty, Files, Volume].map(|it| may_import(it, is_new_project));
        assert_eq!([false, true].map(verdicts), [[false, true, true, false], [true, true, true, false]]);
    }

    #[test]
    fn only_the_last_primary_goes_on_with_a_folder_that_it_cannot_import() {
        for (content, was_primary, verdict) in [
            (Files, true, true),
            (Empty, true, true),
            (Files, false, false),
            (Absent, true, false),
            (Volume, true, false),
        ] {
            assert_eq!(may_stay_plain(content, was_primary), verdict, "{content:?}");
        }
    }

    #[test]
    fn a_folder_only_starts_empty_if_its_files_were_never_seen() {
        for (exists, origin, seen, source) in [
            (false, None, None, None),
            (true, None, None, Some("/own")),
            (false, None, Some("/own"), Some("/own")),
            (false, None, Some("/old"), Some("/old")),
            (true, None, Some("/old"), Some("/old")),
            (true, Some("/new"), Some("/old"), Some("/new")),
        ] {
            assert_eq!(source_of("/own", exists, origin, seen), source, "{exists} {origin:?} {seen:?}");
        }
    }

    #[test]
    fn a_service_only_starts_again_from_a_backup_that_has_all_its_folders_and_some_files() {
        let cases = [[Files, Empty], [Files, Absent], [Files, Volume], [Empty, Empty]];
        assert_eq!(cases.map(|it| first_unrestored(&it)), [None, Some(1), Some(1), Some(0)]);
    }

    #[test]
    fn programs_have_to_leave_an_original_that_cannot_be_locked() {
        let cases = [(false, false), (true, true), (true, false)];
        assert_eq!(
            cases.map(|(has_visitors, locks)| must_be_left(has_visitors, || locks)),
            [false, false, true]
        );
    }

    #[test]
    fn a_released_folder_stays_released_when_its_owner_empties_it() {
        let found = [(7, Files), (7, Empty), (7, Volume), (8, Files)];
        assert_eq!(found.map(|(inode, content)| is_released(7, inode, content)), [true, true, false, false]);
    }

    #[test]
    fn an_original_goes_back_unless_it_has_never_moved_or_the_volume_has_its_folder() {
        for (folder, aside, had_visitors, outcomes) in [
            (Files, Absent, false, [Forget, LeaveAside]),
            (Files, Empty, false, [RemovePlaceholder, RemovePlaceholder]),
            (Files, Volume, false, [RemovePlaceholder, RemovePlaceholder]),
            (Absent, Files, false, [PutBack, LeaveAside]),
            (Empty, Files, false, [PutBack, LeaveAside]),
            (Volume, Files, true, [PutBack, LeaveAside]),
            (Volume, Empty, false, [PutBack, LeaveAside]),
            (Volume, Volume, true, [PutBack, LeaveAside]),
        ] {
            let recovery =
                |is_in_volume| Replacement { folder, aside, had_visitors, is_in_volume }.recovery();
            assert_eq!([false, true].map(recovery), outcomes, "{folder:?} {aside:?}");
        }
    }
}
