//! The popups: details, problems, the menu of operations.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::style::Modifier;
use ratatui::symbols::border;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Block, Clear, Padding, Paragraph, Wrap};
use unicode_width::UnicodeWidthStr;

use super::{Spots, details, events, theme};

use crate::console::app::{App, Item, Popup};
use crate::model::concerns;
use crate::text::t;
use crate::text::words::Tone;

/// Greatest width of a popup, in columns.
const MAX_COLUMNS: u16 = 88;

const ASCII: border::Set<'static> = border::Set {
    top_left: "+",
    top_right: "+",
    bottom_left: "+",
    bottom_right: "+",
    vertical_left: "|",
    vertical_right: "|",
    horizontal_top: "-",
    horizontal_bottom: "-",
};

pub fn draw(app: &App, frame: &mut Frame<'_>, area: Rect, spots: &mut Spots) {
    if app.wizards.open.is_some() {
        return;
    }
    let Some(popup) = &app.nav.popup else { return };
    match popup {
        Popup::Details(item) => {
            let lines = details_of(app, item, usize::from(MAX_COLUMNS.min(area.width).saturating_sub(6)));
            show(app, frame, area, details::title(item), Tone::Plain, lines, None);
        }
        Popup::Concerns(at) => {
            let (title, tone, lines) = concerns(app, *at, area);
            show(app, frame, area, title, tone, lines, None);
        }
        Popup::Menu(at) => super::menu::draw(app, frame, area, *at, spots),
    }
}

fn details_of(app: &App, item: &Item, width: usize) -> Vec<Line<'static>> {
    if let Item::Event(_) = item {
        return events::chain(app, item, width);
    }
    let pairs = details::pairs(app, item);
    if pairs.is_empty() {
        return vec![Line::from(t!("details-gone"))];
    }
    let mut lines = details::lines(app, &pairs);
    lines.extend(details::reasons(app, item, width));
    lines
}

/// Keeps a popup in its place while its text changes.
#[derive(Clone, Copy)]
pub struct Anchor {
    /// Least width of the text, in columns.
    pub width: usize,
    /// Height at which it would be centred, in lines, borders included.
    pub height: u16,
}

/// Draws a popup that is as large as its text, and returns the area of the text.
pub fn show(
    app: &App,
    frame: &mut Frame<'_>,
    area: Rect,
    title: String,
    tone: Tone,
    lines: Vec<Line<'static>>,
    anchor: Option<Anchor>,
) -> Rect {
    let least = anchor.map_or(0, |anchor| anchor.width);
    let widest = lines.iter().map(Line::width).max().unwrap_or(0).max(title.width() + 2).max(least);
    let most = MAX_COLUMNS.min(area.width.saturating_sub(2));
    let width = u16::try_from(widest + 4).unwrap_or(u16::MAX).min(most);
    let written = lines.len();
    let text = Paragraph::new(lines).wrap(Wrap { trim: false });
    let inner = usize::from(width.saturating_sub(4)).max(1);
    let height = wrapped(&text, inner).max(written) + 2;
    let height = u16::try_from(height).unwrap_or(u16::MAX).min(area.height);
    let above = (area.height.saturating_sub(anchor.map_or(height, |anchor| anchor.height)) / 2)
        .min(area.height - height);
    let place = Rect { x: area.x + (area.width - width) / 2, y: area.y + above, width, height };
    let style = theme::fresh(app, tone);
    let title = Span::styled(format!(" {title} "), style.add_modifier(Modifier::BOLD));
    let set = if app.look.utf8 { border::ROUNDED } else { ASCII };
    let block = Block::bordered()
        .border_set(set)
        .border_style(style)
        .style(theme::ground(app))
        .title(title)
        .padding(Padding::horizontal(1));
    let text_area = block.inner(place);
    frame.render_widget(Clear, place);
    frame.render_widget(text.block(block), place);
    text_area
}

/// Lines that the text needs at this width.
fn wrapped(text: &Paragraph<'_>, width: usize) -> usize {
    // `Paragraph::line_count` is unstable, so the text is drawn to count them.
    let area = Rect { x: 0, y: 0, width: u16::try_from(width).unwrap_or(u16::MAX), height: 60 };
    let mut buffer = ratatui::buffer::Buffer::empty(area);
    ratatui::widgets::Widget::render(text, area, &mut buffer);
    let used = |row: u16| (0..area.width).any(|x| buffer[(x, row)].symbol() != " ");
    (0..area.height).rev().find(|row| used(*row)).map_or(1, |row| usize::from(row) + 1)
}

pub fn pointer(app: &App, is_selected: bool) -> Span<'static> {
    let sign = match (is_selected, app.look.utf8) {
        (false, _) => "  ",
        (true, true) => "▸ ",
        (true, false) => "> ",
    };
    Span::styled(sign, theme::key(app))
}

/// The number of entries above and below those on the screen; empty if there are none.
pub fn more(app: &App, above: usize, below: usize) -> Line<'static> {
    let signs = if app.look.utf8 { ["▲", "▼"] } else { ["^", "v"] };
    let hidden = signs.into_iter().zip([above, below]).filter(|(_, count)| *count > 0);
    let text: String =
        hidden.map(|(sign, count)| format!("  {sign} {}", t!("more-concerns", count = count))).collect();
    Line::from(Span::styled(text, theme::key(app)))
}

/// The problems that fit, the selected one among them; the worst first.
fn concerns(app: &App, at: usize, area: Rect) -> (String, Tone, Vec<Line<'static>>) {
    let concerns = app.feed.status.as_ref().map(concerns::concerns_and_risks).unwrap_or_default();
    let worst = concerns.first().map_or(Tone::Good, |concern| concern.tone);
    let width = usize::from(MAX_COLUMNS.min(area.width.saturating_sub(2)).saturating_sub(8)).max(10);
    let entry = |(number, concern): (usize, &concerns::Concern)| -> Vec<Line<'static>> {
        let mut start = Some(vec![pointer(app, number == at), theme::mark(app, concern.tone)]);
        let line = |part: String| {
            let mut spans = start.take().unwrap_or_else(|| vec![Span::raw("   ")]);
            spans.push(Span::styled(format!(" {part}"), theme::plain(app)));
            Line::from(spans)
        };
        super::logs::wrap(&app.with_wizards(&concern.text), width).into_iter().map(line).collect()
    };
    let entries: Vec<Vec<Line<'static>>> = concerns.iter().enumerate().map(entry).collect();
    let room = usize::from(area.height.saturating_sub(3));
    let fit = |range: std::ops::Range<usize>| entries[range].iter().map(Vec::len).sum::<usize>() <= room;
    let until = (at + 1).min(entries.len());
    let first = (0..until).find(|first| fit(*first..until)).unwrap_or(until.saturating_sub(1));
    let end = (until..=entries.len()).rfind(|end| fit(first..*end)).unwrap_or(until);
    let mut lines = entries[first..end].concat();
    match entries.len() {
        0 => lines.push(Line::from(t!("no-concerns"))),
        count if end - first < count => lines.push(more(app, first, count - end)),
        _ => {}
    }
    (t!("concerns-title"), worst, lines)
}
