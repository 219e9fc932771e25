//! Switches another node off.

use sfha_proto::fencing::FenceParams;

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-fence"),
    about: |_| t!("about-fence"),
    destroys: true,
    offered: |app| any_node(app, can_be_fenced),
    target: |app, selected| other_node(app, selected).map(|node| fitting(app, node, can_be_fenced)),
    fields: |app, target| node_field(app, target, can_be_fenced),
    plan: |app, wizard| {
        let node = wizard.text(Name::Target);
        let levels = app.feed.status.as_ref().map(|status| levels(status, &node)).unwrap_or_default();
        vec![(Tone::Bad, t!("plan-fence", node = node, levels = levels))]
    },
    event: |_, wizard| wizard.event("fence"),
    request: |_, wizard| {
        call(method::STONITH_FENCE, FenceParams { node: wizard.text(Name::Target), dry_run: false })
    },
    outcome: |wizard, _| vec![t!("done-fence-begun", node = wizard.text(Name::Target))],
    ..Operation::DEFAULT
};

/// The fencing levels of the node: its own, or those of the cluster.
fn levels(status: &ClusterStatus, name: &str) -> String {
    let own = status.fencing.nodes.iter().find(|node| node.name == name).map(|node| &node.levels);
    own.filter(|levels| !levels.is_empty()).unwrap_or(&status.fencing.levels).join(", ")
}
