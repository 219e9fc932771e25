//! The takeover of many services, beside one `systemctl start` of the same units.

use std::fmt::Write as _;
use std::thread::sleep;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context as _, Result};
use nix::time::{ClockId, clock_gettime};
use sfha_core::config::resources::MAX_SERVICES;

use super::many::{REST_TIME, daemon_time, formed};
use super::{Plan, Report, progress};
use crate::cluster::{Cluster, MAX_WAIT};
use crate::lab::{Node, wait_for};

const COUNTS: [usize; 3] = [25, 100, MAX_SERVICES];

fn system(count: usize) -> String {
    format!("many-services-{count}")
}

pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    let cluster = formed()?;
    cluster.install_sleepers()?;
    for count in COUNTS {
        for _ in 0..plan.runs {
            report.add_ms(&system(count), "systemctl", by_systemctl(cluster.node(0), count)?);
        }
    }
    for count in COUNTS {
        cluster.set_services(count)?;
        for _ in 0..plan.runs {
            move_and_cut(&cluster, count, report)?;
        }
    }
    cluster.down()
}

fn by_systemctl(node: &Node, count: usize) -> Result<Duration> {
    let units: String =
        (0..count).map(|number| format!(" many@{number}.service")).collect::<Vec<_>>().concat();
    let began = node.sh(&format!("date +%s%N && systemctl start{units}"))?;
    let time = last_start(node)?.duration_since(UNIX_EPOCH + Duration::from_nanos(began.trim().parse()?))?;
    node.sh(&format!("systemctl stop{units}"))?;
    Ok(time)
}

/// When systemd has started the last of the units.
fn last_start(node: &Node) -> Result<SystemTime> {
    let times = node.sh("systemctl show --value -p ActiveEnterTimestampMonotonic 'many@*'")?;
    let last = times.lines().filter_map(|line| line.parse().ok()).max().context("no unit has started")?;
    Ok(SystemTime::now() - Duration::from(clock_gettime(ClockId::CLOCK_MONOTONIC)?)
        + Duration::from_micros(last))
}

fn move_and_cut(cluster: &Cluster, count: usize, report: &mut Report) -> Result<()> {
    let system = system(count);
    cluster.wait_all_on(0, count)?;
    let before = daemon_time(cluster)?;
    cluster.node(2).sh("sfha failover --to node2 -y")?;
    let time = daemon_time(cluster)? - before;
    cluster.wait_all_on(1, count)?;
    sleep(REST_TIME);
    let cut = SystemTime::now();
    cluster.node(1).cut()?;
    let free = wait_for("the end of the wait", MAX_WAIT, || {
        cluster.look(0)?.services.iter().map(|it| it.waits_until).min()?
    })?;
    let free = UNIX_EPOCH + Duration::from_millis(free.try_into()?);
    cluster.wait_all_on(0, count)?;
    let (wait, start) = (free.duration_since(cut)?, last_start(cluster.node(0))?.duration_since(free)?);
    progress(&format!("{system}: move for {time:.1?} of processor time, wait {wait:.2?}, start {start:.2?}"));
    for (series, time) in [("move_cpu", time), ("wait", wait), ("start", start)] {
        report.add_ms(&system, series, time);
    }
    cluster.boot_operational(1, MAX_WAIT)?;
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).map(drop)
}

/// In Markdown; empty if this part was not measured.
pub(super) fn table(report: &Report) -> String {
    if report.count(&system(COUNTS[0]), "start") == 0 {
        return String::new();
    }
    let mut text = "\n| services | power cut: wait | then until the last has started | `systemctl start` | planned move: processor time of all daemons |\n|---|---|---|---|---|\n".to_owned();
    for count in COUNTS {
        let cells =
            ["wait", "start", "systemctl", "move_cpu"].map(|series| report.cell(&system(count), series));
        let _ = writeln!(text, "| {count} | {} |", cells.join(" | "));
    }
    text
}
