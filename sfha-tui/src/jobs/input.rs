//! Reads the files that commands are given.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use sfha_config::{MAX_TEXT, text};

use crate::text::t;

/// The bytes of a file, up to one more than [`MAX_TEXT`]: the wrong file may be huge, or have no end.
pub fn bytes(path: &Path) -> io::Result<Vec<u8>> {
    limited(File::open(path)?)
}

/// The text of a file, whichever editor saved it; `-` is standard input.
pub fn text(path: &Path) -> io::Result<String> {
    let bytes = if path == Path::new("-") { limited(io::stdin().lock())? } else { bytes(path)? };
    if bytes.len() > MAX_TEXT {
        return Err(io::Error::other(t!("reason-too-large")));
    }
    text::decode(&bytes).map(Into::into).map_err(|_| io::Error::other(t!("reason-not-utf8")))
}

fn limited(from: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    from.take(MAX_TEXT as u64 + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}
