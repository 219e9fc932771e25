//! The overview during an incident. Only the list of what is down scrolls.
//!
//! ```text
//! ── Incident ─────────────────────────── for how long ──
//!  whether to act
//!  the cause; problems of the whole cluster
//!  what is down: since when, why, what is being done │ the selected item
//!  all that is well, in one line                     │
//! ── where the resources are; events; traffic ───────────  as far as there is room
//! ```

use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::Modifier;
use ratatui::text::{Line, Span};
use unicode_width::UnicodeWidthStr;

use super::{Row, Spots, WIDE_COLUMNS, details, logs, overview, placement, resources, theme, widths};
use crate::console::app::{App, Incident, Trouble};
use crate::text::words::Tone;
use crate::text::{format, t};

/// Problems of the whole cluster that stay above the list. The alerts have the rest.
const MAX_OTHERS: usize = 2;

pub fn draw(app: &App, frame: &mut Frame<'_>, area: Rect, incident: &Incident, spots: &mut Spots) {
    let head = head(app, incident, usize::from(area.width));
    let [top, rest] = Layout::vertical([Constraint::Length(height(&head)), Constraint::Fill(1)]).areas(area);
    super::plain_list(app, frame, top, head);
    let side = if area.width >= WIDE_COLUMNS { area.width / 3 } else { 0 };
    let width = area.width - side - side.min(2);
    let (rows, keep) = rows(app, incident, usize::from(width));
    let detail = if side > 0 { resources::detail(app, usize::from(side)) } else { Vec::new() };
    let well = well(app, usize::from(width));
    let needed = (height(&rows) + height(&well)).max(height(&detail));
    let [body, rest] = Layout::vertical([Constraint::Length(needed), Constraint::Fill(1)]).areas(rest);
    let list = Rect { width, height: height(&rows).min(body.height.saturating_sub(height(&well))), ..body };
    super::list(app, frame, list, rows, keep, spots);
    super::plain_list(app, frame, Rect { y: list.bottom(), height: body.height - list.height, ..list }, well);
    super::plain_list(app, frame, Rect { x: body.right() - side, width: side, ..body }, detail);
    overview::remainder(app, frame, rest, true);
}

fn height<T>(lines: &[T]) -> u16 {
    u16::try_from(lines.len()).unwrap_or(u16::MAX / 2)
}

fn age(app: &App, since: Option<jiff::Timestamp>) -> String {
    let age = |since: jiff::Timestamp| format::age(app.now.as_second() - since.as_second());
    since.map(|since| t!("incident-since", age = age(since))).unwrap_or_default()
}

fn head(app: &App, incident: &Incident, width: usize) -> Vec<Line<'static>> {
    let since = age(app, incident.cause.as_ref().map(|cause| cause.at));
    let mut lines = vec![super::rule(app, width, t!("incident-title"), &since)];
    let (tone, outlook) = &incident.outlook;
    let bold = theme::tone(app, *tone).add_modifier(Modifier::BOLD);
    lines.extend(marked(app, *tone, outlook, width).into_iter().map(|line| line.style(bold)));
    if let Some(cause) = &incident.cause {
        let time = format::moment_to_the_second(cause.at, app.now, &app.zone);
        lines.extend(marked(
            app,
            cause.tone.min(Tone::Warn),
            &t!("incident-cause", time = time, text = cause.text.as_str()),
            width,
        ));
    }
    for concern in incident.others.iter().take(MAX_OTHERS) {
        lines.extend(marked(app, concern.tone, &concern.text, width));
    }
    if let Some(count @ 1..) = incident.others.len().checked_sub(MAX_OTHERS) {
        lines.push(Line::styled(format!("   {}", t!("incident-more", count = count)), theme::dim(app)));
    }
    lines
}

/// A sentence behind its mark, on as many lines as it needs.
pub fn marked(app: &App, tone: Tone, text: &str, width: usize) -> Vec<Line<'static>> {
    let mut mark = Some(theme::mark(app, tone));
    let line = |part: String| {
        let text = Span::styled(format!(" {part}"), theme::plain(app));
        Line::from(vec![Span::raw(" "), mark.take().unwrap_or(Span::raw(" ")), text])
    };
    logs::wrap(&app.with_wizards(text), width.saturating_sub(4).max(10)).into_iter().map(line).collect()
}

/// The lines of the troubles, and the index of the last one of the selected trouble.
fn rows(app: &App, incident: &Incident, width: usize) -> (Vec<Row>, Option<usize>) {
    let titles = incident.troubles.iter().map(|trouble| details::title(&trouble.item).width());
    let title_columns = titles.max().unwrap_or(0).min(width / 2);
    let (mut rows, mut keep): (Vec<Row>, _) = (Vec::new(), None);
    for trouble in &incident.troubles {
        let is_selected = app.nav.selected() == Some(&trouble.item);
        let lines = lines(app, trouble, is_selected, title_columns, width);
        rows.extend(lines.into_iter().map(|line| (line, Some(trouble.item.clone()))));
        keep = keep.or(is_selected.then(|| rows.len() - 1));
    }
    (rows, keep)
}

/// The notes follow on the first line if they fit there.
fn lines(
    app: &App,
    trouble: &Trouble,
    is_selected: bool,
    columns: usize,
    width: usize,
) -> Vec<Line<'static>> {
    let title = theme::cut(&details::title(&trouble.item), columns, app.look.utf8);
    let gap = " ".repeat(columns - title.width() + 2);
    let (sign, style) = match (is_selected, app.look.utf8) {
        (false, _) => (" ", theme::plain(app)),
        (true, true) => ("▸", theme::plain(app).patch(theme::chosen())),
        (true, false) => (">", theme::plain(app).patch(theme::chosen())),
    };
    let mut first = Line::from(vec![
        Span::styled(sign, theme::key(app)),
        theme::mark(app, trouble.tone),
        Span::raw(" "),
        Span::styled(title, style),
        Span::styled(
            format!("{gap}{:1$}  ", trouble.state, widths::STATE_COLUMNS),
            theme::tone(app, trouble.tone),
        ),
    ]);
    if trouble.since.is_some() {
        first.push_span(Span::styled(format!("{}  ", age(app, trouble.since)), theme::dim(app)));
    }
    let notes = Vec::from_iter(trouble.notes.iter().map(|it| app.with_wizards(it))).join(&t!("incident-and"));
    if first.width() + notes.width() < width {
        first.push_span(Span::styled(notes, theme::plain(app)));
        return vec![first];
    }
    let below = |part| Line::from(Span::styled(format!("     {part}"), theme::plain(app)));
    let parts = logs::wrap(&notes, width.saturating_sub(6).max(10)).into_iter().filter(|it| !it.is_empty());
    std::iter::once(first).chain(parts.map(below)).collect()
}

/// Where the active resources are; their number if the names do not fit into one line.
fn well(app: &App, width: usize) -> Vec<Line<'static>> {
    let mut places = placement::places(app, Tone::Good);
    places.retain(|place| !place.names().is_empty());
    if places.is_empty() {
        return Vec::new();
    }
    let named =
        places.iter().map(|place| t!("incident-place", names = place.names().join(", "), node = place.node));
    let mut text = t!("incident-well", places = named.collect::<Vec<_>>().join(&t!("incident-and")));
    if text.width() + 4 > width {
        let vips: usize = places.iter().map(|place| place.vips.len()).sum();
        let services: usize = places.iter().map(|place| place.services.len()).sum();
        let counts = t!("incident-counts", vips = vips, services = services, nodes = places.len());
        text = t!("incident-well", places = counts);
    }
    marked(app, Tone::Good, &text, width)
}
