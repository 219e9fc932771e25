//! The session with Corosync: connects, runs one thread per handle, reports the loss of the connection, reconnects.

use std::any::Any;
use std::io;
use std::os::unix::net::UnixStream;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use rust_corosync::CsError;
use tokio::sync::mpsc::UnboundedSender;

use super::group::Group;
use super::liveness::Liveness;
use super::outbox::Outbox;
use super::quorum::Quorum;
use super::votes::Votes;
use super::wait::{self, Wake};
use super::{CorosyncError, CorosyncEvent, Member};

use crate::error::describe;
use crate::lock::lock;

/// Delay before the first attempt to reconnect; doubled after every failure.
const MIN_RECONNECT_DELAY: Duration = Duration::from_millis(100);

/// Maximum delay between two attempts.
const MAX_RECONNECT_DELAY: Duration = Duration::from_secs(1);

/// Maximum delay while Corosync is busy forming rings, which every attempt slows down ([`super::timeout`]).
const MAX_BUSY_RECONNECT_DELAY: Duration = Duration::from_secs(4);

/// How long to wait for the CPG thread after another thread has ended.
const CPG_END_TIMEOUT: Duration = Duration::from_millis(200);

/// Dispatching needs a buffer of 1 MiB on the stack (`IPC_DISPATCH_SIZE` in Corosync's libraries).
pub(super) const STACK_BYTES: usize = 4 << 20;

/// Reports an event.
pub(super) type Emit<'a> = &'a dyn Fn(CorosyncEvent);

/// Why the connection was lost.
#[derive(Debug, thiserror::Error)]
pub(super) enum Lost {
    #[error("connection to corosync lost ({service}: {error})")]
    Library { service: &'static str, error: CsError },
    #[error("corosync does not answer ({0})")]
    Deadline(&'static str),
    #[error("cannot wait for corosync: {0}")]
    Poll(io::Error),
    #[error("the {service} thread panicked: {message}")]
    Panicked { service: &'static str, message: String },
    #[error("{0}")]
    Thread(CorosyncError),
}

impl Lost {
    pub(super) fn library(service: &'static str, error: CsError) -> Self {
        Self::Library { service, error }
    }

    pub(super) fn deadline(service: &'static str) -> Self {
        Self::Deadline(service)
    }

    pub(super) fn poll(error: io::Error) -> Self {
        Self::Poll(error)
    }
}

/// Forwards the events of one session's threads. A thread that hangs in a request may outlive its session; its events
/// are discarded then.
struct Gate {
    open: Mutex<bool>,
    events: UnboundedSender<CorosyncEvent>,
}

impl Gate {
    fn emit(&self, event: CorosyncEvent) {
        let open = lock(&self.open);
        if *open {
            // Fails if the receiver was dropped, shortly before the owner.
            let _ = self.events.send(event);
        }
    }

    fn close(&self) {
        *lock(&self.open) = false;
    }
}

/// A notice to the session thread.
#[derive(Debug)]
pub(super) enum Notice {
    /// The time limit for replies has changed.
    DeadlineChanged,
    /// A thread has ended.
    Ended(End),
}

/// The result of a thread, and for the CPG thread the number of undelivered messages.
#[derive(Debug)]
pub(super) struct End {
    result: Result<(), Lost>,
    undelivered: Option<usize>,
}

/// Starts the session thread.
pub(super) fn spawn(
    group: String,
    outbox: Arc<Outbox>,
    events: UnboundedSender<CorosyncEvent>,
) -> Result<(), CorosyncError> {
    start_thread("corosync-main", move || {
        let caught = catch_unwind(AssertUnwindSafe(|| supervise(&group, &outbox, &events)));
        if let Err(payload) = caught {
            let error = Lost::Panicked { service: "main", message: message(payload.as_ref()) }.to_string();
            let _ = events.send(CorosyncEvent::Disconnected { error, undelivered: outbox.close() });
        }
        outbox.ended();
    })
}

/// If libqb cannot open its socket, it closes descriptor 0, which the second time belongs to another part of the daemon.
pub(super) fn check_descriptors() -> Result<(), CorosyncError> {
    UnixStream::pair().map(drop).map_err(CorosyncError::system("open a socket"))
}

pub(super) fn start_thread(name: &str, run: impl FnOnce() + Send + 'static) -> Result<(), CorosyncError> {
    let builder = thread::Builder::new().name(name.to_owned()).stack_size(STACK_BYTES);
    builder.spawn(run).map(drop).map_err(CorosyncError::system("start a thread"))
}

fn supervise(group: &str, outbox: &Arc<Outbox>, events: &UnboundedSender<CorosyncEvent>) {
    let mut delay = MIN_RECONNECT_DELAY;
    let mut reported = None;
    loop {
        let mut max_delay = MAX_RECONNECT_DELAY;
        let (error, undelivered) = match Session::open(group) {
            Ok(session) => {
                (delay, reported) = (MIN_RECONNECT_DELAY, None);
                outbox.open();
                let _ = events.send(CorosyncEvent::Connected { local: session.local() });
                let (result, undelivered) = session.run(outbox, events);
                (result.err().map(|lost| lost.to_string()), undelivered + outbox.close())
            }
            Err(error) => {
                if matches!(&error, CorosyncError::Refused { source: CsError::CsErrTryAgain, .. }) {
                    max_delay = MAX_BUSY_RECONNECT_DELAY;
                }
                (Some(describe(&error)), 0)
            }
        };
        outbox.wake.clear();
        if outbox.leaving() {
            return;
        }
        let error = error.unwrap_or_else(|| "session ended".to_owned());
        if reported.as_ref() != Some(&error) {
            tracing::warn!(error, undelivered, "no connection to corosync");
            if reported.replace(error.clone()).is_none() {
                let _ = events.send(CorosyncEvent::Disconnected { error, undelivered });
            }
        }
        if let Err(error) = wait::wait(&[&outbox.wake], delay) {
            tracing::error!(%error, "poll failed");
            thread::sleep(delay);
        }
        if outbox.leaving() {
            return;
        }
        delay = (delay * 2).min(max_delay);
    }
}

/// The open handles.
struct Session {
    quorum: Quorum,
    votes: Votes,
    group: Group,
}

impl Session {
    /// Joins the group last: the other members assume that a member has all services.
    fn open(group: &str) -> Result<Self, CorosyncError> {
        check_descriptors()?;
        let votes = Votes::open()?;
        votes.wait_for_prompt_reply();
        let quorum = Quorum::open()?;
        let group = Group::join(group)?;
        Ok(Self { quorum, votes, group })
    }

    fn local(&self) -> Member {
        self.group.local
    }

    /// Runs the threads until the first one ends, then stops the others. Returns the result of the first one and the
    /// number of undelivered messages.
    fn run(self, outbox: &Arc<Outbox>, events: &UnboundedSender<CorosyncEvent>) -> (Result<(), Lost>, usize) {
        let Self { quorum, votes, group } = self;
        let node = group.local.node;
        let gate = Arc::new(Gate { open: Mutex::new(true), events: events.clone() });
        let stop = match Wake::new() {
            Ok(stop) => Arc::new(stop),
            Err(error) => return (Err(Lost::Poll(error)), 0),
        };
        let (notices, received) = mpsc::channel();
        let liveness = Arc::new(Liveness::default());
        outbox.set_session(notices.clone());

        let threads = Threads { gate: Arc::clone(&gate), stop: Arc::clone(&stop), notices };
        let (queried, queue, limits) = (Arc::clone(&liveness), Arc::clone(outbox), Arc::clone(outbox));
        let started = threads
            .start("quorum", quorum, |quorum, emit, stop| quorum.run(emit, stop), |_| None)
            .and_then(|()| {
                let run = move |votes: &mut Votes, emit: Emit<'_>, stop: &Wake| {
                    votes.run(node, emit, stop, &queried, || limits.answer_deadline())
                };
                threads.start("votes", votes, run, |_| None)
            })
            .and_then(|()| {
                let run = move |group: &mut Group, emit: Emit<'_>, stop: &Wake| group.run(&queue, emit, stop);
                threads.start("cpg", group, run, |group| Some(group.undelivered()))
            });
        let first = match started {
            Ok(()) => first_end(&received, &liveness, outbox),
            Err(error) => End { result: Err(Lost::Thread(error)), undelivered: None },
        };
        stop.wake();
        // The CPG thread never blocks in a request, so it ends at once. The others may hang in one that Corosync
        // never answers, so they are not waited for.
        let deadline = Instant::now() + CPG_END_TIMEOUT;
        let mut undelivered = first.undelivered;
        while undelivered.is_none() {
            match received.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
                Ok(Notice::DeadlineChanged) => {}
                Ok(Notice::Ended(end)) => undelivered = end.undelivered,
                Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => break,
            }
        }
        gate.close();
        (first.result, undelivered.unwrap_or(0))
    }
}

/// Waits until the first thread ends or Corosync exceeds the time limit for a reply.
fn first_end(notices: &mpsc::Receiver<Notice>, liveness: &Liveness, outbox: &Outbox) -> End {
    while let Some(wait) = liveness.next_check(outbox.answer_deadline()) {
        match notices.recv_timeout(wait) {
            Ok(Notice::Ended(end)) => return end,
            Ok(Notice::DeadlineChanged) | Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => break,
        }
    }
    End { result: Err(Lost::Deadline("votequorum")), undelivered: None }
}

/// Starts the threads of a session.
struct Threads {
    gate: Arc<Gate>,
    stop: Arc<Wake>,
    notices: mpsc::Sender<Notice>,
}

impl Threads {
    fn start<T: Send + 'static>(
        &self,
        service: &'static str,
        mut handle: T,
        run: impl FnOnce(&mut T, Emit<'_>, &Wake) -> Result<(), Lost> + Send + 'static,
        undelivered: fn(&T) -> Option<usize>,
    ) -> Result<(), CorosyncError> {
        let (gate, stop, notices) = (Arc::clone(&self.gate), Arc::clone(&self.stop), self.notices.clone());
        start_thread(&format!("corosync-{service}"), move || {
            let caught =
                catch_unwind(AssertUnwindSafe(|| run(&mut handle, &|event| gate.emit(event), &stop)));
            let result = caught.unwrap_or_else(|payload| {
                Err(Lost::Panicked { service, message: message(payload.as_ref()) })
            });
            let _ = notices.send(Notice::Ended(End { result, undelivered: undelivered(&handle) }));
            // Last, because closing the handle sends a request that a stuck Corosync does not answer.
            drop(handle);
        })
    }
}

fn message(payload: &(dyn Any + Send)) -> String {
    let text = payload.downcast_ref::<&str>().copied().map(str::to_owned);
    text.or_else(|| payload.downcast_ref::<String>().cloned()).unwrap_or_else(|| "no message".to_owned())
}

#[cfg(test)]
mod tests;
