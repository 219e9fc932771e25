//! Starts containers in spite of what an earlier run has left behind.

use anyhow::Result;
use tokio::time::{Instant, sleep};
use tracing::warn;

use super::model::Model;
use super::{KILL_INTERVAL, Project, cure};
use crate::io::docker::{self, Container, Phase};

/// A new container would not help against these errors of Docker.
const PORT_ERRORS: [&str; 2] = ["address already in use", "port is already allocated"];

/// The file describes a network otherwise by now, or an interrupted start has created it twice.
const NETWORK_ERRORS: [&str; 2] = ["needs to be recreated", "is ambiguous"];

impl Project {
    /// The containers that sfha has created for the project's present services.
    async fn containers(&self, model: &Model) -> std::io::Result<Vec<Container>> {
        let mut all = docker::containers_of_name(model.name()).await?;
        all.retain(|it| model.has_service(it.service()) && self.has_created(it));
        Ok(all)
    }

    /// Returns the containers of earlier runs.
    pub(super) async fn tidy(&self, model: &Model) -> Result<Vec<Container>> {
        let deadline = Instant::now() + docker::QUICK_TIMEOUT;
        let mut all = docker::containers_of_name(model.name()).await?;
        // Compose would not start a container whose end Docker has yet to notice.
        while all.iter().any(|it| it.state.running && self.has_created(it)) && Instant::now() < deadline {
            sleep(KILL_INTERVAL).await;
            all = docker::containers_of_name(model.name()).await?;
        }
        for (index, new) in
            all.iter().enumerate().filter(|(_, it)| it.state.status == Phase::Created && self.has_created(it))
        {
            // Compose was interrupted while it replaced the older one.
            if all[index + 1..]
                .iter()
                .any(|old| (old.service(), old.number()) == (new.service(), new.number()))
            {
                docker::remove(&new.id).await?;
            }
        }
        // Compose version 1 prefixes the name of a container that it replaces with that container's ID. The prefix
        // stays if the new container fails.
        for old in all.iter().filter(|it| self.has_created(it)) {
            if let Some((prefix, name)) = old.name.trim_start_matches('/').split_once('_')
                && old.id.get(..12) == Some(prefix)
                && let Err(error) = docker::rename(&old.id, name).await
            {
                warn!(container = name, %error, "cannot give a container its name back");
            }
        }
        Ok(all)
    }

    /// Starts services. An `old` container that does not start is replaced, and hands on its volumes: its network, or the
    /// container whose network it shared, may be gone.
    pub(super) async fn up(
        &self,
        model: &Model,
        parent: &str,
        options: &[&str],
        services: &[&str],
        old: &[Container],
    ) -> Result<()> {
        let up = [&["up", "--detach", "--no-deps"], options].concat();
        let Err(error) = model.run(parent, &[&up, services].concat()).await else { return Ok(()) };
        let is_among = |texts: &[&str]| texts.iter().any(|it| error.to_string().contains(it));
        let now = self.containers(model).await?;
        let mut left = services.to_vec();
        left.retain(|name| {
            let mut own = now.iter().filter(|it| it.service() == *name).peekable();
            own.peek().is_none() || own.any(|it| !it.state.running)
        });
        let is_old = |name: &&str| {
            let newest = now.iter().find(|it| it.service() == *name);
            old.iter().any(|it| it.service() == *name && newest.is_none_or(|newest| newest.id == it.id))
        };
        if is_among(&NETWORK_ERRORS) && !left.is_empty() {
            docker::remove_networks(model.name()).await?;
        } else if is_among(&PORT_ERRORS) || is_among(&cure::STALE) || !left.iter().any(is_old) {
            return Err(error);
        }
        warn!(services = ?left, "replacing the containers of an earlier run");
        model.run(parent, &[&up[..], &["--force-recreate"], &left].concat()).await
    }
}
