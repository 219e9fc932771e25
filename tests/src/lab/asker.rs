//! Asks one node for an address, as a neighbour on the switch does. While all processes of a node stand still, its kernel
//! may have an address and answer no request.

use std::io::ErrorKind;
use std::mem::MaybeUninit;
use std::net::IpAddr;
use std::time::Duration;

use anyhow::{Context, Result};
use nix::net::if_::if_nametoindex;
use sfha_daemon::io::announce::{arp_request, link_layer_address};
use sfha_daemon::io::conflict::Claim;
use socket2::{Domain, Protocol, Socket, Type};

use super::address::{CLIENT_HOST, ipv4, mac};
use super::netns;

/// A kernel answers within microseconds.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(3);

#[derive(Debug)]
pub(crate) struct Asker {
    socket: Socket,
    interface: u32,
}

impl Asker {
    /// Asks from this network namespace, the client's.
    pub fn open(netns: &str) -> Result<Self> {
        netns::within(netns, || {
            let interface = if_nametoindex("eth0")?;
            let arp = Protocol::from(i32::from(u16::to_be(libc::ETH_P_ARP as u16)));
            let socket = Socket::new(Domain::PACKET, Type::RAW, Some(arp)).context("a packet socket")?;
            socket.set_read_timeout(Some(ANSWER_TIMEOUT))?;
            Ok(Self { socket, interface })
        })
    }

    /// Whether that node, counted from 0, answers for the address. True for IPv6, which is not asked for.
    pub fn answers(&self, node: usize, ip: IpAddr) -> Result<bool> {
        let IpAddr::V4(ip) = ip else { return Ok(true) };
        let node = mac(u8::try_from(node + 1)?);
        let mut frame = arp_request(mac(CLIENT_HOST), ipv4(CLIENT_HOST), ip);
        frame[..6].copy_from_slice(&node);
        let mut buffer = [MaybeUninit::<u8>::uninit(); 64];
        // Discard earlier frames.
        while self.socket.recv_with_flags(&mut buffer, libc::MSG_DONTWAIT).is_ok() {}
        self.socket.send_to(&frame, &link_layer_address(self.interface, &frame))?;
        loop {
            let length = match self.socket.recv(&mut buffer) {
                Ok(length) => length,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(false),
                Err(error) => return Err(error.into()),
            };
            // SAFETY: recv has written that many bytes.
            let frame: Vec<u8> = buffer[..length].iter().map(|byte| unsafe { byte.assume_init() }).collect();
            let is_for_us = frame.starts_with(&mac(CLIENT_HOST));
            if is_for_us && Claim::read(&frame).is_some_and(|claim| claim.address == ip && claim.mac == node)
            {
                return Ok(true);
            }
        }
    }
}
