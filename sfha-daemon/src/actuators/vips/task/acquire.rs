//! Acquiring a VIP: its neighbours are asked first, which no other request waits for.

use std::collections::BTreeMap;
use std::net::IpAddr;

use sfha_core::config::resources::Vip;
use sfha_core::{ActionId, Event};
use sfha_proto::status::ResourceProblem;
use tokio::time::Instant;
use tracing::warn;

use super::super::query::{Ask, Candidate, Ethernet, Query};
use super::{DUMP_AGE, Moved, Placement, Task};
use crate::io::announce::Mac;
use crate::io::conflict;
use crate::io::netlink::NetlinkError;

/// A VIP of a lost node that will probably be acquired.
pub(super) struct Expected {
    place: Placement,
    /// It is no longer expected then.
    pub until: Instant,
    query: Option<Query>,
}

/// A VIP to be added once the neighbours were asked.
pub(super) struct Acquisition {
    pub id: ActionId,
    place: Placement,
    ask: Ask,
    /// `None` until [`Task::ask_neighbours`] runs.
    query: Option<Query>,
}

/// VIPs that one query can ask for: on the same interface, of the same address family.
type Group = (Option<Ethernet>, bool);

fn group(place: &Placement) -> Group {
    (place.ethernet, place.address.is_ipv4())
}

impl Task {
    /// Prepares for a VIP. If its holder was lost, the neighbours are asked in advance.
    pub(super) async fn expect(&mut self, name: String, vip: &Vip, until: Option<Instant>) {
        let Ok(place) = self.place(&name, vip).await else { return };
        if let Some(until) = until.filter(|_| place.ethernet.is_some()) {
            self.expected.insert(name, Expected { place, until, query: None });
        }
    }

    pub(super) async fn acquire(&mut self, id: ActionId, name: String, vip: &Vip, ask: Ask) {
        let place = match self.place(&name, vip).await {
            Ok(place) => place,
            Err(code) => return self.finish(id, Err(code)),
        };
        let same = |one: &Placement| {
            (one.address, &one.interface, one.ethernet) == (place.address, &place.interface, place.ethernet)
        };
        let expected = self.expected.remove(&name).filter(|expected| same(&expected.place));
        let ask = Ask { probe: ask.probe && place.ethernet.is_some(), ..ask };
        if ask.probe || ask.lost.is_some() {
            let query = expected.and_then(|expected| expected.query).filter(|_| ask.lost.is_some());
            if let (Some(query), Some(lost)) = (&query, ask.lost) {
                query.add((id, name.clone(), place.address), lost);
            }
            self.acquiring.insert(name, Acquisition { id, place, ask, query });
        } else {
            let outcome = self.add(&name, place).await;
            self.finish(id, outcome);
        }
    }

    /// Starts queries for all VIPs that are expected or being acquired and have none.
    pub(super) fn ask_neighbours(&mut self) {
        let mut lost = BTreeMap::<Group, Vec<IpAddr>>::new();
        let mut others = BTreeMap::<Group, Vec<Candidate>>::new();
        for expected in self.expected.values().filter(|expected| expected.query.is_none()) {
            lost.entry(group(&expected.place)).or_default().push(expected.place.address);
        }
        for (name, vip) in self.acquiring.iter().filter(|(_, vip)| vip.query.is_none()) {
            let (group, address) = (group(&vip.place), vip.place.address);
            match vip.ask.lost {
                Some(_) => lost.entry(group).or_default().push(address),
                None => others.entry(group).or_default().push((vip.id, name.clone(), address)),
            }
        }
        let start = |(group, addresses): (Group, Vec<IpAddr>)| {
            (group, Query::lost(group.0, addresses.into_iter().collect(), self.answers_tx.clone()))
        };
        let lost: BTreeMap<_, _> = lost.into_iter().map(start).collect();
        let start = |(group, candidates): (Group, Vec<Candidate>)| {
            Some((group, Query::probe(group.0?, candidates, self.answers_tx.clone())))
        };
        let others: BTreeMap<_, _> = others.into_iter().filter_map(start).collect();
        for expected in self.expected.values_mut().filter(|expected| expected.query.is_none()) {
            expected.query = lost.get(&group(&expected.place)).cloned();
        }
        for (name, vip) in self.acquiring.iter_mut().filter(|(_, vip)| vip.query.is_none()) {
            let queries = if vip.ask.lost.is_some() { &lost } else { &others };
            vip.query = queries.get(&group(&vip.place)).cloned();
            if let (Some(query), Some(lost)) = (&vip.query, vip.ask.lost) {
                query.add((vip.id, name.clone(), vip.place.address), lost);
            }
        }
    }

    /// Adds a VIP if it is free.
    pub(super) async fn receive(&mut self, id: ActionId, name: String, taken_by: Option<Mac>) {
        let Some(vip) = self.acquiring.remove(&name) else { return };
        if vip.id != id {
            self.acquiring.insert(name, vip);
            return;
        }
        if vip.ask.lost.is_some() && vip.ask.probe {
            // The lost node no longer has the address. Now other hosts have to be ruled out.
            let ask = Ask { lost: None, ..vip.ask };
            self.acquiring.insert(name, Acquisition { ask, query: None, ..vip });
            return;
        }
        let outcome = match taken_by {
            Some(mac) => {
                let (interface, address, by) = (&vip.place.interface, vip.place.address, conflict::show(mac));
                warn!(vip = name, interface, %address, by, "another host has the address");
                self.pending_events.push(Event::Conflict { name, by: Some(by) });
                Err(ResourceProblem::DuplicateAddress)
            }
            None => self.add(&name, vip.place).await,
        };
        self.finish(id, outcome);
    }

    /// Adds a VIP to its interface and announces it.
    async fn add(&mut self, name: &str, mut place: Placement) -> Result<(), ResourceProblem> {
        if let Err(error) = self.put(&mut place, DUMP_AGE).await {
            let (interface, address) = (&place.interface, place.address);
            warn!(vip = name, interface, %address, %error, "cannot add the address");
            let code = match error {
                NetlinkError::NoInterface { .. } => ResourceProblem::NoInterface,
                NetlinkError::AddressTaken { .. } => ResourceProblem::OwnAddress,
                _ => ResourceProblem::AddressRefused,
            };
            return Err(code);
        }
        self.moved.push(Moved::new("vip acquired", name, &place));
        self.held.insert(name.to_owned(), place);
        self.announce(name);
        if let Some(held) = self.held.get(name) {
            self.silencer.hold(&held.interface, held.ethernet.map(|(index, _)| index), held.address);
        }
        self.add_routes(name).await;

        Ok(())
    }
}
