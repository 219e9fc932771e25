//! What replaces the views while there is no cluster to show.

use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Paragraph, Wrap};
use sfha_proto::status::Phase;

use super::theme;
use crate::console::app::{App, Kind, Link};
use crate::text::t;
use crate::text::words::{self, Tone};

/// Returns whether it has drawn.
pub fn without_cluster(app: &App, frame: &mut Frame<'_>, area: Rect) -> bool {
    match &app.feed.status {
        _ if app.feed.is_new_server() => welcome(app, frame, area),
        Some(status) if status.phase != Phase::Unconfigured => return false,
        _ => waiting(app, frame, area),
    }
    true
}

/// The state of the connection, and what to do about it.
fn waiting(app: &App, frame: &mut Frame<'_>, area: Rect) {
    let (tone, lines) = match &app.feed.link {
        Link::Lost { problem, .. } => {
            let retrying = Line::from(Span::styled(t!("retrying"), theme::fresh(app, Tone::Dim)));
            let next = if app.feed.stopped() { Some(t!("about-start")) } else { problem.next.clone() };
            let next = next.unwrap_or_default();
            let message = Line::from(Span::styled(problem.message.clone(), theme::fresh(app, Tone::Bad)));
            let mut lines = vec![message, Line::from(next), Line::default(), retrying];
            if !app.offered().is_empty() {
                let what = if app.feed.stopped() { t!("stopped-wizard") } else { t!("unconfigured-wizards") };
                let menu = Span::raw(format!("  {what}"));
                lines.push(Line::from(vec![Span::styled("w", theme::key(app)), menu]));
            }
            (Tone::Bad, lines)
        }
        Link::Connecting | Link::Up => (Tone::Warn, vec![Line::from(t!("waiting"))]),
    };
    let [_, area] = Layout::vertical([Constraint::Length(1), Constraint::Fill(1)]).areas(area);
    let [mark, text] = Layout::horizontal([Constraint::Length(3), Constraint::Fill(1)]).areas(area);
    let sign = Span::styled(format!(" {}", words::mark(tone, app.look.utf8)), theme::fresh(app, tone));
    frame.render_widget(Line::from(sign), mark);
    frame.render_widget(Paragraph::new(lines).wrap(Wrap { trim: false }), text);
}

/// The two ways into a cluster.
fn welcome(app: &App, frame: &mut Frame<'_>, area: Rect) {
    let mut lines =
        vec![Line::from(Span::styled(t!("welcome"), theme::key(app))), Line::from(t!("welcome-about"))];
    for (key, kind) in [("i", Kind::Init), ("j", Kind::Join)] {
        lines.push(Line::default());
        lines.push(Line::from(vec![
            Span::styled(key, theme::key(app)),
            Span::raw(format!("  {}", kind.title(app))),
        ]));
        let about = super::logs::wrap(&kind.about(app), usize::from(area.width.saturating_sub(7)).max(10));
        lines.extend(
            about
                .iter()
                .map(|part| Line::from(Span::styled(format!("   {part}"), theme::fresh(app, Tone::Dim)))),
        );
    }
    lines.push(Line::default());
    lines.push(Line::from(t!("welcome-demo")));
    let [_, area] = Layout::vertical([Constraint::Length(1), Constraint::Fill(1)]).areas(area);
    let [_, text] = Layout::horizontal([Constraint::Length(3), Constraint::Fill(1)]).areas(area);
    frame.render_widget(Paragraph::new(lines).wrap(Wrap { trim: false }), text);
}
