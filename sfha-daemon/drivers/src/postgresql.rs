//! A cluster of Debian's PostgreSQL, 15 or later, with streaming replication.

mod cause;
mod closed;
mod control;
mod follow;
mod held_log;
mod lead;
mod locales;
mod lost_log;
mod obstacles;
mod position;
mod processes;
mod promote;
mod rebuild;
mod replay;
mod server;
mod settings;
mod shared;
mod start;
mod survey;
mod unlogged;
mod warnings;

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Result, ensure};
use nix::unistd::{AccessFlags, access};
use sfha_proto::replication::DriverProblem;

use crate::system::{self, as_user, output};
use crate::{Call, DONE, Logs, Verb, package};

use server::{ROLE, Server};

/// How far a replica is. After a restart it has received nothing.
const RECEIVED: &str = "greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())";

/// Owns `/etc/postgresql`.
const USER: &str = "postgres";

/// With this file, a server starts as a replica.
const STANDBY_SIGNAL: &str = "standby.signal";

const CLUSTERS: &str = "/etc/postgresql";

/// Those of the programs and of the configuration.
fn folders(version: u32, name: &str) -> (PathBuf, PathBuf) {
    (format!("/usr/lib/postgresql/{version}/bin").into(), format!("{CLUSTERS}/{version}/{name}").into())
}

pub fn installed() -> Vec<String> {
    let mut units = Vec::new();
    for version in system::names_in(CLUSTERS).iter().flat_map(|it| it.parse()) {
        for name in system::names_in(&format!("{CLUSTERS}/{version}")) {
            let (programs, config) = folders(version, &name);
            if programs.join("postgres").exists() && config.join("postgresql.conf").exists() {
                units.push(format!("postgresql@{version}-{name}.service"));
            }
        }
    }
    units
}

pub fn logs(version: u32, name: &str, call: &Call) -> Result<Logs> {
    let (programs, config) = folders(version, name);
    as_user(&system::owner(&config, USER)?, || {
        Ok(Logs::open("postgres", Server::open(programs, config, call)?.log_files()))
    })
}

pub fn run(verb: Verb, version: u32, name: &str, call: &Call) -> Result<u8> {
    let (programs, config) = folders(version, name);
    let is_installed = programs.join("postgres").exists();
    // `apt remove` leaves the configuration.
    let has_nothing_to_undo = !config.exists() || !(is_installed || system::is_extended(&call.unit));
    if verb == Verb::Release && has_nothing_to_undo {
        return system::restore_unit(&call.unit).map(|()| DONE);
    }
    if verb == Verb::Prepare {
        package::ensure_settled(&format!("postgresql-{version}"))?;
    }
    ensure!(is_installed, DriverProblem::NotInstalled);
    if verb == Verb::Prepare && !config.join("postgresql.conf").exists() {
        // An empty cluster must never stand in for the data.
        ensure!(call.address != call.primary_address, DriverProblem::NotInstalled);
        let create = || output(Command::new("pg_createcluster").args([&version.to_string(), name]), "");
        as_user(&system::user(USER)?, create)?;
        system::sync_disk("/etc".as_ref())?;
    }
    let owner = system::owner(&config, USER)?;
    let server = as_user(&owner, || Server::open(programs, config.clone(), call))?;
    match verb {
        Verb::Follow => return as_user(&owner, || server.follow()),
        Verb::Position => as_user(&owner, || server.print_position())?,
        Verb::Lead => as_user(&owner, || server.lead())?,
        Verb::Rebuild => as_user(&owner, || server.rebuild())?,
        Verb::Check => println!("port={}", as_user(&owner, || server.check())?),
        Verb::Starting => {
            system::write(
                &start::environment_file(&call.unit),
                as_user(&owner, || server.prepare_start())?,
                0o644,
            )?;
        }
        Verb::Explain if !server.is_running() => as_user(&owner, || Err(server.why_down()))?,
        Verb::Explain | Verb::Save | Verb::Stopping => {}
        Verb::Prepare => {
            as_user(&owner, || server.adopt())?;
            system::extend_unit(&call.unit, &start::unit_settings())?;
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
            ensure!(!self.is_replica(), DriverProblem::IsReplica);
            system::new_data_id(&self.data)?;
        }
        self.admit_nodes().map(drop)
    }

    /// Returns whether the server is to run.
    fn release(&self) -> Result<bool> {
        let id = system::data_id(&self.data)?;
        self.remove_settings()?;
        let is_writable = match &id {
            Some(id) => self.call.stays_writable(id) && self.stage()?.is_none(),
            // The database was never taken over, or is released already.
            None => self.has_cluster() && !self.is_replica(),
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
