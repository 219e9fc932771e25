//! A resource on two nodes: the cases that only fencing prevents, and how long each may last. Any other overlap, and any
//! longer one, fails the run. `docs/*/security.md` lists exactly these cases.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use sfha_core::NodeId;
use sfha_core::timing::measured::ADDRESS_EXPIRY_BESIDE_OTHERS;
use sfha_core::timing::{NOTICE_INTERVAL, Timing, millis};

use super::machine::{Machine, STOPS};
use super::world::{MS, World, micros};

/// How long a process that was frozen may act on old events before it reads new ones.
const THAW_TIME: u64 = 600 * MS;

/// How long after its start a daemon has heard the notice that others send once a second.
const FIRST_NOTICE: u64 = micros(NOTICE_INTERVAL) + 100 * MS;

/// Why a resource may be on two nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Excuse {
    /// Two nodes without a third vote have lost each other.
    TwoNodes,
    /// A node is cut off and cannot release a VIP: its daemon is dead or stands still, or its kernel is late.
    NotReleased,
    /// A daemon continues after a standstill, and has not read yet what happened.
    Resumed,
    /// A node is cut off while the others form a ring for another reason, and notices later than they do.
    Unnoticed,
    /// A node is left without a ring, and no daemon that it reaches can tell it so.
    NoRing,
    /// A node is cut off, and a service that its guard does not cover does not stop.
    StopFails,
    /// A node freezes again before it could stop a service that it lost during the last freeze.
    FrozenTwice,
}

impl Excuse {
    /// All of them, in the order of the manual.
    pub const ALL: [Self; 7] = [
        Self::TwoNodes,
        Self::NotReleased,
        Self::Resumed,
        Self::Unnoticed,
        Self::NoRing,
        Self::StopFails,
        Self::FrozenTwice,
    ];

    /// It can also happen where holders have leases.
    #[must_use]
    pub fn remains_with_leases(self) -> bool {
        !matches!(self, Self::TwoNodes | Self::Unnoticed | Self::NoRing)
    }

    /// Its name in the manual.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::TwoNodes => "two-nodes",
            Self::NotReleased => "not-released",
            Self::Resumed => "resumed",
            Self::Unnoticed => "unnoticed",
            Self::NoRing => "no-ring",
            Self::StopFails => "stop-fails",
            Self::FrozenTwice => "frozen-twice",
        }
    }

    /// The longest overlap, in tenths of a second; `None`: the stop timeout of the service. For the three causes that have
    /// no end of their own (a split, a stop that fails, a freeze), it counts from the end of the cause.
    #[must_use]
    pub fn limit(self, timing: Timing) -> Option<Duration> {
        let limit = match self {
            Self::TwoNodes | Self::NotReleased | Self::Resumed => ADDRESS_EXPIRY_BESIDE_OTHERS,
            Self::Unnoticed => timing.detection() + timing.takeover_delay(),
            Self::NoRing => timing.proof_lifetime(),
            Self::StopFails | Self::FrozenTwice => return None,
        };
        Some(Duration::from_millis(millis(limit).next_multiple_of(100)))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Resource {
    Address(IpAddr),
    Unit(String),
}

impl Resource {
    fn is_on(&self, machine: &Machine, now: u64) -> bool {
        match self {
            Self::Address(ip) => machine.answers(*ip, now).is_some(),
            Self::Unit(unit) => machine.runs_unit(unit, now),
        }
    }
}

/// The overlaps of a run.
#[derive(Debug, Default)]
pub(super) struct Overlaps {
    /// Those that last, by resource and nodes: the excuse, and since when its limit counts.
    open: BTreeMap<(Resource, [NodeId; 2]), (Excuse, u64)>,
    /// The longest time that each limit has counted.
    pub(super) longest: BTreeMap<Excuse, u64>,
    /// Holders have needed a lease from the start of the run.
    pub(super) has_only_leases: bool,
    /// Some nodes do not reach each other.
    partition: Period,
    /// Some paths are broken while further nodes reach both ends.
    partial: Period,
    /// Each of two nodes has quorum, in different rings.
    split: Period,
}

/// The last time during which something was so.
#[derive(Debug, Default)]
enum Period {
    #[default]
    Never,
    Lasts,
    Ended(u64),
}

impl Period {
    fn note(&mut self, lasts: bool, now: u64) {
        if lasts {
            *self = Self::Lasts;
        } else if matches!(self, Self::Lasts) {
            *self = Self::Ended(now);
        }
    }

    fn was_within(&self, time: u64, now: u64) -> bool {
        match self {
            Self::Never => false,
            Self::Lasts => true,
            Self::Ended(at) => now < at + time,
        }
    }
}

impl World {
    /// An address was put on an interface or renewed: no other node may have it.
    pub(super) fn check_holders(&mut self, node: NodeId, ip: IpAddr) {
        self.check_alone(node, &Resource::Address(ip), "has");
    }

    /// No other node runs a unit that this node is about to start or to keep.
    pub(super) fn check_runs_once(&mut self, node: NodeId, unit: &str, what: &str) {
        self.check_alone(node, &Resource::Unit(unit.to_owned()), what);
    }

    fn check_alone(&mut self, node: NodeId, resource: &Resource, what: &str) {
        let others =
            self.machines.values().filter(|other| other.id != node && resource.is_on(other, self.now));
        for other in others.map(|other| other.id).collect::<Vec<_>>() {
            let key = (resource.clone(), [node.min(other), node.max(other)]);
            if self.overlaps.open.contains_key(&key) {
                continue;
            }
            let excuse = self.excuse(other, resource).or_else(|| self.excuse(node, resource));
            let is_open = |it: &Excuse| {
                it.remains_with_leases() || !self.overlaps.has_only_leases || self.net.configured.len() < 3
            };
            match excuse.filter(is_open).filter(|_| self.scenario.fencing.is_none()) {
                Some(excuse) => {
                    self.log(|| format!("-- {resource:?} is on node {other} too: {excuse:?}"));
                    self.overlaps.longest.entry(excuse).or_default();
                    self.overlaps.open.insert(key, (excuse, self.now));
                }
                None => self.violate(|| format!("node {node} {what} {resource:?}, which is on node {other}")),
            }
        }
    }

    /// After every step: no overlap lasts longer than its excuse allows.
    pub(super) fn check_overlaps(&mut self) {
        for ((resource, nodes), (excuse, since)) in std::mem::take(&mut self.overlaps.open) {
            let machines = || nodes.iter().filter_map(|node| self.machines.get(node));
            if !machines().all(|machine| resource.is_on(machine, self.now)) {
                continue;
            }
            let cause_lasts = match (excuse, &resource) {
                (Excuse::TwoNodes, _) => {
                    !self.net.orders(nodes[0], nodes[1]) || machines().any(Machine::stands_still)
                }
                (Excuse::StopFails, Resource::Unit(unit)) => machines().any(|machine| {
                    machine.stuck.get(unit).is_some_and(|until| self.now < *until || machine.stands_still())
                }),
                (Excuse::FrozenTwice, _) => machines().any(|machine| machine.frozen),
                _ => false,
            };
            let since = if cause_lasts { self.now } else { since };
            let length = self.now - since;
            if length > excuse.limit(self.net.timing()).map_or(self.longest_stop(), micros) {
                self.violate(|| {
                    format!("{resource:?} is on nodes {nodes:?} for longer than {excuse:?} allows")
                });
            }
            self.overlaps.longest.entry(excuse).and_modify(|longest| *longest = length.max(*longest));
            self.overlaps.open.insert((resource, nodes), (excuse, since));
        }
    }

    /// Why that node may still have a resource that another one has taken.
    fn excuse(&self, node: NodeId, resource: &Resource) -> Option<Excuse> {
        let machine = self.machines.get(&node)?;
        // The nodes may have met again while one of them was taking the resource.
        if self.overlaps.split.was_within(micros(ADDRESS_EXPIRY_BESIDE_OTHERS), self.now) {
            return Some(Excuse::TwoNodes);
        }
        let impaired = match resource {
            Resource::Address(ip) => self.excuse_for_address(machine, *ip),
            Resource::Unit(unit)
                if machine.stuck.contains_key(unit)
                    && !machine.guard.leases.contains_key(unit)
                    && self.is_cut(node) =>
            {
                Some(Excuse::StopFails)
            }
            Resource::Unit(_) => {
                let has_just_thawed = machine.thawed.is_some_and(|at| self.now - at < STOPS);
                (machine.froze_again && (machine.frozen || has_just_thawed)).then_some(Excuse::FrozenTwice)
            }
        };
        let is_unnoticed = |known: &Option<u64>| known.is_none_or(|at| self.now <= at + 100 * MS);
        impaired.or(self.net.unseen.get(&node).is_some_and(is_unnoticed).then_some(Excuse::Unnoticed))
    }

    fn excuse_for_address(&self, machine: &Machine, ip: IpAddr) -> Option<Excuse> {
        let node = machine.id;
        let has_no_ring =
            self.overlaps.partial.was_within(micros(self.net.timing().proof_lifetime()), self.now)
                && self.is_left_out(node)
                && !self.can_be_notified(node)
                && !machine.frozen;
        // `ExecStopPost=` has yet to remove its addresses, or has failed.
        if machine.left_over && machine.daemon.is_none() && self.is_cut(node) {
            return Some(Excuse::NotReleased);
        }
        if !self.scenario.impaired_may_overlap {
            return (has_no_ring && self.reaches_a_starting_node(node)).then_some(Excuse::NoRing);
        }
        if machine.frozen {
            // Otherwise its kernel answers the others, who wait.
            let was_cut = self.overlaps.partition.was_within(micros(ADDRESS_EXPIRY_BESIDE_OTHERS), self.now);
            return was_cut.then_some(Excuse::NotReleased);
        }
        if has_no_ring && !self.overlaps.has_only_leases {
            return Some(Excuse::NoRing);
        }
        if machine.thawed.is_some_and(|at| self.now - at < THAW_TIME) {
            return Some(Excuse::Resumed);
        }
        let is_late = machine.daemon.as_ref().is_some_and(|daemon| {
            machine.addresses.get(&ip).is_some_and(|address| daemon.bad_release.contains_key(&address.name))
        });
        // The kernel finishes earlier requests first.
        let kernel_hung = is_late && machine.hangs.interfaces + THAW_TIME > self.now;
        let cannot_release = is_late || machine.daemon.as_ref().is_none_or(|daemon| daemon.paused);
        (kernel_hung || (cannot_release && self.is_cut(node))).then_some(Excuse::NotReleased)
    }

    /// After every change of the network.
    pub(super) fn note_partition(&mut self) {
        let nodes = || self.machines.keys().copied();
        let lasts = nodes().any(|one| nodes().any(|other| !self.net.reach(one, other)));
        self.overlaps.partition.note(lasts, self.now);
        self.overlaps.partial.note(self.net.is_partial(), self.now);
        let is_split = self.scenario.two_node
            && self.machines.len() == 2
            && nodes().all(|node| self.net.votes(node).0)
            && nodes().any(|one| nodes().any(|other| !self.net.share_ring(one, other)));
        self.overlaps.split.note(is_split, self.now);
    }

    /// It reaches a node whose Corosync runs and whose daemon is about to start, or has not been notified yet.
    fn reaches_a_starting_node(&self, node: NodeId) -> bool {
        let is_starting = |machine: &Machine| match &machine.daemon {
            Some(daemon) => self.now <= daemon.began + FIRST_NOTICE,
            None => machine.starting,
        };
        let mut reached =
            self.machines.values().filter(|other| other.id != node && self.net.reach(node, other.id));
        reached.any(|other| self.net.is_up(other.id) && is_starting(other))
    }

    /// A node has no quorum, or had none a moment ago.
    fn is_cut(&self, node: NodeId) -> bool {
        let recent = micros(ADDRESS_EXPIRY_BESIDE_OTHERS);
        !self.net.votes(node).0
            || self.observer.without_quorum.get(&node).is_some_and(|at| self.now - at < recent)
            || self.is_left_out(node)
    }

    /// Others have quorum without this node, whatever its Corosync reports about its last ring.
    fn is_left_out(&self, node: NodeId) -> bool {
        self.machines.keys().any(|other| {
            let without = self.net.ring(*other).is_some_and(|(_, members)| !members.contains(&node));
            without && self.net.votes(*other).0
        })
    }

    /// A running daemon that knows of a ring with quorum can reach that node. It knows from Corosync or, if it is left
    /// out itself, from the notice that another node sends once a second.
    fn can_be_notified(&self, node: NodeId) -> bool {
        let works = |id: NodeId| {
            let machine = self.machines.get(&id).filter(|machine| !machine.frozen);
            machine?.daemon.as_ref().filter(|daemon| !daemon.paused && daemon.core.is_quorate())
        };
        let reached = |from: NodeId| {
            let others = self.machines.keys().copied().filter(move |other| *other != from);
            others.filter(move |other| self.net.reach(from, *other))
        };
        let knows = |id: NodeId| works(id).is_some() && !self.is_left_out(id);
        let heard = |id: NodeId| {
            works(id).is_some_and(|daemon| self.now > daemon.began + FIRST_NOTICE) && reached(id).any(knows)
        };
        reached(node).any(|other| knows(other) || heard(other))
    }
}
