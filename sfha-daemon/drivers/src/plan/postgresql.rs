//! Whether a copy of PostgreSQL follows, is rewound or is replaced.

use anyhow::{Context as _, Result};
use sfha_proto::replication::DriverProblem;

/// Kept beside the data, from the start of a rebuild until the copy has followed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The data is unusable: an older driver was interrupted while it rewound it in place.
    Rewinding,
    Rewound,
    Copied,
}

/// The log of the primary.
pub struct Log {
    pub timeline: u32,
    /// The oldest position that it still has.
    pub start: u64,
    /// The text of the timeline's history file.
    pub history: String,
}

impl Log {
    /// Whether it descends from the timeline with that history. Comments at the end are from attempts to promote.
    pub fn descends_from(&self, history: &str) -> bool {
        let lines: Vec<&str> = history.lines().collect();
        let count = lines
            .iter()
            .rposition(|line| line.starts_with(|c: char| c.is_ascii_digit()))
            .map_or(0, |it| it + 1);
        self.history.lines().take(count).eq(lines.into_iter().take(count))
    }

    /// Whether a copy at that position has nothing else, and finds all that it lacks.
    pub fn continues(&self, timeline: u32, position: u64) -> bool {
        let fork = self.history.lines().find_map(|line| {
            let mut fields = line.split('\t');
            (fields.next()?.parse() == Ok(timeline)).then(|| lsn(fields.next()?).ok())?
        });
        self.start <= position && (timeline == self.timeline || fork >= Some(position))
    }
}

/// A position in the log, such as `1/6B374D48`.
pub fn lsn(text: &str) -> Result<u64> {
    let (high, low) = text.split_once('/').context(DriverProblem::BadPosition)?;
    Ok(u64::from_str_radix(high, 16)? << 32 | u64::from_str_radix(low, 16)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: &str = "1\t0/500\tno recovery target specified\n";

    fn third(generation: u32) -> String {
        format!("{SECOND}# generation {generation}\n\n2\t1/100\tno recovery target specified\n")
    }

    fn log() -> Log {
        Log { timeline: 3, start: 0x400, history: third(7).trim_end().to_owned() }
    }

    #[test]
    fn two_promotions_to_one_timeline_at_one_position_are_told_apart() {
        for history in ["", SECOND, &format!("{SECOND}# generation 6\n"), &third(7)] {
            assert!(log().descends_from(history), "{history}");
        }
        for history in [third(6), format!("{}\n3\t2/0\tlater\n", third(7))] {
            assert!(!log().descends_from(&history), "{history}");
        }
    }

    #[test]
    fn a_copy_follows_unless_it_is_past_the_fork_or_its_log_is_gone() {
        let fork = (1 << 32) + 0x100;
        for (timeline, position, follows) in [
            (3, fork + 9, true),
            (2, fork, true),
            (2, fork + 1, false),
            (1, 0x400, true),
            (1, 0x3ff, false),
            (4, fork, false),
        ] {
            assert_eq!(log().continues(timeline, position), follows, "{timeline} {position:x}");
        }
    }
}
