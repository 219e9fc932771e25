//! Stops a service until an operator starts it again.

use super::*;

fn fits(service: &ServiceStatus) -> bool {
    !service.stopped
}

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-service-stop"),
    about: |_| t!("about-service-stop"),
    closes_when_done: true,
    right: Right::Operate,
    offered: |app| services(app, fits).next().is_some(),
    target: |app, selected| Ok(selected_service(app, selected, fits)),
    fields: |app, target| service_field(app, target, fits),
    plan: |_, wizard| vec![(Tone::Plain, t!("plan-service-stop", name = wizard.text(Name::Target)))],
    request: |_, wizard| call(method::SERVICE_STOP, NameParams { name: wizard.text(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-service-stopping", name = wizard.text(Name::Target))],
    event: |_, wizard| wizard.event("service-stop"),
    nothing_moves: || t!("plan-nothing-else"),
    ..Operation::DEFAULT
};
