//! Monotonic time for the core, which never sees the wall clock.

use std::ops::{Add, Sub};
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// Periodic work runs at multiples of this after the daemon's start, so that one wake-up serves all of it. A power of
/// two because of Tokio's timer wheel (see the daemon's `clock`).
pub const SHORT_TICK: Duration = Duration::from_micros(SHORT_TICK_US);

const SHORT_TICK_US: u64 = 256_000;

/// Interval of less frequent periodic work: four short ticks, about a second.
pub const LONG_TICK: Duration = Duration::from_micros(LONG_TICK_US);

const LONG_TICK_US: u64 = 4 * SHORT_TICK_US;

/// Monotonic time since an arbitrary start, in microseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct Time(u64);

impl Time {
    /// Start value of a daemon's clock. Not zero, because other nodes report events from up to an hour before.
    pub const BEGIN: Self = Self(3_600_000_000);

    #[must_use]
    pub const fn from_micros(micros: u64) -> Self {
        Self(micros)
    }

    #[must_use]
    pub const fn as_micros(self) -> u64 {
        self.0
    }

    /// Time elapsed since `earlier`; zero if `earlier` is later.
    #[must_use]
    pub const fn since(self, earlier: Self) -> Duration {
        Duration::from_micros(self.0.saturating_sub(earlier.0))
    }
    /// Start of the [`LONG_TICK`] that contains this time.
    #[must_use]
    pub const fn long_tick(self) -> Self {
        Self(self.0 - self.0 % LONG_TICK_US)
    }

    /// This time plus `ms` milliseconds, which may be negative.
    #[must_use]
    pub fn offset_ms(self, ms: i64) -> Self {
        let micros = ms.unsigned_abs().saturating_mul(1000);
        Self(if ms < 0 { self.0.saturating_sub(micros) } else { self.0.saturating_add(micros) })
    }

    /// Milliseconds from `other` to this time, rounded up; negative if `other` is later.
    #[must_use]
    pub fn ms_from(self, other: Self) -> i64 {
        let ms = |wait: Duration| i64::try_from(wait.as_micros().div_ceil(1000)).unwrap_or(i64::MAX);
        if self >= other {
            ms(self.since(other))
        } else {
            -i64::try_from(other.since(self).as_millis()).unwrap_or(i64::MAX)
        }
    }
}

impl Add<Duration> for Time {
    type Output = Self;

    fn add(self, wait: Duration) -> Self {
        Self(self.0.saturating_add(u64::try_from(wait.as_micros()).unwrap_or(u64::MAX)))
    }
}

impl Sub for Time {
    type Output = Duration;

    fn sub(self, earlier: Self) -> Duration {
        self.since(earlier)
    }
}
