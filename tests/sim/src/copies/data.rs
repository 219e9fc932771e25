//! One copy: a log of distinct writes, and the server on it.

use std::collections::BTreeMap;

use sfha_core::driver::{Context, Position};
use sfha_core::{ActionId, NodeId};
use sfha_proto::replication::DriverProblem;

use super::Commit;

/// Writes that a replica replays in the time of one.
const REPLAY_SPEED: usize = 8;

/// Writes between two checkpoints.
const CHECKPOINT: usize = 25;

#[derive(Debug, Clone, Default)]
pub(super) struct Data {
    /// What it has received.
    pub log: Vec<u64>,
    pub replayed: usize,
    /// A start replays from here.
    pub stored: usize,
    pub server: Server,
    pub is_incomplete: bool,
    /// A fault has taken writes from it, and it has received nothing since.
    pub has_forgotten: bool,
    /// It has its log, and counts from 0 until it follows or leads.
    pub has_lost_position: bool,
    /// Another disk is mounted in its place.
    pub is_foreign: bool,
    pub needs_restart: bool,
    /// Its driver has said so.
    pub has_asked_for_restart: bool,
    pub lags_until: u64,
    pub pauses_until: u64,
    pub hangs_until: u64,
    pub errs_until: u64,
    /// A server that starts before then does not open.
    pub recovers_until: u64,
    pub is_recovering: bool,
    pub starts_fail_until: u64,
    pub starts: u64,
    pub step: Option<ActionId>,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub(super) enum Server {
    #[default]
    Down,
    /// It has stopped cleanly, and knows its last position.
    Stopped,
    Replica(Option<NodeId>),
    /// The names of those that it waits for, and how much each has confirmed.
    Primary(BTreeMap<String, usize>),
}

impl Server {
    pub fn runs(&self) -> bool {
        matches!(self, Self::Replica(_) | Self::Primary(_))
    }

    pub fn leading(context: &Context) -> Self {
        Self::Primary(context.wait_for.iter().map(|node| (node.clone(), 0)).collect())
    }
}

impl Data {
    pub fn start(&mut self, now: u64) {
        (self.server, self.is_recovering) = (Server::Replica(None), now < self.recovers_until);
        (self.needs_restart, self.has_asked_for_restart, self.hangs_until) = (false, false, 0);
        self.starts += 1;
    }

    /// The time of one write passes.
    pub fn replay(&mut self, now: u64) {
        self.is_recovering &= now < self.recovers_until;
        match self.server {
            Server::Primary(_) | Server::Stopped => self.replayed = self.log.len(),
            Server::Replica(_) if now >= self.pauses_until && !self.needs_restart => {
                self.replayed = self.log.len().min(self.replayed + REPLAY_SPEED);
            }
            Server::Replica(_) | Server::Down => {}
        }
        self.stored = self.replayed - self.replayed % CHECKPOINT;
    }

    /// `luck` is any number.
    pub fn crash(&mut self, commit: Option<Commit>, luck: u64) {
        if !std::mem::take(&mut self.server).runs() {
            return;
        }
        self.replayed = self.stored;
        match (commit, luck % 4) {
            (Some(Commit::Volatile), 0) => self.go_back_to(0),
            (Some(Commit::Volatile), 1) => self.has_lost_position = true,
            (Some(Commit::Volatile | Commit::Asynchronous), _) => self.go_back_to(self.stored),
            _ => {}
        }
    }

    pub fn go_back_to(&mut self, length: usize) {
        self.has_forgotten |= length < self.log.len();
        self.log.truncate(length);
        (self.replayed, self.stored) = (self.replayed.min(length), self.stored.min(length));
    }

    pub fn hangs(&self, now: u64) -> bool {
        self.server.runs() && now < self.hangs_until
    }

    pub fn position(&mut self, commit: Option<Commit>) -> Result<Position, DriverProblem> {
        let is_replica = matches!(self.server, Server::Replica(_));
        self.has_asked_for_restart = is_replica && self.needs_restart;
        match self.server {
            Server::Down => Err(DriverProblem::NotRunning),
            Server::Replica(_) if self.is_recovering => Err(DriverProblem::Recovering),
            _ if self.is_foreign => Ok(Position::new("other", u64::MAX)),
            _ if self.has_lost_position => Ok(Position::new("own", 0)),
            _ => Ok(Position {
                replayed: is_replica.then_some(self.replayed as u64),
                stored: (commit != Some(Commit::Volatile)).then_some(self.stored as u64),
                needs_restart: self.has_asked_for_restart,
                ..Position::new("own", self.log.len() as u64)
            }),
        }
    }
}
