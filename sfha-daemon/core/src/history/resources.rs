//! Events about VIPs, services, health checks, flags and changes of the configuration.

use sfha_proto::status::ServiceState;

use super::{Arc, ClusterStatus, Condition, Draft, EventKind, ServiceStatus, Tracker, VipState, VipStatus};
use crate::config::ServiceKind;
use std::collections::BTreeSet;

/// The node that serves a VIP. A VIP with an address conflict is still served while its holder defends it.
fn served_by(vip: &VipStatus) -> Option<&str> {
    matches!(vip.state, VipState::Active | VipState::Conflict).then_some(vip.holder.as_deref()).flatten()
}

/// Whether a VIP is not served, other than during an orderly move.
fn is_lost(vip: &VipStatus) -> bool {
    match vip.state {
        VipState::Waiting | VipState::Stopped | VipState::Failed => true,
        VipState::Conflict => vip.holder.is_none(),
        VipState::Active | VipState::Acquiring | VipState::Releasing | VipState::Unknown => false,
    }
}

fn run_by(service: &ServiceStatus) -> Option<&str> {
    (service.state == ServiceState::Active).then_some(service.holder.as_deref()).flatten()
}

/// The `detail` of a loss that this node only assumes: without quorum, it does not know what another one serves.
fn unseen(status: &ClusterStatus, holder: Option<&String>) -> Option<String> {
    (!status.quorum.quorate && holder != Some(&status.node)).then(|| "no-quorum".to_owned())
}

impl Tracker {
    /// Records conditions that already existed when this node first saw the resources.
    pub(super) fn first_resources(&mut self, status: &Arc<ClusterStatus>) {
        self.report_commands();
        for check in status.health.iter().filter(|check| check.healthy == Some(false)) {
            self.begin(Condition::CheckBad, &check.name, None, None, None);
        }
        if status.maintenance {
            self.begin(Condition::Maintenance, "", None, None, None);
        }
        for vip in status.vips.iter().filter(|vip| vip.conflict_with.is_some()) {
            self.begin(Condition::VipConflict, &vip.name, None, None, None);
        }
    }

    pub(super) fn compare_resources(&mut self, before: &ClusterStatus, status: &ClusterStatus) {
        let first = self.events.len();
        self.maintenance(before, status);
        self.operations(before, status);
        for vip in &status.vips {
            let was = before.vips.iter().find(|was| was.name == vip.name);
            match was {
                Some(was) => self.vip(was, vip, status),
                None => self.vip_added(vip),
            }
            self.carrier(was, vip);
        }
        for vip in before.vips.iter().filter(|was| status.vips.iter().all(|vip| vip.name != was.name)) {
            self.end(Condition::VipAway, &vip.name);
            self.end(Condition::VipConflict, &vip.name);
            self.end(Condition::VipDegraded, &vip.name);
            let removed = Draft::new(EventKind::VipRemoved).resource(&vip.name);
            self.emit(removed.moved(vip.holder.as_deref(), None));
        }
        self.checks(before, status);
        for service in &status.services {
            match before.services.iter().find(|was| was.name == service.name) {
                Some(was) => {
                    self.service(was, service, status);
                    self.project(was, service);
                    self.copies(was, service);
                    self.kept_data(was, service);
                    self.deleted_snapshots(was, service);
                    self.copy_troubles(service);
                }
                None => {
                    self.emit(Draft::new(EventKind::ServiceAdded).resource(&service.name));
                    if let Some(node) = run_by(service) {
                        self.service_runs(&service.name, node, None);
                    }
                }
            }
        }
        for was in before.services.iter().filter(|was| status.services.iter().all(|is| is.name != was.name)) {
            self.end(Condition::ServiceAway, &was.name);
            self.emit(Draft::new(EventKind::ServiceRemoved).resource(&was.name));
        }
        self.configuration(before, status, first);
    }

    /// Reports a new version of the state if no other event explains it.
    fn configuration(&mut self, before: &ClusterStatus, status: &ClusterStatus, first: usize) {
        let version = |status: &ClusterStatus| status.state.as_ref().map(|state| state.version);
        // Every membership change begins an epoch, which changes the state.
        let epoch = |status: &ClusterStatus| status.state.as_ref().map(|state| state.epoch);
        // Adding a node changes the state several times.
        let names =
            |status: &ClusterStatus| status.nodes.iter().map(|node| node.name.clone()).collect::<Vec<_>>();
        let standby =
            |status: &ClusterStatus| status.nodes.iter().map(|node| node.standby).collect::<Vec<_>>();
        let fencing = std::mem::take(&mut self.fencing_changed);
        let explained = self.report_commands()
            || self.events[first..].iter().any(|event| {
                matches!(
                    event.kind,
                    EventKind::VipAdded
                        | EventKind::VipRemoved
                        | EventKind::ServiceAdded
                        | EventKind::ServiceRemoved
                        | EventKind::MaintenanceOn
                        | EventKind::MaintenanceOff
                )
            })
            || names(before) != names(status)
            || standby(before) != standby(status)
            || epoch(before) != epoch(status)
            || fencing;
        if let (Some(old), Some(new)) = (version(before), version(status))
            && old != new
            && !explained
        {
            self.changed_without_author(new);
        }
    }

    fn maintenance(&mut self, before: &ClusterStatus, status: &ClusterStatus) {
        match (before.maintenance, status.maintenance) {
            (false, true) => {
                let id = self.emit(Draft::new(EventKind::MaintenanceOn));
                self.begin(Condition::Maintenance, "", Some(id), None, None);
            }
            (true, false) => {
                let begin = self.end(Condition::Maintenance, "");
                self.emit(Draft::new(EventKind::MaintenanceOff).ending(begin.as_ref(), self.now.at));
            }
            _ => {}
        }
    }

    fn vip_added(&mut self, vip: &VipStatus) {
        let id = self.emit(Draft::new(EventKind::VipAdded).resource(&vip.name).detail(&vip.address));
        match served_by(vip) {
            Some(node) => {
                self.emit(Draft::new(EventKind::VipServed).resource(&vip.name).node(node).cause(Some(id)));
            }
            None => self.begin(Condition::VipAway, &vip.name, Some(id), None, None),
        }
    }

    fn vip(&mut self, was: &VipStatus, vip: &VipStatus, status: &ClusterStatus) {
        let name = vip.name.as_str();
        self.conflict(was, vip);
        let degraded = self.degraded(was, vip);
        if let Some(problem) = &vip.problem
            && was.problem.as_ref() != Some(problem)
        {
            let draft = Draft::new(EventKind::VipProblem).resource(name).detail(problem.as_str());
            let cause = self.recent_event(|event| event.resource.as_deref() == Some(name));
            self.emit(draft.cause(cause));
        }
        if let Some(node) = served_by(was)
            && served_by(vip).is_none()
        {
            let cause = self.loss_of_node(Some(node)).or(degraded);
            let cause = cause.or_else(|| {
                if status.quorum.quorate { self.requested_move(name) } else { self.recent_quorum_event() }
            });
            self.begin(Condition::VipAway, name, None, Some(node), cause);
        }
        if is_lost(vip)
            && let Some(begin) = self.conditions.get(&(Condition::VipAway, name.to_owned())).cloned()
            && begin.event.is_none()
        {
            let mut lost = Draft::new(EventKind::VipLost).resource(name).cause(begin.cause);
            lost.node.clone_from(&begin.from);
            if let Ok(serde_json::Value::String(state)) = serde_json::to_value(vip.state) {
                lost.detail = Some(state);
            }
            lost.detail = unseen(status, begin.from.as_ref()).or(lost.detail);
            let id = self.emit(lost);
            if let Some(begin) = self.conditions.get_mut(&(Condition::VipAway, name.to_owned())) {
                begin.event = Some(id);
            }
        }
        if let Some(node) = served_by(vip)
            && served_by(was) != Some(node)
        {
            let begin = self.end(Condition::VipAway, name);
            // If several changes came at once, the VIP was never seen without a holder.
            let from =
                begin.as_ref().map_or_else(|| served_by(was).map(str::to_owned), |begin| begin.from.clone());
            let cause = self.loss_of_node(from.as_deref()).or(degraded).or_else(|| self.requested_move(name));
            let cause = cause.filter(|_| begin.is_none());
            let moved = from.as_deref().is_some_and(|from| from != node);
            let kind = if moved { EventKind::VipMoved } else { EventKind::VipServed };
            let draft = Draft::new(kind).resource(name).node(node).ending(begin.as_ref(), self.now.at);
            let draft = if moved { draft.moved(from.as_deref(), Some(node)) } else { draft };
            self.emit(self.interrupted_by(draft, cause));
        }
    }

    /// Records that the holder lost a link or gateway, or has it again. Returns the event of a recent loss: a VIP can
    /// have moved because of it by the time that this node sees both.
    fn degraded(&mut self, was: &VipStatus, vip: &VipStatus) -> Option<u64> {
        let (name, holder) = (vip.name.as_str(), served_by(was)?);
        let impairment = |vip: &VipStatus| vip.lacking.iter().find(|lacking| lacking.node == holder).cloned();
        match (impairment(was), impairment(vip)) {
            (None, Some(lacking)) => {
                let detail =
                    [Some(lacking.code.into()), lacking.name].into_iter().flatten().collect::<Vec<_>>();
                let draft = Draft::new(EventKind::VipDegraded).resource(name).node(holder);
                let id = self.emit(draft.detail(detail.join(":")));
                self.begin(Condition::VipDegraded, name, Some(id), Some(holder), None);
            }
            (Some(_), None) if served_by(vip) == Some(holder) => {
                if let Some(begin) = self.end(Condition::VipDegraded, name) {
                    let draft = Draft::new(EventKind::VipRecovered).resource(name).node(holder);
                    self.emit(draft.ending(Some(&begin), self.now.at));
                }
            }
            _ => {}
        }
        if served_by(vip).is_some_and(|now| now != holder) {
            self.end(Condition::VipDegraded, name);
        }
        self.recent_event(|event| {
            event.kind == EventKind::VipDegraded
                && (event.resource.as_deref(), event.node.as_deref()) == (Some(name), Some(holder))
        })
    }

    fn conflict(&mut self, was: &VipStatus, vip: &VipStatus) {
        match (&was.conflict_with, &vip.conflict_with) {
            (None, Some(by)) => {
                let mut draft = Draft::new(EventKind::VipConflict).resource(&vip.name).detail(by);
                draft.node.clone_from(&vip.holder);
                let id = self.emit(draft);
                self.begin(Condition::VipConflict, &vip.name, Some(id), None, None);
            }
            (Some(_), None) => {
                let begin = self.end(Condition::VipConflict, &vip.name);
                let draft = Draft::new(EventKind::VipConflictOver).resource(&vip.name);
                self.emit(draft.ending(begin.as_ref(), self.now.at));
            }
            _ => {}
        }
    }

    fn checks(&mut self, before: &ClusterStatus, status: &ClusterStatus) {
        for check in &status.health {
            let name = check.name.as_str();
            let was = before.health.iter().find(|was| was.name == check.name).and_then(|was| was.healthy);
            match (was, check.healthy) {
                (Some(true) | None, Some(false)) => {
                    let mut draft = Draft::new(EventKind::CheckFailed).resource(name);
                    draft.detail = check.last_error.clone().map(String::from);
                    draft.node =
                        check.nodes.iter().find(|(_, ok)| **ok == Some(false)).map(|(node, _)| node.clone());
                    let id = self.emit(draft);
                    self.begin(Condition::CheckBad, name, Some(id), None, None);
                }
                (_, Some(true)) if self.has_begun(Condition::CheckBad, name) => {
                    let begin = self.end(Condition::CheckBad, name);
                    let draft = Draft::new(EventKind::CheckRecovered).resource(name);
                    self.emit(draft.ending(begin.as_ref(), self.now.at));
                }
                _ => {}
            }
        }
    }

    /// What Docker reports about a Compose project.
    fn project(&mut self, was: &ServiceStatus, service: &ServiceStatus) {
        let draft = |node: &str| Draft::new(EventKind::ProjectProblem).resource(&service.name).node(node);
        for (node, reason) in &service.exit_reasons {
            if was.exit_reasons.get(node) != Some(reason)
                && ServiceKind::of(&service.unit).project().is_some()
            {
                self.emit(draft(node).detail(reason));
            }
        }
        for (name, problem) in &service.container_problems {
            if let Some(node) = &service.holder
                && was.container_problems.get(name) != Some(problem)
            {
                self.emit(draft(node).detail(format!("{name}: {problem}")));
            }
        }
    }

    fn service(&mut self, was: &ServiceStatus, service: &ServiceStatus, status: &ClusterStatus) {
        let name = service.name.as_str();
        let checks: Vec<&str> = status
            .health
            .iter()
            .filter(|check| check.service.as_deref() == Some(name))
            .map(|check| check.name.as_str())
            .collect();
        let is_check = |event: &super::Recent, kind| {
            event.kind == kind && event.resource.as_deref().is_some_and(|check| checks.contains(&check))
        };
        let check = self.lasting_event(
            |event| is_check(event, EventKind::CheckFailed),
            |event| is_check(event, EventKind::CheckRecovered),
        );
        let is_own = |event: &super::Recent, kinds: &[EventKind]| {
            kinds.contains(&event.kind) && event.resource.as_deref() == Some(name)
        };
        let failed = |event: &super::Recent| is_own(event, &[EventKind::ServiceFailed]);
        let runs =
            |event: &super::Recent| is_own(event, &[EventKind::ServiceStarted, EventKind::ServiceMoved]);
        // The last failure, after which the service stays down, was already reported.
        let down = service.state == ServiceState::Failed
            && was.state != ServiceState::Failed
            && self.recent_event(failed).is_none();
        if down || service.failures > was.failures {
            let mut draft = Draft::new(EventKind::ServiceFailed).resource(name).cause(check);
            // The service may never have run on that node.
            draft.node = [&was.holder, &service.holder, &was.target].into_iter().flatten().next().cloned();
            draft.detail =
                service.problem.clone().map(String::from).or_else(|| Some(service.failures.to_string()));
            self.emit(draft);
        }
        let (from, to) = (run_by(was), run_by(service));
        if let Some(node) = from
            && to.is_none()
        {
            let cause = self.lasting_event(failed, runs).or(check);
            let cause = cause.or_else(|| self.loss_of_node(Some(node)));
            let cause = cause.or_else(|| {
                if status.quorum.quorate { self.requested_move(name) } else { self.recent_quorum_event() }
            });
            self.begin(Condition::ServiceAway, name, None, Some(node), cause);
        }
        if matches!(service.state, ServiceState::Stopped | ServiceState::Failed)
            && let Some(begin) = self.conditions.get(&(Condition::ServiceAway, name.to_owned())).cloned()
            && begin.event.is_none()
        {
            let mut stopped = Draft::new(EventKind::ServiceStopped).resource(name).cause(begin.cause);
            stopped.node.clone_from(&begin.from);
            // No member has seen the resource stop.
            let is_away =
                status.nodes.iter().any(|node| !node.online && begin.from.as_ref() == Some(&node.name));
            stopped.detail = unseen(status, begin.from.as_ref()).or(is_away.then(|| "node-lost".to_owned()));
            let id = self.emit(stopped);
            if let Some(begin) = self.conditions.get_mut(&(Condition::ServiceAway, name.to_owned())) {
                begin.event = Some(id);
            }
        }
        if let Some(node) = to
            && from != to
        {
            self.service_runs(name, node, from);
        }
    }

    fn service_runs(&mut self, name: &str, node: &str, was_on: Option<&str>) {
        let begin = self.end(Condition::ServiceAway, name);
        let from = begin.as_ref().and_then(|begin| begin.from.clone()).or_else(|| was_on.map(str::to_owned));
        let moved = from.as_deref().is_some_and(|from| from != node);
        let kind = if moved { EventKind::ServiceMoved } else { EventKind::ServiceStarted };
        let draft = Draft::new(kind).resource(name).node(node).ending(begin.as_ref(), self.now.at);
        let draft = if moved { draft.moved(from.as_deref(), Some(node)) } else { draft };
        let cause = self.loss_of_node(from.as_deref()).or_else(|| self.requested_move(name));
        let cause = cause.filter(|_| begin.is_none());
        self.emit(self.interrupted_by(draft, cause));
    }

    /// A busy node can see a loss and the takeover in one status. The interruption then counts from its cause.
    fn interrupted_by(&self, draft: Draft, cause: Option<u64>) -> Draft {
        let since = cause.and_then(|cause| self.interruption(cause)).filter(|since| *since < self.now.at);
        Draft { duration: draft.duration.or(since.map(|since| self.now.at - since)), ..draft.cause(cause) }
    }

    /// An interruption does not count from the loss of a node that is seen serving after it.
    pub(super) fn note_outlived_losses(&mut self, status: &ClusterStatus) {
        let mut holders: BTreeSet<&str> = status.vips.iter().filter_map(served_by).collect();
        holders.extend(status.services.iter().filter_map(run_by));
        let outside = status.nodes.iter().filter(|node| !node.daemon && holders.contains(node.name.as_str()));
        let losses: Vec<u64> = outside.filter_map(|node| self.loss_of_node(Some(&node.name))).collect();
        for event in &mut self.recent {
            event.is_outlived |= losses.contains(&event.id);
        }
    }
}
