//! The help: keys and marks.

use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::Modifier;
use ratatui::text::{Line, Span};
use unicode_width::UnicodeWidthStr;

use super::{WIDE_COLUMNS, theme};
use crate::console::app::keymap::{self, BINDINGS, Context};
use crate::console::app::{App, View};
use crate::text::t;
use crate::text::words::Tone;

/// Width of the names of keys.
const KEY_COLUMNS: usize = 25;

pub fn draw(app: &App, frame: &mut Frame<'_>, area: Rect) {
    let mut lines = lines(app);
    let wanted = app.nav.list(View::Help).filter.to_lowercase();
    lines.retain(|line| line.to_string().to_lowercase().contains(&wanted));
    if lines.is_empty() {
        lines.push(Line::from(format!(" {}", t!("no-match"))));
    }
    if area.width >= WIDE_COLUMNS {
        // Two columns, each to be read downwards.
        let second = lines.split_off(lines.len().div_ceil(2));
        let [left, right] = Layout::horizontal([Constraint::Fill(1), Constraint::Fill(1)]).areas(area);
        scrolled(app, frame, right, second);
        return scrolled(app, frame, left, lines);
    }
    scrolled(app, frame, area, lines);
}

fn scrolled(app: &App, frame: &mut Frame<'_>, area: Rect, mut lines: Vec<Line<'static>>) {
    let most = lines.len().saturating_sub(usize::from(area.height));
    lines.drain(..app.nav.help_scroll.min(most));
    super::plain_list(app, frame, area, lines);
}

pub fn lines(app: &App) -> Vec<Line<'static>> {
    let title = |text: String| Line::from(Span::styled(format!(" {text}"), theme::title(app)));
    let mut lines = vec![title(t!("help-keys"))];
    // Popups and wizards show their keys in the footer.
    let is_view = |context: &Context| !keymap::OVERLAYS.contains(context) && *context != Context::Welcome;
    let wanted = BINDINGS.iter().filter(|it| it.keys == [keymap::YES] || it.contexts.iter().any(is_view));
    for binding in wanted {
        let Some(label) = binding.label else { continue };
        // Some keys work in a few views only.
        let place = match binding.contexts {
            [one] => place(*one),
            _ => String::new(),
        };
        let names: Vec<String> = binding.keys.iter().map(|key| keymap::name(*key, app.look.utf8)).collect();
        let names = names.join("  ");
        let pad = " ".repeat(KEY_COLUMNS.saturating_sub(names.width()));
        lines.push(Line::from(vec![
            Span::raw("   "),
            Span::styled(names, theme::key(app).remove_modifier(Modifier::DIM)),
            Span::raw(pad),
            Span::raw(label()),
            Span::styled(place, theme::dim(app)),
        ]));
    }
    // A key with another rank in some views has several bindings, but gets one line.
    lines.dedup();
    lines.push(title(t!("help-marks")));
    for (tone, text) in
        [(Tone::Good, t!("help-good")), (Tone::Warn, t!("help-warn")), (Tone::Bad, t!("help-bad"))]
    {
        lines.push(Line::from(vec![
            Span::raw("   "),
            theme::mark(app, tone),
            Span::raw(" ".repeat(KEY_COLUMNS - 1)),
            Span::raw(text),
        ]));
    }
    lines
}

/// The view, if the key works in one view only.
fn place(context: Context) -> String {
    let view = match context {
        Context::Overview => View::Overview,
        Context::Mesh => View::Mesh,
        Context::Resources => View::Resources,
        Context::Nodes => View::Nodes,
        Context::Fencing => View::Fencing,
        Context::Events => View::Events,
        Context::Logs => View::Logs,
        Context::Help => View::Help,
        Context::Service => View::Service,
        _ => return String::new(),
    };
    format!("  ({})", super::chrome::name(view))
}
