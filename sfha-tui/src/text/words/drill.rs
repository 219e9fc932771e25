//! The plan and the report of a drill, and what is proven.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use sfha_proto::drill::{Trial, TrialOutcome};
use sfha_proto::history::{EventKind, HistoryEvent};
use sfha_proto::readiness::Obstacle;
use sfha_proto::status::ServiceStatus;

use super::{Sentence, Tone, check_error, problem, project, readiness, some_of};
use crate::text::escape::visible;
use crate::text::{format, t};

const MAX_NAMES: usize = 4;

fn group(trial: &Trial) -> String {
    some_of(trial.resources.clone(), 2 * MAX_NAMES)
}

/// Describes the planned trials. The `history` tells how long the last planned move of each group took.
pub fn plan(trials: &[Trial], history: &[HistoryEvent]) -> Vec<Sentence> {
    let is_planned = |event: &HistoryEvent| {
        history.iter().any(|it| {
            it.id == event.chain && matches!(it.kind, EventKind::FailoverRequested | EventKind::StandbyOn)
        })
    };
    let last_move = |name: &String| {
        let mut moves =
            history.iter().filter(|it| matches!(it.kind, EventKind::VipMoved | EventKind::ServiceMoved));
        moves.rfind(|it| it.resource.as_ref() == Some(name) && is_planned(it))?.duration_ms
    };
    let each = trials.chunk_by(|a, b| a.resources == b.resources).map(|same| {
        let nodes = Vec::from_iter(same.iter().map(|it| it.node.as_str())).join(", ");
        let time = same[0]
            .resources
            .iter()
            .filter_map(last_move)
            .max()
            .map_or_else(|| "no-value".to_owned(), format::millis);
        (
            Tone::Warn,
            t!("drill-plan", names = group(&same[0]), nodes = nodes, count = (2 * same.len()), time = time),
        )
    });
    each.chain([(Tone::Plain, t!("drill-plan-failure"))]).collect()
}

pub fn report(trials: &[Trial]) -> Vec<Sentence> {
    let unchecked = Vec::from_iter(BTreeSet::from_iter(trials.iter().flat_map(|it| it.unchecked.clone())));
    let note =
        (!unchecked.is_empty()).then(|| (Tone::Plain, t!("drill-unchecked", names = unchecked.join(", "))));
    trials.iter().map(outcome).chain(note).collect()
}

pub fn outcome(trial: &Trial) -> Sentence {
    let why = trial.reason.as_deref().map(|reason| match trial.outcome {
        TrialOutcome::NotReady => {
            let (obstacle, name) = readiness::parse(reason);
            readiness::why(&obstacle, name)
        }
        TrialOutcome::CheckFailed => check_error(&reason.into()),
        _ => problem(&project::reason(reason).into()),
    });
    let text = t!(
        "drill-outcome",
        outcome = visible(trial.outcome.as_str()),
        names = group(trial),
        node = trial.node.as_str(),
        name = trial.culprit.as_deref().unwrap_or_default(),
        why = why.map_or_else(|| "no-value".to_owned(), |it| visible(&it)),
        time = if trial.down_ms == 0 { "no-value".to_owned() } else { format::millis(trial.down_ms) }
    );
    match trial.outcome {
        TrialOutcome::Worked => (Tone::Good, text),
        TrialOutcome::Failed | TrialOutcome::TimedOut => (
            Tone::Bad,
            format!(
                "{text} {}",
                t!(
                    "drill-log",
                    name = trial.culprit.as_deref().unwrap_or_default(),
                    node = trial.node.as_str()
                )
            ),
        ),
        TrialOutcome::NotTried => (Tone::Dim, text),
        _ => (Tone::Bad, text),
    }
}

/// Returns one line for each node that may have to take over some of these services. The line gives the node's oldest
/// proof, and the services that have none there.
pub fn proofs(services: &[ServiceStatus], now: Timestamp) -> Vec<String> {
    let mut by_node = BTreeMap::<&str, Vec<&ServiceStatus>>::new();
    // A service that has run well nowhere yet says nothing about a node.
    for service in services.iter().filter(|it| !it.proven_on.is_empty()) {
        let is_meant = |it: &&sfha_proto::readiness::NotReady| {
            !it.reason.is_expected() || it.reason == Obstacle::Standby
        };
        let nodes =
            service.ready_on.iter().chain(service.not_ready.iter().filter(is_meant).map(|it| &it.node));
        for node in nodes.filter(|it| service.holder.as_ref() != Some(*it)) {
            by_node.entry(node).or_default().push(service);
        }
    }
    let line = |(node, all): (&str, Vec<&ServiceStatus>)| {
        let (proven, unproven): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|it| it.proven_on.contains_key(node));
        let names =
            |all: &[&ServiceStatus]| some_of(all.iter().map(|it| it.name.clone()).collect(), MAX_NAMES);
        let oldest = proven.iter().filter_map(|it| it.proven_on[node].parse::<Timestamp>().ok()).min();
        let proven = oldest.map(|at| {
            t!("proven", node = node, names = names(&proven), time = format::moment(at, now, &format::zone()))
        });
        let unproven = (!unproven.is_empty()).then(|| t!("unproven", node = node, names = names(&unproven)));
        Vec::from_iter(proven.into_iter().chain(unproven)).join(" ")
    };
    by_node.into_iter().map(line).collect()
}
