//! `sfha volume`

use std::ffi::OsString;

use jiff::Timestamp;
use serde_json::Value;
use sfha_core::config::volume::is_inside;
use sfha_core::refusal::invalid;
use sfha_proto::documents::{self, versioned};
use sfha_proto::message::method;
use sfha_proto::replication::{CopyState, CopyStatus, DriverProblem};
use sfha_proto::status::ServiceStatus;
use sfha_proto::volume::{GrowParams, ListedVolume, SnapshotParams, Volumes};
use sfha_proto::{ErrorCode, Failure};

use super::{CHANGE_TIMEOUT, ask, call, change, session, show, show_done, status};
use crate::cli::table::Table;
use crate::cli::{Global, VolumeTask};
use crate::client::user;
use crate::jobs::programs;
use crate::jobs::volumes::{self, snapshot_name, wait_all};
use crate::text::escape::visible;
use crate::text::paint::Paint;
use crate::text::problem::Problem;
use crate::text::words::{self, Tone};
use crate::text::{format, t};

pub async fn run(global: &Global, task: VolumeTask) -> Result<(), Problem> {
    let params = |name, path: String| SnapshotParams { name, snapshot: snapshot_name(&path), dry_run: false };
    match task {
        VolumeTask::List => list(global).await,
        VolumeTask::Grow { name, size } => grow(global, GrowParams { name, size_bytes: size }).await,
        VolumeTask::Restore { name, snapshot } => restore(global, params(name, snapshot)).await,
        VolumeTask::Run { name, command } => run_program(global, &name, command).await,
        VolumeTask::Forget { name, snapshot } => forget(global, params(name, snapshot)).await,
    }
}

async fn grow(global: &Global, params: GrowParams) -> Result<(), Problem> {
    let _: Value = call(global, method::VOLUME_GROW, &params, CHANGE_TIMEOUT).await?;
    wait_all(&session(global), &params.name, |copy| {
        copy.volume.iter().all(|it| it.size_bytes >= params.size_bytes)
    })
    .await?;
    show(global, &documents::done(), |_, _| {
        t!("done-volume-grown", name = params.name.as_str(), size = format::size(params.size_bytes)) + "\n"
    })
}

async fn forget(global: &Global, params: SnapshotParams) -> Result<(), Problem> {
    session(global)
        .change(method::VOLUME_FORGET, &SnapshotParams { dry_run: true, ..params.clone() })
        .await?;
    ask::destructive(global, &t!("ask-volume-forget", snapshot = params.snapshot.as_str()))?;
    change(
        global,
        method::VOLUME_FORGET,
        &params,
        t!("done-volume-forgotten", snapshot = params.snapshot.as_str()),
    )
    .await
}

async fn restore(global: &Global, params: SnapshotParams) -> Result<(), Problem> {
    let session = &session(global);
    ask::destructive(global, &volumes::plan_restore(session, &params).await?)?;
    show_done(global, &volumes::restore(session, &params).await?)
}

/// Runs a program on a snapshot of this node's copy.
/// A copy that is not up to date is refused, because its backup would look like any other.
async fn run_program(global: &Global, name: &str, command: Vec<OsString>) -> Result<(), Problem> {
    let status = status(global).await?;
    let service = status.services.iter().find(|it| it.name == name && !it.folders.is_empty());
    let service = service.ok_or_else(|| invalid("name", name, "no-volume"))?;
    let is_current = |copy: &CopyStatus| {
        copy.volume.is_some()
            && (service.keeps_up(copy) || (copy.behind && copy.state == CopyState::Following))
    };
    if !status.quorum.quorate || !service.copies.iter().any(|it| it.node == status.node && is_current(it)) {
        let text = t!("volume-run-stale", name = name, node = status.node.as_str());
        return Err(Problem::local("not-in-sync", 1, text, Some(t!("volume-run-stale-next"))));
    }
    if !nix::unistd::geteuid().is_root() {
        return Err(Failure::new(ErrorCode::NotPermitted).with("user", user()).into());
    }
    for other in status.services.iter().filter(|it| it.name != name) {
        if let Some(path) =
            command.iter().filter_map(|it| it.to_str()).find(|it| is_inside(it, &other.folders))
        {
            super::note((Tone::Warn, t!("volume-run-other", path = path, name = other.name.as_str())));
        }
    }
    Err(programs::daemon(&[["volume-run", name, "--"].map(OsString::from).into(), command].concat()))
}

/// The error that `sfhad` asks `sfha` to print if it cannot run the program on a snapshot.
pub fn no_snapshot(problem: &DriverProblem) -> Problem {
    Problem::local(
        "volume-failed",
        1,
        t!("volume-run-failed", problem = words::copies::problem(problem)),
        None,
    )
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
    let wear = [words::copies::wear(service), words::conversion::advice(service)];
    text.extend(wear.into_iter().flatten().map(|line| line + "\n"));
    let has_primary = service.copies.iter().any(|it| it.state == CopyState::Primary);
    for copy in service.copies.iter().filter(|it| !has_primary || it.state == CopyState::Primary) {
        if let Some(volume) = copy.volume.as_ref().filter(|it| !it.snapshots.is_empty()) {
            let explained = |name: &String| match volume.before_crashes.contains(name) {
                true => t!("snapshot-before-crash", snapshot = name.as_str()),
                false => name.clone(),
            };
            text += &format!(
                "{}\n{}",
                t!("volume-snapshots", node = copy.node.as_str()),
                indented(&Vec::from_iter(volume.snapshots.iter().map(explained)))
            );
        }
    }
    let notes = words::copies::warnings(service).into_iter().chain(words::copies::kept(service));
    notes.fold(text, |text, (tone, line)| format!("{text}{} {line}\n", paint.mark(tone)))
}
