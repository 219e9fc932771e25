//! Restarts the copies of a replicated service, rebuilds one, or promotes one that lacks writes.

use jiff::Timestamp;
use sfha_proto::replication::{CopyParams, CopyState, CopyStatus};

use super::*;
use crate::jobs::copies::loss;
use crate::text::words;

pub static RESTART: Operation = Operation {
    title: |_| t!("wizard-restart-copies"),
    about: |_| t!("about-restart-copies"),
    offered: |app| services(app, is_database).next().is_some(),
    target: |app, selected| Ok(selected_service(app, selected, is_database)),
    fields: |app, target| service_field(app, target, is_database),
    plan: |_, wizard| vec![(Tone::Plain, t!("plan-restart-copies", name = wizard.text(Name::Target)))],
    job: Some(|_, wizard| Job::RestartCopies(wizard.text(Name::Target))),
    ..Operation::DEFAULT
};

pub static REBUILD: Operation = Operation {
    title: |_| t!("wizard-rebuild"),
    about: |_| t!("about-rebuild"),
    destroys: true,
    offered: |app| services(app, has_replica).next().is_some(),
    target: |app, selected| Ok(selected_service(app, selected, has_replica)),
    fields: |app, target| fields(app, target, has_replica, is_replica),
    edited: App::ask_again,
    plan: |app, wizard| {
        let CopyParams { name, node } = params(wizard);
        let Some(service) = service(app, Some(&name), |_| true) else { return Vec::new() };
        words::conversion::question(service, &node).lines().map(|it| (Tone::Warn, it.to_owned())).collect()
    },
    request: |_, wizard| call(method::SERVICE_REBUILD, params(wizard)),
    outcome: |_, _| vec![t!("done-requested")],
    follow_up: Some(watch::target),
    ..Operation::DEFAULT
};

pub static ACCEPT_LOSS: Operation = Operation {
    title: |_| t!("wizard-accept-loss"),
    about: |_| t!("about-accept-loss"),
    destroys: true,
    offered: |app| services(app, has_stale_copy).next().is_some(),
    target: |app, selected| Ok(selected_service(app, selected, has_stale_copy)),
    fields: |app, target| fields(app, target, has_stale_copy, is_stale),
    edited: App::ask_again,
    plan: |app, wizard| {
        let CopyParams { name, node } = params(wizard);
        let Some(service) = service(app, Some(&name), |_| true) else { return Vec::new() };
        // A better copy may have returned since the form was opened.
        let first = match loss(service, &node, app.now) {
            Some(loss) if service.holder.is_none() => loss,
            loss => format!("{} {}", t!("plan-loss-needless"), loss.unwrap_or_default()),
        };
        [(Tone::Bad, first)]
            .into_iter()
            .chain(service.copies.iter().map(|copy| words::copies::line(service, copy, app.now)))
            .collect()
    },
    request: |_, wizard| call(method::SERVICE_ACCEPT_LOSS, params(wizard)),
    outcome: |_, _| vec![t!("done-requested")],
    follow_up: Some(watch::target),
    ..Operation::DEFAULT
};

fn is_database(service: &ServiceStatus) -> bool {
    service.in_sync.is_some() && service.folders.is_empty() && service.holder.is_some()
}

fn is_replica(service: &ServiceStatus, copy: &CopyStatus) -> bool {
    service.holder.as_ref() != Some(&copy.node)
}

fn has_replica(service: &ServiceStatus) -> bool {
    service.copies.iter().any(|copy| is_replica(service, copy))
}

fn is_stale(service: &ServiceStatus, copy: &CopyStatus) -> bool {
    copy.state != CopyState::Unknown && loss(service, &copy.node, Timestamp::UNIX_EPOCH).is_some()
}

fn has_stale_copy(service: &ServiceStatus) -> bool {
    service.holder.is_none() && service.copies.iter().any(|copy| is_stale(service, copy))
}

/// Copies in trouble come first, and of these the most advanced.
fn fields(
    app: &App,
    target: Option<&str>,
    fits: fn(&ServiceStatus) -> bool,
    copy_fits: fn(&ServiceStatus, &CopyStatus) -> bool,
) -> Vec<Field> {
    let mut fields = service_field(app, target, fits);
    let Some(service) = service(app, target, fits) else { return fields };
    let mut copies = Vec::from_iter(service.copies.iter().filter(|copy| copy_fits(service, copy)));
    copies.sort_by_key(|copy| (service.works(copy), std::cmp::Reverse(copy.position)));
    let choice = |copy: &CopyStatus| Choice::new(&copy.node, words::copies::line(service, copy, app.now).1);
    fields.push(
        Field::choice(
            Name::Node,
            t!("field-node"),
            t!("hint-list"),
            copies.into_iter().map(choice).collect(),
            None,
        )
        .listed(),
    );
    fields
}

fn params(wizard: &Wizard) -> CopyParams {
    CopyParams { name: wizard.text(Name::Target), node: wizard.text(Name::Node) }
}
