//! From the confirmation to the outcome: the request, its progress, its answer.

use serde_json::Value;
use sfha_proto::message::Progress;

use super::load::Load;
use super::{App, Invite, Kind, MethodCall, Sentence, Stage, Wizard};
use crate::client::ClientError;
use crate::client::link::Request;
use crate::console::app::{Effect, Link, UnitAction};
use crate::model::host::Need;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::Tone;

/// What a request is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// Carries out an operation.
    Operation,
    /// Shows whether the node that a token invites has joined.
    ListTokens,
    /// Shows what an operation would move.
    Simulate,
    /// Fills a form.
    Load(Load),
    /// Tests fencing settings.
    TestFencing,
}

impl App {
    /// Carries out the confirmed operation.
    pub(super) fn start(&mut self) {
        let Some(wizard) = &self.wizards.open else { return };
        let operation = wizard.kind.operation();
        let tag = match operation.job.map(|job| job(self, wizard)) {
            Some(job) => {
                self.wizards.undo.take_if(|_| !job.is_read_only());
                Some(self.run_job(job))
            }
            None if self.feed.link == Link::Up => {
                Some(self.send((operation.request)(self, wizard), Purpose::Operation))
            }
            None => None,
        };
        if tag.is_none() && operation.starts_daemon {
            self.out.push(Effect::Unit(UnitAction::Start));
        }
        let since = self.now;
        let Some(wizard) = &mut self.wizards.open else { return };
        (wizard.progress, wizard.scroll) = (Vec::new(), 0);
        wizard.stage = if tag.is_some() || operation.starts_daemon {
            Stage::Running { tag, since, steps: Vec::new() }
        } else {
            Stage::Failed(Problem::connection_lost())
        };
    }

    /// Sends a request, and returns its tag.
    pub(super) fn send(&mut self, (method, params): MethodCall, purpose: Purpose) -> u64 {
        self.wizards.last_tag += 1;
        let tag = self.wizards.last_tag;
        self.wizards.requests.insert(tag, purpose);
        self.out.push(Effect::Send(Request { tag, method, params }));
        tag
    }

    /// Sends the requests of the wizards that waited for the daemon.
    pub(in crate::console::app) fn daemon_is_up(&mut self) {
        let waits = |wizard: &Wizard| matches!(wizard.stage, Stage::Running { tag: None, .. });
        let waiting = self.wizards.iter().filter(|wizard| waits(wizard));
        let calls: Vec<(Kind, MethodCall)> =
            waiting.map(|wizard| (wizard.kind, (wizard.kind.operation().request)(self, wizard))).collect();
        for (kind, call) in calls {
            let sent = self.send(call, Purpose::Operation);
            for wizard in self.wizards.iter_mut().filter(|wizard| wizard.kind == kind) {
                if let Stage::Running { tag, .. } = &mut wizard.stage {
                    *tag = Some(sent);
                }
            }
        }
    }

    /// Handles the answer of the service manager.
    pub(in crate::console::app) fn unit_answered(
        &mut self,
        action: UnitAction,
        outcome: Result<(), Problem>,
    ) {
        match (action, outcome) {
            (UnitAction::Start, Err(problem)) => {
                for wizard in self.wizards.iter_mut() {
                    if matches!(wizard.stage, Stage::Running { tag: None, .. }) {
                        wizard.stage = Stage::Failed(problem.clone());
                    }
                }
            }
            (UnitAction::Enable, Err(_)) => self.notify(Tone::Warn, t!("not-enabled")),
            (_, Ok(())) => {}
        }
    }

    /// Adds a warning to the plan that it belongs to.
    pub(in crate::console::app) fn unmet(&mut self, need: &Need, warning: String) {
        let asks = |wizard: &&mut Wizard| (wizard.kind.operation().need)(wizard).as_ref() == Some(need);
        if let Some(wizard) = self.wizards.iter_mut().find(asks) {
            wizard.unmet = Some(warning);
        }
    }

    /// What has become of an operation since the daemon accepted it.
    pub fn follow_up(&self, wizard: &Wizard) -> Vec<Sentence> {
        wizard.kind.operation().follow_up.map(|follow_up| follow_up(self, wizard)).unwrap_or_default()
    }

    /// Adds a step to the wizard that waits for that request.
    pub(in crate::console::app) fn progress(&mut self, request: u64, progress: Progress) {
        for wizard in self.wizards.iter_mut().filter(|wizard| wizard.runs(request)) {
            if let Stage::Running { steps, .. } = &mut wizard.stage {
                steps.push(progress.clone());
            }
        }
    }

    /// Handles the answer to a request.
    pub(in crate::console::app) fn answer(&mut self, tag: u64, answer: Result<Value, ClientError>) {
        match self.wizards.requests.remove(&tag) {
            Some(Purpose::Operation) => self.finished(tag, answer),
            Some(Purpose::ListTokens) => self.tokens_listed(tag, answer),
            Some(Purpose::Load(load)) => self.loaded(tag, load, answer),
            Some(Purpose::Simulate) => self.simulated(tag, answer),
            Some(Purpose::TestFencing) => self.fencing_tested(tag, answer),
            None => {}
        }
    }

    /// Shows the outcome of an operation.
    fn finished(&mut self, tag: u64, answer: Result<Value, ClientError>) {
        let now = self.now;
        let in_front = self.wizards.open.as_ref().is_some_and(|wizard| wizard.runs(tag));
        let Some(wizard) = self.wizards.iter_mut().find(|wizard| wizard.runs(tag)) else { return };
        let (kind, operation) = (wizard.kind, wizard.kind.operation());
        let result = match answer {
            Ok(result) => result,
            Err(error) => {
                let problem = Problem::from(error);
                wizard.stage = Stage::Failed(if self.demo { problem.of_demo() } else { problem });
                if !in_front {
                    let title = kind.title(self);
                    self.notify(Tone::Bad, t!("notice-failed-aside", title = title));
                }
                return;
            }
        };
        let token = (operation.token)(&result);
        let undo = (operation.undo)(wizard, &result);
        let lines = (operation.outcome)(wizard, result);
        self.wizards.undo = undo;
        if kind == Kind::PeerAdd {
            return self.peer_added(tag, lines.join(" "));
        }
        let Some(wizard) = self.wizards.iter_mut().find(|wizard| wizard.runs(tag)) else { return };
        if let Some(made) = token {
            let token = made.token.clone();
            // The first node of a cluster goes on with the token of the second, as if it had asked for it.
            let news = lines.into_iter().next();
            if operation.founds {
                (wizard.kind, wizard.fields) = (Kind::Token, Vec::new());
            }
            wizard.stage = Stage::Token(Box::new(Invite::new(made, news.clone(), now)));
            self.out.push(Effect::Copy(token));
            if operation.founds {
                self.out.push(Effect::Unit(UnitAction::Enable));
            }
            if let Some(news) = news {
                self.notify(Tone::Good, news);
            }
            return;
        }
        wizard.ended_at = now;
        let text = lines.join(" ");
        let tone = if operation.follow_up.is_some() { Tone::Plain } else { Tone::Good };
        wizard.stage = Stage::Done { lines: lines.into_iter().map(|line| (tone, line)).collect() };
        if operation.founds {
            self.out.push(Effect::Unit(UnitAction::Enable));
        }
        if !in_front {
            self.wizards.parked.retain(|wizard| wizard.kind != kind);
            self.notify(tone, text);
        } else if operation.closes_when_done {
            self.wizards.open = None;
            self.notify(Tone::Good, text);
        }
    }
}
