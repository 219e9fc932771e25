//! Delivers the messages of the book to their targets. Each target has its own pace, and gets its messages in order.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use sfha_config::alerts::Target;
use sfha_core::alerts::{Progress, Waiting, rank};
use sfha_core::refusal::not_found;
use sfha_proto::Failure;
use sfha_proto::alert::{AlertTested, AlertsTested, Occasion, TargetKind};
use sfha_proto::status::{CheckError, Phase};
use tokio::time::sleep;
use tracing::{info, warn};

use super::{Alerts, INTERVAL};
use crate::actuators::alerts::{ATTEMPT_TIMEOUT, CONNECT_TIMEOUT, Extent, NotSent, send};
use crate::clock::{self, unix_now};
use crate::peers::api::Request;
use crate::peers::server::REQUEST_TIMEOUT;

/// The pause after a first failure. It doubles with each further failure, up to `LONGEST_PAUSE`.
const FIRST_PAUSE: Duration = Duration::from_secs(5);
const LONGEST_PAUSE: Duration = Duration::from_secs(60);

/// How long only the node that wrote a message tries to send it, which is longer than an attempt to connect. The other
/// nodes then try in turn, because the writer may be dead, or without its line.
const WRITERS_LEAD: Duration = Duration::from_secs(18);
const TURN: Duration = Duration::from_secs(4);

/// The time limit of a heartbeat and of a test, which are not repeated. The node that asked for a test waits for it.
const BRIEF_TIMEOUT: Duration = CONNECT_TIMEOUT;

const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(60);

impl Alerts {
    pub(super) async fn deliver(&self) {
        let mut states = self.core.watch_state();
        loop {
            let (settings, targets) = (self.core.state().alerts.clone(), self.targets());
            self.change(|_| {});
            let serve = targets.iter().map(|(name, target)| async move {
                if target.kind() == TargetKind::Heartbeat {
                    self.beat(name, target).await
                } else {
                    self.serve(name, target).await
                }
            });
            tokio::select! {
                _ = join_all(serve), if !targets.is_empty() => {}
                changed = states.wait_for(|it| it.alerts != settings) => if changed.is_err() { return },
            }
        }
    }

    async fn serve(&self, name: &str, target: &Target) {
        let mut pause = FIRST_PAUSE;
        loop {
            clock::pause(INTERVAL).await;
            let Some(first) = self.due(name).into_iter().next() else {
                pause = FIRST_PAUSE;
                continue;
            };
            let is_first = || self.due(name).first().is_some_and(|it| it.is(&first));
            if self.is_sent_by(name, &first, &self.node.config.node.name) {
                // A restart or a change of the settings has interrupted this node's last attempt.
                self.note(name, &first, Progress::Ended);
            }
            if first.message.node != self.node.config.node.name {
                wait_while(WRITERS_LEAD + TURN * rank(&self.status()), is_first).await;
            }
            self.merge().await;
            // Only one attempt is waited for: nodes without their line must not keep this one from its turn.
            if let Some(sender) = self.other_sender(name, &first) {
                let goes_on = || is_first() && self.other_sender(name, &first).as_ref() == Some(&sender);
                wait_while(ATTEMPT_TIMEOUT, goes_on).await;
                wait_while(TURN * rank(&self.status()), is_first).await;
                self.merge().await;
            }
            if is_first()
                && let Err(failed) = self.send_all(name, target).await
            {
                wait_while(pause.max(failed.pause), is_first).await;
                pause = LONGEST_PAUSE.min(pause * 2);
            }
        }
    }

    fn due(&self, name: &str) -> Vec<Waiting> {
        self.book.borrow().due(name, unix_now())
    }

    fn note(&self, name: &str, alert: &Waiting, progress: Progress) {
        self.change(|book| book.note(name, alert, &self.node.config.node.name, progress));
    }

    fn is_sent_by(&self, name: &str, alert: &Waiting, node: &str) -> bool {
        let current = self.due(name).into_iter().find(|it| it.is(alert));
        current.is_some_and(|it| it.message.attempts.get(name).is_some_and(|it| it.is_sending(node)))
    }

    /// Another node that runs, and is in the middle of an attempt to send this message.
    fn other_sender(&self, name: &str, alert: &Waiting) -> Option<String> {
        let state = self.core.state();
        self.others()
            .into_iter()
            .map(|id| state.node_name(id))
            .find(|node| self.is_sent_by(name, alert, node))
    }

    async fn send_all(&self, name: &str, target: &Target) -> Result<(), NotSent> {
        let mut outcome = Ok(());
        for alert in self.due(name) {
            // While the last message was on its way, another node may have taken this one.
            if !self.due(name).iter().any(|it| it.is(&alert)) {
                continue;
            }
            let Err(failed) = self.attempt(name, target, &alert).await else { continue };
            let concerns_all = failed.extent == Extent::Target;
            outcome = Err(failed);
            if concerns_all {
                break;
            }
        }
        self.change(|book| book.set_error(name, outcome.as_ref().err().map(|it| it.error.clone())));
        self.announce().await;
        outcome
    }

    async fn attempt(&self, name: &str, target: &Target, alert: &Waiting) -> Result<(), NotSent> {
        self.note(name, alert, Progress::Begun);
        let sent = send(target, &self.node.state.cluster, Some(alert), ATTEMPT_TIMEOUT).await;
        match &sent {
            Ok(()) => {
                info!(alert = name, incident = alert.id, occasion = ?alert.occasion, "an alert is delivered")
            }
            Err(NotSent { error, extent, .. }) => {
                warn!(alert = name, incident = alert.id, code = %error, ?extent, "cannot deliver an alert");
            }
        }
        match sent.as_ref().err().map(|it| it.extent) {
            None | Some(Extent::Address) => self.change(|book| book.delivered(name, alert)),
            Some(Extent::Answer) => self.note(name, alert, Progress::Unanswered(unix_now())),
            Some(Extent::Target | Extent::Message) => self.note(name, alert, Progress::Ended),
        }
        sent
    }

    /// Sends heartbeats to a target. The first node sends them while the cluster has quorum.
    /// If it fails, the others try.
    async fn beat(&self, name: &str, target: &Target) {
        loop {
            clock::pause(INTERVAL).await;
            let (status, before) =
                (self.core.watch_status().borrow().clone(), self.book.borrow().error(name).cloned());
            if status.phase != Phase::Operational || (rank(&status) > 0 && before.is_none()) {
                continue;
            }
            let error = send(target, "", None, BRIEF_TIMEOUT).await.err().map(|it| it.error);
            if error != before {
                self.change(|book| book.set_error(name, error));
                self.announce().await;
            }
            sleep(HEARTBEAT_INTERVAL - INTERVAL).await;
        }
    }

    pub(in crate::peers) async fn test_here(&self, name: &str) -> Result<Option<CheckError>, Failure> {
        let target = self.targets().remove(name).ok_or_else(|| not_found("alert", name))?;
        let troubles = BTreeSet::new();
        let message = self.write(Occasion::Test, &troubles, unix_now(), None).await;
        let alert = Waiting {
            id: format!("{}-{}", message.written, message.node),
            occasion: Occasion::Test,
            troubles,
            message,
        };
        Ok(send(&target, &self.node.state.cluster, Some(&alert), BRIEF_TIMEOUT)
            .await
            .err()
            .map(|it| it.error))
    }

    /// Has each node send a test message to the `wanted` target, or to all targets.
    ///
    /// # Errors
    /// `not-found`.
    pub async fn test(&self, wanted: Option<String>) -> Result<AlertsTested, Failure> {
        let names =
            Vec::from_iter(self.targets().into_keys().filter(|name| wanted.iter().all(|it| it == name)));
        if names.is_empty() {
            return Err(
                wanted.map_or_else(|| not_found("alerts", "alerts"), |name| not_found("alert", &name))
            );
        }
        let results = join_all(names.iter().map(|name| self.test_everywhere(name))).await.concat();
        self.announce().await;
        Ok(AlertsTested { results })
    }

    async fn test_everywhere(&self, name: &str) -> Vec<AlertTested> {
        let state = self.core.state();
        let each = state.nodes.iter().zip(0..).map(|((id, node), place)| async move {
            // The nodes send one after the other, because chat services accept one message a second.
            sleep(INTERVAL * place).await;
            let answer = match *id {
                id if id == self.node.me => self.test_here(name).await.ok(),
                id if self.others().contains(&id) => {
                    self.ask(id, &Request::TestAlert { name: name.to_owned() }, REQUEST_TIMEOUT).await
                }
                _ => None,
            };
            AlertTested {
                name: name.to_owned(),
                node: node.name.clone(),
                tested: answer.is_some(),
                error: answer.flatten(),
            }
        });
        let results = join_all(each).await;
        // The target only has an error if all nodes have failed: one node is enough to deliver a message.
        let errors: Option<Vec<_>> =
            results.iter().filter(|it| it.tested).map(|it| it.error.clone()).collect();
        self.change(|book| book.set_error(name, errors.and_then(|mut it| it.pop())));
        results
    }
}

pub(super) async fn wait_while(limit: Duration, condition: impl Fn() -> bool) {
    let until = tokio::time::Instant::now() + limit;
    while tokio::time::Instant::now() < until && condition() {
        clock::pause(INTERVAL).await;
    }
}
