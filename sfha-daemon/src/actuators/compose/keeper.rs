//! Keeps a prune from the Docker volumes of containers that sfha has down.
//!
//! On a plain server, such a container would run, or Docker itself would be restarting it. Here Docker sees none, and
//! takes its volumes for unused. An idle container therefore has them meanwhile.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};
use sfha_proto::status::ContainerProblem;
use tracing::{info, warn};

use super::Project;
use super::notes::{Note, Report};
use crate::io::docker::{self, images};

/// A move or a restart is over by then, so neither gets a keeper.
const PASSING: Duration = Duration::from_secs(5);

/// Its value is the slice of the project.
const LABEL: &str = "sfha.keeps";

/// An image without any file. The keeper runs the node's own `sleep`, from these folders.
const IMAGE: &str = "sfha-keeper";
const PROGRAM_FOLDERS: [&str; 4] = ["/bin", "/lib", "/lib64", "/usr"];

/// A Docker volume of a project, whose newest files are on this node.
#[derive(Debug)]
struct Case<'a> {
    has_running_container: bool,
    /// The problems of the containers that mount it.
    problems: Vec<&'a ContainerProblem>,
    /// For how long the project has not been running here, although no operator has stopped it.
    absence: Duration,
}

impl Case<'_> {
    /// What the owner has stopped or removed is as unused as on a plain server, and so is a job that has ended.
    fn needs_keeper(&self) -> bool {
        use ContainerProblem::{DockerStopped, Restarting};
        // A container that keeps ending runs for moments.
        let is_held_down =
            |it: &&ContainerProblem| it.has_not_started() || matches!(it, Restarting | DockerStopped);
        self.problems.iter().any(is_held_down) || (!self.has_running_container && self.absence >= PASSING)
    }
}

impl Project {
    /// Tells whether the Docker volume of some Compose services needs a keeper, while those in `running` have a
    /// container that runs, and after that `absence` of the project.
    pub(super) fn needs_keeper(
        &self,
        running: &BTreeSet<&str>,
        absence: Duration,
    ) -> impl Fn(&BTreeSet<String>) -> bool {
        let report: Report = self.noted(Note::Report).unwrap_or_default();
        move |services| {
            let has_running_container = services.iter().any(|it| running.contains(it.as_str()));
            let problems = services.iter().filter_map(|it| report.problems.get(it)).collect();
            Case { has_running_container, problems, absence }.needs_keeper()
        }
    }

    /// Has one keeper run with exactly these Docker volumes, or none without any.
    pub(super) async fn provide_keeper(&self, volumes: BTreeSet<String>) {
        let has_work = !volumes.is_empty() || self.noted::<Value>(Note::Keeper).is_some();
        if has_work && let Err(error) = self.keep(volumes).await {
            warn!(project = self.folder, %error, "cannot keep Docker volumes from a prune");
        }
    }

    async fn keep(&self, wanted: BTreeSet<String>) -> io::Result<()> {
        let earlier = docker::containers_with_label(format!("{LABEL}={}", self.slice)).await?;
        let mut volumes = BTreeSet::new();
        for name in wanted {
            // Docker would create a missing one.
            volumes.extend(docker::volume(&name).await?.map(|_| name));
        }
        let fits = |it: &docker::Container| {
            it.state.running && it.volumes().cloned().collect::<BTreeSet<_>>() == volumes
        };
        let (fitting, others): (Vec<_>, Vec<_>) = earlier.into_iter().partition(fits);
        if fitting.is_empty() && !volumes.is_empty() {
            info!(?volumes, "keeping Docker volumes in use while their containers are down");
            self.note(Note::Keeper, &volumes);
            images::provide_empty(IMAGE).await?;
            let name = format!("sfha-keeps-volumes-{}", jiff::Timestamp::now().as_microsecond());
            docker::run(&name, &self.keeper(&volumes)).await?;
        }
        for container in others {
            docker::kill_and_remove(&container.id).await?;
        }
        if volumes.is_empty() {
            self.forget(Note::Keeper);
        }
        self.release_docker(Note::Keeper);
        Ok(())
    }

    /// It ends with Docker, and leaves nothing behind then.
    fn keeper(&self, volumes: &BTreeSet<String>) -> Value {
        let programs = PROGRAM_FOLDERS.into_iter().filter(|it| Path::new(it).exists());
        let programs =
            programs.map(|it| json!({"Type": "bind", "Source": it, "Target": it, "ReadOnly": true}));
        let volumes = volumes.iter().map(|it| {
            let target = format!("/volumes/{it}");
            json!({"Type": "volume", "Source": it, "Target": target, "ReadOnly": true, "VolumeOptions": {"NoCopy": true}})
        });
        json!({
            "Image": IMAGE,
            "Entrypoint": ["/bin/sleep", "infinity"],
            "User": "65534",
            "StopSignal": "SIGKILL",
            "Labels": {LABEL: self.slice, "com.centurylinklabs.watchtower.enable": "false"},
            "HostConfig": {
                "AutoRemove": true,
                "NetworkMode": "none",
                "CapDrop": ["ALL"],
                "Mounts": Vec::from_iter(programs.chain(volumes)),
            },
        })
    }
}

#[cfg(test)]
mod tests {
    use ContainerProblem::{
        DockerStopped, Failed, NoData, NoImage, Removed, Restarting, Stopped, Unhealthy, Waiting,
    };

    use super::*;

    #[test]
    fn a_volume_has_a_keeper_while_sfha_has_its_container_down_and_never_after_its_owner() {
        for (problem, has_running_container, seconds_absent, expected) in [
            (None, true, 0, false),
            (None, false, 0, false),
            (Some(Unhealthy), true, 0, false),
            (Some(Failed), false, 0, false),
            (Some(Stopped), false, 0, false),
            (Some(Removed), false, 0, false),
            (Some(Restarting), true, 0, true),
            (Some(Restarting), false, 0, true),
            (Some(DockerStopped), false, 0, true),
            (Some(Waiting), false, 0, true),
            (Some(NoData), false, 0, true),
            (Some(NoImage), false, 0, true),
            // The project has failed, runs on another node, or is slow to start.
            (None, false, 4, false),
            (None, false, 5, true),
            (None, true, 5, false),
        ] {
            let (problems, absence) = (Vec::from_iter(&problem), Duration::from_secs(seconds_absent));
            let case = Case { has_running_container, problems, absence };
            assert_eq!(case.needs_keeper(), expected, "{case:?}");
        }
    }
}
