//! Creates a cluster with this node as its first.

use sfha_proto::message::{InitMesh, InitParams, Initialised};

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-init"),
    about: |_| t!("about-init"),
    founds: true,
    starts_daemon: true,
    offered: outside_any_cluster,
    fields: |_, _| {
        vec![
            Field::text(Name::Cluster, t!("field-cluster"), t!("hint-cluster")),
            Field::text(Name::Here, t!("field-node-name"), t!("hint-node-name")).optional(),
            Field::text(Name::MeshCidr, t!("field-mesh-cidr"), t!("hint-mesh-cidr"))
                .filled("10.100.0.1/24")
                .optional(),
            Field::text(Name::Endpoint, t!("field-endpoint"), t!("hint-init-endpoint")).optional(),
            Field::choice(Name::Profile, t!("field-profile"), t!("hint-profile"), profiles(), None),
        ]
    },
    plan: |_, wizard| {
        let mesh = match wizard.value(Name::MeshCidr) {
            Some(ip) => t!("plan-init-mesh", ip = ip),
            None => t!("plan-init-lan"),
        };
        let lines = [t!("plan-init", cluster = wizard.text(Name::Cluster)), mesh, t!("plan-enable")];
        lines.map(|line| (Tone::Plain, line)).into()
    },
    request: |_, wizard| {
        let endpoint = wizard.value(Name::Endpoint);
        let mesh = wizard.value(Name::MeshCidr).map(|ip| InitMesh {
            ip,
            port: None,
            endpoint,
            mtu: None,
            links: None,
            lan_ip: None,
        });
        let (name, profile) = (wizard.value(Name::Here), wizard.value(Name::Profile));
        let params = InitParams { cluster: wizard.text(Name::Cluster), name, mesh, profile, force: false };
        call(method::INIT, params)
    },
    outcome: |_, result| match serde_json::from_value::<Initialised>(result) {
        Ok(done) => vec![t!("done-init", cluster = done.cluster, node = done.node), t!("done-init-next")],
        Err(_) => Vec::new(),
    },
    token: |result| serde_json::from_value::<Initialised>(result.clone()).ok()?.token,
    ..Operation::DEFAULT
};

pub(super) fn profiles() -> Vec<Choice> {
    vec![
        Choice { value: None, label: t!("profile-auto") },
        Choice::new("lan", t!("profile-lan")),
        Choice::new("fast", t!("profile-fast")),
        Choice::new("metal", t!("profile-metal")),
        Choice::new("wan", t!("profile-wan")),
    ]
}
