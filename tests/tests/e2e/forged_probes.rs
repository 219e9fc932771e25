//! A user of a member sends probes that no daemon has sent.

use std::time::Duration;

use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::lab::wait_until;

use crate::common::stays;

/// Forged probes from node2 to node1, without a proof, claim that their direct path is dead. A daemon that
/// believed them would switch to a relay within two seconds.
const PROBES: &str = r#"
    my $socket = IO::Socket::INET->new(
        Proto => "udp", LocalAddr => "10.100.0.2", PeerAddr => "10.100.0.1:7777") or die $!;
    while (1) {
        $socket->send('{"v":1,"k":"p","q":1,"t":1,"r":[[1,3,0,9999999999,100,null,null,null,null]]}');
        select(undef, undef, undef, 0.1);
    }"#;

#[test]
#[ignore = "needs the lab"]
fn a_user_of_a_member_cannot_change_the_path_between_two_nodes() {
    let cluster = Cluster::formed("forged", 3).unwrap();
    cluster.wait_path(0, 1, "direct", MAX_WAIT).unwrap();
    let user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];
    let command = [&user[..], &["perl", "-MIO::Socket::INET", "-e", PROBES]].concat();
    let forger = cluster.node(1).spawn(&command).unwrap();
    wait_until("the probes to arrive", MAX_WAIT, || {
        let log = cluster.node(0).journal(&["-u", "sfha", "-o", "cat"]).unwrap();
        log.contains("ignoring probes from this node that sfhad did not send")
    })
    .unwrap();
    stays("the direct path", Duration::from_secs(5), || {
        let mesh = cluster.mesh(0).unwrap();
        mesh.peers.iter().any(|peer| peer.name == cluster.node(1).name() && peer.path == "direct")
    });
    forger.kill();
    cluster.check_journals(&cluster.all()).unwrap();
    cluster.down().unwrap();
}
