//! Keeps a volume from filling up. No snapshot waits for this.

use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Result;

use super::reserve::Space;
use super::store::Store;
use super::stream;
use crate::btrfs;
use crate::plan::volume::cleanup::{self, TIGHT_PERCENT};
use crate::plan::volume::memory::Chore;
use crate::system::output;

const PAUSE: Duration = Duration::from_secs(1);
const MAX_PAUSE: Duration = Duration::from_secs(60);

pub fn is_tight(store: &Store) -> Result<bool> {
    Ok(Space::of(store.top())?.percent() >= TIGHT_PERCENT || store.memory().lacks_room)
}

/// A volume may stay almost full for months, so this rests for longer than it has worked.
pub fn reclaim(store: &Store) -> ! {
    loop {
        let begun = Instant::now();
        store.note(Chore::Room, give_up_snapshots(store).err().as_ref());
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

/// btrfs frees the room of a deleted snapshot in the background.
fn wait_reclaimed(store: &Store) -> Result<()> {
    btrfs::clean(store.top())?;
    output(Command::new("btrfs").args(["subvolume", "sync"]).arg(store.top()), "")?;
    Ok(btrfs::clean(store.top())?)
}
