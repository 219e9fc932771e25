//! The screen of one service. A key gives all of it to the facts, or to the log.
//!
//! ```text
//! ── state, node, checks ──────────  ── last failure ─────────────
//!  why it is there                   ── containers ───────────────
//!                                    ── copies, with their lag ───
//! ── log ─────────────────────────────────────────────────────────
//! ```

use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::Line;
use sfha_proto::status::{ServiceState, ServiceStatus};

use super::{WIDE_COLUMNS, details, incident, plain_list, rule, why};
use crate::console::app::{App, Item, Zoom};
use crate::text::t;
use crate::text::words::{self, Tone};

mod facts;
mod log;

type Lines = Vec<Line<'static>>;

pub fn draw(app: &App, frame: &mut Frame<'_>, area: Rect) {
    let item = Item::Service(app.service.name.clone());
    let Some(service) = app.shown_service() else {
        let mut lines = vec![rule(app, area.width.into(), details::title(&item), &t!("screen-back"))];
        lines.extend(incident::marked(app, Tone::Plain, &t!("details-gone"), area.width.into()));
        return plain_list(app, frame, area, lines);
    };
    let room = match app.service.zoom {
        Zoom::Log => return log::draw(app, frame, area),
        Zoom::Facts => area.height,
        Zoom::Both => area.height - area.height / 3,
    };
    let columns = columns(app, service, &item, area);
    let longest = columns.iter().map(|(_, lines)| lines.len()).max().unwrap_or(0);
    let height = u16::try_from(longest).unwrap_or(u16::MAX).min(room);
    let first = app.service.facts_scroll.get().min(longest - usize::from(height));
    app.service.facts_scroll.set(first);
    for (place, lines) in columns {
        plain_list(app, frame, Rect { height, ..place }, lines.into_iter().skip(first).collect());
    }
    if app.service.zoom == Zoom::Both {
        log::draw(app, frame, Rect { y: area.y + height, height: area.height - height, ..area });
    }
}

fn columns(app: &App, service: &ServiceStatus, item: &Item, area: Rect) -> Vec<(Rect, Lines)> {
    let is_wide = area.width >= WIDE_COLUMNS;
    let halves = Layout::horizontal([Constraint::Fill(4), Constraint::Fill(5)]).spacing(2);
    let [left, right] = if is_wide { halves.areas(area) } else { [area; 2] };
    let width = usize::from(left.width);
    let mut summary = vec![rule(app, width, details::title(item), &t!("screen-back"))];
    let pairs = [details::pairs(app, item), facts::pairs(app, service)].concat();
    summary.extend(details::columns(app, &pairs, width.saturating_sub(1)));
    let mut reasons = why::reasons(app, item);
    let copies: Vec<_> =
        service.copies.iter().map(|copy| words::copies::line(service, copy, app.now)).collect();
    reasons.retain(|reason| !copies.contains(reason));
    let title = (!reasons.is_empty()).then(|| rule(app, width, t!("screen-placement"), ""));
    let reasons = reasons.iter().flat_map(|(tone, text)| incident::marked(app, *tone, text, width));
    let reasons: Lines = title.into_iter().chain(reasons).collect();
    let width = usize::from(right.width);
    let mut parts =
        [facts::containers(app, width), facts::copies(app, service, width), facts::failure(app, width)];
    // The failure comes first while it is the reason to look.
    if service.state != ServiceState::Active {
        parts.rotate_right(1);
    }
    match is_wide {
        true => vec![(left, [summary, reasons].concat()), (right, parts.concat())],
        false => vec![(area, [summary, parts.concat(), reasons].concat())],
    }
}
