//! The entries of units in the journal. A position is a cursor of the journal.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, bail};
use jiff::Timestamp;

use super::{Entry, MAX_LINES, Start};
use crate::io::lines;

/// That systemd has started or stopped one of the `helpers` is left out.
pub fn read(units: &[String], helpers: &[String], start: Start<'_>) -> Result<Vec<Entry>> {
    let mut command = Command::new("journalctl");
    command.args([
        "--quiet",
        "--output=export",
        "--output-fields=MESSAGE,SYSLOG_IDENTIFIER,_COMM,_LINE_BREAK,UNIT,PRIORITY",
    ]);
    command.args(units.iter().chain(helpers).map(|unit| format!("--unit={unit}")));
    match start {
        Start::After(cursor) => command.arg(format!("--after-cursor={cursor}")),
        Start::Last { until, .. } => command
            .arg("--reverse")
            .args(until.map(|it| format!("--until=@{:.6}", it.as_duration().as_secs_f64()))),
    };
    let mut child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn()?;
    let mut output = BufReader::new(child.stdout.take().context("no output")?);
    let most = if let Start::Last { lines, .. } = start { lines } else { MAX_LINES };
    let is_wanted = |it: &Piece| it.is_warning || !helpers.contains(&it.about);
    let mut pieces: Vec<Piece> =
        std::iter::from_fn(|| next(&mut output)).filter(is_wanted).take(most).collect();
    // This ends a journalctl that has more.
    drop(output);
    let status = child.wait()?;
    let has_failed = !status.success() && pieces.is_empty();
    match start {
        Start::After(_) if has_failed => return read(units, helpers, Start::UNKNOWN),
        Start::Last { .. } if has_failed => bail!(status),
        Start::After(_) => {}
        Start::Last { .. } => pieces.reverse(),
    }
    let line = |pieces: &[Piece]| {
        Some(Entry { position: pieces.last()?.entry.position.clone(), ..pieces.first()?.entry.clone() })
    };
    Ok(pieces.chunk_by(|a, b| a.goes_on && a.entry.program == b.entry.program).filter_map(line).collect())
}

/// The journal stores a long line in several entries.
#[derive(Default)]
struct Piece {
    entry: Entry,
    goes_on: bool,
    /// The unit that a message of systemd is about.
    about: String,
    is_warning: bool,
}

/// Reads the Journal Export Format.
fn next(input: &mut impl BufRead) -> Option<Piece> {
    let mut piece = Piece::default();
    loop {
        let (line, _) = lines::next(input)?;
        let (name, value) = match line.split_once('=') {
            _ if line.is_empty() => return Some(piece),
            Some((name, value)) => (name, value.to_owned()),
            None => {
                let mut length = [0; 8];
                input.read_exact(&mut length).ok()?;
                (line.as_str(), lines::sized(input, u64::from_le_bytes(length).checked_add(1)?)?.0)
            }
        };
        match name {
            "__CURSOR" => piece.entry.position = value,
            "__REALTIME_TIMESTAMP" => {
                piece.entry.time = Timestamp::from_microsecond(value.parse().ok()?).ok()?
            }
            "MESSAGE" => piece.entry.text = value,
            "SYSLOG_IDENTIFIER" => piece.entry.program = value,
            "_COMM" if piece.entry.program.is_empty() => piece.entry.program = value,
            "UNIT" => piece.about = value,
            "PRIORITY" => piece.is_warning = value.parse().is_ok_and(|it: i32| it <= libc::LOG_WARNING),
            "_LINE_BREAK" => piece.goes_on = value == "line-max",
            _ => {}
        }
    }
}
