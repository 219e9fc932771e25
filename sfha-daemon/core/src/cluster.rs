//! One node's view of the cluster: events in, actions out.
//!
//! Every turn has the same order: the event is handled, then [`Cluster::settle`] releases what this node may no longer
//! hold, takes what it may, does the coordinator's work and answers finished requests.
//!
//! [`Cluster`] only connects its floors, here and in [`delivery`]. Each floor answers one question. It reads those before
//! it through a context, cannot change them except by proposing a command, and returns what a later one has to learn.
//!
//! | floor | question | answer |
//! |---|---|---|
//! | [`membership`] | may this node keep or take anything? | [`Membership::may_hold`], [`Membership::standing`] |
//! | [`log`] | is a command on enough disks? | [`Proposals::stored`](log::proposals::Proposals::stored) |
//! | [`grants`] | from when is the resource of a lost node free? | [`Grants::free_at`] |
//! | [`local`] | what keeps a resource from starting? | [`Local::blocked`] |
//! | [`requests`] | is an operator's request done? | [`Action::Answer`] |
//! | [`view`] | what does this node report? | [`Cluster::status`] |
//!
//! `docs/safety.md` lists the rules, and why they suffice.

// A context borrows only the lower floors, so that its own can be changed meanwhile. A method would borrow them all.
macro_rules! node_context {
    ($cluster:ident) => {
        &crate::cluster::local_state::NodeContext { me: $cluster.settings.me, state: &$cluster.state }
    };
}
macro_rules! group_context {
    ($cluster:ident) => {
        &crate::cluster::membership::GroupContext {
            node: *node_context!($cluster),
            membership: &$cluster.membership,
        }
    };
}
macro_rules! grant_context {
    ($cluster:ident) => {
        &crate::cluster::grants::GrantContext {
            group: *group_context!($cluster),
            grants: &$cluster.grants,
            ledger: &$cluster.grants.ledger,
        }
    };
}

mod delivery;
mod dirty;
mod grants;
mod local;
mod local_state;
mod log;
mod membership;
mod outbox;
mod requests;
mod view;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sfha_proto::ErrorCode;
use sfha_proto::simulate::Unserved;
use sfha_proto::status::{ClusterStatus, ResourceProblem};

use crate::action::Action;
use crate::agreement::ledger::CheckVerdict;
use crate::agreement::message::{Asked, GroupMessage};
use crate::agreement::replication::CopyReport;
use crate::driver::{Answer, Step};
use crate::event::{Event, UnitState};
use crate::fencing::FencingView;
use crate::ids::{ActionId, Member, NodeId, Ring};
use crate::state::ClusterState;
use crate::state::command::Command;
use crate::state::mesh_vips::Holders;
use crate::time::Time;

use dirty::Names;
use grants::Grants;
use local::Local;
use local::holding::Hold;
use local_state::LocalState;
use log::Log;
use log::authors::note;
use membership::group::{QuorumView, Votes};
use membership::{Membership, is_removed};
use outbox::Outbox;
use requests::Requests;
use requests::moves::MoveRequest;
use view::View;

pub use log::removal::may_stop_first;
pub use membership::group::Departures;
pub use membership::heartbeat::is_heartbeat;

/// This node's identity.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    /// This node.
    pub me: NodeId,
    /// Version of the program.
    pub program: String,
}

/// One node's view of the cluster.
#[derive(Debug, Clone)]
pub struct Cluster {
    settings: Settings,
    last_turn: Time,
    outbox: Outbox,
    state: LocalState,
    membership: Membership,
    log: Log,
    grants: Grants,
    local: Local,
    requests: Requests,
}

impl Cluster {
    /// The core of a daemon that has just started. It holds nothing: whatever an earlier process left on the
    /// interfaces must have been removed. `state` is what was read from disk.
    #[must_use]
    pub fn new(settings: Settings, state: ClusterState) -> Self {
        Self {
            membership: Membership::default(),
            log: Log::default(),
            grants: Grants::new(settings.me, &state),
            local: Local::default(),
            requests: Requests::default(),
            settings,
            last_turn: Time::BEGIN,
            outbox: Outbox::default(),
            state: LocalState::new(state),
        }
    }

    /// Handles one event. Take out every action before the next one.
    pub fn handle_event(&mut self, event: Event, now: Time) {
        self.last_turn = now;
        self.apply(event, now);
        self.settle(now);
        self.log.proposals.authors.set_current(None);
        self.view().assert_invariants();
    }

    fn apply(&mut self, event: Event, now: Time) {
        match event {
            Event::Batch { events } => events.into_iter().for_each(|event| self.apply(event, now)),
            Event::Connected { member } => self.membership.connected(member),
            Event::Disconnected => self.disconnected(now),
            Event::Fetched { state } => self.state_fetched(*state, now),
            Event::Surveyed { datagram } => {
                let (holds, out) = (self.local.held.len(), &mut self.outbox);
                if self.membership.survey_received(node_context!(self), holds, out, *datagram, now) {
                    self.step_out(now);
                }
            }
            Event::Quorum { quorate, ring, members } => {
                self.quorum_changed(QuorumView { quorate, ring, members }, now);
            }
            Event::Votes { total, expected, needed } => {
                self.membership.group.set_votes(Votes { present: total, expected, needed });
            }
            Event::Device { votes } => self.membership.group.set_device_vote(votes),
            Event::Ring { ring, members } => self.ring_changed(ring, members, now),
            Event::Notice { notice } => {
                self.membership.notice_received(node_context!(self), &mut self.outbox, notice, now)
            }
            Event::Present { presence } => {
                self.grants.fencing.presence_reported(group_context!(self), presence, now)
            }
            Event::HandedOver { handover } => {
                if self.local.handovers.handed_over(
                    grant_context!(self),
                    &self.local.held,
                    &mut self.outbox,
                    handover,
                ) {
                    // Its sender is in the same round, so it has not continued without this node.
                    self.membership.heartbeat.prove(now);
                }
            }
            Event::Membership { members, left } => self.members_changed(members, &left, now),
            Event::Delivered { from, message } => self.delivered(from, message, now),
            Event::Propose { request, command } => self.command_requested(request, command, now),
            Event::Move { request, to, names } => {
                self.requests.moves.begin(
                    grant_context!(self),
                    &self.log.proposals,
                    &mut self.outbox,
                    request,
                    &MoveRequest { from: None, to, names },
                    now,
                );
            }
            Event::MoveFrom { request, from, to, names } => {
                self.requests.moves.begin(
                    grant_context!(self),
                    &self.log.proposals,
                    &mut self.outbox,
                    request,
                    &MoveRequest { from: Some(from), to, names },
                    now,
                );
            }
            Event::CleanUp { request, name } => self.requests.services.begin_cleaning(
                grant_context!(self),
                &self.log.proposals,
                &mut self.outbox,
                request,
                name,
            ),
            Event::Restart { request, name } => self.requests.services.begin_restart(
                grant_context!(self),
                &self.log.proposals,
                &mut self.outbox,
                request,
                name,
            ),
            Event::Announce { request, names } => {
                self.requests.announcements.begin(grant_context!(self), &mut self.outbox, request, &names)
            }
            Event::By { author, request } => {
                self.log.proposals.authors.set_current(Some(author));
                self.apply(*request, now);
            }
            Event::MeshDown { by } => self.membership.send(&mut self.outbox, note(by, Asked::MeshDown)),
            Event::ActionFinished { id, outcome } => self.action_finished(id, outcome, now),
            Event::StoodStill => self.membership.stood_still(&mut self.outbox, now),
            Event::KeeperStarted { seed } => self.membership.lease.keeper_started(seed),
            Event::Leased { until } => self.membership.lease.set_end(until),
            Event::Closed { round, promises } => {
                self.membership.report_closed(&mut self.outbox, round, promises, now)
            }
            Event::LeaseOver { name } => self.local.leases.ran_out(&mut self.outbox, name),
            Event::Heartbeat => self.membership.send_heartbeat(&mut self.outbox, now),
            Event::Vanished { name } => {
                self.local.held.vanished(grant_context!(self), &mut self.outbox, &name, now)
            }
            Event::Impaired { name, impairment } => self.local.impairments.changed(name, impairment, now),
            Event::ExitReason { name, reason } => self.local.conditions.set_exit_reason(name, reason),
            Event::Found { name } => self.local.probe_again(&name),
            Event::Condition { condition } => self.local.conditions.set_own(*condition),
            Event::Guarded { name, lease_ms } => self.local.leases.guarded(&mut self.outbox, &name, lease_ms),
            Event::UnitChanged { name, state: UnitState::Died } => {
                self.local.unit_died(grant_context!(self), &mut self.outbox, &name, now)
            }
            Event::UnitChanged { name, state } => {
                self.local.unit_changed(grant_context!(self), &mut self.outbox, &name, state)
            }
            Event::StandbyUnitChanged { name, state } => {
                self.local.standby_units.standby_unit_changed(grant_context!(self), &name, state, now)
            }
            Event::CopyAnswered { id, name, answer } => {
                self.local.copy_answered(grant_context!(self), &mut self.outbox, id, &name, answer, now)
            }
            Event::StopFailed { name, remains } => self.local.services.findings.set_remains(name, remains),
            Event::LeftBehind { name, service } => self.local.held.left_behind(name, *service, now),
            Event::LastLeases { leases } => self.grants.last_leases.read(leases),
            Event::CleanStops { stops } => self.local.clean_stops = stops,
            Event::Restored => self.log.restored.is_own = true,
            Event::CheckChanged { name, healthy, error } => {
                self.local.check_changed(
                    grant_context!(self),
                    &mut self.outbox,
                    &name,
                    CheckVerdict { healthy, error },
                );
            }
            Event::Conflict { name, by } => {
                self.membership.send(&mut self.outbox, GroupMessage::Conflict { name, by })
            }
            Event::Clock { wall } => self.grants.fencing.set_clock(wall, &self.state, now),
            Event::Watchdog { timeout_ms } => self.grants.fencing.set_watchdog(timeout_ms),
            Event::FenceFinished { id, outcome } => {
                self.grants.fencing.finished(id, outcome, &self.state, now)
            }
            Event::CarrierAnswered { id, name, outcome } => {
                self.local.carriers.answered(&name, id, outcome, now)
            }
            Event::TestCarrier { name, number } => {
                self.membership.send(&mut self.outbox, GroupMessage::TestCarrier { name, number })
            }
            Event::Tick => {}
            Event::Shutdown => self.shutdown(now),
        }
    }

    /// The next action, in order; `None` when the turn is over.
    pub fn poll_action(&mut self) -> Option<Action> {
        self.outbox.pop()
    }

    /// The replicated state as this node has it.
    #[must_use]
    pub fn state(&self) -> &ClusterState {
        &self.state
    }

    /// The same without provisional changes, for a caller that keeps it.
    #[must_use]
    pub fn shared_state(&self) -> &Arc<ClusterState> {
        self.state.shared()
    }

    /// This node's id.
    #[must_use]
    pub fn me(&self) -> NodeId {
        self.settings.me
    }

    /// Names of the resources that this node has, or may have.
    #[must_use]
    pub fn held(&self) -> BTreeSet<String> {
        self.local.held.iter().map(|(name, _)| name.clone()).collect()
    }

    /// Names of the resources that are active on this node and not being released.
    #[must_use]
    pub fn active(&self) -> BTreeSet<String> {
        self.local.held.active()
    }

    /// Whether a resource was moved to where it is, and no node has returned since.
    #[must_use]
    pub fn is_kept(&self, name: &str) -> bool {
        self.grants.ledger.kept.contains(name)
    }

    /// Whether the quorum device should prefer this node's side of a split: it has resources, or had them until the split.
    #[must_use]
    pub fn is_holder(&self) -> bool {
        (self.membership.is_quorate_throughout() || self.membership.group.may_keep_quorum())
            && self.grants.ledger.gives_any_to(self.settings.me)
    }

    fn settle(&mut self, now: Time) {
        self.follow_notices(now);
        if self.membership.review_standing(node_context!(self), self.local.held.len(), &mut self.outbox, now)
        {
            self.step_out(now);
        }
        self.membership.check_round_timeouts(node_context!(self), &mut self.outbox, now);
        self.correct_hello();
        self.grants.await_last_promises(group_context!(self), now);
        self.local.prepare(grant_context!(self), &mut self.log.proposals, &mut self.outbox, now);
        self.reconcile(now);
        self.local.follow_up(grant_context!(self), &mut self.log.proposals, &mut self.outbox, now);
        self.requests.announcements.repeat_if_due(grant_context!(self), &self.local.held, &mut self.outbox);
        let needs_lease = !self.local.held.is_empty() || self.grants.expects_any(group_context!(self));
        self.membership.follow_lease(node_context!(self), &mut self.outbox, needs_lease, now);
        self.coordinate(now);
        let may_have_lease = self.grants.is_removed_node_open(group_context!(self));
        self.log.reload_corosync(group_context!(self), may_have_lease, &mut self.outbox, now);
        self.membership.notify_excluded(node_context!(self), &mut self.outbox, now);
        if self.grants.follow_losses(group_context!(self), &mut self.log.proposals, &mut self.outbox, now) {
            return self.settle(now);
        }
        if self.log.needs_round(group_context!(self)) {
            self.membership.ask_round(&mut self.outbox);
        }
        self.log.follow_commands(group_context!(self), &mut self.outbox, now);
        self.requests.moves.answer(grant_context!(self), &mut self.outbox, now);
        let late = self.log.proposals.answer(group_context!(self), &mut self.outbox, now);
        self.grants.fencing.refused(late, &self.state, now);
        let unfinished = self.view().unfinished();
        self.membership.leave_when_done(node_context!(self), &mut self.outbox, unfinished, now);
        self.membership.follow_survey(node_context!(self), self.local.held.len(), &mut self.outbox, now);
    }

    /// Releases what this node may not keep, then takes what it may.
    fn reconcile(&mut self, now: Time) {
        let names = self.local.release_unwanted(grant_context!(self), &mut self.outbox, now);
        if self.local.acquire(grant_context!(self), &mut self.log.proposals, &mut self.outbox, &names, now) {
            self.membership.send_heartbeat(&mut self.outbox, now);
        }
        self.grants.remember_leases(group_context!(self), &mut self.outbox, &names, now);
    }

    /// The work that one member does for all.
    fn coordinate(&mut self, now: Time) {
        let active = self.is_coordinator()
            && self.membership.rounds.is_in_step()
            && !self.membership.leaving.has_left()
            && !self.is_removed();
        if active && self.membership.confirm_quorum(&mut self.outbox) {
            self.log.proposals.propose_epoch(group_context!(self), &mut self.outbox, now);
        }
        let is_due = active && self.membership.rounds.is_confirmed() && !self.membership.leaving.has_begun();
        if is_due && self.membership.rounds.is_established() {
            self.log.close_invites(group_context!(self), &mut self.outbox, now);
        }
        self.grants.retry_unable(group_context!(self), &mut self.outbox, is_due, now);
    }

    fn place_marked(&mut self) {
        self.grants.place(group_context!(self), &mut self.outbox);
    }

    fn follow_notices(&mut self, now: Time) {
        if self.membership.judge_excluded(node_context!(self), now) {
            self.drop_fencing_proposals(ErrorCode::NoQuorum, now);
        }
    }

    /// Acts as if quorum were lost.
    fn step_out(&mut self, now: Time) {
        self.membership.stepped_out(self.grants.ledger.gives_any_to(self.settings.me));
        self.drop_fencing_proposals(ErrorCode::NoQuorum, now);
        self.fail_requests(ErrorCode::NoQuorum, now);
    }

    fn drop_fencing_proposals(&mut self, code: ErrorCode, now: Time) {
        let (proposals, out) = (&mut self.log.proposals, &mut self.outbox);
        self.grants.drop_fencing_proposals(group_context!(self), proposals, out, code, now);
    }

    fn shutdown(&mut self, now: Time) {
        if !self.membership.leaving.has_begun() {
            self.membership.begin_to_leave(&mut self.outbox, now);
            self.fail_requests(ErrorCode::NoDaemon, now);
        }
    }

    fn fail_requests(&mut self, code: ErrorCode, now: Time) {
        self.grants.report_to_fencing(group_context!(self), &self.log.proposals, now);
        let failed = self.log.proposals.fail(&mut self.outbox, code);
        self.grants.fencing.refused(failed, &self.state, now);
        self.requests.moves.fail(&mut self.outbox, code);
        self.requests.announcements.fail(&mut self.outbox, code);
        self.requests.services.fail(&mut self.outbox, code);
    }

    fn command_requested(&mut self, request: u64, command: Command, now: Time) {
        match self.view().refusal_of(&command) {
            Some(failure) => self.outbox.answer(request, Err(failure)),
            None => self.log.proposals.propose(
                group_context!(self),
                &mut self.outbox,
                Some(request),
                command,
                now,
            ),
        }
    }

    fn action_finished(&mut self, id: ActionId, outcome: Result<(), ResourceProblem>, now: Time) {
        let is_done =
            self.local.standby_unit_finished(grant_context!(self), &mut self.outbox, id, &outcome, now)
                || self.local.holding_finished(grant_context!(self), &mut self.outbox, id, &outcome, now)
                || self.log.corosync_reloaded(
                    group_context!(self),
                    &mut self.outbox,
                    id,
                    outcome.is_ok(),
                    now,
                );
        if !is_done {
            self.log.disk.write_finished(group_context!(self), &mut self.outbox, id, outcome.is_ok(), now);
        }
    }

    /// The core of that member, as far as this node knows it: for `sfha simulate`. What all members agree on is copied.
    /// Nothing is in progress on that core: it starts again what it has to do.
    pub(crate) fn as_member(&self, member: Member, now: Time) -> Self {
        let mut other = self.clone();
        other.turn_into(member, now);
        other
    }

    fn turn_into(&mut self, member: Member, now: Time) {
        let condition = self.local.conditions.condition_of(grant_context!(self), member.node).cloned();
        self.settings.me = member.node;
        self.grants.assume_leases(group_context!(self));
        self.membership.assume_member(member, self.grants.ledger.leaving.contains(&member.node), now);
        self.local.assume_reported(grant_context!(self), condition.as_ref(), now);
        self.grants.fencing = self.grants.fencing.as_member(member.node, &self.state, now);
        self.grants.takeovers.new_view();
        (self.requests.moves, self.log.disk) = Default::default();
        self.log.proposals.reset();
        self.log.invites.reset();
        self.outbox.reset();
    }

    /// For tests: what a check of everything finds and the last turn did not. Anything found is a missing mark.
    #[must_use]
    pub fn overlooked(&self, now: Time) -> Option<String> {
        let mut quick = self.clone();
        quick.place_marked();
        let mut whole = self.clone();
        whole.outbox.dirty.plan = Names::All;
        whole.place_marked();
        if self.membership.rounds.is_in_step() && !whole.grants.ledger.is_same(&quick.grants.ledger) {
            return Some(format!(
                "placed again: {:?}; before: {:?}",
                whole.grants.ledger, quick.grants.ledger
            ));
        }
        let (mut whole, mut quick) = (self.clone(), self.clone());
        whole.outbox.dirty.held = Names::All;
        whole.reconcile(now);
        quick.reconcile(now);
        let held = |cluster: &Self| -> Vec<(String, Hold)> {
            cluster.local.held.iter().map(|(name, hold)| (name.clone(), hold.clone())).collect()
        };
        (!whole.outbox.has_same_actions(&quick.outbox)
            || held(&whole) != held(&quick)
            || whole.grants.last_leases != quick.grants.last_leases)
            .then(|| format!("checked again: {:?}; before: {:?}", whole.outbox, quick.outbox))
    }

    /// How nodes have left, for the history.
    #[must_use]
    pub fn departures(&self) -> Departures {
        self.membership.group.departures(node_context!(self), &self.grants.ledger.leaving)
    }

    /// Whether the watchdog may be fed: this node is entitled to its resources, or has none.
    #[must_use]
    pub fn is_trustworthy(&self) -> bool {
        self.membership.may_hold() || self.local.held.is_empty()
    }

    pub(crate) fn members(&self) -> &BTreeSet<Member> {
        self.membership.rounds.members()
    }

    pub(crate) fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Services that their holders could not stop.
    pub(crate) fn stuck(&self) -> impl Iterator<Item = (NodeId, &String)> + '_ {
        self.grants.ledger.stuck.iter().map(|(name, node)| (*node, name))
    }

    /// Services that the guards of their holders cover, with their leases.
    pub(crate) fn leases(&self) -> impl Iterator<Item = (&String, Duration)> + '_ {
        self.grants.ledger.leases.iter().map(|(name, ms)| (name, Duration::from_millis(ms)))
    }

    /// Whether its start or stop waits for another resource, or another one for it.
    pub(crate) fn is_tied(&self, name: &str) -> bool {
        let order = self.state.order();
        !order.firsts(name).is_empty() || !order.thens(name).is_empty()
    }

    /// When to send [`crate::Event::Tick`] if no other event comes before, and why.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<(Time, &'static str)> {
        self.view().waits().chain(self.membership.stepping_out.survey_deadlines()).min()
    }

    /// Whether this node waits for nothing, holds nothing that others could take over, and has no watchdog. If its
    /// daemon stood still, nothing would depend on it, so the daemon need not check itself as often.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.local.held.is_empty()
            && !self.state.stonith.enabled
            && !self.membership.heartbeat.has_left()
            && self.view().waits().next().is_none()
    }

    pub(crate) fn deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> + '_ {
        self.view()
            .waits()
            .chain(self.membership.stepping_out.survey_deadlines())
            .collect::<Vec<_>>()
            .into_iter()
    }

    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.grants.leader(group_context!(self))
    }

    #[must_use]
    pub fn fencing(&self) -> FencingView<'_> {
        self.grants.fencing.view(group_context!(self))
    }

    /// Names of the services that this node has or may have now.
    #[must_use]
    pub fn local_services(&self) -> BTreeSet<String> {
        self.local.held.local_services(grant_context!(self))
    }

    /// Names of the health checks that run on this node now: those of services that run here, and those without a
    /// service.
    #[must_use]
    pub fn local_checks(&self) -> BTreeSet<String> {
        self.local.held.local_checks(grant_context!(self))
    }

    pub(crate) fn has_daemon(&self, node: NodeId) -> bool {
        self.membership.daemons().contains(&node)
    }

    #[must_use]
    pub fn is_coordinator(&self) -> bool {
        self.membership.is_coordinator()
    }

    #[must_use]
    pub fn daemons(&self) -> BTreeSet<NodeId> {
        self.membership.daemons().clone()
    }

    pub(crate) fn online_ring(&self) -> Option<(Ring, &BTreeSet<NodeId>)> {
        self.membership.online_ring()
    }

    #[must_use]
    pub fn is_removed(&self) -> bool {
        is_removed(node_context!(self))
    }

    /// Whether to send [`crate::Event::Heartbeat`]. Ask before each renewal.
    #[must_use]
    pub fn is_heartbeat_due(&self, now: Time) -> bool {
        self.membership.is_heartbeat_due(node_context!(self), self.local.held.len(), now)
    }

    /// Whether VIPs and the leases of services may be renewed. After a standstill, that needs a lease or a working ring.
    #[must_use]
    pub fn may_renew(&self) -> bool {
        self.has_lease() || self.membership.group.has_passed_ring_check()
    }

    /// This node may hold by its lease alone.
    #[must_use]
    pub fn has_lease(&self) -> bool {
        self.membership.lease.suffices()
    }

    #[must_use]
    pub fn holds_any(&self) -> bool {
        !self.local.held.is_empty()
    }

    /// How much longer than usual a renewal lasts now.
    #[must_use]
    pub fn grace(&self, now: Time) -> Duration {
        self.membership.grace(node_context!(self), now)
    }

    #[must_use]
    pub fn is_in_group(&self) -> bool {
        self.membership.group.member().is_some_and(|me| self.membership.group.has_process(&me))
    }

    /// Whether all members read several [batchable](GroupMessage::is_batchable) messages in one.
    #[must_use]
    pub fn may_batch(&self) -> bool {
        self.membership.rounds.is_in_step() && !self.grants.ledger.is_disputed
    }

    #[must_use]
    pub fn is_quorate(&self) -> bool {
        self.membership.is_quorate()
    }

    #[must_use]
    pub fn is_operational(&self) -> bool {
        self.membership.is_operational()
    }

    #[must_use]
    pub fn is_established(&self) -> bool {
        self.membership.is_established()
    }

    /// For `sfha simulate`: a copy that works has everything, and any other stays as it is.
    pub(crate) fn assumed_answer(&self, name: &str, step: Step) -> Option<Answer> {
        self.view().assumed_answer(name, step)
    }

    /// What a node has last reported about its copy of a service.
    pub(crate) fn copy_report(&self, name: &str, node: NodeId) -> Option<&CopyReport> {
        self.grants.ledger.copy(name, node)
    }

    /// The status of the cluster. The daemon adds what it knows about the mesh.
    #[must_use]
    pub fn status(&self) -> ClusterStatus {
        self.view().status()
    }

    pub(crate) fn proof(&self, service: &str, node: NodeId) -> Option<crate::agreement::condition::Proof> {
        self.view().proof(service, node)
    }

    /// The holder of each VIP; `None` while the members do not agree. Nothing is given out then, and the last holders
    /// stay valid.
    #[must_use]
    pub fn holders(&self) -> Option<Holders> {
        self.view().holders()
    }

    /// Adds these times to a status of this node. `began` is the Unix time in milliseconds at which the core's clock was
    /// zero.
    pub fn add_waits(&self, status: &mut ClusterStatus, began: i64) {
        self.view().add_waits(status, began)
    }

    /// Why no node has that resource, as far as this member knows: a code, and the resource that it waits for.
    pub(crate) fn why_not(&self, name: &str) -> (Option<Unserved>, Option<String>) {
        self.view().why_not(name)
    }

    fn view(&self) -> View<'_> {
        let Self { settings, log, local, requests, .. } = self;
        View {
            context: *grant_context!(self),
            program: &settings.program,
            now: self.last_turn,
            log,
            local,
            requests,
        }
    }
}

#[cfg(test)]
mod tests;
