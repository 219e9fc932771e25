//! Keeps Docker from emptying a replicated Docker volume.
//!
//! Docker takes a volume for unused while no container has it, as in a takeover or between two crashes, and a prune then
//! deletes it. Docker first tries to unlink `volumes/NAME/_data`, and gives up if the file system is read-only. The shield
//! is therefore a read-only mount of `volumes/NAME` on itself. The mount on `_data` stays writable.

use std::path::Path;

use anyhow::Result;
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sys::statvfs::fstatvfs;

use super::containers::docker_volume_of;
use super::direct::Direct;
use super::folders::mount_on;
use super::mounts::{Mount, mounts};
use super::release::staging;

impl Mount {
    /// Whether this mount of `table` is a shield. It shows what was there before, so it stands for no disk.
    #[must_use]
    pub fn is_shield(&self, table: &[Self]) -> bool {
        let shows_the_same = |below: &Self| {
            let rest = self.point.strip_prefix(&below.point);
            below.device == self.device && rest.is_ok_and(|it| below.root.join(it) == self.root)
        };
        self.point.parent().is_some_and(|it| it.ends_with("volumes"))
            && table.iter().any(|it| it.id == self.parent && shows_the_same(it))
    }
}

fn shield_of(folder: &str) -> Option<Mount> {
    let (place, table) = (docker_volume_of(folder.as_ref())?, mounts());
    table.iter().rfind(|it| it.point == place).filter(|it| it.is_shield(&table)).cloned()
}

/// Changes whether a mount can be written to, and keeps its other limits.
pub fn set_writable(point: &Path, is_writable: bool) -> Result<()> {
    let point = Direct::open(point)?;
    // These flags have the same bits in both calls.
    let limits = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    let limits = limits & MsFlags::from_bits_truncate(fstatvfs(&point.file)?.flags().bits());
    let mut flags = MsFlags::MS_REMOUNT | MsFlags::MS_BIND | limits;
    flags.set(MsFlags::MS_RDONLY, !is_writable);
    Ok(mount(None::<&str>, &*point, None::<&str>, flags, None::<&str>)?)
}

/// Shields a folder if it is that of a Docker volume, unless a release is preparing its copy beside it. An error is only
/// logged, because the application can run without a shield.
pub fn raise(folder: &str) {
    let Some(place) = docker_volume_of(folder.as_ref()).filter(|_| !staging(folder).exists()) else { return };
    let raise = || {
        match shield_of(folder) {
            Some(shield) if !shield.is_writable => return Ok(()),
            Some(_) => {}
            None => {
                let (place, flags) = (Direct::open(place)?, MsFlags::MS_BIND | MsFlags::MS_REC);
                mount(Some(&*place), &*place, None::<&str>, flags, None::<&str>)?;
            }
        }
        set_writable(place, false)
    };
    raise().unwrap_or_else(|error| eprintln!("cannot keep Docker from deleting {folder}: {error:#}"));
}

/// Lets `work` change what stands beside a folder.
pub fn lowered<T>(folder: &str, work: impl FnOnce() -> Result<T>) -> Result<T> {
    shield_of(folder).map_or(Ok(()), |it| set_writable(&it.point, true))?;
    let outcome = work();
    // A released folder has no mount of its own, and would be read-only behind a shield.
    if mount_on(folder.as_ref()).is_some() {
        raise(folder);
    }
    outcome
}

/// Unmounts a shield, with all that is mounted in it.
pub fn remove(folder: &str) -> Result<()> {
    let flags = MntFlags::MNT_DETACH | MntFlags::UMOUNT_NOFOLLOW;
    shield_of(folder).map_or(Ok(()), |it| Ok(umount2(&*Direct::entry(&it.point)?, flags)?))
}
