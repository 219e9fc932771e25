//! The log of a service on this node: the journal of its units, the output of its containers, the files of a database.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use sfha_core::config::resources::Service;
use sfha_core::config::{ServiceKind, ocf};
use sfha_proto::inspect::ServiceLog;
use sfha_proto::{Secret, secret};

use super::containers;
use crate::actuators::compose::{self, Project};
use crate::actuators::{driver, volume};
use crate::io::docker::Container;
use crate::io::systemd::Systemd;
use crate::masking::{self, Forms};
use crate::storage::paths::Paths;

mod container;
mod cursor;
mod file;
mod journal;
mod page;
mod text;

pub use cursor::Cursor;

/// Of an answer, and of what is read from one source.
const MAX_LINES: usize = 2000;

const JOURNAL: &str = "journal";

/// Whose log is read.
#[derive(Serialize, Deserialize)]
pub struct Subject {
    pub node: String,
    pub name: String,
    pub service: Box<Service>,
    #[serde(serialize_with = "secret::reveal")]
    pub replication_password: Secret<String>,
}

/// Which lines are read.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Range {
    /// The last ones, or the last ones up to a time.
    Last { lines: usize, until: Option<Timestamp> },
    /// As many of the next ones as fit into an answer.
    After(Positions),
}

/// How far each source has been read.
type Positions = BTreeMap<String, String>;

impl Range {
    fn start_of(&self, source: &str) -> Start<'_> {
        match self {
            // Even for no lines, the last one gives the position.
            Self::Last { lines, until } => Start::Last { lines: (*lines).clamp(1, MAX_LINES), until: *until },
            Self::After(positions) => positions.get(source).map_or(Start::UNKNOWN, |it| Start::After(it)),
        }
    }
}

/// The [`Range`] of one source. It may return more.
#[derive(Clone, Copy)]
enum Start<'a> {
    Last { lines: usize, until: Option<Timestamp> },
    After(&'a str),
}

impl Start<'_> {
    /// For a source that is new, or was empty so far.
    const UNKNOWN: Self = Self::Last { lines: MAX_LINES, until: None };
}

/// A message as it was logged, secrets included.
#[derive(Clone, Default)]
struct Entry {
    time: Timestamp,
    program: String,
    text: String,
    /// Where its source goes on.
    position: String,
}

pub async fn read(subject: &Subject, range: &Range) -> Result<ServiceLog> {
    let (systemd, unit) = (Systemd::default(), &subject.service.unit);
    // The journal shows why a database's configuration cannot be read.
    let database = sfha_drivers::logs(unit).unwrap_or_default();
    let mut units: Vec<String> = subject.service.units().cloned().collect();
    units.extend(systemd.triggered(unit).await?);
    let journal = journal::read(&units, &helpers(subject), range.start_of(JOURNAL)).context("journalctl")?;
    let mut sources = BTreeMap::from([(JOURNAL.to_owned(), journal)]);
    for (index, log) in database.files.iter().enumerate() {
        let key = format!("file{index}");
        sources.insert(key.clone(), file::read(log, database.program, range.start_of(&key))?);
    }
    let containers = containers::of(unit).await;
    let mut unread = Vec::from_iter(containers.is_none().then(|| "docker".to_owned()));
    for it in containers.iter().flatten() {
        let key: String = it.id.chars().take(12).collect();
        // Fails with the logging driver `none`.
        let title = containers::title(unit, it);
        let entries = container::read(it, title, range.start_of(&key)).await;
        unread.extend(entries.is_err().then(|| title.to_owned()));
        sources.insert(key, entries.unwrap_or_default());
    }
    unread.dedup();
    let mut forms = Forms::default();
    if sources.values().any(|entries| !entries.is_empty()) {
        forms = secrets(subject, containers.as_deref().unwrap_or_default());
        database.passwords.iter().for_each(|it| forms.add_password(it));
        add_environments(&mut forms, &systemd, &units).await?;
    }
    let page::Page { lines, mut positions, more } = page::select(&sources, range, &forms);
    // While Docker does not answer, the containers are not known to be gone.
    positions.retain(|key, _| containers.is_none() || sources.contains_key(key));
    let cursor = Cursor::at(&subject.name, &subject.node, positions).to_string();
    Ok(ServiceLog { node: subject.node.clone(), lines, cursor, unread, more })
}

/// The units that sfha runs beside a service.
fn helpers(Subject { name, service, .. }: &Subject) -> Vec<String> {
    let units = [
        service.volume().map(|_| volume::unit_of(name)),
        service.is_database().then(|| driver::unit_of(name)),
        service.is_docker().then(|| crate::io::docker::UNIT.to_owned()),
        ServiceKind::of(&service.unit).agent().map(|_| ocf::monitor_unit(&service.unit)),
    ];
    units.into_iter().flatten().collect()
}

/// Those that a report hides, and those of the service.
fn secrets(subject: &Subject, containers: &[Container]) -> Forms {
    let paths = Paths::system();
    let mut forms = masking::secrets(&paths, &masking::read_files(&paths).1);
    forms.add_password(subject.replication_password.reveal());
    subject.service.parameters.iter().for_each(|(name, value)| forms.add_variable(name, value));
    containers
        .iter()
        .flat_map(Container::variables)
        .for_each(|(name, value)| forms.add_variable(name, value));
    if let Some(project) = Project::of(&subject.service.unit) {
        project.variables().iter().for_each(|(name, value)| forms.add_variable(name, value));
        for file in project.secret_files() {
            forms.add_password(&String::from_utf8_lossy(&compose::content(&file)));
        }
    }
    forms
}

async fn add_environments(forms: &mut Forms, systemd: &Systemd, units: &[String]) -> Result<()> {
    for unit in units.iter().filter(|it| it.ends_with(".service")) {
        let (assignments, files) = systemd.environment(unit).await?;
        assignments
            .iter()
            .filter_map(|it| it.split_once('='))
            .for_each(|(name, value)| forms.add_variable(name, value));
        for file in files {
            let variables = compose::variables(&String::from_utf8_lossy(&compose::content(file.as_ref())));
            variables.iter().for_each(|(name, value)| forms.add_variable(name, value));
        }
    }
    Ok(())
}
