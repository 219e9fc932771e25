//! Waiting for something to become true, with a deadline and a name for what was awaited.

use std::sync::atomic::{AtomicU32, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};

/// Time between two checks of a condition; most checks take a few milliseconds.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Slow checks get longer pauses, up to this limit: the nodes need the processors.
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(100);

static STRETCH: AtomicU32 = AtomicU32::new(1);

/// From now on, all time limits of this process count on the slow clocks of emulated machines.
pub(super) fn stretch_waits(factor: u32) {
    STRETCH.store(factor, Ordering::Relaxed);
}

/// How long it takes on this machine until that time has passed in the nodes.
pub fn stretched(time: Duration) -> Duration {
    time * STRETCH.load(Ordering::Relaxed)
}

/// Polls `condition` until it holds and returns how long that took.
pub fn wait_until(what: &str, timeout: Duration, mut condition: impl FnMut() -> bool) -> Result<Duration> {
    let start = Instant::now();
    wait_for(what, timeout, || condition().then_some(()))?;
    Ok(start.elapsed())
}

/// Polls `attempt` until it yields a value.
pub fn wait_for<T>(what: &str, timeout: Duration, mut attempt: impl FnMut() -> Option<T>) -> Result<T> {
    let deadline = Instant::now() + stretched(timeout);
    loop {
        let began = Instant::now();
        if let Some(value) = attempt() {
            return Ok(value);
        }
        if Instant::now() >= deadline {
            bail!("waited {} for: {what}", humantime::format_duration(timeout));
        }
        thread::sleep((began.elapsed() * 4).clamp(POLL_INTERVAL, stretched(MAX_POLL_INTERVAL)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_names_what_was_awaited() {
        let error = wait_until("the moon", Duration::from_millis(30), || false).unwrap_err();
        assert_eq!(error.to_string(), "waited 30ms for: the moon");
    }

    #[test]
    fn a_condition_that_already_holds_is_not_waited_for() {
        let waited = wait_until("now", Duration::ZERO, || true).unwrap();
        assert!(waited < POLL_INTERVAL);
    }
}
