//! Puts a node that is on standby back into service.

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-unstandby"),
    about: |_| t!("about-unstandby"),
    closes_when_done: true,
    right: Right::Operate,
    offered: |app| any_node(app, |_, node| node.standby),
    target: |app, selected| match node_and_standby(app, selected) {
        Some((node, false)) => Err(Complaint(t!("notice-not-standby", node = node))),
        other => Ok(other.map(|(node, _)| node)),
    },
    fields: |app, target| node_field(app, target, |_, node| node.standby),
    plan: |_, wizard| vec![(Tone::Plain, t!("plan-unstandby", node = wizard.text(Name::Target)))],
    event: |_, wizard| wizard.event("unstandby"),
    request: |_, wizard| call(method::UNSTANDBY, NodeParams { node: wizard.value(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-unstandby", node = wizard.text(Name::Target))],
    undo: |wizard, _| reversed(Kind::Standby, wizard, Name::Target),
    ..Operation::DEFAULT
};
