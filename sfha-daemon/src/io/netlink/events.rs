//! Reports changes of interfaces and addresses.
//!
//! The watcher keeps the known state and reports only differences: an address is added once and removed once, a link
//! goes up once and down once.
//!
//! If the reader is slow and the socket's buffer is full, the kernel drops messages and the next read fails with
//! `ENOBUFS` (netlink(7)). In this case, and if the event queue is full, [`NetEvent::Overrun`] is reported.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use futures_util::StreamExt as _;
use ipnet::IpNet;
use netlink_packet_core::{NetlinkMessage, NetlinkPayload};
use netlink_packet_route::address::AddressMessage;
use netlink_packet_route::link::{LinkAttribute, LinkMessage};
use netlink_packet_route::{AddressFamily, RouteNetlinkMessage};
use nix::sys::socket::{setsockopt, sockopt};
use rtnetlink::MulticastGroup;
use rtnetlink::sys::AsyncSocket as _;
use tokio::sync::mpsc;
use tokio::time::sleep;

use super::message::{Address, interface_name};
use super::requests::link_info;
use super::{LinkInfo, Netlink, NetlinkError};

/// Size of the receive buffer, set with `SO_RCVBUFFORCE`: about ten thousand messages. The memory is used only if
/// needed.
const RECEIVE_BUFFER_BYTES: usize = 4 << 20;

/// Length of the event queue.
const MAX_QUEUED_EVENTS: usize = 256;

/// Delay before opening the socket again after an error.
const REOPEN_DELAY: Duration = Duration::from_millis(200);

const GROUPS: [MulticastGroup; 3] =
    [MulticastGroup::Link, MulticastGroup::Ipv4Ifaddr, MulticastGroup::Ipv6Ifaddr];

/// A change. The initial state is not reported.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NetEvent {
    /// An address was added. Not sent when a lifetime is renewed.
    AddressAdded {
        /// The interface.
        interface: String,
        /// The address with its prefix length.
        address: IpNet,
        /// Whether it is one of sfha's VIPs.
        ours: bool,
    },
    /// An address was removed or has expired.
    AddressRemoved {
        /// The interface.
        interface: String,
        /// The address with its prefix length.
        address: IpNet,
        /// Whether it was one of sfha's VIPs.
        ours: bool,
    },
    /// An interface is up and has a carrier, or has another Ethernet address than before (a bond can change it).
    LinkUp {
        /// The interface.
        interface: String,
    },
    /// An interface was set down, lost its carrier or was removed.
    LinkDown {
        /// The interface.
        interface: String,
    },
    /// Events were lost: read the complete state again.
    Overrun,
}

/// Starts to watch. Changes are reported from the moment this returns.
pub(super) async fn watch(netlink: Netlink) -> io::Result<mpsc::Receiver<NetEvent>> {
    let messages = subscribe(&netlink).await?;
    let (events, receiver) = mpsc::channel(MAX_QUEUED_EVENTS);
    let mut watcher = Watcher { netlink, known: Known::default(), events, overrun: false };
    // Subscribe before reading, so that no change is missed.
    watcher.read_all().await.map_err(io::Error::other)?;
    tokio::spawn(watcher.run(messages));
    Ok(receiver)
}

type Messages = futures_util::stream::BoxStream<'static, NetlinkMessage<RouteNetlinkMessage>>;

async fn subscribe(netlink: &Netlink) -> io::Result<Messages> {
    let (connection, _, messages) = rtnetlink::new_multicast_connection(&GROUPS)?;
    let socket = connection.socket_ref().socket_ref();
    if let Err(error) = setsockopt(&socket, sockopt::RcvBufForce, &RECEIVE_BUFFER_BYTES) {
        tracing::warn!(%error, "cannot enlarge the netlink receive buffer, events may be lost under load");
    }
    netlink.lock().await.renewals.ignore_own_changes(&socket)?;
    tokio::spawn(connection);
    // An error is the last item of the stream, and the watcher subscribes again when the stream ends.
    Ok(messages.filter_map(async |item| item.ok().map(|(message, _)| message)).boxed())
}

struct Watcher {
    netlink: Netlink,
    known: Known,
    events: mpsc::Sender<NetEvent>,
    /// An overrun has not been reported yet.
    overrun: bool,
}

impl Watcher {
    async fn run(mut self, mut messages: Messages) {
        loop {
            let message = tokio::select! {
                () = self.events.closed() => return,
                permit = self.events.reserve(), if self.overrun => {
                    if let Ok(permit) = permit {
                        permit.send(NetEvent::Overrun);
                        self.overrun = false;
                    }
                    continue;
                }
                message = messages.next() => message,
            };
            match message.map(|message| message.payload) {
                Some(NetlinkPayload::InnerMessage(message)) => self.handle(&message).await,
                Some(NetlinkPayload::Overrun(_)) => self.resync().await,
                Some(_) => {}
                None => {
                    messages = self.subscribe_again().await;
                    self.resync().await;
                }
            }
        }
    }

    async fn subscribe_again(&self) -> Messages {
        loop {
            sleep(REOPEN_DELAY).await;
            match subscribe(&self.netlink).await {
                Ok(messages) => return messages,
                Err(error) => tracing::warn!(%error, "cannot subscribe to network changes, retrying"),
            }
        }
    }

    async fn resync(&mut self) {
        self.overrun = true;
        if let Err(error) = self.read_all().await {
            tracing::warn!(%error, "cannot read interfaces and addresses");
        }
    }

    async fn read_all(&mut self) -> Result<(), NetlinkError> {
        let addresses = self.netlink.local_addresses().await?;
        let links = self.netlink.inner.lock().await.connection.link_messages().await?;
        self.known = Known::default();
        for address in addresses {
            self.known.add(address);
        }
        for link in links {
            self.known.link(&link);
        }
        Ok(())
    }

    async fn handle(&mut self, message: &RouteNetlinkMessage) {
        let event = match message {
            RouteNetlinkMessage::NewAddress(message) => {
                self.address(message).await.and_then(|address| self.known.add(address))
            }
            RouteNetlinkMessage::DelAddress(message) => {
                self.address(message).await.and_then(|address| self.known.remove(&address))
            }
            RouteNetlinkMessage::NewLink(message) => self.known.link(message),
            RouteNetlinkMessage::DelLink(message) => self.known.link_gone(message),
            _ => None,
        };
        if let Some(NetEvent::LinkUp { interface }) = &event {
            // Before the event is reported, because Corosync uses the link immediately.
            self.netlink.drop_queued_packets(interface).await;
        }
        if let Some(event) = event
            && !self.overrun
            && self.events.try_send(event).is_err()
        {
            self.overrun = true;
        }
    }

    async fn address(&self, message: &AddressMessage) -> Option<Address> {
        let inner = self.netlink.inner.lock().await;
        inner.ownership.learn(std::slice::from_ref(message));
        inner.ownership.address(message, &inner.vips, |index| self.known.name(index))
    }
}

#[derive(Debug)]
struct KnownLink {
    name: String,
    /// Up with a carrier.
    up: bool,
    mac: Option<[u8; 6]>,
}

/// The known state of addresses and links.
#[derive(Debug, Default)]
struct Known {
    addresses: BTreeMap<(u32, IpNet), Address>,
    links: BTreeMap<u32, KnownLink>,
}

impl Known {
    /// The name of an interface, even if the interface has just been deleted.
    fn name(&self, index: u32) -> String {
        let known = self.links.get(&index).map(|link| link.name.clone());
        let of_address = || {
            let mut addresses = self.addresses.range((index, first_address())..);
            addresses.next().filter(|((at, _), _)| *at == index).map(|(_, address)| address.interface.clone())
        };
        known.or_else(|| interface_name(index)).or_else(of_address).unwrap_or_default()
    }

    fn add(&mut self, address: Address) -> Option<NetEvent> {
        let key = (address.index, address.address);
        let Address { interface, address: network, ours, .. } = address.clone();
        match self.addresses.insert(key, address) {
            Some(before) if before.ours == ours => None,
            _ => Some(NetEvent::AddressAdded { interface, address: network, ours }),
        }
    }

    /// A VIP may be unknown here if a renewal, which causes no notification, has added it again.
    fn remove(&mut self, address: &Address) -> Option<NetEvent> {
        let known = self.addresses.remove(&(address.index, address.address));
        let Address { interface, address: network, ours, .. } =
            known.or_else(|| address.ours.then(|| address.clone()))?;
        Some(NetEvent::AddressRemoved { interface, address: network, ours })
    }

    fn link(&mut self, message: &LinkMessage) -> Option<NetEvent> {
        if message.header.interface_family != AddressFamily::Unspec {
            return None;
        }
        let interface = message.attributes.iter().find_map(|attribute| match attribute {
            LinkAttribute::IfName(name) => Some(name.clone()),
            _ => None,
        })?;
        let LinkInfo { up, carrier, mac, .. } = link_info(message);
        let link = KnownLink { name: interface.clone(), up: up && carrier, mac };
        let (is_up, before) = (link.up, self.links.insert(message.header.index, link));
        let same_mac = before.as_ref().is_some_and(|before| before.mac == mac);
        match (before.is_some_and(|before| before.up), is_up) {
            (true, true) if same_mac => None,
            (false, false) => None,
            (_, true) => Some(NetEvent::LinkUp { interface }),
            (true, false) => Some(NetEvent::LinkDown { interface }),
        }
    }

    /// `RTM_DELLINK` of the bridge family means that a port left its bridge, not that the interface is gone.
    fn link_gone(&mut self, message: &LinkMessage) -> Option<NetEvent> {
        if message.header.interface_family != AddressFamily::Unspec {
            return None;
        }
        let link = self.links.remove(&message.header.index)?;
        link.up.then_some(NetEvent::LinkDown { interface: link.name })
    }
}

/// For fuzzing: parses kernel messages and returns the resulting events and routes.
#[doc(hidden)]
#[must_use]
pub fn parse_messages(mut bytes: &[u8]) -> (Vec<NetEvent>, Vec<super::Route>) {
    let (mut known, mut events, mut routes) = (Known::default(), Vec::new(), Vec::new());
    let ownership = super::message::Ownership::of_kernel("6.1");
    let none = super::state_file::StateFile::load(std::path::Path::new("/nonexistent"));
    while let Ok(message) = NetlinkMessage::<RouteNetlinkMessage>::deserialize(bytes) {
        let length = usize::try_from(message.header.length).unwrap_or(usize::MAX).next_multiple_of(4);
        bytes = bytes.get(length.max(16)..).unwrap_or_default();
        let NetlinkPayload::InnerMessage(message) = message.payload else { continue };
        let address = |message: &AddressMessage, known: &Known| {
            ownership.learn(std::slice::from_ref(message));
            ownership.address(message, &none, |index| known.name(index))
        };
        events.extend(match &message {
            RouteNetlinkMessage::NewAddress(message) => {
                address(message, &known).and_then(|address| known.add(address))
            }
            RouteNetlinkMessage::DelAddress(message) => {
                address(message, &known).and_then(|address| known.remove(&address))
            }
            RouteNetlinkMessage::NewLink(message) => known.link(message),
            RouteNetlinkMessage::DelLink(message) => known.link_gone(message),
            RouteNetlinkMessage::NewRoute(message) => {
                routes.extend(super::message::route(message));
                None
            }
            _ => None,
        });
    }
    (events, routes)
}

/// The lowest address in the order of [`Known::addresses`].
fn first_address() -> IpNet {
    IpNet::from(std::net::IpAddr::from([0; 4]))
}

#[cfg(test)]
mod tests;
