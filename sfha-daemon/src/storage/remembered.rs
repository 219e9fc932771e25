//! Files in which a node remembers what makes a cold start faster: `last-leases.json` and `upgraded.json`.

use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;
use sfha_proto::Failure;

use crate::storage::files;

/// A file that is missing or damaged names nothing.
#[must_use]
pub fn load<T: DeserializeOwned + Default>(path: &Path) -> T {
    let text = files::read_text(path).ok().flatten();
    text.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default()
}

/// If the file cannot be written it is removed, which works on a full disk: it must not name what was forgotten.
///
/// # Errors
/// `file-write`.
pub fn save(path: &Path, value: &impl Serialize) -> Result<(), Failure> {
    let text = serde_json::to_vec(value).unwrap_or_default();
    files::write_atomic(path, &text, 0o600).inspect_err(|_| drop(files::remove(path)))
}
