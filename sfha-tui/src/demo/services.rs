//! The made-up insides of the services: logs, containers, a past failure, and the copies of their data.

use jiff::Timestamp;
use sfha_core::ClusterState;
use sfha_core::config::ServiceKind;
use sfha_core::config::replicas::{postgresql_cluster, redis_instance};
use sfha_core::refusal::not_found;
use sfha_proto::Failure;
use sfha_proto::inspect::{
    Container, ContainerState, Inspected, LastFailure, LogParams, ServiceLog, ServiceLogLine,
};
use sfha_proto::replication::{CopyState, CopyStatus};
use sfha_proto::status::{ClusterStatus, NodeStatus, ResourceProblem, ServiceStatus};
use sfha_proto::volume::VolumeStatus;

use super::start::FAR_SITE;
use super::world::World;

const LINE_INTERVAL_MS: i64 = 700;
/// A project failed this long before the demo began, and has run since.
const FAILURE_AGE_S: i64 = 5400;

/// Sources and texts. `#` stands for a number.
type Script = &'static [(&'static str, &'static str)];

const PROJECT_LOG: Script = &[
    ("app", "198.51.100.# GET /wiki/Main_Page 200"),
    ("app", "198.51.100.# GET /images/logo.png 304"),
    ("jobs", "refreshed the links of # pages"),
    ("app", "198.51.100.# POST /wiki/Special:Upload 302"),
    ("jobs", "thumbnail made in # ms"),
    ("app", "198.51.100.# GET /wiki/On-call 200"),
    ("cache", "# keys expired"),
];
const DATABASE_LOG: Script = &[
    ("postgres", "LOG:  connection authorized: user=shop database=shop"),
    ("postgres", "LOG:  duration: # ms  statement: SELECT * FROM orders"),
    ("postgres", "LOG:  checkpoint complete: wrote # buffers"),
];
const UNIT_LOG: Script = &[("worker", "request from 198.51.100.#"), ("worker", "answered in # ms")];
const FAILURE_LOG: Script =
    &[("app", "cannot bind port 8080: address in use"), ("app", "exited with code 1")];
const CONTAINERS: [(&str, &str); 3] =
    [("app", "mediawiki:1.43"), ("cache", "redis:7-alpine"), ("jobs", "mediawiki:1.43")];

impl World {
    fn service_status(&self, name: &str) -> Result<&ServiceStatus, Failure> {
        self.seen.services.iter().find(|it| it.name == name).ok_or_else(|| not_found("service", name))
    }

    /// Only the holder has lines. A cursor is a node and the number of a line.
    pub fn service_log(&self, params: LogParams) -> Result<ServiceLog, Failure> {
        let service = self.service_status(&params.name)?;
        let after = params.after.as_deref().and_then(|cursor| cursor.split_once(' '));
        let node = params.node.as_deref().or(service.holder.as_deref()).or(after.map(|(node, _)| node));
        let node = node.unwrap_or(&self.seen.node).to_owned();
        let script = match project_folder(service) {
            Some(_) => PROJECT_LOG,
            None if postgresql_cluster(&service.unit).is_some() => DATABASE_LOG,
            None => UNIT_LOG,
        };
        let last = self.now.as_millisecond() / LINE_INTERVAL_MS;
        let read = after.and_then(|(_, number)| number.parse().ok()).unwrap_or(0);
        let numbers = (last - i64::from(params.lines.unwrap_or(200))).max(read) + 1..=last;
        let numbers = numbers.filter(|_| service.holder.as_ref() == Some(&node));
        let lines = numbers.map(|n| line(script[n as usize % script.len()], n * LINE_INTERVAL_MS)).collect();
        Ok(ServiceLog { cursor: format!("{node} {last}"), node, lines, ..ServiceLog::default() })
    }

    pub fn inspect(&self, name: &str) -> Result<Inspected, Failure> {
        let service = self.service_status(name)?;
        if project_folder(service).is_none() {
            return Ok(Inspected::default());
        }
        let failed_at = self.started.0.as_second() - FAILURE_AGE_S;
        let container = |(service, image): (&str, &str)| Container {
            service: service.to_owned(),
            project: None,
            image: image.to_owned(),
            state: ContainerState::Running,
            started_at: Some(failed_at + 4),
            exit_code: None,
            ports: Vec::new(),
            cpu_ms: None,
            memory_bytes: None,
        };
        let time_ms = failed_at * 1000;
        let lines = FAILURE_LOG.iter().map(|it| line(*it, time_ms)).collect();
        let (node, problem) = (self.seen.node.clone(), Some(ResourceProblem::StartFailed));
        Ok(Inspected {
            containers: CONTAINERS.into_iter().filter(|_| service.holder.is_some()).map(container).collect(),
            last_failure: Some(LastFailure { node, time_ms, problem, lines }),
        })
    }
}

fn line((source, text): (&str, &str), time_ms: i64) -> ServiceLogLine {
    let text = text.replace('#', &(time_ms % 241 + 2).to_string());
    ServiceLogLine { time_ms, source: source.to_owned(), text }
}

fn project_folder(service: &ServiceStatus) -> Option<String> {
    let ServiceKind::Compose(project) = ServiceKind::of(&service.unit) else { return None };
    Some(project.folder)
}

/// Gives each project a volume and each database replicas, on the first three nodes and on the holder.
/// The cores know nothing of these copies.
pub fn add_copies(status: &mut ClusterStatus, state: &ClusterState, now: Timestamp) {
    for service in &mut status.services {
        if service.folders.is_empty() && state.services.get(&service.name).is_some_and(|it| !it.local_data) {
            service.folders.extend(project_folder(service));
        }
        let is_database =
            postgresql_cluster(&service.unit).is_some() || redis_instance(&service.unit).is_some();
        if service.folders.is_empty() && !is_database {
            continue;
        }
        let nodes = status.nodes.iter().filter(|it| it.id <= 3 || Some(&it.name) == service.holder.as_ref());
        service.in_sync = Some(nodes.clone().filter(|it| it.daemon).map(|it| it.name.clone()).collect());
        service.copies = nodes.map(|node| copy(service, node, now)).collect();
    }
}

fn copy(service: &ServiceStatus, node: &NodeStatus, now: Timestamp) -> CopyStatus {
    let state = match &service.holder {
        _ if !node.daemon => CopyState::Unknown,
        _ if service.stopped => CopyState::Stopped,
        Some(holder) if *holder == node.name => CopyState::Primary,
        Some(_) => CopyState::Following,
        None => CopyState::Waiting,
    };
    let volume = (!service.folders.is_empty() && node.daemon).then(|| VolumeStatus {
        size_bytes: 6 << 30,
        free_bytes: 4200 << 20,
        changed_at: now.as_second(),
        snapshots: [3, 2, 1].map(|hours| snapshot(now.as_second() / 3600 - hours)).into(),
        ..VolumeStatus::default()
    });
    let usual_ms = match volume {
        Some(_) => 400.0,
        None if node.site.as_deref() == Some(FAR_SITE) => 60.0,
        None => 15.0,
    };
    let wave = 1.3 + (now.as_second() as f64 / 2.0 + f64::from(node.id)).sin();
    CopyStatus {
        node: node.name.clone(),
        lag_ms: (state == CopyState::Following).then_some((usual_ms * wave) as u64),
        state,
        volume,
        position: None,
        replay_lag_ms: None,
        replay_late: false,
        pending: None,
        is_async: false,
        stale_since: None,
        percent: None,
        problem: None,
        kept: None,
        warnings: Vec::new(),
        behind: false,
    }
}

/// The name of the snapshot of that hour since 1970.
fn snapshot(hour: i64) -> String {
    let time = Timestamp::from_second(hour * 3600).unwrap_or_default();
    format!("{}-{}", time.strftime("%Y%m%dT%H%M%SZ"), hour % 10_000)
}
