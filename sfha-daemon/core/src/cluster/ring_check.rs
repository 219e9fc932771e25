//! Finds out after a standstill whether the others still count this node in. Until then it takes and restarts nothing.
//!
//! They may have gone on without it, and their news may not have arrived. So two messages to the group have to come back,
//! one after the other: Corosync delivers a message once it has had the token. One token may have waited in its socket
//! since before the standstill. Nodes that have gone on without this one send no other.
//!
//! The messages also come back in a new ring without quorum, so the quorum service has to have reported the ring, too.

use std::collections::BTreeSet;

use super::Cluster;
use crate::agreement::message::GroupMessage;
use crate::ids::Member;

#[derive(Debug, Clone, Default)]
pub(super) struct RingCheck {
    is_running: bool,
    /// Messages that have to come back. One of them is under way.
    missing: u8,
}

/// Does nothing, on nodes with version 0.1.0 too.
fn probe() -> GroupMessage {
    GroupMessage::Announce { names: BTreeSet::new(), note: None }
}

impl Cluster {
    /// Whether this node has proved since its last standstill that it is in a working ring. Without that proof, its VIPs
    /// and leases must not be renewed.
    #[must_use]
    pub fn has_passed_ring_check(&self) -> bool {
        !self.group.ring_check.is_running
    }

    pub(super) fn stood_still(&mut self) {
        // Without Corosync this node gives everything up, and nothing could come back.
        if self.group.member().is_none() {
            return;
        }
        let check = &mut self.group.ring_check;
        check.is_running = true;
        if check.missing == 0 {
            check.missing = 2;
            self.outbox.multicast(probe());
        } else {
            // What is under way may have been sent before this standstill.
            check.missing = 3;
        }
    }

    pub(super) fn continue_ring_check(&mut self, from: Member, message: &GroupMessage) {
        if self.group.ring_check.missing > 0 && self.is_from_me(from) && *message == probe() {
            self.group.ring_check.missing -= 1;
            if self.group.ring_check.missing > 0 {
                self.outbox.multicast(probe());
            }
        }
    }

    pub(super) fn end_ring_check(&mut self) {
        if self.group.ring_check.missing == 0 && self.group.ring_agrees() {
            self.group.ring_check.is_running = false;
        }
    }
}
