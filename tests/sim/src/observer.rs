//! What operators have asked for and seen: requests, their answers, and what must not be lost.

use std::collections::{BTreeMap, BTreeSet};

use sfha_core::action::Answered;
use sfha_core::{Command, NodeId};
use sfha_proto::Failure;

/// A request of an operator.
#[derive(Debug)]
struct Request {
    node: NodeId,
    pid: u32,
    asked: u64,
    /// It was answered, or the node that could answer it is gone.
    over: bool,
    /// The value that it writes to the register.
    value: Option<String>,
    /// The key it prepares.
    key: Option<String>,
    /// The node that it removes.
    removes: Option<NodeId>,
}

/// One write to the register: the endpoint of node 1.
#[derive(Debug, Clone, Default)]
struct Write {
    asked: u64,
    /// When it was certain that it can have no further effect.
    over: Option<u64>,
}

/// Requests, answers and measurements of a run.
#[derive(Debug, Default)]
pub struct Observer {
    pub(super) fingerprint: super::fingerprint::Fingerprint,
    requests: BTreeMap<u64, Request>,
    last: u64,
    writes: BTreeMap<String, Write>,
    /// The newest write that was answered as applied.
    kept: Option<String>,
    /// States of established epochs, by epoch and version.
    pub(super) states: BTreeMap<(u64, u64), sfha_core::ClusterState>,
    /// When the run is over.
    pub(super) end: u64,
    /// When each node last had no quorum.
    pub(super) without_quorum: BTreeMap<NodeId, u64>,
    /// Nodes whose removal was answered as done, and when.
    pub(super) removed: BTreeMap<NodeId, u64>,
    /// Units that the guard of their node ended.
    pub(super) guarded: u64,
    /// Shortest time from a power cut to the start of a service elsewhere.
    pub(super) quickest_takeover: Option<u64>,
    /// Nodes that were fenced.
    pub(super) fenced: u64,
    /// Nodes that an operator confirmed as off.
    pub(super) confirmed: u64,
    pub(super) batches: u64,
    /// Nodes that were reset by their watchdog.
    pub(super) watchdog_resets: u64,
    /// Times that a node stepped out of its ring.
    pub(super) rings_left: u64,
    /// Fencings that started automatically: node and episode.
    pub(super) begun: BTreeSet<(NodeId, u64)>,
    /// The status of a node reported that the limit delays fencings.
    pub(super) storm: bool,
    /// Since when a leader (node and process) neither fences a node, in that episode, nor reports why.
    pub(super) unreported: BTreeMap<(NodeId, u32, NodeId, u64), u64>,
    /// Number of requests by their result.
    pub(super) outcomes: BTreeMap<String, u64>,
}

impl Observer {
    /// Records a request; returns its number.
    pub fn ask(&mut self, node: NodeId, pid: u32, now: u64, command: Option<&Command>) -> u64 {
        self.last += 1;
        let value = match command {
            Some(Command::SetEndpoint { endpoint: Some(value), node: 1 }) => Some(value.clone()),
            _ => None,
        };
        if let Some(value) = &value {
            self.writes.insert(value.clone(), Write { asked: now, over: None });
        }
        let key = match command {
            Some(Command::PrepareKey { public_key, .. }) => Some(public_key.clone()),
            _ => None,
        };
        let removes = match command {
            Some(Command::RemoveNode { node }) => Some(*node),
            _ => None,
        };
        let request = Request { node, pid, asked: now, over: false, value, key, removes };
        self.requests.insert(self.last, request);
        self.last
    }

    /// A value that was not written before.
    #[must_use]
    pub fn fresh_value(&self) -> String {
        format!("value{}:1", self.writes.len())
    }

    /// Returns the key that the request prepared, and the version of the state that has it.
    pub(super) fn answered(
        &mut self,
        number: u64,
        node: NodeId,
        pid: u32,
        now: u64,
        result: &Result<Answered, Failure>,
    ) -> Result<Option<(String, u64)>, String> {
        let request = self.requests.get_mut(&number).ok_or(format!("request {number} was never made"))?;
        if request.over || (request.node, request.pid) != (node, pid) {
            return Err(format!("request {number} is answered again by node {node}: {result:?}"));
        }
        request.over = true;
        let outcome = match result {
            Ok(Answered::Applied(_)) => "applied".to_owned(),
            Ok(Answered::Moved { .. }) => "moved".to_owned(),
            Ok(Answered::Announced { .. }) => "announced".to_owned(),
            Ok(Answered::Delivered) => "delivered".to_owned(),
            Err(failure) => failure.code.as_str(),
        };
        *self.outcomes.entry(outcome.clone()).or_default() += 1;
        if let Some(gone) = request.removes.filter(|_| outcome == "applied") {
            self.removed.insert(gone, now);
        }
        let key = match result {
            Ok(Answered::Applied(version)) => request.key.clone().map(|key| (key, *version)),
            _ => None,
        };
        let Some(value) = request.value.clone() else { return Ok(key) };
        if outcome == "applied" {
            let asked = |value: &String| self.writes.get(value).map_or(0, |write| write.asked);
            if self.kept.as_ref().is_none_or(|kept| asked(kept) < asked(&value)) {
                self.kept = Some(value.clone());
            }
        }
        // A command that timed out, or that not all nodes could write, may still be applied.
        if !["timed-out", "file-write", "no-daemon"].contains(&outcome.as_str())
            && let Some(write) = self.writes.get_mut(&value)
        {
            write.over = Some(now);
        }
        Ok(key)
    }

    /// Checks the register of an established state: the last confirmed write, or a later one.
    pub(super) fn check_register(&self, value: Option<&str>) -> Result<(), String> {
        let Some(kept) = &self.kept else { return Ok(()) };
        let written = self.writes.get(kept).map_or(0, |write| write.asked);
        let stale = match value.and_then(|value| self.writes.get(value)) {
            None => true,
            Some(write) => write.over.is_some_and(|over| over < written),
        };
        if stale { Err(format!("{kept:?} was applied, and the state says {value:?}")) } else { Ok(()) }
    }

    pub(super) fn process_ended(&mut self, node: NodeId, pid: u32) {
        for request in self.requests.values_mut() {
            request.over |= (request.node, request.pid) == (node, pid);
        }
    }

    /// A request that waits longer than any may.
    pub(super) fn overdue(&self, now: u64) -> Option<u64> {
        let late = |request: &Request| !request.over && now.saturating_sub(request.asked) > 25_000_000;
        self.requests.iter().find(|(_, request)| late(request)).map(|(number, _)| *number)
    }
}
