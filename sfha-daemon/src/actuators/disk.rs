//! Writes the replicated state and the last leases, in order, off the event loop.

use std::path::PathBuf;
use std::sync::Arc;

use sfha_core::agreement::leases::UnitLeases;
use sfha_core::{ActionId, ClusterState, Event, NodeId};
use tokio::sync::{mpsc, watch};
use tracing::{error, warn};

use crate::storage::paths::Paths;
use crate::storage::{files, last_leases, store};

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
        let (leases, changes) = watch::channel(last_leases::load(&paths));
        tokio::spawn(write_leases(paths.clone(), changes));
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

async fn write_leases(paths: Paths, mut changes: watch::Receiver<UnitLeases>) {
    while changes.changed().await.is_ok() {
        let (paths, leases) = (paths.clone(), changes.borrow_and_update().clone());
        if let Ok(Err(failure)) =
            tokio::task::spawn_blocking(move || last_leases::save(&paths, &leases)).await
        {
            warn!(%failure, "last leases not written");
        }
    }
}
