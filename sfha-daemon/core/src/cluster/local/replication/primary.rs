//! The primary: whom it waits for, and who is in sync.
//!
//! ```text
//!   follows closely ─▶ Wanted ──`lead`──▶ Told ──done──▶ Awaited ──`position`──▶ Reaching ─▶ InSync: recorded
//!   lost, unfit or lagging ─▶ Leaving ──a record without it is on most disks──▶ not waited for
//! ```
//!
//! It waits for a node in each of these stages, and so for all nodes of any record that some disk may have.
//! A node in `async`, or with a request of an operator, counts as unfit: it enters no stage, and one that is in sync leaves like any other.
//!
//! Each `lead` comes after a `position`: it would promote a unit that was restarted with less data.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use sfha_proto::replication::{CopyState, CopyTask, DriverProblem};
use sfha_proto::status::ResourceProblem;

use super::choice::has_successor;
use super::floor::Floor;
use super::{Change, Database, Role, begin_step, new_question, propose_change};
use crate::agreement::replication::{CopyReport, Question};
use crate::cluster::grants::GrantContext;
use crate::cluster::local::Local;
use crate::cluster::log::majority::can_record_copies;
use crate::cluster::log::proposals::Proposals;
use crate::cluster::outbox::Outbox;
use crate::config::replicas::Replicas;
use crate::config::resources::default_start_timeout_ms;
use crate::driver::{Answer, Position, Step};
use crate::ids::NodeId;
use crate::state::in_sync::{CopyCommand, Record};
use crate::time::Time;

/// Longest time between two questions to the copies.
const MAX_INTERVAL: Duration = Duration::from_secs(2);

/// Enough for the longest `max_lag`.
const MAX_SAMPLES: usize = 320;

/// Stands in for a copy that `min_copies` needs and no node can have. No node has this name.
const NO_NODE: &str = "-";

#[derive(Debug, Clone)]
pub(super) struct Primary {
    generation: u64,
    waits: BTreeMap<NodeId, Stage>,
    /// Its own last positions, the oldest first.
    samples: VecDeque<Sample>,
    /// When it first had something that a node lacks.
    behind_since: BTreeMap<NodeId, Time>,
    /// As of the last question.
    lags: Vec<(NodeId, u64)>,
    /// What the last `lead` was given.
    told: Option<Vec<String>>,
    /// `position` has succeeded, and `lead` comes next.
    is_read: bool,
    failing_since: Option<Time>,
    /// When the primary was last known to be failing. The lag of its copies only counts from then. Only set if the
    /// copies have every acknowledged write.
    failed_until: Option<Time>,
    floor: Floor,
    /// When the next node will have lagged for too long.
    pub deadline: Option<Time>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    Wanted,
    Told,
    Awaited,
    /// It needs the position of that time.
    Reaching(Time),
    InSync,
    Leaving,
}

#[derive(Debug, Clone, Copy)]
struct Sample {
    question: Question,
    at: Time,
    number: u64,
}

impl Primary {
    pub fn new(record: &Record) -> Self {
        let others = record.in_sync.iter().filter(|node| **node != record.primary);
        Self {
            generation: record.generation,
            waits: others.map(|node| (*node, Stage::InSync)).collect(),
            samples: VecDeque::new(),
            behind_since: BTreeMap::new(),
            lags: Vec::new(),
            told: None,
            is_read: false,
            failing_since: None,
            failed_until: None,
            floor: Floor::default(),
            deadline: None,
        }
    }

    pub fn report(&self) -> (Option<Question>, Vec<(NodeId, u64)>) {
        (self.samples.back().map(|sample| sample.question), self.lags.clone())
    }

    /// How far each copy may be behind, in milliseconds, once the primary has stopped.
    /// `None` if the primary's position was never read.
    pub fn final_lags(&self, now: Time) -> Option<Vec<(NodeId, u64)>> {
        let read_at = self.samples.back()?.at;
        let lag = |node: &NodeId| (*node, millis(now.since(self.lags_since(*node).unwrap_or(read_at))));
        Some(self.waits.keys().map(lag).collect())
    }

    fn advance(&mut self, from: Stage, to: Stage) {
        self.waits.values_mut().filter(|stage| **stage == from).for_each(|stage| *stage = to);
    }

    fn in_sync(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.waits.iter().filter(|(_, stage)| **stage == Stage::InSync).map(|(node, _)| *node)
    }

    fn lags_since(&self, node: NodeId) -> Option<Time> {
        self.behind_since.get(&node).map(|since| self.failed_until.map_or(*since, |at| at.max(*since)))
    }

    fn lag(&self, node: NodeId, now: Time) -> Duration {
        self.lags_since(node).map_or(Duration::ZERO, |since| now.since(since))
    }

    /// The index of the newest sample that a copy has shown to have.
    fn reached(&self, copy: Option<&CopyReport>) -> Option<usize> {
        let copy = copy.filter(|copy| copy.state == CopyState::Following)?;
        let asked = self.samples.iter().rposition(|sample| Some(sample.question) == copy.answers)?;
        self.samples.range(..=asked).rposition(|sample| Some(sample.number) <= copy.number())
    }

    /// Returns when the newest position was read that a node has shown to have.
    fn observe(&mut self, node: NodeId, copy: Option<&CopyReport>) -> Option<Time> {
        let reached = self.reached(copy);
        match reached.map(|index| self.samples.get(index + 1)) {
            Some(Some(next)) => drop(self.behind_since.insert(node, next.at)),
            Some(None) => drop(self.behind_since.remove(&node)),
            None => {
                self.behind_since.entry(node).or_insert(self.samples.back()?.at);
            }
        }
        Some(self.samples.get(reached?)?.at)
    }
}

fn millis(lag: Duration) -> u64 {
    u64::try_from(lag.as_millis()).unwrap_or(u64::MAX)
}

/// Whether the problem is one that a restart on the same node would not mend.
fn cannot_work(problem: &DriverProblem) -> bool {
    matches!(problem, DriverProblem::Hung | DriverProblem::DiskStalled | DriverProblem::DiskError)
}

fn interval(replicas: &Replicas) -> Duration {
    if replicas.max_lag_ms == 0 { MAX_INTERVAL } else { MAX_INTERVAL.min(replicas.max_lag() / 2) }
}

impl Local {
    /// This node holds the service.
    pub(super) fn lead(
        &mut self,
        cx: &GrantContext<'_>,
        proposals: &mut Proposals,
        out: &mut Outbox,
        database: &mut Database,
        now: Time,
    ) {
        let Role::Primary(primary) = &mut database.role else { return };
        let name = database.name.as_str();
        primary.deadline = None;
        let is_active =
            self.held.is_active(name) && !self.leases.is_over(name) && cx.membership.is_quorate_throughout();
        let Some(record) = cx.state.copies.get(name).filter(|_| is_active) else { return };
        if record.generation != primary.generation {
            // An operator has chosen another copy.
            return self.held.restart_on_request(cx, out, name);
        }
        if let Some(Change::Stored(_)) = database.change {
            primary.waits.retain(|_, stage| *stage != Stage::Leaving);
            database.change = None;
        }
        let may_change = database.change.is_none() && can_record_copies(cx);
        // No copy can keep up with a primary that hangs, and one of them has to replace it.
        let may_hang = database.copy.is_busy()
            || database
                .copy
                .report
                .problem
                .as_ref()
                .is_some_and(|it| cannot_work(it) || *it == DriverProblem::Recovering);
        judge_copies(cx, name, primary, may_change && !may_hang, now);
        primary.floor.observe(cx, name);
        let next = next_record(cx, name, record, primary, now).filter(|_| may_change);
        if next.as_ref().is_some_and(|record| record.floor.is_some()) {
            primary.floor.written(now);
        }
        let wait_for = Some(wait_for(cx, name, primary));
        let step = if database.copy.is_busy() {
            None
        } else if primary.is_read {
            primary.told = wait_for;
            primary.advance(Stage::Wanted, Stage::Told);
            Some(Step::Lead)
        } else {
            let is_joining = primary.waits.values().any(|stage| *stage == Stage::Awaited);
            let is_urgent = (primary.told != wait_for || is_joining) && primary.failing_since.is_none();
            (is_urgent || database.copy.due.is_none()).then_some(Step::Position)
        };
        if let Some(record) = next {
            propose_change(cx, proposals, out, database, CopyCommand::Record(record), now);
        }
        if let Some(step) = step {
            begin_step(cx, out, database, step);
        }
    }

    pub(super) fn primary_answered(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        database: &mut Database,
        answer: Answer,
        now: Time,
    ) {
        let (Role::Primary(primary), Some(replicas)) = (&mut database.role, &database.service.replicas)
        else {
            return;
        };
        let name = database.name.as_str();
        let data_id = database.copy.report.position.as_ref().map(|position| &position.data_id);
        let last = primary.samples.back().map_or(0, |sample| sample.number);
        (primary.is_read, database.copy.due) = (false, Some(now + interval(replicas)));
        if replicas.is_durable() && (matches!(answer, Answer::Failed(_)) || primary.failing_since.is_some()) {
            primary.failed_until = Some(now);
        }
        let must_move =
            answer.problem().is_some_and(cannot_work) && can_record_copies(cx) && has_successor(cx, name);
        let (problem, patience_ms) = match answer {
            Answer::At(position) if Some(&position.data_id) == data_id && position.number >= last => {
                if primary.samples.is_empty() && !replicas.is_durable() {
                    let promoted = database.copy.report.number();
                    let lags = inherited_lags(cx, name, promoted, &position, &database.last_lags);
                    primary
                        .behind_since
                        .extend(lags.into_iter().map(|(node, ms)| (node, now.offset_ms(-ms))));
                }
                add_sample(cx, out, name, primary, position.number, now);
                database.copy.report.position = Some(position);
                return;
            }
            Answer::Done | Answer::Warning(_) => {
                primary.advance(Stage::Told, Stage::Awaited);
                primary.failing_since = None;
                database.copy.report.problem =
                    if let Answer::Warning(warning) = answer { Some(warning) } else { None };
                return;
            }
            // It serves its clients. To stop it would repair nothing, and the other copies probably refuse, too.
            Answer::Failed(problem @ DriverProblem::PrimaryRefusesLogin) => {
                (database.copy.report.problem, primary.failing_since) = (Some(problem), Some(now));
                return;
            }
            // The service restarts, and the copy imports the new folder as it starts. Counting this as a failure could
            // move the service away from the only node that has the folder.
            Answer::Failed(DriverProblem::NewFolder) => return self.held.restart_on_request(cx, out, name),
            // The service cannot move. As on a single server, it waits until its disk works again.
            Answer::Failed(problem @ DriverProblem::DiskStalled) if !must_move => (problem, u64::MAX),
            Answer::Failed(problem @ (DriverProblem::DiskStalled | DriverProblem::DiskError))
                if must_move =>
            {
                (problem, 0)
            }
            // The driver has been patient already.
            Answer::Failed(problem) if must_move => {
                (problem, database.service.start_timeout_ms.saturating_sub(default_start_timeout_ms()))
            }
            Answer::Failed(problem @ DriverProblem::OtherData) => (problem, 0),
            // A database that recovers from a crash of one process has as long as for its start.
            Answer::Failed(problem) => (problem, database.service.start_timeout_ms),
            _ => (DriverProblem::OtherData, 0),
        };
        let code = match problem {
            DriverProblem::DiskStalled | DriverProblem::DiskError => ResourceProblem::DiskFailed,
            _ => ResourceProblem::Unhealthy,
        };
        database.copy.report.problem = Some(problem);
        let has_failed =
            now.since(*primary.failing_since.get_or_insert(now)) >= Duration::from_millis(patience_ms);
        if has_failed && self.held.is_active(name) && !cx.state.is_maintained(name) {
            if must_move {
                self.fail_over(cx, out, name, &code, now);
            } else {
                self.fail(cx, out, name, &ResourceProblem::Unhealthy, now);
            }
        }
    }
}

fn judge_copies(cx: &GrantContext<'_>, name: &str, primary: &mut Primary, may_change: bool, now: Time) {
    let Some(replicas) = cx.state.replicas_of(name) else { return };
    let others = cx.state.data_nodes(name).filter(|node| *node != cx.me);
    for node in others.chain(primary.waits.keys().copied()).collect::<BTreeSet<_>>() {
        let copy = cx.ledger.copy(name, node).filter(|_| !cx.ledger.leaving.contains(&node));
        let reached = primary.observe(node, copy);
        if !may_change {
            continue;
        }
        let (state, lag) = (copy.map(|copy| &copy.state), primary.lag(node, now));
        let is_unfit = !cx.state.data_nodes(name).any(|other| other == node)
            || cx.state.is_async(name, node)
            || matches!(state, Some(CopyState::Outdated | CopyState::Foreign | CopyState::Rebuilding));
        let is_late =
            !matches!(state, Some(CopyState::Following | CopyState::Waiting)) || lag >= replicas.max_lag();
        let is_unfit = is_unfit || cx.state.copies.get(name).is_some_and(|it| it.request(node).is_some());
        let stage = match primary.waits.get(&node) {
            None if reached.is_some() && !is_unfit && lag < replicas.max_lag() / 2 => Stage::Wanted,
            None => continue,
            // Writes wait anyway, so it misses nothing.
            Some(Stage::InSync) if !is_unfit && primary.in_sync().count() < replicas.min_copies => {
                Stage::InSync
            }
            Some(_) if is_unfit || is_late => Stage::Leaving,
            Some(Stage::Reaching(at)) if reached >= Some(*at) => Stage::InSync,
            Some(stage) => *stage,
        };
        primary.waits.insert(node, stage);
    }
    let behind = primary.waits.keys().filter_map(|node| primary.lags_since(*node));
    primary.deadline = behind.map(|since| since + replicas.max_lag()).filter(|at| *at > now).min();
}

/// The record, if it has to be written. One that a failed attempt has left may not be on most disks.
fn next_record(
    cx: &GrantContext<'_>,
    name: &str,
    old: &Record,
    primary: &Primary,
    now: Time,
) -> Option<Record> {
    let in_sync: BTreeSet<NodeId> = primary.in_sync().chain([cx.me]).collect();
    // An operator's consent is for one replacement, also of a copy that never gets in sync.
    let is_replaced = |node: &NodeId| {
        cx.state.is_async(name, *node) && primary.reached(cx.ledger.copy(name, *node)).is_some()
    };
    let mut replace: BTreeSet<NodeId> =
        old.replace.iter().copied().filter(|node| !is_replaced(node)).collect();
    let (done, requests): (Vec<_>, Vec<_>) = old
        .requests
        .iter()
        .cloned()
        .partition(|it| cx.ledger.copy(name, it.node).is_some_and(|copy| copy.done == Some(it.id)));
    replace.extend(done.iter().filter(|it| it.task == CopyTask::Rebuild).map(|it| it.node));
    let floor = primary.floor.next(old, &in_sync);
    if in_sync == old.in_sync
        && done.is_empty()
        && (floor == old.floor || !primary.floor.is_due(now))
        && replace == old.replace
        && !primary.waits.values().any(|stage| *stage == Stage::Leaving)
    {
        return None;
    }
    let since = |node: &NodeId| {
        let unsure = primary.lag(*node, now) + MAX_INTERVAL;
        (*node, cx.grants.fencing.wall(now).saturating_sub_unsigned(unsure.as_secs()))
    };
    let stale_since =
        old.stale_since.iter().copied().chain(old.in_sync.difference(&in_sync).map(since)).collect();
    Some(Record { in_sync, replace, stale_since, floor, requests, ..old.clone() })
}

/// The names of the nodes that have to receive a write before it is acknowledged.
pub(super) fn wait_for(cx: &GrantContext<'_>, name: &str, primary: &Primary) -> Vec<String> {
    let needed = cx.state.replicas_of(name).map_or(0, |replicas| replicas.min_copies.saturating_sub(1));
    let named = |node: NodeId| cx.state.nodes.get(&node).map_or(NO_NODE, |node| &node.name).to_owned();
    let mut names: Vec<String> = primary.waits.keys().copied().map(named).collect();
    names.extend((names.len() < needed).then(|| NO_NODE.to_owned()));
    names
}

/// The lags, in milliseconds, of the copies that are behind the `promoted` position. They carry over to the new
/// primary, because a promotion brings no copy up to date.
///
/// The lag of a volume's copy follows from the time of its snapshot. Any other copy keeps the lag that it had behind
/// the last primary, less this node's own.
fn inherited_lags(
    cx: &GrantContext<'_>,
    name: &str,
    promoted: Option<u64>,
    own: &Position,
    last_lags: &[(NodeId, u64)],
) -> Vec<(NodeId, i64)> {
    let last =
        |node| last_lags.iter().find(|(of, _)| *of == node).and_then(|(_, ms)| i64::try_from(*ms).ok());
    let inherited = |node| {
        let copy = cx.ledger.copy(name, node).filter(|it| node != cx.me && it.number() < promoted)?;
        let lag = match &own.volume {
            Some(volume) => 1000 * (volume.changed_at - copy.volume()?.changed_at),
            None => last(node)? - last(cx.me).unwrap_or(0),
        };
        Some((node, lag.max(0)))
    };
    cx.state.data_nodes(name).filter_map(inherited).collect()
}

fn add_sample(
    cx: &GrantContext<'_>,
    out: &mut Outbox,
    name: &str,
    primary: &mut Primary,
    number: u64,
    now: Time,
) {
    let follows = |node: &NodeId| {
        cx.ledger.copy(name, *node).is_some_and(|it| {
            it.state == CopyState::Following || (it.state == CopyState::Waiting && it.volume().is_some())
        })
    };
    let lag = |node| (node, millis(primary.lag(node, now)));
    primary.lags = cx.state.data_nodes(name).filter(follows).map(lag).collect();
    primary.samples.drain(..primary.samples.len().saturating_sub(MAX_SAMPLES));
    primary.samples.push_back(Sample { question: new_question(cx, out), at: now, number });
    primary.advance(Stage::Awaited, Stage::Reaching(now));
    primary.is_read = true;
}
