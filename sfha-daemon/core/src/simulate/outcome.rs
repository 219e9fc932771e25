//! Describes the effects of a simulated event for the reply.

use std::collections::BTreeMap;

use sfha_proto::Failure;
use sfha_proto::simulate::{Change, Place, ResourceKind, Standing, Step, Unserved, Wait, WaitReason};

use super::group::{Group, ResourceState, Transition};
use crate::cluster::Cluster;
use crate::ids::NodeId;
use crate::state::ClusterState;
use crate::time::Time;

pub(super) struct Names {
    nodes: BTreeMap<NodeId, String>,
    /// All present and former resources, and whether each is a VIP. VIPs first, then by name.
    resources: Vec<(String, bool)>,
    fencing: bool,
}

impl Names {
    pub(super) fn of(state: &ClusterState) -> Self {
        let vips = state.vips.keys().map(|name| (name.clone(), true));
        Self {
            nodes: state.nodes.iter().map(|(id, node)| (*id, node.name.clone())).collect(),
            resources: vips.chain(state.services.keys().map(|name| (name.clone(), false))).collect(),
            fencing: state.stonith.gates(),
        }
    }

    /// Adds resources that an event has created.
    pub(super) fn learn(&mut self, group: &Group) {
        let Some(core) = judge(group) else { return };
        for (name, vip) in Self::of(core.state()).resources {
            if !self.resources.iter().any(|(known, _)| *known == name) {
                self.resources.push((name, vip));
            }
        }
        self.resources.sort_by(|(a, vip_a), (b, vip_b)| vip_b.cmp(vip_a).then_with(|| a.cmp(b)));
    }

    fn node(&self, id: NodeId) -> String {
        self.nodes.get(&id).cloned().unwrap_or_else(|| id.to_string())
    }
}

/// The member whose view is reported.
fn judge(group: &Group) -> Option<&Cluster> {
    let operational = group.cores().find(|(_, core)| core.is_operational());
    operational.or_else(|| group.cores().next()).map(|(_, core)| core)
}

fn exists(core: &Cluster, name: &str) -> bool {
    let state = core.state();
    state.vips.contains_key(name) || state.services.contains_key(name)
}

/// The current state of the group.
pub(super) fn standing(group: &Group, names: &Names) -> Standing {
    let quorate = group.cores().filter(|(_, core)| core.is_quorate()).map(|(id, _)| names.node(id));
    let leader = group.cores().find_map(|(_, core)| core.leader());
    let judge = judge(group);
    let is_there = |(name, _): &&(String, bool)| {
        judge.is_none_or(|core| exists(core, name)) || !group.holders(name).is_empty()
    };
    let place = |(name, vip): &(String, bool)| Place {
        name: name.clone(),
        kind: if *vip { ResourceKind::Vip } else { ResourceKind::Service },
        holders: group.holders(name).into_iter().map(|id| names.node(id)).collect(),
    };
    Standing {
        quorate: quorate.collect(),
        leader: leader.map(|id| names.node(id)),
        resources: names.resources.iter().filter(is_there).map(place).collect(),
    }
}

/// The effects of the event that happened at [`Group::begin`].
pub(super) fn step(
    group: &Group,
    names: &Names,
    event: &str,
    before: Standing,
    refused: Option<Failure>,
    settled: bool,
) -> Step {
    let after = standing(group, names);
    let changes: Vec<Change> = (names.resources.iter())
        .filter_map(|(name, vip)| {
            let of = |standing: &Standing| {
                let place = standing.resources.iter().find(|place| place.name == *name);
                place.map(|place| place.holders.clone()).unwrap_or_default()
            };
            change(group, names, (name, *vip), (of(&before), of(&after)))
        })
        .collect();
    let within_ms = changes.iter().map(|change| change.within_ms).max().unwrap_or_default();
    let leader_before = before.leader;
    Step { event: event.to_owned(), refused, leader_before, after, changes, within_ms, settled }
}

fn change(
    group: &Group,
    names: &Names,
    (name, vip): (&str, bool),
    (before, after): (Vec<String>, Vec<String>),
) -> Option<Change> {
    let transitions: Vec<&Transition> =
        group.transitions.iter().filter(|transition| transition.name == name).collect();
    if transitions.is_empty() && before == after {
        return None;
    }
    let judge = judge(group);
    let (why, waits_for) = match judge {
        _ if !after.is_empty() => (None, None),
        Some(core) if !exists(core, name) => (Some(Unserved::Removed), None),
        Some(core) => core.why_not(name),
        None => (Some(Unserved::NoQuorum), None),
    };
    let last = transitions.last().map_or(group.begin, |transition| transition.at);
    let tied = judge.is_some_and(|core| core.is_tied(name));
    Some(Change {
        name: name.to_owned(),
        kind: if vip { ResourceKind::Vip } else { ResourceKind::Service },
        from: before.first().cloned(),
        to: after.first().cloned(),
        holders: after,
        within_ms: ms(group.begin, last),
        waits: waits(group, names, &transitions, tied),
        why,
        waits_for,
    })
}

/// Splits the time from the event to the last change of the resource by reason.
fn waits(group: &Group, names: &Names, transitions: &[&Transition], tied: bool) -> Vec<Wait> {
    let mut parts: Vec<Wait> = Vec::new();
    let mut cursor = group.begin;
    let mut add = |reason: WaitReason, until: Time| {
        let ms = ms(cursor, until);
        cursor = cursor.max(until);
        match parts.last_mut() {
            Some(last) if last.reason == reason => last.ms += ms,
            _ if ms > 0 => parts.push(Wait { reason, ms }),
            _ => {}
        }
    };
    // A previous holder that did not release the resource itself was lost.
    let lost = !matches!(
        transitions.first().map(|transition| transition.state),
        Some(ResourceState::Stopping | ResourceState::Stopped)
    );
    for transition in transitions {
        if let Some(off) = group.switched_off.filter(|at| *at <= transition.at) {
            add(WaitReason::Fencing, off);
        }
        if let Some(noticed) = group.noticed.filter(|at| *at <= transition.at) {
            add(WaitReason::Detection, noticed);
        }
        let reason = match transition.state {
            ResourceState::Active => WaitReason::Start,
            ResourceState::Stopped => WaitReason::Stop,
            ResourceState::Starting | ResourceState::Stopping if tied && !lost => WaitReason::Order,
            ResourceState::Starting if lost && names.fencing && group.noticed.is_some() => {
                WaitReason::Fencing
            }
            ResourceState::Starting if lost && group.noticed.is_some() => WaitReason::Takeover,
            ResourceState::Starting | ResourceState::Stopping => WaitReason::Agreement,
        };
        add(reason, transition.at);
    }
    parts
}

fn ms(from: Time, to: Time) -> u64 {
    u64::try_from(to.since(from).as_micros().div_ceil(1000)).unwrap_or(u64::MAX)
}
