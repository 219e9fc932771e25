//! Moves a Compose project that waits for its data to a node that has it, such as its server after a reboot.

use std::time::Duration;

use sfha_core::NodeId;
use sfha_core::agreement::placement::Constraints;
use sfha_proto::readiness::{Obstacle, Readiness};
use sfha_proto::status::{ClusterStatus, ContainerProblem, ServiceStatus};
use tokio::time::sleep;
use tracing::{info, warn};

use crate::engine::event_loop::CoreHandle;

/// A node that has just returned takes a moment to report what it lacks.
const SETTLING_TIME: Duration = Duration::from_secs(10);

/// Runs until the event loop has ended.
pub async fn follow(core: CoreHandle) {
    let mut statuses = core.watch_status();
    while statuses.wait_for(|it| waiting(it).next().is_some()).await.is_ok() {
        let before = wishes(&core).await;
        sleep(SETTLING_TIME).await;
        if let Some((name, to)) = wishes(&core).await.into_iter().find(|it| before.contains(it)) {
            info!(service = name, to, "moving a project to the node that has its data");
            if let Err(failure) = core.move_resources(None, Some(to), [name].into()).await {
                warn!(%failure, "cannot move the project");
            }
        }
    }
}

/// The projects that wait on this node.
fn waiting(status: &ClusterStatus) -> impl Iterator<Item = &ServiceStatus> {
    status.services.iter().filter(|it| {
        it.holder.as_ref() == Some(&status.node)
            && it.container_problems.values().any(|it| *it == ContainerProblem::NoData)
    })
}

/// A group that an operator has moved here stays: the disk may be on its way.
async fn wishes(core: &CoreHandle) -> Vec<(String, NodeId)> {
    let find = |core: &sfha_core::Cluster, _| {
        let (status, order) = (core.status(), Constraints::of(core.state()));
        let wish = |service: &ServiceStatus| {
            let group = order.groups().find(|it| it.contains(&service.name))?;
            let to = destination(&status, group).filter(|_| !group.iter().any(|it| core.is_kept(it)))?;
            Some((service.name.clone(), to))
        };
        waiting(&status).filter_map(wish).collect()
    };
    core.inspect(find).await.unwrap_or_default()
}

/// Another node that is ready for all that runs of a group.
fn destination(status: &ClusterStatus, group: &[String]) -> Option<NodeId> {
    let is_busy =
        status.operations.iter().any(|it| !it.has_ended()) || group.iter().any(|it| status.is_maintained(it));
    let running = Vec::from_iter(
        status.readiness().filter(|it| it.holder.is_some() && group.iter().any(|name| name == it.name)),
    );
    // Each node but the holder has the obstacle `local-data`, even the one with the data.
    let is_ready = |resource: &Readiness<'_>, node: &String| {
        resource.ready_on.contains(node)
            || resource.not_ready.iter().any(|it| it.node == *node && it.reason == Obstacle::LocalData)
    };
    let mut others = status.nodes.iter().filter(|it| it.name != status.node && !is_busy);
    others.find(|node| running.iter().all(|it| is_ready(it, &node.name))).map(|it| it.id)
}
