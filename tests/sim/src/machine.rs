//! A node: power, disk, the kernel's addresses, and its daemon.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use sfha_core::agreement::leases::UnitLeases;
use sfha_core::agreement::replication::CleanStops;
use sfha_core::config::resources::Vip;
use sfha_core::record::Log;
use sfha_core::timing::ADDRESS_LIFETIME;
use sfha_core::timing::measured::{ADDRESS_EXPIRY, ADDRESS_EXPIRY_BESIDE_OTHERS};
use sfha_core::{ActionId, Cluster, ClusterState, Event, NodeId, Time};

use super::guard::Lease;
use super::rng::Rng;
use super::versions::Version;
use super::world::{MS, micros};
use crate::keeper::KeeperThread;

/// One address on an interface.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    /// VIP it was put there for.
    pub name: String,
    /// When the kernel removes it.
    pub expiry: u64,
    /// When it was added or last renewed, and later by the whole seconds of its grace.
    pub renewed: u64,
}

impl Address {
    /// An address that is added or renewed now. Sometimes a DHCP client is going to put off the kernel's check.
    pub fn new(name: String, now: u64, rng: &mut Rng) -> Self {
        let longest = if rng.chance(250) { ADDRESS_EXPIRY_BESIDE_OTHERS } else { ADDRESS_EXPIRY };
        Self { name, expiry: now + rng.range(micros(ADDRESS_LIFETIME), micros(longest)), renewed: now }
    }

    /// No DHCP client runs from now on. It may just have put off the kernel's check by a second.
    pub fn freeze(&mut self, now: u64) {
        self.expiry = self.expiry.min((self.renewed + micros(ADDRESS_EXPIRY)).max(now + 1000 * MS));
    }
}

/// Longer than any unit takes to stop.
pub const STOPS: u64 = 2500 * MS;

/// The watchdog of a node.
#[derive(Debug, Default)]
pub struct Watchdog {
    /// When it last got a sign of life, if it runs.
    pub fed: Option<u64>,
    /// The last sign of life, also if it no longer runs.
    pub last_fed: u64,
}

/// The guard of a node.
#[derive(Debug, Default)]
pub struct Guard {
    /// The leases, by unit.
    pub leases: BTreeMap<String, Lease>,
    /// When the daemon last renewed them, or tried to.
    pub renewed: u64,
    /// Until when the guard does not run.
    pub back: u64,
}

/// A loss of power.
#[derive(Debug, Default)]
pub struct PowerLoss {
    /// When it happened.
    pub at: u64,
    /// The addresses and units that the node had then.
    pub held: BTreeSet<String>,
}

/// A node.
#[derive(Debug)]
pub struct Machine {
    /// Corosync's id.
    pub id: NodeId,
    /// Whether it has power.
    pub powered: bool,
    /// All its processes are frozen.
    pub frozen: bool,
    /// When it last continued after a freeze.
    pub thawed: Option<u64>,
    /// It froze again before it could stop what it had lost during the last freeze.
    pub froze_again: bool,
    /// The state that a fresh process reads.
    pub disk: ClusterState,
    /// What else it reads.
    pub notes: Notes,
    /// Addresses that answer as long as there is power.
    pub addresses: BTreeMap<IpAddr, Address>,
    /// Units that a daemon started and that were not stopped.
    pub units: BTreeSet<String>,
    /// Those of them whose start is in progress or failed: they are not in use.
    pub unserved: BTreeSet<String>,
    /// Units that were started outside sfha.
    pub foreign: BTreeSet<String>,
    /// Addresses and units that it took since it was switched on and did not release in order. Kept until it is
    /// switched on again or was seen off.
    pub had: BTreeSet<String>,
    /// Its watchdog.
    pub watchdog: Watchdog,
    /// Its last loss of power.
    pub power_loss: PowerLoss,
    /// Units that did not stop when told to, and from when an attempt works: `u64::MAX` until one is made.
    pub stuck: BTreeMap<String, u64>,
    /// Its guard.
    pub guard: Guard,
    /// The release that is installed.
    pub version: Version,
    /// When each unit died that a daemon had started.
    pub died: BTreeMap<String, u64>,
    /// The daemon, while there is one.
    pub daemon: Option<Daemon>,
    /// Process id of the next daemon.
    pub next_pid: u32,
    /// A daemon died and its addresses were not removed.
    pub left_over: bool,
    /// The daemon is about to start.
    pub starting: bool,
    /// Its daemon keeps Corosync stopped.
    pub stays_out: bool,
    /// Until when nothing can be written.
    pub disk_full: u64,
    /// Until when its parts do not answer.
    pub hangs: Hangs,
}

/// What a daemon stores beside the state.
#[derive(Debug, Clone, Default)]
pub struct Notes {
    /// The last leases of units.
    pub last_leases: UnitLeases,
    /// The last positions of primaries that have stopped cleanly.
    pub clean_stops: CleanStops,
}

/// Until when something does not answer.
#[derive(Debug, Clone, Copy, Default)]
pub struct Hangs {
    /// The kernel's interfaces: nothing is added, removed or renewed.
    pub interfaces: u64,
    /// systemd: no job starts or ends.
    pub units: u64,
    /// The disk.
    pub disk: u64,
}

/// Writes in progress.
#[derive(Debug, Default)]
pub struct Writes {
    /// When the last one ends.
    pub end: u64,
    /// All of them, in their order.
    pub order: VecDeque<ActionId>,
    /// Those that will succeed.
    pub states: VecDeque<(ActionId, Arc<ClusterState>)>,
}

/// A running daemon.
#[derive(Debug)]
pub struct Daemon {
    /// Process id.
    pub pid: u32,
    /// When it was started.
    pub began: u64,
    /// The core under test.
    pub core: Cluster,
    /// What keeps its lease.
    pub thread: KeeperThread,
    /// It is frozen.
    pub paused: bool,
    /// Since when it stands still, alone or with its node.
    pub stalled: Option<u64>,
    /// It has joined Corosync, or asked to.
    pub connected: bool,
    /// Until when the events of the group are held back.
    pub deaf_until: u64,
    /// It was asked to stop.
    pub stopping: bool,
    /// It has opened its watchdog.
    pub armed: bool,
    /// Corosync's events, by the time at which they are read.
    pub inbox: BTreeMap<(u64, u64), Event>,
    /// Newest entry of the inbox: of the group, of the quorum service, of drivers.
    pub newest: [u64; 4],
    /// VIPs that it renews.
    pub wanted: BTreeMap<String, Vip>,
    /// When the last action of each VIP ends.
    pub busy: BTreeMap<String, u64>,
    /// Actions in progress, by resource: one after the other.
    pub under_way: BTreeMap<String, BTreeSet<ActionId>>,
    /// VIPs of a lost node that it expects, and since when it asks their neighbours.
    pub expected: BTreeMap<String, u64>,
    /// VIPs whose neighbours are asked before they are taken: the action, and the earliest end.
    pub asking: BTreeMap<String, (ActionId, u64)>,
    /// Jobs of units in progress, by service.
    pub orders: BTreeMap<String, BTreeSet<ActionId>>,
    /// Services that are being stopped.
    pub stopping_units: BTreeSet<String>,
    /// Its writes of the state.
    pub writes: Writes,
    /// The last late or failed release of each VIP.
    pub bad_release: BTreeMap<String, ActionId>,
    /// The deadline that is scheduled.
    pub tick: Option<u64>,
    /// The version of its state that was checked last.
    pub checked: Option<(u64, u64)>,
    /// Its events, if they are recorded.
    pub log: Option<Log>,
}

impl Machine {
    /// A node without power.
    #[must_use]
    pub fn new(id: NodeId, disk: ClusterState) -> Self {
        Self {
            id,
            powered: false,
            frozen: false,
            thawed: None,
            froze_again: false,
            disk,
            addresses: BTreeMap::new(),
            units: BTreeSet::new(),
            unserved: BTreeSet::new(),
            foreign: BTreeSet::new(),
            stuck: BTreeMap::new(),
            had: BTreeSet::new(),
            watchdog: Watchdog::default(),
            power_loss: PowerLoss::default(),
            guard: Guard::default(),
            notes: Notes::default(),
            version: Version::Current,
            died: BTreeMap::new(),
            daemon: None,
            next_pid: 100,
            left_over: false,
            starting: false,
            stays_out: false,
            disk_full: 0,
            hangs: Hangs::default(),
        }
    }

    /// The address is on an interface and answers.
    #[must_use]
    pub fn answers(&self, ip: IpAddr, now: u64) -> Option<&Address> {
        self.addresses.get(&ip).filter(|address| self.powered && address.expiry > now)
    }

    /// Its watchdog has reset it, or need not: it does not have that thing, and did not when it lost power.
    #[must_use]
    pub fn is_harmless_by(&self, timeout: u64, thing: &str, now: u64) -> bool {
        if !self.powered {
            return !self.power_loss.held.contains(thing) || now >= self.watchdog.last_fed + timeout;
        }
        let address = thing.parse().ok().is_some_and(|ip: IpAddr| self.answers(ip, now).is_some());
        !address && !self.units.contains(thing)
    }

    /// Its processes are frozen.
    #[must_use]
    pub fn stands_still(&self) -> bool {
        self.frozen || self.daemon.as_ref().is_some_and(|daemon| daemon.paused)
    }
}

impl Daemon {
    /// The time of its clock: each process has its own.
    #[must_use]
    pub fn clock(&self, now: u64) -> Time {
        Time::BEGIN + Duration::from_micros(now - self.began)
    }

    /// When its clock shows that time.
    #[must_use]
    pub fn when(&self, time: Time) -> u64 {
        self.began + time.since(Time::BEGIN).as_micros().try_into().unwrap_or(u64::MAX)
    }

    /// A fresh process.
    #[must_use]
    pub fn new(pid: u32, began: u64, core: Cluster, log: Option<Log>) -> Self {
        Self {
            pid,
            began,
            thread: KeeperThread::new(core.me()),
            core,
            paused: false,
            stalled: None,
            connected: false,
            deaf_until: 0,
            stopping: false,
            armed: false,
            inbox: BTreeMap::new(),
            newest: [0; 4],
            wanted: BTreeMap::new(),
            busy: BTreeMap::new(),
            under_way: BTreeMap::new(),
            expected: BTreeMap::new(),
            asking: BTreeMap::new(),
            orders: BTreeMap::new(),
            stopping_units: BTreeSet::new(),
            writes: Writes::default(),
            bad_release: BTreeMap::new(),
            tick: None,
            checked: None,
            log,
        }
    }
}
