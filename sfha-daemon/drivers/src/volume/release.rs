//! Releases a volume: plain folders take the place of the mounts. The image file stays under another name, with
//! all its snapshots.

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _};
use std::path::PathBuf;

use anyhow::{Context as _, Result, bail, ensure};
use sfha_core::config::volume::HOME;
use sfha_proto::replication::DriverProblem::{BadFolder, NoRoom};

use super::direct::Direct;
use super::image::Image;
use super::mirror::Meter;
use super::originals::WRITE_TIMEOUT;
use super::precopy::{self, Mirrors, Purpose, Route};
use super::reserve::{Space, is_full};
use super::store::{Store, Writer, lock};
use super::{
    dockerd, folders, image, inventory, open_files, parents, running, shelf, shield, sources, spool, survey,
    tree, view,
};
use crate::discard;
use crate::plan::Reason;
use crate::plan::volume::folder::{Content, is_released};
use crate::plan::volume::primary;
use crate::plan::volume::state::Live;
use crate::system;

/// The name of a copy in its [`staging`] folder.
pub const COPY: &str = "files";

/// Returns the path at which the plain copy of a folder is prepared. Only root can enter it.
pub fn staging(folder: &str) -> PathBuf {
    system::beside(folder.as_ref(), "new")
}

/// Turns an error about a full disk into `NoRoom`. During a release, the full disk is the host's and not the volume.
fn on_host(error: anyhow::Error, left: &[(String, PathBuf)]) -> anyhow::Error {
    match left.iter().min_by_key(|(folder, _)| image::room(&staging(folder))).filter(|_| is_full(&error)) {
        Some((folder, _)) => error.context(NoRoom.about(folder)),
        None => error,
    }
}

/// Releases all volumes of a node whose daemon is stopped, and returns a report for the operator.
///
/// # Errors
/// A volume cannot be opened, or a disk lacks room.
pub fn hand_back() -> Result<String> {
    system::systemctl(&["stop", "sfha-volume@*.service"])?;
    let mut report = Vec::new();
    for name in inventory::names() {
        let file = Image::of(&name).file;
        inventory::check(&name).with_context(|| format!("mount the disk that has {}", file.display()))?;
        let store = Store::open(&name, inventory::settings(&name)?)?;
        store
            .release(&Meter::default())
            .with_context(|| format!("cannot copy the files of {name} out of their volume"))?;
        let folders = store.settings().volume.folders.join(", ");
        report.extend(store.state().newest().map(|it| format!("{name}: {folders}, as of {}", it.label())));
    }
    // An earlier attempt may have been interrupted after it had put Docker's volume away.
    dockerd::give_back()?;
    let unknown = system::names_in(HOME).into_iter().filter(|it| it.ends_with(".img"));
    if let Some(image) = unknown.min() {
        report.push(format!("the folders of {HOME}/{image} are unknown: mount it with `mount -o loop`, and copy from live/ or snapshots/"));
        bail!(report.join("\n"));
    }
    report.push(format!(
        "Volumes that are plain folders again: {}. Other nodes may have newer files.",
        report.len()
    ));
    Ok(report.join("\n"))
}

impl Store {
    pub fn is_released(&self, folder: &str) -> bool {
        let copy = self.memory().state.released.get(folder).copied();
        copy.is_some_and(|copy| match (fs::symlink_metadata(folder), folders::content(folder)) {
            (Ok(found), Ok(content)) => is_released(copy, found.ino(), content),
            _ => false,
        })
    }

    /// The folders that are left to copy, each with its place in the volume.
    fn unreleased(&self) -> Result<Vec<(String, PathBuf)>> {
        let (settings, ordered) = (self.settings(), self.memory().is_released_as_replica);
        let is_replica = ordered.unwrap_or(self.state().live == Live::Unused);
        // With Docker's data, this node would start all containers a second time.
        let spared = if settings.is_docker() && is_replica { dockerd::roots()?.into() } else { Vec::new() };
        let is_left = |it: &String| self.has_folder(it) && !self.is_released(it) && !spared.contains(it);
        let left = settings.volume.folders.into_iter().filter(is_left);
        Ok(left
            .filter_map(|folder| Some((folder.clone(), folders::inside(&self.current()?, &folder))))
            .collect())
    }

    /// Runs one pass of the precopy for a release. The image file keeps its room while the application runs, so there
    /// is no precopy if the disk would need that room.
    pub fn precopy_out(&self, mirrors: &mut Mirrors, meter: &Meter) -> Result<()> {
        let (_hold, left) = (self.hold(self.state().newest()), self.unreleased()?);
        view::without_mounts(&self.settings().unit, self.top(), || {
            if mirrors.is_empty()
                && let Err(error) = self.remove_staged().and_then(|()| self.check_room(&left, 0))
            {
                eprintln!("the files are only copied once the application has stopped: {error:#}");
                return Ok(());
            }
            precopy::catch_up(&self.stage(&left)?.1, mirrors, meter)
                .map_err(|error| on_host(error, &left))?;
            // Fail here, so that the application is not stopped for a release that cannot succeed.
            self.check_users(&left)
        })
    }

    fn check_users(&self, left: &[(String, PathBuf)]) -> Result<()> {
        let mut in_use = left.iter().filter(|_| self.state().live != Live::Unused);
        in_use.try_for_each(|(folder, _)| survey::other_users(folder, &self.settings().unit).map(drop))
    }

    /// Creates and opens the staging folders. The returned routes are only valid while those folders stay open.
    fn stage(&self, left: &[(String, PathBuf)]) -> Result<(Vec<Direct>, Vec<Route>)> {
        let stage = |(folder, source): &(String, PathBuf)| {
            parents::create(folder.as_ref(), &self.state().lineage.parents)?;
            shield::lowered(folder, || {
                Ok(DirBuilder::new()
                    .recursive(true)
                    .mode(0o700)
                    .create(&*Direct::entry(&staging(folder))?)?)
            })?;
            let staged = Direct::open(&staging(folder))?;
            let (found, to) = (staged.file.metadata()?, staged.join(COPY));
            ensure!(found.uid() == 0 && found.mode() & 0o077 == 0, BadFolder);
            Ok((staged, Route { folder: folder.clone(), from: source.clone(), to }))
        };
        left.iter().map(stage).collect()
    }

    pub fn remove_staged(&self) -> Result<()> {
        for folder in
            self.settings().volume.folders.iter().filter(|it| staging(it).symlink_metadata().is_ok())
        {
            shield::lowered(folder, || discard::files(&Direct::entry(&staging(folder))?, Reason::Scratch))?;
        }
        Ok(())
    }

    /// Fails if a release would fail. This changes nothing, and the application may still be running.
    pub fn check_release(&self) -> Result<()> {
        // Do not take the writer: that would wait for a running import, which the removal is meant to end.
        let (_hold, left) = (self.hold(self.state().newest()), self.unreleased()?);
        view::without_mounts(&self.settings().unit, self.top(), || {
            self.check_users(&left)?;
            let space = Space::of(self.top())?;
            self.check_room(&left, self.image.allocated().saturating_sub(space.size - space.free))
        })
    }

    /// Fails unless the host's disks have room for the plain folders. `freed` is the number of bytes that the image
    /// file will give back to its disk first.
    fn check_room(&self, left: &[(String, PathBuf)], freed: u64) -> Result<()> {
        let mut needed = BTreeMap::new();
        for (folder, source) in left {
            folders::check(self.top(), folder)?;
            folders::check_mounted(folder, &self.state().own_disks)?;
            needed.entry(folders::disk_of(folder.as_ref())).or_insert((folder, 0)).1 +=
                tree::bytes(source).saturating_sub(tree::bytes(&staging(folder)));
        }
        for (disk, (folder, bytes)) in needed {
            let freed = if disk == folders::disk_of(&self.image.file) { freed } else { 0 };
            let lacking = image::lacking(&staging(folder), bytes).saturating_sub(freed).div_ceil(1 << 20);
            ensure!(lacking == 0, NoRoom.about(&format!("{folder} (+{lacking}M)")));
        }
        Ok(())
    }

    /// Replaces the mounts with plain folders, and puts the image file away. Nothing may use the volume afterwards. An
    /// interrupted release can be repeated.
    pub fn release(&self, meter: &Meter) -> Result<impl Sized + use<'_>> {
        self.writer().copy_out(meter)?;
        self.start_containers()?;
        running::start_again(&self.name)?;
        self.unlock_originals(|_| true)?;
        // Keep the mount open until after the reply. When it is closed, the kernel takes seconds to drop its
        // cache of many files.
        let mount = File::open(self.top())?;
        let turns = self.put_away()?;
        if self.settings().is_docker() {
            dockerd::give_back()?;
        }
        Ok((turns, mount))
    }

    /// Unmounts the image file and keeps it under another name, or deletes it if it has no data. The returned guard
    /// keeps all other threads from changing the volume.
    pub fn put_away(&self) -> Result<impl Sized> {
        let turns = (self.writer(), lock(&self.allocated));
        let is_empty = self.state().newest().is_none() && self.kept().is_empty();
        system::sync_disk(self.top())?;
        self.image.trim();
        self.settings()
            .volume
            .folders
            .iter()
            .flat_map(|it| shelf::beside(it))
            .try_for_each(|it| shelf::uncover(&it))?;
        self.image.unmount(&self.settings().volume.folders)?;
        fs::remove_dir(self.top())?;
        sources::forget(&self.name);
        inventory::forget(&self.name)?;
        if is_empty {
            discard::files(&self.image.file, Reason::NoUserData)
        } else {
            discard::move_aside(&self.image.file)
        }?;
        Ok(turns)
    }
}

impl Writer<'_> {
    pub fn copy_out(&self, meter: &Meter) -> Result<()> {
        self.tidy_import()?;
        primary::seal(self)?;
        spool::discard(self)?;
        self.precopy.finish(Purpose::Release, |mirrors| {
            let (_size, left, mirrors) = (lock(&self.allocated), self.unreleased()?, std::mem::take(mirrors));
            if mirrors.is_empty() {
                self.remove_staged()?;
                self.image.trim();
                self.check_room(&left, 0)?;
                meter.begin(|| left.iter().map(|(_, source)| tree::bytes(source)).sum());
            }
            let outcome = self.end_writes(&left).and_then(|()| self.replace_mounts(&left, mirrors, meter));
            outcome.and(self.remove_staged())
        })?;
        // Remove the placeholders of the folders that this node has no files for. An empty folder would pass
        // for their data.
        for folder in self.lacking_folders() {
            if folders::content(&folder).is_ok_and(|it| it == Content::Volume) {
                shield::remove(&folder)?;
                folders::remove_placeholder(self.top(), &folder)?;
            }
        }
        Ok(())
    }

    /// Waits until no file of the volume is open for writing, and stops the containers that have one. A write to an
    /// open file after its copy would stay behind in the image file.
    fn end_writes(&self, left: &[(String, PathBuf)]) -> Result<()> {
        let Some(current) = self.current() else { return Ok(()) };
        let writers = open_files::writers_in(&current)?;
        for (folder, _) in left.iter().filter(|_| !writers.is_empty()) {
            self.stop_containers(folder, |container| {
                writers.iter().any(|it| it.is_of(std::slice::from_ref(&container.id)))
            })?;
        }
        open_files::wait_for_writers(|| open_files::writers_in(&current), WRITE_TIMEOUT)
    }

    fn replace_mounts(&self, left: &[(String, PathBuf)], mut mirrors: Mirrors, meter: &Meter) -> Result<()> {
        let (staged, routes) = self.stage(left)?;
        for Route { folder, from, to } in routes {
            mirrors
                .entry(folder.clone())
                .or_default()
                .finish(&from, &to, meter)
                .map_err(|error| on_host(error, left))?;
            self.close_if_hidden(&folder, &to)?;
        }
        staged.iter().try_for_each(|it| system::sync_disk(it))?;
        for ((folder, source), staged) in left.iter().zip(staged) {
            // After a boot, nothing covers the placeholder yet.
            let is_bare =
                folders::content(folder)? == Content::Volume && folders::mount_on(folder.as_ref()).is_none();
            if is_bare && self.open_parent(folder).is_none() {
                folders::mount_over(source, &Direct::open(folder.as_ref())?)?;
            }
            // A failure is only logged: a container that keeps running can only read the old files.
            self.stop_containers(folder, |_| true).unwrap_or_else(|error| eprintln!("{error:#}"));
            let inode = staged.join(COPY).symlink_metadata()?.ino();
            self.save(|state| state.released.extend([(folder.clone(), inode)]))?;
            folders::put_in_place(self.top(), &staged.join(COPY), folder)?;
            shield::remove(folder)?;
        }
        Ok(())
    }
}
