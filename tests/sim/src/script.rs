//! Scripts: a stated cluster, and steps in a stated order. The model is etcd raft's interaction tests.
//!
//! A script begins once every resource is active on its node. All checks of the world apply, and no overlap is excused
//! unless the script names the excuse. After the last step everything is repaired, and the cluster must recover. The
//! seeds only vary how long messages and actions take.

mod delays;
mod run;
mod steps;

use std::panic::{AssertUnwindSafe, catch_unwind};

use sfha_core::config::resources::{Constraint, Service};
use sfha_core::timing::Profile;
use sfha_core::{ClusterState, Command, NodeId};

pub use self::delays::Delay;
pub use self::run::{Run, ms, secs};
pub use crate::versions::Version;
use crate::{Commit, Excuse, Fencing, Rng, Scenario, World, copies, initial_state};

/// The cluster of a script.
#[derive(Debug)]
#[must_use]
pub struct Script {
    scenario: Scenario,
    state: ClusterState,
    /// Where each resource is when the script begins.
    places: Vec<(&'static str, NodeId)>,
    has_slow_stops: bool,
    excuse: Option<Excuse>,
    seeds: u64,
}

impl Script {
    /// Nodes 1 to `count`, with the profile `lan` and no resources.
    pub fn nodes(count: u64) -> Self {
        let scenario = Scenario {
            bad_release_after_death: false,
            leased: false,
            two_node: count == 2,
            ..Scenario::strict((count, count), &[])
        };
        let mut state = initial_state::draw(count, (0, 0), &mut Rng::new(0));
        state.vips.clear();
        Self { scenario, state, places: Vec::new(), has_slow_stops: false, excuse: None, seeds: 6 }
    }

    /// The VIP `vip`, which prefers that node.
    pub fn vip_on(mut self, node: NodeId) -> Self {
        let address = "10.0.0.100/24".parse().unwrap_or_default();
        let _ = self.state.apply(&Command::AddVip { name: "vip".to_owned(), address, interface: None });
        self.state.vips.values_mut().for_each(|vip| vip.prefer = vec![format!("node{node}")]);
        self.places.push(("vip", node));
        self
    }

    /// The service `app`, which prefers that node. Its stop timeout is 15 s.
    pub fn app_on(self, node: NodeId) -> Self {
        self.service("app", node, Service { stop_timeout_ms: 15_000, ..Service::new("app.service") })
    }

    /// The service `web`, which prefers that node and starts after `app`.
    pub fn web_on(mut self, node: NodeId) -> Self {
        self.state.constraints.push(Constraint::Order { first: "app".to_owned(), then: "web".to_owned() });
        self.service("web", node, Service::new("web.service"))
    }

    /// The replicated service `db`, whose first primary is that node.
    pub fn db_on(mut self, node: NodeId, commit: Commit) -> Self {
        self.scenario.database = Some(commit);
        self.guarded().service(copies::NAME, node, copies::service())
    }

    fn service(mut self, name: &'static str, node: NodeId, service: Service) -> Self {
        let service = Service { prefer: vec![format!("node{node}")], start_timeout_ms: 2000, ..service };
        self.state.services.insert(name.to_owned(), service);
        self.places.push((name, node));
        self
    }

    /// Changes the settings of the services.
    pub fn with(mut self, change: impl FnMut(&mut Service)) -> Self {
        self.state.services.values_mut().for_each(change);
        self
    }

    /// Each stop of a service takes its whole timeout.
    pub fn slow_stops(self) -> Self {
        Self { has_slow_stops: true, ..self }
    }

    /// The guards cover the services.
    pub fn guarded(mut self) -> Self {
        self.scenario.guarded = true;
        self
    }

    /// Holders have leases. Otherwise they hold by quorum, as beside an older release.
    pub fn leased(mut self) -> Self {
        self.scenario.leased = true;
        self
    }

    /// Another of Corosync's profiles.
    pub fn profile(mut self, profile: Profile) -> Self {
        profile.name().clone_into(&mut self.state.corosync.profile);
        self
    }

    /// There is a quorum device.
    pub fn device(mut self) -> Self {
        (self.scenario.device, self.scenario.two_node) = (true, false);
        self
    }

    /// Fencing is on.
    pub fn fencing(mut self, fencing: Fencing) -> Self {
        self.scenario.fencing = Some(fencing);
        self
    }

    /// A resource may be on two nodes for that reason.
    pub fn excusing(mut self, excuse: Excuse) -> Self {
        self.scenario.impaired_may_overlap = true;
        Self { excuse: Some(excuse), ..self }
    }

    /// More seeds, for a race that only some timings reach.
    pub fn seeds(self, seeds: u64) -> Self {
        Self { seeds, ..self }
    }

    /// Runs the steps with each seed. `SFHA_SCRIPT_SEEDS` sets their number.
    ///
    /// # Panics
    /// At the first step that fails, with the end of the log.
    pub fn run(self, steps: impl Fn(&mut Run)) {
        let seeds = std::env::var("SFHA_SCRIPT_SEEDS").ok().and_then(|text| text.parse().ok());
        for seed in 0..seeds.unwrap_or(self.seeds) {
            if catch_unwind(AssertUnwindSafe(|| self.run_seed(seed, false, &steps))).is_err() {
                self.run_seed(seed, true, &steps);
                panic!("the run with seed {seed} is not deterministic");
            }
        }
    }

    fn run_seed(&self, seed: u64, record: bool, steps: &impl Fn(&mut Run)) {
        let mut world = World::with_state(Rng::new(seed), self.scenario.clone(), self.state.clone(), record);
        world.units.has_slow_stops = self.has_slow_stops;
        let mut run = Run::new(world, seed, self.excuse);
        run.begin(&self.places);
        steps(&mut run);
        run.end();
    }
}
