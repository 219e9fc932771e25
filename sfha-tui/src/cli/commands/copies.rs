//! Commands on replicated services. They end when the status shows their result.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::Value;
use sfha_core::config::replicas::{Driver, MIN_NODES};
use sfha_proto::compat::Feature;
use sfha_proto::message::{FailoverDone, FailoverParams, Moved, ServiceAddParams, method};
use sfha_proto::replication::{CopyParams, CopyState, CopyStatus, DriverProblem};
use sfha_proto::status::{ServiceState, ServiceStatus, WaitCause};
use sfha_proto::{ErrorCode, Failure, SCHEMA, documents};
use tokio::time::{Instant, sleep};

use super::{CHANGE_TIMEOUT, ask, call, check_version, moves, services, show, status};
use crate::cli::Global;
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Tone, copies};

const STATUS_INTERVAL: Duration = Duration::from_millis(200);

/// A command gives up when it has seen nothing but trouble for this long. The cluster keeps trying.
const TROUBLE_TIMEOUT: Duration = Duration::from_secs(30);

/// A command waits this long for a copy that has only its replay left.
const REPLAY_TIMEOUT: Duration = Duration::from_secs(600);

/// The status shows a request within this time.
const STATUS_DELAY: Duration = Duration::from_secs(1);

/// A database has this long to stop and start as a plain server.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(90);

/// Shows what the takeover of a database does, and asks.
pub async fn confirm_takeover(
    global: &Global,
    params: &ServiceAddParams,
    driver: &Driver,
) -> Result<(), Problem> {
    check_version(global, &params.unit, Feature::Replicas).await?;
    let status = status(global).await?;
    if status.nodes.len() < MIN_NODES {
        return Err(Failure::new(ErrorCode::NeedsThreeNodes).with("name", params.name.as_str()).into());
    }
    let nodes = status.nodes.iter().map(|node| node.name.clone());
    let others: Vec<String> = nodes
        .filter(|node| *node != status.node && (params.only.is_empty() || params.only.contains(node)))
        .collect();
    if !global.json {
        let (unit, node) = (params.unit.as_str(), status.node.as_str());
        paint::err(&t!("plan-database", unit = unit, node = node));
        paint::err(&if *driver == Driver::Redis { t!("plan-redis") } else { t!("plan-postgresql") });
        if !others.is_empty() {
            paint::err(&t!("plan-copies", unit = unit, nodes = others.join(", ")));
        }
    }
    services::warn(global, params).await?;
    ask::destructive(global, &t!("ask-database"))
}

pub async fn find(global: &Global, name: &str) -> Result<ServiceStatus, Problem> {
    let found = status(global).await?.services.into_iter().find(|it| it.name == name && it.in_sync.is_some());
    found.ok_or_else(|| sfha_core::refusal::invalid("name", name, "not-replicated").into())
}

/// Shows the progress until the service is active, and the copy of that node or of all is ready.
pub async fn wait(
    global: &Global,
    name: &str,
    node: Option<&str>,
    is_ready: fn(&ServiceStatus, &CopyStatus) -> bool,
) -> Result<String, Problem> {
    let (mut shown, mut hopeful) = (BTreeMap::new(), Instant::now());
    let (begun, mut failing) = (hopeful, Duration::ZERO);
    loop {
        let (service, now) = (find(global, name).await?, Timestamp::now());
        let watched = || service.copies.iter().filter(|copy| node.is_none_or(|node| node == copy.node));
        let mut missing = watched().filter(|copy| !is_ready(&service, copy)).peekable();
        let is_active =
            service.state == ServiceState::Active && service.holder.iter().all(|it| service.is_in_sync(it));
        let lines = watched().map(|copy| copies::line(&service, copy, now));
        if is_active && missing.peek().is_none() {
            return Ok(lines
                .map(|(tone, text)| format!("{} {text}\n", Paint::stdout().mark(tone)))
                .collect());
        }
        let advances = |copy: &CopyStatus| {
            copy.state == CopyState::Rebuilding
                || copy.lag_ms > Some(0)
                || copy.problem == Some(DriverProblem::Recovering)
                || (copy.replay_late && begun.elapsed() < REPLAY_TIMEOUT)
        };
        if missing.any(advances) || service.waits_until.is_some() {
            hopeful = Instant::now();
        }
        // A rebuild that fails each time looks like progress in between.
        if watched().any(|copy| copy.state == CopyState::Outdated && copy.problem.is_some()) {
            failing += STATUS_INTERVAL;
        }
        if hopeful.elapsed().max(failing) > TROUBLE_TIMEOUT {
            let lines: Vec<String> = lines.map(|(_, text)| text).chain([t!("copies-missing-next")]).collect();
            return Err(Problem::local(
                "not-in-sync",
                1,
                t!("copies-missing", name = name),
                Some(lines.join("\n  ")),
            ));
        }
        for copy in watched().filter(|copy| !global.json && copy.state == CopyState::Rebuilding) {
            let percent = copy.percent.unwrap_or(0);
            if shown.insert(copy.node.clone(), percent / 5) != Some(percent / 5) {
                let text = t!("copy-progress", node = copy.node.as_str(), percent = percent);
                paint::err(&format!("{} {text}", Paint::stderr().mark(Tone::Warn)));
            }
        }
        sleep(STATUS_INTERVAL).await;
    }
}

/// The copy runs, and keeps up.
pub fn works(service: &ServiceStatus, copy: &CopyStatus) -> bool {
    matches!(copy.state, CopyState::Primary | CopyState::Following) && copies::keeps_up(service, copy)
}

/// Has a replica restarted or rebuilt, and waits until it works again.
pub async fn carry_out(
    global: &Global,
    method: &'static str,
    params: &CopyParams,
) -> Result<String, Problem> {
    let _: Value = call(global, method, params, CHANGE_TIMEOUT).await?;
    sleep(STATUS_DELAY).await;
    let lines = wait(global, &params.name, Some(&params.node), works).await?;
    // A promotion cancels the request.
    if find(global, &params.name).await?.holder.as_ref() == Some(&params.node) {
        return Err(Failure::new(ErrorCode::AlreadySo).with("what", "is-primary").into());
    }
    Ok(lines)
}

pub async fn rebuild(global: &Global, params: CopyParams) -> Result<(), Problem> {
    let (name, node) = (params.name.as_str(), params.node.as_str());
    ask::destructive(global, &t!("ask-rebuild", name = name, node = node))?;
    let lines = carry_out(global, method::SERVICE_REBUILD, &params).await?;
    show(global, &documents::done(), |_, _| lines.clone())
}

/// `sfha failover NAME --to NODE --accept-loss`. To a copy in sync, it is a plain move.
pub async fn accept_loss(global: &Global, params: FailoverParams) -> Result<(), Problem> {
    let name = Vec::from_iter(params.names.iter().map(String::as_str)).join(" ");
    let (service, node) = (find(global, &name).await?, params.to.clone().unwrap_or_default());
    let is_behind = service
        .waits_for
        .as_ref()
        .is_some_and(|it| it.code == WaitCause::CopyAhead && it.name.as_ref() != Some(&node));
    let is_stale = |copy: &&CopyStatus| {
        is_behind
            || !(service.is_in_sync(&node) || copy.replay_late || copy.behind)
            || copy.state == CopyState::Foreign
    };
    let Some(copy) = service.copies.iter().find(|copy| copy.node == node).filter(is_stale) else {
        return moves::failover(global, params).await;
    };
    let since = if copy.state == CopyState::Foreign {
        "none".to_owned()
    } else if copy.is_async {
        "async".to_owned()
    } else {
        copies::stale_since(copy, Timestamp::now())
    };
    ask::typed(
        global,
        &t!("ask-accept-loss", name = name.as_str(), node = node.as_str(), since = since),
        &name,
    )?;
    let (begun, params) = (Instant::now(), CopyParams { name: name.clone(), node: node.clone() });
    let _: Value = call(global, method::SERVICE_ACCEPT_LOSS, &params, CHANGE_TIMEOUT).await?;
    let lines = wait(global, &name, Some(&node), |service, copy| service.is_in_sync(&copy.node)).await?;
    let elapsed_ms = u64::try_from(begun.elapsed().as_millis()).unwrap_or(u64::MAX);
    let moves = vec![Moved { name: name.clone(), from: service.holder, to: node.clone() }];
    show(global, &FailoverDone { schema: SCHEMA, moved: vec![name], to: node, elapsed_ms, moves }, |_, _| {
        lines.clone()
    })
}

/// After a removal: waits until the nodes that are here have undone sfha's settings. Returns the remaining notes.
pub async fn wait_released(global: &Global, name: &str, has_volume: bool) -> Result<String, Problem> {
    let (begun, mut was_replicated) = (Instant::now(), false);
    loop {
        let status = match status(global).await {
            Err(_) if !was_replicated => return Ok(String::new()),
            status => status?,
        };
        let Some(left) = status.releasing.get(name) else {
            return Ok(match was_replicated {
                _ if has_volume => t!("done-volume-released", name = name) + "\n",
                true => t!("done-released") + "\n",
                false => String::new(),
            });
        };
        was_replicated = true;
        let text = t!("concern-releasing", name = name, nodes = left.join(", "));
        if !status.nodes.iter().any(|node| node.daemon && left.contains(&node.name)) {
            return Ok(format!("{} {text}\n", Paint::stdout().mark(Tone::Warn)));
        }
        if begun.elapsed() > RELEASE_TIMEOUT {
            return Err(Problem::local("not-released", 1, text, Some(t!("releasing-next"))));
        }
        sleep(STATUS_INTERVAL).await;
    }
}
