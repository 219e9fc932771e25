use std::io::Write as _;
use std::process::{Command, Stdio};

use tokio::time::timeout;

use super::testing::*;
use super::*;
use sfha_netns::*;

mod events;
mod links;
mod vips;

const V4: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 100));
const V6: IpAddr = IpAddr::V6(std::net::Ipv6Addr::new(0xfd00, 0, 0, 0, 0, 0, 0, 0x100));
const LIFETIME: u32 = 30;

async fn open() -> (Netlink, mpsc::Receiver<NetEvent>, tempfile::TempDir) {
    let directory = tempfile::tempdir().unwrap();
    let (netlink, events) = Netlink::open_with(&directory.path().join("vips")).await.unwrap();
    (netlink, events, directory)
}

async fn put(netlink: &Netlink, interface: &str, vip: IpAddr, lifetime: u32) -> Result<VipPut, NetlinkError> {
    netlink.vip_put(&mut netlink.snapshot().await?, interface, vip, None, lifetime).await
}

async fn remove(netlink: &Netlink, interface: &str, vip: IpAddr) -> Result<bool, NetlinkError> {
    netlink.vip_remove(&mut netlink.snapshot().await?, interface, vip).await
}

/// The next event; `None` if none arrives within 300 ms.
async fn next(events: &mut mpsc::Receiver<NetEvent>) -> Option<NetEvent> {
    timeout(Duration::from_millis(300), events.recv()).await.ok().flatten()
}

fn host(host: u8, v6: bool) -> IpAddr {
    match v6 {
        false => IpAddr::from([192, 0, 2, host]),
        true => IpAddr::from([0xfd00, 0, 0, 0, 0, 0, 0, u16::from(host) + 1]),
    }
}

/// Lets `ip` add or remove many addresses quickly.
fn batch(verb: &str, count: u32) {
    let mut ip = Command::new("ip").args(["-force", "-batch", "-"]).stdin(Stdio::piped()).spawn().unwrap();
    let mut lines = String::new();
    for number in 0..count {
        let [_, a, b, c] = number.to_be_bytes();
        lines += &format!("addr {verb} 10.{a}.{b}.{c}/32 dev v0\n");
    }
    ip.stdin.take().unwrap().write_all(lines.as_bytes()).unwrap();
    assert!(ip.wait().unwrap().success());
}
