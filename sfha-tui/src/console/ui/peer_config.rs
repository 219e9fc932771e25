//! The configuration of a new peer. It has the whole screen and no border, so that it can be selected or scanned.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::style::{Color, Style};
use ratatui::text::{Line, Span};
use ratatui::widgets::Clear;

use super::{logs, theme};
use crate::console::app::{App, Stage};
use crate::model::peer_config;
use crate::text::problem::Complaint;
use crate::text::t;

pub fn draw(app: &App, frame: &mut Frame<'_>, area: Rect) {
    let Some(Stage::Peer { config, has_key, as_qr_code }) = app.wizards.open.as_ref().map(|it| &it.stage)
    else {
        return;
    };
    frame.render_widget(Clear, area);
    frame.buffer_mut().set_style(area, theme::ground(app));
    let note = match as_qr_code.then(|| qr_code(app, config.reveal(), area)) {
        Some(Ok(lines)) => return super::plain_list(app, frame, area, lines),
        Some(Err(Complaint(why))) => why,
        None if *has_key => t!("peer-config-secret"),
        None => t!("peer-config-own-key"),
    };
    let note = logs::wrap(&note, usize::from(area.width).max(10));
    let mut lines: Vec<_> =
        note.into_iter().map(|part| Line::from(Span::styled(part, theme::title(app)))).collect();
    lines.extend(config.reveal().lines().map(|line| Line::from(line.to_owned())));
    super::plain_list(app, frame, area, lines);
}

/// The QR code, or why this screen cannot show it.
fn qr_code(app: &App, config: &str, area: Rect) -> Result<Vec<Line<'static>>, Complaint> {
    let lines =
        peer_config::qr_code(config).filter(|_| app.look.utf8).ok_or_else(|| Complaint(t!("peer-no-qr")))?;
    let columns = lines.first().map_or(0, |line| line.chars().count());
    if columns > usize::from(area.width) || lines.len() > usize::from(area.height) {
        // The footer takes a line.
        return Err(Complaint(t!("peer-qr-size", columns = columns, lines = (lines.len() + 1))));
    }
    let style = Style::new().fg(Color::White).bg(Color::Black);
    Ok(lines.into_iter().map(|line| Line::from(Span::styled(line, style))).collect())
}
