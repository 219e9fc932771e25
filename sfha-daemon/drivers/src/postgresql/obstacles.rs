//! What keeps sfha's file from taking effect. Commits would then wait for a lost replica, or for none.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::Result;

use super::server::Server;
use super::settings::{AUTO_FILE, NODE_FILE, files};
use super::survey::{Line, Survey};
use crate::system::{self, read, read_bytes, write};

/// Begins a line that sfha has turned into a comment.
const DISABLED: &str = "# disabled by sfha: ";

/// Ends the name of a file that the server could not read.
const DISABLED_FILE: &str = "sfha-disabled";

impl Server<'_> {
    /// Deletes nothing. Returns whether there were any.
    pub fn disable_obstacles(&self, survey: &Survey) -> Result<bool> {
        let obstacles: Vec<&Line> =
            survey.lines.iter().filter(|it| it.blocks_reload()).chain(survey.overriding()).collect();
        obstacles.iter().try_for_each(|line| self.disable(line))?;
        let is_read = self.reads_conf_d()?;
        if !is_read {
            let main = self.config.join("postgresql.conf");
            write(
                &main,
                [&read_bytes(&main)?[..], b"\ninclude_dir = 'conf.d' # sfha needs this\n"].concat(),
                0o644,
            )?;
        }
        Ok(!obstacles.is_empty() || !is_read)
    }

    fn disable(&self, Line { file, number, error, .. }: &Line) -> Result<()> {
        // For a file that it cannot open, the server blames the line that includes sfha's, too.
        let (named, folder) =
            (error.as_ref().and_then(|it| it.split('"').nth(1)).map(Path::new), self.config.join("conf.d"));
        match named {
            Some(path) if path == folder => Ok(()),
            Some(path) if path.starts_with(&folder) && path.symlink_metadata().is_ok() => {
                system::rename(path, &path.with_added_extension(DISABLED_FILE))
            }
            _ => {
                let mut text = read_bytes(file)?;
                let before = text.split_inclusive(|byte| *byte == b'\n').take(number.saturating_sub(1));
                let start: usize = before.map(<[u8]>::len).sum();
                text.splice(start..start, DISABLED.bytes());
                write(file, text, 0o600).map(drop)
            }
        }
    }

    /// As `FILE:LINE`, or `FILE`.
    pub fn disabled_lines(&self, survey: &Survey) -> Vec<String> {
        let usual =
            files(&self.config).into_iter().chain([NODE_FILE.into()]).map(|file| self.config.join(file));
        let included = survey.lines.iter().map(|line| line.file.clone()).chain([self.data.join(AUTO_FILE)]);
        let all = fs::read_dir(self.config.join("conf.d")).into_iter().flatten().flatten();
        let mut found: Vec<String> =
            all.map(|it| it.path().display().to_string()).filter(|it| it.ends_with(DISABLED_FILE)).collect();
        for path in usual.chain(included).collect::<BTreeSet<_>>() {
            let text = read(&path).unwrap_or_default();
            let lines = text.lines().zip(1..).filter(|(line, _)| line.starts_with(DISABLED));
            found.extend(lines.map(|(_, number)| format!("{}:{number}", path.display())));
        }
        found
    }
}
