//! Makes and lists join tokens.

use std::net::{IpAddr, SocketAddr};

use sfha_core::Command;
use sfha_core::refusal::invalid;
use sfha_core::state::command::rfc3339;
use sfha_core::state::token::{Claims, Initiator, MAX_LENGTH, MeshClaims, OtherMember, Token};
use sfha_proto::mesh::{TokenListed, TokenMade, TokenState};
use sfha_proto::message::TokenParams;
use sfha_proto::{ErrorCode, Failure};

use crate::clock::unix_now;
use crate::error::internal;
use crate::io::wireguard::PrivateKey;
use crate::lifecycle::runtime::Runtime;
use crate::mesh::own_endpoint;
use crate::storage::paths::MESH_API_PORT;
use crate::storage::store;

/// Default lifetime of a token, in seconds.
const DEFAULT_LIFETIME_S: u64 = 3600;

/// Longest lifetime of a token, in seconds: thirty days.
pub(crate) const MAX_LIFETIME_S: u64 = 30 * 86400;

/// Length of an invite's id, in bytes.
const ID_BYTES: usize = 5;

/// Makes a token. Reserves an address for the new node, and makes the nodes accept the one-time key.
///
/// # Errors
/// Why the cluster refuses it, or `invalid-parameter`.
pub async fn make(runtime: &Runtime, params: &TokenParams) -> Result<TokenMade, Failure> {
    let lifetime = params.expires_s.unwrap_or(DEFAULT_LIFETIME_S);
    if !(1..=MAX_LIFETIME_S).contains(&lifetime) {
        return Err(invalid("expires", &lifetime.to_string(), "expires"));
    }
    let ip: Option<IpAddr> = match &params.ip {
        Some(ip) => Some(ip.parse().map_err(|_| invalid("ip", ip, "address"))?),
        None => None,
    };
    let called_at = params.endpoint.as_deref().map(|given| match &runtime.node.mesh {
        Some((file, _)) => own_endpoint::complete(given, file.port),
        None => Err(invalid("endpoint", given, "no-mesh")),
    });
    let called_at = called_at.transpose()?;
    let id: String = store::random(ID_BYTES)?.iter().map(|byte| format!("{byte:02x}")).collect();
    let key = PrivateKey::generate().map_err(|error| internal("getrandom", &error))?;
    let expires = unix_now().saturating_add_unsigned(lifetime);
    let state = runtime.core.state();
    let me = state.nodes.get(&runtime.node.me).ok_or(ErrorCode::NotConfigured)?.clone();
    let (endpoint, ip_of_initiator) = match &runtime.node.mesh {
        Some((file, _)) => (me.endpoint.or_else(|| file.endpoint.clone()), file.address.addr()),
        None => (Some(SocketAddr::new(me.address, MESH_API_PORT).to_string()), me.address),
    };
    let endpoint = endpoint.ok_or_else(|| invalid("endpoint", "", "unknown"))?;
    let add = Command::AddInvite {
        id: id.clone(),
        public_key: key.public().to_string(),
        ip,
        expires,
        endpoint: called_at,
        initiator: runtime.node.me,
    };
    runtime.core.propose(add).await?;
    let state = runtime.core.state();
    let invite = state.invites.get(&id).ok_or(ErrorCode::TokenUnknown)?;
    let mesh = runtime.node.mesh.as_ref().zip(invite.ip).map(|((file, _), assigned_ip)| MeshClaims {
        network: file.address.trunc(),
        assigned_ip,
        port: file.port,
        mtu: state.mesh_mtu.unwrap_or(file.mtu),
    });
    let claims = Claims {
        cluster: state.cluster.clone(),
        initiator: Initiator {
            name: me.name,
            public_key: me.public_key.unwrap_or_default(),
            endpoint,
            ip: ip_of_initiator,
        },
        mesh,
        expires: rfc3339(expires),
        invite: id.clone(),
    };
    let token = Token::new(claims, key.to_base64().into(), runtime.node.secret.own().reveal());
    // A terminal takes a line of 4095 bytes.
    let token = token.with_others(other_members(runtime), MAX_LENGTH - 2);
    Ok(TokenMade {
        schema: sfha_proto::SCHEMA,
        token: token.encode().to_string(),
        id,
        ip: invite.ip.map(|ip| ip.to_string()),
        expires: rfc3339(expires),
    })
}

/// The other members of a mesh that run and have an endpoint.
fn other_members(runtime: &Runtime) -> Vec<OtherMember> {
    let (state, status) = (runtime.core.state(), runtime.core.watch_status().borrow().clone());
    let running = status.nodes.iter().filter(|node| node.daemon && node.id != runtime.node.me);
    let nodes = running.filter_map(|node| state.nodes.get(&node.id));
    nodes
        .filter_map(|node| Some(OtherMember(node.address, node.public_key.clone()?, node.endpoint.clone()?)))
        .collect()
}

/// All tokens that the state still lists.
pub fn list(runtime: &Runtime) -> Vec<TokenListed> {
    let state = runtime.core.state();
    let now = unix_now();
    let entry = |(id, invite): (&String, &sfha_core::state::Invite)| TokenListed {
        id: id.clone(),
        ip: invite.ip.map(|ip| ip.to_string()),
        expires: rfc3339(invite.expires),
        initiator: state.node_name(invite.initiator),
        state: match &invite.redeemed {
            Some(_) => TokenState::Redeemed,
            None if invite.expires <= now => TokenState::Expired,
            None => TokenState::Open,
        },
        node: invite.redeemed.as_ref().map(|redeemed| state.node_name(redeemed.node)),
    };
    state.invites.iter().map(entry).collect()
}
