//! Three copies, what the core and an operator can order, and what must hold after each order.

use std::collections::BTreeMap;
use std::net::IpAddr;

use anyhow::{Context as _, Result, ensure};
use sfha_core::driver::Answer;
use sfha_proto::replication::DriverProblem::{self, NotConnected};

use super::model::{FOLDERS, Files, Model, Tree, Writes};
use crate::plan::Reason;
use crate::plan::volume::copy::{self, Rebuild};
use crate::plan::volume::disk::{Disk as _, Step, Subvolume};
use crate::plan::volume::state::{Live, State};
use crate::plan::volume::stream::{Offer, Want};
use crate::plan::volume::{cleanup, primary};

/// The files that the operator has in a folder before it is replicated. Other nodes have an empty folder.
const ORIGINAL: Writes = 1;

#[derive(Debug, Clone)]
pub enum Order {
    Start,
    Lead,
    Upkeep,
    /// Makes room, on the assumption that deleting any snapshot would free some.
    MakeRoom,
    Seal,
    AllowEdits,
    /// The primary takes `stall` snapshots while the stream stalls.
    Follow {
        stall: usize,
    },
    Rebuild {
        replace: bool,
    },
    Choose(String),
    Restore(String),
    Forget(String),
}

#[derive(Clone)]
pub struct World {
    pub nodes: [Model; 3],
    /// The primary that the cluster's record names.
    pub primary: usize,
    /// The node on which the operator has added the second folder.
    pub source: Option<usize>,
    /// The labels of the snapshots that the primary must have, each with the time until which it must.
    pub pinned: BTreeMap<String, i64>,
    acknowledged: Writes,
    last_write: Writes,
}

fn address(node: usize) -> IpAddr {
    [10, 0, 0, node as u8].into()
}

fn writes_in(tree: &Tree) -> Writes {
    tree.files.iter().flatten().fold(tree.nested, |all, it| all | it)
}

impl World {
    pub fn new() -> Self {
        Self {
            nodes: [1, 2, 3].map(Model::new),
            primary: 0,
            source: None,
            pinned: BTreeMap::new(),
            acknowledged: 0,
            last_write: ORIGINAL,
        }
    }

    pub fn tree(&self, node: usize, name: &Subvolume) -> Option<Tree> {
        self.nodes[node].btrfs.borrow().trees.get(name).copied()
    }

    pub fn current(&self, node: usize) -> Option<Tree> {
        self.tree(node, &self.nodes[node].recorded().current()?)
    }

    fn lacking(&self, node: usize) -> Vec<String> {
        let files = self.current(node).map(|it| it.files).unwrap_or_default();
        self.nodes[node]
            .folders()
            .into_iter()
            .zip(files)
            .filter_map(|(name, it)| it.is_none().then_some(name))
            .collect()
    }

    pub fn has_position(&self, node: usize) -> bool {
        let state = self.nodes[node].recorded();
        state.newest().is_some() && primary::check_promotable(&state, false, &self.lacking(node)).is_ok()
    }

    pub fn add_folder(&mut self) {
        self.source = Some(self.primary);
        self.nodes
            .iter()
            .for_each(|it| it.memory().settings.volume.folders = FOLDERS.map(String::from).into());
    }

    /// Simulates a program that writes to `live` and syncs that file. After a power cut, btrfs replays such a write
    /// without counting it as a change.
    pub fn write(&mut self, node: usize, place: impl Fn(&mut Tree) -> Option<&mut Writes>) {
        let btrfs = &mut *self.nodes[node].btrfs.borrow_mut();
        let is_mounted = self.nodes[node].recorded().live != Live::Unused;
        let Some(live) = btrfs.trees.get_mut(&Subvolume::Live) else { return };
        let (is_late, is_open) = (!(live.is_writable && is_mounted), live.is_open);
        let Some(writes) = place(live).filter(|_| !is_late || is_open) else { return };
        self.last_write <<= 1;
        self.acknowledged |= self.last_write;
        *writes |= self.last_write;
        live.is_dirty = true;
        *place(btrfs.durable.get_mut(&Subvolume::Live).unwrap()).unwrap() |= self.last_write;
        // `docs/safety.md` promises nothing for a late write that only the replay brings back.
        if is_late {
            btrfs.commit();
        }
    }

    pub fn carry_out(&mut self, node: usize, order: &Order) -> Result<()> {
        let disk = &self.nodes[node];
        match order {
            Order::Start => self.start(node)?,
            Order::Lead => {
                primary::lead(disk, 1, |_| {})?;
                let live = self.current(node).unwrap();
                let is_whole = live.files[..disk.folders().len()]
                    .iter()
                    .all(|it| it.is_some_and(|it| it & ORIGINAL != 0));
                assert!(is_whole && live.is_writable, "the application starts on {live:?}");
            }
            Order::Upkeep if disk.recorded().live == Live::Unused => cleanup::mount_folders(disk)?,
            Order::Upkeep | Order::Seal => {
                let was_open = matches!(disk.recorded().live, Live::Open | Live::Editable);
                if matches!(order, Order::Seal) {
                    primary::seal(disk)
                } else {
                    primary::snapshot_if_changed(disk)
                }?;
                let newest = disk.recorded().newest().and_then(|it| self.tree(node, &it.into()));
                assert!(
                    !was_open || newest.unwrap().files == self.current(node).unwrap().files,
                    "the snapshot lacks a write"
                );
            }
            Order::MakeRoom => {
                let weights = Vec::from_iter(disk.recorded().snapshots.into_iter().map(|it| (it, u64::MAX)));
                while cleanup::make_room(disk, &weights)? {}
            }
            Order::AllowEdits => primary::allow_edits(disk)?,
            Order::Follow { stall } => {
                let offer = self.ask(node)?;
                ensure!(copy::judge(&disk.recorded(), &offer) == Answer::Done, "it needs a rebuild");
                self.stream(node, offer, *stall)?;
            }
            Order::Rebuild { replace } => {
                let (offer, state) = (self.ask(node)?, disk.recorded());
                if copy::prepare_rebuild(disk, &offer, *replace)? == Rebuild::Receive {
                    let is_own = state.newest().is_none() || state.lineage.data_id == offer.lineage.data_id;
                    assert!(*replace || is_own, "other data is replaced without consent");
                    assert!(
                        *replace || disk.recorded().newest() == state.newest(),
                        "a copy is dropped without consent"
                    );
                    self.stream(node, offer, 0)?;
                }
            }
            Order::Choose(label) => {
                primary::choose(disk, label)?;
                self.pinned.insert(label.clone(), disk.unix_time() + 1800);
            }
            Order::Restore(name) => {
                let chosen =
                    disk.recorded().snapshots.into_iter().find(|it| it.label() == *name).map(Subvolume::from);
                let wanted = self
                    .tree(node, &chosen.unwrap_or(Subvolume::Kept(name.clone())))
                    .context("no such snapshot")?;
                primary::restore(disk, name)?;
                let restored = self.current(node).unwrap().files;
                assert_eq!(restored, [wanted.files[0], wanted.files[1].or(restored[1])]);
            }
            Order::Forget(name) => {
                self.acknowledged &=
                    !self.tree(node, &Subvolume::Kept(name.clone())).as_ref().map_or(0, writes_in);
                cleanup::forget(disk, name)?;
            }
        }
        Ok(())
    }

    fn start(&self, node: usize) -> Result<()> {
        let (disk, is_primary) = (&self.nodes[node], node == self.primary);
        primary::seal(disk)?;
        let is_first = is_primary && disk.recorded().newest().is_none();
        if !self.lacking(node).is_empty()
            && (is_first || primary::may_add_folders(&disk.recorded(), is_primary))
        {
            if disk.has(&Subvolume::Import, "/")? {
                disk.apply(Step::Delete(&Subvolume::Import, Reason::Scratch))?;
            }
            primary::begin_import(disk)?;
            let own: Files =
                [Some(ORIGINAL), self.source.map(|source| if source == node { ORIGINAL } else { 0 })];
            disk.call(true, |it| it.create(&Subvolume::Import, own).map(drop))?;
            primary::adopt_import(disk)?;
        }
        cleanup::mount_folders(disk)
    }

    fn ask(&self, node: usize) -> Result<Offer> {
        primary::seal(&self.nodes[node])?;
        let state = self.nodes[node].recorded();
        let want = Want { has: state.snapshots, is_damaged: state.damaged.is_some(), ..Want::default() };
        primary::offer(&self.nodes[self.primary], address(node), want, 1, 0)
    }

    fn stream(&self, node: usize, offer: Offer, stall: usize) -> Result<()> {
        let (from, to, Some(snapshot)) = (&self.nodes[self.primary], &self.nodes[node], offer.snapshot)
        else {
            return Ok(());
        };
        let (held, name) = (Vec::from_iter(offer.parent.into_iter().chain([snapshot])), &snapshot.into());
        let receive = || {
            to.call(true, |it| it.create(name, Files::default()).map(|it| it.is_complete = false))?;
            for _ in 0..stall {
                from.memory().snapshot_required = true;
                primary::snapshot_if_changed(from)?;
                cleanup::sweep(to)?;
            }
            let is_held = |node| held.iter().all(|it| self.tree(node, &(*it).into()).is_some());
            assert!(is_held(node) && is_held(self.primary), "a snapshot of a stream is deleted");
            let files = from.call(false, |it| Ok(it.tree(name)?.files))?;
            to.call(true, |it| it.tree(name).map(|it| (it.files, it.is_complete) = (files, true)))
        };
        cleanup::sweep(to)?;
        [from, to].iter().for_each(|it| it.memory().in_use = held.clone());
        let received = receive();
        [from, to].iter().for_each(|it| it.memory().in_use.clear());
        match received {
            Ok(()) => copy::accept(to, offer, address(self.primary)),
            Err(error) => copy::abandon(to, error.downcast_ref::<DriverProblem>().unwrap_or(&NotConnected))
                .and(Err(error)),
        }
    }

    /// Checks the invariants, which must hold whether or not the power is cut at this moment.
    pub fn check(&self) {
        let mut reachable = 0;
        for disk in &self.nodes {
            let btrfs = disk.btrfs.borrow();
            let views: [(&State, _); 3] = [
                (&btrfs.state, &btrfs.durable),
                (&btrfs.state, &btrfs.trees),
                (&disk.recorded(), &btrfs.trees),
            ];
            let mut certain = Writes::MAX;
            for (state, trees) in views {
                let current = state.current();
                for name in state.snapshots.iter().map(|it| Subvolume::from(*it)).chain(current.clone()) {
                    assert!(
                        trees.get(&name).is_some_and(|it| it.is_complete),
                        "the state names {name:?}, which is not on disk"
                    );
                }
                // Older snapshots expire, so they do not count.
                let stays = |name: &Subvolume| {
                    matches!(name, Subvolume::Live | Subvolume::Kept(_)) || Some(name) == current.as_ref()
                };
                certain &=
                    trees.iter().filter(|(name, _)| stays(name)).fold(0, |all, (_, it)| all | writes_in(it));
            }
            reachable |= certain;
        }
        assert_eq!(self.acknowledged & !reachable, 0, "the last copy of a write is gone");
        let disk = &self.nodes[self.primary];
        for (label, _) in self.pinned.iter().filter(|(_, until)| **until > disk.unix_time()) {
            assert!(
                disk.recorded().snapshots.iter().any(|it| it.label() == *label),
                "the pinned snapshot {label} is gone"
            );
        }
    }
}
