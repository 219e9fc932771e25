//! A mounted volume: its state, and the snapshots that this names.

use std::collections::BTreeMap;
use std::fs;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow, ensure};
use sfha_proto::replication::DriverProblem;

use super::image::Image;
use super::reserve::{self, Space};
use super::{folders, inventory, open_files};
use crate::btrfs::{self, Access};
use crate::plan::Reason;
use crate::plan::volume::memory::{Memory, Settings};
use crate::plan::volume::retention::Retention;
use crate::plan::volume::state::{FORMAT, Live, Snapshot, State};
use crate::{discard, system};

/// From this use on, a volume only keeps the snapshots that its replication needs.
const TIGHT_PERCENT: u64 = 90;

/// After this time, all copies that follow have the newest snapshot.
const SETTLE_TIME: Duration = Duration::from_secs(5);

pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub struct Store {
    pub name: String,
    pub image: Image,
    /// Never held while the disk is used, so that a report is not delayed by a large upload.
    memory: Mutex<Memory>,
    news: Condvar,
    writing: Mutex<()>,
}

/// Keeps snapshots from being deleted.
pub struct Hold<'a>(&'a Store, Vec<Snapshot>);

impl Drop for Hold<'_> {
    fn drop(&mut self) {
        let in_use = &mut self.0.memory().in_use;
        for snapshot in &self.1 {
            if let Some(index) = in_use.iter().position(|it| it == snapshot) {
                in_use.swap_remove(index);
            }
        }
    }
}

/// The right to change the volume. One thread has it at a time.
pub struct Writer<'a> {
    store: &'a Store,
    _turn: MutexGuard<'a, ()>,
}

impl Deref for Writer<'_> {
    type Target = Store;

    fn deref(&self) -> &Store {
        self.store
    }
}

impl Store {
    pub fn open(name: &str, settings: Settings) -> Result<Self> {
        let image = Image::of(name);
        image.mount()?;
        let file = image.top.join("state.json");
        if !image.top.join("snapshots").exists() {
            system::write(&file, serde_json::to_vec(&State { format: FORMAT, ..State::default() })?, 0o600)?;
            fs::create_dir_all(image.top.join("kept"))?;
            fs::create_dir(image.top.join("snapshots"))?;
        }
        let state: State =
            serde_json::from_slice(&system::read_bytes(&file)?).context(file.display().to_string())?;
        ensure!(state.format == FORMAT, "{}: format {}", file.display(), state.format);
        inventory::note(name, &settings);
        let (era, now) = (getrandom::u32()?, Instant::now());
        let (fed, shown, trouble, unreadable, in_use) = Default::default();
        let memory = Memory {
            state,
            settings,
            era,
            looked: now,
            is_owed: true,
            active_since: None,

            remounted: BTreeMap::new(),
            fed,
            shown,
            trouble,
            unreadable,
            changed: now,
            in_use,
        };
        Ok(Self {
            name: name.to_owned(),
            image,
            memory: memory.into(),
            news: Condvar::new(),
            writing: Mutex::default(),
        })
    }

    pub fn top(&self) -> &Path {
        &self.image.top
    }

    pub fn live(&self) -> PathBuf {
        self.top().join("live")
    }

    pub fn path(&self, snapshot: &Snapshot) -> PathBuf {
        self.top().join("snapshots").join(snapshot.name())
    }

    /// The subvolume that has the newest files.
    pub fn current(&self) -> Option<PathBuf> {
        let state = &self.memory().state;
        state.newest().map(|newest| if state.live == Live::Unused { self.path(&newest) } else { self.live() })
    }

    pub fn has_folder(&self, folder: &str) -> bool {
        let Some(current) = self.current() else { return false };
        // A newer snapshot may have replaced that one meanwhile.
        folders::inside(&current, folder).exists()
            || (self.current() != Some(current) && self.has_folder(folder))
    }

    pub fn lacking_folders(&self) -> Vec<String> {
        self.settings().volume.folders.into_iter().filter(|it| !self.has_folder(it)).collect()
    }

    /// No application starts on a copy that lacks one of its folders.
    pub fn check_complete(&self) -> Result<()> {
        self.lacking_folders().first().map_or(Ok(()), |it| Err(anyhow!(DriverProblem::LacksFolder.about(it))))
    }

    /// The oldest first.
    pub fn kept(&self) -> Vec<PathBuf> {
        let all = [self.top().join("kept"), self.top().into()]
            .into_iter()
            .flat_map(fs::read_dir)
            .flatten()
            .flatten();
        let kept = all.filter(|it| it.file_name().as_encoded_bytes().starts_with(b"kept-"));
        kept.map(|it| (it.file_name(), it.path())).collect::<BTreeMap<_, _>>().into_values().collect()
    }

    pub fn memory(&self) -> MutexGuard<'_, Memory> {
        lock(&self.memory)
    }

    pub fn state(&self) -> State {
        self.memory().state.clone()
    }

    pub fn settings(&self) -> Settings {
        self.memory().settings.clone()
    }

    pub fn announce(&self) {
        self.news.notify_all();
    }

    /// Returns whether it has become so within that time.
    pub fn wait(&self, limit: Duration, is_so: impl Fn(&Memory) -> bool) -> bool {
        self.news
            .wait_timeout_while(self.memory(), limit, |it| !is_so(it))
            .is_ok_and(|(_, wait)| !wait.timed_out())
    }

    /// Those of the state must have been chosen under a [`Writer`].
    pub fn hold(&self, snapshots: impl IntoIterator<Item = Snapshot>) -> Hold<'_> {
        let snapshots = Vec::from_iter(snapshots);
        self.memory().in_use.extend(&snapshots);
        Hold(self, snapshots)
    }

    pub fn writer(&self) -> Writer<'_> {
        Writer { store: self, _turn: lock(&self.writing) }
    }

    pub fn retention(&self) -> Result<Retention> {
        let count = if self.memory().changed.elapsed() > SETTLE_TIME { 1 } else { 3 };
        Ok(if Space::of(self.top())?.percent() < TIGHT_PERCENT {
            Retention::Usual
        } else {
            Retention::Last(count)
        })
    }

    fn in_use(&self) -> Vec<Snapshot> {
        let memory = self.memory();
        memory.in_use.iter().copied().chain(memory.shown.map(|(snapshot, _)| snapshot)).collect()
    }
}

impl Writer<'_> {
    /// Changes the state on disk, and then deletes the snapshots that are no longer needed.
    pub fn save(&self, change: impl FnOnce(&mut State)) -> Result<()> {
        let (before, mut state) = (self.state(), self.state());
        change(&mut state);
        if state.live != Live::Unused {
            state.lineage.pins.extend(self.memory().fed.iter().map(|(copy, fed)| (*copy, fed.pins.clone())));
        }
        if state.newest() != before.newest() {
            self.memory().changed = Instant::now();
        }
        state.chosen.retain(|_, until| *until > jiff::Timestamp::now().as_second());
        state.prune(self.retention()?, &self.in_use());
        let text = serde_json::to_vec(&state)?;
        reserve::lend(self.top(), || system::write(&self.top().join("state.json"), &text, 0o600))?;
        {
            // In one step, or the position that is reported would go back.
            let mut memory = self.memory();
            if state.newest() != before.newest() {
                (memory.is_owed, memory.looked) = (false, Instant::now());
            }
            memory.state = state;
        }
        self.announce();
        self.sweep()
    }

    /// Deletes what the state does not name, such as half a snapshot.
    pub fn sweep(&self) -> Result<()> {
        let needed: Vec<PathBuf> =
            self.state().snapshots.iter().chain(&self.in_use()).map(|it| self.path(it)).collect();
        for entry in fs::read_dir(self.top().join("snapshots"))? {
            let path = entry?.path();
            if !needed.contains(&path)
                && let Err(error) = discard::subvolume(&path, Reason::Unrecorded)
            {
                eprintln!("{error:#}");
            }
        }
        Ok(())
    }

    /// Keeps a snapshot until an operator deletes it.
    pub fn keep(&self, snapshot: &Snapshot) -> Result<()> {
        let kept = self.top().join(format!("kept/kept-{}", snapshot.name()));
        if !kept.exists() {
            btrfs::snapshot(&self.path(snapshot), &kept, Access::ReadOnly)?;
            eprintln!("kept as {}", kept.display());
        }
        Ok(())
    }

    /// Mounts the newest files on the folders.
    pub fn show(&self) -> Result<()> {
        let state = self.state();
        let Some(newest) = state.newest() else { return Ok(()) };
        let is_copy = state.live == Live::Unused;
        let source = if is_copy { self.path(&newest) } else { self.live() };
        for folder in &self.settings().volume.folders {
            self.attach(&source, folder)?;
        }
        self.memory().shown = is_copy.then(|| (newest, Instant::now()));
        self.discard_unused_live()
    }

    /// Deletes `live`, or keeps it if it has files or writes that no snapshot has.
    pub fn discard_unused_live(&self) -> Result<()> {
        let (state, live) = (self.state(), self.live());
        if state.live != Live::Unused || !live.exists() {
            return Ok(());
        }
        let is_open = !open_files::writers_in(&live)?.is_empty();
        system::sync_disk(self.top())?;
        let found = btrfs::inspect(&live)?;
        let label = state.newest().unwrap_or_default().label();
        if btrfs::has_subvolumes(&live) {
            btrfs::set_access(&live, Access::Writable)?;
            system::rename(&live, &self.top().join(format!("kept/kept-{label}-subvolumes")))
        } else if is_open
            || state.snapshotted.is_some_and(|it| it.id == found.id && it.changed_in != found.changed_in)
        {
            // To move into another folder it would have to be writable, and would accept new files again.
            system::rename(&live, &self.top().join(format!("kept-{label}-open-files")))
        } else {
            discard::subvolume(&live, Reason::Snapshotted)
        }
    }
}
