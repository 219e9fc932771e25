//! A primary whose files in `pg_wal` were deleted keeps acknowledging writes, and would not start after a crash.

use std::fs::{self, File};
use std::io::{ErrorKind, Read as _};
use std::time::Duration;

use anyhow::Result;

use super::server::Server;
use crate::discard;

/// The last and the first segment that a recovery would read.
pub const SEGMENTS: &str =
    "pg_walfile_name(pg_current_wal_flush_lsn() - 1), (select redo_wal_file from pg_control_checkpoint())";

impl Server<'_> {
    /// Makes the data independent of the [`SEGMENTS`] if they are lost. Replicas that still need them get new copies.
    pub fn mend_log(&self, last: &str, first: &str) -> Result<()> {
        // A promotion may have renamed a segment of the timeline before.
        let is_first_lost = first.get(..8) == last.get(..8) && self.is_lost(first);
        if is_first_lost || self.is_lost(last) {
            self.ask("", "select pg_switch_wal(); checkpoint", Duration::MAX)?;
            let files: Vec<_> = fs::read_dir(self.data.join("pg_wal"))?.flatten().collect();
            for file in files {
                let is_damaged = |name: &str| name.len() == last.len() && name <= last && self.is_lost(name);
                if file.file_name().to_str().is_some_and(is_damaged) {
                    discard::move_aside(&file.path())?;
                }
            }
        }
        Ok(())
    }

    /// The server replaces a missing segment by one of zeros, and writes on in its middle.
    fn is_lost(&self, segment: &str) -> bool {
        let mut header = [0; 2];
        match File::open(self.data.join("pg_wal").join(segment))
            .and_then(|mut file| file.read_exact(&mut header))
        {
            Ok(()) => header == [0; 2],
            Err(error) => error.kind() == ErrorKind::NotFound,
        }
    }
}
