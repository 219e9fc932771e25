//! `lead` and `follow`.
//!
//! Redis reconnects by itself, and then takes whatever its primary has. So a replica logs in as a user that exists for one
//! generation only: after each promotion, `follow` first checks what it would lose. A primary that has restarted
//! forgets its earlier history at the first synchronisation, so the name of a second, disabled user carries it.

use std::time::Duration;

use anyhow::{Result, ensure};
use sfha_proto::replication::DriverProblem;

use super::Server;
use super::info::Info;
use crate::plan::redis::{Facts, History, Link, Plan};
use crate::system::{self, sha256, soon};
use crate::{Call, DONE, FOREIGN, OUTDATED};

const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

pub const USER_PREFIX: &str = "sfha-replication-";

const ORIGIN_PREFIX: &str = "sfha-replication-after-";

impl Server<'_> {
    /// A new password is a new user, so that the connections with the old one end.
    pub(super) fn user(&self) -> String {
        format!("{USER_PREFIX}{}-{:.8}", self.call.generation, sha256(&self.call.password))
    }

    /// The users that sfha has made on a server; `None` if it cannot make any.
    fn users(&self, host: &str) -> Result<Option<Vec<String>>> {
        let own =
            |all: String| all.lines().filter(|it| it.starts_with(USER_PREFIX)).map(str::to_owned).collect();
        Ok(self.ask_if_enabled(host, &["ACL", "USERS"])?.map(own))
    }

    pub(super) fn lead(&self) -> Result<()> {
        ensure!(self.data_id()?.as_ref() == Some(&self.call.data_id), DriverProblem::OtherData);
        let (own, address, user) = (self.info()?, &self.call.address, self.user());
        // One that an older version has promoted has no note.
        if !own.is_primary() || !self.promoted().exists() {
            system::write(&self.promoted(), self.history(&own)?.to_string(), 0o600)?;
        }
        if self.has_old_dump(&own) {
            self.note_old_dump()?;
        }
        let origin = format!("{ORIGIN_PREFIX}{}", system::read(&self.promoted())?);
        if let Some(users) = self.users(address)? {
            let password = format!("#{}", sha256(&self.call.password));
            if !users.contains(&user) {
                self.ask(
                    address,
                    &[
                        "ACL",
                        "SETUSER",
                        &user,
                        "on",
                        &password,
                        "+psync",
                        "+replconf",
                        "+ping",
                        "+info",
                        "+acl|users",
                    ],
                )?;
            }
            if !users.contains(&origin) {
                self.ask(address, &["ACL", "SETUSER", &origin, "off"])?;
            }
            for old in users.iter().filter(|it| **it != user && **it != origin) {
                self.ask(address, &["ACL", "DELUSER", old])?;
            }
        }
        if !own.is_primary() {
            self.ask(address, &["REPLICAOF", "NO", "ONE"])?;
            ensure!(self.info()?.is_primary(), DriverProblem::IsReplica);
        }
        Ok(())
    }

    pub(super) fn follow(&self) -> Result<u8> {
        if self.data_id()?.as_ref() != Some(&self.call.data_id) {
            return Ok(FOREIGN);
        }
        let (own, Call { address, primary_address, .. }) = (self.info()?, self.call);
        let link = own.link_to(primary_address);
        ensure!(
            link == Link::Elsewhere || own.get("master_sync_in_progress") != "1",
            DriverProblem::Receiving
        );
        if !(link == Link::Up && self.logs_in_as_user()?) {
            let primary = self.info_of(primary_address)?;
            ensure!(primary.is_primary(), DriverProblem::NotConnected);
            let (users, mut past) = (self.users(primary_address)?.unwrap_or_default(), primary.past()?);
            past.extend(users.iter().filter_map(|it| History::parse(it.strip_prefix(ORIGIN_PREFIX)?)));
            let facts = Facts {
                link,
                has_keys: own.has_keys(),
                history: &self.history(&own)?,
                primary: &past,
                must_keep: self.call.must_keep,
                is_rebuilt: self.incomplete().exists(),
            };
            if facts.plan() == Plan::KeepFirst {
                self.save_in_background(&own)?;
                return Ok(OUTDATED);
            }
            self.log_in_to_primary(!users.is_empty())?;
            self.ask(address, &["REPLICAOF", primary_address, self.port()])?;
            ensure!(
                soon(CONNECT_TIMEOUT, || Ok(self.info()?.link_to(primary_address) == Link::Up))?,
                DriverProblem::NotConnected
            );
        }
        system::remove(&self.incomplete())?;
        Ok(DONE)
    }

    fn logs_in_as_user(&self) -> Result<bool> {
        let setting = self.ask_if_enabled(&self.call.address, &["CONFIG", "GET", "masteruser"])?;
        Ok(setting.is_some_and(|it| it.ends_with(&self.user())))
    }

    /// A primary without sfha's users, as under an older version, takes the password of its clients.
    fn log_in_to_primary(&self, has_users: bool) -> Result<()> {
        let (user, password) = match has_users {
            true => (self.user(), self.call.password.as_str()),
            false => (String::new(), self.setting("requirepass", "")),
        };
        if self.ask_if_enabled(&self.call.address, &["CONFIG", "SET", "masteruser", &user])?.is_some() {
            self.ask(&self.call.address, &["CONFIG", "SET", "masterauth", password])?;
        }
        Ok(())
    }

    /// Fails until the dump has all data, which the rebuild then keeps. The stop may not leave enough time to save it.
    fn save_in_background(&self, own: &Info) -> Result<()> {
        let is_saved = |info: &Info| {
            info.get("rdb_saves") != "0"
                && ["rdb_changes_since_last_save", "rdb_bgsave_in_progress"]
                    .iter()
                    .all(|key| info.get(key) == "0")
                && info.get("rdb_last_bgsave_status") == "ok"
        };
        if is_saved(own) || !own.has_keys() {
            return Ok(());
        }
        ensure!(own.get("rdb_bgsave_in_progress") == "0", DriverProblem::Saving);
        if self.ask_if_enabled(&self.call.address, &["BGSAVE", "SCHEDULE"])?.is_some() {
            ensure!(soon(CONNECT_TIMEOUT, || Ok(is_saved(&self.info()?)))?, DriverProblem::Saving);
        }
        Ok(())
    }
}
