//! A node is removed.

use super::*;

/// The world has one `corosync.conf`, so this checks the votes and not the second cluster that they prevent.
#[test]
fn corosync_counts_the_node_until_its_removal_is_on_most_disks() {
    Script::nodes(4).run(|s| {
        let expects = |s: &Run, votes| s.shows(1, |status| status.quorum.expected == Some(votes));
        s.power_off(&[4]);
        s.wait(secs(3));
        s.fill_disks(&[2, 3], secs(5));
        s.command(1, Command::RemoveNode { node: 4 });
        s.throughout(secs(4), |s| expects(s, 4));
        s.until(|s| expects(s, 3));
    });
}
