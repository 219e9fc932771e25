//! A replica whose log is damaged stops its replay there, and waits as if no more had arrived.

use std::time::Duration;

use anyhow::Result;

use super::RECEIVED;
use super::server::Server;
use crate::plan::postgresql::lsn;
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
}

impl Server<'_> {
    pub fn replay(&self) -> Result<Replay> {
        let [received, replayed, waits] =
            self.row(&format!("select {RECEIVED}, pg_last_wal_replay_lsn(), {WAITS_FOR_LOG}"))?;
        Ok(Replay { received: lsn(&received)?, replayed: lsn(&replayed)?, waits_for_log: waits == "t" })
    }

    /// For a replica that was seen waiting at that position, although it had received more.
    pub fn is_stuck_at(&self, replayed: u64) -> bool {
        let advances = soon(WAKE_TIME, || Ok(self.replay()?.replayed != replayed)).unwrap_or(true);
        !advances && self.replay().is_ok_and(|it| it.waits_for_log && it.replayed == replayed)
    }
}
