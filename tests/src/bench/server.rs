//! Measures a whole server: how long its projects are down, compared with Compose alone, and what they cost at rest.

use std::fmt::Write as _;
use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};

use super::{Plan, Report, progress};
use crate::cluster::{MAX_WAIT, Usage, usage};
use crate::server::{ADDRESS, PROJECTS, Server};

const SYSTEM: &str = "server";
const FIRST_ADDRESS: &str = "10.77.0.1";
const COUNTS: [usize; 2] = [2, 20];

/// The time after which the first snapshots and their commits are over.
const SETTLE_TIME: Duration = Duration::from_secs(35);

/// The columns of the cost at rest, each with its title, its node, and a pattern for the names of its programs.
const COSTS: [(&str, usize, &str); 4] = [
    ("holder: sfha", 0, "^sfha"),
    ("holder: Docker", 0, "^dockerd"),
    ("standby: sfha", 1, "^sfha"),
    ("standby: Docker", 1, "^dockerd"),
];

pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    outages(plan, report)?;
    rest(plan, report)
}

fn outages(plan: Plan, report: &mut Report) -> Result<()> {
    progress("the reference server");
    let server = Server::new("bench-server")?;
    let mut measure = |series, address, action: &dyn Fn() -> Result<()>| {
        let begun = Instant::now();
        action()?;
        server.wait_answers(address, "", 1).map(|()| report.add_ms(SYSTEM, series, begun.elapsed()))
    };
    let start = format!(
        "for name in {}; do cd /srv/$name; docker compose up --detach & done; wait",
        PROJECTS.join(" ")
    );
    for _ in 0..plan.runs {
        server.run(0, "docker kill $(docker ps --quiet); sleep 2")?;
        measure("own_start", FIRST_ADDRESS, &|| server.run(0, &start).map(drop))?;
    }
    server.run(0, "sfha protect --each --size 512M --exclude /mnt/films")?;
    for _ in 0..plan.runs {
        server.run(2, "sfha status --wait 3m; sleep 10")?;
        let holder = server.cluster.active_on("server", &[0, 1, 2]).context("no holder")?;
        let prober = server.cluster.lab().client().probe(ADDRESS.parse()?)?;
        // The prober waits for the VIP first: a request sent to the dead node would only be repeated after a second.
        let cut =
            || server.cluster.node(holder).cut().and_then(|_| prober.wait_answered_by(1 - holder, MAX_WAIT));
        measure("cut_gap", ADDRESS, &|| cut().map(drop))?;
        server.cluster.boot_after_power_cut(holder)?;
    }
    Ok(())
}

fn rest(plan: Plan, report: &mut Report) -> Result<()> {
    let server = Server::running("bench-projects", "")?;
    // The volumes would not fit on a node's own disk.
    for node in &server.cluster.lab().nodes()[..2] {
        let made = Command::new("mkfs.ext4").arg(node.disk().join("disk")).arg("16G").output()?;
        ensure!(made.status.success(), "{made:?}");
        node.sh("mount --mkdir /disk /var/lib/sfha-volumes")?;
    }
    for count in COUNTS {
        progress(&format!("{count} projects at rest"));
        let script = format!(
            "for n in $(seq {count}); do mkdir /srv/p$n || continue; cd /srv/p$n
                echo 'services: {{app: {{image: base, init: true, command: httpd -f, volumes: [./data:/data]}}}}' >compose.yaml
                docker compose up --detach
            done; cd; sfha protect --each --size 512M; sfha status --wait 3m"
        );
        server.run(0, &script)?;
        thread::sleep(SETTLE_TIME);
        let pids = COSTS
            .iter()
            .map(|(_, node, names)| server.cluster.pids(*node, &format!("pgrep --older 10 {names}")));
        let pids: Vec<_> = pids.collect::<Result<_>>()?;
        let read = || {
            pids.iter()
                .map(|all| all.iter().copied().map(usage).sum::<Result<Usage>>())
                .collect::<Result<Vec<_>>>()
        };
        let (before, begun) = (read()?, Instant::now());
        thread::sleep(plan.idle);
        for (((name, ..), before), now) in COSTS.iter().zip(before).zip(read()?) {
            report.add(
                name,
                &format!("cpu_{count}"),
                (now.cpu - before.cpu).div_duration_f64(begun.elapsed()) * 100.0,
            );
            report.add(name, &format!("pss_{count}"), (now.pss >> 20) as f64);
        }
    }
    Ok(())
}

/// The results as Markdown tables; empty if this part was not measured.
pub(super) fn tables(report: &Report) -> String {
    if report.count(SYSTEM, "cut_gap") == 0 {
        return String::new();
    }
    let [cut, own] = ["cut_gap", "own_start"].map(|series| report.cell(SYSTEM, series));
    let mut text = format!(
        "\n| | power cut | Compose alone starts them together |\n|---|---|---|\n| until all seven projects answer | {cut} | {own} |\n"
    );
    let _ = writeln!(
        text,
        "\n| at rest for {} s | {} |\n|---|---|---|---|---|",
        report.idle_s,
        COSTS.map(|it| it.0).join(" | ")
    );
    for count in COUNTS {
        let cells = COSTS.map(|(name, ..)| {
            let [cpu, memory] =
                ["cpu", "pss"].map(|it| report.median(name, &format!("{it}_{count}")).unwrap_or(f64::NAN));
            format!("{cpu:.1} %, {memory} MiB")
        });
        let _ = writeln!(text, "| {count} projects | {} |", cells.join(" | "));
    }
    text
}
