//! Membership, quorum and totally ordered messages from Corosync, as events.
//!
//! ```text
//!                     ┌ corosync-cpg    group members, rings, messages in and out ┐
//! corosync-session ───┼ corosync-quorum quorate or not, members of the ring       ├──▶ one event channel
//!   opens, joins,     └ corosync-votes  votes, after every change of them         ┘
//!   waits, reopens
//! ```
//!
//! The session thread opens the three handles, joins the group, reports [`CorosyncEvent::Connected`] and starts one
//! thread per handle. When the first of them ends, it stops the others, reports [`CorosyncEvent::Disconnected`] once
//! and reconnects: after 100 ms, then with a delay that doubles up to 1 s.
//!
//! Each thread blocks in poll(2) on the handle's descriptor and on a wake-up. A Corosync that is stopped or stuck
//! keeps its sockets open, and the node would rely on outdated quorum information. So it is queried regularly
//! ([`PROBE_INTERVAL`]).
//!
//! The event channel is unbounded on purpose: a thread that blocks on a full channel stops reading from Corosync,
//! which then throttles the senders on *every* node. The backlog is limited by what the other daemons send, and the
//! event loop never blocks for long.
//!
//! # Order
//!
//! `Membership`, `Ring` and `Message` come from one thread in Corosync's order, which is the same on all members:
//! extended virtual synchrony (cpg_overview(3)). `corosync/fragment.rs` extends this guarantee to large messages and
//! to messages in flight when the ring changes. Members in different partitions may have delivered different
//! messages; from the `Membership` that merges them on, they deliver the same ones. `Quorum` and `Votes` come from
//! other threads and have no defined order relative to the group's events.

use std::sync::Arc;
use std::time::Duration;

use rust_corosync::CsError;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

mod admin;
mod ffi;
mod fragment;
mod group;
mod liveness;
mod once;
mod outbox;
mod quorum;
mod session;
mod shared_memory;
mod timeout;
mod votequorum;
mod votes;
mod wait;

pub use admin::{Link, Links, round_trips};
pub use fragment::MAX_PAYLOAD_BYTES;
#[doc(hidden)]
pub use fragment::reassemble;
pub use once::send_once;
pub use quorum::QuorumQuery;
pub use shared_memory::remove_leftovers;

use outbox::Outbox;

/// A node id as in `corosync.conf`.
pub type NodeId = u32;

/// Maximum interval between queries that show whether Corosync still answers.
///
/// A Corosync that stops just after a reply is queried after this interval (or a quarter of the answer deadline, if
/// that is less), and is lost when the deadline has passed. The other nodes notice after the token timeout and take
/// over 0.2 s later (profile `lan`); this node must have released its resources by then.
pub const PROBE_INTERVAL: Duration = Duration::from_millis(200);

/// Default time limit for replies, after which Corosync counts as lost; see [`Corosync::set_answer_deadline`].
pub const ANSWER_DEADLINE: Duration = Duration::from_secs(2);

/// Identifies one membership of the ring; the same on all its members.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RingId {
    /// The node that formed the ring.
    pub node: NodeId,
    /// Increases with every ring.
    pub seq: u64,
}

/// A member of the group: one process. For a moment, a node can have several.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Member {
    /// Its node.
    pub node: NodeId,
    /// Its process id on that node, in its own pid namespace.
    pub pid: u32,
}

/// Why a member joined or left (cpg_join(3), `cpg_reason_t`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LeaveReason {
    /// The process left the group.
    Leave,
    /// Its node left the ring or was cut off.
    NodeDown,
    /// Its node joined the ring with the process already in the group, or a partition healed.
    NodeUp,
    /// The process ended or lost its Corosync without leaving the group.
    ProcDown,
    /// The process joined the group (`CPG_REASON_JOIN`).
    ProcUp,
    /// A value unknown to this version.
    Undefined,
}

/// An event reported by Corosync.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "event")]
pub enum CorosyncEvent {
    /// All handles are open and the group is joined; the first `Quorum`, `Votes` and `Membership` follow.
    Connected {
        /// This process as the group sees it.
        local: Member,
    },
    /// Corosync stopped, crashed, does not answer or is not running. Sent once per loss, and once at the start if
    /// Corosync does not run; reconnecting is automatic. Quorum and membership are unknown from here on.
    Disconnected {
        /// For the log.
        error: String,
        /// Messages accepted by [`Corosync::multicast`] that were not delivered back before the loss. They are not
        /// sent again, but some may have reached other members.
        undelivered: usize,
    },
    /// The quorum callback (quorum_model_initialize(3), model v1): the ring changed, or quorum was gained or lost.
    Quorum {
        /// Whether this node's partition has quorum.
        quorate: bool,
        /// The ring.
        ring: RingId,
        /// Its nodes, ascending.
        members: Vec<NodeId>,
    },
    /// The state of votequorum(5); sent when it has changed.
    Votes {
        /// Expected votes of all nodes, present or not: the highest value known in the ring.
        expected: u32,
        /// Votes of the nodes present.
        total: u32,
        /// Votes needed for quorum.
        needed: u32,
        /// Whether votequorum counts this partition as quorate.
        quorate: bool,
        /// `two_node` is in effect.
        two_node: bool,
        /// `wait_for_all` is in effect (not: this node is still waiting).
        wait_for_all: bool,
    },
    /// The state of this node's quorum device; sent when it has changed, never without a device.
    Device {
        /// Whether the device votes for this partition; `None`: the device is gone.
        votes: Option<bool>,
    },
    /// The members of the group changed.
    Membership {
        /// The members, ascending.
        members: Vec<Member>,
        /// Members that left.
        left: Vec<(Member, LeaveReason)>,
        /// Members that joined.
        joined: Vec<(Member, LeaveReason)>,
    },
    /// A new ring was formed. Not sent for the ring that exists when the group is joined.
    Ring {
        /// The new ring.
        ring: RingId,
        /// Its nodes, ascending.
        members: Vec<NodeId>,
    },
    /// A message to the group, including this node's own.
    Message {
        /// The sender.
        from: Member,
        /// The payload given to [`Corosync::multicast`].
        payload: Vec<u8>,
    },
}

/// An error of a request to Corosync.
#[derive(Debug, thiserror::Error)]
pub enum CorosyncError {
    /// There is no connection at the moment.
    #[error("not connected to corosync")]
    NotConnected,
    /// The payload is larger than [`MAX_PAYLOAD_BYTES`].
    #[error("payload of {len} bytes exceeds {MAX_PAYLOAD_BYTES}")]
    TooBig {
        /// Its length in bytes.
        len: usize,
    },
    /// The send queue is full: Corosync accepts messages too slowly.
    #[error("{queued} bytes are waiting to be sent")]
    QueueFull {
        /// Bytes in the queue.
        queued: usize,
    },
    /// Corosync returned an error.
    #[error("corosync refused: {action}")]
    Refused {
        /// The request.
        action: &'static str,
        /// The error.
        #[source]
        source: CsError,
    },
    /// No reply within the time limit.
    #[error("no answer from corosync in time: {action}")]
    Deadline {
        /// The request.
        action: &'static str,
    },
    /// A thread or a socket could not be created, or a thread ended without a result.
    #[error("system error: {action}")]
    System {
        /// The operation.
        action: &'static str,
        /// The cause.
        #[source]
        source: std::io::Error,
    },
}

impl CorosyncError {
    fn refused(action: &'static str) -> impl Fn(CsError) -> Self {
        move |source| Self::Refused { action, source }
    }

    fn system(action: &'static str) -> impl Fn(std::io::Error) -> Self {
        move |source| Self::System { action, source }
    }
}

/// The connection to this node's Corosync. Dropping it leaves the group in the background.
pub struct Corosync {
    outbox: Arc<Outbox>,
}

impl Corosync {
    /// Starts the threads and returns at once. The state of the connection is reported on the channel.
    ///
    /// `group` is the CPG group to join, 1 to 127 bytes. Use one `Corosync` per group and process: CPG identifies
    /// members by process id.
    pub fn start(group: &str) -> Result<(Self, UnboundedReceiver<CorosyncEvent>), CorosyncError> {
        let (events, receiver) = unbounded_channel();
        let outbox = Arc::new(Outbox::new().map_err(CorosyncError::system("create a wake-up"))?);
        session::spawn(group.to_owned(), Arc::clone(&outbox), events)?;
        Ok((Self { outbox }, receiver))
    }

    /// Queues a message to all members of the group, including this process. All members deliver the messages in the
    /// same order (agreed order). A message is sent for certain once it is delivered back.
    ///
    /// Never blocks. Messages keep their order. After a loss of the connection, messages that were not delivered back
    /// are dropped and counted in [`CorosyncEvent::Disconnected`].
    pub fn multicast(&self, payload: Vec<u8>) -> Result<(), CorosyncError> {
        if payload.len() > MAX_PAYLOAD_BYTES {
            return Err(CorosyncError::TooBig { len: payload.len() });
        }
        self.outbox.push(payload)
    }

    /// Sets the time limit for replies, after which Corosync counts as lost.
    ///
    /// Use the token timeout: Corosync handles the token and its clients in one thread, so if it has not replied for
    /// that long, it has lost the token as well, and the other nodes continue without this one.
    pub fn set_answer_deadline(&self, deadline: Duration) {
        self.outbox.set_answer_deadline(deadline);
    }

    /// Sends the queued messages, leaves the group and closes the connection for good. Returns when that is done,
    /// after `deadline` at the latest.
    pub async fn leave(&self, deadline: Duration) {
        let left = self.outbox.leave();
        // Either error means that there is nothing left to wait for.
        let _ = tokio::time::timeout(deadline, left).await;
    }

    /// Makes the Corosync of every node reload its `corosync.conf` (`corosync_cfg_reload_config`).
    ///
    /// Success means that *this* node's file was applied. Errors on other nodes are not reported here: check
    /// [`Self::config_versions`] afterwards.
    pub async fn reload(&self) -> Result<(), CorosyncError> {
        admin::reload().await
    }

    /// The `config_version` in effect on each node of the ring.
    pub async fn config_versions(&self) -> Result<Vec<(NodeId, u64)>, CorosyncError> {
        admin::config_versions().await
    }

    /// The `knet_mtu` in effect on this node: 0 if knet detects it, `None` if Corosync does not have the setting.
    pub async fn mtu(&self) -> Result<Option<u32>, CorosyncError> {
        admin::mtu().await
    }

    /// Those of the nodes, all of this ring, whose quorum device does not vote for it.
    pub async fn without_device_vote(&self, nodes: Vec<NodeId>) -> Result<Vec<NodeId>, CorosyncError> {
        admin::without_device_vote(nodes).await
    }

    /// The enabled knet links to a node (`corosync_cfg_node_status_get`), by link number.
    pub async fn links(&self, node: NodeId) -> Result<Vec<Link>, CorosyncError> {
        Ok(self.links_to(vec![node]).await?.pop().map(|(_, links)| links).unwrap_or_default())
    }

    /// The enabled knet links to several nodes, in the given order.
    pub async fn links_to(&self, nodes: Vec<NodeId>) -> Result<Vec<(NodeId, Vec<Link>)>, CorosyncError> {
        admin::links(nodes).await
    }
}

impl Drop for Corosync {
    fn drop(&mut self) {
        drop(self.outbox.leave());
    }
}
