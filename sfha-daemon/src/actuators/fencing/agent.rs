//! The programs of Debian's `fence-agents` package. By ClusterLabs' FenceAgentAPI, parameters are `name=value` lines on
//! the standard input, `action` among them. The exit status is 0, or 2 for "off" if the status was queried.
//!
//! Agents also exit with 2 if they are called wrongly or cannot start. So 2 only counts if the agent prints the status,
//! as all of Debian's do, or if it reaches the device with the same parameters.
//!
//! No shell runs, and no parameter is on the command line, which all users can read. Before the first call the
//! parameters are checked against the agent's metadata.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use sfha_core::config::fencing_settings::{Agent, LONGEST_AGENT_CALL_MS};
use sfha_core::fencing::{Power, PowerCall};
use sfha_proto::{ErrorCode, Failure, Secret};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use zeroize::Zeroizing;

use super::secret::read_pairs;
use super::{Answer, Driver, Limit, failed, late, unproven};
use crate::actuators::child::{self, Running};
use crate::actuators::metadata::Metadata;

/// The folder of the agents on Debian.
const FOLDER: &str = "/usr/sbin";

/// Longest output of an agent that is read, in bytes.
pub(crate) const MAX_OUTPUT_BYTES: u64 = 1024 * 1024;

/// Time for an agent to print its metadata.
const METADATA_DEADLINE: Duration = Duration::from_secs(20);

/// Parameters that sfha sets, or that make an agent write secrets to files.
const RESERVED: [&str; 7] =
    ["action", "option", "nodename", "verbose", "verbose_level", "debug", "debug_file"];

/// Calls one agent.
#[derive(Debug)]
pub struct AgentDriver {
    program: String,
    path: PathBuf,
    parameters: BTreeMap<String, String>,
    secrets: Vec<(String, Secret<String>)>,
    nodes: NodeParameters,
}

/// Parameters that differ by node, by its name.
pub type NodeParameters = BTreeMap<String, BTreeMap<String, String>>;

impl AgentDriver {
    /// Finds the program and reads the secret parameters.
    ///
    /// # Errors
    /// `agent-missing`, `agent-parameter`, `file-mode`, `file-invalid`.
    pub fn new(settings: &Agent, nodes: NodeParameters) -> Result<Self, Failure> {
        Self::new_in(Path::new(FOLDER), settings, nodes)
    }

    /// The same with programs of another folder, for tests.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn new_in(folder: &Path, settings: &Agent, nodes: NodeParameters) -> Result<Self, Failure> {
        let program = settings.program.clone();
        let path = folder.join(&program);
        let named = program.starts_with("fence_")
            && program.chars().all(|c| c.is_ascii_alphanumeric() || c == '_' || c == '-');
        if !named || !path.is_file() {
            return Err(Failure::new(ErrorCode::AgentMissing).with("program", program));
        }
        let secrets = match &settings.secrets_file {
            Some(path) => read_pairs(path, '=')?,
            None => Vec::new(),
        };
        let driver = Self { program, path, parameters: settings.parameters.clone(), secrets, nodes };
        for name in driver.secrets.iter().map(|(name, _)| name) {
            driver.check_name(name)?;
        }
        let plain = driver.nodes.values().chain([&driver.parameters]).flatten();
        for (name, value) in plain {
            driver.check_name(name)?;
            // The next line would be another parameter.
            if value.contains('\n') {
                return Err(driver.parameter(name, "value"));
            }
        }
        Ok(driver)
    }

    fn check_name(&self, name: &str) -> Result<(), Failure> {
        if RESERVED.contains(&name) { Err(self.parameter(name, "reserved")) } else { Ok(()) }
    }

    fn parameter(&self, name: &str, reason: &str) -> Failure {
        Failure::new(ErrorCode::AgentParameter)
            .with("program", self.program.clone())
            .with("parameter", name)
            .with("reason", reason)
    }

    /// Parameters for that node, without secrets.
    fn parameters(&self, node: &str) -> BTreeMap<&str, String> {
        let own = self.nodes.get(node).into_iter().flatten();
        let all = self.parameters.iter().chain(own);
        all.map(|(name, value)| (name.as_str(), value.replace("{{node}}", node))).collect()
    }

    async fn metadata(&self) -> Result<Metadata, Failure> {
        let (status, output) = self.run("action=metadata\n", &["-o", "metadata"]).await?;
        if !status.success() {
            return Err(failed(&self.program, "it does not describe itself"));
        }
        let text = String::from_utf8_lossy(&output);
        Metadata::parse(&text).ok_or_else(|| failed(&self.program, "its description does not read"))
    }

    /// Checks the agent and the parameters for that node against the agent's metadata.
    ///
    /// # Errors
    /// `agent-parameter`, `fence-failed`, `fence-unproven`, `timed-out`.
    pub async fn validate(&self, node: &str) -> Result<(), Failure> {
        let metadata = tokio::time::timeout(METADATA_DEADLINE, self.metadata()).await;
        let metadata = metadata.map_err(|_| late(METADATA_DEADLINE))??;
        if !metadata.has_status() {
            return Err(unproven(&self.program, "no-status"));
        }
        let plain = self.parameters(node);
        let mut given: BTreeMap<&str, Option<&str>> =
            plain.iter().map(|(name, value)| (*name, Some(value.as_str()))).collect();
        given.extend(self.secrets.iter().map(|(name, _)| (name.as_str(), None)));
        metadata.check(&given).map_err(|(name, reason)| self.parameter(&name, reason))
    }

    async fn status(&self, node: &str) -> Result<Power, Failure> {
        let (status, output) = self.run(&self.input(node, "status"), &[]).await?;
        match status.code() {
            Some(0) => Ok(Power::On),
            Some(2) if prints_off(&output) || self.reaches_device(node).await? => Ok(Power::Off),
            Some(2) => Ok(Power::Unknown),
            _ => Err(self.exit(status)),
        }
    }

    async fn reaches_device(&self, node: &str) -> Result<bool, Failure> {
        if !self.metadata().await?.has_status() {
            return Ok(false);
        }
        let (status, _) = self.run(&self.input(node, "monitor"), &[]).await?;
        Ok(status.success())
    }

    fn exit(&self, status: ExitStatus) -> Failure {
        let cause = status.code().map_or_else(|| "killed".to_owned(), |code| format!("exit status {code}"));
        failed(&self.program, cause)
    }

    fn input(&self, node: &str, action: &str) -> Zeroizing<String> {
        let mut input = Zeroizing::new(format!("action={action}\n"));
        for (name, value) in self.parameters(node) {
            input.push_str(&format!("{name}={value}\n"));
        }
        for (name, secret) in &self.secrets {
            input.push_str(name);
            input.push('=');
            input.push_str(secret.reveal());
            input.push('\n');
        }
        input
    }

    /// Runs the agent in its own process group, which is killed at the latest when this future is dropped.
    async fn run(&self, input: &str, arguments: &[&str]) -> Result<(ExitStatus, Vec<u8>), Failure> {
        let cause = |error: std::io::Error| failed(&self.program, error.to_string());
        let mut command = child::command(&self.path, None);
        command
            .args(arguments)
            .env("LC_ALL", "C.UTF-8")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            // An agent may print its parameters there.
            .stderr(Stdio::null());
        // Agents start `ssh`, `ipmitool` and the like, which end with them.
        let mut running = Running::start(&mut command).map_err(cause)?;
        let (stdin, stdout) = (running.child.stdin.take(), running.child.stdout.take());
        let write = async {
            if let Some(mut stdin) = stdin {
                // Fails if the agent does not read its input, as for metadata.
                let _ = stdin.write_all(input.as_bytes()).await;
            }
        };
        let read = async {
            let mut output = Vec::new();
            if let Some(stdout) = stdout {
                stdout.take(MAX_OUTPUT_BYTES).read_to_end(&mut output).await?;
            }
            Ok::<_, std::io::Error>(output)
        };
        let ((), output) = tokio::join!(write, read);
        let output = output.map_err(cause)?;
        let status = running.child.wait().await.map_err(cause)?;
        Ok((status, output))
    }
}

/// Whether an agent's output ends in `Status: OFF`.
fn prints_off(output: &[u8]) -> bool {
    let text = String::from_utf8_lossy(output);
    let last = text.lines().map(str::trim).rfind(|line| !line.is_empty());
    last.is_some_and(|line| line.eq_ignore_ascii_case("status: off"))
}

impl Driver for AgentDriver {
    fn call<'a>(&'a self, node: &'a str, call: PowerCall) -> Answer<'a> {
        Box::pin(async move {
            let action = match call {
                PowerCall::Off => "off",
                PowerCall::On => "on",
                PowerCall::Reach => return Ok(Power::Unknown),
                PowerCall::Status => return self.status(node).await,
            };
            let (status, _) = self.run(&self.input(node, action), &[]).await?;
            if status.success() { Ok(Power::Unknown) } else { Err(self.exit(status)) }
        })
    }

    fn test<'a>(&'a self, node: &'a str) -> Answer<'a> {
        Box::pin(async move {
            self.validate(node).await?;
            match self.status(node).await? {
                Power::Unknown => Err(unproven(&self.program, "exit-status")),
                power => Ok(power),
            }
        })
    }

    /// The usual time, or the sum of the timeouts that the agent's metadata and parameters name.
    fn limit<'a>(&'a self, node: &'a str, usual: Duration) -> Limit<'a> {
        Box::pin(async move {
            let metadata = tokio::time::timeout(usual, self.metadata()).await;
            let needed = metadata.ok().and_then(Result::ok).map(|m| m.call_time(&self.parameters(node)));
            let needed = needed.unwrap_or_default().min(Duration::from_millis(LONGEST_AGENT_CALL_MS));
            usual.max(needed)
        })
    }
}
