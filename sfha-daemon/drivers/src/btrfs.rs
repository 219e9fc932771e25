//! The btrfs ioctls (`linux/btrfs.h`) that a volume needs every second. For everything else, sfha runs the
//! btrfs programs.

use std::fs::File;
use std::io::{self, PipeWriter};
use std::os::fd::AsRawFd as _;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use linux_raw_sys::btrfs::{
    BTRFS_BLOCK_GROUP_DATA, BTRFS_BLOCK_GROUP_METADATA, BTRFS_FIRST_FREE_OBJECTID,
    BTRFS_SEND_FLAG_NO_FILE_DATA, BTRFS_SPACE_INFO_GLOBAL_RSV, BTRFS_SUBVOL_RDONLY,
    btrfs_ioctl_get_subvol_info_args, btrfs_ioctl_get_subvol_rootref_args, btrfs_ioctl_send_args,
    btrfs_ioctl_space_info, btrfs_ioctl_vol_args, btrfs_ioctl_vol_args_v2,
};
use linux_raw_sys::ioctl::{
    BTRFS_IOC_GET_SUBVOL_INFO, BTRFS_IOC_GET_SUBVOL_ROOTREF, BTRFS_IOC_SEND, BTRFS_IOC_SNAP_CREATE_V2,
    BTRFS_IOC_SNAP_DESTROY, BTRFS_IOC_SPACE_INFO, BTRFS_IOC_SUBVOL_SETFLAGS, BTRFS_IOC_SYNC,
};
use rustix::fs::{AtFlags, CWD, StatxAttributes, StatxFlags, statx};

use crate::plan::volume::layout::Chunks;

/// Makes an ioctl on `path`. Its arguments start as zeros, and `fill` sets no pointer in them.
fn call<T: Copy>(path: &Path, request: u32, fill: impl FnOnce(&mut T)) -> io::Result<T> {
    let folder = File::open(path)?;
    // SAFETY: each caller in this file names the C type of its request, for which zeros are a valid value.
    let mut arguments: T = unsafe { std::mem::zeroed() };
    fill(&mut arguments);
    // SAFETY: the kernel reads and writes only `arguments`.
    let status = unsafe { libc::ioctl(folder.as_raw_fd(), request as _, &raw mut arguments) };
    if status < 0 { Err(io::Error::last_os_error()) } else { Ok(arguments) }
}

/// The parent of a path, and its name as a C string.
fn split<const N: usize>(path: &Path) -> io::Result<(&Path, [libc::c_char; N])> {
    let name = path.file_name().map(|it| it.as_bytes()).filter(|it| it.len() < N);
    let (parent, name) = path.parent().zip(name).ok_or(io::ErrorKind::InvalidFilename)?;
    Ok((parent, std::array::from_fn(|index| name.get(index).map_or(0, |byte| *byte as _))))
}

#[derive(Clone, Copy)]
#[repr(u32)]
pub enum Access {
    Writable = 0,
    ReadOnly = BTRFS_SUBVOL_RDONLY,
}

/// Takes a snapshot of `source` at `target`. The snapshot is on disk when this returns.
pub fn snapshot(source: &Path, target: &Path, access: Access) -> io::Result<()> {
    let (source, (parent, name)) = (File::open(source)?, split(target)?);
    let fill = |it: &mut btrfs_ioctl_vol_args_v2| {
        (it.fd, it.flags) = (source.as_raw_fd().into(), access as u64);
        it.__bindgen_anon_2.name = name;
    };
    call(parent, BTRFS_IOC_SNAP_CREATE_V2, fill).map(drop)
}

pub fn delete(subvolume: &Path) -> io::Result<()> {
    let (parent, name) = split(subvolume)?;
    call(parent, BTRFS_IOC_SNAP_DESTROY, |it: &mut btrfs_ioctl_vol_args| it.name = name).map(drop)
}

pub fn set_access(subvolume: &Path, access: Access) -> io::Result<()> {
    call(subvolume, BTRFS_IOC_SUBVOL_SETFLAGS, |flags: &mut u64| *flags = access as u64).map(drop)
}

/// Syncs the file system, and has btrfs free the room of deleted snapshots at once instead of within half a minute.
pub fn sync_and_reclaim(path: &Path) -> io::Result<()> {
    call(path, BTRFS_IOC_SYNC, |_| {})
}

pub struct Subvolume {
    pub id: u64,
    /// The last transaction that changed the contents of the subvolume, as of the last sync.
    pub changed_in: u64,
    pub is_received: bool,
}

pub fn inspect(subvolume: &Path) -> io::Result<Subvolume> {
    let info: btrfs_ioctl_get_subvol_info_args = call(subvolume, BTRFS_IOC_GET_SUBVOL_INFO, |_| {})?;
    Ok(Subvolume { id: info.treeid, is_received: info.received_uuid != [0; 16], changed_in: info.ctransid })
}

pub fn has_subvolumes(subvolume: &Path) -> bool {
    match call::<btrfs_ioctl_get_subvol_rootref_args>(subvolume, BTRFS_IOC_GET_SUBVOL_ROOTREF, |_| {}) {
        Ok(found) => found.num_items > 0,
        Err(error) => error.raw_os_error() == Some(libc::EOVERFLOW),
    }
}

/// Lists the subvolumes nested in `subvolume`. The search does not descend into them, or into mounts.
pub fn subvolumes_in(subvolume: &Path) -> io::Result<Vec<PathBuf>> {
    let (mut found, mut entries) =
        (Vec::new(), crate::volume::tree::walker(subvolume).min_depth(1).into_iter());
    while let Some(entry) = entries.next().transpose()? {
        if entry.file_type().is_dir() {
            let folder = statx(CWD, entry.path(), AtFlags::SYMLINK_NOFOLLOW, StatxFlags::INO)?;
            if folder.stx_attributes.contains(StatxAttributes::MOUNT_ROOT) {
                entries.skip_current_dir();
            } else if folder.stx_ino == u64::from(BTRFS_FIRST_FREE_OBJECTID) {
                entries.skip_current_dir();
                found.push(entry.into_path());
            }
        }
    }
    Ok(found)
}

/// Returns the chunks for data and those for metadata, or `None` if the file system mixes data and metadata.
pub fn chunks(path: &Path) -> io::Result<Option<[Chunks; 2]>> {
    /// `btrfs_ioctl_space_args`, with its array.
    #[derive(Clone, Copy)]
    #[repr(C)]
    struct Spaces {
        slots: u64,
        count: u64,
        all: [btrfs_ioctl_space_info; 8],
    }
    let found = call(path, BTRFS_IOC_SPACE_INFO, |it: &mut Spaces| it.slots = it.all.len() as u64)?;
    let of = |flags: u64| {
        found
            .all
            .iter()
            .find(|it| it.flags == flags)
            .map(|it| Chunks { total: it.total_bytes, used: it.used_bytes })
    };
    let reserved = of(BTRFS_SPACE_INFO_GLOBAL_RSV).unwrap_or_default().total;
    let data = of(BTRFS_BLOCK_GROUP_DATA.into()).unwrap_or_default();
    Ok(of(BTRFS_BLOCK_GROUP_METADATA.into()).map(|it| [data, Chunks { used: it.used + reserved, ..it }]))
}

/// How a stream describes the contents of files.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Contents {
    Data,
    Lengths,
}

/// Unlike `btrfs send -p`, this does not offer the parent as a source of clones. A direct write can fill reserved room while the
/// parent is taken. The parent then reads zeros from blocks that it shares with `snapshot`, and the kernel would clone those zeros.
pub fn send(snapshot: &Path, parent: Option<&Path>, contents: Contents, to: PipeWriter) -> io::Result<()> {
    let parent = parent.map(inspect).transpose()?.map_or(0, |it| it.id);
    let fill = |it: &mut btrfs_ioctl_send_args| {
        (it.send_fd, it.parent_root) = (to.as_raw_fd().into(), parent);
        if contents == Contents::Lengths {
            it.flags = BTRFS_SEND_FLAG_NO_FILE_DATA.into();
        }
    };
    call(snapshot, BTRFS_IOC_SEND, fill).map(drop)
}
