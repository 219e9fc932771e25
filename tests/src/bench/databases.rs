//! PostgreSQL under sfha and under Patroni: how long a client cannot write, and what synchronous commits cost.

use std::fmt::Write as _;
use std::net::Ipv4Addr;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use super::{Plan, Report, progress};
use crate::cluster::{Cluster, MAX_WAIT, VIP};
use crate::database::{self, TABLE, Writer, program, sql, wait_in_sync};
use crate::lab::{LabOptions, Node, wait_for};
use crate::recipe::on_each;

const SFHA: &str = "postgresql";

/// The series, their names and Patroni's settings. Without `use_pg_rewind`, an old primary may never return.
const PATRONI: [(&str, &str, &str); 2] = [
    ("patroni", "Patroni with its default times", "postgresql: {use_pg_rewind: true}"),
    (
        "patroni-20",
        "Patroni, `ttl: 20`, `loop_wait: 1`",
        "ttl: 20, loop_wait: 1, retry_timeout: 3, postgresql: {use_pg_rewind: true}",
    ),
];

/// Values of `synchronous_commit`, and their names.
const COMMITS: [(&str, &str); 2] = [("on", "waiting for two replicas"), ("local", "without waiting")];

/// For a node that has just joined to come to rest.
const SETTLE_TIME: Duration = Duration::from_secs(2);

pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    with_sfha(plan, report)?;
    for (system, _, settings) in PATRONI.iter().filter(|_| plan.peers) {
        with_patroni(system, settings, plan, report)?;
    }
    let best =
        PATRONI.iter().filter_map(|(system, ..)| report.median(system, "cut_gap")).min_by(f64::total_cmp);
    if let Some((ours, best)) = report.median(SFHA, "cut_gap").zip(best) {
        report.add(SFHA, "beside_patroni", ours / best);
    }
    Ok(())
}

/// The longest time without an acknowledged write.
fn silence(writer: &Writer, fault: impl FnOnce() -> Result<()>) -> Result<Duration> {
    thread::sleep(SETTLE_TIME);
    let begun = Instant::now();
    fault()?;
    writer.wait_written()?;
    Ok(writer.longest_silence(begun))
}

fn under_sfha(lab: LabOptions) -> Result<(Cluster, Writer)> {
    let cluster = Cluster::formed_in(lab)?;
    on_each(cluster.lab().nodes(), |node| database::install(node, ""))?;
    database::admit_client(cluster.node(0))?;
    database::replicate(&cluster, "")?;
    let writer = Writer::start(cluster.lab(), &[VIP.parse()?])?;
    Ok((cluster, writer))
}

/// One power cut of the primary in a new cluster.
pub(super) fn cut_under_sfha(lab: LabOptions) -> Result<Duration> {
    let (cluster, writer) = under_sfha(lab)?;
    let primary = cluster.node(wait_in_sync(&cluster, &cluster.all())?);
    silence(&writer, || primary.cut())
}

/// The same with Patroni's default times.
pub(super) fn cut_under_patroni(lab: LabOptions) -> Result<Duration> {
    let (cluster, writer) = under_patroni(lab, PATRONI[0].2)?;
    let primary = patronis_primary(cluster.lab().nodes())?;
    silence(&writer, || primary.cut())
}

fn with_sfha(plan: Plan, report: &mut Report) -> Result<()> {
    progress("PostgreSQL with sfha");
    let (cluster, writer) = under_sfha(LabOptions::unique("bench-pg"))?;
    let primary = || wait_in_sync(&cluster, &cluster.all());
    for _ in 0..plan.runs {
        for (series, step) in [("cut_gap", 0), ("replica_gap", 1)] {
            let lost = cluster.node((primary()? + step) % 3);
            report.add_ms(SFHA, series, silence(&writer, || lost.cut())?);
            lost.boot()?;
        }
        let node = cluster.node(primary()?);
        report.add_ms(SFHA, "move_gap", silence(&writer, || node.sh("sfha failover db").map(drop))?);
    }
    let node = cluster.node(primary()?);
    writer.check(node)?;
    drop(writer);
    commits(node, plan, report)?;
    cluster.down()
}

fn commits(primary: &Node, plan: Plan, report: &mut Report) -> Result<()> {
    let pgbench = format!("runuser -u postgres -- {}", program("pgbench").display());
    primary.sh(&format!("{pgbench} -i"))?;
    for (commit, _) in COMMITS.repeat(plan.runs) {
        for clients in [1, 8] {
            let said = primary
                .sh(&format!("PGOPTIONS=-csynchronous_commit={commit} {pgbench} -N -T 2 -c {clients}"))?;
            let rate =
                said.split("tps = ").nth(1).and_then(|rest| rest.split(' ').next()).context("no rate")?;
            report.add(
                SFHA,
                &format!("commit_{commit}_{clients}"),
                1000.0 * f64::from(clients) / rate.parse::<f64>()?,
            );
        }
    }
    Ok(())
}

fn start_patroni(node: &Node, nodes: &[Node], settings: &str) -> Result<()> {
    node.write_file("/etc/patroni/config.yml", &database::patroni(node, nodes, settings))?;
    node.sh("install -d -o postgres /run/postgresql; systemctl start patroni").map(drop)
}

fn patronis_primary(nodes: &[Node]) -> Result<&Node> {
    let streaming = "select count(*) from pg_stat_replication where state = 'streaming' and application_name like 'node%'";
    wait_for("two replicas", 3 * MAX_WAIT, || {
        nodes.iter().find(|node| sql(node, streaming).is_ok_and(|it| it == "2"))
    })
}

/// Its client tries all nodes at once, so no VIP or proxy adds to its times.
fn under_patroni(lab: LabOptions, settings: &str) -> Result<(Cluster, Writer)> {
    let cluster = Cluster::fresh(lab)?;
    let nodes = cluster.lab().nodes();
    on_each(nodes, |node| start_patroni(node, nodes, settings))?;
    sql(patronis_primary(nodes)?, TABLE)?;
    let writer = Writer::start(cluster.lab(), &nodes.iter().map(Node::ip).collect::<Vec<Ipv4Addr>>())?;
    Ok((cluster, writer))
}

fn with_patroni(system: &str, settings: &str, plan: Plan, report: &mut Report) -> Result<()> {
    progress(system);
    let (cluster, writer) = under_patroni(LabOptions::unique("bench-patroni"), settings)?;
    let nodes = cluster.lab().nodes();
    let primary = || patronis_primary(nodes);
    for _ in 0..plan.runs {
        let node = primary()?;
        let switch = || {
            // Refused until it has seen its replicas.
            wait_for("the switchover", MAX_WAIT, || {
                node.sh("patronictl -c /etc/patroni/config.yml switchover --force").ok()?;
                (writer.wait_written().ok()? != node.ip()).then_some(())
            })
        };
        report.add_ms(system, "move_gap", silence(&writer, switch)?);
        let lost = primary()?;
        report.add_ms(system, "cut_gap", silence(&writer, || lost.cut())?);
        lost.boot()?;
        start_patroni(lost, nodes, settings)?;
    }
    cluster.down()
}

/// In Markdown; empty if this part was not measured.
pub(super) fn tables(report: &Report) -> String {
    if report.count(SFHA, "cut_gap") == 0 {
        return String::new();
    }
    let mut text = "\n| no write is acknowledged | power cut of the primary | planned move | power cut of a replica |\n|---|---|---|---|\n".to_owned();
    for (system, name, _) in [(SFHA, "sfha, `lan`, synchronous", "")].iter().chain(&PATRONI) {
        let cells = ["cut_gap", "move_gap", "replica_gap"].map(|series| report.cell(system, series));
        let _ = writeln!(text, "| {name} | {} |", cells.join(" | "));
    }
    text.push_str("\n| one transaction of `pgbench -N` | 1 client | 8 clients |\n|---|---|---|\n");
    for (commit, name) in COMMITS {
        let cells = [1, 8].map(|clients| report.cell(SFHA, &format!("commit_{commit}_{clients}")));
        let _ = writeln!(text, "| {name} | {} |", cells.join(" | "));
    }
    text
}
