//! Adds, changes and removes a health check.

use sfha_core::config::resources::{default_fall, default_interval_ms, default_timeout_ms};
use sfha_proto::settings::CheckSettings;

use super::settings::duration_field;
use super::*;
use crate::jobs::edit::Edit;

pub static ADD: Operation = Operation {
    title: |_| t!("wizard-check-add"),
    about: |_| t!("about-check-add"),
    fields: |app, _| {
        let resource = match app.subject() {
            Some(Item::Service(name) | Item::Vip(name)) => name,
            _ => String::new(),
        };
        let new = CheckSettings {
            target: Some(String::new()),
            resource: Some(resource),
            critical: Some(false),
            interval_ms: Some(default_interval_ms()),
            timeout_ms: Some(default_timeout_ms()),
            fall: Some(default_fall()),
            start_grace_ms: None,
        };
        [vec![Field::text(Name::NewCheck, t!("field-name"), t!("hint-service-name"))], fields(app, &new)]
            .concat()
    },
    edited: App::ask_again,
    preview: Some(|_, wizard| Job::PlanEdit(Box::new(edit(wizard)))),
    request: |_, wizard| edit(wizard).request(false),
    outcome: |_, _| vec![t!("done-settings")],
    follow_up: Some(|app, wizard| watch::resource(app, wizard, &wizard.text(Name::NewCheck))),
    ..Operation::DEFAULT
};

pub static SET: Operation = Operation {
    title: |_| t!("wizard-check-set"),
    about: |_| t!("about-check-set"),
    offered,
    target,
    loads: Some(Load::Settings),
    fields: |app, target| {
        let all = &app.wizards.loaded.settings.checks;
        let first = target_field(t!("field-name"), names(all.keys().cloned()), target);
        let more = first[0].value().and_then(|name| Some(fields(app, all.get(&name)?)));
        [first, more.unwrap_or_default()].concat()
    },
    edited: App::ask_again,
    preview: Some(|_, wizard| Job::PlanEdit(Box::new(edit(wizard)))),
    request: |_, wizard| edit(wizard).request(false),
    outcome: |_, _| vec![t!("done-settings")],
    follow_up: Some(watch::target),
    ..Operation::DEFAULT
};

pub static REMOVE: Operation = Operation {
    title: |_| t!("wizard-check-remove"),
    about: |_| t!("about-check-remove"),
    closes_when_done: true,
    offered,
    target,
    fields: |app, target| {
        let checks = app.feed.status.iter().flat_map(|status| &status.health);
        target_field(t!("field-name"), names(checks.map(|check| check.name.clone())), target)
    },
    plan: |_, wizard| vec![(Tone::Warn, t!("plan-check-remove", name = wizard.text(Name::Target)))],
    request: |_, wizard| call(method::CHECK_REMOVE, NameParams { name: wizard.text(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-check-removed", name = wizard.text(Name::Target))],
    ..Operation::DEFAULT
};

fn offered(app: &App) -> bool {
    app.feed.cluster().is_some_and(|status| !status.health.is_empty())
}

/// The selected check, or one of the selected resource.
fn target(app: &App, subject: Option<&Item>) -> Result<Option<String>, Complaint> {
    let mut checks = app.feed.status.iter().flat_map(|status| &status.health);
    Ok(match (app.nav.selected(), subject) {
        (Some(Item::Check(name)), _) => Some(name.clone()),
        (_, Some(Item::Service(name) | Item::Vip(name))) => {
            checks.find(|it| it.service.as_ref().or(it.vip.as_ref()) == Some(name)).map(|it| it.name.clone())
        }
        _ => None,
    })
}

fn fields(app: &App, now: &CheckSettings) -> Vec<Field> {
    let choices = [vec![Choice::new("", t!("choice-each-node"))], names(resources(app))].concat();
    let is_of_nodes = app.answer_to(Name::Checked).or(now.resource.clone()).is_some_and(|it| it.is_empty());
    let reactions = [t!("check-moves-all"), t!("check-only-warns")];
    let fields = [
        now.target
            .as_ref()
            .map(|it| Field::text(Name::Check, t!("field-check-target"), t!("hint-check")).filled(it)),
        now.resource.as_deref().map(|it| {
            Field::choice(Name::Checked, t!("field-checked"), t!("hint-checked"), choices, Some(it))
        }),
        is_of_nodes.then(|| {
            switch(
                Name::Critical,
                t!("field-critical"),
                t!("hint-choice"),
                reactions,
                now.critical == Some(true),
            )
        }),
        duration_field(
            Name::Duration("interval"),
            t!("field-interval"),
            t!("hint-interval"),
            now.interval_ms,
        ),
        duration_field(Name::Duration("timeout"), t!("field-timeout"), t!("hint-timeout"), now.timeout_ms),
        now.fall.map(|it| {
            Field::text(Name::Count("failures_before_unhealthy"), t!("field-fall"), t!("hint-fall"))
                .filled(&it.to_string())
        }),
        duration_field(
            Name::Duration("start_grace"),
            t!("field-grace"),
            t!("hint-grace"),
            now.start_grace_ms,
        ),
    ];
    fields.into_iter().flatten().collect()
}

fn edit(wizard: &Wizard) -> Edit {
    let time = |name| millis(&wizard.changed(name)?);
    let settings = CheckSettings {
        target: wizard.changed(Name::Check),
        // Also unchanged: a new target is tried on its holder.
        resource: wizard.value(Name::Checked),
        critical: wizard.fields.iter().find(|it| it.name == Name::Critical).map(|it| it.value().is_some()),
        interval_ms: time(Name::Duration("interval")),
        timeout_ms: time(Name::Duration("timeout")),
        fall: wizard.changed(Name::Count("failures_before_unhealthy")).and_then(|it| it.parse().ok()),
        start_grace_ms: time(Name::Duration("start_grace")),
    };
    Edit::Check(wizard.value(Name::NewCheck).unwrap_or_else(|| wizard.text(Name::Target)), settings)
}
