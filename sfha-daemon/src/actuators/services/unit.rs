//! Starts one unit.

use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use nix::time::{ClockId, clock_gettime};
use sfha_proto::status::ResourceProblem;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep};
use tracing::warn;

use crate::error::describe;
use crate::io::systemd::{Systemd, SystemdError, until_answered};

/// Bounds the units that start at a time: together, they would use up each other's timeouts.
static STARTS: Semaphore = Semaphore::const_new(64);

/// A start that takes longer no longer counts. It may be waiting for one that has not had its turn.
const MAX_TURN: Duration = Duration::from_secs(5);

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Starts a unit and waits until it is active, or has done its work (`Type=oneshot`). `after_job` runs before its state is read,
/// so that an end in that time is noticed.
pub async fn start(
    systemd: &Systemd,
    unit: &str,
    limit: Duration,
    after_job: impl Future<Output = ()>,
) -> Result<(), ResourceProblem> {
    let turn = STARTS.acquire().await;
    let deadline = Instant::now() + limit;
    if unit.ends_with(".timer") {
        // With `Persistent=true` it would repeat the jobs that other nodes ran since. Otherwise there is nothing to clean.
        let _ = systemd.clean_state(unit).await;
    }
    let (begun, is_repeated) = (
        clock_gettime(ClockId::CLOCK_MONOTONIC).map_or(Duration::MAX, Duration::from),
        AtomicBool::new(false),
    );
    let mut job = pin!(until_answered(|| async {
        // systemd may have carried out a call that it has not answered.
        if is_repeated.swap(true, Ordering::Relaxed) {
            // Wait for a oneshot that still runs: it could end just before the next call, which would run it again.
            while systemd.unit(unit).await?.active == "activating" && Instant::now() < deadline {
                sleep(POLL_INTERVAL).await;
            }
            if systemd.has_run_since(unit, begun).await? {
                return Ok(());
            }
        }
        systemd.start_within(unit, limit).await
    }));
    let is_slow = async {
        sleep(MAX_TURN).await;
        // The next start waits as long as it is systemd that is slow, and not the unit.
        let _ = until_answered(|| systemd.unit(unit)).await;
    };
    let quick = tokio::select! {
        started = &mut job => Some(started),
        () = is_slow => None,
    };
    drop(turn);
    let started = match quick {
        Some(started) => started,
        None => job.await,
    };
    if started.is_ok() {
        after_job.await;
    }
    let code = match started {
        Ok(()) => match until_answered(|| systemd.unit(unit)).await {
            Ok(state) if state.active == "active" || state.is_done => return Ok(()),
            Ok(state) => {
                warn!(unit, state = state.active, "the unit was started but does not run");
                ResourceProblem::StartFailed
            }
            // Its job has succeeded. The watcher of units reports an end once systemd answers again.
            Err(SystemdError::Silent { .. }) => return Ok(()),
            Err(error) => failed(unit, &error),
        },
        Err(error) => failed(unit, &error),
    };
    if code == ResourceProblem::StartFailed && Instant::now() >= deadline {
        return Err(ResourceProblem::StartTimedOut);
    }
    Err(code)
}

fn failed(unit: &str, error: &SystemdError) -> ResourceProblem {
    warn!(unit, error = describe(error), "cannot start the unit");
    match (error, error.refusal().as_deref()) {
        (_, Some("org.freedesktop.systemd1.NoSuchUnit")) => ResourceProblem::NoSuchUnit,
        (_, Some("org.freedesktop.systemd1.UnitMasked")) => ResourceProblem::UnitMasked,
        (SystemdError::Deadline { .. } | SystemdError::Silent { .. }, _) => ResourceProblem::StartTimedOut,
        (SystemdError::Job { result, .. }, _) if result == "timeout" => ResourceProblem::StartTimedOut,
        (SystemdError::Bus { .. } | SystemdError::Job { .. }, _) => ResourceProblem::StartFailed,
    }
}
