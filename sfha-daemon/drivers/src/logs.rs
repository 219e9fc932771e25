//! The log files of a database.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

/// What a server logs outside the journal.
#[derive(Default)]
pub struct Logs {
    /// Its name in the journal.
    pub program: &'static str,
    /// Those that exist.
    pub files: Vec<LogFile>,
    /// Those of its configuration, which an error may quote.
    pub passwords: Vec<String>,
}

/// A regular file that the server's own user may read.
pub struct LogFile {
    /// The server appends to it.
    pub current: File,
    /// What logrotate has put aside last.
    pub rotated: Option<File>,
}

impl Logs {
    /// Has to run as the server's user, who chooses where these paths lead.
    pub(crate) fn open(program: &'static str, paths: impl IntoIterator<Item = PathBuf>) -> Self {
        let mut seen = BTreeSet::new();
        let paths = paths.into_iter().flat_map(fs::canonicalize).filter(|it| seen.insert(it.clone()));
        let files = paths.filter_map(|it| {
            Some(LogFile { current: open(&it)?, rotated: open(&it.with_added_extension("1")) })
        });
        Self { program, files: files.collect(), passwords: Vec::new() }
    }
}

fn open(path: &Path) -> Option<File> {
    // A pipe would block.
    let file = File::options().read(true).custom_flags(libc::O_NONBLOCK | libc::O_NOCTTY).open(path).ok()?;
    file.metadata().ok()?.is_file().then_some(file)
}
