//! Starts each service of a project as soon as it can start. One that cannot holds up only those that need it.
//!
//! Compose does not wait for the conditions of `depends_on`: it would give up on a container that is about to be restarted.

use std::io;
use std::time::Duration;

use anyhow::{Context as _, Result};
use sfha_proto::status::{ContainerProblem, ProjectFailure};
use tokio::time::Instant;
use tracing::{info, warn};

use super::super::absence::Places;
use super::super::cure::{self, Trouble};
use super::super::model::Model;
use super::super::record::{Choice, Offer, Ran};
use super::super::standing::{self, Dependency, Standing};
use super::super::supervision::Observation;
use super::super::{local_image, plan, reason};
use super::Run;
use crate::io::docker::images::{self, Image};
use crate::io::docker::{self, Container};

/// How often a service that lacks its data or its image looks for them.
pub const LACK_INTERVAL: Duration = Duration::from_secs(1);

/// The pause after a start that Docker has refused is as long as the project has run, within these limits.
const SHORTEST_RETRY: Duration = Duration::from_secs(10);
pub const LONGEST_RETRY: Duration = Duration::from_secs(120);

/// What a run has done about a Compose service.
#[derive(Debug, Clone)]
pub enum Slot {
    /// It has not been started, for that reason. The next attempt is due at that time.
    Waiting(Standing, Instant),
    /// Its owner has stopped it in an earlier run. It gets a container that the owner can start.
    Stopped,
    /// Its containers are watched. Without any, its owner has removed them.
    Launched,
    /// Its container has gone at that time, while sfha was to restart it. Unless a prune has taken it, its owner has.
    Vanished(Box<Container>, Instant),
    /// It needs no container: it has no replicas, or it was a job that has ended.
    Empty,
}

/// Whether this node has the image that the files of a service may meet.
pub enum Supply {
    Ready,
    /// It has to come from another node, or by its digest.
    Awaited,
    Unpulled(anyhow::Error),
}

impl Slot {
    pub fn pending() -> Self {
        Self::Waiting(Standing::Pending, Instant::now())
    }

    fn lacking(problem: ContainerProblem) -> Self {
        Self::Waiting(Standing::Lacking(problem), Instant::now() + LACK_INTERVAL)
    }
}

impl Run<'_> {
    /// Starts the services that have nothing to wait for, with one call of Compose. Returns whether there were any.
    pub(super) async fn launch(&mut self) -> Result<bool> {
        let is_due = |slot: &Slot| matches!(slot, Slot::Waiting(_, at) if *at <= Instant::now());
        if !self.slots.values().any(is_due) {
            return Ok(false);
        }
        let (model, mut batch, mut to_pull) = (self.prepared.written.clone(), Vec::new(), Vec::new());
        for service in plan::layers(&model).concat() {
            if !self.slots.get(service).is_some_and(is_due) {
                continue;
            }
            let mut dependencies = Vec::new();
            for need in plan::needs(&model, service) {
                let standing = (!batch.contains(&need.service)).then(|| self.standing(need.service));
                let mut is_met = matches!(self.slots.get(need.service), Some(Slot::Empty) | None);
                for watched in self.watched.iter_mut().filter(|it| it.container.service() == need.service) {
                    is_met = watched.meets(need.until).await;
                    if !is_met {
                        break;
                    }
                }
                dependencies.push(Dependency { need, standing, is_met });
            }
            let slot = match standing::wait(&dependencies, self.served.contains(service), self.is_late()) {
                Some(standing) => Slot::Waiting(standing, Instant::now()),
                None if !self.owner.without_data.contains(service) && self.lacks(service).await => {
                    Slot::lacking(ContainerProblem::NoData)
                }
                None if local_image(&model.image_of(service))
                    .await
                    .context(ProjectFailure::NoDocker)?
                    .is_none() =>
                {
                    to_pull.push(service);
                    continue;
                }
                None => {
                    batch.extend(self.admit(service).await?);
                    continue;
                }
            };
            self.slots.insert(service.to_owned(), slot);
        }
        // A registry may hang, so what has its image starts first.
        if batch.is_empty() {
            for service in to_pull {
                batch.extend(self.admit(service).await?);
            }
        }
        if batch.is_empty() {
            return Ok(false);
        }
        // Compose gives up on all services at the first error.
        for service in self.up(&batch).await? {
            self.up(&[service]).await?;
        }
        Ok(true)
    }

    /// Returns the service if it has the image that its files may meet, and lets it wait otherwise.
    async fn admit<'a>(&mut self, service: &'a str) -> Result<Option<&'a str>> {
        let slot = match self.provide_image(service).await.context(ProjectFailure::NoDocker)? {
            Supply::Ready => return Ok(Some(service)),
            Supply::Awaited => Slot::lacking(ContainerProblem::NoImage),
            Supply::Unpulled(error) => self.refused(service, &error),
        };
        self.slots.insert(service.to_owned(), slot);
        Ok(None)
    }

    fn refused(&self, service: &str, error: &anyhow::Error) -> Slot {
        let reason = reason::without_secrets(&format!("{error:#}"), &self.prepared.model);
        warn!(service, reason, "a container does not start");
        let retry = Instant::now() + self.begun.elapsed().clamp(SHORTEST_RETRY, LONGEST_RETRY);
        Slot::Waiting(Standing::Broken(ContainerProblem::NotStarted, reason), retry)
    }

    /// Restarts Docker if that may end its refusal to start a service with the project. Returns whether it has done so.
    async fn cure(&mut self, service: &str, error: &anyhow::Error) -> bool {
        let (Some(start), model) = (&self.start, &self.prepared.model) else { return false };
        let (refusal, trouble) = (format!("{error:#}"), Trouble::Refusal { project: model.name(), service });
        let has_restarted = cure::blames_docker(&refusal).await
            && start.cure(trouble, &reason::without_secrets(&refusal, model)).await;
        for watched in self.watched.iter_mut().filter(|it| has_restarted && it.has_ended()) {
            watched.observe(Observation::EndedWithDocker);
        }
        has_restarted
    }

    /// Returns the services that have not started, and may not be to blame.
    async fn up<'a>(&mut self, services: &[&'a str]) -> Result<Vec<&'a str>> {
        let before = self.containers().await?;
        let model = self.model_for(services, &before).await.context(ProjectFailure::NoDocker)?;
        let options = std::mem::take(&mut self.options);
        let outcome = async {
            self.replace_other_images(&model, services, &before).await?;
            self.project.up(&model, &self.parent, options, services, &self.old).await
        }
        .await;
        if let ([service], Err(error)) = (services, &outcome)
            && self.cure(service, error).await
        {
            self.follow(self.containers().await?).await?;
            return self.restart_due().await.map(|()| Vec::new());
        }
        let (all, mut untried) = (self.containers().await?, Vec::new());
        let is_idle = |new: &Container| {
            let is_unchanged =
                |old: &Container| old.id == new.id && old.state.started_at == new.state.started_at;
            !new.state.running && (new.has_never_run() || before.iter().any(is_unchanged))
        };
        for service in services {
            let own = Vec::from_iter(all.iter().filter(|it| it.service() == *service));
            let slot = match &outcome {
                Err(_) if !own.iter().all(|it| is_idle(it)) => Slot::Launched,
                Err(_) if services.len() > 1 => {
                    untried.push(*service);
                    continue;
                }
                Err(error) => self.refused(service, error),
                Ok(()) if own.is_empty() => Slot::Empty,
                Ok(()) => Slot::Launched,
            };
            if matches!(slot, Slot::Launched) {
                Trouble::Refusal { project: model.name(), service }.end();
                let misses_data = self.owner.without_data.remove(*service);
                for container in own.into_iter().filter(|it| !is_idle(it)) {
                    self.watch(container.clone()).await.misses_data = misses_data;
                }
            }
            self.slots.insert((*service).to_owned(), slot);
        }
        self.follow(all).await?;
        Ok(untried)
    }

    /// The model for a call of Compose that may create the containers of `services`. It names their anonymous volumes.
    /// Compose hands those on from the old container, but a prune may have removed that one, even during the call.
    pub(super) async fn model_for(&self, services: &[&str], all: &[Container]) -> io::Result<Model> {
        let mut model = self.prepared.model.clone();
        for service in services {
            let newest = all.iter().find(|it| it.service() == *service);
            for (target, last) in Places::last_anonymous(self.project, service) {
                if let Some(name) = newest.map_or(last, |it| it.volume_at(&target)?.name.clone())
                    && !model.has_source_for(service, &target)
                    && docker::volume(&name).await?.is_some()
                {
                    model.name_volume(service, &target, &name);
                }
            }
        }
        Ok(model)
    }

    /// Replaces the containers that have another image than the one that their service is to start with. Compose goes
    /// by a label, and an updater copies that label to a container with a new image.
    pub(super) async fn replace_other_images(
        &self,
        model: &Model,
        services: &[&str],
        all: &[Container],
    ) -> Result<()> {
        let images = self.book.lock().await.record.images.clone();
        let has_other =
            |it: &&Container| images.get(it.service()).is_some_and(|ran| ran.image.id != it.image);
        let mut stale = services.to_vec();
        stale.retain(|service| all.iter().filter(has_other).any(|it| it.service() == *service));
        if stale.is_empty() {
            return Ok(());
        }
        let replace = ["up", "--no-start", "--no-deps", "--force-recreate"];
        model.run(&self.parent, &[&replace[..], &stale].concat()).await
    }

    /// Makes Compose use the image that the service's files may meet, and records it.
    pub(super) async fn provide_image(&mut self, service: &str) -> io::Result<Supply> {
        let (name, is_asked) = (self.prepared.written.image_of(service), self.asked.is_some());
        let ran = self.book.lock().await.record.images.get(service).cloned();
        let mut named = local_image(&name).await?;
        let last = match &ran {
            Some(ran) if named.as_ref().is_some_and(|it| it.is_same(&ran.image)) => named.clone(),
            Some(ran) => images::find(&ran.image).await?,
            None => None,
        };
        let missing = Offer { name: &name, named: None, has_last: last.is_some(), is_asked };
        let is_pulled = named.is_none() && self.prepared.written.service(service)["build"].is_null();
        // The image is seen before it starts: a registry that has withdrawn a version gives an older one.
        if is_pulled && ran.as_ref().is_some_and(|it| it.choose(&missing) == Choice::Named) {
            if let Err(error) = self.prepared.model.run(&self.parent, &["pull", "--quiet", service]).await {
                return Ok(Supply::Unpulled(error));
            }
            named = local_image(&name).await?;
        }
        let (offer, mut book) = (Offer { named: named.as_ref(), ..missing }, self.book.lock().await);
        let record = &mut book.record;
        let next = match (ran, last) {
            (Some(ran), last) if ran.choose(&offer) == Choice::Last => {
                let Some(image) = last else {
                    if self.logged.insert(ran.image.id.clone()) {
                        let Ran { name, image: Image { id, digests, .. }, .. } = &ran;
                        warn!(
                            service,
                            name,
                            id,
                            ?digests,
                            "waiting for the image that has last written the files"
                        );
                    }
                    return Ok(Supply::Awaited);
                };
                info!(service, name, id = image.id, "starting the image that has last written the files");
                let is_shared = record.images.values().any(|it| it.name == name && !it.image.is_same(&image))
                    || images::has_users_outside(&named.unwrap_or_default().id, &record.project).await?;
                // With the name, the owner's own `docker compose up` gets this image, too.
                if ran.name == name && !name.contains('@') && !is_shared {
                    images::tag(&image.id, &name).await?;
                } else {
                    self.prepared.model.set_image(service, image.id.clone());
                }
                Some(Ran { image, ..ran })
            }
            (Some(ran), Some(image)) if Some(&image) == named.as_ref() => {
                Some(Ran { image, name: name.clone(), written: name, ..ran })
            }
            _ => named.map(|image| Ran::new(image, &name, &name)),
        };
        record.images.extend(next.map(|it| (service.to_owned(), it)));
        book.save().await;
        Ok(Supply::Ready)
    }
}
