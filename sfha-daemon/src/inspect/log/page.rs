//! Which entries of several sources go into one answer.

use std::collections::BTreeMap;

use sfha_proto::inspect::ServiceLogLine;

use super::{Entry, MAX_LINES, Positions, Range, text};
use crate::masking::Forms;

/// As JSON. The entry that exceeds it is the last one.
const FULL_BYTES: usize = sfha_proto::MAX_LINE / 2;

type Sources = BTreeMap<String, Vec<Entry>>;

pub struct Page {
    /// The oldest first.
    pub lines: Vec<ServiceLogLine>,
    /// Where the next answer begins.
    pub positions: Positions,
    pub more: bool,
}

pub fn select(sources: &Sources, range: &Range, secrets: &Forms) -> Page {
    let mut all = merged(sources);
    let position = |(source, entry): &(&String, &Entry)| ((*source).clone(), entry.position.clone());
    match range {
        Range::After(before) => {
            let shown = fitting(all.iter().map(|it| it.1), MAX_LINES, secrets);
            Page {
                lines: shown.concat(),
                positions: before
                    .clone()
                    .into_iter()
                    .chain(all[..shown.len()].iter().map(position))
                    .collect(),
                // No source is read further than an answer goes.
                more: shown.len() < all.len() || shown.len() >= MAX_LINES,
            }
        }
        Range::Last { lines, until } => {
            all.retain(|(_, entry)| until.is_none_or(|until| entry.time <= until));
            let shown = fitting(all.iter().rev().map(|it| it.1), MAX_LINES.min(*lines), secrets);
            let mut shown: Vec<_> = shown.into_iter().rev().flatten().collect();
            let lines = shown.split_off(shown.len().saturating_sub(*lines));
            Page { lines, positions: all.iter().map(position).collect(), more: false }
        }
    }
}

/// By time. Each source keeps its order, also where the clock went back.
fn merged(sources: &Sources) -> Vec<(&String, &Entry)> {
    let mut rests: Vec<_> = sources.iter().map(|(source, entries)| (source, &entries[..])).collect();
    let next = || {
        let (source, rest) = rests.iter_mut().filter(|it| !it.1.is_empty()).min_by_key(|it| it.1[0].time)?;
        Some((*source, rest.split_off_first()?))
    };
    std::iter::from_fn(next).collect()
}

/// The lines of each of the first entries.
fn fitting<'a>(
    entries: impl Iterator<Item = &'a Entry>,
    most: usize,
    secrets: &Forms,
) -> Vec<Vec<ServiceLogLine>> {
    let (mut count, mut bytes) = (0, 0);
    let show = |entry| {
        let lines = (count < most && bytes < FULL_BYTES).then(|| text::lines(entry, secrets))?;
        count += lines.len();
        bytes += serde_json::to_vec(&lines).ok()?.len();
        Some(lines)
    };
    entries.map_while(show).collect()
}

#[cfg(test)]
mod tests {
    use jiff::Timestamp;

    use super::*;

    fn source(name: &str, seconds: impl IntoIterator<Item = i64>, text: &str) -> (String, Vec<Entry>) {
        let entry = |it| Entry {
            time: Timestamp::from_second(it).unwrap(),
            program: name.into(),
            text: text.into(),
            position: it.to_string(),
        };
        (name.into(), seconds.into_iter().map(entry).collect())
    }

    fn seconds(sources: &Sources, range: &Range) -> (Vec<i64>, Vec<String>) {
        let Page { lines, positions, .. } = select(sources, range, &Forms::default());
        assert!(serde_json::to_vec(&lines).unwrap().len() < sfha_proto::MAX_LINE);
        (lines.iter().map(|it| it.time_ms / 1000).collect(), positions.into_values().collect())
    }

    #[test]
    fn the_last_lines_leave_the_cursor_at_the_end_of_every_source() {
        let sources = [source("a", [1, 5, 4], "x"), source("b", [2, 3], "x")].into();
        let last = |lines, until| seconds(&sources, &Range::Last { lines, until });
        assert_eq!(last(3, None).0, [3, 5, 4]);
        assert_eq!(last(0, None), (vec![], vec!["4".into(), "3".into()]));
        assert_eq!(last(2, Timestamp::from_second(3).ok()).0, [2, 3]);
    }

    #[test]
    fn what_does_not_fit_into_an_answer_stays_behind_the_cursor() {
        let sources = [source("a", 1..100, &"\u{1}".repeat(4000)), source("b", [200], "x")].into();
        let (shown, positions) = seconds(&sources, &Range::After([("b".into(), "0".into())].into()));
        assert_eq!(shown[..2], [1, 2]);
        assert_eq!(positions, [shown.len().to_string(), "0".into()]);
    }

    #[test]
    fn a_full_answer_says_that_there_is_more() {
        for (count, width, more) in [(1999, 1, false), (2000, 1, true), (200, 4000, true)] {
            let sources = [source("a", 0..count, &"x ".repeat(width / 2 + 1))].into();
            assert_eq!(select(&sources, &Range::After([].into()), &Forms::default()).more, more, "{count}");
        }
    }
}
