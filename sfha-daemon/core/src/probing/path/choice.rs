//! Chooses between the direct path and relays, and searches for a working endpoint of the direct path.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use super::peer::Peer;
use super::{Action, Paths, RELAY_PENALTY, RELAY_TIMEOUT, Route, SETTLE};
use crate::ids::NodeId;
use crate::time::Time;

/// Interval between two attempts at the direct path while a relay is used. Longer than WireGuard waits before it
/// repeats a handshake (5 s, § 6.1 of its paper), so that every endpoint gets at least one.
pub(super) const DIRECT_CHECK_INTERVAL: Duration = Duration::from_secs(6);

/// The same after [`MANY_ATTEMPTS`] failures.
const SLOW_DIRECT_CHECK_INTERVAL: Duration = Duration::from_secs(30);

const MANY_ATTEMPTS: u32 = 12;

/// Interval between two endpoints while there is no path. If both ends still have their session, no handshake is
/// needed.
const ENDPOINT_INTERVAL: Duration = Duration::from_secs(2);

/// The same without a session, since WireGuard starts a handshake only every 5 s, or after [`MANY_ATTEMPTS`] failures.
const ENDPOINT_INTERVAL_WITHOUT_SESSION: Duration = Duration::from_secs(6);

/// Maximum age of a session (`Reject-After-Time` in the WireGuard paper).
const SESSION_LIFETIME: Duration = Duration::from_secs(180);

impl Paths {
    pub(super) fn choose(&mut self, node: NodeId, now: Time) -> Route {
        let Some(peer) = self.peers.get(&node) else { return Route::Direct };
        if self.me < node {
            return self.decide_for(node, now);
        }
        match (peer.theirs(now), peer.route) {
            (Some(theirs), current) => match theirs.via {
                None => Route::Direct,
                Some(relay) if relay != self.me && self.is_direct(relay) => Route::Via(relay),
                Some(_) => current,
            },
            // The claims of the node that decides came through that relay, too.
            (None, Route::Via(relay)) if self.is_relay_lost(relay, node, now) => Route::Direct,
            (None, current) => current,
        }
    }

    /// Chooses the route to a node with a higher id, for both ends.
    fn decide_for(&mut self, node: NodeId, now: Time) -> Route {
        let Some(peer) = self.peers.get(&node) else { return Route::Direct };
        let theirs = peer.theirs(now);
        match peer.route {
            Route::Direct => {
                // A node that has just returned needs a moment to answer: claims from before its return do not count.
                let Some(since) = peer.bad_since.map(|since| since.max(peer.heard_of_since)) else {
                    return Route::Direct;
                };
                // A recent answer proves that the path works both ways, whatever the other end has claimed before.
                let is_dead = now - since >= SETTLE && !peer.is_connected(now);
                // A node that sends no claims would not follow; its daemon may be down.
                let relay = theirs.and_then(|_| self.best_relay(node, now));
                // The wait starts again while no relay is available. On a slow line, the node's answers come long after
                // its claims, and reach a relay first.
                if let (None, Some(peer)) = (relay, self.peers.get_mut(&node)) {
                    peer.bad_since = None;
                }
                relay.filter(|_| is_dead).map_or(Route::Direct, Route::Via)
            }
            Route::Via(relay) => {
                if peer.direct && theirs.is_some_and(|theirs| theirs.direct) {
                    return Route::Direct;
                }
                // If there is no sign of the other daemon it may be down, while its device still uses the relay.
                let unanswered = peer.unanswering(now) >= RELAY_TIMEOUT;
                if !unanswered && !self.is_relay_lost(relay, node, now) {
                    return Route::Via(relay);
                }
                let claims_to_forward = self.detour(relay, node, now).is_some();
                if claims_to_forward && let Some(peer) = self.peers.get_mut(&node) {
                    peer.avoided.insert(relay, now + RELAY_PENALTY);
                }
                self.best_relay(node, now).map_or(Route::Direct, Route::Via)
            }
        }
    }

    pub(super) fn is_direct(&self, node: NodeId) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.route == Route::Direct)
    }

    /// Round-trip time through a relay, in microseconds, by the relay's own report, which the other end receives too.
    /// `None` if the relay does not reach both ends directly.
    fn detour(&self, relay: NodeId, node: NodeId, now: Time) -> Option<u64> {
        let peer = self.peers.get(&relay)?;
        if relay == node || !self.reaches(relay, now) {
            return None;
        }
        let report = peer.recent_report(now)?;
        let leg = |end: NodeId| {
            let entry = report.get(&end)?;
            let direct = entry.claim.via.is_none() && entry.claim.direct;
            entry.rtt_us.filter(|_| direct).map(u64::from)
        };
        Some(leg(node)? + leg(self.me)?)
    }

    fn reaches(&self, relay: NodeId, now: Time) -> bool {
        let direct = |peer: &Peer| peer.route == Route::Direct && peer.direct && peer.is_connected(now);
        self.peers.get(&relay).is_some_and(direct)
    }

    /// Whether the relay is reachable and receives anything from the node, if only from its host.
    fn may_reach(&self, relay: NodeId, node: NodeId, now: Time) -> bool {
        let report = self.peers.get(&relay).and_then(|peer| peer.recent_report(now));
        let entry = report.and_then(|report| report.get(&node));
        self.reaches(relay, now) && entry.is_some_and(|entry| entry.claim.direct)
    }

    fn is_relay_lost(&self, relay: NodeId, node: NodeId, now: Time) -> bool {
        let is_silent = self.peers.get(&node).is_some_and(|peer| peer.silent(now) >= RELAY_TIMEOUT);
        is_silent && !self.may_reach(relay, node, now)
    }

    /// The fastest relay; if equal, the one with the lowest id.
    fn best_relay(&self, node: NodeId, now: Time) -> Option<NodeId> {
        let avoided = |relay: &NodeId| {
            let until = self.peers.get(&node).and_then(|peer| peer.avoided.get(relay));
            until.is_some_and(|until| now < *until)
        };
        let relays = self.peers.keys().copied().filter(|relay| !avoided(relay));
        let detours = relays.filter_map(|relay| Some((self.detour(relay, node, now)?, relay)));
        detours.min().map(|(_, relay)| relay)
    }

    /// Tries endpoints for the direct path to a node that has none.
    pub(super) fn seek(&mut self, node: NodeId, now: Time) {
        let Some(peer) = self.peers.get(&node) else { return };
        let relayed = matches!(peer.route, Route::Via(_));
        if now < peer.next_attempt || (!relayed && peer.direct) {
            return;
        }
        let mut found = self.candidates(node, now);
        if !relayed {
            self.drop_detours(node, &mut found, now);
        }
        let Some(peer) = self.peers.get_mut(&node) else { return };
        if relayed {
            // The result of an attempt is known when the next one is due.
            peer.streak = if peer.shaken { peer.streak + 1 } else { 0 };
            let stay = peer.shaken;
            peer.shaken = false;
            let endpoint = if stay { peer.observed.endpoint } else { pick(&found, peer.attempts) };
            peer.attempts = if stay { 0 } else { peer.attempts.saturating_add(1) };
            peer.next_attempt = now
                + if peer.attempts > MANY_ATTEMPTS {
                    SLOW_DIRECT_CHECK_INTERVAL
                } else {
                    DIRECT_CHECK_INTERVAL
                };
            self.actions.push_back(Action::Reset(node, endpoint));
            return;
        }
        let has_session = peer.observed.handshake.is_some_and(|at| now - at < SESSION_LIFETIME);
        let quick = has_session && peer.attempts < MANY_ATTEMPTS;
        peer.next_attempt = now + if quick { ENDPOINT_INTERVAL } else { ENDPOINT_INTERVAL_WITHOUT_SESSION };
        let others: Vec<SocketAddr> =
            found.into_iter().filter(|endpoint| peer.observed.endpoint != Some(*endpoint)).collect();
        let endpoint = pick(&others, peer.attempts);
        peer.attempts = peer.attempts.saturating_add(1);
        if let Some(endpoint) = endpoint {
            self.actions.push_back(Action::Try(node, endpoint));
        }
    }

    /// Possible endpoints of a node: that on the LAN if it is behind the same router, those that other nodes currently
    /// see, then the known ones.
    fn candidates(&self, node: NodeId, now: Time) -> Vec<SocketAddr> {
        let Some(peer) = self.peers.get(&node) else { return Vec::new() };
        let mesh_addresses = self.mesh_addresses();
        let mut known = BTreeSet::new();
        (peer.lan.shared().into_iter())
            .chain(self.seen_at(node, now))
            .chain(peer.member.endpoints.iter().copied())
            .filter(|endpoint| !mesh_addresses.contains(&endpoint.ip()) && known.insert(*endpoint))
            .collect()
    }
}

/// Every second attempt uses the first candidate, because two NATs open only if both ends send at the same time.
fn pick(candidates: &[SocketAddr], attempt: u32) -> Option<SocketAddr> {
    let attempt = usize::try_from(attempt).unwrap_or(0);
    match candidates {
        [] => None,
        [only] => Some(*only),
        [likeliest, ..] if attempt.is_multiple_of(2) => Some(*likeliest),
        [_, others @ ..] => others.get(attempt / 2 % others.len()).copied(),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::super::Member;
    use super::super::wire::{Claim, Entry};
    use super::*;

    #[test]
    fn the_lan_of_a_node_is_tried_first_but_only_behind_the_same_router() {
        let (now, local) = (Time::default(), "192.168.1.3:51820".parse().unwrap());
        for (outside, is_neighbour) in [("192.0.2.1:1025", true), ("192.0.2.2:1025", false)] {
            let mut paths = Paths::new(2, 0);
            let member = |id: u8| Member { address: [10, 100, 0, id].into(), endpoints: Vec::new() };
            paths.set_members(BTreeMap::from([(1, member(1)), (3, member(3))]), now);
            let claim = Claim { via: None, direct: true, version: 1 };
            let seen = |node, at: &str| Entry {
                node,
                claim,
                rtt_us: None,
                reported: None,
                endpoint: at.parse().ok(),
            };
            paths.heard_report(1, &[seen(2, "192.0.2.1:51820"), seen(3, outside)], now);
            paths.peers.get_mut(&3).unwrap().lan.heard(Some(local));
            paths.prefer_lan(3, now);
            let wanted: Vec<SocketAddr> =
                is_neighbour.then_some(local).into_iter().chain(outside.parse()).collect();
            assert_eq!(paths.candidates(3, now), wanted);
        }
    }
}
