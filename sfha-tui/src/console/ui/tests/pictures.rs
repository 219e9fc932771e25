//! Pictures of every view and wizard, in `target/pictures`: `make pictures`. Those that the documentation shows are in
//! `docs/pictures`, and are drawn again with the others.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use ratatui::buffer::{Buffer, Cell};
use ratatui::style::{Color, Modifier};
use unicode_width::UnicodeWidthStr;

use super::answered;
use super::stage::{Stage, fixture, large, small};
use crate::console::app::{Look, Palette};
use crate::text::i18n::{self, Lang};

/// Size of a character, in pixels.
const CELL_WIDTH_PX: f64 = 8.4;
const CELL_HEIGHT_PX: f64 = 18.0;
const MARGIN_PX: f64 = 12.0;

/// Sizes of the terminal, in columns and lines.
const SIZES: [(u16, u16); 3] = [(80, 24), (120, 40), (200, 60)];
const LANGUAGES: [(&str, Lang); 2] = [("fr", Lang::French), ("en", Lang::English)];
const TONES: [(Palette, &str); 3] =
    [(Palette::Dark, "dark"), (Palette::Light, "light"), (Palette::Mono, "mono")];

/// What a picture shows before any key is pressed.
enum Of {
    /// The small simulated cluster after that many seconds.
    Demo(i64),
    /// The large one.
    Large(i64),
    /// A fixture.
    State(&'static str),
    /// No daemon.
    Nothing,
}

use Of::{Demo, Large, Nothing, State};

/// Name, start, keys.
const SCENES: &[(&str, Of, &str)] = &[
    ("overview", Demo(6), ""),
    ("incident", Demo(22), ""),
    ("incident-over", Demo(28), ""),
    ("incident-stuck", State("fencing"), ""),
    ("mesh", Demo(28), "2j"),
    ("matrix", Demo(22), "2x"),
    ("resources", Demo(23), "3jj"),
    ("service", Demo(19), "3jjjjj<enter>"),
    ("service-facts", Demo(19), "3jjjjj<enter>x"),
    ("service-database", Demo(45), "3jjjj<enter>"),
    ("service-log", Demo(18), "3jjjl<8s>kk"),
    ("sites", Demo(6), "4"),
    ("nodes", Demo(28), "4"),
    ("fencing", Demo(22), "5"),
    ("fencing-stuck", State("fencing"), "5"),
    ("events", Demo(28), "6kkk"),
    ("event-chain", Demo(28), "6kkk<enter>"),
    ("details", Demo(28), "3jj<enter>"),
    ("alerts", Demo(22), "a"),
    ("help", Demo(28), "?"),
    ("menu", Demo(5), "w"),
    ("no-quorum", State("no-quorum"), ""),
    ("no-daemon", Nothing, ""),
    ("unconfigured", State("unconfigured"), ""),
    ("wizard-init", State("unconfigured"), "w<enter>prod<enter>"),
    ("wizard-init-review", State("unconfigured"), "w<enter>prod<enter><enter><enter><enter><enter><1s>"),
    ("wizard-join", State("unconfigured"), "wj<enter>sfha-join://abc"),
    ("wizard-token", Demo(2), "2n<enter><enter><yes><4s>"),
    ("wizard-joined", Demo(2), "2n<enter><enter><yes><15s>"),
    ("wizard-vip-add", Demo(5), "3nblog<enter>192.0.2.90/24<enter><enter><1s>"),
    ("wizard-vip-remove", Demo(5), "3jjdwe"),
    ("wizard-service-add", Demo(2), "wjjjj<enter>cron<enter>cron.service<enter><enter><enter><1s>"),
    ("wizard-service-remove", Demo(2), "wjjjjj<enter><enter>ng"),
    ("wizard-remove", Demo(5), "4jd"),
    ("wizard-rotate", Demo(2), "wjjjjjjjjjjjj<enter><enter><yes><4s>"),
    ("wizard-failover", Demo(2), "f<right><enter><enter><1s>"),
    ("wizard-failover-done", Demo(2), "f<right><enter><enter><yes><2s>"),
    ("wizard-standby", Demo(2), "js<1s>"),
    ("wizard-unstandby", Demo(2), "js<yes><2s>S<1s>"),
    ("wizard-maintenance", Demo(2), "m2h<enter><1s>"),
    ("wizard-peer-add", Demo(2), "wjjjjjjjjjjjjj<enter>laptop<enter><enter>clef"),
    ("wizard-fencing", Demo(2), "5n<enter>https://pve1:8006"),
    ("wizard-fencing-certificate", Demo(2), concat!(answered!(), "qemu/103<enter><enter>")),
    (
        "wizard-fencing-review",
        Demo(2),
        concat!(answered!(), "qemu/103<enter><enter><enter><enter><enter><enter><enter><1s>"),
    ),
    (
        "wizard-fencing-failed",
        Demo(2),
        concat!(answered!(), "qemu/999<enter><enter><enter><enter><enter><enter><enter>"),
    ),
    ("wizard-fence", Demo(2), "5jF<1s>"),
    ("wizard-unfence", Demo(24), "5ju<1s>"),
    ("wizard-confirm", Demo(22), "5jc"),
    ("large-overview", Large(15), ""),
    ("large-incident", Large(23), ""),
    ("large-mesh", Large(15), "2"),
    ("large-matrix", Large(15), "2x"),
    ("large-resources", Large(15), "3jjjj"),
    ("large-nodes", Large(28), "4"),
    ("large-fencing", Large(23), "5"),
    ("large-events", Large(28), "6"),
    ("large-failover", Large(15), "f<right><enter><enter><1s>"),
];

#[test]
fn pictures() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let target = std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
    let folder = root.join(target).join("pictures");
    fs::create_dir_all(&folder).unwrap();
    // The pictures in the documentation, until they are drawn. The benchmarks draw their own.
    let shown = root.join("docs/pictures");
    let names = fs::read_dir(&shown).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let stale: RefCell<BTreeSet<String>> =
        RefCell::new(names.filter(|name| name != "benchmarks.svg").collect());
    // The library keeps the log of the whole program: what is shown of it comes first, and in all languages and tones
    // from the same cluster.
    let mut logs = Stage::demo(small(), Look { palette: Palette::Dark, utf8: true }, 28);
    logs.press("7");
    let write = |name: &str, language: &str, stage: &Stage, (width, height): (u16, u16)| {
        let file = format!("{name}-{width}x{height}.{language}.svg");
        let picture = svg(&stage.buffer(width, height), stage.app.look.palette);
        fs::write(folder.join(&file), &picture).unwrap();
        if stale.borrow_mut().remove(&file) {
            fs::write(shown.join(&file), picture).unwrap();
        }
    };
    for (language, lang) in LANGUAGES {
        i18n::set(lang);
        for (palette, tone) in TONES {
            logs.app.look.palette = palette;
            SIZES.iter().for_each(|size| write(&format!("logs-{tone}"), language, &logs, *size));
        }
    }
    for (language, lang) in LANGUAGES {
        i18n::set(lang);
        for (name, of, keys) in SCENES {
            let look = Look { palette: Palette::Dark, utf8: true };
            let mut stage = match of {
                Demo(seconds) => Stage::demo(small(), look, *seconds),
                Large(seconds) => Stage::demo(large(), look, *seconds),
                State(name) => Stage::of(&fixture(name), look),
                Nothing => Stage::without_daemon(look),
            };
            stage.press(keys);
            for (palette, tone) in TONES {
                stage.app.look.palette = palette;
                SIZES.iter().for_each(|size| write(&format!("{name}-{tone}"), language, &stage, *size));
            }
        }
        for (palette, tone) in
            [(Palette::Contrast, "contrast"), (Palette::Sixteen, "16"), (Palette::Mono, "ascii")]
        {
            let stage = Stage::demo(small(), Look { palette, utf8: palette != Palette::Mono }, 28);
            write(&format!("overview-{tone}"), language, &stage, (80, 24));
        }
    }
    assert_eq!(*stale.borrow(), BTreeSet::new(), "shown by the documentation, but no longer drawn");
}

/// Foreground, background, and the sixteen colours of the terminal.
fn terminal(palette: Palette) -> (&'static str, &'static str) {
    match palette {
        Palette::Light => ("#24292f", "#fbfbf8"),
        Palette::Contrast => ("#ffffff", "#000000"),
        _ => ("#d3d7de", "#11151c"),
    }
}

fn hex(colour: Color, default: &str) -> String {
    let named = match colour {
        Color::Rgb(r, g, b) => return format!("#{r:02x}{g:02x}{b:02x}"),
        Color::Red => "#e5626a",
        Color::Green => "#7bc275",
        Color::Yellow => "#e0b25b",
        Color::Cyan => "#56bfc4",
        _ => default,
    };
    named.to_owned()
}

/// Adjacent cells of the same style.
#[derive(PartialEq)]
struct Style {
    fore: String,
    back: String,
    bold: bool,
    dim: bool,
    underlined: bool,
}

fn style(cell: &Cell, (fore, back): (&str, &str)) -> Style {
    let (mut front, mut ground) = (hex(cell.fg, fore), hex(cell.bg, back));
    if cell.modifier.contains(Modifier::REVERSED) {
        std::mem::swap(&mut front, &mut ground);
    }
    Style {
        fore: front,
        back: ground,
        bold: cell.modifier.contains(Modifier::BOLD),
        dim: cell.modifier.contains(Modifier::DIM),
        underlined: cell.modifier.contains(Modifier::UNDERLINED),
    }
}

fn svg(buffer: &Buffer, palette: Palette) -> String {
    let colours = terminal(palette);
    let (mut backs, mut texts) = (String::new(), String::new());
    for y in 0..buffer.area.height {
        let mut x = 0;
        while x < buffer.area.width {
            let style = self::style(&buffer[(x, y)], colours);
            let mut text = String::new();
            let begin = x;
            while x < buffer.area.width && self::style(&buffer[(x, y)], colours) == style {
                text.push_str(buffer[(x, y)].symbol());
                x += 1;
            }
            run(&mut backs, &mut texts, (begin, y), &text, &style, colours.1);
        }
    }
    let width = 2.0 * MARGIN_PX + f64::from(buffer.area.width) * CELL_WIDTH_PX;
    let height = 2.0 * MARGIN_PX + f64::from(buffer.area.height) * CELL_HEIGHT_PX;
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width:.0} {height:.0}\" width=\"{width:.0}\" \
         font-family=\"DejaVu Sans Mono, Menlo, Consolas, monospace\" font-size=\"14\" shape-rendering=\"crispEdges\" xml:space=\"preserve\">\n\
         <rect width=\"100%\" height=\"100%\" rx=\"8\" fill=\"{}\"/>\n{backs}{texts}</svg>\n",
        colours.1
    )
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
