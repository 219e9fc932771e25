//! Files in which a node remembers what it could do without, such as `last-leases.json` and `alerts.json`.

use std::path::{Path, PathBuf};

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

/// [`load`] for a task.
pub async fn load_aside<T: DeserializeOwned + Default + Send + 'static>(path: PathBuf) -> T {
    aside(move || load(&path)).await
}

/// [`save`] for a task, which goes on without the file if it has to.
pub async fn save_aside(path: PathBuf, value: impl Serialize + Send + 'static) {
    if let Some(failure) = aside(move || save(&path, &value).err()).await {
        tracing::warn!(%failure, "cannot write a file");
    }
}

/// On a stalled disk, such a file must not take one of the runtime's few threads for blocking work.
async fn aside<T: Default + Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    const STACK_BYTES: usize = 256 * 1024;
    let (sender, done) = tokio::sync::oneshot::channel();
    drop(std::thread::Builder::new().stack_size(STACK_BYTES).spawn(move || drop(sender.send(work()))));
    done.await.unwrap_or_default()
}
