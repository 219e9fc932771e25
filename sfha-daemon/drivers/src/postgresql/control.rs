//! `pg_control`, which can be read whether or not the server runs.

use anyhow::{Context as _, Result};

use super::server::Server;
use crate::plan::postgresql::lsn;
use crate::system::output;

/// The settings of which a replica needs at least the primary's value, and their fields.
pub const LIMITS: [(&str, &str); 5] = [
    ("max_connections", "max_connections setting"),
    ("max_worker_processes", "max_worker_processes setting"),
    ("max_wal_senders", "max_wal_senders setting"),
    ("max_prepared_transactions", "max_prepared_xacts setting"),
    ("max_locks_per_transaction", "max_locks_per_xact setting"),
];

/// The output of pg_controldata(1).
pub struct Control(String);

impl Server<'_> {
    pub fn control(&self) -> Result<Control> {
        output(self.program("pg_controldata").arg(&self.data), "").map(Control)
    }
}

impl Control {
    fn field(&self, name: &str) -> Result<&str> {
        let value = self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
        value.map(str::trim).with_context(|| format!("pg_controldata: {name}"))
    }

    pub fn has_stopped_as_primary(&self) -> bool {
        self.field("Database cluster state").is_ok_and(|state| state == "shut down")
    }

    /// The timeline and the position of the last checkpoint's record.
    pub fn checkpoint(&self) -> Result<(u32, u64)> {
        Ok((
            self.field("Latest checkpoint's TimeLineID")?.parse()?,
            lsn(self.field("Latest checkpoint location")?)?,
        ))
    }

    /// Where replay begins.
    pub fn redo(&self) -> Result<u64> {
        lsn(self.field("Latest checkpoint's REDO location")?)
    }

    /// The timeline and the position from which a replica is consistent.
    pub fn consistent(&self) -> Result<(u32, u64)> {
        Ok((
            self.field("Min recovery ending loc's timeline")?.parse()?,
            lsn(self.field("Minimum recovery ending location")?)?,
        ))
    }

    /// The log goes at least to this timeline and position.
    pub fn reached(&self) -> Result<(u32, u64)> {
        Ok(self.checkpoint()?.max(self.consistent()?))
    }

    pub fn segment_size(&self) -> Result<u64> {
        Ok(self.field("Bytes per WAL segment")?.parse::<std::num::NonZeroU64>()?.get())
    }

    /// The values of [`LIMITS`] on the primary that wrote the log.
    pub fn limits(&self) -> impl Iterator<Item = (&'static str, u64)> {
        LIMITS.into_iter().filter_map(|(name, field)| Some((name, self.field(field).ok()?.parse().ok()?)))
    }
}
