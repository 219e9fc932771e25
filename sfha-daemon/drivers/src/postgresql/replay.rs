//! Detects a damaged log. A replica stops its replay at the damage, and waits as if no more log had arrived.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::time::Duration;

use anyhow::{Context as _, Result};

use super::RECEIVED;
use super::server::Server;
use crate::plan::postgresql::tail::{PAGE_BYTES, Tail};
use crate::plan::postgresql::{has_unreplayed_records, lsn};
use crate::system::soon;

/// An SQL condition: the process that replays finds no further record.
pub const WAITS_FOR_LOG: &str = "exists (select from pg_stat_get_activity(null) \
    where wait_event in ('RecoveryWalStream', 'RecoveryRetrieveRetryInterval'))";

/// The process that replays notices a new record within this time.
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

    /// Whether whole records lie between the two positions. If the log cannot be read, they are assumed to.
    pub fn has_unreplayed_records(&self, received: u64, replayed: u64) -> bool {
        has_unreplayed_records(received, replayed, || {
            self.is_half_a_record(received, replayed).unwrap_or(false)
        })
    }

    fn is_half_a_record(&self, received: u64, replayed: u64) -> Result<bool> {
        let (segment_bytes, histories) = (self.control()?.segment_size()?, self.histories()?);
        let page = |at: u64| -> Result<Vec<u8>> {
            // Read from the newest timeline that has the segment, as PostgreSQL does. Timeline 1 has no history file.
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

    /// Whether the replay stays at `replayed`. Called when the replica was seen waiting there although it
    /// had received more.
    pub fn is_stuck_at(&self, replayed: u64) -> bool {
        let advances = soon(WAKE_TIME, || Ok(self.replay()?.replayed != replayed)).unwrap_or(true);
        !advances && self.replay().is_ok_and(|it| it.waits_for_log && it.replayed == replayed)
    }
}
