//! Room that a primary keeps from its application. On a full btrfs no snapshot succeeds, and a deleted file frees nothing
//! while a snapshot has it.

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::Result;
use rustix::fs::{FallocateFlags, fallocate, statvfs};
use sfha_core::config::volume::Size;

use super::layout;
use crate::{btrfs, system};

/// It is lent in so many parts. Each is a file: a full btrfs can delete one, but not shorten it.
const PARTS: u64 = 8;

/// A full btrfs still calls about this much free.
const UNUSABLE_BYTES: u64 = 2 << 20;

#[derive(Debug, Clone, Copy, Default)]
pub struct Space {
    pub size: u64,
    /// For the application, also on a copy.
    pub free: u64,
    reserve: u64,
    reserved: u64,
}

impl Space {
    pub fn of(top: &Path) -> Result<Self> {
        let (disk, reserved) = (statvfs(top)?, parts(top).map(|it| length(&it)).sum::<u64>());
        let size = disk.f_blocks * disk.f_frsize;
        let reserve = Size(size).reserve();
        Ok(Self {
            size,
            free: (disk.f_bavail * disk.f_frsize + reserved).saturating_sub(reserve),
            reserve,
            reserved,
        })
    }

    pub fn used(&self) -> u64 {
        self.size.saturating_sub(self.reserve + self.free)
    }

    pub fn percent(&self) -> u64 {
        100 * self.used() / (self.size - self.reserve).max(1)
    }
}

fn parts(top: &Path) -> impl Iterator<Item = PathBuf> {
    (0..PARTS).map(|part| top.join(format!("reserve.{part}")))
}

fn length(part: &Path) -> u64 {
    fs::metadata(part).map_or(0, |it| it.len())
}

/// Takes as much of it as there is room for.
pub fn fill(top: &Path) -> Result<()> {
    let Space { reserve, reserved, .. } = Space::of(top)?;
    let size = reserve / PARTS;
    for part in parts(top) {
        let disk = statvfs(top)?;
        let (had, room) = (length(&part), (disk.f_bavail * disk.f_frsize).saturating_sub(UNUSABLE_BYTES));
        let more = room.min(size.saturating_sub(had));
        let extend = |file| Ok(fallocate(file, FallocateFlags::empty(), had, more)?);
        // If it fails, the application was faster.
        if more > 0 && File::options().append(true).create(true).open(part).and_then(extend).is_err() {
            break;
        }
    }
    // Until the next commit, btrfs counts it as free.
    if Space::of(top)?.reserved > reserved { system::sync_disk(top) } else { Ok(()) }
}

pub fn release(top: &Path) -> Result<()> {
    // This fails during a repacking, which has already lent all the held-back room.
    let _ = layout::lend(top, PARTS);
    parts(top).try_for_each(|it| system::remove(&it))
}

pub fn is_full(error: &anyhow::Error) -> bool {
    format!("{error:#}").contains("No space left on device")
}

/// Repeats work that lacks room, each time with another part of the reserve. Half of it stays for the last snapshot.
pub fn lend<T>(top: &Path, mut work: impl FnMut() -> Result<T>) -> Result<T> {
    loop {
        let outcome = work();
        let Space { reserve, reserved, .. } = Space::of(top)?;
        if !outcome.as_ref().is_err_and(is_full) {
            return outcome;
        } else if layout::lend(top, PARTS / 2).unwrap_or(false) {
            continue;
        } else if reserved <= reserve / 2 {
            return outcome;
        }
        parts(top).filter(|it| it.exists()).last().map_or(Ok(()), |it| system::remove(&it))?;
        btrfs::sync_and_reclaim(top)?;
    }
}
