//! Starts a service that an operator has stopped.

use super::*;

fn fits(service: &ServiceStatus) -> bool {
    service.stopped
}

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-service-start"),
    about: |_| t!("about-service-start"),
    closes_when_done: true,
    right: Right::Operate,
    offered: |app| services(app, fits).next().is_some(),
    target: |app, selected| Ok(selected_service(app, selected, fits)),
    fields: |app, target| service_field(app, target, fits),
    plan: |_, wizard| vec![(Tone::Plain, t!("plan-service-start", name = wizard.text(Name::Target)))],
    request: |_, wizard| call(method::SERVICE_START, NameParams { name: wizard.text(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-service-starting", name = wizard.text(Name::Target))],
    event: |_, wizard| wizard.event("service-start"),
    ..Operation::DEFAULT
};
