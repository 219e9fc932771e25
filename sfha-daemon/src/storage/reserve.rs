//! Room on the disk that is kept for the state, so that it can be written when the disk is full.

use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use nix::fcntl::{AT_FDCWD, FallocateFlags, RenameFlags, fallocate, renameat2};
use sfha_proto::Failure;
use tracing::debug;

use crate::storage::files;

/// The reserve has at least this size, and twice that of the state.
const MIN_RESERVE_BYTES: usize = 64 * 1024;

/// Replaces a file as [`files::write_atomic`] does. If that fails, writes into the blocks of `reserve` and swaps the two
/// files, so that the old content becomes the next reserve.
///
/// # Errors
/// `file-write`.
pub fn write(path: &Path, reserve: &Path, content: &[u8], mode: u32) -> Result<(), Failure> {
    if let Err(failure) = files::write_atomic(path, content, mode) {
        swap_in(path, reserve, content).map_err(|_| failure)?;
    }
    if let Err(error) = allocate(reserve, MIN_RESERVE_BYTES.max(content.len() * 2), mode) {
        debug!(%error, "cannot reserve room for the state");
    }
    Ok(())
}

fn swap_in(path: &Path, reserve: &Path, content: &[u8]) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).open(reserve)?;
    file.write_all(content)?;
    file.set_len(content.len() as u64)?;
    file.sync_all()?;
    renameat2(AT_FDCWD, reserve, AT_FDCWD, path, RenameFlags::RENAME_EXCHANGE)?;
    path.parent().map_or(Ok(()), |folder| File::open(folder)?.sync_all())
}

fn allocate(reserve: &Path, bytes: usize, mode: u32) -> io::Result<()> {
    let file = OpenOptions::new().write(true).create(true).truncate(false).mode(mode).open(reserve)?;
    if file.metadata()?.len() < bytes as u64 {
        fallocate(&file, FallocateFlags::empty(), 0, bytes.try_into().map_err(io::Error::other)?)?;
    }
    Ok(())
}
