//! Keeps the file by which the quorum device's heuristics tell a node with resources from an idle one.

use std::path::PathBuf;

use tokio::sync::watch;
use tracing::warn;

use crate::storage::files;

/// Creates the file while `is_holder` is true, and removes it otherwise.
pub async fn mark(path: PathBuf, mut is_holder: watch::Receiver<bool>) {
    loop {
        let marked = match *is_holder.borrow_and_update() {
            true => files::write_atomic(&path, b"", 0o644),
            false => files::remove(&path),
        };
        if let Err(failure) = marked {
            warn!(%failure, "the quorum device may prefer an idle node in a split");
        }
        if is_holder.changed().await.is_err() {
            return;
        }
    }
}
