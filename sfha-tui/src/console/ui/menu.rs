//! The menu of operations: the groups, the operations of one, and what the selected one does.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use unicode_width::UnicodeWidthStr;

use super::{Spots, logs, popup, theme};
use crate::console::app::{App, Kind, Msg, Stage, keymap};
use crate::text::t;
use crate::text::words::Tone;

/// The window stays in its place from group to group.
const ANCHOR: popup::Anchor = popup::Anchor { width: 72, height: 18 };
const TITLE_COLUMNS: usize = 46;
/// Lines besides the operations: borders, groups, gaps and explanation.
const OTHER_LINES: u16 = 7;

pub fn draw(app: &App, frame: &mut Frame<'_>, area: Rect, at: usize, spots: &mut Spots) {
    let (kinds, width) = (app.offered(), ANCHOR.width.min(usize::from(area.width.saturating_sub(6))));
    let group = kinds.get(at).or(kinds.last()).map(|kind| kind.group());
    let page = Vec::from_iter(
        (0..kinds.len()).filter(|line| app.nav.search.is_some() || Some(kinds[*line].group()) == group),
    );
    let room = usize::from(area.height.saturating_sub(OTHER_LINES)).max(1);
    let first = page.iter().position(|line| *line == at).map_or(0, |row| (row + 1).saturating_sub(room));
    let shown = &page[first..page.len().min(first + room)];

    let mut tabs = Vec::from_iter(
        app.groups().into_iter().map(|(it, line)| (format!(" {} ", it.title()), Some(it) == group, line)),
    );
    if tabs.iter().map(|(title, ..)| title.width() + 1).sum::<usize>() > width {
        tabs.retain(|(_, is_open, _)| *is_open);
    }
    let style = |is_open| if is_open { theme::chosen() } else { theme::key(app) };
    let head = tabs
        .iter()
        .flat_map(|(title, is_open, _)| [Span::styled(title.clone(), style(*is_open)), Span::raw(" ")]);
    let mut lines = vec![head.collect(), Line::default()];
    lines.extend(shown.iter().map(|line| entry(app, kinds[*line], *line == at)));
    lines.push(popup::more(app, first, page.len() - first - shown.len()));
    let about = kinds.get(at).map_or_else(|| t!("menu-nothing"), |kind| kind.about(app));
    lines.extend(
        logs::wrap(&about, width).into_iter().map(|part| Line::styled(part, theme::fresh(app, Tone::Dim))),
    );

    let text = popup::show(app, frame, area, t!("menu-title"), Tone::Plain, lines, Some(ANCHOR));
    let mut x = text.x;
    for (title, _, line) in tabs {
        let width = u16::try_from(title.width()).unwrap_or(0);
        spots.add(Rect { x, width, height: 1, ..text }, Msg::Point(line));
        x += width + 1;
    }
    for (y, line) in (text.y + 2..).zip(shown) {
        spots.add(Rect { y, height: 1, ..text }, Msg::Pick(*line));
    }
}

/// An operation with its key, and its state if it is parked.
fn entry(app: &App, kind: Kind, is_selected: bool) -> Line<'static> {
    let state = match app.wizards.parked.iter().find(|wizard| wizard.kind == kind).map(|wizard| &wizard.stage)
    {
        None => String::new(),
        Some(Stage::Running { .. } | Stage::Token(_)) => t!("menu-running"),
        Some(Stage::Failed(_)) => t!("menu-failed"),
        Some(Stage::Done { .. }) => t!("menu-done"),
        Some(_) => t!("menu-begun"),
    };
    let binding = keymap::BINDINGS.iter().find(|binding| {
        matches!(binding.msg, Msg::Begin(bound) if app.for_selection(bound) == kind)
            && binding.contexts.contains(&keymap::of(app))
    });
    let key = binding.and_then(|binding| binding.keys.first()).map(|key| keymap::name(*key, app.look.utf8));
    let style = if is_selected { theme::chosen() } else { theme::ground(app) };
    Line::from(vec![
        popup::pointer(app, is_selected),
        Span::styled(format!("{:TITLE_COLUMNS$}", kind.title(app)), style),
        Span::styled(format!("  {:2}", key.unwrap_or_default()), theme::key(app)),
        Span::styled(state, theme::fresh(app, Tone::Warn)),
    ])
}
