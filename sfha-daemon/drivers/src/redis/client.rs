//! Commands to this node's server and to the primary.
//!
//! A password changes on one node after the other, and in the file before the server. So the driver notes the password that its
//! server last accepted, and asks the primary as the user of the replicas.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Error, Result, anyhow, ensure};
use redis::{Client, Cmd, IntoConnectionInfo as _, RedisConnectionInfo, RedisError, Value};
use sfha_proto::replication::DriverProblem;

use super::Server;
use super::info::Info;
use crate::system::{self, read};

pub const LOCAL: &str = "127.0.0.1";

const PRIMARY_TIMEOUT: Duration = Duration::from_secs(4);

/// Whether the server has answered with an error whose text begins with `words`. This is for errors without
/// their own code.
fn says(error: &Error, words: &str) -> bool {
    error.downcast_ref().and_then(RedisError::detail).is_some_and(|it| it.starts_with(words))
}

/// Whether the error means that the server runs, but does not let the driver in.
fn is_refusal(error: &Error) -> bool {
    matches!(error.downcast_ref().and_then(RedisError::code), Some("NOAUTH" | "WRONGPASS" | "NOPERM"))
        || says(error, "max number of clients")
}

fn classify(error: RedisError) -> Error {
    if error.is_timeout() { anyhow!(DriverProblem::Hung) } else { error.into() }
}

/// Converts an answer to text, with one line for each item of a list.
fn text_of(answer: &Value) -> String {
    match answer {
        Value::BulkString(bytes) => String::from_utf8_lossy(bytes).trim_end().to_owned(),
        Value::Array(items) => Vec::from_iter(items.iter().map(text_of)).join("\n").trim_end().to_owned(),
        _ => String::new(),
    }
}

fn is_hung(error: &Error) -> bool {
    error.downcast_ref() == Some(&DriverProblem::Hung)
}

impl Server<'_> {
    /// In the unit's `RuntimeDirectory`, which ends with the server.
    fn password_note(&self) -> PathBuf {
        format!("/run/{}/sfha-password", self.name).into()
    }

    /// The server has the password of its file. Without this note, only that one is tried.
    pub(super) fn note_password(&self) {
        let _ = system::write(&self.password_note(), self.setting("requirepass", ""), 0o600);
    }

    /// The server's password, if the file has another one by now.
    pub(super) fn earlier_password(&self) -> Option<String> {
        let note = self.password_note();
        read(&note).ok().filter(|it| note.exists() && it != self.setting("requirepass", ""))
    }

    /// Sends one command on a new connection. `login` is a password, or a user and a password. Without a `limit`, the
    /// call never times out.
    fn send(&self, host: &str, login: &[&str], command: &[&str], limit: Option<Duration>) -> Result<String> {
        let address = (host, self.port().parse::<u16>()?).into_connection_info()?;
        let client =
            Client::open(address.set_redis_settings(RedisConnectionInfo::default().set_skip_set_lib_name()))?;
        let mut connection = limit
            .map_or_else(|| client.get_connection(), |it| client.get_connection_with_timeout(it))
            .map_err(classify)?;
        connection.set_read_timeout(limit)?;
        if login != [""] {
            match redis::cmd("AUTH").arg(login).exec(&mut connection).map_err(classify) {
                Err(error) if is_hung(&error) || is_refusal(&error) => return Err(error),
                // Other errors are ignored. The server may have no password yet, and an error about an unknown command
                // would quote the password.
                _ => {}
            }
        }
        Ok(text_of(&Cmd::new().arg(command).query(&mut connection).map_err(classify)?))
    }

    pub(super) fn ask(&self, host: &str, command: &[&str]) -> Result<String> {
        if host == LOCAL || host == self.call.address {
            return self.ask_own(host, command);
        }
        let ask = |login: &[&str]| self.send(host, login, command, Some(PRIMARY_TIMEOUT));
        let answer = match ask(&[&self.user(), &self.call.password]) {
            // The primary has no ACL, or an older version has promoted it.
            Err(error) if is_refusal(&error) => ask(&[self.setting("requirepass", "")]),
            answer => answer,
        };
        // A copy that reports a hang is restarted.
        answer.map_err(|error| if is_hung(&error) { anyhow!(DriverProblem::NotConnected) } else { error })
    }

    fn ask_own(&self, host: &str, command: &[&str]) -> Result<String> {
        let ask = |password: &str| self.send(host, &[password], command, self.patience);
        match self.earlier_password().map(|password| ask(&password)) {
            Some(answer) if !answer.as_ref().is_err_and(is_refusal) => answer,
            _ => ask(self.setting("requirepass", "")).inspect(|_| self.note_password()),
        }
    }

    /// For a command that operators may have disabled: `None` then.
    pub(super) fn ask_if_enabled(&self, host: &str, command: &[&str]) -> Result<Option<String>> {
        match self.ask(host, command) {
            Err(error) if says(&error, "unknown command") => Ok(None),
            answer => answer.map(Some),
        }
    }

    pub(super) fn info_of(&self, host: &str) -> Result<Info> {
        let info = Info(self.ask(host, &["INFO"])?);
        ensure!(!info.get("role").is_empty(), info.0.lines().next().unwrap_or_default().to_owned());
        Ok(info)
    }

    /// Asked at the address at which the other nodes reach it.
    pub(super) fn info(&self) -> Result<Info> {
        match self.info_of(&self.call.address) {
            Err(error) if !is_hung(&error) => Err(match self.info_of(LOCAL) {
                Ok(_) => anyhow!(DriverProblem::LocalOnly),
                Err(local) if is_refusal(&local) => system::refusal(self.promoted().exists()),
                Err(_) if error.downcast_ref().is_some_and(RedisError::is_connection_refusal) => {
                    anyhow!(DriverProblem::NotRunning)
                }
                Err(_) => error,
            }),
            answer => answer,
        }
    }
}
