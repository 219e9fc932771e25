//! The attempts of all nodes to send one message to one target. They keep a slow target from getting many copies.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The pause after a first attempt without an answer, in seconds. Each further one multiplies it by `PAUSE_FACTOR`, so
/// that a day has room for six attempts. They go on, because a target that hangs has not got the message.
const FIRST_PAUSE: i64 = 60;
const PAUSE_FACTOR: i64 = 5;

/// What has become of an attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    Begun,
    /// It is known whether the target has the message.
    Ended,
    /// The target was handed the message, and has not answered by this Unix time. It may have the message.
    Unanswered(i64),
}

/// By the name of the node. Each node only changes its own entry.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempts(BTreeMap<String, OfNode>);

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct OfNode {
    /// Comes first, so that the newer of two entries is the greater.
    changes: u32,
    is_sending: bool,
    unanswered: u32,
    last_unanswered: Option<i64>,
}

impl Attempts {
    pub(super) fn note(&mut self, node: &str, progress: Progress) {
        let own = self.0.entry(node.to_owned()).or_default();
        own.changes = own.changes.saturating_add(1);
        own.is_sending = progress == Progress::Begun;
        if let Progress::Unanswered(at) = progress {
            own.unanswered = own.unanswered.saturating_add(1);
            own.last_unanswered = Some(at);
        }
    }

    pub(super) fn merge(&mut self, other: &Self) {
        for (node, theirs) in &other.0 {
            let own = self.0.entry(node.clone()).or_default();
            *own = (*own).max(*theirs);
        }
    }

    /// Whether this node has begun an attempt that has not ended.
    #[must_use]
    pub fn is_sending(&self, node: &str) -> bool {
        self.0.get(node).is_some_and(|it| it.is_sending)
    }

    pub(super) fn may_have_arrived(&self) -> bool {
        self.0.values().any(|it| it.unanswered > 0)
    }

    /// Whether the pause after the last attempt without an answer is over at the Unix time `now`.
    pub(super) fn is_due(&self, now: i64) -> bool {
        let Some(last) = self.0.values().filter_map(|it| it.last_unanswered).max() else { return true };
        let count = self.0.values().fold(0, |sum: u32, it| sum.saturating_add(it.unanswered));
        let pause = FIRST_PAUSE.saturating_mul(PAUSE_FACTOR.saturating_pow(count.saturating_sub(1)));
        now.saturating_sub(last) >= pause
    }
}

#[cfg(test)]
mod tests {
    use sfha_proto::alert::{Occasion, Trouble};

    use super::*;
    use crate::alerts::{Book, Message};

    const TARGET: &str = "ops";

    fn message(written: i64) -> Message {
        Message { node: "n1".into(), written, pending: [TARGET.into()].into(), ..Message::default() }
    }

    fn book() -> Book {
        let mut book = Book::default();
        book.begin([Trouble::Device].into(), 0, message(0));
        book
    }

    fn due(book: &Book, now: i64) -> Vec<(i64, Occasion)> {
        book.due(TARGET, now).iter().map(|it| (it.message.written, it.occasion)).collect()
    }

    #[test]
    fn all_nodes_together_hand_a_silent_target_six_copies_and_try_a_closed_one_all_day() {
        for (is_silent, expected) in [(true, 6), (false, 1440)] {
            let (mut books, mut attempts) = ([book(), book(), book()], 0);
            for minute in 0..2000 {
                let (node, now) = (minute as usize % 3, minute * 60);
                books.clone().into_iter().for_each(|other| books[node].merge(other));
                for alert in books[node].due(TARGET, now) {
                    let end = if is_silent { Progress::Unanswered(now) } else { Progress::Ended };
                    for progress in [Progress::Begun, end] {
                        books[node].note(TARGET, &alert, &format!("n{node}"), progress);
                    }
                    attempts += 1;
                }
            }
            assert_eq!(attempts, expected);
        }
    }

    #[test]
    fn a_message_without_an_answer_delays_no_other_and_never_follows_its_end() {
        let mut book = book();
        let first = book.due(TARGET, 0).remove(0);
        book.note(TARGET, &first, "n1", Progress::Unanswered(10));
        book.clear(&first.id, &first.troubles, Some(message(20)));
        book.begin([Trouble::Fencing].into(), 30, message(30));
        assert_eq!(due(&book, 69), [(20, Occasion::End), (30, Occasion::Begin)]);
        assert_eq!(book.waiting(TARGET, 69).len(), 3);
        assert_eq!(due(&book, 70)[0], (0, Occasion::Begin));

        let end = book.due(TARGET, 69).remove(0);
        book.note(TARGET, &end, "n1", Progress::Unanswered(69));
        assert_eq!(due(&book, 200).len(), 3, "both are repeated, in their order");
        book.delivered(TARGET, &end);
        assert_eq!(due(&book, 200), [(30, Occasion::Begin)]);
    }

    #[test]
    fn the_end_of_an_attempt_wins_in_any_order_of_merging() {
        let mut begun = book();
        let alert = begun.due(TARGET, 0).remove(0);
        begun.note(TARGET, &alert, "n1", Progress::Begun);
        let mut ended = begun.clone();
        ended.note(TARGET, &alert, "n1", Progress::Ended);
        for (own, other, expected) in
            [(&book(), &begun, true), (&begun, &ended, false), (&ended, &begun, false)]
        {
            let mut merged = own.clone();
            merged.merge(other.clone());
            assert_eq!(merged.due(TARGET, 0)[0].message.attempts[TARGET].is_sending("n1"), expected);
        }
    }
}
