//! Turns what one node sees into the beginnings and the ends of incidents.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::alert::Trouble;
use sfha_proto::status::{ClusterStatus, Phase};

use super::book::Book;
use super::troubles;
use crate::state::ClusterState;
use crate::time::Time;

/// How long the first message of an incident waits for the takeover, and for other troubles with the same cause.
const GATHER_TIME: Duration = Duration::from_secs(12);

/// The time between the turns of two nodes.
const TURN: Duration = Duration::from_secs(5);

/// A trouble is over once it has been gone for this long.
/// Each repetition within a day multiplies the time by `CALM_FACTOR`.
const CALM_TIME: Duration = Duration::from_secs(20);
const CALM_FACTOR: u32 = 4;
const MAX_CALM_TIME: Duration = Duration::from_secs(3600);

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    Begin {
        troubles: BTreeSet<Trouble>,
        ago: Duration,
    },
    /// `troubles` of the incident `id` are over.
    Clear {
        id: String,
        troubles: BTreeSet<Trouble>,
        ago: Duration,
    },
}

#[derive(Debug, Clone, Default)]
pub struct Tracker {
    /// Since when each trouble has been seen.
    present: BTreeMap<Trouble, Time>,
    /// The troubles that will be reported even if they end now.
    /// The two times are when each became due, and when it was first seen.
    due: BTreeMap<Trouble, (Time, Time)>,
    /// Since when each trouble of an open incident has been gone.
    gone: BTreeMap<Trouble, Time>,
    met: BTreeSet<String>,
}

/// The number of daemons whose turn comes before that of this node.
#[must_use]
pub fn rank(status: &ClusterStatus) -> u32 {
    status.nodes.iter().take_while(|it| it.name != status.node).filter(|it| it.online && it.daemon).count()
        as u32
}

impl Tracker {
    pub fn observe(&mut self, state: &ClusterState, status: &ClusterStatus, book: &Book, now: Time) {
        let found = troubles::find(state, status, &self.met);
        match status.phase {
            Phase::Operational => {
                self.met.extend(
                    status.nodes.iter().filter(|it| it.online && it.daemon).map(|it| it.name.clone()),
                );
                self.present.retain(|it, _| found.contains_key(it));
                // Maintenance or an operation hides a trouble, but does not end it.
                let is_hidden =
                    |it: &Trouble| it.resource().is_some_and(|name| troubles::is_worked_on(status, name));
                let gone = book.open_troubles().filter(|it| !found.contains_key(it) && !is_hidden(it));
                self.gone = gone.map(|it| (it.clone(), self.gone.get(it).copied().unwrap_or(now))).collect();
            }
            // Every change of membership passes through this phase, so nothing is forgotten here.
            Phase::Synchronising => {}
            _ => {
                (self.met, self.gone) = Default::default();
                self.present.retain(|it, _| found.contains_key(it));
            }
        }
        for (trouble, patience) in found {
            if now.since(*self.present.entry(trouble.clone()).or_insert(now)) >= patience {
                self.count(trouble, now);
            }
        }
    }

    /// Marks a trouble as due. It will be reported unless an open incident already contains it.
    pub fn count(&mut self, trouble: Trouble, now: Time) {
        let since = self.present.get(&trouble).copied().unwrap_or(now);
        self.gone.remove(&trouble);
        self.due.entry(trouble).or_insert((now, since));
    }

    /// Returns the step that this node has to write into the book now, if no other node has written it yet.
    pub fn next(&mut self, status: &ClusterStatus, book: &Book, now: Time) -> Option<Step> {
        let (open, turn) = (BTreeSet::from_iter(book.open_troubles()), TURN * rank(status));
        self.due.retain(|it, _| !open.contains(it));
        if self.due.values().any(|(counted, _)| now.since(*counted) >= GATHER_TIME + turn) {
            let ago = self.due.values().map(|(_, since)| now.since(*since)).max()?;
            let has_failed =
                |name: &String| status.services.iter().any(|it| it.name == *name && it.problem.is_some());
            let effects = self
                .present
                .keys()
                .filter(|it| matches!(it, Trouble::Resource(name) if has_failed(name)) && !open.contains(it));
            return Some(Step::Begin { troubles: self.due.keys().chain(effects).cloned().collect(), ago });
        }
        book.incidents.iter().find_map(|(id, incident)| {
            let calm = |trouble: &Trouble| {
                let needed =
                    CALM_TIME.saturating_mul(CALM_FACTOR.saturating_pow(book.repeats(incident, trouble)));
                let calm = now.since(*self.gone.get(trouble)?);
                (calm >= needed.min(MAX_CALM_TIME) + turn).then(|| (trouble.clone(), calm))
            };
            let over = BTreeMap::from_iter(incident.open.iter().filter_map(calm));
            Some(Step::Clear {
                id: id.clone(),
                ago: *over.values().min()?,
                troubles: over.into_keys().collect(),
            })
        })
    }
}
