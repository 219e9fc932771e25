//! How the members of a view agree on one state and one ledger.
//!
//! ```text
//!   Membership changes ─▶ Waiting ──SyncStart (from the lowest member)──▶ Collecting
//!                                                                             │ all sent Hello
//!                              one of them is behind                          ▼
//!   InStep ◀──Snapshot── AwaitingSnapshot ◀───────────────────────────── all the same? ──▶ InStep
//! ```
//!
//! Every step follows an ordered message, so all members are in the same phase at the same point of the order. Whether
//! a command is applied or rejected depends on nothing else. A round that another change of membership interrupts never
//! ends. A round that ends is valid, because every present daemon has sent its Hello after a common point.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use sfha_proto::compat::Release;

use crate::agreement::message::Hello;
use crate::ids::{Member, NodeId, Round};

/// Phase of a member.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Sync {
    /// No round has begun in this view.
    #[default]
    Waiting,
    /// A round has begun.
    Collecting {
        /// The round.
        round: Round,
        /// The `Hello` of each member that has sent one.
        hellos: BTreeMap<Member, Hello>,
    },
    /// The newest state is on its way.
    AwaitingSnapshot {
        /// The round.
        round: Round,
        /// The member that sends it.
        donor: Member,
    },
    /// All members have the same state and ledger.
    InStep,
}

/// Result of a complete round.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RoundResult {
    /// The member whose state wins: the one of the highest rank, and of several the one with the lowest id.
    pub donor: Member,
    /// A member lacks that state.
    pub snapshot_needed: bool,
}

/// Judges a round. `None` while the daemon of a node has not sent its `Hello`.
///
/// A node has one daemon, which holds a lock. Other processes of the node in the group are not waited for: a foreign
/// program, or a daemon that died and is still listed.
#[must_use]
pub fn judge(view: &BTreeSet<Member>, hellos: &BTreeMap<Member, Hello>) -> Option<RoundResult> {
    let said: BTreeSet<NodeId> = hellos.keys().map(|member| member.node).collect();
    if !view.iter().all(|member| said.contains(&member.node)) {
        return None;
    }
    // All members have to choose the same donor, and the previous release does not look at the format of a state.
    let are_formats_known = hellos.values().all(|it| it.release().is_too_old() || it.state_format.is_some());
    let is_whole = |hello: &Hello| {
        let format = hello.state_format.filter(|_| are_formats_known);
        !format.map_or(hello.release(), Release::of_format).is_too_old()
    };
    let (donor, best) = hellos.iter().min_by_key(|(_, hello)| Reverse(hello.age.rank(is_whole(hello))))?;
    let same = |hello: &Hello| hello.age == best.age && hello.hash == best.hash;
    Some(RoundResult { donor: *donor, snapshot_needed: !hellos.values().all(same) })
}

#[cfg(test)]
mod tests;
