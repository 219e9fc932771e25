//! Begins or ends the maintenance of one resource.

use sfha_proto::message::ResourceMaintenanceParams;

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-maintained"),
    about: |_| t!("about-maintained"),
    closes_when_done: true,
    right: Right::Operate,
    offered: |app| resources(app).next().is_some(),
    // An answer says what is to be done: another operator's change in the meantime must not reverse it.
    fields: |app, _| {
        let choice =
            |name: String| match app.feed.status.iter().flat_map(|it| it.maintained()).any(|it| it == name) {
                true => Choice {
                    label: t!("choice-maintained-off", name = name.as_str()),
                    value: Some(format!("off:{name}")),
                },
                false => Choice {
                    label: t!("choice-maintained-on", name = name.as_str()),
                    value: Some(format!("on:{name}")),
                },
            };
        target_field(t!("field-resources"), resources(app).map(choice).collect(), None)
    },
    plan: |_, wizard| match params(wizard) {
        ResourceMaintenanceParams { name, on: true } => {
            vec![(Tone::Warn, t!("plan-maintained-on", name = name))]
        }
        ResourceMaintenanceParams { name, on: false } => {
            vec![(Tone::Plain, t!("plan-maintained-off", name = name))]
        }
    },
    event: |_, wizard| wizard.event("maintenance"),
    request: |_, wizard| call(method::RESOURCE_MAINTENANCE, params(wizard)),
    outcome: |wizard, _| {
        let ResourceMaintenanceParams { name, on } = params(wizard);
        vec![crate::text::words::maintained(&name, on)]
    },
    ..Operation::DEFAULT
};

fn params(wizard: &Wizard) -> ResourceMaintenanceParams {
    let answer = wizard.text(Name::Target);
    let (switch, name) = answer.split_once(':').unwrap_or_default();
    ResourceMaintenanceParams { name: name.to_owned(), on: switch == "on" }
}
