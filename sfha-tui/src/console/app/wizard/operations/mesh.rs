//! The settings of the mesh.

use sfha_proto::message::{AutoRemoveParams, EndpointParams, HostsParams, MtuParams};

use super::*;
use crate::model::values;

pub static HOSTS: Operation = Operation {
    title: |_| t!("wizard-hosts"),
    about: |_| t!("about-hosts"),
    offered: has_mesh,
    fields: |_, _| {
        vec![switch(Name::Switch, t!("field-hosts"), t!("hint-choice"), [t!("yes"), t!("no")], true)]
    },
    plan: |_, wizard| vec![(Tone::Plain, hosts(wizard))],
    request: |_, wizard| call(method::MESH_HOSTS, HostsParams { on: wizard.value(Name::Switch).is_some() }),
    outcome: |wizard, _| vec![hosts(wizard)],
    ..Operation::DEFAULT
};

pub static ENDPOINT: Operation = Operation {
    title: |_| t!("wizard-endpoint"),
    about: |_| t!("about-endpoint"),
    offered: has_mesh,
    fields: |app, _| {
        let now = app.feed.mesh.as_ref().and_then(|mesh| mesh.endpoint.as_deref());
        vec![
            Field::text(Name::Endpoint, t!("field-endpoint"), t!("hint-new-endpoint"))
                .filled(now.unwrap_or_default()),
        ]
    },
    plan: |_, wizard| vec![(Tone::Warn, t!("plan-endpoint", endpoint = wizard.text(Name::Endpoint)))],
    request: |_, wizard| {
        call(method::MESH_SET_ENDPOINT, EndpointParams { endpoint: wizard.text(Name::Endpoint), node: None })
    },
    outcome: |wizard, _| vec![t!("done-endpoint", endpoint = wizard.text(Name::Endpoint))],
    ..Operation::DEFAULT
};

pub static MTU: Operation = Operation {
    title: |_| t!("wizard-mtu"),
    about: |_| t!("about-mtu"),
    offered: has_mesh,
    fields: |app, _| {
        let narrow = app
            .feed
            .status
            .iter()
            .flat_map(|status| &status.nodes)
            .flat_map(|node| node.narrow_paths.values());
        let fitting = narrow.chain(app.feed.mesh.iter().map(|mesh| &mesh.mtu)).min().map(u32::to_string);
        vec![Field::text(Name::Mtu, t!("field-mtu"), t!("hint-mtu")).filled(&fitting.unwrap_or_default())]
    },
    plan: |_, wizard| vec![(Tone::Plain, t!("plan-mtu", mtu = wizard.text(Name::Mtu)))],
    request: |_, wizard| {
        call(
            method::MESH_SET_MTU,
            MtuParams { mtu: values::mtu(&wizard.text(Name::Mtu)).unwrap_or_default() },
        )
    },
    outcome: |wizard, _| vec![t!("done-mtu", mtu = wizard.text(Name::Mtu))],
    ..Operation::DEFAULT
};

pub static AUTO_REMOVE: Operation = Operation {
    title: |_| t!("wizard-auto-remove"),
    about: |_| t!("about-auto-remove"),
    offered: has_mesh,
    fields: |app, _| {
        let now = app.feed.mesh.as_ref().and_then(|mesh| mesh.auto_remove_after_s);
        let now = now
            .map(|seconds| sfha_config::values::duration_text(seconds.saturating_mul(1000)))
            .unwrap_or_default();
        vec![
            Field::text(Name::AutoRemove, t!("field-auto-remove"), t!("hint-auto-remove"))
                .filled(&now)
                .optional(),
        ]
    },
    plan: |_, wizard| vec![(Tone::Plain, auto_remove(wizard))],
    request: |_, wizard| call(method::MESH_AUTO_REMOVE, AutoRemoveParams { after_s: after_s(wizard) }),
    outcome: |wizard, _| vec![auto_remove(wizard)],
    ..Operation::DEFAULT
};

fn hosts(wizard: &Wizard) -> String {
    if wizard.value(Name::Switch).is_some() { t!("done-hosts-on") } else { t!("done-hosts-off") }
}

fn after_s(wizard: &Wizard) -> Option<u64> {
    values::auto_remove(&wizard.value(Name::AutoRemove)?).ok()?
}

fn auto_remove(wizard: &Wizard) -> String {
    after_s(wizard).map_or_else(
        || t!("done-auto-remove-off"),
        |seconds| t!("done-auto-remove", time = format::span(seconds)),
    )
}
