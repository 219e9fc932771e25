//! The core of another member, as far as this node knows it: for `sfha simulate`.
//!
//! What all members agree on is copied. What a node alone knows (its resources, units and failures) is what it has
//! reported. Nothing is in progress on that core: it starts again what it has to do.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use super::holding::{Held, Hold, Phase, Resource};
use super::impairments::OwnImpairments;
use super::leases::OwnLeases;
use super::roles::StandbyUnits;
use super::runs::Runs;
use super::services::{LocalServices, RecentFailures};
use crate::agreement::condition::Condition;
use crate::cluster::Cluster;
use crate::cluster::log::proposals::REQUEST_TIMEOUT;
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
        self.standby_units = StandbyUnits::of(me, &self.grants.ledger, &self.state);
        self.runs = Runs::of(me, &self.grants.ledger, &self.state);
        self.replication = self.replication_of(me);
        self.impairments = OwnImpairments::of(me, &self.grants.ledger, now);
        self.leases = OwnLeases::of(me, &self.grants.ledger);
        (self.carriers, self.handovers) = Default::default();
    }

    pub(crate) fn services_of(&self, me: NodeId, held: &BTreeMap<String, Hold>, now: Time) -> LocalServices {
        let running = held.iter().filter(|(_, hold)| !hold.is_vip() && hold.is_active());
        let strays = self.grants.ledger.strays.iter().filter(|(_, node)| *node == me);
        let verdicts = self.grants.ledger.verdicts.iter();
        let verdicts = verdicts.filter_map(|(name, all)| Some((name.clone(), all.get(&me)?.clone())));
        let mut failures = BTreeMap::new();
        let mut resting = BTreeSet::new();
        for (name, reported) in &self.grants.ledger.failures {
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
        let stuck = self.grants.ledger.stuck.get(name) == Some(&me);
        let has = self.grants.ledger.is_held_by(name, me) && self.grants.ledger.is_active(name);
        let given = self.grants.ledger.given.get(name).filter(|_| has || stuck)?;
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
}
