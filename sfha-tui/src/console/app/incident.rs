//! An incident: what is down, since when, why, what is being done, and whether an operator has to act.

use jiff::Timestamp;
use sfha_proto::status::{
    ClusterStatus, NodeStatus, Phase, ResourceProblem, ServiceState, ServiceStatus, VipState, VipStatus,
    WaitsFor,
};

use super::{App, Event, Item, Topic};
use crate::model::assess::{self, About, Concern};
use crate::text::fencing;
use crate::text::t;
use crate::text::words::urgency::{self, Prospect};
use crate::text::words::{self, Tone};

/// Names listed in a sentence; the others are counted.
const MAX_NAMES: usize = 4;

#[derive(Debug, Clone, PartialEq)]
pub struct Incident {
    /// Whether an operator has to act.
    pub outlook: (Tone, String),
    /// The event that it began with.
    pub cause: Option<Event>,
    /// Nodes first, then VIPs, services and health checks.
    pub troubles: Vec<Trouble>,
    /// Problems of the cluster as a whole, the worst first.
    pub others: Vec<Concern>,
}

/// A node, a resource or a check that does not work.
#[derive(Debug, Clone, PartialEq)]
pub struct Trouble {
    pub item: Item,
    pub tone: Tone,
    pub state: String,
    pub since: Option<Timestamp>,
    /// Why, and what is being done.
    pub notes: Vec<String>,
}

/// Whether something is broken, or a resource waits for the end of a failure. Planned work is no incident.
fn is_incident(status: &ClusterStatus) -> bool {
    status.phase != Phase::Unconfigured
        && (words::is_cut_off(status)
            || status.nodes.iter().any(is_down)
            || status.vips.iter().any(|vip| is_vip_broken(vip, status))
            || status.services.iter().any(|service| is_service_broken(service, status))
            || status.services.iter().any(|service| has_broken_container(service, status))
            || status.health.iter().any(|check| check.healthy == Some(false)))
}

fn is_down(node: &NodeStatus) -> bool {
    !(node.online && node.daemon)
}

fn is_vip_broken(vip: &VipStatus, status: &ClusterStatus) -> bool {
    let is_degraded = vip.lacking.iter().any(|lacking| Some(&lacking.node) == vip.holder.as_ref());
    words::vip(vip, status).0 == Tone::Bad || vip.state == VipState::Waiting || is_degraded
}

/// During a planned move a service is stopped, too.
fn is_service_broken(service: &ServiceStatus, status: &ClusterStatus) -> bool {
    is_service_troubled(service, status)
        && (service.state == ServiceState::Failed || words::service(service, status).0 == Tone::Bad)
}

fn has_broken_container(service: &ServiceStatus, status: &ClusterStatus) -> bool {
    let is_maintained = status.maintenance || service.maintenance;
    let is_broken = service.container_problems.values().any(|it| !it.is_meant());
    is_service_degraded(service, status) && is_broken && !is_maintained
}

/// Not serving, and not on purpose.
fn is_service_troubled(service: &ServiceStatus, status: &ClusterStatus) -> bool {
    match service.state {
        ServiceState::Active => service.problem == Some(ResourceProblem::WritesWait),
        _ => urgency::service(service, status) != Prospect::Intended,
    }
}

/// Its unit is active, but a container or a pending check says otherwise. A failed check has its own row.
fn is_service_degraded(service: &ServiceStatus, status: &ClusterStatus) -> bool {
    service.state == ServiceState::Active && words::service(service, status).0 == Tone::Warn
}

impl App {
    /// Whether the overview shows an incident. A search shows the usual lists instead.
    pub fn shows_incident(&self) -> bool {
        let is_searched = !self.nav.list(super::View::Overview).filter.is_empty();
        !is_searched && self.feed.status.as_ref().is_some_and(is_incident)
    }

    pub fn incident(&self) -> Option<Incident> {
        let status = self.feed.status.as_ref().filter(|_| self.shows_incident())?;
        let troubles: Vec<Trouble> =
            self.troubled().into_iter().filter_map(|it| self.trouble(status, it)).collect();
        // A resource that is down explains more than a node that has been off for days.
        let (nodes, rest): (Vec<_>, Vec<_>) = troubles.iter().partition(|it| it.item.node().is_some());
        let root = |trouble: &Trouble| Some(self.feed.events.chain(self.onset(&trouble.item)?.id).first()?.1);
        let cause = rest.into_iter().chain(nodes).find_map(root).cloned();
        let mut others = assess::concerns(status);
        others.retain(|concern| matches!(concern.about, About::Cluster | About::Fencing));
        Some(Incident { outlook: outlook(status), cause, troubles, others })
    }

    /// The items of an incident, in the order of the screen.
    pub(super) fn troubled(&self) -> Vec<Item> {
        let Some(status) = &self.feed.status else { return Vec::new() };
        let nodes = status.nodes.iter().filter(|node| is_down(node));
        let vips = status.vips.iter().filter(|it| is_vip_troubled(it, status));
        let services = status
            .services
            .iter()
            .filter(|it| is_service_troubled(it, status) || is_service_degraded(it, status));
        let checks = status.health.iter().filter(|check| check.healthy == Some(false));
        (nodes.map(|node| Item::Node(node.name.clone())))
            .chain(vips.map(|vip| Item::Vip(vip.name.clone())))
            .chain(services.map(|service| Item::Service(service.name.clone())))
            .chain(checks.map(|check| Item::Check(check.name.clone())))
            .collect()
    }

    fn trouble(&self, status: &ClusterStatus, item: Item) -> Option<Trouble> {
        let doing = |waits: &Option<WaitsFor>, until, target: &Option<String>| match waits {
            Some(waits) => Some(words::waiting::note(waits, until, self.now)),
            None => target.as_deref().map(|node| t!("incident-target", node = node)),
        };
        let ((tone, state), notes) = match &item {
            Item::Node(name) => {
                let node = status.nodes.iter().find(|node| node.name == *name)?;
                (words::node(node, status), vec![self.fencing_of(status, name)])
            }
            Item::Vip(name) => {
                let vip = status.vips.iter().find(|vip| vip.name == *name)?;
                let lack = vip.holder.as_deref().and_then(|holder| words::lacking(vip).remove(holder));
                let (tone, state) = words::vip(vip, status);
                let tone = if lack.is_some() { Tone::Bad } else { tone };
                let carrier = words::carrier::state(vip).map(|(_, text)| text);
                let doing = doing(&vip.waits_for, vip.waits_until, &vip.target);
                ((tone, state), vec![words::vip_problem(vip), lack, carrier, doing])
            }
            Item::Service(name) => {
                let service = status.services.iter().find(|service| service.name == *name)?;
                let doing = doing(&service.waits_for, service.waits_until, &service.target);
                let advice = words::service_advice(service).into_iter().next().map(|(_, text)| text);
                (words::service(service, status), vec![words::service_problem(service), doing.or(advice)])
            }
            Item::Check(name) => {
                let check = status.health.iter().find(|check| check.name == *name)?;
                let nodes = words::check_place(check, self.look.utf8);
                let place = (!check.nodes.is_empty()).then(|| t!("incident-on", nodes = nodes));
                (words::check(check, status), vec![place, check.last_error.as_ref().map(words::check_error)])
            }
            Item::Peer(_) | Item::Event(_) | Item::Constraint(_) => return None,
        };
        let since = self.onset(&item).map(|event| event.at);
        Some(Trouble { item, tone, state, since, notes: notes.into_iter().flatten().collect() })
    }

    fn fencing_of(&self, status: &ClusterStatus, name: &str) -> Option<String> {
        let node = status.fencing.nodes.iter().find(|node| node.name == name)?;
        let details = fencing::details(node, self.feed.status_age_ms(self.now));
        let phase = node.phase.map(|phase| t!("incident-fencing", phase = fencing::phase(Some(phase)).1));
        let parts: Vec<String> = phase.into_iter().chain([details]).filter(|it| !it.is_empty()).collect();
        (!parts.is_empty()).then(|| parts.join(", "))
    }

    /// The event with which the item stopped working, if that is its last one.
    fn onset(&self, item: &Item) -> Option<&Event> {
        let (topic, name) = match item {
            Item::Node(name) => (Topic::Node, name),
            Item::Vip(name) => (Topic::Vip, name),
            Item::Service(name) => (Topic::Service, name),
            Item::Check(name) => (Topic::Check, name),
            Item::Peer(_) | Item::Event(_) | Item::Constraint(_) => return None,
        };
        let last = self.feed.events.all().rfind(|event| event.topic == topic && event.subject == *name)?;
        (last.tone >= Tone::Warn && last.lasted.is_none()).then_some(last)
    }
}

/// Broken, or on its way to a node.
fn is_vip_troubled(vip: &VipStatus, status: &ClusterStatus) -> bool {
    is_vip_broken(vip, status)
        || words::vip(vip, status).0 != Tone::Good && urgency::vip(vip, status) != Prospect::Intended
}

/// Whether the cluster gets by without an operator.
fn outlook(status: &ClusterStatus) -> (Tone, String) {
    if words::is_cut_off(status) {
        return (Tone::Bad, t!("outlook-cut-off"));
    }

    let vips = status.vips.iter().filter(|it| is_vip_troubled(it, status));
    let vips = vips.map(|vip| (&vip.name, words::vip(vip, status).0 == Tone::Warn));
    let services = status.services.iter().filter(|service| is_service_troubled(service, status));
    let services = services.map(|it| (&it.name, words::service(it, status).0 == Tone::Warn));
    let (coming, down): (Vec<_>, Vec<_>) = vips.chain(services).partition(|(_, comes)| *comes);
    let degraded = status.services.iter().filter(|it| is_service_degraded(it, status));
    let degraded = Vec::from_iter(degraded.map(|it| it.name.clone()));
    let names =
        |list: &[(&String, bool)]| words::some_of(list.iter().map(|it| it.0.clone()).collect(), MAX_NAMES);
    match status.assess_safety().failures_survived {
        _ if !down.is_empty() => (Tone::Bad, t!("outlook-act", names = names(&down))),
        _ if !coming.is_empty() => (Tone::Warn, t!("outlook-wait", names = names(&coming))),
        _ if status.health.iter().any(|check| check.healthy == Some(false)) => {
            (Tone::Bad, t!("outlook-check"))
        }
        _ if !degraded.is_empty() => {
            (Tone::Warn, t!("outlook-degraded", names = words::some_of(degraded, MAX_NAMES)))
        }
        Some(0) if status.spare_nodes() == Some(0) => (Tone::Warn, t!("outlook-last")),
        Some(0) => (Tone::Warn, t!("outlook-single-point")),
        _ => (Tone::Good, t!("outlook-later")),
    }
}
