//! Joins a cluster with a token.

use sfha_proto::mesh::Joined;
use sfha_proto::message::JoinParams;

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-join"),
    about: |_| t!("about-join"),
    founds: true,
    starts_daemon: true,
    offered: outside_any_cluster,
    fields: |_, _| {
        vec![
            Field::text(Name::Token, t!("field-token"), t!("hint-token")),
            Field::text(Name::Here, t!("field-node-name"), t!("hint-node-name")).optional(),
            Field::text(Name::Endpoint, t!("field-endpoint"), t!("hint-join-endpoint")).optional(),
            members::role_field(false),
        ]
    },
    plan: |_, _| vec![(Tone::Plain, t!("plan-join")), (Tone::Plain, t!("plan-enable"))],
    request: |_, wizard| {
        let params = JoinParams {
            token: wizard.text(Name::Token),
            name: wizard.value(Name::Here),
            endpoint: wizard.value(Name::Endpoint),
            lan_ip: None,
            timeout_ms: None,
            force: false,
            witness: wizard.value(Name::Switch).is_some(),
        };
        call(method::JOIN, params)
    },
    outcome: |_, result| {
        let Ok(Joined { node, cluster, id, ip, elapsed_ms, latency, .. }) = serde_json::from_value(result)
        else {
            return Vec::new();
        };
        let time = format::millis(elapsed_ms);
        let done = t!("done-join", node = node, cluster = cluster, id = id, ip = ip, time = time);
        let profile = latency.map(|line| crate::text::words::latency::joined(&line).1.replace('\n', " "));
        [done].into_iter().chain(profile).collect()
    },
    ..Operation::DEFAULT
};
