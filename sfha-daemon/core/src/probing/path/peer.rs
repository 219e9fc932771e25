//! State of the path to one other node.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use super::lan::Lan;
use super::probing::Probing;
use super::wire::{Claim, Entry};
use super::{CLAIM_TIMEOUT, CONNECTED_TIMEOUT, Health, Member, Observation, Route, SILENCE, View};
use crate::ids::NodeId;
use crate::time::Time;

/// Consecutive handshakes, each in a new session, after which a direct path is used again.
const MIN_HANDSHAKES: u32 = 2;

/// The same for a path that repeatedly failed shortly after its return.
const MAX_HANDSHAKES: u32 = 16;

/// If a direct path fails within this time after its return, the next return needs more handshakes.
const RETURN_PROBATION: Duration = Duration::from_secs(30);

/// A direct path that works for this long needs [`MIN_HANDSHAKES`] again for its next return.
const RETURN_PROVEN: Duration = Duration::from_secs(300);

/// How long the claim of a third node is passed on.
const FORWARD_TIMEOUT: Duration = Duration::from_millis(1500);

/// A node counts as present if a claim of it was received within this time.
const PRESENCE_TIMEOUT: Duration = Duration::from_secs(2);

/// Some devices report handshake times in whole seconds: times that differ by less are the same handshake.
const SAME_HANDSHAKE: Duration = Duration::from_millis(1500);

#[derive(Debug)]
pub(super) struct Peer {
    pub member: Member,
    pub probing: Probing,
    pub observed: Observation,
    pub route: Route,
    /// When the route was chosen, or the node became known.
    pub switched: Time,
    /// Whether the direct path works, as far as this node can tell.
    pub direct: bool,
    /// Last time anything was received over the current path: an answer or, on a direct path, any packet.
    heard: Option<Time>,
    /// This node's claim about the path.
    pub claim: Claim,
    /// The other end's claim about it, and when it was received.
    theirs: Option<(Claim, Time)>,
    /// Start of the current period in which claims of the node have been received.
    pub heard_of_since: Time,
    /// Time of the node's latest datagram by its own clock; `None` until it has answered.
    pub latest_stamp: Option<u64>,
    /// The node's last report.
    pub report: Option<(Time, BTreeMap<NodeId, Entry>)>,
    pub lan: Lan,
    /// Since when either end has claimed that the direct path is dead, while a relay reached both.
    pub bad_since: Option<Time>,
    /// Relays that did not forward, and until when they are excluded.
    pub avoided: BTreeMap<NodeId, Time>,
    /// Attempts at the direct path since it was lost.
    pub attempts: u32,
    pub next_attempt: Time,
    /// A handshake has completed since the last attempt.
    pub shaken: bool,
    /// Consecutive successful attempts.
    pub streak: u32,
    /// Number of them after which the direct path is used again.
    needed: u32,
    /// The direct path was restored after a relay had been used.
    returned: bool,
}

impl Peer {
    pub fn new(member: Member, version: u64, now: Time) -> Self {
        Self {
            member,
            probing: Probing::new(now),
            observed: Observation::default(),
            route: Route::Direct,
            switched: now,
            direct: true,
            heard: None,
            claim: Claim { via: None, direct: true, version },
            theirs: None,
            heard_of_since: now,
            latest_stamp: None,
            report: None,
            lan: Lan::default(),
            bad_since: None,
            avoided: BTreeMap::new(),
            attempts: 0,
            next_attempt: now,
            shaken: false,
            streak: 0,
            needed: MIN_HANDSHAKES,
            returned: false,
        }
    }

    pub fn observe(&mut self, seen: Observation, now: Time) {
        let new_handshake = match (self.observed.handshake, seen.handshake) {
            (_, None) => false,
            (None, Some(_)) => true,
            (Some(before), Some(after)) => after - before >= SAME_HANDSHAKE,
        };
        self.shaken |= new_handshake;
        if self.route == Route::Direct && seen.rx_bytes > self.observed.rx_bytes {
            self.heard = Some(now);
        }
        self.observed = seen;
    }

    pub fn answered(&mut self, number: u32, now: Time) {
        if self.probing.answer(number, now) {
            self.heard = Some(now);
            if self.route == Route::Direct {
                self.direct = true;
            }
        }
    }

    /// Records the stamp of a probe if it is newer than the node's latest one. Returns whether it was.
    pub fn accept_stamp(&mut self, stamp: u64) -> bool {
        let new = self.latest_stamp.is_some_and(|latest| latest < stamp);
        if new {
            self.latest_stamp = Some(stamp);
        }
        new
    }

    /// Stores the other end's claim unless a newer one is known. After a restart with an earlier wall clock a node's
    /// versions are lower, so an expired claim is always replaced.
    pub fn heard_claim(&mut self, claim: Claim, now: Time) {
        let newer = self.theirs(now).is_none_or(|known| known.version <= claim.version);
        if newer {
            if !self.is_present(now) {
                self.heard_of_since = now;
                self.probing.hurry(now);
            }
            self.theirs = Some((claim, now));
        }
    }

    /// The other end's claim, if it is recent.
    pub fn theirs(&self, now: Time) -> Option<Claim> {
        self.theirs.filter(|(_, at)| now - *at < CLAIM_TIMEOUT).map(|(claim, _)| claim)
    }

    /// Whether its daemon is running: claims of it arrive, directly or through other nodes.
    pub fn is_present(&self, now: Time) -> bool {
        self.theirs.is_some_and(|(_, at)| now - at < PRESENCE_TIMEOUT)
    }

    /// How long the node has been present without answering.
    pub fn unanswering(&self, now: Time) -> Duration {
        if self.is_present(now) { self.silent(now).min(now - self.heard_of_since) } else { Duration::ZERO }
    }

    /// The node's recent claim about another node, to be passed on.
    pub fn news_about(&self, node: NodeId, now: Time) -> Option<Claim> {
        let (at, entries) = self.report.as_ref()?;
        entries.get(&node).map(|entry| entry.claim).filter(|_| now - *at < FORWARD_TIMEOUT)
    }

    pub fn recent_report(&self, now: Time) -> Option<&BTreeMap<NodeId, Entry>> {
        self.report.as_ref().filter(|(at, _)| now - *at < CONNECTED_TIMEOUT).map(|(_, entries)| entries)
    }

    /// How long nothing has been received over the current path.
    pub fn silent(&self, now: Time) -> Duration {
        now - self.heard.map_or(self.switched, |heard| heard.max(self.switched))
    }

    /// Updates whether the direct path works.
    pub fn judge(&mut self, now: Time) {
        match self.route {
            Route::Direct => {
                if self.direct && self.silent(now) >= SILENCE && self.probing.unanswered >= 3 {
                    self.direct = false;
                    self.attempts = 0;
                    self.next_attempt = now;
                    if self.returned && now - self.switched < RETURN_PROBATION {
                        self.needed = (self.needed * 2).min(MAX_HANDSHAKES);
                    }
                } else if self.direct && now - self.switched >= RETURN_PROVEN {
                    self.needed = MIN_HANDSHAKES;
                }
            }
            Route::Via(_) => self.direct = self.streak >= self.needed,
        }
        let bad = !self.direct || self.theirs(now).is_some_and(|theirs| !theirs.direct);
        self.bad_since = if bad { self.bad_since.or(Some(now)) } else { None };
    }

    pub fn switch(&mut self, route: Route, now: Time) {
        self.returned = matches!(self.route, Route::Via(_));
        self.route = route;
        self.switched = now;
        self.heard = None;
        self.bad_since = None;
        self.streak = 0;
        self.attempts = 0;
        self.shaken = false;
        self.probing.start_over(now);
        // A direct path counts as working until it is silent; traffic through a relay does not test it.
        self.direct = route == Route::Direct;
        self.next_attempt = now + super::choice::DIRECT_CHECK_INTERVAL;
    }

    pub fn is_connected(&self, now: Time) -> bool {
        self.probing.answered.is_some_and(|at| now - at < CONNECTED_TIMEOUT && at >= self.switched)
    }

    pub fn rtt(&self, now: Time) -> Option<Duration> {
        self.probing.rtt().filter(|_| self.is_connected(now))
    }

    /// The endpoint to which the other node sends its packets for node `me`.
    pub fn heard_at(&self, me: NodeId, now: Time) -> Option<SocketAddr> {
        self.recent_report(now)?.get(&me)?.endpoint
    }

    /// The path as seen from node `me`.
    pub fn view(&self, me: NodeId, now: Time) -> View {
        let health = if self.probing.answered.is_some_and(|at| now - at < CONNECTED_TIMEOUT) {
            Health::Connected
        } else if self.observed.handshake.is_some() && self.probing.is_open(now) {
            Health::Unknown
        } else if self.probing.answered.is_some() || self.observed.handshake.is_some() {
            Health::Stale
        } else {
            Health::Never
        };
        View {
            health,
            route: self.route,
            rtt: self.rtt(now),
            loss_permille: self.probing.loss_permille(),
            direct_dead: !self.direct,
            needs_line: self.route == Route::Direct && self.lan.is_blocked(),
            is_behind_nat: self.lan.is_hidden_behind(self.observed.endpoint),
            heard_at: self.heard_at(me, now),
        }
    }
}
