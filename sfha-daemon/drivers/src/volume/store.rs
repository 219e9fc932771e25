//! A mounted volume: its state, and the snapshots that this names.

use std::collections::BTreeMap;
use std::fs;
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};

use super::device::Device;
use super::image::Image;
use super::precopy::Precopy;
use super::report::problem;
use super::{folders, inventory};
use crate::plan::volume::disk::{OPEN_FILES, Subvolume};
use crate::plan::volume::memory::{Chore, Memory, Settings};
use crate::plan::volume::state::{FORMAT, Snapshot, State};
use crate::system;

/// The subvolume that becomes the first `live`.
pub const IMPORT: &str = "import";

pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

pub struct Store {
    pub name: String,
    pub image: Image,
    pub device: Device,
    pub precopy: Arc<Precopy>,
    /// Never held while the disk is used, so that a report is not delayed by a large upload.
    memory: Mutex<Memory>,
    news: Condvar,
    writing: Mutex<()>,
    /// How many bytes of the image file the host last allocated. The mutex is held while the size or the
    /// allocation changes.
    pub allocated: Mutex<Option<u64>>,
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

impl Drop for Writer<'_> {
    fn drop(&mut self) {
        self.announce();
    }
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
        let memory = Memory::new(state, settings, getrandom::u32()?, Instant::now());
        Ok(Self {
            name: name.to_owned(),
            device: Device::of(&image.top)?,
            precopy: Arc::default(),
            image,
            memory: memory.into(),
            news: Condvar::new(),
            writing: Mutex::default(),
            allocated: Mutex::default(),
        })
    }

    pub fn top(&self) -> &Path {
        &self.image.top
    }

    pub fn live(&self) -> PathBuf {
        self.locate(&Subvolume::Live)
    }

    pub fn path(&self, snapshot: &Snapshot) -> PathBuf {
        self.locate(&(*snapshot).into())
    }

    pub fn locate(&self, subvolume: &Subvolume) -> PathBuf {
        match subvolume {
            Subvolume::Live => self.top().join("live"),
            Subvolume::Import if self.memory().state.newest().is_none() => self.top().join(IMPORT),
            Subvolume::Import => self.live().join("sfha-import"),
            Subvolume::Snapshot(name) => self.top().join("snapshots").join(name),
            // This one stays in the top folder: to move into `kept`, `live` would have to be writable, and would accept
            // new files again.
            Subvolume::Kept(name) if name.ends_with(OPEN_FILES) => self.top().join(name),
            Subvolume::Kept(name) => self.top().join("kept").join(name),
        }
    }

    /// The path of the subvolume that has the newest files.
    pub fn current(&self) -> Option<PathBuf> {
        self.memory().state.current().map(|it| self.locate(&it))
    }

    pub fn has_folder(&self, folder: &str) -> bool {
        let Some(current) = self.current() else { return false };
        // Look again if a newer snapshot has replaced `current` in the meantime.
        folders::inside(&current, folder).exists()
            || (self.current() != Some(current) && self.has_folder(folder))
    }

    pub fn lacking_folders(&self) -> Vec<String> {
        self.settings().volume.folders.into_iter().filter(|it| !self.has_folder(it)).collect()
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

    /// Records the outcome of a chore. The status shows an error until the chore next succeeds, and the
    /// log shows it once.
    pub fn note(&self, chore: Chore, error: Option<&anyhow::Error>) {
        let Some(error) = error else { return drop(self.memory().troubles.remove(&chore)) };
        if self.memory().troubles.insert(chore, problem(error)) != Some(problem(error)) {
            eprintln!("{error:#}");
        }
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
}
