//! Grows a volume, returns it to a snapshot, or deletes a kept one.

use sfha_proto::replication::CopyState;
use sfha_proto::volume::{GrowParams, SnapshotParams};

use super::*;
use crate::jobs::volumes::snapshot_name;
use crate::model::values;

pub static GROW: Operation = Operation {
    title: |_| t!("wizard-volume-grow"),
    about: |_| t!("about-volume-grow"),
    offered: |app| services(app, has_volume).next().is_some(),
    target: |app, selected| Ok(selected_service(app, selected, has_volume)),
    fields: |app, target| {
        let mut fields = service_field(app, target, has_volume);
        let now = service(app, target, has_volume)
            .and_then(|it| it.copies.iter().find_map(|copy| copy.volume.as_ref()));
        let hint = now.map(|it| {
            t!("hint-grow", size = format::size(it.size_bytes), free = format::size(it.free_bytes))
        });
        fields.push(Field::text(Name::Size, t!("field-size"), hint.unwrap_or_default()));
        fields
    },
    edited: App::ask_again,
    plan: |_, wizard| {
        vec![(
            Tone::Plain,
            t!("plan-grow", name = wizard.text(Name::Target), size = format::size(size(wizard))),
        )]
    },
    request: |_, wizard| {
        call(method::VOLUME_GROW, GrowParams { name: wizard.text(Name::Target), size_bytes: size(wizard) })
    },
    outcome: |_, _| vec![t!("done-requested")],
    follow_up: Some(|app, wizard| {
        let name = wizard.text(Name::Target);
        let copies = service(app, Some(&name), has_volume).into_iter().flat_map(|it| &it.copies);
        match copies.filter_map(|copy| Some(copy.volume.as_ref()?.size_bytes)).min() {
            Some(least) if least >= size(wizard) => {
                vec![(Tone::Good, t!("done-volume-grown", name = name, size = format::size(least)))]
            }
            _ => vec![(Tone::Warn, t!("watch-waiting"))],
        }
    }),
    ..Operation::DEFAULT
};

pub static RESTORE: Operation = Operation {
    title: |_| t!("wizard-volume-restore"),
    about: |_| t!("about-volume-restore"),
    destroys: true,
    offered: |app| services(app, can_restore).next().is_some(),
    target: |app, selected| Ok(selected_service(app, selected, can_restore)),
    fields: |app, target| fields(app, target, can_restore, restorable),
    edited: App::ask_again,
    preview: Some(|_, wizard| Job::PlanRestore(params(wizard))),
    job: Some(|_, wizard| Job::Restore(params(wizard))),
    ..Operation::DEFAULT
};

pub static FORGET: Operation = Operation {
    title: |_| t!("wizard-volume-forget"),
    about: |_| t!("about-volume-forget"),
    destroys: true,
    offered: |app| services(app, has_kept).next().is_some(),
    target: |app, selected| Ok(selected_service(app, selected, has_kept)),
    fields: |app, target| fields(app, target, has_kept, kept),
    edited: App::ask_again,
    plan: |_, wizard| vec![(Tone::Bad, t!("ask-volume-forget", snapshot = wizard.text(Name::Snapshot)))],
    request: |_, wizard| call(method::VOLUME_FORGET, params(wizard)),
    outcome: |wizard, _| vec![t!("done-volume-forgotten", snapshot = wizard.text(Name::Snapshot))],
    ..Operation::DEFAULT
};

fn has_volume(service: &ServiceStatus) -> bool {
    !service.folders.is_empty()
}

fn can_restore(service: &ServiceStatus) -> bool {
    !restorable(service).is_empty()
}

fn has_kept(service: &ServiceStatus) -> bool {
    has_volume(service) && !kept(service).is_empty()
}

/// Those of the last primary, the newest first.
fn restorable(service: &ServiceStatus) -> Vec<Choice> {
    let Some((copy, volume)) =
        service.copies.iter().filter_map(|copy| Some((copy, copy.volume.as_ref()?))).max_by_key(
            |(copy, volume)| (copy.state == CopyState::Primary || volume.editable, volume.changed_at),
        )
    else {
        return Vec::new();
    };
    let kept = copy
        .kept
        .iter()
        .flatten()
        .map(|path| snapshot_name(path))
        .filter(|it| !volume.snapshots.contains(it));
    kept.chain(volume.snapshots.iter().cloned()).rev().map(|name| Choice::new(&name, name.clone())).collect()
}

fn kept(service: &ServiceStatus) -> Vec<Choice> {
    let kept = service
        .copies
        .iter()
        .flat_map(|copy| copy.kept.iter().flatten().map(|path| (snapshot_name(path), &copy.node)));
    kept.map(|(name, node)| Choice::new(&name, format!("{name} ({node})"))).collect()
}

fn fields(
    app: &App,
    target: Option<&str>,
    fits: fn(&ServiceStatus) -> bool,
    snapshots: fn(&ServiceStatus) -> Vec<Choice>,
) -> Vec<Field> {
    let mut fields = service_field(app, target, fits);
    let mut choices = service(app, target, fits).map(snapshots).unwrap_or_default();
    for choice in &mut choices {
        if let Some(time) = taken_at(&choice.label) {
            choice.label =
                format!("{}  {}", format::moment_to_the_second(time, app.now, &app.zone), choice.label);
        }
    }
    fields.push(Field::choice(Name::Snapshot, t!("field-snapshot"), t!("hint-list"), choices, None).listed());
    fields
}

/// The name of a snapshot has its time in UTC.
fn taken_at(name: &str) -> Option<jiff::Timestamp> {
    name.trim_start_matches("kept-").split('-').next()?.parse().ok()
}

fn size(wizard: &Wizard) -> u64 {
    values::size(&wizard.text(Name::Size)).unwrap_or_default()
}

fn params(wizard: &Wizard) -> SnapshotParams {
    SnapshotParams { name: wizard.text(Name::Target), snapshot: wizard.text(Name::Snapshot), dry_run: false }
}
