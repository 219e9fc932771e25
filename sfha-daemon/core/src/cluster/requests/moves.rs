//! Moves of resources that operators ask for.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::message::Moved;
use sfha_proto::{ErrorCode, Failure};

use crate::action::Answered;
use crate::agreement::ledger::{Ledger, Slot};
use crate::agreement::message::{Asked, GroupMessage};
use crate::agreement::placement::best_of;
use crate::cluster::grants::GrantContext;
use crate::cluster::log::majority::{can_record_copies, refusal};
use crate::cluster::log::proposals::{Proposals, REQUEST_TIMEOUT, timed_out};
use crate::cluster::outbox::Outbox;
use crate::ids::NodeId;
use crate::refusal::not_found;
use crate::time::Time;

/// A move fails after this time however long its services take.
const MAX_MOVE_TIMEOUT: Duration = Duration::from_secs(600);

/// Moves that are not answered yet, by their request.
#[derive(Debug, Clone, Default)]
pub(crate) struct Moves(BTreeMap<u64, Movement>);

/// What an operator wants to move.
#[derive(Debug, Clone, Default)]
pub(crate) struct MoveRequest {
    /// Only what this node holds.
    pub from: Option<NodeId>,
    /// The new node; if absent, the best other one for each resource.
    pub to: Option<NodeId>,
    /// Only these, with those colocated with them.
    pub names: BTreeSet<String>,
}

#[derive(Debug, Clone)]
struct Movement {
    legs: BTreeMap<String, Leg>,
    /// Nodes for which all members have received the move: earlier failures there no longer count.
    delivered: BTreeSet<NodeId>,
    timeout: Duration,
    deadline: Time,
}

/// The way of one resource.
#[derive(Debug, Clone, Copy)]
struct Leg {
    from: Option<NodeId>,
    to: NodeId,
}

impl Movement {
    fn by_target(&self) -> BTreeMap<NodeId, BTreeSet<String>> {
        let mut targets: BTreeMap<NodeId, BTreeSet<String>> = BTreeMap::new();
        for (name, leg) in &self.legs {
            targets.entry(leg.to).or_default().insert(name.clone());
        }
        targets
    }
}

impl Moves {
    pub(crate) fn delivered(&mut self, names: &BTreeSet<String>, to: NodeId) {
        for movement in self.0.values_mut() {
            if movement.by_target().get(&to) == Some(names) {
                movement.delivered.insert(to);
            }
        }
    }

    /// Moves what an operator wants.
    pub(crate) fn begin(
        &mut self,
        cx: &GrantContext<'_>,
        proposals: &Proposals,
        out: &mut Outbox,
        request: u64,
        wanted: &MoveRequest,
        now: Time,
    ) {
        match movement(cx, wanted, now) {
            Err(failure) => out.answer(request, Err(failure)),
            Ok(movement) => {
                // Earlier moves that conflict with this one are dropped.
                // After a round they would be sent again, and undo it.
                let is_overruled =
                    |(name, leg): (&String, &Leg)| movement.legs.get(name).is_some_and(|it| it.to != leg.to);
                for (earlier, _) in self.0.extract_if(.., |_, it| it.legs.iter().any(is_overruled)) {
                    out.answer(earlier, Err(ErrorCode::ConfigChanged.into()));
                }
                for (to, names) in movement.by_target() {
                    proposals
                        .name_author(out, Asked::Move { names: names.clone(), to: cx.state.node_name(to) });
                    out.multicast(GroupMessage::Move { names, to });
                }
                self.0.insert(request, movement);
            }
        }
    }

    /// Sends the moves again that the ledger has forgotten. Called when a round has ended: a round ignores moves that
    /// are ordered while it lasts, and frees resources that the next holder has not taken yet.
    pub(crate) fn send_again(&self, ledger: &Ledger, out: &mut Outbox) {
        for movement in self.0.values() {
            let is_forgotten = |name: &String| {
                let from = movement.legs.get(name).and_then(|leg| leg.from);
                ledger.goal(name).is_none() && ledger.holder(name).is_none_or(|node| Some(node) == from)
            };
            for (to, names) in movement.by_target() {
                if names.iter().any(is_forgotten) {
                    out.multicast(GroupMessage::Move { names, to });
                }
            }
        }
    }

    /// Answers moves that are done, have failed or are too late.
    pub(crate) fn answer(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, now: Time) {
        if self.0.is_empty() {
            return;
        }
        let candidates = cx.grants.candidates(cx);
        // A move goes on once such a node is off.
        let to_fence = if cx.state.stonith.gates() { cx.grants.stuck_members(cx) } else { BTreeMap::new() };
        self.0.retain(|request, movement| {
            let is_there = |(name, leg): &(&String, &Leg)| {
                let active = cx.ledger.is_held_by(name, leg.to) && cx.ledger.is_active(name);
                active || !cx.state.has_resource(name)
            };
            let cannot = |(name, leg): &(&String, &Leg)| {
                let has_failed =
                    cx.ledger.is_unable(name, leg.to) || cx.ledger.has_given_up(cx.state, name, leg.to);
                (movement.delivered.contains(&leg.to) && has_failed)
                    || (cx.membership.rounds.is_in_step() && !candidates.contains(&leg.to))
            };
            let is_passed_over = |(name, leg): &(&String, &Leg)| {
                let is_elsewhere =
                    cx.membership.rounds.is_in_step() && cx.ledger.target(name) != Some(leg.to);
                cx.state.is_replicated(name) && movement.delivered.contains(&leg.to) && is_elsewhere
            };
            let stuck = movement.legs.keys().find_map(|name| {
                let node = cx.ledger.stuck.get(name).filter(|node| !to_fence.contains_key(*node))?;
                Some((name, *node))
            });
            let mut left = movement.legs.iter().filter(|leg| !is_there(leg)).peekable();
            let result = if left.peek().is_none() {
                let moved = |(name, leg): (&String, &Leg)| Moved {
                    name: name.clone(),
                    from: leg.from.map(|from| cx.state.node_name(from)),
                    to: cx.state.node_name(leg.to),
                };
                Ok(Answered::Moved { moves: movement.legs.iter().map(moved).collect() })
            } else if let Some((name, leg)) = left.find(cannot) {
                let failure = Failure::new(ErrorCode::NoCandidate).with("name", cx.state.node_name(leg.to));
                Err(if candidates.contains(&leg.to) {
                    failure.with("resource", name.as_str())
                } else {
                    failure
                })
            } else if let Some((name, _)) = movement.legs.iter().find(is_passed_over) {
                Err(Failure::new(ErrorCode::NotInSync).with("resource", name.as_str()))
            } else if let Some((name, node)) = stuck {
                let failure = Failure::new(ErrorCode::StopFailed).with("name", name.as_str());
                Err(failure.with("node", cx.state.node_name(node)))
            } else if movement.deadline <= now {
                Err(timed_out("failover").with("seconds", movement.timeout.as_secs()))
            } else {
                return true;
            };
            out.answer(*request, result);
            false
        });
    }

    pub(crate) fn fail(&mut self, out: &mut Outbox, code: ErrorCode) {
        for request in std::mem::take(&mut self.0).into_keys() {
            out.answer(request, Err(code.into()));
        }
    }

    pub(crate) fn deadlines(&self) -> impl Iterator<Item = (Time, &'static str)> {
        self.0.values().map(|movement| (movement.deadline, "move"))
    }
}

/// The refusal is about one group of resources, and not about the nodes.
fn stays_alone(failure: &Failure) -> bool {
    matches!(failure.code, ErrorCode::KeptApart | ErrorCode::Maintenance)
        || failure.details.contains_key("resource")
}

fn movement(cx: &GrantContext<'_>, wanted: &MoveRequest, now: Time) -> Result<Movement, Failure> {
    if let Some(failure) = refusal(cx) {
        return Err(failure);
    }
    if !cx.membership.is_operational() {
        return Err(ErrorCode::Synchronising.into());
    }
    if cx.state.maintenance {
        return Err(ErrorCode::Maintenance.into());
    }
    if let Some(name) = wanted.names.iter().find(|name| !cx.ledger.slots.contains_key(*name)) {
        return Err(not_found("resource", name));
    }
    let legs = legs(cx, wanted)?;
    if legs.is_empty() {
        return Err(nothing_to_move(cx, wanted));
    }
    let services = legs.keys().filter_map(|name| cx.state.services.get(name));
    let times = services.map(|service| {
        let stops = 1 + u64::from(service.standby_unit.is_some());
        service.stop_timeout_ms.saturating_mul(stops).saturating_add(service.start_timeout_ms)
    });
    let services = Duration::from_millis(times.fold(0, u64::saturating_add));
    let timeout = (REQUEST_TIMEOUT + services).min(MAX_MOVE_TIMEOUT);
    Ok(Movement { legs, delivered: BTreeSet::new(), timeout, deadline: now + timeout })
}

fn legs(cx: &GrantContext<'_>, wanted: &MoveRequest) -> Result<BTreeMap<String, Leg>, Failure> {
    let MoveRequest { from, to, names } = wanted;
    let from = from.or_else(|| node_to_empty(cx, *to).filter(|_| names.is_empty()));
    let mut candidates = cx.grants.candidates(cx);
    let is_sound = |id: &NodeId| cx.ledger.failing_check(cx.state, *id).is_none();
    if candidates.iter().any(is_sound) {
        candidates.retain(is_sound);
    }
    let order = cx.state.order();
    // An operator need not wait until a link that is back has proven stable.
    let (ledger, trusting) = (ledger_trusting(cx, to.iter()), ledger_trusting(cx, candidates.iter()));
    let no_candidate = |name: String| Failure::new(ErrorCode::NoCandidate).with("name", name);
    if let Some(to) = to.filter(|to| !candidates.contains(to)) {
        return Err(no_candidate(cx.state.node_name(to)));
    }
    let mut legs = BTreeMap::new();
    let mut stays = None;
    for group in order.groups() {
        if !names.is_empty() && !group.iter().any(|name| names.contains(name)) {
            continue;
        }
        // A resource that no node has is only moved if it is named.
        let holder = |name: &String| match cx.ledger.slots.get(name) {
            Some(Slot::Held { node, .. }) => from.is_none_or(|from| from == *node).then_some(Some(*node)),
            Some(Slot::Free) => (!names.is_empty() && from.is_none()).then_some(None),
            Some(Slot::Lost { .. }) | None => None,
        };
        let moving: Vec<(&String, Option<NodeId>)> =
            group.iter().filter_map(|name| Some((name, holder(name)?))).collect();
        if moving.is_empty() {
            continue;
        }
        let present = moving.iter().find_map(|(_, node)| *node);
        let is_free = group.iter().try_for_each(|name| cx.state.check_unmaintained(name));
        let choose = |ledger| destination(cx, group, present, *to, &candidates, ledger, &legs);
        let is_able = |node: &NodeId| !cx.ledger.is_weak_for(cx.state, group, *node);
        // A link that has just come back is better than a node on which the start is known to fail.
        let able_instead = || choose(&trusting).ok().filter(is_able);
        let best = |node| if is_able(&node) { node } else { able_instead().unwrap_or(node) };
        let to = match is_free.and_then(|()| choose(&ledger)).map(best) {
            // What else the node has can still move.
            Err(failure) if names.is_empty() && stays_alone(&failure) => {
                stays = Some(failure);
                continue;
            }
            other => other?,
        };
        let lacks_unit = |name: &String| cx.ledger.lacks_unit(name, to);
        if let Some(name) = group.iter().find(|name| lacks_unit(name)).filter(|_| !names.is_empty()) {
            let failure = Failure::new(ErrorCode::UnitMissing).with("name", name.as_str());
            return Err(failure.with("node", cx.state.node_name(to)));
        }
        // A service that has failed where it is wanted is started again there.
        let moving = moving.into_iter().filter(|(name, node)| {
            let is_elsewhere = *node != Some(to);
            !lacks_unit(name)
                && !cx.state.stopped.contains(*name)
                && (is_elsewhere || cx.ledger.has_failed(cx.state, name))
        });
        legs.extend(moving.map(|(name, from)| (name.clone(), Leg { from, to })));
    }
    stays.filter(|_| legs.is_empty()).map_or(Ok(legs), Err)
}

/// The ledger in which these nodes have recovered.
fn ledger_trusting<'a>(cx: &GrantContext<'_>, nodes: impl Iterator<Item = &'a NodeId>) -> Ledger {
    let mut ledger = Ledger::clone(cx.ledger);
    nodes.for_each(|node| cx.state.vips.keys().for_each(|name| ledger.impairments.recovered(name, *node)));
    ledger
}

/// The new node of a group that is on `present`.
fn destination(
    cx: &GrantContext<'_>,
    group: &[String],
    present: Option<NodeId>,
    to: Option<NodeId>,
    candidates: &BTreeSet<NodeId>,
    ledger: &Ledger,
    legs: &BTreeMap<String, Leg>,
) -> Result<NodeId, Failure> {
    let order = cx.state.order();
    let is_wanted = |id: &NodeId| to.map_or(Some(*id) != present, |to| to == *id);
    let excludes = |id: &NodeId| group.iter().find(|name| !cx.state.allows(name, *id));
    let excluding: Option<Vec<&String>> =
        candidates.iter().filter(|id| is_wanted(id)).map(excludes).collect();
    if let Some(name) = excluding.iter().flatten().next() {
        return Err(Failure::new(ErrorCode::NoCandidate)
            .with("resource", name.as_str())
            .with("what", "only"));
    }
    let mut able: BTreeSet<NodeId> = candidates.iter().copied().filter(|id| excludes(id).is_none()).collect();
    for name in group.iter().filter(|name| cx.state.is_replicated(name)) {
        let refusal = able.iter().filter(|id| is_wanted(id)).find_map(|id| check_copy(cx, name, *id).err());
        able.retain(|id| check_copy(cx, name, *id).is_ok());
        if let Some(failure) = refusal.filter(|_| !able.iter().any(is_wanted)) {
            return Err(failure);
        }
    }
    let leading = group.first().map_or("", String::as_str);
    able.retain(|id| !ledger.is_barred(cx.state, order, leading, *id));
    ledger.keep_best(order, group, &mut able);
    able.retain(is_wanted);
    let check = |id: &NodeId| check_apart(cx, group, *id, |name| legs.get(name).map(|leg| leg.to));
    let kept_apart = able.iter().find_map(|id| check(id).err());
    able.retain(|id| check(id).is_ok());
    best_of(able.into_iter(), cx.state, order, cx.ledger, cx.ledger.ranks(), group).ok_or_else(|| {
        let name = to.map(|to| cx.state.node_name(to)).unwrap_or_default();
        kept_apart.unwrap_or_else(|| Failure::new(ErrorCode::NoCandidate).with("name", name))
    })
}

/// A primary only stops for a copy that can take over at once.
fn check_copy(cx: &GrantContext<'_>, name: &str, node: NodeId) -> Result<(), Failure> {
    let failure = Failure::new(ErrorCode::NotInSync).with("resource", name);
    let is_asked = cx.state.copies.get(name).is_some_and(|record| record.request(node).is_some());
    if !cx.ledger.may_lead(cx.state, name, node) {
        Err(failure)
    } else if !cx.ledger.is_active(name) || cx.ledger.is_held_by(name, node) {
        Ok(())
    } else if cx.ledger.replays_late(name, node) {
        Err(failure.with("what", "replay"))
    } else if is_asked || !cx.ledger.follows_closely(name, node) {
        Err(failure)
    } else if !can_record_copies(cx) {
        Err(failure.with("what", "record"))
    } else {
        Ok(())
    }
}

/// The node whose resources move if an operator names neither it nor them; `None`: those of all nodes.
///
/// It is the leader. The leader can have nothing, because an operator moved its resources before. Then it is the
/// node that has most, or, if a target is given, every other node: that brings all resources back to the leader.
fn node_to_empty(cx: &GrantContext<'_>, to: Option<NodeId>) -> Option<NodeId> {
    let mut counts: BTreeMap<NodeId, usize> = BTreeMap::new();
    for name in cx.ledger.slots.keys() {
        if let Some(node) = cx.ledger.holder(name) {
            *counts.entry(node).or_default() += 1;
        }
    }
    let leader = cx.grants.leader(cx).filter(|leader| counts.contains_key(leader) && Some(*leader) != to);
    let fullest = || counts.iter().max_by_key(|(id, count)| (**count, Reverse(**id))).map(|(id, _)| *id);
    leader.or_else(|| fullest().filter(|_| to.is_none()))
}

fn nothing_to_move(cx: &GrantContext<'_>, wanted: &MoveRequest) -> Failure {
    let is_meant =
        |name: &String| wanted.from.is_none() && (wanted.names.is_empty() || wanted.names.contains(name));
    let mut slots = cx.ledger.slots.iter();
    if let Some((name, _)) = slots.find(|(name, slot)| matches!(slot, Slot::Lost { .. }) && is_meant(name)) {
        return Failure::new(ErrorCode::NoCandidate).with("resource", name.as_str()).with("what", "lost");
    }
    let failure = Failure::new(ErrorCode::AlreadySo);
    match (wanted.to, wanted.from) {
        (_, Some(from)) if wanted.to != Some(from) => {
            failure.with("what", "nothing-held").with("name", cx.state.node_name(from))
        }
        (Some(to), _) => failure.with("what", "failover").with("name", cx.state.node_name(to)),
        (None, _) => failure.with("what", "nothing-held"),
    }
}

/// Refuses to move a group to a node where something is, or moves to, that it is kept apart from. `moves` returns the
/// new node of a resource that moves, too.
fn check_apart(
    cx: &GrantContext<'_>,
    group: &[String],
    node: NodeId,
    moves: impl Fn(&String) -> Option<NodeId>,
) -> Result<(), Failure> {
    let place = |name: &String| moves(name).or(cx.ledger.holder(name));
    for name in group {
        let mut others = cx.state.order().never_with(name);
        if let Some(other) = others.find(|other| place(other) == Some(node)) {
            let failure = Failure::new(ErrorCode::KeptApart).with("name", name.as_str());
            return Err(failure.with("by", other.as_str()).with("node", cx.state.node_name(node)));
        }
    }
    Ok(())
}
