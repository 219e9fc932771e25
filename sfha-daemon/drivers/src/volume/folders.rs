//! The folders of the application on the host, and what is mounted on them.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::thread;

use anyhow::{Context as _, Result, anyhow, ensure};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, unshare};
use rustix::fs::{AtFlags, CWD, RenameFlags, StatxFlags, renameat_with, statx};
use sfha_proto::replication::DriverProblem;

use super::direct::Direct;
use super::mounts::{Mount, mounts};
use super::tree;
use crate::plan::volume::folder::Content;
use crate::system;

/// By a file of this name, the owner says that a folder is meant to be as it is.
pub const ACCEPTED: &str = ".sfha-accept";

/// Returns the device on which a path lies, ignoring a mount on the path itself.
pub fn disk_of(path: &Path) -> String {
    let above = mounts().into_iter().filter(|it| path.starts_with(&it.point) && it.point != path);
    above.max_by_key(|it| it.point.as_os_str().len()).map(|it| it.device).unwrap_or_default()
}

/// The mount that is seen at a path. A disk that is mounted on a parent hides the mounts that were there before.
pub fn mount_on(path: &Path) -> Option<Mount> {
    let path = fs::canonicalize(path).ok()?;
    let seen =
        statx(CWD, &path, AtFlags::STATX_DONT_SYNC, StatxFlags::MNT_ID).map(|it| it.stx_mnt_id.to_string());
    mounts().into_iter().rfind(|it| it.point == path && seen.as_ref().ok().is_none_or(|id| *id == it.id))
}

pub fn leads_to_mount(path: &Path) -> bool {
    mounts().iter().any(|it| it.point.starts_with(path))
}

/// Where a subvolume has a folder.
pub fn inside(subvolume: &Path, folder: &str) -> PathBuf {
    subvolume.join(folder.trim_start_matches('/'))
}

/// A folder must be movable, and be all that its name stands for. `top` is where its volume is mounted.
pub fn check(top: &Path, folder: &str) -> Result<()> {
    let own = mount_on(top).map(|it| it.device);
    let is_foreign = |it: &Mount| it.point.starts_with(folder) && Some(&it.device) != own.as_ref();
    if Path::new(folder).ancestors().any(Path::is_symlink) || mounts().iter().any(is_foreign) {
        return Err(anyhow!("{folder}").context(DriverProblem::BadFolder));
    }
    Ok(())
}

/// Fails if a folder is meant to be on a disk that is not mounted. That disk would later hide what is written there now.
/// `/etc/fstab` does not name all disks, as with ZFS, so those that were `seen` count, too.
pub fn check_mounted(folder: &str, seen: &BTreeSet<PathBuf>) -> Result<()> {
    let table = system::read_bytes("/etc/fstab".as_ref())?;
    let listed = disks_above(folder, &String::from_utf8_lossy(&table)).into_iter().map(PathBuf::from);
    let mut all = listed.chain(seen.iter().filter(|it| Path::new(folder).starts_with(it)).cloned());
    let absent = all.find(|it| mount_on(it).is_none() && !it.join(ACCEPTED).exists());
    absent.map_or(Ok(()), |it| Err(anyhow!(DriverProblem::NoDisk.about(&it.to_string_lossy()))))
}

/// The mount points above these folders. A parent that is only mounted on itself is no disk.
pub fn mounted_disks(folders: &[String]) -> BTreeSet<PathBuf> {
    let is_above =
        |point: &Path| folders.iter().any(|it| Path::new(it).ancestors().skip(1).any(|it| it == point));
    mounts()
        .into_iter()
        .filter(|it| is_above(&it.point) && it.device != disk_of(&it.point))
        .map(|it| it.point)
        .collect()
}

/// The mount points of an `fstab` that are above a folder.
fn disks_above(folder: &str, table: &str) -> Vec<String> {
    let entries = table.lines().filter(|it| !it.trim_start().starts_with('#'));
    let points = entries.filter_map(|it| Some(it.split_whitespace().nth(1)?.replace("\\040", " ")));
    points.filter(|it| Path::new(folder).ancestors().skip(1).any(|above| above == Path::new(it))).collect()
}

pub fn content(folder: &str) -> Result<Content> {
    let path = Path::new(folder);
    if !path.try_exists()? {
        return Ok(Content::Absent);
    }
    let found = Direct::open(path)?;
    Ok(if mount_on(path).is_some() {
        Content::Volume
    } else if !is_empty(&found)? {
        Content::Files
    } else if tree::is_locked(&found) {
        Content::Volume
    } else {
        Content::Empty
    })
}

fn is_empty(path: &Path) -> Result<bool> {
    Ok(if path.is_dir() { fs::read_dir(path)?.next().is_none() } else { path.metadata()?.len() == 0 })
}

pub fn is_attached(subvolume: &Path, folder: &str) -> bool {
    is_same_file(&inside(subvolume, folder), folder.as_ref())
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    let identity = |path: &Path| fs::symlink_metadata(path).map(|it| (it.dev(), it.ino())).ok();
    identity(one).is_some_and(|it| Some(it) == identity(other))
}

/// Unmounts a folder. Returns whether it was mounted.
pub fn detach(top: &Path, folder: &str) -> Result<bool> {
    let (path, mut was_mounted) = (Path::new(folder), false);
    check(top, folder)?;
    while mount_on(path).is_some() {
        match umount2(&*Direct::entry(path)?, MntFlags::MNT_DETACH | MntFlags::UMOUNT_NOFOLLOW) {
            // A parent that is mounted on itself hides an alias with the same path.
            Err(nix::errno::Errno::EINVAL) if was_mounted => break,
            unmounted => unmounted.context(folder.to_owned())?,
        }
        was_mounted = true;
    }
    Ok(was_mounted)
}

/// Unmounts the mount points that are meant, the innermost first.
pub fn detach_where(is_meant: impl Fn(&Path) -> bool) {
    for point in mounts().into_iter().rev().map(|it| it.point).filter(|it| is_meant(it)) {
        // This fails for a mount that has gone with the one below it.
        let _ = umount2(&point, MntFlags::MNT_DETACH | MntFlags::UMOUNT_NOFOLLOW);
    }
}

/// Creates or opens the placeholder: the empty folder or file below a mount. The placeholder is locked, so that nothing
/// is written there while the mount is missing.
pub fn placeholder(folder: &str, is_folder: bool) -> Result<Direct> {
    let entry = Direct::entry(folder.as_ref())?;
    match if is_folder { fs::create_dir(&*entry) } else { File::create_new(&*entry).map(drop) } {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {}
        created => created.context(folder.to_owned())?,
    }
    let placeholder = Direct::open(folder.as_ref())?;
    // A failure is ignored, because some file systems cannot lock.
    if !tree::is_locked(&placeholder) && tree::set_locked(&placeholder, true).is_ok() {
        placeholder.file.sync_all()?;
    }
    Ok(placeholder)
}

pub fn unlock(folder: &str) {
    // This fails if the folder does not exist, or its file system cannot lock.
    let _ = Direct::open(folder.as_ref()).and_then(|it| tree::set_locked(&it, false));
}

pub fn mount_over(source: &Path, placeholder: &Direct) -> Result<()> {
    Ok(mount(Some(&*Direct::open(source)?), &**placeholder, None::<&str>, MsFlags::MS_BIND, None::<&str>)?)
}

/// Unmounts and removes a placeholder, if there is one.
pub fn remove_placeholder(top: &Path, folder: &str) -> Result<()> {
    detach(top, folder)?;
    if matches!(content(folder)?, Content::Empty | Content::Volume) {
        unlock(folder);
        let entry = Direct::entry(folder.as_ref())?;
        fs::remove_dir(&*entry).or_else(|_| fs::remove_file(&*entry))?;
    }
    Ok(())
}

/// Gives the calling thread a private mount namespace.
pub fn unshare_mounts() -> Result<()> {
    unshare(CloneFlags::CLONE_NEWNS)?;
    mount(None::<&str>, "/", None::<&str>, MsFlags::MS_REC | MsFlags::MS_PRIVATE, None::<&str>)?;
    Ok(())
}

/// The mounts of one thread, which no other thread or program sees.
struct PrivateMounts {
    /// The device of the volume.
    device: Option<String>,
}

impl PrivateMounts {
    /// Unmounts all that is left of the volume. Below a bind mount, a mount appears at a second path, and Linux renames
    /// no entry that is a mount point under any path. Afterwards, only a [`Direct`] still leads where it did.
    fn drop_aliases(&self) -> Result<()> {
        let own = |it: &Mount| Some(&it.device) == self.device.as_ref();
        while let Some(alias) = mounts().into_iter().rfind(own) {
            // If another mount hides the alias, that one goes first.
            let mut paths = alias.point.ancestors().filter(|it| it.parent().is_some());
            let is_dropped =
                paths.any(|it| umount2(it, MntFlags::MNT_DETACH | MntFlags::UMOUNT_NOFOLLOW).is_ok());
            ensure!(is_dropped, "cannot unmount {}", alias.point.display());
        }
        Ok(())
    }
}

/// Runs `work` in a thread with private mounts. After an unmount that only this thread sees, `work` can rename a path
/// that is still a mount point for everyone else.
fn with_private_mounts(top: &Path, work: impl FnOnce(&PrivateMounts) -> Result<()> + Send) -> Result<()> {
    let run = || {
        unshare_mounts()?;
        work(&PrivateMounts { device: mount_on(top).map(|it| it.device) })
    };
    thread::scope(|scope| scope.spawn(run).join()).map_err(|_| anyhow!(DriverProblem::Killed))?
}

/// Renames a folder to `kept` and mounts `source` in its place, in one step: the folder and a mount exchange their names.
pub fn move_aside(top: &Path, folder: &str, kept: &Path, source: &Path) -> Result<()> {
    let (name, from, to) = (kept.to_string_lossy(), Direct::entry(folder.as_ref())?, Direct::entry(kept)?);
    let placeholder = placeholder(&name, source.is_dir())?;
    mount_over(source, &placeholder)?;
    unlock(folder);
    let exchanged = with_private_mounts(top, |private| {
        detach(top, &name)?;
        unlock(&name);
        private.drop_aliases()?;
        Ok(renameat_with(CWD, &*from, CWD, &*to, RenameFlags::EXCHANGE)?)
    });
    if exchanged.is_err() {
        remove_placeholder(top, &name)?;
        return move_aside_in_steps(top, folder, kept, source);
    }
    lock_and_sync(&placeholder, &from)
}

fn lock_and_sync(placeholder: &Direct, entry: &Direct) -> Result<()> {
    // A failure is ignored, because some file systems cannot lock.
    let _ = tree::set_locked(placeholder, true);
    placeholder.file.sync_all()?;
    Ok(entry.file.sync_all()?)
}

/// Where [`move_aside_in_steps`] prepares the mount of a folder.
pub fn spare_name(folder: &str) -> String {
    system::beside(folder.as_ref(), "mount").to_string_lossy().into_owned()
}

/// As `move_aside`, for a file system that cannot exchange names, such as NFS, or ZFS before 2.2. The placeholder
/// already has its mount when it takes the folder's name, so no program ever writes to the placeholder.
fn move_aside_in_steps(top: &Path, folder: &str, kept: &Path, source: &Path) -> Result<()> {
    let spare = spare_name(folder);
    let (entry, aside, prepared) =
        (Direct::entry(folder.as_ref())?, Direct::entry(kept)?, Direct::entry(spare.as_ref())?);
    let is_folder = source.is_dir();
    let placeholder = placeholder(&spare, is_folder)?;
    mount_over(source, &placeholder)?;
    with_private_mounts(top, |private| {
        detach(top, &spare)?;
        unlock(&spare);
        private.drop_aliases()?;
        // A file keeps its name until the rename replaces it. The name of a folder is free for a moment.
        let moved = if is_folder { fs::rename(&*entry, &*aside) } else { fs::hard_link(&*entry, &*aside) };
        moved.with_context(|| format!("cannot rename {folder}"))?;
        loop {
            match fs::rename(&*prepared, &*entry) {
                Err(error)
                    if matches!(error.kind(), ErrorKind::DirectoryNotEmpty | ErrorKind::AlreadyExists) => {}
                renamed => return renamed.context(folder.to_owned()),
            }
            merge(folder.as_ref(), kept)?;
        }
    })?;
    lock_and_sync(&placeholder, &entry)
}

/// Moves the entries of `late`, a folder that a program has created again during the move, into the `original`. If a
/// name is taken, both entries are kept.
fn merge(late: &Path, original: &Path) -> Result<()> {
    let (from, to) = (Direct::open(late)?, Direct::open(original)?);
    for entry in fs::read_dir(&*from)? {
        let name = PathBuf::from(entry?.file_name());
        let (mut free, mut count) = (name.clone(), 0);
        while to.join(&free).symlink_metadata().is_ok() {
            count += 1;
            free = system::beside(&name, &format!("late-{count}"));
        }
        fs::rename(from.join(&name), to.join(&free))?;
        eprintln!(
            "{} was written during the import, and is now {}",
            late.join(name).display(),
            free.display()
        );
    }
    Ok(())
}

/// Renames the plain `files` to `folder`, in place of the mount and the placeholder that are there.
pub fn put_in_place(top: &Path, files: &Path, folder: &str) -> Result<()> {
    let entry = Direct::entry(folder.as_ref())?;
    // An interrupted `move_aside_in_steps` has only given the file a second name, so removing that name is enough.
    if mount_on(folder.as_ref()).is_none() && is_same_file(files, &entry) {
        return Ok(fs::remove_file(files)?);
    }
    let replace = || {
        detach(top, folder)?;
        unlock(folder);
        if content(folder)? == Content::Files {
            let kept = system::aside(folder.as_ref());
            system::move_to(&entry, &Direct::entry(&kept)?)?;
            eprintln!("{folder} is kept as {}", kept.display());
        }
        system::rename(files, &entry)
    };
    // Only this thread sees the unlocked placeholder. For all others, the rename itself removes the read-only mount.
    let unseen = |private: &PrivateMounts| {
        detach(top, folder)?;
        ensure!(content(folder)? != Content::Files, "the mount would move aside with these files");
        unlock(folder);
        private.drop_aliases()?;
        system::rename(files, &entry)
    };
    match with_private_mounts(top, unseen) {
        Err(_) if files.try_exists()? => replace(),
        outcome => outcome,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_the_disks_above_a_folder_count() {
        let table = "UUID=1 / ext4\n # UUID=2 /mnt ext4\n/swap none swap\nUUID=3\t/mnt/my\\040disk/ xfs\r\nUUID=4 /mnt/my xfs";
        assert_eq!(super::disks_above("/mnt/my disk/app", table), ["/", "/mnt/my disk/"]);
    }

    #[test]
    fn a_disk_that_was_seen_has_to_be_mounted_unless_its_owner_does_without_it() {
        let pool = tempfile::tempdir().unwrap();
        let (folder, seen) = (format!("{}/app", pool.path().display()), [pool.path().to_owned()].into());
        assert!(super::check_mounted(&folder, &[].into()).is_ok());
        assert!(super::check_mounted(&folder, &seen).is_err());
        std::fs::write(pool.path().join(super::ACCEPTED), "").unwrap();
        assert!(super::check_mounted(&folder, &seen).is_ok());
    }
}
