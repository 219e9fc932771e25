//! Proof that the group still works for this node: one of its own messages has come back.
//!
//! A node can stay in the ring, with quorum, and be delivered nothing: the token is small and passes where large packets
//! are lost. The others then continue without it and take its resources over (docs/decisions/0017). So a node needs
//! recent proof to take a resource, and to keep it unless its lease suffices. Proof counts from when the message was sent,
//! since it may have waited long for its delivery.
//!
//! ```text
//!   In ──a holder has no proof in time──▶ Out ──Corosync is started again──▶ Returning ──the members agree──▶ In
//!        releases, leaves the ring         ▲                                     │
//!                                          └──a heartbeat does not come back─────┘
//! ```

use std::collections::BTreeSet;
use std::time::Duration;

use super::Membership;
use crate::agreement::message::GroupMessage;
use crate::cluster::local_state::NodeContext;
use crate::cluster::outbox::Outbox;
use crate::ids::{Member, Round};
use crate::time::{SHORT_TICK, Time};
use crate::timing::{FRESH_PROOF, HEARTBEAT_INTERVAL, RARE_HEARTBEAT_INTERVAL};

/// How long a node stays out of the ring. Doubles while the fault lasts.
const FIRST_ABSENCE: Duration = Duration::from_secs(10);
const MAX_ABSENCE: Duration = Duration::from_secs(40);

#[derive(Debug, Clone, Default)]
pub(crate) struct Heartbeat {
    /// When the newest own message that has come back was sent.
    proven: Option<Time>,
    /// When the heartbeat that is under way was sent.
    sent: Option<Time>,
    /// This node's `Hello` that is under way. The others wait for it, so an earlier message proves nothing.
    hello: Option<(Round, Time)>,
    stage: Stage,
}

/// The durations are those of the last absence.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    In,
    Out(Duration),
    Returning(Duration),
}

impl Heartbeat {
    pub(super) fn proven_at(now: Time) -> Self {
        Self { proven: Some(now), ..Self::default() }
    }

    /// Corosync is gone: messages in flight are lost.
    pub(crate) fn reset(&mut self) {
        *self = Self { stage: self.stage, ..Self::default() };
    }

    pub(crate) fn come_back(&mut self) {
        if let Stage::Out(absence) = self.stage {
            self.stage = Stage::Returning(absence);
        }
    }

    /// This node has given up on its ring.
    pub(super) fn is_out(&self) -> bool {
        matches!(self.stage, Stage::Out(_))
    }

    /// This node has left its ring, and has not agreed with the others since.
    pub(crate) fn has_left(&self) -> bool {
        self.stage != Stage::In
    }

    pub(super) fn is_under_way(&self) -> bool {
        self.sent.is_some()
    }

    /// A heartbeat has been under way for that long.
    pub(super) fn has_waited(&self, time: Duration, now: Time) -> bool {
        self.sent.is_some_and(|sent| sent + time <= now)
    }

    pub(super) fn hello_sent(&mut self, round: Round, now: Time) {
        self.hello = Some((round, now));
    }

    /// No other member had continued without this node at that time.
    pub(crate) fn prove(&mut self, at: Time) {
        self.proven = self.proven.max(Some(at));
    }

    /// The proof is old because the daemon did not run. The next heartbeat gets its full time; meanwhile the
    /// [ring check](super::ring_check) stops all renewals.
    pub(crate) fn stood_still(&mut self) {
        self.proven = self.proven.filter(|_| self.is_under_way());
    }

    pub(super) fn proven(&self) -> Option<Time> {
        self.proven
    }

    fn is_younger_than(&self, age: Duration, now: Time) -> bool {
        self.proven.is_some_and(|proven| now < proven + age)
    }

    /// Whether this node knows that its ledger is not old.
    pub(crate) fn has_fresh_proof(&self, now: Time) -> bool {
        self.is_younger_than(FRESH_PROOF, now)
    }
}

/// Does nothing.
fn heartbeat() -> GroupMessage {
    GroupMessage::Announce { names: BTreeSet::new(), note: None }
}

/// Whether this message is a heartbeat, which changes nothing that an operator sees.
#[must_use]
pub fn is_heartbeat(message: &GroupMessage) -> bool {
    *message == heartbeat()
}

impl Membership {
    pub(crate) fn is_heartbeat_due(&self, cx: &NodeContext<'_>, holds: usize, now: Time) -> bool {
        let is_due = match self.heartbeat.stage {
            Stage::In => {
                let interval =
                    if self.lease.suffices() { RARE_HEARTBEAT_INTERVAL } else { HEARTBEAT_INTERVAL };
                self.needs_proof(cx, holds) && !self.heartbeat.is_younger_than(interval, now)
            }
            Stage::Out(_) => false,
            Stage::Returning(_) => {
                self.group.member().is_some() && !self.heartbeat.is_younger_than(SHORT_TICK / 2, now)
            }
        };
        is_due && !self.heartbeat.is_under_way()
    }

    /// This node has something that it means to keep, and others could take it.
    fn needs_proof(&self, cx: &NodeContext<'_>, holds: usize) -> bool {
        holds > 0 && self.is_quorate_throughout() && cx.state.nodes.len() > 1
    }

    pub(crate) fn send_heartbeat(&mut self, out: &mut Outbox, now: Time) {
        if !self.heartbeat.is_under_way() && self.group.member().is_some() {
            self.heartbeat.sent = Some(now);
            out.multicast(heartbeat());
        }
    }

    pub(crate) fn take_proof(&mut self, out: &mut Outbox, from: Member, message: &GroupMessage, now: Time) {
        if !self.is_from_me(from) {
            return;
        }
        if let GroupMessage::Hello(hello) = message
            && let Some((_, sent)) = self.heartbeat.hello.take_if(|(round, _)| *round == hello.round)
        {
            self.heartbeat.prove(sent);
        }
        let Some(sent) = self.heartbeat.sent.take_if(|_| is_heartbeat(message)) else { return };
        if self.heartbeat.hello.is_none() {
            self.heartbeat.prove(sent);
        }
        // Corosync has not been stopped yet, or cannot be.
        self.heartbeat.come_back();
        self.continue_ring_check(out, now);
    }

    /// When this node stops waiting for its heartbeat.
    pub(crate) fn heartbeat_deadline(
        &self,
        cx: &NodeContext<'_>,
        holds: usize,
    ) -> Option<(Time, &'static str)> {
        let sent = self.heartbeat.sent?;
        let timing = cx.state.timing();
        let at = match self.heartbeat.stage {
            Stage::Out(_) => return None,
            // It may keep the others from agreeing, and has to go before their holders run out of proof.
            Stage::Returning(_) => sent + timing.return_timeout(),
            Stage::In if self.needs_proof(cx, holds) && !self.lease.suffices() => {
                let end = self.heartbeat.proven.unwrap_or(sent) + timing.proof_lifetime();
                end.max(sent + HEARTBEAT_INTERVAL)
            }
            Stage::In => return None,
        };
        Some((at, "heartbeat"))
    }

    /// Without proof in time, this node acts as if it had lost quorum, and leaves the ring so that the others can agree.
    /// Returns whether it has to step out now.
    pub(super) fn check_heartbeat(&mut self, cx: &NodeContext<'_>, holds: usize, now: Time) -> bool {
        if self.is_operational() {
            self.heartbeat.stage = Stage::In;
        }
        if self.heartbeat_deadline(cx, holds).is_none_or(|(at, _)| at > now) {
            return false;
        }
        let absence = match self.heartbeat.stage {
            Stage::In => FIRST_ABSENCE,
            Stage::Out(last) | Stage::Returning(last) => (last * 2).min(MAX_ABSENCE),
        };
        self.heartbeat.stage = Stage::Out(absence);
        self.stepping_out.stay_out_until(now + absence);
        true
    }
}
