//! Adds a service, and says first what that does to its data.

use serde_json::Value;
use sfha_core::config::compose;
use sfha_core::config::replicas::{Driver, MIN_NODES};
use sfha_proto::message::{AdditionParams, ServiceAddParams, ServiceChecked, method};
use sfha_proto::status::ClusterStatus;
use sfha_proto::volume::VolumePlan;
use sfha_proto::{ErrorCode, Failure};

use super::{CHANGE_TIMEOUT, SURVEY_TIMEOUT, Session, operation};
use crate::text::escape::visible;
use crate::text::problem::Problem;
use crate::text::words::{Sentence, Tone, copies, server};
use crate::text::{format, t};

const BYTES_PER_SECOND: u64 = 100_000_000;

/// The number of files that an import is assumed to copy in a second.
const COPIED_PER_SECOND: u64 = 5000;
const CHECKED_PER_SECOND: u64 = 100_000;

/// Has the daemon examine the service. Changes nothing.
pub async fn plan(session: &Session, params: &ServiceAddParams) -> Result<Vec<Sentence>, Problem> {
    let mut lines = match Driver::with_unit(&params.unit) {
        _ if params.replicate.is_some() => Vec::new(),
        Some((driver, _)) => takeover(&session.status().await?, params, &driver)?,
        None if params.unit.starts_with(compose::PREFIX) || params.settings.local_data == Some(true) => {
            Vec::new()
        }
        None => return Ok(Vec::new()),
    };
    let limit = if params.replicate.is_some() { SURVEY_TIMEOUT } else { CHANGE_TIMEOUT };
    let found: ServiceChecked = match session.call(method::SERVICE_CHECK, params, limit).await {
        Err(problem) if problem.is(ErrorCode::UnknownMethod) => return Ok(lines),
        found => found?,
    };
    if let Some(plan) = &found.volume {
        lines.extend(volume(&params.name, &session.status().await?.node, plan));
        lines.extend(plan.auto_grow.then(|| (Tone::Plain, t!("plan-volume-grows"))));
        lines.extend(copies::folder_users(&plan.users));
        lines.push((Tone::Warn, t!("plan-backups")));
    }
    lines.extend(server::shared_networks(&found.shared_networks));
    lines.extend(warnings(found, params));
    Ok(lines)
}

pub async fn add(session: &Session, params: &ServiceAddParams) -> Result<(), Problem> {
    if params.replicate.is_some() {
        let addition = AdditionParams { service: params.clone(), vip: None };
        return operation::run(session, method::OPERATION_ADD, &params.name, &addition, |_| {}).await;
    }
    session.call::<Value>(method::SERVICE_ADD, params, CHANGE_TIMEOUT).await.map(drop)
}

fn takeover(
    status: &ClusterStatus,
    params: &ServiceAddParams,
    driver: &Driver,
) -> Result<Vec<Sentence>, Failure> {
    if status.nodes.len() < MIN_NODES {
        return Err(Failure::new(ErrorCode::NeedsThreeNodes).with("name", params.name.as_str()));
    }
    let nodes = status.nodes.iter().filter(|node| !node.witness).map(|node| node.name.clone());
    let others: Vec<String> = nodes
        .filter(|node| *node != status.node && params.settings.only.iter().all(|only| only.contains(node)))
        .collect();
    let unit = params.unit.as_str();
    let mut lines = vec![
        (Tone::Plain, t!("plan-database", unit = unit, node = status.node.as_str())),
        (Tone::Plain, if *driver == Driver::Redis { t!("plan-redis") } else { t!("plan-postgresql") }),
    ];
    if !others.is_empty() {
        lines.push((Tone::Plain, t!("plan-copies", unit = unit, nodes = others.join(", "))));
    }
    Ok(lines)
}

fn volume(name: &str, node: &str, plan: &VolumePlan) -> [Sentence; 3] {
    let folder = |(path, bytes): &(String, u64)| format!("\n  {} ({})", visible(path), format::size(*bytes));
    let folders: String = plan.folders.iter().map(folder).collect();
    let (size, time) = (format::size(plan.size_bytes), format::span(plan.max_lag_ms / 1000));
    [
        (Tone::Plain, t!("plan-volume", name = name, node = node) + &folders),
        (Tone::Plain, t!("plan-volume-copies", size = size, nodes = plan.nodes.join(", "), time = time)),
        (if plan.compares { Tone::Warn } else { Tone::Plain }, estimate(plan)),
    ]
}

/// Estimates the duration of the copy and of the stop on a modest disk.
/// Nothing is measured before the operator has agreed.
fn estimate(plan: &VolumePlan) -> String {
    let bytes: u64 = plan.folders.iter().map(|it| it.1).sum();
    let copy = 1 + bytes / BYTES_PER_SECOND + plan.files / COPIED_PER_SECOND;
    let stop = 3 + if plan.compares { copy } else { plan.files / CHECKED_PER_SECOND };
    t!(
        "plan-volume-time",
        rate = format::rate(BYTES_PER_SECOND as f64),
        copy = format::span(copy),
        stop = format::span(stop)
    )
}

/// Names the data that the service would lose or leave behind.
fn warnings(found: ServiceChecked, params: &ServiceAddParams) -> impl Iterator<Item = Sentence> {
    let listed = |names: &[String]| (!names.is_empty()).then(|| visible(&names.join(", ")));
    let warnings = [
        listed(&found.lenders).map(|names| t!("plan-lenders", name = params.name.as_str(), names = names)),
        found.last_holder.map(|node| t!("plan-last-holder", name = params.name.as_str(), node = node)),
        listed(&found.unlogged_tables).map(|names| t!("plan-unlogged", names = names)),
        listed(&found.local_data).map(|names| match params.settings.local_data == Some(true) {
            true => t!("plan-local-data-meant", names = names),
            false if params.replicate.is_some() => {
                t!("plan-not-replicable", name = params.name.as_str(), names = names)
            }
            false => t!("plan-local-data", names = names),
        }),
        found.writable_by_containers.map(|path| t!("plan-exposed", path = visible(&path))),
        found.writable_by_others.map(|path| t!("plan-writable", path = visible(&path))),
    ];
    warnings.into_iter().flatten().map(|text| (Tone::Warn, text))
}
