//! Faults that stay while a majority lives, the same for every system.

use std::net::IpAddr;
use std::thread;
use std::time::Duration;

use anyhow::Result;

use super::{Observation, Plan, Report, progress};
use crate::lab::{Endpoint, Lab};

/// How long each fault is watched. A system that does not recover is unavailable for all of it.
const WATCHED_FOR: Duration = Duration::from_secs(10);

/// Where the systems write when the members change.
const STATE_FOLDERS: &str = "/var/lib/corosync /var/lib/pacemaker /var/lib/sfha";

/// `recover` gets the node that has booted, if one has, and returns once all nodes are members again.
pub(super) fn faults(
    lab: &Lab,
    (system, address): (&str, IpAddr),
    plan: Plan,
    report: &mut Report,
    mut recover: impl FnMut(Option<usize>) -> Result<()>,
) -> Result<()> {
    let nodes = lab.nodes().len();
    for run in 0..plan.runs.div_ceil(2) {
        progress(&format!("{system}, faults that stay, run {}", run + 1));
        let idle = |holder: usize| (holder + 1 + run % (nodes - 1)) % nodes;

        let (observation, holder) = Observation::on(lab, address)?;
        lab.block(Endpoint::Node(holder), Endpoint::Node(idle(holder)))?;
        thread::sleep(WATCHED_FOR);
        let seen = observation.finish()?;
        report.add_ms(system, "pair_gap", seen.probes.silences.iter().map(|silence| silence.length).sum());
        report.add_ms(system, "pair_two_holders", seen.watch.two_holders);
        lab.heal()?;
        recover(None)?;
        // keepalived leaves the client with the second holder, which no longer has the address.
        lab.client().forget_neighbours()?;

        let (observation, holder) = Observation::on(lab, address)?;
        let each = |command| format!("for it in {STATE_FOLDERS}; do [ ! -d $it ] || {command} $it; done");
        lab.node(idle(holder)).sh(&each("mount --bind -o ro $it"))?;
        lab.node(holder).cut()?;
        thread::sleep(WATCHED_FOR);
        report.add_ms(system, "read_only_gap", observation.finish()?.gap()?);
        lab.node(idle(holder)).sh(&each("umount -l"))?;
        lab.node(holder).boot()?;
        recover(Some(holder))?;
    }
    Ok(())
}
