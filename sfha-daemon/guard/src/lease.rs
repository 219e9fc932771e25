//! The rules of leases, as functions of one number: the time at which a lease ends.

use std::time::Duration;

/// Marks a lease that is never renewed again: this node has lost quorum since it was granted.
const FINAL_FLAG: u64 = 1;

/// When a lease ends, in nanoseconds since the boot, and whether it can be renewed. 0: there is no lease.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct End(pub(crate) u64);

impl End {
    /// No lease.
    pub const NONE: Self = Self(0);

    /// The end of a lease that is granted or renewed now.
    #[must_use]
    pub fn after(now: Duration, length: Duration) -> Self {
        let nanos = u64::try_from((now + length).as_nanos()).unwrap_or(u64::MAX);
        Self(nanos & !FINAL_FLAG)
    }

    /// The same end for a lease that is never renewed.
    #[must_use]
    pub fn finally(self) -> Self {
        if self == Self::NONE { self } else { Self(self.0 | FINAL_FLAG) }
    }

    /// The end after a renewal. A lease that is over stays so: another node may run the service.
    #[must_use]
    pub fn renewed(self, now: Duration, length: Duration) -> Option<Self> {
        let renewable = self != Self::NONE && self.0 & FINAL_FLAG == 0 && !self.is_over(now);
        renewable.then(|| Self::after(now, length))
    }

    /// Whether there is a lease whose time has passed.
    #[must_use]
    pub fn is_over(self, now: Duration) -> bool {
        self.time().is_some_and(|end| end <= now)
    }

    /// The time at which the lease ends.
    #[must_use]
    pub fn time(self) -> Option<Duration> {
        (self != Self::NONE).then(|| Duration::from_nanos(self.0 & !FINAL_FLAG))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LENGTH: Duration = Duration::from_millis(1500);

    #[test]
    fn only_a_lease_that_runs_is_renewed() {
        let ms = Duration::from_millis;
        let lease = End::after(ms(1000), LENGTH);
        for (lease, now, renewed) in [
            (lease, 1000, true),
            (lease, 2499, true),
            (lease, 2500, false),
            (lease, 9000, false),
            (lease.finally(), 1000, false),
            (End::NONE, 1000, false),
            (End::NONE.finally(), 1000, false),
        ] {
            let expected = renewed.then(|| End::after(ms(now), LENGTH));
            assert_eq!(lease.renewed(ms(now), LENGTH), expected, "{lease:?} at {now}");
        }
    }

    #[test]
    fn a_lease_is_over_from_its_end_on() {
        let ms = Duration::from_millis;
        for lease in [End::after(ms(1000), LENGTH), End::after(ms(1000), LENGTH).finally()] {
            assert!(!lease.is_over(ms(2499)));
            assert!(lease.is_over(ms(2500)));
        }
        assert!(!End::NONE.is_over(ms(u64::MAX / 2)));
    }
}
