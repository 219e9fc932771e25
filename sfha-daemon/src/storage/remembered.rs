//! Files that help a node but that it can do without, such as `last-leases.json` and `alerts.json`.

use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;
use sfha_proto::Failure;

use crate::storage::files;

/// Reads such a file. A file that is missing or damaged gives the default value.
#[must_use]
pub fn load<T: DeserializeOwned + Default>(path: &Path) -> T {
    let text = files::read_text(path).ok().flatten();
    text.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default()
}

/// Writes such a file. If that fails, the file is removed, which also works on a full disk: an outdated file must not
/// bring back what the node has forgotten.
///
/// # Errors
/// `file-write`.
pub fn save(path: &Path, value: &impl Serialize) -> Result<(), Failure> {
    let text = serde_json::to_vec(value).unwrap_or_default();
    files::write_atomic(path, &text, 0o600).inspect_err(|_| drop(files::remove(path)))
}

/// Runs [`load`] on a thread of its own, for an async task.
pub async fn load_aside<T: DeserializeOwned + Default + Send + 'static>(path: PathBuf) -> T {
    aside(move || load(&path)).await
}

/// Runs [`save`] on a thread of its own, for an async task. A failure is only logged.
pub async fn save_aside(path: PathBuf, value: impl Serialize + Send + 'static) {
    if let Some(failure) = aside(move || save(&path, &value).err()).await {
        tracing::warn!(%failure, "cannot write a file");
    }
}

/// Runs `work` on a new thread.
/// On a stalled disk, these files must not occupy one of the runtime's few threads for blocking work.
async fn aside<T: Default + Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    const STACK_BYTES: usize = 256 * 1024;
    let (sender, done) = tokio::sync::oneshot::channel();
    drop(std::thread::Builder::new().stack_size(STACK_BYTES).spawn(move || drop(sender.send(work()))));
    done.await.unwrap_or_default()
}
