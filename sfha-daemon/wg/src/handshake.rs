//! The time of a peer's last handshake.
//!
//! gotatun only tells how long ago a handshake was, and asking it takes time on a busy machine. Each reading thus gives
//! a slightly different time. The first one is kept, so that the reported time does not move, as in the kernel.

use std::ops::RangeInclusive;
use std::time::{Duration, SystemTime};

/// The period in which a handshake took place.
#[derive(Clone, Copy, Debug)]
pub struct Handshake {
    earliest: SystemTime,
    latest: SystemTime,
}

impl Handshake {
    /// A handshake that was `age` old at some moment during `reading`.
    pub fn of_age(age: Duration, reading: &RangeInclusive<SystemTime>) -> Option<Self> {
        Some(Self { earliest: reading.start().checked_sub(age)?, latest: reading.end().checked_sub(age)? })
    }

    /// Takes over a later reading if it shows another time: after a new handshake, or after the clock was set.
    pub fn update(&mut self, read: Self) {
        if read.latest < self.earliest || self.latest < read.earliest {
            *self = read;
        }
    }

    /// The time to report.
    pub fn time(self) -> SystemTime {
        self.earliest
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> SystemTime {
        SystemTime::UNIX_EPOCH + Duration::from_millis(ms)
    }

    #[test]
    fn the_time_only_changes_with_a_new_handshake_or_with_the_clock() {
        let read =
            |age, from, to| Handshake::of_age(Duration::from_millis(age), &(at(from)..=at(to))).unwrap();
        let cases = [
            ("a slow reading", read(3_300, 44_000, 44_400), 41_000),
            ("a quicker reading", read(2_999, 44_000, 44_000), 41_000),
            ("a new handshake", read(2_500, 44_000, 44_002), 41_500),
            ("a clock that was set back", read(3_000, 14_000, 14_002), 11_000),
        ];
        for (case, second, expected) in cases {
            let mut handshake = read(1_000, 42_000, 42_002);
            handshake.update(second);
            assert_eq!(handshake.time(), at(expected), "{case}");
        }
    }
}
