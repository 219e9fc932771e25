//! What the counters of a volume's device tell about its disk.

use std::time::{Duration, Instant};

/// A disk has stalled if a read or a write has waited for this long, and none of its kind has ended.
const STALL_TIME: Duration = Duration::from_secs(15);

/// Through the host's cache, one request may have to flush gigabytes.
const CACHED_STALL_TIME: Duration = Duration::from_secs(120);

/// A longer gap between two samples means that this process has stood still, perhaps with its whole machine.
const MAX_STEP: Duration = Duration::from_secs(2);

#[derive(Debug, Clone, Copy, Default)]
pub struct Counters {
    /// The reads and the writes that have ended.
    pub ended: [u64; 2],
    pub waiting: [u64; 2],
    pub is_cached: bool,
}

#[derive(Debug, Clone, Default)]
pub struct Activity {
    last: Option<(Counters, Instant)>,
    waited: [Duration; 2],
}

impl Activity {
    pub fn observe(&mut self, new: Counters, now: Instant) {
        let Some((old, then)) = self.last.replace((new, now)) else { return };
        for (kind, waited) in self.waited.iter_mut().enumerate() {
            let is_stuck = new.waiting[kind] > 0 && new.ended[kind] == old.ended[kind];
            *waited = if is_stuck { *waited + MAX_STEP.min(now - then) } else { Duration::ZERO };
        }
    }

    pub fn has_stalled(&self) -> bool {
        let limit =
            if self.last.is_some_and(|(it, _)| it.is_cached) { CACHED_STALL_TIME } else { STALL_TIME };
        self.waited.iter().any(|it| *it >= limit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after(seconds: impl IntoIterator<Item = u64>, counters: impl Fn(u64) -> Counters) -> Activity {
        let (mut activity, start) = (Activity::default(), Instant::now());
        seconds.into_iter().for_each(|it| activity.observe(counters(it), start + Duration::from_secs(it)));
        activity
    }

    #[test]
    fn a_disk_that_is_idle_or_slow_or_on_a_paused_machine_has_not_stalled() {
        let frozen = |second| Counters { ended: [second, 0], waiting: [0, 1], ..Counters::default() };
        assert!(after(0..16, frozen).has_stalled());
        for activity in [
            after(0..15, frozen),
            after([0, 600], frozen),
            after(0..100, |_| Counters::default()),
            after(0..100, |second| Counters { ended: [0, second / 14], ..frozen(0) }),
            after(0..100, |second| Counters { is_cached: true, ..frozen(second) }),
        ] {
            assert!(!activity.has_stalled(), "{activity:?}");
        }
    }
}
