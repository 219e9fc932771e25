//! sfha's table in nftables. With `mesh.isolated`, it keeps the mesh and this node's other networks apart. It also leads
//! peers that are no nodes to the VIPs in the mesh.
//!
//! Linux accepts a packet for any of its addresses on any interface. The table outlives the daemon, as the mesh does. It is
//! made again if another program removes it: `nftables.service` begins with `flush ruleset`.

use std::collections::BTreeSet;
use std::io;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use ipnet::IpNet;
use nix::sys::socket::{
    AddressFamily, MsgFlags, NetlinkAddr, SockFlag, SockProtocol, SockType, bind, recv, socket,
};
use sfha_core::ClusterState;
use sfha_core::state::mesh_vips::{is_mesh_vip, leads_peers_to_vips};
use tokio::io::unix::AsyncFd;
use tracing::{info, warn};

use crate::actuators::child;
use crate::control::daemon::{Daemon, Mode};
use crate::storage::files;
use crate::storage::paths::{INTERFACE, Paths};

/// Name of the chain in the table `inet sfha`.
pub const CHAIN: &str = "isolate_mesh";

/// Containers on this node reach the mesh like its own programs. The bridges of Docker and Podman begin like this.
const CONTAINER_BRIDGES: [&str; 4] = ["docker", "br-", "podman", "cni-"];

/// How both begin the name of a container's port in a bridge.
const CONTAINER_PORT: &str = "veth";

/// Least time between two checks of the table. Other programs may change their rules all the time.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Time between two attempts to make the table.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// Follows the settings, the state and the mode of the daemon.
pub async fn keep(daemon: Arc<Daemon>, paths: Paths) {
    let (mut modes, mut settings) = (daemon.watch_mode(), daemon.local.watch());
    let (mut changes, mut links, mut made, mut has_failed) = (None, None, None, false);
    loop {
        let is_wanted =
            settings.borrow_and_update().as_ref().is_some_and(|it| it.local.isolated == Some(true));
        links = is_wanted.then(|| links.or_else(|| Changes::of_links().ok())).flatten();
        modes.mark_unchanged();
        let mut states = None;
        let chains = match daemon.mode() {
            Mode::Running(runtime) => {
                let state = states.insert(runtime.core.watch_state()).borrow_and_update().clone();
                let network = state.mesh.as_ref().map(|mesh| mesh.network.trunc());
                Some(network.filter(|_| is_wanted).map(isolation).unwrap_or_default() + &gateway(&state))
            }
            Mode::Unconfigured => Some(String::new()),
            Mode::Starting | Mode::SettingUp | Mode::Broken(_) | Mode::MeshDown | Mode::Leaving => None,
        };
        if let Some(chains) = chains.filter(|chains| made.as_ref() != Some(chains)) {
            changes = changes.filter(|_| !chains.is_empty());
            if changes.is_none() && !chains.is_empty() {
                changes = Changes::of_rules().ok();
            }
            let outcome = set(&paths, &chains).await;
            made = Some(chains);
            if let (Err(error), false) = (&outcome, has_failed) {
                warn!(%error, "cannot set the rules of the mesh with nft");
            }
            has_failed = outcome.is_err();
        }
        tokio::select! {
            Ok(()) = modes.changed() => {}
            Ok(()) = settings.changed() => {}
            Some(()) = async { states.as_mut()?.changed().await.ok() } => {}
            () = Changes::next(changes.as_ref()) => made = None,
            () = Changes::next(links.as_ref()) => {}
            () = tokio::time::sleep(RETRY_INTERVAL), if has_failed => made = None,
        }
    }
}

async fn set(paths: &Paths, chains: &str) -> io::Result<()> {
    const REMOVE: &str = "add table inet sfha; delete table inet sfha";
    let file = paths.isolation();
    if chains.is_empty() {
        if file.exists() {
            files::remove(&file).map_err(io::Error::other)?;
            nft(&[REMOVE]).await?;
            info!("rules of the mesh removed");
        }
        return Ok(());
    }
    let rules = format!("{REMOVE}\ntable inet sfha {{\n{chains}}}\n");
    let is_new = files::write_if_changed(&file, rules.as_bytes(), 0o644).map_err(io::Error::other)?;
    let first = chains.split_whitespace().nth(1).unwrap_or(CHAIN);
    if is_new || nft(&["list", "chain", "inet", "sfha", first]).await.is_err() {
        nft(&["-f", &file.to_string_lossy()]).await?;
        info!("rules of the mesh set");
    }
    Ok(())
}

/// The filter comes before NAT, so that an operator's own translation of an address still works.
fn isolation(network: IpNet) -> String {
    let (family, other) = if network.addr().is_ipv4() { ("ip", "ipv6") } else { ("ip6", "ipv4") };
    let outside = other_networks().into_iter().map(|name| format!("\t\tiifname \"{name}\" counter drop\n"));
    let inside = CONTAINER_BRIDGES.iter().map(|start| format!("\t\tiifname \"{start}*\" accept\n"));
    let bridges: String = outside.chain(inside).collect();
    format!(
        "\tchain {CHAIN} {{\n\
         \t\ttype filter hook prerouting priority raw; policy accept;\n\
         \t\tiifname \"{INTERFACE}\" {family} daddr {network} accept\n\
         \t\tiifname \"{INTERFACE}\" counter drop\n\
         \t\tmeta nfproto {other} accept\n\
         \t\t{family} daddr != {network} accept\n\
         \t\tiifname \"lo\" accept\n{bridges}\t\tcounter drop\n\t}}\n"
    )
}

/// The interfaces that are named like a bridge of containers, but lead to other machines: `br-lan`, or a VLAN on it.
fn other_networks() -> BTreeSet<String> {
    let has_only_containers = |interface: &String| {
        names_in(&format!("/sys/class/net/{interface}/brif"))
            .is_ok_and(|ports| ports.iter().all(|port| port.starts_with(CONTAINER_PORT)))
    };
    let mut interfaces = names_in("/sys/class/net").unwrap_or_default();
    interfaces.retain(|name| {
        CONTAINER_BRIDGES.iter().any(|start| name.starts_with(start)) && !has_only_containers(name)
    });
    interfaces
}

fn names_in(folder: &str) -> io::Result<BTreeSet<String>> {
    Ok(std::fs::read_dir(folder)?
        .flatten()
        .filter_map(|entry| entry.file_name().into_string().ok())
        .collect())
}

/// A holder accepts a peer's address only from that peer's own tunnel, so what this node forwards gets its address.
fn gateway(state: &ClusterState) -> String {
    let Some(mesh) = state.mesh.as_ref().filter(|_| leads_peers_to_vips(state)) else { return String::new() };
    let (family, forwarding) = match mesh.network {
        IpNet::V4(_) => ("ip", "/proc/sys/net/ipv4/ip_forward"),
        IpNet::V6(_) => ("ip6", "/proc/sys/net/ipv6/conf/all/forwarding"),
    };
    let peers: Vec<String> = state.peers.values().map(|peer| peer.address.to_string()).collect();
    let vips = state.vips.values().filter(|vip| is_mesh_vip(state, vip));
    let vips: Vec<String> = vips.map(|vip| vip.address.addr().to_string()).collect();
    let from_peer = format!("iifname \"{INTERFACE}\" {family} saddr {{ {} }}", peers.join(", "));
    // Forwarding is on for the VIPs only, unless the node is a router anyway.
    let is_router = std::fs::read_to_string(forwarding).is_ok_and(|value| value.trim() == "1");
    let limit =
        if is_router { String::new() } else { format!("{from_peer} oifname != \"{INTERFACE}\" drop") };
    format!(
        "\tchain peers_to_vips {{\n\
         \t\ttype nat hook postrouting priority srcnat; policy accept;\n\
         \t\t{from_peer} {family} daddr {{ {} }} masquerade\n\
         \t\t{limit}\n\t}}\n",
        vips.join(", ")
    )
}

async fn nft(arguments: &[&str]) -> io::Result<()> {
    let output = child::command("nft", None).args(arguments).stdin(Stdio::null()).output().await?;
    let errors = String::from_utf8_lossy(&output.stderr);
    if output.status.success() { Ok(()) } else { Err(io::Error::other(errors.trim())) }
}

/// The kernel's reports of changes in nftables, or of interfaces.
struct Changes(AsyncFd<OwnedFd>);

impl Changes {
    fn of_rules() -> io::Result<Self> {
        Self::open(SockProtocol::NetlinkNetFilter, 1 << (libc::NFNLGRP_NFTABLES - 1))
    }

    fn of_links() -> io::Result<Self> {
        Self::open(SockProtocol::NetlinkRoute, 1 << (libc::RTNLGRP_LINK - 1))
    }

    fn open(protocol: SockProtocol, groups: u32) -> io::Result<Self> {
        let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
        let reports = socket(AddressFamily::Netlink, SockType::Raw, flags, protocol)?;
        bind(reports.as_raw_fd(), &NetlinkAddr::new(0, groups))?;
        // SAFETY: the descriptor is owned, and stays open as long as it is registered.
        Ok(Self(unsafe { AsyncFd::register_with_interest(reports, tokio::io::Interest::READABLE) }?))
    }

    /// Waits for a change, and discards the reports.
    async fn next(changes: Option<&Self>) {
        let Some(Self(reports)) = changes else { return std::future::pending().await };
        let ready = reports.readable().await;
        tokio::time::sleep(CHECK_INTERVAL).await;
        if let Ok(mut ready) = ready {
            ready.clear_ready();
        }
        // An overflow is reported as an error, once.
        let read = || recv(reports.as_raw_fd(), &mut [0], MsgFlags::empty());
        while matches!(read(), Ok(_) | Err(nix::Error::ENOBUFS)) {}
    }
}
