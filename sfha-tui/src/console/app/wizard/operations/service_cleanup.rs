//! Forgets the failures of a service and starts it again.

use sfha_proto::status::{ServiceState, ServiceStatus};

use super::*;

fn failed(app: &App) -> impl Iterator<Item = &ServiceStatus> {
    let services = app.feed.cluster().into_iter().flat_map(|status| &status.services);
    services.filter(|service| service.state == ServiceState::Failed || service.failures > 0)
}

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-service-cleanup"),
    about: |_| t!("about-service-cleanup"),
    closes_when_done: true,
    right: Right::Operate,
    offered: |app| failed(app).next().is_some(),
    target: |app, selected| match selected {
        Some(Item::Service(name)) => {
            Ok(failed(app).find(|service| service.name == *name).map(|_| name.clone()))
        }
        _ => Ok(None),
    },
    fields: |app, target| {
        target_field(t!("field-service"), names(failed(app).map(|service| service.name.clone())), target)
    },
    plan: |_, wizard| vec![(Tone::Plain, t!("plan-service-cleanup", name = wizard.text(Name::Target)))],
    request: |_, wizard| call(method::SERVICE_CLEANUP, NameParams { name: wizard.text(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-service-cleaned", name = wizard.text(Name::Target))],
    ..Operation::DEFAULT
};
