//! Puts a node on standby: it stays a member, but runs nothing.

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-standby"),
    about: |_| t!("about-standby"),
    closes_when_done: true,
    right: Right::Operate,
    offered: |app| any_node(app, |_, node| !node.standby),
    target: |app, selected| match node_and_standby(app, selected) {
        Some((node, true)) => Err(Complaint(t!("notice-already-standby", node = node))),
        other => Ok(other.map(|(node, _)| node)),
    },
    fields: |app, target| node_field(app, target, |_, node| !node.standby),
    plan: |_, wizard| vec![(Tone::Plain, t!("plan-standby", node = wizard.text(Name::Target)))],
    event: |_, wizard| wizard.event("standby"),
    request: |_, wizard| call(method::STANDBY, NodeParams { node: wizard.value(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-standby", node = wizard.text(Name::Target))],
    undo: |wizard, _| reversed(Kind::Unstandby, wizard, Name::Target),
    ..Operation::DEFAULT
};
