//! Three sites that are 10, 25 and 35 ms apart: the loss of the holder's site, and a slow line to an idle one.

use std::fmt::Write as _;
use std::net::IpAddr;
use std::thread::sleep;
use std::time::Duration;

use anyhow::Result;

use super::{Observation, Plan, Report, databases, keepalived, services};
use crate::cluster::{Cluster, MAX_WAIT, VIP};
use crate::lab::{Lab, LabOptions, Line};

/// From each site to the switch and back, in milliseconds. The client is at the first.
const ROUND_TRIPS: [u64; 3] = [0, 10, 25];

const SLOW_ROUND_TRIP: Duration = Duration::from_millis(1500);
const SLOW_TIME: Duration = Duration::from_secs(15);

/// Until what the nodes promised each other while they joined has ended.
const REST_TIME: Duration = Duration::from_secs(6);

const SFHA: &str = "sites";
const FIVE_NODES: &str = "sites-five";
const KEEPALIVED: &str = "sites-keepalived";
const PACEMAKER: &str = "sites-pacemaker";
const PATRONI: &str = "sites-patroni";

fn lab(sites: [&[usize]; 3]) -> LabOptions {
    let options = LabOptions::unique("bench-sites").nodes(sites.concat().len());
    let lines = ROUND_TRIPS.map(|ms| Line::round_trip(Duration::from_millis(ms)));
    sites.into_iter().zip(lines).fold(options, |options, (nodes, line)| options.site(nodes, line))
}

fn three() -> LabOptions {
    lab([&[0], &[1], &[2]])
}

/// Each run has a new cluster, so that the holder is at the first site.
pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    for _ in 0..plan.runs {
        let cluster = services::serving(three(), &[])?;
        slow_line(cluster.lab(), VIP.parse()?, SFHA, report)?;
        cluster.wait_in_step(&cluster.all(), MAX_WAIT)?;
        services::power_cut(&cluster, VIP.parse()?, &[], SFHA, report)?;
        cluster.down()?;

        let cluster = services::serving(lab([&[0, 1], &[2, 3], &[4]]), &[])?;
        sleep(REST_TIME);
        services::power_cut(&cluster, VIP.parse()?, &[1], FIVE_NODES, report)?;
        cluster.down()?;

        report.add_ms(SFHA, "write_gap", databases::cut_under_sfha(three())?);
        if plan.peers {
            rivals(report)?;
        }
    }
    Ok(())
}

fn rivals(report: &mut Report) -> Result<()> {
    let cluster = Cluster::fresh(three())?;
    keepalived::by_unicast(cluster.lab(), |address| {
        slow_line(cluster.lab(), address, KEEPALIVED, report)?;
        let (observation, holder) = Observation::on(cluster.lab(), address)?;
        cluster.node(holder).cut()?;
        observation.wait_moved(holder)?;
        report.add_ms(KEEPALIVED, "cut_gap", observation.finish()?.gap()?);
        Ok(())
    })?;
    cluster.down()?;

    let (cluster, address) = services::under_pacemaker(three())?;
    slow_line(cluster.lab(), address, PACEMAKER, report)?;
    super::pacemaker::settle(&cluster)?;
    services::power_cut(&cluster, address, &[], PACEMAKER, report)?;
    cluster.down()?;

    report.add_ms(PATRONI, "write_gap", databases::cut_under_patroni(three())?);
    Ok(())
}

/// The line of an idle site is slow for a while, and breaks once.
fn slow_line(lab: &Lab, address: IpAddr, system: &str, report: &mut Report) -> Result<()> {
    let (observation, holder) = Observation::on(lab, address)?;
    let idle = if holder == 2 { 1 } else { 2 };
    let [slow, usual] = [SLOW_ROUND_TRIP, Duration::from_millis(ROUND_TRIPS[idle])].map(Line::round_trip);
    for line in [slow, Line::broken(), slow, usual] {
        lab.set_line(idle, line)?;
        sleep(SLOW_TIME / 3);
    }
    let seen = observation.finish()?.watch;
    report.add_ms(system, "slow_gap", seen.no_holder);
    report.add_ms(system, "slow_two_holders", seen.two_holders);
    // A second holder may have left the client with its own Ethernet address.
    lab.client().forget_neighbours()
}

/// In Markdown; empty if this part was not measured.
pub(super) fn table(report: &Report) -> String {
    if report.count(SFHA, "cut_gap") == 0 {
        return String::new();
    }
    let mut text =
        "\n| | site lost: VIP | service | writes | slow idle site: VIP on no node | on two nodes |\n"
            .to_owned();
    text.push_str("|---|---|---|---|---|---|\n");
    for (system, name) in [
        (SFHA, "sfha, 1+1+1 nodes"),
        (FIVE_NODES, "sfha, 2+2+1 nodes"),
        (KEEPALIVED, "keepalived by unicast"),
        (PACEMAKER, "Pacemaker"),
        (PATRONI, "Patroni"),
    ] {
        let series = ["cut_gap", "cut_start", "write_gap", "slow_gap", "slow_two_holders"];
        let _ =
            writeln!(text, "| {name} | {} |", series.map(|series| report.cell(system, series)).join(" | "));
    }
    text
}
