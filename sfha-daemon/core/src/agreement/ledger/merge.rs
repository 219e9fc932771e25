//! Merges the ledgers that the members report in their `Hello` into one.

use std::collections::{BTreeMap, BTreeSet};

use super::{Given, Ledger, ResourceKey, Slot};
use crate::agreement::leases::Leases;
use crate::agreement::message::Hello;
use crate::agreement::vouching::{Verdict, verdict};
use crate::ids::{Member, NodeId};
use crate::state::Age;

impl Ledger {
    /// Merges what all members report.
    ///
    /// - A resource stays with a member that a majority [vouches](crate::agreement::vouching) for.
    /// - Otherwise, one that a member holds stays with it if the newest ledger that knows the resource names that member,
    ///   or if no ledger names a node.
    /// - If the newest ledger names a missing node, the resource is lost.
    /// - Other holders release it because they are not entitled. Until then it is not given out again.
    /// - A resource that no member holds is free if its last holder is here and does not report it, otherwise lost.
    /// - The ledger of a member that lost quorum meanwhile does not show what other nodes did. If there are only such
    ///   ledgers, a resource that no member holds is never free.
    #[must_use]
    pub fn merge(hellos: &BTreeMap<Member, Hello>, unit_margin_ms: u64) -> Self {
        let unbroken = hellos.values().any(|hello| hello.unbroken && hello.ledger.is_some());
        let mut ledgers: Vec<(Rank, &Ledger)> = hellos
            .values()
            .filter(|hello| hello.unbroken || !unbroken)
            .filter_map(|hello| Some(((!hello.broken, hello.age), hello.ledger.as_ref()?)))
            .collect();
        ledgers.sort_by_key(|(rank, _)| std::cmp::Reverse(*rank));
        // Members that were together have the same ledger.
        ledgers.dedup();
        let claims = Claims::of(hellos);
        let names: BTreeSet<&String> = ledgers
            .iter()
            .flat_map(|(_, ledger)| ledger.slots.keys())
            .chain(claims.0.keys().copied())
            .collect();

        let present = |id: &NodeId| hellos.keys().any(|member| member.node == *id);
        let lost_quorum = |id: NodeId| hellos.iter().any(|(member, hello)| member.node == id && hello.broken);
        let gone = hellos
            .values()
            .flat_map(|hello| &hello.waits)
            .filter(|(node, _)| !present(node))
            .max_by_key(|(_, wait)| **wait)
            .map(|(node, wait)| (*node, *wait));
        let away = |nodes: fn(&Hello) -> &BTreeSet<NodeId>| -> BTreeSet<NodeId> {
            hellos.values().flat_map(nodes).filter(|node| !present(node)).copied().collect()
        };
        let (gone_unfenced, unfenced) = (away(|hello| &hello.gone), away(|hello| &hello.unfenced));

        let verdicts = verdicts(hellos);
        let mut merged = Self {
            is_disputed: hellos.values().any(|hello| hello.release().is_too_old()),
            ..Self::default()
        };
        for name in names {
            let opinions: Vec<(Rank, &Slot)> =
                ledgers.iter().filter_map(|(rank, ledger)| Some((*rank, ledger.slots.get(name)?))).collect();
            let slot = merge_slot(claims.on(name), hellos, &opinions);
            let known = ledgers.iter().filter_map(|(_, ledger)| ledger.doubts.get(name)).flatten();
            let doubts: BTreeSet<NodeId> =
                known.filter(|node| unfenced.contains(node)).chain(&gone_unfenced).copied().collect();
            let free = slot == Slot::Free;
            let slot = match slot {
                // Its holder releases it because others had quorum: they may have taken it.
                Slot::Held { node, active: false, .. } if !unbroken && lost_quorum(node) => {
                    Slot::Lost { node: None }
                }
                Slot::Held { .. } => slot,
                _ if !unbroken => Slot::Lost { node: None },
                // A missing node may have taken it with its last messages. With fencing on, only fencing makes it free.
                Slot::Free if !doubts.is_empty() => Slot::Lost { node: doubts.first().copied() },
                Slot::Free => match gone {
                    Some((node, wait))
                        if wait.saturating_add(longest(&ledgers, name, unit_margin_ms)) > 0 =>
                    {
                        Slot::Lost { node: Some(node) }
                    }
                    _ => Slot::Free,
                },
                Slot::Lost { .. } => slot,
            };
            let slot = by_leases(name, slot, &verdicts);
            let holder = if let Slot::Held { node, .. } = &slot { Some(*node) } else { None };
            let others = claims.on(name).keys().filter(|node| Some(**node) != holder);
            merged.stale.extend(others.map(|node| (name.clone(), *node)));
            if matches!(slot, Slot::Lost { .. }) && !doubts.is_empty() {
                merged.doubts.insert(name.clone(), doubts);
            }
            merged.slots.insert(name.clone(), slot);
            if let (true, Some((_, Slot::Held { to: Some(to), .. }))) = (free, opinions.first()) {
                merged.goals.insert(name.clone(), *to);
            }
        }
        merged.leaving =
            hellos.iter().filter(|(_, hello)| hello.leaving).map(|(member, _)| member.node).collect();
        merged.keep_of(&ledgers);
        merged.add_hellos(hellos);
        merged.leases = merged.merge_leases(&ledgers, hellos);
        merged
    }

    /// Takes over what the ledgers contain besides slots, the best first.
    fn keep_of(&mut self, ledgers: &[(Rank, &Self)]) {
        if let Some((_, best)) = ledgers.first() {
            self.leader = best.leader;
            self.kept.clone_from(&best.kept);
            self.known.clone_from(&best.known);
            self.served.clone_from(&best.served);
            self.conflicts.clone_from(&best.conflicts);
        }
        // An active resource has no problem and is not stuck, even if its report was not delivered.
        let slots = &self.slots;
        let active = |name: &str| matches!(slots.get(name), Some(Slot::Held { active: true, .. }));
        for (_, ledger) in ledgers {
            for (name, nodes) in &ledger.unable {
                self.unable.entry(name.clone()).or_default().extend(nodes);
            }
            for (name, problem) in ledger.problems.iter().filter(|(name, _)| !active(name)) {
                self.problems.entry(name.clone()).or_insert_with(|| problem.clone());
            }
            for (name, given) in &ledger.given {
                // The best ledger is not always that of the holder: the longer time counts.
                let known = self.given.entry(name.clone()).or_insert_with(|| given.clone());
                known.gone_ms = known.gone_ms.max(given.gone_ms);
            }
            for (name, by) in &ledger.stuck {
                let still = match slots.get(name) {
                    Some(Slot::Held { node, active: false, .. } | Slot::Lost { node: Some(node) }) => {
                        node == by
                    }
                    _ => false,
                };
                if still {
                    self.stuck.entry(name.clone()).or_insert(*by);
                }
            }
        }
    }

    /// Members report their own leases. Of a missing holder counts what all ledgers agree on.
    fn merge_leases(&self, ledgers: &[(Rank, &Self)], hellos: &BTreeMap<Member, Hello>) -> Leases {
        let mut leases = Leases::default();
        for (member, hello) in hellos {
            for (name, ms) in &hello.guarded {
                if self.is_held_by(name, member.node) {
                    leases.set(name, member.node, Some(*ms));
                }
            }
        }
        for (name, slot) in &self.slots {
            if let Slot::Lost { node: Some(node) } = slot {
                let known = ledgers.iter().map(|(_, ledger)| ledger.leases.get(name, *node));
                let longest = known.collect::<Option<Vec<u64>>>().and_then(|all| all.into_iter().max());
                leases.set(name, *node, longest);
            }
        }
        leases
    }

    /// Takes over what every member reports about its own node.
    fn add_hellos(&mut self, hellos: &BTreeMap<Member, Hello>) {
        for hello in hellos.values() {
            for (name, key) in &hello.holds {
                let given = self.given.entry(name.clone());
                given
                    .and_modify(|given| given.key.clone_from(key))
                    .or_insert_with(|| Given::unknown(key.clone()));
                // Its report may have been delivered during the round, to a ledger that is replaced now.
                if let ResourceKey::Address(ip) = key
                    && hello.active.contains(name)
                {
                    self.served.insert(name.clone(), *ip);
                }
            }
        }
        // Each node counts its own failures of services: other reports are void.
        let given = &self.given;
        self.unable
            .retain(|name, _| !matches!(given.get(name), Some(Given { key: ResourceKey::Unit(_), .. })));
        for (member, hello) in hellos {
            for (name, failures) in &hello.failures {
                self.failed(name, member.node, *failures);
            }
            for (name, verdict) in &hello.verdicts {
                self.verdicts.entry(name.clone()).or_default().insert(member.node, verdict.clone());
            }
            for (name, standby_unit) in &hello.standby_units {
                let nodes = self.standby_units.entry(name.clone()).or_default();
                nodes.insert(member.node, standby_unit.clone());
            }
            for (name, copy) in &hello.copies {
                self.copies.entry(name.clone()).or_default().insert(member.node, copy.clone());
            }
            self.weak.extend(hello.weakness.clone().map(|weakness| (member.node, weakness)));
            self.strays.extend(hello.strays.iter().map(|name| (name.clone(), member.node)));
            for (name, impairment) in &hello.impairments {
                self.impairments.set(name, member.node, Some(impairment.clone()));
            }
        }
    }
}

/// Rank of a member's ledger: lower if others may have had quorum without that member, then by the age of its state.
type Rank = (bool, Age);

/// How much longer than a VIP a resource may be on a lost node, in milliseconds, by the longest time in any ledger.
fn longest(ledgers: &[(Rank, &Ledger)], name: &str, unit_margin_ms: u64) -> i64 {
    let wait = |given: &Given| match given.key {
        ResourceKey::Address(_) | ResourceKey::Record(_) => 0,
        ResourceKey::Unit(_) => given.gone_ms.saturating_add(unit_margin_ms),
    };
    let longest = ledgers.iter().filter_map(|(_, ledger)| ledger.given.get(name)).map(wait).max();
    i64::try_from(longest.unwrap_or_default()).unwrap_or(i64::MAX)
}

/// The nodes that report each resource as theirs, and whether it is active there.
struct Claims<'a>(BTreeMap<&'a String, BTreeMap<NodeId, bool>>);

impl<'a> Claims<'a> {
    fn of(hellos: &'a BTreeMap<Member, Hello>) -> Self {
        let mut claims: BTreeMap<&String, BTreeMap<NodeId, bool>> = BTreeMap::new();
        for (member, hello) in hellos {
            for name in hello.holds.keys() {
                claims.entry(name).or_default().insert(member.node, hello.active.contains(name));
            }
        }
        Self(claims)
    }

    fn on(&self, name: &String) -> &BTreeMap<NodeId, bool> {
        const NONE: &BTreeMap<NodeId, bool> = &BTreeMap::new();
        self.0.get(name).unwrap_or(NONE)
    }
}

/// The members that hold something.
fn verdicts(hellos: &BTreeMap<Member, Hello>) -> Vec<(NodeId, Verdict, &Hello)> {
    let holders = hellos.iter().filter(|(_, hello)| !hello.holds.is_empty());
    holders.map(|(member, hello)| (member.node, verdict(member.node, hellos), hello)).collect()
}

/// Leases outrank the ledgers, which may be old or lost.
fn by_leases(name: &str, slot: Slot, verdicts: &[(NodeId, Verdict, &Hello)]) -> Slot {
    let owner = verdicts.iter().find(|(_, verdict, hello)| *verdict == Verdict::Vouched && hello.owns(name));
    let is_closed = |node| verdicts.iter().any(|it| (it.0, it.1) == (node, Verdict::Closed));
    match (owner, &slot) {
        (Some((owner, ..)), Slot::Held { node, .. }) if owner == node => slot,
        (Some(&(node, _, hello)), _) => Slot::Held { node, to: None, active: hello.active.contains(name) },
        (None, Slot::Held { node, active: true, .. }) if is_closed(*node) => Slot::Lost { node: None },
        (None, _) => slot,
    }
}

/// Merges the slots of one resource; `opinions` are those of the ledgers, the best first.
fn merge_slot(
    claimants: &BTreeMap<NodeId, bool>,
    hellos: &BTreeMap<Member, Hello>,
    opinions: &[(Rank, &Slot)],
) -> Slot {
    let held = |node: NodeId, to| Slot::Held { node, to, active: claimants.get(&node) == Some(&true) };
    let absent = |node: &NodeId| !hellos.keys().any(|member| member.node == *node);
    for equals in opinions.chunk_by(|(one, _), (other, _)| one == other) {
        // If equal ledgers contradict each other, the safe one counts.
        let elsewhere = equals.iter().find_map(|(_, slot)| match slot {
            Slot::Held { node, .. } | Slot::Lost { node: Some(node) } if absent(node) => Some(Some(*node)),
            Slot::Lost { node: None } => Some(None),
            _ => None,
        });
        if let Some(node) = elsewhere {
            return Slot::Lost { node };
        }
        let named = equals.iter().find_map(|(_, slot)| match slot {
            Slot::Held { node, to, .. } if claimants.contains_key(node) => Some(held(*node, *to)),
            _ => None,
        });
        if let Some(slot) = named {
            return slot;
        }
    }
    claimants.keys().next().map_or(Slot::Free, |node| held(*node, None))
}
