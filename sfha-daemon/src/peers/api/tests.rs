use sfha_core::state::Redeemed;

use super::*;
use crate::lock::lock;
use crate::peers::server::stand_in::StandIn;

fn key() -> PrivateKey {
    PrivateKey::generate().unwrap()
}

/// The code of the error; `None` if the request is permitted.
fn refusal(daemon: &StandIn, from: &PrivateKey, request: &Request) -> Option<ErrorCode> {
    daemon.authorise(&from.public(), request).err().map(|failure| failure.code)
}

#[test]
fn only_nodes_may_read_the_state_and_rotate_keys() {
    let daemon = StandIn::new();
    let token = daemon.token("i", [10, 0, 0, 1].into());
    let invite: PrivateKey = token.invite_key.reveal().parse().unwrap();
    let (next, old) = (key(), key());
    for request in [
        Request::State,
        Request::Clock,
        Request::Secret { id: "a".to_owned() },
        Request::RotateKey { step: None, by: None },
        Request::Missed { node: "node2".to_owned(), after: None },
        Request::TestPort { port: 5432, from: [1].into() },
        Request::Connect { port: 5432, to: 1 },
    ] {
        assert_eq!(refusal(&daemon, &daemon.node2, &request), None);
        for other in [&invite, &next, &old] {
            assert_eq!(refusal(&daemon, other, &request), Some(ErrorCode::NotPermitted), "{request:?}");
        }
    }
    let mut state = lock(&daemon.state);
    let node = state.nodes.get_mut(&2).unwrap();
    node.rotation.next_key = Some(next.public().to_string());
    node.rotation.old_key = Some(old.public().to_string());
    drop(state);
    for key in [&daemon.node2, &next, &old] {
        assert_eq!(refusal(&daemon, key, &Request::State), None, "during a rotation");
    }
}

#[test]
fn a_token_admits_one_node_which_may_repeat_its_request_until_it_is_a_member() {
    use ErrorCode::{NotPermitted, TokenForeign, TokenUnknown, TokenUsed};
    let daemon = StandIn::new();
    let token = daemon.token("i", [10, 0, 0, 1].into());
    let invite: PrivateKey = token.invite_key.reveal().parse().unwrap();
    let (own, stranger) = (key(), key());
    let join = |claims: &Claims| {
        Request::Join(Box::new(JoinRequest {
            claims: claims.clone(),
            signature: token.signature.clone(),
            public_key: own.public().to_string(),
            name: "node3".to_owned(),
            endpoint: None,
            lan_address: None,
            by: None,
            round_trip_ms: None,
            format: Release::CURRENT.format(),
            witness: false,
        }))
    };
    let request = join(&token.claims);
    let refusals = || [&invite, &own, &stranger, &daemon.node2].map(|from| refusal(&daemon, from, &request));
    assert_eq!(refusals(), [None, Some(NotPermitted), Some(NotPermitted), Some(NotPermitted)]);

    let redeemed = Some(Redeemed { node: 3, public_key: own.public().to_string() });
    lock(&daemon.state).invites.get_mut("i").unwrap().redeemed = redeemed;
    assert_eq!(refusals(), [Some(TokenUsed), None, Some(TokenUsed), Some(TokenUsed)]);
    lock(&daemon.state).invites.get_mut("i").unwrap().closed = true;
    assert_eq!(refusals(), [Some(TokenUsed); 4]);

    let forged = join(&Claims { invite: "j".to_owned(), ..token.claims.clone() });
    assert_eq!(refusal(&daemon, &invite, &forged), Some(TokenForeign));
    lock(&daemon.state).invites.clear();
    assert_eq!(refusals(), [Some(TokenUnknown); 4], "revoked");
}
