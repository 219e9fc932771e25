//! What the holder of a service with two roles records, so that the service starts on a current
//! [copy](crate::agreement::copies) next time.
//!
//! | it records | where | when |
//! |---|---|---|
//! | that the service runs here | on most disks | before it starts the service |
//! | which nodes are behind | on most disks | when one is away, is in standby, or its standby unit fails |
//! | which nodes follow, and are no longer behind | in the ledger | when their standby unit has been active for [`CATCH_UP_TIME`] |

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::status::ResourceProblem;

use super::holding::Held;
use crate::agreement::ledger::Ledger;
use crate::agreement::message::{GroupMessage, Outcome, StandbyUnit};
use crate::cluster::grants::GrantContext;
use crate::cluster::log::proposals::Proposals;
use crate::cluster::outbox::Outbox;
use crate::ids::NodeId;
use crate::state::ClusterState;
use crate::state::command::Command;
use crate::state::last_run::LastRun;
use crate::time::Time;

/// A standby unit has to be active beside the service for this long before the service fails back to its node.
const CATCH_UP_TIME: Duration = Duration::from_secs(45);

/// Time between two attempts to record a start.
const RECORD_RETRY: Duration = Duration::from_secs(1);

/// A start that is not recorded after this time is reported as a problem.
const RECORD_TIMEOUT: Duration = Duration::from_secs(5);

/// The services with two roles on this node, by name.
#[derive(Debug, Clone, Default)]
pub(crate) struct Runs {
    /// Those that most disks name this node for.
    stored: BTreeSet<String>,
    /// When a start may be recorded again.
    retries: BTreeMap<String, Time>,
    /// Those that wait for their record, and when that is reported; `None` once it is.
    waiting: BTreeMap<String, Option<Time>>,
    active: BTreeMap<String, Run>,
}

/// The other nodes since the service became active here.
#[derive(Debug, Clone, Default)]
struct Run {
    behind: BTreeSet<NodeId>,
    /// When each node becomes a follower, if its standby unit stays active.
    catching_up: BTreeMap<NodeId, Time>,
    followers: BTreeSet<NodeId>,
    /// The followers that the members were told of since they agreed.
    reported: Option<BTreeSet<NodeId>>,
}

impl Run {
    fn after(last: Option<&LastRun>) -> Self {
        Self { behind: last.map(|run| run.behind.clone()).unwrap_or_default(), ..Self::default() }
    }

    /// `following` have an active standby unit; `missing` are missing writes.
    fn observe(&mut self, following: &BTreeSet<NodeId>, missing: BTreeSet<NodeId>, now: Time) {
        self.followers.retain(|node| following.contains(node));
        self.catching_up.retain(|node, _| following.contains(node));
        for node in following.difference(&self.followers) {
            self.catching_up.entry(*node).or_insert(now + CATCH_UP_TIME);
        }
        self.followers.extend(self.catching_up.extract_if(.., |_, at| *at <= now).map(|(node, _)| node));
        self.behind.extend(missing);
        self.behind.retain(|node| !self.followers.contains(node));
    }
}

impl Runs {
    /// What that node has reported.
    pub(crate) fn of(node: NodeId, ledger: &Ledger, state: &ClusterState) -> Self {
        let own = ledger.followers.iter().filter(|(name, _)| ledger.is_held_by(name, node));
        let run = |(name, nodes): (&String, &BTreeSet<NodeId>)| {
            (name.clone(), Run { followers: nodes.clone(), ..Run::after(state.last_runs.get(name)) })
        };
        Self { active: own.map(run).collect(), ..Self::default() }
    }

    /// The members have agreed on a new ledger.
    pub(super) fn new_round(&mut self) {
        self.retries.clear();
        self.active.values_mut().for_each(|run| run.reported = None);
    }

    /// Learns which starts are on most disks. Must come before everything in a turn that starts services.
    pub(super) fn note_stored(
        &mut self,
        cx: &GrantContext<'_>,
        held: &Held,
        proposals: &Proposals,
        out: &mut Outbox,
        now: Time,
    ) {
        let Runs { stored, retries, waiting, .. } = self;
        stored.extend(proposals.stored().filter_map(|command| match command {
            Command::RecordRun { service, .. } => Some(service.clone()),
            _ => None,
        }));
        stored.retain(|name| cx.state.last_runs.get(name).is_some_and(|run| run.node == cx.me));
        retries.retain(|name, at| *at > now && !stored.contains(name));
        waiting.retain(|name, _| cx.ledger.is_held_by(name, cx.me) && !held.contains(name));
        let late =
            waiting.iter_mut().filter_map(|(name, at)| at.take_if(|at| *at <= now).map(|_| name.clone()));
        for name in late.collect::<Vec<_>>() {
            cx.send(
                out,
                GroupMessage::Report { name, outcome: Outcome::Idle(Some(ResourceProblem::NotRecorded)) },
            );
        }
    }

    /// Whether a resource may start as far as its record goes.
    pub(super) fn is_start_recorded(&self, cx: &GrantContext<'_>, name: &str) -> bool {
        !cx.state.has_two_roles(name) || self.stored.contains(name)
    }

    pub(super) fn started(&mut self, name: &str) {
        self.waiting.remove(name);
    }

    pub(super) fn record_start(
        &mut self,
        cx: &GrantContext<'_>,
        proposals: &mut Proposals,
        out: &mut Outbox,
        name: &str,
        now: Time,
    ) {
        self.waiting.entry(name.to_owned()).or_insert(Some(now + RECORD_TIMEOUT));
        if cx.membership.is_established() && !self.retries.contains_key(name) {
            self.retries.insert(name.to_owned(), now + RECORD_RETRY);
            if !proposals.has_own(|command| records(command, name)) {
                let mut behind = Run::after(cx.state.last_runs.get(name)).behind;
                behind.extend(missing_writes(cx, name));
                record_run(cx, proposals, out, name, own_run(cx, &behind), now);
            }
        }
    }

    /// Follows the other nodes of the services that are active here.
    pub(super) fn follow(
        &mut self,
        cx: &GrantContext<'_>,
        held: &Held,
        proposals: &mut Proposals,
        out: &mut Outbox,
        now: Time,
    ) {
        let here = |name: &String| held.is_active(name) && cx.state.has_two_roles(name);
        let names: BTreeSet<String> =
            held.iter().map(|(name, _)| name).filter(|name| here(name)).cloned().collect();
        self.active.retain(|name, _| names.contains(name));
        for name in names {
            let missing = missing_writes(cx, &name);
            let follows = |node: &NodeId| {
                !missing.contains(node) && cx.ledger.standby_unit(&name, *node) == Some(&StandbyUnit::Active)
            };
            let following = cx.state.nodes.keys().copied().filter(follows).collect();
            let last = cx.state.last_runs.get(&name);
            let mut run = self.active.remove(&name).unwrap_or_else(|| Run::after(last));
            run.observe(&following, missing, now);
            report_run(cx, proposals, out, &name, &mut run, now);
            self.active.insert(name, run);
        }
    }

    pub(crate) fn deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> {
        let catching_up = self.active.values().flat_map(|run| run.catching_up.values());
        let records = self.retries.values().chain(self.waiting.values().flatten());
        catching_up.chain(records).map(|at| (*at, "two-roles"))
    }
}

fn records(command: &Command, name: &str) -> bool {
    matches!(command, Command::RecordRun { service, .. } if service == name)
}

fn report_run(
    cx: &GrantContext<'_>,
    proposals: &mut Proposals,
    out: &mut Outbox,
    name: &str,
    run: &mut Run,
    now: Time,
) {
    if cx.membership.is_operational() && run.reported.as_ref() != Some(&run.followers) {
        run.reported = Some(run.followers.clone());
        cx.send(out, GroupMessage::Followers { name: name.to_owned(), nodes: run.followers.clone() });
    }
    let own = own_run(cx, &run.behind);
    let is_due = cx.state.last_runs.get(name) != Some(&own)
        && cx.membership.is_established()
        && cx.state.has_two_roles(name)
        && !proposals.has_unapplied(|command| records(command, name));
    if is_due {
        record_run(cx, proposals, out, name, own, now);
    }
}

/// The other nodes that receive nothing of what the service writes now.
fn missing_writes(cx: &GrantContext<'_>, name: &str) -> BTreeSet<NodeId> {
    let candidates = cx.grants.candidates(cx);
    let misses = |node: &NodeId| {
        !candidates.contains(node)
            || cx.ledger.lacks_unit(name, *node)
            || cx.ledger.standby_unit_has_failed(name, *node)
    };
    cx.state.nodes.keys().copied().filter(|node| *node != cx.me).filter(misses).collect()
}

/// The nodes that are recorded as behind.
pub(crate) fn behind(cx: &GrantContext<'_>, name: &str) -> impl Iterator<Item = NodeId> {
    let recorded = cx.state.last_runs.get(name).into_iter().flat_map(|run| &run.behind);
    recorded.copied().filter(|node| cx.state.nodes.contains_key(node))
}

fn own_run(cx: &GrantContext<'_>, behind: &BTreeSet<NodeId>) -> LastRun {
    let node = cx.me;
    let others = behind.iter().copied().filter(|id| *id != node && cx.state.nodes.contains_key(id));
    LastRun { node, behind: others.collect() }
}

fn record_run(
    cx: &GrantContext<'_>,
    proposals: &mut Proposals,
    out: &mut Outbox,
    name: &str,
    run: LastRun,
    now: Time,
) {
    proposals.propose(cx, out, None, Command::RecordRun { service: name.to_owned(), run }, now);
}
