//! The subvolume that the application writes to, and its snapshots.

use std::net::IpAddr;

use anyhow::{Context as _, Result, anyhow, ensure};
use sfha_proto::replication::DriverProblem::{Expired, Incomplete, LacksFolder, NotConnected};

use super::cleanup::{discard_unused_live, find_kept, keep, mount_folders, save, sweep};
use super::disk::{Disk, Step, Subvolume};
use super::memory::Fed;
use super::retention::pins;
use super::state::{Lineage, Live, Parents, Snapshot, State, Version};
use super::stream::{Offer, Want};

/// Whether this node may import its own folders into a volume that lacks them.
pub fn may_add_folders(state: &State, is_primary: bool) -> bool {
    state.newest().is_some() && is_primary
}

/// Fails if the copy must not report a position because it is `lacking` folders. A copy without a position is not
/// promoted. A primary that `is_restarting` keeps its position, and so its service, while it imports those folders.
pub fn check_promotable(state: &State, is_restarting: bool, lacking: &[String]) -> Result<()> {
    let folder = lacking.first().filter(|_| state.live != Live::Open && !is_restarting);
    folder.map_or(Ok(()), |it| Err(anyhow!(LacksFolder.about(it))))
}

/// Prepares the volume to receive [`Subvolume::Import`].
pub fn begin_import(disk: &impl Disk) -> Result<()> {
    if disk.recorded().newest().is_some() { open_live(disk) } else { discard_unused_live(disk) }
}

/// Moves the folders of [`Subvolume::Import`] into `live`, and takes a snapshot that has them.
pub fn adopt_import(disk: &impl Disk) -> Result<()> {
    if disk.recorded().newest().is_some() {
        complete_from(disk, &Subvolume::Import)?;
        return close(disk, 0);
    }
    disk.apply(Step::Rename { from: &Subvolume::Import, to: &Subvolume::Live })?;
    let data_id = format!("{:016x}", disk.random()?);
    save(disk, |state| state.lineage.data_id = data_id)?;
    close(disk, u32::MAX)
}

/// Gives `live` the folders that it lacks and another subvolume has.
fn complete_from(disk: &impl Disk, from: &Subvolume) -> Result<()> {
    for folder in &disk.folders() {
        if disk.has(from, folder)? && !disk.has(&Subvolume::Live, folder)? {
            disk.apply(Step::CopyFolder { from, folder })?;
        }
    }
    Ok(())
}

/// Makes `live` writable, with the newest files.
fn open_live(disk: &impl Disk) -> Result<()> {
    let state = disk.recorded();
    if state.live == Live::Unused {
        return begin_from(disk, &state.current().context(Incomplete)?);
    }
    save(disk, |state| state.live = Live::Open)?;
    disk.apply(Step::SetLiveWritable(true))
}

/// Creates a new `live` from a subvolume, and begins an era. `live` counts as unused until a snapshot of
/// it is recorded.
fn begin_from(disk: &impl Disk, from: &Subvolume) -> Result<()> {
    discard_unused_live(disk)?;
    disk.apply(Step::Snapshot { from, to: &Subvolume::Live })?;
    let (era, mut memory) = (disk.random()? as u32, disk.memory());
    memory.era = era;
    memory.fed.clear();
    Ok(())
}

/// Makes this copy the primary: opens `live`, takes a snapshot and mounts the folders. `describe` adds to the lineage
/// the owners and parent folders that the folders have on this host.
pub fn lead(disk: &impl Disk, generation: u64, describe: impl FnOnce(&mut Lineage)) -> Result<()> {
    let state = disk.recorded();
    let (newest, current) = state.newest().zip(state.current()).context(Incomplete)?;
    for folder in disk.folders().iter().filter(|it| !disk.memory().unimported.contains_key(*it)) {
        ensure!(disk.has(&current, folder)?, LacksFolder.about(folder));
    }
    open_live(disk)?;
    let resumed_from = (state.live == Live::Unused && newest.ran.is_none()).then_some(newest.time);
    let first = Snapshot { generation: generation.max(newest.generation + 1), ..next(disk) };
    disk.apply(Step::NoteProject(first.generation))?;
    take(disk, first, |state| {
        (state.live, state.led, state.resumed_from, state.damaged) =
            (Live::Open, generation, resumed_from, None);
        describe(&mut state.lineage);
    })?;
    disk.apply(Step::FillReserve)?;
    mount_folders(disk)
}

/// Records the rights of parent folders. The copies learn of a change with the next snapshot.
pub fn note_parents(disk: &impl Disk, parents: Parents) -> Result<()> {
    let noted = disk.recorded().lineage.parents;
    if parents.iter().any(|(path, rights)| noted.get(path) != Some(rights)) {
        save(disk, |state| state.lineage.parents.extend(parents))?;
        disk.memory().snapshot_required = true;
    }
    Ok(())
}

pub fn snapshot_if_changed(disk: &impl Disk) -> Result<()> {
    let (state, begun) = (disk.recorded(), disk.instant());
    let Some(newest) = state.newest().filter(|_| matches!(state.live, Live::Open | Live::Editable)) else {
        return Ok(());
    };
    disk.apply(Step::Sync)?;
    let has_changed = disk.version(&Subvolume::Live)?.changed_in != disk.version(&newest.into())?.changed_in;
    if has_changed || disk.memory().snapshot_required {
        return take(disk, next(disk), |_| {});
    }
    disk.memory().looked = begun;
    Ok(())
}

/// Lets an operator repair the files of a service that runs nowhere.
pub fn allow_edits(disk: &impl Disk) -> Result<()> {
    if disk.recorded().live == Live::Sealed {
        disk.memory().snapshot_required = false;
        save(disk, |state| state.live = Live::Editable)?;
    }
    if disk.recorded().live == Live::Editable {
        disk.apply(Step::SetLiveWritable(true))?;
    }
    mount_folders(disk)
}

/// Makes `live` read-only, and makes sure that the newest snapshot has all its writes.
pub fn seal(disk: &impl Disk) -> Result<()> {
    match disk.recorded().live {
        Live::Unused | Live::Sealed => Ok(()),
        Live::Editable => {
            disk.apply(Step::SetLiveWritable(false))?;
            snapshot_if_changed(disk)?;
            save(disk, |state| state.live = Live::Sealed)
        }
        Live::Open => {
            disk.memory().snapshot_required = true;
            disk.apply(Step::ReleaseReserve)?;
            let since = disk.memory().active_since.take();
            close(disk, since.map_or(0, |it| (disk.instant() - it).as_secs() as u32 + 1))
        }
    }
}

fn close(disk: &impl Disk, ran: u32) -> Result<()> {
    disk.apply(Step::Sync)?;
    disk.apply(Step::SetLiveWritable(false))?;
    take(disk, Snapshot { ran: Some(ran), ..next(disk) }, |state| {
        (state.live, state.resumed_from) = (Live::Sealed, None)
    })
}

fn next(disk: &impl Disk) -> Snapshot {
    let memory = disk.memory();
    let (generation, number) = memory.state.newest().map_or((0, 0), |it| (it.generation, it.number + 1));
    let ran = (memory.state.live == Live::Editable).then_some(0);
    Snapshot { generation, number, era: memory.era, time: disk.unix_time(), ran }
}

fn take(disk: &impl Disk, snapshot: Snapshot, change: impl FnOnce(&mut State)) -> Result<()> {
    let (from, to) = (&Subvolume::Live, &snapshot.into());
    sweep(disk)?;
    disk.apply(Step::Snapshot { from, to })?;
    let snapshotted = Version { id: disk.version(from)?.id, ..disk.version(to)? };
    save(disk, |state| {
        state.extend(snapshot);
        state.snapshotted = Some(snapshotted);
        change(state);
    })
}

/// Pins a snapshot for a restore. Otherwise the stop before the restore could make the retention delete it.
pub fn choose(disk: &impl Disk, name: &str) -> Result<Subvolume> {
    let Some(snapshot) = disk.recorded().snapshots.into_iter().find(|it| it.label() == name) else {
        return find_kept(disk, name).context(Expired);
    };
    save(disk, |state| state.choose(name, disk.unix_time()))?;
    Ok(snapshot.into())
}

/// Keeps the current files, and makes those of the named snapshot the newest. To the copies, this is one more snapshot.
pub fn restore(disk: &impl Disk, name: &str) -> Result<()> {
    ensure!(disk.recorded().live != Live::Open, "the application runs");
    let source = choose(disk, name)?;
    seal(disk)?;
    let present = disk.recorded().newest().context(Incomplete)?;
    keep(disk, present)?;
    save(disk, |state| state.live = Live::Unused)?;
    mount_folders(disk)?;
    begin_from(disk, &source)?;
    complete_from(disk, &present.into())?;
    // A kept snapshot comes back as it is, and so does one of a service that was being repaired.
    let chosen = disk.recorded().snapshots.into_iter().find(|it| it.label() == name && it.ran != Some(0));
    disk.apply(Step::RestoreProject(chosen.map(|it| it.generation)))?;
    close(disk, 0)?;
    allow_edits(disk)
}

/// Chooses the snapshot that a copy gets next. The caller holds that snapshot and its parent while it sends the stream.
pub fn offer(disk: &impl Disk, copy: IpAddr, mut want: Want, bytes: u64, size: u64) -> Result<Offer> {
    let state = disk.recorded();
    ensure!(state.live != Live::Unused, NotConnected);
    want.parents.retain(|path, _| !state.lineage.parents.contains_key(path));
    note_parents(disk, want.parents)?;
    let mut memory = disk.memory();
    let snapshot = match state.next_for(&want.has, want.begun.as_deref()) {
        Some(next) if memory.unsendable.is_some_and(|it| next.number <= it.number) => state.newest(),
        next => next,
    };
    let sound = Vec::from_iter(want.has.iter().copied().filter(|it| !memory.bad_parents.contains(it)));
    let parent = state.shared_with(&sound).filter(|_| !want.is_damaged);
    let mut pins = pins(&want.has);
    pins.extend(snapshot.into_iter().chain(parent).map(|it| it.number));
    memory.fed.insert(
        copy,
        Fed { pins, max_size: want.max_size, newest: want.has.last().copied(), active: Some(disk.instant()) },
    );
    memory.snapshot_required |= want.is_damaged && snapshot.is_none();
    Ok(Offer { lineage: state.lineage, snapshot, parent, bytes, size })
}
