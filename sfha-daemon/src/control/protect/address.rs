//! The VIP that keeps the projects of a server together.

use sfha_core::agreement::placement::Constraints;
use sfha_core::refusal::{invalid, not_found};
use sfha_core::{ClusterState, Command};
use sfha_proto::Failure;
use sfha_proto::inspect::Found;
use sfha_proto::protect::{PlannedVip, ProtectParams};
use sfha_proto::status::{ClusterStatus, VipState};

use crate::actuators::compose::Project;
use crate::control::cluster_requests::vip_address;
use crate::inspect::find::Taken;

const NEW_NAME: &str = "server";

/// Returns the VIP, and the command that adds it if it is new.
pub fn choose(
    state: &ClusterState,
    status: &ClusterStatus,
    found: &Found,
    wishes: &ProtectParams,
) -> Result<(PlannedVip, Option<Command>), Failure> {
    let usual = || usual(state, status).filter(|_| wishes.address.is_none());
    if let Some(name) = wishes.with.clone().or_else(usual) {
        let vip = status.vips.iter().find(|it| it.name == name).ok_or_else(|| not_found("vip", &name))?;
        if vip.state != VipState::Active || !vip.ready_on.contains(&status.node) {
            return Err(invalid("with", &name, "protect-vip"));
        }
        return Ok((PlannedVip { name, address: vip.address.clone(), new: false }, None));
    }
    let name = Taken::of(state).take_name(NEW_NAME);
    let address = wishes.address.clone().or_else(|| found.lan_address.clone());
    let address = address.ok_or_else(|| invalid("with", &name, "protect-address"))?;
    let add = Command::AddVip { name: name.clone(), address: vip_address(&address)?, interface: None };
    let mut configured = Box::new(state.after(&add)?.configured());
    // Prefer this node: the VIP has to work here before any project stops.
    configured.vips.entry(name.clone()).and_modify(|it| it.prefer.push(status.node.clone()));
    let command = Command::Configure { revision: state.revision, configured };
    Ok((PlannedVip { name, address, new: true }, Some(command)))
}

/// Returns the VIP of the projects that this node already holds, or else the cluster's only VIP if no
/// service is tied to it.
fn usual(state: &ClusterState, status: &ClusterStatus) -> Option<String> {
    let order = Constraints::of(state);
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
pub fn check_group(next: &ClusterState, status: &ClusterStatus, vip: &str) -> Result<(), Failure> {
    let order = Constraints::of(next);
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
