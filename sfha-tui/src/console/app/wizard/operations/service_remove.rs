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
    plan: |app, wizard| {
        let name = wizard.text(Name::Target);
        let data = service(app, Some(&name), |it| it.in_sync.is_some());
        match data.map(|it| it.folders.is_empty()) {
            Some(true) => vec![(Tone::Bad, t!("plan-database-remove", name = name))],
            Some(false) => vec![
                (Tone::Bad, t!("plan-service-remove", name = name)),
                (Tone::Plain, t!("plan-volume-remove")),
            ],
            None => vec![(Tone::Bad, t!("plan-service-remove", name = name))],
        }
    },
    event: |_, wizard| wizard.event("service-remove"),
    nothing_moves: || t!("plan-nothing-else"),
    request: |_, wizard| call(method::SERVICE_REMOVE, NameParams { name: wizard.text(Name::Target) }),
    outcome: |wizard, _| vec![t!("done-service-removed", name = wizard.text(Name::Target))],
    ..Operation::DEFAULT
};
