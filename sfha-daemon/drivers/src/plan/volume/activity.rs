//! What the counters of a volume's device tell about its disk.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// A disk has stalled if a read or a write has waited this long while no request of the same kind has completed.
const STALL_TIME: Duration = Duration::from_secs(15);

/// The limit for a stall if the host's own writes cannot be counted. One request that goes through the host's cache may
/// have to flush gigabytes.
const BLIND_STALL_TIME: Duration = Duration::from_secs(120);

/// A longer gap between two samples means that this process has stood still, perhaps with its whole machine.
const MAX_STEP: Duration = Duration::from_secs(2);

#[derive(Debug, Clone, Copy, Default)]
pub struct Counters {
    /// The numbers of completed reads and of completed writes.
    pub ended: [u64; 2],
    pub waiting: [u64; 2],
    pub written_bytes: u64,
    /// The host may be working on a request, and no counter would show it.
    pub is_blind: bool,
}

#[derive(Debug, Clone, Default)]
pub struct Activity {
    last: Option<(Counters, Instant)>,
    /// This process is waiting for a sync. Older kernels do not count the flush of a sync as a waiting request.
    pub is_syncing: bool,
    /// How long reads, writes and the sync have each waited without progress.
    waited: [Duration; 3],
    /// The counter of written bytes, sampled once a minute over the last hour.
    written: VecDeque<(u64, Instant)>,
}

impl Activity {
    pub fn observe(&mut self, new: Counters, now: Instant) {
        if self.written.back().is_none_or(|(_, at)| now - *at >= Duration::from_secs(60)) {
            self.written.push_back((new.written_bytes, now));
            self.written.drain(..self.written.len().saturating_sub(60));
        }
        let Some((old, then)) = self.last.replace((new, now)) else { return };
        let [reads, writes] = [0, 1].map(|kind| new.waiting[kind] > 0 && new.ended[kind] == old.ended[kind]);
        for (waited, is_stuck) in
            self.waited.iter_mut().zip([reads, writes, self.is_syncing && new.ended == old.ended])
        {
            *waited = if is_stuck { *waited + MAX_STEP.min(now - then) } else { Duration::ZERO };
        }
    }

    /// Estimates the bytes written per day from the median minute of the last hour. The median ignores a burst, such as
    /// a first copy or an upload.
    pub fn wear(&self) -> Option<u64> {
        let minutes = self.written.iter().zip(self.written.iter().skip(1));
        let mut rates = Vec::from_iter(
            minutes.map(|(old, new)| new.0.saturating_sub(old.0) * 86_400 / (new.1 - old.1).as_secs()),
        );
        rates.sort_unstable();
        (rates.len() >= 3).then(|| rates[rates.len() / 2])
    }

    pub fn has_stalled(&self) -> bool {
        let limit = if self.last.is_some_and(|(it, _)| it.is_blind) { BLIND_STALL_TIME } else { STALL_TIME };
        self.waited.iter().any(|it| *it >= limit)
    }
}

/// Returns the snapshot interval that would bring the wear down to 20 GB a day, but at most 30 s. Returns `None` unless
/// the wear is above 50 GB a day and that interval is longer than the current one.
pub fn advised_interval_ms(wear: u64, interval_ms: u64) -> Option<u64> {
    let advised = (interval_ms * wear.div_ceil(20 << 30)).next_multiple_of(1000).min(30_000);
    (wear > 50 << 30 && advised > interval_ms).then_some(advised)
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
    fn a_burst_is_no_wear_and_only_steady_wear_gets_advice() {
        let written = |second: u64| Counters {
            written_bytes: 1000 * second + (second.min(50) << 30),
            ..Counters::default()
        };
        assert_eq!([100, 200].map(|seconds| after(0..seconds, written).wear()), [None, Some(86_400_000)]);
        let cases = [(40, 1000), (90, 1000), (900, 1000), (900, 60_000)];
        assert_eq!(
            cases.map(|(wear, ms)| advised_interval_ms(wear << 30, ms)),
            [None, Some(5000), Some(30_000), None]
        );
    }

    #[test]
    fn a_long_sync_is_only_a_stall_if_the_disk_ends_no_request() {
        let has_stalled = |seconds_between_writes: u64| {
            let (mut activity, start) =
                (Activity { is_syncing: true, ..Activity::default() }, Instant::now());
            (0..100).any(|second| {
                let counters =
                    Counters { ended: [0, second / seconds_between_writes], ..Counters::default() };
                activity.observe(counters, start + Duration::from_secs(second));
                activity.has_stalled()
            })
        };
        assert_eq!([1, 14, 20].map(has_stalled), [false, false, true]);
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
            after(0..100, |second| Counters { is_blind: true, ..frozen(second) }),
        ] {
            assert!(!activity.has_stalled(), "{activity:?}");
        }
    }
}
