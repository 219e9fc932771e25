//! Watches what this node needs to serve the configured VIPs, whether it holds them or not: links, its own
//! addresses, and gateways.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use sfha_core::Event;
use sfha_core::agreement::impairments::Impairment;
use sfha_core::config::resources::{Gateway, Vip};
use sfha_proto::carrier::Via;
use tokio::time::Instant;
use tracing::{info, warn};

use super::super::gateways::{Heard, Router};
use super::{CHECK_INTERVAL, DUMP_AGE, Task, route_to_network};
use crate::actuators::nonlocal;
use crate::io::netlink::Route;

/// After this time, the remaining routes wait for the next renewal.
const MAX_RESTORE_TIME: Duration = Duration::from_millis(20);

/// A configured VIP, and what this node lacked when it was last checked.
#[derive(Debug)]
pub(super) struct Needs {
    vip: Vip,
    impairment: Option<Impairment>,
    /// The best that this node has had for it. A card may be meant to have no address, so only a loss counts.
    best_address: OwnAddress,
}

/// The address of this node that a VIP relies on: the routes to the clients come and go with it, as with a DHCP lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum OwnAddress {
    None,
    /// In another network, on the VIP's interface.
    OnInterface,
    /// In the VIP's network, on any interface.
    InNetwork,
}

/// What one check of all VIPs finds out once.
#[derive(Default)]
struct Found {
    /// The main table; read only if a VIP needs it.
    routes: Option<Vec<Route>>,
    routers: BTreeSet<Router>,
    /// Of all VIPs. Another program may still have one, such as keepalived.
    addresses: BTreeSet<IpAddr>,
}

impl Task {
    /// Watches what these VIPs need, and no others any more.
    pub(super) async fn watch(&mut self, vips: BTreeMap<String, Vip>) {
        nonlocal::allow(vips.values());
        for (name, gone) in self.needs.extract_if(.., |name, _| !vips.contains_key(name)) {
            if gone.impairment.is_some() {
                self.pending_events.push(Event::Impaired { name, impairment: None });
            }
        }
        for (name, vip) in vips {
            self.update_routes(&name, &vip).await;
            match self.needs.get_mut(&name) {
                Some(needs) => {
                    if (needs.vip.address, &needs.vip.interface) != (vip.address, &vip.interface) {
                        needs.best_address = OwnAddress::None;
                    }
                    needs.vip = vip;
                }
                None => drop(
                    self.needs.insert(name, Needs { vip, impairment: None, best_address: OwnAddress::None }),
                ),
            }
        }
        self.check_needs().await;
    }

    /// Reports VIPs for which this node lacks something else than before.
    pub(super) async fn check_needs(&mut self) {
        self.checked = Instant::now();
        let addresses = self.needs.values().map(|needs| needs.vip.address.addr()).collect();
        let mut found = Found { addresses, ..Found::default() };
        for (name, Needs { vip, impairment: before, mut best_address }) in std::mem::take(&mut self.needs) {
            let impairment = self.impairment_of(&name, &vip, &mut best_address, &mut found).await;
            if impairment != before {
                match &impairment {
                    Some(impairment) => {
                        let (problem, at) = impairment.shown();
                        warn!(
                            vip = name,
                            problem = problem.as_str(),
                            at,
                            "this node cannot serve the vip well"
                        );
                    }
                    None => info!(vip = name, "this node can serve the vip again"),
                }
                self.pending_events
                    .push(Event::Impaired { name: name.clone(), impairment: impairment.clone() });
            }
            self.needs.insert(name, Needs { vip, impairment, best_address });
        }
        self.gateways.watch(found.routers, &self.netlink);
    }

    /// Some changes cause no event, such as that of a route.
    pub(super) async fn check_needs_now_and_then(&mut self) {
        if !self.needs.is_empty() && self.checked.elapsed() >= CHECK_INTERVAL {
            self.check_needs().await;
        }
    }

    /// Other programs remove routes.
    pub(super) async fn restore_now_and_then(&mut self) {
        let began = Instant::now();
        if began >= self.restore_at {
            self.restore_at = began + CHECK_INTERVAL;
            let (waiting, mut others): (Vec<_>, Vec<_>) =
                self.held.keys().cloned().partition(|name| self.to_restore.contains(name));
            others.extend(waiting);
            self.to_restore = others;
        }
        while began.elapsed() < MAX_RESTORE_TIME
            && let Some(name) = self.to_restore.pop()
        {
            self.add_routes(&name).await;
        }
    }

    pub(super) async fn gateway_heard(&mut self, heard: Heard) {
        self.gateways.heard(heard);
        self.check_needs().await;
    }

    async fn impairment_of(
        &mut self,
        name: &str,
        vip: &Vip,
        best_address: &mut OwnAddress,
        found: &mut Found,
    ) -> Option<Impairment> {
        // A VIP that is held stays on its interface, even if another one suits it by now.
        let interface = match self.held.get(name).map(|held| held.interface.clone()) {
            Some(interface) => interface,
            None => match self.interface_of(name, vip).await {
                Ok(Some(interface)) => interface,
                Ok(None) => return Some(Impairment::Interface),
                Err(_) => return None,
            },
        };
        let router = self.router_of(vip, &interface, found).await;
        found.routers.extend(router.clone());
        let address = self.own_address(vip, &interface, found).await;
        *best_address = address.unwrap_or(OwnAddress::None).max(*best_address);
        let has_lost_address = address.is_some_and(|address| address < *best_address);
        if address.is_some() && *best_address == OwnAddress::InNetwork {
            // The VIP stays if no other node is better, and then still answers its neighbours.
            self.set_network_route(name, route_to_network(vip).filter(|_| has_lost_address)).await;
        }
        match self.query_link(&interface).await {
            None => return Some(Impairment::Interface),
            Some(false) => return Some(Impairment::Link(interface)),
            Some(true) if has_lost_address => return Some(Impairment::Interface),
            Some(true) => {}
        }
        for tracked in &vip.track {
            if self.query_link(tracked).await != Some(true) {
                return Some(Impairment::Tracked(tracked.clone()));
            }
        }
        router
            .filter(|router| !self.gateways.answers(router))
            .map(|(address, _)| Impairment::Gateway(address))
    }

    /// `None` if that cannot be found out, or if the VIP is on no card and relies on none.
    async fn own_address(&mut self, vip: &Vip, interface: &str, found: &Found) -> Option<OwnAddress> {
        if vip.via == Via::Bgp || vip.via.is_record() {
            return None;
        }
        let address = vip.address.addr();
        // A card has or gets a link-local address without DHCP.
        let is_routable = |own: IpAddr| match own {
            IpAddr::V4(own) => address.is_ipv4() && !own.is_link_local() && !own.is_loopback(),
            IpAddr::V6(own) => address.is_ipv6() && !own.is_unicast_link_local() && !own.is_loopback(),
        };
        let own = self.dump(DUMP_AGE).await.ok()?.system_addresses();
        let kinds = own.filter(|own| !found.addresses.contains(&own.address.addr())).map(|own| {
            if own.address.contains(&address) {
                OwnAddress::InNetwork
            } else if own.interface == interface && is_routable(own.address.addr()) {
                OwnAddress::OnInterface
            } else {
                OwnAddress::None
            }
        });
        Some(kinds.max().unwrap_or(OwnAddress::None))
    }

    /// Whether an interface is up and has a carrier; `None` if it does not exist. True if that cannot be found out.
    async fn query_link(&mut self, interface: &str) -> Option<bool> {
        let netlink = self.netlink.clone();
        let Ok(dump) = self.dump(DUMP_AGE).await else { return Some(true) };
        match netlink.link_seen(dump, interface).await {
            Ok(link) => link.map(|link| link.up && link.carrier),
            Err(_) => Some(true),
        }
    }

    /// The gateway to ask for a VIP. An interface without a default route has none.
    async fn router_of(&mut self, vip: &Vip, interface: &str, found: &mut Found) -> Option<Router> {
        match vip.gateway? {
            Gateway::Address(address) => Some((address, None)),
            Gateway::Auto => {
                if found.routes.is_none() {
                    found.routes = self.netlink.routes().await.ok();
                }
                let is_default = |route: &&Route| {
                    route.destination.prefix_len() == 0
                        && route.destination.addr().is_ipv4() == vip.address.addr().is_ipv4()
                        && route.interface.as_deref() == Some(interface)
                };
                let defaults = found.routes.iter().flatten().filter(is_default);
                let address = defaults.min_by_key(|route| route.metric)?.gateway?;
                Some((address, Some(interface.to_owned())))
            }
        }
    }
}
