//! Stops services that an earlier daemon has started, or one whose event loop has ended.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use sfha_core::timing::{MAX_RENEWAL_DELAY, RENEWAL_INTERVAL};
use sfha_guard::table::Table;
use tokio::task::JoinSet;
use tracing::{info, warn};

use super::{Kept, stop};
use crate::clock::since_boot;
use crate::io::corosync::QuorumQuery;
use crate::io::systemd::Systemd;
use crate::storage::paths::Paths;

/// Stops all services on the list at once, each with its own deadline. Returns the names of those that may still run.
/// Those whose stop has failed before are left to the next daemon, which has to report them to the others soon.
///
/// Their leases are renewed as long as Corosync reports quorum: the other nodes wait until the services have stopped.
pub async fn stop_left_behind(kept: &Kept, systemd: &Systemd, paths: &Paths) -> Vec<String> {
    let (failed, started): (Vec<_>, Vec<_>) =
        kept.started().into_iter().partition(|(_, started)| started.evidence.has_failed);
    let mut left: Vec<String> = failed.into_iter().map(|(name, _)| name).collect();
    if started.is_empty() {
        return left;
    }
    let table = Table::create(&paths.leases()).map(Arc::new);
    let table = table.inspect_err(|error| warn!(%error, "cannot renew the leases of services")).ok();
    let _renewal = table.clone().map(Renewal::start);
    let mut stopping = JoinSet::new();
    for (name, started) in started {
        let (systemd, kept, table) = (systemd.clone(), kept.clone(), table.clone());
        stopping.spawn(async move {
            let outcome = stop::stop(&systemd, &kept, &name, &started).await;
            if let (Ok(()), Some(table)) = (&outcome, table) {
                table.clear(&started.unit);
            }
            (name, outcome)
        });
    }
    while let Some(ended) = stopping.join_next().await {
        match ended {
            Ok((name, Ok(()))) => {
                info!(service = name, "stopped a service that was left running");
                kept.remove(&name);
            }
            Ok((name, Err(_))) => left.push(name),
            Err(error) => warn!(%error, "cannot stop a service that was left running"),
        }
    }
    left
}

/// Renews leases until it is dropped, in a thread of its own: a Corosync that hangs blocks it, and ends the leases.
struct Renewal(Arc<AtomicBool>);

impl Renewal {
    fn start(table: Arc<Table>) -> Self {
        let done = Arc::new(AtomicBool::new(false));
        let until = Arc::clone(&done);
        let renew = move || {
            let mut quorum = QuorumQuery::default();
            while !until.load(Ordering::Acquire) {
                // The lease counts from before the question: the answer is as old.
                let (due, now) = (Instant::now(), since_boot());
                if quorum.query_quorate() && due.elapsed() <= MAX_RENEWAL_DELAY {
                    table.renew(now, Duration::ZERO);
                }
                std::thread::sleep(
                    RENEWAL_INTERVAL.saturating_sub(due.elapsed()).max(Duration::from_millis(1)),
                );
            }
        };
        if let Err(error) = std::thread::Builder::new().name("leases".to_owned()).spawn(renew) {
            warn!(%error, "cannot renew the leases of services");
        }
        Self(done)
    }
}

impl Drop for Renewal {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Release);
    }
}
