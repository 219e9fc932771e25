//! Carries `ALTER SYSTEM` from the primary to the copies, and lets them compare the rest.
//!
//! The primary describes its settings in a file, and puts the file's hash into the comment of sfha's role. That reaches the
//! copies with the log, so they only connect for the file when it has changed. The next primary continues with its copy of it.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::locales::Locales;
use super::server::{ROLE, Server};
use super::settings::{AUTO_FILE, is_shared};
use super::survey::Survey;
use crate::system::{self, read, read_bytes, write};

/// In the data directory.
const FILE: &str = "sfha.config/settings.json";

/// The hash that the primary has announced. Only the superuser can write it: without that login, it is `?`, and a copy
/// asks for the file each time.
pub const ANNOUNCED: &str = "case current_setting('is_superuser') \
    when 'on' then shobj_description(to_regrole('sfha_replication'), 'pg_authid') else '?' end";

type ByName<T> = BTreeMap<String, T>;

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Shared {
    /// Its address.
    primary: String,
    /// The lines of its `postgresql.auto.conf`.
    altered: ByName<String>,
    /// What was altered on any node while it was the primary; `None`: it was reset.
    changes: ByName<Option<String>>,
    settings: ByName<String>,
    pub libraries: BTreeSet<String>,
    locales: Locales,
}

fn differing<'a, T: PartialEq>(one: &'a ByName<T>, other: &'a ByName<T>) -> impl Iterator<Item = &'a String> {
    one.keys().chain(other.keys()).filter(|name| one.get(*name) != other.get(*name))
}

fn name_in(line: &str) -> Option<String> {
    let (name, _) = line.trim_start().split_once(['=', ' ', '\t'])?;
    Some(name.to_lowercase()).filter(|name| !name.starts_with('#'))
}

impl Shared {
    fn parse(text: &str) -> Self {
        serde_json::from_str(text).unwrap_or_default()
    }

    pub fn differences(&self, own: &ByName<String>) -> BTreeSet<String> {
        differing(&self.settings, own).cloned().collect()
    }

    /// What a node has altered before it became the primary stays its own.
    fn note_changes(&mut self, primary: &str, file: &str) {
        let named = file.lines().filter_map(|line| Some((name_in(line)?, line.to_owned())));
        let altered: ByName<String> = named.filter(|(name, _)| is_shared(name)).collect();
        if self.primary == primary {
            self.changes.extend(
                differing(&self.altered, &altered).map(|name| (name.clone(), altered.get(name).cloned())),
            );
        }
        (self.primary, self.altered) = (primary.to_owned(), altered);
    }

    /// A copy's `postgresql.auto.conf`, with the changes since `known`.
    fn apply(&self, known: &Self, file: &[u8]) -> Vec<u8> {
        let mut news = self.changes.clone();
        news.retain(|name, line| known.changes.get(name) != Some(line));
        let stays = |line: &&[u8]| {
            name_in(&String::from_utf8_lossy(line)).is_none_or(|name| !news.contains_key(&name))
        };
        let own = file.trim_ascii_end().split(|byte| *byte == b'\n').filter(stays);
        own.chain(news.values().flatten().map(String::as_bytes))
            .flat_map(|line| [line, b"\n"].concat())
            .collect()
    }
}

impl Server<'_> {
    fn stored(&self) -> Result<String> {
        read(&self.data.join(FILE))
    }

    /// Those of the present primary, once this copy has them.
    pub fn primary_settings(&self) -> Option<Shared> {
        Some(Shared::parse(&self.stored().ok()?))
            .filter(|it| !it.primary.is_empty() && it.primary == self.call.primary_address)
    }

    pub fn last_primary_locales(&self) -> Result<Locales> {
        Ok(Shared::parse(&self.stored()?).locales)
    }

    pub fn libraries(&self) -> BTreeSet<String> {
        let files = fs::read_dir(self.library_folder()).into_iter().flatten().flatten();
        files
            .filter_map(|file| file.file_name().into_string().ok())
            .filter(|name| name.ends_with(".so"))
            .collect()
    }

    /// On the primary.
    pub fn publish_settings(&self, survey: &Survey, announced: &str) -> Result<()> {
        let Some(settings) = survey.shared() else { return Ok(()) };
        let mut shared = Shared {
            settings,
            libraries: self.libraries(),
            locales: survey.locales.clone(),
            ..Shared::parse(&self.stored()?)
        };
        shared.note_changes(&self.call.address, &read(&self.data.join(AUTO_FILE))?);
        let text = serde_json::to_string(&shared)?;
        write(&self.data.join(FILE), &text, 0o600)?;
        if self.hash(&text) != announced && announced != "?" {
            self.sql(&format!(
                "set lock_timeout = '100ms'; comment on role {ROLE} is '{}'",
                self.hash(&text)
            ))?;
        }
        Ok(())
    }

    pub fn print_carried(&self) {
        println!("carried {:.16}", self.hash(&self.stored().unwrap_or_default()));
    }

    /// Every user can read it, and settings may have secrets.
    fn hash(&self, text: &str) -> String {
        system::sha256(&format!("{} {text}", self.call.data_id))
    }

    /// On a replica. `announced` is `None` if its server cannot be asked.
    pub fn fetch_settings(&self, announced: Option<&str>) -> Result<()> {
        let stored = self.stored()?;
        if announced.is_some_and(|hash| hash.is_empty() || hash == self.hash(&stored)) {
            return Ok(());
        }
        let text =
            self.ask_primary(&format!("select convert_from(pg_read_binary_file('{FILE}'), 'SQL_ASCII')"))?;
        let (known, auto) = (Shared::parse(&stored), self.data.join(AUTO_FILE));
        let altered = serde_json::from_str::<Shared>(&text)?.apply(&known, &read_bytes(&auto)?);
        if write(&auto, altered, 0o600)? && self.is_running() {
            self.reload()?;
        }
        if known.primary == self.call.address {
            // Their clients have followed the VIP. The slots would keep the log until the disk is full.
            self.sql(
                "select pg_drop_replication_slot(slot_name) from pg_replication_slots where not active",
            )?;
        }
        write(&self.data.join(FILE), text, 0o600).map(drop)
    }

    /// Gives a new copy what this node has altered, unless that is why it does not start.
    pub fn keep_settings(&self, copy: &Path) -> Result<()> {
        if self.next_value("port").is_ok() { copy_settings(&self.data, copy) } else { Ok(()) }
    }
}

/// Copies the settings of `ALTER SYSTEM`, and the driver's file about them, from one data directory to another.
pub fn copy_settings(from: &Path, to: &Path) -> Result<()> {
    if from.join(AUTO_FILE).exists() {
        for file in [AUTO_FILE, FILE] {
            write(&to.join(file), read_bytes(&from.join(file))?, 0o600)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_gets_what_was_altered_on_each_primary_and_keeps_its_own() {
        let mut shared = Shared::default();
        shared.note_changes("first", "of_first = '1'\ngone = '1'\n");
        shared.note_changes("first", "of_first = '1'\nwork_mem = '8MB'\nlisten_addresses = 'first'\n");
        shared.note_changes("second", "of_second = '1'\nwork_mem = '8MB'\n");
        shared.note_changes("second", "of_second = '1'\nwork_mem = '8MB'\nTimeZone = 'CET'\n");
        let own = b"# r\xe9glage\ngone = '1'\nWORK_MEM='1MB'\r\nown = '1'";
        assert_eq!(
            shared.apply(&Shared::default(), own),
            b"# r\xe9glage\nown = '1'\nTimeZone = 'CET'\nwork_mem = '8MB'\n"
        );
        assert_eq!(shared.apply(&shared, b"work_mem = '1MB'\n"), b"work_mem = '1MB'\n");
    }
}
