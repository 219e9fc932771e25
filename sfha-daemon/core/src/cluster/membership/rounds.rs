//! Rounds, in which the members of the group agree on one state and one ledger.
//!
//! ```text
//!   members or ring change ─▶ round (Hello) ─▶ in step ──Quorate──▶ confirmed ──BeginEpoch──▶ beginning ─▶ established
//!                                                                 resources are      begin is on most disks:
//!                                                                 given out          commands are applied
//! ```
//!
//! Every step follows an ordered message, so all members take it at the same point. A new round starts again at the
//! left.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::compat::Release;
use sfha_proto::status::StateVersion;

use super::Membership;
use super::group::{Loss, Losses};
use crate::agreement::message::{GroupMessage, Hello};
use crate::agreement::sync::{RoundResult, Sync, judge};
use crate::cluster::local_state::NodeContext;
use crate::cluster::outbox::Outbox;
use crate::ids::{Member, NodeId, Ring, Round};
use crate::state::Age;
use crate::time::Time;

/// In a ring that was not reported, the member with the lowest id has this long to start a round before another member
/// does: it may be frozen.
const SILENT_RING_TIMEOUT: Duration = Duration::from_millis(100);

/// The same after a change of the group. Not every member may be told of it: Corosync does not report a daemon that
/// joins if it already counts it as a member (`process_info_find` in cpg.c).
const ROUND_START_TIMEOUT: Duration = Duration::from_secs(1);

/// What the members may do once they agree.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
enum Epoch {
    /// Quorum has not been confirmed in this view.
    #[default]
    Unconfirmed,
    /// The lowest member has confirmed quorum: resources are given out.
    Confirmed,
    /// The command that begins the epoch is applied. These members have reported whether it is on their disks.
    Beginning { command: (Member, u64), written: BTreeMap<Member, bool> },
    /// It is on most disks: commands are applied.
    Established { command: (Member, u64) },
}

/// How far the members have agreed.
#[derive(Debug, Clone, Default)]
pub(crate) struct Rounds {
    /// The members that decide: after a round, those of the group that are daemons.
    members: BTreeSet<Member>,
    /// Their nodes.
    daemons: BTreeSet<NodeId>,
    /// Members that a round continued without and that have sent nothing since.
    mute: BTreeSet<Member>,
    sync: Sync,
    epoch: Epoch,
    /// The ring for which quorum was confirmed.
    confirmed: Option<Ring>,
    /// The ring for which this node has sent its confirmation in this view.
    confirming: Option<Ring>,
    /// This node has asked for a round in this view.
    asked: bool,
    /// Rounds that this node has started.
    started: u64,
    /// The ring in which this node had quorum when it sent its `Hello`.
    hello_ring: Option<Ring>,
    /// Since when this node waits for a round in a ring that was not reported to the group.
    silent_since: Option<Time>,
    /// Since when this node waits for a round to start, or for `Hello` messages.
    waits_since: Option<Time>,
    /// This process was in an established group before.
    was_established: bool,
    versions: BTreeMap<NodeId, Versions>,
}

/// What a node reported in its last `Hello`.
#[derive(Debug, Clone)]
pub(crate) struct Versions {
    pub(crate) program: String,
    pub(crate) release: Release,
    pub(crate) state: StateVersion,
}

impl Rounds {
    pub(super) fn daemons(&self) -> &BTreeSet<NodeId> {
        &self.daemons
    }

    fn change_members(&mut self, change: impl FnOnce(&mut BTreeSet<Member>)) {
        change(&mut self.members);
        self.daemons = self.members.iter().map(|member| member.node).collect();
    }

    pub(crate) fn members(&self) -> &BTreeSet<Member> {
        &self.members
    }

    pub(crate) fn first(&self) -> Option<Member> {
        self.members.first().copied()
    }

    pub(crate) fn is_waiting(&self) -> bool {
        self.sync == Sync::Waiting
    }

    pub(crate) fn is_in_step(&self) -> bool {
        self.sync == Sync::InStep
    }

    /// Quorum was confirmed among the members, who agree on state and ledger.
    pub(crate) fn is_confirmed(&self) -> bool {
        self.epoch != Epoch::Unconfirmed
    }

    pub(crate) fn is_established(&self) -> bool {
        matches!(self.epoch, Epoch::Established { .. })
    }

    pub(crate) fn was_established(&self) -> bool {
        self.was_established
    }

    pub(crate) fn confirmed_ring(&self) -> Option<Ring> {
        self.confirmed
    }

    pub(crate) fn version(&self, node: NodeId) -> Option<&Versions> {
        self.versions.get(&node)
    }

    /// The command that began this epoch.
    pub(crate) fn is_begin(&self, command: (Member, u64)) -> bool {
        match &self.epoch {
            Epoch::Unconfirmed | Epoch::Confirmed => false,
            Epoch::Beginning { command: begin, .. } | Epoch::Established { command: begin } => {
                *begin == command
            }
        }
    }

    /// Corosync is gone. What the nodes last reported stays until they report again.
    pub(crate) fn reset(&mut self) {
        let versions = std::mem::take(&mut self.versions);
        *self = Self { started: self.started, versions, ..Self::default() };
    }

    /// What this node has sent and not received back is sent again.
    pub(crate) fn send_again(&mut self) {
        (self.confirming, self.asked) = (None, false);
        if let Epoch::Beginning { .. } = self.epoch {
            self.epoch = Epoch::Confirmed;
        }
    }

    pub(crate) fn set_members(&mut self, members: BTreeSet<Member>) {
        self.mute.retain(|member| members.contains(member));
        self.change_members(|old| *old = members);
    }

    /// A process that starts a round is a daemon, even if an earlier round continued without it.
    pub(crate) fn add_daemon(&mut self, member: Member) {
        self.mute.remove(&member);
        self.change_members(|members| members.extend([member]));
    }

    fn next_round(&mut self, by: Member) -> Round {
        self.started += 1;
        Round { by, count: self.started }
    }

    pub(crate) fn confirm(&mut self, ring: Ring) {
        self.confirmed = Some(ring);
        if self.epoch == Epoch::Unconfirmed {
            self.epoch = Epoch::Confirmed;
        }
    }

    /// Quorum was lost in that ring after it had been confirmed.
    pub(super) fn withdraw_confirmation(&mut self, ring: Ring) {
        self.confirmed = self.confirmed.filter(|confirmed| *confirmed != ring);
    }

    pub(crate) fn begin_epoch(&mut self, command: (Member, u64)) {
        self.epoch = Epoch::Beginning { command, written: BTreeMap::new() };
    }

    /// A member reports whether it has written a command. Returns true if that establishes the epoch.
    pub(crate) fn acknowledged(
        &mut self,
        by: Member,
        command: (Member, u64),
        is_written: bool,
        needed: usize,
    ) -> bool {
        let Epoch::Beginning { command: begin, written } = &mut self.epoch else { return false };
        if *begin != command {
            return false;
        }
        written.insert(by, is_written);
        if written.values().filter(|is_written| **is_written).count() < needed {
            return false;
        }
        self.epoch = Epoch::Established { command };
        self.was_established = true;
        true
    }

    /// Enough members have received the begin of the epoch, and too few have written it.
    pub(crate) fn lacks_disks(&self, needed: usize) -> bool {
        matches!(&self.epoch, Epoch::Beginning { written, .. } if written.len() >= needed)
    }

    /// While `Hello` messages are collected, later messages amend them: the ledger is about to be merged from them.
    pub(crate) fn amend_hello(&mut self, from: Member, message: &GroupMessage) {
        if let Sync::Collecting { hellos, .. } = &mut self.sync
            && let Some(hello) = hellos.get_mut(&from)
        {
            hello.amend(from.node, message);
        }
    }

    fn withdraw(&mut self) {
        self.epoch = Epoch::Unconfirmed;
        (self.confirmed, self.confirming, self.asked) = (None, None, false);
    }

    /// When another member may start a round that the lowest member has not started.
    fn start_timeout(&self) -> Option<Time> {
        let ring = self.silent_since.map(|since| since + SILENT_RING_TIMEOUT);
        let group = self.waits_since.map(|since| since + ROUND_START_TIMEOUT);
        ring.or(group).filter(|_| self.sync == Sync::Waiting && !self.asked)
    }

    pub(crate) fn is_collecting(&self, round: Round) -> bool {
        matches!(&self.sync, Sync::Collecting { round: present, .. } if *present == round)
    }

    pub(crate) fn muted(&self) -> &BTreeSet<Member> {
        &self.mute
    }

    pub(crate) fn new_view(&mut self, now: Time) {
        self.sync = Sync::Waiting;
        (self.silent_since, self.waits_since) = (None, Some(now));
        self.withdraw();
    }

    /// Returns the `Hello` messages once all members have sent theirs. Only the state remains to be agreed on.
    pub(crate) fn finish(&mut self) -> Option<(Round, RoundResult, BTreeMap<Member, Hello>)> {
        let Sync::Collecting { round, hellos } = &mut self.sync else { return None };
        let verdict = judge(&self.members, hellos)?;
        let (round, hellos) = (*round, std::mem::take(hellos));
        self.change_members(|members| members.retain(|member| hellos.contains_key(member)));
        self.sync = Sync::AwaitingSnapshot { round, donor: verdict.donor };
        Some((round, verdict, hellos))
    }

    pub(crate) fn awaits_snapshot(&self, round: Round, donor: Member) -> bool {
        self.sync == Sync::AwaitingSnapshot { round, donor }
    }

    /// The members have the same state and the same ledger.
    pub(crate) fn agreed(&mut self) {
        self.sync = Sync::InStep;
        (self.silent_since, self.waits_since) = (None, None);
    }

    /// The nodes that were too old when they last reported.
    pub(super) fn old_nodes(&self) -> impl Iterator<Item = (NodeId, &Versions)> {
        self.versions.iter().filter(|(_, it)| it.release.is_too_old()).map(|(node, it)| (*node, it))
    }

    pub(crate) fn old_member(&self) -> Option<(NodeId, &Versions)> {
        self.old_nodes().find(|(node, _)| self.daemons.contains(node))
    }
}

impl Membership {
    /// When this node proposes to continue the round without the members that have sent nothing.
    fn hello_timeout(&self, cx: &NodeContext<'_>) -> Option<Time> {
        let Sync::Collecting { hellos, .. } = &self.rounds.sync else { return None };
        // One member proposes it for all.
        let is_first = hellos.keys().next().is_some_and(|first| self.is_from_me(*first));
        self.rounds.waits_since.filter(|_| is_first).map(|since| since + cx.state.timing().hello_timeout())
    }

    /// The ring changed. If the group reports no change of its members, they start a round all the same.
    ///
    /// A node that was alone for a moment can be back before its Corosync has told its group. That node sees no change,
    /// and the others, who saw it leave and return, wait for a round. Seen with Corosync 3.1.7, when a second ring
    /// follows before the services of the first are synchronised. The `Hello` messages show whether other nodes had
    /// quorum meanwhile.
    pub(crate) fn restart_round(&mut self, out: &mut Outbox, now: Time) {
        self.rounds.silent_since = Some(now);
        if self.is_coordinator() {
            self.ask_round(out);
        }
    }

    /// No round starts while the quorum device may still prove that this side has had quorum all the time. Its members
    /// would have to report that they lost it.
    pub(crate) fn ask_round(&mut self, out: &mut Outbox) {
        if let (false, Some(me)) = (self.rounds.asked || self.group.may_keep_quorum(), self.group.member()) {
            self.rounds.asked = true;
            let round = self.rounds.next_round(me);
            out.multicast(GroupMessage::SyncStart { round });
        }
    }

    /// Starts or continues a round that waits for members that send nothing.
    pub(crate) fn check_round_timeouts(&mut self, cx: &NodeContext<'_>, out: &mut Outbox, now: Time) {
        if self.rounds.start_timeout().is_some_and(|at| at <= now) {
            self.ask_round(out);
        }
        if self.hello_timeout(cx).is_some_and(|at| at <= now)
            && let Sync::Collecting { round, hellos } = &self.rounds.sync
        {
            let silent = self.rounds.members.iter().filter(|member| !hellos.contains_key(member));
            let message = GroupMessage::Mute { round: *round, members: silent.copied().collect() };
            self.rounds.waits_since = Some(now);
            out.multicast(message);
        }
    }

    /// This node is about to send its `Hello`.
    pub(crate) fn begin_round(&mut self, round: Round, now: Time) {
        self.rounds.sync = Sync::Collecting { round, hellos: BTreeMap::new() };
        self.rounds.waits_since = Some(now);
        self.rounds.withdraw();
        let has_quorum = self.is_quorate() && self.group.ring_agrees();
        self.rounds.hello_ring = self.group.quorum_ring().filter(|_| has_quorum);
        self.heartbeat.hello_sent(round, now);
        self.lease.begin_round(round);
    }

    pub(crate) fn add_hello(
        &mut self,
        cx: &NodeContext<'_>,
        out: &mut Outbox,
        from: Member,
        hello: Hello,
        now: Time,
    ) {
        let Sync::Collecting { hellos, .. } = &mut self.rounds.sync else { return };
        let Age { epoch, begun, version, .. } = hello.age;
        let epoch = epoch.max(begun);
        // Other nodes began an epoch while this one was in a ring that was not reported.
        if self.rounds.silent_since.is_some() && epoch > cx.state.epoch {
            self.group.interrupt();
        }
        let state = StateVersion { epoch, version, hash: hello.hash.clone() };
        let versions = Versions { program: hello.program.clone(), release: hello.release(), state };
        self.rounds.versions.insert(from.node, versions);
        if epoch > cx.state.epoch && self.rounds.was_established {
            self.stepping_out.returned(cx.state.epoch, now);
        }
        let mute = hello.mute.clone();
        hellos.insert(from, hello);
        self.exclude_silent(out, &mute);
    }

    /// The round no longer waits for those of these members that have sent no `Hello`.
    fn exclude_silent(&mut self, out: &mut Outbox, members: &BTreeSet<Member>) {
        let Sync::Collecting { hellos, .. } = &self.rounds.sync else { return };
        let silent: Vec<Member> = members.iter().filter(|m| !hellos.contains_key(m)).copied().collect();
        if self.group.member().is_some_and(|me| silent.contains(&me)) {
            // This daemon runs and has to be let in again.
            self.ask_round(out);
            return;
        }
        for member in silent {
            self.rounds.change_members(|members| members.retain(|other| *other != member));
            self.rounds.mute.insert(member);
        }
    }

    pub(crate) fn mute(&mut self, out: &mut Outbox, members: &BTreeSet<Member>) -> Losses {
        self.exclude_silent(out, members);
        let here = self.daemons();
        members
            .iter()
            .filter(|member| !here.contains(&member.node))
            .map(|member| (member.node, Loss::Mute))
            .collect()
    }

    /// After a change of the members.
    pub(crate) fn start_round_if_first(&mut self, out: &mut Outbox, me: Member) {
        // A node has one daemon: another process of this node with a lower id is none.
        if self.rounds.first().is_some_and(|first| first.node == me.node) && !self.group.may_keep_quorum() {
            let round = self.rounds.next_round(me);
            out.multicast(GroupMessage::SyncStart { round });
        }
    }

    /// After an interruption, quorum has to be confirmed for the present ring. If it was lost and returned without a
    /// change of the group, a round has to come first.
    pub(super) fn end_interruption(&mut self, out: &mut Outbox) {
        let ready = self.rounds.is_confirmed() && self.is_quorate() && self.group.ring_agrees();
        if !self.group.was_interrupted() || !ready {
            return;
        }
        if self.rounds.confirmed == self.group.quorum_ring() {
            self.group.resume();
        } else {
            self.ask_round(out);
        }
    }

    /// The coordinator confirms quorum. Returns whether an epoch is to begin.
    pub(crate) fn confirm_quorum(&mut self, out: &mut Outbox) -> bool {
        let quorate = self.is_quorate() && self.group.ring_agrees();
        let Some(ring) = self.group.quorum_ring().filter(|_| quorate) else { return false };
        let confirmed = self.rounds.is_confirmed();
        if self.group.was_interrupted() && !confirmed && self.rounds.hello_ring != Some(ring) {
            // The members agreed on the ledger without quorum: others may have taken what it calls free.
            self.ask_round(out);
            return false;
        }
        if !confirmed && self.rounds.confirming != Some(ring) {
            self.rounds.confirming = Some(ring);
            out.multicast(GroupMessage::Quorate { ring });
        }
        self.rounds.epoch == Epoch::Confirmed
    }

    pub(crate) fn round_deadlines(&self, cx: &NodeContext<'_>) -> impl Iterator<Item = (Time, &'static str)> {
        let start = self.rounds.start_timeout().filter(|_| !self.group.may_keep_quorum());
        let start = start.map(|at| (at, "silent-ring"));
        let hello = self.hello_timeout(cx).map(|at| (at, "silent-member"));
        start.into_iter().chain(hello)
    }
}
