//! Keeps the mesh interface `wg-sfha` in line with the replicated state, and observes it.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use sfha_carriers::resolver::lookup_endpoint;
use sfha_core::probing::path::Health;
use sfha_core::probing::path::lan::OwnLan;
use sfha_core::state::mesh::{host, relayed, relays_of, wanted_peers};
use sfha_core::state::mesh_vips::{Holders, is_mesh_vip, leads_peers_to_vips};
use sfha_core::state::rotation::{self, HandshakeWatch, keys_of};
use sfha_core::{ClusterState, NodeId, Time};
use sfha_proto::mesh::{MeshStatus, PeerState, PeerStatus};
use sfha_proto::status::ClusterStatus;
use sfha_proto::{ErrorCode, Failure};
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::{debug, info, warn};

use self::endpoints::Endpoints;
use self::forwarding::Forwarding;
use self::paths::{PathHandle, PathTask};
use self::removed_peers::RemovedPeers;
use crate::actuators::notices::Notices;
use crate::clock::{self, unix_now};
use crate::error::{describe, internal};
use crate::io::netlink::Netlink;
use crate::io::systemd::{Systemd, WG_DEVICE};
use crate::io::wireguard::{self, Device, DeviceStatus, Peer, PrivateKey, PublicKey, WireguardError};
use crate::storage::mesh_file::MeshFile;
use crate::storage::paths::{INTERFACE, Paths};
use crate::storage::wg_conf;

pub mod endpoints;
mod forwarding;
pub mod keys;
pub mod own_endpoint;
mod own_lan;
mod paths;
mod removed_peers;
pub mod underlay;
mod view;

/// Interval between observations of the device.
const OBSERVE_INTERVAL: Duration = Duration::from_secs(1);

/// Interval while a joining node is about to switch from the invite's key to its own.
const JOIN_OBSERVE_INTERVAL: Duration = Duration::from_millis(50);

/// Interval while a node is about to switch to a new key: it is unreachable until this node notices the new key.
const KEY_SWITCH_OBSERVE_INTERVAL: Duration = Duration::from_millis(5);

/// Of TCP in the mesh. BBR sends at the rate that it measures. Cubic, Debian's default, fills the queue of a line, in which
/// Corosync's token then waits behind the copy of a database.
const CONGESTION_CONTROL: &str = "bbr";

/// Brings the interface up with this node's key and address.
///
/// # Errors
/// `no-wireguard`, `foreign-interface`, `port-busy`, `internal`.
pub async fn bring_up(
    file: &MeshFile,
    key: &PrivateKey,
    netlink: &Netlink,
    systemd: &Systemd,
) -> Result<Device, Failure> {
    let mtu = u16::try_from(file.mtu).unwrap_or(u16::MAX);
    let device = Device::ensure(INTERFACE, mtu, async |_, _| systemd.start(WG_DEVICE).await)
        .await
        .map_err(|error| failure(&error))?;
    underlay::check_backend(&device, file.mtu)?;
    device.set_private_key(key, file.port).await.map_err(|error| failure(&error))?;
    netlink.ensure_address(INTERFACE, file.address).await.map_err(|error| internal("address", &error))?;
    netlink.link_up(INTERFACE, Some(file.mtu)).await.map_err(|error| internal("link", &error))?;
    if let Err(error) = netlink.set_congestion_control(INTERFACE, file.address, CONGESTION_CONTROL).await {
        warn!(
            error = describe(&error),
            "cannot use tcp_bbr in the mesh: a large transfer may fill a slow line"
        );
    }
    Ok(device)
}

/// Removes the interface, whichever backend it uses.
pub async fn take_down(netlink: &Netlink, systemd: &Systemd) {
    if systemd.active_state(WG_DEVICE).await.is_ok_and(|state| state == "active" || state == "activating") {
        if let Err(error) = systemd.stop(WG_DEVICE).await {
            warn!(error = describe(&error), "cannot stop the userspace device");
        }
    } else if let Err(error) = netlink.link_delete(INTERFACE).await {
        debug!(%error, "no mesh interface to delete");
    }
}

/// Converts a WireGuard error to a failure code.
pub fn failure(error: &WireguardError) -> Failure {
    match error {
        WireguardError::PortBusy(port) => Failure::new(ErrorCode::PortBusy).with("port", *port),
        WireguardError::ForeignInterface { interface, .. } => {
            Failure::new(ErrorCode::ForeignInterface).with("interface", interface.clone())
        }
        WireguardError::Unsupported { .. } | WireguardError::NotListening { .. } => {
            Failure::new(ErrorCode::NoWireguard).with("cause", describe(error))
        }
        _ => internal("wireguard", error),
    }
}

/// Converts `HOST:PORT` to an address. Host names are resolved, for up to two seconds.
pub async fn lookup(endpoint: &str) -> Option<SocketAddr> {
    let found = tokio::time::timeout(Duration::from_secs(2), lookup_endpoint(endpoint)).await;
    match found {
        Ok(Ok(addresses)) => addresses.first().copied(),
        Ok(Err(error)) => {
            warn!(endpoint, %error, "cannot resolve endpoint");
            None
        }
        Err(_) => {
            warn!(endpoint, "cannot resolve endpoint: timeout");
            None
        }
    }
}

/// Access to the mesh for other tasks.
#[derive(Clone)]
pub struct MeshHandle {
    device: Arc<Device>,
    key: watch::Receiver<PrivateKey>,
    view: watch::Receiver<Arc<MeshStatus>>,
    lan: watch::Receiver<OwnLan>,
}

impl MeshHandle {
    /// The last observed status.
    #[must_use]
    pub fn view(&self) -> Arc<MeshStatus> {
        self.view.borrow().clone()
    }

    /// This node's private key.
    #[must_use]
    pub fn key(&self) -> PrivateKey {
        self.key.borrow().clone()
    }

    /// The endpoint at which this node's neighbours reach it.
    #[must_use]
    pub fn lan_endpoint(&self) -> Option<SocketAddr> {
        self.lan.borrow().endpoint
    }

    /// Waits for the first observation, for which the task has given the peers time to answer a probe.
    pub async fn seen(&self, deadline: Instant) {
        let mut view = self.view.clone();
        // Fails if the device is not available.
        let _ = tokio::time::timeout_at(deadline, view.wait_for(|view| view.up)).await;
    }

    /// Waits until the interface has this MTU, or the largest that it supports.
    pub async fn wait_for_mtu(&self, mtu: u32) {
        let mtu = underlay::supported(&self.device, mtu);
        // Fails if the mesh is taken down.
        let _ = self.view.clone().wait_for(|view| view.mtu == mtu).await;
    }

    /// A receiver for status changes.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<Arc<MeshStatus>> {
        self.view.clone()
    }

    /// Points the peer with this key at `endpoint`, unless the peer already answers at its present endpoint.
    ///
    /// # Errors
    /// `internal`.
    pub async fn call(&self, public_key: &str, endpoint: SocketAddr) -> Result<(), Failure> {
        let answers = |it: &PeerStatus| it.public_key == public_key && it.state == PeerState::Connected;
        let key = public_key.parse().ok().filter(|_| !self.view().peers.iter().any(answers));
        let Some(key) = key else { return Ok(()) };
        self.device.set_endpoint(key, endpoint).await.map_err(|error| failure(&error))
    }

    /// The current source address of a peer's packets.
    pub async fn endpoint_of(&self, public_key: &str) -> Option<SocketAddr> {
        let status = self.device.status().await.ok()?;
        status.peers.into_iter().find(|peer| peer.public_key.to_string() == public_key)?.endpoint
    }
}

/// The inputs that determine the mesh configuration.
pub struct Followed {
    /// The replicated state.
    pub state: watch::Receiver<Arc<ClusterState>>,
    /// The holder of each VIP; `None` until the group has agreed on them.
    pub holders: watch::Receiver<Option<Holders>>,
    /// The endpoints of the peers.
    pub endpoints: Endpoints,
    /// Receives notices about rings without this node.
    pub notices: Arc<Notices>,
    /// Has the versions of the other nodes.
    pub status: watch::Receiver<Arc<ClusterStatus>>,
}

/// This node's own mesh configuration.
pub struct LocalConfig {
    /// This node.
    pub me: NodeId,
    /// Paths of its files.
    pub paths: Paths,
    /// `mesh.yml`.
    pub file: MeshFile,
    /// Its private key.
    pub key: PrivateKey,
}

/// The task that maintains the mesh interface.
pub struct MeshTask {
    device: Arc<Device>,
    file: MeshFile,
    key: PrivateKey,
    published_key: watch::Sender<PrivateKey>,
    me: NodeId,
    paths: Paths,
    started: Instant,
    /// The device just after the last change of its key, which has ended all sessions.
    at_key_change: Option<DeviceStatus>,
    handshakes: HandshakeWatch,
    /// The last logged reason why the key cannot be changed.
    key_failure: Option<Failure>,
    /// Writes `wg-sfha.conf`.
    conf: watch::Sender<String>,
    netlink: Netlink,
    systemd: Systemd,
    follow: Followed,
    view: watch::Sender<Arc<MeshStatus>>,
    lan: watch::Receiver<OwnLan>,
    applied: Option<Vec<Peer>>,
    /// `None` until the device has been read for the first time.
    prober: Option<PathHandle>,
    forwarding: Forwarding,
    removed_peers: RemovedPeers,
}

impl MeshTask {
    /// Starts the task. It ends with the event loop.
    #[must_use]
    pub fn start(
        own: LocalConfig,
        device: Device,
        netlink: Netlink,
        systemd: Systemd,
        follow: Followed,
    ) -> MeshHandle {
        let device = Arc::new(device);
        let LocalConfig { me, paths, file, key } = own;
        let (view, watcher) = watch::channel(Arc::new(view::empty(&file, &key, &device)));
        let (published_key, key_watcher) = watch::channel(key.clone());
        let lan = own_lan::follow(netlink.clone(), file.port);
        let handle =
            MeshHandle { device: Arc::clone(&device), key: key_watcher, view: watcher, lan: lan.clone() };
        let conf = wg_conf::writer(paths.wg_conf());
        let task = Self {
            device,
            file,
            key,
            published_key,
            me,
            paths,
            started: Instant::now(),
            at_key_change: None,
            handshakes: HandshakeWatch::default(),
            key_failure: None,
            conf,
            netlink,
            systemd,
            follow,
            view,
            lan,
            applied: None,
            prober: None,
            forwarding: Forwarding::default(),
            removed_peers: RemovedPeers::default(),
        };
        tokio::spawn(task.run());
        handle
    }

    async fn run(mut self) {
        loop {
            let state = self.follow.state.borrow_and_update().clone();
            let holders = self.follow.holders.borrow_and_update().clone();
            self.change_key(&state).await;
            match self.device.status().await {
                Ok(status) if status.public_key == Some(self.key.public()) => {
                    self.keep_link(&state).await;
                    let holders = holders.unwrap_or_else(|| holders_on_device(&state, &status));
                    self.apply(&state, &holders, &status).await
                }
                Ok(_) => self.restore("the private key is missing").await,
                Err(error) => self.restore(&describe(&error)).await,
            }
            let interval = if self.handshakes.expects(self.now()) {
                Some(KEY_SWITCH_OBSERVE_INTERVAL)
            } else {
                awaits_joiner(&state, self.applied.as_deref().unwrap_or_default())
                    .then_some(JOIN_OBSERVE_INTERVAL)
            };
            let pause = async {
                match interval {
                    Some(interval) => tokio::time::sleep(interval).await,
                    None => clock::pause(OBSERVE_INTERVAL).await,
                }
            };
            tokio::select! {
                changed = self.follow.state.changed() => if changed.is_err() { return },
                changed = self.follow.holders.changed() => if changed.is_err() { return },
                () = routes_changed(self.prober.as_mut()) => {}
                () = pause => {}
            }
        }
    }

    async fn apply(&mut self, state: &ClusterState, holders: &Holders, status: &DeviceStatus) {
        let (now, unix) = (self.now(), unix_now());
        let handshakes = keys::handshakes(status);
        let current = rotation::current(state, &handshakes);
        self.handshakes.update(state, self.me, &current, now);
        let prober = self.prober.get_or_insert_with(|| {
            let adopted = relays_of(state, self.me, |address| owner(status, address));
            PathTask::start(
                self.me,
                self.file.address.addr(),
                Arc::clone(&self.device),
                &self.follow,
                &adopted,
                status.clone(),
                self.lan.clone(),
            )
        });
        prober.observe(status.clone(), self.file.mtu);
        let routes = prober.routes();
        self.forwarding.set(routes.relaying || leads_peers_to_vips(state), self.file.address.addr());
        let wanted = wanted_peers(state, self.me, &current, holders, unix);
        let mut wanted = relayed(wanted, state, &routes.relays);
        let unix = u64::try_from(unix).unwrap_or_default();
        rotation::call(&mut wanted, &self.handshakes.overdue(state, self.me, &handshakes, unix, now));
        self.removed_peers.add(state, self.me, Instant::now(), &mut wanted);
        let mut peers = self.follow.endpoints.peers(state, &wanted);
        // Once a peer has an endpoint, only the path task changes it, so that a working endpoint is kept.
        let with_endpoint = status.peers.iter().filter(|peer| peer.endpoint.is_some());
        let with_endpoint: BTreeSet<_> = with_endpoint.map(|peer| peer.public_key).collect();
        let has_endpoint = |key: &str| key.parse().is_ok_and(|key: PublicKey| with_endpoint.contains(&key));
        // The path task resolves the endpoints of nodes only, so those of other peers are resolved here.
        let others = state.peers.values().map(|peer| (&peer.public_key, &peer.endpoint));
        let invited = state.invites.values().map(|invite| (&invite.public_key, &invite.endpoint));
        for (_, endpoint) in others.chain(invited).filter(|(key, _)| !has_endpoint(key)) {
            endpoint.iter().for_each(|endpoint| self.follow.endpoints.look_up(endpoint));
        }
        for peer in peers.iter_mut().filter(|peer| with_endpoint.contains(&peer.public_key)) {
            peer.endpoint = None;
        }
        if self.applied.as_ref() != Some(&peers) {
            match self.device.sync_peers(&peers).await {
                Ok(changes) => {
                    if changes.is_some() {
                        info!(peers = peers.len(), ?changes, "mesh peers updated");
                    }
                    self.conf.send_replace(wg_conf::render(&self.file, state, self.me, &wanted));
                    self.applied = Some(peers);
                }
                Err(error) => warn!(error = describe(&error), "cannot update the mesh peers"),
            }
        }
        for key in self.handshakes.unanswered(now).iter().filter_map(|key| key.parse().ok()) {
            info!(%key, "no handshake with a new key yet, retrying");
            if let Err(error) = self.device.reset_peer(key, None).await {
                warn!(error = describe(&error), "cannot restart the session with a new key");
            }
        }
        let paths = self.prober.as_ref().map(PathHandle::views).unwrap_or_default();
        let probing = || paths.is_empty() || paths.values().any(|path| path.view.health == Health::Unknown);
        if !self.view.borrow().up && !state.nodes.keys().all(|id| *id == self.me) && probing() {
            // The first published status must contain probe results. The first result wakes up this task.
            return;
        }
        let mut view = view::empty(&self.file, &self.key, &self.device);
        view::fill(&mut view, state, self.me, status, &paths, self.at_key_change.as_ref());
        let reported_paths = self.prober.as_ref().map(PathHandle::reported_paths).unwrap_or_default();
        view.pairs = view::pairs(state, &reported_paths);
        self.view.send_if_modified(|old| {
            let changed = **old != view;
            *old = Arc::new(view);
            changed
        });
    }

    fn now(&self) -> Time {
        Time::from_micros(u64::try_from(self.started.elapsed().as_micros()).unwrap_or(u64::MAX))
    }

    /// Switches to the key that was committed for this node, if it has not done so yet.
    async fn change_key(&mut self, state: &ClusterState) {
        let (device, me) = (&self.device, self.me);
        match keys::switch(&self.paths, &self.file, device, &self.key, state, me).await {
            Ok(None) => self.key_failure = None,
            Ok(Some(key)) => {
                self.key_failure = None;
                self.published_key.send_replace(key.clone());
                self.key = key;
                self.at_key_change = device.status().await.ok();
            }
            Err(failure) => {
                if self.key_failure.as_ref() != Some(&failure) {
                    warn!(%failure, "cannot switch to the new key");
                    self.key_failure = Some(failure);
                }
            }
        }
    }

    /// Applies a new MTU. While a node does not answer, also checks that the interface is up and has its address.
    async fn keep_link(&mut self, state: &ClusterState) {
        let mtu = state.mesh_mtu.map_or(self.file.mtu, |mtu| underlay::supported(&self.device, mtu));
        if mtu != self.file.mtu {
            match self.netlink.link_up(INTERFACE, Some(mtu)).await {
                Ok(()) => {
                    info!(mtu, "mtu of the mesh changed");
                    (self.file.mtu, self.applied) = (mtu, None);
                }
                Err(error) => warn!(mtu, error = describe(&error), "cannot change the mtu of the mesh"),
            }
        }
        if self.view.borrow().peers.iter().all(|peer| !peer.member || peer.state == PeerState::Connected) {
            return;
        }
        let is_down = matches!(self.netlink.link_info(INTERFACE).await, Ok(Some(link)) if !link.up);
        let lacks_address = self.netlink.local_addresses().await.is_ok_and(|all| {
            !all.iter().any(|there| there.interface == INTERFACE && there.address == self.file.address)
        });
        if is_down || lacks_address {
            self.restore(if is_down { "it is down" } else { "its address is missing" }).await;
        }
    }

    /// Restores the interface after it was restarted or changed by another program.
    async fn restore(&mut self, reason: &str) {
        if self.follow.state.has_changed().is_err() {
            // The event loop has ended, and the interface was removed on purpose.
            return;
        }
        warn!(reason, "mesh interface was changed or removed, restoring it");
        self.applied = None;
        match bring_up(&self.file, &self.key, &self.netlink, &self.systemd).await {
            Ok(device) => {
                self.device.adopt_backend(&device);
                info!("mesh interface restored");
            }
            Err(failure) => warn!(%failure, "cannot restore the mesh interface, retrying"),
        }
    }
}

/// The holders according to the device's allowed IPs. Used until the group has agreed on the holders, so that neither
/// a restart of the daemon nor a membership change moves a VIP.
fn holders_on_device(state: &ClusterState, status: &DeviceStatus) -> Holders {
    let peer_of = |ip| status.peers.iter().find(|peer| peer.allowed_ips.contains(&host(ip)));
    let id_of = |peer: &wireguard::PeerStatus| {
        let key = peer.public_key.to_string();
        state.nodes.iter().find(|(_, node)| keys_of(node).any(|own| own == key)).map(|(id, _)| *id)
    };
    let vips = state.vips.iter().filter(|(_, vip)| is_mesh_vip(state, vip));
    vips.filter_map(|(name, vip)| Some((name.clone(), id_of(peer_of(vip.address.addr())?)?))).collect()
}

async fn routes_changed(prober: Option<&mut PathHandle>) {
    match prober {
        Some(prober) => prober.changed().await,
        None => std::future::pending().await,
    }
}

/// The peer whose allowed IPs contain the address.
fn owner(status: &DeviceStatus, address: IpAddr) -> Option<String> {
    let net = sfha_core::state::mesh::host(address);
    status.peers.iter().find(|peer| peer.allowed_ips.contains(&net)).map(|peer| peer.public_key.to_string())
}

/// Whether a node was admitted through this one and has not switched to its own key yet.
fn awaits_joiner(state: &ClusterState, peers: &[Peer]) -> bool {
    let mut used = state.invites.values().filter(|invite| invite.redeemed.is_some() && !invite.closed);
    used.any(|invite| peers.iter().any(|peer| peer.public_key.to_string() == invite.public_key))
}
