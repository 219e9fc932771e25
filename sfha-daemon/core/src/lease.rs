//! The holder's lease: a node may hold resources while a majority has answered it recently (docs/decisions/0020).
//!
//! ```text
//!   holder ──ask: when it was sent, the voter's ticket──▶ voter: promises to keep others waiting for one loan
//!          ◀─vote: counts for one lease from that time───
//! ```
//!
//! The [`Keeper`] asks and votes. It runs apart from the [`Cluster`](crate::Cluster), so that a busy daemon costs no node its
//! lease. The cluster sets its [`Terms`], and has it close the nodes that are missing.

mod asker;
mod voter;
mod wire;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use self::asker::Asker;
use self::voter::Voter;
use crate::ids::NodeId;
use crate::time::Time;
use crate::timing::{Profile, Timing};

/// Proof that a node has finished a round with the voter. Each voter numbers its own rounds: Corosync's numbers of rings
/// may go back after a reboot with a wrong clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ticket {
    /// Differs for each connection of a daemon to Corosync.
    pub issuer: u64,
    pub round: u64,
}

/// What the cluster has decided.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Terms {
    pub profile: Profile,
    pub nodes: usize,
    /// The version of the list of nodes. A node with an older one may count on too few votes, and gets none.
    pub config: u64,
    /// This node only votes for tickets of this issuer,
    pub issuer: Option<u64>,
    /// and of later rounds than this, the last one without leases.
    pub unleased_round: u64,
    /// Those of the other nodes.
    pub tickets: BTreeMap<NodeId, Ticket>,
    /// This node holds something, or is about to.
    pub is_wanted: bool,
}

impl Terms {
    fn timing(&self) -> Timing {
        Timing::new(self.profile, self.nodes)
    }
}

/// Missing nodes that are to get no more votes for their tickets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Closing {
    /// This node's present round.
    pub round: u64,
    pub nodes: BTreeSet<NodeId>,
    /// Those of them that are closed even if they still ask.
    pub overdue: BTreeSet<NodeId>,
}

/// Milliseconds until the last promise to each node ends, negative if it has; `None`: it still asks, and is not closed.
pub type Promises = BTreeMap<NodeId, Option<i64>>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ask {
    pub from: NodeId,
    pub to: NodeId,
    pub ticket: Ticket,
    /// By the asker's clock.
    pub sent: Time,
    /// Sets lease and loan, so that nodes may differ while the profile changes.
    pub profile: Profile,
    pub config: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Datagram {
    Ask(Ask),
    Vote(Ask),
}

impl Datagram {
    #[must_use]
    pub fn receiver(&self) -> NodeId {
        match self {
            Self::Ask(ask) => ask.to,
            Self::Vote(ask) => ask.from,
        }
    }

    #[must_use]
    pub fn sender(&self) -> NodeId {
        match self {
            Self::Ask(ask) => ask.from,
            Self::Vote(ask) => ask.to,
        }
    }
}

/// The present time. In doubt a lease has to end early, and a promise late.
#[derive(Debug, Clone, Copy)]
pub struct Clocks {
    /// Runs on while the machine is suspended.
    pub lease: Time,
    /// Stands still meanwhile, and no time service speeds it up.
    pub promise: Time,
}

/// Asks for this node, and votes for the others.
#[derive(Debug, Clone)]
pub struct Keeper {
    me: NodeId,
    terms: Terms,
    asker: Asker,
    voter: Voter,
    /// It falls silent then. The others count on that for a node whose Corosync runs without a daemon in the group.
    attended_until: Time,
}

impl Keeper {
    #[must_use]
    pub fn new(me: NodeId) -> Self {
        let (terms, asker, voter, attended_until) = Default::default();
        Self { me, terms, asker, voter, attended_until }
    }

    pub fn set_terms(&mut self, terms: Terms, now: Clocks) {
        if terms.issuer != self.terms.issuer {
            self.voter = Voter::new(terms.timing(), now.promise);
        }
        self.asker.follow(&self.terms, &terms, now.lease);
        self.terms = terms;
    }

    /// The daemon runs, and [is in the group](crate::Cluster::is_in_group).
    pub fn attend(&mut self, now: Clocks) {
        self.attended_until = now.lease + self.terms.timing().unattended();
    }

    /// When to call [`Self::asks`], by the clock of leases.
    #[must_use]
    pub fn next_ask(&self) -> Option<Time> {
        self.asker.next()
    }

    /// The asks that are due.
    pub fn asks(&mut self, now: Clocks) -> Vec<Datagram> {
        let asks = self.asker.asks(self.me, &self.terms, now.lease);
        asks.into_iter().filter(|_| self.is_attended(now)).map(Datagram::Ask).collect()
    }

    /// Returns the answer, if there is one.
    pub fn receive(&mut self, datagram: Datagram, now: Clocks) -> Option<Datagram> {
        match datagram {
            _ if datagram.receiver() != self.me || !self.is_attended(now) => None,
            Datagram::Ask(ask) => {
                self.voter.vote(&self.terms, &ask, now.promise).then_some(Datagram::Vote(ask))
            }
            Datagram::Vote(ask) => {
                self.asker.count(&self.terms, &ask, now.lease);
                None
            }
        }
    }

    pub fn close(&mut self, closing: &Closing, now: Clocks) -> Promises {
        self.voter.close(closing, self.terms.timing(), now.promise)
    }

    /// Whether the cluster needs a [report](Self::report) before its next event.
    #[must_use]
    pub fn has_news(&self, now: Clocks) -> bool {
        self.asker.has_news(self.terms.timing(), now.lease)
    }

    /// How long the lease still lasts, for [`Event::Leased`](crate::Event::Leased).
    pub fn report(&mut self, now: Clocks) -> Duration {
        self.asker.report().since(now.lease)
    }

    fn is_attended(&self, now: Clocks) -> bool {
        now.lease < self.attended_until
    }
}

#[cfg(test)]
mod tests;
