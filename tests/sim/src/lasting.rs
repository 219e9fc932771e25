//! One fault that stays until the end of the run, and what must be served meanwhile: a majority can still reach each
//! other, so every resource has to be active again soon, and to stay where it is.

use std::collections::{BTreeMap, BTreeSet};

use sfha_core::NodeId;
use sfha_core::timing::{FEW_NODES, Profile, RARE_HEARTBEAT_INTERVAL, STOP_MARGIN, Timing};

use super::world::{MS, Scheduled, World, micros};

/// How long after a fault a VIP may be inactive with the default profile, as `docs/en/degraded.md` promises.
const VIP_RECOVERY: u64 = 5000 * MS;

/// A service may take its start timeout longer.
const SERVICE_START: u64 = 1000 * MS;

const SAMPLE_INTERVAL: u64 = 50 * MS;

/// A glitch lasts this much longer than Corosync needs to detect it.
const GLITCH: u64 = 500 * MS;
const GLITCH_INTERVAL: u64 = 12_000 * MS;

/// By then a dead node cannot run a service any more, whatever the others know of it.
const LONG_DEAD: u64 = 25_000 * MS;

/// Everything is active by then, if need be after the wait of a cold start.
pub(super) fn fault_begins(timing: Timing) -> u64 {
    15_000 * MS + micros(timing.proof_lifetime())
}

/// How much longer than with the default profile, few nodes and no device a cluster may take to recover. A broken path
/// costs up to three rings, and the simulated device takes up to twice its timeout to give up a dead node.
pub(super) fn slowness(timing: Timing) -> u64 {
    let usual = Timing::new(Profile::default(), FEW_NODES).detection();
    let rings = timing.detection().saturating_sub(usual) * 3;
    micros(rings.max(timing.device_skew().saturating_sub(usual * 3)))
}

/// A fault that stays.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lasting {
    /// Two nodes do not reach each other, and both reach all others.
    BrokenPair,
    /// Three nodes do not reach each other.
    BrokenTriple,
    /// A node's large packets are lost. Its rings form, and deliver nothing.
    LargePacketsLost,
    /// No write succeeds on an idle node, and a holder loses power.
    ReadOnlyDisk,
    /// No write ends on an idle node, and a holder loses power.
    StalledDisk,
    /// An idle node loses power.
    IdleNodeOff,
    /// The round trip of an idle node is too long for the ring.
    IdleNodeSlow,
    /// An idle node is cut off and returns, again and again.
    IdleNodeFlaps,
    /// One of three nodes is off, and the others lose each other for a moment, again and again.
    Glitches,
}

/// A step of the fault.
#[derive(Debug)]
pub(super) enum Step {
    Begin(Lasting),
    Sample,
    GlitchBegins,
    GlitchEnds,
    Flap(NodeId, bool),
}

/// What was served since the fault began.
#[derive(Debug, Default)]
pub(super) struct Availability {
    /// The last change of the fault; `None` if it must not interrupt anything.
    disturbed_at: Option<u64>,
    /// The last node on which each address or unit was active.
    places: BTreeMap<String, NodeId>,
    /// When each was last seen there.
    away_since: BTreeMap<String, u64>,
    moved: BTreeSet<String>,
    /// The nodes that a broken path has separated from the majority, if only for a moment.
    left_out: BTreeSet<NodeId>,
}

impl World {
    pub(super) fn lasting_step(&mut self, step: Step) {
        if self.settling {
            return;
        }
        let timing = self.net.timing();
        match step {
            Step::Begin(fault) => {
                self.availability.places = self.active_places();
                self.availability.disturbed_at = Some(self.now);
                self.log(|| format!("-- from now on: {fault:?}"));
                self.begin_lasting(fault);
                self.sample();
            }
            Step::Sample => self.sample(),
            Step::Flap(node, is_cut) => {
                self.split([(node, is_cut.into())].into());
                let wait = self.rng.range(50 * MS, 2 * micros(timing.detection()));
                self.after(wait, Scheduled::Lasting(Step::Flap(node, !is_cut)));
            }
            Step::GlitchBegins => {
                self.net.partition(self.machines.keys().map(|node| (*node, u64::from(*node))).collect());
                self.change_glitch(micros(timing.detection()) + GLITCH, Step::GlitchEnds);
            }
            Step::GlitchEnds => {
                self.net.heal();
                self.change_glitch(GLITCH_INTERVAL + slowness(timing), Step::GlitchBegins);
            }
        }
    }

    fn change_glitch(&mut self, wait: u64, next: Step) {
        self.log(|| format!("-- next: {next:?}"));
        self.availability.disturbed_at = Some(self.now);
        self.availability.moved.clear();
        self.replan();
        self.after(wait, Scheduled::Lasting(next));
    }

    fn begin_lasting(&mut self, fault: Lasting) {
        let mut nodes: Vec<NodeId> = self.machines.keys().copied().collect();
        for index in (1..nodes.len()).rev() {
            nodes.swap(index, usize::try_from(self.rng.below(index as u64 + 1)).unwrap_or(0));
        }
        let holds = |node: &&NodeId| self.availability.places.values().any(|place| place == *node);
        let (holders, idle): (Vec<NodeId>, Vec<NodeId>) = nodes.iter().partition(holds);
        let pair = |a: usize, b: usize| (nodes[a].min(nodes[b]), nodes[a].max(nodes[b]));
        match fault {
            Lasting::BrokenPair => {
                let is_harmless = self.has_leases() && nodes[..2].iter().any(|node| idle.contains(node));
                self.availability.disturbed_at.take_if(|_| is_harmless);
                self.break_paths(vec![pair(0, 1)]);
            }
            Lasting::IdleNodeSlow => {
                self.availability.disturbed_at = None;
                let [down, up] =
                    [(); 2].map(|()| std::time::Duration::from_millis(self.rng.range(1000, 2000)));
                self.set_line(idle[0], crate::Line { down, up, ..crate::Line::default() });
            }
            Lasting::IdleNodeFlaps => {
                self.availability.disturbed_at = None;
                self.lasting_step(Step::Flap(idle[0], true));
            }
            Lasting::BrokenTriple => self.break_paths(vec![pair(0, 1), pair(0, 2), pair(1, 2)]),
            Lasting::LargePacketsLost => {
                (self.net.narrow, self.net.drops_surveys) = (Some(nodes[0]), false);
                self.availability.disturbed_at.take_if(|_| idle.contains(&nodes[0]));
            }
            Lasting::ReadOnlyDisk | Lasting::StalledDisk => {
                let end = self.now + self.scenario.duration;
                if let Some(machine) = self.machines.get_mut(&idle[0]) {
                    *match fault {
                        Lasting::ReadOnlyDisk => &mut machine.disk_full,
                        _ => &mut machine.hangs.disk,
                    } = end;
                }
                self.power_cut(holders[0]);
            }
            // Of two nodes, each may have taken a resource while they started.
            Lasting::IdleNodeOff if idle.is_empty() => self.availability.disturbed_at = None,
            Lasting::IdleNodeOff => {
                // One of two nodes stops its resources until the device has decided.
                self.availability.disturbed_at.take_if(|_| !self.scenario.device || nodes.len() > 2);
                self.power_cut(idle[0]);
            }
            Lasting::Glitches => {
                self.power_cut(nodes[0]);
                self.after(LONG_DEAD + slowness(self.net.timing()), Scheduled::Lasting(Step::GlitchBegins));
            }
        }
    }

    fn break_paths(&mut self, pairs: Vec<(NodeId, NodeId)>) {
        self.log(|| format!("-- do not reach each other: {pairs:?}"));
        self.net.cut(pairs);
        self.find_each_other();
    }

    /// That node is in a new ring.
    pub(super) fn note_left_out(&mut self, node: NodeId) {
        let Some((_, members)) = self.net.ring(node).filter(|_| self.net.is_partial()) else { return };
        let is_majority = 2 * members.len() > self.machines.len();
        self.availability
            .left_out
            .extend(self.machines.keys().filter(|it| members.contains(it) != is_majority));
    }

    /// The node on which each address and unit is active.
    fn active_places(&self) -> BTreeMap<String, NodeId> {
        let mut places = BTreeMap::new();
        for machine in self.machines.values() {
            let addresses = machine.addresses.keys().filter(|ip| machine.answers(**ip, self.now).is_some());
            let units =
                machine.units.difference(&machine.unserved).filter(|unit| machine.runs_unit(unit, self.now));
            places.extend(
                addresses.map(ToString::to_string).chain(units.cloned()).map(|name| (name, machine.id)),
            );
        }
        places
    }

    fn sample(&mut self) {
        let (now, active) = (self.now, self.active_places());
        let unguarded_wait = self.longest_stop() + micros(STOP_MARGIN);
        // A holder that has to leave the ring serves on by its lease for a while.
        let timing = self.net.timing();
        let served_on = if self.has_leases() {
            micros(RARE_HEARTBEAT_INTERVAL + timing.unattended() + timing.lease())
        } else {
            0
        };
        let Availability { away_since, disturbed_at, places, moved, left_out } = &mut self.availability;
        let mut violation = None;
        // The second node that goes may have taken a service with its last message, and not have reported a lease.
        let service_time = SERVICE_START + if left_out.len() > 1 { unguarded_wait } else { 0 };
        for (name, last) in places {
            let limit = VIP_RECOVERY
                + if name.ends_with(".service") { service_time } else { 0 }
                + slowness(self.net.timing());
            let place = active.get(name);
            let since = *away_since
                .entry(name.clone())
                .and_modify(|at| {
                    if place == Some(last) {
                        *at = now
                    }
                })
                .or_insert(now);
            let may_change = disturbed_at.is_some_and(|at| now <= since.clamp(at, at + served_on) + limit);
            if place != Some(last) && !may_change {
                violation =
                    Some(format!("{name} was on node {last} and is on {place:?}, although a majority lives"));
            }
            if let Some(place) = place
                && std::mem::replace(last, *place) != *place
                && !moved.insert(name.clone())
            {
                violation = Some(format!("{name} moves a second time, to node {place}"));
            }
        }
        if let Some(violation) = violation {
            self.violate(|| violation);
        }
        self.after(SAMPLE_INTERVAL, Scheduled::Lasting(Step::Sample));
    }
}
