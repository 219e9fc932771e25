//! Reads addresses for tests, without the code that they test.

use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};
use std::net::IpAddr;

use serde_json::Value;
use sfha_netns::ip;
use socket2::{Domain, Protocol, Socket, Type};

/// The addresses of an interface as JSON of `ip`.
pub(crate) fn addresses(interface: &str) -> Vec<Value> {
    let text = ip(&format!("-j addr show dev {interface}"));
    let mut links: Vec<Value> = serde_json::from_str(&text).unwrap();
    links.remove(0)["addr_info"].take().as_array_mut().map(std::mem::take).unwrap()
}

/// The tags of all addresses (`IFA_PROTO`, which older versions of `ip` do not show), parsed from the kernel's
/// answer: `nlmsghdr`, `ifaddrmsg`, attributes (netlink(7), rtnetlink(7)).
pub(crate) fn tags() -> BTreeMap<IpAddr, u8> {
    const LENGTH: u8 = 24;
    let mut request = [0; LENGTH as usize];
    request[0] = LENGTH;
    request[4] = u8::try_from(libc::RTM_GETADDR).unwrap();
    request[6..8].copy_from_slice(&((libc::NLM_F_REQUEST | libc::NLM_F_DUMP) as u16).to_ne_bytes());
    let socket =
        Socket::new(Domain::from(libc::AF_NETLINK), Type::RAW, Some(Protocol::from(libc::NETLINK_ROUTE)));
    let mut socket = socket.unwrap();
    socket.write_all(&request).unwrap();
    let mut tags = BTreeMap::new();
    loop {
        let mut buffer = vec![0; 1 << 16];
        let length = socket.read(&mut buffer).unwrap();
        let mut messages = &buffer[..length];
        while !messages.is_empty() {
            let size = u32::from_ne_bytes(messages[..4].try_into().unwrap()) as usize;
            if u16::from_ne_bytes([messages[4], messages[5]]) != libc::RTM_NEWADDR {
                return tags;
            }
            let mut attributes = &messages[24..size];
            let (mut address, mut tag) = (None, None);
            while !attributes.is_empty() {
                let length = usize::from(u16::from_ne_bytes([attributes[0], attributes[1]]));
                let value = &attributes[4..length];
                match (attributes[2], value.len()) {
                    (1, 4) => address = Some(IpAddr::from(<[u8; 4]>::try_from(value).unwrap())),
                    (1, 16) => address = Some(IpAddr::from(<[u8; 16]>::try_from(value).unwrap())),
                    (11, 1) => tag = Some(value[0]),
                    _ => {}
                }
                attributes = &attributes[length.next_multiple_of(4).min(attributes.len())..];
            }
            tags.extend(address.zip(tag));
            messages = &messages[size.next_multiple_of(4).min(messages.len())..];
        }
    }
}

/// One address of an interface as JSON of `ip`.
pub(crate) fn address(interface: &str, address: IpAddr) -> Option<Value> {
    addresses(interface).into_iter().find(|info| info["local"] == address.to_string())
}
