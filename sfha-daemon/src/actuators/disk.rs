//! Writes the replicated state and what this node remembers, in order, off the event loop.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use sfha_core::agreement::leases::UnitLeases;
use sfha_core::agreement::replication::CleanStops;
use sfha_core::{ActionId, ClusterState, Event, NodeId};
use tokio::sync::{mpsc, watch};
use tracing::{error, warn};

use crate::storage::paths::Paths;
use crate::storage::{files, remembered, store};

const FLUSH_TIMEOUT: Duration = Duration::from_secs(5);

/// Queues states for the task.
#[derive(Debug, Clone)]
pub struct Disk {
    queue: mpsc::UnboundedSender<(ActionId, Arc<ClusterState>)>,
    /// The units that the guard covered when they last ran.
    pub leases: Note<UnitLeases>,
    /// The last positions of the primaries that have stopped cleanly.
    pub clean_stops: Note<CleanStops>,
    restored: PathBuf,
}

impl Disk {
    /// Starts the task. If several states wait, it writes only the newest, which contains the changes of all.
    pub fn start(paths: Paths, me: NodeId, events: mpsc::UnboundedSender<Event>) -> Self {
        let restored = paths.restored();
        let (leases, clean_stops) = (Note::open(paths.last_leases()), Note::open(paths.clean_stops()));
        let (queue, mut orders) = mpsc::unbounded_channel::<(ActionId, Arc<ClusterState>)>();
        tokio::spawn(async move {
            let mut batch = Vec::new();
            while orders.recv_many(&mut batch, 64).await > 0 {
                let mut ids = Vec::new();
                let mut newest = None;
                for (id, state) in batch.drain(..) {
                    ids.push(id);
                    newest = Some(state);
                }
                let Some(state) = newest else { continue };
                let paths = paths.clone();
                let written = tokio::task::spawn_blocking(move || store::persist(&paths, &state, me)).await;
                let outcome = match written {
                    Ok(Ok(())) => Ok(()),
                    Ok(Err(failure)) => {
                        error!(%failure, "state not written");
                        Err(failure.code.as_str().into())
                    }
                    Err(error) => {
                        error!(%error, "writing the state failed");
                        Err("internal".into())
                    }
                };
                for id in ids {
                    let _ = events.send(Event::ActionFinished { id, outcome: outcome.clone() });
                }
            }
        });
        Self { queue, leases, clean_stops, restored }
    }

    /// Whether `sfha restore` has left its mark.
    #[must_use]
    pub fn is_restored(&self) -> bool {
        self.restored.exists()
    }

    /// Removes the mark. If that fails, the next daemon does it.
    pub fn end_restore(&self) {
        let path = self.restored.clone();
        tokio::task::spawn_blocking(move || {
            files::remove(&path).inspect_err(|failure| warn!(%failure, "mark of the restore not removed"))
        });
    }

    /// Queues a state. The action finishes when it, or a newer one, is on disk.
    pub fn persist(&self, id: ActionId, state: Arc<ClusterState>) {
        if self.queue.send((id, state)).is_err() {
            error!("the task that writes the state has ended");
        }
    }
}

/// A value that the core keeps in a file of its own.
#[derive(Debug, Clone)]
pub struct Note<T> {
    wanted: watch::Sender<T>,
    /// The value of the last write that has ended, also with an error.
    written: watch::Receiver<T>,
}

impl<T: Serialize + DeserializeOwned + Default + Clone + PartialEq + Send + Sync + 'static> Note<T> {
    fn open(path: PathBuf) -> Self {
        let (wanted, mut changes) = watch::channel(remembered::load::<T>(&path));
        let (report, written) = watch::channel(wanted.borrow().clone());
        tokio::spawn(async move {
            while changes.changed().await.is_ok() {
                let value = changes.borrow_and_update().clone();
                let (path, copy) = (path.clone(), value.clone());
                if let Err(failure) = files::off_loop(move || remembered::save(&path, &copy)).await {
                    warn!(%failure, "the next daemon will not know what this file should hold");
                }
                report.send_replace(value);
            }
        });
        Self { wanted, written }
    }

    /// What was read at the start, or stored since.
    #[must_use]
    pub fn get(&self) -> T {
        self.wanted.borrow().clone()
    }

    /// Writes the value in the background. No event reports the outcome.
    pub fn store(&self, value: T) {
        self.wanted.send_replace(value);
    }

    /// Waits until the last value is written, unless the disk stalls.
    pub async fn flush(&self) {
        let (wanted, mut written) = (self.get(), self.written.clone());
        drop(tokio::time::timeout(FLUSH_TIMEOUT, written.wait_for(|it| *it == wanted)).await);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_note_that_was_flushed_is_read_by_the_next_daemon() {
        let folder = tempfile::tempdir().unwrap();
        let open = || Note::<u64>::open(folder.path().join("note.json"));
        let note = open();
        (1..=3).for_each(|it| note.store(it));
        note.flush().await;
        assert_eq!(open().get(), 3);
    }
}
