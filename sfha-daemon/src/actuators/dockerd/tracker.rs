//! Which containers are meant to run, and which are in trouble, from what Docker lists. No IO.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::status::ContainerProblem;
use tokio::time::Instant;

/// A container counts as working once it has run for this long.
const SETTLING_TIME: Duration = Duration::from_secs(10);

/// What a container does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Doing {
    Runs,
    Unhealthy,
    /// Docker waits to start it again.
    Restarts,
    /// It has ended with an error, and nobody has asked it to stop.
    Crashed,
    /// It has ended otherwise, or has never run.
    Rests,
}

impl Doing {
    fn is_up(self) -> bool {
        matches!(self, Self::Runs | Self::Unhealthy | Self::Restarts)
    }
}

/// Follows the containers that are no one-off jobs, by their IDs.
#[derive(Debug, Default)]
pub struct Tracker {
    /// The containers that are up or pending, in the order of their starts.
    wanted: Vec<String>,
    /// Those that ran on the last holder, and have not run here yet.
    pending: BTreeSet<String>,
    up_since: BTreeMap<String, Instant>,
    restarted_at: BTreeMap<String, Instant>,
    failed: BTreeSet<String>,
    unhealthy: BTreeSet<String>,
}

impl Tracker {
    /// `ran` are the containers that were meant to run on the last holder.
    pub fn new(ran: Vec<String>) -> Self {
        Self { pending: ran.iter().cloned().collect(), wanted: ran, ..Self::default() }
    }

    /// Takes all containers that exist.
    pub fn observe(&mut self, all: &BTreeMap<String, Doing>, now: Instant) {
        let is_up = |id: &String| all.get(id).is_some_and(|it| it.is_up());
        let is = |id: &String, doing| all.get(id) == Some(&doing);
        self.pending.retain(|id| all.contains_key(id) && !is_up(id));
        self.failed.retain(|id| all.contains_key(id) && !is_up(id));
        for (id, since) in self.up_since.extract_if(.., |id, _| !is_up(id)) {
            // A command that fails at once is its owner's business.
            self.failed.extend((is(&id, Doing::Crashed) && now - since >= SETTLING_TIME).then_some(id));
        }
        self.wanted.retain(|id| is_up(id) || self.pending.contains(id));
        for id in all.keys().filter(|id| is_up(id)) {
            self.up_since.entry(id.clone()).or_insert(now);
            self.restarted_at.extend(is(id, Doing::Restarts).then(|| (id.clone(), now)));
            if !self.wanted.contains(id) {
                self.wanted.push(id.clone());
            }
        }
        self.restarted_at.retain(|id, at| is_up(id) && now - *at < SETTLING_TIME);
        self.unhealthy = all.keys().filter(|id| is(id, Doing::Unhealthy)).cloned().collect();
    }

    /// A new container takes the place of a pending one.
    pub fn expect(&mut self, id: String) {
        self.pending.insert(id.clone());
        self.wanted.push(id);
    }

    /// sfha has started a pending container. It may end before the next look, and is then not started again.
    pub fn note_start(&mut self, id: &str) {
        self.pending.remove(id);
    }

    pub fn wanted(&self) -> &[String] {
        &self.wanted
    }

    /// In the order of their last starts.
    pub fn pending(&self) -> Vec<String> {
        self.wanted.iter().filter(|id| self.pending.contains(*id)).cloned().collect()
    }

    pub fn problem(&self, id: &str) -> Option<ContainerProblem> {
        [
            (self.pending.contains(id), ContainerProblem::NotStarted),
            (self.failed.contains(id), ContainerProblem::Failed),
            (self.restarted_at.contains_key(id), ContainerProblem::Restarting),
            (self.unhealthy.contains(id), ContainerProblem::Unhealthy),
        ]
        .into_iter()
        .find_map(|(is_so, problem)| is_so.then_some(problem))
    }
}

#[cfg(test)]
mod tests {
    use ContainerProblem::{Failed, NotStarted, Restarting};
    use Doing::{Crashed, Restarts, Rests, Runs, Unhealthy};

    use super::*;

    #[test]
    fn a_container_is_wanted_while_it_runs_and_until_it_has_run_here() {
        // Each story has what the container does every six seconds; `None` once it is removed.
        for (case, has_run, story, is_wanted, problem) in [
            ("it starts later", false, &[Some(Rests), Some(Runs)][..], true, None),
            ("it cannot start here", true, &[Some(Crashed), Some(Rests)], true, Some(NotStarted)),
            ("it starts when its disk comes", true, &[Some(Rests), Some(Runs)], true, None),
            ("its owner stops it", true, &[Some(Runs), Some(Runs), Some(Rests)], false, None),
            ("its owner removes it while it waits", true, &[Some(Rests), None], false, None),
            (
                "it crashes",
                false,
                &[Some(Runs), Some(Runs), Some(Crashed), Some(Crashed)],
                false,
                Some(Failed),
            ),
            ("it is repaired", false, &[Some(Runs), Some(Runs), Some(Crashed), Some(Runs)], true, None),
            ("a command fails at once", false, &[Some(Runs), Some(Crashed)], false, None),
            ("Docker restarts it", true, &[Some(Restarts), Some(Runs)], true, Some(Restarting)),
            ("it works again", true, &[Some(Restarts), Some(Runs), Some(Runs)], true, None),
            ("it fails its check", true, &[Some(Unhealthy)], true, Some(ContainerProblem::Unhealthy)),
        ] {
            let (mut tracker, mut now) =
                (Tracker::new(Vec::from_iter(has_run.then(|| "c".into()))), Instant::now());
            for doing in story {
                now += Duration::from_secs(6);
                tracker.observe(&doing.map(|it| ("c".to_owned(), it)).into_iter().collect(), now);
            }
            assert_eq!((tracker.wanted() == ["c"], tracker.problem("c")), (is_wanted, problem), "{case}");
        }
    }
}
