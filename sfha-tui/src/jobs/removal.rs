//! Removes a service, and waits until the nodes have handed its data back.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::path::Path;
use std::time::Duration;

use serde_json::Value;
use sfha_core::config::ServiceKind;
use sfha_core::config::volume::FOLDER_UNIT;
use sfha_proto::config::{EntryKind, Reloaded};
use sfha_proto::message::{NameParams, method};
use sfha_proto::operation::{OperationStatus, OperationStep};
use sfha_proto::status::{ClusterStatus, ServiceStatus};
use sfha_proto::volume::Releases;
use tokio::time::Instant;

use super::watch::{Look, Verdict, settled};
use super::{CHANGE_TIMEOUT, MOVE_TIMEOUT, READ_TIMEOUT, Session, operation};
use crate::text::escape::visible;
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{self, Sentence, Tone};

/// A database has this long to stop and start as a plain server.
const DATABASE_TIMEOUT: Duration = Duration::from_secs(90);

/// Time between two requests for the progress of the volumes.
const WATCH_INTERVAL: Duration = Duration::from_secs(3);

pub async fn run(session: &Session, name: &str) -> Result<Vec<Sentence>, Problem> {
    let params = NameParams { name: name.to_owned() };
    let find = |status: &ClusterStatus| status.services.iter().find(|it| it.name == name).cloned();
    let (mut service, mut resumes) = (session.status().await.ok().and_then(|it| find(&it)), false);
    let has_volume = service.as_ref().is_some_and(|it| !it.folders.is_empty());
    let is_project = service.as_ref().is_some_and(|it| ServiceKind::of(&it.unit).project().is_some());
    if has_volume || is_project {
        let watch = |status: &ClusterStatus| {
            // Keep the latest status of the service, which may move during a long precopy.
            service = find(status).or(service.take());
            resumes = recorded(status, name).is_some_and(|it| it.step == OperationStep::Resume);
        };
        operation::run(session, method::OPERATION_REMOVE, name, &params, watch).await?;
    } else {
        session.call::<Value>(method::SERVICE_REMOVE, &params, CHANGE_TIMEOUT).await?;
    }
    let mut lines = vec![(Tone::Plain, t!("done-service-removed", name = name))];
    match service {
        Some(service) if resumes => {
            let (released, resumed) = tokio::try_join!(
                wait_released(session, &params, has_volume),
                wait_resumed(session, &service)
            )?;
            lines.extend(released.into_iter().chain(resumed).chain(anonymous_volumes(&service)));
        }
        Some(service) if service.in_sync.is_some() => lines.extend(finish(session, &service).await?),
        _ => {}
    }
    Ok(lines)
}

fn recorded<'a>(status: &'a ClusterStatus, name: &str) -> Option<&'a OperationStatus> {
    status.operations.iter().find(|it| it.name == name && it.id.is_some())
}

/// Waits until the project of a removed service runs again. If it does not start, the service is removed all the same,
/// so the result is only a warning.
async fn wait_resumed(session: &Session, service: &ServiceStatus) -> Result<Vec<Sentence>, Problem> {
    let judge = |Look { answer: status, .. }: Look<'_>| match recorded(status, &service.name) {
        Some(it) if it.step == OperationStep::Done => {
            let node = service.holder.as_deref().unwrap_or_default();
            Verdict::Done(vec![(Tone::Plain, t!("done-resumed", node = node))])
        }
        Some(it) if !it.has_ended() && status.quorum.quorate => Verdict::QUIET,
        ended => {
            let why = ended.and_then(|it| it.error.clone()).map(|it| Problem::from(it).message);
            Verdict::Done(why.into_iter().chain([how_to_start(service)]).map(|it| (Tone::Warn, it)).collect())
        }
    };
    Ok(session.watch(judge).await?)
}

/// Sends a request that applies a config file, and waits until the data of each service that it removes is handed back.
pub async fn by_file<T>(
    session: &Session,
    request: impl Future<Output = Result<T, Problem>>,
    done_of: impl Fn(&T) -> &Reloaded,
) -> Result<(T, Vec<Sentence>), Problem> {
    let (reply, replicated) = watch(session, request).await;
    let (reply, mut lines) = (reply?, Vec::new());
    let Reloaded { dry_run, changes, .. } = done_of(&reply);
    let removed = changes.iter().filter(|it| !dry_run && it.kind == EntryKind::Service && it.to.is_none());
    for service in removed.filter_map(|it| replicated.get(&it.name)) {
        lines.extend(finish(session, service).await?);
    }
    Ok((reply, lines))
}

/// Watches the replicated services during a request that may remove some. Returns the last status seen of each service,
/// because a service may move during a long precopy.
async fn watch<T>(
    session: &Session,
    request: impl Future<Output = T>,
) -> (T, BTreeMap<String, ServiceStatus>) {
    let mut seen = BTreeMap::new();
    let mut note = |status: &ClusterStatus| {
        let replicated = status.services.iter().filter(|it| it.in_sync.is_some());
        seen.extend(replicated.map(|it| (it.name.clone(), it.clone())));
        Verdict::<Infallible>::QUIET
    };
    if let Ok(before) = session.status().await {
        note(&before);
    }
    let mut request = std::pin::pin!(request);
    let outcome = tokio::select! {
        biased;
        outcome = &mut request => outcome,
        _lost = session.watch(|look| note(look.answer)) => request.await,
    };
    (outcome, seen)
}

/// Waits until the data of a replicated service that has just been removed is handed back, and says where the data is.
async fn finish(session: &Session, service: &ServiceStatus) -> Result<Vec<Sentence>, Problem> {
    let (params, has_volume) = (NameParams { name: service.name.clone() }, !service.folders.is_empty());
    let released = wait_released(session, &params, has_volume).await?;
    let has_application = has_volume && !service.unit.starts_with(FOLDER_UNIT);
    let start = has_application.then(|| (Tone::Plain, how_to_start(service)));
    Ok(released.into_iter().chain(start).chain(anonymous_volumes(service)).collect())
}

/// Names the Docker volumes that sfha has put in the place of anonymous ones. Compose alone does not find them.
fn anonymous_volumes(service: &ServiceStatus) -> impl Iterator<Item = Sentence> {
    service.folders.iter().filter_map(|folder| {
        let name = folder.strip_suffix("/_data")?.rsplit('/').next().filter(|it| it.contains("_sfha_"))?;
        Some((Tone::Warn, t!("released-anonymous", name = visible(name), folder = visible(folder))))
    })
}

/// Waits until the reachable nodes have handed the data back. There is no time limit while one of them copies files.
async fn wait_released(
    session: &Session,
    params: &NameParams,
    has_volume: bool,
) -> Result<Option<Sentence>, Problem> {
    let (mut asked, mut was_away) = (Instant::now(), false);
    let ask = async || {
        let status = settled(session.status().await, &mut was_away)?;
        if !has_volume || asked.elapsed() < WATCH_INTERVAL {
            return Ok((status, Releases::default()));
        }
        // Without an answer, the status alone counts.
        let releases = session.call(method::VOLUME_RELEASES, params, READ_TIMEOUT).await.unwrap_or_default();
        asked = Instant::now();
        Ok((status, releases))
    };
    let mut releasing = Releasing { name: &params.name, has_volume, ..Releasing::default() };
    session.watch_by(ask, |look| releasing.judge(&look)).await?
}

/// What has been seen of the nodes that hand the data of a service back.
#[derive(Default)]
struct Releasing<'a> {
    name: &'a str,
    has_volume: bool,
    has_begun: bool,
    /// When a node last copied files, from the beginning of the wait.
    last_progress: Duration,
    /// The percentage that was shown last, in steps of five.
    shown: Option<u8>,
}

impl Releasing<'_> {
    fn judge(
        &mut self,
        look: &Look<'_, (ClusterStatus, Releases)>,
    ) -> Verdict<Result<Option<Sentence>, Problem>> {
        let (name, has_volume, (status, releases)) = (self.name, self.has_volume, look.answer);
        let Some(left) = status.releasing.get(name) else {
            let done = if has_volume { t!("done-volume-released", name = name) } else { t!("done-released") };
            return Verdict::Done(Ok((has_volume || self.has_begun).then_some((Tone::Plain, done))));
        };
        self.has_begun = true;
        let text = t!("concern-releasing", name = name, nodes = left.join(", "));
        if !status.nodes.iter().any(|node| node.daemon && left.contains(&node.name)) {
            return Verdict::Done(Ok(Some((Tone::Warn, text))));
        }
        let failed = |next| Verdict::Done(Err(Problem::local("not-released", 1, text.clone(), Some(next))));
        for (node, release) in &releases.nodes {
            if let Some(problem) = &release.problem {
                let problem = words::copies::problem(problem);
                return failed(t!("releasing-failed", node = node.as_str(), problem = problem));
            }
            if release.is_copying {
                self.last_progress = look.waited;
            }
        }
        if look.waited - self.last_progress > if has_volume { MOVE_TIMEOUT } else { DATABASE_TIMEOUT } {
            return failed(t!("releasing-next"));
        }
        let removal = status.operations.iter().find(|it| it.name == name && it.percent.is_some());
        let is_new = |it: &&OperationStatus| {
            look.waited > WATCH_INTERVAL
                && std::mem::replace(&mut self.shown, it.percent.map(|it| it / 5)) != self.shown
        };
        Verdict::Wait(
            removal
                .filter(is_new)
                .map(|it| (Tone::Warn, words::operations::progress(it)))
                .into_iter()
                .collect(),
        )
    }
}

fn how_to_start(service: &ServiceStatus) -> String {
    let editable = service.copies.iter().find(|it| it.volume.as_ref().is_some_and(|it| it.editable));
    let node = service.holder.as_ref().or(editable.map(|it| &it.node)).map_or("no-value", String::as_str);
    if ServiceKind::of(&service.unit) == ServiceKind::Docker {
        return t!("released-docker", node = node);
    }
    // Debian 12 has no Compose plugin, only the separate program `docker-compose`.
    let has_plugin = ["/usr/libexec", "/usr/lib", "/usr/local/lib"]
        .iter()
        .any(|it| Path::new(it).join("docker/cli-plugins/docker-compose").exists());
    let compose = if !has_plugin && Path::new("/usr/bin/docker-compose").exists() {
        "docker-compose"
    } else {
        "docker compose"
    };
    let command = match ServiceKind::of(&service.unit).project() {
        Some(project) => {
            format!("cd '{}' && {compose} up --detach", project.folder.replace('\'', r"'\''"))
        }
        None => format!("systemctl enable --now {}", service.unit),
    };
    t!("released-start", node = node, command = visible(&command))
}
