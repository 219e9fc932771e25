//! Copies one file, link, device or folder. The entries of a folder are not copied.

use std::ffi::OsStr;
use std::fs::{self, File, Metadata, Permissions};
use std::io::{self, ErrorKind, Read as _, Seek as _, SeekFrom};
use std::os::fd::AsRawFd as _;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _, lchown};
use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use rustix::fs::{
    self as raw, AtFlags, CWD, FileType, Mode, OFlags, StatxFlags, Timespec, Timestamps, XattrFlags,
};
use rustix::io::Errno;

use super::Meter;
use crate::discard;
use crate::plan::Reason;

const PIECE_BYTES: u64 = 128 << 10;

/// Opens the entry that was `found`, without reading it. Fails with `NotFound` if another entry has taken its place.
pub fn open(path: &Path, found: &Metadata) -> io::Result<File> {
    let file = File::from(raw::open(path, OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty())?);
    // Force fresh attributes: FUSE may have cached the size from before writes that went through another
    // name of this file.
    let now =
        raw::statx(&file, "", AtFlags::EMPTY_PATH | AtFlags::STATX_FORCE_SYNC, StatxFlags::BASIC_STATS)?;
    let is_same = now.stx_ino == found.ino()
        && FileType::from_raw_mode(now.stx_mode.into()) == FileType::from_raw_mode(found.mode());
    if is_same { Ok(file) } else { Err(ErrorKind::NotFound.into()) }
}

/// Returns a path that leads to the open entry itself, even if that entry is a symbolic link.
pub fn path_of(entry: &File) -> PathBuf {
    format!("/proc/self/fd/{}", entry.as_raw_fd()).into()
}

pub fn remove(copy: &Path) -> Result<()> {
    match fs::remove_file(copy) {
        Err(error) if error.kind() == ErrorKind::IsADirectory => discard::files(copy, Reason::Scratch),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => Ok(removed?),
    }
}

/// Makes `copy` a hard link to `first`. Returns false if it already is one.
pub fn link(first: &Path, copy: &Path) -> Result<bool> {
    if copy.symlink_metadata().map(|it| it.ino()).ok() == Some(first.symlink_metadata()?.ino()) {
        return Ok(false);
    }
    remove(copy)?;
    fs::hard_link(first, copy)?;
    Ok(true)
}

/// Copies an entry without its attributes. An earlier copy of a folder or file is updated, and anything else at `copy`
/// is removed first.
pub fn copy(source: &File, found: &Metadata, copy: &Path, meter: &Meter) -> Result<()> {
    let mut old = copy.symlink_metadata().ok();
    let serves = |it: &Metadata| {
        it.file_type() == found.file_type() && (it.is_dir() || (it.is_file() && it.nlink() == 1))
    };
    if old.take_if(|it| !serves(it)).is_some() {
        remove(copy)?;
    }
    match FileType::from_raw_mode(found.mode()) {
        FileType::Directory if old.is_some() => {}
        FileType::Directory => fs::create_dir(copy)?,
        FileType::Symlink => raw::symlink(raw::readlinkat(source, "", Vec::new())?, copy)?,
        FileType::RegularFile => {
            let to = File::options().read(true).write(true).create(true).truncate(false).open(copy)?;
            patch(&File::open(path_of(source))?, &to, old.map_or(0, |it| it.len()), meter)?;
        }
        kind => raw::mknodat(CWD, copy, kind, Mode::empty(), found.rdev())?,
    }
    Ok(())
}

/// Updates `to` by writing only the pieces that differ, so that a large file does not need its room twice.
/// Holes stay holes.
fn patch(from: &File, to: &File, old_length: u64, meter: &Meter) -> Result<()> {
    let (length, mut offset) = (from.metadata()?.len(), 0);
    let next_data = |file, offset| match raw::seek(file, raw::SeekFrom::Data(offset)) {
        Err(Errno::NXIO) => length,
        found => found.unwrap_or(offset),
    };
    let read = |mut file: &File, offset: u64| {
        let count = PIECE_BYTES.min(length - offset);
        let mut piece = Vec::with_capacity(count as usize);
        file.seek(SeekFrom::Start(offset))
            .and_then(|_| file.take(count).read_to_end(&mut piece))
            .map(|_| piece)
    };
    while offset < length {
        offset = next_data(from, offset)
            .min(if offset < old_length { next_data(to, offset) } else { length })
            .min(length);
        let piece = read(from, offset)?;
        if offset >= old_length || piece != read(to, offset)? {
            to.write_all_at(&piece, offset)?;
        }
        meter.advance(piece.len() as u64)?;
        offset += PIECE_BYTES;
    }
    if to.metadata()?.len() != length {
        to.set_len(length)?;
    }
    Ok(())
}

/// Copies the owner, extended attributes, mode and times. The owner is set first, because setting it clears
/// capabilities and the setuid bit.
pub fn copy_attributes(source: &File, found: &Metadata, copy: &Path) -> Result<()> {
    lchown(copy, Some(found.uid()), Some(found.gid()))?;
    copy_extended_attributes(&path_of(source), copy)?;
    if !found.is_symlink() {
        fs::set_permissions(copy, Permissions::from_mode(found.mode()))?;
    }
    let times = Timestamps {
        last_access: Timespec { tv_sec: found.atime(), tv_nsec: found.atime_nsec() },
        last_modification: Timespec { tv_sec: found.mtime(), tv_nsec: found.mtime_nsec() },
    };
    Ok(raw::utimensat(CWD, copy, &times, AtFlags::SYMLINK_NOFOLLOW)?)
}

/// Makes the extended attributes match, including ACLs. A new file may have inherited an ACL that its source lacks.
fn copy_extended_attributes(source: &Path, copy: &Path) -> Result<()> {
    let (wanted, present) = (fetch(|to| raw::listxattr(source, to))?, fetch(|to| raw::llistxattr(copy, to))?);
    for name in names(&present).filter(|name| is_removable(name) && names(&wanted).all(|it| it != *name)) {
        raw::lremovexattr(copy, name)?;
    }
    for name in names(&wanted) {
        match raw::lsetxattr(copy, name, &fetch(|to| raw::getxattr(source, name, to))?, XattrFlags::empty()) {
            // Skip an attribute that the target file system does not support, unless it is an ACL: without its ACL, a
            // file could be open to more users.
            Err(Errno::OPNOTSUPP) if !name.as_bytes().starts_with(b"system.posix_acl") => {}
            Err(Errno::NOSPC) => bail!("the attribute {} is too large, or the disk is full", name.display()),
            Err(error) => bail!("cannot copy the attribute {}: {error}", name.display()),
            Ok(()) => {}
        }
    }
    Ok(())
}

/// Whether an attribute may be removed from the copy. The host gives each file the others, such as SELinux
/// labels and NFS ACLs.
fn is_removable(name: &OsStr) -> bool {
    ["user.", "trusted.", "system.posix_acl", "security.capability"]
        .iter()
        .any(|it| name.as_bytes().starts_with(it.as_bytes()))
}

fn names(list: &[u8]) -> impl Iterator<Item = &OsStr> {
    list.split(|byte| *byte == 0).filter(|it| !it.is_empty()).map(OsStr::from_bytes)
}

/// Reads an attribute or the list of attributes. The result is empty if the attribute is absent or unsupported.
fn fetch(call: impl Fn(&mut [u8]) -> rustix::io::Result<usize>) -> Result<Vec<u8>> {
    let mut bytes = vec![0; 256];
    loop {
        match call(&mut bytes) {
            Err(Errno::RANGE) => bytes.resize(bytes.len() * 16, 0),
            Err(Errno::NODATA | Errno::OPNOTSUPP) => return Ok(Vec::new()),
            length => return Ok(bytes[..length?].to_vec()),
        }
    }
}
