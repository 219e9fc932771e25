//! Input and output of the fencing coordinator.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::config::fencing_settings::Level;
use crate::ids::NodeId;
use crate::state::fencing_command::FencingCommand;
use crate::state::fencing_state::{Phase, Problem};

/// Identifies one call of a fence driver.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct RunId(pub u64);

/// What a fence driver is asked to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PowerCall {
    /// Switch the node off; a node that is off already is a success.
    Off,
    /// Switch the node on.
    On,
    /// Report the node's power state.
    Status,
    /// Only connect to the device. A driver that has no way to test the connection reports success.
    Reach,
}

/// The power state that a fence driver reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Power {
    /// The node is on.
    On,
    /// The node is off.
    Off,
    /// The driver cannot tell.
    Unknown,
}

/// Result of a driver call.
pub type Outcome = Result<Power, Problem>;

/// Input of the coordinator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FencingEvent {
    /// Wall-clock time, for the history and for counting starts after a restart.
    Clock {
        /// Seconds since 1970.
        wall: i64,
    },
    /// The nodes of the cluster changed.
    Nodes {
        /// Names by id.
        nodes: BTreeMap<NodeId, String>,
    },
    /// The members of the group, quorum or the leader changed.
    View {
        /// Nodes whose daemon is in the group, this one included.
        members: BTreeSet<NodeId>,
        /// Missing nodes that may only be restarting: those in Corosync's ring whose daemon is missing, and those of a
        /// version that cannot report that.
        without_daemon: BTreeSet<NodeId>,
        /// This side has quorum.
        quorate: bool,
        /// The leader.
        leader: Option<NodeId>,
        /// Corosync's `two_node`: the other side of a split keeps quorum, too.
        two_node: bool,
        /// Number of resources on each node when the members last agreed, lost nodes included.
        holding: BTreeMap<NodeId, u32>,
    },
    /// A node stopped in order and released everything. Comes before the view without it.
    Left {
        /// The node.
        node: NodeId,
    },
    /// A missing node has answered outside the group: its Corosync may only be restarting.
    Heard {
        /// The node.
        node: NodeId,
    },
    /// The members with a resource that does not stop changed.
    Stuck {
        /// The resource, by node.
        nodes: BTreeMap<NodeId, String>,
    },
    /// This node applied commands about these nodes that too few other members have acknowledged.
    Unheard {
        /// The nodes.
        nodes: BTreeSet<NodeId>,
    },
    /// Maintenance began or ended: while it is on, only fencings that an operator asks for start.
    Maintenance {
        /// It is on.
        on: bool,
    },
    /// A command was applied to the state.
    Applied {
        /// The command.
        command: FencingCommand,
        /// Episode and phase of the node before the command.
        before: Option<(u64, Phase)>,
    },
    /// A command that this node proposed will not be applied.
    Refused {
        /// The command.
        command: FencingCommand,
    },
    /// The state was replaced by a snapshot, or read from disk.
    Restored,
    /// A driver call ended.
    Finished {
        /// The call.
        id: RunId,
        /// Its result.
        outcome: Outcome,
    },
    /// A deadline passed.
    Tick,
}

/// Output of the coordinator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FencingAction {
    /// Send this command to the group; answered by `Applied` or `Refused`.
    Propose(FencingCommand),
    /// Call a fence driver; answered by `Finished`.
    Run {
        /// Identifies the call.
        id: RunId,
        /// The node.
        node: NodeId,
        /// Its name.
        name: String,
        /// The driver.
        level: Level,
        /// What the driver is asked to do.
        call: PowerCall,
        /// Time limit in milliseconds.
        deadline_ms: u64,
    },
}
