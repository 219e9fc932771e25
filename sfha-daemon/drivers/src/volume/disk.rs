//! Gives the planner its facts, and carries out its steps on btrfs.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::process::Command;
use std::sync::MutexGuard;
use std::time::Instant;

use anyhow::Result;
use nix::unistd::User;
use sfha_core::config::volume::FOLDER_UNIT;

use super::reserve::{self, Space};
use super::store::{Store, Writer};
use super::{folders, open_files, running, stream};
use crate::btrfs::{self, Access};
use crate::plan::Reason;
use crate::plan::volume::disk::{Disk, Extra, Step, Subvolume, Usage};
use crate::plan::volume::memory::Memory;
use crate::plan::volume::state::{State, Version};
use crate::plan::volume::{cleanup, primary};
use crate::{discard, system};

fn access(is_writable: bool) -> Access {
    if is_writable { Access::Writable } else { Access::ReadOnly }
}

impl Writer<'_> {
    /// Runs `work`, and counts its duration as a wait for the disk. `work` must wait for nothing but the volume's disk.
    /// No other sync can reveal a stall in the meantime.
    pub(super) fn syncing<T>(&self, work: impl FnOnce() -> T) -> T {
        self.memory().activity.is_syncing = true;
        let outcome = work();
        self.memory().activity.is_syncing = false;
        outcome
    }

    fn carry_out(&self, step: Step<'_>) -> Result<()> {
        let top = self.top();
        match step {
            Step::Record(state) => {
                let text = serde_json::to_vec(state)?;
                reserve::lend(top, || system::write(&top.join("state.json"), &text, 0o600))?;
            }
            Step::Sync => system::sync_disk(top)?,
            Step::Snapshot { from, to } => {
                let access = access(*to == Subvolume::Live);
                reserve::lend(top, || Ok(btrfs::snapshot(&self.locate(from), &self.locate(to), access)?))?;
            }
            Step::Rename { from, to } => system::rename(&self.locate(from), &self.locate(to))?,
            Step::Delete(subvolume, reason) => {
                discard::subvolume(&self.locate(subvolume), reason)
                    .inspect_err(|error| eprintln!("{error:#}"))?;
            }
            Step::Reclaim => btrfs::sync_and_reclaim(top)?,
            Step::SetLiveWritable(is_writable) => btrfs::set_access(&self.live(), access(is_writable))?,
            Step::CopyFolder { from: from @ Subvolume::Import, folder } => {
                let to = folders::inside(&self.live(), folder);
                fs::create_dir_all(to.parent().unwrap_or(&to))?;
                system::sync_disk(top)?;
                system::rename(&folders::inside(&self.locate(from), folder), &to)?;
            }
            Step::CopyFolder { from, folder } => {
                copy_whole(
                    &folders::inside(&self.locate(from), folder),
                    &folders::inside(&self.live(), folder),
                )?;
            }
            // A full volume must not keep the project from starting.
            Step::NoteProject(generation) => {
                self.note_project(generation).unwrap_or_else(|error| eprintln!("{error:#}"))
            }
            Step::RestoreProject(generation) => self.restore_project(generation)?,
            Step::Mount(source) => {
                self.correct_parents()?;
                self.folders().iter().try_for_each(|it| self.attach(&self.locate(source), it))?
            }
            Step::Unmount => self.folders().iter().try_for_each(|it| folders::detach(top, it).map(drop))?,
            Step::FillReserve => reserve::fill(top)?,
            Step::ReleaseReserve => reserve::release(top)?,
        }
        if let Step::Snapshot { to: kept @ Subvolume::Kept(_), .. }
        | Step::Rename { to: kept @ Subvolume::Kept(_), .. } = step
        {
            eprintln!("kept as {}", self.locate(kept).display());
        }
        Ok(())
    }
}

impl Disk for Writer<'_> {
    fn apply(&self, step: Step<'_>) -> Result<()> {
        match step {
            // These steps also wait for other programs, so their delay says nothing about the disk.
            Step::CopyFolder { .. }
            | Step::NoteProject(_)
            | Step::RestoreProject(_)
            | Step::Mount(_)
            | Step::Unmount => self.carry_out(step),
            _ => self.syncing(|| self.carry_out(step)),
        }
    }

    fn memory(&self) -> MutexGuard<'_, Memory> {
        Store::memory(self)
    }

    fn instant(&self) -> Instant {
        Instant::now()
    }

    fn unix_time(&self) -> i64 {
        jiff::Timestamp::now().as_second()
    }

    fn random(&self) -> Result<u64> {
        Ok(getrandom::u64()?)
    }

    fn read_state(&self) -> Result<State> {
        Ok(serde_json::from_slice(&fs::read(self.top().join("state.json"))?)?)
    }

    fn usage(&self) -> Result<Usage> {
        Space::of(self.top()).map(|it| Usage { percent: it.percent(), free_bytes: it.free })
    }

    fn has(&self, subvolume: &Subvolume, folder: &str) -> Result<bool> {
        Ok(folders::inside(&self.locate(subvolume), folder).try_exists()?)
    }

    fn snapshots(&self) -> Result<Vec<Subvolume>> {
        let all = fs::read_dir(self.top().join("snapshots"))?;
        all.map(|entry| Ok(Subvolume::Snapshot(entry?.file_name().to_string_lossy().into()))).collect()
    }

    fn version(&self, subvolume: &Subvolume) -> Result<Version> {
        let found = btrfs::inspect(&self.locate(subvolume))?;
        Ok(Version { id: found.id, changed_in: found.changed_in })
    }

    fn have_same_files(&self, one: &Subvolume, other: &Subvolume) -> Result<bool> {
        Ok(stream::difference(&self.locate(one), Some(&self.locate(other)))? == 0)
    }

    fn extra_in_live(&self) -> Result<Option<Extra>> {
        if btrfs::has_subvolumes(&self.live()) {
            return Ok(Some(Extra::Subvolumes));
        }
        Ok(open_files::writers_in(&self.live())?.first().map(|_| Extra::OpenFiles))
    }

    fn kept_names(&self) -> Vec<String> {
        self.kept().iter().filter_map(|it| Some(it.file_name()?.to_str()?.to_owned())).collect()
    }
}

/// Copies a folder either whole or not at all. The result shares the blocks of its source.
fn copy_whole(from: &Path, to: &Path) -> Result<()> {
    let new = system::beside(to, "new");
    discard::files(&new, Reason::Scratch)?;
    fs::create_dir_all(to.parent().unwrap_or(to))?;
    system::output(Command::new("cp").args(["--archive", "--reflink=auto"]).args([from, &new]), "")?;
    system::sync_disk(&new)?;
    system::rename(&new, to)
}

impl Writer<'_> {
    pub fn save(&self, change: impl FnOnce(&mut State)) -> Result<()> {
        cleanup::save(self, change)
    }

    pub fn lead(&self, generation: u64) -> Result<()> {
        let parents = self.parents_for_lead()?;
        running::forget(&self.name);
        primary::lead(self, generation, |lineage| {
            lineage.owners = self.owners();
            lineage.parents.extend(parents);
        })
    }

    fn owners(&self) -> BTreeMap<String, u32> {
        let owner = |folder: &String| {
            let id = fs::metadata(folders::inside(&self.live(), folder)).ok()?.uid();
            Some((User::from_uid(id.into()).ok()??.name, id))
        };
        let settings = self.settings();
        // Containers know their users by number, so the names on this host do not matter.
        let is_of_containers =
            settings.is_project || settings.is_docker() || settings.unit.starts_with(FOLDER_UNIT);
        settings.volume.folders.iter().filter(|_| !is_of_containers).filter_map(owner).collect()
    }
}
