//! Tells a pause of the machine from a daemon that has too little processor time.

use std::time::Duration;

use crate::event::Event;
use crate::time::Time;

/// A renewal that is later than this is a sign of overload. So is a VIP that has lapsed.
const MAX_DELAY: Duration = Duration::from_millis(300);

/// Signs within this time have one cause.
const SAME_CAUSE: Duration = Duration::from_secs(1);

/// A sign is remembered for this long.
const WINDOW: Duration = Duration::from_secs(15);

/// A daemon counts as late for this long after a sign.
const LATE_TIME: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub struct Overload {
    signs: Vec<Time>,
    lapses: Vec<Time>,
}

impl Overload {
    pub fn renewed(&mut self, delay: Duration, now: Time) {
        if delay > MAX_DELAY {
            note(&mut self.signs, now);
        }
    }

    pub fn observe(&mut self, event: &Event, now: Time) {
        match event {
            Event::Batch { events } => events.iter().for_each(|event| self.observe(event, now)),
            Event::Vanished { .. } => {
                note(&mut self.signs, now);
                note(&mut self.lapses, now);
            }
            _ => {}
        }
    }

    /// Whether the daemon has shown a sign of overload within the last `LATE_TIME`.
    #[must_use]
    pub fn is_late(&self, now: Time) -> bool {
        self.signs.last().is_some_and(|at| now < *at + LATE_TIME)
    }

    /// A VIP has lapsed, and two more signs have followed.
    #[must_use]
    pub fn is_too_slow(&self, now: Time) -> bool {
        let first = self.lapses.iter().find(|at| now < **at + WINDOW);
        first.is_some_and(|first| self.signs.iter().filter(|at| *at > first).count() >= 2)
    }
}

fn note(times: &mut Vec<Time>, now: Time) {
    times.retain(|at| now < *at + WINDOW);
    if times.last().is_none_or(|last| now >= *last + SAME_CAUSE) {
        times.push(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each letter is a second: `x` has lapses, `l` a late renewal, and `.` a timely one.
    #[test]
    fn a_daemon_is_too_slow_only_if_it_stays_late_after_a_lapse() {
        for (seconds, expected) in [
            ("...", (false, false)),
            ("llllx", (true, false)),
            ("xl..", (false, false)),
            ("x.l.l", (true, true)),
            ("xxx", (true, true)),
            ("x.......l.......l", (true, false)),
        ] {
            let (mut overload, mut now) = (Overload::default(), Time::BEGIN);
            for letter in seconds.chars() {
                now = now + SAME_CAUSE;
                match letter {
                    'x' => overload.observe(
                        &Event::Batch { events: vec![Event::Vanished { name: String::new() }; 3] },
                        now,
                    ),
                    'l' => overload.renewed(MAX_DELAY * 2, now),
                    _ => overload.renewed(MAX_DELAY, now),
                }
            }
            assert_eq!((overload.is_late(now), overload.is_too_slow(now)), expected, "{seconds}");
        }
    }
}
