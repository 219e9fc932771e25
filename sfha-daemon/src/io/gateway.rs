//! Asks a gateway whether it is there: by ARP or neighbour discovery on its own network, otherwise by ping. Many routers
//! answer no pings, but all answer their neighbours.

use std::io;
use std::mem::MaybeUninit;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use socket2::{Domain, Protocol, SockAddr, Socket, Type};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use super::announce::{Mac, arp_request, link_layer_address, neighbour_solicitation};
use super::conflict::Listener;
use super::netlink::{LinkInfo, Netlink, NetlinkError};
use super::packet::PacketSocket;

/// Bytes read of each answer to a ping: the IPv4 header with options, and the ICMP header.
const ANSWER_BYTES: usize = 68;

/// An open question.
#[derive(Debug)]
pub enum Question {
    /// The address is this node's own.
    Own,
    /// The gateway is on a network of this node.
    Neighbour(Neighbour),
    /// The gateway is behind a router.
    Ping(Ping),
}

/// Asks on the gateway's own network.
#[derive(Debug)]
pub struct Neighbour {
    listener: Listener,
    socket: PacketSocket,
    address: IpAddr,
    destination: SockAddr,
    frame: Vec<u8>,
}

/// Asks through other routers.
#[derive(Debug)]
pub struct Ping {
    socket: AsyncFd<Socket>,
    message: [u8; 8],
    is_v4: bool,
}

impl Question {
    /// Finds out how to ask. `interface`: the one on whose network the gateway is; if absent, the kernel's route decides.
    ///
    /// # Errors
    /// Without a route or an interface, and without `CAP_NET_RAW`.
    pub async fn open(netlink: &Netlink, address: IpAddr, interface: Option<&str>) -> io::Result<Self> {
        let failed = |error: NetlinkError| io::Error::other(error);
        let own = netlink.local_addresses().await.map_err(failed)?;
        if own.iter().any(|own| own.address.addr() == address) {
            return Ok(Self::Own);
        }
        let route = netlink.next_hop(address).await.map_err(failed)?;
        let on_link = route.as_ref().filter(|route| route.on_link).map(|route| route.interface.as_str());
        if let Some(interface) = interface.or(on_link)
            && let Some(LinkInfo { index, mac: Some(mac), .. }) =
                netlink.link_info(interface).await.map_err(failed)?
        {
            let source = route.and_then(|route| route.source);
            return Neighbour::open(index, mac, source, address).map(Self::Neighbour);
        }
        match route {
            Some(_) => Ping::open(address).map(Self::Ping),
            None => Err(io::Error::from_raw_os_error(libc::ENETUNREACH)),
        }
    }

    /// Sends the question once.
    pub fn ask(&self) -> io::Result<()> {
        match self {
            Self::Own => Ok(()),
            Self::Neighbour(neighbour) => {
                neighbour.socket.send_to(&neighbour.frame, &neighbour.destination).map(drop)
            }
            Self::Ping(ping) => ping.socket.get_ref().send(&ping.message).map(drop),
        }
    }

    /// Waits for any sign of life; for this node's own address, for ever. Cancel-safe.
    pub async fn answered(&self) -> io::Result<()> {
        match self {
            Self::Own => std::future::pending().await,
            Self::Neighbour(neighbour) => loop {
                if neighbour.listener.next().await?.address == neighbour.address {
                    return Ok(());
                }
            },
            Self::Ping(ping) => ping.answered().await,
        }
    }
}

impl Neighbour {
    fn open(index: u32, mac: Mac, source: Option<IpAddr>, address: IpAddr) -> io::Result<Self> {
        let frame = match (address, source) {
            (IpAddr::V4(v4), Some(IpAddr::V4(source))) => arp_request(mac, source, v4).to_vec(),
            (IpAddr::V4(v4), _) => arp_request(mac, Ipv4Addr::UNSPECIFIED, v4).to_vec(),
            (IpAddr::V6(v6), _) => neighbour_solicitation(mac, v6).to_vec(),
        };
        Ok(Self {
            listener: Listener::open(index, address)?,
            socket: PacketSocket::open()?,
            address,
            destination: link_layer_address(index, &frame),
            frame,
        })
    }
}

impl Ping {
    fn open(address: IpAddr) -> io::Result<Self> {
        let (domain, protocol, request) = match address {
            IpAddr::V4(_) => (Domain::IPV4, Protocol::ICMPV4, 8),
            IpAddr::V6(_) => (Domain::IPV6, Protocol::ICMPV6, 128),
        };
        let socket = Socket::new(domain, Type::RAW.nonblocking(), Some(protocol))?;
        // Only what that address sends is received.
        socket.connect(&SocketAddr::new(address, 0).into())?;
        // SAFETY: the socket owns its descriptor, which stays the same until the socket is dropped together with this.
        let socket = unsafe { AsyncFd::register_with_interest(socket, Interest::READABLE) }?;
        Ok(Self { socket, message: echo_request(request), is_v4: address.is_ipv4() })
    }

    async fn answered(&self) -> io::Result<()> {
        loop {
            let mut ready = self.socket.readable().await?;
            let mut buffer = [MaybeUninit::<u8>::uninit(); ANSWER_BYTES];
            let Ok(length) = ready.try_io(|socket| socket.get_ref().recv(&mut buffer)) else { continue };
            let length = length?.min(ANSWER_BYTES);
            // SAFETY: recv has written the first `length` bytes.
            let bytes: Vec<u8> = buffer[..length].iter().map(|byte| unsafe { byte.assume_init() }).collect();
            if is_echo_reply(&bytes, self.is_v4) {
                return Ok(());
            }
        }
    }
}

/// An echo request (RFC 792, RFC 4443 §4.1) without data, identifier and sequence number 0. The kernel computes the
/// checksum for ICMPv6.
fn echo_request(kind: u8) -> [u8; 8] {
    [kind, 0, !kind, 0xff, 0, 0, 0, 0]
}

/// Whether this is an echo reply. Raw IPv4 sockets receive the IP header as well (raw(7)).
fn is_echo_reply(bytes: &[u8], is_v4: bool) -> bool {
    if !is_v4 {
        return bytes.first() == Some(&129);
    }
    let header = bytes.first().map(|first| usize::from(first & 0x0f) * 4);
    header.and_then(|length| bytes.get(length)) == Some(&0)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::timeout;

    use super::*;
    use sfha_netns::{Namespace, in_namespace, ip, veth};

    #[test]
    fn only_an_echo_reply_counts() {
        let mut packet = vec![0x46; 24];
        packet.push(0);
        assert!(is_echo_reply(&packet, true));
        packet[24] = 3; // destination unreachable
        assert!(!is_echo_reply(&packet, true));
        assert!(!is_echo_reply(&packet[..20], true));
        assert!(is_echo_reply(&[129, 0], false));
        assert!(!is_echo_reply(&[135, 0], false));
        // RFC 1071: the sum with its checksum is all ones.
        let sum: u32 =
            echo_request(8).chunks(2).map(|pair| u32::from(pair[0]) << 8 | u32::from(pair[1])).sum();
        assert_eq!(sum, 0xffff);
    }

    #[test]
    #[ignore = "needs root"]
    fn a_gateway_answers_on_its_network_and_behind_a_router() {
        let router = Namespace::new();
        let task = router.task;
        in_namespace(async || {
            veth("v0", "v1");
            ip("addr add 192.0.2.2/24 dev v0");
            ip("addr add fd00::2/64 dev v0 nodad");
            ip(&format!("link set v1 netns {task}"));
            router.run(|| {
                ip("link set v1 up");
                ip("addr add 192.0.2.1/24 dev v1");
                ip("addr add fd00::1/64 dev v1 nodad");
                ip("addr add 198.51.100.1/32 dev lo");
            });
            ip("route add default via 192.0.2.1");
            let netlink = Netlink::open_quiet().unwrap();
            let answers = async |address: &str| {
                let question = Question::open(&netlink, address.parse().unwrap(), None).await.unwrap();
                // The first frames after a link has come up can be dropped.
                for _ in 0..10 {
                    question.ask().unwrap();
                    if timeout(Duration::from_millis(200), question.answered()).await.is_ok() {
                        return true;
                    }
                }
                false
            };
            for (address, wanted) in
                [("192.0.2.1", true), ("fd00::1", true), ("198.51.100.1", true), ("192.0.2.9", false)]
            {
                assert_eq!(answers(address).await, wanted, "{address}");
            }
            let own = Question::open(&netlink, "192.0.2.2".parse().unwrap(), None).await.unwrap();
            assert!(matches!(own, Question::Own));
        });
    }
}
