//! Watches the replicated Docker volumes of a project, so that no container starts on one that a prune has emptied.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::{DirEntryExt as _, MetadataExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use jiff::Timestamp;
use sfha_drivers::volume::project_started;
use tokio::task::spawn_blocking;
use tokio::time::Instant;
use tracing::warn;

use super::super::data;
use super::super::emptied::{Files, Look, Users};
use super::super::mounts::{Mount, list};
use super::Run;
use crate::io::docker::{self, events};

/// Time between two looks while nothing starts. A queue that is often empty must not have the record written all the time.
const INTERVAL: Duration = Duration::from_secs(5);

/// So many entries of a volume stand for all its files.
const SAMPLE: usize = 100;

/// What the volumes held at the last look.
pub struct Samples {
    taken: Timestamp,
    due: Instant,
    /// By volume: some of its entries, with their inodes.
    entries: BTreeMap<String, Vec<(PathBuf, u64)>>,
}

impl Samples {
    pub fn new() -> Self {
        Self { taken: Timestamp::now(), due: Instant::now(), entries: BTreeMap::new() }
    }

    pub fn is_due(&self) -> bool {
        self.due <= Instant::now()
    }
}

/// Some entries of a folder, and whether it has changed since the project's volume `live` was taken over.
fn sample(folder: &str, live: Option<&Path>) -> io::Result<(Vec<(PathBuf, u64)>, bool)> {
    let entries = fs::read_dir(folder)?.take(SAMPLE).map(|it| it.map(|it| (it.path(), it.ino())));
    let (entries, changed) = (entries.collect::<io::Result<_>>()?, fs::metadata(folder)?.modified()?);
    Ok((entries, live.and_then(project_started).is_none_or(|it| it <= changed)))
}

async fn users(volume: &str) -> io::Result<Users> {
    let all = docker::users_of_volume(volume).await?;
    Ok(match all.iter().any(docker::Listed::is_running) {
        true => Users::Running,
        false if all.is_empty() => Users::None,
        false => Users::Down,
    })
}

impl Run<'_> {
    fn volumes_of(&self, service: &str) -> impl Iterator<Item = String> {
        let model = &self.prepared.model;
        list(&model.service(service)["volumes"])
            .filter_map(|it| Some(model.volume_name(Mount::read(it)?.source?)))
    }

    /// Brings the record up to date. The look `is_last` once the project has stopped.
    pub(super) async fn look_at_volumes(&mut self, is_last: bool) -> io::Result<()> {
        let mut samples = Samples { due: Instant::now() + INTERVAL, ..Samples::new() };
        let (mut all, mut wanted) = (BTreeSet::new(), BTreeSet::new());
        for service in self.slots.keys() {
            all.extend(self.volumes_of(service));
            if !self.standing(service).is_left_alone() {
                wanted.extend(self.volumes_of(service));
            }
        }
        let (known, mut now) = (self.book.lock().await.record.volumes.clone(), BTreeMap::new());
        for name in all {
            let Some(folder) = data::replicated_volume(&name, &self.settings.replicated).cloned() else {
                continue;
            };
            let (known, file) = (known.get(&name).copied(), self.settings.record_file.clone());
            let sampled = spawn_blocking(move || sample(&folder, file.as_deref().and_then(Path::parent)));
            let Ok((entries, has_changed_here)) = sampled.await? else {
                now.extend(known.map(|it| (name, it)));
                continue;
            };
            let (has_files, is_left) = (!entries.is_empty(), !wanted.contains(&name));
            let look = Look { has_files, has_changed_here, is_left, is_last };
            let users = if look.needs_users(known) { users(&name).await? } else { Users::None };
            now.extend(look.judge(known, users).map(|it| (name.clone(), it)));
            samples.entries.insert(name, entries);
        }
        self.samples = samples;
        self.record_volumes(now).await;
        Ok(())
    }

    /// A prune can also come while Compose is on its way to create a container. That container is removed again.
    pub(super) async fn look_after_start(&mut self, services: &[&str]) -> io::Result<()> {
        let mut now = self.book.lock().await.record.volumes.clone();
        for name in BTreeSet::from_iter(services.iter().flat_map(|it| self.volumes_of(it))) {
            let entries = self.samples.entries.get(&name).cloned().unwrap_or_default();
            let is_gone =
                |(path, inode): &(PathBuf, u64)| !path.symlink_metadata().is_ok_and(|it| it.ino() == *inode);
            if spawn_blocking(move || !entries.is_empty() && entries.iter().all(is_gone)).await?
                && events::has_pruned_volumes(self.samples.taken).await?
            {
                for container in self.book.lock().await.look().await? {
                    if services.contains(&container.service()) && container.volumes().any(|it| *it == name) {
                        docker::kill_and_remove(&container.id).await?;
                    }
                }
                now.insert(name, Files::Emptied);
            }
        }
        self.record_volumes(now).await;
        Ok(())
    }

    async fn record_volumes(&self, now: BTreeMap<String, Files>) {
        let mut book = self.book.lock().await;
        for (volume, files) in &now {
            if *files == Files::Emptied && book.record.volumes.get(volume) != Some(files) {
                warn!(volume, "a Docker volume was emptied while its containers were down");
            }
        }
        book.record.volumes = now;
        book.save().await;
    }

    pub(super) async fn has_emptied_volume(&self, service: &str) -> bool {
        let book = self.book.lock().await;
        self.volumes_of(service).any(|it| book.record.volumes.get(&it) == Some(&Files::Emptied))
    }
}
