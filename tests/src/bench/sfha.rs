//! sfha's own numbers.

use std::net::IpAddr;
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, Result};
use nix::sys::signal::Signal;
use serde_json::Value;
use sfha_proto::mesh::TokenMade;
use sfha_proto::message::FailoverDone;

use super::{Observation, Plan, Report, Seen, holding, lasting, progress, resting, unit_processes};
use crate::cluster::{CLUSTER, Cluster, MAX_WAIT, VIP};
use crate::lab::{LabOptions, Node, wait_for};

/// The name of sfha in the report.
pub(super) const SFHA: &str = "sfha";

/// The same on a LAN alone, as the others are.
pub(super) const WITHOUT_MESH: &str = "sfha-lan";

/// A formed cluster of three. As many are formed, one after another, as it takes for enough joins.
pub(super) fn formed(plan: Plan, report: &mut Report) -> Result<Cluster> {
    loop {
        let cluster = Cluster::fresh(LabOptions::unique("bench").nodes(3))?;
        let start = Instant::now();
        let mut token = cluster.init(0)?;
        report.add_ms(SFHA, "init", start.elapsed());
        for node in [1, 2] {
            if node > 1 {
                token = cluster.token(0)?;
            }
            let joined = cluster.join(node, &token.token)?;
            report.add_ms(SFHA, "join", Duration::from_millis(joined.elapsed_ms));
        }
        cluster.wait_in_step(&[0, 1, 2], MAX_WAIT)?;
        let joins = report.count(SFHA, "join");
        progress(&format!("{joins} joins"));
        if joins >= plan.runs {
            cluster.vip_add(1, "web", VIP)?;
            cluster.wait_active("web", &[0, 1, 2], MAX_WAIT)?;
            return Ok(cluster);
        }
        cluster.down()?;
    }
}

/// Nothing happens for as long as planned, after the traffic that follows a join: handshakes, the second burst of
/// announcements.
fn settle(plan: Plan) {
    thread::sleep(Duration::from_secs(8));
    progress(&format!("idle for {} s", plan.idle.as_secs()));
}

/// Everything once more where there is no mesh, as there is none below the others.
pub(super) fn without_mesh(plan: Plan, report: &mut Report) -> Result<()> {
    let cluster = Cluster::fresh(LabOptions::unique("bench-lan").nodes(3))?;
    let mut token: TokenMade = cluster.ask(0, &["init", "--cluster", CLUSTER])?;
    for node in [1, 2] {
        cluster.join(node, &token.token)?;
        token = cluster.token(0)?;
    }
    cluster.vip_add(1, "web", VIP)?;
    cluster.wait_active("web", &[0, 1, 2], MAX_WAIT)?;
    settle(plan);
    resting(unit_processes(&cluster, &[("sfhad-lan", "sfha.service")])?, plan, report)?;
    faults(&cluster, WITHOUT_MESH, plan, report)?;
    cluster.down()
}

/// Memory and processor time of an idle cluster.
pub(super) fn idle(cluster: &Cluster, plan: Plan, report: &mut Report) -> Result<()> {
    settle(plan);
    // With WireGuard in the kernel there is no such process.
    let units = [("sfhad", "sfha.service"), ("sfha-wg", "sfha-wg.service"), ("corosync", "corosync.service")];
    resting(unit_processes(cluster, &units)?, plan, report)
}

/// Every fault, as many times as planned.
pub(super) fn faults(cluster: &Cluster, system: &str, plan: Plan, report: &mut Report) -> Result<()> {
    for run in 1..=plan.runs {
        progress(&format!("{system}, run {run} of {}", plan.runs));
        power_cut(cluster, system, report).context("power cut")?;
        clean_stop(cluster, system, report).context("clean stop")?;
        kill(cluster, system, report).context("kill")?;
        planned(cluster, system, report).context("failover")?;
        holding::isolate(cluster, system, report).context("isolation")?;
    }
    lasting::faults(cluster.lab(), (system, ip()?), plan, report, |_| {
        in_step(cluster)?;
        cluster.wait_active("web", &cluster.all(), MAX_WAIT).map(drop)
    })
}

fn ip() -> Result<IpAddr> {
    Ok(VIP.parse()?)
}

fn in_step(cluster: &Cluster) -> Result<()> {
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).map(drop)
}

fn power_cut(cluster: &Cluster, system: &str, report: &mut Report) -> Result<()> {
    let (observation, holder) = Observation::on(cluster.lab(), ip()?)?;
    cluster.node(holder).cut()?;
    let next = observation.wait_moved(holder)?;
    let seen = observation.finish()?;
    let gap = seen.gap()?;
    report.add_ms(system, "cut_gap", gap);
    report.add_ms(system, "two_holders", seen.watch.two_holders);
    let cut = seen.end_of(holder)?;
    let detection = detection(cluster.node(next), cut)?;
    report.add_ms(system, "corosync_detection", detection);
    report.add_ms(system, "cut_beyond", gap.saturating_sub(detection));
    let boot = cluster.boot_operational(holder, MAX_WAIT)?;
    report.add_ms(system, "boot_to_operational", boot);
    in_step(cluster)
}

/// From the cut to the line in which a survivor's `sfhad` logs Corosync's callback.
pub(super) fn detection(node: &Node, cut: Instant) -> Result<Duration> {
    let cut = SystemTime::now().duration_since(UNIX_EPOCH)? - cut.elapsed();
    wait_for("the line about the quorum", MAX_WAIT, || {
        node.exec_ok(&["journalctl", "--sync"]).ok()?;
        let journal = node.journal(&["-u", "sfha.service", "-o", "json", "-n", "400"]).ok()?;
        let times = journal.lines().filter_map(|line| {
            let entry: Value = serde_json::from_str(line).ok()?;
            entry["MESSAGE"].as_str().filter(|message| message.starts_with("quorum "))?;
            let stamp =
                entry.get("_SOURCE_REALTIME_TIMESTAMP").or_else(|| entry.get("__REALTIME_TIMESTAMP"))?;
            Some(Duration::from_micros(stamp.as_str()?.parse().ok()?))
        });
        times.filter(|time| *time > cut).min()
    })
    .map(|time| time - cut)
}

fn clean_stop(cluster: &Cluster, system: &str, report: &mut Report) -> Result<()> {
    let (observation, holder) = Observation::on(cluster.lab(), ip()?)?;
    cluster.node(holder).exec_ok(&["systemctl", "stop", "sfha.service"])?;
    observation.wait_moved(holder)?;
    record(observation.finish()?, system, "stop_gap", report)?;
    cluster.node(holder).exec_ok(&["systemctl", "start", "sfha.service"])?;
    in_step(cluster)
}

fn record(seen: Seen, system: &str, name: &str, report: &mut Report) -> Result<()> {
    report.add_ms(system, name, seen.gap()?);
    report.add_ms(system, "two_holders", seen.watch.two_holders);
    Ok(())
}

fn kill(cluster: &Cluster, system: &str, report: &mut Report) -> Result<()> {
    let (observation, holder) = Observation::on(cluster.lab(), ip()?)?;
    let at = cluster.signal(holder, "sfha.service", Signal::SIGKILL)?;
    let gone = || !observation.watcher.holders().contains(&holder);
    crate::lab::wait_until("the address to go", MAX_WAIT, gone)?;
    // It may well come back to the same node: the daemon is there again before the others may take it.
    observation.prober.wait_answered_again(MAX_WAIT)?;
    cluster.wait_active("web", &cluster.all(), MAX_WAIT)?;
    let seen = observation.finish()?;
    report.add_ms(system, "kill_address_left", seen.end_of(holder)? - at);
    record(seen, system, "kill_gap", report)?;
    in_step(cluster)
}

fn planned(cluster: &Cluster, system: &str, report: &mut Report) -> Result<()> {
    let (observation, holder) = Observation::on(cluster.lab(), ip()?)?;
    let done: FailoverDone = cluster.ask(holder, &["failover"])?;
    observation.wait_moved(holder)?;
    report.add_ms(system, "failover_command", Duration::from_millis(done.elapsed_ms));
    record(observation.finish()?, system, "failover_gap", report)?;
    in_step(cluster)
}

/// Ends sfha on every node, so that another system can be measured on the same ones.
pub(super) fn leave(cluster: &Cluster) -> Result<()> {
    for node in cluster.lab().nodes() {
        node.exec_ok(&["systemctl", "disable", "--now", "-q", "sfha.service"])?;
        node.exec_ok(&["systemctl", "stop", "corosync.service", "sfha-wg.service"])?;
    }
    Ok(())
}
