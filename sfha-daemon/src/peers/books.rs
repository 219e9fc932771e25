//! Asks other nodes where the Compose projects have their unreplicated data. A witness asks, too: it may be the only node
//! left that knows.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use sfha_core::NodeId;
use tokio::time::{Instant, sleep};

use super::api::Api;
use super::client::Server;
use super::projects::holders;
use super::server::Service as _;
use crate::actuators::compose::{Books, Project, Shared};

/// How often the holders are asked, and the nodes that have not looked for the data yet.
const INTERVAL: Duration = Duration::from_secs(1);

/// How often all nodes are asked, unless a node or a holder changes.
const ALL_INTERVAL: Duration = Duration::from_secs(30);

const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Runs until the event loop has ended.
pub async fn follow(api: Api, books: Books) {
    let (mut states, status) = (api.core.watch_state(), api.core.watch_status());
    let (mut before, mut next_of_all) = (None, Instant::now());
    while states.wait_for(|it| it.services.values().any(|it| Project::of(&it.unit).is_some())).await.is_ok() {
        let (status, unheard) = (status.borrow().clone(), books.unheard(&api.core.state()));
        let others = Vec::from_iter(status.nodes.iter().filter(|it| it.daemon && it.id != api.node.me));
        let now = (holders(&status), BTreeSet::from_iter(others.iter().map(|it| it.id)));
        let asks_all = before.as_ref() != Some(&now) || Instant::now() >= next_of_all;
        if asks_all {
            next_of_all = Instant::now() + ALL_INTERVAL;
        }
        let asked = others
            .iter()
            .filter(|it| asks_all || unheard.contains(&it.name) || now.0.values().any(|id| *id == it.id));
        join_all(asked.map(|it| async { books.merge(ask(&api, it.id).await.unwrap_or_default()) })).await;
        before = Some(now);
        sleep(INTERVAL).await;
    }
}

/// A daemon that does not know the request closes the connection.
async fn ask(api: &Api, id: NodeId) -> Option<Shared> {
    let server = Server::node(api.core.state().nodes.get(&id)?);
    let deadline = Instant::now() + ANSWER_TIMEOUT;
    server.open(&api.key()?, deadline).await.ok()?.books(deadline).await.ok()
}
