//! Interfaces, addresses and routes, over rtnetlink(7).
//!
//! Requests that the kernel answers immediately are sent synchronously, through two sockets. Long dumps use an
//! asynchronous connection, one caller at a time, because the kernel answers a second dump on the same socket with
//! `EBUSY`. Another socket receives notifications ([`NetEvent`]).
//!
//! # Which addresses belong to sfha
//!
//! sfha's VIPs are host addresses (/32, /128) with a finite lifetime in the kernel and the tag [`TAG`] in
//! `IFA_PROTO`. Before Linux 5.18, which introduced that attribute, the state file decides, and only for addresses of
//! this form. **Any other address is never changed**: neither removed nor renewed. Renewing it with `NLM_F_REPLACE`
//! would silently give an administrator's permanent address a lifetime of two seconds.
//!
//! As a host address with `noprefixroute`, a VIP never becomes the primary address of a subnet, and removing it
//! removes no routes or other addresses.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use ipnet::IpNet;
use netlink_packet_core::{NLM_F_CREATE, NLM_F_EXCL};
use netlink_packet_route::RouteNetlinkMessage;
use netlink_packet_route::link::{LinkAttribute, LinkFlags, LinkMessage};
use tokio::sync::{Mutex, MutexGuard, mpsc};

use self::connection::Connection;
pub(crate) use self::message::interface_index;
pub use self::message::{Address, NextHop, Route};
use self::message::{Ownership, address_message};
use self::requests::{Requests, link_info};
use self::state_file::StateFile;

mod connection;
mod events;
mod message;
mod neighbours;
mod requests;
mod routes;
mod seen;
mod state_file;

pub use self::events::NetEvent;
#[doc(hidden)]
pub use self::events::parse_messages;
pub use self::seen::{Renewal, Seen};

/// Tag of sfha's addresses: `IFA_PROTO` of `linux/if_addr.h`. The kernel itself uses 1 to 3.
pub const TAG: u8 = 0x5f;

/// The list of this node's VIPs, for kernels without `IFA_PROTO`.
pub const STATE_FILE: &str = "/run/sfha/vips";

/// Time limit for an answer. The kernel answers at once, so after this time the answer was lost.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// An error concerning an interface, an address or a route.
#[derive(Debug, thiserror::Error)]
pub enum NetlinkError {
    /// The netlink socket could not be opened.
    #[error("cannot open a netlink socket")]
    Open(#[source] std::io::Error),
    /// The interface does not exist.
    #[error("no interface {interface}")]
    NoInterface {
        /// The interface's name.
        interface: String,
    },
    /// The node already has the address, but sfha did not add it.
    #[error("{address} is already configured on {interface}, not by sfha")]
    AddressTaken {
        /// The interface that has the address.
        interface: String,
        /// The address.
        address: IpAddr,
    },
    /// The kernel returned an error, e.g. `EPERM` without `CAP_NET_ADMIN`.
    #[error("{operation} failed")]
    Request {
        /// The operation.
        operation: &'static str,
        /// The kernel's error.
        #[source]
        source: std::io::Error,
    },
    /// The answer was lost because the socket's buffer was full.
    #[error("no answer to {operation} within {} s", ANSWER_TIMEOUT.as_secs())]
    NoAnswer {
        /// The operation.
        operation: &'static str,
    },
    /// The state file could not be written. Only on kernels without `IFA_PROTO`.
    #[error("cannot write {path}")]
    StateFile {
        /// The file.
        path: PathBuf,
        /// The error.
        #[source]
        source: std::io::Error,
    },
    /// Some addresses could not be removed.
    #[error("{} addresses not removed", addresses.len())]
    Remaining {
        /// Interface and address of each.
        addresses: Vec<(String, IpAddr)>,
        /// The first error.
        #[source]
        source: Box<NetlinkError>,
    },
}

/// The result of adding a VIP.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VipPut {
    /// The VIP was added and must be announced.
    Added,
    /// The VIP existed; its lifetime was renewed.
    Renewed,
}

/// A network interface.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LinkInfo {
    /// Interface index.
    pub index: u32,
    /// `wireguard`, `tun`, `veth`, …; `None` for a physical interface.
    pub kind: Option<String>,
    /// MTU in bytes.
    pub mtu: u32,
    /// Administratively up (`IFF_UP`).
    pub up: bool,
    /// Has a carrier (`IFF_LOWER_UP`).
    pub carrier: bool,
    /// Ethernet address, if any.
    pub mac: Option<[u8; 6]>,
}

/// A client of rtnetlink. Clones share the sockets.
#[derive(Clone)]
pub struct Netlink {
    inner: Arc<Mutex<Inner>>,
}

struct Inner {
    connection: Connection,
    requests: Requests,
    /// For renewing lifetimes; the listener ignores the resulting notifications.
    renewals: Requests,
    ownership: Ownership,
    vips: StateFile,
}

impl Netlink {
    /// Opens the sockets and starts to listen. Call it in a tokio runtime and in the right network namespace.
    pub async fn open() -> Result<(Self, mpsc::Receiver<NetEvent>), NetlinkError> {
        Self::open_with(Path::new(STATE_FILE)).await
    }

    /// As [`open`](Self::open), with another path for the state file.
    pub async fn open_with(state_file: &Path) -> Result<(Self, mpsc::Receiver<NetEvent>), NetlinkError> {
        let netlink = Self::quiet(state_file)?;
        let events = events::watch(netlink.clone()).await.map_err(NetlinkError::Open)?;
        Ok((netlink, events))
    }

    /// As [`open`](Self::open), without listening: for single requests, or to remove the VIPs of a daemon that died.
    pub fn open_quiet() -> Result<Self, NetlinkError> {
        Self::quiet(Path::new(STATE_FILE))
    }

    fn quiet(state_file: &Path) -> Result<Self, NetlinkError> {
        let inner = Inner {
            connection: Connection::open().map_err(NetlinkError::Open)?,
            requests: Requests::open().map_err(NetlinkError::Open)?,
            renewals: Requests::open().map_err(NetlinkError::Open)?,
            ownership: Ownership::of_this_kernel(),
            vips: StateFile::load(state_file),
        };
        Ok(Self { inner: Arc::new(Mutex::new(inner)) })
    }

    /// The index of an interface; `None` if it does not exist.
    pub async fn link_index(&self, interface: &str) -> Result<Option<u32>, NetlinkError> {
        Ok(self.link_info(interface).await?.map(|info| info.index))
    }

    /// Type and state of an interface; `None` if it does not exist.
    pub async fn link_info(&self, interface: &str) -> Result<Option<LinkInfo>, NetlinkError> {
        self.lock().await.requests.link(interface)
    }

    /// Sets an interface up. `mtu` (bytes) is set first, if given.
    ///
    /// # Errors
    /// [`NetlinkError::NoInterface`]; `EINVAL` for an unsupported MTU; `EADDRINUSE` if the UDP port of a kernel
    /// WireGuard interface is in use.
    pub async fn link_up(&self, interface: &str, mtu: Option<u32>) -> Result<(), NetlinkError> {
        let mut inner = self.lock().await;
        let mut message = LinkMessage::default();
        message.header.index = inner.index(interface)?;
        message.header.flags = LinkFlags::Up;
        message.header.change_mask = LinkFlags::Up;
        message.attributes.extend(mtu.map(LinkAttribute::Mtu));
        inner.requests.send("set link up", RouteNetlinkMessage::SetLink(message), 0)
    }

    /// Creates a kernel WireGuard interface, which is down.
    ///
    /// # Errors
    /// [`NetlinkError::Request`]: `EOPNOTSUPP` if the kernel has no WireGuard, `EEXIST` if the name is in use.
    pub async fn link_add_wireguard(&self, interface: &str) -> Result<(), NetlinkError> {
        let message = rtnetlink::LinkWireguard::new(interface).build();
        let message = RouteNetlinkMessage::NewLink(message);
        let mut inner = self.lock().await;
        inner.requests.send("create link", message, NLM_F_CREATE | NLM_F_EXCL)
    }

    /// Deletes an interface; `false` if it does not exist.
    ///
    /// # Errors
    /// [`NetlinkError::Request`]: `EOPNOTSUPP` for a physical interface.
    pub async fn link_delete(&self, interface: &str) -> Result<bool, NetlinkError> {
        let mut inner = self.lock().await;
        let Some(link) = inner.requests.link(interface)? else { return Ok(false) };
        let mut message = LinkMessage::default();
        message.header.index = link.index;
        inner.requests.send("delete link", RouteNetlinkMessage::DelLink(message), 0)?;
        Ok(true)
    }

    /// Adds a permanent address to an interface, unless it exists (`false`). For the mesh address, not for VIPs.
    pub async fn ensure_address(&self, interface: &str, address: IpNet) -> Result<bool, NetlinkError> {
        let mut inner = self.lock().await;
        let index = inner.index(interface)?;
        let present = inner.addresses()?;
        if present.iter().any(|there| there.index == index && there.address == address) {
            return Ok(false);
        }
        let message = RouteNetlinkMessage::NewAddress(address_message(index, address, None));
        inner.requests.send("add address", message, NLM_F_CREATE | NLM_F_EXCL)?;
        Ok(true)
    }

    /// All VIPs on this node: interface and address.
    pub async fn vip_list(&self) -> Result<Vec<(String, IpAddr)>, NetlinkError> {
        let present = self.lock().await.addresses()?;
        Ok(present.into_iter().filter(|there| there.ours).map(Address::into_vip).collect())
    }

    /// Removes all VIPs from this node, including those added by another sfha process, and returns them.
    ///
    /// # Errors
    /// [`NetlinkError::Remaining`], after trying to remove every VIP.
    pub async fn vip_remove_all(&self) -> Result<Vec<(String, IpAddr)>, NetlinkError> {
        let mut inner = self.lock().await;
        let (mut removed, mut remaining, mut first) = (Vec::new(), Vec::new(), None);
        for there in inner.addresses()?.into_iter().filter(|there| there.ours) {
            match inner.remove(&there) {
                Ok(true) => removed.push(there.into_vip()),
                Ok(false) => {}
                Err(error) => {
                    remaining.push(there.into_vip());
                    first.get_or_insert(error);
                }
            }
        }
        if let Some(source) = first {
            return Err(NetlinkError::Remaining { addresses: remaining, source: Box::new(source) });
        }
        let saved = inner.vips.clear();
        inner.ignore_if_tagged(saved)?;
        Ok(removed)
    }

    /// All addresses of this node.
    pub async fn local_addresses(&self) -> Result<Vec<Address>, NetlinkError> {
        self.lock().await.addresses()
    }

    /// How the kernel reaches an address; `None` if it does not, or if the address is this node's own.
    pub async fn next_hop(&self, address: IpAddr) -> Result<Option<NextHop>, NetlinkError> {
        self.lock().await.requests.next_hop(address)
    }

    /// Whether an interface of this node has that Ethernet address.
    pub async fn has_mac(&self, mac: [u8; 6]) -> Result<bool, NetlinkError> {
        let links = self.lock().await.connection.link_messages().await?;
        Ok(links.iter().any(|link| link_info(link).mac == Some(mac)))
    }

    /// All unicast routes of the main table.
    pub async fn routes(&self) -> Result<Vec<Route>, NetlinkError> {
        self.lock().await.connection.routes().await
    }

    async fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock().await
    }
}

impl Inner {
    fn index(&mut self, interface: &str) -> Result<u32, NetlinkError> {
        let missing = || NetlinkError::NoInterface { interface: interface.to_owned() };
        self.requests.link(interface)?.map(|link| link.index).ok_or_else(missing)
    }

    fn addresses(&mut self) -> Result<Vec<Address>, NetlinkError> {
        let messages = self.requests.addresses()?;
        self.ownership.learn(&messages);
        // Look up each interface's name only once.
        let indices: BTreeSet<u32> = messages.iter().map(|message| message.header.index).collect();
        let name = |index| (index, self.requests.name_of(index).unwrap_or_default());
        let names: BTreeMap<u32, String> = indices.into_iter().map(name).collect();
        let known = |index| names.get(&index).cloned().unwrap_or_default();
        Ok(messages.iter().filter_map(|message| self.ownership.address(message, &self.vips, known)).collect())
    }

    fn remove(&mut self, there: &Address) -> Result<bool, NetlinkError> {
        let message = RouteNetlinkMessage::DelAddress(address_message(there.index, there.address, None));
        match self.requests.send("remove address", message, 0) {
            // The address has expired, or the interface is gone.
            Err(NetlinkError::Request { source, .. })
                if matches!(source.raw_os_error(), Some(libc::EADDRNOTAVAIL | libc::ENODEV)) =>
            {
                Ok(false)
            }
            answer => answer.map(|()| true),
        }
    }

    /// If the kernel has tags, the state file is not needed, and an error must not prevent a VIP from being taken.
    fn ignore_if_tagged(&self, saved: Result<(), NetlinkError>) -> Result<(), NetlinkError> {
        match saved {
            Err(error) if self.ownership.has_tags() => {
                tracing::warn!(%error, "cannot write the state file, continuing without it");
                Ok(())
            }
            saved => saved,
        }
    }
}

#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;
