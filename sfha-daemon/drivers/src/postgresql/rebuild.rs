//! `rebuild`: rewinds the stopped copy, or makes a new one. Either way, the old data is kept whole: the record cannot
//! prove that a write was never acknowledged, because any disk may have gone back in time.

use std::fs;
use std::io::{BufRead as _, BufReader, ErrorKind};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, bail, ensure};
use nix::sys::statvfs::statvfs;
use sfha_proto::replication::DriverProblem;

use super::STANDBY_SIGNAL;
use super::follow::Log;
use super::server::{Server, lsn};
use crate::system::{self, beside, output};

/// Room that a new copy leaves for the log, in bytes.
const SPARE_ROOM: u64 = 256 << 20;

/// Kept beside the data, from the start of a rebuild until the copy has followed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The data is unusable.
    Rewinding,
    Rewound,
    Copied,
}

/// The size in bytes and the percentage in a line of pg_rewind or pg_basebackup: `4096/8192 kB (50%), 0/1 tablespace`.
fn progress(line: &str) -> Option<(u64, u8)> {
    let (total, rest) = line.split_once('/')?.1.split_once(" kB (")?;
    Some((total.parse::<u64>().ok()? << 10, rest.split_once('%')?.0.parse().ok()?))
}

impl Server<'_> {
    pub fn stage(&self) -> Result<Option<Stage>> {
        let text = system::read(&beside(&self.data, "rebuild"))?;
        Ok([Stage::Rewinding, Stage::Rewound, Stage::Copied]
            .into_iter()
            .find(|stage| format!("{stage:?}") == text))
    }

    pub fn set_stage(&self, stage: Option<Stage>) -> Result<()> {
        let path = beside(&self.data, "rebuild");
        stage.map_or_else(
            || system::remove(&path),
            |stage| system::write(&path, format!("{stage:?}"), 0o600).map(drop),
        )
    }

    pub fn is_empty(&self) -> Result<bool> {
        match fs::read_dir(&self.data) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(true),
            files => Ok(files.with_context(|| self.data.display().to_string())?.next().is_none()),
        }
    }

    pub fn rebuild(&self) -> Result<()> {
        ensure!(!self.is_running(), "PostgreSQL runs outside of its unit");
        let stage = self.stage()?;
        let is_own = stage == Some(Stage::Rewinding)
            || system::data_id(&self.data)?.as_ref() == Some(&self.call.data_id);
        ensure!(is_own || self.call.may_replace || self.is_empty()?, DriverProblem::OtherData);
        self.admit_nodes()?;
        let log = self.primary_log()?;
        let may_rewind = is_own && stage.is_none() && self.call.is_synchronous && !self.call.must_keep;
        if !(may_rewind && self.can_rewind(&log)? && self.rewind()?) {
            self.copy(!is_own)?;
        }
        self.point_at(&log)
    }

    /// A rewound copy replays the primary's log from a checkpoint of its own.
    fn can_rewind(&self, log: &Log) -> Result<bool> {
        let start = self.control("Latest checkpoint's REDO location:").and_then(|it| lsn(&it));
        Ok(self.is_ancestor_of(log)? && start.is_ok_and(|start| log.start <= start))
    }

    /// Copies the data aside. On a file system that shares blocks, this takes no room at first.
    fn keep_duplicate(&self) -> Result<()> {
        let new = beside(&self.data, "new");
        let duplicate = |how: &str| {
            system::remove_folder(&new)?;
            let copied = output(Command::new("cp").args(["-aLT", how]).arg(&self.data).arg(&new), "");
            copied.or_else(|error| system::remove_folder(&new).and(Err(error)))
        };
        if duplicate("--reflink=always").is_err() {
            let size = output(Command::new("du").args(["-sLB1"]).arg(&self.data), "")?;
            let size: u64 = size.split('\t').next().unwrap_or_default().parse()?;
            ensure!(size + SPARE_ROOM <= room_for(&new)?, DriverProblem::NoSpace);
            duplicate("--reflink=never")?;
        }
        output(Command::new("sync").arg("--file-system").arg(&new), "")?;
        let kept = system::aside(&self.data);
        system::rename(&new, &kept)?;
        eprintln!("{} is kept as {}", self.data.display(), kept.display());
        Ok(())
    }

    /// Returns whether that worked.
    fn rewind(&self) -> Result<bool> {
        // pg_rewind reads the primary's timeline from its last checkpoint.
        self.ask_primary("checkpoint")?;
        self.keep_duplicate()?;
        self.set_stage(Some(Stage::Rewinding))?;
        let mut rewind = self.program("pg_rewind");
        rewind.arg("-D").arg(&self.data).args([
            "-P",
            "--no-ensure-shutdown",
            "--source-server",
            &self.primary(),
        ]);
        if let Err(error) = transfer(&mut rewind, u64::MAX) {
            eprintln!("{error}");
            // The data folder is unusable, and its duplicate has everything.
            system::remove_folder(&self.data)?;
            return Ok(false);
        }
        system::write(&self.data.join(STANDBY_SIGNAL), "", 0o600)?;
        self.set_stage(Some(Stage::Rewound))?;
        Ok(true)
    }

    /// The old data stays in its place until the new copy is complete.
    fn copy(&self, is_first: bool) -> Result<()> {
        let has_tablespaces = self.ask_primary("select count(*) > 2 from pg_tablespace")? == "t";
        ensure!(self.can_move_aside()? && !has_tablespaces, DriverProblem::Layout);
        let new = beside(&self.data, "new");
        system::remove_folder(&new)?;
        if let Err(error) = self.download(&new) {
            system::remove_folder(&new)?;
            return Err(error);
        }
        system::write(&new.join(STANDBY_SIGNAL), "", 0o600)?;
        if is_first {
            self.take_settings(&new)?;
        }
        if !self.is_empty()? {
            system::move_aside(&self.data)?;
        }
        self.set_stage(Some(Stage::Copied))?;
        system::rename(&new, &self.data)
    }

    fn download(&self, to: &Path) -> Result<()> {
        let mut backup = self.program("pg_basebackup");
        backup.args(["-wP", "-c", "fast", "--no-manifest", "-d", &self.primary(), "-D"]).arg(to);
        transfer(&mut backup, room_for(to)?)
    }
}

/// The free bytes for a folder that does not exist yet.
fn room_for(folder: &Path) -> Result<u64> {
    let disk = statvfs(folder.parent().unwrap_or(folder))?;
    Ok(disk.blocks_available().saturating_mul(disk.fragment_size()))
}

/// Runs a program that fetches from the primary, and prints its progress. `room` is in bytes.
fn transfer(program: &mut Command, room: u64) -> Result<()> {
    let mut child = program.stderr(Stdio::piped()).spawn()?;
    let mut complaint = None;
    for line in
        child.stderr.take().into_iter().flat_map(|it| BufReader::new(it).lines()).map_while(Result::ok)
    {
        match progress(&line) {
            Some((size, _)) if size + SPARE_ROOM > room => {
                child.kill()?;
                child.wait()?;
                bail!(DriverProblem::NoSpace);
            }
            Some((_, percent)) => println!("{percent}%"),
            None => complaint = complaint.or(line.contains("error").then_some(line)),
        }
    }
    let status = child.wait()?;
    ensure!(status.success(), complaint.unwrap_or_else(|| status.to_string()));
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_is_read_from_the_lines_that_have_it() {
        assert_eq!(progress(" 4096/81920 kB (5%), 0/1 tablespace"), Some((80 << 20, 5)));
        assert_eq!(progress("1024/1024 kB (100%) copied"), Some((1 << 20, 100)));
        assert_eq!(progress("pg_basebackup: error: could not create /var/lib"), None);
    }
}
