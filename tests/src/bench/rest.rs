//! What three nodes with one VIP send and compute while nothing happens. The clusters run side by side.

use std::fmt::Write as _;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};

use super::{Plan, Report};
use crate::cluster::{Cluster, MAX_WAIT, MESH_IP, VIP, usage};
use crate::lab::{Lab, LabOptions};

/// Names the package of another release, to be measured in the same run.
const OTHER_PACKAGE: &str = "SFHA_OTHER_DEB";

/// Until handshakes and announcements are over, and Corosync pings less often.
const SETTLE_TIME: Duration = Duration::from_secs(40);

const CLUSTERS: [&str; 3] = ["`lan`", "`wan`", "other release, `lan`"];
const ROLES: [&str; 2] = ["holder", "idle node"];
const UNITS: [&str; 3] = ["sfha.service", "sfha-wg.service", "corosync.service"];

/// Each series, and what its count in one second is multiplied by.
const SERIES: [(&str, f64); 6] = [
    ("packets", 1.0),
    ("gb_a_month", 30.0 * 86_400.0 / 1e9),
    ("sfhad", 100.0),
    ("sfha-wg", 100.0),
    ("corosync", 100.0),
    ("all", 100.0),
];

pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    let lab = || LabOptions::unique("bench-rest").nodes(3);
    let mut clusters = vec![serving(Cluster::fresh(lab())?, "lan")?, serving(Cluster::fresh(lab())?, "wan")?];
    if let Some(package) = std::env::var_os(OTHER_PACKAGE) {
        clusters.push(serving(Cluster::on(Lab::up(&lab().package(package))?), "lan")?);
    }
    sleep(SETTLE_TIME);
    let nodes = || {
        clusters
            .iter()
            .zip(CLUSTERS)
            .flat_map(|(cluster, name)| (0..3).map(move |node| (cluster, name, node)))
    };
    let before: Vec<_> = nodes().map(|(cluster, _, node)| counts(cluster, node)).collect::<Result<_>>()?;
    sleep(plan.idle);
    for ((cluster, name, node), (began, before)) in nodes().zip(before) {
        let (ended, after) = counts(cluster, node)?;
        let role = ROLES[usize::from(!cluster.node(node).has_address(VIP.parse()?)?)];
        for (((series, factor), before), after) in SERIES.into_iter().zip(before).zip(after) {
            report.add(
                &format!("{name}, {role}"),
                series,
                (after - before) * factor / (ended - began).as_secs_f64(),
            );
        }
    }
    clusters.into_iter().try_for_each(Cluster::down)
}

fn serving(cluster: Cluster, profile: &str) -> Result<Cluster> {
    cluster.form_as(MESH_IP, &["--profile", profile])?;
    cluster.vip_add(0, "web", VIP)?;
    cluster.wait_active("web", &cluster.all(), MAX_WAIT)?;
    Ok(cluster)
}

/// The totals of [`SERIES`] so far: packets and bytes sent, and seconds of processor time.
fn counts(cluster: &Cluster, node: usize) -> Result<(Instant, Vec<f64>)> {
    let devices = std::fs::read_to_string(format!("/proc/{}/net/dev", cluster.node(node).pid()?))?;
    let at = Instant::now();
    let line = devices.lines().find_map(|line| line.trim().strip_prefix("eth0:")).context("no eth0")?;
    let columns: Vec<f64> = line.split_whitespace().map(str::parse).collect::<Result<_, _>>()?;
    let time = |unit| {
        cluster
            .unit_pids(node, unit)?
            .into_iter()
            .map(|pid| Ok(usage(pid)?.cpu.as_secs_f64()))
            .sum::<Result<f64>>()
    };
    let times: Vec<f64> = UNITS.into_iter().map(time).collect::<Result<_>>()?;
    Ok((at, [&[columns[9], columns[8]], &times[..], &[times.iter().sum()]].concat()))
}

/// In Markdown; empty if this part was not measured.
pub(super) fn table(report: &Report) -> String {
    let systems = CLUSTERS.into_iter().flat_map(|name| ROLES.map(|role| format!("{name}, {role}")));
    let mut rows = String::new();
    for system in systems.filter(|system| report.count(system, "packets") > 0) {
        let cells =
            SERIES.map(|(series, _)| format!("{:.2}", report.median(&system, series).unwrap_or_default()));
        let _ = writeln!(rows, "| {system} | {} |", cells.join(" | "));
    }
    if rows.is_empty() {
        return rows;
    }
    format!(
        "\n| | packets/s sent | GB a month | sfhad, % of a core | sfha-wg | Corosync | all |\n|---|---|---|---|---|---|---|\n{rows}"
    )
}
