//! Resources on this node: addresses on its interfaces and units that run.
//!
//! ```text
//!   Acquiring ──▶ Active ──fails──▶ Failed ──restart──▶ Acquiring
//!       └───────────┴─────────────────┴──▶ Releasing ──▶ (gone: the group is told)
//! ```
//!
//! The ledger gives this node a resource; the node still needs its standing to take it and to keep it.

mod moving;
mod outcomes;
pub(crate) mod start;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use sfha_proto::status::ResourceProblem;

use super::Local;
use super::checking::extend_dirty;
use crate::action::Action;
use crate::agreement::ledger::ResourceKey;
use crate::agreement::message::{GroupMessage, Outcome};
use crate::cluster::grants::GrantContext;
use crate::cluster::membership::standing::{Cause, Standing};
use crate::cluster::outbox::Outbox;
use crate::config::resources::{Service, Vip};
use crate::ids::ActionId;
use crate::time::Time;
use crate::timing::GUARD_MARGIN;

/// A resource that this node has, or may have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Hold {
    pub(crate) what: Resource,
    pub(crate) phase: Phase,
}

/// A resource as it was configured when this node took it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Resource {
    Vip(Vip),
    Service {
        /// With the stop time that it was given out with: the other nodes rely on it.
        service: Service,
        /// Longest time that it runs after this node has lost quorum.
        gone_within: Duration,
    },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Phase {
    Acquiring(ActionId),
    Active,
    /// Once nothing that depends on it is active, a service is restarted or stopped, and a VIP is released.
    Failed(Fault),
    /// A VIP is no longer renewed: at `certain` the kernel has removed it even if the release fails.
    Releasing {
        id: Option<ActionId>,
        /// Unknown while an `Acquire` is in progress: the last lifetime starts only when that ends.
        certain: Option<Time>,
        acquiring: Option<ActionId>,
        retry: Time,
        tries: u32,
        fault: Option<Fault>,
    },
}

/// A failure of a resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Fault {
    pub(crate) code: ResourceProblem,
    pub(crate) next: Next,
}

/// What follows a failure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Next {
    /// It is restarted on this node.
    Restart,
    /// This node gives it back, so that another node takes it.
    GiveBack,
    /// It stays with this node and is not started until its failures have expired.
    Rest,
}

impl Resource {
    pub(crate) fn key(&self) -> ResourceKey {
        match self {
            Self::Vip(vip) => ResourceKey::of_vip(vip),
            Self::Service { service, .. } => ResourceKey::Unit(service.unit.clone()),
        }
    }
}

impl Hold {
    pub(super) fn is_vip(&self) -> bool {
        matches!(self.what, Resource::Vip(_))
    }

    pub(crate) fn is_active(&self) -> bool {
        self.phase == Phase::Active
    }

    /// The next attempt to release it is due.
    pub(super) fn is_release_due(&self, now: Time) -> bool {
        matches!(&self.phase, Phase::Releasing { id: None, retry, .. } if *retry <= now)
    }
}

/// All resources on this node.
#[derive(Debug, Clone, Default)]
pub(crate) struct Held {
    resources: BTreeMap<String, Hold>,
    /// Resources that this node has given back. It does not take them again until all members have received that.
    given_back: BTreeSet<String>,
    /// Own `Released` messages that have not been delivered.
    releases_in_flight: u32,
    /// Since when this node releases everything because it may have lost quorum.
    without_quorum_since: Option<Time>,
    /// Services that have stopped since, while this node was alone in its ring: no other node has heard of it.
    stopped_alone: BTreeMap<String, ResourceKey>,
    /// When a resource can be taken that a lost node may still have.
    next_acquire: Option<Time>,
    /// What was given to this node while no missing node could have it.
    owned: BTreeSet<String>,
    /// VIPs that [stay for now](moving), and until when at most.
    moving: BTreeMap<String, Time>,
    /// VIPs that are between two nodes in this turn.
    under_way: usize,
}

impl Held {
    pub(crate) fn new(resources: BTreeMap<String, Hold>) -> Self {
        Self { resources, ..Self::default() }
    }

    /// Corosync is gone: messages in flight are lost. The resources are still there.
    pub(crate) fn reset(&mut self) {
        self.given_back.clear();
        self.releases_in_flight = 0;
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&String, &Hold)> {
        self.resources.iter()
    }

    /// The services that this node still has, although the cluster has them no more.
    pub(super) fn removed_services(
        &self,
        cx: &GrantContext<'_>,
    ) -> impl Iterator<Item = (&String, &Service)> {
        self.iter().filter_map(|(name, hold)| match &hold.what {
            Resource::Service { service, .. } if !cx.state.services.contains_key(name) => {
                Some((name, service))
            }
            _ => None,
        })
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Hold> {
        self.resources.get(name)
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        self.resources.contains_key(name)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.resources.is_empty()
    }

    pub(crate) fn is_active(&self, name: &str) -> bool {
        self.get(name).is_some_and(Hold::is_active)
    }

    fn is_given_back(&self, name: &str) -> bool {
        self.given_back.contains(name)
    }

    pub(crate) fn has_releases_in_flight(&self) -> bool {
        self.releases_in_flight > 0
    }

    pub(super) fn without_quorum_since(&self) -> Option<Time> {
        self.without_quorum_since
    }

    /// What this node may do changes with time alone.
    pub(super) fn waits_for_time(&self) -> bool {
        self.without_quorum_since.is_some() || self.next_acquire.is_some() || !self.moving.is_empty()
    }

    pub(crate) fn fail(&mut self, name: &str, fault: Fault) {
        if let Some(hold) = self.resources.get_mut(name) {
            hold.phase = Phase::Failed(fault);
        }
    }

    /// A service may still run from before this daemon's start. This node has it until it has stopped.
    pub(crate) fn left_behind(&mut self, name: String, service: Service, now: Time) {
        let what = Resource::Service { gone_within: Duration::from_millis(service.stop_timeout_ms), service };
        let phase =
            Phase::Releasing { id: None, certain: None, acquiring: None, retry: now, tries: 0, fault: None };
        self.resources.insert(name, Hold { what, phase });
    }

    /// A release that has failed is tried again at once.
    pub(super) fn retry_release(&mut self, name: &str) {
        if let Some(Hold { phase: Phase::Releasing { retry, tries, .. }, .. }) = self.resources.get_mut(name)
        {
            (*retry, *tries) = (Time::BEGIN, 0);
        }
    }

    pub(crate) fn release_delivered(&mut self, name: &str) {
        self.releases_in_flight = self.releases_in_flight.saturating_sub(1);
        self.given_back.remove(name);
    }

    pub(crate) fn failure_delivered(&mut self, name: &str) {
        self.given_back.remove(name);
    }

    pub(crate) fn owned(&self) -> &BTreeSet<String> {
        &self.owned
    }

    /// This node has got the tickets of a round. They cover nothing from before that the round has not given to it.
    pub(crate) fn accept_round(&mut self, cx: &GrantContext<'_>, now: Time) {
        self.owned = cx
            .ledger
            .slots
            .keys()
            .filter(|name| {
                cx.ledger.is_held_by(name, cx.me) && start::blocked_by_leases(cx, name, now).is_none()
            })
            .cloned()
            .collect();
    }

    pub(crate) fn len(&self) -> usize {
        self.resources.len()
    }

    pub(crate) fn active(&self) -> BTreeSet<String> {
        self.iter().filter(|(_, hold)| hold.is_active()).map(|(name, _)| name.clone()).collect()
    }

    fn release(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        name: &str,
        fault: Option<Fault>,
        now: Time,
    ) {
        out.dirty.mark(name);
        let id = out.new_id();
        let Some(hold) = self.resources.get_mut(name) else { return };
        let expiry = hold.is_vip().then(|| now + cx.state.timing().daemon_lost_delay());
        self.moving.remove(name);
        let (certain, acquiring, fault, tries) = match &hold.phase {
            Phase::Releasing { certain, acquiring, fault, tries, .. } => {
                (*certain, *acquiring, fault.clone(), *tries)
            }
            // With a fault, the action has ended already.
            Phase::Acquiring(acquiring) if fault.is_none() => (None, Some(*acquiring), None, 0),
            Phase::Acquiring(_) | Phase::Active | Phase::Failed(_) => (expiry, None, fault, 0),
        };
        hold.phase = Phase::Releasing { id: Some(id), certain, acquiring, retry: now, tries, fault };
        let name = name.to_owned();
        out.push(match hold.what.clone() {
            Resource::Vip(vip) => Action::Release { id, name, vip },
            Resource::Service { service, .. } => Action::StopService { id, name, service },
        });
    }

    /// The kernel removed an address because this daemon had stood still. Others may have it. This node takes it again
    /// only when the group gives it out again.
    pub(crate) fn vanished(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str, now: Time) {
        if self.get(name).is_some_and(|hold| !matches!(hold.phase, Phase::Releasing { .. })) {
            self.given_back.insert(name.to_owned());
            self.release(cx, out, name, None, now);
        }
    }

    /// What this node has or may have, and services that are given to it and not started yet: no other node can have
    /// those.
    pub(crate) fn keys(&self, cx: &GrantContext<'_>, now: Time) -> BTreeMap<String, ResourceKey> {
        let held = self.iter();
        let mut keys: BTreeMap<String, ResourceKey> =
            held.map(|(name, hold)| (name.clone(), hold.what.key())).collect();
        // Back so soon, it claims them as if they were still stopping. Otherwise the others would wait for any node that
        // they lost at the same moment, which cannot have them.
        if self.without_quorum_since.is_some_and(|since| now < since + GUARD_MARGIN) {
            keys.extend(self.stopped_alone.clone());
        }
        if cx.membership.is_quorate_throughout() || cx.membership.group.may_keep_quorum() {
            for name in cx.state.services.keys().filter(|name| !self.is_given_back(name)) {
                if let Some(given) = cx.ledger.given.get(name)
                    && cx.ledger.is_held_by(name, cx.me)
                {
                    keys.entry(name.clone()).or_insert_with(|| given.key.clone());
                }
            }
        }
        keys
    }

    pub(super) fn runs_here(&self, service: &str) -> bool {
        self.get(service).is_some_and(|hold| !hold.is_vip() && hold.is_active())
    }
}

impl Local {
    /// The ledger gives that resource to this node, as it is configured now.
    fn is_entitled(&self, cx: &GrantContext<'_>, name: &str, what: &Resource) -> bool {
        if !cx.membership.is_quorate_throughout()
            || cx.membership.leaving.is_announced()
            || self.held.is_given_back(name)
        {
            return false;
        }
        let configured = match what {
            Resource::Vip(vip) => cx.state.vips.get(name).is_some_and(|wanted| {
                (wanted.address, &wanted.interface, wanted.via, wanted.record())
                    == (vip.address, &vip.interface, vip.via, vip.record())
            }),
            Resource::Service { service, .. } => cx.state.services.get(name).is_some_and(|wanted| {
                (&wanted.unit, &wanted.parameters) == (&service.unit, &service.parameters)
            }),
        };
        let given = cx.ledger.given.get(name).is_some_and(|given| given.key == what.key());
        configured && given && (self.handovers.is_early(name) || cx.grants.is_given_to(cx, name, cx.me))
    }

    /// This node is entitled to it, and everything it depends on is active.
    fn may_keep(&self, cx: &GrantContext<'_>, name: &str, what: &Resource) -> bool {
        self.is_entitled(cx, name, what) && self.dependencies_are_active(cx, name)
    }

    /// Releases what this node may not keep. Returns the resources that this turn checks.
    pub(crate) fn release_unwanted(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        now: Time,
    ) -> BTreeSet<String> {
        if cx.membership.may_hold() {
            self.held.without_quorum_since = None;
            self.held.stopped_alone.clear();
        } else if self.held.without_quorum_since.is_none() {
            self.held.without_quorum_since = Some(now);
            self.leases.end_all(&self.held, out);
        }
        let mut names = self.take_dirty(cx, out, now);
        self.judge_services(cx, out, &names, now);
        self.held.count_under_way(cx);
        // VIPs first: clients depend on them.
        let held = names.iter().filter_map(|name| Some((name, self.held.get(name)?.is_vip())));
        let (vips, services): (Vec<_>, Vec<_>) = held.partition(|(_, is_vip)| *is_vip);
        for (name, _) in vips.into_iter().chain(services) {
            self.release_or_repair(cx, out, name, now);
        }
        let is_gone = |hold: &Hold| matches!(&hold.phase, Phase::Releasing { certain: Some(certain), .. } if *certain <= now);
        let gone = self.held.iter().filter(|(_, hold)| is_gone(hold)).map(|(name, _)| name.clone());
        for name in gone.collect::<Vec<_>>() {
            self.released(cx, out, &name);
        }
        extend_dirty(cx, &out.dirty, &mut names);
        self.probe_services(cx, out, now);
        // The next holder must know of a stray before it gets the service.
        self.stop_strays(cx, out, &names, now);
        self.report_findings(cx, out);
        self.give_back(cx, out, &names);
        self.expected.expect_moved(cx, out, &names);
        names
    }

    fn release_or_repair(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str, now: Time) {
        let moving = self.held.moving.remove(name);
        let Some(hold) = self.held.get(name) else { return };
        match &hold.phase {
            Phase::Acquiring(_) | Phase::Active => {
                let stays = cx.membership.is_between_rounds() && !cx.membership.leaving.is_announced();
                let keeps = (stays || self.may_keep(cx, name, &hold.what)) && !self.leases.is_over(name);
                if !keeps
                    && self.may_release(cx, name, now)
                    && !self.held.await_next_holder(cx, name, moving, now)
                {
                    self.held.release(cx, out, name, None, now);
                } else if self.leases.is_over(name) && cx.membership.is_operational() {
                    // Other nodes have to learn of its end, and stop what depends on it.
                    self.held.restart_on_request(cx, out, name);
                }
            }
            Phase::Failed(fault) => {
                let (fault, keeps) = (fault.clone(), self.may_keep(cx, name, &hold.what));
                // The other members must know first that it is not active.
                let unreported = keeps && cx.ledger.is_active(name);
                if (keeps && cx.state.is_maintained(name)) || unreported || !self.may_release(cx, name, now) {
                    return;
                }
                match fault.next {
                    // Others may have taken it over: the guard ended it because this node had stood still.
                    Next::Restart if keeps && (!cx.grants.may_acquire(cx) || cx.ledger.is_stale(name)) => {}
                    Next::Restart
                        if self.leases.is_over(name)
                            || !cx.membership.lease.allows_start()
                            || self.awaited_dependency(cx, name).is_some() =>
                    {
                        self.held.release(cx, out, name, None, now)
                    }
                    // A replicated service stops, and is promoted like any copy.
                    Next::Restart if keeps && !cx.state.is_replicated(name) => self.restart(out, name),
                    Next::Restart => self.held.release(cx, out, name, None, now),
                    Next::GiveBack | Next::Rest => self.held.release(cx, out, name, Some(fault), now),
                }
            }
            Phase::Releasing { id, retry, .. } => {
                if id.is_none() && *retry <= now {
                    self.held.release(cx, out, name, None, now);
                }
            }
        }
    }

    fn restart(&mut self, out: &mut Outbox, name: &str) {
        out.dirty.mark(name);
        let id = out.new_id();
        let Some(hold) = self.held.resources.get_mut(name) else { return };
        let Resource::Service { service, .. } = hold.what.clone() else { return };
        hold.phase = Phase::Acquiring(id);
        self.leases.begin(name);
        out.push(Action::RestartService { id, name: name.to_owned(), service });
    }

    /// The resource is certainly gone from this node: the others may be told.
    pub(crate) fn released(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, name: &str) {
        let Some(hold) = self.held.resources.remove(name) else { return };
        out.dirty.mark(name);
        if !hold.is_vip() && !cx.state.services.contains_key(name) {
            let folders = self.held.removed_services(cx).filter(|(_, it)| it.is_shared_folder());
            folders.for_each(|(folder, _)| out.dirty.mark(folder));
        }
        let fault = match hold.phase {
            Phase::Releasing { fault, .. } => fault,
            Phase::Acquiring(_) | Phase::Active | Phase::Failed(_) => None,
        };
        if let Some(Fault { next: Next::Rest, .. }) = &fault {
            self.services.rest(name);
        }
        if cx.membership.group.member().is_none() {
            // No message will end that. The next `Hello` does not name it.
            self.held.given_back.remove(name);
            return;
        }
        let name = name.to_owned();
        let is_vip = matches!(hold.what, Resource::Vip(_));
        if !is_vip && cx.membership.group.is_alone_without_quorum() {
            self.held.stopped_alone.insert(name.clone(), hold.what.key());
        }
        // Once it is given back, the group cannot tell whether the lost node has taken it.
        let awaits_vote =
            !is_vip && cx.membership.group.may_keep_quorum() && cx.ledger.is_held_by(&name, cx.me);
        let stays = awaits_vote || self.is_entitled(cx, &name, &hold.what);
        match fault {
            Some(Fault { code, next: Next::GiveBack }) => {
                self.held.given_back.insert(name.clone());
                out.multicast(GroupMessage::Report { name: name.clone(), outcome: Outcome::Failed(code) });
                if !is_vip {
                    self.services.report_if_able(cx, out, &name);
                }
            }
            Some(Fault { code, next: Next::Rest }) if stays => {
                out.multicast(GroupMessage::Report { name, outcome: Outcome::Idle(Some(code)) });
            }
            // The ledger would give it back to this node, without a lease: the others would wait for its stop timeout.
            _ if !is_vip && cx.membership.standing() == Standing::Out(Cause::Evicted) => {}
            // It was given to this node again meanwhile.
            _ if stays && is_vip && self.dependencies_are_active(cx, &name) => {}
            _ if stays => out.multicast(GroupMessage::Report { name, outcome: Outcome::Idle(None) }),
            _ => self.send_released(cx, out, name),
        }
    }

    /// Until all members have received this, no node has the resource, including this one.
    fn send_released(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, name: String) {
        assert!(!self.held.contains(&name), "{name} is reported as released while it may be here");
        out.dirty.mark(&name);
        self.held.given_back.insert(name.clone());
        self.held.releases_in_flight += 1;
        let to = self.handovers.hand_over(cx, out, &name);
        out.multicast(GroupMessage::Released { name, to });
    }

    /// Gives back what this node neither has nor may take, and what others wait for although it is not here.
    fn give_back(&mut self, cx: &GrantContext<'_>, out: &mut Outbox, names: &BTreeSet<String>) {
        if !cx.membership.is_operational() {
            return;
        }
        let me = cx.me;
        let here = |name: &String| self.held.contains(name) || self.held.is_given_back(name);
        let given = names.iter().filter(|name| cx.ledger.is_held_by(name, me));
        let unwanted = given.filter(|name| !here(name) && !self.may_be_taken(cx, name));
        let stale = cx.ledger.stale.iter().filter(|(name, node)| *node == me && !here(name));
        let back: BTreeSet<String> = unwanted.chain(stale.map(|(name, _)| name)).cloned().collect();
        for name in back {
            self.send_released(cx, out, name);
        }
    }

    /// This node is entitled to it as it is configured now.
    pub(super) fn may_be_taken(&self, cx: &GrantContext<'_>, name: &str) -> bool {
        resource_to_start(cx, name).is_some_and(|what| self.is_entitled(cx, name, &what))
    }

    /// All members know that the VIP is this node's, and it has it or waits for nothing but its provider.
    pub(super) fn is_to_serve(&self, cx: &GrantContext<'_>, name: &str) -> bool {
        let is_ending = |hold: &Hold| matches!(hold.phase, Phase::Failed(_) | Phase::Releasing { .. });
        cx.ledger.is_held_by(name, cx.me)
            && !self.held.get(name).is_some_and(is_ending)
            && self.may_be_taken(cx, name)
            && self.dependencies_are_active(cx, name)
    }

    /// Leaves a VIP to another node, whether this one has it already or not.
    pub(super) fn give_up(
        &mut self,
        cx: &GrantContext<'_>,
        out: &mut Outbox,
        name: &str,
        code: &ResourceProblem,
    ) {
        out.dirty.mark(name);
        if self.held.contains(name) {
            self.held.fail(name, Fault { code: code.clone(), next: Next::GiveBack });
            self.services.report_failed(cx, out, name, code);
        } else {
            self.held.given_back.insert(name.to_owned());
            cx.send(
                out,
                GroupMessage::Report { name: name.to_owned(), outcome: Outcome::Failed(code.clone()) },
            );
        }
    }
}

fn resource_to_start(cx: &GrantContext<'_>, name: &str) -> Option<Resource> {
    if let Some(vip) = cx.state.vips.get(name) {
        return Some(Resource::Vip(vip.clone()));
    }
    let given = cx.ledger.given.get(name)?;
    let mut service = cx.state.services.get(name)?.clone();
    service.stop_timeout_ms = service.stop_timeout_ms.min(given.stop_ms);
    Some(Resource::Service { service, gone_within: Duration::from_millis(given.gone_ms) })
}
