//! `last-leases.json`: the units that the guard covered when they last ran. Without it, a cold start waits longer.

use sfha_core::agreement::leases::UnitLeases;
use sfha_proto::Failure;

use crate::storage::files;
use crate::storage::paths::Paths;

/// A file that is missing or damaged names no unit.
#[must_use]
pub fn load(paths: &Paths) -> UnitLeases {
    let text = files::read_text(&paths.last_leases()).ok().flatten();
    text.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default()
}

/// If the file cannot be written it is removed, which works on a full disk: it must not name a unit that was forgotten.
///
/// # Errors
/// `file-write`.
pub fn save(paths: &Paths, leases: &UnitLeases) -> Result<(), Failure> {
    let (path, text) = (paths.last_leases(), serde_json::to_vec(leases).unwrap_or_default());
    files::write_atomic(&path, &text, 0o600).inspect_err(|_| drop(files::remove(&path)))
}
