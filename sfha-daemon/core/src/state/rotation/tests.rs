use proptest::prelude::*;

use super::*;
use crate::state::MeshSettings;
use crate::state::command::Command;
use crate::state::mesh::wanted_peers;

/// A key of 32 equal bytes.
fn key(byte: u8) -> String {
    STANDARD.encode([byte; 32])
}

fn node(name: &str, host: u8) -> Node {
    Node {
        priority: crate::config::resources::DEFAULT_PRIORITY,
        site: None,
        witness: false,
        name: name.into(),
        address: [10, 100, 0, host].into(),
        public_key: Some(key(host)),
        endpoint: Some(format!("192.0.2.{host}:51820")),
        standby: false,
        lan_address: None,
        rotation: Rotation::default(),
    }
}

fn cluster() -> ClusterState {
    let mesh = MeshSettings {
        network: "10.100.0.0/24".parse().unwrap(),
        port: 51820,
        mtu: 1420,
        links: crate::state::links::mesh_only(),
    };
    let mut state = ClusterState::new("prod", "lan", Some(mesh), node("node1", 1));
    state.nodes.insert(2, node("node2", 2));
    state
}

fn prepare(byte: u8) -> Command {
    Command::PrepareKey { node: 2, public_key: key(byte) }
}

fn confirm(byte: u8) -> Command {
    Command::ConfirmKey { node: 2, public_key: key(byte) }
}

fn commit(byte: u8) -> Command {
    Command::CommitKey { node: 2, public_key: key(byte) }
}

fn cleanup(byte: u8) -> Command {
    Command::CleanupKey { node: 2, public_key: key(byte) }
}

fn after(commands: &[Command]) -> ClusterState {
    let mut state = cluster();
    for command in commands {
        state.apply(command).unwrap();
    }
    state
}

fn code(state: &mut ClusterState, command: &Command) -> ErrorCode {
    let before = state.clone();
    let failure = state.apply(command).unwrap_err();
    assert_eq!(*state, before, "a refused command changes nothing");
    failure.code
}

/// The keys of node 2 as seen by node 1: the one with the address, and those with keepalives.
fn seen(state: &ClusterState, shaken: &[(u8, u64)]) -> (u8, Vec<u8>) {
    let shaken = shaken.iter().map(|(byte, at)| (key(*byte), *at)).collect();
    let peers = wanted_peers(state, 1, &current(state, &shaken), &BTreeMap::new(), 0);
    let byte = |peer: &WantedPeer| STANDARD.decode(&peer.public_key).unwrap()[0];
    let carriers: Vec<u8> = peers.iter().filter(|peer| !peer.allowed_ips.is_empty()).map(byte).collect();
    assert_eq!(carriers.len(), 1, "one peer has the address: {peers:?}");
    assert!(peers.iter().all(|peer| peer.endpoint.is_some()));
    (carriers[0], peers.iter().filter(|peer| peer.keepalive.is_some()).map(byte).collect())
}

#[test]
fn the_steps_of_a_rotation_are_accepted_in_order_only() {
    let mut state = cluster();
    assert_eq!(code(&mut state, &confirm(9)), ErrorCode::WrongStep);
    assert_eq!(code(&mut state, &commit(9)), ErrorCode::WrongStep);
    assert_eq!(code(&mut state, &cleanup(2)), ErrorCode::AlreadySo);
    state.apply(&prepare(9)).unwrap();
    // Repeated until all nodes have acknowledged it.
    state.apply(&prepare(9)).unwrap();
    assert_eq!(code(&mut state, &commit(9)), ErrorCode::WrongStep, "not every node knows it");
    state.apply(&confirm(9)).unwrap();
    assert_eq!(code(&mut state, &prepare(9)), ErrorCode::AlreadySo);
    assert_eq!(code(&mut state, &confirm(9)), ErrorCode::AlreadySo);
    assert_eq!(code(&mut state, &commit(8)), ErrorCode::WrongStep, "another key than the prepared one");
    state.apply(&commit(9)).unwrap();
    assert_eq!(code(&mut state, &commit(9)), ErrorCode::AlreadySo);
    assert_eq!(code(&mut state, &cleanup(9)), ErrorCode::AlreadySo, "the key in use cannot be deleted");
    state.apply(&cleanup(2)).unwrap();
    assert_eq!(state.nodes[&2], Node { public_key: Some(key(9)), ..node("node2", 2) });
}

#[test]
fn a_lost_key_can_be_replaced_by_another_one() {
    let mut state = after(&[prepare(9), confirm(9), prepare(8)]);
    assert_eq!(code(&mut state, &commit(8)), ErrorCode::WrongStep, "only the lost key is confirmed");
    assert_eq!(state.key_user(&key(9)), None);
    // After a commit as well.
    let mut state = after(&[prepare(9), confirm(9), commit(9), prepare(8), confirm(8), commit(8)]);
    assert_eq!(state.nodes[&2].rotation.old_key, Some(key(9)));
    state.apply(&cleanup(9)).unwrap();
}

#[test]
fn a_key_has_one_owner() {
    let mut state = after(&[prepare(9), confirm(9), commit(9)]);
    let invite = |id: &str, byte| Command::AddInvite {
        id: id.into(),
        public_key: key(byte),
        ip: None,
        expires: 100,
        endpoint: None,
        initiator: 1,
    };
    state.apply(&invite("i", 7)).unwrap();
    state.apply(&prepare(6)).unwrap();
    let other = |byte| Command::PrepareKey { node: 1, public_key: key(byte) };
    for taken in [1, 2, 6, 7, 9] {
        assert_eq!(code(&mut state, &other(taken)), ErrorCode::AlreadyExists, "{taken}");
        if taken != 7 {
            assert_eq!(code(&mut state, &invite("j", taken)), ErrorCode::AlreadyExists, "{taken}");
        }
        let join = Command::AddNode {
            invite: "i".into(),
            name: "node3".into(),
            public_key: key(taken),
            endpoint: None,
            lan_address: None,
            witness: false,
            now: 0,
        };
        assert_eq!(code(&mut state, &join), ErrorCode::AlreadyExists, "{taken}");
    }
    for wrong in ["", "key", &key(5)[1..]] {
        let command = Command::PrepareKey { node: 2, public_key: wrong.into() };
        assert_eq!(code(&mut state, &command), ErrorCode::InvalidParameter, "{wrong}");
    }
    assert_eq!(code(&mut state, &Command::PrepareKey { node: 5, public_key: key(5) }), ErrorCode::NotFound);
}

#[test]
fn a_commit_deletes_the_nodes_open_invites() {
    let mut state = cluster();
    for (id, initiator) in [("mine", 2), ("used", 2), ("theirs", 1)] {
        let public_key = key(id.len() as u8 + 20);
        let add = Command::AddInvite {
            id: id.into(),
            public_key,
            ip: None,
            expires: 100,
            endpoint: None,
            initiator,
        };
        state.apply(&add).unwrap();
    }
    let join = Command::AddNode {
        invite: "used".into(),
        name: "node3".into(),
        public_key: key(3),
        endpoint: None,
        lan_address: None,
        witness: false,
        now: 0,
    };
    for command in [join, prepare(9), confirm(9), commit(9)] {
        state.apply(&command).unwrap();
    }
    assert_eq!(state.invites.keys().collect::<Vec<_>>(), ["theirs", "used"]);
}

#[test]
fn the_key_with_the_latest_handshake_gets_the_address() {
    let plain = cluster();
    assert_eq!(seen(&plain, &[(2, 10)]), (2, vec![2]));
    let prepared = after(&[prepare(9)]);
    assert_eq!(seen(&prepared, &[]), (2, vec![2]));
    assert_eq!(seen(&prepared, &[(2, 10)]), (2, vec![2]));
    // This node has missed the commit.
    assert_eq!(seen(&prepared, &[(2, 10), (9, 11)]), (9, vec![9]));
    let committed = after(&[prepare(9), confirm(9), commit(9)]);
    assert_eq!(seen(&committed, &[]), (2, vec![2]));
    assert_eq!(seen(&committed, &[(2, 10)]), (2, vec![2]), "the node has not changed its private key yet");
    assert_eq!(seen(&committed, &[(2, 10), (9, 10)]), (9, vec![9]), "within one second");
    assert_eq!(seen(&committed, &[(2, 10), (9, 11)]), (9, vec![9]));
    assert_eq!(seen(&committed, &[(2, 12), (9, 11)]), (2, vec![2]), "the node returned to its old key");
    let again = after(&[prepare(9), confirm(9), commit(9), prepare(8)]);
    assert_eq!(seen(&again, &[(2, 10), (9, 11)]), (9, vec![9]));
    assert_eq!(seen(&again, &[(2, 10), (9, 11), (8, 12)]), (8, vec![8]));
    let clean = after(&[prepare(9), confirm(9), commit(9), cleanup(2)]);
    assert_eq!(seen(&clean, &[]), (9, vec![9]));
}

#[test]
fn a_peer_starts_the_handshake_if_the_node_with_the_new_key_does_not() {
    let state = after(&[prepare(9), confirm(9), commit(9)]);
    let at = |millis: u64| Time::from_micros(millis * 1000);
    let mut handshakes = HandshakeWatch::default();
    let update = |handshakes: &mut HandshakeWatch, state: &ClusterState, shaken: &[(u8, u64)], now| {
        let shaken: BTreeMap<String, u64> = shaken.iter().map(|(byte, at)| (key(*byte), *at)).collect();
        handshakes.update(state, 1, &current(state, &shaken), at(now));
        let called = handshakes.overdue(state, 1, &shaken, 1000, at(now));
        let called: Vec<u8> = called.iter().map(|key| STANDARD.decode(key).unwrap()[0]).collect();
        (handshakes.expects(at(now)), called)
    };
    assert_eq!(update(&mut handshakes, &cluster(), &[(2, 990)], 0), (false, vec![]));
    assert_eq!(update(&mut handshakes, &state, &[(2, 990)], 100), (true, vec![]));
    assert_eq!(update(&mut handshakes, &state, &[(2, 990)], 299), (true, vec![]));
    assert_eq!(update(&mut handshakes, &state, &[(2, 990)], 300), (true, vec![9]));
    assert_eq!(update(&mut handshakes, &state, &[(2, 990)], 5100), (false, vec![9]));
    assert_eq!(update(&mut handshakes, &state, &[(2, 990), (9, 995)], 5200), (false, vec![]));
    // No recent handshake, or none since this node booted: both keys are tried.
    assert_eq!(update(&mut handshakes, &state, &[(2, 700), (9, 800)], 5300), (false, vec![2, 9]));
    assert_eq!(update(&mut handshakes, &after(&[prepare(9)]), &[], 5400), (false, vec![2, 9]));
    // A node does not wait for its own key.
    let mut own = HandshakeWatch::default();
    own.update(&state, 2, &BTreeSet::new(), at(0));
    assert!(!own.expects(at(0)));
    let mut peers = wanted_peers(&state, 1, &BTreeSet::new(), &BTreeMap::new(), 0);
    call(&mut peers, &BTreeSet::from([key(9)]));
    assert!(peers.iter().all(|peer| peer.keepalive == Some(KEEPALIVE_S)));
}

#[test]
fn an_unanswered_handshake_is_retried_before_wireguard_would_do_so() {
    let state = after(&[prepare(9), confirm(9), commit(9)]);
    let retries = |answers_at: u64| -> Vec<u64> {
        let mut handshakes = HandshakeWatch::default();
        let times = (0..20_000).step_by(5).filter(|millis| {
            let now = Time::from_micros(millis * 1000);
            let shaken = if *millis < answers_at { (2, 10) } else { (9, 11) };
            handshakes.update(&state, 1, &current(&state, &BTreeMap::from([(key(shaken.0), shaken.1)])), now);
            let keys = handshakes.unanswered(now);
            assert!(keys.iter().all(|retried| *retried == key(9)), "only keys that are not in use");
            !keys.is_empty()
        });
        times.collect()
    };
    assert_eq!(retries(u64::MAX), [600, 1200, 2400, 4800]);
    assert_eq!(retries(1000), [600]);
    assert!(retries(500).is_empty());
}

#[test]
fn the_next_step_depends_on_the_state_and_the_keys_present() {
    let plain = cluster();
    let prepared = after(&[prepare(9)]);
    let known = after(&[prepare(9), confirm(9)]);
    let committed = after(&[prepare(9), confirm(9), commit(9)]);
    let clean = after(&[prepare(9), confirm(9), commit(9), cleanup(2)]);
    // State, key in use, key in the file, whether to begin a rotation; expected step.
    let table = [
        (&plain, 2, None, false, Next::Nothing),
        (&plain, 2, None, true, Next::Make),
        (&plain, 2, Some(9), false, Next::Nothing),
        (&plain, 2, Some(9), true, Next::Prepare(key(9))),
        (&prepared, 2, Some(9), false, Next::Prepare(key(9))),
        (&prepared, 2, None, false, Next::Make),
        (&prepared, 2, Some(8), false, Next::Prepare(key(8))),
        (&known, 2, Some(9), false, Next::Commit(key(9))),
        (&known, 2, Some(9), true, Next::Commit(key(9))),
        (&known, 2, None, false, Next::Make),
        (&committed, 2, Some(9), false, Next::Switch),
        (&committed, 9, None, false, Next::Cleanup(key(2))),
        (&committed, 9, None, true, Next::Cleanup(key(2))),
        (&clean, 9, None, false, Next::Nothing),
        // The file of the new key was lost after the commit.
        (&committed, 2, None, false, Next::Make),
        (&committed, 2, Some(8), false, Next::Prepare(key(8))),
        // The node has switched its key, but the commit was lost with the others' disks.
        (&known, 9, None, false, Next::Commit(key(9))),
        (&prepared, 9, None, false, Next::Prepare(key(9))),
    ];
    for (line, (state, used, spare, begin, expected)) in table.into_iter().enumerate() {
        let spare = spare.map(key);
        assert_eq!(next(&state.nodes[&2], &key(used), spare.as_deref(), begin), expected, "line {line}");
    }
}

proptest! {
    /// After any interruption or loss of the key file, the rotation ends with one new key, in use and known to all.
    #[test]
    fn an_interrupted_rotation_can_always_be_completed(
        losses in proptest::collection::vec(prop::option::of(0..3u8), 0..12),
    ) {
        let mut state = cluster();
        let (mut used, mut spare, mut fresh) = (key(2), None::<String>, 100u8);
        let mut losses = losses.into_iter();
        let mut begin = true;
        for _ in 0..60 {
            let next = next(&state.nodes[&2], &used, spare.as_deref(), begin);
            match next.clone() {
                Next::Make => {
                    fresh += 1;
                    spare = Some(key(fresh));
                }
                Next::Prepare(public_key) => {
                    state.apply(&Command::PrepareKey { node: 2, public_key: public_key.clone() }).unwrap();
                    // Interrupted before all nodes had confirmed the key.
                    if losses.next().flatten() != Some(0) {
                        state.apply(&Command::ConfirmKey { node: 2, public_key }).unwrap();
                    }
                    begin = false;
                }
                Next::Commit(public_key) => {
                    state.apply(&Command::CommitKey { node: 2, public_key }).unwrap();
                }
                Next::Switch => used = spare.take().unwrap(),
                Next::Cleanup(public_key) => {
                    state.apply(&Command::CleanupKey { node: 2, public_key }).unwrap();
                }
                Next::Nothing => break,
            }
            if losses.next().flatten() == Some(1) {
                spare = None;
            }
        }
        let node = &state.nodes[&2];
        prop_assert!(node.rotation.is_none(), "{node:?}");
        prop_assert_eq!(node.public_key.as_ref(), Some(&used));
        prop_assert_ne!(&used, &key(2));
    }
}
