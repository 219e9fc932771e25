//! An unprivileged user and a container on a member: what they can read from the other daemons, whether they are
//! trusted, and what happens if they take the daemon's port.

use std::fs;

use serde_json::{Value, json};
use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::lab::{LabOptions, wait_until};

const STATE: &str = "/var/lib/sfha/state.json";

const NOBODY: [&str; 4] = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];

/// A container on the second node, in which this user is root: its packets have that node's source address.
const CONTAINER: [&str; 4] = ["ip", "netns", "exec", "box"];
const MAKE_CONTAINER: &str = "
    ip netns add box
    ip link add docker0 type bridge
    ip link add veth0 up master docker0 type veth peer name eth0 netns box
    ip address add 172.31.9.1/24 dev docker0
    ip link set docker0 up
    ip -n box address add 172.31.9.2/24 dev eth0
    ip -n box link set eth0 up
    ip -n box route add default via 172.31.9.1
    echo 1 >/proc/sys/net/ipv4/ip_forward
    nft 'add table ip box; add chain ip box out { type nat hook postrouting priority srcnat; }
         add rule ip box out oifname wg-sfha masquerade'";

/// Answers every request on the port of the first node's daemon with a file.
const SERVER: &str = r#"
    $SIG{PIPE} = "IGNORE";
    my $port = IO::Socket::INET->new(LocalAddr => "10.100.0.1:7777", Listen => 9, ReuseAddr => 1) or die $!;
    open my $file, "<", "/srv/made-up.json" or die $!;
    my $body = do { local $/; <$file> };
    while (my $client = $port->accept) {
        sysread $client, my $request, 4096;
        print $client "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: " . length($body) . "\r\n\r\n$body";
    }"#;

#[test]
#[ignore = "needs the lab"]
fn a_user_of_a_member_is_not_taken_for_its_daemon() {
    let cluster = Cluster::fresh(LabOptions::unique("impostor")).unwrap();
    let used = cluster.init(0).unwrap().token;
    cluster.join(1, &used).unwrap();
    let token = cluster.token(0).unwrap().token;
    cluster.join(2, &token).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();

    let keys = || cluster.all().into_iter().map(|node| public_key(&cluster, node)).collect::<Vec<_>>();
    let before = keys();
    cluster.node(1).sh(MAKE_CONTAINER).unwrap();
    for (who, server) in [(&NOBODY, 0), (&NOBODY, 1), (&CONTAINER, 0)] {
        asks_with_a_key_of_its_own(&cluster, who, server, &used);
    }
    assert_eq!(keys(), before, "a key was rotated");
    assert_eq!(cluster.status(0).unwrap().nodes.len(), 3);
    takes_the_port(&cluster);
    cluster.check_journals(&cluster.all()).unwrap();
    cluster.down().unwrap();
}

fn public_key(cluster: &Cluster, node: usize) -> String {
    cluster.node(node).read_file("/etc/sfha/wireguard/public.key").unwrap().trim().to_owned()
}

/// Tries the files that any user can read, and the used token.
fn asks_with_a_key_of_its_own(cluster: &Cluster, who: &[&str], server: usize, used: &str) {
    let program = "/usr/local/bin/sfha-hostile";
    let there = cluster.node(1).disk().join(program.trim_start_matches('/'));
    fs::copy(env!("CARGO_BIN_EXE_sfha-hostile"), there).unwrap();
    let (at, key) = (format!("10.100.0.{}:7777", server + 1), public_key(cluster, server));
    let told = cluster.node(1).exec_ok(&[who, &[program, "api", used, &at, &key]].concat()).unwrap();
    let refused = ["\"not-permitted\"", "\"not-permitted\"", "\"token-used\""];
    assert_eq!(told.lines().collect::<Vec<_>>(), refused.repeat(2));
}

/// The first node's daemon is stopped. A user takes its port, responds to a booting node, and keeps the port when the
/// daemon starts.
fn takes_the_port(cluster: &Cluster) {
    let member = cluster.node(0);
    let mut state: Value = serde_json::from_str(&member.read_file(STATE).unwrap()).unwrap();
    for field in ["epoch", "version"] {
        state[field] = json!(state[field].as_u64().unwrap() + 1000);
    }
    state["maintenance"] = json!(true);
    member.write_file("/srv/made-up.json", &state.to_string()).unwrap();
    member.sh("chmod 644 /srv/made-up.json; systemctl stop sfha").unwrap();
    let command = [&NOBODY[..], &["perl", "-MIO::Socket::INET", "-e", SERVER]].concat();
    let server = member.spawn(&command).unwrap();
    let state = || member.sh("curl -s --max-time 5 http://10.100.0.1:7777/v1/state || true").unwrap();
    wait_until("the forged state to be served", MAX_WAIT, || state().contains("node3")).unwrap();

    cluster.node(2).cut().unwrap();
    cluster.node(2).boot().unwrap();
    cluster.wait_in_step(&[1, 2], MAX_WAIT).unwrap();
    let log = cluster.node(2).journal(&["-b", "-u", "sfha", "-o", "cat"]).unwrap();
    assert!(log.contains("another program uses the port of this node's daemon"), "it was asked: {log}");

    member.exec_ok(&["systemctl", "start", "sfha"]).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    assert!(!cluster.status(2).unwrap().maintenance, "the forged state was accepted");
    let told = cluster.sfha(0, &["doctor", "--json"]).unwrap().json().unwrap();
    let findings = told["findings"].as_array().unwrap();
    let taken = findings.iter().find(|found| found["code"] == "port-taken");
    assert_eq!(taken.unwrap_or_else(|| panic!("{told}"))["details"]["program"], "perl");
    server.kill();
    let log = || member.journal(&["-u", "sfha", "-o", "cat"]).unwrap();
    wait_until("the daemon to listen", MAX_WAIT, || log().contains("the port is free again")).unwrap();
    assert_eq!(state(), "", "HTTP gets no answer");
}
