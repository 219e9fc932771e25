//! Confirms that a node is off, if no fencing device could make sure of it.

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-confirm"),
    about: |_| t!("about-confirm"),
    destroys: true,
    offered: |app| any_node(app, is_away),
    target: |app, selected| Ok(fitting(app, selected.and_then(Item::node).map(str::to_owned), is_away)),
    fields: |app, target| node_field(app, target, is_away),
    plan: |_, wizard| {
        let node = wizard.text(Name::Target);
        vec![
            (Tone::Bad, t!("plan-confirm-seen", node = node.as_str())),
            (Tone::Bad, t!("plan-confirm-twice")),
            (Tone::Plain, t!("plan-confirm", node = node.as_str())),
        ]
    },
    event: |_, wizard| wizard.event("confirm"),
    request: |_, wizard| call(method::STONITH_CONFIRM, FencedNodeParams { node: wizard.text(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-stonith-confirm", node = wizard.text(Name::Target))],
    ..Operation::DEFAULT
};
