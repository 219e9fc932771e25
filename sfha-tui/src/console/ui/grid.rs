//! Tables that fit into a width: columns of low rank are hidden first, then the last column is cut.

use ratatui::style::Style;
use ratatui::text::{Line, Span};
use unicode_width::UnicodeWidthStr;

use super::theme;
use crate::console::app::App;

/// Spaces between two columns.
const GAP_COLUMNS: usize = 2;
/// The last column is hidden rather than cut to less than this width.
const MIN_CUT_COLUMNS: usize = 10;

#[derive(Clone)]
pub struct Column {
    pub title: String,
    pub right: bool,
    /// Columns of the lowest rank are hidden first; rank 255 is never hidden.
    pub rank: u8,
    /// It is never cut; other columns are hidden instead.
    pub whole: bool,
    /// Least width, so that changing values do not move the other columns.
    pub least: usize,
}

impl Column {
    pub fn left(title: String, rank: u8) -> Self {
        Self { title, right: false, rank, whole: false, least: 0 }
    }

    pub fn right(title: String, rank: u8) -> Self {
        Self { title, right: true, rank, whole: true, least: 0 }
    }

    /// A left-aligned column that is never cut.
    pub fn whole(title: String, rank: u8) -> Self {
        Self { title, right: false, rank, whole: true, least: 0 }
    }
}

impl Column {
    pub fn at_least(self, least: usize) -> Self {
        Self { least, ..self }
    }
}

#[derive(Clone)]
pub struct Row {
    /// The mark before the cells.
    pub mark: Span<'static>,
    /// One cell for each column.
    pub cells: Vec<Span<'static>>,
    pub selected: bool,
}

/// A table; its first line has the titles.
pub struct Grid {
    columns: Vec<Column>,
    rows: Vec<Row>,
}

impl Grid {
    pub fn new(columns: Vec<Column>) -> Self {
        Self { columns, rows: Vec::new() }
    }

    pub fn row(&mut self, row: Row) {
        self.rows.push(row);
    }

    /// Moves the first rows into a table of their own. Both keep the widths of the columns.
    pub fn take_first(&mut self, count: usize) -> Self {
        for (width, column) in self.widths().into_iter().zip(&mut self.columns) {
            column.least = width;
        }
        Self { columns: self.columns.clone(), rows: self.rows.drain(..count.min(self.rows.len())).collect() }
    }

    /// The titles, then one line for each row, none wider than `width`. The first columns are at least as wide as
    /// `least`. Rows for which `seen` is false are left empty, which saves work in lists of hundreds.
    pub fn lines(
        &self,
        app: &App,
        width: usize,
        least: &[usize],
        seen: impl Fn(usize) -> bool,
    ) -> Vec<Line<'static>> {
        // The selection sign, the mark, a space, and a margin at the right.
        let room = width.saturating_sub(4);
        let mut widths = self.widths();
        widths.iter_mut().zip(least).for_each(|(width, least)| *width = (*width).max(*least));
        let shown = self.fitting(&widths, room);
        let mut lines = vec![self.titles(app, &shown, &widths, room)];
        lines.extend(self.rows.iter().enumerate().map(|(number, row)| match seen(number) {
            true => line(app, row, &self.columns, &shown, &widths, room),
            false => Line::default(),
        }));
        lines
    }

    /// Start and width of the last column if no column is hidden.
    pub fn last(&self, width: usize) -> (usize, usize) {
        let widths = self.widths();
        let before: usize = widths.iter().rev().skip(1).map(|width| width + GAP_COLUMNS).sum();
        (3 + before, width.saturating_sub(4 + before))
    }

    /// The width of each column.
    pub fn widths(&self) -> Vec<usize> {
        let cell = |row: &Row, at: usize| row.cells.get(at).map_or(0, |cell| cell.content.width());
        self.columns
            .iter()
            .enumerate()
            .map(|(at, column)| {
                self.rows
                    .iter()
                    .map(|row| cell(row, at))
                    .max()
                    .unwrap_or(0)
                    .max(column.title.width())
                    .max(column.least)
            })
            .collect()
    }

    /// Indices of the columns that are shown.
    fn fitting(&self, widths: &[usize], room: usize) -> Vec<usize> {
        let mut shown: Vec<usize> = (0..self.columns.len()).collect();
        loop {
            let total: usize =
                shown.iter().map(|at| widths[*at] + GAP_COLUMNS).sum::<usize>().saturating_sub(GAP_COLUMNS);
            let last = shown.last().copied().unwrap_or(0);
            let cut = total.saturating_sub(room);
            if cut == 0 || (!self.columns[last].whole && widths[last] >= cut + MIN_CUT_COLUMNS) {
                break;
            }
            let least = shown.iter().copied().min_by_key(|at| self.columns[*at].rank);
            match least {
                Some(at) if self.columns[at].rank < u8::MAX => shown.retain(|column| *column != at),
                _ => break,
            }
        }
        // Hiding a wide column may have made room for a narrow one that was hidden before.
        let mut gone: Vec<usize> = (0..self.columns.len()).filter(|at| !shown.contains(at)).collect();
        gone.sort_by_key(|at| std::cmp::Reverse(self.columns[*at].rank));
        for at in gone {
            let used: usize = shown.iter().map(|at| widths[*at] + GAP_COLUMNS).sum();
            if used + widths[at] <= room {
                shown.push(at);
                shown.sort_unstable();
            }
        }
        shown
    }

    fn titles(&self, app: &App, shown: &[usize], widths: &[usize], room: usize) -> Line<'static> {
        let title = |column: &Column| Span::styled(column.title.clone(), theme::dim(app));
        let cells = self.columns.iter().map(title).collect();
        let row = Row { mark: Span::raw(" "), cells, selected: false };
        line(app, &row, &self.columns, shown, widths, room)
    }
}

fn line(
    app: &App,
    row: &Row,
    columns: &[Column],
    shown: &[usize],
    widths: &[usize],
    room: usize,
) -> Line<'static> {
    let sign = match (row.selected, app.look.utf8) {
        (false, _) => " ",
        (true, true) => "▸",
        (true, false) => ">",
    };
    let mut spans = vec![Span::styled(sign, theme::key(app)), row.mark.clone(), Span::raw(" ")];
    let mut used = 0;
    for (place, at) in shown.iter().copied().enumerate() {
        let Some(cell) = row.cells.get(at) else { continue };
        if place > 0 {
            spans.push(Span::raw(" ".repeat(GAP_COLUMNS)));
            used += GAP_COLUMNS;
        }
        let width = widths[at].min(room.saturating_sub(used));
        let text = theme::cut(&cell.content, width, app.look.utf8);
        let pad = " ".repeat(width.saturating_sub(text.width()));
        let style = if row.selected && at == 0 { selected(cell.style) } else { cell.style };
        if columns[at].right {
            spans.push(Span::raw(pad));
            spans.push(Span::styled(text, style));
        } else {
            spans.push(Span::styled(text, style));
            spans.push(Span::raw(pad));
        }
        used += width;
    }
    let line = Line::from(spans);
    if row.selected { line.style(theme::row(app)) } else { line }
}

fn selected(style: Style) -> Style {
    style.add_modifier(ratatui::style::Modifier::REVERSED)
}
