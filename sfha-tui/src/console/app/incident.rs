//! An incident: what is down, since when, why, what is being done, and whether an operator has to act.

use jiff::Timestamp;
use sfha_proto::findings::{Fault, Finding, Severity, Subject, findings};
use sfha_proto::prospect::Prospect;
use sfha_proto::status::{ClusterStatus, ServiceState, VipState, WaitsFor};

use super::{App, Event, Item, Topic};
use crate::model::concerns::{self, Concern};
use crate::text::fencing;
use crate::text::t;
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

/// How a finding affects an item.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Harm {
    /// A node is down, or its state is unknown.
    Absent,
    Down,
    Recovering,
    CheckFails,
    /// The unit of a service is active, but a container or a pending check says otherwise.
    Degraded,
}

/// The item that a finding shows not to work. What an operator has stopped is not harmed.
fn harm(finding: &Finding<'_>) -> Option<(Item, Harm)> {
    let outage = if finding.is_urgent { Harm::Down } else { Harm::Recovering };
    let harm = match finding.fault {
        Fault::VipDown(_, Prospect::Intended) | Fault::ServiceDown(_, Prospect::Intended) => return None,
        Fault::Offline(_) | Fault::NoDaemon(_) | Fault::Unseen => Harm::Absent,
        Fault::VipDown(..) | Fault::VipConflict(..) | Fault::VipDegraded(..) | Fault::NotRouted(_) => outage,
        Fault::ServiceDown(..) | Fault::WritesWait(_) => outage,
        Fault::CheckFails(_) => Harm::CheckFails,
        Fault::ContainersDown(_) => Harm::Degraded,
        Fault::CheckPending(check) if finding.severity > Severity::Info => {
            return Some((Item::Service(check.service.clone()?), Harm::Degraded));
        }
        _ => return None,
    };
    Some((Item::of(finding.subject.clone())?, harm))
}

/// Whether something is broken, or a resource waits for the end of a failure. Planned work is no incident.
fn is_incident(status: &ClusterStatus) -> bool {
    let is_broken = |finding: &Finding<'_>| match finding.fault {
        Fault::VipDown(vip, _) if vip.state == VipState::Waiting => true,
        Fault::ServiceDown(service, _) if service.state == ServiceState::Failed => true,
        Fault::CheckFails(_) => true,
        Fault::ContainersDown(it) => {
            !status.is_maintained(&it.name) && it.container_problems.values().any(|it| !it.is_meant())
        }
        _ => finding.is_urgent,
    };
    status.is_cut_off() || findings(status).iter().any(|it| harm(it).is_some() && is_broken(it))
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
        let mut others = concerns::concerns(status);
        others.retain(|concern| matches!(concern.subject, Subject::Cluster | Subject::Fencing));
        Some(Incident { outlook: outlook(status), cause, troubles, others })
    }

    /// The items of an incident, in the order of the screen.
    pub(super) fn troubled(&self) -> Vec<Item> {
        let mut items = Vec::new();
        for (item, _) in self.feed.status.iter().flat_map(findings).filter_map(|it| harm(&it)) {
            if !items.contains(&item) {
                items.push(item);
            }
        }
        items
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

/// Whether the cluster gets by without an operator.
fn outlook(status: &ClusterStatus) -> (Tone, String) {
    if status.is_cut_off() {
        return (Tone::Bad, t!("outlook-cut-off"));
    }

    let harms = Vec::from_iter(findings(status).iter().filter_map(harm));
    let names = |wanted: Harm| {
        let names = harms.iter().filter_map(|(item, harm)| match item {
            Item::Vip(name) | Item::Service(name) | Item::Check(name) if *harm == wanted => {
                Some(name.clone())
            }
            _ => None,
        });
        let mut names = Vec::from_iter(names);
        names.dedup();
        (!names.is_empty()).then(|| words::some_of(names, MAX_NAMES))
    };
    match status.assess_safety().failures_survived {
        _ if let Some(names) = names(Harm::Down) => (Tone::Bad, t!("outlook-act", names = names)),
        _ if let Some(names) = names(Harm::Recovering) => (Tone::Warn, t!("outlook-wait", names = names)),
        _ if names(Harm::CheckFails).is_some() => (Tone::Bad, t!("outlook-check")),
        _ if let Some(names) = names(Harm::Degraded) => (Tone::Warn, t!("outlook-degraded", names = names)),
        Some(0) if status.spare_nodes() == Some(0) => (Tone::Warn, t!("outlook-last")),
        Some(0) => (Tone::Warn, t!("outlook-single-point")),
        _ => (Tone::Good, t!("outlook-later")),
    }
}
