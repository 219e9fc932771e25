//! The questions of a wizard.

use ratatui::style::{Modifier, Style};
use ratatui::text::{Line, Span};
use unicode_width::UnicodeWidthStr;

use super::{about, logs, marked, popup, theme};
use crate::console::app::{App, Field, Wizard};
use crate::text::words::{self, Tone};

/// Lines reserved for the hint or the error of a field.
const MIN_HINT_LINES: usize = 2;

/// Fields that are shown rather than the explanation above them.
const MIN_BODY_LINES: usize = 3;

/// Returns the position of the cursor.
pub fn draw(
    app: &App,
    wizard: &Wizard,
    lines: &mut Vec<Line<'static>>,
    width: usize,
    room: usize,
) -> Option<(u16, u16)> {
    // The longest hint, so that moving through the fields moves nothing else.
    let hints = wizard.fields.iter().map(|field| logs::wrap(&field.hint, width.saturating_sub(2)).len());
    let help = hints.max().unwrap_or(0).max(MIN_HINT_LINES);
    about(app, wizard, lines, width, room.saturating_sub(wizard.fields.len().min(MIN_BODY_LINES) + 1 + help));
    let rows = room.saturating_sub(lines.len() + 1 + help).max(1);
    let cursor = match wizard.fields.get(wizard.focus) {
        Some(field) if field.is_list => {
            list(app, field, lines, width, rows);
            None
        }
        _ => form(app, wizard, lines, width, rows),
    };
    let all = lines.len() + help;
    if let Some((tone, text)) = hint_or_error(app, wizard) {
        marked(app, lines, tone, &text, width);
    }
    lines.resize(all.max(lines.len()), Line::default());
    cursor
}

/// As many choices as fit around the chosen one.
fn list(app: &App, field: &Field, lines: &mut Vec<Line<'static>>, width: usize, rows: usize) {
    let first = (field.chosen + 1 + rows / 2).min(field.choices.len()).saturating_sub(rows);
    for (number, choice) in field.choices.iter().enumerate().skip(first).take(rows) {
        let style = if number == field.chosen { theme::chosen() } else { Style::new() };
        let label = theme::cut(&choice.label, width.saturating_sub(2), app.look.utf8);
        lines.push(Line::from(vec![popup::pointer(app, number == field.chosen), Span::styled(label, style)]));
    }
    lines.push(popup::more(app, first, field.choices.len().saturating_sub(first + rows)));
}

/// As many fields as fit around the one that has the focus. Returns the position of the cursor.
fn form(
    app: &App,
    wizard: &Wizard,
    lines: &mut Vec<Line<'static>>,
    width: usize,
    rows: usize,
) -> Option<(u16, u16)> {
    let label = wizard.fields.iter().map(|field| field.label.width()).max().unwrap_or(0);
    let mut cursor = None;
    let first = (wizard.focus + 1 + rows / 2).min(wizard.fields.len()).saturating_sub(rows);
    for (number, field) in wizard.fields.iter().enumerate().skip(first).take(rows) {
        let here = number == wizard.focus;
        let complaint = app.complaint(field);
        let typed = !field.input.value().is_empty();
        let tone = match (&complaint, typed || wizard.complaining) {
            (None, _) if field.value().is_some() => Tone::Good,
            (Some(_), true) => Tone::Bad,
            _ => Tone::Dim,
        };

        let pad = " ".repeat(label - field.label.width());
        let name = if here { theme::key(app) } else { Style::new() };
        let room = width.saturating_sub(label + 7);
        let (value, at) = value(app, field, here, room);
        if here && field.choices.is_empty() {
            let y = u16::try_from(lines.len()).unwrap_or(u16::MAX);
            cursor = u16::try_from(2 + label + 2 + 2 + at).ok().map(|x| (x, y));
        }
        let mut spans = vec![
            popup::pointer(app, here),
            Span::styled(format!("{}{pad}  ", field.label), name),
            Span::styled(words::mark(tone, app.look.utf8), theme::fresh(app, tone)),
            Span::raw(" "),
        ];
        spans.extend(value);
        lines.push(Line::from(spans));
    }
    lines.push(popup::more(app, first, wizard.fields.len().saturating_sub(first + rows)));
    cursor
}

/// The hint of the field, or its error.
fn hint_or_error(app: &App, wizard: &Wizard) -> Option<(Tone, String)> {
    let field = wizard.fields.get(wizard.focus)?;
    let asked = !field.input.value().is_empty() || wizard.complaining;
    let complaint = app.complaint(field).filter(|_| asked);
    Some(complaint.map_or_else(|| (Tone::Dim, field.hint.clone()), |complaint| (Tone::Bad, complaint)))
}

/// The content of a field, and the column of the cursor in it.
fn value(app: &App, field: &Field, here: bool, room: usize) -> (Vec<Span<'static>>, usize) {
    if let Some(choice) = field.choices.get(field.chosen) {
        let (left, right) = match (here && field.choices.len() > 1, app.look.utf8) {
            (false, _) => ("", ""),
            (true, true) => ("◂ ", " ▸"),
            (true, false) => ("< ", " >"),
        };
        let style = if here { Style::new().add_modifier(Modifier::BOLD) } else { Style::new() };
        // Without the columns that it has in a list.
        let label = Vec::from_iter(choice.label.split(' ').filter(|it| !it.is_empty())).join(" ");
        let label = theme::cut(&label, room.saturating_sub(4), app.look.utf8);
        let spans = vec![
            Span::styled(left, theme::key(app)),
            Span::styled(label, style),
            Span::styled(right, theme::key(app)),
        ];
        return (spans, 0);
    }
    let scroll = field.input.visual_scroll(room.saturating_sub(1));
    let shown: String = if field.secret() {
        // A mask of the same length.
        let count = field.input.value().chars().count().saturating_sub(scroll);
        (if app.look.utf8 { "•" } else { "*" }).repeat(count.min(room))
    } else {
        field.input.value().chars().skip(scroll).take(room).collect()
    };
    let pad = room.saturating_sub(shown.width()).min(32);
    let style = Style::new().add_modifier(Modifier::UNDERLINED);
    let line = Span::styled(format!("{shown}{}", " ".repeat(pad)), style);
    (vec![line], field.input.visual_cursor().saturating_sub(scroll))
}
