//! A replica whose log is damaged stops its replay there, and waits as if no more had arrived.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::time::Duration;

use anyhow::{Context as _, Result};

use super::RECEIVED;
use super::server::Server;
use crate::plan::postgresql::tail::{PAGE_BYTES, Tail};
use crate::plan::postgresql::{has_unreplayed_records, lsn};
use crate::system::soon;

/// Whether the process that replays finds no further record.
pub const WAITS_FOR_LOG: &str = "exists (select from pg_stat_get_activity(null) \
    where wait_event in ('RecoveryWalStream', 'RecoveryRetrieveRetryInterval'))";

/// Within this time, that process notices a record that has just arrived.
const WAKE_TIME: Duration = Duration::from_secs(1);

pub struct Replay {
    pub received: u64,
    pub replayed: u64,
    pub waits_for_log: bool,
    pub is_paused: bool,
}

impl Server<'_> {
    pub fn replay(&self) -> Result<Replay> {
        let [received, replayed, waits, is_paused] = self.row(&format!(
            "select {RECEIVED}, pg_last_wal_replay_lsn(), {WAITS_FOR_LOG}, pg_is_wal_replay_paused()"
        ))?;
        Ok(Replay {
            received: lsn(&received)?,
            replayed: lsn(&replayed)?,
            waits_for_log: waits == "t",
            is_paused: is_paused == "t",
        })
    }

    /// A log that cannot be read may have such records.
    pub fn has_unreplayed_records(&self, received: u64, replayed: u64) -> bool {
        has_unreplayed_records(received, replayed, || {
            self.is_half_a_record(received, replayed).unwrap_or(false)
        })
    }

    fn is_half_a_record(&self, received: u64, replayed: u64) -> Result<bool> {
        let (segment_bytes, histories) = (self.control()?.segment_size()?, self.histories()?);
        let page = |at: u64| -> Result<Vec<u8>> {
            // As PostgreSQL, from the newest timeline that has the segment. The first timeline has no history.
            let mut timelines = histories.keys().rev().chain([&1]);
            let file = timelines.find_map(|it| File::open(self.segment(*it, at, segment_bytes)).ok());
            let mut page = vec![0; PAGE_BYTES as usize];
            file.context("no such segment")?
                .read_exact_at(&mut page, at % segment_bytes - at % PAGE_BYTES)?;
            Ok(page)
        };
        let (first_page, last_page) = (&page(replayed)?, &page(received - 1)?);
        Ok(Tail { replayed, received, segment_bytes, first_page, last_page }.is_half_a_record())
    }

    /// For a replica that was seen waiting at that position, although it had received more.
    pub fn is_stuck_at(&self, replayed: u64) -> bool {
        let advances = soon(WAKE_TIME, || Ok(self.replay()?.replayed != replayed)).unwrap_or(true);
        !advances && self.replay().is_ok_and(|it| it.waits_for_log && it.replayed == replayed)
    }
}
