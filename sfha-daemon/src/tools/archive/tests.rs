use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use sfha_core::ClusterState;
use sfha_core::config::fencing_settings::Agent;
use sfha_core::config::resources::Vip;
use sfha_core::state::{MeshSettings, Node as StateNode};

use super::*;
use crate::io::wireguard::PrivateKey;
use crate::storage::config_file::ConfigFile;
use crate::storage::mesh_file::MeshFile;

/// A member of a cluster of three nodes, in its own folder.
fn member() -> (tempfile::TempDir, Paths) {
    let root = tempfile::tempdir().unwrap();
    let paths = Paths::under(root.path());
    let key = PrivateKey::generate().unwrap();
    let node = |number: u8, key: &PrivateKey| StateNode {
        public_key: Some(key.public().to_string()),
        ..StateNode::new(format!("node{number}"), [10, 100, 0, number].into())
    };
    let mesh = MeshSettings {
        network: "10.100.0.0/24".parse().unwrap(),
        port: 51820,
        mtu: 1420,
        links: sfha_core::state::links::mesh_only(),
    };
    let mut state = ClusterState::new("prod", "lan", Some(mesh), node(1, &key));
    for number in [2, 3] {
        state.nodes.insert(number.into(), node(number, &PrivateKey::generate().unwrap()));
    }
    state.next_node_id = 4;
    let vip = Vip::new("10.0.0.100/24".parse().unwrap());
    state.vips.insert("web".into(), vip);
    store::save_secret(&paths, &[7; 32]).unwrap();
    store::save_keys(&paths, &key).unwrap();
    let address = "10.100.0.1/24".parse().unwrap();
    MeshFile::new("wg-sfha", address, 51820, 1420, None).save(&paths).unwrap();
    store::persist(&paths, &state, 1).unwrap();
    files::write_atomic(&paths.corosync_authkey(), &[9; 256], 0o400).unwrap();
    ConfigFile::new("prod", "node1", true).save(&paths).unwrap();
    (root, paths)
}

fn text(archive: &Archive) -> String {
    serde_json::to_string(archive).unwrap()
}

/// Runs `restore` up to the first change of a unit.
fn stage(text: &str, alone: bool) -> Result<(tempfile::TempDir, Paths, Node), Failure> {
    let root = tempfile::tempdir().unwrap();
    let paths = Paths::under(root.path());
    unpack("b", &read("b", text)?, &paths)?;
    let node = unpacked("b", &paths, alone)?;
    Ok((root, paths, node))
}

#[test]
fn files_are_restored_byte_for_byte_with_their_modes() {
    let (_root, before) = member();
    fs::set_permissions(before.config(), fs::Permissions::from_mode(0o600)).unwrap();
    let archive = make(&before).unwrap();
    assert_eq!((archive.cluster.as_str(), archive.node.as_str()), ("prod", "node1"));
    let (_staged, after, node) = stage(&text(&archive), false).unwrap();
    assert_eq!(node.state.nodes.len(), 3);
    for ((from, _), (to, _)) in contents(&before).into_iter().zip(contents(&after)) {
        assert_eq!(fs::read(&from).ok(), fs::read(&to).ok(), "{}", from.display());
        assert_eq!(files::mode(&from), files::mode(&to), "{}", from.display());
    }
    assert_eq!(files::mode(&after.config()), Some(0o600));
}

#[test]
fn a_node_restored_alone_has_no_other_nodes_and_the_newest_state() {
    let (_root, paths) = member();
    let before = Node::load(&paths).unwrap().unwrap().state;
    let (_staged, after, node) = stage(&text(&make(&paths).unwrap()), true).unwrap();
    assert_eq!(node.state.nodes.keys().collect::<Vec<_>>(), [&1]);
    assert!(node.state.age() > before.age());
    assert!(node.state.corosync.config_version > before.corosync.config_version);
    assert_eq!((node.state.next_node_id, &node.state.vips), (4, &before.vips));
    assert!(node.state.removing.is_empty());
    let conf = fs::read_to_string(after.corosync_conf()).unwrap();
    assert!(conf.contains("nodeid: 1\n") && !conf.contains("nodeid: 2\n"), "{conf}");
    assert!(MeshFile::load(&after).unwrap().unwrap().peers.is_empty());
}

#[test]
fn no_token_from_before_the_backup_is_valid_after_a_restore() {
    let (_root, paths) = member();
    let mut node = Node::load(&paths).unwrap().unwrap();
    let invite = Command::AddInvite {
        id: "old".into(),
        public_key: PrivateKey::generate().unwrap().public().to_string(),
        ip: None,
        expires: i64::MAX,
        endpoint: None,
        initiator: 1,
    };
    node.state.apply(&invite).unwrap();
    store::persist(&paths, &node.state, 1).unwrap();
    let archive = text(&make(&paths).unwrap());
    for alone in [false, true] {
        let (_staged, after, _) = stage(&archive, alone).unwrap();
        assert!(store::load_state(&after).unwrap().unwrap().invites.is_empty(), "alone: {alone}");
    }
    let (_staged, after, _) = stage(&archive, false).unwrap();
    let restored = store::load_state(&after).unwrap().unwrap();
    assert_eq!(restored.age(), node.state.age(), "the state of the other nodes stays as new");
}

#[test]
fn a_damaged_archive_or_an_unknown_file_is_refused() {
    let (_root, paths) = member();
    let good = text(&make(&paths).unwrap());
    let code = |text: &str| stage(text, false).map(drop).unwrap_err();
    assert_eq!(code(&good[..good.len() / 2]).code, ErrorCode::FileInvalid);
    assert_eq!(code(&good.replace("\"format\":1", "\"format\":2")).code, ErrorCode::FileInvalid);
    for path in ["etc/shadow", "../etc/sfha/config.yml", "/etc/shadow", "etc/sfha/../shadow", ""] {
        let failure = code(&good.replace("etc/sfha/cluster.key", path));
        assert_eq!(failure.code, ErrorCode::FileInvalid, "{path}");
        assert!(failure.details["reason"].as_str().unwrap().contains("no file of a node"), "{failure}");
    }
    let without = good.replace("etc/sfha/cluster.key", "var/lib/sfha/endpoints.json");
    assert!(code(&without).details["path"].as_str().unwrap().ends_with("cluster.key"));
}

/// Adds fencing agents with secret files, one of them outside the configuration folder.
fn with_fencing(paths: &Paths) {
    let mut node = Node::load(paths).unwrap().unwrap();
    let agent = |file: &str| Agent {
        program: "fence_ipmilan".into(),
        parameters: Default::default(),
        secrets_file: Some(file.into()),
    };
    let stonith = &mut node.state.stonith;
    stonith.agents.insert("one".into(), agent("/etc/sfha/one.secret"));
    stonith.agents.insert("two".into(), agent("/root/two.secret"));
    // Settings cannot replace a file of the node.
    stonith.agents.insert("three".into(), agent("/etc/sfha/cluster.key"));
    store::persist(paths, &node.state, 1).unwrap();
    files::write_atomic(&paths.etc().join("one.secret"), b"password=hush", 0o600).unwrap();
}

#[test]
fn fencing_secrets_are_included_and_those_in_other_folders_listed() {
    let (_root, before) = member();
    with_fencing(&before);
    let archive = make(&before).unwrap();
    assert_eq!(archive.left_out, [PathBuf::from("/etc/sfha/cluster.key"), "/root/two.secret".into()]);
    let (_staged, after, _) = stage(&text(&archive), false).unwrap();
    let secret = after.etc().join("one.secret");
    assert_eq!(fs::read(&secret).unwrap(), b"password=hush");
    assert_eq!(files::mode(&secret), Some(0o600));
    assert_eq!(fs::read(after.cluster_key()).unwrap(), fs::read(before.cluster_key()).unwrap());
    // Only files that the state in the archive names are accepted.
    let strange = text(&archive).replace("etc/sfha/one.secret", "etc/sfha/four.secret");
    let failure = stage(&strange, false).map(drop).unwrap_err();
    assert!(failure.details["reason"].as_str().unwrap().contains("no file of a node"), "{failure}");
}

#[test]
fn an_archive_cannot_widen_the_mode_of_a_file() {
    let (_root, paths) = member();
    let wide = text(&make(&paths).unwrap()).replace("\"mode\":\"0600\"", "\"mode\":\"0666\"");
    let (_staged, after, _) = stage(&wide, false).unwrap();
    assert_eq!(files::mode(&after.cluster_key()), Some(0o600));
}

#[test]
fn without_a_cluster_there_is_no_archive() {
    let root = tempfile::tempdir().unwrap();
    let outcome = make(&Paths::under(root.path()));
    assert_eq!(outcome.map(drop).unwrap_err().code, ErrorCode::NotConfigured);
}

#[test]
fn a_damaged_file_is_named_with_its_archive() {
    let (_root, staged) = member();
    fs::write(staged.state(), "{").unwrap();
    let failure = unpacked("saved.json", &staged, false).err().unwrap();
    assert_eq!(failure.details["path"], "saved.json:var/lib/sfha/state.json");
}
