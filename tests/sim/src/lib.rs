//! The simulation: many cores in one simulated world, and what must hold in it.
//!
//! ```text
//! scenario ──▶ world ──▶ corosync   rings, quorum, ordered messages, their semantics under faults
//!   (faults)    (time)   reports    when daemons learn of rings and quorum
//!                        lines      delay, jitter and loss
//!                        keeper     asks and votes for the holder's lease
//!                        device     the quorum device, its vote, and nodes that still claim it
//!                        machine    power, disk, the kernel's addresses with their lease
//!                        power      nodes that are switched on and off, crash or freeze
//!                        processes  daemons that start, connect and end
//!                        versions   releases that are too old
//!                        actions    carries out a core's actions: slow, failing, in order
//!                        faults     faults, and what operators do
//!                        lasting    faults that stay, and what must be served meanwhile
//!                        services   units that run, die, or are started outside sfha
//!                        roles      a service with a standby unit, and the data that each node has
//!                        copies     a replicated database, and the writes that it has acknowledged
//!                        guard      leases of units, and what ends them
//!                        fencing    drivers, and power cuts
//!                        provider   routes addresses: late, failing, not at all
//!                        watchdog   nodes that reset themselves
//!                        keys       key rotation, in and out of order
//!                        removal    removed nodes
//!                        observer   requests, their answers, and what must not be lost
//!                        overlaps   the cases of two holders, and how long each may last
//!                        checks     what must hold after every step, and at the end
//! ```
//!
//! A [`script`] states the faults that a scenario draws.
//!
//! A run depends only on its seed and scenario. A failed run is repeated with a log and with the events of every core
//! recorded as JSON lines. [`sfha_core::record::replay`] feeds such a recording to a fresh core; a failure from the
//! field becomes a test in the same way.

mod actions;
mod checks;
mod copies;
mod corosync;
mod device;
mod faults;
mod fencing;
mod fingerprint;
mod guard;
mod initial_state;
mod keeper;
mod keys;
mod lasting;
mod lines;
mod machine;
mod observer;
mod overlaps;
mod power;
mod processes;
mod provider;
mod removal;
mod reports;
mod rng;
mod roles;
mod scenario;
pub mod script;
mod services;
mod versions;
mod watchdog;
mod world;

// Only the tests allocate with it: see Cargo.toml.
use mimalloc as _;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;

use sfha_core::timing::Timing;

pub use copies::{Commit, Mishap};
pub use fencing::{Drivers, Fencing};
pub use lasting::Lasting;
pub use lines::Line;
pub use overlaps::Excuse;
pub use rng::Rng;
pub use scenario::{Fault, Scenario};
pub use world::World;

/// Fewest seeds of a scenario in `make test`; `make soak` runs more.
const MIN_SEEDS: u64 = 100;

/// The shares of all scenarios add up to about this.
const TOTAL_SEEDS: u64 = 40_000;

/// The results of many runs.
#[derive(Debug, Default)]
pub struct Summary {
    /// Runs.
    pub seeds: u64,
    /// Longest overlaps in microseconds, by their excuse.
    pub overlaps: BTreeMap<Excuse, u64>,
    /// Answers by their code.
    pub answers: BTreeMap<String, u64>,
    /// Units that the guard of their node ended.
    pub guarded: u64,
    /// Shortest time from a power cut to the start of a service elsewhere, in microseconds.
    pub quickest_takeover: Option<u64>,
    /// Nodes that were fenced.
    pub fenced: u64,
    /// Nodes that an operator confirmed as off.
    pub confirmed: u64,
    /// Nodes that were reset by their watchdog.
    pub watchdog_resets: u64,
    /// Times that a node stepped out of its ring.
    pub rings_left: u64,
    /// Runs in which the limit delayed fencings and the status of a node reported it.
    pub storms: u64,
    /// Copies of the database that were promoted.
    pub promotions: u64,
    /// Those that were rebuilt.
    pub rebuilds: u64,
    /// Turns with several events.
    pub batches: u64,
}

/// Runs one seed.
///
/// # Errors
/// What was violated, and how to reproduce it.
pub fn run(test: &str, seed: u64, scenario: &Scenario) -> Result<Summary, String> {
    let mut world = World::new(seed, scenario.clone(), false);
    match world.run() {
        Ok(()) => Ok(world.summary()),
        Err(why) => Err(report(test, seed, scenario, &why)),
    }
}

/// Repeats the run with a log.
fn report(test: &str, seed: u64, scenario: &Scenario, why: &str) -> String {
    let mut world = World::new(seed, scenario.clone(), true);
    let again =
        world.run().err().unwrap_or_else(|| "not seen again: the run is not deterministic".to_owned());
    let mut text = format!("seed {seed}: {why}\n");
    if again != why {
        let _ = writeln!(text, "the second time: {again}");
    }
    let all = std::env::var_os("SFHA_SIM_STORY").is_some();
    let _ = writeln!(text, "{}", world.story(all));
    match write_logs(test, seed, &world) {
        Ok(folder) => {
            let _ = writeln!(text, "events of every core: {}", folder.display());
        }
        Err(error) => {
            let _ = writeln!(text, "events could not be written: {error:#}");
        }
    }
    let _ = writeln!(
        text,
        "again: SFHA_SIM_SEED={seed} cargo nextest run -p sfha-sim --test simulation {test}\n\
         (SFHA_SIM_STORY=1 for the whole story)"
    );
    text
}

fn write_logs(test: &str, seed: u64, world: &World) -> anyhow::Result<PathBuf> {
    let folder = std::env::temp_dir().join("sfha-simulation").join(format!("{test}-{seed}"));
    std::fs::create_dir_all(&folder)?;
    for (index, (node, log)) in world.logs().into_iter().enumerate() {
        std::fs::write(folder.join(format!("node{node}-process{index}.jsonl")), log.to_lines()?)?;
    }
    Ok(folder)
}

/// Runs the seeds that the environment selects, by default a tenth of `count`: `SFHA_SIM_SEED` selects one.
/// `SFHA_SIM_SEEDS` is the number for all scenarios, of which this one gets its share, after the first `SFHA_SIM_FROM`.
///
/// # Panics
/// If seeds fail: with a line for each, and the story of the first.
pub fn check(test: &str, first: u64, count: u64, scenario: &Scenario) -> Summary {
    check_at_least(MIN_SEEDS, test, first, count, scenario)
}

/// The same with another minimum, for a scenario whose runs are slow.
///
/// # Panics
/// As [`check`].
pub fn check_at_least(fewest: u64, test: &str, first: u64, count: u64, scenario: &Scenario) -> Summary {
    let number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    let seeds = match (number("SFHA_SIM_SEED"), number("SFHA_SIM_SEEDS")) {
        (Some(seed), _) => seed..seed + 1,
        (None, Some(all)) => {
            let after = |all: u64| first + (all * count).div_ceil(TOTAL_SEEDS);
            let from = number("SFHA_SIM_FROM").unwrap_or_default();
            after(from)..after(from + all)
        }
        (None, None) => first..first + (count / 10).max(fewest),
    };
    let mut summary = Summary::default();
    let mut first_failure = None;
    for seed in seeds {
        let mut world = World::new(seed, scenario.clone(), false);
        // A failed assertion of the core has printed its message.
        match catch_unwind(AssertUnwindSafe(|| world.run())).unwrap_or_else(|_| Err("panicked".to_owned())) {
            Ok(()) => summary.add(world.summary()),
            Err(why) => {
                let Timing { profile, nodes, .. } = world.net.timing();
                let line = why.lines().next().unwrap_or_default();
                println!("seed {seed}: {line:.160} ({}, {nodes} nodes)", profile.name());
                first_failure.get_or_insert((seed, why));
            }
        }
        world.observer.fingerprint.print(test, seed);
    }
    if let Some((seed, why)) = first_failure {
        panic!("{}", report(test, seed, scenario, &why));
    }
    println!("{test}: {summary:?}");
    summary
}

impl Summary {
    /// # Panics
    /// When a resource was on two nodes, whatever the excuse.
    pub fn no_overlap(&self) -> &Self {
        assert!(self.overlaps.is_empty(), "{:?}", self.overlaps);
        self
    }

    /// Checks that the runs included the case that a test is about. A single seed that is repeated need not.
    ///
    /// # Panics
    /// When they did not.
    pub fn includes(&self, case: impl FnOnce(&Self) -> bool) {
        assert!(self.seeds == 1 || case(self), "the seeds do not include the tested case: {self:?}");
    }

    fn add(&mut self, other: Self) {
        self.seeds += other.seeds;
        self.guarded += other.guarded;
        self.quickest_takeover = self.quickest_takeover.into_iter().chain(other.quickest_takeover).min();
        self.fenced += other.fenced;
        self.confirmed += other.confirmed;
        self.watchdog_resets += other.watchdog_resets;
        self.rings_left += other.rings_left;
        self.storms += other.storms;
        self.promotions += other.promotions;
        self.rebuilds += other.rebuilds;
        self.batches += other.batches;
        for (why, longest) in other.overlaps {
            let entry = self.overlaps.entry(why).or_default();
            *entry = (*entry).max(longest);
        }
        for (code, count) in other.answers {
            *self.answers.entry(code).or_default() += count;
        }
    }
}
