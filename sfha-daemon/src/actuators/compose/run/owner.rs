//! Follows what the owner of a running project does to it: a stop is recorded, and new files are read.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;
use sfha_drivers::volume::note_project_again;
use tokio::time::Instant;
use tracing::{info, warn};

use super::super::data::{self, Fresh};
use super::super::model::Model;
use super::super::notes::{Note, Settings};
use super::super::record::Stop;
use super::super::standing::Standing;
use super::super::supervision::{Life, Policy};
use super::super::{boot_id, reason};
use super::Run;
use super::dormant::Dormant;
use super::launch::Slot;
use crate::io::docker::{self, Container, Health, Info};

/// A tool is done with a project once it has changed no container for this long.
const QUIET_TIME: Duration = Duration::from_secs(3);

/// The same if a container has yet to pass its health check, for which the tool may wait. Docker checks after 30 s by default.
const FIRST_CHECK_TIME: Duration = Duration::from_secs(35);

/// A container that is down for longer is not just being replaced.
const REPLACEMENT_MS: i64 = 10_000;

/// How long a prune may go on after it has removed a container.
const PRUNE_TIME: Duration = Duration::from_secs(10);

/// What the owner has done lately.
#[derive(Default)]
pub struct Traces {
    /// The settings of all containers so far, by the digest with which Compose labels them.
    pub hashes: BTreeSet<String>,
    /// The services that the owner has started without their data, while sfha replaces their containers.
    pub without_data: BTreeSet<String>,
    /// When a container was last created or removed, until the project has been read again.
    changed: Option<Instant>,
    started: Option<Instant>,
    /// When Docker was last seen stopped.
    stopped_docker: Option<Instant>,
    /// The owner has removed a container during this run.
    has_removed: bool,
    /// The owner has run Compose on the project's files. That approves them, as `sfha service restart` does.
    has_run_compose: bool,
}

impl Traces {
    pub fn notice_removal(&mut self) {
        (self.changed, self.has_removed) = (Some(Instant::now()), true);
    }

    pub fn notice_start(&mut self) {
        self.started = Some(Instant::now());
    }

    /// Its containers start again after that.
    pub fn notice_docker_stop(&mut self) {
        self.stopped_docker = Some(Instant::now());
        self.notice_start();
    }

    pub fn has_stopped_docker_within(&self, time: Duration) -> bool {
        self.stopped_docker.is_some_and(|it| it.elapsed() < time)
    }

    /// An updater copies the settings of the container that it replaces, and reads no file.
    pub fn notice_container(&mut self, container: &Container, is_confined: bool) {
        self.has_run_compose |= !is_confined && !self.hashes.contains(container.config_hash());
        self.changed = Some(Instant::now());
        self.notice_start();
    }

    /// Whether the project has been read since the owner's last change.
    pub fn is_done(&self) -> bool {
        self.changed.is_none()
    }

    pub fn has_started_within(&self, time: Duration) -> bool {
        self.started.is_some_and(|it| it.elapsed() < time)
    }
}

/// Brings the new anonymous volumes of `adopted` containers into the replicated folders, and removes these containers.
/// Returns them.
pub async fn bring_in_volumes(
    written: &Model,
    info: &Info,
    settings: &Settings,
    adopted: &BTreeSet<String>,
) -> Vec<Container> {
    let mut removed = Vec::new();
    let all = async {
        if adopted.is_empty() || settings.replicated.is_empty() {
            return Ok(());
        }
        for container in docker::containers_of_name(written.name()).await? {
            let fresh = data::fresh_volumes(written, info, &settings.replicated, &container).await?;
            if fresh.is_empty() || !adopted.contains(&container.id) {
                continue;
            }
            docker::stop(&container.id, settings.stop_timeout).await?;
            if let Err(error) = bring_in(&fresh, info).await {
                warn!(service = container.service(), %error, "the files of a new anonymous volume are not replicated");
                if container.state.running {
                    docker::start(&container.id).await?;
                }
                continue;
            }
            docker::remove(&container.id).await?;
            removed.push(container);
        }
        anyhow::Ok(())
    };
    if let Err(error) = all.await {
        warn!(%error, "cannot look for new anonymous volumes");
    }
    removed
}

async fn bring_in(all: &[Fresh], info: &Info) -> Result<()> {
    for fresh in all {
        fresh.bring_in(info).await?;
    }
    Ok(())
}

impl Run<'_> {
    /// Reads the project again once the owner's tool is done with it.
    pub(super) async fn follow_owner(&mut self) {
        let time_for = |it: &Container| match () {
            // Compose starts it once those that it depends on are up.
            () if it.has_never_run() => self.settings.start_timeout,
            () if it.state.running && it.health() == Health::Starting => FIRST_CHECK_TIME,
            () => QUIET_TIME,
        };
        let patience = self.watched.iter().map(|it| time_for(&it.container)).max().unwrap_or(QUIET_TIME);
        if self.owner.changed.take_if(|it| it.elapsed() >= patience).is_some()
            && let Err(error) = self.read_again().await
        {
            let reason = reason::without_secrets(&format!("{error:#}"), &self.prepared.model);
            warn!(reason, "cannot read the project again: its earlier version stays in use");
        }
    }

    /// Docker spares a container that it is about to restart, but a prune takes one that sfha is about to restart. It is
    /// then created again.
    pub(super) async fn settle_vanished(&mut self) {
        for slot in self.slots.values_mut() {
            let Slot::Vanished(container, since) = slot else { continue };
            match container.was_pruned().await.ok().flatten() {
                Some(true) => {
                    info!(
                        service = container.service(),
                        "a prune has removed a container between two of its runs"
                    );
                    *slot = Slot::pending();
                }
                None if since.elapsed() < PRUNE_TIME => {}
                Some(false) | None => *slot = Slot::Launched,
            }
        }
    }

    async fn read_again(&mut self) -> Result<()> {
        if std::mem::take(&mut self.owner.has_run_compose)
            && let Ok(model) = self.project.read_model().await
        {
            self.project.note(Note::Approved, &model.digest());
            if let Some(live) = &self.settings.own_volume
                && let Err(error) = note_project_again(live, self.project.folder.as_ref())
            {
                warn!(%error, "cannot note the project's files for a restore");
            }
        }
        let read = self.project.approved_model().await;
        let adopted = self.book.lock().await.record.adopted.clone();
        let written = read.as_ref().unwrap_or(&self.prepared.written);
        for removed in bring_in_volumes(written, &self.info, &self.settings, &adopted).await {
            let is_touched =
                |it: &Container| it.id == removed.id || it.host_config.network_mode.ends_with(&removed.id);
            for watched in self.watched.extract_if(.., |it| is_touched(&it.container)) {
                let slot = match watched.supervision.life {
                    Life::Running { .. } | Life::Pausing { .. } => Slot::pending(),
                    Life::Stopped => {
                        self.dormant.insert(watched.container.service().to_owned(), Dormant::new());
                        Slot::Stopped
                    }
                    Life::Ended { .. } => Slot::Empty,
                };
                let service = watched.container.service().to_owned();
                if watched.misses_data && matches!(watched.supervision.life, Life::Running { .. }) {
                    self.owner.without_data.insert(service.clone());
                }
                self.slots.insert(service, slot);
            }
        }
        self.prepared = self.project.prepare(read?, &self.info, &self.settings).await?;
        let (written, mut book) = (&self.prepared.written, self.book.lock().await);
        book.set_model(written);
        let is_left = |it: &String| {
            written.has_service(it) || self.watched.iter().any(|own| own.container.service() == it)
        };
        // A project without any service would count as failed.
        if self.slots.keys().any(is_left) {
            self.slots.retain(|it, _| is_left(it));
            book.record.images.retain(|it, _| is_left(it));
        }
        for watched in self.watched.iter_mut().filter(|it| written.has_service(it.container.service())) {
            watched.supervision.policy = Policy::of(written.service(watched.container.service()));
        }
        self.published = None;
        book.look().await?;
        Ok(())
    }

    /// Records the services of which the owner has stopped or removed all containers, and those that wait.
    pub(super) async fn record_stops(&mut self) {
        let (now, mut book) = (jiff::Timestamp::now().as_millisecond(), self.book.lock().await);
        let mut earlier = std::mem::take(&mut book.record.stops);
        // After `docker compose down`, the jobs and what was waiting are gone with the rest.
        if self.watched.is_empty() && self.owner.has_removed && earlier.values().any(|it| it.has_lasted) {
            self.slots.values_mut().for_each(|it| *it = Slot::Launched);
        }
        for (service, slot) in &self.slots {
            let mut own = self.watched.iter().filter(|it| it.container.service() == service).peekable();
            let is_removed = matches!(slot, Slot::Launched) && own.peek().is_none();
            if matches!(slot, Slot::Launched | Slot::Stopped)
                && own.all(|it| it.supervision.life == Life::Stopped && !it.container.state.running)
            {
                let new = || Stop { at: now, boot: boot_id(), is_removed, has_lasted: false };
                let stop = earlier.remove(service).unwrap_or_else(new);
                let has_lasted = stop.has_lasted || now - stop.at >= REPLACEMENT_MS;
                book.record.stops.insert(service.clone(), Stop { is_removed, has_lasted, ..stop });
            }
        }
        let held =
            self.slots.iter().filter(|(_, slot)| matches!(slot, Slot::Waiting(Standing::Lacking(_), _)));
        book.record.held = held.map(|(service, _)| service.clone()).collect();
        book.save().await;
    }
}
