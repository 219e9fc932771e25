//! Keeps a prune from the unreplicated Docker volumes of containers that sfha has down.
//!
//! On a plain server, such a container would run, or Docker itself would be restarting it. Here Docker sees none, and
//! takes its volumes for unused. An idle container therefore has them meanwhile. Docker starts it again by itself.
//! A replicated Docker volume has a shield instead (`sfha_drivers::volume`).

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};
use sfha_drivers::volume::KEEPER_MARK;
use sfha_proto::status::ContainerProblem;
use tracing::{info, warn};

use super::Project;
use super::absence::Volume;
use super::notes::{Note, Report};
use crate::io::docker::{self, images};

/// A move or a restart is over by then, so neither gets a keeper.
const PASSING: Duration = Duration::from_secs(5);

/// By then, a container that keeps ending has ended once since the start of its project.
const SETTLED: Duration = Duration::from_secs(10);

/// An image without any file. The keeper runs the node's own `sleep`, from these folders.
const IMAGE: &str = "sfha-keeper";
const PROGRAM_FOLDERS: [&str; 4] = ["/bin", "/lib", "/lib64", "/usr"];

/// What a project does on this node, and for how long it has done so.
#[derive(Debug, Clone, Copy)]
pub enum Presence {
    Runs(Duration),
    /// It has failed, is starting, or runs on another node.
    Absent(Duration),
    /// An operator has stopped it, or an operation works on it.
    LeftAlone,
}

/// A Docker volume of a project, whose newest files are on this node.
#[derive(Debug)]
struct Case<'a> {
    /// No other node and no snapshot has its files, and a move leaves it behind.
    is_only_copy: bool,
    is_kept: bool,
    /// The problems of the containers that mount it.
    problems: Vec<&'a ContainerProblem>,
    presence: Presence,
}

impl Case<'_> {
    /// An only copy is kept in advance: after a power cut, a prune can come before sfha does. Any other volume is a
    /// cache, and as unused as on a plain server once its owner has stopped its container, or its job has ended.
    fn needs_keeper(&self) -> bool {
        use ContainerProblem::{DockerStopped, Removed, Restarting};
        let is_held_down =
            |it: &&ContainerProblem| it.has_not_started() || matches!(it, Restarting | DockerStopped);
        match self.presence {
            _ if self.problems.iter().any(is_held_down) => true,
            _ if self.problems.contains(&&Removed) => false,
            _ if self.is_only_copy => true,
            Presence::LeftAlone => false,
            Presence::Runs(time) => self.is_kept && time < SETTLED,
            Presence::Absent(time) => self.is_kept || time >= PASSING,
        }
    }
}

impl Project {
    /// Tells whether a Docker volume needs a keeper.
    pub(super) fn needs_keeper(&self, presence: Presence) -> impl Fn(&Volume<'_>) -> bool + use<> {
        let report: Report = self.noted(Note::Report).unwrap_or_default();
        let kept: BTreeSet<String> = self.noted(Note::Keeper).unwrap_or_default();
        move |&Volume { name, services, is_only_copy }| {
            let problems = services.iter().filter_map(|it| report.problems.get(it)).collect();
            Case { is_only_copy, is_kept: kept.contains(name), problems, presence }.needs_keeper()
        }
    }

    /// Has one keeper run with exactly these Docker volumes, or none without any.
    pub(super) async fn provide_keeper(&self, volumes: BTreeSet<String>) {
        // After a boot, there is no note, but there may be a keeper.
        let is_without = self.noted::<BTreeSet<String>>(Note::Keeper).is_some_and(|it| it.is_empty());
        if !(is_without && volumes.is_empty())
            && let Err(error) = self.keep(volumes).await
        {
            warn!(project = self.folder, %error, "cannot keep Docker volumes from a prune");
        }
    }

    async fn keep(&self, wanted: BTreeSet<String>) -> io::Result<()> {
        let label = format!("{KEEPER_MARK}={}", self.slice);
        let earlier = docker::containers_with_label(label).await.or_else(docker::none_if_stopped)?;
        let mut volumes = BTreeSet::new();
        for name in wanted {
            // Docker would create a missing one.
            volumes.extend(docker::volume(&name).await?.map(|_| name));
        }
        let fits = |it: &docker::Container| it.volumes().cloned().collect::<BTreeSet<_>>() == volumes;
        let (fitting, others): (Vec<_>, Vec<_>) = earlier.into_iter().partition(fits);
        match fitting.first() {
            // A backup that has stopped all containers expects to find each of them again.
            Some(keeper) if !keeper.state.running => docker::start(&keeper.id).await?,
            None if !volumes.is_empty() => {
                info!(?volumes, "keeping Docker volumes in use");
                images::provide_empty(IMAGE).await?;
                let name = format!("sfha-keeps-volumes-{}", jiff::Timestamp::now().as_microsecond());
                docker::run(&name, &idle_container(&self.slice, &volumes)).await?;
            }
            Some(_) | None => {}
        }
        for container in others {
            docker::kill_and_remove(&container.id).await?;
        }
        if self.noted(Note::Keeper).as_ref() != Some(&volumes) {
            self.note(Note::Keeper, &volumes);
        }
        Ok(())
    }
}

/// Describes a container that does nothing but have these Docker volumes. Its label has the value `mark`.
pub fn idle_container(mark: &str, volumes: &BTreeSet<String>) -> Value {
    let programs = PROGRAM_FOLDERS.into_iter().filter(|it| Path::new(it).exists());
    let programs = programs.map(|it| json!({"Type": "bind", "Source": it, "Target": it, "ReadOnly": true}));
    let volumes = volumes.iter().map(|it| {
            let target = format!("/volumes/{it}");
            json!({"Type": "volume", "Source": it, "Target": target, "ReadOnly": true, "VolumeOptions": {"NoCopy": true}})
        });
    json!({
        "Image": IMAGE,
        "Entrypoint": ["/bin/sleep", "infinity"],
        "Env": [format!("{KEEPER_MARK}=1")],
        "User": "65534",
        "StopSignal": "SIGKILL",
        "Labels": {KEEPER_MARK: mark, "com.centurylinklabs.watchtower.enable": "false"},
        "HostConfig": {
            "RestartPolicy": {"Name": "always"},
            "NetworkMode": "none",
            "CapDrop": ["ALL"],
            "Mounts": Vec::from_iter(programs.chain(volumes)),
        },
    })
}

/// Removes the keepers of all projects, for a node that leaves its cluster.
pub async fn remove_keepers() -> io::Result<()> {
    for keeper in
        docker::containers_with_label(KEEPER_MARK.to_owned()).await.or_else(docker::none_if_stopped)?
    {
        docker::kill_and_remove(&keeper.id).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use ContainerProblem::{
        DockerStopped, Failed, NoData, NoImage, Removed, Restarting, Stopped, Unhealthy, Waiting,
    };

    use super::*;

    #[test]
    fn a_volume_has_a_keeper_while_sfha_has_its_container_down_and_an_only_copy_has_one_in_advance() {
        let (runs, absent) =
            (|it| Presence::Runs(Duration::from_secs(it)), |it| Presence::Absent(Duration::from_secs(it)));
        // The answers are for any volume, for one that has a keeper already, and for an only copy.
        for (problem, presence, expected) in [
            (None, runs(9), [false, true, true]),
            (None, runs(10), [false, false, true]),
            (Some(Unhealthy), runs(10), [false, false, true]),
            (Some(Failed), runs(10), [false, false, true]),
            (Some(Stopped), runs(10), [false, false, true]),
            (Some(Removed), runs(0), [false; 3]),
            (Some(Restarting), runs(10), [true; 3]),
            (Some(DockerStopped), runs(10), [true; 3]),
            (Some(Waiting), absent(0), [true; 3]),
            (Some(NoData), runs(10), [true; 3]),
            (Some(NoImage), runs(10), [true; 3]),
            (None, absent(4), [false, true, true]),
            (None, absent(5), [true; 3]),
            (None, Presence::LeftAlone, [false, false, true]),
        ] {
            let found = [(false, false), (true, false), (false, true)].map(|(is_kept, is_only_copy)| {
                Case { is_only_copy, is_kept, problems: Vec::from_iter(&problem), presence }.needs_keeper()
            });
            assert_eq!(found, expected, "{problem:?} {presence:?}");
        }
    }
}
