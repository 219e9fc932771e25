//! Moves the resources of a node, or a single one with what is colocated with it.

use sfha_proto::message::{FailoverDone, FailoverParams};

use super::*;
use crate::console::app::wizard::forecast::shortened;
use crate::text::words;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-failover"),
    about: |_| t!("about-failover"),
    right: Right::Operate,
    offered: |app| app.feed.cluster().is_some_and(|status| status.nodes.len() > 1),
    fields: |app, target| {
        let mut choices = vec![Choice { value: None, label: t!("choice-best") }];
        choices.extend(nodes(app, |node| node.is_in_service()));
        let mut fields = target_field(t!("field-to"), choices, target);
        let (label, hint) = (t!("field-resources"), t!("hint-choice"));
        fields.push(Field::choice(Name::Resources, label, hint, resources(app), selected(app).as_deref()));
        fields
    },
    event: |app, wizard| Some(params(app, wizard).event()),
    request: |app, wizard| call(method::FAILOVER, params(app, wizard)),
    outcome: |_, result| {
        serde_json::from_value(result).map(|done| words::moved(&done, shortened)).unwrap_or_default()
    },
    undo: |_, result| back(&serde_json::from_value(result.clone()).ok()?),
    ..Operation::DEFAULT
};

/// All resources of the leader, those of another node, or one resource.
fn resources(app: &App) -> Vec<Choice> {
    let mut choices = vec![Choice { value: None, label: t!("choice-of-leader") }];
    let others = app.feed.status.iter().flat_map(|status| &status.nodes).filter(|node| !node.leader);
    choices.extend(others.map(|node| {
        let name = node.name.as_str();
        Choice::new(name, t!("choice-of-node", node = name))
    }));
    choices.extend(names(super::resources(app)));
    choices
}

/// The move back, if all came from one node.
fn back(done: &FailoverDone) -> Undo {
    let from = done.moves.first()?.from.clone()?;
    let names: Vec<&str> = done.moves.iter().map(|moved| moved.name.as_str()).collect();
    let is_one_node = done.moves.iter().all(|moved| moved.from.as_ref() == Some(&from));
    let fields = vec![
        answered(Name::Target, t!("field-to"), from),
        answered(Name::Resources, t!("field-resources"), names.join(", ")),
    ];
    is_one_node.then_some((Kind::Failover, fields))
}

fn selected(app: &App) -> Option<String> {
    match app.subject()? {
        Item::Node(name) | Item::Vip(name) | Item::Service(name) => Some(name),
        _ => None,
    }
}

fn params(app: &App, wizard: &Wizard) -> FailoverParams {
    let (to, chosen) = (wizard.value(Name::Target), wizard.value(Name::Resources));
    let is_node =
        |name: &String| app.feed.status.iter().flat_map(|s| &s.nodes).any(|node| node.name == *name);
    match chosen {
        Some(name) if is_node(&name) => FailoverParams { from: Some(name), to, names: Default::default() },
        chosen => FailoverParams {
            from: None,
            to,
            names: chosen.iter().flat_map(|it| it.split(", ")).map(str::to_owned).collect(),
        },
    }
}
