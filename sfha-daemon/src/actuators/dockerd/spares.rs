//! Undoes a prune of a container that cannot start on this node, as for lack of its device.
//!
//! On its usual node that container runs, so a prune spares it. Here Docker takes it for stopped. An idle container
//! therefore keeps its image and its Docker volumes in use, and sfha creates it again if a prune removes it.
//! Its description is noted in the volume, so that this also holds after a power cut or a move.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sfha_drivers::volume::dockerd::SPARES;
use tokio::time::Instant;
use tracing::{info, warn};

use super::{note, noted};
use crate::actuators::compose::idle_container;
use crate::io::docker::networks::{self, Network};
use crate::io::docker::{self, Container, images};

/// Docker reports a prune at its end. Without that report by then, the owner has removed the container.
const PRUNE_TIME: Duration = Duration::from_secs(30);

/// The value of the label of these keepers.
const MARK: &str = "docker";

#[derive(Serialize, Deserialize)]
struct Spare {
    /// It has the secrets of the container's environment, as Docker's own files beside the note have.
    described: Value,
    networks: Vec<Network>,
    is_pruned: bool,
    /// This process has seen the container, so Docker's events tell how it went.
    #[serde(skip)]
    is_watched: bool,
    #[serde(skip)]
    gone_since: Option<Instant>,
}

pub struct Spares {
    file: PathBuf,
    /// By the name of the container.
    all: BTreeMap<String, Spare>,
}

/// What becomes of a container that has gone.
#[derive(Debug, PartialEq, Eq)]
enum Fate {
    Runs,
    /// Its owner may have removed it, so it is created, but not started.
    Rests,
    Undecided,
    Forgotten,
}

/// `was_pruned` is what Docker's events say.
fn fate(was_pruned: Option<bool>, is_watched: bool, gone_for: Duration) -> Fate {
    match was_pruned {
        Some(true) => Fate::Runs,
        None if !is_watched => Fate::Rests,
        None if gone_for < PRUNE_TIME => Fate::Undecided,
        _ => Fate::Forgotten,
    }
}

fn keeper_of(name: &str) -> String {
    format!("sfha-keeps-{name}")
}

impl Spares {
    /// Takes Docker's `data-root`.
    pub fn recall(root: &str) -> Self {
        let file = Path::new(root).join(SPARES);
        Self { all: noted(&file).unwrap_or_default(), file }
    }

    /// Takes the containers that are `pending`, and the names of `all`. Returns the IDs of those that it has created again,
    /// and that are meant to run. A failure is logged, and the next call tries again.
    pub async fn tend(&mut self, pending: &[&Container], all: &BTreeSet<&str>) -> Vec<String> {
        let mut created = Vec::new();
        let names = pending.iter().map(|it| it.name()).chain(self.all.keys().map(String::as_str));
        for name in BTreeSet::from_iter(names.map(str::to_owned)) {
            let outcome = match pending.iter().find(|it| it.name() == name) {
                Some(container) => self.keep(container).await,
                None if all.contains(name.as_str()) => self.forget(&name).await,
                None => self.replace(&name).await.map(|id| created.extend(id)),
            };
            if let Err(error) = outcome {
                warn!(container = name, %error, "cannot keep a container from a prune");
            }
            note(&self.file, &self.all);
        }
        created
    }

    async fn keep(&mut self, container: &Container) -> io::Result<()> {
        let name = container.name();
        if self.all.get(name).is_none_or(|it| !it.is_watched || it.described["Id"] != container.id) {
            let Some(described) = docker::described(&container.id).await? else { return Ok(()) };
            let mut networks = self.all.remove(name).map(|it| it.networks).unwrap_or_default();
            for name in container.networks() {
                networks.extend(networks::inspect(name).await?.filter(|it| !networks.contains(it)));
            }
            self.all.insert(
                name.to_owned(),
                Spare { described, networks, is_pruned: false, is_watched: true, gone_since: None },
            );
        }
        // The keeper ends with Docker, so it never outlives the service.
        if docker::container(&keeper_of(name)).await?.is_none() {
            let mut keeper = idle_container(MARK, &container.volumes().cloned().collect());
            (keeper["Image"], keeper["WorkingDir"]) = (json!(container.image), json!("/"));
            keeper["Healthcheck"] = json!({"Test": ["NONE"]});
            (keeper["HostConfig"]["AutoRemove"], keeper["HostConfig"]["RestartPolicy"]) =
                (json!(true), json!({}));
            docker::run(&keeper_of(name), &keeper).await?;
        }
        self.all[name].provide_networks().await;
        Ok(())
    }

    async fn forget(&mut self, name: &str) -> io::Result<()> {
        docker::stop_within(&keeper_of(name), Duration::ZERO).await?;
        self.all.remove(name);
        Ok(())
    }

    async fn replace(&mut self, name: &str) -> io::Result<Option<String>> {
        let Some(spare) = self.all.get_mut(name) else { return Ok(None) };
        let container = Container::deserialize(&spare.described)?;
        let was_pruned = if spare.is_pruned { Some(true) } else { container.was_pruned().await? };
        spare.is_pruned = was_pruned == Some(true);
        match fate(was_pruned, spare.is_watched, spare.gone_since.get_or_insert_with(Instant::now).elapsed())
        {
            Fate::Runs => spare.create(&container).await.map(Some),
            Fate::Rests => spare.create(&container).await.map(|_| None),
            Fate::Undecided => Ok(None),
            Fate::Forgotten => self.forget(name).await.map(|()| None),
        }
    }
}

impl Spare {
    /// A network without a running container is pruned, too. One whose interface is missing cannot be created yet: the start
    /// of the container then fails, and that is logged.
    async fn provide_networks(&self) {
        for network in &self.networks {
            if let Ok(None) = networks::inspect(&network.name).await {
                let _ = networks::create(network).await;
            }
        }
    }

    async fn create(&self, container: &Container) -> io::Result<String> {
        info!(
            container = container.name(),
            starts = self.is_pruned,
            "creating a container again that has gone"
        );
        self.provide_networks().await;
        let (mut settings, endpoints) = settings_of(&self.described);
        if images::inspect(container.image_name()).await?.is_none_or(|it| it.id != container.image) {
            settings["Image"] = json!(container.image);
        }
        let id = docker::create(container.name(), &settings).await?;
        for (network, endpoint) in endpoints {
            if let Err(error) = networks::connect(&network, &id, &endpoint).await {
                warn!(container = container.name(), network, %error, "the container lacks one of its networks");
            }
        }
        Ok(id)
    }
}

/// The request that creates a container as Docker has `described` it, with the anonymous volumes that it had. Docker
/// before 25 only takes one network with it, so the others are returned apart.
fn settings_of(described: &Value) -> (Value, BTreeMap<String, Value>) {
    let (mut settings, mut host) = (described["Config"].clone(), described["HostConfig"].clone());
    let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
    let (mut binds, mut mounts) = (list(&host["Binds"]), list(&host["Mounts"]));
    for volume in list(&described["Mounts"]).iter().filter(|it| it["Type"] == "volume") {
        let [name, target] = ["Name", "Destination"].map(|it| volume[it].as_str().unwrap_or_default());
        let is_bound = |it: &Value| it.as_str().is_some_and(|it| it.starts_with(&format!("{name}:")));
        match mounts.iter_mut().find(|it| it["Target"] == target) {
            Some(mount) => mount["Source"] = json!(name),
            None if binds.iter().any(is_bound) => {}
            None => binds
                .push(json!(format!("{name}:{target}:{}", if volume["RW"] == true { "rw" } else { "ro" }))),
        }
    }
    (host["Binds"], host["Mounts"]) = (binds.into(), mounts.into());
    let all = described["NetworkSettings"]["Networks"].as_object().into_iter().flatten();
    let wished = |it: &Value| {
        Value::from_iter(["IPAMConfig", "Aliases", "Links", "DriverOpts"].map(|key| (key, it[key].clone())))
    };
    let mut endpoints = BTreeMap::from_iter(all.map(|(name, it)| (name.clone(), wished(it))));
    let first = host["NetworkMode"].as_str().map(|it| if it == "default" { "bridge" } else { it });
    let first = first.and_then(|it| endpoints.remove_entry(it));
    settings["NetworkingConfig"] = json!({"EndpointsConfig": Value::from_iter(first)});
    settings["HostConfig"] = host;
    (settings, endpoints)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_container_is_only_forgotten_if_its_owner_is_known_to_have_removed_it() {
        for (case, was_pruned, is_watched, seconds, expected) in [
            ("a prune", Some(true), true, 0, Fate::Runs),
            ("a prune, and then a move", Some(true), false, 0, Fate::Runs),
            ("a prune that still works", None, true, 5, Fate::Undecided),
            ("docker rm", None, true, 30, Fate::Forgotten),
            ("compose down", Some(false), true, 0, Fate::Forgotten),
            ("a power cut has taken the events", None, false, 60, Fate::Rests),
        ] {
            assert_eq!(fate(was_pruned, is_watched, Duration::from_secs(seconds)), expected, "{case}");
        }
    }

    #[test]
    fn a_container_is_created_again_with_its_anonymous_volumes_and_its_addresses() {
        let volume =
            |name, target| json!({"Type": "volume", "Name": name, "Destination": target, "RW": true});
        let (settings, others) = settings_of(&json!({
            "Config": {"Image": "app"},
            "HostConfig": {"NetworkMode": "front", "Binds": ["named:/a:ro"], "Mounts": [{"Target": "/b"}]},
            "Mounts": [volume("named", "/a"), volume("1f", "/b"), volume("2e", "/c"), {"Type": "bind"}],
            "NetworkSettings": {"Networks": {
                "back": {"Aliases": ["db"]},
                "front": {"IPAMConfig": {"IPv4Address": "10.0.0.5"}, "NetworkID": "gone"},
            }},
        }));
        assert_eq!(settings["HostConfig"]["Binds"], json!(["named:/a:ro", "2e:/c:rw"]));
        assert_eq!(settings["HostConfig"]["Mounts"], json!([{"Target": "/b", "Source": "1f"}]));
        let front = &settings["NetworkingConfig"]["EndpointsConfig"]["front"];
        assert_eq!(
            (&front["IPAMConfig"]["IPv4Address"], &front["NetworkID"]),
            (&json!("10.0.0.5"), &Value::Null)
        );
        assert_eq!(Vec::from_iter(others.keys()), ["back"]);
    }
}
