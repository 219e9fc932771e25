//! What a volume asks of Docker. A container keeps what was at a path when it started, whatever is mounted there later.

use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, anyhow};
use serde::Deserialize;
use sfha_core::config::ServiceKind;

use crate::system::output_within;

const SOCKET: &str = "/run/docker.sock";

/// Exists while Docker's owner has stopped it (`assets/systemd/docker.conf`).
pub const DOCKER_STOPPED: &str = "/run/sfha/docker-stopped";

/// A label and a variable of the idle containers by which sfha keeps Docker volumes from a prune. They never look at the
/// files, so they hold up no import.
pub const KEEPER_MARK: &str = "sfha.keeps";

const QUERY_TIMEOUT: Duration = Duration::from_secs(20);
const CHANGE_TIMEOUT: Duration = Duration::from_secs(180);

/// The fields of [`Container`], in their order.
const FORMAT: &str = r#"[{{json .Id}}, {{json .Name}}, {{json .State.StartedAt}}, {{json .State.Pid}}, {{json .HostConfig.AutoRemove}}, {{json .HostConfig.RestartPolicy}}, {{json .Config.Labels}}, {{json .Mounts}}]"#;

#[derive(Deserialize)]
pub struct Container {
    pub id: String,
    name: String,
    pub started_at: jiff::Timestamp,
    pub pid: u32,
    /// Docker deletes the container when it stops.
    pub is_temporary: bool,
    restart_policy: serde_json::Value,
    labels: serde_json::Value,
    mounts: Option<Vec<Mount>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Mount {
    source: PathBuf,
    propagation: String,
}

impl Container {
    pub fn name(&self) -> &str {
        self.name.trim_start_matches('/')
    }

    /// As `docker update --restart` takes it. `None` if Docker does not restart the container.
    pub fn restart_policy(&self) -> Option<String> {
        let name = self.restart_policy["Name"].as_str().filter(|it| !["", "no"].contains(it))?;
        let limit = self.restart_policy["MaximumRetryCount"].as_u64().filter(|it| *it > 0);
        Some(limit.map_or_else(|| name.to_owned(), |limit| format!("{name}:{limit}")))
    }

    /// Whether it is a job, as of `docker run --rm` or `compose run`, which is not started a second time.
    pub fn is_one_off(&self) -> bool {
        self.is_temporary || self.labels["com.docker.compose.oneoff"] == "True"
    }

    /// Whether the container belongs to the service of that unit.
    pub fn is_of(&self, unit: &str) -> bool {
        let own = self.labels["com.docker.compose.project.working_dir"].as_str();
        let real = |path: &str| Path::new(path).canonicalize().unwrap_or_else(|_| path.into());
        match ServiceKind::of(unit) {
            ServiceKind::Compose(project) => own.is_some_and(|own| real(own) == real(&project.folder)),
            kind => kind == ServiceKind::Docker,
        }
    }

    /// Whether the container has that folder, or a part of it, mounted in such a way that it would miss a
    /// new mount there.
    pub fn mounts(&self, folder: &Path) -> bool {
        self.mounts.iter().flatten().any(|Mount { source, propagation }| {
            let follows_host = propagation.ends_with("slave") || propagation.ends_with("shared");
            source
                .canonicalize()
                .is_ok_and(|it| it.starts_with(folder) || (folder.starts_with(it) && !follows_host))
        })
    }
}

/// Whether Docker's owner has stopped it. A connection to its socket would then start it again.
#[must_use]
pub fn is_docker_stopped() -> bool {
    Path::new(DOCKER_STOPPED).exists()
}

pub fn is_docker_running() -> bool {
    !is_docker_stopped() && UnixStream::connect(SOCKET).is_ok()
}

pub fn docker(arguments: &[&str]) -> Result<String> {
    run(arguments, CHANGE_TIMEOUT)
}

fn run(arguments: &[&str], limit: Duration) -> Result<String> {
    let mut command = Command::new("docker");
    command.args(["--host", &format!("unix://{SOCKET}")]).args(arguments);
    output_within(&mut command, "", limit).map_err(|error| anyhow!("docker {}: {error}", arguments[0]))
}

/// The running containers that have to be stopped and started again when that folder is replaced.
pub fn using(folder: &str) -> Result<Vec<Container>> {
    Ok(running()?.into_iter().filter(|it| !it.is_temporary && it.mounts(folder.as_ref())).collect())
}

pub fn running() -> Result<Vec<Container>> {
    listed(&["ps", "--quiet"])
}

/// Also those that do not run: one may start at any time.
pub fn ids_of_all() -> Result<Vec<String>> {
    let all = || run(&["ps", "--quiet", "--all", "--no-trunc"], QUERY_TIMEOUT);
    Ok(if is_docker_running() { all()?.lines().map(str::to_owned).collect() } else { Vec::new() })
}

/// The containers of Compose's services, running or not.
pub fn of_compose() -> Result<Vec<Container>> {
    listed(&["ps", "--quiet", "--all", "--filter", "label=com.docker.compose.oneoff=False"])
}

fn listed(command: &[&str]) -> Result<Vec<Container>> {
    let list = || if is_docker_running() { run(command, QUERY_TIMEOUT) } else { Ok(String::new()) };
    let ids = list()?;
    if ids.is_empty() {
        return Ok(Vec::new());
    }
    let described =
        match docker(&Vec::from_iter(["inspect", "--format", FORMAT].into_iter().chain(ids.lines()))) {
            // One of the containers was removed after they were listed.
            Err(_) if list()? != ids => return listed(command),
            described => described?,
        };
    let mut all: Vec<Container> = described.lines().map(serde_json::from_str).collect::<Result<_, _>>()?;
    all.retain(|it| it.labels[KEEPER_MARK].is_null());
    Ok(all)
}

/// Returns `volumes/NAME` for the data of a Docker volume, `volumes/NAME/_data`.
pub fn docker_volume_of(path: &Path) -> Option<&Path> {
    path.parent()
        .filter(|it| path.ends_with("_data") && it.parent().is_some_and(|it| it.ends_with("volumes")))
}

/// Creates the Docker volume whose data is at `path`, if that is such a path. Otherwise Docker would create it at
/// the takeover, and give the application's folder to root. If Docker is not running, it finds the Docker volume
/// when it starts.
pub fn create_volume_for(path: &Path) -> Result<()> {
    match docker_volume_of(path).and_then(|it| it.file_name()?.to_str()) {
        Some(name) if is_docker_running() => docker(&["volume", "create", "--", name]).map(drop),
        _ => Ok(()),
    }
}
