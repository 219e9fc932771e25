//! Takes a service out of the cluster.

use super::*;

pub static OPERATION: Operation = Operation {
    title: |_| t!("wizard-service-remove"),
    about: |_| t!("about-service-remove"),
    destroys: true,
    offered: |app| app.feed.cluster().is_some_and(|status| !status.services.is_empty()),
    target: |_, selected| match selected {
        Some(Item::Service(name)) => Ok(Some(name.clone())),
        _ => Ok(None),
    },
    fields: |app, target| {
        let services = app.feed.status.iter().flat_map(|status| &status.services);
        target_field(t!("field-service"), names(services.map(|service| service.name.clone())), target)
    },
    plan: |_, wizard| vec![(Tone::Bad, t!("plan-service-remove", name = wizard.text(Name::Target)))],
    event: |_, wizard| wizard.event("service-remove"),
    nothing_moves: || t!("plan-nothing-else"),
    request: |_, wizard| call(method::SERVICE_REMOVE, NameParams { name: wizard.text(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-service-removed", name = wizard.text(Name::Target))],
    ..Operation::DEFAULT
};
