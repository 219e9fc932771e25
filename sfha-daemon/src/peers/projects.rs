//! Asks the holders of Compose projects which version they run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use sfha_core::{ClusterState, NodeId};
use sfha_proto::status::ClusterStatus;
use tokio::sync::watch;
use tokio::time::Instant;

use super::api::Api;
use super::client::Server;
use super::server::Service as _;
use crate::actuators::compose::{Project, Versions};

const INTERVAL: Duration = Duration::from_secs(2);

const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// What runs on this node.
pub(super) fn running(state: &ClusterState) -> Versions {
    state
        .services
        .iter()
        .filter_map(|(name, it)| Some((name.clone(), Project::of(&it.unit)?.running_version()?)))
        .collect()
}

/// By project, as far as they can be asked.
pub(super) fn holders(status: &ClusterStatus) -> BTreeMap<String, NodeId> {
    let projects = status.services.iter().filter(|it| Project::of(&it.unit).is_some());
    projects
        .filter_map(|service| {
            let node = status.nodes.iter().find(|it| service.holder.as_ref() == Some(&it.name))?;
            Some((service.name.clone(), node.id))
        })
        .collect()
}

/// Runs until the event loop has ended. The version of a lost holder stays `wanted`: it decides which node takes over.
pub async fn follow(api: Api, wanted: watch::Sender<Versions>) {
    let (mut states, mut status) = (api.core.watch_state(), api.core.watch_status());
    let has_work = |state: &ClusterState| {
        !wanted.borrow().is_empty() || state.services.values().any(|it| Project::of(&it.unit).is_some())
    };
    while states.wait_for(|state| has_work(state)).await.is_ok() {
        let (state, asked) = (api.core.state(), holders(&status.borrow()));
        let others: BTreeSet<NodeId> = asked.values().copied().filter(|id| *id != api.node.me).collect();
        let mut all = wanted.borrow().clone();
        all.extend(
            join_all(others.into_iter().map(|id| ask(&api, id))).await.into_iter().flatten().flatten(),
        );
        all.retain(|name, _| {
            state.services.contains_key(name)
                && state.allows(name, api.node.me)
                && !state.stopped.contains(name)
                && asked.get(name) != Some(&api.node.me)
        });
        for (name, version) in all.iter().filter(|(name, it)| wanted.borrow().get(*name) != Some(it)) {
            if let Some(project) = state.services.get(name).and_then(|it| Project::of(&it.unit)) {
                project.runs_elsewhere(version);
            }
        }
        if all != *wanted.borrow() {
            wanted.send_replace(all);
        }
        // A project has no holder while it restarts, and may have a new version afterwards.
        let _ = tokio::time::timeout(INTERVAL, status.wait_for(|now| holders(now) != asked)).await;
    }
}

async fn ask(api: &Api, id: NodeId) -> Option<Versions> {
    let (server, deadline) =
        (Server::node(api.core.state().nodes.get(&id)?), Instant::now() + ANSWER_TIMEOUT);
    server.open(&api.key()?, deadline).await.ok()?.projects(deadline).await.ok()
}
