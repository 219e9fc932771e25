//! Sends questions to the listed hosts, and reads their answers.

use std::collections::{BTreeMap, VecDeque};
use std::net::{IpAddr, SocketAddr};

use futures_util::future::join_all;
use sfha_proto::Failure;
use tokio::net::UdpSocket;

use super::exchange::{self, Answer, Asked, MAX_DATAGRAM, Offer, Question};
use super::{Plan, open_socket, resolve};

/// Questions whose answer is still accepted: those of the last few rounds.
const MAX_OPEN: usize = 64;

pub struct Asker<'a> {
    plan: &'a Plan,
    socket: UdpSocket,
    addresses: BTreeMap<usize, SocketAddr>,
    open: VecDeque<(usize, Asked)>,
}

/// The answer of the host at this position.
pub struct Reply {
    pub host: usize,
    pub answer: Answer,
    asked: Asked,
}

impl<'a> Asker<'a> {
    pub fn new(plan: &'a Plan) -> Result<Self, Failure> {
        Ok(Self { plan, socket: open_socket(0)?, addresses: BTreeMap::new(), open: VecDeque::new() })
    }

    pub async fn ask(&mut self, hosts: &[usize], from_member: bool) {
        let plan = self.plan;
        let unresolved = hosts.iter().filter(|host| !self.addresses.contains_key(host));
        let found =
            join_all(unresolved.map(|host| async { Some((*host, resolve(&plan.hosts[*host]).await?)) }))
                .await;
        self.addresses.extend(found.into_iter().flatten());
        for host in hosts {
            if let Some((asked, datagram)) = exchange::ask(&plan.key, &Question { to: *host, from_member }) {
                self.send(*host, &datagram).await;
                self.open.push_front((*host, asked));
            }
        }
        self.open.truncate(MAX_OPEN);
    }

    /// Can be cancelled without losing an answer.
    pub async fn reply(&mut self) -> Reply {
        let mut buffer = [0; MAX_DATAGRAM];
        loop {
            let Ok(length) = self.socket.recv(&mut buffer).await else { continue };
            let mut open = self.open.iter_mut().enumerate();
            let found = open.find_map(|(index, (_, asked))| Some((index, asked.read(&buffer[..length])?)));
            if let Some((index, answer)) = found
                && let Some((host, asked)) = self.open.remove(index)
            {
                return Reply { host, answer, asked };
            }
        }
    }

    /// Goes to the listed address, wherever the answer came from.
    pub async fn offer(&self, reply: Reply, offer: &Offer) {
        if let Some(datagram) = reply.asked.offer(offer) {
            self.send(reply.host, &datagram).await;
        }
    }

    async fn send(&self, host: usize, datagram: &[u8]) {
        let Some(mut to) = self.addresses.get(&host).copied() else { return };
        if let IpAddr::V4(ip) = to.ip()
            && self.socket.local_addr().is_ok_and(|own| own.is_ipv6())
        {
            to.set_ip(ip.to_ipv6_mapped().into());
        }
        // Like a lost datagram, for example while the network comes up: the next round repeats it.
        drop(self.socket.send_to(datagram, to).await);
    }
}
