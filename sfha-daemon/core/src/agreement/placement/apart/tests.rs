use std::collections::BTreeSet;

use proptest::prelude::*;

use super::*;
use crate::agreement::ledger::Slot;
use crate::agreement::placement::Plan;
use crate::config::resources::{Constraint, Service, Vip};
use crate::state::Node;
use crate::state::command::Command;

/// Two VIPs and four services.
const NAMES: [&str; 6] = ["v", "w", "a", "b", "c", "d"];

/// Nodes n1 to n4.
fn cluster() -> ClusterState {
    let node = |id: NodeId| Node::new(format!("n{id}"), [10, 0, 0, u8::try_from(id).unwrap()].into());
    let mut state = ClusterState::new("c", "lan", None, node(1));
    state.nodes.extend((2..=4).map(|id| (id, node(id))));
    for (name, address) in NAMES.iter().zip(["10.1.0.1/24", "10.1.0.2/24"]) {
        state.vips.insert((*name).into(), Vip::new(address.parse().unwrap()));
    }
    for name in &NAMES[2..] {
        state.services.insert((*name).into(), Service::new(&format!("{name}.service")));
    }
    state
}

fn names(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

fn apart(resources: &[&str]) -> Constraint {
    Constraint::Apart { resources: names(resources), strict: true }
}

fn plan(state: &ClusterState, ledger: &Ledger, nodes: &BTreeSet<NodeId>) -> Plan {
    Plan::of(state, &Constraints::of(state), ledger, &Ranks::of(state, ledger, nodes))
}

type Setup = fn(&mut ClusterState, &mut Ledger);
type Case<'a> = (&'a str, Setup, &'a [(&'a str, NodeId)], &'a [NodeId], [NodeId; 4]);

#[test]
fn resources_are_kept_apart() {
    let three: Setup = |state, _| state.constraints = vec![apart(&["a", "b", "c"])];
    let two: Setup = |state, _| state.constraints = vec![apart(&["a", "b"])];
    check(&[
        ("one on each node", three, &[], &[1, 2, 3], [1, 2, 3, 1]),
        ("too few nodes: the last one waits", three, &[], &[1, 2], [1, 2, 0, 1]),
        ("what runs keeps its node", two, &[("b", 1)], &[1], [0, 1, 1, 1]),
        ("a new rule moves one of two that run together", two, &[("a", 2), ("b", 2)], &[1, 2], [2, 1, 1, 1]),
        ("or stops it", two, &[("a", 2), ("b", 2)], &[2], [2, 0, 2, 2]),
        (
            "a node is taken until its resource has left it",
            |state, _| {
                state.constraints = vec![apart(&["a", "b"])];
                state.services.get_mut("b").unwrap().prefer = names(&["n3"]);
            },
            &[("b", 2)],
            &[2, 3],
            [0, 3, 2, 2],
        ),
        (
            "the one with less choice comes first",
            |state, ledger| {
                state.constraints = vec![apart(&["a", "b"])];
                ledger.unable.insert("b".into(), BTreeSet::from([2]));
            },
            &[],
            &[1, 2],
            [2, 1, 1, 1],
        ),
        (
            "the one that prefers a node gets it",
            |state, _| {
                state.constraints = vec![apart(&["a", "b"])];
                state.services.get_mut("b").unwrap().prefer = names(&["n1"]);
            },
            &[],
            &[1, 2],
            [2, 1, 1, 1],
        ),
    ]);
}

#[test]
fn companions_follow_and_a_loose_rule_gives_way() {
    check(&[
        (
            "what goes with it follows",
            |state, _| {
                state.constraints = vec![apart(&["a", "b"])];
                state.services.get_mut("b").unwrap().with = names(&["v"]);
            },
            &[("a", 1)],
            &[1, 2],
            [1, 2, 1, 2],
        ),
        (
            "an address moves without its service if that has no node",
            |state, _| {
                state.constraints = vec![apart(&["a", "b"])];
                state.services.get_mut("b").unwrap().with = names(&["v"]);
            },
            &[("a", 1)],
            &[1],
            [1, 0, 1, 1],
        ),
        (
            "if not strict, they share the last node",
            |state, _| {
                let resources = names(&["a", "b"]);
                state.constraints = vec![Constraint::Apart { resources, strict: false }];
            },
            &[("a", 1)],
            &[1],
            [1, 1, 1, 1],
        ),
        (
            "and separate when another is there",
            |state, _| {
                let resources = names(&["a", "b"]);
                state.constraints = vec![Constraint::Apart { resources, strict: false }];
            },
            &[("a", 1), ("b", 1)],
            &[1, 2],
            [1, 2, 1, 1],
        ),
    ]);
}

/// What is special, who holds what, the candidates, where `a`, `b`, `c` and `v` belong (0: nowhere).
fn check(cases: &[Case<'_>]) {
    for &(case, setup, held, candidates, expected) in cases {
        let (mut state, mut ledger) = (cluster(), Ledger::default());
        setup(&mut state, &mut ledger);
        for (name, node) in held {
            ledger.slots.insert((*name).into(), Slot::held(*node));
        }
        let plan = plan(&state, &ledger, &candidates.iter().copied().collect());
        let at = |name: &str| plan.targets.get(name).copied().unwrap_or_default();
        assert_eq!(["a", "b", "c", "v"].map(at), expected, "{case}");
    }
}

#[test]
fn a_late_takeover_of_what_now_belongs_elsewhere_is_ignored() {
    let (mut state, mut ledger) = (cluster(), Ledger::default());
    state.constraints = vec![apart(&["a", "b"])];
    ledger.slots.insert("a".into(), Slot::Lost { node: Some(3) });
    ledger.slots.insert("b".into(), Slot::held(1));
    ledger.taken("a", 1, &state, &Constraints::of(&state));
    assert_eq!(ledger.slots["a"], Slot::Lost { node: Some(3) });
    ledger.taken("a", 2, &state, &Constraints::of(&state));
    assert!(ledger.is_held_by("a", 2));
}

/// What happens to a cluster.
#[derive(Debug, Clone)]
enum Step {
    /// A node is lost, or returns.
    Toggle(NodeId),
    /// A resource cannot run on a node, or can again.
    Fail(usize, NodeId),
    Move(usize, NodeId),
    /// The holder is lost, and another node asks for the resource, by an old plan.
    TakeLate(usize, NodeId),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let (name, node) = (0..NAMES.len(), 1..=4_u32);
    let step = prop_oneof![
        node.clone().prop_map(Step::Toggle),
        (name.clone(), node.clone()).prop_map(|(name, node)| Step::Fail(name, node)),
        (name.clone(), node.clone()).prop_map(|(name, node)| Step::Move(name, node)),
        (name, node).prop_map(|(name, node)| Step::TakeLate(name, node)),
    ];
    proptest::collection::vec(step, 1..12)
}

/// A cluster with random constraints and preferences that it accepts.
fn configured() -> impl Strategy<Value = ClusterState> {
    let some = proptest::sample::subsequence(NAMES.to_vec(), 2..=3).prop_shuffle();
    let constraint = (0..5, some, any::<bool>()).prop_map(|(kind, resources, flag)| {
        let resources = names(&resources);
        match kind {
            0 => Constraint::Group { resources, ordered: flag },
            1 => Constraint::Colocation { resource: resources[0].clone(), with: resources[1].clone() },
            _ => Constraint::Apart { resources, strict: flag || kind == 2 },
        }
    });
    let prefer = proptest::collection::vec(proptest::option::of(1..=4_u32), NAMES.len() - 2);
    let with = proptest::option::weighted(0.3, 0..5_usize);
    (proptest::collection::vec(constraint, 1..4), prefer, with, any::<bool>()).prop_filter_map(
        "accepted",
        |(constraints, prefer, with, failback)| {
            let mut state = cluster();
            let mut configured = state.configured();
            configured.constraints = constraints;
            configured.policy.failback = failback;
            for (service, prefer) in configured.services.values_mut().zip(prefer) {
                service.prefer = prefer.map(|node| format!("n{node}")).into_iter().collect();
            }
            configured.services.get_mut("d")?.with =
                names(&with.map(|with| NAMES[with]).into_iter().collect::<Vec<_>>());
            let command = Command::Configure { revision: state.revision, configured: Box::new(configured) };
            state.apply(&command).ok()?;
            Some(state)
        },
    )
}

/// A cluster whose holders release what belongs elsewhere, and take what is given to them.
struct Model {
    state: ClusterState,
    order: Constraints,
    ledger: Ledger,
    nodes: BTreeSet<NodeId>,
}

impl Model {
    fn new(state: ClusterState) -> Self {
        let mut ledger = Ledger::default();
        ledger.slots.extend(NAMES.iter().map(|name| ((*name).to_owned(), Slot::Free)));
        Self { order: Constraints::of(&state), state, ledger, nodes: (1..=4).collect() }
    }

    fn happen(&mut self, step: &Step) {
        match step {
            Step::Toggle(node) if self.nodes.len() > 1 && self.nodes.remove(node) => {
                for slot in self.ledger.slots.values_mut() {
                    if matches!(slot, Slot::Held { node: holder, .. } if holder == node) {
                        *slot = Slot::Lost { node: Some(*node) };
                    }
                }
            }
            Step::Toggle(node) => drop(self.nodes.insert(*node)),
            Step::Fail(name, node) => {
                let nodes = self.ledger.unable.entry(NAMES[*name].to_owned()).or_default();
                if !nodes.remove(node) {
                    nodes.insert(*node);
                }
            }
            Step::Move(name, to) => {
                if let Some(Slot::Held { to: goal, .. }) = self.ledger.slots.get_mut(NAMES[*name]) {
                    *goal = Some(*to);
                }
                self.ledger.kept.insert(NAMES[*name].to_owned());
            }
            Step::TakeLate(name, by) => {
                self.ledger.slots.insert(NAMES[*name].to_owned(), Slot::Lost { node: None });
                if self.nodes.contains(by) {
                    self.ledger.taken(NAMES[*name], *by, &self.state, &self.order);
                }
            }
        }
        self.ledger.tidy(&self.state, &self.nodes);
    }

    /// Lets everything move to where it belongs. Returns whether that ends.
    fn settle(&mut self) -> bool {
        for _ in 0..20 {
            let before = self.ledger.clone();
            let plan = plan(&self.state, &self.ledger, &self.nodes);
            for (name, slot) in &before.slots {
                let target = plan.targets.get(name).copied();
                match (slot, target) {
                    (Slot::Held { node, .. }, target) if target != Some(*node) => {
                        let free = self.order.never_with(name).next().is_none();
                        self.ledger.released(name, *node, None, free.then_some(&self.nodes));
                    }
                    (Slot::Lost { .. }, Some(target)) => {
                        self.ledger.taken(name, target, &self.state, &self.order);
                    }
                    _ => {}
                }
                self.check_apart();
            }
            let next = self::plan(&self.state, &self.ledger, &self.nodes);
            self.ledger.assign(&self.state, &self.order, &next);
            self.check_apart();
            if self.ledger.slots == before.slots {
                return true;
            }
        }
        false
    }

    fn check_apart(&self) {
        for name in NAMES {
            let Some(node) = self.ledger.holder(name) else { continue };
            let other = self.order.never_with(name).find(|other| self.ledger.is_held_by(other, node));
            assert_eq!(other, None, "on n{node}, with {name}: {:?}", self.ledger.slots);
        }
    }

    /// Each group is together, and waits only if no node is free of what it is kept apart from.
    fn check_groups(&self) {
        for group in self.order.groups() {
            let holders: BTreeSet<NodeId> =
                group.iter().filter_map(|name| self.ledger.holder(name)).collect();
            assert!(holders.len() < 2, "{group:?}: {:?}", self.ledger.slots);
            let works = |node: &NodeId| group.iter().all(|name| !self.ledger.is_unable(name, *node));
            let is_free = |node: &NodeId| {
                let mut others = group.iter().flat_map(|name| self.order.never_with(name));
                !others.any(|other| self.ledger.is_held_by(other, *node))
            };
            let waits = group.iter().any(|name| self.ledger.holder(name).is_none());
            let free = self.nodes.iter().find(|node| works(node) && is_free(node));
            assert!(!waits || free.is_none(), "{group:?} could be on n{free:?}: {:?}", self.ledger.slots);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(700))]

    #[test]
    fn whatever_happens_they_are_apart_or_together_and_come_to_rest(state in configured(), steps in steps()) {
        let mut model = Model::new(state);
        prop_assert!(model.settle());
        for step in &steps {
            model.happen(step);
            prop_assert!(model.settle(), "{step:?}: {:?}", model.ledger);
            model.check_groups();
        }
    }
}
