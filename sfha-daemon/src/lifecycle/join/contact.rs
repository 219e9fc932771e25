//! Finds the member that a joining node asks: the one that made the token, or else any other that it names.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use futures_util::future::join_all;
use sfha_core::state::mesh::{KEEPALIVE_S, host};
use sfha_core::state::token::{OtherMember, Token};
use sfha_proto::Failure;
use tokio::time::{Instant, sleep};

use super::damaged;
use crate::io::wireguard::{Device, Peer, PublicKey};
use crate::mesh;
use crate::peers::client::Server;
use crate::storage::paths::MESH_API_PORT;

/// How long only the first member is tried.
const HEAD_START: Duration = Duration::from_secs(2);

const HANDSHAKE_INTERVAL: Duration = Duration::from_millis(10);

/// A member, and the tunnel to it.
pub struct Member {
    server: Server,
    peer: Peer,
}

/// The daemon that has made the token.
pub fn initiator(token: &Token) -> Result<Server, Failure> {
    let initiator = &token.claims.initiator;
    let key = initiator.public_key.parse().map_err(|_| damaged("publicKey"))?;
    Ok(server(initiator.ip, key))
}

fn server(ip: IpAddr, key: PublicKey) -> Server {
    Server { address: SocketAddr::new(ip, MESH_API_PORT), keys: vec![key] }
}

/// The token's members whose endpoint resolves, the initiator first.
pub async fn members(token: &Token) -> Result<Vec<Member>, Failure> {
    let mut lookups = vec![resolve(initiator(token)?, &token.claims.initiator.endpoint)];
    for OtherMember(ip, key, endpoint) in &token.others {
        lookups.extend(key.parse().ok().map(|key| resolve(server(*ip, key), endpoint)));
    }
    Ok(join_all(lookups).await.into_iter().flatten().collect())
}

async fn resolve(server: Server, endpoint: &str) -> Option<Member> {
    let endpoint = Some(mesh::lookup(endpoint).await?);
    let allowed_ips = vec![host(server.address.ip())];
    let peer =
        Peer { public_key: *server.keys.first()?, endpoint, allowed_ips, keepalive: Some(KEEPALIVE_S) };
    Some(Member { server, peer })
}

/// Makes the tunnels. Returns the first member that completes a handshake before the deadline.
pub async fn reach<'a>(
    device: &Device,
    members: &'a [Member],
    deadline: Instant,
) -> Result<Option<&'a Server>, Failure> {
    let failure = |error| mesh::failure(&error);
    // A handshake with an earlier key proves nothing.
    device.sync_peers(&[]).await.map_err(failure)?;
    for (count, until) in [(1, deadline.min(Instant::now() + HEAD_START)), (members.len(), deadline)] {
        let peers: Vec<Peer> = members.iter().take(count).map(|member| member.peer.clone()).collect();
        device.sync_peers(&peers).await.map_err(failure)?;
        while Instant::now() < until {
            let seen = device.status().await.map_err(failure)?.peers;
            let has_answered = |member: &&Member| {
                seen.iter().any(|it| it.public_key == member.peer.public_key && it.latest_handshake.is_some())
            };
            if let Some(member) = members.iter().find(has_answered) {
                return Ok(Some(&member.server));
            }
            sleep(HANDSHAKE_INTERVAL).await;
        }
    }
    Ok(None)
}
