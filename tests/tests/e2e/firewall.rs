//! A cluster behind real firewalls, and the isolation of its mesh.

use std::thread;

use serde_json::Value;
use sfha_proto::firewall::{Firewall, FirewallTool};
use sfha_tests::cluster::{Cluster, MAX_WAIT, MESH_IP, install_in};
use sfha_tests::database::{self, sql};
use sfha_tests::lab::{LabOptions, wait_until};
use sfha_tests::terminal::Terminal;

use crate::common::{block, diagnosis, unblock};
use crate::recipes::on_all;

const UFW: usize = 0;
const FIREWALLD: usize = 1;
const NFTABLES: usize = 2;

/// Debian's `/etc/nftables.conf`, with a policy of drop.
const RULES: &str = "table inet filter { chain input { type filter hook input priority filter; policy drop;
    ct state established,related accept; iif lo accept; }; }";

/// What Docker adds once it has started. It is in no file.
const DOCKER: &str =
    "table ip filter { chain FORWARD { type filter hook forward priority filter; policy drop; }; }";

fn firewall(cluster: &Cluster, node: usize, change: &[&str]) -> Firewall {
    cluster.ask(node, &[&["firewall"], change].concat()).unwrap()
}

/// The commands open the ports at once, and the lines for the file do at the next boot.
fn follow_the_advice_for_nftables(cluster: &Cluster) {
    let node = cluster.node(NFTABLES);
    let boot = |lines: &str| {
        node.write_file("/etc/nftables.conf", &format!("flush ruleset\n{RULES}\n{lines}")).unwrap();
        node.exec_ok(&["nft", "-f", "/etc/nftables.conf"]).unwrap();
        node.exec_ok(&["nft", DOCKER]).unwrap();
    };
    boot("");
    let refused = cluster.sfha(NFTABLES, &["--lang", "en", "firewall", "open"]).unwrap();
    assert_eq!(refused.code, 1, "it changes no such rules");
    node.sh(&firewall(cluster, NFTABLES, &[]).commands.join("\n")).unwrap();
    let open = node.sh("nft list ruleset").unwrap();
    assert_eq!(open.matches("policy drop").count(), 2, "{open}");
    let (_, lines) = refused.stderr.rsplit_once(":\n").unwrap();
    boot(lines);
    assert_eq!(node.sh("nft list ruleset").unwrap(), open);
}

#[test]
#[ignore = "needs the lab"]
fn nodes_behind_ufw_firewalld_and_nftables_form_a_cluster_and_open_nothing_else() {
    let cluster = Cluster::fresh(LabOptions::unique("firewall")).unwrap();
    thread::scope(|scope| {
        for (node, package, start) in [
            (UFW, "ufw", "ufw allow 51820/udp; ufw --force enable"),
            (FIREWALLD, "firewalld", "systemctl start firewalld"),
        ] {
            let node = cluster.node(node);
            scope.spawn(move || install_in(node, package).and_then(|()| node.sh(start)).unwrap());
        }
    });
    let token = cluster.init(UFW).unwrap().token;
    let refused = cluster.sfha(NFTABLES, &["join", "--timeout", "6s", &token]).unwrap();
    assert!(refused.code == 1 && refused.stderr.contains("sfha firewall open"), "{refused:?}");
    assert_eq!(diagnosis(&cluster, UFW, "firewall-"), ["firewall-drops-tunnel"]);
    assert!(firewall(&cluster, UFW, &["open"]).changed && !firewall(&cluster, UFW, &["open"]).changed);

    follow_the_advice_for_nftables(&cluster);
    cluster.join(NFTABLES, &token).unwrap();

    let token = cluster.token(UFW).unwrap().token;
    let join = cluster.node(FIREWALLD).command(&["sfha", "--lang", "en", "join", &token]).unwrap();
    let mut terminal = Terminal::start(join, 200, 24).unwrap();
    terminal.see(&["firewalld blocks 51820/udp", "Open sfha's ports?"], MAX_WAIT).unwrap();
    terminal.press("y\r").unwrap();
    assert_eq!(terminal.end(MAX_WAIT).unwrap(), Some(0));

    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    for (node, tool) in
        [(UFW, FirewallTool::Ufw), (FIREWALLD, FirewallTool::Firewalld), (NFTABLES, FirewallTool::Nftables)]
    {
        let (found, from) = (firewall(&cluster, node, &[]), (node + 1) % 3);
        assert_eq!((found.tool, found.commands), (tool, Vec::new()));
        cluster.wait_path(from, node, "direct", MAX_WAIT).unwrap();
        assert_eq!(diagnosis(&cluster, node, "port").last().unwrap(), "ports-answer");
        // The rest of the tunnel stays closed: no reset comes back.
        let address = &cluster
            .status(node)
            .unwrap()
            .nodes
            .into_iter()
            .find(|it| it.name == cluster.node(node).name())
            .unwrap()
            .address;
        let knock = format!(": </dev/tcp/{address}/23");
        let knocked =
            cluster.node(from).exec(&["env", "LC_ALL=C", "timeout", "0.5", "bash", "-c", &knock]).unwrap();
        assert!(!knocked.success() && !knocked.stderr.contains("refused"), "{knocked:?}");
    }

    for node in [UFW, FIREWALLD] {
        assert!(firewall(&cluster, node, &["close"]).blocked_ports().count() >= 3);
    }
    assert!(cluster.node(UFW).sh("ufw show added").unwrap().ends_with("):\nufw allow 51820/udp\n"));
    cluster.sfha(UFW, &["leave", "--force", "--yes"]).unwrap();
    let _: Value = cluster
        .ask(UFW, &["init", "--cluster", "prod", "--mesh", "--ip", MESH_IP, "--open-firewall"])
        .unwrap();
    assert_eq!(firewall(&cluster, UFW, &[]).blocked_ports().count(), 0);
}

#[test]
#[ignore = "needs the lab"]
fn the_lan_reaches_no_mesh_address_unless_a_node_allows_it_and_a_silent_port_is_found() {
    let cluster = Cluster::formed("isolated", 2).unwrap();
    let (client, node) = (cluster.lab().client(), cluster.node(1));
    client.exec_ok(&["ip", "route", "add", "10.100.0.0/24", "via", &node.ip().to_string()]).unwrap();
    let answers = |address: &str| client.exec(&["ping", "-c", "1", "-W", "0.5", address]).unwrap().success();
    let is_reached = || answers("10.100.0.2");
    let wait_isolated = |why| wait_until(why, MAX_WAIT, || !is_reached()).unwrap();
    wait_isolated("the isolation of a new cluster");
    node.sh("nft flush ruleset").unwrap();
    wait_until("the table", MAX_WAIT, || node.sh("nft list table inet sfha").is_ok()).unwrap();
    assert!(!is_reached() && diagnosis(&cluster, 1, "mesh-").contains(&"mesh-isolated".to_owned()));

    // A bridge is told by its ports, not by its name. The client stands in for a container first.
    cluster.lab().add_second_network().unwrap();
    node.sh("ip address flush eth1; ip link set eth1 down; ip link set eth1 name veth1
        ip link add name br-lan address 02:00:00:00:79:02 up type bridge
        ip link set veth1 master br-lan up; ip address add 10.79.0.2/24 dev br-lan")
        .unwrap();
    client.exec_ok(&["ip", "route", "replace", "10.100.0.0/24", "via", "10.79.0.2"]).unwrap();
    wait_until("a container to reach it", MAX_WAIT, is_reached).unwrap();
    node.sh("ip link add name card type veth; ip link set card master br-lan").unwrap();
    wait_isolated("the isolation from a bridge with a card");
    wait_until("an answer on the LAN", MAX_WAIT, || answers("10.79.0.2")).unwrap();

    // As after an upgrade.
    node.sh("sed -i '/isolated:/d' /etc/sfha/config.yml; sfha reload --yes").unwrap();
    wait_until("the client to reach it", MAX_WAIT, is_reached).unwrap();
    assert!(diagnosis(&cluster, 1, "mesh-").contains(&"mesh-exposed".to_owned()));

    // The rules of another machine cannot be read.
    block(node, 7777);
    assert!(diagnosis(&cluster, 0, "port").contains(&"port-silent".to_owned()));
    unblock(node);
    assert!(diagnosis(&cluster, 0, "port").contains(&"ports-answer".to_owned()));
}

/// The command fails, and names these nodes. Returns its remedy.
fn refused_for(cluster: &Cluster, command: &str, nodes: &str) -> String {
    let said = cluster.node(0).sh(&format!("! timeout 25 {command} --lang en 2>&1")).unwrap();
    let (_, remedy) = said.split_once(&format!("On {nodes}, run: ")).unwrap_or_else(|| panic!("{said}"));
    remedy.to_owned()
}

#[test]
#[ignore = "needs the lab"]
fn postgresql_behind_ufw_does_not_restart_until_its_port_is_open() {
    let cluster = Cluster::fresh(LabOptions::unique("ufw-db").with_volatile_disks()).unwrap();
    on_all(&cluster, |node| {
        database::install(node, "--wal-segsize=1").unwrap();
        install_in(node, "ufw").unwrap();
        // A rejected connection looks like one to a server that only listens on localhost.
        let policy = ["deny", "reject", "allow"][node.index()];
        node.sh(&format!("ufw default {policy}; ufw --force enable; sfha firewall open")).unwrap();
    });
    cluster.form().unwrap();
    let (first, add) = (cluster.node(0), "sfha service add db postgresql:15/main --yes");
    let started = || sql(first, "select pg_postmaster_start_time()").unwrap();
    let before = started();
    first.sh(&refused_for(&cluster, add, "node1, node2")).unwrap();
    cluster.node(1).sh(&refused_for(&cluster, add, "node2")).unwrap();
    assert_eq!((started(), cluster.status(0).unwrap().services.len()), (before, 0));
    first.sh(add).unwrap();

    first.sh("ufw delete allow in on wg-sfha from 10.100.0.3 to any port 5432 proto tcp").unwrap();
    assert_eq!(diagnosis(&cluster, 0, "firewall-"), ["firewall-drops-tunnel"]);
    assert_eq!(diagnosis(&cluster, 2, "port-silent").len(), 1);
    assert_eq!(firewall(&cluster, 0, &[]).commands.len(), 1);
    assert!(firewall(&cluster, 0, &["open"]).changed && diagnosis(&cluster, 2, "port-silent").is_empty());
    assert!(!first.sh("sfha firewall close >/dev/null; ufw show added").unwrap().contains("5432"));
}

#[test]
#[ignore = "needs the lab"]
fn without_a_mesh_each_firewall_opens_the_port_of_redis_to_the_nodes_only() {
    let cluster = Cluster::fresh(LabOptions::unique("lan-db").with_volatile_disks()).unwrap();
    on_all(&cluster, |node| {
        install_in(node, "redis-server").unwrap();
        node.sh("printf 'bind *\\nport 6400\\nrequirepass SECRET\\n' >>/etc/redis/redis.conf").unwrap();
        // A rule for the clients of a VIP opens nothing for the nodes.
        let ufw = "ufw allow to 10.77.0.100 port 6400; ufw --force enable; systemctl start redis-server";
        match node.index() {
            UFW => install_in(node, "ufw").and_then(|()| node.sh(ufw)),
            FIREWALLD => install_in(node, "firewalld").and_then(|()| node.sh("systemctl start firewalld")),
            _ => node.exec_ok(&["nft", &RULES.replace("iif lo", "th dport { 5405, 7777 } accept; iif lo")]),
        }
        .unwrap();
    });
    cluster.node(UFW).sh("sfha init --cluster prod --open-firewall").unwrap();
    for node in [FIREWALLD, NFTABLES] {
        let _: Value =
            cluster.ask(node, &["join", "--open-firewall", &cluster.token(UFW).unwrap().token]).unwrap();
    }
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    let add = "sfha service add cache redis:default --yes";
    let remedy = refused_for(&cluster, add, "node1, node2, node3");
    for node in [UFW, FIREWALLD] {
        cluster.node(node).sh(&remedy).unwrap();
    }
    cluster
        .node(NFTABLES)
        .sh(&firewall(&cluster, NFTABLES, &["--database-port", "6400"]).commands.join("\n"))
        .unwrap();
    cluster.node(UFW).sh(add).unwrap();
    for node in cluster.lab().nodes() {
        let need = firewall(&cluster, node.index(), &[]).needs.pop().unwrap();
        assert_eq!((need.port.as_deref(), need.blocked), (Some("6400/tcp"), Some(false)));
        let knock = format!(": </dev/tcp/{}/6400", node.ip());
        assert!(!cluster.lab().client().exec(&["timeout", "1", "bash", "-c", &knock]).unwrap().success());
    }
}
