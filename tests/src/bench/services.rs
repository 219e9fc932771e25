//! A power cut of the node that has a VIP and a service: the time until each is back on another node.

use std::net::IpAddr;
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};

use super::sfha::detection;
use super::{Observation, Plan, Report, pacemaker, progress};
use crate::cluster::{Cluster, MAX_WAIT, MESH_IP, NOTED_UNIT, VIP, now};
use crate::lab::{LabOptions, wait_for, wait_until};

/// Time for the holder to report that its guard covers the service, and for a node that has booted to come to rest.
const SETTLE_TIME: Duration = Duration::from_secs(2);

pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    for profile in ["lan", "fast", "metal"] {
        let cluster = serving(LabOptions::unique("bench-app"), &["--profile", profile])?;
        for _ in 0..plan.runs {
            let lost = power_cut(&cluster, VIP.parse()?, &[], &format!("services-{profile}"), report)?;
            cluster.boot_operational(lost, MAX_WAIT)?;
            cluster.wait_in_step(&cluster.all(), MAX_WAIT)?;
        }
        cluster.down()?;
    }
    // A new cluster for each run: a node that is lost twice in five minutes is given time to return.
    for _ in 0..plan.runs {
        let cluster = serving(LabOptions::unique("bench-app"), &["--profile", "lan"])?;
        let device = cluster.fence_by_stand_in("{}")?;
        power_cut(&cluster, VIP.parse()?, &[], "services-fenced", report)?;
        drop(device);
        cluster.down()?;
    }
    if plan.peers { with_pacemaker(plan, report) } else { Ok(()) }
}

pub(super) fn serving(lab: LabOptions, init_options: &[&str]) -> Result<Cluster> {
    let cluster = Cluster::fresh(lab)?;
    cluster.install_noted()?;
    cluster.form_as(MESH_IP, init_options)?;
    cluster.vip_add(0, "web", VIP)?;
    let _: serde_json::Value = cluster.ask(0, &["service", "add", "app", NOTED_UNIT, "--with", "web"])?;
    Ok(cluster)
}

pub(super) fn under_pacemaker(lab: LabOptions) -> Result<(Cluster, IpAddr)> {
    let cluster = Cluster::fresh(lab)?;
    cluster.install_noted()?;
    let address = pacemaker::form(&cluster, "")?;
    pacemaker::add_service(&cluster, NOTED_UNIT)?;
    Ok((cluster, address))
}

fn with_pacemaker(plan: Plan, report: &mut Report) -> Result<()> {
    let (cluster, address) = under_pacemaker(LabOptions::unique("bench-app"))?;
    for _ in 0..plan.runs {
        pacemaker::settle(&cluster)?;
        let lost = cluster.node(power_cut(&cluster, address, &[], "services-pacemaker", report)?);
        lost.boot()?;
        pacemaker::start(lost)?;
    }
    cluster.down()
}

/// Cuts the power of the holder and of the nodes `beside` it. Returns the holder.
pub(super) fn power_cut(
    cluster: &Cluster,
    address: IpAddr,
    beside: &[usize],
    system: &str,
    report: &mut Report,
) -> Result<usize> {
    let runs = |node| cluster.node(node).exec_ok(&["systemctl", "is-active", NOTED_UNIT]).is_ok();
    wait_until("the service", MAX_WAIT, || cluster.all().into_iter().any(runs))?;
    thread::sleep(SETTLE_TIME);
    let (observation, holder) = Observation::on(cluster.lab(), address)?;
    let cut = now();
    [holder].iter().chain(beside).try_for_each(|node| cluster.node(*node).cut())?;
    let next = observation.wait_moved(holder)?;
    let seen = observation.finish()?;
    let gap = seen.gap()?;
    if system == "services-metal" {
        report.add_ms(system, "corosync_detection", detection(cluster.node(next), seen.end_of(holder)?)?);
    }
    let started = || cluster.noted_runs(&[]).ok()?.into_iter().find(|run| run.node == next && run.from > cut);
    let run =
        wait_for("the service on another node", MAX_WAIT, started).with_context(|| system.to_owned())?;
    let start = Duration::from_nanos(u64::try_from(run.from - cut)?);
    progress(&format!("{system}: VIP after {} ms, service after {} ms", gap.as_millis(), start.as_millis()));
    report.add_ms(system, "cut_gap", gap);
    report.add_ms(system, "cut_start", start);
    Ok(holder)
}
