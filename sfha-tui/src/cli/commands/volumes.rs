//! `sfha volume`, and `sfha service add --replicate`

use std::time::Duration;

use jiff::Timestamp;
use serde_json::Value;
use sfha_proto::ErrorCode;
use sfha_proto::compat::Feature;
use sfha_proto::documents::{self, versioned};
use sfha_proto::message::{NameParams, ServiceAddParams, ServiceChecked, method};
use sfha_proto::replication::{CopyState, CopyStatus};
use sfha_proto::status::ServiceStatus;
use sfha_proto::volume::{GrowParams, ListedVolume, SnapshotParams, Volumes};
use tokio::time::{Instant, sleep};

use super::{
    CHANGE_TIMEOUT, READ_TIMEOUT, ask, call, change, check_version, copies, services, show, start, status,
};
use crate::cli::table::Table;
use crate::cli::{Global, VolumeTask};
use crate::text::escape::visible;
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::words::{self, Tone};
use crate::text::{format, t};

/// The daemon looks at each file of the folders.
const SURVEY_TIMEOUT: Duration = Duration::from_secs(1800);

const STATUS_INTERVAL: Duration = Duration::from_millis(200);

pub async fn run(global: &Global, task: VolumeTask) -> Result<(), Problem> {
    // As `sfha status` shows it, a kept snapshot has its path.
    let params = |name, path: String| {
        let snapshot = path.trim_end_matches('/').rsplit('/').next().unwrap_or_default().to_owned();
        SnapshotParams { name, snapshot, dry_run: true }
    };
    match task {
        VolumeTask::List => list(global).await,
        VolumeTask::Grow { name, size } => grow(global, GrowParams { name, size_bytes: size }).await,
        VolumeTask::Restore { name, snapshot } => restore(global, params(name, snapshot)).await,
        VolumeTask::Forget { name, snapshot } => forget(global, params(name, snapshot)).await,
    }
}

pub async fn add(global: &Global, params: &ServiceAddParams) -> Result<(), Problem> {
    check_version(global, "--replicate", Feature::Volumes).await?;
    let (name, node) = (params.name.as_str(), status(global).await?.node);
    let found: ServiceChecked = call(global, method::SERVICE_CHECK, params, SURVEY_TIMEOUT).await?;
    if let Some(plan) = found.volume.as_ref().filter(|_| !global.json) {
        paint::err(&t!("plan-volume", name = name, node = node.as_str()));
        plan.folders
            .iter()
            .for_each(|(path, bytes)| paint::err(&format!("  {} ({})", visible(path), format::size(*bytes))));
        let (size, time) = (format::size(plan.size_bytes), format::span(plan.max_lag_ms / 1000));
        paint::err(&t!("plan-volume-copies", size = size, nodes = plan.nodes.join(", "), time = time));
    }
    services::print_warnings(found, params);
    ask::confirm(global, &t!("ask-volume"))?;
    let _: Value = call(global, method::SERVICE_ADD, params, SURVEY_TIMEOUT).await?;
    wait_imported(global, name, &node).await?;
    let (_, first) = start::wait(global, name).await?;
    let more = copies::wait(global, name, None, |service, copy| {
        copy.state == CopyState::Unknown || words::copies::keeps_up(service, copy)
    })
    .await?;
    let done = t!("done-service-added", name = name, unit = params.unit.as_str());
    show(global, &documents::done(), |_, _| format!("{done}\n{first}{more}{}\n", t!("volume-cd")))
}

async fn wait_imported(global: &Global, name: &str, node: &str) -> Result<(), Problem> {
    let (mut shown, mut hopeful) = (0, Instant::now());
    while hopeful.elapsed() < CHANGE_TIMEOUT {
        match copies::find(global, name).await?.copies.iter().find(|it| it.node == node) {
            Some(CopyStatus { percent: Some(percent), .. }) => {
                hopeful = Instant::now();
                if std::mem::replace(&mut shown, percent / 5) != percent / 5 && !global.json {
                    paint::err(&format!(
                        "{} {}",
                        Paint::stderr().mark(Tone::Warn),
                        t!("copy-progress", node = node, percent = (*percent))
                    ));
                }
            }
            Some(CopyStatus { state: CopyState::Starting | CopyState::Unknown, .. }) => {}
            _ => break,
        }
        sleep(STATUS_INTERVAL).await;
    }
    Ok(())
}

/// After a stop. Returns the line that names the node, if the service has a volume and its last primary is here.
pub async fn wait_editable(global: &Global, name: &str) -> Option<String> {
    let begun = Instant::now();
    while begun.elapsed() < READ_TIMEOUT {
        let service = copies::find(global, name).await.ok().filter(|it| !it.folders.is_empty())?;
        if let Some(line) = words::copies::editable(&service) {
            return Some(line + "\n");
        }
        sleep(STATUS_INTERVAL).await;
    }
    None
}

/// Waits until it is so of all copies that are here.
async fn wait_all(global: &Global, name: &str, is_so: impl Fn(&CopyStatus) -> bool) -> Result<(), Problem> {
    let begun = Instant::now();
    loop {
        let service = copies::find(global, name).await?;
        if service.copies.iter().filter(|it| it.volume.is_some()).all(&is_so) {
            return Ok(());
        } else if begun.elapsed() > CHANGE_TIMEOUT {
            return Err(Problem::local(
                "not-in-sync",
                1,
                t!("copies-missing", name = name),
                Some(t!("copies-missing-next")),
            ));
        }
        sleep(STATUS_INTERVAL).await;
    }
}

async fn grow(global: &Global, params: GrowParams) -> Result<(), Problem> {
    let _: Value = call(global, method::VOLUME_GROW, &params, CHANGE_TIMEOUT).await?;
    wait_all(global, &params.name, |copy| copy.volume.iter().all(|it| it.size_bytes >= params.size_bytes))
        .await?;
    show(global, &documents::done(), |_, _| {
        t!("done-volume-grown", name = params.name.as_str(), size = format::size(params.size_bytes)) + "\n"
    })
}

async fn forget(global: &Global, mut params: SnapshotParams) -> Result<(), Problem> {
    let _: Value = call(global, method::VOLUME_FORGET, &params, CHANGE_TIMEOUT).await?;
    ask::destructive(global, &t!("ask-volume-forget", snapshot = params.snapshot.as_str()))?;
    params.dry_run = false;
    change(
        global,
        method::VOLUME_FORGET,
        &params,
        t!("done-volume-forgotten", snapshot = params.snapshot.as_str()),
    )
    .await
}

/// A service that an operator has stopped stays so.
async fn restore(global: &Global, mut params: SnapshotParams) -> Result<(), Problem> {
    let _: Value = call(global, method::VOLUME_RESTORE, &params, CHANGE_TIMEOUT).await?;
    let (service, snapshot) = (NameParams { name: params.name.clone() }, params.snapshot.clone());
    let name = service.name.as_str();
    ask::destructive(global, &t!("ask-volume-restore", name = name, snapshot = snapshot.as_str()))?;
    let was_stopped = copies::find(global, name).await?.stopped;
    let order = async |method| match call::<_, Value>(global, method, &service, CHANGE_TIMEOUT).await {
        Err(problem) if !problem.is(ErrorCode::AlreadySo) => Err(problem),
        _ => Ok(()),
    };
    order(method::SERVICE_STOP).await?;
    params.dry_run = false;
    let restored = async {
        start::wait_stopped(global, name).await?;
        wait_all(global, name, |copy| copy.state == CopyState::Stopped).await?;
        // Only the last primary will have the restored files, so its failures must not rule it out.
        order(method::SERVICE_CLEANUP).await?;
        wait_editable(global, name).await;
        call::<_, Value>(global, method::VOLUME_RESTORE, &params, SURVEY_TIMEOUT).await
    };
    let restored = restored.await;
    if !was_stopped {
        order(method::SERVICE_START).await?;
    }
    restored?;
    let line = if was_stopped { String::new() } else { start::wait(global, name).await?.1 };
    show(global, &documents::done(), |_, _| {
        format!("{}\n{line}", t!("done-volume-restored", name = name, snapshot = snapshot.as_str()))
    })
}

async fn list(global: &Global) -> Result<(), Problem> {
    let mut services = status(global).await?.services;
    services.retain(|it| !it.folders.is_empty());
    let volumes = services.iter().map(|it| ListedVolume {
        name: &it.name,
        holder: it.holder.as_deref(),
        folders: &it.folders,
        in_sync: it.in_sync.as_deref().unwrap_or_default(),
        copies: &it.copies,
    });
    show(global, &versioned(Volumes { volumes: volumes.collect() }), |_, paint| match services.is_empty() {
        true => t!("no-volumes") + "\n",
        false => Vec::from_iter(services.iter().map(|it| describe(it, paint, Timestamp::now()))).join("\n"),
    })
}

fn describe(service: &ServiceStatus, paint: Paint, now: Timestamp) -> String {
    let titles = [
        t!("col-node"),
        t!("col-size"),
        t!("col-free"),
        t!("col-changed"),
        t!("col-verified"),
        t!("col-state"),
    ];
    let (mut table, moment) = (Table::titled(&titles).right(&[1, 2]), |at| words::copies::moment(at, now));
    for copy in &service.copies {
        let figures = copy.volume.as_ref().map(|it| {
            [
                format::size(it.size_bytes),
                format::size(it.free_bytes),
                moment(it.changed_at),
                it.verified_at.map(moment).unwrap_or_default(),
            ]
        });
        let cells =
            std::iter::once(copy.node.clone()).chain(figures.unwrap_or_default()).map(|it| (Tone::Plain, it));
        table.row(cells.chain([words::copies::state(service, copy, now)]).collect());
    }
    let indented =
        |lines: &[String]| lines.iter().map(|it| format!("  {}\n", visible(it))).collect::<String>();
    let mut text = format!("{}\n{}{}", service.name, indented(&service.folders), table.render(paint));
    let has_primary = service.copies.iter().any(|it| it.state == CopyState::Primary);
    for copy in service.copies.iter().filter(|it| !has_primary || it.state == CopyState::Primary) {
        if let Some(volume) = copy.volume.as_ref().filter(|it| !it.snapshots.is_empty()) {
            text += &format!(
                "{}\n{}",
                t!("volume-snapshots", node = copy.node.as_str()),
                indented(&volume.snapshots)
            );
        }
    }
    let notes = words::copies::warnings(service).into_iter().chain(words::copies::kept(service));
    notes.fold(text, |text, (tone, line)| format!("{text}{} {line}\n", paint.mark(tone)))
}
