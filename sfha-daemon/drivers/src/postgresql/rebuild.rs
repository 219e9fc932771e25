//! `rebuild`: rewinds the stopped copy, or makes a new one. Either way, the old data is kept whole: the record cannot
//! prove that a write was never acknowledged, because any disk may have gone back in time.

use std::fs;
use std::io::{BufRead as _, BufReader, ErrorKind};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use nix::sys::statvfs::statvfs;
use sfha_proto::replication::DriverProblem;

use super::STANDBY_SIGNAL;
use super::server::Server;
use crate::discard;
use crate::plan::Reason;
use crate::plan::postgresql::{Facts, Log, Rebuild, Stage};
use crate::system::{self, beside, output};

/// Room that a new copy leaves for the log, in bytes.
const SPARE_ROOM: u64 = 256 << 20;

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

    fn is_empty(&self) -> Result<bool> {
        match fs::read_dir(&self.data) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(true),
            files => Ok(files.with_context(|| self.data.display().to_string())?.next().is_none()),
        }
    }

    pub fn facts(&self) -> Result<Facts> {
        Ok(Facts {
            stage: self.stage()?,
            // A server that was still running may have written a few files since.
            is_wiped: self.is_empty()?
                || !(self.has_cluster() || self.data.join("global/pg_control").exists()),
            has_identity: system::data_id(&self.data)?.as_ref() == Some(&self.call.data_id),
            is_running: self.is_running(),
            may_replace: self.call.may_replace,
            is_covered: self.call.is_synchronous && !self.call.must_keep,
        })
    }

    /// The old data stays in its place, untouched, until the new copy is complete.
    pub fn rebuild(&self) -> Result<()> {
        let facts = self.facts()?;
        let may_rewind = match facts.rebuild() {
            Rebuild::Refuse(problem) => bail!(problem),
            plan => plan == Rebuild::Rewind,
        };
        self.admit_nodes()?;
        let log = self.primary_log()?;
        let has_tablespaces = self.ask_primary("select count(*) > 2 from pg_tablespace")? == "t";
        ensure!(self.can_move_aside()? && !has_tablespaces, DriverProblem::Layout);
        let new = beside(&self.data, "new");
        let stage = if may_rewind
            && self.can_rewind(&log).unwrap_or(false)
            && fill(&new, || self.rewind(&new)).inspect_err(|error| eprintln!("{error}")).is_ok()
        {
            Stage::Rewound
        } else {
            fill(&new, || self.download(&new))?;
            Stage::Copied
        };
        system::write(&new.join(STANDBY_SIGNAL), "", 0o600)?;
        if facts.is_own() {
            self.keep_settings(&new)?
        } else {
            self.take_settings(&new)?
        }
        if !self.is_empty()? {
            discard::move_aside(&self.data)?;
        }
        self.set_stage(Some(stage))?;
        system::rename(&new, &self.data)?;
        self.point_at(&log)
    }

    fn can_rewind(&self, log: &Log) -> Result<bool> {
        // The duplicate would share a tablespace with the data.
        let has_tablespaces = fs::read_dir(self.data.join("pg_tblspc"))?.next().is_some();
        Ok(!has_tablespaces && log.can_rewind(&self.newest_history()?, self.control()?.redo()?))
    }

    /// Rewinds a duplicate of the data. On a file system that shares blocks, that takes little room.
    fn rewind(&self, new: &Path) -> Result<()> {
        let duplicate = |how: &str| {
            fill(new, || output(Command::new("cp").args(["-aT", how]).arg(&self.data).arg(new), "").map(drop))
        };
        if duplicate("--reflink=always").is_err() {
            let size = output(Command::new("du").args(["-sB1"]).arg(&self.data), "")?;
            let size: u64 = size.split('\t').next().unwrap_or_default().parse()?;
            ensure!(size + SPARE_ROOM <= room_for(new)?, DriverProblem::NoSpace);
            duplicate("--reflink=never")?;
        }
        // pg_rewind reads the primary's timeline from its last checkpoint.
        self.ask_primary_within("checkpoint", Duration::MAX)?;
        let mut rewind = self.program("pg_rewind");
        rewind.arg("-D").arg(new).args(["-NP", "--no-ensure-shutdown", "--source-server", &self.primary()]);
        transfer(&mut rewind, u64::MAX)?;
        system::sync_disk(new)
    }

    fn download(&self, to: &Path) -> Result<()> {
        let mut backup = self.program("pg_basebackup");
        backup.args(["-wP", "-c", "fast", "--no-manifest", "-d", &self.primary(), "-D"]).arg(to);
        transfer(&mut backup, room_for(to)?)
    }
}

/// Has `work` make a new folder. Nothing is left of an earlier attempt, or if it fails.
fn fill(new: &Path, work: impl FnOnce() -> Result<()>) -> Result<()> {
    discard::files(new, Reason::Scratch)?;
    work().or_else(|error| discard::files(new, Reason::Scratch).and(Err(error)))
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
