//! Whether a container may start on a folder that is not replicated, such as a media disk. No IO.

use serde::{Deserialize, Serialize};

use crate::actuators::compose::{Content, Medium, Sight};

/// What a folder was like when a container last ran on it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Library {
    /// The machine ID of that node.
    pub node: String,
    pub had_files: bool,
    /// It was on a disk or a share of its own.
    pub was_mounted: bool,
}

fn is_mounted(sight: &Sight) -> bool {
    matches!(sight.medium, Medium::Disk | Medium::Share)
}

impl Library {
    pub fn seen(sight: &Sight, node: &str) -> Self {
        let had_files = sight.content == Content::Files;
        Self { node: node.to_owned(), had_files, was_mounted: is_mounted(sight) }
    }

    /// An empty folder is only the library if it was empty, or if its owner has emptied it on this very `node`.
    pub fn is_there(&self, sight: &Sight, node: &str) -> bool {
        match sight.content {
            _ if sight.is_accepted => true,
            Content::Files => true,
            Content::Unreadable => false,
            Content::Nothing | Content::Bare => {
                (!self.had_files || self.node == node) && (!self.was_mounted || is_mounted(sight))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use Content::{Bare, Files, Nothing, Unreadable};
    use Medium::{Disk, Share, System};

    use super::*;

    #[test]
    fn absent_data_is_never_taken_for_empty() {
        let sight =
            |(content, medium)| Sight { content, medium, site: Default::default(), is_accepted: false };
        for (case, before, now, node, expected) in [
            ("the other node has it, too", (Files, Disk), (Files, System), "other", true),
            ("the other node lacks the disk", (Files, Disk), (Bare, System), "other", false),
            ("the other node has an empty disk", (Files, Disk), (Bare, Disk), "other", false),
            ("the other node lacks an excluded folder", (Files, System), (Nothing, System), "other", false),
            ("the disk is not mounted after a boot", (Files, Disk), (Bare, System), "same", false),
            ("an empty share is not mounted", (Bare, Share), (Bare, System), "other", false),
            ("an empty share is mounted", (Bare, Share), (Bare, Share), "other", true),
            ("the share hangs", (Files, Share), (Unreadable, System), "same", false),
            ("the owner has emptied it", (Files, Disk), (Bare, Disk), "same", true),
            ("it has never had files", (Bare, System), (Nothing, System), "other", true),
        ] {
            let (library, now) = (Library::seen(&sight(before), "same"), sight(now));
            assert_eq!(library.is_there(&now, node), expected, "{case}");
            assert!(library.is_there(&Sight { is_accepted: true, ..now }, node), "{case}");
        }
    }
}
