//! A stand-in for another node's daemon: the real server with the real permissions, without a core.

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex};

use sfha_core::state::token::{Claims, Initiator, Token};
use sfha_core::state::{Invite, Node as StateNode, Redeemed};
use sfha_core::{ClusterState, NodeId};
use sfha_proto::{Failure, Secret};
use tokio::sync::Semaphore;
use tokio_util::task::AbortOnDropHandle;
use zeroize::Zeroizing;

use super::{Service, serve};
use crate::io::wireguard::{PrivateKey, PublicKey};
use crate::lock::lock;
use crate::peers::api::{Admission, Request, authorise, encode};
use crate::peers::client::Server;

const SECRET: &[u8] = b"the secret of the cluster";

/// Node 1 of a cluster with node 2.
#[derive(Clone)]
pub struct StandIn {
    pub own: PrivateKey,
    pub node2: PrivateKey,
    pub state: Arc<Mutex<ClusterState>>,
    /// Each permitted request waits for one of these.
    pub finish: Arc<Semaphore>,
}

impl StandIn {
    pub fn new() -> Self {
        let [own, node2] = [(); 2].map(|()| PrivateKey::generate().unwrap());
        let node = |name: &str, last, key: &PrivateKey| StateNode {
            public_key: Some(key.public().to_string()),
            ..StateNode::new(name, IpAddr::from([10, 0, 0, last]))
        };
        let mut state = ClusterState::new("prod", "lan", None, node("node1", 1, &own));
        state.nodes.insert(2, node("node2", 2, &node2));
        state.next_node_id = 3;
        let finish = Arc::new(Semaphore::new(Semaphore::MAX_PERMITS));
        Self { own, node2, state: Arc::new(Mutex::new(state)), finish }
    }

    /// Serves until the handle is dropped.
    pub fn start(&self, address: SocketAddr) -> AbortOnDropHandle<()> {
        AbortOnDropHandle::new(tokio::spawn(serve(address, self.clone())))
    }

    /// The same node for a client.
    pub fn at(&self, address: SocketAddr) -> Server {
        Server { address, keys: vec![self.own.public()] }
    }

    /// Creates a token with the invite `id`.
    pub fn token(&self, id: &str, ip: IpAddr) -> Token {
        let key = PrivateKey::generate().unwrap();
        let invite = Invite {
            endpoint: None,
            public_key: key.public().to_string(),
            ip: None,
            expires: i64::MAX,
            initiator: 1,
            redeemed: None,
            closed: false,
        };
        lock(&self.state).invites.insert(id.to_owned(), invite);
        let claims = Claims {
            cluster: "prod".to_owned(),
            initiator: Initiator {
                name: "node1".to_owned(),
                public_key: self.own.public().to_string(),
                endpoint: "192.0.2.1:51820".to_owned(),
                ip,
            },
            mesh: None,
            expires: "2100-01-01T00:00:00Z".to_owned(),
            invite: id.to_owned(),
        };
        Token::new(claims, key.to_base64().into(), SECRET)
    }

    fn admit(&self, invite: &str, public_key: &str) -> Admission {
        let mut state = lock(&self.state);
        let next: NodeId = state.next_node_id;
        let invite = state.invites.get_mut(invite).unwrap();
        let redeemed = Redeemed { node: next, public_key: public_key.to_owned() };
        let node = invite.redeemed.get_or_insert(redeemed).node;
        state.next_node_id = next.max(node + 1);
        Admission {
            node,
            state: state.clone(),
            secret: Secret::default(),
            corosync_key: Secret::default(),
            isolated: false,
            lan_endpoints: [].into(),
        }
    }
}

impl Service for StandIn {
    fn key(&self) -> Option<PrivateKey> {
        Some(self.own.clone())
    }

    fn authorise(&self, from: &PublicKey, request: &Request) -> Result<(), Failure> {
        authorise(&lock(&self.state), SECRET, from, request)
    }

    async fn carry_out(&self, request: Request) -> Zeroizing<Vec<u8>> {
        self.finish.acquire().await.unwrap().forget();
        match request {
            Request::Join(join) => encode(&Ok(self.admit(&join.claims.invite, &join.public_key))),
            Request::State | Request::Projects => encode(&Ok(&*lock(&self.state))),
            Request::Secret { .. }
            | Request::Books
            | Request::Incidents
            | Request::MergeIncidents
            | Request::TestAlert { .. }
            | Request::LanEndpoint
            | Request::TestPort { .. }
            | Request::Connect { .. }
            | Request::Inspect(_)
            | Request::Stream(_) => encode(&Ok(())),
            Request::Clock => encode(&Ok(crate::clock::unix_now())),
            Request::Missed { .. } => encode(&Ok([(); 0])),
            Request::RotateKey { .. } => encode(&Ok(self.own.public())),
        }
    }
}
