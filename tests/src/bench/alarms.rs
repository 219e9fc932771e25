//! False alarms: clusters to which nothing happens, first on an idle machine, then on an overloaded one. One for each
//! profile of detection, side by side.
//!
//! The nodes share one machine. When that stands still itself, as a virtual one does now and then, all of them miss
//! each other, which is not the cluster's fault: such a minute does not count, and another one is watched instead.

use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::scale::{changed, rings};
use super::{Plan, Report, end, progress};
use crate::cluster::{Cluster, MAX_WAIT, MESH_IP, VIP};
use crate::lab::{AddressWatcher, LabOptions, Prober};

/// The profiles of `sfha init --profile`, and the names of their series.
pub(super) const PROFILES: [(&str, &str); 4] =
    [("metal", "alarms-metal"), ("fast", "alarms-fast"), ("lan", "alarms-lan"), ("wan", "alarms-wan")];

/// Between two probes of an address: all clusters are probed together.
const ALARM_PROBE_INTERVAL: Duration = Duration::from_millis(10);

/// The length of one observation.
const OBSERVATION_TIME: Duration = Duration::from_secs(60);

/// A thread with real-time priority that comes so late has stood still with the whole machine.
const MIN_STALL_TIME: Duration = Duration::from_millis(150);

/// Time for all nodes to rejoin.
const REJOIN_TIME: Duration = Duration::from_secs(5);

/// A cluster that is left alone.
struct Quiet {
    series: &'static str,
    cluster: Cluster,
    /// How often each node has formed a ring so far.
    rings: Vec<usize>,
}

pub(super) fn run(plan: Plan, report: &mut Report) -> Result<()> {
    let mut quiet =
        PROFILES.map(|(profile, series)| formed(profile, series)).into_iter().collect::<Result<Vec<_>>>()?;
    progress(&format!("nothing happens for {} s", plan.idle.as_secs()));
    watch(&mut quiet, "idle", plan, report)?;
    progress(&format!("nothing happens for {} s on a machine that is busy", plan.idle.as_secs()));
    let load = Load::begin()?;
    watch(&mut quiet, "load", plan, report)?;
    drop(load);
    quiet.into_iter().try_for_each(|quiet| quiet.cluster.down())
}

fn formed(profile: &str, series: &'static str) -> Result<Quiet> {
    let cluster = Cluster::fresh(LabOptions::unique("alarms").nodes(3))?;
    cluster.form_as(MESH_IP, &["--profile", profile])?;
    cluster.vip_add(0, "web", VIP)?;
    cluster.wait_active("web", &cluster.all(), MAX_WAIT)?;
    Ok(Quiet { series, rings: rings(&cluster)?, cluster })
}

fn watch(quiet: &mut [Quiet], when: &str, plan: Plan, report: &mut Report) -> Result<()> {
    let mut seen = vec![Alarms::default(); quiet.len()];
    let (mut watched, mut stalled) = (Duration::ZERO, Duration::ZERO);
    while watched < plan.idle {
        ensure!(
            stalled <= plan.idle.max(OBSERVATION_TIME * 5),
            "this machine stands still too often for a measurement"
        );
        let time = OBSERVATION_TIME.min(plan.idle - watched);
        let observers = quiet.iter().map(Quiet::observe).collect::<Result<Vec<_>>>()?;
        thread::sleep(time);
        let alarms = quiet.iter_mut().zip(observers).map(|(quiet, observation)| quiet.alarms(observation));
        let alarms = alarms.collect::<Result<Vec<_>>>()?;
        match alarms.into_iter().collect::<Option<Vec<_>>>() {
            Some(alarms) => {
                watched += time;
                for ((quiet, all), more) in quiet.iter().zip(&mut seen).zip(&alarms) {
                    all.add(more);
                    if more.rings + more.moves > 0.0 {
                        progress(&format!(
                            "after {} s {}",
                            watched.as_secs(),
                            more.summary(quiet.series, when)
                        ));
                    }
                }
            }
            None => {
                stalled += time;
                // Its effects may continue.
                thread::sleep(REJOIN_TIME);
                for quiet in quiet.iter_mut() {
                    quiet.rings = rings(&quiet.cluster)?;
                }
            }
        }
    }
    for (quiet, seen) in quiet.iter().zip(&seen) {
        progress(&seen.summary(quiet.series, when));
        report.add(quiet.series, &format!("{when}_rings"), seen.rings);
        report.add(quiet.series, &format!("{when}_moves"), seen.moves);
        report.add_ms(quiet.series, &format!("{when}_gap"), seen.gap);
        report.add_ms(quiet.series, &format!("{when}_two_holders"), seen.two_holders);
    }
    progress(&format!("not counted, since the machine itself stood still in it: {} s", stalled.as_secs()));
    Ok(())
}

/// The false alarms of one cluster.
#[derive(Default, Clone)]
struct Alarms {
    rings: f64,
    moves: f64,
    gap: Duration,
    two_holders: Duration,
}

impl Alarms {
    fn add(&mut self, more: &Self) {
        self.rings += more.rings;
        self.moves += more.moves;
        self.gap = self.gap.max(more.gap);
        self.two_holders += more.two_holders;
    }

    fn summary(&self, series: &str, when: &str) -> String {
        let Self { rings, moves, gap, two_holders } = self;
        let (gap, two_holders) = (gap.as_millis(), two_holders.as_millis());
        format!(
            "{series}, {when}: {rings} new rings, {moves} moves, {gap} ms without an answer, {two_holders} ms with two holders"
        )
    }
}

impl Quiet {
    fn observe(&self) -> Result<(AddressWatcher, Prober)> {
        let watcher = self.cluster.lab().watch_address(VIP.parse()?)?;
        let prober = self.cluster.lab().client().probe_every(VIP.parse()?, ALARM_PROBE_INTERVAL)?;
        prober.wait_answered(MAX_WAIT)?;
        watcher.wait_one_holder(MAX_WAIT)?;
        Ok((watcher, prober))
    }

    /// The observations; `None` if the machine stood still meanwhile.
    fn alarms(&mut self, (watcher, prober): (AddressWatcher, Prober)) -> Result<Option<Alarms>> {
        let (watch, probes) = (watcher.finish()?, prober.finish()?);
        let before = std::mem::replace(&mut self.rings, rings(&self.cluster)?);
        let alarms = Alarms {
            rings: changed(&before, &self.rings),
            moves: watch.holdings.len().saturating_sub(1) as f64,
            gap: probes.gap,
            two_holders: watch.two_holders,
        };
        Ok((probes.longest_send_pause < MIN_STALL_TIME).then_some(alarms))
    }
}

/// Overloads processors, memory and disk.
struct Load(Child);

impl Load {
    fn begin() -> Result<Self> {
        let arguments =
            ["--cpu", "0", "--vm", "1", "--vm-bytes", "512M", "--hdd", "1", "--temp-path", "/tmp"];
        let child =
            Command::new("stress-ng").args(arguments).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        Ok(Self(child.context("stress-ng")?))
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        // Its children end with it.
        end(&mut self.0);
    }
}
