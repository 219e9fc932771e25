//! Detects a Corosync that has stopped or hangs, by a query that it does not answer in time.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use crate::lock::lock;

/// The votequorum thread sends the queries; the session thread enforces the time limit for replies.
#[derive(Debug, Default)]
pub(super) struct Liveness {
    unanswered_since: Mutex<Option<Instant>>,
}

impl Liveness {
    /// Runs a request that blocks until Corosync replies.
    pub(super) fn query<T>(&self, request: impl FnOnce() -> T) -> T {
        *lock(&self.unanswered_since) = Some(Instant::now());
        let reply = request();
        *lock(&self.unanswered_since) = None;
        reply
    }

    /// How long the session thread may wait until it has to check again; `None` if the deadline has passed.
    pub(super) fn next_check(&self, deadline: Duration) -> Option<Duration> {
        next_check(lock(&self.unanswered_since).map(|since| since.elapsed()), deadline)
    }
}

/// A check must not be later than the deadline, because the other nodes then take over this node's resources. With two
/// checks per deadline, a query sent just after one still has half of its time left at the next.
fn next_check(unanswered: Option<Duration>, deadline: Duration) -> Option<Duration> {
    match unanswered {
        Some(unanswered) => deadline.checked_sub(unanswered).filter(|left| !left.is_zero()),
        None => Some(deadline / 2),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_reply_is_checked_exactly_at_the_deadline() {
        let ms = Duration::from_millis;
        for (unanswered, check) in [
            (None, Some(500)),
            (Some(0), Some(1000)),
            (Some(999), Some(1)),
            (Some(1000), None),
            (Some(1500), None),
        ] {
            assert_eq!(next_check(unanswered.map(ms), ms(1000)), check.map(ms), "{unanswered:?}");
        }
    }

    #[test]
    fn a_deadline_counts_only_while_a_reply_is_missing() {
        let liveness = Liveness::default();
        assert_eq!(liveness.query(|| liveness.next_check(Duration::ZERO)), None);
        assert!(liveness.next_check(Duration::ZERO).is_some());
    }
}
