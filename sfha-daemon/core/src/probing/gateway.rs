//! Whether a gateway answers.
//!
//! A busy router answers late or not every time, so only several unanswered questions in a row count as its loss. The
//! VIP then leaves the node after another second (`local::impairments`), less than four seconds after the last answer.

use std::time::Duration;

/// Time between two questions.
pub const QUESTION_INTERVAL: Duration = Duration::from_millis(500);

/// Number of questions in a row without an answer after which a gateway is lost.
const MAX_UNANSWERED: u32 = 5;

/// Questions since the last answer.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Unanswered(u32);

impl Unanswered {
    /// Another question is sent.
    pub fn ask(&mut self) {
        self.0 = self.0.saturating_add(1);
    }

    /// The gateway has answered, to whichever question.
    pub fn answer(&mut self) {
        self.0 = 0;
    }

    /// The question just sent is not counted: it has not had the time to be answered.
    #[must_use]
    pub fn is_lost(self) -> bool {
        self.0 > MAX_UNANSWERED
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `?` is a question, `!` an answer.
    #[test]
    fn only_several_missing_answers_in_a_row_count() {
        for (course, lost) in [
            ("?", false),
            ("?????", false),
            ("??????", true),
            ("?!??????", true),
            ("?????!?????", false),
            ("?????!?????!?????", false),
            ("????????!", false),
        ] {
            let mut unanswered = Unanswered::default();
            for step in course.chars() {
                if step == '?' { unanswered.ask() } else { unanswered.answer() }
            }
            assert_eq!(unanswered.is_lost(), lost, "{course}");
        }
    }
}
