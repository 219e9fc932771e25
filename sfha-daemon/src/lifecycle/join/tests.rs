use std::net::SocketAddr;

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

#[tokio::test]
async fn a_server_without_the_key_that_the_token_names_is_not_asked() {
    let (daemon, ip) = (StandIn::new(), initiator_ip());
    let mut attempt = attempt(daemon.token("i", ip));
    attempt.token.claims.mesh = Some(MeshClaims {
        network: "10.100.0.0/24".parse().unwrap(),
        assigned_ip: [10, 100, 0, 3].into(),
        port: 51820,
        mtu: 1420,
    });
    attempt.token.channel = false;
    let _server = StandIn::new().start(SocketAddr::new(ip, MESH_API_PORT));
    assert_eq!(ask(&attempt, &PrivateKey::generate().unwrap()).await, Err(ErrorCode::Unreachable));
    assert!(!attempt.asked.load(Ordering::Relaxed));
}
