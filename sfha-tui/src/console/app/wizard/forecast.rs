//! What an operation would move. The daemon's simulator decides: it runs the cores of all members on a copy of the state.
//!
//! An operation cannot be confirmed before the simulator has answered, or has taken too long.

use serde_json::Value;
use sfha_proto::message::method;
use sfha_proto::simulate::{Change, SimulateParams, Simulation, Step, Unserved};
use sfha_proto::status::ClusterStatus;

use super::operations::{Operation, call};
use super::{App, Sentence, Stage, Wizard};
use crate::client::ClientError;
use crate::console::app::Link;
use crate::console::app::wizard::run::Purpose;
use crate::model::concerns;
use crate::text::problem::Problem;
use crate::text::words::Tone;
use crate::text::{format, t};

/// Seconds after which an operation can be confirmed although the simulator has not answered.
const SIMULATOR_TIMEOUT_S: i64 = 10;
/// Names listed in a sentence; the others are counted.
const MAX_NAMES: usize = 8;
/// Sentences of a forecast, so that the confirmation stays visible on a small screen.
const MAX_SENTENCES: usize = 5;

/// The request to the simulator, and its answer.
#[derive(Debug, Clone, Default)]
pub struct Forecast {
    /// Tag of the pending request, and the second in which it was sent.
    pending: Option<(u64, i64)>,
    /// The last answer: what would happen, or why that is unknown.
    answer: Option<Result<Step, Problem>>,
}

impl Wizard {
    /// Whether the cluster would refuse the operation.
    pub(super) fn is_refused(&self) -> bool {
        matches!(&self.forecast.answer, Some(Ok(step)) if step.refused.is_some())
    }

    /// Whether the first answer is still to come.
    pub fn awaits_forecast(&self, now: jiff::Timestamp) -> bool {
        let pending = self.forecast.pending.filter(|_| self.forecast.answer.is_none());
        pending.is_some_and(|(_, since)| now.as_second() - since < SIMULATOR_TIMEOUT_S)
    }
}

impl App {
    /// Asks the simulator what the operation on the screen would move.
    pub(in crate::console::app) fn simulate(&mut self) {
        let Some(wizard) =
            self.wizards.open.as_ref().filter(|wizard| matches!(wizard.stage, Stage::Review { .. }))
        else {
            return;
        };
        let event = (wizard.kind.operation().event)(self, wizard).filter(|_| self.feed.link == Link::Up);
        let Some(event) = event else { return };
        let tag =
            self.send(call(method::SIMULATE, SimulateParams { events: vec![event] }), Purpose::Simulate);
        let now = self.now.as_second();
        if let Some(wizard) = &mut self.wizards.open {
            wizard.forecast.pending = Some((tag, now));
        }
    }

    /// Keeps plans and forms true to a cluster that has changed.
    pub(in crate::console::app) fn follow_cluster(&mut self, old: &ClusterStatus) {
        let Some(new) = &self.feed.status else { return };
        if old.nodes.len() != new.nodes.len() {
            // Their choices depend on the nodes.
            self.wizards.parked.retain(|it| {
                !matches!(it.stage, Stage::Form | Stage::Review { .. }) || it.kind.operation().loads.is_none()
            });
        }
        if self.wizards.in_review() {
            if old.state != new.state {
                self.preview_again();
            }
            self.simulate_again(old);
        }
    }

    /// Asks again if the cluster has changed in a way that matters to the forecast.
    fn simulate_again(&mut self, old: &ClusterStatus) {
        let Some(new) = &self.feed.status else { return };
        let same = old.nodes == new.nodes
            && old.leader == new.leader
            && old.maintenance == new.maintenance
            && old.vips == new.vips
            && old.services.len() == new.services.len()
            && old.services.iter().zip(&new.services).all(|(a, b)| {
                (&a.name, &a.holder, &a.state, a.failures) == (&b.name, &b.holder, &b.state, b.failures)
            });
        if !same {
            self.simulate();
        }
    }

    /// Handles the simulator's answer.
    pub(in crate::console::app) fn simulated(&mut self, request: u64, answer: Result<Value, ClientError>) {
        let asked = |wizard: &&mut Wizard| wizard.forecast.pending.is_some_and(|(tag, _)| tag == request);
        let Some(wizard) = self.wizards.iter_mut().find(asked) else { return };
        let step = answer.map_err(Problem::from).and_then(|value| {
            let simulation = serde_json::from_value::<Simulation>(value).ok();
            let step = simulation.and_then(|simulation| simulation.steps.into_iter().next());
            step.ok_or_else(Problem::connection_lost)
        });
        wizard.forecast = Forecast { pending: None, answer: Some(step) };
    }

    /// What will happen if the operation is confirmed.
    pub fn plan(&self, wizard: &Wizard) -> Vec<Sentence> {
        let mut plan = (wizard.kind.operation().plan)(self, wizard);
        plan.extend(wizard.preview.lines());
        match &wizard.unmet {
            // The simulator assumes that nodes have what a resource needs.
            Some(warning) if !wizard.is_refused() => plan.push((Tone::Bad, warning.clone())),
            _ => plan.extend(self.forecast(wizard)),
        }
        plan
    }

    fn forecast(&self, wizard: &Wizard) -> Vec<Sentence> {
        let operation = wizard.kind.operation();
        match &wizard.forecast.answer {
            _ if (operation.event)(self, wizard).is_none() => Vec::new(),
            Some(Ok(step)) => self.changes(step, operation),
            Some(Err(problem)) => vec![(Tone::Warn, t!("plan-unknown", why = problem.message.as_str()))],
            None if wizard.awaits_forecast(self.now) => vec![(Tone::Dim, t!("plan-asked"))],
            None => vec![(Tone::Warn, t!("plan-unknown", why = t!("plan-no-answer")))],
        }
    }

    fn changes(&self, step: &Step, operation: &Operation) -> Vec<Sentence> {
        if let Some(failure) = &step.refused {
            let problem = Problem::from(failure.clone());
            return vec![(Tone::Bad, t!("plan-refused", why = problem.message))];
        }
        // The operation's own plan has what is removed or stopped.
        let changes =
            step.changes.iter().filter(|it| !matches!(it.why, Some(Unserved::Removed | Unserved::Stopped)));
        let mut lines = sentences(groups(changes));
        if lines.is_empty() {
            lines.push((Tone::Plain, (operation.nothing_moves)()));
        }
        let moves = |name: &str| step.changes.iter().any(|it| it.name == name && it.to.is_some());
        lines.extend(self.feed.status.iter().flat_map(|status| concerns::left_behind(status, moves)));
        let was_quorate = self.feed.status.as_ref().is_some_and(|status| status.quorum.quorate);
        match &step.after.leader {
            Some(leader) if step.leader_before.as_ref().is_some_and(|before| before != leader) => {
                lines.push((Tone::Plain, t!("plan-leader", node = leader.as_str())));
            }
            _ if step.after.quorate.is_empty() && was_quorate => {
                lines.push((Tone::Bad, t!("plan-no-quorum")));
            }
            _ => {}
        }
        if !step.settled {
            lines.push((Tone::Warn, t!("simulate-unsettled")));
        }
        lines
    }
}

/// Groups resources that go the same way for the same reason, in the order of the simulator.
fn groups<'a>(changes: impl Iterator<Item = &'a Change>) -> Vec<Vec<&'a Change>> {
    let mut groups: Vec<Vec<&Change>> = Vec::new();
    let same = |a: &Change, b: &Change| {
        (&a.from, &a.holders, &a.why, &a.waits_for) == (&b.from, &b.holders, &b.why, &b.waits_for)
    };
    for change in changes {
        match groups.iter_mut().find(|group| same(group[0], change)) {
            Some(group) => group.push(change),
            None => groups.push(vec![change]),
        }
    }
    groups
}

/// One sentence for each group. If there are too many, all moves share one sentence, and the rest is counted.
fn sentences(mut groups: Vec<Vec<&Change>>) -> Vec<Sentence> {
    let mut lines = Vec::new();
    if groups.len() > MAX_SENTENCES {
        let is_move = |group: &Vec<&Change>| match (group[0].from.as_deref(), group[0].holders.as_slice()) {
            (Some(from), [to]) => from != to,
            _ => false,
        };
        let moved: Vec<&Change> = groups.extract_if(.., |group| is_move(group)).flatten().collect();
        lines.extend((!moved.is_empty()).then(|| moves(&moved)));
    }
    let mut rest: Vec<(Tone, String, usize)> = groups
        .iter()
        .map(|group| {
            let (tone, text) = sentence(group);
            (tone, text, group.len())
        })
        .collect();
    let room = MAX_SENTENCES - lines.len();
    if rest.len() > room {
        // The worst ones are shown.
        rest.sort_by_key(|(tone, ..)| std::cmp::Reverse(*tone));
        let left: usize = rest.drain(room - 1..).map(|(_, _, count)| count).sum();
        rest.push((Tone::Plain, t!("plan-more", count = left), left));
    }
    lines.extend(rest.into_iter().map(|(tone, text, _)| (tone, text)));
    lines
}

/// One sentence for all moves, with the number of resources that each node receives.
fn moves(moved: &[&Change]) -> Sentence {
    let mut to: Vec<(&str, usize)> = Vec::new();
    for change in moved {
        let node = change.to.as_deref().unwrap_or_default();
        match to.iter_mut().find(|(name, _)| *name == node) {
            Some((_, count)) => *count += 1,
            None => to.push((node, 1)),
        }
    }
    let nodes = to.iter().map(|(node, count)| format!("{node} ({count})")).collect();
    let nodes = shortened(nodes);
    (Tone::Plain, t!("plan-moves-many", count = moved.len(), nodes = nodes, time = longest(moved)))
}

/// The first [`MAX_NAMES`], and the number of the others.
pub(super) fn shortened(names: Vec<String>) -> String {
    crate::text::words::some_of(names, MAX_NAMES)
}

fn longest(group: &[&Change]) -> String {
    format::millis(group.iter().map(|change| change.within_ms).max().unwrap_or(0))
}

fn sentence(group: &[&Change]) -> Sentence {
    let count = group.len();
    let names = shortened(group.iter().map(|change| change.name.clone()).collect());
    let time = longest(group);
    let first = group[0];
    match (first.from.as_deref(), first.holders.as_slice()) {
        (_, []) => {
            let why =
                crate::text::words::why_unserved(first).unwrap_or_else(|| t!("simulate-why-no-candidate"));
            (Tone::Bad, t!("plan-homeless", names = names, why = why))
        }
        (Some(from), [to]) if from == to => {
            (Tone::Warn, t!("plan-interrupted", count = count, names = names, node = from, time = time))
        }
        (Some(from), [to]) => (
            Tone::Plain,
            t!("plan-moves", count = count, names = names, from = from, to = to.as_str(), time = time),
        ),
        (None, [to]) => {
            (Tone::Plain, t!("plan-placed", count = count, names = names, to = to.as_str(), time = time))
        }
        (_, [_, _, ..]) => (Tone::Bad, t!("simulate-two-holders", name = names)),
    }
}
