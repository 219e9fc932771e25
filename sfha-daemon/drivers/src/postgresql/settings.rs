//! The files in `/etc/postgresql`: sfha's own, its lines in `pg_hba.conf`, and those that a new copy gets.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Result;

use super::server::{ROLE, Server};
use super::start::FORCED;
use crate::discard;
use crate::plan::Reason;

use crate::system::{self, read, read_bytes, write};

pub const OWN_FILE: &str = "conf.d/zz-sfha.conf";

/// The operator's settings for one node. They are neither copied nor compared.
pub const NODE_FILE: &str = "conf.d/node.conf";

/// In the data directory. `ALTER SYSTEM` writes it.
pub const AUTO_FILE: &str = "postgresql.auto.conf";

/// sfha changes these while the server runs.
pub const ROLE_SETTINGS: [&str; 2] = ["synchronous_standby_names", "primary_conninfo"];

const NODE_SETTINGS: [&str; 6] =
    ["cluster_name", "data_directory", "external_pid_file", "hba_file", "ident_file", "listen_addresses"];

const ACCESS_FILES: [&str; 2] = ["pg_hba.conf", "pg_ident.conf"];

/// Ends each of sfha's lines in `pg_hba.conf`.
const MARK: &str = "# managed by sfha";

/// In the data directory: the primary's configuration, which travels with a copy.
const MIRROR: &str = "sfha.config";

const LISTEN: &str = "listen_addresses = '*'\n";

const REPLICATION: &str =
    "hot_standby = on\nwal_log_hints = on\nwal_keep_size = 1GB\nwal_retrieve_retry_interval = 100ms\n";

/// No node has this name: a copy that is promoted by hand acknowledges nothing.
pub const CLOSED: &str = "synchronous_standby_names = '\"-\"'\n";

/// The driver's session has its own `synchronous_commit`, so that of the files counts.
pub const IS_SAFE: &str = "current_setting('fsync')::bool and current_setting('full_page_writes')::bool \
    and current_setting('max_wal_senders')::int >= 4 and coalesce((select lower(setting) in \
    ('on', 'true', 'yes', '1', 'remote_apply') from pg_file_settings where name = 'synchronous_commit' \
    order by seqno desc limit 1), true)";

pub const IS_OVERRIDDEN: &str = "exists (select from pg_file_settings where sourcefile not like '%/zz-sfha.conf' \
    and name in ('synchronous_standby_names', 'primary_conninfo', 'primary_slot_name', 'recovery_min_apply_delay'))";

/// Whether a setting should be the same on all copies.
pub fn is_shared(name: &str) -> bool {
    !ROLE_SETTINGS.contains(&name)
        && !NODE_SETTINGS.contains(&name)
        && FORCED.iter().all(|(it, _)| *it != name)
}

/// The values of a key in the text of `postgresql.conf`. The last one counts.
pub fn values_of<'a>(text: &'a str, key: &'a str) -> impl Iterator<Item = &'a str> {
    text.lines().filter_map(move |line| {
        let (name, rest) = line.trim_start().split_once(['=', ' ', '\t'])?;
        let rest = rest.trim_start_matches(['=', ' ', '\t']);
        let value = match rest.strip_prefix('\'') {
            Some(quoted) => quoted.split('\'').next(),
            None => rest.split(['#', ' ', '\t']).next(),
        };
        value.filter(|_| name.eq_ignore_ascii_case(key))
    })
}

/// `pg_hba.conf` with a line for each of these addresses and for the socket at its top, and without sfha's others.
fn with_nodes(file: &[u8], addresses: &str) -> Vec<u8> {
    let line = |address: &str| {
        let prefix = if address.contains(':') { 128 } else { 32 };
        format!("host postgres,replication {ROLE} {address}/{prefix} scram-sha-256 {MARK}\n").into_bytes()
    };
    let lines = file.split_inclusive(|byte| *byte == b'\n');
    let others = lines.filter(|line| !line.trim_ascii_end().ends_with(MARK.as_bytes()));
    let local =
        (!addresses.is_empty()).then(|| format!("local postgres {ROLE} scram-sha-256 {MARK}\n").into_bytes());
    addresses.split_whitespace().map(line).chain(local).flatten().chain(others.flatten().copied()).collect()
}

/// The operator's rules, without comments and spacing.
fn rules(file: &[u8]) -> String {
    let text = String::from_utf8_lossy(&with_nodes(file, "")).into_owned();
    let words = text.lines().filter_map(|line| line.split('#').next()).flat_map(str::split_whitespace);
    words.collect::<Vec<_>>().join(" ")
}

/// The operator's files in a folder of configuration.
pub fn files(folder: &Path) -> Vec<PathBuf> {
    let included = fs::read_dir(folder.join("conf.d")).into_iter().flatten().flatten();
    let included = included.map(|file| Path::new("conf.d").join(file.file_name()));
    let included = included
        .filter(|it| it.extension().is_some_and(|end| end == "conf") && it != OWN_FILE && it != NODE_FILE);
    let main = ACCESS_FILES.into_iter().chain(["postgresql.conf"]).map(PathBuf::from);
    included.chain(main).filter(|file| folder.join(file).exists()).collect()
}

impl Server<'_> {
    /// Writes sfha's file with the settings of a role.
    pub fn configure(&self, role: &str) -> Result<()> {
        let text = format!("# Written by sfha. Changes are overwritten.\n{LISTEN}{REPLICATION}{role}");
        system::write_small(&self.config.join(OWN_FILE), &text, 0o644)
    }

    pub fn configured(&self) -> Result<String> {
        read(&self.config.join(OWN_FILE))
    }

    pub fn reads_conf_d(&self) -> Result<bool> {
        let text = read(&self.config.join("postgresql.conf"))?;
        Ok(values_of(&text, "include_dir")
            .any(|folder| self.config.join(folder) == self.config.join("conf.d")))
    }

    /// Lets the nodes connect to each other. Returns whether the server has to reload.
    pub fn admit_nodes(&self) -> Result<bool> {
        write(&self.password_file(), format!("*:*:*:{ROLE}:{}\n", self.call.password), 0o600)?;
        self.admit(&self.call.addresses)
    }

    pub fn admit(&self, addresses: &str) -> Result<bool> {
        let path = self.config.join("pg_hba.conf");
        write(&path, with_nodes(&read_bytes(&path)?, addresses), 0o640)
    }

    pub fn remove_settings(&self) -> Result<()> {
        if self.config.join(OWN_FILE).exists() {
            write(
                &self.config.join(OWN_FILE),
                format!("# Left by sfha, so that clients still connect.\n{LISTEN}"),
                0o644,
            )?;
        }
        self.admit("")?;
        discard::files(&self.data.join(MIRROR), Reason::NoUserData)?;
        system::remove(&self.password_file())
    }

    /// Stands for who may connect.
    pub fn access_hash(&self) -> Result<String> {
        let mut all = String::new();
        for file in ACCESS_FILES {
            all += &rules(&read_bytes(&self.config.join(file))?);
        }
        Ok(format!("{:.16}", system::sha256(&all)))
    }

    pub fn mirror_settings(&self) -> Result<()> {
        let (mirror, own) = (self.data.join(MIRROR), files(&self.config));
        for file in files(&mirror).iter().filter(|file| !own.contains(file)) {
            system::remove(&mirror.join(file))?;
        }
        own.iter().try_for_each(|file| {
            write(&mirror.join(file), read_bytes(&self.config.join(file))?, 0o600).map(drop)
        })
    }

    /// Takes the primary's configuration from a new copy. Files that differ are kept beside the new ones.
    pub fn take_settings(&self, copy: &Path) -> Result<()> {
        let mirror = copy.join(MIRROR);
        for file in files(&mirror) {
            let (path, mut new) = (self.config.join(&file), read_bytes(&mirror.join(&file))?);
            let is_elsewhere = |folder: &str| Path::new(folder) != self.data;
            if values_of(&String::from_utf8_lossy(&new), "data_directory").last().is_some_and(is_elsewhere) {
                new.extend(format!("\ndata_directory = '{}'\n", self.data.display()).bytes());
            }
            let old = read_bytes(&path)?;
            if old != new && !old.is_empty() {
                write(&system::aside(&path), old, 0o600)?;
            }
            write(&path, new, 0o640)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_is_read_however_it_is_written() {
        for line in
            ["port = 5433\t# (restart)", "  PORT 5433", "port='5433'#x", "port = 1\r\nport=5433\r\n#port = 2"]
        {
            assert_eq!(values_of(line, "port").last(), Some("5433"), "{line}");
        }
        assert_eq!(values_of("data_directory = '/srv/a b#c'", "data_directory").last(), Some("/srv/a b#c"));
        assert_eq!(values_of("portal = 1", "port").last(), None);
    }

    #[test]
    fn the_lines_of_the_operator_stay_byte_for_byte_and_alone_count_as_rules() {
        let own = b"# r\xe9seau\r\nhost  all all 10.0.0.0/8 md5";
        let admitted = with_nodes(&with_nodes(own, "10.100.0.9"), "10.100.0.1 fd00::2");
        let text = String::from_utf8_lossy(&admitted);
        assert!(
            text.contains("10.100.0.1/32") && text.contains("fd00::2/128") && !text.contains("0.9/"),
            "{text}"
        );
        assert_eq!(with_nodes(&admitted, ""), own);
        assert_eq!(rules(&admitted), "host all all 10.0.0.0/8 md5");
    }
}
