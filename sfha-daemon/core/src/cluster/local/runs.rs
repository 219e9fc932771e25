//! What the holder of a service with two roles records, so that the service starts on a current
//! [copy](crate::agreement::copies) next time.
//!
//! | it records | where | when |
//! |---|---|---|
//! | that the service runs here | on most disks | before it starts the service |
//! | which nodes are behind | on most disks | when one is away, is in standby, or its standby unit fails |
//! | which nodes follow, and are no longer behind | in the ledger | when their standby unit has been active for [`CATCH_UP_TIME`] |
//!
//! Nothing is recorded while a node runs a version before 0.3.0.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::status::ResourceProblem;

use crate::agreement::ledger::Ledger;
use crate::agreement::message::{GroupMessage, Outcome, StandbyUnit};
use crate::cluster::Cluster;
use crate::ids::NodeId;
use crate::state::command::Command;
use crate::state::last_run::LastRun;
use crate::state::{ClusterState, LAST_RUN_FORMAT};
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
        let own = ledger.followers.iter().flatten().filter(|(name, _)| ledger.is_held_by(name, node));
        let run = |(name, nodes): (&String, &BTreeSet<NodeId>)| {
            (name.clone(), Run { followers: nodes.clone(), ..Run::after(state.last_runs.get(name)) })
        };
        Self { active: own.map(run).collect(), ..Self::default() }
    }

    /// The members have agreed on a new ledger.
    pub(crate) fn new_round(&mut self) {
        self.retries.clear();
        self.active.values_mut().for_each(|run| run.reported = None);
    }
}

fn records(command: &Command, name: &str) -> bool {
    matches!(command, Command::RecordRun { service, .. } if service == name)
}

impl Cluster {
    fn records_runs(&self, name: &str) -> bool {
        self.state.has_two_roles(name)
            && self.membership.outdated_node(node_context!(self), LAST_RUN_FORMAT).is_none()
    }

    /// Learns which starts are on most disks. Must come before everything in a turn that starts services.
    pub(crate) fn note_stored_runs(&mut self, now: Time) {
        let Runs { stored, retries, waiting, .. } = &mut self.runs;
        stored.extend(self.log.proposals.stored().filter_map(|command| match command {
            Command::RecordRun { service, .. } => Some(service.clone()),
            _ => None,
        }));
        stored.retain(|name| self.state.last_runs.get(name).is_some_and(|run| run.node == self.settings.me));
        retries.retain(|name, at| *at > now && !stored.contains(name));
        waiting.retain(|name, _| {
            self.grants.ledger.is_held_by(name, self.settings.me) && !self.held.contains(name)
        });
        let late =
            waiting.iter_mut().filter_map(|(name, at)| at.take_if(|at| *at <= now).map(|_| name.clone()));
        for name in late.collect::<Vec<_>>() {
            self.membership.send(
                &mut self.outbox,
                GroupMessage::Report {
                    name,
                    outcome: Outcome::Idle(Some(ResourceProblem::NotRecorded.to_string())),
                },
            );
        }
    }

    /// Whether a resource may start as far as its record goes. If not, this node writes it.
    pub(crate) fn is_start_recorded(&mut self, name: &str, now: Time) -> bool {
        if !self.records_runs(name) || self.runs.stored.contains(name) {
            self.runs.waiting.remove(name);
            return true;
        }
        self.runs.waiting.entry(name.to_owned()).or_insert(Some(now + RECORD_TIMEOUT));
        if self.is_established() && !self.runs.retries.contains_key(name) {
            self.runs.retries.insert(name.to_owned(), now + RECORD_RETRY);
            if !self.log.proposals.has_own(|command| records(command, name)) {
                let mut behind = Run::after(self.state.last_runs.get(name)).behind;
                behind.extend(self.missing_writes(name));
                self.record_run(name, self.own_run(&behind), now);
            }
        }
        false
    }

    /// Follows the other nodes of the services that are active here.
    pub(crate) fn follow_runs(&mut self, now: Time) {
        let here = |name: &String| self.held.is_active(name) && self.state.has_two_roles(name);
        let names: BTreeSet<String> =
            self.held.iter().map(|(name, _)| name).filter(|name| here(name)).cloned().collect();
        self.runs.active.retain(|name, _| names.contains(name));
        for name in names {
            let missing = self.missing_writes(&name);
            let follows = |node: &NodeId| {
                !missing.contains(node)
                    && self.grants.ledger.standby_unit(&name, *node) == Some(&StandbyUnit::Active)
            };
            let following = self.state.nodes.keys().copied().filter(follows).collect();
            let last = self.state.last_runs.get(&name);
            let mut run = self.runs.active.remove(&name).unwrap_or_else(|| Run::after(last));
            run.observe(&following, missing, now);
            self.report_run(&name, &mut run, now);
            self.runs.active.insert(name, run);
        }
    }

    fn report_run(&mut self, name: &str, run: &mut Run, now: Time) {
        if self.is_operational()
            && self.grants.ledger.followers.is_some()
            && run.reported.as_ref() != Some(&run.followers)
        {
            run.reported = Some(run.followers.clone());
            self.membership.send(
                &mut self.outbox,
                GroupMessage::Followers { name: name.to_owned(), nodes: run.followers.clone() },
            );
        }
        let own = self.own_run(&run.behind);
        let is_due = self.state.last_runs.get(name) != Some(&own)
            && self.is_established()
            && self.records_runs(name)
            && !self.log.proposals.has_unapplied(|command| records(command, name));
        if is_due {
            self.record_run(name, own, now);
        }
    }

    /// The other nodes that receive nothing of what the service writes now.
    fn missing_writes(&self, name: &str) -> BTreeSet<NodeId> {
        let candidates = self.grants.candidates(group_context!(self));
        let misses = |node: &NodeId| {
            !candidates.contains(node)
                || self.grants.ledger.lacks_unit(name, *node)
                || self.grants.ledger.standby_unit_has_failed(name, *node)
        };
        self.state.nodes.keys().copied().filter(|node| *node != self.settings.me).filter(misses).collect()
    }

    /// The nodes that are recorded as behind.
    pub(crate) fn behind(&self, name: &str) -> impl Iterator<Item = NodeId> + '_ {
        let recorded = self.state.last_runs.get(name).into_iter().flat_map(|run| &run.behind);
        recorded.copied().filter(|node| self.state.nodes.contains_key(node))
    }

    fn own_run(&self, behind: &BTreeSet<NodeId>) -> LastRun {
        let node = self.settings.me;
        let others = behind.iter().copied().filter(|id| *id != node && self.state.nodes.contains_key(id));
        LastRun { node, behind: others.collect() }
    }

    fn record_run(&mut self, name: &str, run: LastRun, now: Time) {
        self.log.proposals.propose(
            group_context!(self),
            &mut self.outbox,
            None,
            Command::RecordRun { service: name.to_owned(), run },
            now,
        );
    }

    pub(crate) fn run_deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> + '_ {
        let catching_up = self.runs.active.values().flat_map(|run| run.catching_up.values());
        let records = self.runs.retries.values().chain(self.runs.waiting.values().flatten());
        catching_up.chain(records).map(|at| (*at, "two-roles"))
    }
}
