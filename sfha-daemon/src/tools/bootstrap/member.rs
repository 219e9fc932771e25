//! A member: gives a token to each listed host that the cluster lacks, and waits until it has joined.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use serde_json::{Value, json};
use sfha_core::ClusterState;
use sfha_core::state::Node;
use sfha_core::state::token::Token;
use sfha_proto::mesh::TokenMade;
use sfha_proto::message::method;
use sfha_proto::status::ClusterStatus;
use sfha_proto::{ErrorCode, Failure};
use tokio::time::{Instant, timeout_at};

use super::asking::{Asker, Reply};
use super::exchange::Offer;
use super::{ASK_INTERVAL, Plan, resolve};
use crate::clock::unix_now;
use crate::storage::paths::Paths;
use crate::storage::store;
use crate::tools::client::Client;

/// How long the hosts of offline nodes are asked: a machine that was rebuilt learns what to do.
const OFFLINE_TIMEOUT: Duration = Duration::from_secs(5);

pub async fn run(plan: &Plan, paths: &Paths) -> Result<(), Failure> {
    let no_daemon = || Failure::new(ErrorCode::NoDaemon).with("socket", paths.socket().display().to_string());
    let daemon = Client::open(&paths.socket()).await.ok_or_else(no_daemon)?;
    let mut member = Member { plan, paths, daemon, tokens: BTreeMap::new(), refusal: None };
    let outcome = member.admit().await;
    for token in member.tokens.values() {
        // Refused for a token that was used. One that is left expires.
        drop(member.daemon.ask::<Value>(method::MESH_REVOKE, json!({"name": token.id})).await);
    }
    outcome
}

struct Member<'a> {
    plan: &'a Plan,
    paths: &'a Paths,
    daemon: Client,
    /// By the position of the host.
    tokens: BTreeMap<usize, TokenMade>,
    /// Why the last token could not be made.
    refusal: Option<Failure>,
}

impl Member<'_> {
    async fn admit(&mut self) -> Result<(), Failure> {
        let (plan, begun) = (self.plan, Instant::now());
        let mut asker = Asker::new(plan)?;
        let addresses = futures_util::future::join_all(plan.hosts.iter().map(|host| resolve(host))).await;
        loop {
            let status: ClusterStatus = self.daemon.ask(method::STATUS, json!({})).await?;
            let state = store::load_state(self.paths)?.ok_or(ErrorCode::NotConfigured)?;
            let node_of = |host: usize| find_node(&state, &plan.hosts[host], addresses[host]);
            let runs = |node: &Node| status.nodes.iter().any(|it| it.name == node.name && it.daemon);
            let absent: Vec<usize> =
                (0..plan.hosts.len()).filter(|host| !node_of(*host).is_some_and(runs)).collect();
            let is_awaited = |host: &usize| node_of(*host).is_none() || self.tokens.contains_key(host);
            let awaited: Vec<usize> = absent.iter().copied().filter(is_awaited).collect();
            let is_late = Instant::now() >= plan.deadline;
            if awaited.is_empty() {
                if absent.is_empty()
                    || is_late
                    || begun.elapsed() > OFFLINE_TIMEOUT
                    || plan.check_expiry().is_err()
                {
                    return Ok(());
                }
            } else if is_late {
                return Err(self
                    .refusal
                    .take()
                    .unwrap_or_else(|| plan.missing(awaited).with("kind", "member")));
            }
            plan.check_expiry()?;
            asker.ask(&absent, true).await;
            let next_round = Instant::now() + ASK_INTERVAL;
            while let Ok(reply) = timeout_at(next_round, asker.reply()).await {
                let same_name = state.nodes.values().find(|node| node.name == reply.answer.name);
                if let Some(offer) = self.offer(&reply, node_of(reply.host).or(same_name)).await {
                    asker.offer(reply, &offer).await;
                }
            }
        }
    }

    async fn offer(&mut self, reply: &Reply, known: Option<&Node>) -> Option<Offer> {
        if !reply.answer.wants_offer {
            return None;
        }
        if let Some(node) = known {
            return Some(Offer::Known(node.name.clone()));
        }
        if !self.tokens.contains_key(&reply.host) {
            let left = self.plan.deadline.saturating_duration_since(Instant::now()).as_secs() + 1;
            let lifetime = left.min(self.plan.secret.expires.abs_diff(unix_now()));
            let made = self.daemon.ask(method::MESH_TOKEN, json!({"expires_s": lifetime})).await;
            // There is no quorum for a moment while another host joins. The next round tries again.
            self.refusal = made.map(|token| self.tokens.insert(reply.host, token)).err();
        }
        // Without the other members it fits into one packet.
        let token = Token::decode(&self.tokens.get(&reply.host)?.token).ok()?.with_others(Vec::new(), 0);
        Some(Offer::Token(token.encode().into()))
    }
}

/// The node of a listed host. One that has joined by hand may have another spelling of its endpoint, or another one.
pub(super) fn find_node<'a>(
    state: &'a ClusterState,
    host: &str,
    address: Option<SocketAddr>,
) -> Option<&'a Node> {
    let nodes = || state.nodes.values();
    let is_at = |node: &&Node| {
        let endpoint = node.endpoint.as_deref();
        endpoint == Some(host) || address.is_some() && endpoint.and_then(|text| text.parse().ok()) == address
    };
    let is_named = |node: &&Node| {
        host.split(['.', ':']).next() == Some(&node.name) && host.parse::<SocketAddr>().is_err()
            || address.is_some_and(|address| node.lan_address == Some(address.ip()))
    };
    nodes().find(is_at).or_else(|| nodes().find(is_named))
}
