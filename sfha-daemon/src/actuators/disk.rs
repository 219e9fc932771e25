//! Writes the replicated state and what this node remembers, in order, off the event loop.

use std::path::PathBuf;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;
use sfha_core::agreement::leases::UnitLeases;
use sfha_core::{ActionId, ClusterState, Event, NodeId};
use tokio::sync::{mpsc, watch};
use tracing::{error, warn};

use crate::storage::paths::Paths;
use crate::storage::{files, remembered, store};

/// Queues states for the task.
#[derive(Debug, Clone)]
pub struct Disk {
    queue: mpsc::UnboundedSender<(ActionId, Arc<ClusterState>)>,
    leases: watch::Sender<UnitLeases>,
    restored: PathBuf,
}

impl Disk {
    /// Starts the task. If several states wait, it writes only the newest, which contains the changes of all.
    pub fn start(paths: Paths, me: NodeId, events: mpsc::UnboundedSender<Event>) -> Self {
        let restored = paths.restored();
        let leases = remember(paths.last_leases());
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
        Self { queue, leases, restored }
    }

    /// What was read at the start, or stored since.
    #[must_use]
    pub fn last_leases(&self) -> UnitLeases {
        self.leases.borrow().clone()
    }

    /// Writes the leases in the background. No event reports the outcome.
    pub fn store_leases(&self, leases: UnitLeases) {
        self.leases.send_replace(leases);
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

/// Loads the file into a channel, and writes each value that is later sent on the channel back to the file.
fn remember<T>(path: PathBuf) -> watch::Sender<T>
where
    T: Serialize + DeserializeOwned + Default + Clone + Send + Sync + 'static,
{
    let (sender, mut changes) = watch::channel(remembered::load::<T>(&path));
    tokio::spawn(async move {
        while changes.changed().await.is_ok() {
            let (path, value) = (path.clone(), changes.borrow_and_update().clone());
            if let Err(failure) = files::off_loop(move || remembered::save(&path, &value)).await {
                warn!(%failure, "the next cold start may be slower");
            }
        }
    });
    sender
}
