//! Fetches the events that this node has missed from the nodes that saw them
//! ([`absence`](sfha_core::history::absence)).

use std::collections::BTreeSet;
use std::time::Duration;

use sfha_core::NodeId;
use sfha_core::history::absence::Witnesses;
use sfha_proto::history::HistoryEvent;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tracing::info;

use crate::peers::api::Api;
use crate::peers::client::Server;
use crate::peers::server::Service as _;

/// Wait after a change of the membership: moving resources is more urgent, and further nodes may be about to return.
const SETTLE_TIME: Duration = Duration::from_secs(1);

/// Time for the nodes to answer. Corosync can be back over the LAN before the mesh is.
const ANSWER_DEADLINE: Duration = Duration::from_secs(20);

/// Runs until the event loop has ended.
pub async fn follow(api: Api) {
    let mut status = api.core.watch_status();
    let mut witnesses = Witnesses::default();
    loop {
        if status.wait_for(|status| witnesses.observe(status)).await.is_err() {
            return;
        }
        let unsettled = status.wait_for(|status| !witnesses.observe(status));
        if tokio::time::timeout(SETTLE_TIME, unsettled).await.is_ok() {
            continue;
        }
        let nodes = witnesses.take(&status.borrow());
        let mut fetching = std::pin::pin!(ask(&api, &nodes));
        // A node that goes and returns meanwhile has to be asked again.
        let observing = status.wait_for(|status| {
            witnesses.observe(status);
            false
        });
        let answers = tokio::select! {
            answers = &mut fetching => answers,
            _ = observing => return,
        };
        api.history.add_fetched(witnesses.answered(answers)).await;
    }
}

async fn ask(api: &Api, nodes: &BTreeSet<NodeId>) -> Vec<Vec<HistoryEvent>> {
    let Some(own) = api.key() else { return Vec::new() };
    let (state, after) = (api.core.state(), api.history.fetched_epoch());
    let deadline = Instant::now() + ANSWER_DEADLINE;
    let mut requests = JoinSet::new();
    for (_, node) in state.nodes.iter().filter(|(id, _)| nodes.contains(id)) {
        let (server, own) = (Server::node(node), own.clone());
        let (name, me) = (node.name.clone(), api.node.config.node.name.clone());
        requests.spawn(async move {
            let endpoint = server.address.to_string();
            let answer = match server.open(&own, deadline).await {
                Ok(connection) => connection.missed(me, after, deadline).await,
                Err(error) => Err(error.failure(&name, &endpoint, ANSWER_DEADLINE)),
            };
            answer.inspect_err(|failure| info!(name, %failure, "no history from another node")).ok()
        });
    }
    let mut answers = Vec::new();
    while let Some(answer) = requests.join_next().await {
        answers.extend(answer.ok().flatten());
    }
    answers
}
