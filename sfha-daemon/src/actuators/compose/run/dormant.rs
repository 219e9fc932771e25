//! The services that their owner has stopped or removed in an earlier run. The owner may start them at any time, with
//! Docker or with Compose, and they must then have the image that their files may meet.

use anyhow::{Context as _, Result};
use sfha_proto::status::ProjectFailure;
use tokio::time::Instant;
use tracing::warn;

use super::super::supervision::Observation;
use super::super::{local_image, reason};
use super::Run;
use super::launch::{LACK_INTERVAL, LONGEST_RETRY, Slot, Supply};
use crate::io::docker;

/// A service that does not have that image yet.
pub struct Dormant {
    due: Instant,
    /// This node has been found to lack it.
    pub lacks_image: bool,
}

impl Dormant {
    pub fn new() -> Self {
        Self { due: Instant::now(), lacks_image: false }
    }
}

impl Run<'_> {
    /// Takes care of one of them.
    pub(super) async fn tend_dormant(&mut self) -> Result<()> {
        // Its owner has started it.
        self.dormant.retain(|service, _| self.watched.iter().all(|it| it.container.service() != service));
        let due = self.dormant.extract_if(.., |_, it| it.due <= Instant::now()).next();
        let Some((service, _)) = due.filter(|(it, _)| self.prepared.written.has_service(it)) else {
            return Ok(());
        };
        let is_stopped = matches!(self.slots.get(&service), Some(Slot::Stopped));
        let name = self.prepared.written.image_of(&service);
        // Without any image of that name, Compose starts no old one.
        if !is_stopped && local_image(&name).await.context(ProjectFailure::NoDocker)?.is_none() {
            return Ok(());
        }
        let pause = match self.provide_image(&service).await.context(ProjectFailure::NoDocker)? {
            Supply::Ready if is_stopped => return self.create_stopped(service).await,
            Supply::Ready => return Ok(()),
            Supply::Awaited => LACK_INTERVAL,
            Supply::Unpulled(_) => LONGEST_RETRY,
        };
        // The container that an earlier run has left on this node has an older image.
        for stale in self.containers().await?.iter().filter(|it| it.service() == service && !it.state.running)
        {
            docker::remove(&stale.id).await.context(ProjectFailure::NoDocker)?;
        }
        self.dormant.insert(service, Dormant { due: Instant::now() + pause, lacks_image: true });
        Ok(())
    }

    /// Creates the container of a service that stays stopped, for `docker start`.
    async fn create_stopped(&mut self, service: String) -> Result<()> {
        let before = self.containers().await?;
        let model = self.model_for(&[&service], &before).await.context(ProjectFailure::NoDocker)?;
        let create = async || {
            self.replace_other_images(&model, &[&service], &before).await?;
            model.run(&self.parent, &["up", "--no-start", "--no-deps", &service]).await
        };
        if let Err(error) = create().await {
            let reason = reason::without_secrets(&error.to_string(), &self.prepared.model);
            warn!(service, reason, "cannot create a container that stays stopped");
        }
        self.slots.insert(service.clone(), Slot::Launched);
        for container in self.containers().await?.into_iter().filter(|it| it.service() == service) {
            self.watch(container).await.observe(Observation::StoppedByOwner);
        }
        Ok(())
    }
}
