//! Requests that the kernel answers within the system call, so that waiting for the answer does not block.

use std::io;
use std::net::IpAddr;
use std::os::fd::AsFd;

use netlink_packet_core::{
    Emitable as _, NLM_F_ACK, NLM_F_DUMP, NLM_F_DUMP_INTR, NLM_F_MULTIPART, NLM_F_REQUEST, NetlinkBuffer,
    NetlinkMessage, NetlinkPayload,
};
use netlink_packet_route::RouteNetlinkMessage;
use netlink_packet_route::address::AddressMessage;
use netlink_packet_route::link::{LinkAttribute, LinkFlags, LinkInfo as LinkInfoAttribute, LinkMessage};
use rtnetlink::sys::{Socket, SocketAddr};
use rustix::net::netdevice;
use socket2::SockRef;

use super::message::{NextHop, next_hop, route_request};
use super::{LinkInfo, NetlinkError};
use crate::io::filter::{accept, load_word, skip_unless};

/// Maximum size of a datagram from the kernel (`netlink_recvmsg` of net/netlink/af_netlink.c).
const MAX_DATAGRAM_BYTES: usize = 32 << 10;

/// How often to repeat a dump that was interrupted by a change.
const DUMP_ATTEMPTS: usize = 20;

/// Offset of `nlmsg_pid` in `nlmsghdr`: the port of the socket that caused a notification (netlink(7)).
const PORT_OFFSET: u32 = 12;

/// Requests for one system call.
#[derive(Default)]
pub(super) struct Batch(Vec<u8>);

impl Batch {
    /// Returns `false` for a message that cannot be encoded.
    pub fn add(&mut self, message: RouteNetlinkMessage, flags: u16) -> bool {
        encode(message, flags, 0).map(|bytes| self.0.extend(bytes)).is_ok()
    }
}

/// Fails with `EINVAL`, as the kernel would, for a value that does not fit its attribute.
fn encode(message: RouteNetlinkMessage, flags: u16, sequence: u32) -> io::Result<Vec<u8>> {
    let mut request = NetlinkMessage::from(message);
    request.header.flags = NLM_F_REQUEST | flags;
    request.header.sequence_number = sequence;
    let mut bytes = Vec::new();
    request.emit(&mut bytes).map_err(|_| io::Error::from_raw_os_error(libc::EINVAL))?;
    Ok(bytes)
}

/// A socket for such requests.
pub(super) struct Requests {
    socket: Socket,
    port: u32,
    sequence: u32,
    answer: Vec<u8>,
}

impl Requests {
    pub fn open() -> io::Result<Self> {
        let socket = Socket::new(libc::NETLINK_ROUTE)?;
        let port = socket.bind_auto()?.port_number();
        socket.connect(&SocketAddr::new(0, 0))?;
        socket.set_nonblocking(true)?;
        Ok(Self { socket, port, sequence: 0, answer: vec![0; MAX_DATAGRAM_BYTES] })
    }

    /// Sends a request without a result. `operation` is used in errors.
    pub fn send(
        &mut self,
        operation: &'static str,
        message: RouteNetlinkMessage,
        flags: u16,
    ) -> Result<(), NetlinkError> {
        self.ask(operation, &message, NLM_F_ACK | flags).map(drop)
    }

    /// Returns whether all requests have succeeded. The kernel only answers those that fail.
    pub fn send_batch(&mut self, batch: &Batch) -> bool {
        let mut is_done = batch.0.is_empty() || self.socket.send(&batch.0, 0).is_ok();
        loop {
            match self.socket.recv(&mut [0; 1], 0) {
                Err(error) if error.raw_os_error() != Some(libc::ENOBUFS) => {
                    return is_done && error.kind() == io::ErrorKind::WouldBlock;
                }
                _ => is_done = false,
            }
        }
    }

    /// As if_indextoname(3), which needs a free descriptor.
    pub fn name_of(&self, index: u32) -> Option<String> {
        netdevice::index_to_name(&self.socket, index).ok()
    }

    /// As if_nametoindex(3), likewise.
    pub fn index_of(&self, interface: &str) -> Option<u32> {
        netdevice::name_to_index(&self.socket, interface).ok()
    }

    /// Type and state of an interface; `None` if it does not exist.
    pub fn link(&mut self, interface: &str) -> Result<Option<LinkInfo>, NetlinkError> {
        let mut message = LinkMessage::default();
        message.attributes.push(LinkAttribute::IfName(interface.to_owned()));
        let answers = match self.ask("get link", &RouteNetlinkMessage::GetLink(message), 0) {
            Err(NetlinkError::Request { source, .. })
                if matches!(source.raw_os_error(), Some(libc::ENODEV | libc::ERANGE | libc::EINVAL)) =>
            {
                return Ok(None);
            }
            answers => answers?,
        };
        Ok(answers.into_iter().find_map(|answer| match answer {
            RouteNetlinkMessage::NewLink(message) => Some(link_info(&message)),
            _ => None,
        }))
    }

    /// How the kernel reaches an address; `None` if it does not, or if the address is this node's own.
    pub fn next_hop(&mut self, address: IpAddr) -> Result<Option<NextHop>, NetlinkError> {
        const UNREACHABLE: [i32; 4] = [libc::ENETUNREACH, libc::EHOSTUNREACH, libc::EINVAL, libc::EACCES];
        let answers = match self.ask("get route", &RouteNetlinkMessage::GetRoute(route_request(address)), 0) {
            Err(NetlinkError::Request { source, .. })
                if source.raw_os_error().is_some_and(|code| UNREACHABLE.contains(&code)) =>
            {
                return Ok(None);
            }
            answers => answers?,
        };
        Ok(answers.iter().find_map(|answer| match answer {
            RouteNetlinkMessage::NewRoute(message) => next_hop(message),
            _ => None,
        }))
    }

    /// All addresses of this node.
    pub fn addresses(&mut self) -> Result<Vec<AddressMessage>, NetlinkError> {
        let request = RouteNetlinkMessage::GetAddress(AddressMessage::default());
        let answers = self.ask("list addresses", &request, NLM_F_DUMP)?;
        let addresses = answers.into_iter().filter_map(|answer| match answer {
            RouteNetlinkMessage::NewAddress(message) => Some(message),
            _ => None,
        });
        Ok(addresses.collect())
    }

    fn ask(
        &mut self,
        operation: &'static str,
        message: &RouteNetlinkMessage,
        flags: u16,
    ) -> Result<Vec<RouteNetlinkMessage>, NetlinkError> {
        for _ in 0..DUMP_ATTEMPTS {
            let answers = self.ask_once(message.clone(), flags);
            if let Some(answers) = answers.map_err(|source| NetlinkError::Request { operation, source })? {
                return Ok(answers);
            }
        }
        Err(NetlinkError::Request { operation, source: io::Error::from_raw_os_error(libc::EBUSY) })
    }

    /// `None` if a dump was interrupted by a change.
    fn ask_once(
        &mut self,
        message: RouteNetlinkMessage,
        flags: u16,
    ) -> io::Result<Option<Vec<RouteNetlinkMessage>>> {
        self.sequence = self.sequence.wrapping_add(1);
        self.socket.send(&encode(message, flags, self.sequence)?, 0)?;
        let (mut answers, mut consistent) = (Vec::new(), true);
        loop {
            let received = self.socket.recv(&mut self.answer, 0)?;
            let mut rest = &self.answer[..received];
            while !rest.is_empty() {
                let head = NetlinkBuffer::new(rest).map_err(io::Error::other)?;
                let length = usize::try_from(head.length()).unwrap_or(usize::MAX).next_multiple_of(4);
                let (sequence, flags) = (head.sequence_number(), head.flags());
                let answer = NetlinkMessage::<RouteNetlinkMessage>::deserialize(rest);
                rest = rest.get(length..).unwrap_or_default();
                // A late answer to an abandoned request.
                if sequence != self.sequence {
                    continue;
                }
                consistent &= flags & NLM_F_DUMP_INTR == 0;
                let last = flags & NLM_F_MULTIPART == 0;
                match answer.map(|answer| answer.payload) {
                    Ok(NetlinkPayload::InnerMessage(answer)) => answers.push(answer),
                    Ok(NetlinkPayload::Error(error)) if !error.is_ack() => return Err(error.to_io()),
                    Ok(NetlinkPayload::Error(_) | NetlinkPayload::Done(_)) => {
                        return Ok(consistent.then_some(answers));
                    }
                    Ok(_) => {}
                    Err(error) if last => return Err(io::Error::other(error)),
                    Err(error) => tracing::debug!(%error, "cannot parse a netlink answer"),
                }
                if last {
                    return Ok(Some(answers));
                }
            }
        }
    }

    /// Makes `listener` ignore changes made through this socket: the kernel reports every renewal as a new address.
    pub fn ignore_own_changes(&self, listener: &impl AsFd) -> io::Result<()> {
        // The filter loads the port in network byte order; the kernel stores it in host byte order.
        let port = u32::from_be_bytes(self.port.to_ne_bytes());
        let filter = [load_word(PORT_OFFSET), skip_unless(port, 1), accept(0), accept(u32::MAX)];
        SockRef::from(listener).attach_filter(&filter)
    }
}

pub(super) fn link_info(message: &LinkMessage) -> LinkInfo {
    let mut info = LinkInfo {
        index: message.header.index,
        kind: None,
        mtu: 0,
        up: message.header.flags.contains(LinkFlags::Up),
        carrier: message.header.flags.contains(LinkFlags::LowerUp),
        mac: None,
    };
    for attribute in &message.attributes {
        match attribute {
            LinkAttribute::Mtu(mtu) => info.mtu = *mtu,
            LinkAttribute::Address(address) => info.mac = address.as_slice().try_into().ok(),
            LinkAttribute::LinkInfo(attributes) => {
                info.kind = attributes.iter().find_map(|attribute| match attribute {
                    LinkInfoAttribute::Kind(kind) => Some(kind.to_string()),
                    _ => None,
                });
            }
            _ => {}
        }
    }
    info
}

#[cfg(test)]
mod tests {
    use std::net::{IpAddr, Ipv4Addr};
    use std::time::Duration;

    use tokio::time::timeout;

    use super::super::{NetEvent, Netlink, VipPut};
    use sfha_netns::{in_namespace, ip, veth};

    const VIP: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 100));

    #[test]
    #[ignore = "needs root"]
    fn renewals_cause_no_events_but_a_removal_does() {
        in_namespace(async || {
            veth("v0", "v1");
            let directory = tempfile::tempdir().unwrap();
            let (netlink, mut events) = Netlink::open_with(&directory.path().join("vips")).await.unwrap();
            let mut next = async || timeout(Duration::from_millis(300), events.recv()).await.ok().flatten();
            let (interface, address) = ("v0".to_owned(), VIP.into());
            let added = NetEvent::AddressAdded { interface: interface.clone(), address, ours: true };
            let removed = NetEvent::AddressRemoved { interface, address, ours: true };

            let mut seen = netlink.snapshot().await.unwrap();
            assert_eq!(netlink.vip_put(&mut seen, "v0", VIP, None, 30).await.unwrap(), VipPut::Added);
            assert_eq!(next().await, Some(added));
            // The address is removed by hand, and the next renewal adds it again.
            for _ in 0..2 {
                ip(&format!("addr del {VIP}/32 dev v0"));
                assert_eq!(netlink.vip_put(&mut seen, "v0", VIP, None, 30).await.unwrap(), VipPut::Renewed);
                assert_eq!(next().await.as_ref(), Some(&removed));
                assert_eq!(next().await, None);
            }
            // Errors are reported as for other requests.
            ip("link del v0");
            let refused = netlink.vip_put(&mut seen, "v0", VIP, None, 30).await;
            std::assert_matches!(refused, Err(super::super::NetlinkError::NoInterface { .. }));
        });
    }
}
