//! The keys of `config.yml`: one [table](crate::table) per section, and the rules between the keys of a section.

use std::sync::LazyLock;

use sfha_core::config::resources::{MAX_CHECKS, MAX_CONSTRAINTS, MAX_SERVICES};
use sfha_core::state::MAX_VIPS;
use sfha_proto::config::{FindingCode, Severity};

use crate::Config;
use crate::reader::{Fields, Reader};
use crate::reference::{KeyInfo, Kind};
use crate::render::{Field, Written};
use crate::shared::{Entry, Shared};
use crate::table::value::{flag, number, section};
use crate::table::{Key, Table};
use crate::yaml::{Mark, Node, Value};

mod alerts;
pub mod checks;
pub mod common;
mod constraints;
mod hooks;
mod local;
pub mod providers;
mod qdevice;
mod replicas;
pub mod services;
pub mod spellings;
pub mod stonith;
mod vips;

use common::{name, warn_about_quorum};

const MAX_PRIORITY: u64 = 1_000_000;

type Row = Key<Config>;

/// The sections that differ from node to node.
const LOCAL_SECTIONS: [&str; 6] = ["node", "mesh", "logging", "access", "metrics", "hooks"];

static FILE: LazyLock<Table<Config>> = LazyLock::new(|| {
    let head = [
        Row::section("cluster", &CLUSTER).required(),
        Row::section("node", &NODE).required(),
        Row::section("mesh", &MESH),
    ];
    let tail = [
        Row::field("logging", section(&local::LOGGING), |it| &mut it.logging),
        Row::field("access", section(&local::ACCESS), |it| &mut it.local.access),
        Row::field("metrics", section(&local::METRICS), |it| &mut it.local.metrics),
        Row::field("hooks", hooks::all(), |it| &mut it.local.hooks),
    ];
    Table::new(Config::default(), head.into_iter().chain(shared_sections()).chain(tail))
});

/// The file of `sfha apply`.
static SHARED_FILE: LazyLock<Table<Config>> = LazyLock::new(|| {
    let cluster = Row::section("cluster", &SHARED_CLUSTER);
    Table::new(Config::default(), std::iter::once(cluster).chain(shared_sections()))
});

fn shared_sections() -> Vec<Row> {
    vec![
        Row::section("corosync", &COROSYNC),
        Row::custom("vips", Kind::ListOfSections(vips::KEYS.describe())).reads(|config, file, reader| {
            read_list(file, "vips", MAX_VIPS, &vips::KEYS, vips::read, config, reader);
        }),
        Row::field("providers", providers::all(), |it| &mut it.shared.providers),
        Row::custom("services", Kind::ListOfSections(services::KEYS.describe())).reads(
            |config, file, reader| {
                read_list(file, "services", MAX_SERVICES, &services::KEYS, services::read, config, reader);
            },
        ),
        Row::custom("health_checks", Kind::ListOfSections(checks::KEYS.describe())).reads(
            |config, file, reader| {
                read_list(file, "health_checks", MAX_CHECKS, &checks::KEYS, checks::read, config, reader);
            },
        ),
        Row::custom("constraints", Kind::ListOfSections(constraints::KEYS.describe())).reads(
            |config, file, reader| {
                read_list(
                    file,
                    "constraints",
                    MAX_CONSTRAINTS,
                    &constraints::KEYS,
                    constraints::read,
                    config,
                    reader,
                );
            },
        ),
        Row::custom("stonith", Kind::Section(stonith::KEYS.describe()))
            .reads(|config, file, reader| stonith::read(file, &mut config.shared, reader)),
        Row::field("alerts", section(&alerts::KEYS), |it| &mut it.shared.alerts),
    ]
}

static CLUSTER: LazyLock<Table<Config>> = LazyLock::new(|| cluster(Row::required));

static SHARED_CLUSTER: LazyLock<Table<Config>> = LazyLock::new(|| cluster(|name| name));

fn cluster(need_name: fn(Row) -> Row) -> Table<Config> {
    let keys = [
        need_name(Row::field("name", name(), |it| &mut it.cluster)).reads(|config, fields, reader| {
            reader.places.cluster = (!config.cluster.is_empty()).then(|| fields.place("name"));
        }),
        Row::field("failback", flag(), |it| &mut it.shared.failback),
        Row::custom("quorum_required", Kind::Bool)
            .default("true")
            .reads(|_, fields, reader| warn_about_quorum(fields, "quorum_required", reader)),
        Row::custom("failover_delay_ms", Kind::Number(0..=u64::MAX))
            .reads(|_, fields, reader| ignore_number(fields, "failover_delay_ms", reader)),
        Row::custom("poll_interval_ms", Kind::Number(0..=u64::MAX))
            .reads(|_, fields, reader| ignore_number(fields, "poll_interval_ms", reader)),
    ];
    Table::new(Config::default(), keys)
}

static NODE: LazyLock<Table<Config>> = LazyLock::new(|| {
    let keys = [
        Row::field("name", name(), |it| &mut it.node).required().reads(|config, fields, reader| {
            reader.places.node = (!config.node.is_empty()).then(|| fields.place("name"));
        }),
        Row::field("priority", number(0..=MAX_PRIORITY).optional(), |it| &mut it.priority),
    ];
    Table::new(Config::default(), keys)
});

static MESH: LazyLock<Table<Config>> = LazyLock::new(|| {
    let enabled = Row::field("enabled", flag().optional(), |it| &mut it.mesh);
    let isolated = Row::field("isolated", flag().optional(), |it| &mut it.local.isolated);
    let port = Row::custom("port", Kind::Number(0..=u64::MAX))
        .reads(|_, fields, reader| ignore_number(fields, "port", reader));
    Table::new(Config::default(), [enabled, isolated, port])
});

static COROSYNC: LazyLock<Table<Config>> = LazyLock::new(|| {
    let value = section(&qdevice::KEYS).optional();
    let qdevice = Row::field("qdevice", value, |it| &mut it.shared.qdevice);
    Table::new(Config::default(), [qdevice])
});

/// Reads the valid part of the tree.
pub fn read(root: &Node, reader: &mut Reader<'_>) -> Config {
    read_config(&FILE, root, reader)
}

pub fn is_shared(root: &Node) -> bool {
    matches!(&root.value, Value::Map(pairs) if !pairs.is_empty())
        && LOCAL_SECTIONS.iter().all(|name| root.get(name).is_none())
}

/// Reads a file that is for all nodes. Of a whole `config.yml`, the sections of its node are left out.
pub fn read_shared(root: &Node, reader: &mut Reader<'_>) -> Config {
    let mut root = root.clone();
    if root.is_null() || matches!(&root.value, Value::Map(pairs) if pairs.is_empty()) {
        // A template that has failed would otherwise remove all resources.
        reader.findings.error(FindingCode::NoSection, "", Mark::START);
    }
    let is_whole = ["cluster", "node"].iter().all(|name| root.get(name).is_some());
    let severity = if is_whole { Severity::Warning } else { Severity::Error };
    if let Value::Map(pairs) = &mut root.value {
        pairs.retain(|(key, value)| {
            let Some(name) = key.text().filter(|name| LOCAL_SECTIONS.contains(name)) else { return true };
            let is_generated =
                is_whole && ["node", "mesh"].contains(&name) && value.get("priority").is_none();
            if !is_generated {
                reader.findings.add(severity, FindingCode::LocalSection, name, key.at).with("name", name);
            }
            false
        });
    }
    read_config(&SHARED_FILE, &root, reader)
}

fn read_config(file: &Table<Config>, root: &Node, reader: &mut Reader<'_>) -> Config {
    let mut config = file.blank();
    if let Some(fields) = file.fields(root, "", reader) {
        file.read_into(&mut config, &fields, reader);
    }
    Config { secrets: std::mem::take(&mut reader.secrets), ..config }
}

/// The keys and values of an entry, without defaults.
pub fn fields(name: &str, entry: &Entry) -> Vec<Field> {
    match entry {
        Entry::Failback(failback) => vec![("failback", Written::bare(failback))],
        Entry::Qdevice(qdevice) => qdevice::KEYS.write(qdevice.clone()),
        Entry::Vip(vip, check) => vips::fields(name, vip, check.as_deref()),
        Entry::Service(managed) => services::fields(name, managed),
        Entry::Check(check) => checks::fields(name, check),
        Entry::Constraint(constraint) => constraints::KEYS.write(Some(constraint.clone())),
        Entry::Stonith(settings) => stonith::fields(settings),
        Entry::Alerts(settings) => alerts::KEYS.write(settings.clone()),
        Entry::Providers(all) => providers::fields(all),
    }
}

pub fn describe() -> Vec<KeyInfo> {
    FILE.describe()
}

/// Reads the items of a list, up to `limit`.
fn read_list<T: Clone + 'static>(
    file: &Fields<'_>,
    list: &str,
    limit: usize,
    keys: &Table<T>,
    read: fn(&Fields<'_>, &mut Shared, &mut Reader<'_>),
    config: &mut Config,
    reader: &mut Reader<'_>,
) {
    let items = reader.list(file, list);
    if let Some(beyond) = items.get(limit) {
        reader.findings.error(FindingCode::TooMany, list, beyond.at).with("what", list).with("limit", limit);
    }
    for (index, node) in items.into_iter().take(limit).enumerate() {
        let long = (list == "services").then(|| spellings::expand(node)).flatten();
        if let Some(fields) = keys.fields(long.as_ref().unwrap_or(node), &format!("{list}[{index}]"), reader)
        {
            read(&fields, &mut config.shared, reader);
        }
    }
}

/// For a setting of the original program that has no effect.
fn ignore_number(fields: &Fields<'_>, name: &str, reader: &mut Reader<'_>) {
    reader.number(fields, name, 0..=u64::MAX);
    reader.ignored(fields, name);
}
