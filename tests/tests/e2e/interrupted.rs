//! Interrupted joins: the same token completes them.

use std::path::Path;
use std::thread;
use std::time::Duration;

use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::lab::{LabOptions, Node, Output, wait_until};

/// Timeout of a repeated join: the remains of the first attempt must have timed out.
const REJOIN_TIMEOUT: Duration = Duration::from_secs(90);

/// Whether a join has reached this stage on the node.
type JoinStage = fn(&Node) -> bool;

#[test]
#[ignore = "needs the lab"]
fn the_same_token_completes_an_interrupted_join() {
    let cluster = Cluster::fresh(LabOptions::unique("broken").nodes(7)).unwrap();
    let first = cluster.init(0).unwrap();
    let mut members = vec![0];

    // The joiner's daemon is killed: after creating its key, with the tunnel up, with its files written, with Corosync
    // running.
    let moments: [(&str, JoinStage); 4] = [
        ("its key is made", |node| exists(node, "var/lib/sfha/joining.key")),
        ("the tunnel is up", |node| has_interface(node)),
        ("it has a configuration", |node| exists(node, "etc/sfha/config.yml")),
        ("corosync runs", |node| running(node, "corosync")),
    ];
    for (joiner, (what, moment)) in (1..).zip(moments) {
        let token = if joiner == 1 { first.token.clone() } else { cluster.token(0).unwrap().token };
        let broken = during_a_join(&cluster, joiner, &token, what, moment, || {
            // Not through its unit: systemd may be busy with it at that moment.
            cluster.node(joiner).exec_ok(&["pkill", "-KILL", "-x", "sfhad"]).map(drop).unwrap();
        });
        println!("killed when {what}: exit status {} after {:?}", broken.code, broken.elapsed);
        finish(&cluster, joiner, &token, &mut members);
    }

    // The joiner's cable is pulled until the first attempt has failed.
    let token = cluster.token(0).unwrap().token;
    let broken = during_a_join(&cluster, 5, &token, "the tunnel is up", has_interface, || {
        cluster.node(5).unplug().unwrap();
    });
    println!("unplugged: exit status {} after {:?}", broken.code, broken.elapsed);
    cluster.node(5).plug().unwrap();
    finish(&cluster, 5, &token, &mut members);

    // The daemon of the admitting node is killed.
    let token = cluster.token(0).unwrap().token;
    let broken = during_a_join(&cluster, 6, &token, "the tunnel is up", has_interface, || {
        cluster.node(0).exec_ok(&["pkill", "-KILL", "-x", "sfhad"]).map(drop).unwrap();
    });
    println!("initiator killed: exit status {} after {:?}", broken.code, broken.elapsed);
    cluster
        .wait_in_step(&members, MAX_WAIT)
        .or_else(|_| cluster.wait_in_step(&cluster.all(), MAX_WAIT))
        .unwrap();
    finish(&cluster, 6, &token, &mut members);

    let names: Vec<_> = cluster.status(3).unwrap().nodes.into_iter().map(|node| node.name).collect();
    assert_eq!(names.len(), 7, "each of them once: {names:?}");
}

/// Starts a join, interrupts it at the given stage, and returns its result.
fn during_a_join(
    cluster: &Cluster,
    joiner: usize,
    token: &str,
    what: &str,
    moment: impl Fn(&Node) -> bool,
    fault: impl FnOnce(),
) -> Output {
    let node = cluster.node(joiner);
    thread::scope(|scope| {
        let command = ["sfha", "--json", "join", "--timeout", "10s", token];
        let join = scope.spawn(move || node.exec(&command).unwrap());
        wait_until(what, MAX_WAIT, || moment(node) || join.is_finished()).unwrap();
        fault();
        join.join().unwrap()
    })
}

/// The same token again; the operator need not know how far the join got.
fn finish(cluster: &Cluster, joiner: usize, token: &str, members: &mut Vec<usize>) {
    let command = ["sfha", "--json", "join", "--timeout", "60s", token];
    let output = cluster.node(joiner).exec_within(REJOIN_TIMEOUT, &command).unwrap();
    assert!(
        output.success() || is_member(cluster, joiner),
        "{}: {output:?}\n{}",
        cluster.node(joiner).name(),
        cluster.describe()
    );
    members.push(joiner);
    members.sort_unstable();
    cluster.wait_in_step(members, MAX_WAIT).unwrap();
}

fn is_member(cluster: &Cluster, node: usize) -> bool {
    cluster.look(node).is_some_and(|status| status.quorum.quorate)
}

fn exists(node: &Node, path: &str) -> bool {
    node.disk().join(path).exists()
}

fn has_interface(node: &Node) -> bool {
    let Ok(pid) = node.pid() else { return false };
    std::fs::read_to_string(format!("/proc/{pid}/net/dev")).is_ok_and(|list| list.contains("wg-sfha"))
}

fn running(node: &Node, program: &str) -> bool {
    let Ok(pid) = node.pid() else { return false };
    let processes = std::fs::read_dir(Path::new(&format!("/proc/{pid}/root/proc")));
    let name =
        |entry: std::fs::DirEntry| std::fs::read_to_string(entry.path().join("comm")).unwrap_or_default();
    processes.into_iter().flatten().flatten().any(|entry| name(entry).trim() == program)
}
