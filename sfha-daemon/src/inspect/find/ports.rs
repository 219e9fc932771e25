//! Where a candidate listens, and a health check for it.

use std::collections::BTreeSet;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use futures_util::future::join_all;
use sfha_core::config::resources::Probe;
use sfha_proto::inspect::Candidate;

use crate::actuators::probes::{self, http};
use crate::io::cgroups;
use crate::io::sockets::{self, Socket};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// Of one candidate.
const MAX_ASKED: usize = 6;

/// Linux hands these out by default, so the next start may get another one.
const CHANGING: std::ops::RangeInclusive<u16> = 32768..=60999;

/// The TCP ports of this node.
pub struct Ports {
    sockets: Vec<Socket>,
    /// Each process with its control group.
    processes: Vec<(u32, String)>,
    client: Option<reqwest::Client>,
}

impl Ports {
    pub fn read() -> Self {
        let pids = fs::read_dir("/proc")
            .into_iter()
            .flatten()
            .flatten()
            .filter_map(|it| it.file_name().to_str()?.parse().ok());
        let processes = pids.filter_map(|pid| Some((pid, cgroups::of_process(pid)?))).collect();
        Self { sockets: sockets::tcp(), processes, client: http::client(None).ok() }
    }

    /// Where the processes in a control group and below it listen.
    pub fn of_group(&self, group: &str) -> Vec<SocketAddr> {
        // A unit that has just ended has no group.
        let inside =
            self.processes.iter().filter(|(_, it)| group.len() > 1 && Path::new(it).starts_with(group));
        let pids: Vec<u32> = inside.map(|(pid, _)| *pid).collect();
        sockets::held_by(&self.sockets, &pids).iter().map(|it| it.address).collect()
    }

    /// A target among a candidate's `own` addresses that passes now.
    pub async fn check(&self, own: &[SocketAddr]) -> Option<String> {
        let asked = on_loopback(own, &self.sockets.iter().map(|it| it.address).collect::<Vec<_>>());
        let by_http = join_all(asked.iter().map(async |address| {
            let url = format!("http://{address}/").replace(":80/", "/");
            let target = http::Http::new(url.clone(), None, None, None);
            tokio::time::timeout(ANSWER_TIMEOUT, target.get(self.client.as_ref()?))
                .await
                .ok()?
                .ok()
                .map(|()| url)
        }));
        let by_tcp = join_all(asked.iter().map(async |address| {
            let passed = probes::once(&Probe::Tcp { target: address.to_string() }, ANSWER_TIMEOUT).await;
            passed.ok().map(|()| format!("tcp:{address}"))
        }));
        let (by_http, by_tcp) = tokio::join!(by_http, by_tcp);
        by_http.into_iter().chain(by_tcp).flatten().next()
    }
}

/// The addresses on 127.0.0.1 that lead to the candidate and to no other program. Those that its clients use come first.
fn on_loopback(own: &[SocketAddr], all: &[SocketAddr]) -> Vec<SocketAddr> {
    let is_reached = |it: &&SocketAddr| it.ip().is_unspecified() || it.ip() == Ipv4Addr::LOCALHOST;
    let others = all.iter().filter(is_reached).filter(|it| it.is_ipv4() && !own.contains(it));
    let mut seen: BTreeSet<u16> = others.map(SocketAddr::port).collect();
    let mut own: Vec<_> = own.iter().filter(is_reached).collect();
    own.sort_by_key(|it| (it.ip().is_loopback(), it.port() != 80, it.port()));
    let ports = own.iter().map(|it| it.port()).filter(|port| !CHANGING.contains(port) && seen.insert(*port));
    ports.take(MAX_ASKED).map(|port| (Ipv4Addr::LOCALHOST, port).into()).collect()
}

/// A candidate with only what follows from its addresses.
pub fn listening_on(addresses: &[SocketAddr]) -> Candidate {
    Candidate {
        ports: addresses.iter().map(SocketAddr::port).collect::<BTreeSet<_>>().into_iter().collect(),
        bound_to_node: !addresses.is_empty() && !addresses.iter().any(|it| it.ip().is_unspecified()),
        ..Candidate::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_fixed_ports_of_the_candidate_are_asked() {
        let list = |text: &str| text.split(' ').map(|it| it.parse().unwrap()).collect::<Vec<SocketAddr>>();
        let own = list("127.0.0.1:21 0.0.0.0:25 0.0.0.0:80 [::]:80 [::]:81 10.0.0.1:82 0.0.0.0:40000");
        let all = [own.clone(), list("127.0.0.1:81 0.0.0.0:22")].concat();
        assert_eq!(on_loopback(&own, &all), list("127.0.0.1:80 127.0.0.1:25 127.0.0.1:21"));
    }
}
