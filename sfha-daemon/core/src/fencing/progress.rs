//! The next step of each fencing.

use std::time::Duration;

use sfha_proto::ErrorCode;

use super::{
    CALL_GRACE, Fencing, FencingAction, LISTENING_TIME, Outcome, Power, PowerCall, RunId, STORM_WINDOW,
    UNSTABLE_TIME, no_driver, orders,
};
use crate::config::fencing_settings::Level;
use crate::ids::NodeId;
use crate::state::fencing_command::FencingCommand;
use crate::state::fencing_state::{Cause, FencingState, Happened, Held, Phase, Problem, Proof, Record, Try};
use crate::time::Time;

/// A driver call in progress.
#[derive(Debug, Clone)]
pub(super) struct Run {
    pub(super) id: RunId,
    pub(super) call: PowerCall,
    begun: Time,
    /// When it is given up without an answer.
    until: Time,
}

/// Pause between the first two queries of a node's status. It doubles up to the configured interval.
const FIRST_PAUSE: Duration = Duration::from_millis(100);

const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

impl Fencing {
    pub(super) fn settle(&mut self, state: &FencingState, now: Time) {
        self.wake = None;
        self.note_lost(now);
        self.begun.retain(|(_, at)| now.since(*at) < STORM_WINDOW);
        if !self.group.quorate {
            return;
        }
        if !self.settings.enabled {
            self.clear_excuses(state, now);
            return;
        }
        self.note_acting(state);
        self.give_up_calls(state, now);
        let nodes: Vec<NodeId> = self.group.nodes.keys().copied().filter(|node| *node != self.me).collect();
        for node in nodes {
            if !self.proposed.contains_key(&node) {
                self.check_node(state, node, now);
            }
        }
        self.check_alone(state, now);
        let overdue = self.runs.values().map(|run| run.until).min();
        self.wake_at(overdue, "a driver's call is overdue");
    }

    /// Ends this node's own fencing if it is the only member, because no other member can do so.
    fn check_alone(&mut self, state: &FencingState, now: Time) {
        let me = self.me;
        if let Some(record) = state.records.get(&me).filter(|record| record.phase.is_under_way())
            && self.group.leader == Some(me)
            && self.actor(me).is_none()
            && !self.proposed.contains_key(&me)
        {
            self.clear_member(me, record, now);
        }
    }

    /// Ends the fencing of a member, once no device is expected to power it off any more.
    fn clear_member(&mut self, node: NodeId, record: &Record, now: Time) {
        match self.order_timeout(node, record).filter(|over| now < *over) {
            None => self.clear_record(node, record, now),
            over => self.wake_at(over, "an order to power a member off times out"),
        }
    }

    /// Proposes to clear the fencing record of `node`. Only the member that began the fencing can know that no order
    /// was sent, so only that member sets `is_unordered`.
    fn clear_record(&mut self, node: NodeId, record: &Record, now: Time) {
        let begun = self.begun.iter().rfind(|(of, _)| *of == node).map(|(_, at)| *at);
        let is_own =
            self.acting.get(&node) == Some(&self.me) && !self.orders.is_inherited(node, record.episode);
        let is_unordered = record.phase.is_under_way() && is_own && self.orders.latest(node) < begun;
        self.propose(FencingCommand::Clear { node, at: self.wall(now), is_unordered });
    }

    /// When the last order that a device may have accepted in this fencing times out.
    fn order_timeout(&self, node: NodeId, record: &Record) -> Option<Time> {
        let (safety, latest) = (&self.settings.safety, self.orders.latest(node));
        let accepted = match &record.phase {
            phase if !phase.is_under_way() || !self.settings.gates() => None,
            Phase::Verifying(tried) if self.settings.answer_is_proof(&tried.level) => None,
            // Another member makes the call, and this member does not learn when that call ends.
            Phase::Fencing(_) if self.acting.get(&node) != Some(&self.me) => {
                let since = latest.max(self.entered.get(&node).copied())?;
                Some(since + ms(safety.retry_ms) + ms(safety.call_ms))
            }
            _ => latest,
        };
        Some(accepted? + ms(safety.verify_ms))
    }

    /// A member that had stopped in order may hold resources again. This counts even if fencing is turned on later.
    fn clear_excuses(&mut self, state: &FencingState, now: Time) {
        let here: Vec<NodeId> = state.excused.intersection(&self.group.members).copied().collect();
        for node in here {
            if self.acts_on(node) && !self.proposed.contains_key(&node) {
                self.propose(FencingCommand::Clear { node, at: self.wall(now), is_unordered: false });
            }
        }
    }

    /// The first member seen acting on a fencing in progress has started it.
    fn note_acting(&mut self, state: &FencingState) {
        let under_way =
            |node: &NodeId| state.records.get(node).is_some_and(|record| record.phase.is_under_way());
        let open: Vec<NodeId> = state.records.keys().copied().filter(under_way).collect();
        self.acting.retain(|node, _| open.contains(node));
        for node in open {
            if let Some(actor) = self.actor(node) {
                self.acting.entry(node).or_insert(actor);
            }
        }
    }

    fn wake_at(&mut self, at: Option<Time>, why: &'static str) {
        if let Some(at) = at
            && self.wake.is_none_or(|(earlier, _)| at < earlier)
        {
            self.wake = Some((at, why));
        }
    }

    fn acts_on(&self, node: NodeId) -> bool {
        self.actor(node) == Some(self.me)
    }

    fn propose(&mut self, command: FencingCommand) {
        self.proposed.insert(command.node(), command.clone());
        self.actions.push_back(FencingAction::Propose(command));
    }

    fn check_node(&mut self, state: &FencingState, node: NodeId, now: Time) {
        let acts = self.acts_on(node);
        if acts && state.switching_on.contains_key(&node) {
            self.switch_on(node, now);
        }
        let Some(record) = state.records.get(&node).cloned() else {
            self.check_unsuspected(state, node, acts, now);
            return;
        };
        let fenced = matches!(record.phase, Phase::Fenced(_));
        if self.group.members.contains(&node) {
            let wanted = match &record.cause {
                Cause::StopFailed { .. } => self.group.stuck.contains_key(&node),
                // An inherited order may have been carried out already, and one request must not power a node off
                // twice.
                cause => cause.is_requested() && !self.orders.is_inherited(node, record.episode),
            };
            if fenced || !wanted || self.is_outdated(node, record.episode) {
                if self.order_timeout(node, &record).is_some_and(|over| now < over) {
                    self.orders.overtake(node, record.episode);
                }
                if acts {
                    self.clear_member(node, &record, now);
                }
                return;
            }
        } else if fenced {
            if self.is_outdated(node, record.episode) {
                // Every member that knows it proposes this: a new leader may not know it.
                self.suspect(node, Cause::Lost, now);
            } else if acts && self.is_to_be_switched_on(state, &record) {
                let by = "automatic".to_owned();
                self.propose(FencingCommand::SwitchOn { node, by, at: self.wall(now) });
            }
            return;
        }
        if !acts {
            return;
        }
        if self.acting.get(&node).is_some_and(|actor| *actor != self.me) {
            let (episode, to) = (record.episode, self.me);
            self.propose(FencingCommand::HandOver { node, episode, to, at: self.wall(now) });
            return;
        }
        self.continue_fencing(state, node, &record, now);
    }

    fn check_unsuspected(&mut self, state: &FencingState, node: NodeId, acts: bool, now: Time) {
        let excused = state.excused.contains(&node);
        if excused && (self.group.members.contains(&node) || !self.is_excused(state, node)) {
            // Every member that knows it proposes this: a new leader may not know it.
            if acts || !self.is_excused(state, node) {
                self.propose(FencingCommand::Clear { node, at: self.wall(now), is_unordered: false });
            }
            return;
        }
        if self.group.members.contains(&node) {
            if let (true, Some(resource)) = (acts, self.group.stuck.get(&node).cloned()) {
                self.suspect(node, Cause::StopFailed { resource }, now);
            }
            return;
        }
        let acts = acts && !self.group.bystanders.contains(&node);
        if excused {
            return;
        }
        let acts = acts && self.lease_end(node).is_some();
        if self.left.contains(&node) {
            // Every member proposes this: the acting one may stop in the next moment.
            self.propose(FencingCommand::Excuse { node });
        } else if acts && self.seen.contains(&node) {
            self.suspect(node, Cause::Lost, now);
        } else if acts && let Some(since) = self.lost_at.get(&node) {
            let over = *since + ms(self.settings.safety.startup_grace_ms);
            if now >= over {
                self.suspect(node, Cause::Unseen, now);
            } else {
                self.wake_at(Some(over), "a node has not appeared since the start");
            }
        }
    }

    fn suspect(&mut self, node: NodeId, cause: Cause, now: Time) {
        self.propose(FencingCommand::Suspect { node, cause, at: self.wall(now) });
    }

    fn step(&mut self, node: NodeId, record: &Record, to: Phase, error: Option<Problem>, now: Time) {
        let at = self.wall(now);
        self.propose(FencingCommand::Step { node, episode: record.episode, to, error, at });
    }

    fn continue_fencing(&mut self, state: &FencingState, node: NodeId, record: &Record, now: Time) {
        if let Some(over) = self.watchdog_over_at(state, node) {
            if now >= over && !self.group.members.contains(&node) {
                self.step(node, record, Phase::Fenced(Proof::Watchdog), None, now);
                return;
            }
            self.wake_at(Some(over), "a node's watchdog must have reset it");
        }
        let entered = self.entered.get(&node).copied().unwrap_or(now);
        match &record.phase {
            Phase::Suspected { held } => match self.held(state, node, &record.cause, now) {
                None => self.step(node, record, Phase::Delayed, None, now),
                why if why != *held => {
                    self.step(node, record, Phase::Suspected { held: why }, None, now);
                }
                why => {
                    self.wake_at(self.held_until(node, why), "a fencing is held back");
                    if why == Some(Held::TooSoon) {
                        self.ask_whether_off(node, now);
                    }
                }
            },
            Phase::Delayed => {
                let over = entered + self.delay(node, &record.cause);
                if now < over {
                    self.wake_at(Some(over), "a fencing is delayed");
                } else if let Some(held) = self.held(state, node, &record.cause, now) {
                    self.step(node, record, Phase::Suspected { held: Some(held) }, None, now);
                } else {
                    self.first_try(node, record, now);
                }
            }
            Phase::Fencing(tried) => {
                let pause = if tried.attempt > 1 { self.settings.safety.retry_ms } else { 0 };
                let at = entered + ms(pause);
                if now < at {
                    self.wake_at(Some(at), "a fencing is tried again");
                } else if !self.runs.contains_key(&node) {
                    self.order(node, record, tried, now);
                }
            }
            Phase::Verifying(tried) => self.verify(node, record, tried, entered, now),
            Phase::Failed { round } => {
                let over = entered + self.settings.safety.backoff(*round);
                if now >= over {
                    self.first_try(node, record, now);
                } else {
                    self.wake_at(Some(over), "all levels are tried again");
                }
            }
            Phase::Fenced(_) => {}
        }
    }

    /// Takes the next step towards powering `node` off: connects to the device, waits, or sends the order. A cluster of
    /// two nodes does not wait for the line, because that would use up the head start of one of them.
    fn order(&mut self, node: NodeId, record: &Record, tried: &Try, now: Time) {
        let is_direct = self.group.two_node || record.cause.concerns_members();
        if let Some(over) = self.next_order_at(node, record, tried).filter(|over| !is_direct && now < *over) {
            self.wake_at(Some(over), "an earlier order may have powered a node off");
            return self.ask_whether_off(node, now);
        }
        let time_to_return = self.heard.contains(&node).then_some(ms(self.settings.safety.delay_ms));
        match if is_direct { Some(now) } else { self.lines.order_at(node, time_to_return) } {
            None => self.call(node, tried.level.clone(), PowerCall::Reach, now),
            Some(at) if now < at => self.wake_at(Some(at), "a node may return with the line"),
            Some(_) if self.group.unheard.contains(&node) => {}
            Some(_) => self.call(node, tried.level.clone(), PowerCall::Off, now),
        }
    }

    /// When the next order may be sent to a node that returned before an earlier order had timed out, and was lost
    /// again. The node gets as much time to be reported off as after a new order. `None` if no such wait applies.
    fn next_order_at(&self, node: NodeId, record: &Record, tried: &Try) -> Option<Time> {
        let waits = self.orders.is_overtaken(node, record.episode)
            && !self.found_off.contains(&node)
            && !self.settings.answer_is_proof(&tried.level);
        Some(*self.lost_at.get(&node).filter(|_| waits)? + ms(self.settings.safety.verify_ms))
    }

    /// Asks a device for the power state of `node`: a wait protects a running node, and is pointless if the node is
    /// off. The levels are asked in turn, because a device may have lost its power together with the node.
    fn ask_whether_off(&mut self, node: NodeId, now: Time) {
        if self.runs.contains_key(&node) || self.group.members.contains(&node) || !self.settings.gates() {
            return;
        }
        let pause = ms(self.settings.safety.verify_every_ms).max(FIRST_PAUSE);
        if let Some(next) = self.asked.get(&node).map(|asked| *asked + pause).filter(|next| now < *next) {
            self.wake_at(Some(next), "a node's status is asked for");
            return;
        }
        let turn = usize::try_from(self.next_run).unwrap_or_default() % self.drivers(node).count().max(1);
        let level = self.drivers(node).nth(turn).map(|(_, level)| level.clone());
        if let Some(level) = level {
            self.asked.insert(node, now);
            self.call(node, level, PowerCall::Status, now);
        }
    }

    fn first_try(&mut self, node: NodeId, record: &Record, now: Time) {
        let first = self.drivers(node).next().map(|(index, level)| (index, level.clone()));
        if let Some((index, level)) = first {
            let first = Try { index, level, attempt: 1 };
            self.step(node, record, Phase::Fencing(first), None, now);
        }
    }

    fn verify(&mut self, node: NodeId, record: &Record, tried: &Try, entered: Time, now: Time) {
        if self.runs.contains_key(&node) {
            return;
        }
        if self.settings.answer_is_proof(&tried.level) && !self.group.members.contains(&node) {
            self.step(node, record, Phase::Fenced(Proof::Answer(tried.level.clone())), None, now);
            return;
        }
        let over = entered + ms(self.settings.safety.verify_ms);
        if now >= over {
            let unconfirmed = || Problem {
                code: ErrorCode::FenceUnconfirmed,
                details: [("name".to_owned(), self.name(node))].into(),
            };
            let problem = self.status_problems.get(&node).cloned().unwrap_or_else(unconfirmed);
            self.try_failed(node, record, tried, problem, now);
            return;
        }
        // Most machines are off within a fraction of a second.
        let most = ms(self.settings.safety.verify_every_ms);
        let pause = |asked: Time| asked.since(entered).max(FIRST_PAUSE).min(most);
        let next = self.asked.get(&node).map(|asked| *asked + pause(*asked));
        match next {
            Some(next) if now < next => self.wake_at(Some(next.min(over)), "a node's status is asked for"),
            _ => {
                self.asked.insert(node, now);
                self.call(node, tried.level.clone(), PowerCall::Status, now);
            }
        }
    }

    fn try_failed(&mut self, node: NodeId, record: &Record, tried: &Try, problem: Problem, now: Time) {
        let again = tried.attempt < self.settings.safety.attempts;
        let next = self.drivers(node).find(|(index, _)| *index > tried.index);
        let to = match next {
            _ if again => Phase::Fencing(Try { attempt: tried.attempt + 1, ..tried.clone() }),
            Some((index, level)) => Phase::Fencing(Try { index, level: level.clone(), attempt: 1 }),
            None => Phase::Failed { round: record.rounds + 1 },
        };
        self.step(node, record, to, Some(problem), now);
    }

    fn call(&mut self, node: NodeId, level: Level, call: PowerCall, now: Time) {
        self.next_run += 1;
        let id = RunId(self.next_run);
        let deadline_ms = self.settings.safety.call_ms;
        let longest_ms = self.settings.longest_call_ms(&level);
        self.runs.insert(node, Run { id, call, begun: now, until: now + ms(longest_ms) + CALL_GRACE });
        if call == PowerCall::Off {
            self.orders.sent(node, id, level.clone(), now + ms(longest_ms));
        }
        let name = self.name(node);
        self.actions.push_back(FencingAction::Run { id, node, name, level, call, deadline_ms });
    }

    fn give_up_calls(&mut self, state: &FencingState, now: Time) {
        let overdue: Vec<RunId> =
            self.runs.values().filter(|run| now >= run.until).map(|run| run.id).collect();
        for id in overdue {
            let seconds = (self.settings.safety.call_ms / 1000).to_string();
            let details = [("what".to_owned(), "fencing".to_owned()), ("seconds".to_owned(), seconds)].into();
            self.finished(id, Err(Problem { code: ErrorCode::TimedOut, details }), state, now);
        }
    }

    pub(super) fn finished(&mut self, id: RunId, outcome: Outcome, state: &FencingState, now: Time) {
        self.orders.answered(id, outcome.as_ref().err(), now);
        let Some(node) = self.runs.iter().find(|(_, run)| run.id == id).map(|(node, _)| *node) else {
            return;
        };
        let Some(run) = self.runs.remove(&node) else { return };
        if !self.acts_on(node) || self.proposed.contains_key(&node) {
            return;
        }
        if run.call == PowerCall::On {
            let error = outcome.err();
            self.propose(FencingCommand::SwitchedOn { node, error, at: self.wall(now) });
            return;
        }
        let Some(record) = state.records.get(&node).cloned() else { return };
        // The node returned while it was being switched off: its fencing pauses.
        if self.group.members.contains(&node) && !record.cause.concerns_members() {
            return;
        }
        match (&record.phase, run.call, outcome) {
            (Phase::Fencing(tried), PowerCall::Off, Ok(_)) => {
                let gone = !self.group.members.contains(&node);
                let to = if gone && self.settings.answer_is_proof(&tried.level) {
                    Phase::Fenced(Proof::Answer(tried.level.clone()))
                } else {
                    Phase::Verifying(tried.clone())
                };
                self.step(node, &record, to, None, now);
            }
            // Off but still a member: the group has not noticed yet, or the driver switched off another machine.
            (Phase::Verifying(tried), PowerCall::Status, Ok(Power::Off))
                if !self.group.members.contains(&node) =>
            {
                self.step(node, &record, Phase::Fenced(Proof::Off(tried.level.clone())), None, now);
            }
            (Phase::Fencing(tried), PowerCall::Off, Err(problem)) => {
                self.try_failed(node, &record, tried, problem, now);
            }
            (Phase::Fencing(tried), PowerCall::Reach, Ok(_)) => {
                self.lines.reached(node, record.episode, tried.index, run.begun, now);
            }
            (Phase::Fencing(tried), PowerCall::Reach, Err(problem)) => {
                self.lines.failed(node, record.episode, tried.index);
                self.try_failed(node, &record, tried, orders::unsent(problem), now);
            }
            // The state only accepts proof that follows an order, so the fencing of a node that is found off still
            // takes all its steps.
            (Phase::Suspected { .. }, PowerCall::Status, Ok(Power::Off))
                if !self.is_storm(state, node, now) =>
            {
                self.found_off.insert(node);
            }
            (Phase::Fencing(_), PowerCall::Status, Ok(Power::Off)) => {
                self.found_off.insert(node);
            }
            // Not off yet, or the call failed: asked again until the time limit.
            (Phase::Verifying(_), PowerCall::Status, outcome) => {
                match outcome {
                    Ok(_) => self.status_problems.remove(&node),
                    Err(problem) => self.status_problems.insert(node, problem),
                };
            }
            _ => {}
        }
    }

    /// Once for each fencing, and not if an operator asked for it.
    fn is_to_be_switched_on(&self, state: &FencingState, record: &Record) -> bool {
        self.settings.safety.power_on
            && !record.cause.is_requested()
            && matches!(record.phase, Phase::Fenced(Proof::Off(_) | Proof::Answer(_)))
            && !state
                .history
                .iter()
                .any(|entry| entry.episode == record.episode && entry.what == Happened::SwitchOn)
    }

    fn switch_on(&mut self, node: NodeId, now: Time) {
        if self.runs.contains_key(&node) {
            return;
        }
        let level = self.drivers(node).next().map(|(_, level)| level.clone());
        match level {
            Some(level) => self.call(node, level, PowerCall::On, now),
            None => {
                let name = self.name(node);
                let error = Some(no_driver(&name).into());
                self.propose(FencingCommand::SwitchedOn { node, error, at: self.wall(now) });
            }
        }
    }

    /// Why a node is not fenced now.
    pub(super) fn held(&self, state: &FencingState, node: NodeId, cause: &Cause, now: Time) -> Option<Held> {
        if self.drivers(node).next().is_none() {
            return Some(Held::NoDriver);
        }
        if cause.is_requested() {
            return None;
        }
        if self.group.maintenance {
            return Some(Held::Maintenance);
        }
        let least = ms(self.settings.safety.min_delay_between_fence_ms);
        let is_soon = self.begun.iter().any(|(of, at)| *of == node && now.since(*at) < least);
        if is_soon && !self.found_off.contains(&node) {
            return Some(Held::TooSoon);
        }
        self.is_storm(state, node, now).then_some(Held::Storm)
    }

    /// Whether a fencing of that node would exceed the limit.
    fn is_storm(&self, state: &FencingState, node: NodeId, now: Time) -> bool {
        let storm = self.begun.iter().filter(|(_, at)| now.since(*at) < STORM_WINDOW).count();
        storm + self.beginning(state, node) >= self.storm_limit()
    }

    /// Starts for other nodes that are proposed and not applied yet.
    fn beginning(&self, state: &FencingState, node: NodeId) -> usize {
        let begins = |command: &FencingCommand| {
            let FencingCommand::Step { node: of, to: Phase::Fencing(_), .. } = command else { return false };
            let delayed = |record: &Record| record.phase == Phase::Delayed;
            *of != node && state.records.get(of).is_some_and(delayed)
        };
        self.proposed.values().filter(|command| begins(command)).count()
    }

    pub(super) fn storm_limit(&self) -> usize {
        let limit = usize::try_from(self.settings.safety.max_fences_per_5min).unwrap_or(usize::MAX);
        limit.min(crate::state::fencing_state::MAX_BEGUN)
    }

    /// When that reason ends, if only time ends it.
    pub(super) fn held_until(&self, node: NodeId, why: Option<Held>) -> Option<Time> {
        match why {
            Some(Held::Storm) => {
                let mut times: Vec<Time> = self.begun.iter().map(|(_, at)| *at).collect();
                times.sort_unstable();
                let ends = times.len().checked_sub(self.storm_limit())?;
                times.get(ends).map(|at| *at + STORM_WINDOW)
            }
            Some(Held::TooSoon) => {
                let last = self.begun.iter().filter(|(of, _)| *of == node).map(|(_, at)| *at).max()?;
                Some(last + ms(self.settings.safety.min_delay_between_fence_ms))
            }
            Some(Held::Maintenance | Held::NoDriver) | None => None,
        }
    }

    /// Time between the loss of a node and its fencing. If both sides of a split have quorum, the one that holds fewer
    /// resources waits longer.
    pub(super) fn delay(&self, node: NodeId, cause: &Cause) -> Duration {
        let safety = &self.settings.safety;
        if cause.concerns_members() || self.found_off.contains(&node) {
            return Duration::ZERO;
        }
        match self.group.two_node {
            true if self.is_ahead_of(node) => ms(safety.delay_ms),
            true => ms(safety.delay_ms.saturating_add(safety.head_start_ms)),
            false if safety.is_delay_set() || self.may_return(node) => ms(safety.delay_ms),
            false => LISTENING_TIME,
        }
    }

    /// Whether a lost node may return by itself.
    fn may_return(&self, node: NodeId) -> bool {
        let is_unstable = || {
            let (lost, returned) = (self.lost_at.get(&node)?, self.returned.get(&node)?);
            Some(lost.since(*returned) < UNSTABLE_TIME)
        };
        self.group.without_daemon.contains(&node)
            || self.heard.contains(&node)
            || is_unstable().unwrap_or_default()
    }

    /// This side holds more resources than the lost node; with equal numbers the lower id wins. Both sides use the
    /// numbers of their last agreement, so exactly one of them is ahead.
    fn is_ahead_of(&self, node: NodeId) -> bool {
        let held = |of: &NodeId| self.group.holding.get(of).copied().unwrap_or(0);
        let here = || self.group.members.iter().filter(|member| **member != node);
        let ours: u32 = here().map(held).sum();
        let theirs = held(&node);
        ours > theirs || (ours == theirs && here().next().is_some_and(|lowest| *lowest < node))
    }
}
