//! Keeps a volume from filling up. Snapshots do not wait for this work.

use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Result;
use sfha_core::config::volume::Size;

use super::reserve::{self, Space};
use super::store::{Store, lock};
use super::{layout, stream};
use crate::btrfs;
use crate::plan::volume::cleanup::{self, TIGHT_PERCENT};
use crate::plan::volume::memory::Chore;
use crate::plan::volume::size;
use crate::system::output_within;

const PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(60);

pub fn keep_size(store: &Store) -> ! {
    let keep = || {
        let limit =
            store.memory().fed.values().filter(|it| it.active.is_some()).filter_map(|it| it.max_size).min();
        let space = Space::of(store.top())?;
        grow_to(store, size::grown(store.image.size()?, space.used(), space.free, limit.unwrap_or(u64::MAX)))
    };
    loop {
        store.note(Chore::Size, keep().err().as_ref());
        sleep(PAUSE / 2);
    }
}

/// Grows the volume to its configured size. If it may grow by itself, it also gets as much of the `wanted` size as
/// its host allows.
pub fn grow_to(store: &Store, wanted: u64) -> Result<()> {
    let (mut allocated, volume, image) = (lock(&store.allocated), store.settings().volume, &store.image);
    let wanted = if volume.auto_grow { wanted.min(image.max_size()?) } else { 0 };
    let size = wanted.max(volume.size.0).max(image.size()?);
    let grows = Space::of(store.top())?.size < size;
    // Allocate the image file again if it has lost room: `fstrim` gives its unused room away, whatever the mount
    // options say. After a release, that room is left to the plain folders.
    if store.memory().state.released.is_empty() && (grows || image.allocated() < allocated.unwrap_or(size)) {
        image.allocate(size)?;
        // Remember what was really allocated. On a host that compresses, that never reaches `size`.
        *allocated = Some(image.allocated().min(size));
    }
    if grows {
        reserve::lend(store.top(), || image.expand())?;
        eprintln!("the volume has grown to {}", Size(size));
    }
    Ok(())
}

pub fn is_tight(store: &Store) -> Result<bool> {
    Ok(Space::of(store.top())?.percent() >= TIGHT_PERCENT || store.memory().lacks_room)
}

/// Keeps repacking chunks and giving up snapshots as needed. A volume may stay almost full for months, so the loop
/// rests for longer than it has worked, up to a minute.
pub fn reclaim(store: &Store) -> ! {
    let mut futile = None;
    loop {
        let begun = Instant::now();
        // Repair the layout first: without room for metadata, btrfs calls the volume full.
        let repaired = {
            let _size = lock(&store.allocated);
            layout::repair(store.top(), &store.device, &mut futile)
        };
        store.note(
            Chore::Room,
            store.take_back_lent().and(give_up_snapshots(store)).and(repaired).err().as_ref(),
        );
        sleep((3 * begun.elapsed()).clamp(PAUSE, MAX_PAUSE));
    }
}

fn give_up_snapshots(store: &Store) -> Result<()> {
    if !is_tight(store)? {
        return Ok(());
    }
    let (writer, mut older) = (store.writer(), store.state().snapshots);
    let (hold, newest) = (store.hold(older.clone()), older.pop().map(|it| store.path(&it)));
    drop(writer);
    let weigh = |it| Some((it, stream::difference(&store.path(&it), newest.as_deref()).ok()?));
    let weights = Vec::from_iter(older.into_iter().filter_map(weigh));
    drop(hold);
    loop {
        wait_reclaimed(store)?;
        if !cleanup::make_room(&store.writer(), &weights)? {
            return Ok(());
        }
    }
}

/// Waits until btrfs has freed the room of deleted snapshots, which it does in the background.
fn wait_reclaimed(store: &Store) -> Result<()> {
    btrfs::sync_and_reclaim(store.top())?;
    // The wait is limited: it would never end while a program is still in a deleted snapshot, and giving up other
    // snapshots may free room in the meantime.
    let _ = output_within(Command::new("btrfs").args(["subvolume", "sync"]).arg(store.top()), "", MAX_PAUSE);
    Ok(btrfs::sync_and_reclaim(store.top())?)
}
