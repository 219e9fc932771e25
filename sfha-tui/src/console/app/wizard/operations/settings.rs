//! Changes the settings of a service or a VIP. Only what the operator has edited is sent.

use sfha_config::values::duration_text;
use sfha_proto::settings::{ServiceSettings, VipSettings};

use super::*;
use crate::jobs::edit::Edit;

pub static SERVICE: Operation = Operation {
    title: |_| t!("wizard-service-set"),
    about: |_| t!("about-service-set"),
    offered: |app| services(app, |_| true).next().is_some(),
    target: |app, selected| Ok(selected_service(app, selected, |_| true)),
    loads: Some(Load::Settings),
    fields: service_fields,
    edited: App::ask_again,
    preview: Some(|_, wizard| Job::PlanEdit(Box::new(service_edit(wizard)))),
    request: |_, wizard| service_edit(wizard).request(false),
    outcome: |_, _| vec![t!("done-settings")],
    follow_up: Some(watch::target),
    ..Operation::DEFAULT
};

pub static VIP: Operation = Operation {
    title: |_| t!("wizard-vip-set"),
    about: |_| t!("about-vip-set"),
    offered: vip_remove::OPERATION.offered,
    target: vip_remove::OPERATION.target,
    loads: Some(Load::Settings),
    fields: vip_fields,
    edited: App::ask_again,
    preview: Some(|_, wizard| Job::PlanEdit(Box::new(vip_edit(wizard)))),
    request: |_, wizard| vip_edit(wizard).request(false),
    outcome: |_, _| vec![t!("done-settings")],
    follow_up: Some(watch::target),
    ..Operation::DEFAULT
};

pub static RELOAD: Operation = Operation {
    title: |_| t!("wizard-reload"),
    about: |_| t!("about-reload"),
    preview: Some(|_, _| Job::PlanEdit(Box::new(Edit::File))),
    job: Some(|_, _| Job::Reload),
    ..Operation::DEFAULT
};

pub fn check_field(target: &str) -> Field {
    Field::text(Name::Check, t!("field-check"), t!("hint-check-optional")).filled(target).optional()
}

pub fn only_field(nodes: &[String]) -> Field {
    list_field(Name::Only, t!("field-only"), t!("hint-only"), nodes)
}

fn prefer_field(nodes: &[String]) -> Field {
    list_field(Name::Prefer, t!("field-prefer"), t!("hint-prefer"), nodes)
}

fn list_field(name: Name, label: String, hint: String, entries: &[String]) -> Field {
    Field::text(name, label, hint).filled(&entries.join(", ")).optional()
}

pub fn exclude_field(folders: &[String]) -> Field {
    list_field(Name::Exclude, t!("field-exclude"), t!("hint-exclude"), folders)
}

pub fn duration_field(name: Name, label: String, hint: String, ms: Option<u64>) -> Option<Field> {
    Some(Field::text(name, label, hint).filled(&duration_text(ms?)))
}

fn service_fields(app: &App, target: Option<&str>) -> Vec<Field> {
    let all = &app.wizards.loaded.settings.services;
    let mut fields = target_field(t!("field-service"), names(all.keys().cloned()), target);
    let Some(now) = fields[0].value().and_then(|name| all.get(&name)) else { return fields };
    let more = [
        now.check.as_deref().map(check_field),
        now.with.as_ref().map(|it| list_field(Name::With, t!("field-with"), t!("hint-with"), it)),
        now.prefer.as_deref().map(prefer_field),
        now.only.as_deref().map(only_field),
        now.critical.map(|it| {
            switch(
                Name::Critical,
                t!("field-critical"),
                t!("hint-critical"),
                [t!("critical-yes"), t!("critical-no")],
                it,
            )
        }),
        now.restarts.map(|it| {
            Field::text(Name::Count("restarts"), t!("field-restarts"), t!("hint-restarts"))
                .filled(&it.to_string())
        }),
        duration_field(
            Name::Duration("start_timeout"),
            t!("field-start-timeout"),
            t!("hint-start-timeout"),
            now.start_timeout_ms,
        ),
        duration_field(
            Name::Duration("stop_timeout"),
            t!("field-stop-timeout"),
            t!("hint-stop-timeout"),
            now.stop_timeout_ms,
        ),
        duration_field(
            Name::Duration("cut_off_timeout"),
            t!("field-cut-off"),
            t!("hint-cut-off"),
            now.cut_off_timeout_ms,
        ),
        now.standby_unit.as_ref().map(|it| {
            Field::text(Name::StandbyUnit, t!("field-standby-unit"), t!("hint-standby-unit"))
                .filled(it)
                .optional()
        }),
        now.local_data.filter(|_| now.folders.is_none()).map(|it| {
            switch(
                Name::Flag("local_data"),
                t!("field-data"),
                t!("hint-choice"),
                [t!("protect-local"), t!("protect-no-data")],
                it,
            )
        }),
        now.folders
            .as_ref()
            .map(|_| list_field(Name::Folders, t!("field-more-folders"), t!("hint-folders"), &[])),
        now.exclude.as_deref().map(exclude_field),
        now.async_nodes.as_ref().map(|it| list_field(Name::Async, t!("field-async"), t!("hint-async"), it)),
        duration_field(Name::Duration("max_lag"), t!("field-max-lag"), t!("hint-max-lag"), now.max_lag_ms),
    ];
    fields.extend(more.into_iter().flatten());
    fields
}

fn service_edit(wizard: &Wizard) -> Edit {
    let names = |name| wizard.changed(name).as_deref().map(list);
    let time = |name| millis(&wizard.changed(name)?);
    let is_on = |name| wizard.changed(name).map(|answer| !answer.is_empty());
    let settings = ServiceSettings {
        check: wizard.changed(Name::Check),
        with: names(Name::With),
        prefer: names(Name::Prefer),
        only: names(Name::Only),
        critical: is_on(Name::Critical),
        restarts: wizard.changed(Name::Count("restarts")).and_then(|it| it.parse().ok()),
        start_timeout_ms: time(Name::Duration("start_timeout")),
        stop_timeout_ms: time(Name::Duration("stop_timeout")),
        cut_off_timeout_ms: time(Name::Duration("cut_off_timeout")),
        standby_unit: wizard.changed(Name::StandbyUnit),
        local_data: is_on(Name::Flag("local_data")),
        folders: names(Name::Folders),
        exclude: names(Name::Exclude),
        async_nodes: names(Name::Async),
        max_lag_ms: time(Name::Duration("max_lag")),
        ..ServiceSettings::default()
    };
    Edit::Service(wizard.text(Name::Target), Box::new(settings))
}

fn vip_fields(app: &App, target: Option<&str>) -> Vec<Field> {
    let all = &app.wizards.loaded.settings.vips;
    let mut fields = target_field(t!("field-vip"), names(all.keys().cloned()), target);
    let Some(now) = fields[0].value().and_then(|name| all.get(&name)) else { return fields };
    let more = [
        now.address
            .as_ref()
            .map(|it| Field::text(Name::VipCidr, t!("field-vip-cidr"), t!("hint-vip-cidr")).filled(it)),
        now.interface.as_ref().map(|it| {
            Field::text(Name::Interface, t!("field-interface"), t!("hint-interface")).filled(it).optional()
        }),
        now.check.as_deref().map(check_field),
        now.prefer.as_deref().map(prefer_field),
        now.only.as_deref().map(only_field),
    ];
    fields.extend(more.into_iter().flatten());
    fields
}

fn vip_edit(wizard: &Wizard) -> Edit {
    let settings = VipSettings {
        address: wizard.changed(Name::VipCidr),
        interface: wizard.changed(Name::Interface),
        check: wizard.changed(Name::Check),
        prefer: wizard.changed(Name::Prefer).as_deref().map(list),
        only: wizard.changed(Name::Only).as_deref().map(list),
    };
    Edit::Vip(wizard.text(Name::Target), settings)
}
