//! The core of another member, as far as this node knows it: for `sfha simulate`.
//!
//! What all members agree on is copied. What a node alone knows (its resources, units and failures) is what it has
//! reported. Nothing is in progress on that core: it starts again what it has to do.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use super::Local;
use super::holding::{Held, Hold, Phase, Resource};
use super::impairments::OwnImpairments;
use super::leases::OwnLeases;
use super::replication::replication_of;
use super::roles::StandbyUnits;
use super::runs::Runs;
use super::services::{LocalServices, RecentFailures};
use crate::agreement::condition::Condition;
use crate::cluster::grants::GrantContext;
use crate::cluster::log::proposals::REQUEST_TIMEOUT;
use crate::ids::NodeId;
use crate::time::Time;

impl Local {
    /// Replaces resources, units and failures by what the node of the context has reported.
    pub(crate) fn assume_reported(
        &mut self,
        cx: &GrantContext<'_>,
        condition: Option<&Condition>,
        now: Time,
    ) {
        let me = cx.me;
        let names = cx.state.vips.keys().chain(cx.state.services.keys());
        let held: BTreeMap<String, Hold> =
            names.filter_map(|name| Some((name.clone(), hold_of(cx, me, name, now)?))).collect();
        self.conditions = self.conditions.as_member(condition);
        self.services = services_of(cx, me, &held, now);
        self.held = Held::new(held);
        self.standby_units = StandbyUnits::of(me, cx.ledger, cx.state);
        self.runs = Runs::of(me, cx.ledger, cx.state);
        self.replication = replication_of(cx, me);
        self.impairments = OwnImpairments::of(me, cx.ledger, now);
        self.leases = OwnLeases::of(me, cx.ledger);
        (self.carriers, self.handovers) = Default::default();
    }
}

fn services_of(cx: &GrantContext<'_>, me: NodeId, held: &BTreeMap<String, Hold>, now: Time) -> LocalServices {
    let running = held.iter().filter(|(_, hold)| !hold.is_vip() && hold.is_active());
    let strays = cx.ledger.strays.iter().filter(|(_, node)| *node == me);
    let verdicts = cx.ledger.verdicts.iter();
    let verdicts = verdicts.filter_map(|(name, all)| Some((name.clone(), all.get(&me)?.clone())));
    let mut failures = BTreeMap::new();
    let mut resting = BTreeSet::new();
    for (name, reported) in &cx.ledger.failures {
        let (Some(reported), Some(service)) = (reported.get(&me), cx.state.services.get(name)) else {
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

fn hold_of(cx: &GrantContext<'_>, me: NodeId, name: &str, now: Time) -> Option<Hold> {
    let stuck = cx.ledger.stuck.get(name) == Some(&me);
    let has = cx.ledger.is_held_by(name, me) && cx.ledger.is_active(name);
    let given = cx.ledger.given.get(name).filter(|_| has || stuck)?;
    let what = match cx.state.vips.get(name) {
        Some(vip) => Resource::Vip(vip.clone()),
        None => Resource::Service {
            service: cx.state.services.get(name)?.clone(),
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
