//! The dashboard's connection: subscribes, sends requests, and reconnects by itself.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};
use sfha_proto::history::{History, HistoryEvent, HistoryParams};
use sfha_proto::mesh::MeshStatus;
use sfha_proto::message::{
    LogLine, Notification, NotificationKind, Outcome, Progress, Response, Right, ServerLine, SubscribeParams,
    Topic, method,
};
use sfha_proto::status::ClusterStatus;
use sfha_proto::{ErrorCode, Failure};
use tokio::sync::mpsc::{Receiver, Sender};
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};

use super::{ClientError, Connection};

/// First pause between two attempts to connect. It doubles up to [`MAX_RECONNECT_DELAY`].
const MIN_RECONNECT_DELAY: Duration = Duration::from_millis(250);
const MAX_RECONNECT_DELAY: Duration = Duration::from_secs(2);
/// If the daemon has not reported the mesh for this long, it is requested: rates and ages change although the daemon
/// reports changes only.
const MESH_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// A daemon that sends nothing for this long is given up.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(15);
/// Number of past events that are requested.
const MAX_PAST_EVENTS: u32 = 300;

/// What the connection reports to the dashboard.
#[derive(Debug, Clone, PartialEq)]
pub enum LinkEvent {
    /// Connected; the subscription is sent.
    Connected {
        /// What this user may do.
        right: Right,
    },
    /// There is no connection. The next attempt follows by itself.
    Lost(ClientError),
    Status(Box<ClusterStatus>),
    Mesh(Box<MeshStatus>),
    /// Events, the oldest first. Some may have been reported before.
    Happened(Vec<HistoryEvent>),
    /// A line of the daemon's log.
    Log(LogLine),
    /// A step of a request that is being carried out.
    Progress {
        /// Tag of the request.
        tag: u64,
        progress: Progress,
    },
    /// The answer to a request.
    Answer {
        /// Tag of the request.
        tag: u64,
        outcome: Result<Value, ClientError>,
    },
}

/// A request of the dashboard.
#[derive(Debug, Clone, PartialEq)]
pub struct Request {
    /// Returned with the answer.
    pub tag: u64,
    /// One of [`method`].
    pub method: &'static str,
    pub params: Value,
}

/// The dashboard has closed its end.
struct Closed;

/// Runs until the dashboard closes its end.
pub async fn run(socket: &Path, events: Sender<LinkEvent>, mut requests: Receiver<Request>) {
    let mut pause = MIN_RECONNECT_DELAY;
    let mut after = None;
    loop {
        let error = match Connection::open(socket).await {
            Err(error) => error,
            Ok(connection) => {
                let mut session = Session::new(connection, &events, after);
                match session.run(&mut requests).await {
                    Err(Closed) => return,
                    Ok(error) => {
                        if session.got_status {
                            pause = MIN_RECONNECT_DELAY;
                        }
                        after = session.after;
                        if session.fail_pending(&error).await.is_err() {
                            return;
                        }
                        error
                    }
                }
            }
        };
        if events.send(LinkEvent::Lost(error.clone())).await.is_err() {
            return;
        }
        if wait(pause, &error, &events, &mut requests).await.is_err() {
            return;
        }
        pause = (pause * 2).min(MAX_RECONNECT_DELAY);
    }
}

/// Waits. Requests that arrive meanwhile fail.
async fn wait(
    pause: Duration,
    error: &ClientError,
    events: &Sender<LinkEvent>,
    requests: &mut Receiver<Request>,
) -> Result<(), Closed> {
    let over = sleep(pause);
    tokio::pin!(over);
    loop {
        tokio::select! {
            () = &mut over => return Ok(()),
            request = requests.recv() => {
                let Some(Request { tag, .. }) = request else { return Err(Closed) };
                let outcome = Err(error.clone());
                events.send(LinkEvent::Answer { tag, outcome }).await.map_err(|_| Closed)?;
            }
        }
    }
}

/// One connection, from its greeting to its end.
struct Session<'a> {
    connection: Connection,
    events: &'a Sender<LinkEvent>,
    /// Tags of the pending requests, by id.
    pending: BTreeMap<u64, u64>,
    /// Id of the pending request for the mesh.
    mesh_request: Option<u64>,
    /// Id of the pending request for the past events.
    past_request: Option<u64>,
    /// Id of the last event received; later ones are requested after a reconnection.
    after: Option<u64>,
    last_received: Instant,
    mesh_received: Instant,
    /// Whether a status was received: then the next attempt may follow soon.
    got_status: bool,
}

impl<'a> Session<'a> {
    fn new(connection: Connection, events: &'a Sender<LinkEvent>, after: Option<u64>) -> Self {
        let now = Instant::now();
        Self {
            connection,
            events,
            pending: BTreeMap::new(),
            mesh_request: None,
            past_request: None,
            after,
            last_received: now,
            mesh_received: now,
            got_status: false,
        }
    }

    async fn send(&self, event: LinkEvent) -> Result<(), Closed> {
        self.events.send(event).await.map_err(|_| Closed)
    }

    /// Runs until the connection ends, and returns the reason.
    async fn run(&mut self, requests: &mut Receiver<Request>) -> Result<ClientError, Closed> {
        let right = self.connection.greeting.right.unwrap_or(Right::Root);
        self.send(LinkEvent::Connected { right }).await?;
        if let Err(error) = self.subscribe().await {
            return Ok(error);
        }
        let mut tick = interval(Duration::from_secs(1));
        tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let over = tokio::select! {
                line = self.connection.incoming.line() => match line {
                    Ok(line) => self.receive(line).await?,
                    Err(error) => Some(error),
                },
                request = requests.recv() => match request {
                    None => return Err(Closed),
                    Some(request) => self.request(request).await?,
                },
                _ = tick.tick() => self.tick().await.err(),
            };
            if let Some(error) = over {
                return Ok(error);
            }
        }
    }

    /// Subscribes to the status, then to the events: all past ones, or those after the last known one.
    async fn subscribe(&mut self) -> Result<(), ClientError> {
        self.connection.outgoing.send(method::SUBSCRIBE, json!({})).await?;
        if self.after.is_some() {
            return self.follow().await;
        }
        let params = HistoryParams { limit: Some(MAX_PAST_EVENTS), ..HistoryParams::default() };
        let params = serde_json::to_value(params).unwrap_or_default();
        self.past_request = Some(self.connection.outgoing.send(method::HISTORY, params).await?);
        Ok(())
    }

    async fn follow(&mut self) -> Result<(), ClientError> {
        let params = SubscribeParams { topics: Some(vec![Topic::History]), after: self.after };
        let params = serde_json::to_value(params).unwrap_or_default();
        self.connection.outgoing.send(method::SUBSCRIBE, params).await.map(drop)
    }

    /// Handles the past events. If there are none, every event is new.
    async fn past_request(&mut self, outcome: Outcome) -> Result<Option<ClientError>, Closed> {
        let history = match outcome {
            Outcome::Result(value) => serde_json::from_value::<History>(value).ok(),
            Outcome::Error(_) => None,
        };
        let events = history.map(|history| history.events).unwrap_or_default();
        self.after = Some(events.last().map_or(0, |event| event.id));
        if !events.is_empty() {
            self.send(LinkEvent::Happened(events)).await?;
        }
        Ok(self.follow().await.err())
    }

    /// The daemon serves requests side by side, so a slow one delays no other. Each gets an answer, even if unsent.
    async fn request(
        &mut self,
        Request { tag, method, params }: Request,
    ) -> Result<Option<ClientError>, Closed> {
        let sent = self.connection.outgoing.send(method, params).await;
        match &sent {
            Ok(id) => drop(self.pending.insert(*id, tag)),
            Err(error) => self.send(LinkEvent::Answer { tag, outcome: Err(error.clone()) }).await?,
        }
        Ok(sent.err())
    }

    async fn tick(&mut self) -> Result<(), ClientError> {
        if self.last_received.elapsed() > SILENCE_TIMEOUT {
            let failure = Failure::new(ErrorCode::TimedOut).with("what", method::SUBSCRIBE);
            return Err(failure.with("seconds", SILENCE_TIMEOUT.as_secs()).into());
        }
        if self.mesh_request.is_none() && self.mesh_received.elapsed() >= MESH_POLL_INTERVAL {
            self.mesh_request = Some(self.connection.outgoing.send(method::MESH_STATUS, json!({})).await?);
        }
        Ok(())
    }

    async fn receive(&mut self, line: ServerLine) -> Result<Option<ClientError>, Closed> {
        self.last_received = Instant::now();
        match line {
            ServerLine::Notification(notification) => self.notification(notification).await?,
            ServerLine::Response(response @ Response { id: Some(id), .. }) => {
                if self.past_request == Some(id) {
                    self.past_request = None;
                    return self.past_request(response.outcome).await;
                } else if self.mesh_request == Some(id) {
                    self.mesh_request = None;
                    self.mesh_received = Instant::now();
                    if let Outcome::Result(value) = response.outcome
                        && let Ok(mesh) = serde_json::from_value(value)
                    {
                        self.send(LinkEvent::Mesh(Box::new(mesh))).await?;
                    }
                } else if let Some(tag) = self.pending.remove(&id) {
                    let outcome = match response.outcome {
                        Outcome::Result(value) => Ok(value),
                        Outcome::Error(failure) => Err(failure.into()),
                    };
                    self.send(LinkEvent::Answer { tag, outcome }).await?;
                } else if let Outcome::Error(failure) = response.outcome {
                    // The daemon refused the subscription.
                    return Ok(Some(failure.into()));
                }
            }
            ServerLine::Response(_) => {}
        }
        Ok(None)
    }

    async fn notification(&mut self, notification: Notification) -> Result<(), Closed> {
        match notification.event {
            NotificationKind::Status => match notification.read::<ClusterStatus>() {
                Ok(status) => {
                    self.got_status = true;
                    if status.mesh_detail.is_some() {
                        self.mesh_received = Instant::now();
                    }
                    self.send(LinkEvent::Status(Box::new(status))).await
                }
                Err(error) => {
                    tracing::debug!(%error, "a status that does not read");
                    Ok(())
                }
            },
            NotificationKind::History => match notification.read::<HistoryEvent>() {
                Ok(event) => {
                    self.after = Some(event.id);
                    self.send(LinkEvent::Happened(vec![event])).await
                }
                Err(_) => Ok(()),
            },
            NotificationKind::Log => match notification.read() {
                Ok(line) => self.send(LinkEvent::Log(line)).await,
                Err(_) => Ok(()),
            },
            NotificationKind::Progress => match notification.read::<Progress>() {
                Ok(progress) => match self.pending.get(&progress.id) {
                    Some(tag) => self.send(LinkEvent::Progress { tag: *tag, progress }).await,
                    None => Ok(()),
                },
                Err(_) => Ok(()),
            },
            NotificationKind::Other(_) => Ok(()),
        }
    }

    async fn fail_pending(&mut self, error: &ClientError) -> Result<(), Closed> {
        for tag in std::mem::take(&mut self.pending).into_values() {
            let outcome = Err(error.clone());
            self.send(LinkEvent::Answer { tag, outcome }).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
