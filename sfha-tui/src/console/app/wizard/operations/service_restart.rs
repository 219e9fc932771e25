//! Restarts a service on its node.

use sfha_proto::status::ServiceState;

use super::*;

fn fits(service: &ServiceStatus) -> bool {
    service.state == ServiceState::Active
}

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-service-restart"),
    about: |_| t!("about-service-restart"),
    closes_when_done: true,
    right: Right::Operate,
    offered: |app| services(app, fits).next().is_some(),
    target: |app, selected| Ok(selected_service(app, selected, fits)),
    fields: |app, target| service_field(app, target, fits),
    plan: |_, wizard| vec![(Tone::Plain, t!("plan-service-restart", name = wizard.text(Name::Target)))],
    request: |_, wizard| call(method::SERVICE_RESTART, NameParams { name: wizard.text(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-service-starting", name = wizard.text(Name::Target))],
    ..Operation::DEFAULT
};
