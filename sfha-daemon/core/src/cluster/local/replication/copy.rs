//! The copy on this node while it is not the primary: one step at a time.
//!
//! ```text
//!   Stop ─▶ Position ─▶ Start ─▶ Position ─▶ Follow ─▶ Position ─▶ Follow …
//!                         ▲                     │ outdated, or foreign and an operator has agreed;
//!                         └─ Rebuild ◀─ Stop ◀──┘ never while it is in sync
//! ```
//!
//! A daemon first stops the unit: it cannot know that what runs there is read-only.

use std::collections::VecDeque;
use std::time::Duration;

use sfha_proto::replication::{CopyState, DriverProblem};

use crate::agreement::replication::{CopyReport, Question};
use crate::driver::{Answer, Position, Step};
use crate::ids::ActionId;
use crate::time::Time;

/// Time between two looks at a copy that is not yet where it should be. It doubles up to [`MAX_PAUSE`].
const FIRST_PAUSE: Duration = Duration::from_millis(50);

/// A primary asks more often than this.
const MAX_PAUSE: Duration = Duration::from_secs(5);

/// Time between two rebuilds. It doubles until the copy follows.
const FIRST_REBUILD_PAUSE: Duration = Duration::from_secs(2);
const MAX_REBUILD_PAUSE: Duration = Duration::from_secs(600);

/// What the cluster expects of the copy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Situation {
    pub wanted: Wanted,
    /// Of the primary, while one is active on another node.
    pub generation: Option<u64>,
    pub question: Option<Question>,
    /// The position that it should reach.
    pub goal: Option<u64>,
    pub data_id: Option<String>,
    pub is_in_sync: bool,
    pub may_replace: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Wanted {
    Running,
    /// It is neither started, stopped nor rebuilt.
    AsItIs,
    Stopped,
    /// Stopped, and not looked at any more.
    Gone,
    Released,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Unit {
    Unknown,
    Stopped,
    Started,
    /// It was started, and does not seem to run.
    Silent,
    Released,
}

#[derive(Debug, Clone)]
pub(super) struct LocalCopy {
    pub report: CopyReport,
    /// When to look at it again; `None`: as soon as there is something to do.
    pub due: Option<Time>,
    /// It has followed a primary since it last started. A restart may have cost it any part of its data.
    pub has_followed: bool,
    unit: Unit,
    /// Its last start has failed, and it has not followed since. A copy that does not run may still give a position.
    has_start_failed: bool,
    running: Option<(ActionId, Step)>,
    planned: VecDeque<Step>,
    /// When these steps were planned.
    seen: Option<Situation>,
    /// The step before `Position`, and its answer.
    last: Option<(Step, Answer)>,
    pause: Duration,
    rebuild_pause: Duration,
    next_rebuild: Time,
}

impl Default for LocalCopy {
    fn default() -> Self {
        Self {
            report: CopyReport::new(CopyState::Starting),
            due: None,
            has_followed: false,
            unit: Unit::Unknown,
            has_start_failed: false,
            running: None,
            planned: VecDeque::new(),
            seen: None,
            last: None,
            pause: FIRST_PAUSE,
            rebuild_pause: FIRST_REBUILD_PAUSE,
            next_rebuild: Time::default(),
        }
    }
}

impl LocalCopy {
    pub fn reported(report: &CopyReport) -> Self {
        Self {
            report: CopyReport { asks: None, lags: Vec::new(), behind: None, ..report.clone() },
            unit: Unit::Started,
            has_followed: report.state == CopyState::Following,
            ..Self::default()
        }
    }

    /// It does not run, or this daemon has no say in it.
    pub fn is_stopped(&self) -> bool {
        matches!(self.unit, Unit::Unknown | Unit::Stopped | Unit::Released) && self.running.is_none()
    }

    pub fn is_released(&self) -> bool {
        self.unit == Unit::Released
    }

    pub fn is_started(&self) -> bool {
        self.unit == Unit::Started
    }

    pub fn is_busy(&self) -> bool {
        self.running.is_some() || !self.planned.is_empty()
    }

    pub fn look_again(&mut self) {
        self.due = None;
    }

    /// The unit has stopped as the primary.
    pub fn demoted(&mut self) {
        let report = self.report.clone();
        *self = Self { report, unit: Unit::Stopped, planned: [Step::Position].into(), ..Self::default() };
    }

    pub fn begun(&mut self, id: ActionId, step: Step) {
        self.running = Some((id, step));
    }

    /// The step that an answer ends.
    pub fn step_of(&mut self, id: ActionId, answer: &Answer) -> Option<Step> {
        self.running.filter(|(running, _)| *running == id)?;
        if let Answer::Progress(percent) = answer {
            self.report.percent = Some(*percent);
            return None;
        }
        self.running.take().map(|(_, step)| step)
    }

    pub fn next_step(&mut self, situation: &Situation, now: Time) -> Option<Step> {
        let seen = self.seen.as_ref();
        let has_new_primary = seen.is_none_or(|seen| seen.generation != situation.generation);
        let is_ending = matches!(situation.wanted, Wanted::Gone | Wanted::Released);
        let is_obsolete = is_ending || has_new_primary || situation.is_in_sync;
        match self.running {
            Some((_, Step::Rebuild)) if is_obsolete => return Some(Step::Stop),
            Some((_, Step::Start | Step::Follow | Step::Position)) if is_ending => return Some(Step::Stop),
            Some(_) => return None,
            None => self.planned.retain(|step| !(is_ending || (*step == Step::Rebuild && is_obsolete))),
        }
        if !self.planned.is_empty() {
            return self.planned.pop_front();
        }
        let orders = |it: &Situation| (it.wanted, it.is_in_sync, it.may_replace);
        let is_asked = self.report.position.is_some() && situation.question != self.report.answers;
        if has_new_primary || seen.map(orders) != Some(orders(situation)) {
            (self.pause, self.due) = (FIRST_PAUSE, None);
        }
        if has_new_primary || seen.is_some_and(|seen| seen.may_replace != situation.may_replace) {
            (self.rebuild_pause, self.next_rebuild) = (FIRST_REBUILD_PAUSE, now);
        }
        if self.due.is_some() && (is_ending || !is_asked) {
            return None;
        }
        self.planned =
            self.plan(situation, !has_new_primary && self.next_rebuild <= now).iter().copied().collect();
        (self.seen, self.last, self.due) = (Some(situation.clone()), None, None);
        if self.planned.contains(&Step::Rebuild) {
            self.report = CopyReport::new(CopyState::Rebuilding);
        } else if self.planned.contains(&Step::Start)
            && self.report.state == CopyState::Stopped
            && self.report.position.is_none()
        {
            self.report.state = CopyState::Starting;
        }
        self.planned.pop_front()
    }

    fn plan(&self, situation: &Situation, may_rebuild: bool) -> &'static [Step] {
        use Step::{Follow, Position, Rebuild, Release, Start, Stop};
        let has_other_identity = self.report.position.as_ref().is_some_and(|it| situation.is_foreign(it));
        let needs_rebuild = match self.report.state {
            CopyState::Foreign => situation.may_replace,
            ref state => *state == CopyState::Outdated,
        };
        let has_primary = situation.generation.is_some();
        match (situation.wanted, self.unit) {
            (Wanted::Released | Wanted::AsItIs, Unit::Released) => &[],
            (Wanted::Released, Unit::Stopped) => &[Release],
            (Wanted::Gone, _) if self.is_stopped() => &[],
            (Wanted::Gone | Wanted::Released, _) => &[Stop],
            (Wanted::AsItIs, Unit::Unknown) => &[],
            (Wanted::Stopped | Wanted::AsItIs, Unit::Stopped) => &[Position],
            (Wanted::Stopped, _) | (_, Unit::Unknown | Unit::Released) => &[Stop, Position],
            (Wanted::Running, _) if needs_rebuild && may_rebuild && has_primary && !situation.is_in_sync => {
                &[Stop, Rebuild]
            }
            (Wanted::Running, Unit::Stopped | Unit::Silent) => &[Start, Position],
            _ if has_primary && !has_other_identity => &[Follow, Position],
            _ => &[Position],
        }
    }

    pub fn answered(&mut self, step: Step, answer: Answer, situation: &Situation, now: Time) {
        if step == Step::Rebuild {
            self.next_rebuild = now + self.rebuild_pause;
            self.rebuild_pause = MAX_REBUILD_PAUSE.min(self.rebuild_pause * 2);
        }
        match (step, answer) {
            (Step::Position, Answer::At(position)) => self.was_read(Ok(position), situation, now),
            (Step::Position, Answer::Failed(problem)) => self.was_read(Err(problem), situation, now),
            (Step::Stop | Step::Rebuild | Step::Release, Answer::Failed(problem)) => {
                let state = if step == Step::Rebuild { CopyState::Outdated } else { CopyState::Failed };
                self.report = CopyReport { problem: Some(problem), ..CopyReport::new(state) };
                self.unit = if step == Step::Stop { Unit::Unknown } else { Unit::Stopped };
                self.planned.clear();
                self.due = Some(if step == Step::Rebuild { self.next_rebuild } else { now + MAX_PAUSE });
            }
            (Step::Stop, _) => self.unit = Unit::Stopped,
            (Step::Release, _) => self.unit = Unit::Released,
            (Step::Rebuild, _) => {
                (self.report, self.pause) = (CopyReport::new(CopyState::Starting), FIRST_PAUSE)
            }
            (step, answer) => {
                self.unit = Unit::Started;
                self.has_start_failed =
                    matches!(answer, Answer::Failed(_)) && (step == Step::Start || self.has_start_failed);
                self.last = Some((step, answer));
            }
        }
    }

    fn was_read(&mut self, position: Result<Position, DriverProblem>, situation: &Situation, now: Time) {
        let last = self.last.take();
        let was_started = matches!(last, Some((Step::Start, _)));
        let is_silent = position.is_err() || (self.has_start_failed && last.is_some());
        let state = match (&position, &last) {
            (Ok(position), _) if situation.is_foreign(position) => CopyState::Foreign,
            (Err(_), _) if self.unit == Unit::Stopped && situation.wanted != Wanted::Stopped => {
                CopyState::Starting
            }
            _ if self.unit == Unit::Stopped => CopyState::Stopped,
            (_, Some((_, Answer::Foreign))) => CopyState::Foreign,
            (_, Some((_, Answer::Outdated))) => CopyState::Outdated,
            (Err(_), Some((_, Answer::Failed(DriverProblem::Receiving)))) => CopyState::Rebuilding,
            (Err(_), _) => CopyState::Failed,
            (Ok(_), Some((Step::Follow, Answer::Done))) => CopyState::Following,
            (Ok(_), _) => CopyState::Waiting,
        };
        let problem = match last {
            Some((_, Answer::Failed(problem))) => Some(problem),
            _ => position.clone().err().filter(|_| state == CopyState::Failed),
        };
        // After a start, the driver is asked first whether a rebuild would help.
        if is_silent && self.unit == Unit::Started && !was_started && state != CopyState::Rebuilding {
            self.unit = Unit::Silent;
        }
        if state != self.report.state && position.is_ok() {
            self.pause = FIRST_PAUSE;
        }
        // A lower position shows a restart that sfha has not made.
        let is_unbroken =
            !was_started && position.as_ref().is_ok_and(|it| Some(it.number) >= self.report.number());
        self.has_followed = state == CopyState::Following || (self.has_followed && is_unbroken);
        let answers = self.seen.as_ref().and_then(|seen| seen.question);
        self.report = CopyReport { position: position.ok(), answers, problem, ..CopyReport::new(state) };
        if self.report.state == CopyState::Following {
            self.rebuild_pause = FIRST_REBUILD_PAUSE;
        }
        if self.report.state == CopyState::Following && self.report.number() >= situation.goal {
            (self.pause, self.due) = (FIRST_PAUSE, Some(now + MAX_PAUSE));
        } else {
            self.due = Some(now + self.pause);
            self.pause = MAX_PAUSE.min(self.pause * 2);
        }
    }
}

impl Situation {
    fn is_foreign(&self, position: &Position) -> bool {
        self.data_id.as_ref().is_some_and(|id| *id != position.data_id)
    }
}
