//! Messages of the group, in the order in which all members receive them.

use std::collections::BTreeSet;
use std::sync::Arc;

use sfha_proto::ErrorCode;

use crate::action::{Action, OperatorAction};
use crate::agreement::message::{GroupMessage, Hello, Outcome, Unwritten};
use crate::agreement::vouching::LeaseMessage;
use crate::cluster::Cluster;
use crate::cluster::dirty::Names;
use crate::cluster::grants::fencing::Before;
use crate::cluster::grants::placing::{mark_changed, plan_inputs};
use crate::cluster::local::expecting::expect_lost;
use crate::cluster::local_state::LocalState;
use crate::cluster::log::disk::acknowledge;
use crate::cluster::log::majority::disks_needed;
use crate::cluster::log::provisional::applies;
use crate::cluster::log::removal::{cannot_go, removed_node};
use crate::cluster::membership::group::QuorumView;
use crate::event::LeaveReason;
use crate::ids::{Member, NodeId, Ring, Round};
use crate::state::ClusterState;
use crate::state::command::Command;
use crate::time::Time;

impl Cluster {
    pub(super) fn delivered(&mut self, from: Member, message: GroupMessage, now: Time) {
        self.membership.take_proof(&mut self.outbox, from, &message, now);
        if matches!(message, GroupMessage::SyncStart { .. }) && self.membership.group.has_process(&from) {
            self.membership.rounds.add_daemon(from);
        }
        if !self.membership.rounds.members().contains(&from) {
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
                | GroupMessage::Lease(_)
        );
        match message {
            GroupMessage::SyncStart { round } => self.say_hello(round, now),
            GroupMessage::Quorate { ring } => {
                if self.membership.rounds.is_in_step() && self.membership.rounds.first() == Some(from) {
                    self.quorum_confirmed(ring, now);
                }
            }
            GroupMessage::Lease(message) => self.lease_message(from, message, now),
            GroupMessage::Hello(hello) => self.hello_received(from, *hello, now),
            GroupMessage::Mute { round, members } => self.mute_received(round, &members, now),
            GroupMessage::Snapshot { round, state } => self.snapshot_received(from, round, *state, now),
            GroupMessage::Command { seq, command } => self.log.proposals.command_received(
                group_context!(self),
                &mut self.outbox,
                from,
                seq,
                command,
            ),
            GroupMessage::Apply { of, seq, command } => self.apply_command(from, of, seq, &command, now),
            GroupMessage::Ack { of, seq, written, reason } => {
                self.acknowledged(from, (of, seq), if written { Ok(()) } else { Err(reason) }, now);
            }
            GroupMessage::Announce { note: Some(note), .. } => {
                self.log.proposals.note_received(&mut self.outbox, from, *note)
            }
            GroupMessage::Announce { names, note: None } => self.requests.announcements.received(
                grant_context!(self),
                &self.local.held,
                &mut self.outbox,
                from,
                &names,
            ),
            GroupMessage::Carrier { name, report } => {
                self.local.carriers.carrier_reported(grant_context!(self), from.node, &name, *report)
            }
            GroupMessage::Condition(condition) => {
                self.local.conditions.received(from, (*condition).clone());
                self.change_ledger(from, GroupMessage::Condition(condition));
            }
            GroupMessage::TestCarrier { name, number } => self.local.carriers.test(&name, number),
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

    fn quorum_confirmed(&mut self, ring: Ring, now: Time) {
        self.membership.rounds.confirm(ring);
        if self.membership.accept_tickets(node_context!(self), self.local.held.len(), now) {
            self.grants.count_promises(group_context!(self));
            self.local.held.accept_round(grant_context!(self), now);
        }
        self.requests.moves.send_again(&self.grants.ledger, &mut self.outbox);
        self.outbox.dirty.mark_all();
    }

    fn lease_message(&mut self, from: Member, message: LeaseMessage, now: Time) {
        match message {
            LeaseMessage::Closed { round, promises } if self.membership.is_in_round(round) => {
                self.grants.missing_leases.reported(from.node, promises, now);
                self.grants.count_promises(group_context!(self));
                self.outbox.dirty.held = Names::All;
            }
            _ => self.membership.lease_message(node_context!(self), &mut self.outbox, from, &message, now),
        }
    }

    /// Either all members apply a command or none does: they must agree, and the begin of the epoch must be on most
    /// disks. Every member sees both at the same point of the order.
    fn apply_command(&mut self, from: Member, of: Member, seq: u64, command: &Command, now: Time) {
        let begins = self.membership.rounds.is_confirmed() && matches!(command, Command::BeginEpoch { .. });
        let mine = self.membership.is_from_me(of);
        let in_order = self.membership.rounds.is_in_step() && self.membership.rounds.first() == Some(from);
        if !in_order || !applies(group_context!(self), command) {
            if mine {
                self.log.proposals.rejected(seq);
            }
            return;
        }
        let refusal = removed_node(command).and_then(|node| cannot_go(group_context!(self), node));
        let (before, inputs) = (Before::of(command, &self.state), plan_inputs(group_context!(self)));
        let authored =
            self.log.proposals.authors.take(of, seq).map(|by| (by, Arc::clone(self.state.shared())));
        let was_harmless = self.state.fencing.is_known_harmless(self.settings.me);
        match refusal.map_or_else(|| self.state.apply(command), Err) {
            Err(failure) if mine => {
                let refused = self.log.proposals.refused(&mut self.outbox, seq, failure);
                self.grants.fencing.refused(refused, &self.state, now);
            }
            Err(_) => {}
            Ok(configured) => {
                if configured {
                    self.grants.ledger.add_resources(&self.state);
                }
                if plan_inputs(group_context!(self)) != inputs {
                    self.outbox.dirty.mark_all();
                }
                if mine {
                    self.log.proposals.applied(group_context!(self), seq, now);
                }
                self.grants.fencing.applied(group_context!(self), &self.log.proposals, command, before, now);
                if was_harmless && !self.state.fencing.is_known_harmless(self.settings.me) {
                    self.grants.fencing.returned((of, seq));
                }
                if begins {
                    self.membership.rounds.begin_epoch((of, seq));
                }
                self.log.follow_removal(group_context!(self), of, seq, command, now);
                if self.state.is_provisional() {
                    acknowledge(
                        group_context!(self),
                        &mut self.outbox,
                        (of, seq),
                        Err(Some(Unwritten::Provisional)),
                    );
                } else {
                    self.log.disk.persist(group_context!(self), &mut self.outbox, vec![(of, seq)], now);
                }
                if let Some((by, before)) = authored {
                    let after = Arc::clone(self.state.shared());
                    self.outbox.push(Action::Record(OperatorAction::Changed { by, before, after }));
                }
            }
        }
    }

    fn change_ledger(&mut self, from: Member, message: GroupMessage) {
        self.membership.rounds.amend_hello(from, &message);
        self.local.handovers.count(&message);
        mark_changed(group_context!(self), &mut self.outbox, from, &message);
        let confirmed = self.membership.rounds.is_confirmed();
        if let GroupMessage::Take { name } = &message
            && confirmed
        {
            self.grants.missing_leases.taken(name);
        }
        if self.membership.is_from_me(from) {
            self.own_message_delivered(&message, confirmed);
        }
        let forgotten =
            self.local.follow_message(grant_context!(self), &mut self.outbox, from.node, &message, confirmed);
        self.grants.ledger.apply(
            from.node,
            message,
            &self.state,
            self.membership.rounds.members(),
            confirmed,
        );
        for name in forgotten {
            self.local.services.forget_failures(grant_context!(self), &mut self.outbox, &name);
        }
    }

    /// What this node was waiting for.
    fn own_message_delivered(&mut self, message: &GroupMessage, confirmed: bool) {
        match message {
            GroupMessage::Released { name, .. } => self.local.held.release_delivered(name),
            GroupMessage::Report { name, outcome: Outcome::Failed(_) } => {
                self.local.held.failure_delivered(name)
            }
            GroupMessage::Take { name } => self.grants.takeovers.delivered(name),
            GroupMessage::Move { names, to } if confirmed => self.requests.moves.delivered(names, *to),
            GroupMessage::CleanUp { .. } | GroupMessage::Restart { .. } => {
                self.requests.services.delivered(&mut self.outbox, message, confirmed)
            }
            GroupMessage::Leaving => self.membership.leaving.delivered(),
            _ => {}
        }
    }

    /// A member reports whether it has written a command's result.
    pub(super) fn acknowledged(
        &mut self,
        from: Member,
        (of, seq): (Member, u64),
        result: Result<(), Option<Unwritten>>,
        now: Time,
    ) {
        // A node that was just removed may still be in the group. Its disk does not count.
        if !self.state.nodes.contains_key(&from.node) {
            return;
        }
        if !self.membership.is_from_me(from) {
            self.log.disk.reported(from.node, result);
        }
        let needed = disks_needed(group_context!(self));
        let counts = result.is_ok() && self.log.restored.counts(from.node);
        let establishes = self.membership.rounds.acknowledged(from, (of, seq), counts, needed);
        if self.membership.rounds.lacks_disks(needed) && self.state.stonith.enabled {
            self.state.begin_provisional();
        }
        if result.is_ok() {
            self.log.removal_written(group_context!(self), from.node, (of, seq));
            self.grants.fencing.written(from.node, (of, seq), needed, establishes);
            if establishes && self.state.keep_epoch() {
                self.log.disk.persist(group_context!(self), &mut self.outbox, Vec::new(), now);
            }
        }
        if self.membership.is_from_me(of) {
            self.log.proposals.acknowledged(from, seq, result);
        }
    }

    pub(super) fn disconnected(&mut self, now: Time) {
        self.discard_provisional(now);
        self.membership.disconnected();
        self.log.disconnected(group_context!(self));
        self.grants.disconnected();
        self.local.held.reset();
        self.local.leases.reset();
        self.outbox.dirty.mark_all();
        self.fail_requests(ErrorCode::NoQuorum, now);
    }

    pub(super) fn quorum_changed(&mut self, quorum: QuorumView, now: Time) {
        let was_idle = self.membership.group.has_quorum()
            && !self.holds_any()
            && !self.grants.ledger.gives_any_to(self.me());
        let awaited_vote = self.membership.group.may_keep_quorum();
        let losses = self.membership.set_quorum(node_context!(self), quorum, self.grants.ledger.is_agreed());
        self.grants.date_losses(group_context!(self), &losses, now);
        self.follow_notices(now);
        if !self.is_quorate() {
            self.drop_fencing_proposals(ErrorCode::NoQuorum, now);
        }
        if was_idle {
            self.membership.stay_out_if_flapping(node_context!(self), now);
        }
        if awaited_vote && self.membership.rounds.is_waiting() && self.is_coordinator() {
            self.membership.ask_round(&mut self.outbox);
        }
    }

    pub(super) fn ring_changed(&mut self, ring: Ring, members: BTreeSet<NodeId>, now: Time) {
        self.membership.lease.keep_stayed(|node| members.contains(node));
        self.grants.missing_leases.new_ring(group_context!(self));
        let losses = self.membership.group.set_ring(ring, members, self.grants.ledger.is_agreed());
        self.grants.date_losses(group_context!(self), &losses, now);
        if self.membership.group.member().is_some() && !self.membership.rounds.is_waiting() {
            self.new_view(now);
            self.membership.restart_round(&mut self.outbox, now);
        }
    }

    pub(super) fn members_changed(
        &mut self,
        members: BTreeSet<Member>,
        left: &[(Member, LeaveReason)],
        now: Time,
    ) {
        let Some(me) = self.membership.group.member().filter(|me| members.contains(me)) else {
            return;
        };
        for (member, reason) in left {
            let in_order = *reason == LeaveReason::Leave
                && self.grants.has_released_all(group_context!(self), member.node);
            self.membership
                .lease
                .keep_stayed(|node| *node != member.node || *reason != LeaveReason::NodeDown);
            let loss = self.membership.group.member_left(*member, *reason, in_order);
            self.grants.daemon_left(group_context!(self), member.node, loss, in_order, now);
        }
        let grew = self.membership.group.grows_to(&members);
        let losses =
            self.membership.set_members(node_context!(self), members, left, self.grants.ledger.is_agreed());
        self.grants.date_losses(group_context!(self), &losses, now);
        let daemons = self.membership.daemons();
        self.grants.takeovers.returned(|node| daemons.contains(node));
        self.grants.takeovers.watch_from(now);
        self.log.disk.keep_faults_of(|node| daemons.contains(&node));
        self.new_view(now);
        if left.iter().any(|(_, reason)| *reason == LeaveReason::NodeDown) {
            expect_lost(grant_context!(self), &mut self.outbox, now);
        }
        // Fencing commands were about the members of the last view.
        self.drop_fencing_proposals(ErrorCode::Synchronising, now);
        self.log.proposals.forget_acks(self.membership.rounds.members());
        self.requests.announcements.fail(&mut self.outbox, ErrorCode::Synchronising);
        self.requests.services.fail(&mut self.outbox, ErrorCode::Synchronising);
        if grew {
            self.requests.announcements.repeat();
        }
        self.membership.start_round_if_first(&mut self.outbox, me);
    }

    /// The members must agree again before anything is given out.
    pub(super) fn new_view(&mut self, now: Time) {
        self.discard_provisional(now);
        self.membership.rounds.new_view(now);
        self.grants.takeovers.new_view();
        self.log.invites.reset();
        self.outbox.dirty.mark_all();
    }

    pub(super) fn discard_provisional(&mut self, now: Time) {
        let Some(discarded) = self.state.discard_provisional() else { return };
        // A node that has left in order must not be fenced for it, as it would be at once with the other state.
        for node in discarded.fencing.excused.difference(&self.state.fencing.excused) {
            self.grants.fencing.node_left(*node, &discarded, now);
        }
        self.grants.fencing.state_replaced(&self.state, now);
    }

    fn say_hello(&mut self, round: Round, now: Time) {
        self.discard_provisional(now);
        self.membership.begin_round(round, now);
        self.grants.missing_leases.new_round();
        self.outbox.dirty.mark_all();
        let guarded = self.local.leases.report_all(&self.local.held);
        let hello = self.view().hello(round, guarded, now);
        self.outbox.multicast(GroupMessage::Hello(Box::new(hello)));
    }

    /// This node may only learn from a round that a member is too old, or has been upgraded.
    pub(super) fn correct_hello(&mut self) {
        let has_reported = self.grants.ledger.leaving.contains(&self.settings.me);
        if self.membership.rounds.is_in_step()
            && !self.membership.leaving.has_begun()
            && has_reported != self.membership.wants_nothing(self.local.held.len())
        {
            self.membership.ask_round(&mut self.outbox);
        }
    }

    fn hello_received(&mut self, from: Member, hello: Hello, now: Time) {
        if self.membership.rounds.is_collecting(hello.round) {
            self.membership.add_hello(node_context!(self), &mut self.outbox, from, hello, now);
            self.judge_round(now);
        }
    }

    /// A member reports that these have sent nothing for too long.
    fn mute_received(&mut self, round: Round, members: &BTreeSet<Member>, now: Time) {
        if self.membership.rounds.is_collecting(round) {
            let losses = self.membership.mute(&mut self.outbox, members);
            self.grants.date_losses(group_context!(self), &losses, now);
            self.judge_round(now);
        }
    }

    /// Ends the round if every member has sent its `Hello`.
    fn judge_round(&mut self, now: Time) {
        let Some((round, verdict, hellos)) = self.membership.rounds.finish() else { return };
        self.membership.lease.merge(node_context!(self), &hellos);
        self.grants.merge_hellos(group_context!(self), &hellos, now);
        self.local.handovers.new_ledger(round);
        let is_loss_accepted = self.log.restored.merge(&hellos);
        self.outbox.dirty.mark_all();
        if !verdict.snapshot_needed && !is_loss_accepted {
            self.in_step(now);
        } else if self.membership.is_from_me(verdict.donor) {
            let mut state = Box::new((*self.state).clone());
            state.raise_epoch(hellos.values().map(|hello| hello.age.begun).max().unwrap_or_default());
            self.log.restored.distrust_if_accepted(group_context!(self), &mut state);
            self.outbox.multicast(GroupMessage::Snapshot { round, state });
        }
    }

    fn snapshot_received(&mut self, from: Member, round: Round, state: ClusterState, now: Time) {
        if !self.membership.rounds.awaits_snapshot(round, from) {
            return;
        }
        if *self.state != state {
            self.replace_state(state, now);
        }
        self.in_step(now);
    }

    /// A node that has missed a change of the node list cannot join the group before it has the new `corosync.conf`.
    pub(super) fn state_fetched(&mut self, mut state: ClusterState, now: Time) {
        if self.membership.group.member().is_none() && state.rank() > self.state.rank() {
            state.raise_epoch(self.state.epoch);
            self.replace_state(state, now);
            self.outbox.dirty.mark_all();
        }
    }

    fn replace_state(&mut self, state: ClusterState, now: Time) {
        self.state = LocalState::new(state);
        self.grants.fencing.state_replaced(&self.state, now);
        self.log.disk.persist(group_context!(self), &mut self.outbox, Vec::new(), now);
    }

    fn in_step(&mut self, now: Time) {
        self.membership.rounds.agreed();
        self.grants.takeovers.agreed();
        self.grants.ledger.agreed(&self.state, self.membership.daemons(), now);
        self.log.restored.judge(group_context!(self));
        self.local.report_again(grant_context!(self));
        self.log.proposals.send_again();
        self.outbox.dirty.mark_all();
    }
}
