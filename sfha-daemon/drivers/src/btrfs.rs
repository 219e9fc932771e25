//! The calls of btrfs that are needed each second (`linux/btrfs.h`). All others go through its programs.

use std::fs::File;
use std::io::{self, PipeWriter};
use std::os::fd::AsRawFd as _;
use std::os::unix::ffi::OsStrExt as _;
use std::path::Path;

use libc::{_IO, _IOR, _IOW, _IOWR, Ioctl};

const MAGIC: u32 = 0x94;
const READ_ONLY: u64 = 2;

/// The arguments of most calls.
type Page = [u8; 4096];

/// `btrfs_ioctl_get_subvol_info_args`
type Info = [u64; 63];

/// `btrfs_ioctl_send_args`
type Send = [u64; 9];

const SYNC: Ioctl = _IO(MAGIC, 8);
const SNAP_DESTROY: Ioctl = _IOW::<Page>(MAGIC, 15);
const SNAP_CREATE_V2: Ioctl = _IOW::<Page>(MAGIC, 23);
const SUBVOL_SETFLAGS: Ioctl = _IOW::<u64>(MAGIC, 26);
const SEND: Ioctl = _IOW::<Send>(MAGIC, 38);
const GET_SUBVOL_INFO: Ioctl = _IOR::<Info>(MAGIC, 60);
const GET_SUBVOL_ROOTREF: Ioctl = _IOWR::<Page>(MAGIC, 61);

fn call<T>(path: &Path, request: Ioctl, mut arguments: T) -> io::Result<T> {
    let folder = File::open(path)?;
    // SAFETY: each request above names the type of its arguments, which are numbers and hold no pointer.
    let status = unsafe { libc::ioctl(folder.as_raw_fd(), request, &raw mut arguments) };
    if status < 0 { Err(io::Error::last_os_error()) } else { Ok(arguments) }
}

/// For a call on the parent of `path`, whose arguments are these numbers and then the name.
fn call_with_name(path: &Path, request: Ioctl, numbers: &[u64]) -> io::Result<()> {
    let (parent, name) = path.parent().zip(path.file_name()).ok_or(io::ErrorKind::InvalidInput)?;
    let start = [numbers.iter().flat_map(|it| it.to_ne_bytes()).collect(), name.as_bytes().to_vec()].concat();
    let mut page: Page = [0; _];
    page.get_mut(..start.len()).ok_or(io::ErrorKind::InvalidFilename)?.copy_from_slice(&start);
    call(parent, request, page).map(drop)
}

#[derive(Clone, Copy)]
#[repr(u64)]
pub enum Access {
    Writable = 0,
    ReadOnly = READ_ONLY,
}

/// It is on disk when this returns.
pub fn snapshot(source: &Path, target: &Path, access: Access) -> io::Result<()> {
    let source = File::open(source)?;
    call_with_name(target, SNAP_CREATE_V2, &[source.as_raw_fd() as u64, 0, access as u64, 0, 0, 0, 0])
}

pub fn delete(subvolume: &Path) -> io::Result<()> {
    call_with_name(subvolume, SNAP_DESTROY, &[0])
}

pub fn set_access(subvolume: &Path, access: Access) -> io::Result<()> {
    call(subvolume, SUBVOL_SETFLAGS, access as u64).map(drop)
}

/// Syncs, and has the room of deleted snapshots freed now instead of within half a minute.
pub fn clean(path: &Path) -> io::Result<()> {
    call(path, SYNC, ())
}

pub struct Subvolume {
    pub id: u64,
    /// The last transaction that has changed its contents, as of the last sync.
    pub changed_in: u64,
    pub is_received: bool,
}

pub fn inspect(subvolume: &Path) -> io::Result<Subvolume> {
    let info: Info = call(subvolume, GET_SUBVOL_INFO, [0; _])?;
    Ok(Subvolume { id: info[0], is_received: info[41..43] != [0, 0], changed_in: info[43] })
}

pub fn has_subvolumes(subvolume: &Path) -> bool {
    match call::<Page>(subvolume, GET_SUBVOL_ROOTREF, [0; _]) {
        Ok(page) => page[4088] > 0,
        Err(error) => error.raw_os_error() == Some(libc::EOVERFLOW),
    }
}

/// Unlike `btrfs send`, it does not offer the parent as a source of clones: before 6.10.1, `btrfs receive` does not find
/// that source on the node that has made it.
pub fn send(snapshot: &Path, parent: Option<&Path>, to: PipeWriter) -> io::Result<()> {
    let parent = parent.map(inspect).transpose()?.map_or(0, |it| it.id);
    call::<Send>(snapshot, SEND, [to.as_raw_fd() as u64, 0, 0, parent, 0, 0, 0, 0, 0]).map(drop)
}
