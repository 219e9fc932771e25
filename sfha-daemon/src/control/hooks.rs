//! Hooks: programs and webhooks that run on events.
//!
//! ```text
//!   history, roles ──▶ Hooks: selects the hooks ──▶ a bounded queue for each hook ──▶ work: runs one event at a time,
//!                                                                                    with timeout and retries
//! ```
//!
//! A hook never delays the daemon: if its queue is full, the newest event is dropped, counted and logged. Programs
//! get the event as JSON on standard input, without a shell, with a clean environment, and in a process group that is
//! killed on timeout.
//!
//! Events that only one node sees (its own quorum, its peers) run their hooks on that node. For all other events, the
//! node of the event runs them if its daemon is in the group, otherwise the leader, and without a leader every node
//! that sees the event. While nodes disagree on the leader, a hook can run twice.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use sfha_config::local::Hook;
use sfha_proto::history::{EventKind, HistoryEvent};
use sfha_proto::status::CheckError;
use sfha_proto::status::ClusterStatus;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tracing::{info, warn};

use crate::control::daemon::{Daemon, Mode};
use crate::engine::history::History;
use crate::lock::lock;

use attempt::attempt;
use roles::Roles;

mod attempt;
mod roles;

/// Queued events for one hook.
pub(super) const MAX_QUEUED_EVENTS: usize = 64;

/// Delay before the first retry; it doubles with each retry.
const FIRST_RETRY_DELAY: Duration = Duration::from_secs(1);

const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);

/// When the daemon stops, its hooks have this long to finish.
const FINISH_DEADLINE: Duration = Duration::from_secs(5);

/// Number of events by hook and outcome: `done`, `failed` or `dropped`.
pub type Calls = BTreeMap<(String, &'static str), u64>;

/// Counts the outcomes of hooks for the metrics.
#[derive(Debug, Clone, Default)]
pub struct Tally(Arc<Mutex<Calls>>);

impl Tally {
    /// Every outcome exists from the start, because a rate needs an earlier sample.
    fn begin(&self, hook: &str) {
        for outcome in ["done", "failed", "dropped"] {
            lock(&self.0).entry((hook.to_owned(), outcome)).or_default();
        }
    }

    fn count(&self, hook: &str, outcome: &'static str) {
        *lock(&self.0).entry((hook.to_owned(), outcome)).or_default() += 1;
    }

    /// The current counts.
    #[must_use]
    pub fn read(&self) -> Calls {
        lock(&self.0).clone()
    }
}

/// An event for a hook, and what the hook may want to know besides.
#[derive(Debug, Clone)]
struct Message {
    event: Arc<HistoryEvent>,
    cluster: String,
    /// Further arguments for a program.
    arguments: Vec<String>,
}

/// Runs the hooks on new events until `stop`.
pub async fn follow(daemon: Arc<Daemon>, tally: Tally, stop: impl Future<Output = ()>) {
    let mut hooks = Hooks {
        tally,
        configured: Vec::new(),
        running: Vec::new(),
        last_event: None,
        roles: Roles::default(),
    };
    tokio::select! {
        () = hooks.run(&daemon) => {}
        () = stop => {}
    }
    hooks.finish().await;
}

struct Hooks {
    tally: Tally,
    configured: Vec<Hook>,
    running: Vec<Running>,
    /// The last event that was handled, and its history.
    last_event: Option<(History, u64)>,
    roles: Roles,
}

impl Hooks {
    async fn run(&mut self, daemon: &Daemon) {
        let mut settings = daemon.local.watch();
        let mut mode = daemon.watch_mode();
        loop {
            mode.borrow_and_update();
            let Mode::Running(runtime) = daemon.mode() else {
                if mode.changed().await.is_err() {
                    return;
                }
                continue;
            };
            let (history, mut last, mut status) =
                (runtime.history.clone(), runtime.history.watch(), runtime.core.watch_status());
            let state = runtime.core.watch_state();
            drop(runtime);
            // After an interruption of the same history, hooks do not run again on old events.
            let mut handled = match &self.last_event {
                Some((before, handled)) if before.is(&history) => *handled,
                _ => history.begun(),
            };
            loop {
                let configured = settings.borrow_and_update().as_ref().map(|now| now.local.hooks.clone());
                self.configure(configured);
                let now = status.borrow_and_update().clone();
                for event in history.after(handled) {
                    handled = event.id;
                    self.last_event = Some((history.clone(), handled));
                    self.send_event(&event, &now);
                }
                let wants_roles = self.running.iter().any(Running::wants_roles);
                if wants_roles {
                    self.roles.follow(&now, &state.borrow());
                    self.send_roles();
                }
                tokio::select! {
                    changed = last.changed() => if changed.is_err() { break },
                    changed = status.changed(), if wants_roles => if changed.is_err() { break },
                    changed = settings.changed() => if changed.is_err() { return },
                    changed = mode.changed() => {
                        if changed.is_err() {
                            return;
                        }
                        break;
                    }
                }
            }
        }
    }

    /// Old hooks still finish their queued events.
    fn configure(&mut self, configured: Option<Vec<Hook>>) {
        if let Some(configured) = configured.filter(|configured| *configured != self.configured) {
            let start = |hook: &Hook| Running::start(hook.clone(), self.tally.clone());
            self.running = configured.iter().map(start).collect();
            self.configured = configured;
        }
    }

    fn send_event(&self, event: &Arc<HistoryEvent>, status: &ClusterStatus) {
        // The hooks of a fetched event ran when it happened.
        if event.fetched {
            return;
        }
        let here = runs_here(event, status);
        for hook in self.running.iter().filter(|hook| hook.wants(event, here)) {
            let (event, cluster) = (Arc::clone(event), status.cluster.clone());
            hook.queue(Message { event, cluster, arguments: Vec::new() }, &self.tally);
        }
    }

    /// Sends each hook the roles that it does not know yet.
    fn send_roles(&mut self) {
        for hook in self.running.iter_mut().filter(|hook| hook.wants_roles()) {
            for message in self.roles.changes(&mut hook.sent) {
                hook.queue(message, &self.tally);
            }
        }
    }

    /// This node gives everything up. Its hooks finish what they have begun.
    async fn finish(mut self) {
        self.roles.stop();
        self.send_roles();
        // Without its queue a task ends after the last event.
        let tasks: Vec<JoinHandle<()>> = self.running.into_iter().map(|hook| hook.task).collect();
        let all = async {
            for task in tasks {
                // Fails if the hook has panicked, which is logged.
                let _ = task.await;
            }
        };
        if tokio::time::timeout(FINISH_DEADLINE, all).await.is_err() {
            warn!("hooks have not finished");
        }
    }
}

/// Whether this node runs the hooks for an event.
fn runs_here(event: &HistoryEvent, status: &ClusterStatus) -> bool {
    if event.kind.is_local() {
        return true;
    }
    let alive =
        |name: &String| status.nodes.iter().any(|node| node.name == *name && node.online && node.daemon);
    match event.node.as_ref().filter(|name| alive(name)).or(status.leader.as_ref()) {
        Some(node) => *node == status.node,
        None => true,
    }
}

/// A hook whose task is running.
struct Running {
    hook: Arc<Hook>,
    messages: mpsc::Sender<Message>,
    task: JoinHandle<()>,
    /// The roles that were sent to the hook.
    sent: roles::RolesByName,
}

impl Running {
    fn start(hook: Hook, tally: Tally) -> Self {
        tally.begin(&hook.name);
        let hook = Arc::new(hook);
        let (messages, queue) = mpsc::channel(MAX_QUEUED_EVENTS);
        let task = tokio::spawn(work(Arc::clone(&hook), queue, tally));
        Self { hook, messages, task, sent: roles::RolesByName::new() }
    }

    fn wants(&self, event: &HistoryEvent, here: bool) -> bool {
        (here || self.hook.everywhere) && self.hook.on.as_ref().is_none_or(|on| on.contains(&event.kind))
    }

    /// Only if it names them: `all` means what is in the history.
    fn wants_roles(&self) -> bool {
        self.hook.on.as_ref().is_some_and(|on| on.contains(&EventKind::RoleChanged))
    }

    fn queue(&self, message: Message, tally: &Tally) {
        if self.messages.try_send(message).is_err() {
            warn!(hook = self.hook.name, "hook is too slow; event dropped");
            tally.count(&self.hook.name, "dropped");
        }
    }
}

async fn work(hook: Arc<Hook>, mut messages: mpsc::Receiver<Message>, tally: Tally) {
    while let Some(message) = messages.recv().await {
        let (kind, id) = (message.event.kind.as_str(), message.event.id);
        let mut delay = FIRST_RETRY_DELAY;
        let mut left = hook.retries;
        loop {
            let attempt = attempt(&hook, &message);
            let outcome = tokio::time::timeout(Duration::from_millis(hook.timeout_ms), attempt).await;
            let outcome = outcome.unwrap_or_else(|_| Err(CheckError::TimedOut.into()));
            match outcome.map_err(|error| error.to_string()) {
                Ok(()) => {
                    info!(hook = hook.name, event = kind, event_id = id, "hook done");
                    tally.count(&hook.name, "done");
                    break;
                }
                Err(code) if left == 0 => {
                    warn!(hook = hook.name, event = kind, event_id = id, code, "hook failed");
                    tally.count(&hook.name, "failed");
                    break;
                }
                Err(code) => {
                    info!(hook = hook.name, event = kind, code, left, "hook failed; trying again");
                    left -= 1;
                    tokio::time::sleep(delay).await;
                    delay = (delay * 2).min(MAX_RETRY_DELAY);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
