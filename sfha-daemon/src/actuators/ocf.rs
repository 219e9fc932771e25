//! Services that OCF resource agents run ([`sfha_core::config::ocf`]).
//!
//! Each agent in use has templates of systemd units on the nodes that have the agent: one starts and stops, the others
//! monitor, probe or stop once. systemd runs them, because the daemon's own sandbox would keep agents from working. An agent
//! that a node lacks has no template there, and the service counts as missing like any other unit.
//!
//! ```text
//!  /run/sfha/ocf/ocf:heartbeat:Filesystem@.service          linked to /run/systemd/system
//!  /run/sfha/ocf/ocf-monitor:heartbeat:Filesystem@.service  linked to /run/systemd/system
//!  /run/sfha/ocf/ocf-probe:…, ocf-stop:…                    the same
//!  /run/sfha/ocf/fs       the environment of the service `fs`, during a probe and from its start until it has stopped
//! ```
//!
//! Without its environment a service does not start: started by hand on another node, it could damage shared data.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use sfha_core::config::resources::{MAX_SERVICE_TIMEOUT_MS, Service};
use sfha_core::config::{ServiceKind, ocf};
use sfha_proto::Failure;
use sfha_proto::status::CheckError;
use tokio::sync::{Mutex, watch};
use tracing::{info, warn};

use crate::error::describe;
use crate::io::systemd::Systemd;
use crate::storage::files;

mod described;
mod exit_reason;

pub use described::{Described, check_changed};
pub use exit_reason::exit_reason;

/// Where agents are installed (OCF resource agent API, "The OCF_ROOT").
const ROOT: &str = "/usr/lib/ocf";

/// systemd's folder for units until the next boot.
const RUNTIME_UNITS: &str = "/run/systemd/system";

/// How often the nodes look for agents that were installed or removed.
const AGENT_SCAN_INTERVAL: Duration = Duration::from_secs(30);

/// Exit statuses of a monitor (OCF resource agent API, "Return codes").
const INVALID_HERE: i32 = 2;
const NOT_INSTALLED: i32 = 5;
const NOT_RUNNING: i32 = 7;
/// The service runs, and may fail in future.
const DEGRADED: i32 = 190;

/// Held while templates are written and linked.
static TURN: Mutex<()> = Mutex::const_new(());

/// The program of an agent, `PROVIDER:NAME`.
fn program(agent: &str) -> PathBuf {
    Path::new(ROOT).join("resource.d").join(agent.replace(':', "/"))
}

/// Passes on the units to be watched, after the templates of their agents are there.
pub async fn provide_all(
    systemd: Systemd,
    folder: PathBuf,
    mut wanted: watch::Receiver<BTreeMap<String, String>>,
    ready: watch::Sender<BTreeMap<String, String>>,
) {
    loop {
        let units = wanted.borrow_and_update().clone();
        let agents: BTreeSet<&str> =
            units.values().filter_map(|unit| ServiceKind::of(unit).agent()).collect();
        for agent in &agents {
            provide(&systemd, &folder, agent).await;
        }
        let look_again = !agents.is_empty();
        ready.send_if_modified(|old| {
            let changed = *old != units;
            *old = units;
            changed
        });
        tokio::select! {
            changed = wanted.changed() => if changed.is_err() { return },
            () = tokio::time::sleep(AGENT_SCAN_INTERVAL), if look_again => {}
        }
    }
}

/// Gives systemd the templates of an agent, or takes them away if this node no longer has the agent.
pub async fn provide(systemd: &Systemd, folder: &Path, agent: &str) {
    let _turn = TURN.lock().await;
    let program = program(agent);
    let outcome = match program.is_file() {
        true => link(systemd, folder, agent, &program).await,
        false => unlink(systemd, folder, agent).await,
    };
    if let Err(error) = outcome {
        warn!(agent, error, "cannot provide the units of an OCF agent");
    }
}

async fn link(systemd: &Systemd, folder: &Path, agent: &str, program: &Path) -> Result<(), String> {
    let (mut paths, mut stale) = (Vec::new(), false);
    for (name, text) in templates(agent, program, folder) {
        let path = folder.join(&name);
        let written = files::write_if_changed(&path, text.as_bytes(), 0o644);
        stale |= written.map_err(|failure| failure.to_string())?;
        stale |= fs::symlink_metadata(Path::new(RUNTIME_UNITS).join(name)).is_err();
        paths.push(path.display().to_string());
    }
    if stale {
        systemd.link(paths).await.map_err(|error| describe(&error))?;
        info!(agent, "units of an OCF agent provided");
    }
    Ok(())
}

async fn unlink(systemd: &Systemd, folder: &Path, agent: &str) -> Result<(), String> {
    let names: Vec<String> =
        templates(agent, Path::new(""), folder).into_iter().map(|(name, _)| name).collect();
    if !names.iter().any(|name| folder.join(name).exists()) {
        return Ok(());
    }
    systemd.unlink(names.clone()).await.map_err(|error| describe(&error))?;
    for name in names {
        files::remove(&folder.join(name)).map_err(|failure| failure.to_string())?;
    }
    info!(agent, "this node no longer has an OCF agent");
    Ok(())
}

/// The names and contents of an agent's templates.
fn templates(agent: &str, program: &Path, folder: &Path) -> [(String, String); 4] {
    let (program, folder) = (program.display(), folder.display());
    let unit = ocf::unit(agent, "");
    let manual = agent.replace(':', "_");
    let head = |what: &str| {
        format!("[Unit]\nDescription=OCF agent {agent} {what} %i\nDocumentation=man:ocf_{manual}(7)\n")
    };
    let service = format!("\n[Service]\nType=oneshot\nEnvironmentFile={folder}/%i\n");
    // sfha has the time limits of each service. These are for a unit whose daemon has died.
    let limit = format!("TimeoutSec={}\n", MAX_SERVICE_TIMEOUT_MS / 1000);
    // Agents have to clean up after a start that failed, when systemd runs ExecStopPost= alone.
    let run = format!(
        "{}{service}RemainAfterExit=yes\nExecStart={program} start\nExecStop={program} stop\n\
         ExecStopPost={program} stop\n{limit}",
        head("for")
    );
    // Without an interval agents take a monitor for a probe of a service that was not started.
    let monitor = format!(
        "{}StartLimitIntervalSec=0\n{service}Environment=OCF_RESKEY_CRM_meta_interval={}\n\
         ExecStart={program} monitor\nLogLevelMax=notice\n{limit}",
        head("monitors"),
        ocf::DEFAULT_INTERVAL_MS
    );
    // These units have to start during a shutdown, too, when the slice of a template is about to stop.
    let once = |what: &str, action: &str| {
        format!(
            "{}StartLimitIntervalSec=0\nDefaultDependencies=no\n{service}Slice=system.slice\n\
             Environment=OCF_RESKEY_CRM_meta_interval=0\nExecStart={program} {action}\n{limit}",
            head(what)
        )
    };
    [
        (ocf::monitor_unit(&unit), monitor),
        (probe_unit(&unit), once("probes", "monitor") + "LogLevelMax=notice\n"),
        (stop_unit(&unit), once("stops", "stop")),
        (unit, run),
    ]
}

fn probe_unit(unit: &str) -> String {
    unit.replacen(ocf::PREFIX, "ocf-probe:", 1)
}

fn stop_unit(unit: &str) -> String {
    unit.replacen(ocf::PREFIX, "ocf-stop:", 1)
}

/// Writes the environment with which an agent runs a service. Does nothing for other services.
///
/// # Errors
/// `file-write`
pub fn write_environment(folder: &Path, name: &str, service: &Service) -> Result<(), Failure> {
    let Some(agent) = ServiceKind::of(&service.unit).agent() else { return Ok(()) };
    files::write_atomic(&folder.join(name), environment(name, agent, service).as_bytes(), 0o600)
}

/// Removes the environment of a service that has stopped for certain.
pub fn forget_environment(folder: &Path, name: &str) {
    // Most services have none.
    let _ = fs::remove_file(folder.join(name));
}

/// The variables of the OCF resource agent API, for systemd's `EnvironmentFile=`.
fn environment(name: &str, agent: &str, service: &Service) -> String {
    let (provider, kind) = agent.split_once(':').unwrap_or_default();
    let timeout = service.stop_timeout_ms.to_string();
    let own = [
        ("OCF_ROOT", ROOT),
        ("OCF_RA_VERSION_MAJOR", "1"),
        ("OCF_RA_VERSION_MINOR", "0"),
        ("OCF_RESOURCE_INSTANCE", name),
        ("OCF_RESOURCE_PROVIDER", provider),
        ("OCF_RESOURCE_TYPE", kind),
        ("OCF_RESKEY_CRM_meta_timeout", &timeout),
    ];
    let mut text = String::new();
    let mut add = |name: &str, value: &str| {
        let _ = writeln!(text, "{name}=\"{}\"", escaped(value));
    };
    own.iter().for_each(|(name, value)| add(name, value));
    service.parameters.iter().for_each(|(name, value)| add(&format!("OCF_RESKEY_{name}"), value));
    text
}

/// Escapes what has a meaning between double quotes (systemd.exec(5), "EnvironmentFile=").
fn escaped(value: &str) -> String {
    let mut out = String::new();
    for c in value.chars() {
        if "\"\\`$".contains(c) {
            out.push('\\');
        }
        out.push(c);
    }
    out
}

/// Has an agent look once whether its service runs.
///
/// # Errors
/// The code of a failed health check.
pub async fn monitor(systemd: &Systemd, unit: &str) -> Result<(), CheckError> {
    match systemd.run(&ocf::monitor_unit(unit), Duration::from_millis(MAX_SERVICE_TIMEOUT_MS)).await {
        Ok(0 | DEGRADED) => Ok(()),
        Ok(NOT_RUNNING) => Err(CheckError::from("unit-inactive")),
        Ok(status) => Err(CheckError::Other(format!("exit-{status}"))),
        Err(error) => {
            warn!(unit, error = describe(&error), "cannot run the agent's monitor");
            Err(CheckError::Systemd)
        }
    }
}

/// Whether the service of a unit may run on this node although sfha has not started it. It does unless the agent denies
/// it, or cannot run it here.
pub async fn probe(systemd: &Systemd, folder: &Path, unit: &str) -> bool {
    let limit = Duration::from_millis(ocf::DEFAULT_TIMEOUT_MS);
    let status = run_once(systemd, folder, unit, probe_unit, limit).await;
    let may_run = !matches!(status, Some(NOT_RUNNING | NOT_INSTALLED | INVALID_HERE));
    if may_run {
        warn!(unit, status, "the agent's probe does not find the service stopped");
    }
    may_run
}

/// Has an agent stop its service while the unit is not active: it has failed, or has not started what runs. Returns
/// whether the service has stopped for certain. It may run without any process, as a mounted file system does.
pub async fn stop(systemd: &Systemd, folder: &Path, unit: &str, limit: Duration) -> bool {
    let probed = run_once(systemd, folder, unit, probe_unit, limit).await;
    matches!(probed, Some(NOT_RUNNING | NOT_INSTALLED))
        || run_once(systemd, folder, unit, stop_unit, limit).await == Some(0)
}

/// Runs one action of the agent of `unit`, and returns its exit status; `None` if it has not ended in time.
async fn run_once(
    systemd: &Systemd,
    folder: &Path,
    unit: &str,
    kind: fn(&str) -> String,
    limit: Duration,
) -> Option<i32> {
    let agent = ServiceKind::of(unit).agent()?;
    if !program(agent).is_file() {
        return Some(NOT_INSTALLED);
    }
    provide(systemd, folder, agent).await;
    let unit = kind(unit);
    match systemd.run(&unit, limit).await {
        Ok(status) => Some(status),
        Err(error) => {
            warn!(unit, error = describe(&error), "no answer from the agent");
            // The unit may have ended meanwhile.
            let _ = systemd.kill(&unit).await;
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shell_reads_every_value_as_it_was_written() {
        let unit = ocf::unit("heartbeat:Filesystem", "fs");
        let value = "a 'b' \"c\" $HOME `id` %i \\n \\\nnext line\té—日本 #;&";
        let parameters = BTreeMap::from([("device".to_owned(), value.to_owned())]);
        let service = Service { parameters, ..Service::new(&unit) };
        let folder = tempfile::tempdir().unwrap();
        write_environment(folder.path(), "fs", &service).unwrap();
        // systemd reads the file by the rules of a shell.
        let output = std::process::Command::new("/bin/sh")
            .args(["-c", ". ./fs; printf %s \"$OCF_RESOURCE_INSTANCE $OCF_RESKEY_device\""])
            .current_dir(folder.path())
            .output()
            .unwrap();
        assert_eq!(String::from_utf8(output.stdout).unwrap(), format!("fs {value}"));
        forget_environment(folder.path(), "fs");
        assert!(!folder.path().join("fs").exists());
    }

    #[test]
    fn other_services_have_no_environment() {
        let folder = tempfile::tempdir().unwrap();
        write_environment(folder.path(), "web", &Service::new("nginx.service")).unwrap();
        assert!(!folder.path().join("web").exists());
    }
}
