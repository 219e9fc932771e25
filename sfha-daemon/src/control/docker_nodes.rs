//! Whether the Docker of each node can become the service `docker`.

use sfha_core::ClusterState;
use sfha_core::refusal::invalid;
use sfha_proto::Failure;
use sfha_proto::compat::Release;

use super::inspect_requests::ask;
use crate::actuators::dockerd::{Needs, Survey};
use crate::lifecycle::runtime::Runtime;
use crate::peers::inspect::Question;

/// A refusal names at most this many containers.
const MAX_NAMED: usize = 5;

/// Refuses the service `name` of the state `next` before anything stops.
pub async fn check(runtime: &Runtime, next: &ClusterState, name: &str) -> Result<(), Failure> {
    // An older daemon would refuse the command, and could not read the state afterwards.
    for node in runtime.status().nodes {
        if node.program.as_deref().is_none_or(|it| Release::of_program(it) < next.needed_release()) {
            return Err(invalid("node", &node.name, "docker-release"));
        }
    }
    let root = next.services[name].replicated_folders().first();
    for id in next.data_nodes(name) {
        let node = next.node_name(id);
        let Survey { setup, running, unfit, .. } = survey(runtime, &node, &Needs::default()).await?;
        let refused = |reason: &str, subject: &str| Err(invalid("node", &node, reason).with("name", subject));
        let Some(setup) = setup else { return refused("docker-missing", "") };
        if let Some((reason, subject)) = unfit {
            return refused(&reason, &subject);
        } else if let Some(root) = root.filter(|it| **it != setup.roots[0]) {
            return refused("docker-root", root);
        } else if !running.is_empty() && next.copies.get(name).is_some_and(|it| it.primary != id) {
            return refused("docker-busy", &running[..running.len().min(MAX_NAMED)].join(", "));
        }
    }
    Ok(())
}

pub async fn survey(runtime: &Runtime, node: &str, needs: &Needs) -> Result<Survey, Failure> {
    ask(runtime, node, Question::Docker(Box::new(needs.clone()))).await
}
