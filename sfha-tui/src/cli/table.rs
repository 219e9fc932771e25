//! Tables with aligned columns.

use unicode_width::UnicodeWidthStr;

use crate::text::paint::Paint;
use crate::text::words::{self, Tone};

#[derive(Debug, Default)]
pub struct Table {
    rows: Vec<Vec<(Tone, String)>>,
    right: Vec<usize>,
    optional: Vec<usize>,
    header: bool,
}

impl Table {
    pub fn titled(titles: &[String]) -> Self {
        let titles = titles.iter().map(|title| (Tone::Dim, title.clone())).collect();
        Self { rows: vec![titles], header: true, ..Self::default() }
    }

    pub fn bare() -> Self {
        Self::default()
    }

    /// Aligns these columns to the right.
    pub fn right(mut self, columns: &[usize]) -> Self {
        self.right = columns.to_vec();
        self
    }

    /// Hides these columns if all their cells are empty.
    pub fn optional(mut self, columns: &[usize]) -> Self {
        self.optional = columns.to_vec();
        self
    }

    pub fn row(&mut self, cells: Vec<(Tone, String)>) {
        self.rows.push(cells);
    }

    /// Whether it has no rows.
    pub fn is_empty(&self) -> bool {
        self.rows.len() == usize::from(self.header)
    }

    /// The table as text.
    pub fn render(&self, paint: Paint) -> String {
        let columns = self.rows.iter().map(Vec::len).max().unwrap_or(0);
        let hidden = self.empty_columns(paint);
        let width = |column: usize| {
            self.rows
                .iter()
                .filter_map(|row| row.get(column))
                .map(|(_, text)| text.width())
                .max()
                .unwrap_or(0)
        };
        let widths: Vec<usize> = (0..columns).map(width).collect();
        let mut lines = String::new();
        for row in &self.rows {
            let mut line = String::new();
            let mut plain = 0;
            for (column, (tone, text)) in row.iter().enumerate().filter(|(at, _)| !hidden.contains(at)) {
                let pad = " ".repeat(widths[column] - text.width());
                let cell = paint.tone(*tone, text);
                if column > 0 {
                    line.push_str(if column == 1 && widths[0] == 1 { " " } else { "  " });
                }
                if self.right.contains(&column) {
                    line.push_str(&pad);
                    line.push_str(&cell);
                } else {
                    line.push_str(&cell);
                    line.push_str(&pad);
                }
                plain += text.len();
            }
            if plain > 0 {
                lines.push_str(line.trim_end());
                lines.push('\n');
            }
        }
        lines
    }

    /// The optional columns that are empty.
    fn empty_columns(&self, paint: Paint) -> Vec<usize> {
        let none = words::none(paint.utf8);
        let is_filled = |row: &Vec<(Tone, String)>, at: usize| {
            row.get(at).is_some_and(|(_, text)| !text.is_empty() && *text != none)
        };
        let rows = &self.rows[usize::from(self.header)..];
        self.optional.iter().copied().filter(|at| !rows.iter().any(|row| is_filled(row, *at))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_as_wide_as_what_people_see() {
        let mut table = Table::titled(&["NŒUD".into(), "ID".into(), "ÉTAT".into()]).right(&[1]);
        table.row(vec![(Tone::Plain, "a".into()), (Tone::Plain, "12".into()), (Tone::Good, "prêt".into())]);
        let plain = Paint { colour: false, utf8: true };
        assert_eq!(table.render(plain), "NŒUD  ID  ÉTAT\na     12  prêt\n");
        let colour = Paint { colour: true, utf8: true };
        assert!(table.render(colour).contains("\x1b[32mprêt\x1b[0m\n"));
    }

    #[test]
    fn an_empty_optional_column_is_hidden() {
        let plain = Paint { colour: false, utf8: true };
        let table = |last: &str| {
            let titles = ["NOM".into(), "NŒUD".into(), "SFHA".into(), "PROBLÈME".into()];
            let mut table = Table::titled(&titles).optional(&[2, 3]);
            for (name, problem) in [("a", ""), ("b", last)] {
                let cells = [name, "–", "–", problem];
                table.row(cells.map(|cell| (Tone::Plain, cell.to_owned())).to_vec());
            }
            table.render(plain)
        };
        assert_eq!(table(""), "NOM  NŒUD\na    –\nb    –\n");
        assert_eq!(table("perdu"), "NOM  NŒUD  PROBLÈME\na    –\nb    –     perdu\n");
    }
}
