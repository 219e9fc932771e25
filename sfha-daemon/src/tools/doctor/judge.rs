//! Derives observations from facts, without any IO.

use std::net::{IpAddr, SocketAddr};
use std::path::Path;

use sfha_core::probing::latency::between_nodes;
use sfha_core::timing::{Profile, Timing};
use sfha_proto::doctor::{Level, Observation, Symptom};
use sfha_proto::mesh::{MeshStatus, PeerState, PeerStatus};
use sfha_proto::status::{ClusterStatus, Phase};

use super::facts::{Disk, Facts, Mesh, OwnFile, Ports, Taken, Unit};
use super::{cluster, firewall, nat, packets};
use crate::io::systemd::{COROSYNC, GUARD, WG_DEVICE};
use crate::lifecycle::init::DEFAULT_PORT;
use crate::mesh::underlay::{WIREGUARD_OVERHEAD_BYTES, fitting};
use crate::storage::paths::MESH_API_PORT;
use crate::tools::firewall::needs::COROSYNC_PORT;

pub const SFHA: &str = "sfha.service";

/// Other cluster and address managers, which conflict with sfha.
pub const FOREIGN: &[&str] =
    &["keepalived.service", "pacemaker.service", "heartbeat.service", "ucarp.service", "vrrpd.service"];

/// Oldest tested version of Corosync (major, minor).
const MIN_COROSYNC: (u32, u32) = (3, 1);

/// Free space below this is an error: a new state is written before the old one is deleted.
const DISK_ERROR_MIB: u64 = 16;

const DISK_WARNING_MIB: u64 = 256;

/// Packet loss ratio that endangers Corosync.
const MAX_LOSS_RATIO: f64 = 0.05;

/// Clock offsets up to this are ignored: clocks are read in whole seconds.
const MAX_CLOCK_OFFSET_S: i64 = 2;

/// Runs all checks on these facts.
pub fn judge(facts: &Facts) -> Vec<Observation> {
    let mut all = Vec::new();
    if !facts.root {
        all.push(Observation::new(Level::Unknown, Symptom::NotRoot));
    }
    programs(facts, &mut all);
    files(facts, &mut all);
    all.extend(facts.disks.iter().map(free_space));
    units(facts, &mut all);
    super::services::judge(&facts.services, &mut all);
    daemon(facts, &mut all);
    ports(facts, &mut all);
    all.extend(firewall::judge(facts));
    all.extend(packets::judge(&facts.peers.reached));
    all.extend(firewall::judge_isolation(facts));
    all.extend(own_address(facts));
    if let Some(path) = &facts.outdated_hosts {
        all.push(warning(Symptom::NamesOutdated).with("path", path.display().to_string()));
    }
    mtu(facts, &mut all);
    let nat = mesh(facts).and_then(|mesh| nat::judge(mesh, &facts.addresses));
    // What the peers see says more about a router than the configured endpoint.
    if nat.as_ref().is_none_or(|found| found.code == Symptom::NatNone) {
        endpoint(facts, &mut all);
    }
    all.extend(nat);
    paths(facts, &mut all);
    latency(facts, &mut all);
    if let Some(fencing) = &facts.fencing {
        super::fencing::judge(fencing, &mut all);
    }
    carriers(facts, &mut all);
    all.extend(status(facts).into_iter().flat_map(cluster::judge));
    clock(facts, &mut all);
    all
}

fn ok(code: Symptom) -> Observation {
    Observation::new(Level::Ok, code)
}

fn warning(code: Symptom) -> Observation {
    Observation::new(Level::Warning, code)
}

fn error(code: Symptom) -> Observation {
    Observation::new(Level::Error, code)
}

fn programs(facts: &Facts, all: &mut Vec<Observation>) {
    all.push(match &facts.corosync {
        None => error(Symptom::CorosyncMissing).with("program", "corosync"),
        Some(version) if major_minor(version) < MIN_COROSYNC => warning(Symptom::CorosyncOld)
            .with("version", version.as_str())
            .with("wanted", format!("{}.{}", MIN_COROSYNC.0, MIN_COROSYNC.1)),
        Some(version) => ok(Symptom::Corosync).with("version", version.as_str()),
    });
    let kernel = if facts.kernel.address_tags { Symptom::Kernel } else { Symptom::KernelUntagged };
    all.push(ok(kernel).with("version", facts.kernel.release.as_str()));
    let is_metal = status(facts).and_then(|it| it.detection.as_ref()).is_some_and(|it| it.profile == "metal");
    all.push(match (facts.kernel.wireguard, facts.kernel.tun) {
        (true, _) => ok(Symptom::WireguardKernel),
        (false, true) if is_metal && facts.mesh.is_some() => warning(Symptom::WireguardTooSlow),
        (false, true) => ok(Symptom::WireguardUserspace),
        // A cluster on the LAN needs neither.
        (false, false) if facts.configured && facts.mesh.is_none() => return,
        (false, false) => error(Symptom::WireguardNone),
    });
}

fn major_minor(version: &str) -> (u32, u32) {
    let mut numbers = version.split(|c: char| !c.is_ascii_digit()).filter_map(|n| n.parse().ok());
    (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0))
}

fn files(facts: &Facts, all: &mut Vec<Observation>) {
    let faults: Vec<Observation> =
        facts.files.iter().filter_map(|file| fault(file, facts.configured)).collect();
    let existing = facts.files.iter().filter(|file| file.found.is_some()).count();
    if faults.is_empty() && existing > 0 {
        all.push(ok(Symptom::Files).with("count", existing));
    }
    all.extend(faults);
    match &facts.config_errors {
        Some((path, 0)) => all.push(ok(Symptom::Config).with("path", path.display().to_string())),
        Some((path, count)) => all.push(
            error(Symptom::ConfigFaulty).with("path", path.display().to_string()).with("count", *count),
        ),
        None => {}
    }
    if let Some((path, mode)) = &facts.open_config {
        all.push(too_open(warning(Symptom::FileOpen), path, *mode, 0o600));
    }
    for path in &facts.open_programs {
        all.push(warning(Symptom::ProgramOpen).with("path", path.display().to_string()));
    }
    if let Some(path) = &facts.foreign_corosync_conf {
        all.push(warning(Symptom::ForeignCorosyncConf).with("path", path.display().to_string()));
    }
}

fn fault(file: &OwnFile, configured: bool) -> Option<Observation> {
    let path = file.path.display().to_string();
    let open = |mode, wanted| Some(too_open(error(Symptom::FileOpen), &file.path, mode, wanted));
    match file.found {
        None if file.needed && configured => Some(error(Symptom::FileMissing).with("path", path)),
        None => None,
        Some((mode, _)) if file.secret && mode & 0o077 != 0 => open(mode, 0o600),
        Some((mode, _)) if mode & 0o022 != 0 => open(mode, mode & 0o7755),
        Some((_, 0)) => None,
        Some((_, owner)) => Some(error(Symptom::FileOwner).with("path", path).with("user", owner)),
    }
}

fn too_open(found: Observation, path: &Path, mode: u32, wanted: u32) -> Observation {
    found
        .with("path", path.display().to_string())
        .with("mode", format!("{:04o}", mode & 0o7777))
        .with("wanted", format!("{wanted:04o}"))
}

fn free_space(disk: &Disk) -> Observation {
    let path = disk.path.display().to_string();
    if disk.read_only {
        return error(Symptom::DiskReadOnly).with("path", path);
    }
    let found = match disk.free_mib {
        free if free < DISK_ERROR_MIB => error(Symptom::DiskFull),
        free if free < DISK_WARNING_MIB => warning(Symptom::DiskTight),
        _ => ok(Symptom::Disk),
    };
    found.with("path", path).with("mebibytes", disk.free_mib)
}

fn units(facts: &Facts, all: &mut Vec<Observation>) {
    let units = match &facts.units {
        Ok(units) => units,
        Err(cause) => {
            all.push(Observation::new(Level::Unknown, Symptom::NoSystemd).with("cause", cause.as_str()));
            return;
        }
    };
    let mut found: Vec<Observation> = units.iter().flat_map(|unit| unit_problems(unit, facts)).collect();
    if found.is_empty() {
        found.push(ok(Symptom::Units));
    }
    all.extend(found);
    let foreign = units.iter().filter(|unit| FOREIGN.contains(&unit.name.as_str()) && runs(unit));
    all.extend(foreign.map(|unit| warning(Symptom::ForeignManager).with("unit", unit.name.as_str())));
    match &facts.networkd {
        Some(Some(path)) => all.push(ok(Symptom::NetworkdKeeps).with("path", path.display().to_string())),
        Some(None) => all.push(warning(Symptom::NetworkdDrops)),
        None => {}
    }
}

fn runs(unit: &Unit) -> bool {
    matches!(unit.active.as_str(), "active" | "reloading" | "activating")
}

/// Problems of a unit that belongs to sfha.
fn unit_problems(unit: &Unit, facts: &Facts) -> Vec<Observation> {
    let name = unit.name.as_str();
    if ![SFHA, COROSYNC, WG_DEVICE, GUARD].contains(&name) {
        return Vec::new();
    }
    let mut found = Vec::new();
    // With WireGuard in the kernel, the device is not needed.
    if name != WG_DEVICE && unit.at_boot.as_deref().is_some_and(|state| state.starts_with("masked")) {
        found.push(error(Symptom::UnitMasked).with("unit", name));
    } else if unit.active == "failed" {
        found.push(error(Symptom::UnitFailed).with("unit", name));
    } else if facts.configured && [SFHA, COROSYNC].contains(&name) && !runs(unit) {
        found.push(error(Symptom::UnitStopped).with("unit", name));
    } else if name == COROSYNC && status(facts).is_some_and(|it| it.phase == Phase::Disconnected) {
        found.push(error(Symptom::CorosyncSilent));
    }
    let enabled = unit.at_boot.as_deref().map(|state| state.starts_with("enabled"));
    match (name, enabled) {
        (SFHA, Some(false)) if facts.configured => found.push(warning(Symptom::NotAtBoot)),
        (COROSYNC, Some(true)) if facts.mesh.is_some() => found.push(warning(Symptom::CorosyncAtBoot)),
        _ => {}
    }
    found
}

fn daemon(facts: &Facts, all: &mut Vec<Observation>) {
    match &facts.daemon {
        None if facts.configured => {
            all.push(error(Symptom::DaemonSilent).with("socket", facts.socket.display().to_string()));
        }
        Some(daemon) if daemon.version != facts.version => all.push(
            warning(Symptom::DaemonOld)
                .with("version", facts.version.as_str())
                .with("running", daemon.version.as_str()),
        ),
        Some(daemon) => all.push(ok(Symptom::Daemon).with("version", daemon.version.as_str())),
        None => {}
    }
    if !facts.configured {
        all.push(ok(Symptom::Unconfigured));
    }
    let Some(status) = status(facts) else { return };
    if let (Some(votes), Some(needed)) = (status.quorum.votes, status.quorum.needed) {
        let found = if status.quorum.quorate { ok(Symptom::Quorum) } else { error(Symptom::NoQuorum) };
        all.push(found.with("votes", votes).with("needed", needed));
    }
}

/// The status of the cluster, if this node has one.
fn status(facts: &Facts) -> Option<&ClusterStatus> {
    facts.daemon.as_ref()?.status.as_ref().filter(|_| facts.configured)
}

/// The results of the nodes' last calls: `sfha vip test` makes new ones.
fn carriers(facts: &Facts, all: &mut Vec<Observation>) {
    for vip in status(facts).iter().flat_map(|status| &status.vips).filter(|vip| !vip.carrier.is_empty()) {
        let about =
            |found: Observation| found.with("name", vip.name.as_str()).with("driver", vip.via.title());
        for (node, report) in &vip.carrier {
            let Some(failed) = &report.error else { continue };
            let level = if failed.kind.is_temporary() { warning } else { error };
            let found = about(level(Symptom::CarrierFailed)).with("node", node.as_str());
            all.push(found.with("carrier_error", failed.to_text()));
        }
        if vip.carrier.values().all(|report| report.error.is_none() && report.server.is_some()) {
            all.push(about(ok(Symptom::Carrier)));
        }
    }
}

fn ports(facts: &Facts, all: &mut Vec<Observation>) {
    let Some(ports) = &facts.ports else { return };
    let port = |code, level, port: u16, protocol: &str| {
        Observation::new(level, code).with("port", port).with("protocol", protocol)
    };
    let taken = taken_ports(facts, ports);
    for taken in &taken {
        let found = port(Symptom::PortTaken, Level::Error, MESH_API_PORT, taken.protocol);
        all.push(match &taken.program {
            Some(program) => found.with("program", program.as_str()),
            None => found,
        });
    }
    match &facts.mesh {
        Some(mesh) => {
            let udp = ports.udp.iter().any(|socket| socket.port() == mesh.port);
            let tcp = ports.tcp.contains(&SocketAddr::new(mesh.ip, MESH_API_PORT));
            for (number, protocol, there) in [(mesh.port, "UDP", udp), (MESH_API_PORT, "TCP", tcp)] {
                if number == MESH_API_PORT && taken.iter().any(|taken| taken.protocol == protocol) {
                    continue;
                }
                all.push(match there {
                    true => port(Symptom::PortOurs, Level::Ok, number, protocol),
                    false => port(Symptom::PortClosed, Level::Error, number, protocol),
                });
            }
        }
        None if !facts.configured => {
            let taken = [DEFAULT_PORT, COROSYNC_PORT]
                .into_iter()
                .filter(|port| ports.udp.iter().any(|s| s.port() == *port));
            all.extend(taken.map(|number| port(Symptom::PortTaken, Level::Warning, number, "UDP")));
            // The mesh API listens only on the mesh address, so only a wildcard address conflicts.
            if ports.tcp.iter().any(|s| s.port() == MESH_API_PORT && s.ip().is_unspecified()) {
                all.push(port(Symptom::PortTaken, Level::Warning, MESH_API_PORT, "TCP"));
            }
        }
        None => {}
    }
}

/// The programs that keep the daemon of a member from using its port.
fn taken_ports<'a>(facts: &Facts, ports: &'a Ports) -> Vec<&'a Taken> {
    let own: Option<IpAddr> = facts.mesh.as_ref().map(|mesh| mesh.ip).or_else(|| lan_address(facts));
    let is_ours = |ip: IpAddr| facts.configured && (ip.is_unspecified() || Some(ip) == own);
    ports.taken.iter().filter(|taken| is_ours(taken.address.ip())).collect()
}

/// This node's address in a cluster without a mesh.
pub fn lan_address(facts: &Facts) -> Option<IpAddr> {
    let nodes = &status(facts)?.nodes;
    nodes.iter().find(|node| Some(&node.name) == facts.node.as_ref())?.address.parse().ok()
}

/// Without a mesh, a node keeps the address with which it has joined.
fn own_address(facts: &Facts) -> Option<Observation> {
    let address = lan_address(facts).filter(|_| facts.mesh.is_none())?;
    (!facts.addresses.contains(&address))
        .then(|| error(Symptom::AddressGone).with("value", address.to_string()))
}

fn mtu(facts: &Facts, all: &mut Vec<Observation>) {
    // The mesh has one MTU, so advise the same value as the status: that of the narrowest path of any node.
    let nodes = status(facts).into_iter().flat_map(|status| &status.nodes);
    let narrowest = nodes.flat_map(|node| node.narrow_paths.values().copied()).min();
    let advised = |mtu: u32| narrowest.map_or(mtu, |narrowest| narrowest.min(mtu));
    if let Some(mesh) = mesh(facts) {
        let measured = mesh.peers.iter().filter_map(|peer| Some((peer.name.as_str(), peer.path_mtu?)));
        let narrow: Vec<_> = measured.filter(|(_, largest)| *largest < mesh.mtu).collect();
        for (node, largest) in &narrow {
            let found = warning(Symptom::MtuLoses).with("node", *node);
            all.push(found.with("mtu", mesh.mtu).with("fitting", advised(*largest)));
        }
        // The kernel's path MTUs are less reliable.
        if !narrow.is_empty() {
            return;
        }
    }
    let Some(mesh) = &facts.mesh else { return };
    let too_small: Vec<_> = facts
        .peers
        .path_mtus
        .iter()
        .filter(|(_, path)| *path < mesh.mtu.saturating_add(WIREGUARD_OVERHEAD_BYTES))
        .collect();
    if let (true, Some(least)) =
        (too_small.is_empty() && narrowest.is_none(), facts.peers.path_mtus.iter().map(|(_, mtu)| *mtu).min())
    {
        all.push(ok(Symptom::Mtu).with("mtu", mesh.mtu).with("least", least));
    }
    all.extend(too_small.into_iter().map(|(node, path)| {
        warning(Symptom::MtuTight)
            .with("node", node.as_str())
            .with("mtu", mesh.mtu)
            .with("path_mtu", *path)
            .with("fitting", advised(fitting(*path)))
    }));
}

fn endpoint(facts: &Facts, all: &mut Vec<Observation>) {
    let Some(Mesh { endpoint, .. }) = &facts.mesh else { return };
    let Some(endpoint) = endpoint else {
        all.push(ok(Symptom::EndpointNone));
        return;
    };
    // Host names are resolved by the other nodes.
    let Ok(address) = endpoint.parse::<SocketAddr>() else { return };
    let own = facts.addresses.contains(&address.ip());
    let code = if own { Symptom::EndpointOwn } else { Symptom::EndpointNat };
    all.push(ok(code).with("endpoint", endpoint.as_str()).with("port", address.port()));
}

/// The status of the mesh from the daemon.
fn mesh(facts: &Facts) -> Option<&MeshStatus> {
    facts.daemon.as_ref()?.mesh.as_ref()
}

fn paths(facts: &Facts, all: &mut Vec<Observation>) {
    let Some(mesh) = mesh(facts) else { return };
    let members: Vec<&PeerStatus> = mesh.peers.iter().filter(|peer| peer.member).collect();
    let direct = |peer: &&&PeerStatus| peer.state == PeerState::Connected && peer.path == "direct";
    let count = members.iter().filter(direct).count();
    if count > 0 && count == members.len() {
        all.push(ok(Symptom::PathsDirect).with("count", count));
    }
    for peer in members.iter().filter(|peer| !direct(peer)) {
        let name = peer.name.as_str();
        all.push(match peer.state {
            PeerState::Connected => {
                warning(Symptom::PathRelayed).with("node", name).with("via", peer.path.as_str())
            }
            PeerState::Stale | PeerState::Never => error(Symptom::PathLost).with("node", name),
        });
    }
    for peer in &members {
        let lost = peer.loss.filter(|loss| *loss >= MAX_LOSS_RATIO && peer.state == PeerState::Connected);
        if let Some(loss) = lost {
            let percent = (loss * 100.0).round();
            all.push(warning(Symptom::Loss).with("node", peer.name.as_str()).with("percent", percent as u64));
        }
    }
}

/// Uses the round trips through the tunnel; without a mesh those that Corosync measures.
fn latency(facts: &Facts, all: &mut Vec<Observation>) {
    let Some(status) = status(facts) else { return };
    let Some(detection) = &status.detection else { return };
    let measured: Vec<(&str, f64)> = match mesh(facts) {
        Some(mesh) => {
            let members = mesh.peers.iter().filter(|peer| peer.member);
            members.filter_map(|peer| Some((peer.name.as_str(), peer.rtt_ms?))).collect()
        }
        None => facts.peers.lan_rtts.iter().map(|(node, rtt)| (node.as_str(), *rtt)).collect(),
    };
    let Some((node, rtt)) = measured.into_iter().max_by(|a, b| a.1.total_cmp(&b.1)) else { return };
    let timing = Timing::new(Profile::named(&detection.profile).unwrap_or_default(), status.nodes.len());
    let found = if between_nodes(timing, rtt as u32).fits {
        ok(Symptom::Latency)
    } else if status.latency.as_ref().is_some_and(|it| !it.longest.fits) {
        warning(Symptom::LatencyHigh).with("node", node).with("profile", detection.profile.as_str())
    } else {
        // Report nothing:
        // this average includes delays that are over, while the status takes the quickest of several samples.
        return;
    };
    all.push(found.with("milliseconds", format!("{rtt:.1}")).with("token", detection.token_ms));
}

fn clock(facts: &Facts, all: &mut Vec<Observation>) {
    match facts.clock_synchronised {
        Some(true) => all.push(ok(Symptom::Clock)),
        Some(false) => all.push(warning(Symptom::ClockAlone)),
        None => {}
    }
    let wrong: Vec<_> =
        facts.peers.clock_offsets.iter().filter(|(_, offset)| offset.abs() > MAX_CLOCK_OFFSET_S).collect();
    if wrong.is_empty() && !facts.peers.clock_offsets.is_empty() {
        all.push(ok(Symptom::ClocksAgree).with("count", facts.peers.clock_offsets.len()));
    }
    all.extend(wrong.into_iter().map(|(node, offset)| {
        warning(Symptom::ClockSkew).with("node", node.as_str()).with("seconds", *offset)
    }));
}

#[cfg(test)]
mod tests;
