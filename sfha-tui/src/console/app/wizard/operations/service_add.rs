//! Has the cluster run a systemd unit.

use sfha_proto::compat::Feature;
use sfha_proto::message::ServiceAddParams;

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-service-add"),
    about: |_| t!("about-service-add"),
    fields: |app, _| {
        let mut with = vec![Choice { value: None, label: t!("choice-alone") }];
        // A daemon of the first version does not know `with`.
        let is_old =
            app.feed.status.as_ref().is_some_and(|status| !Feature::ExtendedSettings.is_in(&status.version));
        with.extend(names(resources(app)).into_iter().filter(|_| !is_old));
        let choices = vec![Choice::new("yes", t!("critical-yes")), Choice::new("no", t!("critical-no"))];
        vec![
            Field::text(Name::New, t!("field-name"), t!("hint-service-name")),
            Field::text(Name::Unit, t!("field-unit"), t!("hint-unit")),
            Field::choice(Name::With, t!("field-with"), t!("hint-with"), with, None),
            Field::choice(Name::Critical, t!("field-critical"), t!("hint-critical"), choices, Some("yes")),
        ]
    },
    plan: |_, wizard| {
        let unit = wizard.text(Name::Unit);
        let start = match wizard.value(Name::With) {
            None => t!("plan-service-add", unit = unit.as_str()),
            Some(with) => t!("plan-service-with", unit = unit.as_str(), name = with.as_str()),
        };
        vec![(Tone::Plain, start), (Tone::Warn, t!("plan-service-unit", unit = unit.as_str()))]
    },
    event: |_, wizard| {
        let with = wizard.value(Name::With).map(|with| format!(",with={with}")).unwrap_or_default();
        Some(format!("service-add:{}={}{with}", wizard.value(Name::New)?, wizard.value(Name::Unit)?))
    },
    request: |_, wizard| {
        let params = ServiceAddParams {
            name: wizard.text(Name::New),
            unit: wizard.text(Name::Unit),
            with: wizard.value(Name::With).into_iter().collect(),
            critical: Some(wizard.text(Name::Critical) == "yes"),
            ..ServiceAddParams::default()
        };
        call(method::SERVICE_ADD, params)
    },
    outcome: |wizard, _| {
        vec![t!("done-service-added", name = wizard.text(Name::New), unit = wizard.text(Name::Unit))]
    },
    // An OCF agent has no unit before it is added.
    need: |wizard| {
        sfha_core::unit::whole_name(&wizard.value(Name::Unit).filter(|it| !it.contains(':'))?).map(Need::Unit)
    },
    follow_up: Some(started),
    undo: |wizard, _| reversed(Kind::ServiceRemove, wizard, Name::New),
    ..Operation::DEFAULT
};
