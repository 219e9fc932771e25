//! Logs the differences between two statuses.

use std::collections::BTreeMap;

use sfha_proto::status::{ClusterStatus, ResourceProblem, ServiceStatus};
use tracing::info;

/// Logs a line for each change that an operator may look for later.
/// More changes at once get one line. The history logs the move of each VIP.
const MAX_VIP_LINES: usize = 8;

pub(super) fn log_changes(old: &ClusterStatus, new: &ClusterStatus) {
    if old.phase != new.phase {
        info!(from = ?old.phase, to = ?new.phase, "phase");
    }
    if old.leader != new.leader {
        info!(from = old.leader, to = new.leader, "leader");
    }
    for node in old.nodes.iter().filter(|node| new.nodes.iter().all(|other| other.id != node.id)) {
        info!(node = node.name, id = node.id, "node removed");
    }
    let before: BTreeMap<_, _> = old.vips.iter().map(|vip| (&vip.name, (vip.state, &vip.holder))).collect();
    let changed: Vec<_> =
        new.vips.iter().filter(|vip| before.get(&vip.name) != Some(&(vip.state, &vip.holder))).collect();
    if changed.len() > MAX_VIP_LINES {
        info!(changed = changed.len(), "vips");
    } else {
        for vip in changed {
            info!(vip = vip.name, state = ?vip.state, holder = vip.holder, "vip");
        }
    }
    for service in &new.services {
        let before = old.services.iter().find(|other| other.name == service.name);
        let essence = |service: &ServiceStatus| {
            (
                service.state.clone(),
                service.holder.clone(),
                service.problem.clone(),
                service.elsewhere.clone(),
                service.standby.clone(),
            )
        };
        if before.is_none_or(|before| essence(before) != essence(service)) {
            let ServiceStatus { state, holder, problem, elsewhere, standby, .. } = service;
            let (state, problem) = (state.as_str(), problem.as_ref().map(ResourceProblem::as_str));
            info!(service = service.name, state, holder, problem, ?elsewhere, ?standby, "service");
        }
    }
}
