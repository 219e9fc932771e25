//! The made-up machine of the demo: what runs on it, and what doctor and firewall find.

use serde_json::{Value, json};
use sfha_core::ClusterState;
use sfha_core::config::replicas::Driver;
use sfha_core::config::volume::Size;
use sfha_core::config::{compose, spelled};
use sfha_proto::SCHEMA;
use sfha_proto::doctor::{Diagnosis, Level, Observation, Symptom};
use sfha_proto::firewall::{Firewall, FirewallTool, Need, Way};
use sfha_proto::inspect::{Candidate, Found};
use sfha_proto::message::{ServiceAddParams, ServiceChecked};
use sfha_proto::settings::CheckTested;
use sfha_proto::status::CheckError;
use sfha_proto::volume::VolumePlan;

/// Name, unit, port and data.
const SERVICES: [(&str, &str, Option<u16>, Option<&str>); 5] = [
    ("cloud", "compose:/srv/cloud", Some(8080), Some("/srv/cloud/data")),
    ("shop", "postgresql:15/shop", Some(5433), None),
    ("redis", "redis:default", Some(6379), None),
    ("gitea", "gitea.service", Some(3000), Some("/var/lib/gitea")),
    ("invoices", "invoices.service", None, None),
];

const FOLDER_BYTES: u64 = 2 << 30;

/// A health check fails if it has this port, and passes otherwise.
const CLOSED_PORT: &str = ":9999";

pub fn found(state: &ClusterState) -> Found {
    let candidates = SERVICES.into_iter().map(|(name, unit, port, data)| Candidate {
        name: name.to_owned(),
        unit: unit.to_owned(),
        running: true,
        ports: Vec::from_iter(port),
        bound_to_node: false,
        check: port.filter(|_| data.is_some()).map(|port| format!("http://127.0.0.1:{port}/")),
        data: Vec::from_iter(data.map(str::to_owned)),
    });
    let is_free = |address: &String| state.vips.values().all(|vip| vip.address.to_string() != *address);
    let free = |network: &str| (200..255).map(|host| format!("{network}.{host}/24")).find(is_free);
    Found {
        candidates: candidates
            .filter(|new| state.services.values().all(|it| spelled(&it.unit, true) != new.unit))
            .collect(),
        containers: None,
        lan_address: free("192.0.2"),
        mesh_address: free("10.100.0"),
    }
}

pub fn examine(state: &ClusterState, params: ServiceAddParams) -> ServiceChecked {
    let Some(asked) = params.replicate else {
        let known = SERVICES.iter().filter(|it| it.1 == params.unit);
        return ServiceChecked {
            local_data: known.filter_map(|it| it.3.map(str::to_owned)).collect(),
            ..ServiceChecked::default()
        };
    };
    let project = params.unit.strip_prefix(compose::PREFIX).map(str::to_owned);
    let plan = VolumePlan {
        auto_grow: asked.size_bytes.is_none(),
        folders: project.into_iter().chain(asked.folders).map(|path| (path, FOLDER_BYTES)).collect(),
        size_bytes: asked.size_bytes.unwrap_or(Size::with_margin(FOLDER_BYTES).0),
        max_lag_ms: Driver::Volume.default_max_lag_ms(),
        nodes: state.nodes.values().map(|node| node.name.clone()).collect(),
        ..VolumePlan::default()
    };
    ServiceChecked { volume: Some(plan), ..ServiceChecked::default() }
}

pub fn try_check(node: String, target: &str) -> CheckTested {
    CheckTested { node, error: target.contains(CLOSED_PORT).then_some(CheckError::Refused) }
}

pub fn diagnosis() -> Diagnosis {
    let seen = |level, code, details: Value| Observation {
        level,
        code,
        details: details.as_object().cloned().unwrap_or_default(),
    };
    let findings = vec![
        seen(Level::Ok, Symptom::WireguardKernel, json!({})),
        seen(Level::Ok, Symptom::Files, json!({"count": 6})),
        seen(Level::Ok, Symptom::Config, json!({"path": "/etc/sfha/config.yml"})),
        seen(Level::Warning, Symptom::CorosyncAtBoot, json!({})),
    ];
    Diagnosis { schema: SCHEMA, version: env!("CARGO_PKG_VERSION").to_owned(), node: None, findings }
}

pub fn firewall() -> Firewall {
    let open = |(way, port): (Way, &str)| Need { way, port: Some(port.to_owned()), blocked: Some(false) };
    let needs =
        [(Way::Outside, "51820/udp"), (Way::Tunnel, "5405/udp"), (Way::Tunnel, "7777/tcp")].map(open).into();
    Firewall { schema: SCHEMA, tool: FirewallTool::Ufw, changed: false, needs, commands: Vec::new() }
}
