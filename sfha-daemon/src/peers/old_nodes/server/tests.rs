use std::collections::BTreeSet;

use sfha_core::NodeId;
use sfha_core::state::{Node as StateNode, Redeemed};
use sfha_proto::ErrorCode;

use super::*;
use crate::peers::old_nodes;
use crate::peers::server::stand_in::StandIn;
use crate::storage::config_file::ConfigFile;
use crate::storage::files;
use crate::storage::paths::Paths;

const SECRET: &[u8] = b"the secret of the cluster";

fn address(last: u8) -> IpAddr {
    [10, 0, 0, last].into()
}

/// Node 2 of three, without a file that lists old nodes.
fn node() -> (tempfile::TempDir, Node) {
    let root = tempfile::tempdir().unwrap();
    let mut state = ClusterState::new("prod", "lan", None, StateNode::new("node1", address(1)));
    for number in [2, 3] {
        state.nodes.insert(number.into(), StateNode::new(format!("node{number}"), address(number)));
    }
    let node = Node {
        paths: Paths::under(root.path()),
        me: 2,
        config: ConfigFile::new("prod", "node2", true),
        mesh: None,
        lan_key: None,
        secret: SECRET.to_vec().into(),
        state,
    };
    (root, node)
}

fn runs_old(node: &Node, ids: &[NodeId]) {
    old_nodes::save(&node.paths, &ids.iter().copied().collect::<BTreeSet<_>>()).unwrap();
}

#[test]
fn only_nodes_of_the_old_version_get_the_state_over_http() {
    let (_root, node) = node();
    let may = |last| authorise_state(&node, &node.state, address(last)).is_ok();
    assert!(may(1) && may(3), "just upgraded: the versions of the others are unknown");
    assert!(!may(2), "this node itself");
    assert!(!may(9), "not a member");
    runs_old(&node, &[2, 3]);
    assert!(!may(1) && !may(2) && may(3));
    files::write_atomic(&node.paths.old_nodes(), b"[3", 0o600).unwrap();
    assert!(!may(3), "a damaged file allows nothing");
}

#[test]
fn only_a_daemon_of_the_old_version_has_keys_rotated_over_http() {
    let (_root, node) = node();
    runs_old(&node, &[3]);
    let may = |last, request: &RotateRequest| {
        authorise_rotation(&node, &node.state, address(last), request).is_ok()
    };
    let request = RotateRequest::new("node2", None, SECRET);
    assert!(may(3, &request) && !may(1, &request));
    assert!(!may(3, &RotateRequest::new("node2", None, b"another secret")));
    assert!(!may(3, &RotateRequest::new("node1", None, SECRET)), "for another node");
}

#[test]
fn a_token_is_valid_once_over_http() {
    let daemon = StandIn::new();
    let token = daemon.token("i", address(1));
    let request = JoinRequest {
        claims: token.claims.clone(),
        signature: token.signature.clone(),
        public_key: "own".to_owned(),
        name: "node3".to_owned(),
        endpoint: None,
        lan_address: None,
        by: None,
        round_trip_ms: None,
        format: None,
        witness: false,
    };
    let (_root, mut node) = node();
    runs_old(&node, &[]);
    node.state = crate::lock::lock(&daemon.state).clone();
    node.state.invites.get_mut("i").unwrap().ip = Some(address(3));
    let code = |state: &ClusterState, last| {
        authorise_join(state, SECRET, address(last), &request).map_err(|failure| failure.code)
    };
    assert_eq!(code(&node.state, 3), Ok(()));
    assert_eq!(code(&node.state, 4), Err(ErrorCode::NotPermitted));
    assert!(accepts(&node, &node.state, address(3)) && !accepts(&node, &node.state, address(4)));
    node.state.invites.get_mut("i").unwrap().redeemed =
        Some(Redeemed { node: 3, public_key: "own".to_owned() });
    assert_eq!(code(&node.state, 3), Err(ErrorCode::TokenUsed), "another program may repeat the request");
    assert!(!accepts(&node, &node.state, address(3)));
}
