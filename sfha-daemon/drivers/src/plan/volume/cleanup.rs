//! Changes the state of a volume, and deletes what the new state does not need.

use anyhow::Result;
use sfha_proto::volume::{Deletion, DeletionReason};

use super::disk::{Disk, Extra, OPEN_FILES, Step, Subvolume};
use super::state::{Live, Snapshot, State};
use crate::plan::Reason;

/// A volume that is at least this full gives up snapshots to make room.
pub const TIGHT_PERCENT: u64 = 90;

/// Gives up one snapshot if the volume needs room, and returns whether it did. See [`State::heaviest`] for the weights.
pub fn make_room(disk: &impl Disk, weights: &[(Snapshot, u64)]) -> Result<bool> {
    let (usage, held) = (disk.usage()?, disk.memory().held());
    let is_tight = std::mem::take(&mut disk.memory().lacks_room) || usage.percent >= TIGHT_PERCENT;
    let Some(heaviest) = disk.recorded().heaviest(weights, usage.free_bytes, &held).filter(|_| is_tight)
    else {
        return Ok(false);
    };
    save(disk, |state| {
        state
            .give_up(DeletionReason::NoRoom, disk.unix_time(), |it| it.snapshots.retain(|it| *it != heaviest))
    })?;
    disk.apply(Step::Reclaim).map(|()| true)
}

/// Saves a change of the state, and only then deletes the snapshots that the new state does not list.
pub fn save(disk: &impl Disk, change: impl FnOnce(&mut State)) -> Result<()> {
    let (before, mut state) = (disk.recorded(), disk.recorded());
    change(&mut state);
    if state.live != Live::Unused {
        state.lineage.pins.extend(disk.memory().fed.iter().map(|(copy, fed)| (*copy, fed.pins.clone())));
    }
    let has_advanced = state.newest() != before.newest();
    state.chosen.retain(|_, until| *until > disk.unix_time());
    state.prune(&disk.memory().held());
    let recorded = disk.apply(Step::Record(&state));
    // It can fail after the file is replaced. The next sweep must not delete what that names.
    if recorded.is_ok() || disk.read_state().is_ok_and(|it| it == state) {
        // In one step, or the position that is reported would go back.
        let mut memory = disk.memory();
        if has_advanced {
            (memory.snapshot_required, memory.looked) = (false, disk.instant());
        }
        memory.state = state;
    }
    recorded?;
    sweep(disk)
}

/// Deletes the snapshots that are neither in the state nor in use, such as a half-received one.
pub fn sweep(disk: &impl Disk) -> Result<()> {
    let (state, held) = (disk.recorded(), disk.memory().held());
    let needed = Vec::from_iter(state.snapshots.iter().copied().chain(held).map(Subvolume::from));
    for snapshot in disk.snapshots()?.iter().filter(|it| !needed.contains(it)) {
        // If the deletion fails, the next sweep tries again.
        let _ = disk.apply(Step::Delete(snapshot, Reason::Unrecorded));
    }
    Ok(())
}

/// Keeps a snapshot until an operator deletes it.
pub fn keep(disk: &impl Disk, snapshot: Snapshot) -> Result<()> {
    let to = &Subvolume::Kept(format!("kept-{}", snapshot.name()));
    if disk.has(to, "/")? { Ok(()) } else { disk.apply(Step::Snapshot { from: &snapshot.into(), to }) }
}

/// Finds the kept subvolume with that name.
pub fn find_kept(disk: &impl Disk, name: &str) -> Option<Subvolume> {
    disk.kept_names().into_iter().find(|it| it == name).map(Subvolume::Kept)
}

pub fn forget(disk: &impl Disk, name: &str) -> Result<()> {
    let Some(kept) = find_kept(disk, name) else { return Ok(()) };
    disk.apply(Step::Delete(&kept, Reason::Forgotten))?;
    disk.apply(Step::Reclaim)?;
    let deletion =
        Deletion { at: disk.unix_time(), reason: DeletionReason::Forgotten, snapshot: name.to_owned() };
    // A full volume may have no room for the note yet. The snapshot is gone anyway, so that is not an error.
    let _ = save(disk, |state| state.note(deletion));
    Ok(())
}

/// Mounts the newest files on the folders.
pub fn mount_folders(disk: &impl Disk) -> Result<()> {
    let state = disk.recorded();
    let Some(current) = state.current() else { return Ok(()) };
    disk.apply(Step::Mount(&current))?;
    disk.memory().shown =
        state.newest().filter(|_| state.live == Live::Unused).map(|it| (it, disk.instant()));
    discard_unused_live(disk)
}

/// Deletes `live` if the state calls it unused. If it may have files or writes that no snapshot has, it
/// is kept instead.
pub fn discard_unused_live(disk: &impl Disk) -> Result<()> {
    let (state, live) = (disk.recorded(), &Subvolume::Live);
    if state.live != Live::Unused || !disk.has(live, "/")? {
        return Ok(());
    }
    // In this order: a file may be written to and closed in between.
    let extra = disk.extra_in_live()?;
    disk.apply(Step::Sync)?;
    let found = disk.version(live)?;
    let was_written = state.snapshotted.is_some_and(|it| it.id == found.id && it != found);
    let suffix = match extra.or(was_written.then_some(Extra::OpenFiles)) {
        None => return disk.apply(Step::Delete(live, Reason::Snapshotted)),
        Some(Extra::OpenFiles) => OPEN_FILES,
        Some(Extra::Subvolumes) => disk.apply(Step::SetLiveWritable(true)).map(|()| "-subvolumes")?,
    };
    let label = state.newest().unwrap_or_default().label();
    disk.apply(Step::Rename { from: live, to: &Subvolume::Kept(format!("kept-{label}{suffix}")) })
}
