//! One run of a script: how time passes, and what a script can expect.

use std::time::Duration;

use sfha_core::timing::Timing;
use sfha_core::{Cluster, NodeId};
use sfha_proto::status::{ClusterStatus, WaitCause};

use super::delays::{Delay, Delays};
use crate::machine::Machine;
use crate::{Excuse, World};

/// How long a script waits for a condition, unless it names a limit.
const PATIENCE: Duration = secs(90);

/// Milliseconds.
#[must_use]
pub const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// Seconds.
#[must_use]
pub const fn secs(count: u64) -> Duration {
    Duration::from_secs(count)
}

/// A script in progress. Time only passes in `wait`, `until`, `within` and `throughout`, which panic if a check fails.
pub struct Run {
    pub(super) world: World,
    pub(super) delays: Delays,
    seed: u64,
    excuse: Option<Excuse>,
}

impl Run {
    pub(super) fn new(world: World, seed: u64, excuse: Option<Excuse>) -> Self {
        Self { world, delays: Delays::default(), seed, excuse }
    }

    pub(super) fn begin(&mut self, places: &[(&str, NodeId)]) {
        self.world.switch_on();
        self.start_together(&self.world.nodes());
        self.until(|run| places.iter().all(|(name, node)| run.holds(*node, name)));
        // The first step falls anywhere between two heartbeats.
        let rest = ms(self.world.rng.range(10_000, 11_250));
        self.wait(rest);
    }

    /// Switches these nodes on. They form their first ring once all their daemons run.
    pub fn start_together(&mut self, nodes: &[NodeId]) {
        self.delay(Delay::Rings);
        nodes.iter().for_each(|node| self.power_on(*node));
        self.until(|run| nodes.iter().all(|node| run.world.daemon(*node).is_some_and(|it| it.connected)));
        self.allow(Delay::Rings);
    }

    pub(super) fn end(&mut self) {
        self.allow_all();
        self.world.units.has_slow_stops = false;
        self.world.settle();
        let outcome = self.world.run();
        self.check(outcome);
    }

    /// Lets that time pass.
    #[track_caller]
    pub fn wait(&mut self, time: Duration) {
        self.pass(time, |_| false);
    }

    /// Runs up to the first event after which the condition holds.
    #[track_caller]
    pub fn until(&mut self, condition: impl Fn(&Self) -> bool) {
        self.within(PATIENCE, condition);
    }

    /// The same, and it must not take longer than `limit`.
    #[track_caller]
    pub fn within(&mut self, limit: Duration, condition: impl Fn(&Self) -> bool) {
        if !self.pass(limit, condition) {
            self.fail(&format!("what the script expects does not happen within {limit:?}"));
        }
    }

    /// The condition holds now, and after each event in that time.
    #[track_caller]
    pub fn throughout(&mut self, time: Duration, condition: impl Fn(&Self) -> bool) {
        if self.pass(time, |run| !condition(run)) {
            self.fail(&format!("what the script expects does not last for {time:?}"));
        }
    }

    /// Returns whether the condition has ended the wait.
    #[track_caller]
    fn pass(&mut self, time: Duration, condition: impl Fn(&Self) -> bool) -> bool {
        let end = self.after(time);
        while !condition(self) {
            let Some(event) = self.world.advance(end) else {
                self.world.now = end;
                return false;
            };
            let Some(event) = self.delays.filter(event, self.world.now) else { continue };
            let outcome = self.world.step(event);
            self.check(outcome);
        }
        true
    }

    #[track_caller]
    fn check(&self, outcome: Result<(), String>) {
        if let Err(why) = outcome {
            self.fail(&why);
        }
        if let Some(excuse) = self.world.overlaps.longest.keys().find(|it| Some(**it) != self.excuse) {
            self.fail(&format!("a resource is on two nodes, and the script does not excuse {excuse:?}"));
        }
    }

    /// The world's clock after that time.
    pub(super) fn after(&self, time: Duration) -> u64 {
        self.world.now + u64::try_from(time.as_micros()).unwrap_or_default()
    }

    #[track_caller]
    fn fail(&self, why: &str) -> ! {
        if self.world.story.is_none() {
            // Without a message: the run is repeated with a log.
            std::panic::resume_unwind(Box::new(()));
        }
        let story = self.world.story(std::env::var_os("SFHA_SIM_STORY").is_some());
        panic!("seed {}: {why}\n{story}(SFHA_SIM_STORY=1 for the whole story)", self.seed);
    }

    /// The node's kernel has that VIP, or the unit of that service runs there and has finished its start.
    #[must_use]
    pub fn holds(&self, node: NodeId, name: &str) -> bool {
        let (Some(machine), now) = (self.world.machines.get(&node), self.world.now) else { return false };
        let serves = |unit: &String| machine.runs_unit(unit, now) && !machine.unserved.contains(unit);
        match machine.disk.vips.get(name) {
            Some(vip) => machine.answers(vip.address.addr(), now).is_some(),
            None => serves(&machine.disk.services[name].unit),
        }
    }

    /// The safety times of this cluster.
    #[must_use]
    pub fn timing(&self) -> Timing {
        self.world.net.timing()
    }

    /// Some node holds it.
    #[must_use]
    pub fn is_served(&self, name: &str) -> bool {
        self.world.machines.keys().any(|node| self.holds(*node, name))
    }

    /// The node has a daemon, and this is true of its core.
    pub fn core(&self, node: NodeId, is_true: impl FnOnce(&Cluster) -> bool) -> bool {
        self.world.daemon(node).is_some_and(|daemon| is_true(&daemon.core))
    }

    /// The node has a daemon, and this is true of its status.
    pub fn shows(&self, node: NodeId, is_true: impl FnOnce(ClusterStatus) -> bool) -> bool {
        self.core(node, |core| is_true(core.status()))
    }

    /// The status of that node names this reason for the wait of a service.
    #[must_use]
    pub fn waits_for(&self, node: NodeId, cause: WaitCause) -> bool {
        self.shows(node, |status| {
            status.services.iter().flat_map(|it| &it.waits_for).any(|it| it.code == cause)
        })
    }

    pub(super) fn machine(&mut self, node: NodeId) -> &mut Machine {
        self.world.machines.get_mut(&node).expect("the script names a node of its cluster")
    }
}
