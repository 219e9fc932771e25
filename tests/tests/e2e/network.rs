//! Pulled cables and partitions: a node without quorum releases the VIP before another one takes it.

use std::time::Duration;

use sfha_proto::status::Phase;
use sfha_tests::cluster::MAX_WAIT;
use sfha_tests::lab::wait_until;

use crate::common::{Watched, stays, vip};

#[test]
#[ignore = "needs the lab"]
fn a_cut_off_holder_gives_the_address_up_before_another_takes_it() {
    let watched = Watched::new("network", 3);
    let cluster = &watched.cluster;

    // The holder's cable is pulled.
    let first = watched.holder();
    cluster.node(first).unplug().unwrap();
    let second = watched.served_by_one_of(&watched.others(first));
    cluster.wait_phase(first, Phase::Inquorate, MAX_WAIT).unwrap();
    // It would answer as soon as the cable is back, so it must not have the address at all.
    assert!(!cluster.node(first).has_address(vip()).unwrap(), "kept behind a dead cable");
    let refused = cluster.sfha(first, &["--json", "vip", "add", "more", "10.77.0.101/24"]).unwrap();
    assert_eq!(
        (refused.code, crate::contract::error_code(&refused.json().unwrap())),
        (4, "no-quorum".into())
    );
    cluster.node(first).plug().unwrap();
    // Corosync's queued messages would break the ring that is now forming.
    let dropped = || {
        let journal = cluster.node(first).journal(&["-u", "sfha.service", "-o", "cat"]);
        journal.is_ok_and(|text| text.contains("dropped packets queued while it was down"))
    };
    wait_until("queued packets to be dropped", MAX_WAIT, dropped).unwrap();
    watched.settled_on(second);
    watched.never_two_holders();

    // One node on one side, two on the other, and a client that reaches both.
    let others = watched.others(second);
    cluster.lab().partition(&[&[second], &others]).unwrap();
    let third = watched.served_by_one_of(&others);
    cluster.wait_phase(second, Phase::Inquorate, MAX_WAIT).unwrap();
    stays("the majority's holder", Duration::from_secs(2), || watched.watcher.holders() == [third]);
    cluster.lab().heal().unwrap();
    watched.settled_on(third);
    watched.never_two_holders();

    // A holder on the majority side is not affected.
    let outside = watched.others(third)[0];
    let inside = watched.others(outside);
    let before = watched.prober.started().elapsed();
    cluster.lab().partition(&[&[outside], &inside]).unwrap();
    cluster.wait_phase(outside, Phase::Inquorate, MAX_WAIT).unwrap();
    cluster.wait_in_step(&inside, MAX_WAIT).unwrap();
    assert_eq!(watched.served_by_one_of(&inside), third);
    cluster.lab().heal().unwrap();
    watched.settled_on(third);
    let gap = watched.gap_since(before);
    assert!(gap < Duration::from_millis(500), "{gap:?}");

    // No side has a majority: no node has the address.
    cluster.lab().partition(&[&[0], &[1], &[2]]).unwrap();
    for node in cluster.all() {
        cluster.wait_phase(node, Phase::Inquorate, MAX_WAIT).unwrap();
    }
    watched.watcher.wait_holders(&[], MAX_WAIT).unwrap();
    cluster.lab().heal().unwrap();
    let last = watched.served_by_one_of(&cluster.all());
    watched.settled_on(last);
    cluster.check_journals(&cluster.all()).unwrap();
    watched.finish();
}

#[test]
#[ignore = "needs the lab"]
fn a_holder_without_a_ring_releases_the_address_in_time() {
    let watched = Watched::new("partly", 5);
    watched.survives_partial_cuts(3);
    watched.cluster.check_journals(&watched.cluster.all()).unwrap();
    watched.finish();
}
