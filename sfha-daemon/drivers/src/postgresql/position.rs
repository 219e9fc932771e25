//! `position`: how far the copy is, from the server if that is open, and else from its files.

use anyhow::{Context as _, Result, ensure};
use sfha_proto::replication::DriverProblem;

use super::RECEIVED;
use super::locales::Locales;
use super::replay::WAITS_FOR_LOG;
use super::server::{Phase, Server, is_closed};
use crate::plan::postgresql::{Stage, is_end_of_record, lsn};
use crate::system;

/// An SQL condition: some process is waiting for the disk of the log. PostgreSQL 17 changed the case of these names.
const WRITES_LOG: &str = "exists (select from pg_stat_get_activity(null) \
    where lower(wait_event) in ('walwrite', 'walsync', 'walinitwrite', 'walinitsync'))";

impl Server<'_> {
    pub fn print_position(&self) -> Result<()> {
        let stage = self.stage()?;
        ensure!(stage != Some(Stage::Rewinding), DriverProblem::Incomplete);
        let id = system::data_id(&self.data)?.context(DriverProblem::OtherData)?;
        let number = match self.open_position() {
            Err(_) if !self.is_running() => self.last_position().ok_or_else(|| self.why_down())?,
            Err(error) if is_closed(&error) && stage.is_none() && self.is_replica() => {
                self.closed_position()?
            }
            number => number?,
        };
        system::print_kept(&self.data);
        self.print_carried();
        println!("{id} {number} {}", self.access_hash()?);
        Ok(())
    }

    fn open_position(&self) -> Result<u64> {
        let ([number, replayed, is_paused, waits, writes], survey) = self.row_and_survey(&format!(
            "select case when replica then {RECEIVED} else pg_current_wal_flush_lsn() end,
                 case when replica then pg_last_wal_replay_lsn() end,
                 case when replica then pg_is_wal_replay_paused() end,
                 {WAITS_FOR_LOG}, not replica and {WRITES_LOG}
             from pg_is_in_recovery() replica"
        ))?;
        if writes == "t" {
            self.check_log_advances()?;
        }
        let (number, replayed) = (lsn(&number)?, lsn(&replayed).ok());
        self.check_locales(survey.as_ref().map_or(&Locales::new(), |it| &it.locales))?;
        let ends_record = is_end_of_record(number);
        if let Some(replayed) = replayed.filter(|_| ends_record || waits != "t") {
            println!("replayed {replayed}");
        }
        if let Some(stored) = replayed.or(ends_record.then_some(number)) {
            println!("stored {stored}");
        }
        // The replay is stuck. After a restart, the replica reports only what it can replay, and receives
        // the rest again.
        if waits == "t"
            && replayed.is_some_and(|it| self.has_unreplayed_records(number, it) && self.is_stuck_at(it))
        {
            println!("restart");
        }
        if let Some(survey) = survey {
            if is_paused == "t"
                && self.control()?.limits().any(|(name, needed)| survey.limit(name) < Some(needed))
            {
                println!("restart");
            }
            self.print_warnings(&survey, replayed.is_none());
        }
        Ok(number)
    }

    /// Fails with `Hung` if the disk of the log hangs. Such a primary still answers queries from its memory.
    fn check_log_advances(&self) -> Result<()> {
        let seconds = system::ANSWER_TIMEOUT.as_secs() + 1;
        let wait = format!(
            "do $$ declare flushed pg_lsn = pg_current_wal_flush_lsn(); begin
                 while pg_current_wal_flush_lsn() = flushed and {WRITES_LOG} and clock_timestamp() < now() + '{seconds} s' loop
                     perform pg_sleep(0.02), pg_stat_clear_snapshot();
                 end loop;
             end $$"
        );
        match self.sql(&wait) {
            Err(error) if error.downcast_ref() == Some(&DriverProblem::Hung) => Err(error),
            // Any other failure says nothing about the disk.
            _ => Ok(()),
        }
    }

    fn closed_position(&self) -> Result<u64> {
        self.check_locales(&Locales::new())?;
        // It was to lower its limits as the primary, and another has become that.
        if self.postmaster()?.phase == Phase::NeverOpens && self.configured()?.contains("primary_conninfo") {
            println!("restart");
        }
        let (_, end) = self.end_of_log()?;
        println!("stored {end}");
        Ok(end)
    }

    /// Of a primary that has stopped cleanly: just after the start of its last record.
    fn last_position(&self) -> Option<u64> {
        let control = self.control().ok().filter(|control| control.has_stopped_as_primary())?;
        Some(control.checkpoint().ok()?.1 + 1)
    }
}
