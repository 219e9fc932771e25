//! A model of a volume's btrfs, with the traps that `docs/architecture.md` lists. Any call can fail, or be the last
//! before the process ends.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, bail, ensure};
use sfha_proto::replication::DriverProblem::VolumeFull;

use crate::plan::volume::disk::{Disk, Extra, Step, Subvolume, Usage};
use crate::plan::volume::memory::{Memory, Settings};
use crate::plan::volume::state::{State, Version};

pub const FOLDERS: [&str; 2] = ["/first", "/added"];

/// A set of writes. Each is one bit.
pub type Writes = u128;

/// The writes in each of [`FOLDERS`]; `None` if that folder is absent.
pub type Files = [Option<Writes>; 2];

#[derive(Debug, Clone, Copy)]
pub struct Tree {
    pub files: Files,
    /// The writes in a nested subvolume, which no snapshot has.
    pub nested: Writes,
    pub is_writable: bool,
    /// False after half a stream, which leaves a tree that looks like any other.
    pub is_complete: bool,
    /// Another program has a file open for writing.
    pub is_open: bool,
    /// The next commit counts the tree as changed.
    pub is_dirty: bool,
    version: Version,
}

pub type Trees = BTreeMap<Subvolume, Tree>;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    Kill,
    PowerCut,
    /// A power cut just after the kernel has committed by itself.
    LatePowerCut,
    /// This call fails, and has no effect.
    Error,
    /// This step fails after it has had its effect, as when the sync after a rename fails.
    LateError,
    /// From this call on, no step finds room.
    Full,
}

pub const FAULTS: [Fault; 6] =
    [Fault::Kill, Fault::PowerCut, Fault::LatePowerCut, Fault::Error, Fault::LateError, Fault::Full];

#[derive(Clone, Default)]
pub struct Btrfs {
    pub trees: Trees,
    /// The trees that survive a power cut.
    pub durable: Trees,
    pub state: State,
    pub is_tight: bool,
    pub seconds: u64,
    /// The source of transaction numbers, subvolume IDs and random numbers.
    counter: u64,
}

impl Btrfs {
    fn count(&mut self) -> u64 {
        self.counter += 1;
        self.counter
    }

    pub fn commit(&mut self) {
        let transaction = self.count();
        for tree in self.trees.values_mut().filter(|it| it.is_dirty) {
            (tree.is_dirty, tree.version.changed_in) = (false, transaction);
        }
        self.durable = self.trees.clone();
    }

    pub fn create(&mut self, name: &Subvolume, files: Files) -> Result<&mut Tree> {
        ensure!(!self.trees.contains_key(name), "{name:?} exists");
        let (version, is_writable) = (
            Version { id: self.count(), changed_in: self.count() },
            matches!(name, Subvolume::Live | Subvolume::Import),
        );
        let tree = Tree {
            files,
            nested: 0,
            is_writable,
            is_complete: true,
            is_open: false,
            is_dirty: false,
            version,
        };
        Ok(self.trees.entry(name.clone()).or_insert(tree))
    }

    pub fn tree(&mut self, name: &Subvolume) -> Result<&mut Tree> {
        self.trees.get_mut(name).context("no such subvolume")
    }

    fn apply(&mut self, step: &Step<'_>) -> Result<()> {
        match *step {
            Step::Record(state) => self.state = state.clone(),
            Step::Sync | Step::Reclaim => self.commit(),
            Step::Snapshot { from, to } => {
                self.commit();
                let source = *self.tree(from)?;
                self.create(to, source.files)?.version.changed_in = source.version.changed_in;
                self.commit();
            }
            Step::Rename { from, to } => {
                ensure!(!self.trees.contains_key(to), "{to:?} exists");
                let tree = self.trees.remove(from).context("no such subvolume")?;
                self.trees.insert(to.clone(), tree);
                self.commit();
            }
            Step::Delete(name, _) => {
                let mut recorded =
                    self.state.snapshots.iter().map(|it| Subvolume::from(*it)).chain(self.state.current());
                assert!(recorded.all(|it| it != *name), "{name:?} is deleted while the state names it");
                let tree = self.trees.remove(name).context("no such subvolume")?;
                assert!(*name != Subvolume::Live || !tree.is_open, "further writes to an open file are lost");
            }
            Step::SetLiveWritable(is_writable) => {
                self.tree(&Subvolume::Live)?.is_writable = is_writable;
                self.commit();
            }
            Step::CopyFolder { from, folder } => {
                let (index, source) = (index_of(folder).unwrap(), self.tree(from)?.files);
                let live = self.tree(&Subvolume::Live)?;
                ensure!(live.is_writable, "live is read-only");
                (live.files[index], live.is_dirty) = (source[index], true);
                self.commit();
            }
            Step::NoteProject(_) | Step::RestoreProject(_) => {}
            Step::Mount(_) | Step::Unmount | Step::FillReserve | Step::ReleaseReserve => {}
        }
        Ok(())
    }
}

fn index_of(folder: &str) -> Option<usize> {
    FOLDERS.iter().position(|it| *it == folder)
}

/// The disk and the process of one node.
pub struct Model {
    pub btrfs: RefCell<Btrfs>,
    memory: Mutex<Memory>,
    epoch: Instant,
    /// The number of the call at which a fault strikes, and that fault.
    pub fault: Cell<Option<(usize, Fault)>>,
    pub calls: Cell<usize>,
}

impl Clone for Model {
    fn clone(&self) -> Self {
        Self::of(self.btrfs.borrow().clone(), self.memory().clone(), self.epoch)
    }
}

impl Model {
    pub fn new(number: u32) -> Self {
        let (mut settings, epoch) = (Settings::default(), Instant::now());
        settings.volume.folders = vec![FOLDERS[0].into()];
        let btrfs = Btrfs { counter: u64::from(number) << 24, ..Btrfs::default() };
        Self::of(btrfs, Memory::new(State::default(), settings, number << 24, epoch), epoch)
    }

    fn of(btrfs: Btrfs, memory: Memory, epoch: Instant) -> Self {
        Self { btrfs: btrfs.into(), memory: memory.into(), epoch, fault: None.into(), calls: 0.into() }
    }

    /// Clears the fault. If the fault has ended the process, a new process starts.
    pub fn recover(&self) {
        let (now, mut btrfs) = (self.instant(), self.btrfs.borrow_mut());
        let Some((_, fault @ (Fault::Kill | Fault::PowerCut | Fault::LatePowerCut))) = self.fault.take()
        else {
            return;
        };
        if fault == Fault::LatePowerCut {
            btrfs.commit();
        }
        if fault != Fault::Kill {
            btrfs.durable.values_mut().for_each(|it| it.is_open = false);
            btrfs.trees = btrfs.durable.clone();
        }
        let settings = self.memory().settings.clone();
        *self.memory() = Memory::new(btrfs.state.clone(), settings, btrfs.count() as u32, now);
    }

    pub fn call<T>(&self, needs_room: bool, work: impl FnOnce(&mut Btrfs) -> Result<T>) -> Result<T> {
        let (number, btrfs) = (self.calls.replace(self.calls.get() + 1), &mut *self.btrfs.borrow_mut());
        match self.fault.get().filter(|(first, _)| *first <= number) {
            Some((_, Fault::Kill | Fault::PowerCut | Fault::LatePowerCut)) => bail!("the process has ended"),
            Some((_, Fault::Full)) if needs_room => bail!(VolumeFull),
            Some((first, Fault::Error)) if first == number => bail!("input/output error"),
            Some((first, Fault::LateError)) if first == number => {
                work(btrfs).and_then(|_| bail!("input/output error"))
            }
            _ => work(btrfs),
        }
    }
}

impl Disk for Model {
    fn apply(&self, step: Step<'_>) -> Result<()> {
        let needs_room = matches!(step, Step::Record(_) | Step::Snapshot { .. } | Step::CopyFolder { .. });
        self.call(needs_room, |it| it.apply(&step))
    }

    fn memory(&self) -> MutexGuard<'_, Memory> {
        self.memory.try_lock().expect("this would be a deadlock")
    }

    fn instant(&self) -> Instant {
        self.epoch + Duration::from_secs(self.btrfs.borrow().seconds)
    }

    fn unix_time(&self) -> i64 {
        self.btrfs.borrow().seconds as i64
    }

    fn random(&self) -> Result<u64> {
        Ok(self.btrfs.borrow_mut().count())
    }

    fn read_state(&self) -> Result<State> {
        self.call(false, |it| Ok(it.state.clone()))
    }

    fn usage(&self) -> Result<Usage> {
        self.call(false, |it| {
            Ok(if it.is_tight {
                Usage { percent: 95, free_bytes: 0 }
            } else {
                Usage { percent: 10, free_bytes: u64::MAX }
            })
        })
    }

    fn has(&self, subvolume: &Subvolume, folder: &str) -> Result<bool> {
        let has_folder = |tree: &Tree| index_of(folder).is_none_or(|index| tree.files[index].is_some());
        self.call(false, |it| Ok(it.trees.get(subvolume).is_some_and(has_folder)))
    }

    fn snapshots(&self) -> Result<Vec<Subvolume>> {
        self.call(false, |it| {
            Ok(it.trees.keys().filter(|it| matches!(it, Subvolume::Snapshot(_))).cloned().collect())
        })
    }

    fn version(&self, subvolume: &Subvolume) -> Result<Version> {
        self.call(false, |it| Ok(it.tree(subvolume)?.version))
    }

    fn have_same_files(&self, one: &Subvolume, other: &Subvolume) -> Result<bool> {
        self.call(false, |it| Ok({ it.tree(one)?.files } == it.tree(other)?.files))
    }

    fn extra_in_live(&self) -> Result<Option<Extra>> {
        let live = self.call(false, |it| it.tree(&Subvolume::Live).copied())?;
        Ok((live.nested != 0).then_some(Extra::Subvolumes).or(live.is_open.then_some(Extra::OpenFiles)))
    }

    fn kept_names(&self) -> Vec<String> {
        let name = |it: &Subvolume| if let Subvolume::Kept(name) = it { Some(name.clone()) } else { None };
        self.btrfs.borrow().trees.keys().filter_map(name).collect()
    }
}
