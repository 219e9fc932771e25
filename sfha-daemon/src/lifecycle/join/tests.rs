use std::net::SocketAddr;

use axum::Router;
use axum::routing::post;
use sfha_core::state::token::MeshClaims;

use super::*;
use crate::lock::lock;
use crate::peers::server::stand_in::StandIn;

/// An address of this machine for the initiator, different in each process, because the port is fixed.
fn initiator_ip() -> IpAddr {
    let [.., high, low] = std::process::id().to_be_bytes();
    [127, 77, high, low].into()
}

fn attempt(token: Token) -> Attempt {
    Attempt {
        token,
        name: "node3".to_owned(),
        endpoint: None,
        lan_address: None,
        witness: false,
        timeout: Duration::from_secs(60),
        deadline: Instant::now() + Duration::from_secs(60),
        asked: AtomicBool::new(false),
        path_mtu: OnceLock::new(),
    }
}

/// Asks with the invite's key, as on a LAN. Returns the id of the new node.
async fn ask(attempt: &Attempt, key: &PrivateKey) -> Result<NodeId, ErrorCode> {
    let (invite, until) = (attempt.invite_key().unwrap(), attempt.deadline);
    let member = contact::initiator(&attempt.token).unwrap();
    match attempt
        .ask(&member, &invite, key, until, until, &Progress::new(tokio::sync::mpsc::channel(9).0))
        .await
    {
        Ok(admission) => Ok(admission.node),
        Err(Unanswered::Failure(failure)) => Err(failure.code),
        Err(Unanswered::NotOpened(_)) => Err(ErrorCode::Unreachable),
    }
}

#[tokio::test]
async fn a_join_whose_answer_was_lost_is_repeated_with_the_nodes_own_key() {
    let (daemon, ip) = (StandIn::new(), initiator_ip());
    let _server = daemon.start(SocketAddr::new(ip, MESH_API_PORT));
    let attempt = attempt(daemon.token("i", ip));
    let [own, other] = [(); 2].map(|()| PrivateKey::generate().unwrap());
    assert_eq!(ask(&attempt, &own).await, Ok(3));
    assert_eq!(ask(&attempt, &own).await, Ok(3), "again, with the same key");
    assert_eq!(ask(&attempt, &other).await, Err(ErrorCode::TokenUsed), "with the token only");
    lock(&daemon.state).invites.get_mut("i").unwrap().closed = true;
    assert_eq!(ask(&attempt, &own).await, Err(ErrorCode::TokenUsed), "the node is a member");
}

/// The server answers as sfha 0.1.0 does, and as any program can.
#[tokio::test]
async fn only_a_token_of_the_old_version_lets_an_unauthenticated_initiator_admit() {
    let (daemon, ip) = (StandIn::new(), initiator_ip());
    let state = lock(&daemon.state).clone();
    let admission = Admission {
        node: 7,
        state,
        secret: Secret::default(),
        corosync_key: Secret::default(),
        isolated: false,
        lan_endpoints: [].into(),
    };
    let answer = serde_json::to_value(&admission).unwrap();
    let router = Router::new().route("/v1/join", post(async move || axum::Json(answer)));
    let listener = tokio::net::TcpListener::bind((ip, MESH_API_PORT)).await.unwrap();
    let server = tokio::spawn(async move { axum::serve(listener, router).await });
    let mut attempt = attempt(daemon.token("i", ip));
    attempt.token.claims.mesh = Some(MeshClaims {
        network: "10.100.0.0/24".parse().unwrap(),
        assigned_ip: [10, 100, 0, 3].into(),
        port: 51820,
        mtu: 1420,
    });
    let own = PrivateKey::generate().unwrap();
    assert_eq!(ask(&attempt, &own).await, Err(ErrorCode::Unreachable));
    attempt.token.channel = false;
    assert_eq!(ask(&attempt, &own).await, Ok(7));
    attempt.token.claims.mesh = None;
    assert_eq!(
        ask(&attempt, &own).await,
        Err(ErrorCode::Unreachable),
        "on a LAN, 0.1.0 authenticates itself"
    );
    server.abort();
}
