//! Whether a copy of PostgreSQL follows, is rewound or is replaced.

pub mod tail;

use anyhow::{Context as _, Result};
use sfha_proto::replication::DriverProblem;

/// How far a rebuild has come. The stage is stored beside the data until the copy has followed the primary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The data is unusable, because a rewind in place or a deletion was interrupted.
    Rewinding,
    Rewound,
    Copied,
}

impl Stage {
    /// Whether the stored stage still applies. A new copy that has stopped being a replica may have writes of its own,
    /// like any old primary.
    pub fn holds(self, is_replica: bool) -> bool {
        is_replica || self != Self::Copied
    }
}

/// What is known of a copy before the primary is asked.
#[derive(Debug, Clone, Copy, Default)]
pub struct Facts {
    pub stage: Option<Stage>,
    /// The data directory contains no database.
    pub is_wiped: bool,
    /// The data has the identity that the cluster's record names.
    pub has_identity: bool,
    pub is_running: bool,
    /// An operator has asked for a rebuild, or has agreed that other data is moved aside.
    pub may_replace: bool,
    /// The record proves that the primary has every write that this copy has acknowledged.
    pub is_covered: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Follow {
    /// The copy follows if the primary's [`Log`] continues the copy's log.
    CompareLogs,
    Outdated,
    Foreign,
    /// The server does not start, and a rebuild would not help.
    Down,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Rebuild {
    /// Rewind the data. If the [`Log`] does not allow a rewind, or the rewind fails, the primary's data is copied.
    Rewind,
    /// Copy the primary's data. The old data is kept whole, unless the log [has outrun](Log::has_outrun) it.
    Copy,
    Refuse(DriverProblem),
}

/// Room that a rebuild leaves for the log, in bytes.
pub const SPARE_ROOM: u64 = 256 << 20;

/// The room that a rewind has and needs, in bytes.
#[derive(Debug, Clone, Copy)]
pub struct Room {
    pub free: u64,
    /// The room that a duplicate of the data takes; zero if the file system shares blocks.
    pub duplicate: u64,
    pub log: u64,
    /// The bytes that the rewind fetches from the primary.
    pub fetched: u64,
}

/// What a rewind keeps of the old data.
#[derive(Debug, PartialEq, Eq)]
pub enum Keep {
    /// A duplicate is rewound, and the old data is kept whole.
    Whole,
    /// The data is rewound in place, and only its log is kept. That log has every write that the primary lacks.
    Log,
}

impl Room {
    /// Chooses what to keep, or returns `None` if no rewind fits. Kept data adds up, so a duplicate is only made if it
    /// leaves the database room to grow by a quarter.
    pub fn keep(self) -> Option<Keep> {
        let fits = |kept: u64| kept + self.fetched + SPARE_ROOM <= self.free;
        if fits(self.duplicate + self.duplicate / 4) {
            Some(Keep::Whole)
        } else {
            fits(self.log).then_some(Keep::Log)
        }
    }
}

impl Facts {
    pub fn is_own(self) -> bool {
        self.has_identity || self.stage == Some(Stage::Rewinding)
    }

    pub fn follow(self) -> Follow {
        match self.stage {
            Some(Stage::Rewinding) => Follow::Outdated,
            _ if self.is_wiped => Follow::Outdated,
            _ if !self.has_identity => Follow::Foreign,
            _ if self.is_running => Follow::CompareLogs,
            Some(Stage::Rewound) => Follow::Outdated,
            None if self.may_replace => Follow::Outdated,
            // A fresh copy that does not start has a fault in its settings, which another would have, too.
            Some(Stage::Copied) | None => Follow::Down,
        }
    }

    pub fn rebuild(self) -> Rebuild {
        if self.is_running {
            Rebuild::Refuse("PostgreSQL runs outside of its unit".into())
        } else if !(self.is_own() || self.may_replace || self.is_wiped) {
            Rebuild::Refuse(DriverProblem::OtherData)
        } else if self.has_identity && self.stage.is_none() && self.is_covered {
            Rebuild::Rewind
        } else {
            Rebuild::Copy
        }
    }
}

/// The log of the primary.
pub struct Log {
    pub timeline: u32,
    /// The oldest position that the primary still has.
    pub start: u64,
    /// The text of the timeline's history file.
    pub history: String,
}

impl Log {
    /// Whether this log descends from the timeline whose history file is `history`. Comments at the end of that file
    /// are ignored, because they come from attempts to promote.
    pub fn descends_from(&self, history: &str) -> bool {
        let lines: Vec<&str> = history.lines().collect();
        let count = lines
            .iter()
            .rposition(|line| line.starts_with(|c: char| c.is_ascii_digit()))
            .map_or(0, |it| it + 1);
        self.history.lines().take(count).eq(lines.into_iter().take(count))
    }

    /// Whether a copy with that `history` can be rewound. It will replay this log from its own last checkpoint,
    /// which is at `redo`.
    pub fn can_rewind(&self, history: &str, redo: u64) -> bool {
        self.descends_from(history) && self.start <= redo
    }

    /// Whether a copy is a failed rebuild that need not be kept: all its data came from this primary since the
    /// promotion, and the log that it needs to start following is gone. Keeping each attempt would take the room of a
    /// whole database.
    pub fn has_outrun(&self, stage: Option<Stage>, history: &str, (timeline, position): (u32, u64)) -> bool {
        let is_of_this_primary = timeline == self.timeline && self.descends_from(history);
        stage == Some(Stage::Copied) && is_of_this_primary && position < self.start
    }

    /// Whether a copy at that position can follow: it has no writes outside this log, and the primary still has all the
    /// log that the copy lacks.
    pub fn continues(&self, timeline: u32, position: u64) -> bool {
        let fork = self.history.lines().find_map(|line| {
            let mut fields = line.split('\t');
            (fields.next()?.parse() == Ok(timeline)).then(|| lsn(fields.next()?).ok())?
        });
        self.start <= position && (timeline == self.timeline || fork >= Some(position))
    }
}

/// What a replica says of its own connection to the primary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Receiver {
    Absent,
    /// The replica reports that it streams, but the primary may not have accepted its position. An idle primary sends
    /// nothing that would confirm it.
    Unconfirmed,
    Confirmed,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stream {
    Flows,
    Waits,
    /// The replica asks for a position that the primary lacks, such as the rest of half a record. A replica never
    /// recovers from this by itself.
    PastThePrimary,
}

impl Receiver {
    /// Decides whether the replica streams. `positions` returns the end of the replica's log and of the primary's, if
    /// both servers answer.
    pub fn stream(self, positions: impl FnOnce() -> Option<(u64, u64)>) -> Stream {
        if self == Self::Confirmed {
            return Stream::Flows;
        }
        match positions() {
            Some((own, primary)) if own > primary => Stream::PastThePrimary,
            Some(_) if self == Self::Unconfirmed => Stream::Flows,
            _ => Stream::Waits,
        }
    }
}

/// Whether a flushed or received position is known to end a record. The log is flushed and sent up to the end of a
/// record or of a page, so the end of a page may leave half a record, which is never replayed.
pub fn is_end_of_record(position: u64) -> bool {
    !position.is_multiple_of(tail::PAGE_BYTES)
}

/// Whether a replica has received whole records that it has not replayed. Such a replica is not promoted: it would take
/// a damaged record for the end of the log, and drop the writes after it.
pub fn has_unreplayed_records(received: u64, replayed: u64, is_half_a_record: impl FnOnce() -> bool) -> bool {
    replayed < received && (is_end_of_record(received) || !is_half_a_record())
}

/// Parses a position in the log, such as `1/6B374D48`.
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
    fn a_copy_is_only_replaced_if_it_is_ours_or_an_operator_agrees() {
        let other = Facts { is_covered: true, ..Facts::default() };
        let own = Facts { has_identity: true, ..other };
        for (facts, follow, rebuild) in [
            (other, Follow::Foreign, Rebuild::Refuse(DriverProblem::OtherData)),
            (Facts { may_replace: true, ..other }, Follow::Foreign, Rebuild::Copy),
            (Facts { is_wiped: true, ..other }, Follow::Outdated, Rebuild::Copy),
            (Facts { stage: Some(Stage::Rewinding), ..other }, Follow::Outdated, Rebuild::Copy),
            (own, Follow::Down, Rebuild::Rewind),
            (Facts { may_replace: true, is_covered: false, ..own }, Follow::Outdated, Rebuild::Copy),
            (Facts { stage: Some(Stage::Rewound), ..own }, Follow::Outdated, Rebuild::Copy),
            (Facts { stage: Some(Stage::Copied), may_replace: true, ..own }, Follow::Down, Rebuild::Copy),
        ] {
            assert_eq!((facts.follow(), facts.rebuild()), (follow, rebuild), "{facts:?}");
            assert!(matches!(Facts { is_running: true, ..facts }.rebuild(), Rebuild::Refuse(_)), "{facts:?}");
        }
        assert_eq!(Facts { is_running: true, ..own }.follow(), Follow::CompareLogs);
    }

    #[test]
    fn a_rewind_needs_a_common_past_and_the_log_since_the_last_checkpoint() {
        let cases = [(SECOND, 0x400), (SECOND, 0x3ff), (&third(6), 0x400)];
        assert_eq!(cases.map(|(history, redo)| log().can_rewind(history, redo)), [true, false, false]);
    }

    #[test]
    fn only_a_new_copy_of_this_primary_that_never_followed_is_not_kept() {
        let copied = Some(Stage::Copied);
        assert!(log().has_outrun(copied, &third(7), (3, 0x3ff)));
        for (stage, history, place) in [
            (None, third(7), (3, 0x3ff)),
            (Some(Stage::Rewound), third(7), (3, 0x3ff)),
            (copied, third(6), (3, 0x3ff)),
            (copied, SECOND.into(), (2, 0x3ff)),
            (copied, third(7), (3, 0x400)),
        ] {
            assert!(!log().has_outrun(stage, &history, place), "{stage:?} {history} {place:?}");
        }
    }

    #[test]
    fn a_rewind_keeps_as_much_as_fits() {
        let keep = |free| Room { free: SPARE_ROOM + free, duplicate: 400, log: 20, fetched: 30 }.keep();
        assert_eq!([530, 529, 50, 49].map(keep), [Some(Keep::Whole), Some(Keep::Log), Some(Keep::Log), None]);
    }

    #[test]
    fn a_replica_only_streams_from_a_primary_that_has_its_position() {
        use Stream::{Flows, PastThePrimary, Waits};
        let streams =
            |receiver: Receiver| [Some((5, 5)), Some((6, 5)), None].map(|it| receiver.stream(|| it));
        assert_eq!(streams(Receiver::Absent), [Waits, PastThePrimary, Waits]);
        assert_eq!(streams(Receiver::Unconfirmed), [Flows, PastThePrimary, Waits]);
        assert_eq!(Receiver::Confirmed.stream(|| unreachable!("the primary is not asked")), Flows);
    }

    #[test]
    fn a_promotion_may_only_leave_out_half_a_record() {
        let cases = [(9000, false), (0, false), (16384, true), (16384, false), (9008, true)];
        assert_eq!(
            cases.map(|(received, is_half)| has_unreplayed_records(received, 9000, || is_half)),
            [false, false, false, true, true]
        );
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
