//! `/run/sfha/sfhad.sock`: receives requests, sends responses and notifications.
//!
//! Every connection has its own tasks, so a slow or faulty client does not affect the others. Requests of one
//! connection are served concurrently, because a join takes seconds.
//!
//! The kernel names the user before anything is read. A user without access gets an error and the end of the
//! connection. Parameters are not parsed before the user's right to send the request is checked.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Value, json};
use sfha_proto::codec::{CodecError, LineBuffer, decode, encode};
use sfha_proto::message::{
    Greeting, Notification, NotificationKind, Outcome, Progress as ProgressNote, Request, RequestLine,
    Response,
};
use sfha_proto::{ErrorCode, Failure, MAX_LINE, PROTOCOL};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::unix::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc, watch};
use tokio::task::JoinSet;
use tracing::{debug, info, warn};

use crate::control::access::{Caller, Right, Rules, not_permitted, required_right};
use crate::control::connections::{Connections, MAX_PER_USER, MAX_REQUESTS, MAX_SUBSCRIPTIONS, Quota};
use crate::control::daemon::{Daemon, decode as decode_params};
use crate::control::identity::Identity;
use crate::control::local::Settings;
use crate::control::log_feed::LogFeed;
use crate::engine::author;
use crate::progress::{Progress, StepStarted};

mod subscription;
#[cfg(test)]
mod tests;

/// Maximum length of a line from a user who may only read, in bytes: the longest of these requests has few parameters.
pub const MAX_READER_LINE_BYTES: usize = 64 * 1024;

/// Lines that wait for one client, at most.
const QUEUED_LINES: usize = 8;

/// Longest time for a client to read a line; then it is disconnected.
pub const WRITE_TIMEOUT: Duration = Duration::from_secs(30);

/// Creates the control socket.
///
/// # Errors
/// The socket cannot be created.
pub fn listen(path: &Path) -> std::io::Result<UnixListener> {
    if let Some(folder) = path.parent() {
        std::fs::create_dir_all(folder)?;
    }
    // The lock file excludes a second daemon: an existing socket is a leftover.
    match std::fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }
    bind_for_group(path)
}

/// Creates a socket with mode 0660 and group `sfha`, if that group exists.
pub(super) fn bind_for_group(path: &Path) -> std::io::Result<UnixListener> {
    let listener = UnixListener::bind(path)?;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o660))?;
    if let Ok(Some(group)) = nix::unistd::Group::from_name("sfha") {
        std::os::unix::fs::chown(path, None, Some(group.gid.as_raw()))?;
    }
    Ok(listener)
}

/// Serves until dropped.
pub async fn serve(listener: UnixListener, daemon: Arc<Daemon>, logs: LogFeed) {
    let connections = Arc::new(Connections::default());
    loop {
        match listener.accept().await {
            Ok((stream, _)) => {
                let Ok(caller) = Caller::of(&stream) else { continue };
                let Some(connection) = connections.admit(caller.uid) else {
                    refuse(&stream, too_many(MAX_PER_USER));
                    continue;
                };
                let (daemon, logs) = (Arc::clone(&daemon), logs.clone());
                tokio::spawn(async move {
                    converse(stream, caller, daemon, logs, connection.quota.clone()).await;
                    drop(connection);
                });
            }
            Err(error) => {
                warn!(%error, "cannot accept a connection");
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
    }
}

fn too_many(limit: usize) -> Failure {
    Failure::new(ErrorCode::TooManyConnections).with("limit", limit)
}

/// Reports a failure without waiting for the client: the buffer of a new socket is large enough.
fn refuse(stream: &UnixStream, failure: Failure) {
    for line in [encode(&greeting(None)), encode(&response(None, Err(failure)))].into_iter().flatten() {
        let _ = stream.try_write(&line);
    }
}

fn greeting(right: Option<Right>) -> Greeting {
    let right = right.filter(|right| *right != Right::Root);
    Greeting { sfha: env!("CARGO_PKG_VERSION").to_owned(), protocol: PROTOCOL, right }
}

async fn converse(stream: UnixStream, caller: Caller, daemon: Arc<Daemon>, logs: LogFeed, quota: Quota) {
    let identity = Identity::of(&stream, caller.uid);
    let settings = daemon.local.watch();
    // Root's right does not depend on the file, which can take long to read.
    let rules = if caller.uid == 0 { Rules::closed() } else { daemon.local.rules().await };
    let Some(right) = rules.right_of(&caller) else {
        info!(uid = caller.uid, "connection not permitted");
        return refuse(&stream, not_permitted(&caller, Right::Read));
    };
    let (reader, writer) = stream.into_split();
    let (lines, queue) = mpsc::channel(QUEUED_LINES);
    let writing = tokio::spawn(write_lines(writer, queue));
    let session = Session { daemon, caller, identity, lines, logs, quota };
    session.run(reader, settings, right).await;
    writing.abort();
}

/// A line for the client, with its share of the user's quota.
struct Line {
    bytes: Vec<u8>,
    _unread: OwnedSemaphorePermit,
}

async fn write_lines(mut writer: OwnedWriteHalf, mut queue: mpsc::Receiver<Line>) {
    while let Some(line) = queue.recv().await {
        match tokio::time::timeout(WRITE_TIMEOUT, writer.write_all(&line.bytes)).await {
            Ok(Ok(())) => {}
            _ => return,
        }
    }
}

#[derive(Clone)]
struct Session {
    daemon: Arc<Daemon>,
    caller: Caller,
    identity: Identity,
    lines: mpsc::Sender<Line>,
    logs: LogFeed,
    quota: Quota,
}

impl Session {
    async fn run(
        self,
        mut reader: OwnedReadHalf,
        mut settings: watch::Receiver<Option<Arc<Settings>>>,
        right: Right,
    ) {
        self.send(&greeting(Some(right))).await;
        let max_line = if right >= Right::Write { MAX_LINE } else { MAX_READER_LINE_BYTES };
        let mut buffer = LineBuffer::with_limit(max_line);
        let mut bytes = vec![0; 16 * 1024];
        let mut serving = JoinSet::new();
        let slots = Arc::new(Semaphore::new(MAX_REQUESTS));
        'connected: loop {
            let length = tokio::select! {
                read = reader.read(&mut bytes) => match read {
                    Ok(length) if length > 0 => length,
                    _ => break,
                },
                _ = settings.changed() => {
                    if self.daemon.local.rules().await.right_of(&self.caller).is_none() {
                        break;
                    }
                    continue;
                }
                () = self.lines.closed() => break,
            };
            buffer.push(&bytes[..length]);
            while let Some(line) = buffer.next_line() {
                while serving.try_join_next().is_some() {}
                match line.and_then(|line| decode(&line)) {
                    Ok(request) => {
                        let requests = Arc::clone(&self.quota.requests);
                        let places = async {
                            // In this order: a client that does not read must not delay others of its user.
                            let slot = Arc::clone(&slots).acquire_owned().await;
                            (slot, requests.acquire_owned().await)
                        };
                        let (slot, place) = tokio::select! {
                            (Ok(slot), Ok(place)) = places => (slot, place),
                            () = self.lines.closed() => break 'connected,
                        };
                        serving.spawn(self.clone().serve(request, slot, place));
                    }
                    Err(error) => {
                        self.send(&response(None, Err(refusal(&error, max_line)))).await;
                    }
                }
            }
        }
        // A running join continues after its client has disconnected.
        serving.detach_all();
    }

    /// `slot` and `place`: among the requests of the connection and of its user.
    async fn serve(
        self,
        line: RequestLine<Box<RawValue>>,
        slot: OwnedSemaphorePermit,
        place: OwnedSemaphorePermit,
    ) {
        let RequestLine { id, method, params } = line;
        let request = Request::new(&method, params);
        // Checked for each request, because the rules can change during a connection.
        if let Err(failure) = self.daemon.local.rules().await.check(&self.caller, &request) {
            info!(uid = self.caller.uid, method, "request not permitted");
            return self.answer(id, Err(failure), place).await;
        }
        let request = match request {
            Request::Subscribe(params) => {
                let subscribed = Arc::clone(&self.quota.subscriptions).try_acquire_owned();
                let subscribed = subscribed.map_err(|_| too_many(MAX_SUBSCRIPTIONS));
                match subscribed.and_then(|subscribed| Ok((subscribed, decode_params(params)?))) {
                    Ok((_subscribed, params)) => {
                        self.answer(id, Ok(json!({})), place).await;
                        drop(slot);
                        return subscription::run(self, params).await;
                    }
                    Err(failure) => return self.answer(id, Err(failure), place).await,
                }
            }
            request => request,
        };
        // A console repeats these every few seconds.
        let is_polled = matches!(request, Request::ServiceLogs(_) | Request::ServiceInspect(_));
        let mut operator = None;
        if required_right(&request) > Right::Read && !is_polled {
            // Also for what no history shows: requests that fail, settings of this node alone, `leave --force`.
            let operator = operator.insert(self.identity.operator().await);
            info!(by_user = operator.user, by_login = operator.login, method, "request");
        } else {
            debug!(uid = self.caller.uid, method, "request");
        }
        let (steps, mut reports) = mpsc::channel(16);
        let progress = Progress::new(steps);
        let daemon = Arc::clone(&self.daemon);
        let mut work = std::pin::pin!(author::on_behalf_of(operator, daemon.serve(request, progress)));
        let mut seq = 0;
        let mut report = async |started: StepStarted| {
            seq += 1;
            let StepStarted { step, node, elapsed_ms } = started;
            self.notify(NotificationKind::Progress, seq, &ProgressNote { id, step, node, elapsed_ms }).await
        };
        let outcome = loop {
            tokio::select! {
                Some(step) = reports.recv() => { report(step).await; }
                outcome = &mut work => break outcome,
            }
        };
        while let Ok(step) = reports.try_recv() {
            report(step).await;
        }
        self.answer(id, outcome, place).await;
    }

    /// Returns `false` when the client has disconnected.
    async fn notify(&self, event: NotificationKind, seq: u64, data: &impl serde::Serialize) -> bool {
        let Ok(data) = to_raw_value(data) else { return true };
        self.send(&Notification { event, seq, data }).await
    }

    /// Answers a request. Its place is free as soon as the user may have another line.
    async fn answer(&self, id: u64, outcome: Result<Value, Failure>, place: OwnedSemaphorePermit) {
        let line = self.line(&response(Some(id), outcome)).await;
        drop(place);
        if let Some(line) = line {
            // Fails if the client has disconnected.
            let _ = self.lines.send(line).await;
        }
    }

    /// Returns `false` when the client has disconnected.
    async fn send(&self, message: &impl serde::Serialize) -> bool {
        match self.line(message).await {
            Some(line) => self.lines.send(line).await.is_ok(),
            None => !self.lines.is_closed(),
        }
    }

    /// Waits while the user has too many unread lines. `None` if the message cannot be sent.
    async fn line(&self, message: &impl serde::Serialize) -> Option<Line> {
        let bytes = encode(message).inspect_err(|error| warn!(%error, "message not sent")).ok()?;
        let kib = u32::try_from(bytes.len().div_ceil(1024)).ok()?;
        let unread = Arc::clone(&self.quota.unread_kib);
        tokio::select! {
            unread = unread.acquire_many_owned(kib) => Some(Line { bytes, _unread: unread.ok()? }),
            () = self.lines.closed() => None,
        }
    }
}

fn response(id: Option<u64>, outcome: Result<Value, Failure>) -> Response {
    let outcome = match outcome {
        Ok(value) => Outcome::Result(value),
        Err(failure) => Outcome::Error(failure),
    };
    Response { id, outcome }
}

fn refusal(error: &CodecError, max_line: usize) -> Failure {
    match error {
        CodecError::TooLong => Failure::new(ErrorCode::TooLong).with("limit", max_line),
        CodecError::Malformed(_) => ErrorCode::Malformed.into(),
    }
}
