//! Subscriptions: the status after every change, events of the history, and log lines.

use std::future::pending;
use std::time::Duration;

use sfha_proto::credit::Credit;
use sfha_proto::message::{LogLine, NotificationKind, SubscribeParams, Topic};
use tokio::sync::{broadcast, watch};
use tokio::time::{Instant, sleep_until};

use super::Session;
use crate::control::daemon::Mode;
use crate::engine::history::History;

/// Shortest time between two status notifications of one subscription.
const STATUS_INTERVAL: Duration = Duration::from_millis(100);

/// Status notifications without that interval after a pause: one event often causes two or three changes.
const STATUS_BURST: u32 = 3;

/// The client has disconnected, or the daemon stops.
struct Closed;

struct Subscription {
    session: Session,
    topics: Vec<Topic>,
    logs: Option<broadcast::Receiver<LogLine>>,
    mode_changes: watch::Receiver<u64>,
    /// Id of the last event that was sent.
    last_event: Option<u64>,
    notifications: u64,
    status_credit: Credit,
}

/// Sends notifications until the client disconnects.
pub(super) async fn run(session: Session, params: SubscribeParams) {
    let topics = params.topics.unwrap_or_else(|| vec![Topic::Status, Topic::Log]);
    let mut subscription = Subscription {
        logs: topics.contains(&Topic::Log).then(|| session.logs.subscribe()),
        mode_changes: session.daemon.watch_mode(),
        session,
        topics,
        last_event: params.after,
        notifications: 0,
        status_credit: Credit::new(STATUS_BURST, STATUS_INTERVAL, Instant::now().into_std()),
    };
    while subscription.notify_until_next_status().await.is_ok() {}
}

impl Subscription {
    /// Sends the status, then events and log lines until the status has changed and may be sent again.
    async fn notify_until_next_status(&mut self) -> Result<(), Closed> {
        self.mode_changes.borrow_and_update();
        let mode = self.session.daemon.mode();
        let [wants_status, wants_events] =
            [Topic::Status, Topic::History].map(|it| self.topics.contains(&it));
        let mut status_change = std::pin::pin!(status_change(&mode));
        let mut history = match &mode {
            Mode::Running(runtime) if wants_events => {
                Some((runtime.history.clone(), runtime.history.watch()))
            }
            _ => None,
        };
        // Subscriptions must not keep the runtime alive.
        drop(mode);
        if wants_status {
            let status = self.session.daemon.any_status();
            self.notify(NotificationKind::Status, &status).await?;
            self.status_credit.spend(Instant::now().into_std());
        }
        let status_allowed = Instant::from_std(self.status_credit.next());
        let mut status_changed = false;
        loop {
            if let Some((history, newest)) = &mut history {
                let newest = *newest.borrow_and_update();
                self.send_events(history, newest).await?;
            }
            tokio::select! {
                () = &mut status_change, if wants_status && !status_changed => {
                    if status_allowed <= Instant::now() {
                        return Ok(());
                    }
                    status_changed = true;
                }
                () = sleep_until(status_allowed), if status_changed => return Ok(()),
                changed = self.mode_changes.changed() => return changed.map_err(|_| Closed),
                () = changed(history.as_mut().map(|(_, newest)| newest)) => {}
                line = next_line(&mut self.logs) => if let Some(line) = line {
                    self.notify(NotificationKind::Log, &line).await?;
                },
                () = self.session.lines.closed() => return Err(Closed),
            }
        }
    }

    async fn send_events(&mut self, history: &History, newest: u64) -> Result<(), Closed> {
        // Ids start again in a new cluster.
        let after = self.last_event.map_or(newest, |last| if last > newest { 0 } else { last });
        for event in history.after(after) {
            self.notify(NotificationKind::History, &*event).await?;
        }
        self.last_event = Some(newest);
        Ok(())
    }

    async fn notify(&mut self, event: NotificationKind, data: &impl serde::Serialize) -> Result<(), Closed> {
        self.notifications += 1;
        if self.session.notify(event, self.notifications, data).await { Ok(()) } else { Err(Closed) }
    }
}

/// Waits until the status may have changed since this call.
fn status_change(mode: &Mode) -> impl Future<Output = ()> + use<> {
    let mut sources = match mode {
        Mode::Running(runtime) => (
            Some(runtime.core.watch_status()),
            runtime.mesh.as_ref().map(|mesh| mesh.watch()),
            Some(runtime.watch_links()),
        ),
        _ => (None, None, None),
    };
    sources.0.iter_mut().for_each(watch::Receiver::mark_unchanged);
    sources.1.iter_mut().for_each(watch::Receiver::mark_unchanged);
    sources.2.iter_mut().for_each(watch::Receiver::mark_unchanged);
    async move {
        tokio::select! {
            () = changed(sources.0.as_mut()) => {}
            () = changed(sources.1.as_mut()) => {}
            () = changed(sources.2.as_mut()) => {}
        }
    }
}

/// Waits forever if the source is absent or closed.
async fn changed<T>(source: Option<&mut watch::Receiver<T>>) {
    if let Some(source) = source
        && source.changed().await.is_ok()
    {
        return;
    }
    pending().await
}

async fn next_line(logs: &mut Option<broadcast::Receiver<LogLine>>) -> Option<LogLine> {
    match logs {
        Some(logs) => logs.recv().await.ok(),
        None => pending().await,
    }
}
