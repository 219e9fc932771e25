//! Takes a service out of the cluster.

use sfha_core::config::ServiceKind;
use sfha_proto::status::ConstraintStatus;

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
        let project = data.filter(|it| ServiceKind::of(&it.unit).project().is_some());
        let stops = match project.and_then(|it| it.holder.as_deref()) {
            Some(node) => (Tone::Warn, t!("plan-project-remove", name = name.as_str(), node = node)),
            None => (Tone::Bad, t!("plan-service-remove", name = name.as_str())),
        };
        let mut lines = match data {
            Some(it) if it.folders.is_empty() => {
                vec![(Tone::Bad, t!("plan-database-remove", name = name.as_str()))]
            }
            Some(it) => {
                vec![
                    stops,
                    (
                        Tone::Plain,
                        t!("plan-volume-remove", node = it.holder.as_deref().unwrap_or("no-value")),
                    ),
                ]
            }
            None => vec![stops],
        };
        let vips = app.feed.status.iter().flat_map(|status| {
            let tie =
                |vip: &String| ConstraintStatus::Colocation { resource: name.clone(), with: vip.clone() };
            status.vips.iter().filter(move |vip| status.constraints.contains(&tie(&vip.name)))
        });
        lines.extend(vips.map(|vip| (Tone::Plain, t!("plan-vip-stays", name = vip.name.as_str()))));
        lines
    },
    event: |_, wizard| wizard.event("service-remove"),
    nothing_moves: || t!("plan-nothing-else"),
    job: Some(|_, wizard| Job::RemoveService(wizard.text(Name::Target))),
    ..Operation::DEFAULT
};
