//! Predicts the effect of events by running the cores of all members, as one of them knows them, in a simulated
//! group.
//!
//! Each event happens once the effects of the previous one have settled. All decisions are made by [`Cluster`], as in
//! production; durations are the longest that the configuration and the timeouts allow.

mod group;
mod outcome;
mod sim_event;

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Duration;

use sfha_proto::readiness::Obstacle;
use sfha_proto::simulate::{Simulation, Step};
use sfha_proto::status::{ClusterStatus, ResourceProblem};
use sfha_proto::{ErrorCode, Failure};

use crate::agreement::impairments::Impairment;
use crate::cluster::Cluster;
use crate::config::resources::Gateway;
use crate::event::{Event, UnitState};
use crate::ids::NodeId;
use crate::state::ClusterState;
use crate::state::command::Command;
use crate::state::fencing_command::FencingCommand;
use crate::state::fencing_state::Cause;
use crate::state::mesh_vips::is_mesh_vip;
use crate::time::Time;

pub use group::{Group, ResourceState, Transition};
pub use sim_event::{FORMS, SimEvent};

/// After this simulated time the result is reported as not settled. Longer than any service may take to start and
/// stop.
const MAX_SETTLE_TIME: Duration = Duration::from_secs(30 * 60);

/// Time in which the members agree after a change.
const AGREEMENT_TIME: Duration = Duration::from_secs(1);

/// Maximum number of turns of all cores for one event.
const MAX_TURNS: u32 = 1_000_000;

/// Name of the operator in simulated requests.
const OPERATOR: &str = "simulate";

/// Deadlines that recur for ever or are far in the future: with only these left, a cluster has settled.
const RECURRING_DEADLINES: [&str; 8] = [
    "copy-check",
    "carrier",
    "retry-unable",
    "failure-expiry",
    "stray",
    "release-retry",
    "tell-excluded",
    "survey",
];

/// Simulates the events one after the other; each comes with its original text. `None` as soon as `has_time` returns
/// `false`.
#[must_use]
pub fn simulate(
    seen: &Cluster,
    now: Time,
    events: &[(String, SimEvent)],
    has_time: &dyn Fn() -> bool,
) -> Option<Simulation> {
    let mut group = Group::seen_by(seen, now);
    if matches!(events.first(), Some((_, SimEvent::Confirmed(_)))) {
        // A node is confirmed as off because its fencing does not end. The simulated one would.
        group.run_until(now + AGREEMENT_TIME);
    } else {
        settle(&mut group, has_time)?;
    }
    let mut names = outcome::Names::of(seen.state());
    let start = outcome::standing(&group, &names);
    let mut steps: Vec<Step> = Vec::new();
    for (number, (event, sim_event)) in (1..).zip(events) {
        let before = steps.last().map_or(&start, |step| &step.after).clone();
        group.transitions.clear();
        (group.begin, group.noticed, group.switched_off) = (group.now(), None, None);
        happen(&mut group, sim_event, number, seen.state());
        let settled = settle(&mut group, has_time)?;
        names.learn(&group);
        let refused = group.answers.remove(&number).and_then(Result::err);
        steps.push(outcome::step(&group, &names, event, before, refused, settled));
    }
    Some(Simulation { schema: sfha_proto::SCHEMA, node: seen.state().node_name(seen.me()), start, steps })
}

impl Group {
    fn seen_by(seen: &Cluster, now: Time) -> Self {
        let mut group = Self::off(seen.state(), seen.settings(), now);
        let Some((ring, online)) = seen.online_ring() else { return group };
        let members: BTreeMap<NodeId, _> =
            seen.members().iter().map(|member| (member.node, *member)).collect();
        for node in online {
            match members.get(node) {
                Some(member) => group.running(seen.as_member(*member, now), ring, online, member.pid),
                None => group.without_daemon(*node, ring, online),
            }
        }
        group.guarded = seen.leases().map(|(name, lease)| (name.clone(), lease)).collect();
        group.stuck = seen.stuck().map(|(node, name)| (node, name.clone())).collect();
        group.add_obstacles(&seen.status());
        if !seen.is_operational() {
            group.begin_round();
        }
        for node in members.into_keys() {
            group.push(node, Event::Tick);
        }
        group
    }

    /// What the cores would only find out by trying.
    fn add_obstacles(&mut self, status: &ClusterStatus) {
        let id = |name: &String| status.nodes.iter().find(|node| node.name == *name).map(|node| node.id);
        for vip in &status.vips {
            for not_ready in &vip.not_ready {
                let problem = match not_ready.reason {
                    Obstacle::NoInterface => ResourceProblem::NoInterface,
                    Obstacle::Provider => ResourceProblem::CarrierFailed,
                    _ => continue,
                };
                self.refused.extend(id(&not_ready.node).map(|node| ((node, vip.name.clone()), problem)));
            }
        }
        for node in &status.nodes {
            let others = node.relayed.keys().filter_map(id);
            self.relayed.extend(others.flat_map(|other| [(node.id, other), (other, node.id)]));
        }
    }

    /// Sends an operator's request to a member that can carry it out, if there is one. `goes`: a node that is to be
    /// removed and must not handle the request itself.
    fn ask(&mut self, event: Event, goes: Option<NodeId>) {
        let able = self.cores().find(|(node, core)| core.is_established() && Some(*node) != goes);
        let node = able.or_else(|| self.cores().next()).map(|(node, _)| node);
        if let Some(node) = node {
            self.push(node, event);
        }
    }

    fn propose(&mut self, request: u64, command: Command) {
        self.ask(Event::Propose { request, command }, None);
    }

    /// Refuses fencing requests while fencing is off.
    fn fence(&mut self, request: u64, known: &ClusterState, command: FencingCommand) {
        if known.stonith.enabled {
            self.propose(request, Command::Fencing { command: Box::new(command) });
        } else {
            let off = Failure::new(ErrorCode::NotFound).with("kind", "stonith").with("name", "stonith");
            self.answers.insert(request, Err(off));
        }
    }
}

fn happen(group: &mut Group, sim_event: &SimEvent, request: u64, known: &ClusterState) {
    match sim_event {
        SimEvent::NodeLost(node) => group.cut_power(*node),
        SimEvent::SiteLost(nodes) => nodes.iter().for_each(|node| group.cut_power(*node)),
        SimEvent::NodeBack(node) => {
            group.boot(*node, known.clone());
            for (name, _) in known.checks.iter().filter(|(_, check)| check.vip.is_some()) {
                let (name, healthy, error) = (name.clone(), Some(true), None);
                group.push(*node, Event::CheckChanged { name, healthy, error });
            }
        }
        SimEvent::DaemonDead(node) => group.kill_daemon(*node),
        SimEvent::QuorumLost => group.lose_quorum(true),
        SimEvent::Standby(node, standby) => {
            group.propose(request, Command::SetStandby { node: *node, standby: *standby });
        }
        SimEvent::Failover { from, to, names } => {
            let (to, names) = (*to, names.clone());
            let event = match *from {
                Some(from) => Event::MoveFrom { request, from, to, names },
                None => Event::Move { request, to, names },
            };
            group.ask(event, None);
        }
        SimEvent::Maintenance(on) => {
            group.propose(request, Command::SetMaintenance { on: *on, until: None });
        }
        SimEvent::Maintained(name, on) => {
            group.propose(request, Command::SetMaintained { name: name.clone(), on: *on });
        }
        SimEvent::Stopped(name, stopped) => {
            group.propose(request, Command::SetStopped { name: name.clone(), stopped: *stopped });
        }
        SimEvent::VipAdded(name, address) => {
            let (name, address, interface) = (name.clone(), *address, None);
            group.propose(request, Command::AddVip { name, address, interface });
        }
        SimEvent::VipRemoved(name) => group.propose(request, Command::RemoveVip { name: name.clone() }),
        SimEvent::ServiceAdded(name, service) => {
            let (name, service) = (name.clone(), service.clone());
            group.propose(request, Command::AddService { name, service, check: None });
        }
        SimEvent::ServiceRemoved(name) => {
            group.propose(request, Command::RemoveService { name: name.clone() });
        }
        SimEvent::NodeRemoved(node) => {
            let command = Command::RemoveNode { node: *node };
            group.ask(Event::Propose { request, command }, Some(*node));
        }
        SimEvent::Fenced(node) => {
            let cause = Cause::Requested { by: OPERATOR.to_owned() };
            group.fence(request, known, FencingCommand::Suspect { node: *node, cause, at: 0 });
        }
        SimEvent::Unfenced(node) => {
            group.fence(
                request,
                known,
                FencingCommand::SwitchOn { node: *node, by: OPERATOR.to_owned(), at: 0 },
            );
        }
        SimEvent::Confirmed(node) => {
            group.fence(
                request,
                known,
                FencingCommand::Confirm { node: *node, by: OPERATOR.to_owned(), at: 0, why: None },
            );
        }
        SimEvent::ServiceFailed(name) => {
            for node in group.holders(name) {
                group.lose_unit(node, name);
                group.push(node, Event::UnitChanged { name: name.clone(), state: UnitState::Failed });
            }
        }
        SimEvent::CheckFailed(name) => fail_check(group, name, known),
        SimEvent::LinkLost(node, interface) => lose_link(group, *node, interface.as_ref(), known),
        SimEvent::GatewayLost(node) => lose_gateways(group, *node, known),
        SimEvent::Partition(sides) => group.split(sides),
    }
}

fn fail_check(group: &mut Group, name: &str, known: &ClusterState) {
    let resource = known.checks.get(name).and_then(|check| check.service.as_ref().or(check.vip.as_ref()));
    let nodes = match resource {
        Some(resource) => group.holders(resource),
        None => group.cores().find_map(|(_, core)| core.leader()).into_iter().collect(),
    };
    for node in nodes {
        let (name, error) = (name.to_owned(), Some("simulated".to_owned()));
        group.push(node, Event::CheckChanged { name, healthy: Some(false), error });
    }
}

fn lose_link(group: &mut Group, node: NodeId, interface: Option<&String>, known: &ClusterState) {
    for (name, vip) in known.vips.iter().filter(|(_, vip)| !is_mesh_vip(known, vip)) {
        let own = interface.is_none() || vip.interface.as_ref() == interface;
        let impairment = match interface {
            Some(interface) if !own && vip.track.contains(interface) => {
                Impairment::Tracked(interface.clone())
            }
            _ if own => Impairment::Link(vip.interface.clone().unwrap_or_default()),
            _ => continue,
        };
        group.push(node, Event::Impaired { name: name.clone(), impairment: Some(impairment) });
    }
}

fn lose_gateways(group: &mut Group, node: NodeId, known: &ClusterState) {
    for (name, gateway) in known.vips.iter().filter_map(|(name, vip)| Some((name, vip.gateway?))) {
        let address = match gateway {
            Gateway::Address(address) => address,
            Gateway::Auto => Ipv4Addr::UNSPECIFIED.into(),
        };
        group.push(
            node,
            Event::Impaired { name: name.clone(), impairment: Some(Impairment::Gateway(address)) },
        );
    }
}

/// Runs the group until only recurring deadlines are left. Returns `false` if that takes too long in simulated time,
/// and `None` without real time.
fn settle(group: &mut Group, has_time: &dyn Fn() -> bool) -> Option<bool> {
    let end = group.now() + MAX_SETTLE_TIME;
    for _ in 0..MAX_TURNS {
        if !has_time() {
            return None;
        }
        let has_settled =
            |core: &Cluster| core.deadlines().all(|(_, why)| RECURRING_DEADLINES.contains(&why));
        if group.is_quiet() && group.cores().all(|(_, core)| has_settled(core)) {
            return Some(true);
        }
        if group.next_at().is_none_or(|at| at > end) {
            return Some(group.is_quiet() && group.cores().all(|(_, core)| has_settled(core)));
        }
        let Some((node, event)) = group.advance() else { return Some(true) };
        group.handle_event(node, event);
    }
    Some(false)
}

#[cfg(test)]
mod tests;
