//! What a copy does with the offers of its primary. A copy only gives up its data in a rebuild, which the core orders
//! once the copy has left the record.

use std::net::IpAddr;

use anyhow::{Result, ensure};
use sfha_core::driver::Answer;
use sfha_proto::replication::DriverProblem::{self, NoRoomForCopy, OtherData, VolumeFull};
use sfha_proto::volume::DeletionReason::Replaced;

use super::cleanup::{discard_unused_live, keep, mount_folders, save, sweep};
use super::disk::{Disk, Step};
use super::retention::pins;
use super::state::{Live, Snapshot, State};
use super::stream::Offer;

/// Decides whether the copy can take the offer without a rebuild, and returns `Done` if so.
pub fn judge(state: &State, offer: &Offer) -> Answer {
    match state.newest() {
        Some(_) if state.lineage.data_id != offer.lineage.data_id => Answer::Foreign,
        Some(_) if offer.parent.is_none() || state.damaged.is_some() => Answer::Outdated,
        Some(newest) if offer.lineage.includes(&newest) || offer.parent == Some(newest) => Answer::Done,
        _ => Answer::Outdated,
    }
}

#[derive(Debug, PartialEq, Eq)]
pub enum Rebuild {
    /// The copy can follow as it is.
    Needless,
    /// The primary has to take another snapshot first.
    AskAgain,
    Receive,
}

/// Whether the image file may be replaced by one with a better layout. The volume must be empty, or be a sound copy
/// that an operator has asked to rebuild.
pub fn may_start_over(disk: &impl Disk, offer: &Offer, replace: bool) -> bool {
    let state = disk.recorded();
    let is_idle = disk.kept_names().is_empty() && state.originals.is_empty() && state.live == Live::Unused;
    is_idle && (state.newest().is_none() || (replace && judge(&state, offer) == Answer::Done))
}

/// Decides how a rebuild goes on, and first keeps any data that the primary lacks. `replace` means that an operator has
/// asked for the rebuild, or has agreed that other data is replaced.
pub fn prepare_rebuild(disk: &impl Disk, offer: &Offer, replace: bool) -> Result<Rebuild> {
    let state = disk.recorded();
    match judge(&state, offer) {
        Answer::Done => return Ok(Rebuild::Needless),
        verdict => ensure!(replace || verdict != Answer::Foreign, OtherData),
    }
    if offer.snapshot.is_none() {
        return Ok(Rebuild::AskAgain);
    }
    // The folders may still show an earlier copy of the offered snapshot, which occupies the name that
    // the new one needs.
    if disk.memory().shown.map(|(snapshot, _)| snapshot) == offer.snapshot {
        mount_folders(disk)?;
    }
    let Some(own) = state.newest() else { return Ok(Rebuild::Receive) };
    let shared = state.snapshots.iter().rfind(|it| offer.lineage.includes(it));
    let has_nothing_more =
        |it: &Snapshot| *it == own || disk.have_same_files(&own.into(), &(*it).into()).unwrap_or(false);
    if !shared.is_some_and(has_nothing_more) {
        keep(disk, own)?;
    }
    if offer.parent.is_none() && disk.usage()?.free_bytes < offer.bytes {
        ensure!(replace, NoRoomForCopy);
        drop_old_copy(disk)?;
    }
    Ok(Rebuild::Receive)
}

/// Deletes the old copy to make room for a full one. Called when the primary has all its data, or that data is kept.
fn drop_old_copy(disk: &impl Disk) -> Result<()> {
    disk.apply(Step::Unmount)?;
    disk.memory().shown = None;
    save(disk, |state| {
        state.give_up(Replaced, disk.unix_time(), |it| it.snapshots.clear());
        state.live = Live::Unused;
    })?;
    discard_unused_live(disk)?;
    disk.apply(Step::Reclaim)
}

/// Records the offered snapshot as the newest. Called when its stream has arrived.
pub fn accept(disk: &impl Disk, offer: Offer, primary: IpAddr) -> Result<()> {
    // `btrfs receive` ends before the files are on disk.
    disk.apply(Step::Sync)?;
    save(disk, |state| {
        match offer.parent {
            // Drop the snapshots after the parent that are not in the lineage. The others precede the new snapshot.
            Some(parent) => {
                state.snapshots.retain(|it| it.number <= parent.number || offer.lineage.includes(it))
            }
            None => state.give_up(Replaced, disk.unix_time(), |it| it.snapshots.clear()),
        }
        state.snapshots.extend(offer.snapshot);
        state.damaged.take_if(|_| offer.parent.is_none());
        (state.lineage, state.live) = (offer.lineage, Live::Unused);
        state.lineage.pins.insert(primary, pins(&state.snapshots));
    })
}

/// Deletes what a failed stream has left behind, and notes whether the stream lacked room.
pub fn abandon(disk: &impl Disk, problem: &DriverProblem) -> Result<()> {
    disk.memory().lacks_room = *problem == VolumeFull;
    sweep(disk)?;
    disk.apply(Step::Reclaim)
}

/// Marks the copy as damaged, so that the next rebuild takes a full copy. The old data stays until that has arrived.
pub fn mark_damaged(disk: &impl Disk) -> Result<()> {
    save(disk, |state| state.damaged = state.newest().map(|it| it.label()))
}
