//! The VIP that keeps the projects of a server together.

use sfha_core::agreement::placement::Constraints;
use sfha_core::refusal::{invalid, not_found};
use sfha_core::{ClusterState, Command};
use sfha_proto::Failure;
use sfha_proto::message::VipAddParams;
use sfha_proto::protect::{PlannedVip, ProtectParams};
use sfha_proto::status::VipState;

use super::free_name;
use crate::actuators::compose::Project;
use crate::control::cluster_requests;
use crate::lifecycle::runtime::Runtime;

const NEW_NAME: &str = "server";

/// Returns the VIP, and the command that adds it if it is new. `free` is an address at which no host answers.
pub fn choose(
    runtime: &Runtime,
    state: &ClusterState,
    params: &ProtectParams,
    free: Option<String>,
) -> Result<(PlannedVip, Option<Command>), Failure> {
    let usual = || usual(runtime, state).filter(|_| params.address.is_none());
    if let Some(name) = params.with.clone().or_else(usual) {
        let vip = runtime
            .status()
            .vips
            .into_iter()
            .find(|it| it.name == name)
            .ok_or_else(|| not_found("vip", &name))?;
        if vip.state != VipState::Active || !vip.ready_on.contains(&state.node_name(runtime.node.me)) {
            return Err(invalid("with", &name, "protect-vip"));
        }
        return Ok((PlannedVip { name, address: vip.address, new: false }, None));
    }
    let name = free_name(state, NEW_NAME);
    let address = params.address.clone().or(free).ok_or_else(|| invalid("with", &name, "protect-address"))?;
    let asked =
        VipAddParams { name: name.clone(), address: address.clone(), interface: None, only: Vec::new() };
    let mut configured = Box::new(state.after(&cluster_requests::add_vip(runtime, asked)?)?.configured());
    // Prefer this node: the VIP has to work here before any project stops.
    configured.vips.entry(name.clone()).and_modify(|it| it.prefer.push(state.node_name(runtime.node.me)));
    Ok((
        PlannedVip { name, address, new: true },
        Some(Command::Configure { revision: state.revision, configured }),
    ))
}

/// Returns the VIP of the projects that this node already holds, or else the cluster's only VIP if no
/// service is tied to it.
fn usual(runtime: &Runtime, state: &ClusterState) -> Option<String> {
    let (order, status) = (Constraints::of(state), runtime.status());
    let here = status
        .services
        .iter()
        .filter(|it| it.holder.as_ref() == Some(&status.node) && Project::of(&it.unit).is_some());
    let of_projects = here.flat_map(|it| order.group_of(&it.name)).find(|it| state.vips.contains_key(*it));
    let alone = state.vips.keys().find(|it| state.vips.len() == 1 && order.is_independent(it));
    of_projects.or(alone).cloned()
}

/// Refuses the plan if the new projects would draw running services to this node, or wait for a service
/// that does not run.
pub fn check_group(runtime: &Runtime, next: &ClusterState, vip: &str) -> Result<(), Failure> {
    let (order, status) = (Constraints::of(next), runtime.status());
    let is_new = |name: &String| status.services.iter().all(|it| it.name != *name);
    for service in status.services.iter().filter(|it| order.group_of(vip).contains(&it.name)) {
        let is_needed = order.thens(&service.name).iter().any(is_new);
        if service.holder.as_ref().map_or(is_needed, |node| *node != status.node) {
            return Err(invalid("with", &service.name, "protect-elsewhere")
                .with("name", service.name.as_str())
                .with("node", status.node.as_str()));
        }
    }
    Ok(())
}
