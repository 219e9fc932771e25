//! The last lines of a service's log, ready to be shown, and the place in them that the operator reads.

use std::collections::VecDeque;

use sfha_proto::inspect::{ServiceLog, ServiceLogLine};

use crate::text::escape::{log_text, visible};
use crate::text::{t, words};

const MAX_LINES: usize = 2000;
const MAX_LINE_BYTES: usize = 4096;
/// Characters by which a key moves long lines.
const SHIFT_CHARS: isize = 40;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LogEntry {
    Line {
        time_ms: i64,
        source: String,
        text: String,
        /// Source and text in lower case.
        searched: String,
    },
    /// A remark of the console between two lines.
    Marker(String),
}

impl From<&ServiceLogLine> for LogEntry {
    fn from(line: &ServiceLogLine) -> Self {
        let [source, text] = [&line.source, &line.text].map(|text| {
            let text = log_text(text);
            match text.floor_char_boundary(MAX_LINE_BYTES) {
                end if end < text.len() => format!("{}...", &text[..end]),
                _ => text,
            }
        });
        Self::Line {
            time_ms: line.time_ms,
            searched: format!("{source} {text}").to_lowercase(),
            source,
            text,
        }
    }
}

#[derive(Debug, Clone, Default)]
pub struct LogBuffer {
    entries: VecDeque<LogEntry>,
    /// The node of the last answer.
    pub node: Option<String>,
    pub(super) cursor: Option<String>,
    /// What the last answer lacks.
    pub warning: Option<String>,
    /// Index of the entry that the operator has scrolled to. Without one, the screen follows the end.
    pub paused_at: Option<usize>,
    /// Characters that are left out at the start of each text.
    pub shift: usize,
}

impl LogBuffer {
    pub(super) fn append(&mut self, log: ServiceLog) {
        self.warning = words::unread_log(&log);
        let ServiceLog { node, lines, cursor, more, .. } = log;
        // Reading resumes at the same cursor, rather than push out the lines that the operator is looking at.
        if self.paused_at.is_some() {
            return;
        }
        // The service writes faster than its log is read: the next request asks for the newest lines.
        if more {
            self.cursor = None;
            return self.entries.push_back(LogEntry::Marker(t!("screen-log-skipped")));
        }
        let node = visible(&node);
        if self.node.as_ref().is_some_and(|last| *last != node) {
            self.entries.push_back(LogEntry::Marker(t!("screen-log-moved", node = node.as_str())));
        }
        self.entries.extend(lines.iter().map(LogEntry::from));
        self.entries.drain(..self.entries.len().saturating_sub(MAX_LINES));
        (self.node, self.cursor) = (Some(node), Some(cursor));
    }

    /// The markers, and the lines that contain the filter, each with its index.
    pub fn matching(&self, filter: &str) -> impl DoubleEndedIterator<Item = (usize, &LogEntry)> {
        let filter = filter.to_lowercase();
        self.entries.iter().enumerate().filter(move |(_, entry)| match entry {
            LogEntry::Line { searched, .. } => searched.contains(&filter),
            LogEntry::Marker(_) => true,
        })
    }

    /// Beyond the last line, the screen follows the end again.
    pub(super) fn scroll(&mut self, by: isize, filter: &str) {
        let shown: Vec<usize> = self.matching(filter).map(|(index, _)| index).collect();
        let at = self.paused_at.map_or(shown.len(), |at| shown.partition_point(|index| *index < at));
        self.paused_at = shown.get(at.saturating_add_signed(by)).copied();
    }

    pub(super) fn shift_by(&mut self, steps: isize) {
        let longest = self.entries.iter().map(|entry| match entry {
            LogEntry::Line { text, .. } => text.len(),
            LogEntry::Marker(_) => 0,
        });
        let shift = self.shift.saturating_add_signed(steps * SHIFT_CHARS);
        if steps < 0 || Some(shift) < longest.max() {
            self.shift = shift;
        }
    }
}
