//! Join tokens. Some seconds after a token was made, a new node uses it.

use jiff::{SignedDuration, Timestamp};
use sfha_core::refusal::invalid;
use sfha_core::state::Invite;
use sfha_core::state::command::rfc3339;
use sfha_core::{Command, NodeId};
use sfha_proto::mesh::{TokenListed, TokenMade, TokenState};
use sfha_proto::message::TokenParams;
use sfha_proto::{ErrorCode, Failure, SCHEMA};

use super::start::{endpoint, key};
use super::world::{HERE, World};

/// Time from the making of a token until its node uses it, and from then until the node is a member.
const TOKEN_USED_AFTER: SignedDuration = SignedDuration::from_secs(9);
const MEMBER_AFTER: SignedDuration = SignedDuration::from_secs(3);

/// A node that joins.
pub struct Joining {
    token: String,
    made: Timestamp,
    /// Its id, once it has used the token.
    node: Option<NodeId>,
}

impl World {
    pub fn new_key(&mut self) -> String {
        self.keys += 1;
        key(self.keys)
    }

    /// The command that makes a token, and the id of the token.
    pub fn make_token(&mut self, params: &TokenParams) -> Result<(Command, String), Failure> {
        let ip =
            params.ip.as_ref().map(|ip| ip.parse().map_err(|_| invalid("ip", ip, "address"))).transpose()?;
        let public_key = self.new_key();
        let id = format!("d3m0{:04x}", self.keys);
        let expires = self.now.as_second().saturating_add_unsigned(params.expires_s.unwrap_or(3600));
        Ok((
            Command::AddInvite { id: id.clone(), public_key, ip, expires, endpoint: None, initiator: HERE },
            id,
        ))
    }

    /// The members know of the token.
    pub fn token_made(&mut self, id: &str) -> Result<TokenMade, Failure> {
        let invite = self.state().invites.get(id).ok_or(ErrorCode::TokenUnknown)?;
        let made = TokenMade {
            schema: SCHEMA,
            // As long as a real token.
            token: format!("sfha-join://{}", "eyJ2IjoxLCJkZW1vIjp0cnVlfQ".repeat(22)),
            id: id.to_owned(),
            ip: invite.ip.map(|ip| ip.to_string()),
            expires: rfc3339(invite.expires),
        };
        self.joining.push(Joining { token: id.to_owned(), made: self.now, node: None });
        Ok(made)
    }

    pub fn tokens(&self) -> Vec<TokenListed> {
        let state = self.state();
        let listed = |(id, invite): (&String, &Invite)| TokenListed {
            id: id.clone(),
            ip: invite.ip.map(|ip| ip.to_string()),
            expires: rfc3339(invite.expires),
            initiator: state.node_name(invite.initiator),
            state: if invite.redeemed.is_some() { TokenState::Redeemed } else { TokenState::Open },
            node: invite.redeemed.as_ref().map(|redeemed| state.node_name(redeemed.node)),
        };
        state.invites.iter().map(listed).collect()
    }

    pub fn is_joining(&self, node: NodeId) -> bool {
        self.joining.iter().any(|new| new.node == Some(node))
    }

    pub fn let_nodes_join(&mut self) {
        for mut new in std::mem::take(&mut self.joining) {
            let age = self.now.duration_since(new.made);
            if new.node.is_none() && age >= TOKEN_USED_AFTER {
                new.node = self.admit(&new.token);
                if new.node.is_none() {
                    continue;
                }
            }
            match new.node {
                Some(node) if age >= TOKEN_USED_AFTER + MEMBER_AFTER => self.boot(node),
                _ => self.joining.push(new),
            }
        }
    }

    /// A new node uses a token. Returns its id, unless the cluster refuses it.
    fn admit(&mut self, token: &str) -> Option<NodeId> {
        let id = self.state().next_node_id;
        let public_key = self.new_key();
        self.propose(Command::AddNode {
            invite: token.to_owned(),
            name: format!("node{id}"),
            public_key,
            endpoint: Some(endpoint(id)),
            lan_address: None,
            witness: false,
            now: self.now.as_second(),
        });
        self.agree();
        let admitted = self.state().nodes.contains_key(&id);
        if admitted {
            self.group.add(id);
        }
        admitted.then_some(id)
    }
}
