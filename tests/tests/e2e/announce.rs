//! VIPs are announced again without moving: on request, when an interface comes back, and when a split has healed.

use std::time::Duration;

use serde_json::Value;
use sfha_proto::message::VipsAnnounced;
use sfha_tests::cluster::{MAX_WAIT, VIP};
use sfha_tests::lab::wait_until;

use crate::common::{WEB, Watched};
use crate::contract::error_code;

/// A MAC address that no machine has.
const UNUSED_MAC: &str = "02:00:00:00:00:99";

/// The second burst comes 5 s after the first, which takes 1 s.
const ANNOUNCE_DURATION: Duration = Duration::from_secs(8);

/// Gives the client a wrong neighbour entry, and checks that it stays wrong without an announcement. If the machine
/// freezes for a second, the holder loses its address and announces it again; the attempt is then repeated.
fn poison_neighbour_entry(watched: &Watched) {
    let set = ["ip", "neighbour", "replace", VIP, "lladdr", UNUSED_MAC, "nud", "reachable", "dev", "eth0"];
    let lapsed_lately = |node: usize| {
        let journal = watched.cluster.node(node).journal(&["-u", "sfha.service", "--since", "-10s"]).unwrap();
        journal.contains("it has lapsed")
    };
    loop {
        watched.cluster.lab().client().exec_ok(&set).unwrap();
        // Requests that were under way may still be answered.
        std::thread::sleep(Duration::from_millis(100));
        let stayed = wait_until("another neighbour", Duration::from_secs(1), || {
            let shown = watched.cluster.lab().client().exec_ok(&["ip", "neighbour", "show", VIP]).unwrap();
            !shown.contains(UNUSED_MAC)
        });
        if stayed.is_err() {
            return;
        }
        assert!(watched.cluster.all().into_iter().any(lapsed_lately), "the wrong neighbour did not stay");
        std::thread::sleep(ANNOUNCE_DURATION);
    }
}

/// Waits until the client's entry is correct again, and the VIP has not moved.
fn wait_entry_corrected(watched: &Watched, holder: usize) {
    watched.prober.wait_answered_again(MAX_WAIT).unwrap();
    assert_eq!(watched.prober.report().last_node(), Some(holder));
    assert_eq!(watched.holder(), holder, "it has not moved");
}

#[test]
#[ignore = "needs the lab"]
fn addresses_are_announced_on_request_on_link_up_and_after_a_healed_split() {
    let watched = Watched::new("announce", 3);
    let cluster = &watched.cluster;
    let holder = watched.holder();
    let others = watched.others(holder);
    std::thread::sleep(ANNOUNCE_DURATION);

    // On request, from any node.
    for names in [&[][..], &[WEB][..]] {
        poison_neighbour_entry(&watched);
        let done: VipsAnnounced = cluster.ask(others[0], &[&["vip", "announce"], names].concat()).unwrap();
        assert_eq!(done.announced, [WEB]);
        wait_entry_corrected(&watched, holder);
        std::thread::sleep(ANNOUNCE_DURATION);
    }
    let text = cluster.sfha(holder, &["--lang", "fr", "vip", "announce"]).unwrap();
    assert!(text.success() && text.stdout.contains("annoncée") && text.stdout.contains(WEB), "{text:?}");
    let refused = cluster.sfha(holder, &["--json", "vip", "announce", "nonsense"]).unwrap();
    assert_eq!((refused.code, error_code(&refused.json().unwrap())), (1, "not-found".into()));
    std::thread::sleep(ANNOUNCE_DURATION);

    // The holder's interface goes down and up.
    poison_neighbour_entry(&watched);
    cluster.node(holder).sh("ip link set eth0 down; ip link set eth0 up").unwrap();
    wait_entry_corrected(&watched, holder);
    std::thread::sleep(ANNOUNCE_DURATION);

    // One of the others is cut off and comes back: it could have announced the address meanwhile.
    let (away, rest) = (others[1], [holder, others[0]]);
    cluster.lab().isolate(away).unwrap();
    cluster.wait_in_step(&rest, MAX_WAIT).unwrap();
    poison_neighbour_entry(&watched);
    cluster.lab().heal().unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    wait_entry_corrected(&watched, holder);

    let holdings = watched.watcher.report().holdings;
    assert!(holdings.iter().all(|held| held.node == holder), "it was nowhere else: {holdings:#?}");
    // A VIP without a holder is not announced.
    for node in cluster.all() {
        let _: Value = cluster.ask(0, &["standby", &cluster.node(node).name()]).unwrap();
    }
    watched.watcher.wait_holders(&[], MAX_WAIT).unwrap();
    let refused = cluster.sfha(holder, &["--json", "vip", "announce", WEB]).unwrap();
    assert_eq!((refused.code, error_code(&refused.json().unwrap())), (4, "not-served".into()));
    let none: VipsAnnounced = cluster.ask(holder, &["vip", "announce"]).unwrap();
    assert!(none.announced.is_empty());
    watched.finish();
}
