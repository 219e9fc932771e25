//! Which operator asked for what.
//!
//! A node sends a [`Note`] just before the message that carries out a request, so every member has it in time. The
//! author is neither in the command, which a coordinator with an older version would pass on without it, nor in the state,
//! whose hash has to be the same in all versions.

use std::collections::{BTreeSet, VecDeque};

use sfha_proto::history::Author;

use super::proposals::Proposals;
use crate::action::{Action, OperatorAction};
use crate::agreement::message::{Asked, GroupMessage, Note};
use crate::cluster::outbox::Outbox;
use crate::ids::Member;

/// Commands whose author is kept. A command that timed out is never applied, and leaves its author behind.
const MAX_COMMANDS: usize = 1024;

#[derive(Debug, Clone, Default)]
pub(crate) struct Authors {
    /// Of the request that is being handled.
    current: Option<Author>,
    /// Of commands that are not applied yet, with their member and number; oldest first.
    commands: VecDeque<(Member, u64, Author)>,
}

impl Authors {
    pub(crate) fn current(&self) -> Option<Author> {
        self.current.clone()
    }

    /// After a boot, a daemon can have the same process id and use the same numbers.
    pub(super) fn keep_only(&mut self, members: &BTreeSet<Member>) {
        self.commands.retain(|(member, ..)| members.contains(member));
    }

    /// The author of a command that is applied or refused now.
    pub(crate) fn take(&mut self, of: Member, seq: u64) -> Option<Author> {
        let at = self.commands.iter().rposition(|(member, number, _)| (*member, *number) == (of, seq))?;
        self.commands.remove(at).map(|(.., author)| author)
    }

    pub(crate) fn set_current(&mut self, author: Option<Author>) {
        self.current = author;
    }
}

pub(crate) fn note(by: Author, asked: Asked) -> GroupMessage {
    GroupMessage::Announce { names: BTreeSet::new(), note: Some(Box::new(Note { by, asked })) }
}

impl Proposals {
    /// Tells all members who has sent the request that is being handled.
    pub(crate) fn name_author(&self, out: &mut Outbox, asked: Asked) {
        if let Some(by) = self.authors.current() {
            out.multicast(note(by, asked));
        }
    }

    pub(crate) fn note_received(&mut self, out: &mut Outbox, from: Member, note: Note) {
        let Asked::Command { seq } = note.asked else {
            return out.push(Action::Record(OperatorAction::Asked(note)));
        };
        let commands = &mut self.authors.commands;
        commands.push_back((from, seq, note.by));
        if commands.len() > MAX_COMMANDS {
            commands.pop_front();
        }
    }
}
