//! Requests that look at services, on whichever node they run.

use std::sync::Arc;

use jiff::{SignedDuration, Timestamp};
use serde::de::DeserializeOwned;
use sfha_core::config::ServiceKind;
use sfha_core::refusal::not_found;
use sfha_proto::history::{EventKind, HistoryEvent};
use sfha_proto::inspect::{Found, Inspected, LastFailure, LogParams, ServiceLog};
use sfha_proto::message::NameParams;
use sfha_proto::settings::{CheckTestParams, CheckTested};
use sfha_proto::status::{ClusterStatus, NodeStatus, ServiceStatus};
use sfha_proto::{ErrorCode, Failure};

use crate::inspect::find::Taken;
use crate::inspect::log::{Cursor, Range};
use crate::inspect::{Task, addresses};
use crate::io::docker;
use crate::io::systemd::Systemd;
use crate::lifecycle::runtime::Runtime;
use crate::peers::inspect::{Question, silent};

const DEFAULT_LINES: usize = 200;

const FAILURE_LINES: usize = 20;

/// The journal may get the last lines of a service after the cluster has seen it fail.
const LATE_LINES: SignedDuration = SignedDuration::from_millis(100);

pub async fn find(runtime: &Runtime, systemd: &Systemd) -> Result<Found, Failure> {
    let state = runtime.core.state();
    let online = status(runtime).nodes.iter().filter(|it| it.online).map(|it| it.id).collect();
    let task = Task::Find(Taken::of(&state));
    let (candidates, on_lan, running) = tokio::join!(
        task.run(systemd),
        addresses::on_lan(&state, runtime.node.me, &online),
        tokio::time::timeout(docker::QUICK_TIMEOUT, docker::list_of_running()),
    );
    let containers =
        running.ok().and_then(Result::ok).map(|all| all.iter().filter(|it| !it.is_keeper()).count());
    let [lan_address, mesh_address] = [on_lan, addresses::in_mesh(&state)].map(|it| Some(it?.to_string()));
    Ok(Found { candidates: candidates?, containers, lan_address, mesh_address })
}

pub async fn log(runtime: &Runtime, params: LogParams) -> Result<ServiceLog, Failure> {
    let LogParams { name, node, lines, after } = params;
    let service = find_service(runtime, &name)?;
    let runs = [
        EventKind::ServiceStarted,
        EventKind::ServiceMoved,
        EventKind::ServiceStopped,
        EventKind::ServiceFailed,
    ];
    let last = || {
        last_event(runtime, &name, &runs)?
            .node
            .clone()
            .filter(|it| runtime.core.state().node_id(it).is_some())
    };
    let node = node.or(service.holder).or_else(last).or(service.target).unwrap_or_else(|| own_name(runtime));
    let last_lines = Range::Last { lines: lines.map_or(DEFAULT_LINES, |it| it as usize), until: None };
    let mut cursor = Cursor::parse(&after.unwrap_or_default(), &name);
    let range = cursor.rest_on(&node).unwrap_or(last_lines);
    let log: ServiceLog = ask(runtime, &node, Question::Log(name, range)).await?;
    cursor.advance(&log.cursor);
    Ok(ServiceLog { cursor: cursor.to_string(), ..log })
}

/// What a node does not answer is left out.
pub async fn service(runtime: &Runtime, NameParams { name }: NameParams) -> Result<Inspected, Failure> {
    let service = find_service(runtime, &name)?;
    let holder = service.holder.filter(|_| ServiceKind::of(&service.unit).has_containers());
    let containers = async { ask(runtime, &holder?, Question::Containers(name.clone())).await.ok() };
    let (containers, last_failure) = tokio::join!(containers, last_failure(runtime, &name));
    Ok(Inspected { containers: containers.unwrap_or_default(), last_failure })
}

async fn last_failure(runtime: &Runtime, name: &str) -> Option<LastFailure> {
    let event = last_event(runtime, name, &[EventKind::ServiceFailed])?;
    let (node, time) = (event.node.clone()?, event.time.parse::<Timestamp>().ok()?);
    let range = Range::Last { lines: FAILURE_LINES, until: time.checked_add(LATE_LINES).ok() };
    let log: ServiceLog =
        ask(runtime, &node, Question::Log(name.to_owned(), range)).await.unwrap_or_default();
    // Without a problem, the event has the number of failures.
    let problem = event.detail.as_deref().filter(|it| it.parse::<u32>().is_err()).map(Into::into);
    Some(LastFailure { node, time_ms: time.as_millisecond(), problem, lines: log.lines })
}

pub async fn test_check(runtime: &Runtime, params: CheckTestParams) -> Result<CheckTested, Failure> {
    sfha_config::settings::probe(&params.target)?;
    let status = status(runtime);
    let services = status.services.iter().map(|it| (&it.name, &it.holder));
    let mut holders = services.chain(status.vips.iter().map(|it| (&it.name, &it.holder)));
    let holder =
        holders.find(|(name, _)| Some(*name) == params.resource.as_ref()).and_then(|it| it.1.clone());
    let node = holder.unwrap_or_else(|| own_name(runtime));
    let question =
        Question::Check { target: params.target.into(), name: params.check, timeout_ms: params.timeout_ms };
    Ok(CheckTested { error: ask(runtime, &node, question).await?, node })
}

pub(super) async fn ask<T: DeserializeOwned>(
    runtime: &Runtime,
    node: &str,
    question: Question,
) -> Result<T, Failure> {
    let (state, status) = (runtime.core.state(), status(runtime));
    let node = status.nodes.iter().find(|it| it.name == node).ok_or_else(|| not_found("node", node))?;
    if node.id == runtime.node.me {
        let answer = question.answer(&runtime.node, &state).await?;
        return serde_json::from_str(answer.get()).map_err(|error| crate::error::internal("decode", &error));
    }
    check_answers(node)?;
    question.send(&state, &runtime.key().ok_or(ErrorCode::NotConfigured)?, node.id).await
}

fn check_answers(node: &NodeStatus) -> Result<(), Failure> {
    if node.daemon { Ok(()) } else { Err(silent(&node.name)) }
}

/// Events of an earlier service with that name do not count.
fn last_event(runtime: &Runtime, name: &str, kinds: &[EventKind]) -> Option<Arc<HistoryEvent>> {
    let counts = |it: &HistoryEvent| {
        it.kind == EventKind::ServiceRemoved || kinds.contains(&it.kind) && it.node.is_some()
    };
    newest(runtime, name, counts).filter(|it| kinds.contains(&it.kind))
}

/// The member on which a service with this name last ran, as far as the history goes. It may have been removed since.
pub(super) fn last_holder(runtime: &Runtime, name: &str) -> Option<String> {
    let is_start = |it: &HistoryEvent| matches!(it.kind, EventKind::ServiceStarted | EventKind::ServiceMoved);
    newest(runtime, name, is_start)?.node.clone().filter(|it| runtime.core.state().node_id(it).is_some())
}

fn newest(
    runtime: &Runtime,
    name: &str,
    counts: impl Fn(&HistoryEvent) -> bool,
) -> Option<Arc<HistoryEvent>> {
    let events =
        runtime.history.after(0).into_iter().filter(|it| it.resource.as_deref() == Some(name) && counts(it));
    // Events that were fetched from other nodes are out of order.
    events.max_by_key(|it| it.time.parse::<Timestamp>().ok())
}

fn find_service(runtime: &Runtime, name: &str) -> Result<ServiceStatus, Failure> {
    status(runtime)
        .services
        .iter()
        .find(|it| it.name == name)
        .cloned()
        .ok_or_else(|| not_found("service", name))
}

fn status(runtime: &Runtime) -> Arc<ClusterStatus> {
    runtime.core.watch_status().borrow().clone()
}

fn own_name(runtime: &Runtime) -> String {
    runtime.core.state().node_name(runtime.node.me)
}
