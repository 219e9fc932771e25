//! Whether a majority served while a fault lasted.

use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};

use super::Chaos;
use crate::cluster::NOTED_UNIT;

/// The longest interruption of a VIP (`docs/*/degraded.md`).
const VIP_BACK_WITHIN: Duration = Duration::from_secs(5);

/// The same for the service, with its start and the time that it takes to notice it.
const SERVICE_BACK_WITHIN: Duration = Duration::from_secs(6);

const SAMPLE_INTERVAL: Duration = Duration::from_millis(200);

impl Chaos {
    /// Watches until `end`, and returns the longest interruption of a VIP. `delay` is the round trip of a slow line: the late
    /// asks of a holder behind it still get promises.
    pub(super) fn watch_availability(&self, end: Instant, delay: Duration) -> Result<Duration> {
        let began = Instant::now();
        let (mut last_seen, mut without_service) = (began, Duration::ZERO);
        while Instant::now() < end {
            let runs = |node: &usize| {
                self.cluster.node(*node).exec_ok(&["systemctl", "is-active", NOTED_UNIT]).is_ok()
            };
            if self.cluster.all().iter().any(runs) {
                last_seen = Instant::now();
            }
            without_service = without_service.max(last_seen.elapsed());
            thread::sleep(SAMPLE_INTERVAL);
        }
        let mut longest = Duration::ZERO;
        for (name, _, prober) in &self.watched {
            let since = began - prober.started();
            let silences =
                prober.report().silences.into_iter().filter(|silence| silence.from + silence.length > since);
            let silent = silences.map(|silence| silence.length).max().unwrap_or_default();
            ensure!(
                silent <= VIP_BACK_WITHIN + delay,
                "{name} did not answer for {silent:?}, although a majority lived"
            );
            longest = longest.max(silent);
        }
        ensure!(
            without_service <= SERVICE_BACK_WITHIN + delay,
            "the service did not run for {without_service:?}, although a majority lived"
        );
        Ok(longest)
    }
}
