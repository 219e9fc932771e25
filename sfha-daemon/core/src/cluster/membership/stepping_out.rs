//! A node that harms the group stays out of the ring: it has no quorum, and its Corosync is stopped.
//!
//! There are three reasons: the [survey](crate::probing::survey) evicts it, it keeps coming and going, or the group delivers
//! nothing to it ([`super::heartbeat`]).
//!
//! ```text
//!   In ──the group is late──▶ surveying ──evicted──▶ Out ──no verdict for a while, or the others lack quorum──▶ In
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{Membership, is_removed};
use crate::action::Action;
use crate::cluster::local_state::NodeContext;
use crate::cluster::outbox::Outbox;
use crate::ids::NodeId;
use crate::probing::clones::Clones;
use crate::probing::survey::{Datagram, Pace, Report, Row, Survey};
use crate::time::{LONG_TICK, Time};

/// A heartbeat or an agreement that takes this long starts the survey.
const LATE_AFTER: Duration = Duration::from_millis(150);

/// The survey goes on for this long after the last trouble: between two rings, the group works for a moment.
const TROUBLE_LINGERS: Duration = Duration::from_secs(2);

/// The time between two rounds grows by this much with each node, since each sends to all others.
const INTERVAL_PER_NODE: Duration = Duration::from_millis(20);

/// On a slow network, this many rounds fit in the time that Corosync needs to detect a loss.
const ROUNDS_PER_DETECTION: u32 = 16;

/// How long its paths have to work before an evicted node returns. Doubles if it is evicted again.
const FIRST_PROBATION: Duration = Duration::from_secs(2);
const MAX_PROBATION: Duration = Duration::from_secs(64);

/// After this time in the ring, the next probation is the first one again.
const BACKOFF_RESET: Duration = Duration::from_mins(5);

/// An idle node flaps if it is cut off again after it has returned this often within this time. It then stays out for a while.
const FLAPS: usize = 3;
const FLAP_WINDOW: Duration = Duration::from_mins(1);
const FLAP_PROBATION: Duration = Duration::from_secs(20);

#[derive(Debug, Clone, Default)]
pub(crate) struct SteppingOut {
    survey: Survey,
    clones: Clones,
    /// The clones that each other node has reported in this survey.
    reported_clones: BTreeMap<NodeId, BTreeSet<NodeId>>,
    /// Since when this node waits for the group.
    waits_since: Option<Time>,
    /// Until when this node asks the others to take part in the survey.
    troubled_until: Time,
    /// While the survey runs: when it began, and its next round.
    surveying: Option<(Time, Time)>,
    eviction: Option<Eviction>,
    /// See [`Membership::review_paths`].
    awaits_verdict: bool,
    /// The last probation, and when it ended.
    probation: Option<(Duration, Time)>,
    /// This node was delivered nothing, and stays out until then.
    absent_until: Option<Time>,
    is_corosync_stopped: bool,
    /// It had resources when it stepped out.
    was_holder: bool,
    /// When it found that the others had gone on without it, by its last epoch.
    returns: BTreeMap<u64, Time>,
}

#[derive(Debug, Clone)]
struct Eviction {
    /// The nodes that this one does not reach.
    avoids: BTreeSet<NodeId>,
    /// When the verdict arrived last.
    confirmed: Time,
    probation: Duration,
    /// It is no verdict: the node flaps, so it has to expect to hear nothing.
    flaps: bool,
}

impl SteppingOut {
    pub(super) fn is_evicted(&self) -> bool {
        self.eviction.is_some()
    }

    pub(super) fn awaits_verdict(&self) -> bool {
        self.awaits_verdict
    }

    /// The others wait for resources of this node, and it is not about to return.
    pub(super) fn is_awaited_in_vain(&self) -> bool {
        self.is_corosync_stopped && self.was_holder
    }

    pub(super) fn returned(&mut self, epoch: u64, now: Time) {
        self.returns.retain(|_, at| now < *at + FLAP_WINDOW);
        self.returns.insert(epoch, now);
    }

    pub(super) fn stay_out_until(&mut self, until: Time) {
        self.absent_until = Some(until);
    }

    /// The probation only protects a cluster that serves.
    pub(super) fn end_eviction(&mut self, cx: &NodeContext<'_>, now: Time) {
        let pace = pace(cx, now);
        let has_quorum = self.survey.have_others_quorum(pace);
        let is_over = |eviction: &mut Eviction| {
            let is_needed = !has_quorum.unwrap_or(eviction.flaps);
            eviction.confirmed + if is_needed { pace.time_to_judge() } else { eviction.probation } <= now
        };
        if let Some(eviction) = self.eviction.take_if(is_over) {
            self.probation = Some((eviction.probation, now));
        }
    }

    /// The nodes because of which that node stays out of the ring.
    pub(crate) fn avoided_by(&self, cx: &NodeContext<'_>, node: NodeId) -> BTreeSet<NodeId> {
        let avoids = match &self.eviction {
            Some(eviction) if node == cx.me => Some(&eviction.avoids),
            _ => self.survey.row(node).map(|row| &row.avoids),
        };
        avoids.cloned().unwrap_or_default()
    }

    /// Two machines run as that node. They learn it from the others.
    pub(crate) fn is_cloned(&self, node: NodeId) -> bool {
        self.clones.nodes().contains(&node)
            || self.reported_clones.values().any(|nodes| nodes.contains(&node))
    }

    pub(crate) fn survey_deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> {
        let round = self.surveying.map(|(_, next)| next).or(self.waits_since.map(|since| since + LATE_AFTER));
        let deadlines =
            [(round, "survey"), (self.absent_until, "return-to-ring"), (self.clones.next_expiry(), "clone")];
        deadlines.into_iter().filter_map(|(at, why)| Some((at?, why)))
    }

    fn forget_if_late(&mut self, pace: Pace) {
        if self.surveying.is_some_and(|(_, due)| due + pace.interval < pace.now) {
            self.survey.forget(pace);
        }
    }
}

impl Membership {
    /// Of two nodes, neither can tell whose path is at fault.
    fn can_survey(&self, cx: &NodeContext<'_>) -> bool {
        cx.state.nodes.len() > 2 && !self.leaving.has_left() && !is_removed(cx)
    }

    /// Returns whether this node has just been evicted.
    pub(crate) fn survey_received(
        &mut self,
        cx: &NodeContext<'_>,
        holds: usize,
        out: &mut Outbox,
        datagram: Datagram,
        now: Time,
    ) -> bool {
        let Datagram { mut report, instance, is_full } = datagram;
        let (me, pace) = (cx.me, pace(cx, now));
        if !self.can_survey(cx) || report.own.node == me || !cx.state.nodes.contains_key(&report.own.node) {
            return false;
        }
        self.stepping_out.clones.heard(report.own.node, instance, now);
        report.heard.retain(|row| cx.state.nodes.contains_key(&row.node));
        if report.heard.iter().chain([&report.own]).any(|row| row.is_troubled) {
            let (_, next) = self.stepping_out.surveying.get_or_insert((now, now));
            *next = (*next).min(now + pace.interval);
        }
        if self.stepping_out.surveying.is_none() {
            return false;
        }
        self.stepping_out.reported_clones.insert(report.own.node, report.clones.clone());
        self.stepping_out.forget_if_late(pace);
        if !self.stepping_out.survey.receive(me, report, is_full, pace) {
            return false;
        }
        let avoids = self.stepping_out.survey.unreachable(me);
        if avoids.is_empty() {
            return false;
        }
        // Of a holder's slow paths, only some may count as broken. The verdict is then on their other ends.
        let is_holder = |node: &NodeId| self.stepping_out.survey.row(*node).is_some_and(|row| row.holds > 0);
        let concerns_holder = holds > 0 || avoids.iter().all(is_holder);
        if concerns_holder && self.is_only_slow(cx, &avoids, now) {
            // This node stays for as long as its heartbeats come back.
            self.send_heartbeat(out, now);
            return false;
        }
        let probation = match (&self.stepping_out.eviction, self.stepping_out.probation) {
            (Some(eviction), _) => eviction.probation,
            // The paths of a node do not return together after a break. A long probation would then get it powered off.
            (None, _) if cx.state.stonith.gates() => FIRST_PROBATION,
            (None, Some((last, ended))) if now < ended + BACKOFF_RESET => (last * 2).min(MAX_PROBATION),
            (None, _) => FIRST_PROBATION,
        };
        self.stepping_out
            .eviction
            .replace(Eviction { avoids, confirmed: now, probation, flaps: false })
            .is_none()
    }

    /// The paths to these nodes are slow, and the ring with them works all the same: Corosync keeps a ring over a line on which
    /// it forms none.
    fn is_only_slow(&self, cx: &NodeContext<'_>, nodes: &BTreeSet<NodeId>, now: Time) -> bool {
        self.stepping_out.survey.was_slow(pace(cx, now))
            && nodes.iter().all(|node| self.group.is_online(*node))
            && self.is_operational()
            && self.group.ring_agrees()
            && !self.heartbeat.has_waited(cx.state.timing().token(), now)
    }

    /// This node holds nothing, and has just lost quorum. Each return stalls commands and synchronous copies, and may draw
    /// resources back. With fencing, the others deal with it.
    pub(crate) fn stay_out_if_flapping(&mut self, cx: &NodeContext<'_>, now: Time) {
        let returns = self.stepping_out.returns.values().filter(|at| now < **at + FLAP_WINDOW).count();
        if returns >= FLAPS
            && self.group.is_alone_without_quorum()
            && self.can_survey(cx)
            && !cx.state.stonith.enabled
        {
            let avoids = cx.state.nodes.keys().copied().filter(|node| *node != cx.me).collect();
            self.stepping_out.eviction.get_or_insert(Eviction {
                avoids,
                confirmed: now,
                probation: FLAP_PROBATION,
                flaps: true,
            });
        }
    }

    /// Until one end of a broken path has stepped out, Corosync's next ring may have the other end instead of this one. Without
    /// a lease, what this node took meanwhile would then move again.
    pub(super) fn review_paths(&mut self, cx: &NodeContext<'_>, now: Time) {
        let SteppingOut { survey, surveying, .. } = &self.stepping_out;
        self.stepping_out.awaits_verdict = surveying
            .is_some_and(|(since, _)| now < since + pace(cx, now).time_to_judge())
            && !self.lease.is_in_use()
            && self.can_survey(cx)
            && survey.rivals().any(|node| !self.group.is_online(node));
    }

    pub(crate) fn stepped_out(&mut self, was_holder: bool) {
        self.stepping_out.was_holder = was_holder;
        self.give_up_quorum();
    }

    /// Runs the survey while any node is in trouble, and keeps Corosync stopped while this one has to stay out.
    pub(crate) fn follow_survey(&mut self, cx: &NodeContext<'_>, holds: usize, out: &mut Outbox, now: Time) {
        self.note_trouble(cx, now);
        if self.stepping_out.surveying.is_some_and(|(_, next)| next <= now) {
            self.survey_round(cx, holds, out, now);
        }
        let own = &mut self.stepping_out;
        own.clones.expire(now);
        own.absent_until.take_if(|until| *until <= now);
        let stays_out = own.eviction.is_some() || own.absent_until.is_some();
        if std::mem::replace(&mut own.is_corosync_stopped, stays_out) != stays_out {
            out.push(if stays_out { Action::LeaveRing } else { Action::ReturnToRing });
        }
    }

    fn note_trouble(&mut self, cx: &NodeContext<'_>, now: Time) {
        let can_survey = self.can_survey(cx);
        let waits =
            self.heartbeat.is_under_way() || (self.group.member().is_some() && !self.is_operational());
        let own = &mut self.stepping_out;
        own.waits_since = (waits && can_survey).then(|| own.waits_since.unwrap_or(now));
        let is_late = own.waits_since.is_some_and(|since| since + LATE_AFTER <= now);
        let is_out = own.eviction.is_some() || own.absent_until.is_some() || self.excluded.is_left_out();
        if can_survey && (is_late || is_out) {
            own.troubled_until = now + TROUBLE_LINGERS;
            own.surveying.get_or_insert((now, now));
        }
    }

    fn survey_round(&mut self, cx: &NodeContext<'_>, holds: usize, out: &mut Outbox, now: Time) {
        let (me, pace) = (cx.me, pace(cx, now));
        let is_troubled = now < self.stepping_out.troubled_until;
        if !self.can_survey(cx)
            || !(is_troubled || self.stepping_out.survey.rows().any(|row| row.is_troubled))
        {
            let own = &mut self.stepping_out;
            (own.survey, own.surveying, own.eviction, own.reported_clones) = Default::default();
            return;
        }
        let row = Row {
            node: me,
            sent: now,
            ring: self.group.quorum_ring().filter(|_| self.is_quorate()).map(|ring| ring.seq),
            holds,
            is_troubled,
            avoids: self.stepping_out.avoided_by(cx, me),
            ..Row::default()
        };
        let ring = self.group.quorum().map(|quorum| quorum.members.clone()).unwrap_or_default();
        let ring = (!self.lease.is_in_use() || self.knows_old_node(cx)).then_some(&ring);
        self.stepping_out.forget_if_late(pace);
        let SteppingOut { survey, surveying, clones, reported_clones, .. } = &mut self.stepping_out;

        let report = Box::new(Report {
            clones: clones.nodes(),
            ..survey.round(row, ring, cx.state.nodes.len(), pace)
        });
        reported_clones.retain(|node, _| survey.row(*node).is_some());
        if let Some((since, next)) = surveying {
            let is_alone = survey.rows().next().is_none() && *since + TROUBLE_LINGERS <= now;
            *next = now + if is_alone { LONG_TICK } else { pace.interval };
        }
        let nodes: BTreeSet<NodeId> = cx.state.nodes.keys().copied().filter(|node| *node != me).collect();
        let hears_me = |node: &NodeId| survey.row(*node).is_some_and(|row| row.hears.contains(&me));
        let unconfirmed = nodes.iter().copied().filter(|node| !hears_me(node)).collect();
        out.push(Action::Survey { report, nodes, unconfirmed });
    }
}

fn pace(cx: &NodeContext<'_>, now: Time) -> Pace {
    let nodes = u32::try_from(cx.state.nodes.len()).unwrap_or(u32::MAX);
    Pace {
        interval: (INTERVAL_PER_NODE * nodes)
            .max(cx.state.timing().with_few_nodes().detection() / ROUNDS_PER_DETECTION),
        round_trip: cx.state.timing().consensus(),
        now,
    }
}
