//! `sfha volume run`: runs a program that sees one snapshot at the usual paths of the folders.
//!
//! The snapshot is named after the program's process, and stays as long as that process runs. Neither the retention nor
//! a restart of the volume's unit deletes it.

use std::ffi::OsString;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::{env, fs, io};

use anyhow::{Context as _, Result, anyhow, bail};
use sfha_proto::replication::DriverProblem::{self, Incomplete, LacksFolder, NotRunning};

use super::direct::Direct;
use super::image::Image;
use super::link::Link;
use super::protocol::{Request, socket};
use super::report::problem;
use super::store::{Store, Writer};
use super::{dockerd, folders, reserve};
use crate::plan::Reason;
use crate::{btrfs, discard, system};

const LENT: &str = "lent";

/// Returns the name of the snapshot for a process: its PID and its start time. Returns `None` if the process has ended.
fn name_of(pid: &str) -> Result<Option<String>> {
    let stat = system::read(format!("/proc/{pid}/stat").as_ref())?;
    Ok(stat.rsplit_once(") ").and_then(|it| it.1.split(' ').nth(19)).map(|start| format!("{pid}-{start}")))
}

impl Writer<'_> {
    /// Takes a snapshot for a process. Returns the path of the snapshot, and the folders of the volume.
    pub fn lend(&self, pid: u32) -> Result<(PathBuf, Vec<String>)> {
        let (current, all) = (self.current().context(Incomplete)?, self.top().join(LENT));
        if let Some(folder) = self.lacking_folders().first() {
            bail!(LacksFolder.about(folder));
        }
        let snapshot = all.join(name_of(&pid.to_string())?.context(NotRunning)?);
        let take = || {
            fs::create_dir_all(&all)
                .and_then(|()| btrfs::snapshot(&current, &snapshot, btrfs::Access::ReadOnly))
        };
        self.syncing(|| reserve::lend(self.top(), || Ok(take()?)))?;
        Ok((snapshot, self.settings().volume.folders))
    }
}

impl Store {
    /// Deletes the snapshots of the programs that have ended.
    pub fn take_back_lent(&self) -> Result<()> {
        let all = self.top().join(LENT);
        let mut names = system::names_in(&all.to_string_lossy());
        let has_ended = |name: &String| {
            name_of(name.split('-').next().unwrap_or(name)).is_ok_and(|it| it.as_ref() != Some(name))
        };
        names.retain(has_ended);
        names.iter().try_for_each(|name| discard::subvolume(&all.join(name), Reason::Scratch))
    }
}

/// Replaces this process with the program. If that fails, returns the exit status that `env` would. `explain` tells the
/// operator why there is no snapshot.
#[must_use]
pub fn run(
    name: &str,
    program: &OsString,
    arguments: &[OsString],
    explain: impl FnOnce(DriverProblem),
) -> u8 {
    let Ok(snapshot) = show(name).map_err(|error| explain(problem(&error))) else { return 125 };
    let error = Command::new(program).args(arguments).env("SFHA_SNAPSHOT", snapshot).exec();
    eprintln!("{}: {error}", program.display());
    if error.kind() == io::ErrorKind::NotFound { 127 } else { 126 }
}

fn show(name: &str) -> Result<PathBuf> {
    let mut link = Link::new(UnixStream::connect(socket(name)).context(NotRunning)?);
    link.send(&Request::Lend { pid: std::process::id() })?;
    let lent: Result<(PathBuf, Vec<String>), DriverProblem> = link.receive()?;
    let ((snapshot, all), here) = (
        lent.map_err(|problem| anyhow!(problem))?,
        env::current_dir().context("the working directory is gone")?,
    );
    folders::unshare_mounts()?;
    if dockerd::is_managed() {
        dockerd::detach_containers(&dockerd::roots()?);
    }
    for folder in &all {
        folders::detach(&Image::of(name).top, folder)?;
        folders::mount_over(&folders::inside(&snapshot, folder), &Direct::open(folder.as_ref())?)?;
    }
    // Enter the working directory again, because it may be in one of the folders that were just mounted.
    env::set_current_dir(here)?;
    Ok(snapshot)
}
