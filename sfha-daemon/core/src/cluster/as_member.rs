//! The core of another member, as far as this node knows it: for `sfha simulate`.
//!
//! What all members agree on is copied. What a node alone knows (its resources, units and failures) is what it has
//! reported. Nothing is in progress on that core: it starts again what it has to do.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use sfha_proto::simulate::Unserved;
use sfha_proto::status::ResourceProblem;

use crate::agreement::condition::Condition;
use crate::agreement::ledger::Slot;
use crate::cluster::Cluster;
use crate::cluster::holding::{Held, Hold, Phase, Resource};
use crate::cluster::impairments::OwnImpairments;
use crate::cluster::leases::OwnLeases;
use crate::cluster::log::proposals::REQUEST_TIMEOUT;
use crate::cluster::roles::StandbyUnits;
use crate::cluster::runs::Runs;
use crate::cluster::services::{LocalServices, RecentFailures};
use crate::ids::NodeId;
use crate::time::Time;

impl Cluster {
    /// Replaces resources, units and failures by what the node of the context has reported.
    pub(crate) fn assume_reported(&mut self, condition: Option<&Condition>, now: Time) {
        let me = self.settings.me;
        let names = self.state.vips.keys().chain(self.state.services.keys());
        let held: BTreeMap<String, Hold> =
            names.filter_map(|name| Some((name.clone(), self.hold_of(me, name, now)?))).collect();
        self.conditions = self.conditions.as_member(condition);
        self.services = self.services_of(me, &held, now);
        self.held = Held::new(held);
        self.standby_units = StandbyUnits::of(me, &self.ledger, &self.state);
        self.runs = Runs::of(me, &self.ledger, &self.state);
        self.replication = self.replication_of(me);
        self.impairments = OwnImpairments::of(me, &self.ledger, now);
        self.leases = OwnLeases::of(me, &self.ledger);
        (self.carriers, self.handovers) = Default::default();
    }

    pub(crate) fn services_of(&self, me: NodeId, held: &BTreeMap<String, Hold>, now: Time) -> LocalServices {
        let running = held.iter().filter(|(_, hold)| !hold.is_vip() && hold.is_active());
        let strays = self.ledger.strays.iter().filter(|(_, node)| *node == me);
        let verdicts = self.ledger.verdicts.iter();
        let verdicts = verdicts.filter_map(|(name, all)| Some((name.clone(), all.get(&me)?.clone())));
        let mut failures = BTreeMap::new();
        let mut resting = BTreeSet::new();
        for (name, reported) in &self.ledger.failures {
            let (Some(reported), Some(service)) = (reported.get(&me), self.state.services.get(name)) else {
                continue;
            };
            let count = usize::try_from(reported.count).unwrap_or_default().min(1000);
            let record = RecentFailures { times: VecDeque::from(vec![now; count]), unable: reported.unable };
            failures.insert(name.clone(), record);
            if reported.count > service.restarts && !service.critical && !held.contains_key(name) {
                resting.insert(name.clone());
            }
        }
        LocalServices::reported(
            running.map(|(name, _)| name.clone()).collect(),
            strays.map(|(name, _)| name.clone()).collect(),
            verdicts.collect(),
            failures,
            resting,
        )
    }

    pub(crate) fn hold_of(&self, me: NodeId, name: &str, now: Time) -> Option<Hold> {
        let stuck = self.ledger.stuck.get(name) == Some(&me);
        let has = self.ledger.is_held_by(name, me) && self.ledger.is_active(name);
        let given = self.ledger.given.get(name).filter(|_| has || stuck)?;
        let what = match self.state.vips.get(name) {
            Some(vip) => Resource::Vip(vip.clone()),
            None => Resource::Service {
                service: self.state.services.get(name)?.clone(),
                gone_within: Duration::from_millis(given.gone_ms),
            },
        };
        let releasing = Phase::Releasing {
            id: None,
            certain: None,
            acquiring: None,
            retry: now + REQUEST_TIMEOUT,
            tries: 6,
            fault: None,
        };
        Some(Hold { what, phase: if stuck { releasing } else { Phase::Active } })
    }

    /// Why no node has that resource, as far as this member knows: a code, and the resource that it waits for.
    pub(crate) fn why_not(&self, name: &str) -> (Option<Unserved>, Option<String>) {
        let code = |code| (Some(code), None);
        if !self.is_operational() {
            return code(Unserved::NoQuorum);
        }
        if self.state.is_maintained(name) {
            return code(Unserved::Maintenance);
        }
        if self.state.stopped.contains(name) {
            return code(Unserved::Stopped);
        }
        if self.ledger.stuck.contains_key(name) {
            return code(Unserved::Stuck);
        }
        if matches!(self.ledger.slots.get(name), Some(Slot::Lost { .. })) && self.state.stonith.gates() {
            return code(Unserved::NotHarmless);
        }
        let mut firsts = self.state.order().firsts(name).iter();
        if let Some(first) = firsts.find(|first| !self.ledger.is_active(first)) {
            return (Some(Unserved::Waits), Some(first.clone()));
        }
        if let Some(nodes) = self.waits_for_copy(name).and_then(|waits| waits.name) {
            return (Some(Unserved::Waits), Some(nodes));
        }
        if let Some(problem) = self.ledger.problems.get(name) {
            return code(problem.as_str().into());
        }
        if self.is_unhealthy_everywhere(name) {
            return code(ResourceProblem::Unhealthy.as_str().into());
        }
        let apart_from = self.apart_from(name);
        if !apart_from.is_empty() {
            return (Some(Unserved::Apart), Some(apart_from.join(", ")));
        }
        if self.ledger.target(name).is_none() {
            return code(Unserved::NoCandidate);
        }
        (None, None)
    }
}
