//! The subvolume that the application writes to, and its snapshots.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};
use jiff::Timestamp;
use nix::unistd::User;
use sfha_proto::replication::DriverProblem::{Expired, Incomplete};

use super::store::Writer;
use super::{folders, reserve, tree};
use crate::btrfs::{self, Access};
use crate::plan::Reason;
use crate::plan::volume::state::{Live, Parents, Snapshot, State, Version};
use crate::{discard, system};

impl Writer<'_> {
    /// Gives `live` the folders that it lacks and another subvolume has. They share their blocks.
    pub fn complete_from(&self, subvolume: &Path) -> Result<()> {
        for folder in &self.settings().volume.folders {
            let (from, to) = (folders::inside(subvolume, folder), folders::inside(&self.live(), folder));
            if from.try_exists()? && !to.try_exists()? {
                let new = system::beside(&to, "new");
                discard::files(&new, Reason::Scratch)?;
                fs::create_dir_all(to.parent().unwrap_or(&to))?;
                system::output(&mut tree::cp(&from, &new), "")?;
                system::sync_disk(&new)?;
                system::rename(&new, &to)?;
            }
        }
        Ok(())
    }

    /// Makes `live` writable, with the newest files.
    pub fn open_live(&self) -> Result<()> {
        let state = self.state();
        if state.live == Live::Unused {
            return self.begin_from(&self.path(&state.newest().context(Incomplete)?));
        }
        self.save(|state| state.live = Live::Open)?;
        Ok(btrfs::set_access(&self.live(), Access::Writable)?)
    }

    pub fn lead(&self, generation: u64) -> Result<()> {
        let state = self.state();
        let newest = state.newest().context(Incomplete)?;
        self.check_complete()?;
        self.open_live()?;
        let (owners, resumed_from) =
            (self.owners(), (state.live == Live::Unused && newest.ran.is_none()).then_some(newest.time));
        let next = Snapshot { generation: generation.max(newest.generation + 1), ..self.next() };
        self.take(next, |state| {
            (state.live, state.led, state.resumed_from) = (Live::Open, generation, resumed_from);
            (state.lineage.owners, state.damaged) = (owners, None);
            state.lineage.parents.extend(self.known_parents());
        })?;
        reserve::fill(self.top())?;
        self.show()
    }

    /// It counts as unused until a snapshot of it is recorded.
    fn begin_from(&self, snapshot: &Path) -> Result<()> {
        self.discard_unused_live()?;
        btrfs::snapshot(snapshot, &self.live(), Access::Writable)?;
        let mut memory = self.memory();
        (memory.era, memory.fed) = (getrandom::u32()?, BTreeMap::new());
        Ok(())
    }

    fn owners(&self) -> BTreeMap<String, u32> {
        let owner = |folder: &String| {
            let id = fs::metadata(folders::inside(&self.live(), folder)).ok()?.uid();
            Some((User::from_uid(id.into()).ok()??.name, id))
        };
        let settings = self.settings();
        settings.volume.folders.iter().filter(|_| !settings.is_project).filter_map(owner).collect()
    }

    /// On the primary. The copies learn of a change with the next snapshot.
    pub fn note_parents(&self, parents: Parents) -> Result<()> {
        let noted = self.state().lineage.parents;
        if parents.iter().any(|(path, rights)| noted.get(path) != Some(rights)) {
            self.save(|state| state.lineage.parents.extend(parents))?;
            self.memory().is_owed = true;
        }
        Ok(())
    }

    /// Takes a snapshot if the application has written anything.
    pub fn look(&self) -> Result<()> {
        let (state, begun) = (self.state(), Instant::now());
        let Some(newest) = state.newest().filter(|_| matches!(state.live, Live::Open | Live::Editable))
        else {
            return Ok(());
        };
        system::sync_disk(self.top())?;
        let has_changed =
            btrfs::inspect(&self.live())?.changed_in != btrfs::inspect(&self.path(&newest))?.changed_in;
        if has_changed || self.memory().is_owed {
            return self.take(self.next(), |_| {});
        }
        self.memory().looked = begun;
        Ok(())
    }

    pub fn allow_edits(&self) -> Result<()> {
        if self.state().live == Live::Sealed {
            self.memory().is_owed = false;
            self.save(|state| state.live = Live::Editable)?;
            btrfs::set_access(&self.live(), Access::Writable)?;
        }
        self.show()
    }

    pub fn seal(&self) -> Result<()> {
        if self.state().live == Live::Editable {
            btrfs::set_access(&self.live(), Access::ReadOnly)?;
            self.look()?;
            return self.save(|state| state.live = Live::Sealed);
        }
        if self.state().live != Live::Open {
            return Ok(());
        }
        self.memory().is_owed = true;
        reserve::release(self.top())?;
        let since = self.memory().active_since.take();
        self.close(since.map_or(0, |it| it.elapsed().as_secs() as u32 + 1))
    }

    pub fn close(&self, ran: u32) -> Result<()> {
        system::sync_disk(self.top())?;
        btrfs::set_access(&self.live(), Access::ReadOnly)?;
        self.take(Snapshot { ran: Some(ran), ..self.next() }, |state| {
            (state.live, state.resumed_from) = (Live::Sealed, None)
        })
    }

    fn next(&self) -> Snapshot {
        let memory = self.memory();
        let (generation, number) = memory.state.newest().map_or((0, 0), |it| (it.generation, it.number + 1));
        Snapshot {
            generation,
            number,
            era: memory.era,
            time: Timestamp::now().as_second(),
            ran: (memory.state.live == Live::Editable).then_some(0),
        }
    }

    fn take(&self, snapshot: Snapshot, change: impl FnOnce(&mut State)) -> Result<()> {
        self.sweep()?;
        reserve::lend(self.top(), || {
            Ok(btrfs::snapshot(&self.live(), &self.path(&snapshot), Access::ReadOnly)?)
        })?;
        let changed_in = btrfs::inspect(&self.path(&snapshot))?.changed_in;
        let id = btrfs::inspect(&self.live())?.id;
        self.save(|state| {
            state.extend(snapshot);
            state.snapshotted = Some(Version { id, changed_in });
            change(state);
        })
    }

    /// Keeps a snapshot for a restore, and returns its path. The stop before the restore could otherwise push it out.
    pub fn choose(&self, name: &str) -> Result<PathBuf> {
        let Some(snapshot) = self.state().snapshots.into_iter().find(|it| it.label() == name) else {
            return self.kept().into_iter().find(|it| it.ends_with(name)).context(Expired);
        };
        self.save(|state| state.choose(name, Timestamp::now().as_second()))?;
        Ok(self.path(&snapshot))
    }

    /// For the copies, this is one more snapshot.
    pub fn restore(&self, name: &str) -> Result<()> {
        ensure!(self.state().live != Live::Open, "the application runs");
        let source = self.choose(name)?;
        self.seal()?;
        let newest = self.state().newest().context(Incomplete)?;
        self.keep(&newest)?;
        self.save(|state| state.live = Live::Unused)?;
        self.show()?;
        self.begin_from(&source)?;
        self.complete_from(&self.path(&newest))?;
        self.close(0)?;
        self.allow_edits()
    }
}
