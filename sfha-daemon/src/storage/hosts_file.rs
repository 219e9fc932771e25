//! `/etc/hosts`, of which sfha only changes its own lines.

use std::fs;
use std::path::Path;

use sfha_core::state::names::with_block;
use sfha_proto::Failure;

use crate::storage::files;
use crate::storage::paths::Paths;

/// Whether the file has exactly these lines of sfha.
#[must_use]
pub fn has(paths: &Paths, block: &str) -> bool {
    let file = fs::read(paths.hosts()).unwrap_or_default();
    with_block(&file, block) == file
}

/// Gives the file the lines that the daemon has prepared. An edit at the same time wins; the daemon then tries again.
///
/// # Errors
/// `file-write`, `file-invalid`.
pub fn update(paths: &Paths) -> Result<(), Failure> {
    let block = files::read_text(&paths.hosts_block())?.unwrap_or_default();
    let Ok(path) = paths.hosts().canonicalize() else {
        return files::write_atomic(&paths.hosts(), block.as_bytes(), 0o644);
    };
    let failed = |error| files::write_failed(&path, &error);
    let old = fs::read(&path).map_err(failed)?;
    let new = with_block(&old, &block);
    if is_mounted(&path) {
        fs::write(&path, new).and_then(|()| files::sync(&path)).map_err(failed)
    } else {
        files::replace(&path, &old, &new).map(drop)
    }
}

/// As in a container. Such a file cannot be replaced.
fn is_mounted(path: &Path) -> bool {
    let mounts = fs::read_to_string("/proc/self/mounts").unwrap_or_default();
    mounts.lines().any(|line| line.split(' ').nth(1) == path.to_str())
}
