//! Room that a primary keeps from its application. On a full btrfs no snapshot succeeds, and a deleted file frees nothing
//! while a snapshot has it.

use std::fs::{self, File};
use std::path::Path;

use anyhow::Result;
use rustix::fs::{FallocateFlags, fallocate, statvfs};

use super::btrfs;

const MAX_BYTES: u64 = 2 << 30;

/// It is lent in so many parts.
const PARTS: u64 = 8;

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
        let (disk, reserved) = (statvfs(top)?, fs::metadata(top.join("reserve")).map_or(0, |it| it.len()));
        let size = disk.f_blocks * disk.f_frsize;
        let reserve = MAX_BYTES.min(size / 10);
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

fn open(top: &Path) -> Result<File> {
    Ok(File::options().append(true).create(true).open(top.join("reserve"))?)
}

/// Takes as much of it as there is room for.
pub fn fill(top: &Path) -> Result<()> {
    let Space { reserve, mut reserved, .. } = Space::of(top)?;
    let mut step = reserve.saturating_sub(reserved);
    while step.min(reserve.saturating_sub(reserved)) >= 1 << 20 {
        match fallocate(open(top)?, FallocateFlags::empty(), reserved, step) {
            Ok(()) => reserved += step,
            Err(_) => step /= 2,
        }
    }
    Ok(())
}

pub fn release(top: &Path) -> Result<()> {
    crate::system::remove(&top.join("reserve"))
}

pub fn is_full(error: &anyhow::Error) -> bool {
    format!("{error:#}").contains("No space left on device")
}

/// Repeats work that lacks room, each time with another part of the reserve. Half of it stays for the last snapshot.
pub fn lend<T>(top: &Path, mut work: impl FnMut() -> Result<T>) -> Result<T> {
    loop {
        let outcome = work();
        let Space { reserve, reserved, .. } = Space::of(top)?;
        if !outcome.as_ref().is_err_and(is_full) || reserved <= reserve / 2 {
            return outcome;
        }
        open(top)?.set_len(reserved - reserve / PARTS)?;
        btrfs::clean(top)?;
    }
}
