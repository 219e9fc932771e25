//! An instance of Debian's Redis. Its replication is asynchronous.

mod client;
mod explain;
mod info;
mod old_dump;
mod restart;
mod roles;
mod settings;
mod warnings;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use nix::unistd::User;
use sfha_proto::replication::DriverProblem;

use crate::package::ensure_settled;
use crate::plan::Reason;
use crate::system::{self, ANSWER_TIMEOUT, as_user, read, systemctl};
use crate::{Call, DONE, Logs, Verb, discard};
use explain::LastRun;
use info::Info;
use settings::{Settings, remove_replication};

/// Belongs to the user that runs Redis.
const HOME: &str = "/var/lib/redis";

struct Server<'a> {
    /// `redis`, or `redis-INSTANCE`.
    name: String,
    settings: Settings,
    /// For each answer of this server.
    patience: Option<Duration>,
    call: &'a Call,
}

fn name(instance: &str) -> String {
    if instance.is_empty() { "redis".to_owned() } else { format!("redis-{instance}") }
}

fn config_file(instance: &str) -> String {
    format!("/etc/redis/{}.conf", name(instance))
}

fn find<'a>(instance: &str, call: &'a Call) -> Result<(User, Server<'a>)> {
    let file = PathBuf::from(config_file(instance));
    ensure!(file.exists(), DriverProblem::NotInstalled);
    let owner = system::owner(HOME.as_ref(), "redis")?;
    let settings = as_user(&owner, || Settings::read(&file))?;
    Ok((owner, Server { name: name(instance), settings, patience: Some(ANSWER_TIMEOUT), call }))
}

pub fn installed() -> Vec<String> {
    let unit = |file: &String| match file.strip_circumfix("redis", ".conf")? {
        "" => Some("redis-server.service".to_owned()),
        rest => Some(format!("redis-server@{}.service", rest.strip_prefix('-')?)),
    };
    let has_program = Path::new("/usr/bin/redis-server").exists();
    system::names_in("/etc/redis").iter().filter(|_| has_program).filter_map(unit).collect()
}

pub fn logs(instance: &str, call: &Call) -> Result<Logs> {
    let (owner, server) = find(instance, call)?;
    let passwords = ["requirepass", "masterauth"].map(|key| server.setting(key, "").to_owned()).into();
    as_user(&owner, || Ok(Logs { passwords, ..Logs::open("redis-server", [server.file("logfile", "")]) }))
}

pub fn print_port(instance: &str) -> Result<()> {
    println!("{}", find(instance, &Call::default())?.1.port());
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
    let (owner, mut server) = find(instance, call)?;
    if matches!(verb, Verb::Save | Verb::Stopping) {
        // A busy server may have data that is on no disk.
        server.patience = None;
    }
    match verb {
        Verb::Follow => return as_user(&owner, || server.follow()),
        Verb::Position => {
            let (line, own) = as_user(&owner, || server.position())?;
            own.iter().for_each(warnings::warn_of_old_program);
            println!("{line}");
        }
        Verb::Lead => as_user(&owner, || server.lead())?,
        Verb::Rebuild => as_user(&owner, || server.rebuild())?,
        Verb::Check => {
            ensure!(as_user(&owner, || server.info())?.get("role") == "master", DriverProblem::IsReplica)
        }
        Verb::Explain => {
            if let Some(run) = LastRun::of(&call.unit)?
                && let Some(error) = as_user(&owner, || Ok(server.last_error(&run)))?
            {
                bail!(error);
            }
        }
        Verb::Save => as_user(&owner, || server.save())?,
        Verb::Starting => as_user(&owner, || server.starting())?,
        Verb::Stopping => as_user(&owner, || server.stopping())?,
        Verb::Prepare => {
            // The first one has the program.
            ["redis-tools", "redis-server"].into_iter().try_for_each(ensure_settled)?;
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
            let users = server.settings.values.get("aclfile").filter(|it| !it.is_empty());
            for file in [&file].into_iter().chain(users) {
                as_user(&owner, || remove_replication(file.as_ref()))?;
            }
            system::restore_unit(&call.unit)?;
            if is_writable {
                systemctl(&["enable", &call.unit])?;
                systemctl(&["restart", &call.unit])?;
            }
            as_user(&owner, || discard::files(&server.notes(), Reason::NoUserData))?;
        }
    }
    Ok(DONE)
}

impl Server<'_> {
    fn setting<'a>(&'a self, key: &str, default: &'a str) -> &'a str {
        self.settings.values.get(key).map_or(default, String::as_str)
    }

    fn port(&self) -> &str {
        self.setting("port", "6379")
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

    /// The last line, and the answer of a server that runs.
    fn position(&self) -> Result<(String, Option<Info>)> {
        ensure!(!self.incomplete().exists(), DriverProblem::Incomplete);
        let id = self.data_id()?.context(DriverProblem::OtherData)?;
        let (offset, own) = match read(&self.last_position())?.parse() {
            Ok(offset) => (offset, None),
            Err(_) => {
                let own = self.info()?;
                self.print_warnings(&own);
                (self.history(&own)?.offset, Some(own))
            }
        };
        if !system::print_kept(&self.dump()) {
            system::print_kept(&self.log_folder().join(format!("{}.manifest", self.log_name())));
        }
        Ok((format!("{id} {offset}"), own))
    }

    /// Redis itself fetches the data once it follows.
    fn rebuild(&self) -> Result<()> {
        ensure!(
            self.call.may_replace || self.data_id()?.as_ref() == Some(&self.call.data_id),
            DriverProblem::OtherData
        );
        self.info_of(&self.call.primary_address)?;
        system::write(&self.incomplete(), "", 0o600)?;
        system::remove(&self.stopped_at())?;
        discard::move_aside(&self.dump())?;
        let log = self.log_name();
        for file in std::fs::read_dir(self.log_folder()).into_iter().flatten().flatten() {
            if file.file_name().to_str().is_some_and(|name| name.starts_with(log) && !name.contains(".sfha-"))
            {
                discard::move_aside(&file.path())?;
            }
        }
        system::set_data_id(&self.notes(), Some(&self.call.data_id))
    }
}
