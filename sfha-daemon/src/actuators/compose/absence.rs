//! Absent data is never taken for empty. Docker would make an empty folder in the place of a disk, a share or a Docker
//! volume that this node lacks, and the application would then forget its library, or write to the wrong disk.
//!
//! Each node keeps a [`Book`] of the places that a project mounts outside its replicated folders, and the nodes merge
//! their books. This file decides, without IO, whether a container may start on what this node has at such a place.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::{Deserialize, Serialize};

mod books;
mod places;
mod sight;
#[cfg(test)]
mod tests;

pub use books::{Books, Shared};
pub use places::{Places, Volume};
pub use sight::{Look, Looks};

/// What a place contains.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Content {
    Nothing,
    /// At most empty folders, such as Docker makes.
    Bare,
    Files,
    /// Its disk or its share fails, or does not answer.
    Unreadable,
}

/// What a place lies on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Medium {
    /// A file system of the system, which says nothing about another node.
    System,
    Memory,
    Disk,
    Share,
}

/// Where a place is on this node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Site {
    /// Its path without symbolic links.
    pub real: String,
    /// The innermost mount point at or above it, except `/`.
    mount: Option<String>,
    /// Tells this mount from earlier and later ones at that point.
    mounting: Option<String>,
}

/// What this node finds at a place now.
#[derive(Debug, Clone)]
pub struct Sight {
    pub content: Content,
    pub medium: Medium,
    pub site: Site,
    /// The owner says that the folder is meant to be as it is.
    pub is_accepted: bool,
}

/// A place as it was on the node that has used it last. Of two, the greater one counts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Seen {
    /// Rises when another node uses the place. It is 0 for what a node has found before any has been seen to use it.
    turn: u64,
    /// Rises when the place changes on that node.
    revision: u64,
    has_files: bool,
    medium: Medium,
    node: String,
}

/// What a node knows of the places of one project, by their keys.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Book {
    /// The nodes that have looked whether they have data of the project.
    looked: BTreeSet<String>,
    last: BTreeMap<String, Seen>,
    /// Where each place was when this node last had it. Other nodes ignore this.
    sites: BTreeMap<String, Site>,
    /// The folder of each anonymous volume that is not replicated. Other nodes ignore this, too.
    anonymous: BTreeMap<String, String>,
}

/// What a project's settings say about a place.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Role {
    /// It is only read, or it is excluded: the owner provides it on each node.
    Provided,
    /// A folder that is written, and stays behind in a move.
    Folder,
    /// The same for a Docker volume. Nobody copies one by hand, so files on another node are those of an earlier run.
    Volume,
    /// It is written, and `local_data` says that each node has its own.
    Local,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Verdict {
    Start,
    /// The folder has to be mounted or filled here.
    Absent,
    /// The Docker volume has its data on another node.
    Elsewhere,
    /// It is bare here, and a node that may have its files has not said so yet.
    Unheard,
}

/// A place on this node.
struct Case<'a> {
    key: &'a str,
    role: Role,
    sight: &'a Sight,
    me: &'a str,
}

impl Book {
    /// Whether a container may start on a place. `others` are the other nodes that may run the project.
    fn verdict(&self, case: &Case<'_>, others: &BTreeSet<String>) -> Verdict {
        let Case { key, role, sight, me } = *case;
        if sight.is_accepted {
            return Verdict::Start;
        }
        if sight.content == Content::Unreadable || self.has_lost_mount(case) {
            return Verdict::Absent;
        }
        let (last, has_files) = (self.last.get(key), sight.content == Content::Files);
        if role == Role::Local && last.is_none_or(|it| it.medium != Medium::Share) {
            return Verdict::Start;
        }
        let (is_used, is_of_other) =
            (last.is_some_and(|it| it.turn > 0), last.is_some_and(|it| it.node != me));
        match role {
            Role::Volume if is_of_other && (is_used || !has_files) => return Verdict::Elsewhere,
            _ if has_files => return Verdict::Start,
            // Its first files may be younger than the book.
            Role::Folder if is_of_other && is_used => return Verdict::Absent,
            _ => {}
        }
        if let Some(last) = last {
            // A disk that comes back empty is another disk, or a pool without its members.
            let is_emptied = !is_of_other && self.sites.get(key) == Some(&sight.site);
            let is_volatile = last.medium == Medium::Memory && sight.medium == Medium::Memory;
            let lacks_mount = last.medium != Medium::System && sight.medium == Medium::System;
            if lacks_mount || (last.has_files && !is_emptied && !is_volatile) {
                return Verdict::Absent;
            }
        }
        if is_used || others.is_subset(&self.looked) { Verdict::Start } else { Verdict::Unheard }
    }

    /// Files below the mount point of a missing disk are strays.
    fn has_lost_mount(&self, Case { key, sight, .. }: &Case<'_>) -> bool {
        let Some(before) = self.sites.get(*key).and_then(|it| it.mount.as_deref()) else { return false };
        Path::new(&sight.site.real).starts_with(before)
            && sight.site.mount.as_ref().is_none_or(|now| !Path::new(now).starts_with(before))
    }

    /// Notes what this node has at a place. `is_in_use`: a container of the project runs on it.
    fn learn(&mut self, case: &Case<'_>, is_in_use: bool) {
        let Case { key, sight, me, .. } = *case;
        let has_files = sight.content == Content::Files;
        if self.has_lost_mount(case) && !sight.is_accepted {
            // The next mount may get the same number.
            self.sites.entry(key.to_owned()).and_modify(|it| it.mounting = None);
            return;
        }
        let is_absent = self.verdict(case, &BTreeSet::new()) != Verdict::Start;
        if sight.content == Content::Unreadable || (is_absent && !has_files) {
            return;
        }
        self.sites.insert(key.to_owned(), sight.site.clone());
        let last = self.last.get(key);
        let (turn, revision) = match last {
            Some(last) if last.node == me && (last.turn > 0 || !is_in_use) => {
                if (last.has_files, last.medium) == (has_files, sight.medium) {
                    return;
                }
                (last.turn, last.revision.saturating_add(1))
            }
            // To run without the files of another node does not say that these are gone.
            Some(_) if sight.is_accepted && !has_files => return,
            _ if is_in_use => (last.map_or(0, |it| it.turn).saturating_add(1), 0),
            _ if has_files || sight.medium != Medium::System => (0, 0),
            _ => return,
        };
        self.note(key, Seen { turn, revision, has_files, medium: sight.medium, node: me.to_owned() });
    }

    /// Stops waiting for a disk inside a mounted folder, once the owner has removed even its mount point.
    fn forget(&mut self, key: &str, me: &str) {
        if let Some(last) = self.last.get_mut(key).filter(|it| it.node == me)
            && self.sites.remove(key).is_some()
        {
            (last.revision, last.has_files, last.medium) =
                (last.revision.saturating_add(1), false, Medium::System);
        }
    }

    fn note(&mut self, key: &str, seen: Seen) {
        if self.last.get(key).is_none_or(|it| *it < seen) {
            self.last.insert(key.to_owned(), seen);
        }
    }

    /// Takes over what another node knows better.
    fn merge(&mut self, other: Self) {
        self.looked.extend(other.looked);
        other.last.into_iter().for_each(|(key, seen)| self.note(&key, seen));
    }
}
