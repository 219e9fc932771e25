//! Where the cluster sends its alerts.

use super::*;

pub static ADD: Operation = Operation {
    title: |_| t!("wizard-alert-add"),
    about: |_| t!("about-alert-add"),
    fields: |app, _| {
        let open = app.wizards.open.as_ref().filter(|it| it.kind == Kind::AlertAdd);
        let kind = open.and_then(|it| it.value(Name::Provider)).unwrap_or_else(|| "ntfy".to_owned());
        let kinds = ["ntfy", "mail", "slack", "telegram", "webhook", "heartbeat"]
            .map(|it| Choice::new(it, t!("alert-kind", kind = it)));
        vec![
            Field::choice(
                Name::Provider,
                t!("field-alert-kind"),
                t!("hint-choice"),
                kinds.into(),
                Some(&kind),
            ),
            Field::text(Name::Here, t!("field-name"), t!("hint-service-name")).filled(&kind),
            Field::text(Name::Secret, "URL".to_owned(), t!("hint-alert-url", kind = kind)),
        ]
    },
    edited: App::ask_again,
    plan: |_, wizard| vec![(Tone::Plain, t!("plan-alert-add", name = wizard.text(Name::Here)))],
    job: Some(|_, wizard| {
        let (kind, url) = (wizard.text(Name::Provider), wizard.text(Name::Secret));
        let url = if kind != "webhook" && url.starts_with("http") { format!("{kind}+{url}") } else { url };
        Job::AddAlert { name: wizard.text(Name::Here), url: url.into() }
    }),
    ..Operation::DEFAULT
};

pub static TEST: Operation = Operation {
    title: |_| t!("wizard-alert-test"),
    about: |_| t!("about-alert-test"),
    right: Right::Operate,
    offered: REMOVE.offered,
    fields: REMOVE.fields,
    plan: |_, _| vec![(Tone::Plain, t!("about-alert-test"))],
    job: Some(|_, wizard| Job::TestAlerts(wizard.value(Name::Target))),
    ..Operation::DEFAULT
};

pub static REMOVE: Operation = Operation {
    title: |_| t!("wizard-alert-remove"),
    about: |_| t!("about-alert-remove"),
    closes_when_done: true,
    offered: |app| app.feed.cluster().is_some_and(|it| !it.alerts.is_empty()),
    fields: |app, target| {
        let all = app.feed.status.iter().flat_map(|it| &it.alerts);
        target_field(t!("field-name"), names(all.map(|it| it.name.clone())), target)
    },
    plan: |_, _| vec![(Tone::Warn, t!("about-alert-remove"))],
    request: |_, wizard| call(method::ALERT_REMOVE, NameParams { name: wizard.text(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-alert-removed", name = wizard.text(Name::Target))],
    ..Operation::DEFAULT
};
