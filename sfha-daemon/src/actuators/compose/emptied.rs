//! Decides whether a replicated Docker volume has lost its files to a prune, or has been emptied by those who use it.
//!
//! Docker prunes a volume that no container has. That happens between the start of a node's turn and the start of the
//! container, and between two runs of a container that a prune has removed. This module does no IO.

use serde::{Deserialize, Serialize};

/// What is known of a volume that has had files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Files {
    /// A container may have removed them since.
    InUse,
    /// It had them when its last container had stopped.
    AtRest,
    /// It has lost them while sfha had its containers down. sfha starts none of them.
    Emptied,
}

/// The containers of any project that have a volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Users {
    None,
    Down,
    Running,
}

#[derive(Debug, Clone, Copy)]
pub struct Look {
    pub has_files: bool,
    /// Its folder has changed since this node took its files over. An earlier change came with a snapshot.
    pub has_changed_here: bool,
    /// The owner has stopped or removed its containers, or their jobs have ended. It is unused, as on any server.
    pub is_left: bool,
    /// sfha has just stopped the project.
    pub is_last: bool,
}

impl Look {
    /// Whether the result of [`Self::judge`] can depend on the users. Asking Docker for them takes time.
    pub fn needs_users(&self, known: Option<Files>) -> bool {
        match known {
            Some(Files::Emptied) => true,
            _ if self.has_files => self.is_last,
            known => known.is_some(),
        }
    }

    pub fn judge(&self, known: Option<Files>, users: Users) -> Option<Files> {
        match known {
            _ if users == Users::Running => self.has_files.then_some(Files::InUse),
            // Files that an operator is copying back are not complete yet.
            Some(Files::Emptied) if !self.is_left => known,
            _ if self.has_files => Some(if self.is_last { Files::AtRest } else { Files::InUse }),
            _ if self.is_left => None,
            Some(Files::AtRest) => Some(Files::Emptied),
            Some(Files::InUse) if users == Users::None && self.has_changed_here => Some(Files::Emptied),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Files::{AtRest, Emptied, InUse};
    use super::*;

    const EMPTY: Look = Look { has_files: false, has_changed_here: true, is_left: false, is_last: false };
    const FULL: Look = Look { has_files: true, ..EMPTY };

    #[test]
    fn a_volume_counts_as_emptied_only_if_no_container_can_have_removed_its_files() {
        let (last, left) = (|it| Look { is_last: true, ..it }, |it| Look { is_left: true, ..it });
        let as_received = Look { has_changed_here: false, ..EMPTY };
        for (case, known, look, users, expected) in [
            ("it is new", None, EMPTY, Users::None, None),
            ("it gets files", None, FULL, Users::Running, Some(InUse)),
            ("its application empties it", Some(InUse), EMPTY, Users::Running, None),
            ("its application empties it and ends", Some(InUse), EMPTY, Users::Down, None),
            ("a socket goes at the stop", Some(InUse), last(EMPTY), Users::Down, None),
            ("a queue was empty at the power cut", Some(InUse), as_received, Users::None, None),
            ("its owner runs `down -v`", Some(InUse), left(EMPTY), Users::None, None),
            (
                "a prune comes in a takeover or between crashes",
                Some(InUse),
                EMPTY,
                Users::None,
                Some(Emptied),
            ),
            ("the project stops", Some(InUse), last(FULL), Users::Down, Some(AtRest)),
            ("another project still uses it", Some(InUse), last(FULL), Users::Running, Some(InUse)),
            ("the project starts again", Some(AtRest), FULL, Users::None, Some(InUse)),
            ("a prune came before a move", Some(AtRest), as_received, Users::Down, Some(Emptied)),
            ("it stays empty", Some(Emptied), last(as_received), Users::Down, Some(Emptied)),
            ("its files are being copied back", Some(Emptied), FULL, Users::None, Some(Emptied)),
            ("its owner starts it with files", Some(Emptied), FULL, Users::Running, Some(InUse)),
            ("its owner starts it without", Some(Emptied), EMPTY, Users::Running, None),
            ("its owner removes the project", Some(Emptied), left(EMPTY), Users::None, None),
        ] {
            assert_eq!(look.judge(known, users), expected, "{case}");
            assert!(look.needs_users(known) || look.judge(known, Users::None) == expected, "{case}");
        }
    }
}
