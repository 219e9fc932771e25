//! What outlasts a clean stop: the data, and how far it is.
//!
//! A dump has its history, but an append-only file does not. The driver then notes it at the stop, for the next run only.

use std::path::PathBuf;

use anyhow::Result;

use super::Server;
use super::client::LOCAL;
use super::info::Info;
use crate::plan::redis::History;
use crate::system::{self, read};

/// A primary that is about to stop accepts no writes for this long, in milliseconds.
const PAUSE_MS: &str = "600000";

impl Server<'_> {
    pub(super) fn stopped_at(&self) -> PathBuf {
        self.notes().join("stopped-at")
    }

    fn started_at(&self) -> PathBuf {
        self.notes().join("started-at")
    }

    pub(super) fn history(&self, own: &Info) -> Result<History> {
        let reported = own.history()?;
        if own.has_never_followed()
            && own.get("aof_enabled") == "1"
            && own.has_keys()
            && let Some(noted) = History::parse(&read(&self.started_at())?)
        {
            return Ok(noted);
        }
        Ok(reported)
    }

    pub(super) fn starting(&self) -> Result<()> {
        self.note_password();
        // A full disk must not keep the server from starting.
        self.begin_run().unwrap_or_else(|error| eprintln!("{error:#}"));
        system::remove(&self.last_position())?;
        system::remove(&self.promoted())?;
        match self.stopped_at().exists() {
            true => system::rename(&self.stopped_at(), &self.started_at()),
            false => system::remove(&self.started_at()),
        }
    }

    pub(super) fn stopping(&self) -> Result<()> {
        let noted = self.note_end();
        self.save_without_persistence().and(noted)
    }

    /// Ends the writes, and notes how far they went.
    fn note_end(&self) -> Result<()> {
        let is_primary = self.info_of(LOCAL)?.is_primary();
        let freeze: &[&str] =
            if is_primary { &["CLIENT", "PAUSE", PAUSE_MS, "WRITE"] } else { &["REPLICAOF", LOCAL, "0"] };
        self.ask(LOCAL, freeze)?;
        let own = self.info_of(LOCAL)?;
        let history = self.history(&own)?;
        if is_primary {
            system::write(&self.last_position(), history.offset.to_string(), 0o600)?;
        }
        // A replica that has just received everything has not written it to its file yet.
        let is_rewriting =
            ["aof_rewrite_in_progress", "aof_rewrite_scheduled"].iter().any(|key| own.get(key) == "1");
        if own.get("aof_enabled") == "1"
            && own.get("aof_last_write_status") == "ok"
            && (is_primary || !is_rewriting)
        {
            system::write(&self.stopped_at(), history.to_string(), 0o600)?;
        }
        self.end_run(&own)
    }

    fn save_without_persistence(&self) -> Result<()> {
        let has_no_dumps = match self.ask_if_enabled(LOCAL, &["CONFIG", "GET", "save"])? {
            Some(answer) => answer == "save",
            None => self.settings.values.get("save").is_some_and(String::is_empty),
        };
        let own = self.info_of(LOCAL)?;
        if !has_no_dumps || own.get("aof_enabled") != "0" {
            return Ok(());
        }
        // Redis refuses `SAVE` beside a backup or a transfer to a replica. With a save point, it ends these and saves as it stops.
        let is_busy = own.get("rdb_bgsave_in_progress") == "1";
        self.ask_if_enabled(LOCAL, if is_busy { &["CONFIG", "SET", "save", "3600 1"] } else { &["SAVE"] })
            .map(drop)
    }

    /// Without the time limit of a stop. Writes wait from then on.
    pub(super) fn save(&self) -> Result<()> {
        if !self.info_of(LOCAL).is_ok_and(|own| own.get("loading") == "0") {
            return Ok(());
        }
        self.ask_if_enabled(LOCAL, &["CLIENT", "PAUSE", PAUSE_MS, "WRITE"])?;
        if let Err(error) = self.ask_if_enabled(LOCAL, &["SAVE"]) {
            self.ask_if_enabled(LOCAL, &["CLIENT", "UNPAUSE"])?;
            return Err(error);
        }
        Ok(())
    }
}
