//! The task that owns this node's VIPs.

mod acquire;
mod announce;
mod needs;
mod renew;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use ipnet::IpNet;
use sfha_core::config::resources::Vip;
use sfha_core::config::route::Route;
use sfha_core::{ActionId, Event};
use sfha_proto::carrier::Via;
use sfha_proto::status::ResourceProblem;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, info, warn};

use super::VipRequest;
use super::conflicts::{Conflicts, Heard};
use super::gateways::{self, Gateways};
use super::lifetime::Lifetime;
use super::query::{Answers, Ethernet};
use super::queue::Queue;
use super::silencer::Silencer;
use crate::error::describe;
use crate::io::announce::Speaker;
use crate::io::netlink::{NetEvent, Netlink, NetlinkError, Seen, VipPut};
use acquire::{Acquisition, Expected};
use needs::Needs;

/// How old a dump of this node's addresses may be when requests arrive.
const DUMP_AGE: Duration = Duration::from_millis(100);

/// Longest time between two checks of what this node needs to serve VIPs.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

const LOOPBACK: &str = "lo";

/// Where a VIP is, or is to be added.
#[derive(Debug, Clone)]
struct Placement {
    interface: String,
    address: IpAddr,
    via: Via,
    /// `None` if there are no neighbours to query and to announce to.
    ethernet: Option<Ethernet>,
    lifetime: Lifetime,
    label: Option<String>,
    routes: Vec<Route>,
    /// The route to the VIP's own network, if this node needs one.
    network: Option<Route>,
}

impl Placement {
    fn all_routes(&self) -> impl Iterator<Item = &Route> {
        self.network.iter().chain(&self.routes)
    }
}

/// `None` for a host address, which names no network.
fn route_to_network(vip: &Vip) -> Option<Route> {
    let route = Route { to: Some(vip.address.trunc()), via: None, table: None, metric: None };
    (vip.address.prefix_len() < vip.address.max_prefix_len()).then_some(route)
}

struct Moved {
    message: &'static str,
    vip: String,
    interface: String,
    address: IpAddr,
}

impl Moved {
    fn new(message: &'static str, vip: &str, place: &Placement) -> Self {
        Self { message, vip: vip.to_owned(), interface: place.interface.clone(), address: place.address }
    }
}

pub(super) struct Task {
    netlink: Netlink,
    events: mpsc::UnboundedSender<Event>,
    /// Events to be sent once all waiting orders are carried out, in this order.
    pending_events: Vec<Event>,
    held: BTreeMap<String, Placement>,
    /// All configured VIPs.
    needs: BTreeMap<String, Needs>,
    /// When their needs were checked last.
    checked: Instant,
    /// When routes and settings of the kernel are set again.
    restore_at: Instant,
    /// The VIPs whose turn has yet to come.
    to_restore: Vec<String>,
    gateways: Gateways,
    gateways_heard: mpsc::Receiver<gateways::Heard>,
    /// Announcements in progress. They end with the release: a later one would send clients to the wrong node.
    announcing: BTreeMap<String, AbortOnDropHandle<()>>,
    /// VIPs of lost nodes that will probably be acquired. The neighbours are asked for them in advance.
    expected: BTreeMap<String, Expected>,
    /// VIPs to be added once the neighbours were asked.
    acquiring: BTreeMap<String, Acquisition>,
    answers_tx: mpsc::UnboundedSender<Answers>,
    answers: mpsc::UnboundedReceiver<Answers>,
    conflicts: Conflicts,
    claims: mpsc::Receiver<Heard>,
    speaker: Option<Speaker>,
    silencer: Silencer,
    /// The grace of the last renewal, and when that was asked for.
    grace: (Duration, Duration),
    /// The last dump of this node's addresses.
    dump: Option<Seen>,
    /// It was fresh when the present work began. A starved node would otherwise take a new one for each VIP.
    is_dump_shared: bool,
    /// VIPs that were added or removed, and not logged yet.
    moved: Vec<Moved>,
    /// Addresses that this task has removed and whose removal the kernel has not reported yet.
    removed: Vec<(String, IpAddr)>,
}

impl Task {
    pub fn new(netlink: Netlink, events: mpsc::UnboundedSender<Event>) -> Self {
        let (conflicts, claims) = Conflicts::new();
        let (gateways, gateways_heard) = Gateways::new();
        let (answers_tx, answers) = mpsc::unbounded_channel();
        Self {
            netlink,
            events,
            pending_events: Vec::new(),
            held: BTreeMap::new(),
            needs: BTreeMap::new(),
            checked: Instant::now(),
            restore_at: Instant::now(),
            to_restore: Vec::new(),
            gateways,
            gateways_heard,
            announcing: BTreeMap::new(),
            expected: BTreeMap::new(),
            acquiring: BTreeMap::new(),
            answers_tx,
            answers,
            conflicts,
            claims,
            speaker: None,
            silencer: Silencer::default(),
            grace: Default::default(),
            dump: None,
            is_dump_shared: false,
            moved: Vec::new(),
            removed: Vec::new(),
        }
    }

    /// Runs until the sender of requests is dropped.
    pub async fn run(
        mut self,
        requests: mpsc::UnboundedReceiver<VipRequest>,
        mut net_events: mpsc::Receiver<NetEvent>,
    ) {
        let mut requests = Queue::new(requests);
        loop {
            tokio::select! {
                biased;
                request = requests.recv() => match request {
                    Some(request) => self.execute(request).await,
                    None => return,
                },
                Some(answers) = self.answers.recv() => requests.add_answers(answers),
                Some(event) = net_events.recv() => self.observe(event).await,
                Some(claim) = self.claims.recv() => self.check_claim(claim).await,
                Some(heard) = self.gateways_heard.recv() => self.gateway_heard(heard).await,
            }
            // Also between two renewals, which on a starved node follow each other without a pause.
            while let Ok(answers) = self.answers.try_recv() {
                requests.add_answers(answers);
            }
            if !requests.poll_changes() {
                self.ask_neighbours();
                self.report().await;
            }
        }
    }

    async fn execute(&mut self, request: VipRequest) {
        match request {
            VipRequest::Expect { name, vip, until } => self.expect(name, &vip, until).await,
            VipRequest::Acquire { id, name, vip, ask } => self.acquire(id, name, &vip, ask).await,
            VipRequest::Release { id, name, vip } => {
                let outcome = self.release(&name, &vip).await;
                self.finish(id, outcome);
            }
            VipRequest::Answered { id, name, taken_by } => self.receive(id, name, taken_by).await,
            VipRequest::Announce { name } => self.announce(&name),
            VipRequest::Watch { vips } => self.watch(vips).await,
            VipRequest::Renew { in_ring_at, grace } => {
                self.grace = (grace, in_ring_at.unwrap_or_default());
                self.expected.retain(|_, expected| expected.until > Instant::now());
                if let Some(at) = in_ring_at {
                    self.silencer.renew(at);
                }
                self.renew_all().await;
                self.end_conflicts();
                self.check_needs_now_and_then().await;
                self.restore_now_and_then().await;
            }
        }
    }

    fn finish(&mut self, id: ActionId, outcome: Result<(), ResourceProblem>) {
        self.pending_events.push(Event::ActionFinished { id, outcome });
    }

    fn send_events(&mut self) {
        for event in self.pending_events.drain(..) {
            // Fails once the event loop has ended.
            let _ = self.events.send(event);
        }
    }

    /// Logs and sends what has happened. Not after every request: other nodes, journal and history react to it, which
    /// would delay VIPs that are still to be moved.
    async fn report(&mut self) {
        self.is_dump_shared = false;
        self.silencer.publish();
        self.send_events();
        if !self.moved.is_empty() {
            // The event loop tells the next holder first.
            tokio::task::yield_now().await;
            self.listen();
        }
        for Moved { message, vip, interface, address } in self.moved.drain(..) {
            info!(vip, interface, %address, "{message}");
        }
    }

    /// This node's addresses, from a dump that is not older than `age`.
    async fn dump(&mut self, age: Duration) -> Result<&mut Seen, NetlinkError> {
        let dump = match self.dump.take().filter(|dump| self.is_dump_shared || dump.at().elapsed() < age) {
            Some(dump) => dump,
            None => self.netlink.snapshot().await?,
        };
        self.is_dump_shared |= age == DUMP_AGE;
        Ok(self.dump.insert(dump))
    }

    /// Adds or renews an address, given a dump that is not older than `age`. `None`: the system has configured it.
    async fn put(&mut self, vip: &mut Placement, age: Duration) -> Result<Option<VipPut>, NetlinkError> {
        let netlink = self.netlink.clone();
        self.dump(age).await?;
        let (seconds, renewed) = self.next_lifetime();
        let dump = self.dump(Duration::MAX).await?;
        let put =
            match netlink.vip_put(dump, &vip.interface, vip.address, vip.label.as_deref(), seconds).await {
                // The provider decides who gets the traffic, so any node may have the address. Many images add it.
                Err(NetlinkError::AddressTaken { .. }) if vip.via.has_provider() => None,
                put => Some(put?),
            };
        vip.lifetime.renew(renewed);
        Ok(put)
    }

    async fn remove(&mut self, interface: &str, address: IpAddr) -> Result<bool, NetlinkError> {
        let netlink = self.netlink.clone();
        let removed = netlink.vip_remove(self.dump(DUMP_AGE).await?, interface, address).await?;
        if removed {
            self.removed.push((interface.to_owned(), address));
        }
        Ok(removed)
    }

    /// The interface for a VIP, with or without a link; `None` if there is none.
    async fn interface_of(&mut self, name: &str, vip: &Vip) -> Result<Option<String>, ResourceProblem> {
        let netlink = self.netlink.clone();
        let found = match (self.dump(DUMP_AGE).await, &vip.interface) {
            (Ok(dump), Some(interface)) => {
                let link = netlink.link_seen(dump, interface).await;
                link.map(|link| link.map(|_| interface.clone()))
            }
            (Ok(_), None) if vip.via == Via::Bgp || vip.via.is_record() => Ok(Some(LOOPBACK.to_owned())),
            // Packets arrive where the route to the address leads. The kernel accepts them on any interface.
            (Ok(dump), None) if vip.via.has_provider() => {
                let own = dump.interface_with(vip.address.addr());
                let route = netlink.next_hop(vip.address.addr()).await;
                route.map(|route| own.or(route.map(|it| it.interface)).or_else(|| Some(LOOPBACK.to_owned())))
            }
            (Ok(dump), None) => netlink.interface_for(dump, vip.address.addr()).await,
            (Err(error), _) => Err(error),
        };
        found.map_err(|error| {
            warn!(vip = name, %error, "cannot look for an interface");
            ResourceProblem::Netlink
        })
    }

    /// The kernel also removes routes when their interface goes down.
    async fn add_routes(&self, name: &str) {
        let Some(held) = self.held.get(name) else { return };
        for route in held.all_routes() {
            if let Err(error) = self.netlink.route_add(&held.interface, held.address, route).await {
                warn!(vip = name, %route, error = describe(&error), "cannot add the route");
            }
        }
    }

    /// Changes the routes of a VIP that is held.
    async fn update_routes(&mut self, name: &str, vip: &Vip) {
        let Some(held) = self.held.get_mut(name).filter(|held| held.routes != vip.routes) else { return };
        let old = held.clone();
        held.routes.clone_from(&vip.routes);
        self.remove_routes(&old).await;
        self.add_routes(name).await;
    }

    async fn remove_routes(&mut self, held: &Placement) {
        for route in held.all_routes() {
            if let Err(error) = self.netlink.route_remove(&held.interface, held.address, route).await {
                warn!(address = %held.address, %route, error = describe(&error), "cannot remove the route");
            }
        }
        // Another VIP may need the same route.
        if held.all_routes().next().is_some() {
            self.restore_at = Instant::now();
        }
    }

    /// Finds out where to add a VIP.
    async fn place(&mut self, name: &str, vip: &Vip) -> Result<Placement, ResourceProblem> {
        let interface = self.interface_of(name, vip).await?.ok_or(ResourceProblem::NoInterface)?;
        // The gateway of a provider may answer for any address, and ignores announcements.
        let ethernet = self.ethernet(&interface).await.filter(|_| vip.via == Via::Lan);
        let (address, label, routes) = (vip.address.addr(), vip.label.clone(), vip.routes.clone());
        let network = self.network_route(vip, &interface).await.filter(|_| ethernet.is_some());
        Ok(Placement {
            interface,
            address,
            via: vip.via,
            ethernet,
            lifetime: Lifetime::new(),
            label,
            routes,
            network,
        })
    }

    /// The route to a VIP's network, unless this node has an address in it, or reaches it through a gateway on that
    /// interface. Without it, neighbours get no answer.
    async fn network_route(&mut self, vip: &Vip, interface: &str) -> Option<Route> {
        let address = vip.address.addr();
        if vip.interface.is_none() || self.dump(DUMP_AGE).await.ok()?.has_network_of(address) {
            return None;
        }
        let next = self.netlink.next_hop(address).await.ok().flatten();
        let is_routed = next.is_some_and(|next| next.interface == interface && !next.on_link);
        route_to_network(vip).filter(|_| !is_routed)
    }

    /// Adds or removes the route to the network of a VIP that is held.
    async fn set_network_route(&mut self, name: &str, route: Option<Route>) {
        let Some(held) =
            self.held.get_mut(name).filter(|held| held.ethernet.is_some() && held.network != route)
        else {
            return;
        };
        let old = Placement { routes: Vec::new(), ..held.clone() };
        held.network = route;
        self.remove_routes(&old).await;
        self.add_routes(name).await;
    }

    /// `None` if the interface has no Ethernet address, like that of the mesh: it has no neighbours.
    async fn ethernet(&mut self, interface: &str) -> Option<Ethernet> {
        let netlink = self.netlink.clone();
        let link = netlink.link_seen(self.dump(DUMP_AGE).await.ok()?, interface).await.ok().flatten()?;
        link.mac.map(|mac| (link.index, mac))
    }

    async fn release(&mut self, name: &str, vip: &Vip) -> Result<(), ResourceProblem> {
        self.announcing.remove(name);
        self.conflicts.forget(name);
        self.expected.remove(name);
        if let Some(acquisition) = self.acquiring.remove(name) {
            self.finish(acquisition.id, Err("cancelled".into()));
        }
        // Not renewed from here on, even if the removal fails.
        let Some(held) = self.held.remove(name) else {
            debug!(vip = name, address = %vip.address, "nothing to release");
            return Ok(());
        };
        match self.remove(&held.interface, held.address).await {
            Ok(_) => {
                self.moved.push(Moved::new("vip released", name, &held));
                self.silencer.release(&held.interface, held.address);
                self.remove_routes(&held).await;
                Ok(())
            }
            Err(error) => {
                warn!(vip = name, interface = held.interface, %error, "cannot remove the address; it will expire");
                self.retry_removal(held);
                Err(ResourceProblem::Netlink)
            }
        }
    }

    /// Tries once more, without waiting for a request of the core.
    fn retry_removal(&self, held: Placement) {
        let netlink = self.netlink.clone();
        tokio::spawn(async move {
            sleep(Duration::from_millis(100)).await;
            if let Ok(mut dump) = netlink.snapshot().await {
                let _ = netlink.vip_remove(&mut dump, &held.interface, held.address).await;
            }
        });
    }

    async fn observe(&mut self, event: NetEvent) {
        let held = |address: &IpNet| self.held.values().any(|held| held.address == address.addr());
        match &event {
            NetEvent::AddressAdded { address, ours: true, .. } if held(address) => {}
            _ => self.dump = None,
        }
        match event {
            NetEvent::AddressRemoved { interface, address, ours } => {
                let is_it = |at: &str, known: IpAddr| at == interface && known == address.addr();
                if let Some(own) = self.removed.iter().position(|(at, known)| is_it(at, *known)) {
                    self.removed.remove(own);
                    return;
                }
                let mut held = self.held.iter();
                let found = held.find(|(_, held)| is_it(&held.interface, held.address));
                if let Some(name) = found.map(|(name, _)| name.clone()) {
                    self.renew(&name, true).await;
                } else if !ours {
                    self.check_needs().await;
                }
            }
            NetEvent::LinkUp { interface } => {
                let on_it = self.held.iter().filter(|(_, held)| held.interface == interface);
                let names: Vec<String> = on_it.map(|(name, _)| name.clone()).collect();
                // A bond may have another Ethernet address after it has changed its active member.
                let ethernet = self.ethernet(&interface).await;
                for name in names {
                    if let Some(held) = self.held.get_mut(&name).filter(|held| held.via == Via::Lan) {
                        held.ethernet = ethernet;
                    }
                    self.renew(&name, false).await;
                    self.add_routes(&name).await;
                    self.announce(&name);
                }
                // Listeners fail when their interface goes down.
                self.listen();
                self.check_needs().await;
            }
            NetEvent::LinkDown { .. } | NetEvent::AddressAdded { ours: false, .. } => {
                self.check_needs().await;
            }
            NetEvent::Overrun => {
                self.removed.clear();
                self.renew_all().await;
                self.check_needs().await;
            }
            NetEvent::AddressAdded { .. } => {}
        }
    }
}
