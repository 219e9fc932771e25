//! Leases of services, which end them on a node that is cut off.
//!
//! ```text
//!   start ─▶ lease, renewed with the VIPs ──quorum lost──▶ `EndLeases`: not renewed any more
//!                                                             │ stopped in order, or ended by the guard
//!                                                             ▼
//!   the other nodes notice the loss ──lease + margin──▶ the service starts elsewhere
//! ```
//!
//! The group knows which services the guard of their holder covers. All others may run on a lost node until they must
//! have been stopped.

use std::collections::BTreeMap;
use std::time::Duration;

use super::holding::{Held, Hold, Phase};
use crate::action::Action;
use crate::agreement::ledger::Ledger;
use crate::agreement::message::GroupMessage;
use crate::cluster::grants::GrantContext;
use crate::cluster::outbox::Outbox;
use crate::ids::NodeId;

/// What this node's guard covers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct OwnLeases {
    /// Time from the last renewal to the end, in milliseconds, by service.
    guarded: BTreeMap<String, u64>,
    /// What the group was told.
    reported: BTreeMap<String, u64>,
    /// Services whose lease is not renewed any more, and whether the guard covers them. It then ends them even if quorum
    /// is back, and they have to be started again.
    over: BTreeMap<String, bool>,
}

impl OwnLeases {
    /// What that node has reported.
    pub(crate) fn of(node: NodeId, ledger: &Ledger) -> Self {
        let guarded: BTreeMap<String, u64> = ledger
            .slots
            .keys()
            .filter_map(|name| Some((name.clone(), ledger.leases.get(name, node)?)))
            .collect();
        Self { reported: guarded.clone(), guarded, over: BTreeMap::new() }
    }

    /// Corosync is gone: messages in flight are lost.
    pub(crate) fn reset(&mut self) {
        self.reported.clear();
    }

    /// The service is about to start, with a new lease.
    pub(crate) fn begin(&mut self, name: &str) {
        self.over.remove(name);
    }

    pub(super) fn of_service(&self, name: &str) -> Option<Duration> {
        self.guarded.get(name).copied().map(Duration::from_millis)
    }

    /// Its lease is not renewed any more.
    pub(crate) fn has_ended(&self, name: &str) -> bool {
        self.over.contains_key(name)
    }

    /// The guard is about to end that service, or has done so.
    pub(crate) fn is_over(&self, name: &str) -> bool {
        self.over.get(name) == Some(&true)
    }

    /// For [`Hello::guarded`](crate::agreement::message::Hello::guarded).
    pub(crate) fn report_all(&mut self, held: &Held) -> BTreeMap<String, u64> {
        let runs = |name: &String| held.get(name).is_some_and(runs);
        self.reported = self.guarded.clone();
        self.reported.retain(|name, _| runs(name));
        self.reported.clone()
    }

    /// The guard of this node covers a service, or no longer does.
    pub(crate) fn guarded(&mut self, out: &mut Outbox, name: &str, lease_ms: Option<u64>) {
        out.dirty.mark(name);
        let OwnLeases { guarded, over, .. } = self;
        match lease_ms {
            Some(ms) => {
                guarded.insert(name.to_owned(), ms);
                over.entry(name.to_owned()).and_modify(|covered| *covered = true);
            }
            None => drop(guarded.remove(name)),
        }
    }

    /// The daemon has not renewed that lease in time.
    pub(crate) fn ran_out(&mut self, out: &mut Outbox, name: String) {
        out.dirty.mark(&name);
        self.over.insert(name, true);
    }

    /// This node may no longer hold.
    pub(super) fn end_all(&mut self, held: &Held, out: &mut Outbox) {
        let services = held.iter().filter(|(_, hold)| !hold.is_vip());
        let guarded = &self.guarded;
        let services: BTreeMap<String, bool> =
            services.map(|(name, _)| (name.clone(), guarded.contains_key(name))).collect();
        if !services.is_empty() {
            self.over = services;
            out.push(Action::EndLeases);
        }
    }

    /// Tells the group what has changed. Must follow everything in a turn that changes what this node holds.
    pub(crate) fn report(&mut self, cx: &GrantContext<'_>, held: &Held, out: &mut Outbox) {
        // Whatever ended the others was reported and ends their leases.
        let OwnLeases { guarded, reported, .. } = self;
        reported.retain(|name, _| held.get(name).is_some_and(runs));
        if guarded == reported {
            return;
        }
        let new = guarded.iter().filter(|(name, ms)| {
            reported.get(*name) != Some(*ms) && held.get(name).is_some_and(Hold::is_active)
        });
        let new = new.map(|(name, ms)| (name.clone(), Some(*ms)));
        let old = reported.keys().filter(|name| !guarded.contains_key(*name));
        let changes: Vec<(String, Option<u64>)> = new.chain(old.map(|name| (name.clone(), None))).collect();
        for (name, lease_ms) in changes {
            match lease_ms {
                Some(ms) => drop(self.reported.insert(name.clone(), ms)),
                None => drop(self.reported.remove(&name)),
            }
            cx.send(out, GroupMessage::Guarded { name, lease_ms });
        }
    }
}

/// It runs, and the group knows that.
fn runs(hold: &Hold) -> bool {
    !hold.is_vip() && matches!(hold.phase, Phase::Active | Phase::Releasing { acquiring: None, .. })
}
