//! Adds, renews and removes VIPs, based on a snapshot of this node's addresses.
//!
//! One snapshot serves for all VIPs. With a snapshot per VIP, renewing a hundred VIPs four times a second would read
//! forty thousand addresses a second.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ipnet::IpNet;
use netlink_packet_core::{NLM_F_CREATE, NLM_F_EXCL, NLM_F_REPLACE};
use netlink_packet_route::RouteNetlinkMessage;
use netlink_packet_route::address::AddressAttribute;
use tokio::time::Instant;

use tokio::sync::MutexGuard;

use super::message::{Address, address_message};
use super::requests::Batch;
use super::{Inner, LinkInfo, Netlink, NetlinkError, VipPut};

/// A snapshot of this node's addresses, updated with the VIPs that were added and removed through it.
///
/// Use it at once: changes made by other programs are missing. They do no harm, since the kernel refuses to add an
/// address that exists or to remove one that does not.
#[derive(Debug)]
pub struct Seen {
    at: Instant,
    addresses: Vec<Address>,
    links: BTreeMap<String, Option<LinkInfo>>,
}

impl Seen {
    /// When the snapshot was taken.
    #[must_use]
    pub fn at(&self) -> Instant {
        self.at
    }

    /// The addresses that sfha has not added.
    pub fn system_addresses(&self) -> impl Iterator<Item = &Address> {
        self.addresses.iter().filter(|there| !there.ours)
    }

    /// The interface that has this address.
    #[must_use]
    pub fn interface_with(&self, address: IpAddr) -> Option<String> {
        let found = self.addresses.iter().find(|there| there.address.addr() == address);
        found.map(|there| there.interface.clone())
    }

    /// Whether the subnet of any interface contains this address.
    #[must_use]
    pub fn has_network_of(&self, address: IpAddr) -> bool {
        !self.interfaces_for(address).is_empty()
    }

    /// The interfaces whose subnet contains `address`, those with the longest prefix. VIPs have no subnet.
    fn interfaces_for(&self, address: IpAddr) -> BTreeSet<&str> {
        let candidates = || self.system_addresses().filter(|there| there.address.contains(&address));
        let longest = candidates().map(|there| there.address.prefix_len()).max();
        let best = candidates().filter(|there| Some(there.address.prefix_len()) == longest);
        best.map(|there| there.interface.as_str()).collect()
    }

    fn add_vip(&mut self, index: u32, interface: &str, address: IpAddr) {
        let (interface, address) = (interface.to_owned(), IpNet::from(address));
        self.addresses.push(Address { index, interface, address, ours: true, duplicate: false });
    }
}

/// One request that renews many VIPs.
pub struct Renewal<'a> {
    inner: MutexGuard<'a, Inner>,
    /// The index of the interface of each VIP.
    indices: BTreeMap<(IpAddr, &'a str), u32>,
    batch: Batch,
}

impl Renewal<'_> {
    /// Returns `false` for an address that the snapshot does not have as a VIP.
    pub fn add(&mut self, interface: &str, address: IpAddr, label: Option<&str>, lifetime_secs: u32) -> bool {
        let Some(&index) = self.indices.get(&(address, interface)) else { return false };
        self.batch
            .add(vip_message(index, interface, address, label, lifetime_secs), NLM_F_CREATE | NLM_F_REPLACE)
    }

    /// Returns whether all were renewed.
    #[must_use]
    pub fn send_if(mut self, is_in_time: bool) -> bool {
        is_in_time && self.inner.renewals.send_batch(&self.batch)
    }
}

fn vip_message(
    index: u32,
    interface: &str,
    address: IpAddr,
    label: Option<&str>,
    lifetime_secs: u32,
) -> RouteNetlinkMessage {
    let mut message = address_message(index, IpNet::from(address), Some(lifetime_secs));
    let label = label.map(|label| format!("{interface}:{label}"));
    // The kernel refuses longer ones. An address without its label is better than none.
    let fits = |label: &String| address.is_ipv4() && label.len() < libc::IFNAMSIZ;
    message.attributes.extend(label.filter(fits).map(AddressAttribute::Label));
    RouteNetlinkMessage::NewAddress(message)
}

impl Netlink {
    /// Begins to renew VIPs of a snapshot, except those whose address another program has, too.
    pub async fn renewal<'a>(&'a self, seen: Option<&'a Seen>) -> Renewal<'a> {
        let foreign: BTreeSet<IpAddr> =
            seen.into_iter().flat_map(Seen::system_addresses).map(|it| it.address.addr()).collect();
        let vips = seen
            .into_iter()
            .flat_map(|seen| &seen.addresses)
            .filter(|it| !foreign.contains(&it.address.addr()));
        let indices = vips.map(|it| ((it.address.addr(), it.interface.as_str()), it.index)).collect();
        Renewal { inner: self.lock().await, indices, batch: Batch::default() }
    }

    /// Takes a snapshot of this node's addresses.
    pub async fn snapshot(&self) -> Result<Seen, NetlinkError> {
        self.lock().await.snapshot()
    }

    /// The interface on whose network `address` is. The kernel's route decides between several cards in one network, and
    /// for addresses without a subnet (DHCPv6 assigns /128).
    pub async fn interface_for(&self, seen: &Seen, address: IpAddr) -> Result<Option<String>, NetlinkError> {
        let interfaces = seen.interfaces_for(address);
        let first = interfaces.first().map(|interface| (*interface).to_owned());
        if interfaces.len() == 1 {
            return Ok(first);
        }
        let route = self.next_hop(address).await?.filter(|route| route.on_link);
        Ok(route.map(|route| route.interface).or(first))
    }

    /// Type and state of an interface, read once per snapshot.
    pub async fn link_seen(
        &self,
        seen: &mut Seen,
        interface: &str,
    ) -> Result<Option<LinkInfo>, NetlinkError> {
        if let Some(known) = seen.links.get(interface) {
            return Ok(known.clone());
        }
        let link = self.link_info(interface).await?;
        seen.links.insert(interface.to_owned(), link.clone());
        Ok(link)
    }

    /// Adds a VIP for `lifetime_secs` seconds, or renews it if it exists. `label`: as shown by older programs,
    /// without the interface.
    ///
    /// The kernel removes an expired address up to **one second late**: it checks at most once a second
    /// (`ADDRCONF_TIMER_FUZZ_MAX` of `net/addrconf.h`; measured with 40 lifetimes of 2 s: 1.98 to 2.99 s). A single one
    /// is usually removed within 0.3 s.
    ///
    /// # Errors
    /// [`NetlinkError::AddressTaken`] before anything is changed; [`NetlinkError::NoInterface`];
    /// [`NetlinkError::StateFile`] only if the kernel has no tags.
    pub async fn vip_put(
        &self,
        seen: &mut Seen,
        interface: &str,
        address: IpAddr,
        label: Option<&str>,
        lifetime_secs: u32,
    ) -> Result<VipPut, NetlinkError> {
        let mut inner = self.lock().await;
        match inner.put(seen, interface, address, label, lifetime_secs) {
            // The snapshot is outdated: the address was added by another program, or the interface was created again.
            Err(NetlinkError::Request { source, .. })
                if matches!(source.raw_os_error(), Some(libc::EEXIST | libc::ENODEV)) =>
            {
                *seen = inner.snapshot()?;
                inner.put(seen, interface, address, label, lifetime_secs)
            }
            put => put,
        }
    }

    /// Removes a VIP from an interface; `false` if it does not exist there or was not added by sfha.
    pub async fn vip_remove(
        &self,
        seen: &mut Seen,
        interface: &str,
        address: IpAddr,
    ) -> Result<bool, NetlinkError> {
        let mut inner = self.lock().await;
        let ours =
            |there: &Address| there.ours && there.interface == interface && there.address.addr() == address;
        let removed = match seen.addresses.iter().position(ours) {
            Some(place) => {
                let removed = inner.remove(&seen.addresses[place])?;
                seen.addresses.swap_remove(place);
                removed
            }
            None => false,
        };
        let saved = inner.vips.remove(interface, address);
        inner.ignore_if_tagged(saved)?;
        Ok(removed)
    }
}

impl Inner {
    fn snapshot(&mut self) -> Result<Seen, NetlinkError> {
        let at = Instant::now();
        Ok(Seen { at, addresses: self.addresses()?, links: BTreeMap::new() })
    }

    fn put(
        &mut self,
        seen: &mut Seen,
        interface: &str,
        address: IpAddr,
        label: Option<&str>,
        lifetime_secs: u32,
    ) -> Result<VipPut, NetlinkError> {
        let is_link_local = matches!(address, IpAddr::V6(ip) if ip.is_unicast_link_local());
        let is_same = |there: &&Address| {
            there.address.addr() == address && (!is_link_local || there.interface == interface)
        };
        let found: Vec<&Address> = seen.addresses.iter().filter(is_same).collect();
        let same = || found.iter();
        let index = match same().find(|there| there.interface == interface) {
            Some(there) => there.index,
            None => self
                .requests
                .index_of(interface)
                .ok_or_else(|| NetlinkError::NoInterface { interface: interface.to_owned() })?,
        };
        if let Some(foreign) = same().find(|there| !there.ours) {
            return Err(NetlinkError::AddressTaken { interface: foreign.interface.clone(), address });
        }
        let renew = same().any(|there| there.index == index);
        if !renew && !self.ownership.has_tags() {
            self.vips.insert(interface, address)?;
        }
        let message = vip_message(index, interface, address, label, lifetime_secs);
        // `NLM_F_CREATE` adds the address again if it has expired since the snapshot.
        if renew {
            self.renewals.send("renew address", message, NLM_F_CREATE | NLM_F_REPLACE)?;
            return Ok(VipPut::Renewed);
        }
        self.requests.send("put address", message, NLM_F_CREATE | NLM_F_EXCL)?;
        seen.add_vip(index, interface, address);
        Ok(VipPut::Added)
    }
}
