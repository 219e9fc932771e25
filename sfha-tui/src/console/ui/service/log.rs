//! The log of a service. Only the lines on the screen are laid out.

use jiff::Timestamp;
use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use super::Lines;
use crate::console::app::{App, LogEntry, View};
use crate::console::ui::incident::marked;
use crate::console::ui::{plain_list, rule, theme};
use crate::text::words::Tone;
use crate::text::{format, t};

const SOURCE_COLUMNS: usize = 10;
/// A line is wrapped to so many rows. The arrow keys show the rest.
const MAX_ROWS: usize = 4;

pub fn draw(app: &App, frame: &mut Frame<'_>, area: Rect) {
    let (screen, width) = (&app.service, usize::from(area.width));
    let filter = app.nav.list(View::Service).filter.as_str();
    let problem = app.log_obstacle().or_else(|| screen.logs.error.clone());
    let node = screen.node.as_deref().or(screen.log.node.as_deref()).unwrap_or("no-value");
    let notes = [
        (!filter.is_empty()).then(|| t!("screen-log-filter", filter = filter)),
        (screen.log.shift > 0).then(|| t!("screen-log-column", column = (screen.log.shift + 1))),
        screen.node.is_some().then(|| t!("screen-log-chosen")),
        match screen.log.paused_at {
            Some(_) => Some(t!("logs-looking")),
            None => (problem.is_none() && !theme::stale(app)).then(|| t!("logs-following")),
        },
    ];
    let notes = notes.into_iter().flatten().collect::<Vec<_>>().join(", ");
    let mut lines =
        vec![rule(app, width, t!("screen-log", name = screen.name.as_str(), node = node), &notes)];
    let warning = problem.as_ref().or(screen.log.warning.as_ref());
    lines.extend(warning.iter().flat_map(|text| marked(app, Tone::Warn, text, width)));
    lines.extend(window(app, filter, width, usize::from(area.height).saturating_sub(lines.len())));
    if lines.len() == 1 {
        let text = match screen.log.node {
            None => t!("screen-log-waiting"),
            Some(_) if filter.is_empty() => t!("screen-log-empty"),
            Some(_) => t!("no-match"),
        };
        lines.extend(marked(app, Tone::Dim, &text, width));
    }
    plain_list(app, frame, area, lines);
}

/// The rows that end with the line which the operator has scrolled to, and later ones if there is room.
fn window(app: &App, filter: &str, width: usize, height: usize) -> Lines {
    let log = &app.service.log;
    let last = log.paused_at.unwrap_or(usize::MAX);
    let rows = |(index, entry): (usize, &LogEntry)| {
        let mut rows = rows(app, entry, width);
        if index == last {
            rows[0].spans[0] = Span::styled(if app.look.utf8 { "▸" } else { ">" }, theme::key(app));
        }
        rows
    };
    let before = log.matching(filter).rev().skip_while(|(index, _)| *index > last);
    let mut lines: Lines = before.flat_map(|it| rows(it).into_iter().rev()).take(height).collect();
    lines.reverse();
    let after = log.matching(filter).skip_while(|(index, _)| *index <= last);
    lines.extend(after.flat_map(rows).take(height - lines.len()));
    lines
}

/// At least one row, which begins with a margin.
pub fn rows(app: &App, entry: &LogEntry, width: usize) -> Lines {
    let (time_ms, source, text) = match entry {
        LogEntry::Line { time_ms, source, text, .. } => (time_ms, source, text),
        LogEntry::Marker(text) => {
            let text = Span::styled(format!("-- {text} --"), theme::tone(app, Tone::Warn));
            return vec![Line::from(vec![Span::raw(" "), text])];
        }
    };
    let at = Timestamp::from_millisecond(*time_ms).unwrap_or_default();
    let source = theme::cut(source, SOURCE_COLUMNS, app.look.utf8);
    let pad = SOURCE_COLUMNS.saturating_sub(source.width());
    let mut row = Line::from(vec![
        Span::raw(" "),
        Span::styled(format::moment_to_the_second(at, app.now, &app.zone), theme::dim(app)),
        Span::styled(format!(" {source}{:pad$} ", ""), theme::graph(app)),
    ]);
    let indent = row.width();
    let room = width.saturating_sub(indent + 1).max(2);
    let mut rest = text.char_indices().nth(app.service.log.shift).map_or("", |(at, _)| &text[at..]);
    let mut rows = Vec::new();
    while let Some(end) = row_end(rest, room).filter(|_| rows.len() + 1 < MAX_ROWS) {
        row.push_span(Span::styled(rest[..end].to_owned(), theme::plain(app)));
        rows.push(std::mem::replace(&mut row, Line::from(" ".repeat(indent))));
        rest = &rest[end..];
    }
    row.push_span(Span::styled(theme::cut(rest, room, app.look.utf8), theme::plain(app)));
    rows.push(row);
    rows
}

/// Where a text that is too wide is broken: after a space, unless that wastes half of the row.
fn row_end(text: &str, room: usize) -> Option<usize> {
    let mut used = 0;
    let end = text.find(|c: char| {
        used += c.width().unwrap_or(0);
        used > room
    })?;
    Some(text[..end].rfind(' ').filter(|at| *at > end / 2).map_or(end, |at| at + 1))
}
