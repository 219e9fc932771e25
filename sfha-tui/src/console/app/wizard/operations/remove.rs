//! Removes another node, or a peer, for good.

use super::*;
use crate::jobs::leave;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-remove"),
    about: |_| t!("about-remove"),
    destroys: true,
    offered: |app| {
        let has_peers = app.feed.mesh.as_ref().is_some_and(|mesh| !mesh.peers.is_empty());
        app.feed.cluster().is_some_and(|status| status.nodes.len() > 1 || has_peers)
    },
    target: other_node,
    fields: |app, target| {
        let mut choices =
            nodes(app, |node| app.feed.status.as_ref().is_some_and(|status| node.name != status.node));
        let peers = app.feed.mesh.iter().flat_map(|mesh| &mesh.peers).filter(|peer| !peer.member);
        choices.extend(names(peers.map(|peer| peer.name.clone())));
        target_field(t!("field-node-or-peer"), choices, target)
    },
    plan: |app, wizard| app.feed.status.as_ref().map(|status| plan(status, wizard)).unwrap_or_default(),
    event: |app, wizard| {
        let name = wizard.value(Name::Target);
        let is_node =
            app.feed.status.iter().flat_map(|s| &s.nodes).any(|node| Some(&node.name) == name.as_ref());
        wizard.event("node-remove").filter(|_| is_node)
    },
    request: |_, wizard| call(method::MESH_REMOVE_PEER, NameParams { name: wizard.text(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-removed", name = wizard.text(Name::Target))],
    ..Operation::DEFAULT
};

fn plan(status: &ClusterStatus, wizard: &Wizard) -> Vec<Sentence> {
    let name = wizard.text(Name::Target);
    let Some(node) = status.nodes.iter().find(|node| node.name == name) else {
        return vec![(Tone::Bad, t!("plan-remove-peer", name = name))];
    };
    let mut plan = vec![(Tone::Bad, t!("plan-remove-node", node = name.as_str()))];
    let harmless = status.fencing.nodes.iter().any(|known| known.name == name && known.harmless);
    if !node.online && !harmless {
        plan.push((Tone::Warn, t!("plan-remove-away", node = name.as_str())));
    }
    if wizard.is_refused() {
        return plan;
    }
    plan.extend(leave::warnings(status));
    // Of two votes one is enough (`two_node`). A quorum device has a vote while at least two nodes are left.
    let device = status.quorum.device.is_some() && status.nodes.len() > 2;
    let left = status.nodes.len() - 1 + usize::from(device);
    let needed = if left == 2 && !device { 1 } else { left / 2 + 1 };
    plan.push((Tone::Plain, t!("plan-remove-votes", count = left, needed = needed)));
    plan
}
