//! One, 25 and 256 VIPs, which move and are taken over: beside keepalived, and on a daemon that is starved.

use std::fmt::Write as _;
use std::thread::sleep;
use std::time::Duration;

use anyhow::Result;
use sfha_core::state::MAX_VIPS;

use super::{PROBES, Plan, Report, keepalived, progress, sfha};
use crate::cluster::{Cluster, MAX_WAIT, many_addresses, usage};
use crate::lab::{Lab, LabOptions, Prober, limit_cpu_of};

const COUNTS: [usize; 3] = [1, 25, MAX_VIPS];

/// Until announcements have ended, and what the nodes promised each other when one returned.
pub(super) const REST_TIME: Duration = Duration::from_secs(7);

/// Until all daemons have finished with a move.
const MOVE_TIME: Duration = Duration::from_millis(1500);

const STARVED_PERCENT: u8 = 8;

const STARVED: &str = "many-starved";
const KEEPALIVED: &str = "many-keepalived";

fn system(count: usize) -> String {
    format!("many-{count}")
}

pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    let cluster = formed()?;
    for count in COUNTS {
        cluster.set_vips(count)?;
        for _ in 0..plan.runs {
            move_and_cut(&cluster, count, &system(count), report)?;
        }
    }
    limit_cpu_of(cluster.unit_pid(0, "sfha.service")?, Some(STARVED_PERCENT))?;
    for _ in 0..plan.runs {
        move_and_cut(&cluster, MAX_VIPS, STARVED, report)?;
    }
    sfha::leave(&cluster)?;
    for _ in (0..plan.runs).filter(|_| plan.peers) {
        let gap = keepalived::with_many(cluster.lab(), &many_addresses(MAX_VIPS), || {
            longest_silence(cluster.lab(), MAX_VIPS, 1, || cluster.node(0).cut())
        })?;
        report.add_ms(KEEPALIVED, "cut_gap", gap);
        cluster.node(0).boot()?;
    }
    cluster.down()
}

/// Three nodes. The first takes new resources, and the third only watches.
pub(super) fn formed() -> Result<Cluster> {
    let cluster = Cluster::formed_in(LabOptions::unique("bench-many").nodes(3))?;
    cluster.node(2).sh("sfha standby node3")?;
    Ok(cluster)
}

/// The processor time of all daemons so far.
pub(super) fn daemon_time(cluster: &Cluster) -> Result<Duration> {
    cluster.all().into_iter().map(|node| Ok(usage(cluster.unit_pid(node, "sfha.service")?)?.cpu)).sum()
}

/// Moves all VIPs from the first node to the second, which then loses power and returns.
pub(super) fn move_and_cut(cluster: &Cluster, count: usize, system: &str, report: &mut Report) -> Result<()> {
    cluster.wait_all_on(0, count)?;
    sleep(REST_TIME);
    let before = daemon_time(cluster)?;
    let moved = longest_silence(cluster.lab(), count, 1, || {
        cluster.node(2).sh("sfha failover --to node2 -y").map(drop)
    })?;
    sleep(MOVE_TIME);
    let time = daemon_time(cluster)? - before;
    cluster.wait_all_on(1, count)?;
    let cut = longest_silence(cluster.lab(), count, 0, || cluster.node(1).cut())?;
    cluster.wait_all_on(0, count)?;
    progress(&format!("{system}: move {moved:.1?} for {time:.1?} of processor time, power cut {cut:.2?}"));
    for (series, time) in [("move_gap", moved), ("move_cpu", time), ("cut_gap", cut)] {
        report.add_ms(system, series, time);
    }
    cluster.boot_operational(1, MAX_WAIT)?;
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).map(drop)
}

/// Probes the first, the middle and the last VIP, in the order in which they move. To probe all would measure the machine.
fn longest_silence(
    lab: &Lab,
    count: usize,
    next: usize,
    act: impl FnOnce() -> Result<()>,
) -> Result<Duration> {
    let mut addresses = [0, count / 2, count - 1].map(|number| many_addresses(count)[number]).to_vec();
    addresses.dedup();
    let interval = PROBES * u32::try_from(addresses.len())?;
    let probers: Vec<Prober> =
        addresses.iter().map(|ip| lab.client().probe_every(*ip, interval)).collect::<Result<_>>()?;
    probers.iter().try_for_each(|prober| prober.wait_answered(MAX_WAIT).map(drop))?;
    act()?;
    probers.into_iter().try_fold(Duration::ZERO, |longest, prober| {
        prober.wait_answered_by(next, MAX_WAIT)?;
        Ok(longest.max(prober.finish()?.gap))
    })
}

/// In Markdown; empty if this part was not measured.
pub(super) fn table(report: &Report) -> String {
    if report.count(&system(1), "cut_gap") == 0 {
        return String::new();
    }
    let mut text = "\n| VIPs | power cut: longest silence | planned move: longest silence | processor time of all daemons |\n|---|---|---|---|\n".to_owned();
    let others = [
        (STARVED.to_owned(), format!("sfha, {MAX_VIPS}, daemon at {STARVED_PERCENT} % of a core")),
        (KEEPALIVED.to_owned(), format!("keepalived, {MAX_VIPS}")),
    ];
    for (system, name) in
        COUNTS.map(|count| (system(count), format!("sfha, {count}"))).into_iter().chain(others)
    {
        let cells = ["cut_gap", "move_gap", "move_cpu"].map(|series| report.cell(&system, series));
        let _ = writeln!(text, "| {name} | {} |", cells.join(" | "));
    }
    text
}
