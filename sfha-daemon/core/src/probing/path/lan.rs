//! Makes neighbours, which are nodes behind the same router, reach each other over their LAN.
//!
//! Neighbours can also use a forwarded port or a public IPv6 address, but such a path fails when the router loses its
//! line. A node that is reached in this way *invites* the sender to its endpoint on the LAN. A path to any other
//! address of the node that needs no line is left alone: the operator may have chosen a dedicated link.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use ipnet::IpNet;

use super::{Action, Paths, Route, SETTLE};
use crate::ids::NodeId;
use crate::state::own_endpoint::is_private;
use crate::time::Time;

/// How many times the pause between two trials of the LAN doubles, starting from a second. Two homes behind one CGNAT
/// look like neighbours, so their trials never end.
const DOUBLINGS: u32 = 6;

/// After this many trials of the LAN, the status shows a warning.
const MANY_TRIALS: u32 = 5;

/// One in this many attempts to find a silent neighbour may go through the router, because both nodes may have new
/// private addresses. The number is odd, because even attempts always take the first endpoint.
const ATTEMPTS_PER_DETOUR: u32 = 11;

/// This node's addresses that do not depend on a line.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OwnLan {
    /// The endpoint at which neighbours reach this node.
    pub endpoint: Option<SocketAddr>,
    pub addresses: BTreeSet<IpAddr>,
}

/// What this node knows about the LAN of another one.
#[derive(Debug, Default)]
pub(super) struct Lan {
    endpoint: Option<SocketAddr>,
    is_shared: bool,
    /// The other node's last probe contained an invitation to `endpoint`.
    invites: bool,
    trials: u32,
    next_trial: Time,
}

/// Whether two public addresses belong to one router.
fn have_one_router(one: SocketAddr, other: SocketAddr) -> bool {
    match (one.ip(), other.ip()) {
        (IpAddr::V6(one), IpAddr::V6(other)) => one.segments()[..4] == other.segments()[..4],
        (one, other) => one == other,
    }
}

/// Whether a joining node should call a member at `lan`, the endpoint that the member has named for its neighbours.
/// Only a handshake proves that they are neighbours, because two homes often use the same private addresses.
///
/// `networks` are the joining node's addresses. `own` and `theirs` are the endpoints of both nodes in the state.
#[must_use]
pub fn may_be_neighbour(
    lan: SocketAddr,
    networks: &[IpNet],
    own: Option<SocketAddr>,
    theirs: Option<SocketAddr>,
) -> bool {
    let is_on_link = |at: SocketAddr| networks.iter().any(|network| network.contains(&at.ip()));
    let is_own = networks.iter().any(|network| network.addr() == lan.ip());
    let has_lasting_path = theirs.is_some_and(|at| is_private(at.ip()) && is_on_link(at));
    let is_near =
        is_on_link(lan) || own.zip(theirs).is_some_and(|(own, theirs)| have_one_router(own, theirs));
    is_private(lan.ip()) && is_near && !is_own && !has_lasting_path
}

impl Lan {
    /// Notes the invitation in a probe that came from the other node itself, or the lack of one.
    pub fn heard(&mut self, invitation: Option<SocketAddr>) {
        self.endpoint = invitation.or(self.endpoint);
        self.invites = invitation.is_some();
        if !self.invites {
            self.trials = 0;
        }
    }

    /// The other node's endpoint on the LAN, if that node is a neighbour.
    pub fn shared(&self) -> Option<SocketAddr> {
        self.endpoint.filter(|_| self.is_shared)
    }

    /// Whether the other node has named a private address, and is not reached there. `seen` is where it is reached.
    pub fn is_hidden_behind(&self, seen: Option<SocketAddr>) -> bool {
        self.endpoint.is_some_and(|own| is_private(own.ip()) && seen.is_none_or(|it| it.ip() != own.ip()))
    }

    pub fn is_blocked(&self) -> bool {
        self.is_shared && self.trials >= MANY_TRIALS
    }
}

impl Paths {
    pub fn set_lan(&mut self, lan: OwnLan) {
        self.lan = lan;
    }

    /// The endpoints at which the other nodes see `node`.
    pub(super) fn seen_at(&self, node: NodeId, now: Time) -> impl Iterator<Item = SocketAddr> {
        self.peers.values().filter_map(move |other| other.recent_report(now)?.get(&node)?.endpoint)
    }

    fn own_endpoints(&self, now: Time) -> impl Iterator<Item = SocketAddr> {
        self.seen_at(self.me, now).chain(self.endpoints.iter().copied())
    }

    /// The endpoint on the LAN that this node offers in a probe to `node`. It is only offered if `node` has no direct
    /// path, or reaches this node at an address that needs the line.
    pub(super) fn invitation(&self, node: NodeId, now: Time) -> Option<SocketAddr> {
        let heard_at = self.peers.get(&node)?.heard_at(self.me, now);
        let is_public = heard_at.is_some_and(|at| !self.lan.addresses.contains(&at.ip()));
        self.lan.endpoint.filter(|_| is_public || !self.is_direct(node))
    }

    /// The LAN endpoints of those neighbours of `receiver` that `receiver` does not reach.
    pub(super) fn introductions(&self, receiver: NodeId, now: Time) -> BTreeMap<NodeId, SocketAddr> {
        let introduce = |node: &NodeId| {
            let (to, peer) = (self.peers.get(&receiver)?, self.peers.get(node)?);
            let is_reached = to.recent_report(now).and_then(|it| it.get(node)?.rtt_us).is_some();
            let is_near = have_one_router(to.observed.endpoint?, peer.observed.endpoint?);
            Some((*node, peer.lan.endpoint.filter(|_| is_near && !is_reached)?))
        };
        self.peers.keys().filter(|node| **node != receiver).filter_map(introduce).collect()
    }

    /// Calls newly introduced neighbours on the LAN at once:
    /// a router without NAT loopback drops what is sent to their public address.
    pub(super) fn meet(&mut self, neighbours: &BTreeMap<NodeId, SocketAddr>, now: Time) {
        for (node, endpoint) in neighbours {
            let Some(peer) = self.peers.get_mut(node).filter(|it| !it.is_connected(now)) else { continue };
            peer.lan.is_shared = true;
            if peer.lan.endpoint.replace(*endpoint) != Some(*endpoint) && peer.observed.handshake.is_none() {
                self.actions.push_back(Action::Reset(*node, Some(*endpoint)));
            }
        }
    }

    /// Whether `node` is a neighbour; `None` if there is no evidence at present, as while the line is down.
    fn is_neighbour(&self, node: NodeId, now: Time) -> Option<bool> {
        let peer = self.peers.get(&node)?;
        let mut theirs = self
            .seen_at(node, now)
            .chain(peer.observed.endpoint)
            .chain(peer.member.endpoints.iter().copied());
        // This node's own LAN addresses prove nothing, because two homes often use the same private addresses.
        let is_near = |at: SocketAddr| {
            !self.lan.addresses.contains(&at.ip())
                && self.own_endpoints(now).any(|own| have_one_router(own, at))
        };
        if theirs.any(is_near) { Some(true) } else { self.seen_at(node, now).next().map(|_| false) }
    }

    /// Removes the endpoints that lead to a silent neighbour through the router. The neighbour is probably off or
    /// unplugged. If it returned during an attempt through the router, its path would depend on the line.
    pub(super) fn drop_detours(&self, node: NodeId, endpoints: &mut Vec<SocketAddr>, now: Time) {
        let Some(peer) = self.peers.get(&node) else { return };
        let public = || self.own_endpoints(now).filter(|own| !self.lan.addresses.contains(&own.ip()));
        let is_detour = |at: &SocketAddr| public().any(|own| have_one_router(own, *at));
        let mut known = endpoints.iter().chain(&peer.observed.endpoint);
        let has_lan = !peer.lan.is_blocked() && known.any(|at| is_private(at.ip()) && !is_detour(at));
        let is_heard_by_others = peer.unanswering(now) >= SETTLE;
        let is_detour_due = peer.attempts % ATTEMPTS_PER_DETOUR == ATTEMPTS_PER_DETOUR - 1;
        if has_lan && !is_heard_by_others && !is_detour_due {
            endpoints.retain(|at| !is_detour(at));
        }
    }

    /// Tries to move the working path to a neighbour onto the LAN, if a trial is due.
    pub(super) fn prefer_lan(&mut self, node: NodeId, now: Time) {
        let Some(endpoint) = self.peers.get(&node).and_then(|it| it.lan.endpoint) else { return };
        let is_neighbour = self.is_neighbour(node, now);
        let Some(peer) = self.peers.get_mut(&node) else { return };
        let works = peer.route == Route::Direct && peer.is_connected(now);
        let lan = &mut peer.lan;
        lan.is_shared = is_neighbour.unwrap_or(lan.is_shared) && !self.lan.addresses.contains(&endpoint.ip());
        let is_due = lan.is_shared && lan.invites && is_private(endpoint.ip()) && now >= lan.next_trial;
        if let Some(fallback) = peer.observed.endpoint.filter(|it| works && is_due && *it != endpoint) {
            lan.next_trial = now + Duration::from_secs(1 << lan.trials.min(DOUBLINGS));
            lan.trials = lan.trials.saturating_add(1);
            self.actions.push_back(Action::Prefer { node, endpoint, fallback });
        }
    }
}
