//! The log file of PostgreSQL or Redis. A position is an offset and a digest of the file's start: logrotate may have
//! renamed the file, or copied and emptied it.

use std::fs::File;
use std::io::{self, BufReader, Read as _, Seek as _, SeekFrom};
use std::os::unix::fs::FileExt as _;

use jiff::Timestamp;
use jiff::fmt::strtime::BrokenDownTime;
use jiff::tz::TimeZone;
use sfha_drivers::LogFile;
use sha2::{Digest as _, Sha256};

use super::{Entry, MAX_LINES, Start};
use crate::io::lines;

/// The last lines are searched in so much of a file's end.
const TAIL_BYTES: u64 = 1 << 20;

/// They have the time of the first line, and no secret.
const DIGESTED_BYTES: u64 = 32;

/// A text, and the offset of its end.
type Line = (String, u64);

pub fn read(log: &LogFile, program: &str, start: Start<'_>) -> io::Result<Vec<Entry>> {
    let next =
        |file, offset| entries(file, program, &lines_from(file, offset)?.take(MAX_LINES).collect::<Vec<_>>());
    match start {
        Start::After(position) => {
            if let Some(offset) = find(&log.current, position) {
                return next(&log.current, offset);
            }
            let rest = log.rotated.as_ref().and_then(|file| Some(next(file, find(file, position)?)));
            let rest = rest.transpose()?.unwrap_or_default();
            Ok(rest.into_iter().chain(next(&log.current, 0)?).take(MAX_LINES).collect())
        }
        Start::Last { lines, until } => {
            let (wanted, mut all) = (if until.is_some() { MAX_LINES } else { lines }, Vec::new());
            for file in [&log.current].into_iter().chain(&log.rotated) {
                let offset = file.metadata()?.len().saturating_sub(TAIL_BYTES);
                let tail: Vec<Line> = lines_from(file, offset)?.skip(usize::from(offset > 0)).collect();
                all = [entries(file, program, &tail[tail.len().saturating_sub(wanted)..])?, all].concat();
                if offset > 0 || all.len() >= wanted {
                    break;
                }
            }
            Ok(all)
        }
    }
}

fn lines_from(mut file: &File, mut offset: u64) -> io::Result<impl Iterator<Item = Line>> {
    file.seek(SeekFrom::Start(offset))?;
    // The files of `/proc`, through which a process reads itself, have no length.
    let mut input = BufReader::new(file.take(file.metadata()?.len().saturating_sub(offset)));
    Ok(std::iter::from_fn(move || {
        let (text, length) = lines::next(&mut input)?;
        offset += length;
        Some((text, offset))
    }))
}

fn position_at(file: &File, offset: u64) -> Option<String> {
    let (mut start, mut last) = (vec![0; offset.min(DIGESTED_BYTES).try_into().ok()?], [0]);
    file.read_exact_at(&mut start, 0).and(file.read_exact_at(&mut last, offset.checked_sub(1)?)).ok()?;
    let digest = u32::from_be_bytes(*Sha256::digest(&start).first_chunk()?);
    // From inside a line, a secret would not be recognised.
    (last == *b"\n").then(|| format!("{offset}:{digest}"))
}

fn find(file: &File, position: &str) -> Option<u64> {
    let offset = position.split_once(':')?.0.parse().ok()?;
    (offset <= file.metadata().ok()?.len() && position_at(file, offset)? == position).then_some(offset)
}

/// A line without a time has that of the line before it.
fn entries(file: &File, program: &str, lines: &[Line]) -> io::Result<Vec<Entry>> {
    let (zone, changed) = (TimeZone::system(), file.metadata()?.modified()?.try_into().unwrap_or_default());
    let mut time = lines.iter().find_map(|(line, _)| split_time(line, &zone)).map_or(changed, |it| it.0);
    let entry = |(line, end): &Line| {
        let text;
        (time, text) = split_time(line, &zone).unwrap_or_else(|| (time, line.clone()));
        Some(Entry { time, program: program.to_owned(), text, position: position_at(file, *end)? })
    };
    Ok(lines.iter().map_while(entry).collect())
}

/// Takes the time out of a line.
fn split_time(line: &str, local: &TimeZone) -> Option<(Timestamp, String)> {
    let (time, zone, text) = if let Ok((time, length)) = BrokenDownTime::parse_prefix("%F %T%.f", line) {
        let (zone, text) = line.get(length..)?.trim_start().split_once(' ')?;
        (time, if ["UTC", "GMT"].contains(&zone) { TimeZone::UTC } else { local.clone() }, text.to_owned())
    } else {
        let (process, rest) = line.split_once(' ')?;
        let (time, length) = BrokenDownTime::parse_prefix("%d %b %Y %T%.f", rest).ok()?;
        (time, local.clone(), format!("{process}{}", rest.get(length..)?))
    };
    Some((zone.to_timestamp(time.to_datetime().ok()?).ok()?, text))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(current: &str, rotated: &str, start: Start<'_>) -> (String, String) {
        let file = |text: &str| {
            tempfile::tempfile().inspect(|it| it.write_all_at(text.as_bytes(), 0).unwrap()).unwrap()
        };
        let mut all =
            read(&LogFile { current: file(current), rotated: Some(file(rotated)) }, "", start).unwrap();
        (all.iter().map(|it| &*it.text).collect(), all.pop().unwrap_or_default().position)
    }

    #[test]
    fn each_whole_line_is_read_once_across_a_rotation() {
        let (first, position) = texts("b\nc", "a\n", Start::UNKNOWN);
        assert_eq!(first, "ab");
        let after = Start::After(&position);
        assert_eq!(texts("b\nc", "a\n", after).0, "");
        assert_eq!(texts("b\nc\n", "a\n", after).0, "c");
        assert_eq!(texts("d\ne\n", "b\nc\n", after).0, "cde");
        assert_eq!(texts("d\ne\n", "", after).0, "de");
    }

    #[test]
    fn the_times_of_both_databases_are_read() {
        let (paris, noon) = (TimeZone::fixed(jiff::tz::offset(1)), "2026-01-02T12:00:00.5Z".parse().unwrap());
        for (line, text) in [
            ("2026-01-02 12:00:00.500 UTC [7] LOG:  ready", "[7] LOG:  ready"),
            ("2026-01-02 13:00:00.500 CET [7] LOG:  ready", "[7] LOG:  ready"),
            ("7:M 02 Jan 2026 13:00:00.500 * Ready", "7:M * Ready"),
        ] {
            assert_eq!(split_time(line, &paris), Some((noon, text.to_owned())));
        }
        assert_eq!(split_time("\tfrom é", &paris), None);
    }
}
