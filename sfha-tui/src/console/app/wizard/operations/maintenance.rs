//! Begins maintenance, or ends it.

use jiff::Timestamp;
use sfha_proto::message::MaintenanceParams;

use super::*;
use crate::model::values;

pub static OPERATION: Operation = Operation {
    title: |app| {
        if app.feed.in_maintenance() { t!("wizard-maintenance-off") } else { t!("wizard-maintenance-on") }
    },
    about: |app| {
        if app.feed.in_maintenance() { t!("about-maintenance-off") } else { t!("about-maintenance-on") }
    },
    closes_when_done: true,
    fields: |app, _| if app.feed.in_maintenance() { Vec::new() } else { form() },
    plan: |app, wizard| {
        let end = end(app, wizard)
            .map(|end| t!("plan-maintenance-end", at = format::moment(end, app.now, &app.zone)));
        let on =
            [(Tone::Warn, t!("plan-maintenance-on"))].into_iter().chain(end.map(|end| (Tone::Plain, end)));
        on.filter(|_| begins(wizard)).collect()
    },
    event: |_, wizard| Some(format!("maintenance:{}", if begins(wizard) { "on" } else { "off" })),
    request: |app, wizard| {
        let until = end(app, wizard).map(Timestamp::as_second);
        call(method::MAINTENANCE, MaintenanceParams { on: begins(wizard), until })
    },
    outcome: |wizard, _| {
        vec![if begins(wizard) { t!("done-maintenance-on") } else { t!("done-maintenance-off") }]
    },
    undo: |wizard, _| Some((Kind::Maintenance, if begins(wizard) { Vec::new() } else { form() })),
    right: Right::Operate,
    ..Operation::DEFAULT
};

fn form() -> Vec<Field> {
    vec![
        Field::text(Name::Until, t!("field-until"), t!("hint-until", duration = "2h", time = "18h00"))
            .optional(),
    ]
}

/// Decided when the wizard opens: another operator's change in the meantime must not reverse what is confirmed.
fn begins(wizard: &Wizard) -> bool {
    !wizard.fields.is_empty()
}

fn end(app: &App, wizard: &Wizard) -> Option<Timestamp> {
    let left =
        values::until_from(&wizard.value(Name::Until)?, &app.now.to_zoned_datetime(app.zone.clone())).ok()?;
    app.now.checked_add(left).ok()
}
