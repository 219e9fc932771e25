//! What the members report about their [leases](crate::lease), and whose resources a majority vouches for.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::message::Hello;
use crate::ids::{Member, NodeId, Round};
use crate::lease::{Promises, Ticket};
use crate::time::Time;

/// Sent only if all members have sent a [`LeaseReport`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LeaseMessage {
    /// What the sender has promised to the nodes that are missing in that round.
    Closed { round: Round, promises: Promises },
    /// Whether the sender has a lease and keeps it, so that a VIP can move there without a gap.
    Ready(bool),
    /// An ask through the ring, if datagrams bring no majority.
    Ask { sent: Time },
    /// Each member answers it, also the asker.
    Vote { to: Member, sent: Time },
}

/// Part of a [`Hello`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaseReport {
    /// What the others name from this round on, when they ask the sender.
    pub ticket: Ticket,
    /// The last of its rounds in which it has closed each node.
    pub closed: BTreeMap<NodeId, u64>,
    /// All nodes, by its state.
    pub nodes: BTreeSet<NodeId>,
    /// All nodes again. The previous release only holds by its lease once it has found each of them here.
    #[serde(default)]
    pub upgraded: BTreeSet<NodeId>,
    /// The missing nodes that were fenced, or are recorded as holding nothing.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub harmless: BTreeSet<NodeId>,
    /// The tickets that it names; `None` if it has held by quorum alone so far.
    pub tickets: Option<BTreeMap<NodeId, Ticket>>,
    /// The nodes that have not left its ring since its last round.
    pub stayed: BTreeSet<NodeId>,
    /// Of what it holds, no other node can have these without closing it.
    pub owns: BTreeSet<String>,
    /// Milliseconds until the leases of missing nodes end, where that was found in this ring.
    pub ends: BTreeMap<NodeId, i64>,
}

/// What a round shows about a member's resources.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The member keeps what it owns, whatever any ledger says:
    /// no majority can have closed it, or no missing node can act on such a closing.
    Vouched,
    /// A missing node may have taken them.
    Closed,
    /// The ledgers decide: no node is missing, or leases were not in use.
    ByLedger,
}

/// The verdict on the member of that node.
#[must_use]
pub fn verdict(node: NodeId, hellos: &BTreeMap<Member, Hello>) -> Verdict {
    let reports = hellos.iter().map(|(member, hello)| Some((member.node, hello.lease.as_ref()?)));
    let reports: BTreeMap<NodeId, &LeaseReport> = reports.collect::<Option<_>>().unwrap_or_default();
    let Some(own @ LeaseReport { tickets: Some(tickets), .. }) = reports.get(&node) else {
        return Verdict::ByLedger;
    };
    let admits = |voter: &&NodeId| {
        let closed = reports.get(voter).and_then(|report| report.closed.get(&node));
        let issuer = reports.get(voter).map(|report| report.ticket.issuer);
        match tickets.get(voter).filter(|ticket| Some(ticket.issuer) == issuer) {
            _ if **voter == node => true,
            Some(ticket) => closed.is_none_or(|round| ticket.round > *round),
            // Its daemon is new or gone. The last one could only close this node in a ring without it.
            None => closed.is_none() && own.stayed.contains(voter),
        }
    };
    let named = reports.values().flat_map(|report| &report.nodes);
    let missing = Vec::from_iter(named.filter(|node| !reports.contains_key(node)));
    // Such a node takes nothing before most disks have its return, and one of these members would know.
    let is_harmless = |node: &&NodeId| reports.values().all(|report| report.harmless.contains(node));
    let are_harmless = !missing.is_empty() && missing.iter().all(is_harmless);
    let half = own.nodes.len() / 2;
    if own.nodes.iter().filter(admits).count() > half || (are_harmless && reports.len() > half) {
        Verdict::Vouched
    } else if missing.is_empty() {
        Verdict::ByLedger
    } else {
        Verdict::Closed
    }
}

impl Hello {
    /// The member has that resource, and no other node can have it without closing the member.
    #[must_use]
    pub fn owns(&self, name: &str) -> bool {
        self.holds.contains_key(name) && self.lease.as_ref().is_some_and(|report| report.owns.contains(name))
    }
}
