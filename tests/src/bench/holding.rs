//! Planned moves, and a holder that is cut off but keeps running.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use nix::net::if_::if_nametoindex;
use sfha_daemon::io::conflict::Listener;
use sfha_proto::message::FailoverDone;

use super::sfha::detection;
use super::{Observation, Plan, Report, progress};
use crate::cluster::{Cluster, MAX_WAIT, VIP};
use crate::lab::{LabOptions, Prober};

const SYSTEM: &str = "holding";

/// Runs of a short measurement for each run of a long one.
const MOVES: usize = 2;

/// Runs of an isolation, likewise: that two have the address at once would be rare.
const ISOLATIONS: usize = 5;

/// VIPs that move together.
const MANY_VIPS: u8 = 20;

/// Between two probes of one of many VIPs: together they would measure the machine.
const MANY_PROBE_INTERVAL: Duration = Duration::from_millis(5);

pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    let cluster = Cluster::formed_in(LabOptions::unique("benchold").nodes(3))?;
    cluster.vip_add(1, "web", VIP)?;
    cluster.wait_active("web", &cluster.all(), MAX_WAIT)?;
    progress("planned moves of one address");
    for _ in 0..plan.runs * MOVES {
        move_one(&cluster, report)?;
    }
    progress("restarts of the holder's daemon, as an upgrade has them");
    for _ in 0..plan.runs * MOVES {
        restart(&cluster, report)?;
    }
    for run in 1..=plan.runs * ISOLATIONS {
        isolate(&cluster, SYSTEM, report).with_context(|| format!("isolation {run}"))?;
        if run % 10 == 0 {
            progress(&format!("{run} isolations of {}", plan.runs * ISOLATIONS));
        }
    }
    let addresses: Vec<IpAddr> =
        (0..MANY_VIPS).map(|nr| IpAddr::V4(Ipv4Addr::new(10, 77, 0, 101 + nr))).collect();
    for (number, address) in addresses.iter().enumerate() {
        let name = format!("web{number}");
        cluster.vip_add(0, &name, &address.to_string())?;
        cluster.wait_active(&name, &cluster.all(), MAX_WAIT)?;
    }
    progress("planned moves of many addresses");
    for _ in 0..plan.runs {
        move_many(&cluster, &addresses, report)?;
    }
    progress("power cuts of the holder of many addresses");
    for _ in 0..plan.runs {
        lose_many(&cluster, &addresses, report)?;
    }
    cluster.down()
}

fn move_one(cluster: &Cluster, report: &mut Report) -> Result<()> {
    let (observation, holder) = Observation::on(cluster.lab(), VIP.parse()?)?;
    let _: FailoverDone = cluster.ask(holder, &["failover"])?;
    observation.wait_moved(holder)?;
    let seen = observation.finish()?;
    report.add_ms(SYSTEM, "move_gap", seen.gap()?);
    report.add_ms(SYSTEM, "two_holders", seen.watch.two_holders);
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).map(drop)
}

/// What an operator types on each node after a new package came.
fn restart(cluster: &Cluster, report: &mut Report) -> Result<()> {
    let (observation, holder) = Observation::on(cluster.lab(), VIP.parse()?)?;
    cluster.node(holder).exec_ok(&["systemctl", "try-restart", "sfha"])?;
    observation.wait_moved(holder)?;
    let seen = observation.finish()?;
    report.add_ms(SYSTEM, "upgrade_gap", seen.gap()?);
    report.add_ms(SYSTEM, "two_holders", seen.watch.two_holders);
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).map(drop)
}

/// Cut from its peers, it still answers the client until it notices.
pub(super) fn isolate(cluster: &Cluster, system: &str, report: &mut Report) -> Result<()> {
    let (observation, holder) = Observation::on(cluster.lab(), VIP.parse()?)?;
    cluster.lab().isolate(holder)?;
    observation.wait_moved(holder)?;
    let seen = observation.finish()?;
    report.add_ms(system, "isolation_gap", seen.gap()?);
    report.add_ms(system, "isolation_two_holders", seen.watch.two_holders);
    cluster.lab().heal()?;
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).map(drop)
}

fn move_many(cluster: &Cluster, addresses: &[IpAddr], report: &mut Report) -> Result<()> {
    let client = cluster.lab().client();
    let probers: Vec<Prober> = addresses
        .iter()
        .map(|address| client.probe_every(*address, MANY_PROBE_INTERVAL))
        .collect::<Result<_>>()?;
    for prober in &probers {
        prober.wait_answered(MAX_WAIT)?;
    }
    let done: FailoverDone = cluster.ask(0, &["failover"])?;
    report.add_ms(SYSTEM, "many_command", Duration::from_millis(done.elapsed_ms));
    for prober in probers {
        prober.wait_answered_again(MAX_WAIT)?;
        let seen = prober.finish()?;
        report.add_ms(SYSTEM, "many_gap", seen.gap);
    }
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).map(drop)
}

/// How long it takes to take them all, once Corosync has reported that their holder is lost.
fn lose_many(cluster: &Cluster, addresses: &[IpAddr], report: &mut Report) -> Result<()> {
    let holder = cluster.wait_active("web0", &cluster.all(), MAX_WAIT)?;
    // It listens long before the others miss the holder.
    let announced = listen(cluster, addresses);
    let cut = Instant::now();
    cluster.node(holder).cut()?;
    let received = announced.join().map_err(|_| anyhow!("the client's listener panicked"))??;
    let rest: Vec<usize> = cluster.all().into_iter().filter(|node| *node != holder).collect();
    let next = cluster.wait_active("web0", &rest, MAX_WAIT)?;
    let detected = cut + detection(cluster.node(next), cut)?;
    let (first, last) =
        received.iter().fold((received[0], received[0]), |(a, b), at| (a.min(*at), b.max(*at)));
    report.add_ms(SYSTEM, "many_taken", last.saturating_duration_since(detected));
    report.add_ms(SYSTEM, "many_announced", last - first);
    cluster.boot_operational(holder, MAX_WAIT)?;
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).map(drop)
}

/// The time at which the client receives the next announcement of each address.
fn listen(cluster: &Cluster, addresses: &[IpAddr]) -> JoinHandle<Result<Vec<Instant>>> {
    let (client, addresses) = (cluster.lab().client().clone(), addresses.to_vec());
    let listen = async move || {
        let ear = Listener::open(if_nametoindex("eth0")?, addresses[0])?;
        let mut received = BTreeMap::new();
        while received.len() < addresses.len() {
            let address = ear.next().await?.address;
            if addresses.contains(&address) {
                received.entry(address).or_insert_with(Instant::now);
            }
        }
        anyhow::Ok(received.into_values().collect())
    };
    thread::spawn(move || {
        client.within_network(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
            runtime.block_on(async { tokio::time::timeout(MAX_WAIT, listen()).await })?
        })
    })
}
