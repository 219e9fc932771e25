//! Tells a pause of the machine from a daemon that is too slow to keep its VIPs.

use std::time::Duration;

/// Lapses within this time have one cause.
const SAME_CAUSE: Duration = Duration::from_secs(1);

/// A daemon is too slow after this many causes within this time.
const MAX_CAUSES: usize = 3;
const WINDOW: Duration = Duration::from_secs(15);

/// Times since the boot.
#[derive(Debug, Default)]
pub(super) struct Lapses(Vec<Duration>);

impl Lapses {
    /// A VIP has lapsed. Returns whether the daemon is too slow.
    pub fn add(&mut self, now: Duration) -> bool {
        self.0.retain(|at| now < *at + WINDOW);
        if self.0.last().is_none_or(|last| now >= *last + SAME_CAUSE) {
            self.0.push(now);
        }
        self.0.len() >= MAX_CAUSES
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lapses_that_go_on_make_a_daemon_too_slow() {
        for (times, is_too_slow) in
            [([0, 10, 20], false), ([0, 8000, 16_000], false), ([0, 1000, 14_000], true)]
        {
            let mut lapses = Lapses::default();
            assert_eq!(
                times.map(|ms| lapses.add(Duration::from_millis(ms))),
                [false, false, is_too_slow],
                "{times:?}"
            );
        }
    }
}
