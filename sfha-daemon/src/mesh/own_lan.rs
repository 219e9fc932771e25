//! Finds the addresses that this node keeps when its line to the Internet fails.

use std::net::IpAddr;
use std::time::Duration;

use sfha_core::probing::path::lan::OwnLan;
use tokio::sync::watch;

use super::own_endpoint;
use crate::clock;
use crate::io::netlink::Netlink;

const INTERVAL: Duration = Duration::from_secs(15);

/// Keeps this node's LAN addresses up to date until the returned receiver is dropped. `port` is WireGuard's port.
pub(super) fn follow(netlink: Netlink, port: u16) -> watch::Receiver<OwnLan> {
    let (sender, receiver) = watch::channel(OwnLan::default());
    tokio::spawn(async move {
        while sender.send(find(&netlink, port).await.unwrap_or_default()).is_ok() {
            clock::pause(INTERVAL).await;
        }
    });
    receiver
}

async fn find(netlink: &Netlink, port: u16) -> Option<OwnLan> {
    let main = own_endpoint::detect(netlink).await.ok()??;
    let all = netlink.local_addresses().await.ok()?;
    let interface = &all.iter().find(|it| it.address.addr() == main)?.interface;
    // A public IPv6 address does not last: a router withdraws its prefix when the line fails.
    let lasts = |ip: &IpAddr| !matches!(ip, IpAddr::V6(ip) if !ip.is_unique_local());
    let beside = all.iter().filter(|it| !it.ours && it.interface == *interface).map(|it| it.address.addr());
    Some(OwnLan {
        endpoint: std::iter::once(main).chain(beside).find(lasts).map(|ip| (ip, port).into()),
        addresses: all.iter().map(|it| it.address.addr()).filter(lasts).collect(),
    })
}
