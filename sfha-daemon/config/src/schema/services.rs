//! `services:`

use std::sync::LazyLock;

use sfha_core::config::resources::{
    Elsewhere, HealthCheck, MAX_SERVICE_TIMEOUT_MS, MIN_CUT_OFF_TIMEOUT_MS, Service,
};
use sfha_core::config::{ServiceKind, compose, docker, ocf};
use sfha_proto::config::FindingCode;

use super::common::{
    DAY_MS, MAX_COUNT, nodes, not_for, read_required_name, read_resources, read_texts, unit, unit_name,
};
use super::{checks, replicas};
use crate::places::Placed;
use crate::reader::{Fields, Reader};
use crate::reference::{Kind, Need};
use crate::render::{Field, Written};
use crate::secret_names::is_secret;
use crate::shared::{Managed, Shared};
use crate::table::value::{
    TextsByName, choice, duration, duration_in_seconds, flag, list, number, section, texts_by_name,
};
use crate::table::{Key, Table};
use crate::yaml::Mark;

/// Of a start or a stop.
pub const MIN_TIMEOUT_MS: u64 = 100;

/// An item of the list.
#[derive(Clone)]
pub struct Item {
    name: String,
    runner: Runner,
    /// Its unit is empty if it is invalid.
    service: Service,
    /// Positions of the names in `with`.
    with_at: Vec<Mark>,
    check: Option<HealthCheck>,
}

impl Item {
    fn new(name: &str, service: Service, check: Option<HealthCheck>) -> Self {
        let runner = match ServiceKind::of(&service.unit) {
            ServiceKind::Systemd => Runner::Systemd,
            ServiceKind::Ocf(_) => Runner::Ocf,
            ServiceKind::Compose(_) => Runner::Compose,
            ServiceKind::Docker => Runner::Docker,
        };
        Self { name: name.to_owned(), runner, service, with_at: Vec::new(), check }
    }

    /// The unit, if it is that of an OCF agent.
    fn agent_unit(&self) -> Option<&str> {
        Some(self.service.unit.as_str()).filter(|unit| ServiceKind::of(unit).agent().is_some())
    }
}

/// The key `type`: a [`ServiceKind`] before its agent or folder is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Runner {
    Systemd,
    Ocf,
    Compose,
    Docker,
}

const RUNNERS: &[(&str, Runner)] = &[
    ("systemd", Runner::Systemd),
    ("ocf", Runner::Ocf),
    ("compose", Runner::Compose),
    ("docker", Runner::Docker),
];

const ELSEWHERE: &[(&str, Elsewhere)] = &[("stop", Elsewhere::Stop), ("report", Elsewhere::Report)];

type Row = Key<Item>;

pub static KEYS: LazyLock<Table<Item>> = LazyLock::new(|| {
    let timeout = |least_ms| duration(least_ms..=MAX_SERVICE_TIMEOUT_MS);
    let keys = [
        Row::custom("name", Kind::Name).required().writes(|it| Some(Written::text(&it.name))),
        Row::field("type", choice(RUNNERS), |it| &mut it.runner).always_written().reads(
            |it, fields, reader| match it.runner {
                Runner::Systemd => not_for(
                    "systemd",
                    &["agent", "parameters", "folder", "local_data", "exclude"],
                    fields,
                    reader,
                ),
                Runner::Ocf => not_for("ocf", &["unit", "folder", "local_data", "exclude"], fields, reader),
                Runner::Compose => not_for("compose", &["unit", "agent", "parameters"], fields, reader),
                Runner::Docker => {
                    it.service.unit = docker::UNIT.to_owned();
                    not_for(
                        "docker",
                        &["unit", "agent", "parameters", "folder", "local_data"],
                        fields,
                        reader,
                    )
                }
            },
        ),
        Row::custom("unit", Kind::Unit)
            .read_if(|it| it.runner == Runner::Systemd)
            .reads(|it, fields, reader| {
                it.service.unit = systemd_unit(fields, &it.name, reader).unwrap_or_default()
            })
            .writes(|it| (it.runner == Runner::Systemd).then(|| Written::text(&it.service.unit))),
        Row::custom("agent", Kind::OcfAgent)
            .needed(Need::With(&["type: ocf"]))
            .read_if(|it| it.runner == Runner::Ocf)
            .reads(|it, fields, reader| {
                it.service.unit = agent_unit(fields, &it.name, reader).unwrap_or_default()
            })
            .writes(|it| ServiceKind::of(&it.service.unit).agent().map(Written::text)),
        Row::field("parameters", texts_by_name(parameters), |it| &mut it.service.parameters)
            .read_if(|it| it.runner == Runner::Ocf),
        Row::custom("folder", Kind::Path)
            .needed(Need::With(&["type: compose"]))
            .read_if(|it| it.runner == Runner::Compose)
            .reads(|it, fields, reader| it.service.unit = compose_unit(fields, reader).unwrap_or_default())
            .writes(|it| ServiceKind::of(&it.service.unit).project().map(|at| Written::text(&at.folder))),
        Row::field("local_data", flag(), |it| &mut it.service.local_data)
            .read_if(|it| it.runner == Runner::Compose),
        Row::field("exclude", list(replicas::folders), |it| &mut it.service.exclude)
            .read_if(|it| matches!(it.runner, Runner::Compose | Runner::Docker)),
        Row::field("standby_unit", unit().optional(), |it| &mut it.service.standby_unit),
        Row::field(
            "replicas",
            section(&replicas::KEYS).map(Box::new, |it| (**it).clone()).optional(),
            |it| &mut it.service.replicas,
        ),
        Row::field("prefer", nodes(), |it| &mut it.service.prefer),
        Row::field("only", nodes(), |it| &mut it.service.only),
        // Also written if nothing is done about a failure: an absent key could be an oversight.
        Row::field("critical", flag(), |it| &mut it.service.critical).writes(|it| {
            (it.service.critical || it.service.restarts == 0).then(|| Written::bare(&it.service.critical))
        }),
        Row::field("restarts", number(0..=MAX_COUNT), |it| &mut it.service.restarts),
        Row::custom("restart_service", Kind::Bool).default("false").reads(|it, fields, reader| {
            if reader.one_of(fields, &["restarts", "restart_service"]) == Some("restart_service") {
                it.service.restarts = reader.boolean(fields, "restart_service").map_or(0, u32::from);
            }
        }),
        Row::field("failure_expiry", duration_in_seconds(1000..=7 * DAY_MS), |it| {
            &mut it.service.failure_expiry_s
        })
        .or_in_ms("failure_expiry_ms"),
        Row::field("start_timeout", timeout(MIN_TIMEOUT_MS), |it| &mut it.service.start_timeout_ms)
            .or_in_ms("start_timeout_ms"),
        Row::field("stop_timeout", timeout(MIN_TIMEOUT_MS), |it| &mut it.service.stop_timeout_ms)
            .or_in_ms("stop_timeout_ms"),
        Row::field("cut_off_timeout", timeout(MIN_CUT_OFF_TIMEOUT_MS), |it| {
            &mut it.service.cut_off_timeout_ms
        })
        .or_in_ms("cut_off_timeout_ms"),
        Row::field("elsewhere", choice(ELSEWHERE), |it| &mut it.service.elsewhere),
        Row::custom("with", Kind::List)
            .default("[]")
            .reads(|it, fields, reader| {
                (it.service.with, it.with_at) = read_resources(fields, "with", reader).into_iter().unzip();
            })
            .writes(|it| match it.service.with.as_slice() {
                [one] => Some(Written::text(one)),
                names => Written::texts(names).non_empty(),
            }),
        Row::custom("check", Kind::Text),
        Row::custom("healthcheck", Kind::Section(checks::OF_SERVICE.describe()))
            .reads(|it, fields, reader| it.check = health_check(it, fields, reader))
            .writes(|it| it.check.as_ref().map(checks::write_own)),
    ];
    Table::new(Item::new("", Service::new(""), None), keys)
});

pub fn read(fields: &Fields<'_>, shared: &mut Shared, reader: &mut Reader<'_>) {
    let Some(name) = read_required_name(fields, reader) else { return };
    let name_at = fields.place("name");
    reader.places.services.push((name.clone(), name_at));
    if ["critical", "restarts", "restart_service", "replicas"].iter().all(|key| fields.get(key).is_none()) {
        reader.places.without_remedy.push((fields.path.clone(), name.clone(), name_at));
    }
    let mut item = Item { name, ..KEYS.blank() };
    KEYS.read_into(&mut item, fields, reader);
    let Item { name, service, with_at, check, .. } = item;
    if service.unit.is_empty() {
        return;
    }
    replicas::check(&service, fields, reader);
    reader.places.ties.extend(service.ties(&name).zip(with_at).map(|(constraint, at)| Placed {
        constraint,
        key: fields.path_of("with"),
        at,
        names: vec![at, name_at],
    }));
    shared.services.entry(name).or_insert(Managed { service, check });
}

pub fn fields(name: &str, managed: &Managed) -> Vec<Field> {
    KEYS.write(Item::new(name, managed.service.clone(), managed.check.clone()))
}

fn systemd_unit(fields: &Fields<'_>, service: &str, reader: &mut Reader<'_>) -> Option<String> {
    match fields.get("unit") {
        Some(_) => reader.parsed(fields, "unit", FindingCode::BadUnit, unit_name),
        None => unit_name(service),
    }
}

fn compose_unit(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<String> {
    reader.required(fields, "folder")?;
    reader.parsed(fields, "folder", FindingCode::BadPath, compose::unit)
}

/// Reads the OCF agent of a service.
fn agent_unit(fields: &Fields<'_>, service: &str, reader: &mut Reader<'_>) -> Option<String> {
    reader.required(fields, "agent")?;
    reader.parsed(fields, "agent", FindingCode::BadResourceAgent, |text| {
        ocf::agent_name(text).map(|agent| ocf::unit(agent, service))
    })
}

/// Reads the parameters of an OCF agent. Whether it accepts them is known only on a node that has it.
pub fn parameters(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> TextsByName {
    let parameters = read_texts(fields, key, reader);
    let path = fields.path_of(key);
    if let Some(name) = parameters.keys().find(|name| !ocf::is_parameter(name)) {
        let finding = reader.findings.error(FindingCode::BadName, &path, fields.place(key));
        finding.with("value", name.as_str());
    }
    let is_masked = |name: &str| {
        let pair = fields.get(key).and_then(|map| map.get(name));
        pair.is_some_and(|(_, value)| reader.places.masks.contains(&value.at.offset))
    };
    if let Some(name) = parameters.keys().find(|name| is_secret(name) && !is_masked(name)) {
        let finding = reader.findings.warning(FindingCode::SecretInFile, &path, fields.place(key));
        finding.with("name", name.as_str());
    }
    parameters
}

/// A service without a check of its own is monitored by its OCF agent.
fn health_check(item: &Item, fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<HealthCheck> {
    let check = match reader.one_of(fields, &["healthcheck", "check"]) {
        None => return item.agent_unit().map(|unit| ocf::monitor(&item.name, unit)),
        Some("check") => checks::read_target(fields, Some(&item.service), reader)?,
        Some(key) => checks::read_own(fields, key, item.agent_unit(), reader)?,
    };
    Some(HealthCheck { service: Some(item.name.clone()), ..check })
}
