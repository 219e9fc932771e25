//! The copy on this node while it is not the primary: one step at a time.
//!
//! ```text
//!   Stop ─▶ Position ─▶ Start ─▶ Position ─▶ Follow ─▶ Position ─▶ Follow …
//!                         ▲                     │ outdated, or foreign and an operator has agreed;
//!                         └─ Rebuild ◀─ Stop ◀──┘ never while it is in sync
//! ```
//!
//! A copy that hangs or needs it is restarted. An operator's request is carried out once the copy has left the record.
//!
//! A daemon first stops the unit: it cannot know that what runs there is read-only.

use std::collections::VecDeque;
use std::time::Duration;

use sfha_proto::replication::{CopyState, CopyTask, DriverProblem};

use super::replay::Replay;
use crate::agreement::replication::{CopyReport, Fitness, Question};
use crate::driver::{Answer, Position, Step};
use crate::ids::ActionId;
use crate::state::in_sync::Request;
use crate::time::Time;

/// Time between two looks at a copy that is not yet where it should be. It doubles up to [`MAX_PAUSE`].
const FIRST_PAUSE: Duration = Duration::from_millis(50);

/// A primary asks more often than this.
const MAX_PAUSE: Duration = Duration::from_secs(5);

/// Time between two rebuilds. It doubles until the copy follows.
const FIRST_REBUILD_PAUSE: Duration = Duration::from_secs(2);
const MAX_REBUILD_PAUSE: Duration = Duration::from_secs(600);

const RESTART: [Step; 3] = [Step::Stop, Step::Start, Step::Position];

/// Time between two restarts that a copy needs. It doubles until the copy follows and replays.
const FIRST_RESTART_PAUSE: Duration = Duration::from_secs(2);
const MAX_RESTART_PAUSE: Duration = Duration::from_secs(120);

/// Longest time between two looks at a copy whose replay a promotion may wait for.
const MAX_REPLAY_PAUSE: Duration = Duration::from_millis(500);

/// A primary that has stopped cleanly keeps its last position, and so the service, for this long while it starts again.
const RECOVERY_PATIENCE: Duration = Duration::from_secs(15);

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
    pub request: Option<Request>,
    /// The next primary needs the last position of this one, even if this daemon is about to end.
    pub needs_last_position: bool,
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
    /// The request that it has carried out.
    pub done: Option<u64>,
    unit: Unit,
    /// Why its last start has failed, unless it has run since. A copy that does not run may still give a position.
    start_problem: Option<DriverProblem>,
    /// systemd or the driver has reported the end of the unit since its last start.
    has_died: bool,
    started_at: Time,
    replay: Replay,
    running: Option<(ActionId, Step)>,
    planned: VecDeque<Step>,
    /// When these steps were planned.
    seen: Option<Situation>,
    /// The step before `Position`, and its answer.
    last: Option<(Step, Answer)>,
    pause: Duration,
    rebuild_pause: Duration,
    next_rebuild: Time,
    restart_pause: Duration,
    next_restart: Time,
}

impl Default for LocalCopy {
    fn default() -> Self {
        Self {
            report: CopyReport::new(CopyState::Starting),
            due: None,
            done: None,
            unit: Unit::Unknown,
            start_problem: None,
            has_died: false,
            started_at: Time::default(),
            replay: Replay::default(),
            running: None,
            planned: VecDeque::new(),
            seen: None,
            last: None,
            pause: FIRST_PAUSE,
            rebuild_pause: FIRST_REBUILD_PAUSE,
            next_rebuild: Time::default(),
            restart_pause: FIRST_RESTART_PAUSE,
            next_restart: Time::default(),
        }
    }
}

impl LocalCopy {
    pub fn reported(report: &CopyReport) -> Self {
        Self {
            report: CopyReport { asks: None, lags: Vec::new(), behind: None, ..report.clone() },
            unit: Unit::Started,
            done: report.done,
            ..Self::default()
        }
    }

    /// It does not run, or this daemon has no say in it.
    pub fn is_stopped(&self) -> bool {
        matches!(self.unit, Unit::Unknown | Unit::Stopped | Unit::Released) && self.running.is_none()
    }

    pub fn is_releasing(&self) -> bool {
        matches!(self.running, Some((_, Step::Release)))
    }

    pub fn is_released(&self) -> bool {
        self.unit == Unit::Released
    }

    pub fn is_started(&self) -> bool {
        self.unit == Unit::Started && !self.has_died && self.report.state != CopyState::Stopped
    }

    /// A promotion would fail, or spend its time on a replay that goes on by itself.
    pub fn needs_time(&self) -> bool {
        match self.report.fitness() {
            Fitness::NeedsRestart => true,
            Fitness::ReplaysLate => self.replay.is_long(),
            Fitness::Ready => self.replay.is_long() && !self.report.has_followed,
        }
    }

    pub fn is_busy(&self) -> bool {
        self.running.is_some() || !self.planned.is_empty()
    }

    pub fn unit_changed(&mut self, is_dead: bool) {
        if self.report.position.is_some() || self.is_busy() {
            self.has_died |= is_dead && self.unit == Unit::Started;
            self.due = None;
        }
    }

    /// The unit has stopped as the primary.
    pub fn demoted(&mut self) {
        let report = CopyReport { has_followed: false, ..self.report.clone() };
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
        let reads_last_position = situation.needs_last_position && self.report.state == CopyState::Primary;
        let is_ending = matches!(situation.wanted, Wanted::Gone | Wanted::Released) && !reads_last_position;
        let has_new_request = seen.is_some_and(|seen| seen.request != situation.request);
        self.done.take_if(|id| situation.request.as_ref().is_none_or(|request| request.id != *id));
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
        if has_new_primary || has_new_request || seen.map(orders) != Some(orders(situation)) {
            (self.pause, self.due) = (FIRST_PAUSE, None);
        }
        if has_new_primary
            || has_new_request
            || seen.is_some_and(|seen| seen.may_replace != situation.may_replace)
        {
            (self.rebuild_pause, self.next_rebuild) = (FIRST_REBUILD_PAUSE, now);
        }
        if self.due.is_some() && (is_ending || !is_asked) {
            return None;
        }
        self.planned =
            self.plan(situation, !has_new_primary && self.next_rebuild <= now, now).iter().copied().collect();
        (self.seen, self.last, self.due) = (Some(situation.clone()), None, None);
        if self.planned.contains(&Step::Rebuild) {
            self.report = CopyReport::new(CopyState::Rebuilding);
        } else if self.planned == RESTART {
            self.next_restart = now + self.restart_pause;
            self.restart_pause = MAX_RESTART_PAUSE.min(self.restart_pause * 2);
            // A copy in sync stays in the record: the other replicas may restart for the same reason.
            if !situation.is_in_sync {
                self.report = CopyReport::new(CopyState::Starting);
            }
        } else if self.planned.contains(&Step::Start)
            && self.report.state == CopyState::Stopped
            && self.report.position.is_none()
        {
            self.report.state = CopyState::Starting;
        }
        self.planned.pop_front()
    }

    /// The request that is to be carried out now, if it has that task.
    fn asked(&self, situation: &Situation, task: &CopyTask) -> Option<u64> {
        let request = situation.request.as_ref().filter(|it| it.task == *task && self.done != Some(it.id))?;
        (!situation.is_in_sync).then_some(request.id)
    }

    fn note_done(&mut self, task: &CopyTask) {
        self.done = self.seen.as_ref().and_then(|seen| self.asked(seen, task)).or(self.done);
    }

    fn plan(&self, situation: &Situation, may_rebuild: bool, now: Time) -> &'static [Step] {
        use Step::{Follow, Position, Rebuild, Release, Start, Stop};
        let has_other_identity = self.report.position.as_ref().is_some_and(|it| situation.is_foreign(it));
        let needs_rebuild = match self.report.state {
            _ if self.asked(situation, &CopyTask::Restart).is_some() => false,
            _ if self.asked(situation, &CopyTask::Rebuild).is_some() => true,
            CopyState::Foreign => situation.may_replace,
            ref state => *state == CopyState::Outdated,
        };
        let is_stuck = self.report.fitness() == Fitness::NeedsRestart
            || self.report.problem == Some(DriverProblem::Hung);
        let restarts =
            (is_stuck && self.next_restart <= now) || self.asked(situation, &CopyTask::Restart).is_some();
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
            (Wanted::Running, _) if restarts => &RESTART,
            (Wanted::Running, _) if self.has_died => &[Start, Position],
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
            (Step::Stop, _) => (self.unit, self.start_problem) = (Unit::Stopped, None),
            (Step::Release, _) => self.unit = Unit::Released,
            (Step::Rebuild, _) => {
                self.note_done(&CopyTask::Rebuild);
                (self.report, self.pause) = (CopyReport::new(CopyState::Starting), FIRST_PAUSE)
            }
            (Step::Start, answer) => {
                self.note_done(&CopyTask::Restart);
                (self.unit, self.has_died, self.started_at) = (Unit::Started, false, now);
                self.replay = Replay::default();
                self.start_problem = answer.problem().cloned();
                self.last = Some((step, answer));
            }
            (step, answer) => {
                self.unit = Unit::Started;
                self.start_problem.take_if(|_| answer == Answer::Done);
                self.has_died |= answer == Answer::Failed(DriverProblem::NotRunning);
                self.last = Some((step, answer));
            }
        }
    }

    fn was_read(&mut self, position: Result<Position, DriverProblem>, situation: &Situation, now: Time) {
        let last = self.last.take();
        let was_started = matches!(last, Some((Step::Start, _)));
        let is_recovering = position == Err(DriverProblem::Recovering) && self.unit != Unit::Stopped;
        if is_recovering {
            self.start_problem = None;
            let may_lead_again = self.report.state == CopyState::Stopped && situation.generation.is_none();
            if may_lead_again && now < self.started_at + RECOVERY_PATIENCE {
                return self.schedule_read(MAX_REPLAY_PAUSE, now);
            }
        }
        // A copy that does not start cannot be promoted, whatever its files hold.
        let position = position.and_then(|it| match &self.start_problem {
            Some(problem) if !situation.is_foreign(&it) => Err(problem.clone()),
            _ => Ok(it),
        });
        let state = self.state_after(&position, last.as_ref(), situation);
        let has_died_as_primary =
            self.report.state == CopyState::Primary && position != Err(DriverProblem::NotRunning);
        let of_read = position
            .as_ref()
            .err()
            .filter(|_| state == CopyState::Failed || is_recovering || has_died_as_primary);
        let of_step = last.as_ref().and_then(|(_, answer)| answer.problem()).filter(|_| !is_recovering);
        let problems =
            self.start_problem.iter().filter(|_| state == CopyState::Failed).chain(of_step).chain(of_read);
        let problem = problems.min_by_key(|it| **it == DriverProblem::NotRunning).cloned();
        // After a start, the driver is asked first whether a rebuild would help.
        let is_silent = (position.is_err() || self.start_problem.is_some()) && !is_recovering;
        if is_silent && self.unit == Unit::Started && !was_started && state != CopyState::Rebuilding {
            self.unit = Unit::Silent;
        }
        // Such a copy is started in its turn.
        self.has_died &= !is_silent;
        if state != self.report.state && position.is_ok() {
            self.pause = FIRST_PAUSE;
        }
        let position = position.ok();
        // A lower position shows a restart that sfha has not made.
        let is_unbroken =
            !was_started && position.as_ref().is_some_and(|it| Some(it.number) >= self.report.number());
        let has_followed = state == CopyState::Following || (self.report.has_followed && is_unbroken);
        let answers = self.seen.as_ref().and_then(|seen| seen.question);
        let replay_lag_ms = position.as_ref().and_then(|it| self.replay.observe(it, now));
        self.report =
            CopyReport { position, answers, problem, replay_lag_ms, has_followed, ..CopyReport::new(state) };
        let works =
            self.report.state == CopyState::Following && self.report.fitness() != Fitness::NeedsRestart;
        if works {
            (self.rebuild_pause, self.restart_pause) = (FIRST_REBUILD_PAUSE, FIRST_RESTART_PAUSE);
        }
        if works && self.report.number() >= situation.goal {
            (self.pause, self.due) = (FIRST_PAUSE, Some(now + MAX_PAUSE));
        } else {
            let is_awaited = situation.generation.is_none()
                && (is_recovering || (replay_lag_ms.is_some() && self.replay.is_long()));
            self.schedule_read(if is_awaited { MAX_REPLAY_PAUSE } else { MAX_PAUSE }, now);
        }
    }

    fn schedule_read(&mut self, longest: Duration, now: Time) {
        self.due = Some(now + self.pause.min(longest));
        self.pause = longest.min(self.pause * 2);
    }

    fn state_after(
        &self,
        position: &Result<Position, DriverProblem>,
        last: Option<&(Step, Answer)>,
        situation: &Situation,
    ) -> CopyState {
        match (position, last) {
            (Ok(position), _) if situation.is_foreign(position) => CopyState::Foreign,
            (Err(_), _) if self.unit == Unit::Stopped && situation.wanted != Wanted::Stopped => {
                CopyState::Starting
            }
            _ if self.unit == Unit::Stopped => CopyState::Stopped,
            (_, Some((_, Answer::Foreign))) => CopyState::Foreign,
            (_, Some((_, Answer::Outdated))) => CopyState::Outdated,
            (Err(_), Some((_, Answer::Failed(DriverProblem::Receiving)))) => CopyState::Rebuilding,
            (Err(DriverProblem::Recovering), _) => CopyState::Starting,
            (Err(_), _) => CopyState::Failed,
            (Ok(_), Some((Step::Follow, Answer::Done))) => CopyState::Following,
            (Ok(_), _) => CopyState::Waiting,
        }
    }
}

impl Situation {
    fn is_foreign(&self, position: &Position) -> bool {
        self.data_id.as_ref().is_some_and(|id| *id != position.data_id)
    }
}
