//! The output of a container. A position is the time of a line.

use std::io;

use jiff::{SignedDuration, Timestamp};

use super::{Entry, MAX_LINES, Start};
use crate::io::docker::Container;

/// Docker stores standard output and standard error slightly out of order, so newer lines are left for the next answer.
const SETTLING: SignedDuration = SignedDuration::from_millis(100);

/// How many of the last lines are searched for a position, at each attempt.
const SEARCHED: [Option<usize>; 3] = [Some(100), Some(10_000), None];

pub async fn read(container: &Container, title: &str, start: Start<'_>) -> io::Result<Vec<Entry>> {
    let settled = Timestamp::now() - SETTLING;
    let mut lines = match start {
        Start::Last { lines, until } => {
            let last = if until.is_some() { MAX_LINES } else { lines };
            container.output(Some(last), Timestamp::UNIX_EPOCH, usize::MAX).await?
        }
        Start::After(position) => {
            let mut lines = after(container, position.parse().unwrap_or_default()).await?;
            let recent = settled..=Timestamp::now();
            lines.retain(|(time, _)| !recent.contains(time));
            lines
        }
    };
    lines.sort_by_key(|(time, _)| *time);
    let entry = |(time, text): (Timestamp, _)| Entry {
        time,
        program: title.to_owned(),
        text,
        position: time.to_string(),
    };
    Ok(lines.into_iter().map(entry).collect())
}

async fn after(container: &Container, position: Timestamp) -> io::Result<Vec<(Timestamp, String)>> {
    let mut lines = Vec::new();
    for last in SEARCHED {
        // More than an answer takes: the next lines in time are among them.
        lines = container.output(last, position, 2 * MAX_LINES).await?;
        if lines.is_empty() || lines.iter().any(|(time, _)| *time <= position) {
            break;
        }
    }
    lines.retain(|(time, _)| *time > position);
    Ok(lines)
}
