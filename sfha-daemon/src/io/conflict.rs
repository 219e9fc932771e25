//! Address conflict detection: before a VIP is taken for the first time, and while it is held.
//!
//! - IPv4: ARP probes (RFC 5227 §2.1.1); any ARP packet with the address as its sender is a claim (§2.1.1, §2.4).
//! - IPv6: neighbour solicitations from the unspecified address (RFC 4862 §5.4.2); a neighbour advertisement for the
//!   address is a claim. The kernel's own duplicate address detection is disabled for VIPs: it would keep an address
//!   tentative for a second on every move.
//!
//! RFC 5227 probes for up to 7 s, for hosts whose link has only just come up. A node that takes VIPs has been up for
//! longer, so [`PROBE_COUNT`] within [`PROBE_TIMEOUT`] are enough. An address that another member has just released
//! is not probed.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::mem::MaybeUninit;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use sfha_core::probing::silence::{QUESTIONS, Silence};
use sfha_core::timing::SILENCE;
use socket2::SockFilter;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval, timeout_at};

use super::announce::{Mac, arp_probe, arp_request, link_layer_address, neighbour_solicitation};
use super::filter::{accept, load_byte, skip_unless};
use super::packet::PacketSocket;

/// Number of probes; the first is sent at once.
pub const PROBE_COUNT: u32 = 3;

/// How long to wait for answers, from the first probe on.
pub const PROBE_TIMEOUT: Duration = Duration::from_millis(240);

/// Bytes read of each frame; a claim is in the first ones.
const FRAME_BYTES: usize = 256;

const ETHERNET_HEADER_BYTES: usize = 14;
const ETHERTYPE_ARP: [u8; 2] = [0x08, 0x06];
const ETHERTYPE_IPV6: [u8; 2] = [0x86, 0xdd];
const ICMPV6: u8 = 58;
const NEIGHBOUR_ADVERTISEMENT: u8 = 136;
const OPTION_TARGET_LINK_LAYER: u8 = 2;

/// A host claims to have an address.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Claim {
    /// The address.
    pub address: IpAddr,
    /// The host's Ethernet address.
    pub mac: Mac,
}

impl Claim {
    /// Parses an Ethernet frame; `None` if it contains no claim.
    pub fn read(frame: &[u8]) -> Option<Self> {
        let body = frame.get(ETHERNET_HEADER_BYTES..)?;
        match [*frame.get(12)?, *frame.get(13)?] {
            ETHERTYPE_ARP => Self::of_arp(body),
            ETHERTYPE_IPV6 => Self::of_advertisement(body, frame.get(6..12)?),
            _ => None,
        }
    }

    /// ARP for Ethernet and IPv4 only. A probe has no sender address and so claims nothing.
    fn of_arp(body: &[u8]) -> Option<Self> {
        if body.get(..6)? != [0, 1, 8, 0, 6, 4] {
            return None;
        }
        let mac = body.get(8..14)?.try_into().ok()?;
        let sender = Ipv4Addr::from(<[u8; 4]>::try_from(body.get(14..18)?).ok()?);
        (!sender.is_unspecified()).then_some(Self { address: sender.into(), mac })
    }

    fn of_advertisement(body: &[u8], source: &[u8]) -> Option<Self> {
        let icmp = body.get(40..)?;
        if (body.get(6), icmp.first()) != (Some(&ICMPV6), Some(&NEIGHBOUR_ADVERTISEMENT)) {
            return None;
        }
        let target = Ipv6Addr::from(<[u8; 16]>::try_from(icmp.get(8..24)?).ok()?);
        // The option may be missing in a reply to a unicast solicitation (RFC 4861 §4.4).
        let option = icmp.get(24..32).filter(|option| option[..2] == [OPTION_TARGET_LINK_LAYER, 1]);
        let mac = option.map_or(source, |option| &option[2..]).try_into().ok()?;
        Some(Self { address: target.into(), mac })
    }
}

/// Receives the claims of one address family on one interface.
#[derive(Debug)]
pub struct Listener(AsyncFd<PacketSocket>);

impl Listener {
    /// Starts to listen.
    ///
    /// # Errors
    /// packet(7): `EPERM` without `CAP_NET_RAW`, `ENODEV` without the interface.
    pub fn open(interface_index: u32, family: IpAddr) -> io::Result<Self> {
        let ethertype = if family.is_ipv4() { ETHERTYPE_ARP } else { ETHERTYPE_IPV6 };
        // An unbound packet socket receives nothing, so the filter is in place before the first frame.
        let socket = PacketSocket::open()?;
        if family.is_ipv6() {
            socket.attach_filter(&advertisements())?;
        }
        let mut frame = [0; ETHERNET_HEADER_BYTES];
        frame[12..].copy_from_slice(&ethertype);
        socket.bind(&link_layer_address(interface_index, &frame))?;
        // Without `Interest::ERROR`, removing the interface would not wake up the reader.
        let interest = Interest::READABLE | Interest::ERROR;
        // SAFETY: the socket owns its descriptor, which stays the same until the socket is dropped together with
        // this.
        Ok(Self(unsafe { AsyncFd::register_with_interest(socket, interest) }?))
    }

    /// The next claim of another host. Cancel-safe.
    ///
    /// # Errors
    /// `ENETDOWN` when the interface goes down, `ENODEV` when it is gone.
    pub async fn next(&self) -> io::Result<Claim> {
        let mut buffer = [MaybeUninit::<u8>::uninit(); FRAME_BYTES];
        loop {
            let read = |socket: &AsyncFd<PacketSocket>, buffer: &mut _| socket.get_ref().recv(buffer);
            let mut ready = self.0.ready(Interest::READABLE | Interest::ERROR).await?;
            let Ok(length) = ready.try_io(|socket| read(socket, &mut buffer)) else { continue };
            let length = length?.min(FRAME_BYTES);
            // SAFETY: recv has written the first `length` bytes.
            let frame: Vec<u8> = buffer[..length].iter().map(|byte| unsafe { byte.assume_init() }).collect();
            if let Some(claim) = Claim::read(&frame) {
                return Ok(claim);
            }
        }
    }
}

/// A filter that accepts only neighbour advertisements. Offsets count from the Ethernet header.
fn advertisements() -> [SockFilter; 6] {
    let next_header = ETHERNET_HEADER_BYTES as u32 + 6;
    let icmp_type = ETHERNET_HEADER_BYTES as u32 + 40;
    [
        load_byte(next_header),
        skip_unless(u32::from(ICMPV6), 3),
        load_byte(icmp_type),
        skip_unless(u32::from(NEIGHBOUR_ADVERTISEMENT), 1),
        accept(FRAME_BYTES as u32),
        accept(0),
    ]
}

/// Probes for addresses of one family on an interface, at a regular interval.
#[derive(Debug)]
pub struct Questions {
    listener: Listener,
    socket: PacketSocket,
    interface_index: u32,
    mac: Mac,
    frames: BTreeMap<IpAddr, Vec<u8>>,
    ticks: Interval,
    silence: Silence<Instant>,
}

impl Questions {
    /// Starts to listen; the first probe is sent by the first call of [`Self::next`].
    fn begin(
        (interface_index, mac): (u32, Mac),
        own: Option<IpAddr>,
        addresses: &BTreeSet<IpAddr>,
        every: Duration,
    ) -> io::Result<Self> {
        let family = addresses.first().copied().unwrap_or(Ipv4Addr::UNSPECIFIED.into());
        let frame = |address: &IpAddr| match (address, own) {
            (IpAddr::V4(v4), Some(IpAddr::V4(own))) => arp_request(mac, own, *v4).to_vec(),
            (IpAddr::V4(v4), _) => arp_probe(mac, *v4).to_vec(),
            (IpAddr::V6(v6), _) => neighbour_solicitation(mac, *v6).to_vec(),
        };
        let mut ticks = interval(every);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Ok(Self {
            listener: Listener::open(interface_index, family)?,
            socket: PacketSocket::open()?,
            interface_index,
            mac,
            frames: addresses.iter().map(|address| (*address, frame(address))).collect(),
            ticks,
            silence: Silence::default(),
        })
    }

    /// Starts to listen. The probes come at the interval needed to decide whether addresses of lost nodes
    /// [are free](sfha_core::probing::silence).
    pub fn about_lost(interface_index: u32, mac: Mac, addresses: &BTreeSet<IpAddr>) -> io::Result<Self> {
        Self::begin((interface_index, mac), None, addresses, SILENCE / QUESTIONS)
    }

    /// The probes sent and the answers received so far.
    pub fn silence(&self) -> &Silence<Instant> {
        &self.silence
    }

    /// Sends probes until an error occurs, and returns it. Cancel-safe.
    pub async fn follow(&mut self) -> io::Error {
        loop {
            if let Err(error) = self.next().await {
                return error;
            }
        }
    }

    /// The next claim for one of the addresses; sends probes while it waits. Cancel-safe.
    pub async fn next(&mut self) -> io::Result<Claim> {
        loop {
            tokio::select! {
                biased;
                claim = self.listener.next() => {
                    let claim = claim?;
                    if claim.mac != self.mac && self.frames.contains_key(&claim.address) {
                        self.silence.answered(claim.address, Instant::now());
                        return Ok(claim);
                    }
                }
                _ = self.ticks.tick() => {
                    for frame in self.frames.values() {
                        self.socket.send_to(frame, &link_layer_address(self.interface_index, frame))?;
                    }
                    self.silence.asked(Instant::now());
                }
            }
        }
    }
}

/// Probes for addresses of one family that this node is about to take, and returns those in use with the Ethernet
/// address of their host. Waits for [`PROBE_TIMEOUT`], or until all addresses are claimed.
///
/// With this node's `own` address in that network, the questions are ordinary ARP requests. Use them for addresses that
/// may well be another host's: dhcpcd takes a probe for a claim, and gives its address up after two within 10 s.
pub async fn probe(
    interface_index: u32,
    mac: Mac,
    own: Option<IpAddr>,
    addresses: &BTreeSet<IpAddr>,
) -> io::Result<BTreeMap<IpAddr, Mac>> {
    let end = Instant::now() + PROBE_TIMEOUT;
    let mut questions =
        Questions::begin((interface_index, mac), own, addresses, PROBE_TIMEOUT / PROBE_COUNT)?;
    let mut taken = BTreeMap::new();
    while taken.len() < addresses.len() {
        let Ok(claim) = timeout_at(end, questions.next()).await else { break };
        let Claim { address, mac } = claim?;
        questions.frames.remove(&address);
        taken.insert(address, mac);
    }
    Ok(taken)
}

/// As text: `02:00:00:aa:bb:cc`.
pub fn show(mac: Mac) -> String {
    mac.map(|byte| format!("{byte:02x}")).join(":")
}

#[cfg(test)]
mod tests;
