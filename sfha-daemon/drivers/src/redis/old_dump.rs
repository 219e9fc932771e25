//! Tells the operator when a server is promoted with less data than it had, because it lost power or was
//! killed while saving.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use jiff::Timestamp;

use super::Server;
use super::info::Info;
use crate::system::{self, read};

/// How long the status shows the warning. It stays in the history afterwards.
const SHOWN: Duration = Duration::from_secs(3600);

impl Server<'_> {
    /// The file with the offset at which this run has ended. Until the run ends, it holds an offset that
    /// no dump reaches.
    fn this_run(&self) -> PathBuf {
        self.notes().join("this-run")
    }

    fn last_run(&self) -> PathBuf {
        self.notes().join("last-run")
    }

    fn promoted_dump(&self) -> PathBuf {
        self.notes().join("promoted-dump")
    }

    pub(super) fn begin_run(&self) -> Result<()> {
        system::remove(&self.promoted_dump())?;
        system::write(&self.last_run(), read(&self.this_run())?, 0o600)?;
        system::write(&self.this_run(), i64::MAX.to_string(), 0o600).map(drop)
    }

    pub(super) fn end_run(&self, own: &Info) -> Result<()> {
        let offset = if self.has_old_dump(own) { i64::MAX } else { own.history()?.offset };
        system::write(&self.this_run(), offset.to_string(), 0o600).map(drop)
    }

    pub(super) fn has_old_dump(&self, own: &Info) -> bool {
        let ended_with = read(&self.last_run()).ok().and_then(|it| it.parse().ok());
        own.has_never_followed()
            && own.get("aof_enabled") == "0"
            && own.history().is_ok_and(|it| Some(it.offset) < ended_with)
    }

    pub(super) fn note_old_dump(&self) -> Result<()> {
        let saved = self
            .dump()
            .metadata()
            .and_then(|it| it.modified())
            .ok()
            .and_then(|it| Timestamp::try_from(it).ok());
        system::write(
            &self.promoted_dump(),
            saved.map_or_else(|| "?".to_owned(), |it| format!("{it:.0}")),
            0o600,
        )
        .map(drop)
    }

    /// Returns the time of the old dump, if the server was recently promoted with one.
    pub(super) fn recent_old_dump(&self) -> Option<String> {
        let age = self.promoted_dump().metadata().ok()?.modified().ok()?.elapsed().unwrap_or_default();
        read(&self.promoted_dump()).ok().filter(|_| age < SHOWN)
    }
}
