//! Copies folders of this node into its volume. Only the primary of the cluster's record may do that.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, anyhow, ensure};
use sfha_core::config::volume::Size;
use sfha_proto::replication::DriverProblem::{FolderChanged, NoFolder};

use super::image::Image;
use super::mirror::{Fingerprint, Meter, Mirror};
use super::originals::WRITE_TIMEOUT;
use super::precopy::{self, Mirrors, Purpose, Route};
use super::report::problem;
use super::reserve::Space;
use super::sources::{self, Origins};
use super::store::{IMPORT, Store, Writer};
use super::{folders, room, running, survey, tree, view};
use crate::plan::Reason;
use crate::plan::volume::disk::Subvolume;
use crate::plan::volume::folder::{first_unrestored, may_import, may_stay_plain};
use crate::plan::volume::memory::Settings;
use crate::plan::volume::size::BYTES_PER_ENTRY;
use crate::plan::volume::state::{Live, Original};
use crate::plan::volume::{cleanup, primary};
use crate::system::output;
use crate::{btrfs, discard};

const PREVIEW: &str = "preview";

/// Returns the routes of the `new` folders into `scratch`. Folders that do not exist are left out.
fn routes(new: &[String], origins: &Origins, scratch: &Path) -> Result<Vec<Route>> {
    let mut all = Vec::new();
    for folder in new {
        let from = match origins.get(folder) {
            Some(origin) => fs::canonicalize(origin).context(NoFolder.about(origin))?,
            None if fs::exists(folder)? => folder.into(),
            None => continue,
        };
        all.push(Route { folder: folder.clone(), from, to: folders::inside(scratch, folder) });
    }
    Ok(all)
}

/// Fails if something other than the application uses the origin of one of the `new` folders.
fn check_origins(new: &[String], origins: &Origins, unit: &str) -> Result<()> {
    new.iter().filter_map(|it| origins.get(it)).try_for_each(|it| survey::check_unshared(it, unit))
}

fn needed_bytes(routes: &[Route]) -> u64 {
    routes
        .iter()
        .map(|it| tree::measure(&it.from))
        .map(|(bytes, count)| bytes + count * BYTES_PER_ENTRY)
        .sum()
}

fn create_subvolume(path: &Path) -> Result<()> {
    output(Command::new("btrfs").args(["subvolume", "create"]).arg(path), "").map(drop)
}

/// Runs one pass of the precopy for a new service. The image file has a provisional name until the service exists.
pub fn precopy_first(
    name: &str,
    settings: &Settings,
    origins: &Origins,
    mirrors: &mut Mirrors,
    meter: &Meter,
) -> Result<()> {
    let (image, volume) = (Image::of(name), &settings.volume);
    let (scratch, origins) = (image.top.join(IMPORT), &sources::recall(name, &volume.folders, origins)?);
    let routes = routes(&volume.folders, origins, &scratch)?;
    if mirrors.is_empty() {
        let measure = || view::without_mounts(&settings.unit, &image.top, || Ok(needed_bytes(&routes)));
        let needed = if volume.auto_grow { Size::with_margin(measure()?).0 } else { 0 };
        image.discard_provisional()?;
        image.format_provisional(volume.size.0.max(needed))?.mount()?;
        create_subvolume(&scratch)?;
    }
    view::without_mounts(&settings.unit, &image.top, || {
        view::show_prepared(&settings.unit)?;
        precopy::catch_up(&routes, mirrors, meter)?;
        // Fail here, so that the application is not stopped for an import that cannot succeed.
        check_origins(&volume.folders, origins, &settings.unit)?;
        volume.folders.iter().try_for_each(|it| survey::check_replaceable(it, &settings.unit).map(drop))
    })?;
    running::note(name, &settings.unit)
}

impl Store {
    pub fn import_purpose(&self) -> Purpose {
        let memory = self.memory();
        match memory.state.newest() {
            Some(_) => Purpose::AddedFolders { era: memory.era },
            None => Purpose::FirstImport { folders: memory.settings.volume.folders.clone() },
        }
    }

    /// Runs one pass of the precopy over the folders that the volume lacks, while programs can still write to them.
    pub fn precopy_in(&self, origins: &Origins, mirrors: &mut Mirrors, meter: &Meter) -> Result<()> {
        let new = self.check_importable()?;
        let routes = routes(&new, origins, &self.locate(&Subvolume::Import))?;
        check_origins(&new, origins, &self.settings().unit)?;
        if mirrors.is_empty() && self.settings().volume.auto_grow {
            room::grow_to(self, Size::with_margin(Space::of(self.top())?.used() + needed_bytes(&routes)).0)?;
        }
        precopy::catch_up(&routes, mirrors, meter)
    }

    /// Deletes the scratch copy that an import has left.
    pub fn discard_import(&self) -> Result<()> {
        let (first, state) = (self.top().join(IMPORT), self.state());
        if first.exists() {
            discard::subvolume(&first, Reason::Scratch)?;
            btrfs::sync_and_reclaim(self.top())?;
        }
        if state.live == Live::Open {
            discard::files(&self.locate(&Subvolume::Import), Reason::Scratch)
        } else {
            Ok(())
        }
    }

    /// Fails unless the volume has files, or all its folders have been restored from a backup.
    pub fn check_restored(&self) -> Result<()> {
        self.writer().tidy_import()?;
        let all = if self.state().newest().is_none() { self.settings().volume.folders } else { Vec::new() };
        let contents: Vec<_> = all.iter().map(|it| folders::content(it)).collect::<Result<_>>()?;
        first_unrestored(&contents).map_or(Ok(()), |index| Err(anyhow!(NoFolder.about(&all[index]))))
    }

    /// Checks that the folders which the volume lacks can be imported, and returns them.
    fn check_importable(&self) -> Result<Vec<String>> {
        let (settings, new) = (self.settings(), self.lacking_folders());
        let is_new_project = settings.is_project && self.state().newest().is_none();
        for folder in &new {
            folders::check(self.top(), folder)?;
            ensure!(may_import(folders::content(folder)?, is_new_project), NoFolder.about(folder));
            survey::check_replaceable(folder, &settings.unit)?;
        }
        Ok(new)
    }
}

impl Writer<'_> {
    /// Adds the folders that the volume lacks, all in one snapshot.
    pub fn import(&self, origins: &Origins, meter: &Meter) -> Result<()> {
        self.tidy_import()?;
        let origins = &match self.state().newest() {
            None => sources::recall(&self.name, &self.lacking_folders(), origins)?,
            Some(_) => origins.clone(),
        };
        if self.check_importable()?.is_empty() {
            sources::forget(&self.name);
            return Ok(());
        }
        primary::begin_import(self)?;
        let imported = self.precopy.finish(self.import_purpose(), |mirrors| {
            self.draft(origins, mirrors, meter)?;
            self.finish(origins, mirrors)
        });
        imported.and(primary::seal(self)).and(self.tidy_import()).inspect(|()| sources::forget(&self.name))
    }

    /// As [`Self::import`]. If folders that were added cannot be imported, the application may start without that.
    pub fn import_or_postpone(&self, origins: &Origins, meter: &Meter) -> Result<()> {
        let was_primary = self.state().live != Live::Unused;
        let Err(error) = self.import(origins, meter) else { return Ok(()) };
        if self.state().newest().is_none() {
            running::assume(&self.name, &self.settings().unit).unwrap_or_else(|it| eprintln!("{it:#}"));
        }
        self.tidy_import()?;
        let left = self.lacking_folders();
        let may_stay =
            |it: &String| folders::content(it).is_ok_and(|found| may_stay_plain(found, was_primary));
        if left.is_empty() || !left.iter().all(may_stay) {
            return Err(error);
        }
        eprintln!("the import is left for the next start: {error:#}");
        self.memory().unimported = left.into_iter().map(|it| (it, problem(&error))).collect();
        Ok(())
    }

    /// Makes a first copy of the folders, the draft, unless a precopy has done so. Programs other than the application
    /// can still write to the folders.
    pub fn draft(&self, origins: &Origins, mirrors: &mut Mirrors, meter: &Meter) -> Result<()> {
        let scratch = self.locate(&Subvolume::Import);
        if mirrors.is_empty() && self.state().newest().is_none() {
            // Wait until the room of an earlier attempt is free again.
            self.discard_import()?;
            output(Command::new("btrfs").args(["subvolume", "sync"]).arg(self.top()), "")?;
            create_subvolume(&scratch)?;
        }
        let is_copied = |it: &Route| mirrors.get(&it.folder).is_some_and(Mirror::is_complete);
        if routes(&self.lacking_folders(), origins, &scratch)?.iter().all(is_copied) {
            Ok(())
        } else {
            self.precopy_in(origins, mirrors, meter)
        }
    }

    /// Copies what was written since the draft, and adds the result to the volume. Each folder that is moved aside for
    /// this shows its draft, read-only.
    pub fn finish(&self, origins: &Origins, mirrors: &mut Mirrors) -> Result<()> {
        let (scratch, preview, new) =
            (self.locate(&Subvolume::Import), self.top().join(PREVIEW), self.lacking_folders());
        let subvolume = if scratch.starts_with(self.live()) { self.live() } else { scratch.clone() };
        btrfs::snapshot(&subvolume, &preview, btrfs::Access::ReadOnly)?;
        let routes = routes(&new, origins, &scratch)?;
        check_origins(&new, origins, &self.settings().unit)?;
        let mut copied_origins = Vec::new();
        for Route { folder, from, to } in &routes {
            let mirror = mirrors.entry(folder.clone()).or_default();
            if origins.contains_key(folder) {
                copied_origins.push(Fingerprint::take(from)?);
                mirror.finish(from, to, &Meter::default())?;
            } else {
                let original =
                    self.replace(folder, &preview.join(to.strip_prefix(&subvolume)?), WRITE_TIMEOUT)?;
                copy_difference(&original, mirror, to)?;
            }
        }
        // Nothing has kept a new user out of an origin during the last pass, and that user may have left again.
        check_origins(&new, origins, &self.settings().unit)?;
        for origin in copied_origins {
            ensure!(origin.is_current()?, FolderChanged.about(&origin.folder.to_string_lossy()));
        }
        for absent in new.iter().filter(|folder| routes.iter().all(|it| it.folder != **folder)) {
            ensure!(!mirrors.contains_key(absent), NoFolder.about(absent));
            fs::create_dir_all(folders::inside(&scratch, absent))?;
        }
        mirrors.clear();
        primary::adopt_import(self)
    }

    /// Undoes an import that has failed or was interrupted, and removes its preview.
    pub fn tidy_import(&self) -> Result<()> {
        self.put_back_originals()?;
        if self.top().join(PREVIEW).exists() {
            cleanup::mount_folders(self)?;
            discard::subvolume(&self.top().join(PREVIEW), Reason::Scratch)?;
            btrfs::sync_and_reclaim(self.top())?;
        }
        Ok(())
    }
}

/// Completes the draft at `to` from the original. First locks the original if programs are still in it, so that they
/// cannot write there afterwards.
pub fn copy_difference(original: &Original, mirror: &mut Mirror, to: &Path) -> Result<()> {
    if !original.handles.is_empty() {
        mirror.lock_source(&original.kept)?;
        original.wait_for_open_files()?;
    }
    mirror.finish(&original.kept, to, &Meter::default())
}
