//! Wall-clock time, and periodic timers aligned to common ticks: the process wakes up once for all timers of a tick.
//!
//! Short periods align to a multiple of [`SHORT_TICK`], long ones to a multiple of [`LONG_TICK`], both since [`begin`].

use std::sync::OnceLock;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use nix::time::{ClockId, clock_gettime};
pub use sfha_core::time::{LONG_TICK, SHORT_TICK};
use tokio::time::{Instant, Interval, MissedTickBehavior, interval_at, sleep_until};

/// Seconds since 1970.
#[must_use]
pub fn unix_now() -> i64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| i64::try_from(since.as_secs()).unwrap_or(i64::MAX))
}

/// Time since the machine was booted, including the time for which it was suspended (`CLOCK_BOOTTIME`).
#[must_use]
pub fn since_boot() -> Duration {
    // Fails only if the kernel does not know the clock, which all have since 2.6.39.
    clock_gettime(ClockId::CLOCK_BOOTTIME).map_or(Duration::ZERO, Duration::from)
}

/// A time that no time service speeds up, and that stands still while the machine is suspended (`CLOCK_MONOTONIC_RAW`).
#[must_use]
pub fn raw() -> Duration {
    clock_gettime(ClockId::CLOCK_MONOTONIC_RAW).map_or(Duration::ZERO, Duration::from)
}

/// Notices that the machine was suspended. No timer is late then: [`Instant`] stands still meanwhile.
#[derive(Debug)]
pub struct Suspends {
    total: Duration,
}

impl Suspends {
    /// Less than this is the time between the readings of two clocks.
    const MIN_SUSPEND_TIME: Duration = Duration::from_millis(50);

    /// Counts from now on.
    #[must_use]
    pub fn from_now() -> Self {
        Self { total: time_suspended() }
    }

    /// Whether there was one since the last call.
    pub fn happened(&mut self) -> bool {
        self.note(time_suspended())
    }

    fn note(&mut self, total: Duration) -> bool {
        let has_grown = total >= self.total + Self::MIN_SUSPEND_TIME;
        self.total = self.total.max(total);
        has_grown
    }
}

/// Too low if this thread is interrupted between the two readings, never too high.
fn time_suspended() -> Duration {
    since_boot().saturating_sub(clock_gettime(ClockId::CLOCK_MONOTONIC).map_or(Duration::MAX, Duration::from))
}

static EPOCH: OnceLock<Instant> = OnceLock::new();

/// Sets the time that all ticks are counted from. Call it just before creating the tokio runtime: tokio's timer wheel
/// first wakes up for a distant timer at the preceding multiple of 64 ms (4096 ms, and so on) of its own clock. Ticks
/// are such multiples themselves, so the runtime wakes up once for each and not twice.
pub fn begin() {
    EPOCH.get_or_init(Instant::now);
}

/// Start of the current [`LONG_TICK`].
#[must_use]
pub fn last_long_tick() -> Instant {
    last_tick(LONG_TICK)
}

/// The tick nearest to `about` from now.
#[must_use]
pub fn after(about: Duration) -> Instant {
    let unit = unit(about);
    let last = last_tick(unit);
    last + pause_after(last.elapsed(), about, unit)
}

/// Sleeps for about this long, until a tick.
pub async fn pause(about: Duration) {
    sleep_until(after(about)).await;
}

/// Ticks at once, then at about this interval. Missed ticks are skipped.
#[must_use]
pub fn every(about: Duration) -> Interval {
    let unit = unit(about);
    let mut ticks = interval_at(last_tick(unit), pause_after(Duration::ZERO, about, unit));
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    ticks
}

fn unit(about: Duration) -> Duration {
    if about + SHORT_TICK > LONG_TICK { LONG_TICK } else { SHORT_TICK }
}

/// The last multiple of `unit` since the epoch.
fn last_tick(unit: Duration) -> Instant {
    let now = Instant::now();
    now - since_last_tick(now.saturating_duration_since(*EPOCH.get_or_init(|| now)), unit)
}

fn since_last_tick(since_epoch: Duration, unit: Duration) -> Duration {
    let nanos = since_epoch.as_nanos() % unit.as_nanos();
    Duration::from_nanos(u64::try_from(nanos).unwrap_or_default())
}

/// Time from the last tick to the tick that ends a pause of `about`, started `since` that last tick. A task that was
/// woken by a tick always runs slightly after it, so the pause is counted from the tick.
fn pause_after(since: Duration, about: Duration, unit: Duration) -> Duration {
    let units = ((since + about).as_secs_f64() / unit.as_secs_f64()).round();
    unit.mul_f64(units.max(1.0))
}

/// Comes before work that hundreds of tasks may do at once. They pass one by one, and timers and sockets are served in between.
pub async fn give_way() {
    static LINE: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let _first = LINE.lock().await;
    tokio::task::yield_now().await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_suspend_is_noticed_once() {
        let mut suspends = Suspends { total: Duration::from_secs(5) };
        for (total_ms, noticed, case) in [
            (5000, false, "none"),
            (4000, false, "a reading that was interrupted"),
            (5001, false, "the next reading"),
            (7000, true, "two seconds"),
            (7000, false, "the same"),
        ] {
            assert_eq!(suspends.note(Duration::from_millis(total_ms)), noticed, "{case}");
        }
    }

    /// Number of times this thread has blocked (proc_pid_status(5)).
    fn sleeps() -> u64 {
        let status = std::fs::read_to_string("/proc/thread-self/status").unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix("voluntary_ctxt_switches:"));
        line.unwrap().trim().parse().unwrap()
    }

    #[test]
    fn the_runtime_wakes_up_once_per_tick() {
        begin();
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        runtime.block_on(async {
            // If `begin` had not set the epoch, `pause` would, some milliseconds into the runtime's clock.
            std::thread::sleep(Duration::from_millis(10));
            pause(SHORT_TICK).await;
            let before = sleeps();
            for _ in 0..4 {
                pause(SHORT_TICK).await;
            }
            assert_eq!(sleeps() - before, 4);
        });
    }

    #[test]
    fn a_pause_ends_at_the_nearest_tick() {
        let ms = Duration::from_millis;
        assert_eq!(since_last_tick(ms(1279), SHORT_TICK), ms(255));
        assert_eq!(since_last_tick(ms(1280), SHORT_TICK), ms(0));
        assert_eq!(since_last_tick(ms(1280), LONG_TICK), ms(256));
        for (since, about, ends) in [
            // Woken by the previous tick.
            (0, 500, 512),
            (3, 500, 512),
            (151, 500, 768),
            // At least until the next tick.
            (1, 10, 256),
            // About a second and more: aligned to a bar.
            (3, 1000, 1024),
            (500, 1000, 1024),
            (600, 1000, 2048),
            (3, 1667, 2048),
            (0, 5000, 5120),
        ] {
            assert_eq!(pause_after(ms(since), ms(about), unit(ms(about))), ms(ends), "{since} {about}");
        }
    }
}
