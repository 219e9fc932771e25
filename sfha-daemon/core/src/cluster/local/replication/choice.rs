//! Which copy is promoted. From the same reports, every candidate chooses the same one.

use std::collections::BTreeSet;

use sfha_proto::replication::{CopyState, DriverProblem};

use super::promotion::Candidate;
use crate::agreement::message::GroupMessage;
use crate::agreement::replication::{CopyReport, Fitness};
use crate::cluster::grants::GrantContext;
use crate::config::replicas::Replicas;
use crate::ids::NodeId;

pub(super) enum Choice {
    Wait,
    Lead,
    Move(GroupMessage),
}

pub(super) fn choose(cx: &GrantContext<'_>, name: &str, candidate: &Candidate, own: &CopyReport) -> Choice {
    let is_durable = cx.state.replicas_of(name).is_some_and(Replicas::is_durable);
    // Such a copy has every acknowledged write, even if another has received more.
    let suffices = |copy: &CopyReport| is_durable && copy.has_followed && copy.fitness() == Fitness::Ready;
    let counts = |node: &NodeId| {
        let is_in_sync = cx.state.is_in_sync(name, *node) || !cx.state.copies.contains_key(name);
        *node != cx.me && is_in_sync && !cx.ledger.is_unable(name, *node)
    };
    let mut rivals = Vec::new();
    for node in cx.state.data_nodes(name).filter(counts) {
        let Some(copy) = cx.ledger.copy(name, node) else { continue };
        let has_answered = copy.answers == Some(candidate.question);
        let (is_rival, is_awaited) = match copy.state {
            CopyState::Starting if copy.problem == Some(DriverProblem::Recovering) => (false, !is_durable),
            CopyState::Starting => (false, !suffices(own)),
            _ if !cx.ledger.may_lead(cx.state, name, node) => (false, false),
            // The old primary has not read its last position yet.
            CopyState::Primary => (true, true),
            // An operator may have edited its files since it was read.
            CopyState::Stopped if copy.is_editable() && !has_answered => (copy.number() > own.number(), true),
            // Its last writes may still be on their way.
            CopyState::Stopped => (copy.number() > own.number(), copy.number() > own.number()),
            _ if copy.fitness() != Fitness::Ready && suffices(own) => (has_answered, false),
            _ => (has_answered, !has_answered),
        };
        if is_awaited && candidate.deadline.is_some() {
            return Choice::Wait;
        }
        rivals.extend((is_rival && !would_bounce(cx, name, node)).then_some((copy, node)));
    }
    // Among equals, this node comes first.
    rivals.push((own, cx.me));
    rivals.sort_by_key(|(copy, _)| (copy.state == CopyState::Primary, copy.number(), copy.fitness()));
    let mut choices = rivals.into_iter().rev().filter_map(|(copy, node)| {
        Some((copy, if node == cx.me { Choice::Lead } else { Choice::Move(move_to(cx, name, node)?) }))
    });
    let Some((best, choice)) = choices.next() else { return Choice::Lead };
    if best.fitness() == Fitness::Ready {
        return choice;
    }
    choices.find(|(copy, _)| suffices(copy)).map_or(choice, |(_, choice)| choice)
}

/// Whether `to` has a replica of this volume, but is behind this node on another copy of the same group. Snapshots of
/// several volumes reach two replicas in any order. If each node had the newest snapshot of one volume, the group would
/// move between the two for ever.
fn would_bounce(cx: &GrantContext<'_>, name: &str, to: NodeId) -> bool {
    let is_replica =
        cx.state.volume_of(name).is_some() && cx.state.copies.get(name).is_some_and(|it| it.primary != to);
    let number = |other: &str, node| cx.ledger.copy(other, node)?.number();
    let mut others = cx.state.order().group_of(name).iter().filter(|it| *it != name);
    is_replica
        && others.any(|other| number(other, to).is_some_and(|there| Some(there) < number(other, cx.me)))
}

/// Another node could be promoted if this one gave the service up.
pub(super) fn has_successor(cx: &GrantContext<'_>, name: &str) -> bool {
    let mut others = cx.state.data_nodes(name).filter(|node| *node != cx.me);
    others.any(|node| !cx.ledger.is_unable(name, node) && move_to(cx, name, node).is_some())
}

/// A node in sync that is known to have more, unless a restart cannot cost an acknowledged write.
pub(super) fn copy_ahead(cx: &GrantContext<'_>, name: &str, position: u64) -> Option<NodeId> {
    cx.state.replicas_of(name).filter(|replicas| !replicas.is_durable())?;
    let others = cx.state.data_nodes(name).filter(|node| *node != cx.me);
    let fit = others.filter(|node| cx.ledger.may_lead(cx.state, name, *node));
    let (number, node) = fit.filter_map(|node| Some((cx.ledger.copy(name, node)?.number()?, node))).max()?;
    (number > position).then_some(node)
}

/// The message that moves the service and what goes with it, unless they would not go to that node.
fn move_to(cx: &GrantContext<'_>, name: &str, to: NodeId) -> Option<GroupMessage> {
    let group = cx.state.order().groups().find(|group| group.iter().any(|other| other == name))?;
    let names: BTreeSet<String> = group.iter().cloned().collect();
    let (message, mut ledger) = (GroupMessage::Move { names: names.clone(), to }, cx.ledger.clone());
    ledger.apply(cx.me, message.clone(), cx.state, cx.membership.rounds.members(), true);
    ledger.place(&names, cx.state);
    (ledger.target(name) == Some(to)).then_some(message)
}
