//! Where the server of this node is, and how to ask it and the primary.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use sfha_proto::replication::DriverProblem;

use super::STANDBY_SIGNAL;
use super::processes::unless_locked;
use super::settings::values_of;
use crate::Call;
use crate::system::{ANSWER_TIMEOUT, output_within, read, refusal};

/// The role with which the copies connect to the primary.
pub const ROLE: &str = "sfha_replication";

/// The driver's own statements wait for no replica, and ignore the defaults of the database.
pub const SESSION: &str = "-c synchronous_commit=local -c statement_timeout=0 -c search_path=pg_catalog \
                       -c default_transaction_read_only=off -c default_transaction_isolation=read\\ committed";

/// The verifier of the password stays out of the server's log.
const QUIET: &str = "-c log_statement=none -c log_min_duration_statement=-1 -c log_min_error_statement=panic";

/// Such a connection runs SQL, too, and does not count for `max_connections`.
pub const AS_SENDER: &str = "replication=database";

/// A copy that waits for a lost primary holds up its own promotion.
const PRIMARY_TIMEOUT: Duration = Duration::from_secs(3);

pub struct Server<'a> {
    programs: PathBuf,
    pub config: PathBuf,
    pub data: PathBuf,
    primary_port: String,
    pub call: &'a Call,
}

/// From `postmaster.pid`.
pub struct Postmaster {
    pub pid: Pid,
    pub phase: Phase,
    port: String,
    sockets: String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Phase {
    Starting,
    /// It is a replica without `hot_standby`.
    NeverOpens,
    /// A crash of one process closes it again for a while.
    HasOpened,
    Stopping,
}

/// Whether a statement has failed because the server accepts no connection.
pub fn is_closed(error: &anyhow::Error) -> bool {
    error.downcast_ref() == Some(&DriverProblem::Recovering)
}

fn is_login_error(error: &anyhow::Error) -> bool {
    error.to_string().contains("connection to server on socket")
}

impl<'a> Server<'a> {
    pub fn open(programs: PathBuf, config: PathBuf, call: &'a Call) -> Result<Self> {
        let text = read(&config.join("postgresql.conf"))?;
        let data = values_of(&text, "data_directory").last().context(DriverProblem::NotInstalled)?.into();
        let own_port = values_of(&text, "port").last().unwrap_or("5432");
        let primary_port = if call.port.is_empty() { own_port } else { &call.port }.to_owned();
        Ok(Self { programs, config, data, primary_port, call })
    }

    pub fn program(&self, name: &str) -> Command {
        let mut command = Command::new(self.programs.join(name));
        command.env_clear().env("LC_ALL", "C.UTF-8").env("PGAPPNAME", "sfha driver").current_dir("/");
        command
    }

    pub fn library_folder(&self) -> PathBuf {
        self.programs.with_file_name("lib")
    }

    pub fn is_replica(&self) -> bool {
        self.data.join(STANDBY_SIGNAL).exists()
    }

    pub fn has_cluster(&self) -> bool {
        self.data.join("PG_VERSION").exists()
    }

    pub fn postmaster(&self) -> Result<Postmaster> {
        let text = read(&self.data.join("postmaster.pid"))?;
        let line = |index| text.lines().nth(index).context(DriverProblem::NotRunning);
        let pid = Pid::from_raw(line(0)?.parse()?);
        // The file outlasts a power cut.
        let name = read(format!("/proc/{pid}/comm").as_ref());
        ensure!(name.is_ok_and(|name| name.trim() == "postgres"), DriverProblem::NotRunning);
        let phase = match line(7).map(str::trim) {
            Ok("standby") => Phase::NeverOpens,
            Ok("ready") => Phase::HasOpened,
            Ok("stopping") => Phase::Stopping,
            _ => Phase::Starting,
        };
        Ok(Postmaster { pid, phase, port: line(3)?.to_owned(), sockets: line(4)?.to_owned() })
    }

    pub fn is_running(&self) -> bool {
        self.postmaster().is_ok()
    }

    pub fn reload(&self) -> Result<()> {
        Ok(kill(self.postmaster()?.pid, Signal::SIGHUP)?)
    }

    fn psql(&self, connection: &str, options: &str, statements: &str, limit: Duration) -> Result<String> {
        let mut psql = self.program("psql");
        psql.env("PGOPTIONS", options).args(["-XqAtw", "-v", "ON_ERROR_STOP=1", "-d", connection]);
        output_within(&mut psql, statements, limit)
    }

    /// As the superuser, or else as sfha's role. `more`: further parameters of the connection.
    pub fn ask(&self, more: &str, statements: &str, limit: Duration) -> Result<String> {
        let Postmaster { pid, phase, port, sockets } = self.postmaster()?;
        ensure!(phase != Phase::Stopping, DriverProblem::NotRunning);
        ensure!(phase == Phase::HasOpened || !self.is_replica(), DriverProblem::Recovering);
        let connection = format!("host='{sockets}' port={port} dbname=postgres {more}");
        let session = |connection: &str, options: &str| {
            // A replica keeps the lock of a lost primary until its promotion, so it counts as closed.
            let locked = if self.is_replica() {
                DriverProblem::Recovering
            } else {
                DriverProblem::PrimaryRefusesLogin
            };
            unless_locked(pid, || self.psql(connection, options, statements, limit)).context(locked)?
        };
        let error = match session(&connection, &format!("{SESSION} {QUIET}")) {
            Err(error) if is_login_error(&error) => error,
            answer => return answer,
        };
        let as_role =
            format!("{connection} user={ROLE} passfile={} {AS_SENDER}", self.password_file().display());
        match session(&as_role, SESSION) {
            Err(second) if is_login_error(&second) => {}
            answer => return answer,
        }
        // pg_isready needs no login.
        match self.program("pg_isready").args(["-qd", &connection]).status()?.code() {
            // A full disk makes each login fail, because each session has to write a file.
            Some(0) if self.is_replica() && self.is_disk_full() => Err(anyhow!(DriverProblem::NoSpace)),
            Some(0) => {
                // For the next call: `pg_hba.conf` may have been replaced.
                if !self.call.addresses.is_empty() && self.admit(&self.call.addresses).unwrap_or(false) {
                    self.reload()?;
                }
                Err(refusal(!self.is_replica()))
            }
            // A primary that recovers from a crash must report that: no replica can follow it, and no
            // replica is at fault.
            Some(1) => Err(anyhow!(DriverProblem::Recovering)),
            _ => Err(error),
        }
    }

    pub fn sql(&self, statements: &str) -> Result<String> {
        self.ask("", statements, ANSWER_TIMEOUT)
    }

    pub fn row<const N: usize>(&self, query: &str) -> Result<[String; N]> {
        columns(&self.sql(query)?)
    }

    /// An old primary that was restarted is a replica, and must not be followed.
    pub fn primary(&self) -> String {
        format!(
            "host={} port={} user={ROLE} dbname=postgres passfile={} target_session_attrs=primary connect_timeout=3 \
             keepalives_idle=5 keepalives_interval=2 keepalives_count=3",
            self.call.primary_address,
            self.primary_port,
            self.password_file().display()
        )
    }

    pub fn ask_primary(&self, statements: &str) -> Result<String> {
        self.ask_primary_within(statements, PRIMARY_TIMEOUT)
    }

    pub fn ask_primary_within(&self, statements: &str, limit: Duration) -> Result<String> {
        let ask = |more| self.psql(&format!("{} {more}", self.primary()), SESSION, statements, limit);
        let answer = ask("")
            .or_else(|error| if error.to_string().contains("FATAL") { ask(AS_SENDER) } else { Err(error) });
        answer.map_err(|error| match error.downcast_ref() {
            Some(DriverProblem::Hung) => anyhow!(DriverProblem::NotConnected),
            _ => error,
        })
    }

    pub fn password_file(&self) -> PathBuf {
        self.config.join("sfha.pgpass")
    }
}

/// The last one takes the rest.
pub fn columns<const N: usize>(row: &str) -> Result<[String; N]> {
    let columns: Vec<String> = row.splitn(N, '|').map(str::to_owned).collect();
    columns.try_into().map_err(|_| anyhow!("unexpected answer of PostgreSQL"))
}
