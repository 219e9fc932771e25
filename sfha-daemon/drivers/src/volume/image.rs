//! The file that holds a volume, and what the host needs for it.

use std::fs::{self, DirBuilder, File};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use nix::mount::{MntFlags, umount2};
use nix::sys::statfs::{BTRFS_SUPER_MAGIC, FsType, statfs};
use rustix::fs::{FallocateFlags, IFlags, StatVfsMountFlags, fallocate, ioctl_setflags, statvfs};
use sfha_core::config::volume::HOME;
use sfha_proto::replication::DriverProblem::{DiskFull, NoBtrfs, NoBtrfsProgs, NoLoopDevices, OldKernel};

use super::device::Device;
use super::folders::{detach, mount_on};
use super::{layout, reserve, shield};
use crate::discard;
use crate::plan::Reason;
use crate::plan::volume::layout::{HELD_BACK_BYTES, LARGE_BYTES};
use crate::system::{self, output};

/// Older ones fail to send a snapshot that has an open, deleted file.
const MIN_KERNEL: [u32; 2] = [6, 1];

/// With direct IO, older kernels may write to a file system that is frozen for a snapshot of its disk. Linux 6.1 does.
const MIN_KERNEL_FOR_DIRECT_IO: [u32; 2] = [7, 0];

const ZFS_SUPER_MAGIC: FsType = FsType(0x2fc1_2fc1);

/// What a volume leaves free of the host's disk.
const SPARE_BYTES: u64 = 256 << 20;

/// Without `flushoncommit`, a snapshot is not one instant. Without `nodev`, a stream could write to the host's disks.
const OPTIONS: &str = "loop,noatime,nodiscard,nodev,flushoncommit";

fn has_kernel(oldest: [u32; 2]) -> Result<bool> {
    let release = fs::read_to_string("/proc/sys/kernel/osrelease")?;
    Ok(release.split(['.', '-']).map_while(|it| it.trim().parse::<u32>().ok()).ge(oldest))
}

pub fn check_host() -> Result<()> {
    let has_btrfs = fs::read_to_string("/proc/filesystems")?.contains("btrfs");
    ensure!(has_btrfs || output(Command::new("modprobe").arg("btrfs"), "").is_ok(), NoBtrfs);
    ensure!(has_kernel(MIN_KERNEL)?, OldKernel);
    File::options().write(true).open("/dev/loop-control").context(NoLoopDevices)?;
    output(Command::new("mkfs.btrfs").arg("--version"), "").context(NoBtrfsProgs).map(drop)
}

fn free(path: &Path) -> u64 {
    path.ancestors().find_map(|it| statvfs(it).ok()).map_or(0, |it| it.f_bavail * it.f_frsize)
}

/// What can be written at a path that may not exist yet.
pub fn room(path: &Path) -> u64 {
    free(path).saturating_sub(SPARE_BYTES)
}

/// Returns how many bytes have to be freed before `bytes` can be written at `path`.
pub fn lacking(path: &Path, bytes: u64) -> u64 {
    (bytes + SPARE_BYTES).saturating_sub(free(path))
}

/// Returns the length of the image file for a new volume of that size.
pub fn length_for(size: u64) -> u64 {
    if size < LARGE_BYTES { size } else { size + HELD_BACK_BYTES }
}

pub struct Image {
    pub file: PathBuf,
    /// Where it is mounted.
    pub top: PathBuf,
}

impl Image {
    pub fn of(name: &str) -> Self {
        // An operator may have made `HOME` a link to another disk.
        let top = fs::canonicalize(HOME).unwrap_or_else(|_| HOME.into()).join(name);
        Self { file: top.with_added_extension("img"), top }
    }

    pub fn allocated(&self) -> u64 {
        fs::metadata(&self.file).map_or(0, |it| it.blocks() * 512)
    }

    pub fn size(&self) -> Result<u64> {
        Ok(fs::metadata(&self.file)?.len().saturating_sub(layout::held_back(&self.top)?))
    }

    /// Returns the size up to which the volume may grow by itself. It leaves a tenth of its host's disk free.
    pub fn max_size(&self) -> Result<u64> {
        let disk = statvfs(&self.file)?;
        let (size, spare) =
            (self.size()?, room(&self.file).saturating_sub(disk.f_blocks * disk.f_frsize / 10));
        // Round the sum and not the spare room, so that a copy which has followed half of a growth can follow the rest.
        Ok(size.max((size + spare) >> 30 << 30))
    }

    /// The image file under its provisional name. It has that name while it is formatted, and while it only holds the
    /// precopy for a service that may never be added.
    pub fn provisional(&self) -> Self {
        Self { file: system::beside(&self.file, "new"), top: self.top.clone() }
    }

    fn is_provisional(&self) -> bool {
        self.provisional().file.exists() && !self.file.exists()
    }

    pub fn adopt_provisional(&self) -> Result<()> {
        if self.is_provisional() && self.is_mounted() {
            system::rename(&self.provisional().file, &self.file)
        } else {
            Ok(())
        }
    }

    pub fn discard_provisional(&self) -> Result<()> {
        if self.is_provisional() && self.is_mounted() {
            self.unmount(&[])?;
            fs::remove_dir(&self.top)?;
        }
        discard::files(&self.provisional().file, Reason::Scratch)
    }

    pub fn create(&self, size: u64) -> Result<()> {
        system::rename(&self.format_provisional(size)?.file, &self.file)
    }

    pub fn format_provisional(&self, size: u64) -> Result<Self> {
        check_host()?;
        DirBuilder::new().recursive(true).mode(0o700).create(self.file.with_file_name(""))?;
        let new = self.provisional().file;
        let file = File::options().write(true).create(true).truncate(true).mode(0o600).open(&new)?;
        ensure!(room(&new) >= length_for(size), DiskFull);
        // Only btrfs has this flag, without which it could not keep the reservation.
        let _ = ioctl_setflags(&file, IFlags::NOCOW);
        fallocate(&file, FallocateFlags::empty(), 0, length_for(size))?;
        // Each snapshot rewrites some btrfs tree nodes, so these are only one page large.
        let nodes = format!("--nodesize={}", rustix::param::page_size());
        let sectors = format!("--sectorsize={}", layout::SECTOR_BYTES);
        let layout: &[&str] = if size < LARGE_BYTES { &["--mixed"] } else { &[&nodes, "--metadata=single"] };
        output(
            Command::new("mkfs.btrfs")
                .args(["--quiet", "--nodiscard", &sectors, &format!("--byte-count={size}")])
                .args(layout)
                .arg(&new),
            "",
        )?;
        file.sync_all()?;
        Ok(self.provisional())
    }

    pub fn is_mounted(&self) -> bool {
        mount_on(&self.top).is_some()
    }

    /// Whether the file system has turned read-only. After an error of its disk, btrfs stays so until its
    /// last mount is gone.
    pub fn is_broken(&self) -> bool {
        statvfs(&self.top).is_ok_and(|it| it.f_flag.contains(StatVfsMountFlags::RDONLY)) && self.is_mounted()
    }

    /// Unmounts the folders and the volume lazily. The file system stays alive while a program still uses it.
    pub fn unmount(&self, folders: &[String]) -> Result<()> {
        folders.iter().try_for_each(|it| shield::remove(it))?;
        let own = mount_on(&self.top).map(|it| it.device);
        folders
            .iter()
            .filter(|it| mount_on(it.as_ref()).is_some_and(|it| Some(&it.device) == own.as_ref()))
            .try_for_each(|it| detach(&self.top, it).map(drop))?;
        Ok(umount2(&self.top, MntFlags::MNT_DETACH)?)
    }

    /// Whether the host's disk may lack room for writes to the image file. On btrfs and ZFS, even a write to reserved
    /// room can need new room.
    pub fn may_lack_room(&self) -> bool {
        let copies_on_write = statfs(&self.file)
            .is_ok_and(|it| [BTRFS_SUPER_MAGIC, ZFS_SUPER_MAGIC].contains(&it.filesystem_type()));
        copies_on_write && room(&self.file) < fs::metadata(&self.file).map_or(0, |it| it.len() / 10)
    }

    pub fn mount(&self) -> Result<()> {
        if !self.is_mounted() {
            check_host()?;
            fs::create_dir_all(&self.top)?;
            output(
                Command::new("mount").args(["-t", "btrfs", "-o", OPTIONS]).args([&self.file, &self.top]),
                "",
            )?;
        }
        // With mixed chunks, Linux can fail to replay the btrfs log after a power cut, and then cannot mount the
        // volume. So the log is turned off, and each `fsync` commits the whole file system.
        let has_log = mount_on(&self.top).is_some_and(|it| !it.options.contains("notreelog"));
        if has_log && !self.is_broken() && layout::is_mixed(&self.top)? {
            output(Command::new("mount").args(["-o", "remount,notreelog"]).arg(&self.top), "")?;
        }
        if has_kernel(MIN_KERNEL_FOR_DIRECT_IO)? {
            // Without direct IO, all data is cached twice. Some file systems refuse direct IO.
            let _ = Device::of(&self.top)?.set("--direct-io=on");
        }
        // Only root may enter the mount, because the files in it lack the protection of their usual parent folders.
        if fs::metadata(&self.top)?.mode() & 0o077 != 0 {
            reserve::lend(&self.top, || {
                Ok(fs::set_permissions(&self.top, fs::Permissions::from_mode(0o700))?)
            })?;
        }
        Ok(())
    }

    /// Reserves all of it, and at least `size`.
    pub fn allocate(&self, size: u64) -> Result<()> {
        let file = File::options().write(true).open(&self.file)?;
        let size = (size + layout::held_back(&self.top)?).max(file.metadata()?.len());
        ensure!(room(&self.file) >= size.saturating_sub(self.allocated()), DiskFull);
        // Allocate in small pieces: XFS wants free room for the whole range of a call, even for what is
        // already allocated.
        let start = Some(file.metadata()?.len()).filter(|it| *it <= self.allocated()).unwrap_or(0);
        for offset in (start..size).step_by(SPARE_BYTES as usize / 2) {
            fallocate(&file, FallocateFlags::empty(), offset, (SPARE_BYTES / 2).min(size - offset))?;
        }
        Ok(file.sync_all()?)
    }

    /// Has the file system fill its file.
    pub fn expand(&self) -> Result<()> {
        Device::of(&self.top)?.set("--set-capacity")?;
        layout::resize(&self.top, self.size()?)
    }

    /// Gives its unused room back to the host, where the disk can do that.
    pub fn trim(&self) {
        if let Err(error) = output(Command::new("fstrim").arg(&self.top), "") {
            eprintln!("{error:#}");
        }
    }
}
