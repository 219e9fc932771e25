//! `stonith:`

use std::collections::BTreeMap;
use std::sync::LazyLock;

use sfha_core::config::fencing_settings::{
    Agent, FencingSettings, Level, OnStopFailure, WATCHDOG_LEAST_MS, WatchdogDevice,
};
use sfha_proto::config::FindingCode;

use super::common::{DAY_MS, path, read_texts};
use crate::reader::{Fields, Reader};
use crate::reference::Kind;
use crate::render::{Field, Written};
use crate::shared::{Managed, Shared};
use crate::stonith::{agent_secret, is_agent};
use crate::table::value::{choice, duration, duration_in_seconds, flag, section};
use crate::table::{Key, Table};

mod access;
mod levels;
mod nodes;
mod proxmox;
mod safety;
mod webhook;

const ON_STOP_FAILURE: &[(&str, OnStopFailure)] = &[
    ("fence", OnStopFailure::Fence),
    ("fence-critical", OnStopFailure::FenceCritical),
    ("wait", OnStopFailure::Wait),
];

pub static KEYS: LazyLock<Table<FencingSettings>> = LazyLock::new(|| {
    type Row = Key<FencingSettings>;
    let keys = [
        Row::field("enabled", flag(), |it| &mut it.enabled).always_written(),
        Row::field("dry_run", flag(), |it| &mut it.dry_run),
        Row::custom("provider", Kind::Words(levels::PROVIDERS.into()))
            .writes(|it| levels::single(&it.levels).map(|level| Written::Text(level.name()))),
        Row::custom("levels", Kind::List)
            .reads(|it, fields, reader| it.levels = levels::read(fields, it.enabled, reader))
            .writes(|it| levels::single(&it.levels).is_none().then(|| levels::write(&it.levels))),
        Row::field("proxmox", proxmox::value().optional(), |it| &mut it.proxmox),
        Row::field("webhook", section(&webhook::KEYS).optional(), |it| &mut it.webhook),
        Row::custom("fence_agents", Kind::SectionsByName(AGENT.describe()))
            .reads(read_agents)
            .writes(|it| write_by_name(&AGENT, &it.agents)),
        Row::field("watchdog", section(&WATCHDOG), |it| &mut it.watchdog),
        Row::custom("nodes", Kind::SectionsByName(nodes::KEYS.describe()))
            .reads(read_nodes)
            .writes(|it| write_by_name(&nodes::KEYS, &it.nodes)),
        Row::field("safety", section(&safety::KEYS), |it| &mut it.safety),
        Row::field("on_stop_failure", choice(ON_STOP_FAILURE), |it| &mut it.on_stop_failure),
        Row::field("test_interval", duration_in_seconds(0..=30 * DAY_MS), |it| &mut it.test_interval_s),
    ];
    Table::new(FencingSettings::off(), keys)
});

/// [`agent`] reads the keys: the default file of its secrets has the agent's name.
static AGENT: LazyLock<Table<Agent>> = LazyLock::new(|| {
    type Row = Key<Agent>;
    let keys = [
        Row::custom("agent", Kind::FenceAgent).required().writes(|it| Some(Written::text(&it.program))),
        Row::custom("options", Kind::TextsByName).writes(|it| Written::by_name(&it.parameters).non_empty()),
        Row::custom("options_file", Kind::Path)
            .writes(|it| Some(Written::text(&it.secrets_file.as_ref()?.display()))),
    ];
    Table::new(Agent { program: String::new(), parameters: BTreeMap::new(), secrets_file: None }, keys)
});

static WATCHDOG: LazyLock<Table<WatchdogDevice>> = LazyLock::new(|| {
    type Row = Key<WatchdogDevice>;
    let keys = [
        Row::field("device", path().path_buf(), |it| &mut it.device),
        Row::field("timeout", duration(2_000..=600_000), |it| &mut it.timeout_ms),
    ];
    Table::new(WatchdogDevice::default(), keys)
});

/// Reads the section, after the services.
pub fn read(file: &Fields<'_>, shared: &mut Shared, reader: &mut Reader<'_>) {
    let Some(fields) = KEYS.open(file, "stonith", reader) else { return };
    KEYS.read_into(&mut shared.stonith, &fields, reader);
    webhook::check(&fields, &shared.stonith, reader);
    check_watchdog_timeout(&fields, shared, reader);
}

/// Empty if all keys have their defaults.
pub fn fields(settings: &FencingSettings) -> Vec<Field> {
    if settings.is_default() { Vec::new() } else { KEYS.write(settings.clone()) }
}

fn read_agents(settings: &mut FencingSettings, fields: &Fields<'_>, reader: &mut Reader<'_>) {
    for (name, fields) in open_by_name(&AGENT, fields, "fence_agents", reader) {
        let agent = agent(&name, &fields, reader);
        settings.agents.extend(agent.map(|agent| (name, agent)));
    }
    levels::check_agent_names(fields, reader);
}

fn read_nodes(settings: &mut FencingSettings, fields: &Fields<'_>, reader: &mut Reader<'_>) {
    let names = levels::names(fields);
    for (name, fields) in open_by_name(&nodes::KEYS, fields, "nodes", reader) {
        reader.places.nodes.push((fields.path.clone(), name.clone(), fields.at));
        settings.nodes.insert(name, nodes::read(&fields, &names, &settings.levels, reader));
    }
}

/// Reads sections under names of the operator's choice.
fn open_by_name<'n, T: Clone + 'static>(
    keys: &Table<T>,
    fields: &Fields<'n>,
    name: &str,
    reader: &mut Reader<'_>,
) -> Vec<(String, Fields<'n>)> {
    let Some(node) = fields.get(name) else { return Vec::new() };
    let path = fields.path_of(name);
    let mut sections = Vec::new();
    for (name, key, node) in reader.named(node, &path) {
        if let Some(mut inner) = keys.fields(node, &format!("{path}.{name}"), reader) {
            inner.at = key.at;
            sections.push((name.to_owned(), inner));
        }
    }
    sections
}

fn write_by_name<T: Clone + 'static>(keys: &Table<T>, sections: &BTreeMap<String, T>) -> Option<Written> {
    let sections = sections.iter().map(|(name, it)| (name.clone(), Written::Map(keys.write(it.clone()))));
    Written::Named(sections.collect()).non_empty()
}

fn agent(name: &str, fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<Agent> {
    if reader.required(fields, "agent").is_none() && fields.get("agent").is_none() {
        return None;
    }
    let program =
        reader.parsed(fields, "agent", FindingCode::BadAgent, |text| is_agent(text).then(|| text.to_owned()));
    let mut parameters = read_texts(fields, "options", reader);
    let local = access::take_secrets(&mut parameters, "=");
    let default = agent_secret(name);
    let secrets_file = access::own_file(fields, "options", "options_file", &default, local, reader);
    Some(Agent { program: program?, parameters, secrets_file })
}

/// Warns of a watchdog timeout that would reset a healthy machine. After the death of the daemon or a loss of quorum
/// the watchdog is not triggered while services are being stopped, because the other nodes take over as soon as its
/// timeout has passed.
fn check_watchdog_timeout(fields: &Fields<'_>, shared: &Shared, reader: &mut Reader<'_>) {
    let settings = &shared.stonith;
    let own = settings.nodes.values().flat_map(|target| &target.levels);
    if !settings.enabled || !settings.levels.iter().chain(own).any(|level| *level == Level::Watchdog) {
        return;
    }
    let at = fields.place("watchdog");
    let key = format!("{}.timeout", fields.path_of("watchdog"));
    let timeout_ms = settings.watchdog.timeout_ms;
    let seconds = timeout_ms / 1000;
    if timeout_ms < WATCHDOG_LEAST_MS {
        let finding = reader.findings.warning(FindingCode::WatchdogShort, &key, at);
        finding.with("seconds", seconds).with("least", WATCHDOG_LEAST_MS / 1000);
    }
    let stop = |entry: &(&String, &Managed)| entry.1.service.stop_timeout_ms;
    let slowest = shared.services.iter().max_by_key(stop);
    if let Some((name, entry)) = slowest {
        let stop_ms = entry.service.stop_timeout_ms;
        let least = stop_ms.div_ceil(1000) + WATCHDOG_LEAST_MS / 1000;
        if seconds < least {
            let finding = reader.findings.warning(FindingCode::WatchdogBeforeStop, &key, at);
            let finding = finding.with("name", name.as_str()).with("stop", stop_ms.div_ceil(1000));
            finding.with("seconds", seconds).with("least", least);
        }
    }
}
