//! Starts one unit.

use std::time::Duration;

use tokio::time::Instant;
use tracing::warn;

use crate::error::describe;
use crate::io::systemd::{Systemd, SystemdError};

/// Starts a unit and waits until it is active, or has done its work (`Type=oneshot`).
///
/// # Errors
/// `no-such-unit`, `unit-masked`, `start-timed-out`, or `start-failed`.
pub async fn start(systemd: &Systemd, unit: &str, limit: Duration) -> Result<(), String> {
    let deadline = Instant::now() + limit;
    let started = systemd.start_within(unit, limit).await;
    let code = match started {
        Ok(()) => match systemd.unit(unit).await {
            Ok(state) if state.active == "active" || state.is_done => return Ok(()),
            Ok(state) => {
                warn!(unit, state = state.active, "the unit was started but does not run");
                "start-failed"
            }
            Err(error) => failed(unit, &error),
        },
        Err(error) => failed(unit, &error),
    };
    if code == "start-failed" && Instant::now() >= deadline {
        return Err("start-timed-out".to_owned());
    }
    Err(code.to_owned())
}

fn failed(unit: &str, error: &SystemdError) -> &'static str {
    warn!(unit, error = describe(error), "cannot start the unit");
    match (error, error.refusal()) {
        (_, Some("org.freedesktop.systemd1.NoSuchUnit")) => "no-such-unit",
        (_, Some("org.freedesktop.systemd1.UnitMasked")) => "unit-masked",
        (SystemdError::Deadline { .. }, _) => "start-timed-out",
        (SystemdError::Job { result, .. }, _) if result == "timeout" => "start-timed-out",
        (SystemdError::Bus { .. } | SystemdError::Job { .. }, _) => "start-failed",
    }
}
