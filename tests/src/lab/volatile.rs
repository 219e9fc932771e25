//! A disk that loses unsynced writes in a power cut: the node's own layer is on ext4, in a sparse file of the lab's tmpfs.
//! The kernel releases its loop device with the last mount, so removing the lab needs no further step.
//! A node with such a disk can mount images from it. Those mounts end with the node, and release their devices too.

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use nix::errno::Errno;
use nix::fcntl::{FallocateFlags, fallocate};
use nix::mount::{MntFlags, umount2};
use nix::sys::statvfs::fstatvfs;
use nix::unistd::syncfs;

use super::image::remount_overlay;
use super::node::Node;
use super::process::run;

/// Only what is written takes memory.
const BYTES: i64 = 8 << 30;

/// From `linux/ext4.h`.
const EXT4_IOC_SHUTDOWN: libc::Ioctl = 0x8004_587d;
const EXT4_GOING_FLAGS_NOLOGFLUSH: u32 = 2;

/// The kernel hands out its lowest free loop device, whichever lab asks.
const LOOP_DEVICES: u32 = 128;

/// A folder of a volatile disk that is outside the node's overlay, so that it can carry overlays itself.
pub const PLAIN_FOLDER: &str = "/mnt/plain";

/// The volatile disk of one node.
#[derive(Debug)]
pub(crate) struct VolatileDisk {
    dir: PathBuf,
}

impl VolatileDisk {
    /// Formats and mounts a disk in a node's folder.
    pub(crate) fn create(dir: &Path) -> Result<()> {
        let disk = Self { dir: dir.to_owned() };
        File::create(disk.file())?.set_len(BYTES.unsigned_abs())?;
        // No reserve for root: an overlay writes as root for every user.
        let lazy = "-Elazy_itable_init=1,lazy_journal_init=1";
        run("mkfs.ext4", &["-q", "-m0", "-Jsize=16", "-O^resize_inode", lazy, &disk.file()])?;
        disk.mount()?;
        Ok(fs::create_dir(disk.layer().join("plain"))?)
    }

    /// The disk in a node's folder, if it has one.
    pub(crate) fn of(dir: &Path) -> Option<Self> {
        Some(Self { dir: dir.to_owned() }).filter(|disk| Path::new(&disk.file()).exists())
    }

    fn file(&self) -> String {
        self.dir.join("disk.ext4").display().to_string()
    }

    fn layer(&self) -> PathBuf {
        self.dir.join("layer")
    }

    /// The argument of `systemd-nspawn` that mounts [`PLAIN_FOLDER`].
    pub(crate) fn bind_argument(&self) -> String {
        format!("--bind={}/plain:{PLAIN_FOLDER}", self.layer().display())
    }

    fn cut_mark(&self) -> PathBuf {
        self.dir.join("disk.cut")
    }

    fn mount(&self) -> Result<()> {
        fs::create_dir(self.layer())?;
        let options = "-oloop,discard,noinit_itable";
        run("mount", &["-text4", options, &self.file(), &self.layer().to_string_lossy()]).map(drop)
    }

    /// From now on, nothing more is stored.
    pub(crate) fn cut(&self) -> Result<()> {
        if self.cut_mark().exists() {
            return Ok(());
        }
        let layer = File::open(self.layer())?;
        // SAFETY: the call reads one `u32`.
        let result =
            unsafe { libc::ioctl(layer.as_raw_fd(), EXT4_IOC_SHUTDOWN, &EXT4_GOING_FLAGS_NOLOGFLUSH) };
        Errno::result(result).context("cannot cut the disk's power")?;
        Ok(fs::write(self.cut_mark(), "")?)
    }

    /// Mounts what a cut has left. The cut does not do this itself: it would delay the next fault, and slow the failover.
    pub(crate) fn recover(&self) -> Result<()> {
        let lock = File::open(&self.dir)?;
        lock.lock()?;
        if !self.cut_mark().exists() {
            return Ok(());
        }
        // A copy, because other namespaces may still hold the old mount, which writes when it ends.
        let copy = format!("{}.next", self.file());
        run("cp", &["--sparse=always", &self.file(), &copy])?;
        for mounted in [self.dir.join("root"), self.layer()] {
            umount2(&mounted, MntFlags::MNT_DETACH)?;
            // This unmounts it in the other namespaces.
            fs::remove_dir(mounted)?;
        }
        fs::rename(copy, self.file())?;
        self.mount()?;
        remount_overlay(&self.dir)?;
        Ok(fs::remove_file(self.cut_mark())?)
    }
}

impl Node {
    /// Makes the node create the files of loop devices at each boot, since it has no udev.
    pub(crate) fn provide_loop_devices(&self) -> Result<()> {
        let mut lines = vec!["c /dev/loop-control 0600 - - - 10:237".to_owned()];
        lines.push("c /dev/btrfs-control 0600 - - - 10:234".to_owned());
        lines.extend((0..LOOP_DEVICES).map(|number| format!("b /dev/loop{number} 0600 - - - 7:{number}")));
        self.write_file("/etc/tmpfiles.d/lab-loop.conf", &lines.join("\n"))?;
        let drop_in = "/etc/systemd/system/systemd-tmpfiles-setup-dev.service.d/lab.conf";
        self.write_file(drop_in, "[Unit]\nConditionCapability=\n")
    }

    /// Stores all that the node has written so far. `sync` in a node would do so for all nodes and this machine.
    pub fn sync_disk(&self) -> Result<()> {
        match self.machine() {
            Some(_) if self.is_running() => self.exec_ok(&["sync"]).map(drop),
            Some(_) => Ok(()),
            None => Ok(syncfs(File::open(self.disk())?)?),
        }
    }

    /// Leaves no room on a [volatile disk](super::LabOptions::with_volatile_disks), for any user, also after a boot. It
    /// takes no memory. Call it again to take what the node has freed since.
    pub fn fill_disk(&self) -> Result<()> {
        let filler = File::options().create(true).append(true).open(self.filler()?)?;
        // Writes that wait have reserved more room than they need.
        syncfs(&filler)?;
        let disk = fstatvfs(&filler)?;
        match fallocate(
            &filler,
            FallocateFlags::empty(),
            0,
            (disk.blocks() * disk.fragment_size()).try_into()?,
        ) {
            Ok(()) | Err(Errno::ENOSPC) => Ok(syncfs(&filler)?),
            Err(error) => Err(error).context("cannot fill the disk"),
        }
    }

    /// Gives back the room that [`fill_disk`](Self::fill_disk) has taken.
    pub fn free_disk(&self) -> Result<()> {
        Ok(syncfs(File::create(self.filler()?)?)?)
    }

    /// The node does not see this file.
    fn filler(&self) -> Result<PathBuf> {
        if let Ok(data) = self.dir().join("data").read_link() {
            let is_own = data.metadata()?.dev() != data.join("..").metadata()?.dev();
            ensure!(is_own, "{} can only be filled if it is a file system of its own", data.display());
            return Ok(data.join("filler"));
        }
        let disk = VolatileDisk::of(&self.dir()).context("the lab has no volatile disks")?;
        disk.recover()?;
        Ok(disk.layer().join("filler"))
    }
}
