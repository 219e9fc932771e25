//! Makes something that runs on this node highly available, with an address, a health check and its data.

mod server;

use sfha_core::config::compose;
use sfha_core::config::replicas::{Driver, MIN_NODES};
use sfha_proto::inspect::Candidate;
use sfha_proto::message::{ServiceAddParams, VipAddParams};
use sfha_proto::settings::ServiceSettings;
use sfha_proto::volume::Replicate;

use super::*;
use crate::jobs::protect::Protection;
use crate::model::values;

/// Answers for the address besides the names of VIPs, which have no colon.
const NEW_ON_LAN: &str = "new:lan";
const NEW_IN_MESH: &str = "new:mesh";

/// Answers for the data.
const REPLICATED: &str = "replicated";
const LOCAL: &str = "local";

/// Width of the first column of the list.
const NAME_COLUMNS: usize = 18;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-protect"),
    about: |_| t!("about-protect"),
    loads: Some(Load::Found),
    fields,
    edited: App::ask_again,
    plan: |app, wizard| if server::is_chosen(wizard) { Vec::new() } else { plan(app, wizard) },
    preview: Some(|app, wizard| {
        server::job(wizard, true).unwrap_or_else(|| Job::PlanProtection(protection(app, wizard)))
    }),
    job: Some(|app, wizard| {
        server::job(wizard, false).unwrap_or_else(|| Job::Protect(protection(app, wizard)))
    }),
    need: |wizard| match wizard.value(Name::Unit).filter(|unit| !unit.contains([':', '/'])) {
        Some(unit) => sfha_core::unit::whole_name(&unit).map(Need::Unit),
        None => (vip_add::OPERATION.need)(wizard),
    },
    follow_up: Some(|app, wizard| {
        if server::is_chosen(wizard) {
            return watch::cluster(app, wizard);
        }
        let mut lines = watch::resource(app, wizard, &wizard.text(Name::New));
        lines.extend(
            address(app, wizard).map(|address| (Tone::Plain, t!("protect-clients", address = address))),
        );
        lines
    }),
    ..Operation::DEFAULT
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Sort {
    Unit,
    Project,
    Database,
}

impl Sort {
    fn of(unit: &str) -> Self {
        if unit.starts_with(compose::PREFIX) {
            Self::Project
        } else if Driver::with_unit(unit).is_some() {
            Self::Database
        } else {
            Self::Unit
        }
    }
}

/// What the form is about: at first the best find, then the chosen one, or what was typed.
fn candidate(app: &App, wizard: Option<&Wizard>) -> Candidate {
    let unit = wizard.map(|it| it.value(Name::Target).unwrap_or_else(|| it.text(Name::Unit)));
    let unit = unit.map(|it| if it.starts_with('/') { format!("{}{it}", compose::PREFIX) } else { it });
    let mut found = app.wizards.loaded.found.candidates.iter();
    let found = found.find(|it| unit.as_ref().is_none_or(|unit| *unit == it.unit));
    found.cloned().unwrap_or_else(|| Candidate { unit: unit.unwrap_or_default(), ..Candidate::default() })
}

fn fields(app: &App, target: Option<&str>) -> Vec<Field> {
    let (all, found) = (&app.wizards.loaded.found.candidates, candidate(app, app.wizards.open.as_ref()));
    let other = Choice { value: None, label: t!("protect-other") };
    let together = match &app.wizards.open {
        Some(wizard) => server::is_chosen(wizard).then(|| wizard.text(Name::Target)),
        None => server::proposed(app),
    };
    let choices = server::choices(app).into_iter().chain(all.iter().map(choice)).chain([other]).collect();
    let proposed = together.as_ref().unwrap_or(&found.unit);
    let mut fields = vec![
        Field::choice(Name::Target, t!("field-service"), t!("hint-protect"), choices, Some(proposed))
            .listed(),
    ];
    if let Some(chosen) = &together {
        return [fields, server::fields(app, chosen)].concat();
    }
    if all.is_empty() || app.wizards.open.is_some() && target.is_none() {
        fields.push(Field::text(Name::Unit, t!("field-unit"), t!("hint-unit")));
    }
    fields.push(Field::text(Name::New, t!("field-name"), t!("hint-service-name")).filled(&found.name));
    fields.extend(address_fields(app, &found));
    // The driver of a database watches it, and replicates it.
    if Sort::of(&found.unit) != Sort::Database {
        fields.push(settings::check_field(found.check.as_deref().unwrap_or_default()));
        fields.extend(data_fields(app, &found));
    }
    fields.push(settings::only_field(&[]));
    fields
}

fn choice(found: &Candidate) -> Choice {
    let ports = Vec::from_iter(found.ports.iter().take(3).map(|port| format!(":{port}"))).join(" ");
    let state = if found.running { ports } else { t!("protect-not-running") };
    Choice::new(&found.unit, format!("{:NAME_COLUMNS$} {}  {state}", found.name, found.unit))
}

/// The answer in the open form, if it has that choice; otherwise the proposed one.
fn chosen(app: &App, field: &Field) -> Option<String> {
    let mut asked = app.wizards.open.iter().flat_map(|wizard| &wizard.fields);
    asked.find(|it| it.name == field.name && it.choices == field.choices).unwrap_or(field).value()
}

fn address_fields(app: &App, found: &Candidate) -> Vec<Field> {
    let free = &app.wizards.loaded.found;
    let mut choices = vec![Choice::new(NEW_ON_LAN, t!("protect-on-lan"))];
    choices.extend(free.mesh_address.iter().map(|_| Choice::new(NEW_IN_MESH, t!("protect-in-mesh"))));
    let vips = app.feed.status.iter().flat_map(|status| &status.vips);
    choices.extend(vips.map(|vip| Choice::new(&vip.name, format!("{} ({})", vip.name, vip.address))));
    choices.push(Choice { value: None, label: t!("protect-no-address") });
    // The removal of a service leaves its VIP, and its clients know that address.
    let earlier = first_vip_name(&found.name);
    let proposed = match (&free.lan_address, &free.mesh_address) {
        _ if choices.iter().any(|it| it.value.as_ref() == Some(&earlier)) => Some(earlier.as_str()),
        _ if found.running && found.ports.is_empty() => None,
        (None, Some(_)) => Some(NEW_IN_MESH),
        _ => Some(NEW_ON_LAN),
    };
    let vip = Field::choice(Name::Address, t!("field-vip"), t!("hint-protect-vip"), choices, proposed);
    let (address, hint) = match chosen(app, &vip).as_deref() {
        Some(NEW_ON_LAN) if free.lan_address.is_some() => (&free.lan_address, t!("hint-protect-lan")),
        Some(NEW_ON_LAN) => (&None, t!("hint-vip-cidr")),
        Some(NEW_IN_MESH) => (&free.mesh_address, t!("hint-protect-mesh")),
        _ => return vec![vip],
    };
    vec![
        vip,
        Field::text(Name::VipCidr, t!("field-vip-cidr"), hint).filled(address.as_deref().unwrap_or_default()),
    ]
}

fn data_fields(app: &App, found: &Candidate) -> Vec<Field> {
    let can_replicate = app.feed.status.as_ref().is_some_and(|status| status.nodes.len() >= MIN_NODES);
    let is_project = Sort::of(&found.unit) == Sort::Project;
    let mut choices =
        Vec::from_iter(can_replicate.then(|| Choice::new(REPLICATED, t!("protect-replicated"))));
    choices.push(Choice { value: None, label: t!("protect-no-data") });
    choices.push(Choice::new(LOCAL, t!("protect-local")));
    // Even without data, the folder of a project has to reach the other nodes.
    let proposed = (can_replicate && (is_project || !found.data.is_empty())).then_some(REPLICATED);
    let hint = if can_replicate { t!("hint-protect-data") } else { t!("hint-protect-few-nodes") };
    let mut fields = vec![Field::choice(Name::Data, t!("field-data"), hint, choices, proposed)];
    if chosen(app, &fields[0]).as_deref() == Some(REPLICATED) {
        if !is_project {
            fields.push(
                Field::text(Name::Folders, t!("field-folders"), t!("hint-folders"))
                    .filled(&found.data.join(", ")),
            );
        }
        fields.push(Field::text(Name::Size, t!("field-size"), t!("hint-protect-size")).optional());
    }
    fields
}

fn protection(app: &App, wizard: &Wizard) -> Box<Protection> {
    let (name, found, data) = (wizard.text(Name::New), candidate(app, Some(wizard)), wizard.text(Name::Data));
    let (sort, only) = (Sort::of(&found.unit), list(&wizard.text(Name::Only)));
    let new_vip = wizard.value(Name::VipCidr).map(|address| VipAddParams {
        name: vip_name(app, &name),
        address,
        interface: None,
        only: only.clone(),
    });
    let replicate = (data == REPLICATED).then(|| Replicate {
        folders: list(&wizard.text(Name::Folders)),
        size_bytes: values::size(&wizard.text(Name::Size)).ok(),
        max_lag_ms: None,
    });
    let with = Vec::from_iter(wizard.value(Name::Address).filter(|_| new_vip.is_none()));
    // Only here is it known to work. A replicated service starts here anyway.
    let stays = found.running && replicate.is_none() && sort != Sort::Database && with.is_empty();
    let here = app.feed.status.iter().map(|status| status.node.clone());
    let given = |names: Vec<String>| (!names.is_empty()).then_some(names);
    let settings = ServiceSettings {
        with: given(with),
        prefer: given(here.filter(|node| stays && (only.is_empty() || only.contains(node))).collect()),
        only: given(only),
        check: wizard.value(Name::Check),
        local_data: (sort == Sort::Project && data == LOCAL).then_some(true),
        ..ServiceSettings::default()
    };
    let service = ServiceAddParams {
        name,
        unit: found.unit,
        replace_copies: sort == Sort::Database,
        replicate,
        settings,
    };
    Box::new(Protection { service, new_vip })
}

/// Within the length of names.
fn first_vip_name(service: &str) -> String {
    format!("{service:.56}-vip")
}

fn vip_name(app: &App, service: &str) -> String {
    let first = first_vip_name(service);
    let mut names = [first.clone()].into_iter().chain((2..1000).map(|number| format!("{first}{number}")));
    names.find(|name| resources(app).all(|taken| taken != *name)).unwrap_or_default()
}

/// What clients connect to.
fn address(app: &App, wizard: &Wizard) -> Option<String> {
    let mut vips = app.feed.status.iter().flat_map(|status| &status.vips);
    let existing = vips.find(|vip| vip.name == wizard.text(Name::Address)).map(|vip| vip.address.clone());
    Some(wizard.value(Name::VipCidr).or(existing)?.split('/').next()?.to_owned())
}

fn plan(app: &App, wizard: &Wizard) -> Vec<Sentence> {
    let (Protection { service, new_vip }, found) = (*protection(app, wizard), candidate(app, Some(wizard)));
    let (name, unit, sort) = (service.name.as_str(), service.unit.as_str(), Sort::of(&service.unit));
    let mut lines = vec![(
        Tone::Plain,
        match (&new_vip, service.settings.with.iter().flatten().next()) {
            (Some(vip), _) => {
                t!("plan-protect-vip", name = name, vip = vip.name.as_str(), address = vip.address.as_str())
            }
            (_, Some(with)) => t!("plan-service-with", unit = name, name = with.as_str()),
            _ => t!("plan-service-add", unit = name),
        },
    )];
    lines.extend(
        service
            .settings
            .prefer
            .iter()
            .flatten()
            .map(|node| (Tone::Plain, t!("plan-protect-here", node = node.as_str()))),
    );
    match sort {
        Sort::Unit => lines.push((Tone::Warn, t!("plan-service-unit", unit = unit))),
        Sort::Project if service.replicate.is_none() => lines.push((Tone::Warn, t!("plan-protect-project"))),
        Sort::Project | Sort::Database => {}
    }
    // The daemon names the data of a project itself.
    if sort == Sort::Unit && wizard.value(Name::Data).is_none() {
        if !found.data.is_empty() {
            lines.push((Tone::Warn, t!("plan-protect-left", names = found.data.join(", "))));
        } else if !app.wizards.loaded.found.candidates.contains(&found) {
            lines.push((Tone::Warn, t!("plan-protect-unseen", unit = unit)));
        }
    }
    if found.bound_to_node && sort != Sort::Database && wizard.value(Name::Address).is_some() {
        lines.push((Tone::Bad, t!("plan-protect-bound", name = name)));
    }
    lines
}
