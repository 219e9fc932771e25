//! Has the nodes copy files into or out of volumes ahead of a command, while the applications still run.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use sfha_core::state::operation::Precopy;
use sfha_core::{ClusterState, Command, NodeId};
use sfha_drivers::volume::{Precopied, Request};
use sfha_proto::operation::Transfer;
use sfha_proto::{ErrorCode, Failure};
use tokio::time::{sleep, timeout};

use super::volume_requests::{ask_if_known, failed};
use crate::actuators::volume::settings_of;
use crate::lifecycle::runtime::Runtime;

const INTERVAL: Duration = Duration::from_millis(300);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Lists the precopies that the change to `next` needs: one on the source of each new volume, and one on each reachable
/// node of each removed volume that is in use.
fn requests(
    runtime: &Runtime,
    next: &ClusterState,
    origins: &BTreeMap<String, String>,
) -> Vec<(NodeId, String, Request)> {
    let (now, status, mut all) = (runtime.core.state(), runtime.status(), Vec::new());
    for (name, record) in next.copies.iter().filter(|(name, _)| !now.services.contains_key(*name)) {
        let request = settings_of(&next.services[name])
            .map(|settings| Request::PrecopyIn { settings, origins: origins.clone() });
        all.extend(request.map(|it| (record.primary, name.clone(), it)));
    }
    let is_in_use = |name: &&String| now.volume_of(name).is_some() && !now.stopped.contains(*name);
    for name in now.services.keys().filter(is_in_use).filter(|name| !next.services.contains_key(*name)) {
        let nodes = status.nodes.iter().filter(|it| it.daemon && now.allows(name, it.id));
        all.extend(nodes.map(|it| (it.id, name.clone(), Request::PrecopyOut)));
    }
    all
}

/// Starts the precopies that are not running yet. Returns the nodes that still copy, and the progress of the slowest.
pub async fn poll(
    runtime: &Runtime,
    next: &ClusterState,
    origins: &BTreeMap<String, String>,
) -> Result<Precopy, Failure> {
    // A new volume may copy from the plain folders that the removed ones prepare.
    let (out, into) =
        requests(runtime, next, origins).into_iter().partition(|it| matches!(it.2, Request::PrecopyOut));
    match poll_each(runtime, out).await? {
        progress if progress.nodes.is_empty() => poll_each(runtime, into).await,
        progress => Ok(progress),
    }
}

async fn poll_each(runtime: &Runtime, all: Vec<(NodeId, String, Request)>) -> Result<Precopy, Failure> {
    let answers = all.into_iter().map(|(node, name, request)| async move {
        match timeout(ANSWER_TIMEOUT, ask_if_known(runtime, node, &name, request))
            .await
            .map_err(|_| ErrorCode::TimedOut)??
        {
            Some(Precopied::Partly(transfer)) => Ok(Some((node, transfer))),
            Some(Precopied::Failed(problem)) => Err(failed(runtime, node, &problem)),
            // The volume's process has ended without an answer, and its successor begins the precopy again.
            None => Ok(Some((node, Transfer::default()))),
            Some(Precopied::Ready) => Ok(None),
        }
    });
    let (nodes, transfers): (_, Vec<Transfer>) = try_join_all(answers).await?.into_iter().flatten().unzip();
    let Some(transfer) = transfers.into_iter().min_by_key(|it| it.percent()) else {
        return Ok(Precopy::default());
    };
    sleep(INTERVAL).await;
    Ok(Precopy { nodes, transfer })
}

/// Waits until all precopies for a command are done. Called for a config file, which may add and remove several
/// services at once. If the wait is interrupted, nothing has changed.
pub async fn complete(runtime: &Runtime, state: &ClusterState, command: &Command) -> Result<(), Failure> {
    let Ok(next) = state.after(command) else { return Ok(()) };
    while runtime.core.state().revision == state.revision
        && !poll(runtime, &next, &BTreeMap::new()).await?.nodes.is_empty()
    {}
    Ok(())
}

/// Tells the nodes to delete their precopies of a service. A node that misses the request deletes its precopy later.
pub async fn give_up(runtime: &Runtime, name: &str, precopy: &Precopy) {
    let (state, mut nodes) = (runtime.core.state(), runtime.status().nodes);
    nodes.retain(|it| {
        it.daemon
            && (precopy.nodes.contains(&it.id) || (state.is_replicated(name) && state.allows(name, it.id)))
    });
    let ask = |node| ask_if_known::<sfha_core::driver::Answer>(runtime, node, name, Request::DropPrecopy);
    drop(timeout(ANSWER_TIMEOUT / 2, join_all(nodes.iter().map(|it| ask(it.id)))).await);
}
