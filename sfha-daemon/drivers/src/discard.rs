//! The only code that deletes or replaces the data of a service. `clippy.toml` keeps the rest of this crate from deleting a
//! folder or a subvolume.

#![expect(clippy::disallowed_methods, reason = "this is their one place")]

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};

use crate::btrfs::{self, Access};
use crate::plan::Reason;
use crate::system;

/// Deletes a file, or a folder with everything in it. A missing path is not an error.
pub fn files(path: &Path, reason: Reason) -> Result<()> {
    if !path.symlink_metadata().is_ok_and(|it| it.is_dir()) {
        return system::remove(path);
    }
    report(path, reason, fs::remove_dir_all(path))
}

/// Deletes a subvolume. Nested subvolumes are only deleted on an operator's order, because no snapshot has their files.
pub fn subvolume(path: &Path, reason: Reason) -> Result<()> {
    if reason == Reason::Forgotten && btrfs::has_subvolumes(path) {
        btrfs::set_access(path, Access::Writable)?;
        btrfs::subvolumes_in(path)?.iter().try_for_each(|inner| subvolume(inner, reason))?;
    }
    report(path, reason, btrfs::delete(path))
}

fn report(path: &Path, reason: Reason, outcome: std::io::Result<()>) -> Result<()> {
    outcome.with_context(|| format!("cannot delete {}", path.display()))?;
    if reason == Reason::Forgotten {
        eprintln!("{} is deleted, as an operator has ordered", path.display());
    }
    Ok(())
}

/// Frees `path` for other data. Whatever is there is kept beside it, under a new name.
pub fn move_aside(path: &Path) -> Result<()> {
    if path.exists() {
        let kept = system::aside(path);
        system::move_to(path, &kept)?;
        system::sync_parent(path)?;
        eprintln!("{} is kept as {}", path.display(), kept.display());
    }
    Ok(())
}
