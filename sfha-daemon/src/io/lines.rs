//! Reads the lines of other programs, which may have any length and any encoding.

use std::io::{self, BufRead, Read as _};

/// The rest of a line is skipped.
pub const KEPT_BYTES: usize = 8 << 10;

/// The next line, and the bytes that it took. `None` unless it is complete.
pub fn next(input: &mut impl BufRead) -> Option<(String, u64)> {
    let (mut kept, mut taken) = (Vec::new(), 0);
    loop {
        let mut piece = Vec::new();
        taken += input.take(KEPT_BYTES as u64).read_until(b'\n', &mut piece).ok()? as u64;
        let is_complete = *piece.last()? == b'\n';
        if kept.is_empty() {
            kept = piece;
        }
        if is_complete {
            return Some((text(&kept), taken));
        }
    }
}

/// The next `length` bytes, and whether they end a line.
pub fn sized(input: &mut impl BufRead, length: u64) -> Option<(String, bool)> {
    let (mut kept, mut last) = (Vec::new(), [0]);
    let mut before_last = input.take(length.checked_sub(1)?);
    before_last.by_ref().take(KEPT_BYTES as u64).read_to_end(&mut kept).ok()?;
    io::copy(&mut before_last, &mut io::sink()).ok()?;
    input.read_exact(&mut last).ok()?;
    kept.extend(last);
    kept.truncate(KEPT_BYTES);
    Some((text(&kept), last == *b"\n"))
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes.strip_suffix(b"\n").unwrap_or(bytes)).into_owned()
}
