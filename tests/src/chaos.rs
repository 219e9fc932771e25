//! Random faults against a whole cluster, from a seed, round after round: while they last nothing may be in two
//! places, and once they are over everything has to be well again, with whatever was acknowledged.
//!
//! ```text
//!  schedule   what goes wrong, when, for how long: a function of the seed
//!  faults     how it is brought about and ended in the lab
//!  changes    what operators did meanwhile, and what is to be left of it
//!  holders    whether something was on two nodes
//!  availability  whether a majority served during one fault that lasted
//!  promise    whether a failure is survived as soon as a status says so
//!  homes      the faults of a home behind a router, on clusters of their own
//! ```
//!
//! A round is repeated, on a new cluster, with its own seed: what the cluster was by then is not.

mod availability;
mod changes;
mod faults;
mod holders;
pub mod homes;
mod promise;
mod schedule;

use std::fmt::Write as _;
use std::net::IpAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use sfha_proto::status::ServiceState;

use crate::cluster::{Cluster, MAX_WAIT, NOTED_UNIT, Run, VIP, at_once, killed_at, lapsed_at, now};
use crate::lab::{AddressWatcher, LabOptions, Node, Prober, wait_until};
use crate::rng::Rng;

use changes::Changes;
use holders::PermittedOverlaps;
pub use schedule::{Fault, Schedule, Step};

/// From the end of the last fault until everything is well. The longest road: a daemon that systemd gives up
/// for a while, behind a service's stop time.
const HEALED_WITHIN: Duration = Duration::from_secs(60);

/// The second VIP; the first is that of most tests.
const SECOND_VIP: &str = "10.77.0.101";

/// A disk for what a daemon keeps, in bytes: a hundred times of that.
const DISK: u64 = 32 << 20;

/// Slow enough not to be the load itself.
const PROBES: Duration = Duration::from_millis(10);

/// What a machine does within this time when it moves again, nanoseconds, happened together.
const TOGETHER_NS: u128 = 1_000_000_000;

/// What is to be done.
#[derive(Debug, Clone, Copy)]
pub struct Options {
    /// The seed of the first round; that of the next is greater by one.
    pub seed: u64,
    /// Nodes.
    pub nodes: usize,
    /// No round begins after that time.
    pub time: Duration,
}

/// The totals of a run.
#[derive(Debug, Default, Clone)]
pub struct Summary {
    /// Rounds.
    pub rounds: u64,
    /// Faults.
    pub faults: usize,
    /// Changes that were acknowledged.
    pub acknowledged: usize,
    /// Faults that found nothing to do it to: a node that was off, a process that did not run.
    pub missed: usize,
    /// The longest time to be well again.
    pub slowest: Duration,
    /// Rounds in which a majority had to serve.
    pub survivable: u64,
    /// The longest interruption of a VIP in these.
    pub longest_interruption: Duration,
}

/// Runs rounds until the time is over.
///
/// # Errors
/// What was violated, with the round's seed and its story.
pub fn run(options: Options) -> Result<Summary> {
    let seeds = (options.seed..).zip(0..);
    let rounds = seeds.map(|(seed, round)| {
        (format!("seed {seed}"), Schedule::new(&mut Rng::new(seed), options.nodes, round))
    });
    run_rounds(lab_of(options.nodes).with_lines(), options.time, rounds, true)
}

/// Runs these rounds, each named.
///
/// # Errors
/// As [`run`].
pub fn replay(nodes: usize, rounds: Vec<(String, Schedule)>) -> Result<Summary> {
    // Even a good line changes the timing a little, on which a recorded race may depend.
    let needs_lines =
        rounds.iter().flat_map(|(_, round)| &round.steps).any(|step| step.fault.line().is_some());
    let lab = if needs_lines { lab_of(nodes).with_lines() } else { lab_of(nodes) };
    run_rounds(lab, Duration::MAX, rounds.into_iter(), false)
}

fn lab_of(nodes: usize) -> LabOptions {
    LabOptions::unique("chaos").nodes(nodes).disk(faults::STATE, DISK)
}

fn run_rounds(
    lab: LabOptions,
    time: Duration,
    rounds: impl Iterator<Item = (String, Schedule)>,
    tests_promise: bool,
) -> Result<Summary> {
    let cluster = Cluster::formed_in(lab)?;
    let chaos = Chaos { tests_promise, ..Chaos::new(cluster)? };
    let start = Instant::now();
    let mut summary = Summary::default();
    let mut changes = Changes::default();
    for (name, schedule) in rounds {
        if start.elapsed() >= time {
            break;
        }
        let story = Story::default();
        let result = chaos.round(&schedule, &mut changes, &story, &mut summary);
        let healed = result.with_context(|| {
            let (cluster, journals) = (chaos.cluster.describe(), chaos.journals(story.start.elapsed()));
            format!("round with the {name}:\n{schedule}\n{}\n{cluster}\n{journals}", story.text())
        })?;
        summary.rounds += 1;
        summary.faults += schedule.steps.len();
        summary.slowest = summary.slowest.max(healed);
        summary.acknowledged = changes.acknowledged();
        eprintln!("round {}, {name}: well again after {healed:.1?}", summary.rounds);
    }
    chaos.cluster.down()?;
    Ok(summary)
}

/// What was done and seen, with its moment.
#[derive(Debug)]
struct Story {
    start: Instant,
    lines: Mutex<Vec<String>>,
}

impl Default for Story {
    fn default() -> Self {
        Self { start: Instant::now(), lines: Mutex::default() }
    }
}

impl Story {
    fn log(&self, what: &str) {
        let line = format!("{:7.3} {what}", self.start.elapsed().as_secs_f64());
        self.lines.lock().unwrap_or_else(PoisonError::into_inner).push(line);
    }

    fn text(&self) -> String {
        self.lines.lock().unwrap_or_else(PoisonError::into_inner).join("\n")
    }
}

/// When the power of a node was cut, and what else the checks have to know.
#[derive(Debug, Default)]
struct Ends {
    cuts: Mutex<Vec<(usize, u128)>>,
    permitted: Mutex<PermittedOverlaps>,
}

impl Ends {
    fn cut(&self, node: usize) {
        self.cuts.lock().unwrap_or_else(PoisonError::into_inner).push((node, now()));
    }

    fn permitted(&self) -> MutexGuard<'_, PermittedOverlaps> {
        self.permitted.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The nodes share the machine's clock: sfhad gets one that can be set, at its next start.
fn give_a_clock_of_its_own(node: &Node) -> Result<()> {
    let library = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1";
    node.exec_ok(&["test", "-e", library]).context("libfaketime")?;
    let clock = faults::CLOCK;
    let unit = format!(
        "[Service]\nEnvironment=LD_PRELOAD={library} FAKETIME_TIMESTAMP_FILE={clock} FAKETIME_NO_CACHE=1 \
         FAKETIME_DONT_FAKE_MONOTONIC=1\n"
    );
    node.exec_ok(&["mkdir", "-p", "/etc/systemd/system/sfha.service.d"])?;
    node.write_file("/etc/systemd/system/sfha.service.d/clock.conf", &unit)?;
    node.sh("systemctl daemon-reload && systemctl restart sfha.service").map(drop)
}

struct Chaos {
    cluster: Cluster,
    watched: Vec<(&'static str, AddressWatcher, Prober)>,
    ends: Ends,
    /// A fault that powers a node off holds its lock until it has booted, which may take longer than scheduled on a
    /// busy machine.
    power: Vec<Mutex<()>>,
    /// Each round ends with one more power cut.
    tests_promise: bool,
    kills: Logged,
    lapses: Logged,
}

/// Nodes, and the times of one kind of line in their journals.
type Logged = Mutex<Vec<(usize, u128)>>;

impl Chaos {
    fn new(cluster: Cluster) -> Result<Self> {
        let mut watched = Vec::new();
        for (name, ip) in [("web", VIP), ("db", SECOND_VIP)] {
            let address: IpAddr = ip.parse()?;
            let watcher = cluster.lab().watch_address(address)?;
            let prober = cluster.lab().client().probe_every(address, PROBES)?;
            cluster.vip_add(0, name, ip)?;
            watched.push((name, watcher, prober));
        }
        cluster.install_noted()?;
        let _: serde_json::Value =
            cluster.ask(0, &["service", "add", "app", NOTED_UNIT, "--stop-timeout", "2s"])?;
        for node in cluster.lab().nodes() {
            give_a_clock_of_its_own(node)?;
        }
        let node = cluster.node(0);
        node.sh("cat >>/etc/sfha/config.yml <<END\n\
             constraints:\n\
             - {type: colocation, resource: app, with: web}\n\
             - {type: order, first: web, then: app}\n\
             END\n\
             sfha reload --yes")?;
        let power = cluster.all().iter().map(|_| Mutex::default()).collect();
        let chaos = Self {
            cluster,
            watched,
            ends: Ends::default(),
            power,
            tests_promise: false,
            kills: Logged::default(),
            lapses: Logged::default(),
        };
        // The daemons have just restarted.
        chaos.healed(&Story::default())?;
        chaos.clocks_can_be_set()?;
        chaos.healed(&Story::default())?;
        Ok(chaos)
    }

    fn power_of(&self, node: usize) -> MutexGuard<'_, ()> {
        self.power[node].lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether a daemon's clock can be set, as the faults do: a day ahead, it must report tomorrow's date.
    fn clocks_can_be_set(&self) -> Result<()> {
        let all = self.cluster.lab().nodes();
        for node in all {
            faults::set_clock(node, 86_400)?;
        }
        let _: serde_json::Value = self.cluster.ask(0, &["failover"])?;
        for node in self.cluster.all() {
            let tomorrow = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(20);
            let told = || {
                let history: serde_json::Value = self.cluster.ask(node, &["history"]).ok()?;
                let times = history["events"].as_array()?.iter().filter_map(|event| event["time"].as_str());
                times.filter_map(|time| time.parse::<jiff::Timestamp>().ok()).max()
            };
            let what = format!("node{} to believe that it is tomorrow", node + 1);
            wait_until(&what, MAX_WAIT, || told().is_some_and(|time| time > tomorrow))?;
        }
        for node in all {
            faults::set_clock(node, 0)?;
        }
        Ok(())
    }

    /// Returns the time to be well again.
    fn round(
        &self,
        schedule: &Schedule,
        changes: &mut Changes,
        story: &Story,
        summary: &mut Summary,
    ) -> Result<Duration> {
        let start = Instant::now();
        let (served, outcomes) = thread::scope(|scope| {
            let steps: Vec<_> = schedule
                .steps
                .iter()
                .map(|step| {
                    scope.spawn(move || {
                        thread::sleep(step.at.saturating_sub(start.elapsed()));
                        self.bring_about(step, start, story)
                    })
                })
                .collect();
            let end = schedule.steps.iter().map(|step| start + step.at + step.lasts).max();
            let served = end
                .filter(|_| schedule.is_survivable)
                .map(|end| self.watch_availability(end, schedule.longest_round_trip()));
            (served, steps.into_iter().map(|step| step.join()).collect::<Vec<_>>())
        });
        // Whatever a fault could not end by itself.
        self.cluster.lab().heal()?;
        if let Some(interruption) = served.transpose()? {
            summary.survivable += 1;
            summary.longest_interruption = summary.longest_interruption.max(interruption);
        }
        for (step, outcome) in schedule.steps.iter().zip(outcomes) {
            let Ok(outcome) = outcome else { bail!("{step} panicked") };
            let outcome = outcome.with_context(|| step.to_string())?;
            summary.missed += usize::from(outcome == faults::Outcome::Missed);
            changes.note(&step.fault, outcome);
        }
        if self.tests_promise {
            let last_fault = schedule.steps.iter().map(|step| step.at).max().unwrap_or_default();
            self.test_promise(start + last_fault, story)?;
        }
        let healed = self.healed(story)?;
        self.check(changes)?;
        changes.clear(&self.cluster)?;
        Ok(healed)
    }

    /// Waits until every node is in step and everything is served.
    fn healed(&self, story: &Story) -> Result<Duration> {
        let start = Instant::now();
        story.log("no more faults");
        let all = self.cluster.all();
        let left = || HEALED_WITHIN.saturating_sub(start.elapsed());
        self.cluster.wait_in_step(&all, left())?;
        for (name, watcher, prober) in &self.watched {
            // It may move once more when the whole machine has stood still.
            let there =
                || self.cluster.active_on(name, &all).is_some_and(|holder| watcher.holders() == [holder]);
            wait_until(&format!("{name} to be where all say that it is"), left(), there)
                .with_context(|| self.cluster.describe())?;
            prober.wait_answered_again(left())?;
        }
        wait_until("the service to be active where its address is", left(), || {
            let seen: Vec<_> = all.iter().map(|node| self.service_beside_its_address(*node)).collect();
            seen.iter().all(|holder| holder.is_some() && *holder == seen[0])
        })?;
        Ok(start.elapsed())
    }

    fn service_beside_its_address(&self, node: usize) -> Option<String> {
        let status = self.cluster.look(node)?;
        let service = status.services.into_iter().find(|service| service.name == "app")?;
        let vip = status.vips.into_iter().find(|vip| vip.name == "web")?;
        service
            .holder
            .filter(|holder| service.state == ServiceState::Active && vip.holder.as_ref() == Some(holder))
    }

    /// What the nodes wrote in that time.
    fn journals(&self, time: Duration) -> String {
        let since = format!("-{}s", time.as_secs() + 1);
        let units = ["sfha.service", "corosync.service", "sfha-wg.service", "sfha-guard.service"];
        let units: Vec<&str> = units.into_iter().flat_map(|unit| ["-u", unit]).collect();
        let args = [&units[..], &["-o", "short-precise", "--since", &since]].concat();
        let nodes = self.cluster.lab().nodes().iter();
        let journal = |node: &Node| node.journal(&args).unwrap_or_else(|error| format!("{error:#}\n"));
        nodes.map(|node| format!("--- {}\n{}", node.name(), journal(node))).collect()
    }

    /// Returns the nodes and times of the events that `what` finds in the daemons' journals. `known` keeps what earlier
    /// rounds have read, because a journal drops its oldest lines in a long run.
    fn logged_times(&self, known: &Logged, what: impl Fn(&str) -> Vec<u128>) -> Result<Vec<(usize, u128)>> {
        let mut all = known.lock().unwrap_or_else(PoisonError::into_inner);
        for node in self.cluster.lab().nodes() {
            let log =
                node.journal(&["-u", "sfha.service", "-u", "sfha-guard.service", "-o", "short-unix"])?;
            all.extend(what(&log).into_iter().map(|at| (node.index(), at)));
        }
        all.sort_unstable();
        all.dedup();
        Ok(all.clone())
    }

    fn check(&self, changes: &Changes) -> Result<()> {
        for (name, watcher, _) in &self.watched {
            let twice = self.ends.permitted().two_holders(watcher.started(), &watcher.report().holdings);
            ensure!(twice.is_empty(), "{name} was on two nodes: {twice:#?}");
        }
        let mut ends = self.ends.cuts.lock().unwrap_or_else(PoisonError::into_inner).clone();
        ends.extend(self.logged_times(&self.kills, killed_at)?);
        let runs = self.cluster.noted_runs(&ends)?;
        let twice = at_once(&runs, &self.ends.permitted().awakening());
        ensure!(twice.is_empty(), "the service ran twice: {twice:#?}\nof {:#?}", tail(&runs));
        let lapsed = self.logged_times(&self.lapses, lapsed_at)?;
        let just_then = |run: &&Run| {
            lapsed.iter().any(|(node, at)| *node == run.node && at.abs_diff(run.from) < TOGETHER_NS)
        };
        let alone: Vec<_> = runs.iter().filter(|run| !run.with_address && !just_then(run)).collect();
        ensure!(alone.is_empty(), "the service began without its address: {alone:#?}");
        let mut text = String::new();
        for node in self.cluster.lab().nodes() {
            let log = node.journal(&["-u", "sfha.service", "-u", "sfha-wg.service", "-o", "cat"])?;
            for line in log.lines().filter(|line| line.contains("panicked at")) {
                writeln!(text, "{}: {line}", node.name())?;
            }
        }
        ensure!(text.is_empty(), "a daemon panicked:\n{text}");
        changes.check(&self.cluster)
    }
}

fn tail<T>(items: &[T]) -> &[T] {
    &items[items.len().saturating_sub(8)..]
}
