//! A mesh that is much larger than its cluster: five hundred machines that are peers of three nodes and no members,
//! each with a WireGuard device of its own, connected to one of the nodes.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use sfha_core::state::mesh::KEEPALIVE_S;
use sfha_daemon::io::wireguard::{Device, Peer, PrivateKey};

use super::wireguard::{Kind, Running, block_on, unpack};
use super::{Observation, Plan, Report, progress, resting, unit_processes};
use crate::cluster::{Cluster, MAX_WAIT, VIP};
use crate::lab::{LabOptions, wait_for};

const SYSTEM: &str = "peers";

const PEERS: u16 = 500;

/// For the handshakes of all of them, on a machine that has just started as many processes.
const HANDSHAKES_TIMEOUT: Duration = Duration::from_secs(120);

/// Planned moves of a VIP meanwhile.
const MOVES: usize = 10;

pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    let cluster = Cluster::fresh(LabOptions::unique("peers").nodes(3))?;
    cluster.form_as("10.100.0.1/16", &[])?;
    cluster.vip_add(0, "web", VIP)?;
    progress(&format!("{PEERS} peers that are not members"));
    let keys = added(&cluster, report)?;
    let unpacked = tempfile::tempdir()?;
    let program = unpack(unpacked.path())?;
    let start = Instant::now();
    let devices = connected(&cluster, keys, program)?;
    progress(&format!("all devices run after {:.1} s", start.elapsed().as_secs_f64()));
    wait_for("all peers to be connected", HANDSHAKES_TIMEOUT, || {
        (shaken(&cluster).ok()? == usize::from(PEERS)).then_some(())
    })?;
    report.add_ms(SYSTEM, "met", start.elapsed());
    let units = [("peers-sfhad", "sfha.service"), ("peers-sfha-wg", "sfha-wg.service")];
    resting(unit_processes(&cluster, &units)?, plan, report)?;
    for _ in 0..MOVES {
        let (observation, holder) = Observation::on(cluster.lab(), VIP.parse()?)?;
        let _: serde_json::Value = cluster.ask(holder, &["failover"])?;
        observation.wait_moved(holder)?;
        report.add_ms(SYSTEM, "move_gap", observation.finish()?.gap()?);
        cluster.wait_in_step(&cluster.all(), MAX_WAIT)?;
    }
    ensure!(shaken(&cluster)? == usize::from(PEERS), "some peers are gone");
    drop(devices);
    cluster.down()
}

/// The keys of the peers, which all nodes know.
fn added(cluster: &Cluster, report: &mut Report) -> Result<Vec<PrivateKey>> {
    let mut keys = Vec::new();
    for number in 0..PEERS {
        let (key, name, ip) = (PrivateKey::generate()?, format!("peer{number}"), inside(number).to_string());
        let public = key.public().to_string();
        let start = Instant::now();
        let _: serde_json::Value =
            cluster.ask(0, &["mesh", "add-peer", "--name", &name, "--pubkey", &public, "--ip", &ip])?;
        report.add_ms(SYSTEM, "add", start.elapsed());
        keys.push(key);
    }
    cluster.wait_in_step(&cluster.all(), MAX_WAIT)?;
    Ok(keys)
}

fn inside(number: u16) -> Ipv4Addr {
    Ipv4Addr::from(u32::from(Ipv4Addr::new(10, 100, 1, 1)) + u32::from(number))
}

/// Their devices, in the client's network.
fn connected(cluster: &Cluster, keys: Vec<PrivateKey>, program: Kind) -> Result<Vec<Running>> {
    let mesh = cluster.mesh(0)?;
    let hub = Peer {
        public_key: mesh.public_key.parse()?,
        endpoint: Some(SocketAddr::new(cluster.node(0).ip().into(), mesh.port)),
        allowed_ips: vec![IpAddr::from(Ipv4Addr::new(10, 100, 0, 1)).into()],
        keepalive: Some(KEEPALIVE_S),
    };
    let begin = move |(number, key): (u16, PrivateKey)| {
        let name = format!("sfha-peer{number}");
        let process = Running::start(&program, &name)?;
        block_on(async {
            let device = Device::ensure(&name, 1420, async |_, _| Err("it runs already")).await?;
            device.set_private_key(&key, 20_000 + number).await?;
            Ok(device.sync_peers(std::slice::from_ref(&hub)).await.map(drop)?)
        })?;
        Ok(process)
    };
    cluster.lab().client().within_network(move || (0..).zip(keys).map(begin).collect())
}

/// How many peers have completed a handshake with the first node.
fn shaken(cluster: &Cluster) -> Result<usize> {
    let shown = cluster.node(0).exec_ok(&["wg", "show", "wg-sfha", "latest-handshakes"])?;
    let ever = shown.lines().filter(|line| !line.ends_with("\t0")).count();
    // The other two nodes are peers, too.
    Ok(ever.saturating_sub(2))
}
