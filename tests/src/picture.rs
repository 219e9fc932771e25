//! Screens of a terminal as SVG. The console's own tests include this file.

use std::fmt::Write as _;

use unicode_width::UnicodeWidthStr;

/// Size of a character, in pixels.
const CELL_WIDTH_PX: f64 = 8.4;
const CELL_HEIGHT_PX: f64 = 18.0;
const MARGIN_PX: f64 = 12.0;

/// How long each screen of a recording is shown, in seconds.
const FRAME_S: usize = 3;

/// Foreground and background of a dark terminal.
pub const DARK: (&str, &str) = ("#d3d7de", "#11151c");

/// The look of a cell. Colours are `#rrggbb`.
#[allow(missing_docs)]
#[derive(PartialEq)]
pub struct Style {
    pub fore: String,
    pub back: String,
    pub bold: bool,
    pub dim: bool,
    pub underlined: bool,
}

/// Rows of cells, each with its text.
pub type Screen = Vec<Vec<(Style, String)>>;

/// Several screens are shown one after the other, again and again.
#[must_use]
pub fn svg(screens: &[Screen], ground: &str) -> String {
    let (rows, columns) = screens.first().map_or((0, 0), |it| (it.len(), it.first().map_or(0, Vec::len)));
    let width = 2.0 * MARGIN_PX + columns as f64 * CELL_WIDTH_PX;
    let height = 2.0 * MARGIN_PX + rows as f64 * CELL_HEIGHT_PX;
    let frame = |(at, screen)| {
        let shown = Vec::from_iter((0..screens.len()).map(|step| if step == at { "inline" } else { "none" }));
        format!(
            "<g display=\"{}\"><animate attributeName=\"display\" values=\"{}\" dur=\"{}s\" \
             repeatCount=\"indefinite\"/>\n{}</g>\n",
            shown[0],
            shown.join(";"),
            screens.len() * FRAME_S,
            shapes(screen, ground)
        )
    };
    let body = match screens {
        [screen] => shapes(screen, ground),
        _ => screens.iter().enumerate().map(frame).collect(),
    };
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width:.0} {height:.0}\" width=\"{width:.0}\" \
         font-family=\"DejaVu Sans Mono, Menlo, Consolas, monospace\" font-size=\"14\" shape-rendering=\"crispEdges\" xml:space=\"preserve\">\n\
         <rect width=\"100%\" height=\"100%\" rx=\"8\" fill=\"{ground}\"/>\n{body}</svg>\n"
    )
}

fn shapes(screen: &Screen, ground: &str) -> String {
    let (mut backs, mut texts) = (String::new(), String::new());
    for (y, row) in (0..).zip(screen) {
        let mut x = 0;
        for cells in row.chunk_by(|one, next| one.0 == next.0) {
            let text: String = cells.iter().map(|(_, text)| text.as_str()).collect();
            run(&mut backs, &mut texts, (x, y), &text, &cells[0].0, ground);
            x += cells.len() as u16;
        }
    }
    backs + &texts
}

fn run(backs: &mut String, texts: &mut String, (x, y): (u16, u16), text: &str, style: &Style, ground: &str) {
    let left = MARGIN_PX + f64::from(x) * CELL_WIDTH_PX;
    let top = MARGIN_PX + f64::from(y) * CELL_HEIGHT_PX;
    let width = text.width() as f64 * CELL_WIDTH_PX;
    if style.back != ground {
        let fill = &style.back;
        let _ = writeln!(
            backs,
            "<rect x=\"{left:.1}\" y=\"{top}\" width=\"{width:.1}\" height=\"{CELL_HEIGHT_PX}\" fill=\"{fill}\"/>"
        );
    }
    if style.underlined {
        let (fill, under) = (&style.fore, top + 16.0);
        let _ = writeln!(
            backs,
            "<rect x=\"{left:.1}\" y=\"{under}\" width=\"{width:.1}\" height=\"1\" fill=\"{fill}\"/>"
        );
    }
    // Bars are drawn as rectangles, since those of a font leave gaps between the lines.
    let eighths = |c: char| ('▁'..='█').contains(&c).then(|| f64::from(u32::from(c) - 0x2580));
    let chars: Vec<char> = text.chars().collect();
    let mut number = 0;
    for bar in chars.chunk_by(|a, b| a == b) {
        if let Some(eighths) = eighths(bar[0]) {
            let (x, high) = (left + number as f64 * CELL_WIDTH_PX, CELL_HEIGHT_PX * eighths / 8.0);
            let (y, fill, wide) =
                (top + CELL_HEIGHT_PX - high, &style.fore, bar.len() as f64 * CELL_WIDTH_PX);
            let _ = writeln!(
                backs,
                "<rect x=\"{x:.1}\" y=\"{y:.2}\" width=\"{wide:.1}\" height=\"{high:.2}\" fill=\"{fill}\"/>"
            );
        }
        number += bar.len();
    }
    let rest: String = chars.iter().map(|c| if eighths(*c).is_some() { ' ' } else { *c }).collect();
    let text = rest.as_str();
    if text.trim().is_empty() {
        return;
    }
    // Spaces at both ends are left out, to save bytes.
    let kept = text.trim_start_matches(' ');
    let left = left + (text.width() - kept.width()) as f64 * CELL_WIDTH_PX;
    let kept = kept.trim_end_matches(' ');
    let width = kept.width() as f64 * CELL_WIDTH_PX;
    let bold = if style.bold { " font-weight=\"bold\"" } else { "" };
    let dim = if style.dim { " opacity=\"0.65\"" } else { "" };
    let kept = kept.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    let (fill, base) = (&style.fore, top + 13.5);
    let _ = writeln!(
        texts,
        "<text x=\"{left:.1}\" y=\"{base}\" textLength=\"{width:.1}\" fill=\"{fill}\"{bold}{dim}>{kept}</text>"
    );
}
