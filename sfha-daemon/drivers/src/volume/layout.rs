//! Lends and takes back the part of a large image that is [held back](crate::plan::volume::layout).

use std::path::Path;
use std::process::Command;

use anyhow::Result;
use rustix::fs::statvfs;

use super::device::Device;
use crate::btrfs;
use crate::plan::volume::layout::{Allocation, HELD_BACK_BYTES, LARGE_BYTES, Repair};
use crate::system::output;

pub fn is_mixed(top: &Path) -> Result<bool> {
    Ok(btrfs::chunks(top)?.is_none())
}

/// The only size that btrfs mounts whatever the kernel's page size, from Linux 5.19 on. Before 6.7, btrfs-progs takes
/// the page size by default, which is 16 KB on a Raspberry Pi 5.
pub const SECTOR_BYTES: u64 = 4096;

/// Whether a new image of that size would have a better layout. One with larger sectors cannot receive the clones of
/// a new one.
pub fn is_outdated(top: &Path, size: u64) -> Result<bool> {
    Ok(statvfs(top)?.f_bsize != SECTOR_BYTES || (size >= LARGE_BYTES && is_mixed(top)?))
}

pub fn held_back(top: &Path) -> Result<u64> {
    Ok(if is_mixed(top)? { 0 } else { HELD_BACK_BYTES })
}

pub fn resize(top: &Path, bytes: u64) -> Result<()> {
    output(Command::new("btrfs").args(["filesystem", "resize", &bytes.to_string()]).arg(top), "").map(drop)
}

fn allocation(top: &Path, device: &Device) -> Result<Option<Allocation>> {
    let Some([data, metadata]) = btrfs::chunks(top)? else { return Ok(None) };
    let (disk, size) = (statvfs(top)?, device.bytes()?.saturating_sub(HELD_BACK_BYTES));
    Ok(Some(Allocation { size, lent: (disk.f_blocks * disk.f_frsize).saturating_sub(size), data, metadata }))
}

/// Lends a full volume one more eighth of the held-back room, up to `eighths` in all. Returns whether it did.
pub fn lend(top: &Path, eighths: u64) -> Result<bool> {
    let part = HELD_BACK_BYTES / 8;
    match allocation(top, &Device::of(top)?)?.filter(|it| it.is_used_up() && it.lent < eighths * part) {
        Some(found) => resize(top, found.size + found.lent + part).map(|()| true),
        None => Ok(false),
    }
}

/// Repacks chunks or takes back lent room, if either is due. `futile` remembers the last repacking if
/// that freed nothing.
pub fn repair(top: &Path, device: &Device, futile: &mut Option<Allocation>) -> Result<()> {
    let Some(before) = allocation(top, device)? else { return Ok(()) };
    let filter = match before.repair(futile.as_ref()) {
        None => return Ok(()),
        Some(Repair::TakeBack) => return resize(top, before.size),
        Some(Repair::RepackData(percent)) => format!("-dusage={percent},limit=10"),
        Some(Repair::RepackMetadata(percent)) => format!("-musage={percent},limit=10"),
    };
    eprintln!("repacking chunks of the volume: {before:?}");
    resize(top, before.size + HELD_BACK_BYTES)?;
    let repacked = output(Command::new("btrfs").args(["balance", "start", &filter]).arg(top), "");
    // Room that was freed during the repacking is a reason for another one.
    *futile = allocation(top, device)?.filter(|it| !it.has_fewer_chunks_than(&before)).and(Some(before));
    repacked.map(drop)
}
