//! What a node had at a path before the volume took its place. It is kept as `*.sfha-old-DATE` on the
//! [shelf], and gets no more writes:
//!
//! | who else uses the folder | what happens |
//! |---|---|
//! | a program that uses its path | it finds a locked placeholder, or the mount |
//! | a container | it is stopped, and started again on the mount |
//! | a program with a file open for writing | sfha waits until it is closed |
//! | a program that has entered the folder | the original is locked until it has left. If it cannot be locked, sfha waits |
//!
//! Each step is in the volume's state before it is taken, so that it is finished or undone after a crash.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::Result;

use super::containers::Container;
use super::direct::Direct;
use super::store::{Store, Writer};
use super::{containers, folders, open_files, parents, shelf, shield, survey, tree};
use crate::plan::volume::folder::{Content, Recovery, Replacement, must_be_left};
use crate::plan::volume::state::{Handle, Original, OutdatedContainer};
use crate::system;

/// How long sfha waits for a write that is under way.
pub const WRITE_TIMEOUT: Duration = Duration::from_secs(60);

const MAX_NAMED: usize = 10;

impl Original {
    fn is_in_use(&self) -> bool {
        self.handles.iter().any(Handle::is_open)
    }

    /// Waits for the writes that are under way, and returns the handles that the lock must stop, because a busy program
    /// never pauses by itself. If the original cannot be locked, waits until all programs have left it.
    fn wait_until_lockable(&self, limit: Duration) -> Result<Vec<Handle>> {
        let handles = open_files::find(&self.kept);
        if must_be_left(!handles.is_empty(), || tree::is_lockable(&self.kept)) {
            open_files::wait_for_writers(|| Ok(open_files::find(&self.kept)), limit)?;
            return Ok(Vec::new());
        }
        open_files::wait_closed(&handles, limit).map(|()| handles)
    }

    /// Waits until no file of the original is open for writing. Most file systems accept writes to a file that was
    /// opened before it was locked. If the lock has failed, this also waits until all programs have left the original.
    pub fn wait_for_open_files(&self) -> Result<()> {
        let is_locked = Direct::open(&self.kept).is_ok_and(|it| tree::is_locked(&it));
        let files = || open_files::find(&self.kept).into_iter().filter(|it| !it.is_folder || !is_locked);
        open_files::wait_for_writers(|| Ok(files().collect()), WRITE_TIMEOUT)
    }

    fn unlock(&self) -> Result<()> {
        if self.handles.is_empty() || !self.kept.exists() {
            return Ok(());
        }
        tree::set_all_locked(&self.kept, false);
        system::sync_disk(&Direct::open(&self.kept)?)
    }
}

impl Writer<'_> {
    /// Mounts a folder from a subvolume, unless the subvolume lacks that folder, or this replica has to hide it.
    pub fn attach(&self, subvolume: &Path, folder: &str) -> Result<()> {
        if self.open_parent(folder).is_some() {
            return folders::detach(self.top(), folder).map(drop);
        }
        let source = folders::inside(subvolume, folder);
        if !source.exists() || self.is_released(folder) {
            return Ok(());
        }
        // Only `live` can be written to.
        let raise_shield = || (subvolume == self.live()).then(|| shield::raise(folder));
        if folders::is_attached(subvolume, folder) {
            raise_shield();
            return Ok(());
        }
        let was_live = folders::is_attached(&self.live(), folder);
        let was_mounted = folders::detach(self.top(), folder)?;
        match folders::content(folder)? {
            Content::Files => {
                survey::check_replaceable(folder, &self.settings().unit)?;
                let original = self.replace(folder, &source, WRITE_TIMEOUT)?;
                if !original.handles.is_empty() {
                    tree::set_all_locked(&original.kept, true);
                    self.or_put_back(&original, original.wait_for_open_files())?;
                }
                raise_shield();
                self.memory().remounted.insert(folder.to_owned(), jiff::Timestamp::now());
                return Ok(());
            }
            Content::Absent => {
                containers::create_volume_for(folder.as_ref())?;
                parents::create(folder.as_ref(), &self.state().lineage.parents)?;
            }
            Content::Empty | Content::Volume => {}
        }
        folders::placeholder(folder, source.is_dir())?;
        raise_shield();
        folders::mount_over(&source, &Direct::open(folder.as_ref())?)?;
        // Note the new mount, except when a replica only goes from one snapshot to the next.
        if !was_mounted || was_live || subvolume == self.live() {
            self.memory().remounted.insert(folder.to_owned(), jiff::Timestamp::now());
        }
        Ok(())
    }

    /// Moves a folder aside, and mounts `source` in its place. The caller locks an original that has handles.
    /// If a program can still write to the original after `limit`, the folder is put back.
    pub fn replace(&self, folder: &str, source: &Path, limit: Duration) -> Result<Original> {
        self.stop_containers(folder, |_| true)?;
        let mut original =
            Original { folder: folder.to_owned(), kept: system::aside(folder.as_ref()), handles: Vec::new() };
        self.save(|state| state.originals.push(original.clone()))?;
        folders::move_aside(self.top(), folder, &original.kept, source)?;
        // Once it is locked, it cannot be renamed.
        original.kept = shelf::try_move(&original.kept);
        eprintln!("{folder} is kept as {}", original.kept.display());
        original.handles = self.or_put_back(&original, original.wait_until_lockable(limit))?;
        self.save(|state| {
            state.originals.pop();
            state.originals.push(original.clone());
        })?;
        Ok(original)
    }

    pub fn stop_containers(&self, folder: &str, is_meant: impl Fn(&Container) -> bool) -> Result<()> {
        for container in
            containers::using(folder)?.iter().filter(|it| is_meant(it) && !it.is_of(&self.settings().unit))
        {
            eprintln!("stopping the container {}, which uses {folder}", container.name());
            self.save(|state| state.stopped_containers.push(container.id.clone()))?;
            containers::docker(&["stop", &container.id])?;
        }
        Ok(())
    }

    fn or_put_back<T>(&self, original: &Original, waited: Result<T>) -> Result<T> {
        waited.or_else(|in_use| self.put_back(original).and(Err(in_use)))
    }

    fn put_back(&self, original: &Original) -> Result<()> {
        original.unlock()?;
        folders::put_in_place(self.top(), &Direct::entry(&original.kept)?, &original.folder)?;
        shelf::tidy(&original.kept);
        eprintln!("{} is back in its place", original.folder);
        self.forget(original)
    }

    fn forget(&self, original: &Original) -> Result<()> {
        let place = shelf::place_of(&original.kept);
        self.save(|state| state.originals.retain(|it| shelf::place_of(&it.kept) != place))
    }

    /// Puts the originals on the shelf that stand beside their folders, and with which nothing else is left to do.
    pub fn shelve_originals(&self) {
        let (busy, folders) = (self.state().originals, self.settings().volume.folders);
        let all = folders.iter().filter(|it| self.has_folder(it)).flat_map(|it| shelf::beside(it));
        all.filter(|kept| busy.iter().all(|it| it.kept != *kept)).for_each(|kept| shelf::put(&kept));
    }

    /// Puts back the originals of an import that has not reached the volume.
    pub fn put_back_originals(&self) -> Result<()> {
        for original in self.state().originals {
            let original = &Original { kept: shelf::locate(&original.kept), ..original };
            folders::remove_placeholder(self.top(), &folders::spare_name(&original.folder))?;
            let aside = original.kept.to_string_lossy();
            let found = Replacement {
                folder: folders::content(&original.folder)?,
                aside: folders::content(&aside)?,
                had_visitors: !original.handles.is_empty(),
                is_in_volume: self.has_folder(&original.folder),
            };
            match found.recovery() {
                Recovery::LeaveAside => continue,
                Recovery::RemovePlaceholder => folders::remove_placeholder(self.top(), &aside)?,
                Recovery::PutBack => self.put_back(original)?,
                Recovery::Forget => {}
            }
            self.forget(original)?;
        }
        Ok(())
    }
}

impl Store {
    /// Unlocks the originals for which `is_done` is true, and leaves them to the operator. Snapshots do not
    /// wait for this work.
    pub fn unlock_originals(&self, is_done: impl Fn(&Original) -> bool) -> Result<()> {
        let originals = self.writer().state().originals;
        for original in originals.iter().filter(|it| self.has_folder(&it.folder) && is_done(it)) {
            shield::lowered(&original.folder, || {
                original.unlock()?;
                // This only removes an original that is empty.
                let _ = Direct::entry(&original.kept).map(|it| fs::remove_dir(&*it));
                Ok(())
            })?;
            shelf::tidy(&original.kept);
            let writer = self.writer();
            writer.forget(original)?;
            writer.shelve_originals();
        }
        Ok(())
    }

    /// Unlocks the originals that all programs have left.
    pub fn unlock_unused_originals(&self) -> Result<()> {
        let originals = self.writer().state().originals;
        for old in originals.iter().filter(|it| !it.handles.is_empty() && !it.is_in_use()) {
            // A program may only have gone to a subfolder, or have left a child behind.
            let handles = open_files::find(&old.kept);
            if handles.is_empty() {
                self.unlock_originals(|it| it == old)?;
            } else {
                self.writer().save(|state| {
                    state
                        .originals
                        .iter_mut()
                        .filter(|it| *it == old)
                        .for_each(|it| it.handles.clone_from(&handles));
                })?;
            }
        }
        self.unlock_originals(|it| it.handles.is_empty())
    }

    /// Restarts the other containers that have an older mount of a folder. After a boot they would go on with the empty
    /// placeholder, and after a move with files that the service has left behind.
    pub fn restart_outdated_containers(&self) -> Result<()> {
        let remounted = std::mem::take(&mut self.memory().remounted);
        // Docker itself only starts once its folders are mounted.
        for (folder, at) in remounted.into_iter().filter(|_| !self.settings().is_docker()) {
            let is_outdated = |it: &Container| {
                it.mounts(folder.as_ref()) && it.started_at < at && !it.is_of(&self.settings().unit)
            };
            for container in containers::running()?.into_iter().filter(is_outdated) {
                if !container.is_temporary {
                    eprintln!("restarting the container {}, which uses {folder}", container.name());
                    containers::docker(&["restart", &container.id])?;
                } else if let Some(root) = Handle::root_of(container.pid) {
                    let outdated =
                        OutdatedContainer { name: container.name().to_owned(), id: container.id, root };
                    self.writer().save(|state| {
                        state.outdated_containers.retain(|it| it.root.is_open() && *it != outdated);
                        state.outdated_containers.push(outdated);
                    })?;
                }
            }
        }
        Ok(())
    }

    /// Names the containers and programs that sfha cannot restart, and that go on with files that the volume has
    /// replaced. A shell in an original only counts if it keeps that original from the shelf.
    pub fn users_of_old_files(&self) -> Vec<String> {
        let state = self.state();
        let containers = state.outdated_containers.iter().filter(|it| it.root.is_open());
        let ids = Vec::from_iter(containers.clone().map(|it| it.id.clone()));
        let handles = state.originals.iter().flat_map(|original| {
            original.handles.iter().filter(|it| it.is_mount() || !shelf::has(&original.kept))
        });
        let programs = handles.filter(|it| it.is_open() && !it.is_of(&ids)).map(Handle::program);
        BTreeSet::from_iter(containers.map(|it| it.name.clone()).chain(programs))
            .into_iter()
            .take(MAX_NAMED)
            .collect()
    }

    pub fn start_containers(&self) -> Result<()> {
        let stopped = self.writer().state().stopped_containers;
        for id in stopped.iter().filter(|_| containers::is_docker_running()) {
            // A failure is only logged, because the container's owner may have replaced it.
            if let Err(error) = containers::docker(&["start", id]) {
                eprintln!("{error:#}");
            }
            self.writer().save(|state| state.stopped_containers.retain(|it| it != id))?;
        }
        Ok(())
    }
}
