//! Whether the copy of a folder would be easier to read than its original. A folder has the same rights on all nodes, but
//! its parents belong to each node, and they are often all that keeps other users out.

use std::collections::BTreeSet;
use std::path::Path;

use super::state::{Parents, Rights};

/// The tags of the entries of an ACL.
const NAMED_USER: u16 = 2;
const OWN_GROUP: u16 = 4;
const NAMED_GROUP: u16 = 8;

const ENTER: u32 = 0o1;

/// The number of a user whom no folder names.
const STRANGER: u32 = u32::MAX;

/// Each combination of groups is tried. Parents that differ, and name more groups than this, count as open.
const MAX_GROUPS: usize = 10;

impl Rights {
    /// The permissions and IDs of the ACL's entries with that tag. Linux ignores an ACL whose mask is empty.
    fn entries(&self, tag: u16) -> impl Iterator<Item = (u32, u32)> {
        let all = self.acl.get(4..).filter(|_| self.mode & 0o070 != 0).unwrap_or_default().as_chunks::<8>().0;
        let tagged = all.iter().filter(move |it| u16::from_le_bytes([it[0], it[1]]) == tag);
        tagged.map(|it| (u32::from(it[2]), u32::from_le_bytes([it[4], it[5], it[6], it[7]])))
    }

    /// The permission bits of a user other than root.
    fn granted_to(&self, user: u32, groups: &[u32]) -> u32 {
        let mask = (self.mode >> 3) & 0o7;
        let own_group = (self.entries(OWN_GROUP).next().map_or(mask, |(bits, _)| bits), self.group);
        let of_groups = self.entries(NAMED_GROUP).chain([own_group]).filter(|(_, id)| groups.contains(id));
        let of_groups = of_groups.map(|(bits, _)| bits).reduce(|all, bits| all | bits);
        let named = self.entries(NAMED_USER).find(|(_, id)| *id == user).map(|(bits, _)| bits);
        match named.or(of_groups) {
            _ if user == self.user => (self.mode >> 6) & 0o7,
            Some(bits) => bits & mask,
            None => self.mode & 0o7,
        }
    }

    /// These rights, with the numbers that an owner and a group of the same names have in the `original`. If an older release
    /// has recorded the original, the owners count as the same: its copies must still take over during an upgrade.
    fn numbered_as(&self, original: &Self) -> Self {
        let is_same =
            |index: usize| original.names[index].is_none() || self.names[index] == original.names[index];
        let user = if is_same(0) { original.user } else { self.user };
        Self { user, group: if is_same(1) { original.group } else { self.group }, ..self.clone() }
    }

    /// As `stat --format '%U:%G %a'` prints them.
    fn shown(&self) -> String {
        let name = |index: usize, id: u32| self.names[index].clone().unwrap_or_else(|| id.to_string());
        format!("{}:{} {:o}", name(0, self.user), name(1, self.group), self.mode)
    }
}

/// Finds a parent of `folder` that keeps a user out of the `original`, while that user would reach a copy below the
/// `own` parents. Returns its path, and the rights that it needs. `itself` has the rights of the folder, if they are
/// known. A parent that is missing in `own` will be created like the original's.
#[must_use]
pub fn open_parent(
    folder: &Path,
    itself: Option<&Rights>,
    original: &Parents,
    own: &Parents,
) -> Option<String> {
    let compared = folder.ancestors().skip(1).filter_map(|path| {
        let there = original.get(path)?;
        Some((path, there, own.get(path).map_or_else(|| there.clone(), |it| it.numbered_as(there))))
    });
    let parents = Vec::from_iter(compared);
    let differing = parents.iter().rfind(|(_, there, here)| *there != here)?;
    let all = || parents.iter().flat_map(|(_, there, here)| [*there, here]).chain(itself);
    let named = |tag| all().flat_map(move |it| it.entries(tag)).map(|(_, id)| id);
    let users = BTreeSet::from_iter(all().map(|it| it.user).chain(named(NAMED_USER)).chain([STRANGER]));
    let groups = BTreeSet::from_iter(all().map(|it| it.group).chain(named(NAMED_GROUP)));
    let barrier = |user: u32, groups: &[u32]| {
        let enters = |it: &Rights| it.granted_to(user, groups) & ENTER != 0;
        let reaches_copy = parents.iter().all(|(_, _, here)| enters(here))
            && itself.is_none_or(|it| it.granted_to(user, groups) != 0);
        parents.iter().rfind(|(_, there, _)| reaches_copy && !enters(there))
    };
    let (path, rights, _) = match groups.len() {
        count @ ..=MAX_GROUPS => (0..1_u32 << count).find_map(|choice| {
            let chosen = groups.iter().enumerate().filter(|(index, _)| (choice >> index) & 1 == 1);
            let chosen = Vec::from_iter(chosen.map(|(_, id)| *id));
            users.iter().filter(|it| **it != 0).find_map(|user| barrier(*user, &chosen))
        })?,
        _ => differing,
    };
    Some(format!("{} ({})", path.display(), rights.shown()))
}

/// The parents whose rights become those of the original: a primary has them as `own`, and had them as `before`. A node
/// that merely differs from the original changes nothing by taking over.
pub fn changed_parents(original: &Parents, before: &Parents, mut own: Parents) -> Parents {
    own.retain(|path, rights| !original.contains_key(path) || before.get(path) != Some(rights));
    own
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Parses `MODE USER GROUP`, which may be followed by `uID` or `gID` for an ACL that lets them enter, `=NAME`,
    /// or `?` for a record without names.
    fn rights(text: &str) -> Rights {
        let words = Vec::from_iter(text.split(' '));
        let (mode, user, group) = (u32::from_str_radix(words[0], 8), words[1].parse(), words[2].parse());
        let mut rights =
            Rights { mode: mode.unwrap(), user: user.unwrap(), group: group.unwrap(), ..Rights::default() };
        rights.names = [words[1], words[2]].map(|it| Some(it.to_owned()));
        match words.get(3).map(|it| it.split_at(1)) {
            Some(("?", _)) => rights.names = [None, None],
            Some(("=", name)) => rights.names = [name, name].map(|it| Some(it.to_owned())),
            Some((kind, id)) => {
                let tag = if kind == "u" { NAMED_USER } else { NAMED_GROUP } as u8;
                let start = [2, 0, 0, 0, OWN_GROUP as u8, 0, 0, 0, 0, 0, 0, 0, tag, 0, 5, 0];
                rights.acl = [&start[..], &id.parse::<u32>().unwrap().to_le_bytes()].concat();
            }
            None => {}
        }
        rights
    }

    /// Parses the rights of `/a` and `/a/b`, separated by a comma.
    fn parents(text: &str) -> Parents {
        ["/a", "/a/b"].into_iter().zip(text.split(", ")).map(|(path, it)| (path.into(), rights(it))).collect()
    }

    #[test]
    fn a_copy_is_open_if_any_user_reaches_it_and_not_the_original() {
        for (original, own, itself, open) in [
            ("700 0 0", "700 0 0", "755 0 0", None),
            ("755 0 0", "700 0 0", "755 0 0", None),
            ("700 0 0", "755 0 0", "755 0 0", Some("/a (0:0 700)")),
            ("700 0 0", "711 0 0", "755 0 0", Some("/a (0:0 700)")),
            ("700 0 0", "744 0 0", "755 0 0", None),
            ("700 0 0", "755 0 0", "700 0 0", None),
            ("700 0 0", "755 0 0", "700 9 9", Some("/a (0:0 700)")),
            ("750 0 4", "750 0 5", "755 0 0", Some("/a (0:4 750)")),
            ("705 0 4", "755 0 0", "755 0 0", Some("/a (0:4 705)")),
            ("700 7 7", "700 8 8", "755 0 0", Some("/a (7:7 700)")),
            ("750 7 7 =anna", "750 8 8 =anna", "755 0 0", None),
            ("750 7 7 =anna", "750 8 8 =ben", "755 0 0", Some("/a (anna:anna 750)")),
            ("750 7 7 ?", "750 8 8 =anna", "755 0 0", None),
            ("750 7 7 ?", "755 8 8 =anna", "755 0 0", Some("/a (7:7 750)")),
            ("750 0 0", "750 0 0 u9", "755 0 0", Some("/a (0:0 750)")),
            ("750 0 0 u9", "750 0 0 g9", "755 0 0", Some("/a (0:0 750)")),
            ("750 0 4 u9", "750 0 4", "755 0 0", Some("/a (0:4 750)")),
            ("750 0 0 u9", "700 9 9", "755 0 0", None),
            ("755 0 0, 700 0 0", "755 0 0", "755 0 0", None),
            ("700 0 0, 755 0 0", "755 0 0", "755 0 0", Some("/a (0:0 700)")),
            ("700 0 0, 755 0 0", "755 0 0, 700 0 0", "755 0 0", None),
            ("755 0 0, 700 0 0", "755 0 0, 755 0 0", "755 0 0", Some("/a/b (0:0 700)")),
        ] {
            let found =
                open_parent("/a/b/c".as_ref(), Some(&rights(itself)), &parents(original), &parents(own));
            assert_eq!(found.as_deref(), open, "{original} | {own} | {itself}");
        }
    }

    #[test]
    fn only_a_change_on_a_primary_changes_the_rights_of_the_original() {
        for (original, before, own, count) in [
            ("755 0 0", "700 0 0", "700 0 0", 0),
            ("755 0 0", "755 0 0", "700 0 0", 1),
            ("700 0 0", "700 0 0", "755 0 0", 1),
            ("755 0 0", "755 0 0, 700 0 0", "755 0 0, 700 0 0", 1),
        ] {
            assert_eq!(changed_parents(&parents(original), &parents(before), parents(own)).len(), count);
        }
    }
}
