//! `rebuild`: rewinds the stopped copy, or makes a new one. Either way, the writes that the primary lacks are kept. The
//! record cannot prove that such a write was never acknowledged, because any disk may have gone back in time.

use std::fs;
use std::io::{BufRead as _, BufReader, ErrorKind};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use nix::sys::statvfs::statvfs;
use sfha_proto::replication::DriverProblem;

use super::STANDBY_SIGNAL;
use super::server::Server;
use super::shared::copy_settings;
use crate::discard;
use crate::plan::Reason;
use crate::plan::postgresql::{Facts, Keep, Log, Rebuild, Room, SPARE_ROOM, Stage};
use crate::system::{self, beside, output};

const LOG: &str = "pg_wal";

/// The size in bytes and the percentage in a line of pg_rewind or pg_basebackup: `4096/8192 kB (50%), 0/1 tablespace`.
fn progress(line: &str) -> Option<(u64, u8)> {
    let (total, rest) = line.split_once('/')?.1.split_once(" kB (")?;
    Some((total.parse::<u64>().ok()? << 10, rest.split_once('%')?.0.parse().ok()?))
}

impl Server<'_> {
    pub fn stage(&self) -> Result<Option<Stage>> {
        let text = system::read(&beside(&self.data, "rebuild"))?;
        let stages = [Stage::Rewinding, Stage::Rewound, Stage::Copied];
        let stage = stages.into_iter().find(|stage| format!("{stage:?}") == text);
        Ok(stage.filter(|stage| stage.holds(self.is_replica())))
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
            // The folder need not be empty: a server that was still running may have written a few files
            // after the wipe.
            is_wiped: self.is_empty()?
                || !(self.has_cluster() || self.data.join("global/pg_control").exists()),
            has_identity: system::data_id(&self.data)?.as_ref() == Some(&self.call.data_id),
            is_running: self.is_running(),
            may_replace: self.call.may_replace,
            is_covered: self.call.is_synchronous && !self.call.must_keep,
        })
    }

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
        let report = |error: &anyhow::Error| eprintln!("cannot rewind: {error:#}");
        let keep = (may_rewind && self.can_rewind(&log).unwrap_or(false))
            .then(|| self.room_to_rewind(&new).inspect_err(report).ok()?.keep())
            .flatten();
        match keep {
            Some(Keep::Log) => self.rewind_in_place(&new)?,
            Some(Keep::Whole) if fill(&new, || self.rewind_duplicate(&new)).inspect_err(report).is_ok() => {
                self.replace_by(&new, facts, Stage::Rewound, &log)?;
            }
            _ => {
                fill(&new, || self.download(&new))?;
                self.replace_by(&new, facts, Stage::Copied, &log)?;
            }
        }
        self.point_at(&log)
    }

    /// Puts the `new` data directory in the place of the old one, which is untouched up to this call.
    fn replace_by(&self, new: &Path, facts: Facts, stage: Stage, log: &Log) -> Result<()> {
        system::write(&new.join(STANDBY_SIGNAL), "", 0o600)?;
        if facts.is_own() {
            self.keep_settings(new)?
        } else {
            self.take_settings(new)?
        }
        if self.is_outrun(facts, log).unwrap_or(false) {
            eprintln!(
                "the last copy never followed, because the primary had deleted its log: raise wal_keep_size"
            );
            self.set_stage(Some(Stage::Rewinding))?;
            discard::files(&self.data, Reason::Scratch)?;
        } else if !self.is_empty()? {
            discard::move_aside(&self.data)?;
        }
        self.set_stage(Some(stage))?;
        system::rename(new, &self.data)
    }

    fn is_outrun(&self, facts: Facts, log: &Log) -> Result<bool> {
        Ok(facts.has_identity
            && log.has_outrun(facts.stage, &self.newest_history()?, self.control()?.reached()?))
    }

    fn can_rewind(&self, log: &Log) -> Result<bool> {
        // The duplicate would share a tablespace with the data.
        let has_tablespaces = fs::read_dir(self.data.join("pg_tblspc"))?.next().is_some();
        Ok(!has_tablespaces && log.can_rewind(&self.newest_history()?, self.control()?.redo()?))
    }

    /// Measures the room that a rewind has and needs. Fails if pg_rewind refuses the data.
    fn room_to_rewind(&self, scratch: &Path) -> Result<Room> {
        let control = self.data.join("global/pg_control");
        let shares_blocks = fill(scratch, || duplicate(&control, scratch, "--reflink=always")).is_ok();
        discard::files(scratch, Reason::Scratch)?;
        // pg_rewind reads the primary's timeline from its last checkpoint.
        self.ask_primary_within("checkpoint", Duration::MAX)?;
        // Even a dry run would fetch everything, so a room of 0 ends it as soon as it announces the size.
        let fetched = transfer(self.pg_rewind(&self.data).arg("--dry-run"), 0)?.unwrap_or(0);
        let duplicate = if shares_blocks { 0 } else { size_of(&self.data)? };
        Ok(Room { free: room_for(scratch)?, duplicate, log: size_of(&self.data.join(LOG))?, fetched })
    }

    fn pg_rewind(&self, data: &Path) -> Command {
        let mut rewind = self.program("pg_rewind");
        rewind.arg("-D").arg(data).args(["-NP", "--no-ensure-shutdown", "--source-server", &self.primary()]);
        rewind
    }

    fn rewind(&self, data: &Path) -> Result<()> {
        transfer(&mut self.pg_rewind(data), u64::MAX)?;
        self.hold_log();
        system::sync_disk(data)
    }

    fn rewind_duplicate(&self, new: &Path) -> Result<()> {
        duplicate(&self.data, new, "--reflink=auto")?;
        self.rewind(new)
    }

    /// Rewinds the data without a duplicate. Only the log and this node's settings are kept first.
    fn rewind_in_place(&self, scratch: &Path) -> Result<()> {
        fill(scratch, || {
            fs::DirBuilder::new().mode(0o700).create(scratch)?;
            self.keep_settings(scratch)?;
            duplicate(&self.data.join(LOG), &scratch.join(LOG), "--reflink=auto")?;
            system::sync_disk(scratch)
        })?;
        let kept = system::aside(&self.data).with_added_extension("wal");
        system::rename(scratch, &kept)?;
        eprintln!("the disk has no room for a duplicate, so only the log is kept, in {}", kept.display());
        self.set_stage(Some(Stage::Rewinding))?;
        self.rewind(&self.data)?;
        copy_settings(&kept, &self.data)?;
        system::write(&self.data.join(STANDBY_SIGNAL), "", 0o600)?;
        self.set_stage(Some(Stage::Rewound))
    }

    fn download(&self, to: &Path) -> Result<()> {
        let mut backup = self.program("pg_basebackup");
        backup.args(["-wNP", "-c", "fast", "--no-manifest", "-d", &self.primary(), "-D"]).arg(to);
        ensure!(transfer(&mut backup, room_for(to)?)?.is_none(), DriverProblem::NoSpace);
        self.hold_log();
        system::sync_disk(to)
    }
}

/// Has `work` make a new folder. Nothing is left of an earlier attempt, or if it fails.
fn fill(new: &Path, work: impl FnOnce() -> Result<()>) -> Result<()> {
    discard::files(new, Reason::Scratch)?;
    work().or_else(|error| discard::files(new, Reason::Scratch).and(Err(error)))
}

fn duplicate(from: &Path, to: &Path, reflink: &str) -> Result<()> {
    output(Command::new("cp").args(["-aT", reflink]).args([from, to]), "").map(drop)
}

fn size_of(folder: &Path) -> Result<u64> {
    let size = output(Command::new("du").arg("-sB1").arg(folder), "")?;
    Ok(size.split('\t').next().unwrap_or_default().parse()?)
}

/// The free bytes for a folder that does not exist yet.
fn room_for(folder: &Path) -> Result<u64> {
    let disk = statvfs(folder.parent().unwrap_or(folder))?;
    Ok(disk.blocks_available().saturating_mul(disk.fragment_size()))
}

/// Runs a program that fetches from the primary, and prints its progress. If the program announces more bytes than fit
/// into `room`, kills it and returns that number.
fn transfer(program: &mut Command, room: u64) -> Result<Option<u64>> {
    let mut child = program.stderr(Stdio::piped()).spawn()?;
    let mut complaint = None;
    for line in
        child.stderr.take().into_iter().flat_map(|it| BufReader::new(it).lines()).map_while(Result::ok)
    {
        match progress(&line) {
            Some((size, _)) if size + SPARE_ROOM > room => {
                child.kill()?;
                child.wait()?;
                return Ok(Some(size));
            }
            Some((_, percent)) => println!("{percent}%"),
            None => complaint = complaint.or(line.contains("error").then_some(line)),
        }
    }
    let status = child.wait()?;
    ensure!(status.success(), complaint.unwrap_or_else(|| status.to_string()));
    Ok(None)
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
