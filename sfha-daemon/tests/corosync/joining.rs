//! Joining a group while the ring stands still.

use nix::sys::signal::Signal;
use sfha_core::timing::{Profile, Timing};
use sfha_netns::wait_for;

use super::lab::Lab;

/// Corosync sends messages queued before the loss of a ring after those that are queued while the next ring is
/// synchronised. If the connection were lost in between, the process would leave the group before joining it.
#[test]
#[ignore = "needs root and corosync"]
fn a_process_that_joins_between_two_rings_and_loses_its_connection_can_join_again() {
    // With this profile, the agent has seconds to join before the next ring.
    let mut lab = Lab::cluster(3, Profile::Wan);
    lab.node(1).kill_agent();
    lab.node(2).wait_until("the agent's end", |known| known.group == [2, 3]);
    lab.node(3).signal_corosync(Signal::SIGSTOP);
    // An idle ring holds its token for a while before it reaches the stopped node.
    std::thread::sleep(3 * Timing::new(Profile::Wan, 3).token_hold());
    // Stretches the synchronisation from a few milliseconds to more than a second.
    lab.set_rate(2, Some(24));

    let node = lab.node(1);
    let before = node.corosync_log().len();
    node.start_agent();
    node.wait_until("the connection", |known| known.connected);
    wait_for("a new ring", || node.corosync_log()[before..].contains("A new membership"));
    node.signal_corosync(Signal::SIGSTOP);
    node.send("answer_deadline_ms 400");
    node.wait("the loss during the join", |event| {
        assert_ne!(event["event"], "membership", "the join was complete");
        event["event"] == "disconnected"
    });
    node.ask("answer_deadline_ms 60000").unwrap();

    lab.set_rate(2, None);
    for id in [1, 3] {
        lab.node(id).signal_corosync(Signal::SIGCONT);
    }
    for id in [1, 2, 3] {
        lab.node(id).wait_until("all in one group", |known| known.group == [1, 2, 3]);
    }
}
