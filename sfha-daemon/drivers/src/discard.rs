//! The only code that deletes or replaces the data of a service. `clippy.toml` keeps the rest of this crate from deleting a
//! folder or a subvolume.

#![expect(clippy::disallowed_methods, reason = "this is their one place")]

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};

use crate::btrfs::{self, Access};
use crate::plan::Reason;
use crate::system;

/// Deletes a file, or a folder with all that is in it. It need not exist.
pub fn files(path: &Path, reason: Reason) -> Result<()> {
    if !path.symlink_metadata().is_ok_and(|it| it.is_dir()) {
        return system::remove(path);
    }
    report(path, reason, fs::remove_dir_all(path))
}

/// Only an operator's order also deletes the subvolumes inside it, because no snapshot has their files.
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

/// Frees a name for other data. What had that name is kept beside it.
pub fn move_aside(path: &Path) -> Result<()> {
    if path.exists() {
        let kept = system::aside(path);
        system::move_to(path, &kept)?;
        system::sync_parent(path)?;
        eprintln!("{} is kept as {}", path.display(), kept.display());
    }
    Ok(())
}
