//! Adopts the containers that the project's owner or a tool creates while the project runs, as they are.
//!
//! Three things cannot wait until the project's unit is done with other work: the [`Record`] gets the container's image,
//! Docker loses the right to restart the container, and the lease gets its control group.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::sync::{Mutex, watch};
use tracing::{info, warn};

use super::model::Model;
use super::notes::Note;
use super::record::{Ran, Record};
use super::supervision::Policy;
use super::{Project, local_image, mounts};
use crate::io::cgroups;
use crate::io::docker::{self, Container, Listed, events, images};
use crate::storage::files;

/// Pause before Docker is asked again for its events.
const RECONNECT_PAUSE: Duration = Duration::from_secs(1);

/// What is known of a project's containers.
pub struct Book {
    project: Project,
    pub record: Record,
    /// The record's file in the project's volume, and what it contains.
    file: Option<PathBuf>,
    saved: Record,
    is_unsaved: bool,
    /// The names of the images in the project's files, by service.
    names: BTreeMap<String, String>,
    real_folder: String,
    /// The IDs of the containers of earlier runs.
    old: BTreeSet<String>,
    /// The IDs of the other containers that have been listed.
    known: BTreeSet<String>,
    /// The restart policies that adopted containers came with, by their IDs.
    pub policies: BTreeMap<String, Policy>,
    groups: BTreeSet<String>,
}

impl Book {
    pub fn new(project: &Project, record: Record, file: Option<PathBuf>, old: &[Container]) -> Self {
        Self {
            project: project.clone(),
            saved: Record::default(),
            record,
            file,
            is_unsaved: false,
            names: BTreeMap::new(),
            real_folder: mounts::resolved(&project.folder),
            old: old.iter().map(|it| it.id.clone()).collect(),
            known: BTreeSet::new(),
            policies: BTreeMap::new(),
            groups: BTreeSet::new(),
        }
    }

    /// Takes the version of the project that runs from now on.
    pub fn set_model(&mut self, written: &Model) {
        written.name().clone_into(&mut self.record.project);
        self.names = written.services().map(|(it, _)| (it.clone(), written.image_of(it))).collect();
    }

    pub fn is_old(&self, container: &Container) -> bool {
        self.old.contains(&container.id)
    }

    /// Writes the record if it has changed. A full volume must not stop the project, so a later call tries again.
    pub async fn save(&mut self) {
        if self.saved == self.record {
            return;
        }
        self.project.note(Note::Record, &self.record);
        let (file, text) = (self.file.clone(), serde_json::to_vec(&self.record).unwrap_or_default());
        let written =
            files::off_loop(move || file.map_or(Ok(()), |it| files::write_atomic(&it, &text, 0o600))).await;
        match &written {
            Ok(()) => self.saved.clone_from(&self.record),
            Err(failure) if !self.is_unsaved => warn!(%failure, "cannot record the images of the project"),
            Err(_) => {}
        }
        self.is_unsaved = written.is_err();
    }

    /// Returns the project's containers, the newest first, and adopts those that are new.
    pub async fn look(&mut self) -> io::Result<Vec<Container>> {
        let mut listed = docker::list_of_name(&self.record.project).await?;
        listed.retain(|it| {
            self.names.contains_key(it.service())
                || [&*self.project.folder, &self.real_folder].contains(&it.folder())
        });
        // A migration by `compose run` writes the files of a service that is down.
        let mut one_offs = docker::list_of_one_offs(&self.record.project).await?;
        one_offs.retain(|it| !it.has_exited() && self.names.contains_key(it.service()));
        let mut seen = BTreeSet::new();
        for container in listed.iter().chain(&one_offs) {
            let is_new = !self.old.contains(&container.id) && self.known.insert(container.id.clone());
            if (container.is_running() || is_new) && seen.insert(container.service()) {
                self.record_image(container).await?;
            }
        }
        self.known.retain(|id| listed.iter().chain(&one_offs).any(|it| it.id == *id));
        self.save().await;
        let mut all = Vec::new();
        for Listed { id, .. } in &listed {
            all.extend(docker::container(id).await?);
        }
        let groups = all.iter().filter_map(|it| self.project.group_outside(it)).collect();
        if self.groups != groups {
            self.groups = groups;
            self.project.note(Note::Adopted, &self.groups);
        }
        self.record.adopted.retain(|id| all.iter().any(|it| it.id == *id));
        for container in all.iter().filter(|it| it.state.running || !self.old.contains(&it.id)) {
            if !self.project.has_created(container) && self.record.adopted.insert(container.id.clone()) {
                info!(service = container.service(), "adopting a container that was created outside sfha");
            }
            if container.restarts() {
                self.policies.insert(container.id.clone(), Policy::named(container.restart_policy(), None));
                // Docker refuses this for a container that is being removed. The next look tries again.
                if let Err(error) = docker::forbid_restarts(&container.id).await {
                    warn!(service = container.service(), %error, "cannot turn off Docker's restarts");
                }
            }
        }
        self.save().await;
        Ok(all)
    }

    async fn record_image(&mut self, container: &Listed) -> io::Result<()> {
        let (service, ran) = (container.service(), self.record.images.get(container.service()));
        let written = self.names.get(service).unwrap_or(&container.image);
        if ran.is_some_and(|it| it.image.id == container.image_id && it.written == *written) {
            return Ok(());
        }
        let Some(image) = images::inspect(&container.image_id).await? else { return Ok(()) };
        let is_as_written = local_image(written).await?.is_some_and(|it| it.is_same(&image));
        if is_as_written || ran.is_none_or(|it| !it.image.is_same(&image)) {
            let name = if is_as_written { written } else { &container.image };
            self.record.images.insert(service.to_owned(), Ran::new(image, name, written));
        }
        Ok(())
    }
}

/// Looks at the containers whenever Docker reports a change, and then sends word.
pub async fn follow(book: &Mutex<Book>, changed: &watch::Sender<()>) -> Infallible {
    loop {
        let name = book.lock().await.record.project.clone();
        if let Ok(mut changes) = events::changes(Some(&name)).await {
            while book.lock().await.look().await.is_ok() {
                changed.send_replace(());
                if changes.next().await.is_err() {
                    break;
                }
            }
        }
        tokio::time::sleep(RECONNECT_PAUSE).await;
    }
}

impl Project {
    /// The control group of a container that runs outside the project's slice.
    fn group_outside(&self, container: &Container) -> Option<String> {
        let group = cgroups::of_process(container.state.pid).filter(|_| container.state.running)?;
        own_group(&group, &container.id).filter(|it| !Path::new(it).starts_with(self.group()))
    }

    /// Whether a container runs in a control group that is neither in the slice nor its own.
    pub(super) fn has_escaped(&self, container: &Container) -> bool {
        let is_beyond = |it: String| !Path::new(&it).starts_with(self.group()) && !it.contains(&container.id);
        container.state.running && cgroups::of_process(container.state.pid).is_some_and(is_beyond)
    }

    /// The control groups of the adopted containers that run.
    #[must_use]
    pub fn adopted_groups(&self) -> BTreeSet<String> {
        self.noted(Note::Adopted).unwrap_or_default()
    }
}

/// The group that Docker has made for a container, from that of its main process, which may have moved further down.
fn own_group(group: &str, id: &str) -> Option<String> {
    let named = |it: &&Path| it.file_name().is_some_and(|name| name.to_string_lossy().contains(id));
    Some(Path::new(group).ancestors().filter(named).last()?.to_string_lossy().into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_group_with_the_id_of_a_container_is_its_own() {
        for (group, expected) in [
            ("/system.slice/docker-1f.scope", Some("/system.slice/docker-1f.scope")),
            ("/system.slice/docker-1f.scope/init.scope", Some("/system.slice/docker-1f.scope")),
            ("/docker/1f/docker/1f", Some("/docker/1f")),
            ("/system.slice/docker.service", None),
        ] {
            assert_eq!(own_group(group, "1f").as_deref(), expected);
        }
    }
}
