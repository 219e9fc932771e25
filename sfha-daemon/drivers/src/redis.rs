//! An instance of Debian's Redis. Its replication is asynchronous.

mod info;
mod restart;
mod roles;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, ensure};
use sfha_proto::replication::DriverProblem;

use crate::system::{self, as_user, output, read, systemctl};
use crate::{Call, DONE, Verb};
use info::Info;

/// Belongs to the user that runs Redis.
const HOME: &str = "/var/lib/redis";

/// In the errors of a server that runs, and does not let the driver in.
const REFUSALS: [&str; 4] = ["NOAUTH", "WRONGPASS", "NOPERM", "max number of clients"];

const MAX_INCLUDE_DEPTH: usize = 8;

struct Server<'a> {
    settings: BTreeMap<String, String>,
    call: &'a Call,
}

fn config_file(instance: &str) -> String {
    format!("/etc/redis/redis{}{instance}.conf", if instance.is_empty() { "" } else { "-" })
}

pub fn print_port(instance: &str) -> Result<()> {
    let (owner, mut settings) = (system::owner(HOME.as_ref(), "redis")?, BTreeMap::new());
    as_user(&owner, || read_settings(config_file(instance).as_ref(), 0, &mut settings))?;
    ensure!(!settings.is_empty(), DriverProblem::NotInstalled);
    println!("{}", settings.get("port").map_or("6379", String::as_str));
    Ok(())
}

pub fn run(verb: Verb, instance: &str, call: &Call) -> Result<u8> {
    let file = config_file(instance);
    if verb == Verb::Release && !Path::new(&file).exists() {
        return system::restore_unit(&call.unit).map(|()| DONE);
    }
    if verb == Verb::Save && systemctl(&["is-active", &call.unit]).is_err() {
        return Ok(DONE);
    }
    ensure!(Path::new(&file).exists(), DriverProblem::NotInstalled);
    let (owner, mut settings) = (system::owner(HOME.as_ref(), "redis")?, BTreeMap::new());
    as_user(&owner, || read_settings(file.as_ref(), 0, &mut settings))?;
    let server = Server { settings, call };
    match verb {
        Verb::Follow => return as_user(&owner, || server.follow()),
        Verb::Position => println!("{}", as_user(&owner, || server.position())?),
        Verb::Lead => as_user(&owner, || server.lead())?,
        Verb::Rebuild => as_user(&owner, || server.rebuild())?,
        Verb::Check => {
            ensure!(as_user(&owner, || server.info())?.get("role") == "master", DriverProblem::IsReplica)
        }
        Verb::Explain => {}
        Verb::Save => as_user(&owner, || server.save())?,
        Verb::Starting => as_user(&owner, || server.starting())?,
        Verb::Stopping => as_user(&owner, || server.stopping())?,
        Verb::Prepare => {
            as_user(&owner, || {
                server.data_id()?.map_or_else(|| system::new_data_id(&server.notes()), |_| Ok(()))
            })?;
            // Nothing listens on port 0.
            let start = format!(
                "ExecStart=\nExecStart=/usr/bin/redis-server {file} --supervised systemd --daemonize no \
                 --replicaof 127.0.0.1 0 --replica-read-only yes\nExecStop=-{}\n",
                system::hook("stopping")?
            );
            system::extend_unit(&call.unit, &start)?;
        }
        Verb::Release => {
            let id = as_user(&owner, || server.data_id())?;
            let is_writable = call.stays_writable(id.as_ref().unwrap_or(&call.data_id));
            if !is_writable {
                systemctl(&["disable", &call.unit])?;
            }
            system::restore_unit(&call.unit)?;
            if is_writable {
                systemctl(&["enable", &call.unit])?;
                systemctl(&["restart", &call.unit])?;
            }
            as_user(&owner, || system::remove_folder(&server.notes()))?;
        }
    }
    Ok(DONE)
}

/// The last value of each key.
fn read_settings(file: &Path, depth: usize, settings: &mut BTreeMap<String, String>) -> Result<()> {
    ensure!(depth < MAX_INCLUDE_DEPTH, "{} includes itself", file.display());
    for (key, value) in read(file)?.lines().filter_map(|line| line.trim().split_once(char::is_whitespace)) {
        let value = unquoted(value.trim());
        match key.to_ascii_lowercase() {
            key if key == "include" => read_settings(value.as_ref(), depth + 1, settings)?,
            key => drop(settings.insert(key, value)),
        }
    }
    Ok(())
}

fn unquoted(value: &str) -> String {
    let between = |quote| value.strip_prefix(quote)?.strip_suffix(quote);
    match (between('"'), between('\'')) {
        (Some(text), _) => {
            text.split("\\\\").map(|part| part.replace('\\', "")).collect::<Vec<_>>().join("\\")
        }
        (_, Some(text)) => text.replace("\\'", "'"),
        _ => value.to_owned(),
    }
}

impl Server<'_> {
    fn setting<'a>(&'a self, key: &str, default: &'a str) -> &'a str {
        self.settings.get(key).map_or(default, String::as_str)
    }

    fn file(&self, key: &str, default: &str) -> PathBuf {
        Path::new(self.setting("dir", HOME)).join(self.setting(key, default))
    }

    fn dump(&self) -> PathBuf {
        self.file("dbfilename", "dump.rdb")
    }

    /// The folder of the append-only files.
    fn log_folder(&self) -> PathBuf {
        self.file("appenddirname", "appendonlydir")
    }

    /// How their names begin.
    fn log_name(&self) -> &str {
        self.setting("appendfilename", "appendonly.aof")
    }

    /// sfha's folder. Instances may share `dir`.
    fn notes(&self) -> PathBuf {
        system::beside(&self.dump(), "notes")
    }

    fn data_id(&self) -> Result<Option<String>> {
        system::data_id(&self.notes())
    }

    fn last_position(&self) -> PathBuf {
        self.notes().join("last-position")
    }

    /// Exists from a promotion until the next start, and has the history until that promotion.
    fn promoted(&self) -> PathBuf {
        self.notes().join("promoted")
    }

    /// Exists from a rebuild until the data has arrived.
    fn incomplete(&self) -> PathBuf {
        self.notes().join("incomplete")
    }

    fn client(&self, host: &str) -> Command {
        let mut client = Command::new("/usr/bin/redis-cli");
        client.env_clear().args(["-e", "-h", host, "-p", self.setting("port", "6379")]);
        client.envs(self.settings.get("requirepass").map(|password| ("REDISCLI_AUTH", password)));
        client
    }

    fn ask(&self, host: &str, command: &[&str]) -> Result<String> {
        output(self.client(host).args(command), "")
    }

    /// For a command that operators may have disabled: `None` then.
    fn ask_if_enabled(&self, host: &str, command: &[&str]) -> Result<Option<String>> {
        match self.ask(host, command) {
            Err(error) if error.to_string().contains("unknown command") => Ok(None),
            answer => answer.map(Some),
        }
    }

    fn info_of(&self, host: &str) -> Result<Info> {
        let info = Info(self.ask(host, &["INFO"])?);
        ensure!(!info.get("role").is_empty(), info.0.lines().next().unwrap_or_default().to_owned());
        Ok(info)
    }

    /// Asked at the address at which the other nodes reach it.
    fn info(&self) -> Result<Info> {
        self.info_of(&self.call.address).map_err(|error| match self.info_of("127.0.0.1") {
            Ok(_) => anyhow::anyhow!(DriverProblem::LocalOnly),
            Err(local) if REFUSALS.iter().any(|it| local.to_string().contains(it)) => {
                system::refusal(self.promoted().exists())
            }
            Err(_) => error,
        })
    }

    fn position(&self) -> Result<String> {
        ensure!(!self.incomplete().exists(), DriverProblem::Incomplete);
        let id = self.data_id()?.context(DriverProblem::OtherData)?;
        let offset = read(&self.last_position())?
            .parse()
            .or_else(|_| anyhow::Ok(self.history(&self.info()?)?.offset))?;
        if !system::print_kept(&self.dump()) {
            system::print_kept(&self.log_folder().join(format!("{}.manifest", self.log_name())));
        }
        Ok(format!("{id} {offset}"))
    }

    /// Redis itself fetches the data once it follows.
    fn rebuild(&self) -> Result<()> {
        ensure!(
            self.call.may_replace || self.data_id()?.as_ref() == Some(&self.call.data_id),
            DriverProblem::OtherData
        );
        self.info_of(&self.call.primary_address)?;
        system::write(&self.incomplete(), "", 0o600)?;
        system::move_aside(&self.dump())?;
        let log = self.log_name();
        for file in std::fs::read_dir(self.log_folder()).into_iter().flatten().flatten() {
            if file.file_name().to_str().is_some_and(|name| name.starts_with(log) && !name.contains(".sfha-"))
            {
                system::move_aside(&file.path())?;
            }
        }
        system::set_data_id(&self.notes(), Some(&self.call.data_id))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_read_with_quotes_and_included_files() {
        let folder = tempfile::tempdir().unwrap();
        let (main, local) = (folder.path().join("redis.conf"), folder.path().join("local.conf"));
        std::fs::write(&main, format!("port 1\r\n# port 2\r\ndir '/a b'\r\ninclude {}\r\n", local.display()))
            .unwrap();
        std::fs::write(&local, "  PORT\t6380\nrequirepass \"a \\\"b\\\\#\"").unwrap();
        let mut settings = BTreeMap::new();
        read_settings(&main, 0, &mut settings).unwrap();
        assert_eq!(
            ["port", "dir", "requirepass"].map(|key| settings[key].as_str()),
            ["6380", "/a b", "a \"b\\#"]
        );
    }
}
