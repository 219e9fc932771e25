//! The differences between two states, as far as operators can change them.
//!
//! Users who may only read get the history, and hooks send it elsewhere. So a text is only shown for the settings in
//! [`PUBLIC`]; of any other, including those that are added later, only the fact that it has changed.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::{Value, json};
use sfha_proto::config::EntryKind;
use sfha_proto::history::{Difference, Edit};
use sfha_proto::replication::CopyTask;

use crate::ids::NodeId;
use crate::state::command::rfc3339;
use crate::state::{ClusterState, Node};

/// Settings whose texts are never secret.
const PUBLIC: &[&str] = &[
    "address",
    "algorithm",
    "elsewhere",
    "endpoint",
    "exclude",
    "gateway",
    "host",
    "in_sync",
    "interface",
    "label",
    "levels",
    "maintenance_until",
    "on_stop_failure",
    "only",
    "prefer",
    "probe.target",
    "probe.type",
    "probe.unit",
    "profile",
    "rebuild",
    "replicas.async",
    "replicas.volume.folders",
    "restart",
    "restart_unit",
    "routes",
    "service",
    "site",
    "standby_unit",
    "tls",
    "track",
    "unit",
    "via",
    "vip",
    "when_unhealthy",
    "with",
];

/// Longest name or value, in bytes.
const MAX_TEXT_BYTES: usize = 100;

#[must_use]
pub fn differences(before: &ClusterState, after: &ClusterState) -> Vec<Difference> {
    let mut found = Found::default();
    found.entry(EntryKind::Cluster, None, Some(&general(before)), Some(&general(after)));
    found.entries(EntryKind::Node, &nodes(before), &nodes(after));
    found.entries(EntryKind::Peer, &before.peers, &after.peers);
    found.entries(EntryKind::Token, &tokens(before), &tokens(after));
    found.entries(EntryKind::Vip, &before.vips, &after.vips);
    found.entries(EntryKind::Service, &before.services, &after.services);
    let suspended =
        [before, after].into_iter().flat_map(|state| state.stopped.iter().chain(&state.maintained));
    for name in suspended.collect::<BTreeSet<_>>() {
        let kind = match (after.vips.contains_key(name), after.services.contains_key(name)) {
            (true, _) => EntryKind::Vip,
            (_, true) => EntryKind::Service,
            _ => continue,
        };
        let flags = |it: &ClusterState| json!({"stopped": it.stopped.contains(name), "maintenance": it.maintained.contains(name)});
        found.entry(kind, Some(name), Some(&flags(before)), Some(&flags(after)));
    }
    found.entries(EntryKind::HealthCheck, &before.checks, &after.checks);
    found.entries(EntryKind::Constraint, &constraints(before), &constraints(after));
    found.entry(EntryKind::Providers, None, Some(&before.providers), Some(&after.providers));
    found.entry(EntryKind::Alerts, None, Some(&before.alerts), Some(&after.alerts));
    found.entry(EntryKind::Qdevice, None, device(before).as_ref(), device(after).as_ref());
    found.entry(EntryKind::Stonith, None, Some(&before.stonith), Some(&after.stonith));
    found.0
}

/// With the records of copies, which the daemons also change by themselves.
#[must_use]
pub fn differences_by_operator(before: &ClusterState, after: &ClusterState) -> Vec<Difference> {
    let mut found = Found(differences(before, after));
    for name in before.copies.keys().filter(|name| after.copies.contains_key(*name)) {
        found.entry(
            EntryKind::Service,
            Some(name),
            copies(before, name).as_ref(),
            copies(after, name).as_ref(),
        );
    }
    found.0
}

fn general(state: &ClusterState) -> Value {
    json!({
        "maintenance": state.maintenance,
        "maintenance_until": state.maintenance_until.map(rfc3339),
        "profile": state.corosync.profile,
        "failback": state.policy.failback,
        "auto_remove_after_s": state.auto_remove_after_s,
        "mtu": state.mesh_mtu.or(state.mesh.as_ref().map(|mesh| mesh.mtu)),
        "hosts": state.hosts,
        "secret": state.secrets.current,
    })
}

/// Of the steps of a key rotation, only the change of the key is shown.
fn nodes(state: &ClusterState) -> BTreeMap<String, Node> {
    let settings = |node: &Node| Node { rotation: Default::default(), ..node.clone() };
    state.nodes.values().map(|node| (node.name.clone(), settings(node))).collect()
}

/// Only their ids: users who may only read cannot list tokens.
fn tokens(state: &ClusterState) -> BTreeMap<String, ()> {
    state.invites.keys().map(|id| (id.clone(), ())).collect()
}

/// A constraint has no name: its type and its resources stand for one.
fn constraints(state: &ClusterState) -> BTreeMap<String, Value> {
    let named = state.constraints.iter().map(|constraint| {
        let value = json!(constraint);
        let name = format!("{} {}", value["type"].as_str().unwrap_or_default(), constraint.names().join(" "));
        (name, value)
    });
    named.collect()
}

/// What `--accept-loss`, `service rebuild` and `--all-copies` change.
fn copies(state: &ClusterState, name: &str) -> Option<Value> {
    let record = state.copies.get(name)?;
    let named = |is: &dyn Fn(NodeId) -> bool| {
        state.nodes.iter().filter(|(id, _)| is(**id)).map(|(_, node)| &node.name).collect::<Vec<_>>()
    };
    let in_sync = named(&|node| record.in_sync.contains(&node));
    let rebuild = named(&|node| record.may_replace(node));
    let restart = named(&|node| record.request(node).is_some_and(|it| it.task == CopyTask::Restart));
    Some(json!({"in_sync": in_sync, "rebuild": rebuild, "restart": restart}))
}

fn device(state: &ClusterState) -> Option<Value> {
    let mut device = json!(state.corosync.qdevice.as_ref()?);
    device["certificate"] = json!(state.corosync.certificate.as_ref().map(|certificate| certificate.id()));
    Some(device)
}

#[derive(Default)]
struct Found(Vec<Difference>);

impl Found {
    fn entries<T: PartialEq + Serialize>(
        &mut self,
        kind: EntryKind,
        before: &BTreeMap<String, T>,
        after: &BTreeMap<String, T>,
    ) {
        for name in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
            self.entry(kind.clone(), Some(name), before.get(name), after.get(name));
        }
    }

    fn entry<T: PartialEq + Serialize>(
        &mut self,
        kind: EntryKind,
        name: Option<&str>,
        before: Option<&T>,
        after: Option<&T>,
    ) {
        if before == after {
            return;
        }
        let difference = |action, field, from, to| Difference {
            kind: kind.clone(),
            name: name.map(short),
            action,
            field,
            from,
            to,
        };
        let (old, new) = (settings(before), settings(after));
        let value = |all: &Settings, field: &str| shown(field, all.get(field)?);
        let main = |all: &Settings| ["address", "unit", "host"].iter().find_map(|field| value(all, field));
        match (before, after) {
            (None, _) => self.0.push(difference(Edit::Added, None, None, main(&new))),
            (_, None) => self.0.push(difference(Edit::Removed, None, main(&old), None)),
            _ => {
                let fields: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
                for field in fields.into_iter().filter(|field| old.get(*field) != new.get(*field)) {
                    let (from, to) = (value(&old, field), value(&new, field));
                    self.0.push(difference(Edit::Changed, Some(short(field)), from, to));
                }
            }
        }
    }
}

/// Values by the path to them.
type Settings = BTreeMap<String, Value>;

fn settings(entry: Option<&impl Serialize>) -> Settings {
    let mut settings = Settings::new();
    let mut open = vec![(String::new(), serde_json::to_value(entry).unwrap_or_default())];
    while let Some((path, value)) = open.pop() {
        let below = |key: String| if path.is_empty() { key } else { format!("{path}.{key}") };
        match value {
            Value::Object(fields) => open.extend(fields.into_iter().map(|(key, value)| (below(key), value))),
            Value::Null => {}
            value => drop(settings.insert(path, value)),
        }
    }
    settings
}

fn shown(field: &str, value: &Value) -> Option<String> {
    let is_public = value.is_boolean() || value.is_number() || PUBLIC.contains(&field);
    is_public.then(|| short(&text(value))).filter(|text| !text.is_empty())
}

fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(text).collect::<Vec<_>>().join(" "),
        other => other.to_string(),
    }
}

pub(super) fn short(text: &str) -> String {
    if text.len() <= MAX_TEXT_BYTES {
        return text.to_owned();
    }
    format!("{}...", &text[..text.floor_char_boundary(MAX_TEXT_BYTES - 3)])
}
