//! Turns the results of a health check's probes into a verdict, which changes after several equal results in a row.
//!
//! ```text
//!              rise successes in a row
//!  unknown ────────────────────────────▶ healthy
//!     │                                   │   ▲
//!     │ fall failures in a row            │   │ rise successes
//!     ▼                     fall failures ▼   │ in a row
//!  unhealthy ◀────────────────────────────────┘
//! ```
//!
//! Unknown does not count as healthy. During the grace period after the start failures are shown but not counted;
//! successes count. A timeout is a failure.
//!
//! A check never has two probes in flight, and intervals vary by up to a tenth, from a seed, so that the checks of
//! all nodes do not run at the same instant.

use std::time::Duration;

use crate::agreement::ledger::CheckVerdict;
use crate::config::resources::HealthCheck;
use crate::time::Time;

/// The first probe starts within this time, or within the check's interval if that is shorter.
const MAX_FIRST_DELAY: Duration = Duration::from_secs(1);

/// Intervals vary by up to one part in this many.
const JITTER_FRACTION: u32 = 10;

/// Evaluates the probes of one check on one node and schedules them.
#[derive(Debug, Clone)]
pub struct Judge {
    rise: u32,
    fall: u32,
    interval: Duration,
    grace_until: Time,
    seed: u64,
    asked: u64,
    due: Time,
    verdict: CheckVerdict,
    streak: Streak,
}

/// Equal results in a row.
#[derive(Debug, Clone, Copy)]
enum Streak {
    Successes(u32),
    Failures(u32),
}

impl Judge {
    /// The grace period starts now. `seed` should differ between checks and between nodes.
    #[must_use]
    pub fn new(check: &HealthCheck, seed: u64, now: Time) -> Self {
        let interval = Duration::from_millis(check.interval_ms.max(1));
        let mut judge = Self {
            rise: check.rise.max(1),
            fall: check.fall.max(1),
            interval,
            grace_until: now + Duration::from_millis(check.start_grace_ms),
            seed,
            asked: 0,
            due: now,
            verdict: CheckVerdict::default(),
            streak: Streak::Failures(0),
        };
        judge.due = now + judge.random_up_to(MAX_FIRST_DELAY.min(interval));
        judge
    }

    /// When the next probe is due.
    #[must_use]
    pub fn due(&self) -> Time {
        self.due
    }

    #[must_use]
    pub fn verdict(&self) -> &CheckVerdict {
        &self.verdict
    }

    /// A probe starts; the next one is due after the interval, or as soon as this one has finished if it takes longer.
    pub fn ask(&mut self, now: Time) {
        self.asked += 1;
        let jitter = self.interval / JITTER_FRACTION;
        self.due = now + (self.interval - jitter) + self.random_up_to(jitter * 2);
    }

    /// A probe has succeeded, failed or timed out. Returns whether the verdict changed.
    pub fn answer(&mut self, outcome: Result<(), String>, now: Time) -> bool {
        let before = self.verdict.clone();
        match outcome {
            Ok(()) => {
                let successes = match self.streak {
                    Streak::Successes(count) => count.saturating_add(1),
                    Streak::Failures(_) => 1,
                };
                self.streak = Streak::Successes(successes);
                if successes >= self.rise {
                    self.verdict = CheckVerdict { healthy: Some(true), error: None };
                }
            }
            Err(code) => {
                let failures = match self.streak {
                    _ if now < self.grace_until => 0,
                    Streak::Failures(count) => count.saturating_add(1),
                    Streak::Successes(_) => 1,
                };
                self.streak = Streak::Failures(failures);
                if failures >= self.fall {
                    self.verdict.healthy = Some(false);
                }
                if self.verdict.healthy != Some(true) {
                    self.verdict.error = Some(code);
                }
            }
        }
        self.verdict != before
    }

    /// A pseudo-random share of `limit`, different for each probe.
    fn random_up_to(&self, limit: Duration) -> Duration {
        let thousandths = mix(self.seed.wrapping_add(self.asked)) % 1001;
        limit * u32::try_from(thousandths).unwrap_or(0) / 1000
    }
}

/// Seed for a check on a node.
#[must_use]
pub fn seed(node: u32, check: &str) -> u64 {
    check.bytes().fold(mix(u64::from(node)), |seed, byte| mix(seed ^ u64::from(byte)))
}

/// The finaliser of SplitMix64 (Steele, Lea, Flood 2014).
fn mix(value: u64) -> u64 {
    let value = value.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    value ^ (value >> 31)
}

#[cfg(test)]
mod tests;
