//! Requests to the CPG thread: messages to send, and to leave the group.

use std::collections::VecDeque;
use std::io;
use std::sync::{Mutex, MutexGuard, mpsc};
use std::time::Duration;

use tokio::sync::oneshot;

use super::session::Notice;
use super::wait::Wake;
use super::{ANSWER_DEADLINE, CorosyncError};

use crate::lock::lock;

/// Maximum size of the send queue.
const MAX_QUEUED_BYTES: usize = 64 << 20;

#[derive(Debug)]
struct State {
    /// Whether a session is open that sends the queued messages.
    open: bool,
    queue: VecDeque<Vec<u8>>,
    bytes: usize,
    leaving: bool,
    /// Whether the threads have ended for good.
    ended: bool,
    /// Callers that wait for the end; dropping the senders notifies them.
    waiting: Vec<oneshot::Sender<()>>,
    answer_deadline: Duration,
    /// Reaches the session thread while there is a session.
    session: Option<mpsc::Sender<Notice>>,
}

/// State shared by the callers and the threads.
#[derive(Debug)]
pub(super) struct Outbox {
    state: Mutex<State>,
    /// Wakes up the CPG thread, or the session thread while there is no session.
    pub(super) wake: Wake,
}

impl Outbox {
    pub(super) fn new() -> io::Result<Self> {
        let state = State {
            open: false,
            queue: VecDeque::new(),
            bytes: 0,
            leaving: false,
            ended: false,
            waiting: Vec::new(),
            answer_deadline: ANSWER_DEADLINE,
            session: None,
        };
        Ok(Self { state: Mutex::new(state), wake: Wake::new()? })
    }

    fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    pub(super) fn push(&self, payload: Vec<u8>) -> Result<(), CorosyncError> {
        let mut state = self.state();
        if !state.open || state.leaving {
            return Err(CorosyncError::NotConnected);
        }
        if state.bytes + payload.len() > MAX_QUEUED_BYTES {
            return Err(CorosyncError::QueueFull { queued: state.bytes });
        }
        state.bytes += payload.len();
        state.queue.push_back(payload);
        drop(state);
        self.wake.wake();
        Ok(())
    }

    pub(super) fn pop(&self) -> Option<Vec<u8>> {
        let mut state = self.state();
        let payload = state.queue.pop_front()?;
        state.bytes -= payload.len();
        Some(payload)
    }

    /// Requests the threads to leave the group and end; the receiver resolves (to an error) when they have ended.
    pub(super) fn leave(&self) -> oneshot::Receiver<()> {
        let (sender, receiver) = oneshot::channel();
        let mut state = self.state();
        state.leaving = true;
        if !state.ended {
            state.waiting.push(sender);
        }
        drop(state);
        self.wake.wake();
        receiver
    }

    pub(super) fn leaving(&self) -> bool {
        self.state().leaving
    }

    pub(super) fn set_answer_deadline(&self, deadline: Duration) {
        let mut state = self.state();
        state.answer_deadline = deadline;
        if let Some(session) = &state.session {
            // Fails if the session has just ended.
            let _ = session.send(Notice::DeadlineChanged);
        }
    }

    pub(super) fn answer_deadline(&self) -> Duration {
        self.state().answer_deadline
    }

    pub(super) fn set_session(&self, notices: mpsc::Sender<Notice>) {
        self.state().session = Some(notices);
    }

    pub(super) fn open(&self) {
        self.state().open = true;
    }

    /// Rejects further messages and returns the number of those still queued.
    pub(super) fn close(&self) -> usize {
        let mut state = self.state();
        state.open = false;
        state.session = None;
        state.bytes = 0;
        std::mem::take(&mut state.queue).len()
    }

    /// Notifies all callers of [`Self::leave`].
    pub(super) fn ended(&self) {
        let mut state = self.state();
        state.ended = true;
        state.waiting.clear();
    }
}

#[cfg(test)]
mod tests;
