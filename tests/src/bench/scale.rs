//! Sixteen nodes: joined one after the other, left alone, cut in two, and given new keys.
//!
//! A pair of nodes is observed by echo requests through the tunnel every 10 ms. All 240 at once would measure
//! the machine: a node that joins sees the pairs of the first node with all others, a node that changes its key
//! its own pairs, which are the ones that can suffer.

use std::net::IpAddr;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use sfha_core::state::MAX_VIPS;
use sfha_proto::message::RotateDone;

use super::{Plan, Report, progress};
use crate::cluster::{Cluster, MAX_WAIT, VIP};
use crate::lab::{LabOptions, Prober};

const SYSTEM: &str = "sixteen";

/// Between two probes of a pair.
const PAIR_PROBE_INTERVAL: Duration = Duration::from_millis(10);

/// How long the probes of a rotation go on when the command is over.
const ROTATION_PROBE_TIME: Duration = Duration::from_millis(500);

/// How often the cluster is cut in two, once in halves and once with a majority, in turn.
const CUTS: usize = 6;

/// For how long: with more than eight nodes a loss is noticed after 2.2 s.
const PARTITION_TIME: Duration = Duration::from_secs(5);

/// Forms the cluster, watches it idle, has it take 256 VIPs over, cuts it in two, and rotates every key.
pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    let cluster = formed(plan.nodes, report)?;
    report.add(SYSTEM, "nodes", plan.nodes as f64);
    let rings = rings(&cluster)?;
    progress(&format!("{} nodes idle for {} s", plan.nodes, plan.idle.as_secs()));
    thread::sleep(plan.idle);
    let after = self::rings(&cluster)?;
    report.add(SYSTEM, "idle_rings", changed(&rings, &after));
    cluster.set_vips(MAX_VIPS)?;
    super::many::move_and_cut(&cluster, MAX_VIPS, SYSTEM, report)?;
    cluster.set_vips(1)?;
    cut(&cluster, report)?;
    let after = self::rings(&cluster)?;
    rotate(&cluster, report)?;
    report.add(SYSTEM, "rotation_rings", changed(&after, &self::rings(&cluster)?));
    cluster.wait_in_step(&cluster.all(), MAX_WAIT)?;
    cluster.down()
}

fn formed(nodes: usize, report: &mut Report) -> Result<Cluster> {
    let cluster = Cluster::fresh(LabOptions::unique("bench16").nodes(nodes))?;
    let mut token = cluster.init(0)?;
    let mut pairs = Vec::new();
    let start = Instant::now();
    for node in 1..nodes {
        if node > 1 {
            token = cluster.token(0)?;
        }
        // The lab is gone with the error.
        let joined = cluster.join(node, &token.token).with_context(|| cluster.lab().diagnostics())?;
        report.add_ms(SYSTEM, "join", Duration::from_millis(joined.elapsed_ms));
        // Losses of the joining node itself do not count.
        let pair = cluster.node(0).probe_mesh(address(&cluster, node)?, PAIR_PROBE_INTERVAL)?;
        pair.wait_answered(MAX_WAIT)?;
        pairs.push(pair);
    }
    report.add_ms(SYSTEM, "formed", start.elapsed());
    cluster.wait_in_step(&cluster.all(), MAX_WAIT)?;
    progress(&format!("{nodes} nodes after {:.1} s", start.elapsed().as_secs_f64()));
    for pair in pairs {
        let seen = pair.finish()?;
        report.add(SYSTEM, "join_lost", seen.lost as f64);
    }
    Ok(cluster)
}

fn cut(cluster: &Cluster, report: &mut Report) -> Result<()> {
    let watcher = cluster.lab().watch_address(VIP.parse()?)?;
    cluster.vip_add(0, "web", VIP)?;
    let all = cluster.all();
    for cut in 0..CUTS {
        let (one, other) = all.split_at(all.len() / 2 - cut % 2);
        cluster.lab().partition(&[one, other])?;
        thread::sleep(PARTITION_TIME);
        cluster.lab().heal()?;
        let healed = Instant::now();
        cluster.wait_in_step(&all, MAX_WAIT)?;
        report.add_ms(SYSTEM, "met_again", healed.elapsed());
        progress(&format!(
            "{} nodes met {} again after {} ms",
            one.len(),
            other.len(),
            healed.elapsed().as_millis()
        ));
        cluster.wait_active("web", &all, MAX_WAIT)?;
    }
    report.add_ms(SYSTEM, "two_holders", watcher.finish()?.two_holders);
    Ok(())
}

fn rotate(cluster: &Cluster, report: &mut Report) -> Result<()> {
    for node in cluster.all() {
        let to = address(cluster, node)?;
        let others = cluster.all().into_iter().filter(|other| *other != node);
        let pairs: Vec<Prober> = others
            .map(|other| cluster.node(other).probe_mesh(to, PAIR_PROBE_INTERVAL))
            .collect::<Result<_>>()?;
        for pair in &pairs {
            pair.wait_answered(MAX_WAIT)?;
        }
        let name = cluster.node(node).name();
        let done: RotateDone = cluster.ask(0, &["mesh", "rotate-keys", "--node", &name])?;
        let rotated = done.nodes.first().context("a node changed its key")?;
        report.add_ms(SYSTEM, "rotation", Duration::from_millis(rotated.elapsed_ms));
        thread::sleep(ROTATION_PROBE_TIME);
        let mut worst = Duration::ZERO;
        for pair in pairs {
            let seen = pair.finish()?;
            report.add_ms(SYSTEM, "rotation_gap", seen.gap);
            report.add_ms(SYSTEM, "prober_pause", seen.longest_send_pause);
            worst = worst.max(seen.gap);
        }
        progress(&format!("{name} has a new key, {} ms without an answer at most", worst.as_millis()));
    }
    Ok(())
}

fn address(cluster: &Cluster, node: usize) -> Result<IpAddr> {
    Ok(cluster.mesh(node)?.address.split('/').next().unwrap_or_default().parse()?)
}

/// How often Corosync has formed a ring on each node.
pub(super) fn rings(cluster: &Cluster) -> Result<Vec<usize>> {
    let count = |node: usize| {
        let journal = cluster.node(node).journal(&["-u", "corosync.service", "-o", "cat"])?;
        Ok(journal.matches("A new membership").count())
    };
    cluster.all().into_iter().map(count).collect()
}

/// How many rings were formed between two counts, on the node that saw most.
pub(super) fn changed(before: &[usize], after: &[usize]) -> f64 {
    before.iter().zip(after).map(|(before, after)| after.saturating_sub(*before)).max().unwrap_or(0) as f64
}
