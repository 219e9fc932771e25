//! Replicated folders: how long an application is away, beside its own stop and start, and how much a copy writes.

use std::fmt::Write as _;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};

use super::{Plan, Report, progress};
use crate::application::{Application, FOLDER, Site, Uploader};
use crate::cluster::VIP;
use crate::lab::Node;

const APPLICATIONS: [(Application, &str); 2] =
    [(Application::WordPress, "WordPress, MariaDB"), (Application::MediaWiki, "MediaWiki, SQLite")];

/// The series, and how Compose alone ends the application before it starts it again.
const RESTARTS: [(&str, &str); 2] =
    [("own_crash", "docker kill $(docker ps --quiet)"), ("own_restart", "docker-compose stop")];

/// The series, which are also their names, and what runs in the replicated folder.
const LOADS: [(&str, &str); 2] =
    [("idle", "sleep infinity"), ("one line of log a second", "while sleep 1; do date >>files/log; done")];

const WEAR: &str = "volume";
const SETTLE_TIME: Duration = Duration::from_secs(3);

/// btrfs commits what follows from earlier changes within 30 s.
const COMMIT_TIME: Duration = Duration::from_secs(35);

pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    for (application, name) in APPLICATIONS {
        progress(name);
        let site = Site::new(application)?;
        under_compose(&site, application.name(), plan, report)?;
        under_sfha(&site, application.name(), plan, report)?;
    }
    wear(plan, report)
}

/// The longest time without an acknowledged upload.
fn silence<T>(uploader: &Uploader, fault: impl FnOnce() -> Result<T>) -> Result<Duration> {
    thread::sleep(SETTLE_TIME);
    let begun = Instant::now();
    fault()?;
    uploader.wait_written()?;
    Ok(uploader.longest_silence(begun))
}

fn under_compose(site: &Site, system: &str, plan: Plan, report: &mut Report) -> Result<()> {
    let node = site.cluster.node(0);
    let uploader = Uploader::start(site, node.ip())?;
    for (series, end) in RESTARTS.repeat(plan.runs) {
        let restart = || node.sh(&format!("cd {FOLDER}; {end}; docker-compose up --detach"));
        report.add_ms(system, series, silence(&uploader, restart)?);
    }
    Ok(())
}

fn under_sfha(site: &Site, system: &str, plan: Plan, report: &mut Report) -> Result<()> {
    site.replicate()?;
    let uploader = Uploader::start(site, VIP.parse()?)?;
    for _ in 0..plan.runs {
        let [primary, ..] = site.repair()?;
        report.add_ms(system, "cut_gap", silence(&uploader, || primary.cut())?);
        let [primary, ..] = site.repair()?;
        report.add_ms(system, "move_gap", silence(&uploader, || primary.sh("sfha failover app"))?);
    }
    Ok(())
}

fn wear(plan: Plan, report: &mut Report) -> Result<()> {
    progress("writes of a copy");
    let site = Site::new(Application::Plain)?;
    site.replicate()?;
    let [primary, copy, _] = site.repair()?;
    for (series, load) in LOADS {
        let _load = primary.spawn(&["sh", "-ec", &format!("cd {FOLDER}; {load}")])?;
        thread::sleep(COMMIT_TIME);
        let (before, start) = (bytes_written(copy)?, Instant::now());
        thread::sleep(plan.idle);
        let rate = (bytes_written(copy)? - before) / start.elapsed().as_secs_f64();
        report.add(WEAR, series, rate * 86_400.0 / 1e9);
    }
    Ok(())
}

/// To the volume's loop device.
pub(super) fn bytes_written(node: &Node) -> Result<f64> {
    let device = node.sh("basename $(findmnt -fvno SOURCE /var/lib/sfha-volumes/app)")?;
    let counters = std::fs::read_to_string(format!("/sys/block/{}/stat", device.trim()))?;
    Ok(counters.split_whitespace().nth(6).context("no sectors")?.parse::<f64>()? * 512.0)
}

/// In Markdown; empty if this part was not measured.
pub(super) fn tables(report: &Report) -> String {
    if report.count(Application::WordPress.name(), "own_crash") == 0 {
        return String::new();
    }
    let mut text = "\n| no upload is acknowledged | power cut | Compose alone: kill, start | planned move | Compose alone: stop, start |\n|---|---|---|---|---|\n".to_owned();
    for (application, name) in APPLICATIONS {
        let cells = ["cut_gap", "own_crash", "move_gap", "own_restart"]
            .map(|series| report.cell(application.name(), series));
        let _ = writeln!(text, "| {name} | {} |", cells.join(" | "));
    }
    let _ =
        writeln!(text, "\n| a copy writes to its image | GB a day, from {} s |\n|---|---|", report.idle_s);
    for (series, _) in LOADS {
        text.extend(report.median(WEAR, series).map(|amount| format!("| {series} | {amount:.1} |\n")));
    }
    text
}
