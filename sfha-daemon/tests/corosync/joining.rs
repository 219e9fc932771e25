//! Joining a group while the ring stands still.

use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use sfha_core::timing::Profile;

use super::lab::{Lab, TIMEOUT};

/// Corosync sends messages queued before the loss of a ring after those that are queued while the next ring is
/// synchronised. If the connection were lost in between, the process would leave the group before joining it.
#[test]
#[ignore = "needs root and corosync"]
fn a_process_that_joins_between_two_rings_and_loses_its_connection_can_join_again() {
    let mut lab = Lab::cluster(3, Profile::Lan);
    lab.node(1).kill_agent();
    lab.node(2).wait_until("the agent's end", |known| known.group == [2, 3]);
    for attempt in 1.. {
        assert!(attempt < 10, "the synchronisation was complete each time");
        // On a busy machine the new ring can be there before the agent has connected.
        let before = lab.node(1).corosync_log().len();
        lab.node(3).signal_corosync(Signal::SIGSTOP);
        std::thread::sleep(Duration::from_millis(300));
        let node = lab.node(1);
        node.start_agent();
        node.ask("answer_deadline_ms 400").unwrap();
        node.wait_until("the connection", |known| known.connected);
        let deadline = Instant::now() + TIMEOUT;
        while !node.corosync_log()[before..].contains("A new membership") {
            assert!(Instant::now() < deadline, "no new ring");
        }
        node.signal_corosync(Signal::SIGSTOP);
        let caught = !node.corosync_log()[before..].contains("Completed service synchronization");
        if caught {
            node.wait("the loss", |event| event["event"] == "disconnected");
        }
        lab.node(1).signal_corosync(Signal::SIGCONT);
        lab.node(3).signal_corosync(Signal::SIGCONT);
        if caught {
            break;
        }
        lab.node(1).kill_agent();
        lab.node(2).wait_until("the initial state", |known| known.group == [2, 3] && known.ring == [1, 2, 3]);
    }
    for id in [1, 2, 3] {
        lab.node(id).wait_until("all in one group", |known| known.group == [1, 2, 3]);
    }
}
