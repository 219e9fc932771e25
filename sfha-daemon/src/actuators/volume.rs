//! Talks to `sfha-volume@NAME.service` ([`sfha_drivers::volume`]), and starts it when it is needed.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::de::DeserializeOwned;
use sfha_core::config::resources::Service;
use sfha_core::driver::{Answer, Context, Step};
use sfha_drivers::volume::{Order, Request, Settings, Source, socket};
use sfha_proto::replication::DriverProblem;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::UnixStream;
use tokio::time::{sleep, timeout};

use crate::actuators::compose::Project;
use crate::error::describe;
use crate::io::systemd::Systemd;

const QUERY_TIMEOUT: Duration = Duration::from_secs(10);

/// A stop waits this long to learn whether the disk has stalled.
const CHECK_TIMEOUT: Duration = Duration::from_millis(500);

/// The time limit of a promotion, which waits until the disk has stored what the copy was receiving.
const LEAD_TIMEOUT: Duration = Duration::from_secs(600);

const START_TIMEOUT: Duration = Duration::from_secs(20);
const CONNECT_INTERVAL: Duration = Duration::from_millis(50);

/// The unit that keeps the volume of a service.
pub(crate) fn unit_of(name: &str) -> String {
    format!("sfha-volume@{name}.service")
}

/// Connects to the unit of a volume.
///
/// # Errors
/// It does not start.
pub async fn connect(systemd: &Systemd, name: &str) -> Result<UnixStream, DriverProblem> {
    let connected = async {
        loop {
            if let Ok(stream) = UnixStream::connect(socket(name)).await {
                return Ok(stream);
            }
            // Each time: systemd may not have noticed yet that the last process has ended.
            systemd.start(&unit_of(name)).await.map_err(|error| describe(&error))?;
            sleep(CONNECT_INTERVAL).await;
        }
    };
    timeout(START_TIMEOUT, connected).await.unwrap_or(Err(DriverProblem::NotRunning))
}

/// Sends a request to a volume, and returns its last reply. `progress` gets percentages.
///
/// # Errors
/// The connection has ended.
pub async fn ask<T: DeserializeOwned>(
    mut stream: UnixStream,
    request: &Request,
    progress: impl Fn(u8),
) -> Result<T, DriverProblem> {
    let exchange = async {
        stream.write_all((serde_json::to_string(request)? + "\n").as_bytes()).await?;
        let mut lines = BufReader::new(stream.take(sfha_proto::MAX_LINE as u64)).lines();
        loop {
            let line = lines.next_line().await?.unwrap_or_default();
            match serde_json::from_str(&line) {
                Ok(Answer::Progress(percent)) => progress(percent),
                _ => return Ok(serde_json::from_str(&line)?),
            }
        }
    };
    exchange.await.map_err(|_: std::io::Error| DriverProblem::Killed)
}

pub(crate) fn settings_of(service: &Service) -> Option<Settings> {
    let (volume, unit) = (service.volume()?.clone(), service.unit.clone());
    Some(Settings { volume, is_project: Project::of(&unit).is_some(), unit })
}

/// For each folder that replaces an anonymous Docker volume of the service, where the data still is. `None` if the
/// project cannot be examined.
pub(crate) async fn origins(service: &Service) -> Option<BTreeMap<String, String>> {
    let Some(project) = Project::of(&service.unit) else { return Some(BTreeMap::new()) };
    Some(project.data().await.ok()?.origins)
}

/// This node's copy of the files of a service.
pub(super) struct Volume<'a> {
    systemd: &'a Systemd,
    name: &'a str,
    service: &'a Service,
    settings: Settings,
}

impl<'a> Volume<'a> {
    pub fn of(systemd: &'a Systemd, name: &'a str, service: &'a Service) -> Option<Self> {
        Some(Self { systemd, name, service, settings: settings_of(service)? })
    }

    pub async fn lead(&self, context: &Context) -> Answer {
        self.order(Order::Lead { generation: context.generation }, LEAD_TIMEOUT, |_| {}).await
    }

    /// After the application has stopped. If it fails, this copy stays ahead of all others.
    pub async fn seal(&self) -> Answer {
        let wait_ms = self.service.stop_timeout_ms;
        self.order(Order::Seal { wait_ms }, Duration::from_millis(wait_ms) + QUERY_TIMEOUT, |_| {}).await
    }

    pub async fn has_stalled(&self) -> bool {
        let Ok(stream) = UnixStream::connect(socket(self.name)).await else { return false };
        timeout(CHECK_TIMEOUT, ask(stream, &Request::CheckDisk, |_| {})).await
            == Ok(Ok(Answer::Failed(DriverProblem::DiskStalled)))
    }

    pub async fn step(&self, step: Step, context: &Context, progress: impl Fn(u8)) -> Answer {
        let Context { generation, replace, is_idle, follows_edits, .. } = *context;
        let is_primary = context.address.is_some() && context.address == context.primary_address;
        let (order, limit) = match (step, context.address.zip(context.primary_address)) {
            (Step::Stop, _) => return self.end().await,
            (Step::Start, Some((me, source))) if me == source && generation == 0 => {
                match origins(self.service).await {
                    Some(origins) => (Order::Start { import: Some(origins), is_primary }, Duration::MAX),
                    None => return Answer::Failed(DriverProblem::NoProject),
                }
            }
            (Step::Start, _) if is_primary && context.data_id.is_none() => {
                (Order::StartChosen, Duration::MAX)
            }
            (Step::Start, _) => (Order::Start { import: None, is_primary }, Duration::MAX),
            (Step::Position, nodes) => {
                let edits =
                    nodes.filter(|_| follows_edits).map(|(me, primary)| Source { me, primary, generation });
                (Order::Position { is_idle, is_primary, edits }, QUERY_TIMEOUT)
            }
            // Not `Lead`, which could arrive after the stop.
            (Step::Lead, _) => (Order::Confirm, QUERY_TIMEOUT),
            (Step::Follow, Some((me, primary))) => (Order::Follow { me, primary, generation }, QUERY_TIMEOUT),
            (Step::Rebuild, Some((me, primary))) => {
                (Order::Rebuild { me, primary, generation, replace }, Duration::MAX)
            }
            (Step::Follow | Step::Rebuild, None) => return Answer::Failed(DriverProblem::NotConnected),
            (Step::Release, _) if self.service.is_docker() && !is_primary => {
                (Order::ReleaseReplica, Duration::MAX)
            }
            (Step::Release, _) => (Order::Release, Duration::MAX),
        };
        self.order(order, limit, progress).await
    }

    /// Not through systemd, which at shutdown would first wait for this daemon.
    async fn end(&self) -> Answer {
        let Ok(stream) = UnixStream::connect(socket(self.name)).await else { return Answer::Done };
        let ended = timeout(QUERY_TIMEOUT, ask::<Answer>(stream, &Request::End, |_| {})).await;
        match ended.is_ok() || self.systemd.kill(&unit_of(self.name)).await.is_ok() {
            true => Answer::Done,
            false => Answer::Failed(DriverProblem::StopFailed),
        }
    }

    async fn order(&self, order: Order, limit: Duration, progress: impl Fn(u8)) -> Answer {
        let request = Request::Order(order, self.settings.clone());
        let answer =
            timeout(limit, async { ask(connect(self.systemd, self.name).await?, &request, progress).await });
        answer.await.unwrap_or(Err(DriverProblem::TimedOut)).unwrap_or_else(Answer::Failed)
    }
}
