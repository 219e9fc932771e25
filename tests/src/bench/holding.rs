//! Planned moves, and a holder that is cut off but keeps running.

use anyhow::{Context as _, Result};
use sfha_proto::message::FailoverDone;

use super::{Observation, Plan, Report, progress};
use crate::cluster::{Cluster, MAX_WAIT, VIP};
use crate::lab::LabOptions;

const SYSTEM: &str = "holding";

/// Runs of a short measurement for each run of a long one.
const MOVES: usize = 2;

/// Runs of an isolation, likewise: that two have the address at once would be rare.
const ISOLATIONS: usize = 5;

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
