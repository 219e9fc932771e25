//! The decisions of sfha. No IO, no clock, no async, no randomness, no host name.
//!
//! A [`Cluster`] is one node's view of the cluster. The daemon (or the simulation) passes it each [`Event`]
//! with the current time, then carries out the [`Action`]s that it returns.
//!
//! States of a node:
//!
//! ```text
//!                 Connected                Membership           Hello from each member
//!  Disconnected ─────────────▶ alone ─────────────────▶ Synchronising ───snapshot───▶ in sync
//!       ▲                                                    ▲                            │
//!       └──── Corosync lost: release everything ─────────────┴──── Membership changed ────┘
//!
//!  in sync, quorate ──BeginEpoch (sent by the lowest member, ordered)──▶ operational: VIPs are assigned
//!  in sync, no quorum: the node releases its resources in the same turn; commands are refused
//! ```
//!
//! Two things are shared. Both change only through what Corosync's CPG delivers, which every member receives in
//! the same order relative to membership changes (virtual synchrony):
//!
//! * [`state::ClusterState`]: the configuration. Every node stores it on disk; [`Command`]s change it.
//! * [`Ledger`](agreement::ledger::Ledger): which node may hold which VIP. In memory only; rebuilt from the
//!   members' reports after each membership change.
//!
//! Invariants:
//!
//! * No node takes an address before its last holder has reported its release, is fenced, or must have lost it
//!   ([`agreement::ledger`]).
//! * A command is applied by all members of a view or by none ([`agreement::sync`]).
//! * No decision depends on anything that another member does not see.

#![allow(missing_docs, reason = "a comment that only repeats a name costs more than it gives")]

pub mod action;
pub mod agreement;
pub mod alerts;
pub mod carrier;
pub mod cluster;
pub mod config;
pub mod driver;
pub mod event;
pub mod fencing;
pub mod health;
pub mod history;
pub mod ids;
pub mod lease;
pub mod operation;
pub mod overload;
pub mod probing;
pub mod record;
pub mod refusal;
pub mod removal;
pub mod simulate;
pub mod state;
pub mod time;
pub mod timing;
pub mod unit;

pub use action::Action;
pub use agreement::message::GroupMessage;
pub use cluster::{Cluster, Settings};
pub use event::{Event, LeaveReason, UnitState};
pub use ids::{ActionId, Member, NodeId};
pub use state::ClusterState;
pub use state::command::Command;
pub use time::Time;
