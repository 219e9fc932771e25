//! Checks the parameters of a service against its agent's metadata, before the cluster gets them.

use std::collections::BTreeMap;
use std::process::Stdio;
use std::time::Duration;

use sfha_core::config::resources::{HealthCheck, MAX_SERVICE_TIMEOUT_MS, Service};
use sfha_core::config::{ServiceKind, ocf};
use sfha_proto::{ErrorCode, Failure};
use tokio::io::AsyncReadExt as _;

use super::{ROOT, program};
use crate::actuators::child::{self, Running};
use crate::actuators::metadata::Metadata;

/// Time for an agent to print its metadata.
const METADATA_DEADLINE: Duration = Duration::from_secs(20);

/// Longest metadata that is read, in bytes.
const MAX_METADATA_BYTES: u64 = 1024 * 1024;

/// An agent of this node.
#[derive(Debug)]
pub struct Described {
    agent: String,
    metadata: Metadata,
}

impl Described {
    /// Asks an agent, `PROVIDER:NAME`, for its metadata.
    ///
    /// # Errors
    /// `agent-missing`, `internal`, `timed-out`.
    pub async fn new(agent: &str) -> Result<Self, Failure> {
        if !program(agent).is_file() {
            let missing = Failure::new(ErrorCode::AgentMissing).with("program", format!("ocf:{agent}"));
            return Err(missing.with("package", "resource-agents"));
        }
        let late = || {
            Failure::new(ErrorCode::TimedOut).with("what", agent).with("seconds", METADATA_DEADLINE.as_secs())
        };
        let text = tokio::time::timeout(METADATA_DEADLINE, read(agent)).await.map_err(|_| late())?;
        let text = text.map_err(|error| crate::error::internal(agent, &error))?;
        Self::parse(agent, &text)
    }

    /// Reads the metadata that an agent has printed.
    ///
    /// # Errors
    /// `internal`.
    pub fn parse(agent: &str, text: &str) -> Result<Self, Failure> {
        let unreadable =
            || Failure::new(ErrorCode::Internal).with("what", agent).with("cause", "unreadable metadata");
        let metadata = Metadata::parse(text).ok_or_else(unreadable)?;
        Ok(Self { agent: agent.to_owned(), metadata })
    }

    /// Checks the parameters of a service.
    ///
    /// # Errors
    /// `agent-parameter`
    pub fn check(&self, parameters: &BTreeMap<String, String>) -> Result<(), Failure> {
        let given = parameters.iter().map(|(name, value)| (name.as_str(), Some(value.as_str()))).collect();
        self.metadata.check(&given).map_err(|(name, reason)| {
            Failure::new(ErrorCode::AgentParameter)
                .with("program", format!("ocf:{}", self.agent))
                .with("parameter", name)
                .with("reason", reason)
                .with("manual", format!("ocf_{}", self.agent.replace(':', "_")))
        })
    }

    /// The timeout that the agent suggests for an action, in milliseconds.
    pub fn timeout_ms(&self, action: &str) -> Option<u64> {
        self.metadata.action(action)?.timeout.map(millis)
    }

    /// The agent's monitor as a health check of its service.
    pub fn monitor(&self, service: &str) -> HealthCheck {
        let check = ocf::monitor(service, &ocf::unit(&self.agent, service));
        let interval = self.metadata.action("monitor").and_then(|monitor| monitor.interval);
        HealthCheck {
            interval_ms: interval.filter(|interval| !interval.is_zero()).map_or(check.interval_ms, millis),
            timeout_ms: self.timeout_ms("monitor").unwrap_or(check.timeout_ms),
            ..check
        }
    }
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX).clamp(1000, MAX_SERVICE_TIMEOUT_MS)
}

async fn read(agent: &str) -> std::io::Result<String> {
    let mut command = child::command(program(agent), None);
    command.arg("meta-data").env("OCF_ROOT", ROOT);
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut running = Running::start(&mut command)?;
    let mut text = Vec::new();
    if let Some(stdout) = running.child.stdout.take() {
        stdout.take(MAX_METADATA_BYTES).read_to_end(&mut text).await?;
    }
    Ok(String::from_utf8_lossy(&text).into_owned())
}

/// Checks the services whose agent or parameters differ from those that the cluster has.
///
/// # Errors
/// As [`Described::new`] and [`Described::check`].
pub async fn check_changed<'a>(
    now: &BTreeMap<String, Service>,
    wanted: impl Iterator<Item = (&'a String, &'a Service)>,
) -> Result<(), Failure> {
    for (name, service) in wanted {
        let Some(agent) = ServiceKind::of(&service.unit).agent() else { continue };
        let same = |now: &Service| (&now.unit, &now.parameters) == (&service.unit, &service.parameters);
        if !now.get(name).is_some_and(same) {
            Described::new(agent).await?.check(&service.parameters)?;
        }
    }
    Ok(())
}
