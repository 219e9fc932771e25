//! The requests between daemons, and who may send them. The client's key decides: that of an invite may join, that of a
//! node may read the state, the history, the secret and the logs of services, test a port or a check, open a stream,
//! and have this node's key rotated.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use sfha_core::state::Invite;
use sfha_core::state::token::{Claims, verify};
use sfha_core::{ClusterState, Command, NodeId};
use sfha_proto::compat::Release;
use sfha_proto::history::Author;
use sfha_proto::message::RotateStep;
use sfha_proto::{ErrorCode, Failure, Secret, secret};
use tokio::net::UnixStream;
use tracing::{info, warn};
use zeroize::Zeroizing;

use crate::actuators::compose::Books;
use crate::background::latency;
use crate::clock::unix_now;
use crate::engine::author::{Operator, on_behalf_of};
use crate::engine::event_loop::CoreHandle;
use crate::engine::history::History;
use crate::error::describe;
use crate::io::corosync::Corosync;
use crate::io::wireguard::{PrivateKey, PublicKey};
use crate::mesh::MeshHandle;
use crate::peers::alerts::Alerts;
use crate::peers::inspect::Question;
use crate::peers::port_test::PortTest;
use crate::peers::rotation::Rotator;
use crate::peers::server::Service;
use crate::peers::stream::Purpose;
use crate::peers::{join_turn, lan_endpoints, volumes};
use crate::storage::config_file::ConfigFile;
use crate::storage::files;
use crate::storage::store::Node;

/// A request.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Request {
    /// Admits a node. The answer is an [`Admission`].
    Join(Box<JoinRequest>),
    /// The answer is the [`ClusterState`].
    State,
    /// The answer is the node's wall clock, in seconds since 1970.
    Clock,
    /// Rotates the key of the node that receives this. The answer is its public key after that.
    RotateKey {
        /// Do only this step.
        step: Option<RotateStep>,
        /// The operator who asked for it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        by: Option<Author>,
    },
    /// The answer is the cluster's secret with this id, in base64, if the node has it.
    Secret {
        /// As the state names it.
        id: String,
    },
    /// The answer is the versions of the Compose projects that run there.
    Projects,
    /// The answer is what the node knows of the data that Compose projects have outside their replicated folders.
    Books,
    /// The answer is the node's book of incidents.
    Incidents,
    /// The sender's book has changed. The answer is empty.
    MergeIncidents,
    /// The answer is why a test message could not be sent, if it could not.
    TestAlert {
        /// The name of the target.
        name: String,
    },
    /// The answer is the node's endpoint on its LAN, if it has one.
    LanEndpoint,
    /// The answer is a list of the events that a node has missed.
    Missed {
        /// Its name.
        node: String,
        /// It has those up to this epoch.
        after: Option<u64>,
    },
    /// The answer is whether other nodes reach this one, if that can be tested.
    TestPort {
        /// Of TCP.
        port: u16,
        /// These nodes.
        from: BTreeSet<NodeId>,
    },
    /// The answer is whether this node reaches another one, if it knows that node.
    Connect {
        /// Of TCP.
        port: u16,
        /// That node.
        to: NodeId,
    },
    /// The answer depends on the question.
    Inspect(Question),
    /// After an empty answer, the channel carries a [`stream`](super::stream).
    Stream(Purpose),
}

/// What a joining node sends.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct JoinRequest {
    /// The content of the token.
    pub claims: Claims,
    /// The token's signature.
    pub signature: String,
    /// The joiner's own public key, base64.
    pub public_key: String,
    /// The joiner's name.
    pub name: String,
    /// The joiner's endpoint; if absent, the source address of its packets.
    pub endpoint: Option<String>,
    /// The joiner's address on the LAN, if any.
    #[serde(default)]
    pub lan_address: Option<IpAddr>,
    /// The operator who ran `sfha join`, according to the joiner.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub by: Option<Author>,
    /// From the joiner to this node, in milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub round_trip_ms: Option<u32>,
    /// The newest format of the state that the joiner reads.
    #[serde(default)]
    pub format: u32,
    /// The joiner is a witness from the start, so that it never gets a copy of any data.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub witness: bool,
}

/// Everything a member needs.
#[derive(Clone, Serialize, Deserialize)]
pub struct Admission {
    /// Id of the new node.
    pub node: NodeId,
    /// The replicated state, with the new node in it.
    pub state: ClusterState,
    /// The secret that signs tokens, base64.
    #[serde(serialize_with = "secret::reveal")]
    pub secret: Secret<String>,
    /// Corosync's key, base64.
    #[serde(serialize_with = "secret::reveal")]
    pub corosync_key: Secret<String>,
    /// The mesh is isolated on the node that admits it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub isolated: bool,
    /// The endpoints of the members on their LANs.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub lan_endpoints: BTreeMap<NodeId, SocketAddr>,
}

/// The dependencies of the API.
#[derive(Clone)]
pub struct Api {
    /// This node.
    pub node: Arc<Node>,
    /// The core.
    pub core: CoreHandle,
    /// The mesh; `None` for a cluster on the LAN.
    pub mesh: Option<MeshHandle>,
    /// Reloads `corosync.conf` after a join.
    pub corosync: Arc<Corosync>,
    /// Rotates this node's key when another node requests it.
    pub rotator: Option<Arc<Rotator>>,
    /// Past events, for nodes that were away.
    pub history: History,
    /// This node's book of incidents, from which alerts are sent.
    pub incidents: tokio::sync::watch::Sender<sfha_core::alerts::Book>,
}

impl Service for Api {
    fn key(&self) -> Option<PrivateKey> {
        self.mesh.as_ref().map(MeshHandle::key).or_else(|| self.node.lan_key.clone())
    }

    fn authorise(&self, from: &PublicKey, request: &Request) -> Result<(), Failure> {
        let outcome = authorise(&self.core.state(), self.node.secret.own().reveal(), from, request);
        if let (Request::Join(_), Err(failure)) = (request, &outcome) {
            warn!(%from, %failure, "join refused");
        }
        outcome
    }

    async fn carry_out(&self, request: Request) -> Zeroizing<Vec<u8>> {
        match request {
            Request::Join(request) => encode(&self.admit(*request).await),
            Request::State => encode(&Ok(&*self.core.state())),
            Request::Clock => encode(&Ok(unix_now())),
            Request::RotateKey { step, by } => {
                encode(&on_behalf_of(by.map(Operator::from), self.rotate_key(step)).await)
            }
            Request::Projects => encode(&Ok(super::projects::running(&self.core.state()))),
            Request::Books => encode(&Ok(Books::shared(&self.core.state()))),
            Request::Incidents => encode(&Ok(&*self.incidents.borrow())),
            Request::MergeIncidents => {
                // Merge in a task of its own:
                // the merge asks the other nodes, so it must not occupy a slot for requests.
                let alerts = Alerts::of(self);
                tokio::spawn(async move { alerts.merge().await });
                encode(&Ok(()))
            }
            Request::TestAlert { name } => encode(&Box::pin(Alerts::of(self).test_here(&name)).await),
            Request::LanEndpoint => encode(&Ok(self.mesh.as_ref().and_then(MeshHandle::lan_endpoint))),
            Request::Secret { id } => {
                let text =
                    self.node.secret.find(&id).map(|secret| Zeroizing::new(STANDARD.encode(secret.reveal())));
                encode(&Ok(text.as_ref().map(|text| text.as_str())))
            }
            Request::Missed { node, after } => encode(&Ok(self.history.missed_by(&node, after))),
            Request::TestPort { port, from } => encode(&Ok(self.port_test().is_reached(port, &from).await)),
            Request::Connect { port, to } => encode(&Ok(self.port_test().reaches(port, to).await)),
            Request::Inspect(question) => encode(&question.answer(&self.node, &self.core.state()).await),
            Request::Stream(_) => encode::<()>(&Err(ErrorCode::UnknownMethod.into())),
        }
    }

    async fn open_stream(&self, purpose: Purpose) -> Result<UnixStream, Failure> {
        match purpose {
            Purpose::Image(id) => super::images::serve(&self.core.state(), &id).await,
            Purpose::Volume(name) => volumes::connect_here(&name).await,
        }
    }
}

impl Api {
    fn port_test(&self) -> PortTest {
        PortTest { state: self.core.state(), me: self.node.me, key: self.key() }
    }

    /// Admits the node that has sent an authorised request.
    async fn admit(&self, request: JoinRequest) -> Result<Admission, Failure> {
        // The joiner can only speak for its own users.
        let by = request.by.clone().map(|by| Author { node: request.name.clone(), ..by });
        let outcome = on_behalf_of(by.map(Operator::from), self.add_node(&request)).await;
        if let Some(failure) = outcome.as_ref().err().filter(|failure| !join_turn::will_pass(failure)) {
            warn!(name = request.name, %failure, "join failed");
        }
        outcome
    }

    async fn add_node(&self, request: &JoinRequest) -> Result<Admission, Failure> {
        let state = self.core.state();
        let invite = state.invites.get(&request.claims.invite).ok_or(ErrorCode::TokenUnknown)?;
        let seen = match &self.mesh {
            Some(mesh) => mesh.endpoint_of(&invite.public_key).await,
            None => None,
        };
        let turn = match invite.redeemed {
            Some(_) => None,
            None => Some(join_turn::take().await?),
        };
        if turn.is_some() {
            self.prepare_for(request).await?;
        }
        // Ask the members for their LAN endpoints in parallel, while the command is on its way.
        let lan_endpoints = tokio::spawn(lan_endpoints::collect(self.clone()));
        let add = Command::AddNode {
            invite: request.claims.invite.clone(),
            name: request.name.clone(),
            public_key: request.public_key.clone(),
            endpoint: request.endpoint.clone().or(invite.endpoint.clone()).or(seen.map(|it| it.to_string())),
            lan_address: request.lan_address,
            witness: request.witness,
            now: unix_now(),
        };
        match self.core.propose(add).await {
            // The same joiner repeats a request whose answer was lost.
            Err(failure) if failure.code == ErrorCode::AlreadySo => {}
            other => other.map_err(|failure| join_turn::explain(&self.core, failure))?,
        }
        if let Some(turn) = turn {
            turn.keep_until_started(&self.core, request.name.clone());
        }
        // All members have written the new corosync.conf by now; one reload applies it everywhere.
        self.corosync
            .reload()
            .await
            .map_err(|error| Failure::new(ErrorCode::CorosyncFailed).with("cause", describe(&error)))?;
        let state = self.core.state();
        let admitted = state.invites.get(&request.claims.invite).and_then(|invite| invite.redeemed.as_ref());
        let node = admitted.ok_or(ErrorCode::TokenUnknown)?.node;
        let path = self.node.paths.corosync_authkey();
        let key = files::read_secret(&path)?.ok_or_else(|| files::invalid(&path, "missing"))?;
        info!(name = request.name, node, "node admitted");
        Ok(Admission {
            node,
            state: (*state).clone(),
            secret: STANDARD.encode(self.node.secret.own().reveal()).into(),
            corosync_key: STANDARD.encode(&*key).into(),
            isolated: matches!(ConfigFile::load(&self.node.paths), Ok(Some(file)) if file.isolated == Some(true)),
            lan_endpoints: lan_endpoints.await.unwrap_or_default(),
        })
    }

    /// Adapts the cluster to a node before it counts: a distant one may never enter a ring with short timeouts.
    async fn prepare_for(&self, request: &JoinRequest) -> Result<(), Failure> {
        let state = self.core.state();
        if Release::of_format(request.format) < state.needed_release() {
            return Err(ErrorCode::NodeOutdated.into());
        }
        if let Some(time) = request.round_trip_ms
            && let Err(failure) = latency::choose_profile(&self.core, state.nodes.len() + 1, time).await
        {
            warn!(name = request.name, %failure, "profile not changed for a distant node");
        }
        Ok(())
    }

    /// Rotates this node's key for another node.
    async fn rotate_key(&self, step: Option<RotateStep>) -> Result<String, Failure> {
        let rotator = self.rotator.as_ref().ok_or(ErrorCode::NotConfigured)?;
        info!(?step, "key rotation requested by another node");
        let outcome = rotator.run(step).await;
        if let Err(failure) = &outcome {
            warn!(%failure, "key rotation failed");
        }
        outcome
    }
}

/// Checks whether the owner of a key may send a request.
pub(super) fn authorise(
    state: &ClusterState,
    secret: &[u8],
    from: &PublicKey,
    request: &Request,
) -> Result<(), Failure> {
    let from = from.to_string();
    match request {
        Request::Join(request) => {
            let invite = find_invite(state, secret, request)?;
            match &invite.redeemed {
                // If the answer to a join is lost, the node may repeat the request until it is a member.
                Some(redeemed) if !invite.closed && redeemed.public_key == from => Ok(()),
                Some(redeemed) => Err(token_used(state, redeemed.node)),
                None if invite.public_key == from => Ok(()),
                None => Err(not_permitted(from)),
            }
        }
        Request::State
        | Request::Clock
        | Request::Projects
        | Request::Books
        | Request::Incidents
        | Request::MergeIncidents
        | Request::TestAlert { .. }
        | Request::LanEndpoint
        | Request::Inspect(_)
        | Request::Secret { .. }
        | Request::RotateKey { .. }
        | Request::Missed { .. }
        | Request::TestPort { .. }
        | Request::Stream(_)
        | Request::Connect { .. } => state.node_of_key(&from).map(drop).ok_or_else(|| not_permitted(from)),
    }
}

/// The invite for which a valid token was created.
///
/// # Errors
/// `token-foreign`, `token-unknown`.
fn find_invite<'a>(
    state: &'a ClusterState,
    secret: &[u8],
    request: &JoinRequest,
) -> Result<&'a Invite, Failure> {
    if !verify(&request.claims, &request.signature, secret) || request.claims.cluster != state.cluster {
        return Err(ErrorCode::TokenForeign.into());
    }
    state.invites.get(&request.claims.invite).ok_or_else(|| ErrorCode::TokenUnknown.into())
}

fn token_used(state: &ClusterState, by: NodeId) -> Failure {
    Failure::new(ErrorCode::TokenUsed).with("node", state.node_name(by))
}

fn not_permitted(user: String) -> Failure {
    Failure::new(ErrorCode::NotPermitted).with("user", user)
}

/// An answer as it is sent.
pub(super) fn encode<T: Serialize>(outcome: &Result<T, Failure>) -> Zeroizing<Vec<u8>> {
    // Maps have only strings as keys, so this cannot fail.
    Zeroizing::new(serde_json::to_vec(outcome).unwrap_or_default())
}

#[cfg(test)]
mod tests;
