//! How long the other nodes wait before they take over the resources of a lost node that is not fenced.

use std::time::Duration;

use crate::storage::corosync_conf::Profile;

/// A hung Corosync loses the token. This node has to notice before the others take over.
pub fn answer_deadline(profile: Profile) -> Duration {
    Duration::from_millis(profile.token_ms().into()) * 4 / 5
}

/// Time from the loss of a node to the takeover of its VIPs. By then the other side of a split has noticed the split,
/// too: in measurements the node that is cut off notices it 0 to 4 ms before the others.
pub fn delay(profile: Profile) -> Duration {
    Duration::from_millis(profile.skew_ms().into())
}
