//! Forgets the failures of a service and starts it again.

use sfha_proto::status::ServiceState;

use super::*;

fn fits(service: &ServiceStatus) -> bool {
    service.state == ServiceState::Failed || service.failures > 0
}

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-service-cleanup"),
    about: |_| t!("about-service-cleanup"),
    closes_when_done: true,
    right: Right::Operate,
    offered: |app| services(app, fits).next().is_some(),
    target: |app, selected| Ok(selected_service(app, selected, fits)),
    fields: |app, target| service_field(app, target, fits),
    plan: |_, wizard| vec![(Tone::Plain, t!("plan-service-cleanup", name = wizard.text(Name::Target)))],
    request: |_, wizard| call(method::SERVICE_CLEANUP, NameParams { name: wizard.text(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-service-cleaned", name = wizard.text(Name::Target))],
    ..Operation::DEFAULT
};
