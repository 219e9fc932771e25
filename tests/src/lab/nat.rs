//! A router between nodes and the switch, for meshes whose members cannot all be reached from outside.
//!
//! ```text
//!   switch ── eth0 10.77.0.51  [sfha.NAME.nat1]  lan 192.168.1.1 ─┬─ eth0 192.168.1.2 node1
//!                                                                └─ eth0 192.168.1.3 node2
//! ```

use std::fs;
use std::net::{Ipv4Addr, SocketAddr};

use anyhow::{Context, Result};

use super::address;
use super::netns;
use super::place::Place;
use super::reap::GlobalLock;
use super::switch::{Endpoint, Switch};

/// How a router translates the addresses of what is behind it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nat {
    /// One outside port for each socket, the socket's own if it is free. Hole punching works between two such routers.
    Cone,
    /// Another, random outside port for each destination: only the destination can use it.
    Symmetric,
    /// A provider's NAT (CGNAT) at its worst, as a home sees it: symmetric, and an idle mapping lasts 30 s.
    Carrier,
}

impl Nat {
    fn rule(self) -> &'static str {
        match self {
            Self::Cone => "masquerade",
            Self::Symmetric | Self::Carrier => "masquerade random,fully-random",
        }
    }

    /// Like a home router, it drops unsolicited packets. If it rejected them, Linux would track the connection and give
    /// the socket another port when it calls back.
    fn table(rule: &str) -> String {
        format!(
            "table ip nat {{
               chain postrouting {{
                 type nat hook postrouting priority srcnat;
                 oifname \"eth0\" {rule}
               }}
               chain input {{
                 type filter hook input priority filter;
                 iifname \"eth0\" ct state new drop
               }}
             }}\n"
        )
    }
}

/// Between the last bytes of the nodes and those of floating addresses.
const FIRST_HOST: u8 = 50;

/// The offset from a router's usual address to its other one.
const OTHER_HOST: u8 = 32;

/// The port that a router forwards to the first node of the lab. Each further node gets the next port.
const FIRST_PORT: usize = 51_001;

/// The router of one node.
#[derive(Debug, Clone)]
pub(crate) struct Router {
    place: Place,
    /// The first node behind the router. The router takes that node's port on the switch.
    index: usize,
    node: usize,
}

impl Router {
    pub(crate) fn new(place: &Place, index: usize) -> Self {
        Self { place: place.clone(), index, node: index }
    }

    /// The router of a node that has one.
    pub(crate) fn of(place: &Place, index: usize) -> Option<Self> {
        let first = fs::read_to_string(place.dir().join(format!("router{index}"))).unwrap_or_default();
        let router = Self { node: index, ..Self::new(place, first.parse().unwrap_or(index)) };
        netns::path(&router.netns()).exists().then_some(router)
    }

    pub(crate) fn netns(&self) -> String {
        self.place.part(&format!("nat{}", self.index + 1))
    }

    fn number(&self) -> u8 {
        u8::try_from(self.index + 1).unwrap_or(u8::MAX)
    }

    /// Its address on the switch: the source address of the node's packets.
    pub(crate) fn outside(&self) -> Ipv4Addr {
        address::ipv4(FIRST_HOST + self.number())
    }

    /// The node's own address.
    pub(crate) fn inside(&self) -> Ipv4Addr {
        Ipv4Addr::new(192, 168, self.number(), u8::try_from(2 + self.node - self.index).unwrap_or(u8::MAX))
    }

    fn gateway(&self) -> Ipv4Addr {
        Ipv4Addr::new(192, 168, self.number(), 1)
    }

    pub(crate) fn create(&self, nat: Nat, lock: &GlobalLock) -> Result<()> {
        let netns = self.netns();
        netns::add(&netns, lock)?;
        let host = FIRST_HOST + self.number();
        let mac = address::mac_text(address::mac(host));
        Switch::of(&self.place).connect(Endpoint::Node(self.index), &netns, &mac, true)?;
        netns::ip(&netns, &address::configure(host))?;
        let bridge = "link add lan type bridge mcast_snooping 0\nlink set lan address 02:77:00:00:01:00 up";
        netns::ip(&netns, &format!("{bridge}\naddr add {}/24 dev lan", self.gateway()))?;
        netns::nft(&netns, &Nat::table(nat.rule()))?;
        netns::within(&netns, move || {
            if nat == Nat::Carrier {
                fs::write("/proc/sys/net/netfilter/nf_conntrack_udp_timeout_stream", "30")
                    .context("conntrack")?;
            }
            fs::write("/proc/sys/net/ipv4/ip_forward", "1").context("ip_forward")
        })
    }

    /// Puts a further node on the router's LAN.
    pub(crate) fn add_node(&self, node: usize) -> Result<()> {
        Ok(fs::write(self.place.dir().join(format!("router{node}")), self.index.to_string())?)
    }

    fn cable(&self) -> String {
        Endpoint::Node(self.node).port()
    }

    /// Forwards a port to the node's WireGuard, also from the LAN (NAT loopback).
    pub(crate) fn forward_port(&self) -> Result<SocketAddr> {
        let (outside, inside, port) = (self.outside(), self.inside(), u16::try_from(FIRST_PORT + self.node)?);
        let table = format!(
            "table ip port{port} {{
               chain prerouting {{
                 type nat hook prerouting priority dstnat;
                 ip daddr {outside} fib daddr type local udp dport {port} dnat to {inside}:51820
               }}
               chain postrouting {{
                 type nat hook postrouting priority srcnat;
                 ip saddr 192.168.0.0/16 ct status dnat snat to {outside}
               }}
             }}\n"
        );
        netns::nft(&self.netns(), &table).map(|()| (outside, port).into())
    }

    /// Connects or disconnects the router's line.
    /// Without its line a router has no public address, so NAT loopback ends too.
    pub(crate) fn set_online(&self, is_online: bool) -> Result<()> {
        let chain = "add table ip line\nadd chain ip line down { type filter hook prerouting priority raw; }";
        let rule = match is_online {
            true => "flush chain ip line down",
            false => "add rule ip line down ip daddr 10.77.0.0/24 drop",
        };
        netns::nft(&self.netns(), &format!("{chain}\n{rule}\n"))
    }

    /// Gives a node's new namespace its cable to the router.
    pub(crate) fn connect(&self, netns: &str, mac: &str, plugged: bool) -> Result<()> {
        let (router, gateway, cable) = (self.netns(), self.gateway(), self.cable());
        // There is none the first time.
        let _ = netns::ip(&router, &format!("link del {cable}"));
        let state = if plugged { "up" } else { "down" };
        netns::ip(
            &router,
            &format!(
                "link add {cable} type veth peer name eth0 address {mac} netns {netns}\n\
                 link set {cable} master lan {state}"
            ),
        )?;
        let inside = self.inside();
        netns::ip(
            netns,
            &format!("addr add {inside}/24 dev eth0\nlink set eth0 up\nroute add default via {gateway}"),
        )
    }

    /// Moves another node behind this router, with the address 192.168.100.2.
    pub(crate) fn add_neighbour(&self, netns: &str) -> Result<()> {
        let link = format!("link add lan2 type veth peer name eth1 netns {netns}");
        netns::ip(&self.netns(), &format!("{link}\naddr add 192.168.100.1/24 dev lan2\nlink set lan2 up"))?;
        let own =
            "addr add 192.168.100.2/24 dev eth1\nlink set eth1 up\nroute replace default via 192.168.100.1";
        netns::ip(netns, &format!("addr flush dev eth0\nlink set eth0 down\n{own}"))
    }

    /// Forgets every mapping, as a router that was restarted does; UDP goes out of this port from now on.
    pub(crate) fn rebind(&self, port: u16) -> Result<()> {
        let netns = self.netns();
        let table = Nat::table(&format!("meta l4proto udp masquerade to :{port}"));
        netns::nft(&netns, &format!("delete table ip nat\n{table}"))?;
        self.reconnect(false)
    }

    /// Gives the router its usual public address or its other one, and makes it forget all connections. Linux by itself
    /// would keep the connections of forwarded ports, and go on sending their packets from the old address.
    pub(crate) fn reconnect(&self, is_other: bool) -> Result<()> {
        let configure = address::configure(FIRST_HOST + self.number() + u8::from(is_other) * OTHER_HOST);
        netns::ip(&self.netns(), &format!("addr flush dev eth0 scope global\n{configure}"))?;
        netns::forget_connections(&self.netns())
    }

    pub(crate) fn set_plugged(&self, plugged: bool) -> Result<()> {
        netns::set_link(&self.netns(), &self.cable(), plugged)
    }
}
