//! `follow`: streams from the primary, if this copy is a part of its history.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use sfha_proto::replication::DriverProblem;

use super::RECEIVED;
use super::server::{AS_SENDER, Server, columns, is_closed};
use super::settings::CLOSED;
use super::shared::ANNOUNCED;
use crate::plan::postgresql::{Facts, Follow, Log, Receiver, Stage, Stream, lsn};
use crate::system::{self, ANSWER_TIMEOUT, soon};
use crate::{Call, DONE, FOREIGN, OUTDATED};

const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

impl Server<'_> {
    pub fn follow(&self) -> Result<u8> {
        let facts @ Facts { stage, .. } = self.facts()?;
        match facts.follow() {
            Follow::CompareLogs => {}
            Follow::Outdated => return Ok(OUTDATED),
            Follow::Foreign => return Ok(FOREIGN),
            Follow::Down => {
                // Fetch the settings, because the operator may have corrected one. If the primary is away, the next
                // call tries again.
                let _ = self.fetch_settings(None);
                return Err(self.why_down());
            }
        }
        if self.admit_nodes()? {
            self.reload()?;
        }
        let checked =
            self.configured()?.split_once(&self.source()).and_then(|(_, rest)| rest.trim().parse().ok());
        if let Some(timeline) = checked.filter(|_| stage.is_none())
            && let (true, announced) = self.streams(timeline)?
        {
            // It stays in sync without them, and the next call tries again.
            let _ = self.fetch_settings(announced.as_deref());
            return Ok(DONE);
        }
        let log = self.primary_log()?;
        let fits = match self.replayed() {
            Ok((timeline, position)) => log.continues(timeline, position),
            // The server accepts no connection before it is consistent, for which it needs the primary.
            Err(_) if stage == Some(Stage::Rewound) => {
                let control = self.control()?;
                let (timeline, position) = control.consistent()?;
                log.start <= control.redo()? && log.continues(timeline, position)
            }
            Err(error) if is_closed(&error) => {
                let (timeline, position) = self.end_of_log()?;
                log.continues(timeline, position)
            }
            Err(error) => return Err(error),
        };
        if !fits || !log.descends_from(&self.newest_history()?) {
            return Ok(OUTDATED);
        }
        self.point_at(&log)?;
        if let Ok(([_], Some(survey))) = self.row_and_survey("select 1") {
            self.disable_obstacles(&survey)?;
        }
        self.reload()?;
        if !soon(CONNECT_TIMEOUT, || Ok(self.streams(log.timeline)?.0))? {
            if Receiver::Absent.stream(|| self.positions()) == Stream::PastThePrimary {
                return Ok(OUTDATED);
            }
            let is_paused = self.sql("select pg_is_wal_replay_paused()").is_ok_and(|it| it == "t");
            bail!(if is_paused { DriverProblem::ReplayPaused } else { DriverProblem::NotConnected });
        }

        self.set_stage(None)?;
        Ok(DONE)
    }

    /// The end of this replica's log, and of the primary's.
    fn positions(&self) -> Option<(u64, u64)> {
        // Read the replica's position first: both advance, so the other order could make it seem ahead.
        let (_, own) = self.replayed().ok()?;
        Some((own, lsn(&self.ask_primary("select pg_current_wal_flush_lsn()").ok()?).ok()?))
    }

    /// The timeline comes after this. A primary that stops waits for a lost replica until `wal_sender_timeout`.
    fn source(&self) -> String {
        format!(
            "primary_conninfo = '{} application_name={} options=-cwal_sender_timeout=10s'\n# generation {}, timeline ",
            self.primary(),
            self.call.node,
            self.call.generation
        )
    }

    pub fn point_at(&self, log: &Log) -> Result<()> {
        self.configure(&format!("{CLOSED}{}{}\n", self.source(), log.timeline))
    }

    /// Whether it receives that timeline from the primary, and [`ANNOUNCED`] if it is open.
    fn streams(&self, timeline: u32) -> Result<(bool, Option<String>)> {
        let Call { node, primary_address, .. } = self.call;
        match self.row(&format!(
            "select (select (latest_end_lsn >= flushed_lsn) is true from pg_stat_wal_receiver
                 where (status, sender_host, received_tli) = ('streaming', '{primary_address}', {timeline})), {ANNOUNCED}"
        )) {
            Err(error) if is_closed(&error) => {
                let senders = self.ask_primary(
                    "select application_name from pg_stat_replication where state = 'streaming'",
                )?;
                Ok((senders.lines().any(|name| name == node), None))
            }
            row => row.map(|[is_accepted, announced]| {
                let receiver = match is_accepted.as_str() {
                    "t" => Receiver::Confirmed,
                    "f" => Receiver::Unconfirmed,
                    _ => return (false, Some(announced)),
                };
                (receiver.stream(|| self.positions()) == Stream::Flows, Some(announced))
            }),
        }
    }

    /// The timeline and the position of this replica.
    pub fn replayed(&self) -> Result<(u32, u64)> {
        // In this order: it may be about to change its timeline. One that has received the next counts as on it.
        let statements =
            format!("select {RECEIVED}; select max(received_tli) from pg_stat_wal_receiver; IDENTIFY_SYSTEM");
        let answer = self.ask(AS_SENDER, &statements, ANSWER_TIMEOUT)?;
        let [position, received, _, timeline, _] = columns(&answer.replace('\n', "|"))?;
        Ok((timeline.parse::<u32>()?.max(received.parse().unwrap_or(0)), lsn(&position)?))
    }

    pub fn primary_log(&self) -> Result<Log> {
        let [timeline, oldest, size, history] = columns(&self.ask_primary(
            "select timeline,
                 (select min(substr(name, 9) collate \"C\") from pg_ls_dir('pg_wal', true, false) name
                  where name ~ '^[0-9A-F]{24}$'),
                 pg_size_bytes(current_setting('wal_segment_size')),
                 convert_from(pg_read_binary_file('pg_wal/' || timeline || '.history'), 'SQL_ASCII')
             from substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8) timeline",
        )?)?;
        let segment = u64::from_str_radix(&oldest, 16)?;
        let start = (segment >> 32 << 32) + (segment & 0xffff_ffff) * size.parse::<u64>()?;
        Ok(Log { timeline: u32::from_str_radix(&timeline, 16)?, start, history })
    }

    pub fn newest_history(&self) -> Result<String> {
        let newest = self.histories()?.pop_last();
        Ok(newest.map(|(_, path)| system::read(&path)).transpose()?.unwrap_or_default())
    }

    /// The history files by their timeline.
    pub fn histories(&self) -> Result<BTreeMap<u32, PathBuf>> {
        let numbered = |file: fs::DirEntry| {
            let timeline = u32::from_str_radix(file.file_name().to_str()?.strip_suffix(".history")?, 16);
            Some((timeline.ok()?, file.path()))
        };
        Ok(fs::read_dir(self.data.join("pg_wal")).context("pg_wal")?.flatten().filter_map(numbered).collect())
    }
}
