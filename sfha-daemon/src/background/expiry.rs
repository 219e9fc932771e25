//! Removes invites and ends a maintenance when their time is over.

use std::time::Duration;

use sfha_core::Command;
use tracing::{info, warn};

use crate::clock::{self, unix_now};
use crate::engine::event_loop::CoreHandle;

const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Runs on all nodes; the coordinator acts.
pub async fn expire_invites_and_maintenance(core: CoreHandle) {
    loop {
        clock::pause(CHECK_INTERVAL).await;
        if !core.is_coordinator() {
            continue;
        }
        let now = unix_now();
        if let Some(until) = core.state().maintenance_until.filter(|until| *until <= now) {
            match core.propose(Command::EndMaintenance { until }).await {
                Ok(()) => info!("maintenance is over"),
                Err(failure) => warn!(%failure, "cannot end the maintenance yet"),
            }
        }
        if core.state().invites.values().any(|invite| invite.expires <= now)
            && let Err(failure) = core.propose(Command::ExpireInvites { now }).await
        {
            warn!(%failure, "cannot remove expired invites yet");
        }
    }
}
