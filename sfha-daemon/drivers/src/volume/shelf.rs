//! Keeps originals out of the way of backups. A backup that stays on one file system skips the mount of a volume, and would
//! go on saving the original beside it, as if that were the data.
//!
//! An original moves to the shelf. If it is on another file system, it is mounted there instead, and an empty mount
//! covers it in its old place. Nothing is copied or deleted.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use anyhow::Result;
use nix::mount::{MntFlags, MsFlags, mount, umount2};

use super::direct::Direct;
use super::{folders, shield};
use crate::system;

/// Only root can enter it, because an original there lacks the protection of its parents.
const SHELF: &str = "/var/lib/sfha-originals";

/// The source of the mount that covers an original.
const COVER: &str = "sfha-original";

/// Where the shelf has, or would have, the original that was set aside as `kept`.
pub fn place_of(kept: &Path) -> PathBuf {
    if has(kept) { kept.to_owned() } else { folders::inside(SHELF.as_ref(), &kept.to_string_lossy()) }
}

pub fn has(kept: &Path) -> bool {
    kept.starts_with(SHELF)
}

/// The originals that stand beside a folder.
pub fn beside(folder: &str) -> Vec<PathBuf> {
    let (start, parent) =
        (format!("{folder}.sfha-old-"), Path::new(folder).parent().unwrap_or(folder.as_ref()));
    let all = system::names_in(&parent.to_string_lossy()).into_iter().map(|name| parent.join(name));
    all.filter(|it| it.to_string_lossy().starts_with(&start)).collect()
}

fn create(folder: &Path) -> Result<()> {
    Ok(DirBuilder::new().recursive(true).mode(0o700).create(folder)?)
}

/// Removes the place of an original and its parents, as far as they are empty.
pub fn tidy(kept: &Path) {
    for folder in place_of(kept).ancestors().take_while(|it| has(it)) {
        let _ = fs::remove_dir(folder);
    }
}

/// Moves an original to the shelf if a rename can do that. Returns where it is afterwards.
pub fn try_move(kept: &Path) -> PathBuf {
    let place = place_of(kept);
    let moved =
        create(place.parent().unwrap_or(&place)).and_then(|()| system::rename(&Direct::entry(kept)?, &place));
    if moved.is_err() && place.symlink_metadata().is_err() {
        tidy(kept);
    }
    locate(kept)
}

/// Where the original is that was set aside as `kept`. A crash may have kept its move from being recorded.
pub fn locate(kept: &Path) -> PathBuf {
    let has_moved = kept.symlink_metadata().is_err() && place_of(kept).symlink_metadata().is_ok();
    if has_moved { place_of(kept) } else { kept.to_owned() }
}

/// Puts an original that no program uses on the shelf. An error is only logged, because the original is safe where it is.
pub fn put(kept: &Path) {
    let put = || {
        uncover(kept)?;
        // This only removes an original that an operator has emptied.
        let _ = fs::remove_dir(&*Direct::entry(kept)?);
        // A backup does enter the mount of a single file.
        let is_left = kept.symlink_metadata().is_ok() && !has(&try_move(kept));
        if is_left && kept.is_dir() { cover(kept) } else { Ok(()) }
    };
    if let Err(error) = put() {
        eprintln!("{} stays beside its folder: {error:#}", kept.display());
    }
}

fn cover(kept: &Path) -> Result<()> {
    let (original, place) = (Direct::open(kept)?, place_of(kept));
    create(&place)?;
    mount(Some(&*original), &place, None::<&str>, MsFlags::MS_BIND, None::<&str>)?;
    // An original behind a shield would be read-only there.
    shield::set_writable(&place, true)?;
    // Otherwise the cover would appear on the shelf, too.
    mount(None::<&str>, &place, None::<&str>, MsFlags::MS_PRIVATE, None::<&str>)?;
    Ok(mount(Some(COVER), &*original, Some("tmpfs"), MsFlags::MS_RDONLY, Some("size=4k,mode=755"))?)
}

/// Shows an original in its old place again, if it is covered.
pub fn uncover(kept: &Path) -> Result<()> {
    let flags = MntFlags::MNT_DETACH | MntFlags::UMOUNT_NOFOLLOW;
    if folders::mount_on(kept).is_some_and(|it| it.source == COVER) {
        umount2(&*Direct::entry(kept)?, flags)?;
    }
    if folders::mount_on(&place_of(kept)).is_some() {
        umount2(&place_of(kept), flags)?;
    }
    tidy(kept);
    Ok(())
}
