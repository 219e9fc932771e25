//! The one way in which commands and wizards wait for the cluster.
//!
//! The wait asks the daemon, outlasts a restart of it, and shows the progress. A judge decides what each answer means. It
//! does no IO and reads no clock, so a table can test it.

use std::time::Duration;

use jiff::Timestamp;
use sfha_proto::ErrorCode;
use sfha_proto::status::{ClusterStatus, Phase};
use tokio::time::{Instant, sleep};

use super::Session;
use crate::text::problem::Problem;
use crate::text::words::Sentence;

/// How long a wait goes on without an answer that says something.
const ABSENCE_TIMEOUT: Duration = Duration::from_secs(45);

/// The pause between two questions is a twentieth of the wait so far, within these limits.
const SHORTEST_PAUSE: Duration = Duration::from_millis(50);
const LONGEST_PAUSE: Duration = Duration::from_millis(250);

/// The status shows a request within this time.
pub const STATUS_DELAY: Duration = Duration::from_secs(1);

/// What a judge sees.
pub struct Look<'a, A = ClusterStatus> {
    pub answer: &'a A,
    /// How long the wait has lasted, without the daemon's absences. No limit of a judge ends during one.
    pub waited: Duration,
    pub now: Timestamp,
}

#[derive(Debug, PartialEq)]
pub enum Verdict<T> {
    Done(T),
    /// With the progress. A sentence is not shown again if the verdict before had it.
    Wait(Vec<Sentence>),
    /// The answer says nothing about the matter, so it counts as an absence.
    Unknown,
}

impl<T> Verdict<T> {
    pub const QUIET: Self = Self::Wait(Vec::new());

    /// Waits without a word until there is an outcome.
    pub fn of(outcome: Option<T>) -> Self {
        outcome.map_or(Self::QUIET, Self::Done)
    }
}

/// Why the outcome of a wait is not known. The cluster goes on all the same.
#[derive(Debug, PartialEq)]
pub struct Lost(pub Problem);

impl From<Lost> for Problem {
    fn from(lost: Lost) -> Self {
        lost.0
    }
}

impl Session {
    /// Shows each status to the judge, until that is done.
    pub async fn watch<T>(&self, judge: impl FnMut(Look<'_>) -> Verdict<T>) -> Result<T, Lost> {
        let mut was_away = false;
        self.watch_by(async || settled(self.status().await, &mut was_away), judge).await
    }

    /// The same with the answers to another question.
    pub async fn watch_by<A, T>(
        &self,
        mut ask: impl AsyncFnMut() -> Result<A, Problem>,
        mut judge: impl FnMut(Look<'_, A>) -> Verdict<T>,
    ) -> Result<T, Lost> {
        let (mut waited, mut absent, mut shown) = (Duration::ZERO, Duration::ZERO, Vec::new());
        loop {
            let asked = Instant::now();
            let verdict =
                ask().await.map(|answer| judge(Look { answer: &answer, waited, now: Timestamp::now() }));
            let absence = match verdict {
                Ok(Verdict::Done(outcome)) => return Ok(outcome),
                Ok(Verdict::Wait(lines)) => {
                    for (tone, text) in lines.iter().filter(|it| !shown.contains(*it)) {
                        self.progress(*tone, text.clone());
                    }
                    shown = lines;
                    None
                }
                Ok(Verdict::Unknown) => Some(Problem::connection_lost()),
                Err(problem) => Some(problem),
            };
            let is_absent = absence.is_some();
            if let Some(problem) =
                absence.filter(|it| absent >= ABSENCE_TIMEOUT || it.is(ErrorCode::NotPermitted))
            {
                return Err(Lost(problem));
            }
            sleep((waited / 20).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)).await;
            let passed = asked.elapsed();
            (waited, absent) =
                if is_absent { (waited, absent + passed) } else { (waited + passed, Duration::ZERO) };
        }
    }
}

/// A daemon that has just restarted shows all resources as stopped until it has met the others. It still counts as away.
pub(super) fn settled(
    answer: Result<ClusterStatus, Problem>,
    was_away: &mut bool,
) -> Result<ClusterStatus, Problem> {
    let answer = answer.and_then(|status| match status.phase {
        Phase::Disconnected | Phase::Synchronising if *was_away => Err(Problem::connection_lost()),
        _ => Ok(status),
    });
    *was_away = answer.is_err();
    answer
}

#[cfg(test)]
pub(crate) mod tests {
    use std::cell::RefCell;
    use std::rc::Rc;

    use sfha_proto::Failure;

    use super::*;
    use crate::demo::{Size, World};
    use crate::jobs::Daemon;
    use crate::text::words::Tone;

    /// What a judge sees after that many milliseconds.
    pub fn look<A>(answer: &A, millis: u64) -> Look<'_, A> {
        Look { answer, waited: Duration::from_millis(millis), now: Timestamp::UNIX_EPOCH }
    }

    /// Waits for ten seconds of answers. Returns the outcome, the whole seconds that have passed, and the progress.
    async fn play(
        answer_at: impl Fn(u64) -> Result<&'static str, ErrorCode>,
    ) -> (Result<(), String>, u64, Vec<String>) {
        let (begun, shown) = (Instant::now(), Rc::new(RefCell::new(Vec::new())));
        let lines = Rc::clone(&shown);
        let session =
            Session::new(Daemon::Socket("unused".into()), move |line| lines.borrow_mut().push(line.1));
        let ask = async || answer_at(begun.elapsed().as_secs()).map_err(|code| Failure::new(code).into());
        let judge = |look: Look<'_, &str>| match *look.answer {
            "" => Verdict::Unknown,
            _ if look.waited.as_secs() >= 10 => Verdict::Done(()),
            text => Verdict::Wait(vec![(Tone::Plain, text.to_owned())]),
        };
        let outcome = session.watch_by(ask, judge).await.map_err(|lost| lost.0.code);
        (outcome, begun.elapsed().as_secs(), shown.take())
    }

    #[tokio::test(start_paused = true)]
    async fn a_wait_outlasts_each_short_absence_and_shows_each_sentence_once() {
        let twice_away = |second| match second {
            2..42 => Err(ErrorCode::TimedOut),
            44..84 => Ok(""),
            ..44 => Ok("copying"),
            _ => Ok("starting"),
        };
        let (outcome, seconds, shown) = play(twice_away).await;
        assert_eq!((outcome, shown), (Ok(()), vec!["copying".into(), "starting".into()]));
        assert!((89..=90).contains(&seconds), "the absences do not count: {seconds}");
    }

    #[tokio::test(start_paused = true)]
    async fn a_wait_ends_with_the_cause_of_a_long_absence_and_at_once_without_permission() {
        for (answer, code, seconds) in [
            (Err(ErrorCode::TimedOut), "timed-out", 45),
            (Ok(""), "connection-lost", 45),
            (Err(ErrorCode::NotPermitted), "not-permitted", 0),
        ] {
            assert_eq!(play(|_| answer).await, (Err(code.to_owned()), seconds, Vec::new()));
        }
    }

    #[test]
    fn a_daemon_is_only_back_once_it_has_met_the_others() {
        use Phase::{Disconnected, Inquorate, Operational, Synchronising};
        let (status, mut was_away) = (World::new(Size::Small, Timestamp::UNIX_EPOCH).status(), false);
        let phases = [
            Some(Synchronising),
            None,
            Some(Disconnected),
            Some(Synchronising),
            Some(Inquorate),
            Some(Operational),
        ];
        let counts = phases.map(|phase| {
            let answer = phase.map(|phase| ClusterStatus { phase, ..status.clone() });
            settled(answer.ok_or_else(Problem::connection_lost), &mut was_away).is_ok()
        });
        assert_eq!(counts, [true, false, false, false, true, true]);
    }
}
