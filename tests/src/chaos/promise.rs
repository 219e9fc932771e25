//! Whether a failure is survived as soon as a status says so.

use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use sfha_proto::status::{ClusterStatus, ServiceState, VipState};

use super::{Chaos, HEALED_WITHIN, Story};
use crate::lab::wait_for;

/// Longer than any interruption that is allowed.
const WATCHED_FOR: Duration = Duration::from_secs(8);

/// No status can know of a fault before Corosync has detected it.
const NOTICED_AFTER: Duration = Duration::from_millis(1500);

impl Chaos {
    /// Cuts the power of the service's node at the first promise, while the cluster still recovers from its faults.
    pub(super) fn test_promise(&self, last_fault: Instant, story: &Story) -> Result<()> {
        std::thread::sleep(NOTICED_AFTER.saturating_sub(last_fault.elapsed()));
        let promised = || self.cluster.all().into_iter().find_map(|node| promise(&self.cluster.look(node)?));
        let (by, holder) = wait_for("a status that promises to survive a failure", HEALED_WITHIN, promised)?;
        for (_, _, prober) in &self.watched {
            prober.wait_answered_again(HEALED_WITHIN)?;
        }
        story.log(&format!("{by} promises to survive a failure: {holder} is cut"));
        let node = self.cluster.lab().find_node(&holder)?;
        node.cut()?;
        self.ends.cut(node.index());
        self.watch_availability(Instant::now() + WATCHED_FOR, Duration::ZERO)
            .context("in spite of the promise")?;
        node.boot().map(drop)
    }
}

/// The node that promises, and the one that runs the service.
fn promise(status: &ClusterStatus) -> Option<(String, String)> {
    let service = status.services.iter().find(|service| service.state == ServiceState::Active)?;
    let is_served = status.vips.iter().all(|vip| vip.state == VipState::Active);
    let survives = status.safety.as_ref()?.failures_survived > Some(0);
    (is_served && survives).then_some((status.node.clone(), service.holder.clone()?))
}
