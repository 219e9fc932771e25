//! Has the nodes copy the files that a command would, while the applications still run.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use sfha_core::state::operation::Precopy;
use sfha_core::{ClusterState, Command, NodeId};
use sfha_drivers::volume::{Precopied, Request};
use sfha_proto::compat::Feature;
use sfha_proto::operation::Transfer;
use sfha_proto::{ErrorCode, Failure};
use tokio::time::{sleep, timeout};

use super::volume_requests::{ask_if_known, failed};
use crate::actuators::volume::settings_of;
use crate::lifecycle::runtime::Runtime;

const INTERVAL: Duration = Duration::from_millis(300);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// The source of each new volume, and the present nodes of each removed one that is in use.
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

/// Starts the precopies that do not run, and returns how far they are.
pub async fn poll(
    runtime: &Runtime,
    next: &ClusterState,
    origins: &BTreeMap<String, String>,
) -> Result<Precopy, Failure> {
    let answers = requests(runtime, next, origins).into_iter().map(|(node, name, request)| async move {
        let is_old = runtime
            .status()
            .nodes
            .iter()
            .any(|it| it.id == node && it.program.iter().any(|it| !Feature::Operations.is_in(it)));
        match timeout(ANSWER_TIMEOUT, ask_if_known(runtime, node, &name, request))
            .await
            .map_err(|_| ErrorCode::TimedOut)??
        {
            Some(Precopied::Partly(transfer)) => Ok(Some((node, transfer))),
            Some(Precopied::Failed(problem)) => Err(failed(runtime, node, &problem)),
            // Its process has ended, and the next one begins again.
            None if !is_old => Ok(Some((node, Transfer::default()))),
            Some(Precopied::Ready) | None => Ok(None),
        }
    });
    let (nodes, transfers): (_, Vec<Transfer>) = try_join_all(answers).await?.into_iter().flatten().unzip();
    let Some(transfer) = transfers.into_iter().min_by_key(|it| it.percent()) else {
        return Ok(Precopy::default());
    };
    sleep(INTERVAL).await;
    Ok(Precopy { nodes, transfer })
}

/// For a file, which may add and remove several services at once. If it is interrupted, nothing has changed.
pub async fn complete(runtime: &Runtime, state: &ClusterState, command: &Command) -> Result<(), Failure> {
    let Ok(next) = state.after(command) else { return Ok(()) };
    while runtime.core.state().revision == state.revision
        && !poll(runtime, &next, &BTreeMap::new()).await?.nodes.is_empty()
    {}
    Ok(())
}

/// A node that does not get this deletes its precopy later.
pub async fn give_up(runtime: &Runtime, name: &str, precopy: &Precopy) {
    let (state, mut nodes) = (runtime.core.state(), runtime.status().nodes);
    nodes.retain(|it| {
        it.daemon
            && (precopy.nodes.contains(&it.id) || (state.is_replicated(name) && state.allows(name, it.id)))
    });
    let ask = |node| ask_if_known::<sfha_core::driver::Answer>(runtime, node, name, Request::DropPrecopy);
    drop(timeout(ANSWER_TIMEOUT / 2, join_all(nodes.iter().map(|it| ask(it.id)))).await);
}
