//! Pictures of every view and wizard, in `target/pictures`: `make pictures`. Those that the documentation shows are in
//! `docs/pictures`, and are drawn again with the others.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use ratatui::buffer::{Buffer, Cell};
use ratatui::style::{Color, Modifier};

use super::answered;
use super::stage::{Stage, fixture, large, small};
use crate::console::app::{Look, Palette};
use crate::picture::{self, Style};
use crate::text::i18n::{self, Lang};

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
    ("wizard-protect-found", Demo(2), "p"),
    ("wizard-protect", Demo(2), "p<enter>"),
    ("wizard-protect-plan", Demo(2), "p<plan><1s>"),
    ("wizard-protect-database", Demo(2), "p<down><plan><1s>"),
    ("wizard-protect-done", Demo(2), "p<plan><yes><2s>"),
    ("wizard-service-set", Demo(2), "<do:ServiceSet>"),
    (
        "wizard-service-set-plan",
        Demo(2),
        "<do:ServiceSet><tab><clear>tcp:127.0.0.1:9999<tab><tab>node3<plan><1s>",
    ),
    ("wizard-check-add", Demo(2), "<do:CheckAdd>"),
    ("wizard-rebuild", Demo(2), "<do:Rebuild><enter>"),
    ("wizard-restore", Demo(2), "<do:VolumeRestore><enter>"),
    ("wizard-restore-plan", Demo(2), "<do:VolumeRestore><plan><1s>"),
    ("wizard-doctor", Demo(2), "<do:Doctor>"),
    ("wizard-firewall", Demo(2), "<do:Firewall><plan><1s>"),
    ("wizard-qdevice", Demo(2), "<do:DeviceSet>"),
    ("wizard-profile", Demo(2), "<do:Profile>"),
    ("wizard-backup", Demo(2), "<do:Backup><plan><1s>"),
    ("wizard-service-remove", Demo(2), "<do:ServiceRemove><enter>ng"),
    ("wizard-remove", Demo(5), "4jd"),
    ("wizard-rotate", Demo(2), "<do:Rotate><enter><yes><4s>"),
    ("wizard-failover", Demo(2), "f<right><enter><enter><1s>"),
    ("wizard-failover-done", Demo(2), "f<right><enter><enter><yes><2s>"),
    ("wizard-standby", Demo(2), "js<1s>"),
    ("wizard-unstandby", Demo(2), "js<yes><2s>S<1s>"),
    ("wizard-maintenance", Demo(2), "m2h<enter><1s>"),
    ("wizard-peer-add", Demo(2), "<do:PeerAdd>laptop<enter><enter>clef"),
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
#[ignore = "not a test: `make pictures` runs it"]
fn pictures() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let target = std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into());
    let folder = root.join(target).join("pictures");
    fs::create_dir_all(&folder).unwrap();
    // The pictures in the documentation, until they are drawn. The benchmarks and the lab draw their own.
    let shown = root.join("docs/pictures");
    let names = fs::read_dir(&shown).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let stale: RefCell<BTreeSet<String>> = RefCell::new(
        names.filter(|name| name != "benchmarks.svg" && !name.starts_with("power-cut.")).collect(),
    );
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
        _ => picture::DARK,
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
    let cell = |cell: &Cell| (style(cell, colours), cell.symbol().to_owned());
    let rows = buffer.content.chunks(usize::from(buffer.area.width));
    picture::svg(&[rows.map(|row| row.iter().map(cell).collect()).collect()], colours.1)
}
