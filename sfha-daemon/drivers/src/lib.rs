//! The built-in drivers of replicated services. Like an operator's own (`docs/en/drivers.md`), each call is a process:
//! `sfhad driver VERB UNIT`, with the rest in its environment.
//!
//! They touch the files of a database only as the user that owns them, and delete no data but a copy that they have just
//! made. An error is a [`DriverProblem`](sfha_proto::replication::DriverProblem), or the words of the database.

mod btrfs;
mod discard;
mod logs;
mod package;
mod plan;
mod postgresql;
mod redis;
mod system;
#[allow(missing_docs, reason = "a comment that only repeats a name costs more than it gives")]
pub mod volume;
mod warning;

use std::env;

use anyhow::{Context as _, Result};
use sfha_core::config::replicas::{postgresql_cluster, redis_instance};

pub use logs::{LogFile, Logs};

/// Exit status of `follow`: the copy needs a rebuild.
pub const OUTDATED: u8 = 3;

/// Exit status of `follow`: this node has other data.
pub const FOREIGN: u8 = 4;

/// Begins a line of `check` that names a table which each start empties.
pub const UNLOGGED: &str = "unlogged ";

const DONE: u8 = 0;

/// What a driver is to do. An operator's own only gets the first four.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Verb {
    /// Print the identity of the data and how far it is.
    Position,
    /// Be the primary.
    Lead,
    /// Receive from the primary.
    Follow,
    /// Make the stopped copy one that can follow.
    Rebuild,
    /// Check that the running server can be taken over, and print its options as NAME=VALUE.
    Check,
    /// Before sfha first stops the server: write to disk what is only in memory.
    Save,
    /// Make the unit start read-only.
    Prepare,
    /// Undo that.
    Release,
    /// After a start has failed: fail with the server's own error.
    Explain,
    /// Run by the unit before the server starts.
    Starting,
    /// Run by the unit before the server stops.
    Stopping,
}

/// Returns the exit status.
///
/// # Errors
/// The call has failed.
pub fn run(verb: Verb, unit: &str) -> Result<u8> {
    let call = Call::from_environment(unit);
    match postgresql_cluster(unit) {
        Some((version, name)) => postgresql::run(verb, version, name, &call),
        None => redis::run(verb, redis_instance(unit).context("no driver for this unit")?, &call),
    }
}

/// Prints the port of a unit of Redis. Like [`run`], it changes the user of the process.
///
/// # Errors
/// Its configuration cannot be read.
pub fn print_redis_port(unit: &str) -> Result<()> {
    redis::print_port(redis_instance(unit).context("no unit of Redis")?)
}

/// Opens the log files of a unit of PostgreSQL or Redis; other units have none. It changes the user of the process meanwhile.
///
/// # Errors
/// The server's configuration cannot be read.
pub fn logs(unit: &str) -> Result<Logs> {
    let call = Call { unit: unit.to_owned(), ..Call::default() };
    match (postgresql_cluster(unit), redis_instance(unit)) {
        (Some((version, name)), _) => postgresql::logs(version, name, &call),
        (_, Some(instance)) => redis::logs(instance, &call),
        _ => Ok(Logs::default()),
    }
}

/// The units of this node's servers that a driver can take over.
#[must_use]
pub fn installed() -> Vec<String> {
    let mut units = [postgresql::installed(), redis::installed()].concat();
    units.retain(|unit| postgresql_cluster(unit).is_some() || redis_instance(unit).is_some());
    units
}

/// Whether the server of a unit needs [`Verb::Save`] before it is stopped.
#[must_use]
pub fn needs_saving(unit: &str) -> bool {
    redis_instance(unit).is_some() && !system::drop_in(unit).exists()
}

/// The daemon's input to a driver. Missing values are empty.
#[derive(Default)]
struct Call {
    unit: String,
    node: String,
    address: String,
    addresses: String,
    generation: String,
    primary_address: String,
    data_id: String,
    wait_for: String,
    password: String,
    port: String,
    stop_seconds: Option<u64>,
    may_replace: bool,
    must_keep: bool,
    is_synchronous: bool,
}

impl Call {
    fn from_environment(unit: &str) -> Self {
        let get = |name: &str| env::var(format!("SFHA_{name}")).unwrap_or_default();
        Self {
            unit: unit.to_owned(),
            node: get("NODE"),
            address: get("ADDRESS"),
            addresses: get("ADDRESSES"),
            generation: get("GENERATION"),
            primary_address: get("PRIMARY_ADDRESS"),
            data_id: get("DATA_ID"),
            wait_for: get("WAIT_FOR"),
            password: get("PASSWORD"),
            port: get("OPTION_PORT"),
            stop_seconds: get("STOP_SECONDS").parse().ok(),
            may_replace: get("REPLACE") == "yes",
            must_keep: get("KEEP") != "no",
            is_synchronous: get("OPTION_SYNCHRONOUS") != "false",
        }
    }

    /// Whether a released server accepts writes: the primary does, one with other data, and one released by hand.
    fn stays_writable(&self, data_id: &str) -> bool {
        self.address == self.primary_address || data_id != self.data_id
    }
}
