//! Makes a replica the primary, whether it accepts connections or not.

use std::fs::File;
use std::time::Duration;

use anyhow::{Result, ensure};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use sfha_proto::replication::DriverProblem::DamagedLog;

use super::server::{Phase, Server, is_closed};
use crate::system::{self, soon};

/// Time between two looks at what holds up the replay.
const PATIENCE: Duration = Duration::from_millis(200);

/// The clients, if the replay waits for any of them.
const IN_THE_WAY: &str = "select pid from pg_stat_activity
    where backend_type = 'client backend' and pid <> pg_backend_pid() and exists (
        select from pg_stat_activity where backend_type = 'startup'
        and (wait_event like 'RecoveryConflict%' or wait_event_type in ('Lock', 'BufferPin')))";

impl Server<'_> {
    /// Returns once it accepts writes.
    pub fn promote(&self) -> Result<()> {
        self.finish_replay()?;
        self.mark_history()?;
        self.set_stage(None)?;
        // As `pg_ctl promote`. This also ends a pause of the replay.
        File::create(self.data.join("promote"))?;
        kill(self.postmaster()?.pid, Signal::SIGUSR1)?;
        let is_over = || {
            let postmaster = self.postmaster().map_err(|_| self.why_down())?;
            Ok(postmaster.phase == Phase::HasOpened && !self.is_replica())
        };
        while !soon(PATIENCE, is_over)? {
            self.end_clients_in_the_way()?;
        }
        let wait = "do $$ begin while pg_is_in_recovery() loop perform pg_sleep(0.005); end loop; end $$";
        self.ask("", wait, Duration::MAX).map(drop)
    }

    /// Waits until the replica has replayed the log that it has received. A check after the promotion would be too
    /// late: the copy's own new records would put it ahead of an intact copy.
    fn finish_replay(&self) -> Result<()> {
        let goal = match self.replay() {
            // The position of a closed server is read from its files, and so already ends at any damage.
            Err(error) if is_closed(&error) => return Ok(()),
            Ok(now) if now.replayed >= now.received => return Ok(()),
            now => now?.received,
        };
        while !soon(PATIENCE, || self.has_replayed(goal))? {
            self.end_clients_in_the_way()?;
        }
        Ok(())
    }

    /// Whether the replay has reached `goal`. Resumes a paused replay, and fails if the replay cannot reach the goal.
    fn has_replayed(&self, goal: u64) -> Result<bool> {
        let now = match self.replay() {
            // The replica has replayed a lock that keeps all clients out.
            Err(error) if is_closed(&error) => return self.has_replayed_while_closed(goal),
            now => now?,
        };
        if !self.has_unreplayed_records(goal, now.replayed) {
            return Ok(true);
        }
        if now.is_paused {
            self.sql("select pg_wal_replay_resume()")?;
        }
        ensure!(!(now.waits_for_log && self.is_stuck_at(now.replayed)), DamagedLog);
        Ok(false)
    }

    fn has_replayed_while_closed(&self, goal: u64) -> Result<bool> {
        match self.end_of_log() {
            Err(error) if is_closed(&error) => Ok(false),
            end => {
                ensure!(!self.has_unreplayed_records(goal, end?.1), DamagedLog);
                Ok(true)
            }
        }
    }

    fn end_clients_in_the_way(&self) -> Result<()> {
        // Errors are ignored: a closed server has no clients, and a client may end by itself.
        for pid in self.sql(IN_THE_WAY).unwrap_or_default().lines() {
            let _ = kill(Pid::from_raw(pid.parse()?), Signal::SIGTERM);
        }
        Ok(())
    }

    /// Two promotions can choose the same timeline. The new history is a copy of its parent's, comments included, so the
    /// generation tells them apart.
    fn mark_history(&self) -> Result<()> {
        let timeline = match self.replayed() {
            Err(error) if is_closed(&error) => self.control()?.reached()?.0,
            replayed => replayed?.0,
        };
        for (_, path) in self.histories()?.range(timeline..) {
            system::write(
                path,
                format!("{}# generation {}\n", system::read(path)?, self.call.generation),
                0o600,
            )?;
        }
        Ok(())
    }
}
