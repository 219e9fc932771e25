//! Makes the primary hold its log for a rebuilt copy. Such a copy replays the log that came with it before it asks for
//! more, and a busy primary would have deleted the next part by then.

use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use anyhow::{Result, ensure};

use super::server::{SESSION, Server};
use crate::system;

/// The primary holds log up to a tenth of the size of its databases, or up to this many bytes if that is more.
const MIN_HELD: u64 = 64 << 20;

const MAX_SECONDS: u32 = 3600;

impl Server<'_> {
    /// Makes the primary keep its log until this copy streams. If that fails, the copy relies on `wal_keep_size` alone.
    pub fn hold_log(&self) {
        self.start_holder().unwrap_or_else(|error| eprintln!("cannot hold the primary's log: {error:#}"));
    }

    /// Starts a session on the primary that holds a temporary replication slot. The session goes on without its client
    /// and ends by itself, so a lost copy leaves nothing on the primary.
    fn start_holder(&self) -> Result<()> {
        let (node, slot) = (&self.call.node, format!("sfha_{:.16}", system::sha256(&self.call.node)));
        let statement = format!(
            "do $$ declare start pg_lsn := pg_current_wal_lsn(); most numeric; begin
                 perform pg_terminate_backend(active_pid, 2000) from pg_replication_slots where slot_name = '{slot}';
                 perform pg_create_physical_replication_slot('{slot}', true, true);
                 raise info 'held';
                 select greatest(sum(pg_database_size(oid)) / 10, {MIN_HELD}) into most from pg_database;
                 for waited in 1..{MAX_SECONDS} loop
                     commit;
                     exit when pg_current_wal_lsn() - start > most or exists (
                         select from pg_stat_replication where (application_name, state) = ('{node}', 'streaming'));
                     perform pg_sleep(1);
                 end loop;
             end $$"
        );
        let mut psql = self.program("psql");
        psql.env("PGOPTIONS", format!("{SESSION} -c client_connection_check_interval=0"));
        psql.args(["-Xqw", "-d", &self.primary(), "-c", &statement]);
        let mut client = psql.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
        let lines = client.stderr.take().into_iter().flat_map(|it| BufReader::new(it).lines());
        let is_held = lines.map_while(Result::ok).any(|it| it.ends_with(" held"));
        client.kill().and_then(|()| client.wait())?;
        ensure!(is_held, "the primary gives no replication slot");
        Ok(())
    }
}
