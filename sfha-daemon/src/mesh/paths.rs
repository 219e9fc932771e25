//! Probes through the tunnel. This is the IO for [`sfha_core::probing::path`], which makes the decisions.
//!
//! ```text
//!  MeshTask ──device status─────────▶ PathTask ◀── probes, answers ──▶ the other daemons, UDP 7777
//!      ▲                                  │
//!      └── routes (latest only), views ───┘── endpoints to try, sessions to restart ──▶ Device
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use sfha_core::probing::path::lan::OwnLan;
use sfha_core::probing::path::proof::Ends;
use sfha_core::probing::path::wire::{Datagram, Malformed};
use sfha_core::probing::path::{Action, Health, Member, Observation, Paths, ReportedPath, Route, View};
use sfha_core::probing::size::{self, Sizes};
use sfha_core::state::rotation::keys_of;
use sfha_core::{ClusterState, NodeId, Time};
use sfha_proto::mesh::EndpointProblem;
use sfha_proto::status::ClusterStatus;
use socket2::{Domain, Protocol, Socket, Type};
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::{debug, info, warn};

use super::Followed;
use super::endpoints::Endpoints;
use crate::actuators::notices::Notices;
use crate::actuators::port::Port;
use crate::clock::{self, unix_now};
use crate::error::describe;
use crate::io::echo;
use crate::io::wireguard::{Device, DeviceStatus, PublicKey, WireguardError};
use crate::storage::paths::{INTERFACE, MESH_API_PORT};

/// Delay before trying to open the socket again.
const REBIND_DELAY: Duration = Duration::from_secs(1);

/// How long a trial of a peer's LAN endpoint waits for an answer. If the LAN is blocked, packets are lost for this
/// long, or until the peer's next packet arrives.
const TRIAL_TIMEOUT: Duration = Duration::from_millis(50);

/// How long a node keeps forwarding enabled after it was last used as a relay.
const RELAY_GRACE: Duration = Duration::from_secs(60);

/// The results that the mesh task applies and shows immediately.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Routes {
    /// Whether each node answers.
    pub health: BTreeMap<NodeId, Health>,
    /// Nodes without a direct path, and their relays.
    pub relays: BTreeMap<NodeId, NodeId>,
    /// Whether this node relays packets of others.
    pub relaying: bool,
}

/// The path to a node.
#[derive(Debug, Clone)]
pub struct PathSeen {
    pub view: View,
    pub problem: Option<EndpointProblem>,
    /// The largest packet that is known to arrive.
    pub largest: Option<u32>,
}

pub type Views = BTreeMap<NodeId, PathSeen>;

/// Access to the task.
pub struct PathHandle {
    observed: watch::Sender<Arc<DeviceStatus>>,
    mtu: watch::Sender<Option<u32>>,
    routes: watch::Receiver<Routes>,
    views: watch::Receiver<Views>,
    reported_paths: watch::Receiver<Vec<ReportedPath>>,
}

impl PathHandle {
    /// Passes on a new device status, and the MTU of the interface.
    pub fn observe(&self, status: DeviceStatus, mtu: u32) {
        self.mtu.send_replace(Some(mtu));
        self.observed.send_replace(Arc::new(status));
    }

    /// The current routes.
    pub fn routes(&mut self) -> Routes {
        self.routes.borrow_and_update().clone()
    }

    /// Waits until the routes change.
    pub async fn changed(&mut self) {
        if self.routes.changed().await.is_err() {
            std::future::pending::<()>().await;
        }
    }

    /// The current views.
    pub fn views(&self) -> Views {
        self.views.borrow().clone()
    }

    /// The paths that other nodes have reported.
    pub fn reported_paths(&self) -> Vec<ReportedPath> {
        self.reported_paths.borrow().clone()
    }
}

/// The path task. It ends when its handle or the sender of the state is dropped.
pub struct PathTask {
    me: NodeId,
    core: Paths,
    sizes: Sizes,
    mtu: watch::Receiver<Option<u32>>,
    lan: watch::Receiver<OwnLan>,
    status: watch::Receiver<Arc<ClusterStatus>>,
    started: Instant,
    device: Arc<Device>,
    address: IpAddr,
    socket: Option<Port>,
    /// Index of the interface that the socket is bound to.
    index: Option<u32>,
    /// Time of the last attempt to bind the socket.
    bound: Option<Instant>,
    bind_failed: bool,
    endpoints: Endpoints,
    notices: Arc<Notices>,
    /// Nodes of which a probe without a proof was logged.
    unproven: BTreeSet<NodeId>,
    state: watch::Receiver<Arc<ClusterState>>,
    observed: watch::Receiver<Arc<DeviceStatus>>,
    routes: watch::Sender<Routes>,
    views: watch::Sender<Views>,
    reported_paths: watch::Sender<Vec<ReportedPath>>,
    relayed_at: Option<Instant>,
}

impl PathTask {
    /// Starts the task with the relays that an earlier daemon has configured on the device.
    pub fn start(
        me: NodeId,
        address: IpAddr,
        device: Arc<Device>,
        follow: &Followed,
        adopted: &BTreeMap<NodeId, NodeId>,
        status: DeviceStatus,
        lan: watch::Receiver<OwnLan>,
    ) -> PathHandle {
        let (observed_tx, observed) = watch::channel(Arc::new(status));
        let (routes, routes_rx) = watch::channel(Routes { relays: adopted.clone(), ..Routes::default() });
        let (views, views_rx) = watch::channel(Views::new());
        let (reported_paths, reported_rx) = watch::channel(Vec::new());
        let (mtu_tx, mtu) = watch::channel(None);
        let mut task = Self {
            me,
            core: Paths::new(me, unix_now()),
            sizes: Sizes::default(),
            mtu,
            lan,
            status: follow.status.clone(),
            started: clock::last_long_tick(),
            device,
            address,
            socket: None,
            index: None,
            bound: None,
            bind_failed: false,
            endpoints: follow.endpoints.clone(),
            notices: Arc::clone(&follow.notices),
            unproven: BTreeSet::new(),
            state: follow.state.clone(),
            observed,
            routes,
            views,
            reported_paths,
            relayed_at: None,
        };
        task.set_members();
        for (node, relay) in adopted {
            info!(node, relay, "adopting the relayed path");
            task.core.adopt(*node, *relay, task.now());
        }
        task.observed.mark_changed();
        tokio::spawn(task.run());
        PathHandle {
            observed: observed_tx,
            mtu: mtu_tx,
            routes: routes_rx,
            views: views_rx,
            reported_paths: reported_rx,
        }
    }

    fn now(&self) -> Time {
        Time::from_micros(u64::try_from(self.started.elapsed().as_micros()).unwrap_or(u64::MAX))
    }

    async fn run(mut self) {
        loop {
            self.ensure_socket();
            let mut received_datagram = false;
            let due = self.core.poll_timeout().map(|at| self.started + Duration::from_micros(at.as_micros()));
            tokio::select! {
                result = receive(self.socket.as_mut()) => match result {
                    Some((bytes, from)) => {
                        received_datagram = true;
                        self.received(&bytes, from);
                    }
                    None => self.drop_socket("it cannot be read"),
                },
                changed = self.state.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    self.set_members();
                }
                changed = self.observed.changed() => {
                    if changed.is_err() {
                        return;
                    }
                    self.observe();
                    self.probe_sizes();
                }
                () = self.endpoints.changed() => self.set_members(),
                () = sleep_until(due) => self.core.handle_timeout(self.now()),
            }
            self.act();
            self.publish(received_datagram);
        }
    }

    /// Binds a socket to the interface, so that only packets from the tunnel are received. After the interface was
    /// created again, the old socket receives nothing, so a new one is bound.
    fn ensure_socket(&mut self) {
        if self.socket.is_some() || self.bound.is_some_and(|at| at.elapsed() < REBIND_DELAY) {
            return;
        }
        self.bound = Some(Instant::now());
        self.index = interface_index();
        match bind(self.address).and_then(|socket| self.notices.open_port(socket)) {
            Ok(socket) => {
                self.socket = Some(socket);
                self.bind_failed = false;
            }
            Err(error) if !std::mem::replace(&mut self.bind_failed, true) => {
                warn!(%error, address = %self.address, port = MESH_API_PORT, "cannot bind the probe socket, retrying");
            }
            Err(_) => {}
        }
    }

    fn drop_socket(&mut self, reason: &str) {
        debug!(%reason, "closing the probe socket");
        self.socket = None;
    }

    fn received(&mut self, bytes: &[u8], from: SocketAddr) {
        // Also for a node that is about to join.
        if let (Some(answer), Some(socket)) = (size::Datagram::answer(bytes), &self.socket) {
            // An answer that cannot be sent counts as lost.
            let _ = socket.send(&answer, from);
            return;
        }
        let state = self.state.borrow().clone();
        let Some((id, node)) = state.nodes.iter().find(|(_, node)| node.address == from.ip()) else {
            debug!(%from, "ignoring a probe from an unknown address");
            return;
        };
        if let Some(size::Datagram::Answer(size)) = size::Datagram::parse(bytes) {
            return self.sizes.answered(*id, size, self.now());
        }
        let (ends, secrets) = (Ends { from: *id, to: self.me }, self.notices.secret());
        let opened = secrets.open(|secret| ends.open(bytes, secret).ok());
        match opened.map_or_else(|| ends.open(bytes, secrets.own().reveal()), Ok) {
            Ok(datagram) => self.core.receive(*id, &datagram, self.now()),
            Err(_) if self.notices.receive(bytes) => {}
            Err(Malformed::Unproven) if self.unproven.insert(*id) => {
                warn!(node = node.name, "ignoring probes from this node that sfhad did not send");
            }
            // From another version of sfha, or another program. Counts as no answer.
            Err(error) => debug!(%from, %error, "ignoring an invalid probe"),
        }
    }

    fn set_members(&mut self) {
        let state = self.state.borrow_and_update().clone();
        let members = state.nodes.iter().filter(|(_, node)| node.public_key.is_some()).map(|(id, node)| {
            let endpoints = self.endpoints.of(Some(*id), node.endpoint.as_deref());
            (*id, Member { address: node.address, endpoints })
        });
        self.core.set_members(members.collect(), self.now());
    }

    fn observe(&mut self) {
        if self.socket.is_some() && interface_index().is_some_and(|index| self.index != Some(index)) {
            self.drop_socket("the interface was created again");
        }
        let status = self.observed.borrow_and_update().clone();
        let state = self.state.borrow().clone();
        let (now, wall) = (self.now(), SystemTime::now());
        let peers: BTreeMap<String, _> =
            status.peers.iter().map(|peer| (peer.public_key.to_string(), peer)).collect();
        let observe = |(id, node): (&NodeId, &sfha_core::state::Node)| {
            // During a key rotation, the key with the latest handshake.
            let known = || keys_of(node).filter_map(|key| peers.get(key));
            let peer = known().rev().max_by_key(|peer| peer.latest_handshake)?;
            let age = peer.latest_handshake.map(|at| wall.duration_since(at).unwrap_or_default());
            let handshake =
                age.map(|age| Time::from_micros(micros(now.since(Time::default()).saturating_sub(age))));
            Some((
                *id,
                Observation {
                    endpoint: peer.endpoint,
                    handshake,
                    rx_bytes: known().map(|peer| peer.rx_bytes).sum(),
                },
            ))
        };
        let observed: BTreeMap<NodeId, Observation> = state.nodes.iter().filter_map(observe).collect();
        self.core.set_lan(self.lan.borrow().clone());
        self.core.observe(&observed, now);
        self.core.read_clock(unix_now(), now);
    }

    fn act(&mut self) {
        while let Some(action) = self.core.poll_action() {
            match action {
                Action::Send(node, datagram) => self.send(node, &datagram),
                Action::Try(node, endpoint) => {
                    debug!(node, %endpoint, "trying another endpoint");
                    self.with_device(node, async move |device, key| device.set_endpoint(key, endpoint).await);
                }
                Action::Prefer { node, endpoint, fallback } => self.prefer(node, endpoint, fallback),
                Action::Reset(node, endpoint) => {
                    debug!(node, ?endpoint, "trying the direct path");
                    self.with_device(node, async move |device, key| device.reset_peer(key, endpoint).await);
                }
            }
        }
    }

    fn prefer(&self, node: NodeId, endpoint: SocketAddr, fallback: SocketAddr) {
        let Some(address) = self.state.borrow().nodes.get(&node).map(|node| node.address) else { return };
        debug!(node, %endpoint, "trying the LAN");
        self.with_device(node, async move |device, key| {
            device.set_endpoint(key, endpoint).await?;
            match tokio::time::timeout(TRIAL_TIMEOUT, echo::answers((address, MESH_API_PORT).into())).await {
                Ok(true) => Ok(()),
                _ => device.set_endpoint(key, fallback).await,
            }
        });
    }

    fn probe_sizes(&mut self) {
        let Some(mtu) = *self.mtu.borrow() else { return };
        let (status, health) = (self.status.borrow().clone(), self.routes.borrow().health.clone());
        let answering = status
            .nodes
            .iter()
            .filter(|node| node.program.is_some() && health.get(&node.id) == Some(&Health::Connected));
        for (node, size) in self.sizes.due(&answering.map(|node| node.id).collect(), mtu, self.now()) {
            self.send_bytes(node, &size::Datagram::Probe(size).encode(size::headers(self.address)));
        }
    }

    fn send(&self, node: NodeId, datagram: &Datagram) {
        self.send_bytes(
            node,
            &Ends { from: self.me, to: node }.seal(datagram, self.notices.secret().own().reveal()),
        );
    }

    fn send_bytes(&self, node: NodeId, bytes: &[u8]) {
        let Some(address) = self.state.borrow().nodes.get(&node).map(|node| node.address) else { return };
        let Some(socket) = &self.socket else { return };
        let to = SocketAddr::new(address, MESH_API_PORT);
        match socket.send(bytes, to) {
            Ok(_) => {}
            Err(error) => debug!(node, %error, "cannot send a probe"),
        }
    }

    fn with_device<F>(&self, node: NodeId, work: impl FnOnce(Arc<Device>, PublicKey) -> F + Send + 'static)
    where
        F: Future<Output = Result<(), WireguardError>> + Send + 'static,
    {
        let state = self.state.borrow();
        // During a key rotation, the mesh task manages the node's peers.
        let stable = state.nodes.get(&node).filter(|node| node.rotation.is_none());
        let Some(key) = stable.and_then(|node| node.public_key.as_ref()?.parse().ok()) else { return };
        let device = Arc::clone(&self.device);
        tokio::spawn(async move {
            if let Err(error) = work(device, key).await {
                debug!(node, error = describe(&error), "cannot change the endpoint");
            }
        });
    }

    /// Publishes the routes and views. After a `received` datagram, only if the routes have changed; the rest is
    /// published with the next probe.
    fn publish(&mut self, received: bool) {
        let now = self.now();
        if self.core.is_relay(now) {
            self.relayed_at = Some(Instant::now());
        }
        let relaying = self.relayed_at.is_some_and(|at| at.elapsed() < RELAY_GRACE);
        let views = self.core.views(now);
        let health = views.iter().map(|(id, view)| (*id, view.health)).collect();
        let routes = Routes { health, relays: self.core.relays(), relaying };
        if received && *self.routes.borrow() == routes {
            return;
        }
        let state = self.state.borrow().clone();
        let mut shown = Views::new();
        for (id, view) in views {
            let configured = state.nodes.get(&id).and_then(|node| node.endpoint.as_deref());
            let lost = view.direct_dead;
            if let Some(name) = configured
                && (lost || self.endpoints.of(None, Some(name)).is_empty())
            {
                self.endpoints.look_up(name);
            }
            let relayed = matches!(view.route, Route::Via(_));
            let known = !self.endpoints.of(Some(id), configured).is_empty();
            let problem = match configured {
                Some(name) if lost && self.endpoints.is_unresolved(name) => Some(EndpointProblem::Unresolved),
                _ if lost && (known || relayed) => Some(EndpointProblem::Unreachable),
                _ if lost => Some(EndpointProblem::Unknown),
                _ => None,
            };
            shown.insert(id, PathSeen { view, problem, largest: self.sizes.largest(id) });
        }
        self.views.send_replace(shown);
        self.reported_paths.send_replace(self.core.reported(now));
        // Last, because tasks woken up by this also read the views.
        self.routes.send_if_modified(|old| {
            for node in old.relays.keys().chain(routes.relays.keys()).collect::<BTreeSet<_>>() {
                let (before, after) = (old.relays.get(node), routes.relays.get(node));
                let name =
                    |relay: Option<&NodeId>| relay.map_or("direct".to_owned(), |id| state.node_name(*id));
                if before != after {
                    info!(
                        node = state.node_name(*node),
                        from = name(before),
                        to = name(after),
                        "path changed"
                    );
                }
            }
            std::mem::replace(old, routes.clone()) != routes
        });
        // With `routes: [default]`, a holder sends from its VIP.
        let mut good = self.core.good_endpoints(now);
        good.retain(|_, endpoint| state.vips.values().all(|vip| vip.address.addr() != endpoint.ip()));
        self.endpoints.remember(good, &state.nodes.keys().copied().collect());
    }
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

fn interface_index() -> Option<u32> {
    nix::net::if_::if_nametoindex(INTERFACE).ok()
}

fn bind(address: IpAddr) -> io::Result<Socket> {
    let socket =
        Socket::new(Domain::for_address(SocketAddr::new(address, 0)), Type::DGRAM, Some(Protocol::UDP))?;
    socket.bind_device(Some(INTERFACE.as_bytes()))?;
    socket.bind(&SocketAddr::new(address, MESH_API_PORT).into())?;
    Ok(socket)
}

async fn receive(socket: Option<&mut Port>) -> Option<(Vec<u8>, SocketAddr)> {
    match socket {
        Some(socket) => socket.receive().await,
        None => std::future::pending().await,
    }
}

async fn sleep_until(due: Option<Instant>) {
    match due {
        Some(at) => tokio::time::sleep_until(at).await,
        None => tokio::time::sleep(REBIND_DELAY).await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn probes_are_received_from_the_tunnel_only() {
        let socket = bind([127, 7, 7, 9].into());
        match interface_index() {
            Some(_) => {
                assert_eq!(socket.unwrap().device().unwrap().unwrap(), INTERFACE.as_bytes());
            }
            // Without the tunnel there is no socket.
            None => assert_eq!(socket.unwrap_err().raw_os_error(), Some(libc::ENODEV)),
        }
    }
}
