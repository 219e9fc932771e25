//! What sfha costs and how long it takes, beside keepalived and Pacemaker in the same lab, at the same prober.
//!
//! Every number is taken from outside: silences by a client that asks every half a millisecond and learns moves from
//! gratuitous ARP alone, holders by the kernels of the nodes, memory and processor time by `/proc`. Only the moment at
//! which Corosync reported a lost node comes from the journal of `sfhad`.

mod alarms;
mod console;
mod databases;
mod decisions;
mod docker;
mod holding;
mod keepalived;
mod large_volumes;
mod lasting;
mod many;
mod many_services;
mod pacemaker;
mod page;
mod peers;
mod picture;
mod report;
mod rest;
mod scale;
mod series;
mod server;
mod services;
mod sfha;
mod sites;
mod volumes;
mod wireguard;

use std::net::IpAddr;
use std::process::Child;
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use clap::ValueEnum as _;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::cluster::{Cluster, MAX_WAIT, Usage, usage};
use crate::lab::{AddressWatcher, Lab, ProbeReport, Prober, WatchReport};

pub use page::write;
pub use report::{Limit, Report};
pub use series::Series;

/// How much is measured.
#[derive(Debug, Clone, Copy)]
pub struct Plan {
    /// Runs of each fault.
    pub runs: usize,
    /// How long the idle cluster is observed.
    pub idle: Duration,
    /// Whether keepalived and Pacemaker are measured too.
    pub peers: bool,
    /// Size of the big cluster.
    pub nodes: usize,
}

/// What can be measured by itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Part {
    /// Three nodes and what happens to them, beside keepalived and Pacemaker.
    Faults,
    /// A service and its VIP after a power cut: by profile, with fencing, and with Pacemaker's defaults.
    Services,
    /// PostgreSQL, beside Patroni.
    Databases,
    /// Applications with replicated folders, beside Compose alone.
    Volumes,
    /// Many files on the real disk, beside rsync and an older sfha.
    LargeVolumes,
    /// A server with many projects, beside Compose alone.
    Server,
    /// Docker itself, with 38 containers and 10 GB of images, beside a plain Docker.
    Docker,
    /// Three sites on lines, beside keepalived, Pacemaker and Patroni.
    Sites,
    /// Up to 256 VIPs, beside keepalived.
    ManyVips,
    /// Up to 256 services, beside `systemctl`.
    ManyServices,
    /// Packets and processor time at rest.
    Rest,
    /// Planned moves, and a holder that is cut off and lives.
    Holding,
    /// Sixteen nodes: joins and new keys.
    Scale,
    /// Three nodes and five hundred peers that are not members.
    Peers,
    /// Clusters to which nothing happens, on an idle and on a busy machine: false alarms.
    Alarms,
    /// The device of the mesh: many peers, much traffic.
    Wireguard,
    /// The decisions: how long a core takes for an event.
    Decisions,
    /// The console, before a simulated daemon.
    Console,
}

impl Part {
    /// The name that `--only` takes.
    pub fn name(self) -> String {
        self.to_possible_value().map(|it| it.get_name().to_owned()).unwrap_or_default()
    }
}

/// Measures one part, with progress on standard error. If the part fails, the report has what was measured until then.
pub fn run(plan: Plan, part: Part) -> (Report, Result<()>) {
    let mut report = Report::new(plan);
    let outcome = match part {
        Part::Faults => faults(plan, &mut report),
        Part::Services => services::run(plan, &mut report),
        Part::Databases => databases::run(plan, &mut report),
        Part::Volumes => volumes::run(plan, &mut report),
        Part::LargeVolumes => large_volumes::run(plan, &mut report),
        Part::Server => server::run(plan, &mut report),
        Part::Docker => docker::run(plan, &mut report),
        Part::Sites => sites::run(plan, &mut report),
        Part::ManyVips => many::run(plan, &mut report),
        Part::ManyServices => many_services::run(plan, &mut report),
        Part::Rest => rest::run(plan, &mut report),
        Part::Holding => holding::run(plan, &mut report),
        Part::Scale => scale::run(plan, &mut report),
        Part::Peers => peers::run(plan, &mut report),
        Part::Alarms => alarms::run(plan, &mut report),
        Part::Wireguard => wireguard::run(plan, &mut report),
        Part::Decisions => decisions::run(plan, &mut report),
        Part::Console => console::run(plan, &mut report),
    };
    (report, outcome)
}

fn faults(plan: Plan, report: &mut Report) -> Result<()> {
    let cluster = sfha::formed(plan, report)?;
    sfha::idle(&cluster, plan, report)?;
    sfha::faults(&cluster, sfha::SFHA, plan, report)?;
    sfha::leave(&cluster)?;
    if plan.peers {
        for settings in keepalived::SETTINGS {
            keepalived::faults(&cluster, settings, plan, report)?;
        }
        pacemaker::faults(&cluster, plan, report)?;
    }
    cluster.down()?;
    sfha::without_mesh(plan, report)?;
    report.compare();
    Ok(())
}

/// Programs that run once on each node: their system, and their processes on this machine.
type Processes = Vec<(&'static str, Vec<u32>)>;

/// Those of units, on all nodes where they run.
fn unit_processes(cluster: &Cluster, units: &[(&'static str, &str)]) -> Result<Processes> {
    let mut found = Vec::new();
    for node in cluster.all() {
        for (system, unit) in units {
            found.push((*system, cluster.unit_pids(node, unit)?));
        }
    }
    found.retain(|(_, pids)| !pids.is_empty());
    Ok(found)
}

/// Their resource usage while idle.
fn resting(processes: Processes, plan: Plan, report: &mut Report) -> Result<()> {
    let sum = |pids: &[u32]| -> Result<Usage> { pids.iter().map(|pid| usage(*pid)).sum() };
    let before: Vec<Usage> = processes.iter().map(|(_, pids)| sum(pids)).collect::<Result<_>>()?;
    let start = Instant::now();
    thread::sleep(plan.idle);
    for ((system, pids), before) in processes.iter().zip(before) {
        let now = sum(pids)?;
        let share = (now.cpu - before.cpu).as_secs_f64() / start.elapsed().as_secs_f64();
        let mib = |bytes: u64| (bytes as f64 / f64::from(1 << 20) * 100.0).round() / 100.0;
        report.add(system, "rss_mib", mib(now.rss));
        report.add(system, "pss_mib", mib(now.pss));
        report.add(system, "cpu_percent", (share * 100_000.0).round() / 1000.0);
    }
    Ok(())
}

fn progress(what: &str) {
    eprintln!("bench: {what}");
}

/// Ends a program as a person would, and waits for it.
fn end(child: &mut Child) {
    if let Ok(pid) = i32::try_from(child.id()) {
        let _ = kill(Pid::from_raw(pid), Signal::SIGTERM);
    }
    let _ = child.wait();
}

/// How often a client asks an address under observation: no silence is known more exactly than this.
const PROBES: Duration = Duration::from_micros(500);

/// An address under observation, from before a fault to after it.
struct Observation {
    watcher: AddressWatcher,
    prober: Prober,
}

/// The effects of a fault.
struct Seen {
    probes: ProbeReport,
    watch: WatchReport,
    watch_start: std::time::Instant,
}

impl Observation {
    /// Begins when the address answers, and returns its holder.
    fn on(lab: &Lab, ip: IpAddr) -> Result<(Self, usize)> {
        let watcher = lab.watch_address(ip)?;
        let prober = lab.client().probe_every(ip, PROBES)?;
        prober.wait_answered(MAX_WAIT)?;
        let holder = watcher.wait_one_holder(MAX_WAIT)?;
        Ok((Self { watcher, prober }, holder))
    }

    /// Waits until another node has the address and answers.
    fn wait_moved(&self, from: usize) -> Result<usize> {
        let others = || {
            let mut holders = self.watcher.holders();
            holders.retain(|holder| *holder != from);
            holders
        };
        let next = crate::lab::wait_for("another holder", MAX_WAIT, || others().first().copied())?;
        self.prober.wait_answered_by(next, MAX_WAIT)?;
        Ok(next)
    }

    fn finish(self) -> Result<Seen> {
        let watch_start = self.watcher.started();
        Ok(Seen { probes: self.prober.finish()?, watch: self.watcher.finish()?, watch_start })
    }
}

impl Seen {
    /// When the first holding of a node ended.
    fn end_of(&self, node: usize) -> Result<std::time::Instant> {
        let held = self.watch.holdings.iter().find(|holding| holding.node == node);
        Ok(self.watch_start + held.context("it had the address")?.until)
    }

    /// The longest silence, if the prober itself was steady enough to measure it.
    fn gap(&self) -> Result<Duration> {
        ensure!(
            self.probes.longest_send_pause < self.probes.gap.max(Duration::from_millis(50)),
            "this machine is too busy to measure: the prober stood still for {:?}",
            self.probes.longest_send_pause
        );
        Ok(self.probes.gap)
    }
}
