//! Undoes a prune of a container that cannot start on this node, as for lack of its device.
//!
//! On its usual node that container runs, so a prune spares it. Here Docker takes it for stopped. An idle container
//! therefore keeps its image and its Docker volumes in use, and sfha creates it again if a prune removes it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::Instant;
use tracing::{info, warn};

use crate::actuators::compose::idle_container;
use crate::io::docker::networks::{self, Network};
use crate::io::docker::{self, Container, images};

/// Docker reports a prune at its end. Without that report by then, the owner has removed the container.
const PRUNE_TIME: Duration = Duration::from_secs(30);

/// The value of the label of these keepers.
const MARK: &str = "docker";

struct Spare {
    container: Container,
    /// It has the secrets of the container's environment.
    described: Value,
    networks: Vec<Network>,
    gone_since: Option<Instant>,
}

/// By the name of the container.
#[derive(Default)]
pub struct Spares(BTreeMap<String, Spare>);

fn keeper_of(name: &str) -> String {
    format!("sfha-keeps-{name}")
}

impl Spares {
    /// Takes the containers that are `pending`, and the names of `all`. Returns the IDs of those that it has created again.
    /// A failure is logged, and the next call tries again.
    pub async fn tend(&mut self, pending: &[&Container], all: &BTreeSet<&str>) -> Vec<String> {
        let mut created = Vec::new();
        let names = pending.iter().map(|it| it.name()).chain(self.0.keys().map(String::as_str));
        for name in BTreeSet::from_iter(names.map(str::to_owned)) {
            let outcome = match pending.iter().find(|it| it.name() == name) {
                Some(container) => self.keep(container).await,
                None if all.contains(name.as_str()) => self.forget(&name).await,
                None => self.replace(&name).await.map(|id| created.extend(id)),
            };
            if let Err(error) = outcome {
                warn!(container = name, %error, "cannot keep a container from a prune");
            }
        }
        created
    }

    async fn keep(&mut self, container: &Container) -> io::Result<()> {
        let name = container.name();
        if self.0.get(name).is_none_or(|it| it.container.id != container.id) {
            let Some(described) = docker::described(&container.id).await? else { return Ok(()) };
            let mut networks = self.0.remove(name).map(|it| it.networks).unwrap_or_default();
            for name in container.networks() {
                networks.extend(networks::inspect(name).await?.filter(|it| !networks.contains(it)));
            }
            self.0.insert(
                name.to_owned(),
                Spare { container: container.clone(), described, networks, gone_since: None },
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
        self.0[name].provide_networks().await;
        Ok(())
    }

    async fn forget(&mut self, name: &str) -> io::Result<()> {
        docker::stop_within(&keeper_of(name), Duration::ZERO).await?;
        self.0.remove(name);
        Ok(())
    }

    async fn replace(&mut self, name: &str) -> io::Result<Option<String>> {
        let Some(spare) = self.0.get_mut(name) else { return Ok(None) };
        let gone_since = *spare.gone_since.get_or_insert_with(Instant::now);
        match spare.container.was_pruned().await? {
            Some(true) => spare.create().await.map(Some),
            None if gone_since.elapsed() < PRUNE_TIME => Ok(None),
            _ => self.forget(name).await.map(|()| None),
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

    async fn create(&self) -> io::Result<String> {
        let container = &self.container;
        info!(container = container.name(), "creating a container again that a prune has removed");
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
