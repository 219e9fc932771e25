//! The parameters of a run: number of nodes, faults, and how long operations take.

use sfha_core::timing::Profile;

use super::copies::{Commit, Mishap};
use super::fencing::Fencing;
use super::lasting::Lasting;

const MS: u64 = 1000;

/// A fault, or something an operator does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// A node loses power; usually it is switched on again.
    PowerCut,
    /// All nodes lose power and return in any order.
    PowerCutAll,
    /// The daemon is killed. `ExecStopPost=` releases its resources, and systemd restarts it.
    Kill,
    /// The daemons of several nodes are killed at once.
    KillSeveral,
    /// A node's guard is killed, and restarted at once.
    KillGuard,
    /// The daemon is frozen; its node stays in the ring.
    Pause,
    /// All processes of a node are frozen; its kernel keeps running.
    Freeze,
    /// A node is frozen for about as long as the lease of a service, and is cut off when it continues.
    Suspend,
    /// The network splits into two or three sides.
    Partition,
    /// One node is cut off.
    Isolate,
    /// Some nodes cannot reach some others, in one direction or both, while further nodes reach all of them. Totem's
    /// token has to come round, so a link that works in one direction is as good as none. Which nodes share a ring
    /// changes from one attempt to the next.
    Partial,
    /// A node stays in its ring, and its daemon gets the events of the group up to 25 s late.
    Deaf,
    /// The line of a node or a site delays packets, or loses some.
    Line,
    /// All nodes can reach each other again.
    Heal,
    /// Corosync crashes and restarts.
    CorosyncCrash,
    /// A process that is not a daemon joins the group, or leaves it. It may sort before or after its node's daemon.
    ForeignProcess,
    /// The daemon is stopped and started again later.
    Shutdown,
    /// An operator changes VIPs or nodes.
    Command,
    /// An operator moves VIPs.
    Move,
    /// Maintenance is turned on, and off again.
    Maintenance,
    /// An operator keeps all resources on the first two nodes, or sometimes allows them everywhere again.
    KeepAtHome,
    /// An operator stops, starts or restarts a service, keeps it off a node, or has one resource left alone.
    OneResource,
    /// A node's disk is full for a while: writes fail.
    DiskFull,
    /// A node's interfaces, systemd or disk do not answer for seconds.
    Hang,
    /// A node's clock is set.
    SetClock,
    /// An operator switches off a node that waits to be fenced, and confirms it.
    Confirm,
    /// Nodes cannot reach the quorum device.
    CutFromDevice,
    /// All nodes can reach it again.
    HealDevice,
    /// The device is down for a while.
    DeviceDies,
    /// A node is invited and joins.
    Grow,
    /// A node in any condition is removed for good.
    Remove,
    /// A running unit dies.
    KillUnit,
    /// A unit is started outside sfha.
    StartByHand,
    /// A health check changes its verdict.
    Check,
    /// An operator adds or removes services, and changes the constraints.
    Configure,
    /// A copy of the database receives nothing for a while.
    Lag,
    /// A node has other data in place of its copy, or has its copy back.
    SwapDisk,
    /// Something happens to a copy.
    Copy(Mishap),
    /// An operator has a copy restarted or rebuilt.
    AskOfCopy,
    /// An operator declares some copy to be the service's.
    AcceptLoss,
    /// A node gets its state from a backup.
    Restore,
    /// A node is put in standby, or back in service.
    Standby,
}

/// The parameters of a run.
#[derive(Debug, Clone)]
pub struct Scenario {
    /// Fewest and most nodes.
    pub nodes: (u64, u64),
    /// Of a thousand runs, this many have so many nodes instead that Corosync gets longer timeouts.
    pub large_per_mille: u64,
    /// Each run draws one of these.
    pub profiles: &'static [Profile],
    /// `two_node: 1`.
    pub two_node: bool,
    /// There is a quorum device.
    pub device: bool,
    /// Faults, and how often each is picked.
    pub faults: &'static [(Fault, u64)],
    /// If there are any: instead of these, one of them stays for the whole duration.
    pub lasting: &'static [Lasting],
    /// Shortest and longest pause between two faults. Sometimes several happen at once, if the scenario allows it.
    pub pause: (u64, u64),
    /// How long faults continue.
    pub duration: u64,
    /// Taking and releasing addresses can take up to 300 ms and fail.
    pub bad_interfaces: bool,
    /// `ExecStopPost=` can fail.
    pub bad_release_after_death: bool,
    /// Fewest and most services.
    pub services: (u64, u64),
    /// Starting and stopping units can fail.
    pub bad_units: bool,
    /// Writes can be slow and fail.
    pub bad_disks: bool,
    /// An address may be on two nodes for a moment after an interface failure. Without this, never.
    pub impaired_may_overlap: bool,
    /// Each node has a guard that ends its services once it is cut off.
    pub guarded: bool,
    /// Daemons of this release keep a holder's lease. Without it, the rules for quorum are tested alone.
    pub leased: bool,
    /// Some runs have nodes with older releases.
    pub may_mix_releases: bool,
    /// A provider routes the VIPs.
    pub provider: bool,
    /// There is a replicated service.
    pub database: Option<Commit>,
    /// The core takes it for a volume.
    pub is_volume: bool,
    /// Fencing is on.
    pub fencing: Option<Fencing>,
    /// Votequorum's report comes up to this much later than the group's.
    pub quorum_lag: u64,
    /// The daemons read their events only at this interval, and in batches.
    pub busy: Option<u64>,
}

impl Scenario {
    /// Only faults that by design never lead to two holders: cuts, splits, deaths, restarts.
    #[must_use]
    pub fn strict(nodes: (u64, u64), faults: &'static [(Fault, u64)]) -> Self {
        Self {
            nodes,
            large_per_mille: if nodes.1 >= 5 { 10 } else { 0 },
            profiles: &Profile::ALL,
            two_node: false,
            device: false,
            faults,
            lasting: &[],
            pause: (0, 3000 * MS),
            duration: 20_000 * MS,
            bad_interfaces: false,
            bad_release_after_death: true,
            services: (0, 0),
            bad_units: false,
            bad_disks: false,
            impaired_may_overlap: false,
            guarded: false,
            leased: true,
            may_mix_releases: true,
            provider: false,
            database: None,
            is_volume: false,
            fencing: None,
            quorum_lag: 20 * MS,
            busy: None,
        }
    }
}
