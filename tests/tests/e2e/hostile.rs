//! Several attacks at once: the cluster keeps working, and the attackers gain nothing.

use std::fs;

use sfha_tests::cluster::{Cluster, MAX_WAIT, VIP};
use sfha_tests::lab::{LabOptions, Node, Task, wait_until};

use crate::common::{WEB, Watched, vip};

/// An attacking process on a node.
struct Attacker {
    task: Task,
    node: Node,
    log: String,
}

impl Attacker {
    /// `user`: the user that runs it, a member of the group that may use the socket.
    fn new(node: &Node, name: &str, user: &str, words: &[&str]) -> Self {
        let program = "/usr/local/bin/sfha-hostile";
        let there = node.disk().join(program.trim_start_matches('/'));
        if !there.exists() {
            fs::copy(env!("CARGO_BIN_EXE_sfha-hostile"), there).unwrap();
        }
        let log = format!("/var/log/{name}.log");
        let line = format!("exec setpriv --reuid={user} --regid=sfha --clear-groups \"$@\" >{log} 2>&1");
        let command = [&["sh", "-c", &line, "sh", program][..], words].concat();
        Self { task: node.spawn(&command).unwrap(), node: node.clone(), log }
    }

    /// The last count that it reported under this name.
    fn last_count(&self, what: &str) -> u64 {
        let text = self.node.read_file(&self.log).unwrap_or_default();
        let mut words = text.lines().last().unwrap_or_default().split(' ');
        words.find(|word| *word == what).and_then(|_| words.next()?.parse().ok()).unwrap_or(0)
    }

    /// Waits until this count is above the given number.
    fn wait(&self, what: &str, more_than: u64) {
        let has = || self.last_count(what) > more_than;
        wait_until(&format!("{}: {what} to exceed {more_than}", self.log), MAX_WAIT, has)
            .unwrap_or_else(|error| panic!("{error:#}: {:?}", self.node.read_file(&self.log)));
    }
}

/// The ring and its members, as Corosync reports them.
fn ring(cluster: &Cluster, node: usize) -> String {
    let text = cluster.node(node).exec_ok(&["corosync-quorumtool", "-s"]).unwrap();
    text.lines().find(|line| line.starts_with("Ring ID")).unwrap().to_owned()
}

#[test]
#[ignore = "needs the lab"]
fn the_cluster_keeps_working_under_attack_from_its_own_machines() {
    let cluster = Cluster::fresh(LabOptions::unique("hostile").nodes(4)).unwrap();
    let used = cluster.init(0).unwrap().token;
    cluster.join(1, &used).unwrap();
    let token = cluster.token(0).unwrap().token;
    cluster.join(2, &token).unwrap();
    let members = [0, 1, 2];
    cluster.wait_in_step(&members, MAX_WAIT).unwrap();
    let watcher = cluster.lab().watch_address(vip()).unwrap();
    let prober = cluster.lab().client().probe(vip()).unwrap();
    cluster.vip_add(2, WEB, VIP).unwrap();
    prober.wait_answered(MAX_WAIT).unwrap();
    let before = members.map(|node| ring(&cluster, node));
    let watched = Watched { cluster, watcher, prober };
    let cluster = &watched.cluster;

    // Users on each member, a member's process in the mesh, and a process in the Corosync group on another member.
    let socket = sfha_proto::SOCKET_PATH;
    let mut attackers = Vec::new();
    for node in members.map(|node| cluster.node(node)) {
        // Each as a different user, because connections are limited per user.
        for (kind, user) in [("connections", "nobody"), ("deaf", "daemon"), ("endless", "games")] {
            attackers.push(Attacker::new(node, kind, user, &["socket", kind, socket]));
        }
    }
    let apis = ["10.100.0.1:7777", "10.100.0.2:7777"];
    let in_mesh = Attacker::new(cluster.node(2), "mesh", "nobody", &["mesh", &used, apis[0], apis[1]]);
    let in_group = Attacker::new(cluster.node(0), "group", "root", &["group", "sfha"]);
    in_group.wait("sent", 100);
    in_mesh.wait("silent", 0);
    in_mesh.wait("tried", 300);
    for attacker in &attackers {
        let (what, enough) = match attacker.log.as_str() {
            "/var/log/connections.log" => ("refused", 1000),
            "/var/log/deaf.log" => ("asked", 100),
            _ => ("blocks", 100),
        };
        attacker.wait(what, enough);
    }

    // Other clients are still served: reading, changing, moving and joining.
    cluster.wait_in_step(&members, MAX_WAIT).unwrap();
    let first = watched.served_by_one_of(&members);
    let to = (first + 1) % 3;
    for node in members {
        assert_eq!(cluster.status(node).unwrap().nodes.len(), 3);
    }
    let moved: serde_json::Value =
        cluster.ask(first, &["failover", WEB, "--to", &cluster.node(to).name()]).unwrap();
    assert!(moved.is_object(), "{moved}");
    assert_eq!(watched.served_by_one_of(&members), to);
    cluster.vip_add(1, "another", "10.77.0.102").unwrap();
    // A daemon joins the group after the foreign process on its node.
    cluster.node(0).exec_ok(&["systemctl", "restart", "sfha.service"]).unwrap();
    cluster.wait_in_step(&members, MAX_WAIT).unwrap();
    watched.served_by_one_of(&members);
    assert_eq!(members.map(|node| ring(cluster, node)), before, "no new ring was formed");
    let token = cluster.token(0).unwrap().token;
    cluster.join(3, &token).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();

    assert_eq!(in_mesh.last_count("admitted"), 0, "the attacker is never admitted");
    let mut all: Vec<Attacker> = attackers.into_iter().chain([in_mesh, in_group]).collect();
    for attacker in &mut all {
        assert!(
            attacker.task.poll_running(),
            "{} ended: {:?}",
            attacker.log,
            attacker.node.read_file(&attacker.log)
        );
    }
    members.iter().for_each(|node| logged_only_a_few_lines(cluster.node(*node)));
    drop(all);
    watched.never_two_holders();
    watched.finish().0.down().unwrap();
}

fn logged_only_a_few_lines(node: &Node) {
    let log = node.journal(&["-u", "sfha.service", "-o", "cat"]).unwrap();
    let lines = log.lines().filter(|line| line.contains("group message dropped")).count();
    assert!((1..=4).contains(&lines), "{lines} lines about the group");
}

/// It may be a foreign process, or a daemon that died at the wrong moment and is still in Corosync's list.
#[test]
#[ignore = "needs the lab"]
fn a_member_without_a_daemon_is_not_waited_for_forever() {
    let cluster = Cluster::formed("ghost", 3).unwrap();
    cluster.node(2).exec_ok(&["systemctl", "stop", "sfha.service"]).unwrap();
    let stranger = Attacker::new(cluster.node(2), "group", "root", &["group", "sfha"]);
    stranger.wait("sent", 100);
    let rest = [0, 1];
    cluster.wait_in_step(&rest, MAX_WAIT).unwrap();
    cluster.vip_add(0, WEB, VIP).unwrap();
    cluster.node(0).exec_ok(&["systemctl", "restart", "sfha.service"]).unwrap();
    cluster.wait_in_step(&rest, MAX_WAIT).unwrap();
    cluster.wait_active(WEB, &rest, MAX_WAIT).unwrap();
    cluster.node(2).exec_ok(&["systemctl", "start", "sfha.service"]).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    drop(stranger);
    cluster.down().unwrap();
}
