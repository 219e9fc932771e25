//! Measures the round trips to the other nodes, and changes the profile for a distant one that joins.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use futures_util::future::join_all;
use sfha_core::Command;
use sfha_core::probing::latency;
use sfha_proto::status::{ClusterStatus, RoundTrip};
use sfha_proto::{ErrorCode, Failure};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use crate::engine::event_loop::CoreHandle;
use crate::io::echo;
use crate::storage::paths::MESH_API_PORT;

const INTERVAL: Duration = Duration::from_secs(30);

/// How long a new member waits for the next one to start, so that the profile can change.
const CHANGE_TIME: Duration = Duration::from_secs(5);
const CHANGE_INTERVAL: Duration = Duration::from_millis(250);

/// Milliseconds, by the name of the node.
pub type RoundTrips = BTreeMap<String, u32>;

/// Publishes the round trips to distant nodes. A node that does not answer keeps its last one.
pub async fn follow(core: CoreHandle, found: watch::Sender<RoundTrips>) {
    let mut status = core.watch_status();
    loop {
        let known = others(&status.borrow());
        let measured = measure(&known).await;
        found.send_modify(|reported| {
            reported.retain(|name, _| core.state().node_id(name).is_some());
            for (name, time) in measured {
                let time = latency::to_report(reported.remove(&name), time);
                reported.extend(time.map(|time| (name, time)));
            }
        });
        let newcomer = status.wait_for(|status| others(status).iter().any(|it| !known.contains(it)));
        if let Ok(Err(_)) = timeout(INTERVAL, newcomer).await {
            return;
        }
    }
}

/// The other daemons that answer probes.
fn others(status: &ClusterStatus) -> Vec<(String, SocketAddr)> {
    (status.nodes.iter())
        .filter(|node| node.name != status.node && node.program.is_some())
        .filter_map(|node| {
            Some((node.name.clone(), SocketAddr::new(node.address.parse().ok()?, MESH_API_PORT)))
        })
        .collect()
}

async fn measure(daemons: &[(String, SocketAddr)]) -> RoundTrips {
    let times = join_all(daemons.iter().map(|(_, address)| echo::round_trip(*address))).await;
    daemons.iter().zip(times).filter_map(|((name, _), time)| Some((name.clone(), time?))).collect()
}

/// Changes the profile if a cluster of that many nodes needs it for this round trip.
///
/// # Errors
/// Why the change was refused.
pub async fn choose_profile(core: &CoreHandle, nodes: usize, round_trip_ms: u32) -> Result<(), Failure> {
    let Some(profile) = latency::profile_for_join(&core.state(), nodes, round_trip_ms) else { return Ok(()) };
    core.propose(Command::SetProfile { profile: profile.clone() }).await?;
    info!(profile, round_trip_ms, "profile changed for a distant node");
    Ok(())
}

/// Chooses the profile on a new member: others may be farther than the one that admitted it. Returns its longest
/// round trip, unless all members are near.
pub async fn after_join(core: &CoreHandle) -> Option<RoundTrip> {
    let daemons = others(&core.watch_status().borrow());
    let longest = measure(&daemons).await.into_values().max().filter(|time| *time >= latency::FAR_MS)?;
    let deadline = Instant::now() + CHANGE_TIME;
    while let Err(failure) = choose_profile(core, core.state().nodes.len(), longest).await {
        if failure.code != ErrorCode::NeedsAllNodes || Instant::now() >= deadline {
            warn!(%failure, "profile not changed for this distant node");
            break;
        }
        sleep(CHANGE_INTERVAL).await;
    }
    Some(latency::between_nodes(core.state().timing(), longest))
}
