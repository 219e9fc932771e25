//! Resources that are kept apart.
//!
//! Groups with such resources are placed one after the other, each on a node without those that it is kept apart from.
//! A group that runs keeps its node: the others go elsewhere, or wait. A node counts as taken until its resource has
//! left it, so two of them are never on one node, not even while they move.

use super::{Constraints, Placing, Ranks, Targets, index};
use crate::agreement::ledger::Ledger;
use crate::ids::NodeId;
use crate::state::ClusterState;

impl Constraints {
    pub(super) fn keep_apart(&mut self, resources: &[String], strict: bool) {
        for one in resources {
            let others = self.aparts.entry(one.clone()).or_default();
            for other in resources.iter().filter(|other| *other != one) {
                *others.entry(other.clone()).or_default() |= strict;
            }
        }
    }

    /// The resources that are never on the same node as this one.
    pub fn never_with(&self, name: &str) -> impl Iterator<Item = &String> {
        self.apart_from(name).filter(|(_, strict)| *strict).map(|(other, _)| other)
    }

    fn apart_from(&self, name: &str) -> impl Iterator<Item = (&String, bool)> {
        self.aparts.get(name).into_iter().flatten().map(|(other, strict)| (other, *strict))
    }

    /// Sorts groups into areas that can be placed independently.
    pub(super) fn areas_of(&self, groups: Vec<Vec<String>>) -> Vec<Vec<Vec<String>>> {
        let group_of = index(groups.iter());
        let mut groups: Vec<Option<Vec<String>>> = groups.into_iter().map(Some).collect();
        let mut areas = Vec::new();
        for number in 0..groups.len() {
            let (mut area, mut next) = (Vec::new(), vec![number]);
            while let Some(number) = next.pop() {
                let Some(group) = groups.get_mut(number).and_then(Option::take) else { continue };
                let others = group.iter().flat_map(|name| self.apart_from(name));
                next.extend(others.filter_map(|(other, _)| group_of.get(other)));
                area.push(group);
            }
            if !area.is_empty() {
                area.sort();
                areas.push(area);
            }
        }
        areas
    }
}

/// Decides where the groups of an area belong.
pub(super) fn place<'a>(
    area: &'a [Vec<String>],
    state: &'a ClusterState,
    order: &'a Constraints,
    ledger: &'a Ledger,
    ranks: &'a Ranks,
) -> Targets<'a> {
    let mut placed = Targets::new();
    let mut groups: Vec<&Vec<String>> = area.iter().collect();
    if groups.len() > 1 {
        let none = Targets::new();
        groups.sort_by_cached_key(|group| {
            Placing { state, order, ledger, ranks, group, placed: &none }.urgency()
        });
    }
    for group in groups {
        let targets: Vec<_> =
            Placing { state, order, ledger, ranks, group, placed: &placed }.targets().collect();
        placed.extend(targets);
    }
    placed
}

impl Placing<'_, '_> {
    /// The lowest is placed first: what an operator moves, then what has the fewest nodes to choose from, then what
    /// prefers some.
    fn urgency(&self) -> (bool, usize, bool) {
        let works = |id: &&NodeId| self.group.iter().all(|name| self.works(name, **id));
        let choice = self.ranks.ranked.iter().filter(works).count();
        (self.goal().is_none(), choice, self.wishes().is_empty())
    }

    /// A resource that this one is kept apart from is on that node or will be.
    pub(super) fn meets(&self, name: &str, node: NodeId, strictly: bool) -> bool {
        let is_there = |other: &String| {
            // Of two that are already together, the one placed first decides which of them leaves.
            let leaves_first = !self.ledger.is_held_by(name, node) && self.ledger.may_be_on(other, node);
            self.placed.get(other) == Some(&node) || leaves_first
        };
        self.order.apart_from(name).any(|(other, strict)| (strict || !strictly) && is_there(other))
    }

    /// The nodes on which the resource meets nothing that it should be apart from; all if there is none.
    pub(super) fn alone(&self, able: Vec<NodeId>) -> Vec<NodeId> {
        let meets = |id: &NodeId| self.group.iter().any(|name| self.meets(name, *id, false));
        let alone: Vec<NodeId> = able.iter().copied().filter(|id| !meets(id)).collect();
        if alone.is_empty() { able } else { alone }
    }
}

#[cfg(test)]
mod tests;
