//! Messages of the group, in the order in which all members receive them.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::Cluster;
use super::fencing::Before;
use super::removal::removed_node;
use crate::action::{Action, OperatorAction};
use crate::agreement::message::{GroupMessage, Outcome, Unwritten};
use crate::ids::{Member, NodeId};
use crate::state::command::Command;
use crate::time::Time;

impl Cluster {
    pub(super) fn delivered(&mut self, from: Member, message: GroupMessage, now: Time) {
        self.take_proof(from, &message, now);
        if matches!(message, GroupMessage::SyncStart { .. }) && self.group.has_process(&from) {
            self.rounds.add_daemon(from);
        }
        if !self.rounds.members().contains(&from) {
            return;
        }
        // These change neither the state nor the ledger.
        let changes_nothing = matches!(
            message,
            GroupMessage::Ack { .. }
                | GroupMessage::Command { .. }
                | GroupMessage::Announce { .. }
                | GroupMessage::Carrier { .. }
                | GroupMessage::TestCarrier { .. }
        );
        match message {
            GroupMessage::SyncStart { round } => self.say_hello(round, now),
            GroupMessage::Quorate { ring } => {
                if self.rounds.is_in_step() && self.rounds.first() == Some(from) {
                    self.rounds.confirm(ring);
                    self.outbox.dirty.mark_all();
                }
            }
            GroupMessage::Hello(hello) => self.hello_received(from, *hello, now),
            GroupMessage::Mute { round, members } => self.mute_received(round, &members, now),
            GroupMessage::Snapshot { round, state } => self.snapshot_received(from, round, *state, now),
            GroupMessage::Command { seq, command } => self.command_received(from, seq, command),
            GroupMessage::Apply { of, seq, command } => self.apply_command(from, of, seq, &command, now),
            GroupMessage::Ack { of, seq, written, reason } => {
                self.acknowledged(from, (of, seq), if written { Ok(()) } else { Err(reason) }, now);
            }
            GroupMessage::Announce { note: Some(note), .. } => self.note_received(from, *note),
            GroupMessage::Announce { names, note: None } => self.announcement_received(from, &names),
            GroupMessage::Carrier { name, report } => self.carrier_reported(from.node, &name, *report),
            GroupMessage::Condition(condition) => {
                self.conditions.received(from, (*condition).clone());
                self.change_ledger(from, GroupMessage::Condition(condition));
            }
            GroupMessage::TestCarrier { name, number } => self.carriers.test(&name, number),
            GroupMessage::Released { .. }
            | GroupMessage::Take { .. }
            | GroupMessage::Report { .. }
            | GroupMessage::Retry
            | GroupMessage::Move { .. }
            | GroupMessage::CleanUp { .. }
            | GroupMessage::Restart { .. }
            | GroupMessage::Checked { .. }
            | GroupMessage::Failures { .. }
            | GroupMessage::Stray { .. }
            | GroupMessage::Conflict { .. }
            | GroupMessage::Impaired { .. }
            | GroupMessage::Guarded { .. }
            | GroupMessage::StandbyUnit { .. }
            | GroupMessage::Followers { .. }
            | GroupMessage::Copy { .. }
            | GroupMessage::Leaving => self.change_ledger(from, message),
        }
        if !changes_nothing {
            self.place_marked();
        }
    }

    /// The coordinator puts commands in order.
    fn command_received(&mut self, from: Member, seq: u64, command: Command) {
        if self.applies(&command) && !matches!(command, Command::BeginEpoch { .. }) {
            if self.is_coordinator() {
                self.outbox.multicast(GroupMessage::Apply { of: from, seq, command });
            }
        } else if self.is_from_me(from) {
            self.proposals.rejected(seq);
        }
    }

    /// Either all members apply a command or none does: they must agree, and the begin of the epoch must be on most
    /// disks. Every member sees both at the same point of the order.
    fn apply_command(&mut self, from: Member, of: Member, seq: u64, command: &Command, now: Time) {
        let begins = self.rounds.is_confirmed() && matches!(command, Command::BeginEpoch { .. });
        let mine = self.is_from_me(of);
        let in_order = self.rounds.is_in_step() && self.rounds.first() == Some(from);
        if !in_order || !self.applies(command) {
            if mine {
                self.proposals.rejected(seq);
            }
            return;
        }
        let refusal = removed_node(command).and_then(|node| self.cannot_go(node));
        let (before, inputs) = (Before::of(command, &self.state), self.plan_inputs());
        let authored = self.proposals.authors.take(of, seq).map(|by| (by, Arc::clone(self.state.shared())));
        let was_harmless = self.state.fencing.is_known_harmless(self.settings.me);
        match refusal.map_or_else(|| self.state.apply(command), Err) {
            Err(failure) if mine => {
                let refused = self.refused(seq, failure);
                self.fencing.refused(refused, &self.state, now);
            }
            Err(_) => {}
            Ok(configured) => {
                if configured {
                    self.ledger.add_resources(&self.state);
                }
                if self.plan_inputs() != inputs {
                    self.outbox.dirty.mark_all();
                }
                if mine {
                    self.applied(seq, now);
                }
                self.fencing_applied(command, before, now);
                if was_harmless && !self.state.fencing.is_known_harmless(self.settings.me) {
                    self.fencing.returned((of, seq));
                }
                if begins {
                    self.rounds.begin_epoch((of, seq));
                }
                self.follow_removal(of, seq, command, now);
                if self.state.is_provisional() {
                    self.acknowledge((of, seq), Err(Some(Unwritten::Provisional)));
                } else {
                    self.persist(vec![(of, seq)], now);
                }
                if let Some((by, before)) = authored {
                    let after = Arc::clone(self.state.shared());
                    self.outbox.push(Action::Record(OperatorAction::Changed { by, before, after }));
                }
            }
        }
    }

    fn change_ledger(&mut self, from: Member, message: GroupMessage) {
        self.rounds.amend_hello(from, &message);
        self.handovers.count(&message);
        self.mark_changed(from, &message);
        let confirmed = self.rounds.is_confirmed();
        if self.is_from_me(from) {
            self.own_message_delivered(&message, confirmed);
        }
        let forgotten = self.follow_message(from.node, &message, confirmed);
        self.ledger.apply(from.node, message, &self.state, self.rounds.members(), confirmed);
        for name in forgotten {
            self.forget_failures(&name);
        }
    }

    /// What this node was waiting for.
    fn own_message_delivered(&mut self, message: &GroupMessage, confirmed: bool) {
        match message {
            GroupMessage::Released { name, .. } => self.held.release_delivered(name),
            GroupMessage::Report { name, outcome: Outcome::Failed(_) } => self.held.failure_delivered(name),
            GroupMessage::Take { name } => self.takeovers.delivered(name),
            GroupMessage::Move { names, to } if confirmed => self.moves.delivered(names, *to),
            GroupMessage::CleanUp { .. } | GroupMessage::Restart { .. } => {
                self.service_request_delivered(message, confirmed)
            }
            GroupMessage::Leaving => self.leaving.delivered(),
            _ => {}
        }
    }

    /// A message is about to change the ledger. Returns the resources whose failures this node is to forget afterwards.
    fn follow_message(&mut self, from: NodeId, message: &GroupMessage, confirmed: bool) -> BTreeSet<String> {
        if let GroupMessage::Move { names, to } = message
            && confirmed
            && *to == self.settings.me
        {
            names.iter().for_each(|name| self.impairments.recovered(name));
        }
        if let GroupMessage::Restart { name } = message
            && confirmed
        {
            self.restart_on_request(name);
        }
        self.follow_findings(from, message, confirmed);
        match message {
            GroupMessage::Move { names, to } if confirmed && *to == self.settings.me => names.clone(),
            GroupMessage::CleanUp { name } if confirmed => BTreeSet::from([name.clone()]),
            _ => BTreeSet::new(),
        }
    }
}
