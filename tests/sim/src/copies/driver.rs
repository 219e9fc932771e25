//! The steps that a daemon asks of its copy.

use sfha_core::driver::{Answer, Context, Step};
use sfha_core::{ActionId, Event, NodeId};
use sfha_proto::replication::DriverProblem;

use super::NAME;
use super::data::Server;
use crate::world::{MS, Scheduled, World};

/// A driver waits this long for a server that hangs.
const PATIENCE: u64 = 8000 * MS;

/// A step in progress.
#[derive(Debug)]
pub(crate) struct DriverCall {
    pub node: NodeId,
    pub pid: u32,
    pub id: ActionId,
    pub step: Step,
    pub context: Box<Context>,
}

impl World {
    pub(crate) fn promote(&mut self, node: NodeId, context: &Context) {
        if self.data(node).server.runs() {
            self.check_promotion(node, context.generation);
            self.database.promotions += 1;
            let data = self.data(node);
            (data.server, data.has_forgotten, data.has_lost_position) =
                (Server::leading(context), false, false);
        }
    }

    pub(crate) fn begin_step(&mut self, call: DriverCall) {
        let (node, step, now) = (call.node, call.step, self.now);
        if step == Step::Rebuild {
            self.discard(node, call.context.keep);
        }
        let data = self.data(node);
        data.step = Some(call.id);
        let hang =
            if data.hangs(now) && step != Step::Stop { PATIENCE.min(data.hangs_until - now) } else { 0 };
        if step == Step::Rebuild && !data.is_foreign {
            data.is_incomplete = true;
        }
        if step == Step::Rebuild && data.server.runs() {
            self.violate(|| format!("node {node} rebuilds a copy that runs"));
        }
        let is_slow = matches!(step, Step::Start | Step::Rebuild) || (!self.settling && self.rng.chance(50));
        let wait = self.rng.millis(1, if is_slow { 800 } else { 60 });
        self.after(hang + wait, Scheduled::Driver(Box::new(call)));
    }

    pub(crate) fn end_step(&mut self, call: DriverCall) {
        let DriverCall { node, pid, id, .. } = call;
        if self.data(node).step != Some(id) || self.process(node, pid).is_none() {
            return;
        }
        if self.machines.get(&node).is_some_and(|machine| machine.frozen) {
            return self.after(10 * MS, Scheduled::Driver(Box::new(call)));
        }
        self.data(node).step = None;
        let mut fails = || self.scenario.bad_units && !self.settling && self.rng.chance(20);
        let (fails_before, fails_after) = (fails(), fails());
        let answer = if fails_before { None } else { self.carry_out(&call).filter(|_| !fails_after) };
        let answer = answer.unwrap_or(Answer::Failed(DriverProblem::NotRunning));
        self.push(node, 3, 100, Event::CopyAnswered { id, name: NAME.to_owned(), answer });
    }

    /// `None`: it fails.
    fn carry_out(&mut self, DriverCall { node, step, context, .. }: &DriverCall) -> Option<Answer> {
        let nodes = &self.machines.get(node)?.disk.nodes;
        let primary =
            nodes.iter().find(|(_, it)| Some(it.address) == context.primary_address).map(|(id, _)| *id);
        let source = primary.and_then(|primary| self.log_of_primary(*node, primary));
        if *step == Step::Lead && matches!(self.data(*node).server, Server::Replica(_)) {
            self.violate(|| format!("node {node} leads without a lease"));
        }
        if *step == Step::Start && self.now < self.database.starts_fail_until {
            return None;
        }
        if self.now < self.database.refuses_until && matches!(self.data(*node).server, Server::Primary(_)) {
            return Some(Answer::Failed(DriverProblem::PrimaryRefusesLogin));
        }
        let (now, commit) = (self.now, self.scenario.database);
        let data = self.data(*node);
        match step {
            Step::Stop | Step::Release => data.server = Server::Down,
            _ if data.hangs(now) => return Some(Answer::Failed(DriverProblem::Hung)),
            _ if now < data.errs_until => return None,
            Step::Follow if data.is_foreign => return Some(Answer::Foreign),
            Step::Follow if data.is_incomplete => return Some(Answer::Outdated),
            Step::Rebuild => {
                (data.log, data.is_incomplete) = (source.filter(|_| !data.is_foreign)?, false);
                (data.replayed, data.stored) = (data.log.len(), 0);
                (data.has_forgotten, data.has_lost_position) = (false, false);
                self.database.rebuilds += 1;
            }
            _ if data.is_incomplete => return None,
            Step::Start if data.server.runs() => {}
            Step::Start if now < data.starts_fail_until => {
                return Some(Answer::Failed(DriverProblem::Upgrading));
            }
            Step::Start => data.start(now),
            Step::Position => return Some(data.position(commit).map_or_else(Answer::Failed, Answer::At)),
            Step::Lead if data.server.runs() => data.server = Server::leading(context),
            Step::Follow if data.server.runs() && source.is_none() => {
                return Some(Answer::Failed(DriverProblem::NotConnected));
            }
            Step::Follow if data.server.runs() => match source?.starts_with(&data.log) {
                true => data.server = Server::Replica(primary),
                false => return Some(Answer::Outdated),
            },
            Step::Lead | Step::Follow => return None,
        }
        Some(Answer::Done)
    }
}
