//! Where the server of this node is, and how to ask it and the primary.

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context as _, Result, anyhow, ensure};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use sfha_proto::replication::DriverProblem;

use super::STANDBY_SIGNAL;
use super::settings::values_of;
use crate::Call;
use crate::system::{output, read, refusal};

/// The role with which the copies connect to the primary.
pub const ROLE: &str = "sfha_replication";

/// The driver's own statements wait for no replica, and ignore the defaults of the database.
const SESSION: &str = "-c synchronous_commit=local -c statement_timeout=0 -c search_path=pg_catalog \
                       -c default_transaction_read_only=off -c default_transaction_isolation=read\\ committed";

/// The verifier of the password stays out of the server's log.
const QUIET: &str = "-c log_statement=none -c log_min_duration_statement=-1 -c log_min_error_statement=panic";

pub struct Server<'a> {
    programs: PathBuf,
    pub config: PathBuf,
    pub data: PathBuf,
    primary_port: String,
    pub call: &'a Call,
}

/// From `postmaster.pid`.
struct Postmaster {
    pid: Pid,
    port: String,
    sockets: String,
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
        command.env_clear().env("LC_ALL", "C.UTF-8").env("PGAPPNAME", "sfha driver");
        command
    }

    pub fn has_cluster(&self) -> bool {
        self.data.join("PG_VERSION").exists()
    }

    fn postmaster(&self) -> Result<Postmaster> {
        let text = read(&self.data.join("postmaster.pid"))?;
        let line = |index| text.lines().nth(index).context(DriverProblem::NotRunning);
        let pid = Pid::from_raw(line(0)?.parse()?);
        // The file outlasts a power cut.
        let name = read(format!("/proc/{pid}/comm").as_ref());
        ensure!(name.is_ok_and(|name| name.trim() == "postgres"), DriverProblem::NotRunning);
        Ok(Postmaster { pid, port: line(3)?.to_owned(), sockets: line(4)?.to_owned() })
    }

    pub fn is_running(&self) -> bool {
        self.postmaster().is_ok()
    }

    pub fn reload(&self) -> Result<()> {
        Ok(kill(self.postmaster()?.pid, Signal::SIGHUP)?)
    }

    fn psql(&self, connection: &str, options: &str, statements: &str) -> Result<String> {
        let mut psql = self.program("psql");
        output(
            psql.env("PGOPTIONS", options).args(["-XqAtw", "-v", "ON_ERROR_STOP=1", "-d", connection]),
            statements,
        )
    }

    /// `more`: further parameters of the connection.
    pub fn ask(&self, more: &str, statements: &str) -> Result<String> {
        let Postmaster { port, sockets, .. } = self.postmaster()?;
        let connection = format!("host='{sockets}' port={port} dbname=postgres {more}");
        // pg_isready needs no login, and fails while the server starts, stops or hangs.
        let answers = || output(self.program("pg_isready").args(["-d", &connection]), "").is_ok();
        self.psql(&connection, &format!("{SESSION} {QUIET}"), statements).map_err(|error| {
            match error.to_string().contains("connection to server on socket") && answers() {
                true => refusal(!self.data.join(STANDBY_SIGNAL).exists()),
                false => error,
            }
        })
    }

    pub fn sql(&self, statements: &str) -> Result<String> {
        self.ask("", statements)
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
        self.psql(&self.primary(), SESSION, statements)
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

/// A position in the log, such as `1/6B374D48`.
pub fn lsn(text: &str) -> Result<u64> {
    let (high, low) = text.split_once('/').context(DriverProblem::BadPosition)?;
    Ok(u64::from_str_radix(high, 16)? << 32 | u64::from_str_radix(low, 16)?)
}
