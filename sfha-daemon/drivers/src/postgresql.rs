//! A cluster of Debian's PostgreSQL, 15 or later, with streaming replication.

mod follow;
mod lead;
mod rebuild;
mod server;
mod settings;
mod unlogged;

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use nix::unistd::{AccessFlags, access};
use sfha_proto::replication::DriverProblem;

use crate::system::{self, as_user, output};
use crate::{Call, DONE, Verb};
use rebuild::Stage;
use server::{ROLE, Server, lsn};
use settings::CLOSED;

/// How far a replica is. After a restart it has received nothing.
const RECEIVED: &str = "greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())";

/// Owns `/etc/postgresql`.
const USER: &str = "postgres";

/// With this file, a server starts as a replica.
const STANDBY_SIGNAL: &str = "standby.signal";

pub fn run(verb: Verb, version: u32, name: &str, call: &Call) -> Result<u8> {
    let programs = PathBuf::from(format!("/usr/lib/postgresql/{version}/bin"));
    let config = PathBuf::from(format!("/etc/postgresql/{version}/{name}"));
    if verb == Verb::Release && !config.exists() {
        return system::restore_unit(&call.unit).map(|()| DONE);
    }
    ensure!(programs.join("postgres").exists(), DriverProblem::NotInstalled);
    if verb == Verb::Prepare && !config.join("postgresql.conf").exists() {
        // An empty cluster must never stand in for the data.
        ensure!(call.address != call.primary_address, DriverProblem::NotInstalled);
        let create = || output(Command::new("pg_createcluster").args([&version.to_string(), name]), "");
        as_user(&system::user(USER)?, create)?;
    }
    let owner = system::owner(&config, USER)?;
    let server = as_user(&owner, || Server::open(programs, config.clone(), call))?;
    match verb {
        Verb::Follow => return as_user(&owner, || server.follow()),
        Verb::Position => println!("{}", as_user(&owner, || server.position())?),
        Verb::Lead => as_user(&owner, || server.lead())?,
        Verb::Rebuild => as_user(&owner, || server.rebuild())?,
        Verb::Check => println!("port={}", as_user(&owner, || server.check())?),
        Verb::Starting => as_user(&owner, || server.close())?,
        Verb::Save | Verb::Stopping => {}
        Verb::Prepare => {
            as_user(&owner, || server.adopt())?;
            system::extend_unit(&call.unit, "")?;
        }
        Verb::Release => {
            system::restore_unit(&call.unit)?;
            if as_user(&owner, || server.release())? {
                system::systemctl(&["restart", &call.unit])?;
                as_user(&owner, || server.drop_role())?;
            }
            as_user(&owner, || system::set_data_id(&server.data, None))?;
        }
    }
    Ok(DONE)
}

impl Server<'_> {
    fn position(&self) -> Result<String> {
        ensure!(self.stage()? != Some(Stage::Rewinding), DriverProblem::Incomplete);
        let number = match self.is_running() {
            true => lsn(&self.sql(&format!(
                "select case when pg_is_in_recovery() then {RECEIVED} else pg_current_wal_flush_lsn() end"
            ))?)?,
            false => self.last_position()?,
        };
        let id = system::data_id(&self.data)?.context(DriverProblem::OtherData)?;
        system::print_kept(&self.data);
        Ok(format!("{id} {number} {}", self.access_hash()?))
    }

    /// Of a primary that has stopped cleanly: just after the start of its last record.
    fn last_position(&self) -> Result<u64> {
        ensure!(self.has_cluster(), DriverProblem::NotRunning);
        ensure!(self.control("Database cluster state:")? == "shut down", DriverProblem::NotRunning);
        Ok(lsn(&self.control("Latest checkpoint location:")?)? + 1)
    }

    fn control(&self, field: &str) -> Result<String> {
        let all = output(self.program("pg_controldata").arg(&self.data), "")?;
        Ok(all.lines().find_map(|line| line.strip_prefix(field)).unwrap_or_default().trim().to_owned())
    }

    /// Returns the port.
    fn check(&self) -> Result<String> {
        let [is_replica, has_tablespaces, is_safe, is_overridden, hba_file, port] = self.row(&format!(
            "select pg_is_in_recovery(), (select count(*) > 2 from pg_tablespace), {}, {}, \
             current_setting('hba_file'), current_setting('port')",
            settings::IS_SAFE,
            settings::IS_OVERRIDDEN
        ))?;
        ensure!(is_replica == "f", DriverProblem::IsReplica);
        ensure!(has_tablespaces == "f" && self.can_move_aside()?, DriverProblem::Layout);
        ensure!(is_safe == "t", DriverProblem::UnsafeSettings);
        let has_usual_files = self.reads_conf_d()? && self.config.join("pg_hba.conf") == hba_file;
        ensure!(is_overridden == "f" && has_usual_files, DriverProblem::Overridden);
        self.print_unlogged_tables()?;
        Ok(port)
    }

    fn can_move_aside(&self) -> Result<bool> {
        let parent = self.data.parent().unwrap_or(&self.data);
        let is_mount = self.data.exists() && fs::metadata(&self.data)?.dev() != fs::metadata(parent)?.dev();
        // In the daemon's sandbox, everything is read-only.
        let is_denied = access(parent, AccessFlags::W_OK) == Err(nix::errno::Errno::EACCES);
        Ok(!is_mount && !is_denied && !self.data.is_symlink() && !self.data.join("pg_wal").is_symlink())
    }

    fn adopt(&self) -> Result<()> {
        if self.has_cluster() && system::data_id(&self.data)?.is_none() {
            ensure!(!self.data.join(STANDBY_SIGNAL).exists(), DriverProblem::IsReplica);
            system::new_data_id(&self.data)?;
        }
        self.admit_nodes().map(drop)
    }

    /// Has the server start read-only. Only a rebuilt copy follows a node: it needs that to become consistent.
    fn close(&self) -> Result<()> {
        let stage = self.stage()?;
        ensure!(stage != Some(Stage::Rewinding) && self.has_cluster(), DriverProblem::Incomplete);
        system::write(&self.data.join(STANDBY_SIGNAL), "", 0o600)?;
        if stage.is_none() {
            self.configure(CLOSED)?;
        }
        Ok(())
    }

    /// Returns whether the server is to run.
    fn release(&self) -> Result<bool> {
        let id = system::data_id(&self.data)?;
        self.remove_settings()?;
        let is_writable = match &id {
            Some(id) => self.call.stays_writable(id) && self.stage()?.is_none(),
            // The database was never taken over, or is released already.
            None => self.has_cluster() && !self.data.join(STANDBY_SIGNAL).exists(),
        };
        if is_writable {
            system::remove(&self.data.join(STANDBY_SIGNAL))?;
        }
        self.set_stage(None)?;
        Ok(is_writable)
    }

    /// This also proves that it accepts writes.
    fn drop_role(&self) -> Result<()> {
        let statement = format!(
            "do $$ begin perform pg_current_xact_id(); \
             if to_regrole('{ROLE}') is not null then drop owned by {ROLE}; drop role {ROLE}; end if; end $$"
        );
        self.sql(&statement).map(drop)
    }
}
