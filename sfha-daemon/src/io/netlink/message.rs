//! Converts addresses and routes from and to rtnetlink messages.

use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};

use ipnet::IpNet;
use netlink_packet_route::AddressFamily;
use netlink_packet_route::address::{
    AddressAttribute, AddressCacheInfo, AddressFlags, AddressHeaderFlags, AddressMessage, AddressProtocol,
};
use netlink_packet_route::route::{RouteAddress, RouteAttribute, RouteHeader, RouteMessage, RouteType};

use super::TAG;
use super::state_file::StateFile;

/// An address of this node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    /// Interface index.
    pub index: u32,
    /// Interface name.
    pub interface: String,
    /// The address with its prefix length.
    pub address: IpNet,
    /// Whether it is a VIP added by sfha.
    pub ours: bool,
    /// IPv6 only: duplicate address detection found the address on another host (`IFA_F_DADFAILED`).
    pub duplicate: bool,
}

impl Address {
    pub(super) fn into_vip(self) -> (String, IpAddr) {
        (self.interface, self.address.addr())
    }
}

/// A unicast route of the main table.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Route {
    /// The network; a prefix length of 0 for a default route.
    pub destination: IpNet,
    /// The outgoing interface; for a multipath route, the first one.
    pub interface: Option<String>,
    /// The gateway.
    pub gateway: Option<IpAddr>,
    /// Routes with a lower metric are preferred.
    pub metric: u32,
}

/// How the kernel reaches an address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NextHop {
    /// The outgoing interface.
    pub interface: String,
    /// Whether the address is on the interface's own network.
    pub on_link: bool,
    /// This node's address towards it.
    pub source: Option<IpAddr>,
}

/// The first Linux version with `IFA_PROTO` (commit 47f0bd503210, "net: Add new protocol attribute to IP addresses").
const FIRST_KERNEL_WITH_TAGS: (u32, u32) = (5, 18);

/// `lo` has this index in every network namespace.
const LOOPBACK_INDEX: u32 = 1;

/// Decides which addresses belong to sfha.
#[derive(Debug)]
pub(super) struct Ownership {
    tags: AtomicBool,
}

impl Ownership {
    pub fn of_this_kernel() -> Self {
        let release = nix::sys::utsname::uname().map(|name| name.release().to_string_lossy().into_owned());
        Self::of_kernel(&release.unwrap_or_default())
    }

    pub fn of_kernel(release: &str) -> Self {
        let mut numbers = release.split(|c: char| !c.is_ascii_digit()).map(|n| n.parse().unwrap_or(0));
        let version = (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0));
        Self { tags: AtomicBool::new(version >= FIRST_KERNEL_WITH_TAGS) }
    }

    pub fn has_tags(&self) -> bool {
        self.tags.load(Ordering::Relaxed)
    }

    /// Detects older kernels to which a distribution has backported tags.
    pub fn learn(&self, messages: &[AddressMessage]) {
        if messages.iter().any(|message| tag(message).is_some()) {
            self.tags.store(true, Ordering::Relaxed);
        }
    }

    pub fn address(
        &self,
        message: &AddressMessage,
        vips: &StateFile,
        name: impl Fn(u32) -> String,
    ) -> Option<Address> {
        let address = address_of(message)?;
        let index = message.header.index;
        let interface = name(index);
        let ours = match (tag(message), self.has_tags()) {
            (Some(tag), _) => tag == TAG,
            (None, true) => false,
            (None, false) => looks_like_vip(message, address) && vips.contains(&interface, address.addr()),
        };
        let duplicate = flags(message).contains(AddressFlags::DadFailed);
        Some(Address { index, interface, address, ours, duplicate })
    }
}

/// Whether an address has all properties of a VIP, except for the tag. Checked in addition to the state file.
fn looks_like_vip(message: &AddressMessage, address: IpNet) -> bool {
    let flags = flags(message);
    address.prefix_len() == address.max_prefix_len()
        && (flags.contains(AddressFlags::NoPrefixRoute) || message.header.index == LOOPBACK_INDEX)
        && !flags.contains(AddressFlags::Permanent)
}

fn tag(message: &AddressMessage) -> Option<u8> {
    message.attributes.iter().find_map(|attribute| match attribute {
        AddressAttribute::Protocol(protocol) => Some(u8::from(*protocol)),
        _ => None,
    })
}

fn flags(message: &AddressMessage) -> AddressFlags {
    let attribute = message.attributes.iter().find_map(|attribute| match attribute {
        AddressAttribute::Flags(flags) => Some(*flags),
        _ => None,
    });
    attribute.unwrap_or(AddressFlags::from_bits_retain(message.header.flags.bits().into()))
}

/// rtnetlink(7): `IFA_LOCAL` is this node's address. `IFA_ADDRESS` is the same, or the peer's address of a
/// point-to-point link. IPv6 uses `IFA_ADDRESS` only.
fn address_of(message: &AddressMessage) -> Option<IpNet> {
    let find = |pick: fn(&AddressAttribute) -> Option<IpAddr>| message.attributes.iter().find_map(pick);
    let local = find(|attribute| match attribute {
        AddressAttribute::Local(address) => Some(*address),
        _ => None,
    });
    let address = || {
        find(|attribute| match attribute {
            AddressAttribute::Address(address) => Some(*address),
            _ => None,
        })
    };
    IpNet::new(local.or_else(address)?, message.header.prefix_len).ok()
}

/// The message to add or remove an address; with a lifetime, for a VIP.
pub(super) fn address_message(index: u32, address: IpNet, lifetime_secs: Option<u32>) -> AddressMessage {
    let mut message = AddressMessage::default();
    message.header.family = match address {
        IpNet::V4(_) => AddressFamily::Inet,
        IpNet::V6(_) => AddressFamily::Inet6,
    };
    message.header.prefix_len = address.prefix_len();
    message.header.index = index;
    // With `IFA_LOCAL`, the kernel removes exactly this address and no other one of the same subnet.
    message.attributes.push(AddressAttribute::Local(address.addr()));
    message.attributes.push(AddressAttribute::Address(address.addr()));
    if let Some(seconds) = lifetime_secs {
        // FRR 10 does not count an address with this flag as connected, and so does not announce it.
        let mut flags =
            if index == LOOPBACK_INDEX { AddressFlags::empty() } else { AddressFlags::NoPrefixRoute };
        if address.addr().is_ipv6() {
            // sfha detects duplicates itself. The kernel would keep the address tentative, and so unusable, for a
            // second.
            flags |= AddressFlags::NoDad;
            message.header.flags = AddressHeaderFlags::NoDad;
        }
        message.attributes.push(AddressAttribute::Flags(flags));
        let mut lifetime = AddressCacheInfo::default();
        lifetime.ifa_valid = seconds;
        // A preferred IPv6 VIP could be selected as source address instead of the node's own (RFC 6724 §5, rule 8:
        // longest matching prefix), and these connections would break when the VIP moves. A deprecated address
        // accepts traffic but is avoided as source (rule 3). IPv4 selects the address of the route's subnet.
        lifetime.ifa_preferred = if address.addr().is_ipv6() { 0 } else { seconds };
        message.attributes.push(AddressAttribute::CacheInfo(lifetime));
        message.attributes.push(AddressAttribute::Protocol(AddressProtocol::from(TAG)));
    }
    message
}

/// `None` unless it is a unicast route of the main table.
pub(super) fn route(message: &RouteMessage) -> Option<Route> {
    let header = &message.header;
    let mut table = u32::from(header.table);
    let mut destination = None;
    let mut gateway = None;
    let mut index = None;
    let mut metric = 0;
    for attribute in &message.attributes {
        match attribute {
            RouteAttribute::Table(number) => table = *number,
            RouteAttribute::Destination(address) => destination = ip(address),
            RouteAttribute::Gateway(address) => gateway = ip(address),
            RouteAttribute::Oif(number) => index = Some(*number),
            RouteAttribute::Priority(number) => metric = *number,
            RouteAttribute::MultiPath(hops) => {
                index = index.or(hops.first().map(|hop| hop.interface_index));
            }
            _ => {}
        }
    }
    if header.kind != RouteType::Unicast || table != u32::from(RouteHeader::RT_TABLE_MAIN) {
        return None;
    }
    let unspecified = match header.address_family {
        AddressFamily::Inet => IpAddr::from([0; 4]),
        AddressFamily::Inet6 => IpAddr::from([0; 16]),
        _ => return None,
    };
    let destination = destination.unwrap_or(unspecified);
    let destination = IpNet::new(destination, header.destination_prefix_length).ok()?;
    Some(Route { destination, interface: index.and_then(interface_name), gateway, metric })
}

/// The question for the route to an address.
pub(super) fn route_request(address: IpAddr) -> RouteMessage {
    let mut message = RouteMessage::default();
    let (family, prefix, destination) = match address {
        IpAddr::V4(v4) => (AddressFamily::Inet, 32, RouteAddress::Inet(v4)),
        IpAddr::V6(v6) => (AddressFamily::Inet6, 128, RouteAddress::Inet6(v6)),
    };
    message.header.address_family = family;
    message.header.destination_prefix_length = prefix;
    message.attributes.push(RouteAttribute::Destination(destination));
    message
}

/// The answer; `None` for this node's own addresses, and for those that it does not reach.
pub(super) fn next_hop(message: &RouteMessage) -> Option<NextHop> {
    let (mut index, mut on_link, mut source) = (None, true, None);
    for attribute in &message.attributes {
        match attribute {
            RouteAttribute::Oif(number) => index = Some(*number),
            RouteAttribute::Gateway(_) | RouteAttribute::Via(_) => on_link = false,
            RouteAttribute::PrefSource(address) => source = ip(address),
            _ => {}
        }
    }
    let interface = index.and_then(interface_name)?;
    (message.header.kind == RouteType::Unicast).then_some(NextHop { interface, on_link, source })
}

fn ip(address: &RouteAddress) -> Option<IpAddr> {
    match address {
        RouteAddress::Inet(address) => Some((*address).into()),
        RouteAddress::Inet6(address) => Some((*address).into()),
        _ => None,
    }
}

/// netdevice(7), `SIOCGIFNAME`: cheaper than a netlink request, and the answer cannot be lost. nix returns an
/// empty name instead of an error if the interface does not exist.
pub(super) fn interface_name(index: u32) -> Option<String> {
    let name = nix::net::if_::if_indextoname(index).ok()?;
    Some(name.to_string_lossy().into_owned()).filter(|name| !name.is_empty())
}

/// netdevice(7), `SIOCGIFINDEX`.
pub(crate) fn interface_index(name: &str) -> Option<u32> {
    nix::net::if_::if_nametoindex(name).ok()
}

#[cfg(test)]
mod tests;
