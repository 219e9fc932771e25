//! Changes the WireGuard key of one node, or of all.

use sfha_proto::message::{RotateDone, RotateParams, RotatedNode};

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-rotate"),
    about: |_| t!("about-rotate"),
    offered: has_mesh,
    target: |app, _| {
        let nodes = app.feed.status.iter().flat_map(|status| &status.nodes);
        let away: Vec<&str> = nodes.filter(|node| !node.daemon).map(|node| node.name.as_str()).collect();
        // The last steps of a rotation do not need all nodes.
        let resumes = app.feed.mesh.as_ref().is_some_and(|mesh| !mesh.rotating.is_empty());
        match away.is_empty() || resumes {
            true => Ok(None),
            false => Err(Complaint(t!("notice-rotate-away", nodes = away.join(", ")))),
        }
    },
    fields: |app, target| {
        let mut choices = vec![Choice { value: None, label: t!("choice-all-nodes") }];
        choices.extend(nodes(app, |_| true));
        target_field(t!("field-node"), choices, target)
    },
    plan: |app, wizard| {
        let who = match wizard.value(Name::Target) {
            Some(node) => t!("plan-rotate-one", node = node),
            None => t!("plan-rotate-all"),
        };
        let mut plan = vec![(Tone::Plain, who), (Tone::Plain, t!("plan-rotate-steps"))];
        for rotating in app.feed.mesh.iter().flat_map(|mesh| &mesh.rotating) {
            plan.push((Tone::Warn, t!("plan-rotate-resumes", node = rotating.node.as_str())));
        }
        let cut_off = app.feed.mesh.as_ref().and_then(crate::model::peer_config::cut_off_by_rotation);
        plan.extend(cut_off.map(|warning| (Tone::Warn, warning)));
        plan
    },
    request: |_, wizard| {
        let node = wizard.value(Name::Target);
        call(method::MESH_ROTATE_KEYS, RotateParams { step: None, all: node.is_none(), node })
    },
    outcome: |_, result| {
        let done = serde_json::from_value::<RotateDone>(result).map(|done| done.nodes).unwrap_or_default();
        let line =
            |node: RotatedNode| t!("done-rotated", node = node.node, time = format::millis(node.elapsed_ms));
        done.into_iter().map(line).collect()
    },
    ..Operation::DEFAULT
};
