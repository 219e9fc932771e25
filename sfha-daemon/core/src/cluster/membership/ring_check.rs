//! Finds out after a standstill whether the others still count this node in. Until then it takes and restarts nothing.
//!
//! They may have gone on without it, and their news may not have arrived. So two heartbeats have to come back,
//! one after the other: Corosync delivers a message once it has had the token. One token may have waited in its socket
//! since before the standstill. Nodes that have gone on without this one send no other.
//!
//! The messages also come back in a new ring without quorum, so the quorum service has to have reported the ring, too.

use super::Membership;
use super::group::GroupView;
use crate::cluster::outbox::Outbox;
use crate::time::Time;

#[derive(Debug, Clone, Default)]
pub(crate) struct RingCheck {
    is_running: bool,
    /// Messages that have to come back. One of them is under way.
    missing: u8,
}

impl GroupView {
    /// Whether this node has proved since its last standstill that it is in a working ring. Without that proof, its VIPs
    /// and leases must not be renewed.
    pub(crate) fn has_passed_ring_check(&self) -> bool {
        !self.ring_check.is_running
    }

    pub(super) fn end_ring_check(&mut self) {
        if self.ring_check.missing == 0 && self.ring_agrees() {
            self.ring_check.is_running = false;
        }
    }
}

impl Membership {
    pub(crate) fn stood_still(&mut self, out: &mut Outbox, now: Time) {
        // Without Corosync this node gives everything up, and nothing could come back.
        if self.group.member().is_none() {
            return;
        }
        // What is under way may have been sent before this standstill.
        let missing = 2 + u8::from(self.heartbeat.is_under_way());
        self.group.ring_check = RingCheck { is_running: true, missing };
        self.heartbeat.stood_still();
        self.send_heartbeat(out, now);
    }

    /// A heartbeat has come back.
    pub(super) fn continue_ring_check(&mut self, out: &mut Outbox, now: Time) {
        let check = &mut self.group.ring_check;
        check.missing = check.missing.saturating_sub(1);
        if check.missing > 0 {
            self.send_heartbeat(out, now);
        }
    }
}
