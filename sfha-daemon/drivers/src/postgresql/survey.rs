//! What an administrator has done to an open server: its settings as written and as in effect, and some of its catalog.

use std::collections::BTreeMap;
use std::fmt::{Display, Formatter};
use std::path::PathBuf;

use anyhow::Result;
use serde::Deserialize;

use super::locales::Locales;
use super::server::{Server, columns};
use super::settings::{NODE_FILE, OWN_FILE, ROLE_SETTINGS, is_shared};

#[derive(Deserialize)]
pub struct Survey {
    /// In the order in which the server reads them.
    pub lines: Vec<Line>,
    /// The limits, and what waits for a restart.
    pub running: Vec<Running>,
    pub unsafe_commits: Vec<String>,
    pub locales: Locales,
    /// The databases whose indexes were built with another version of glibc or ICU.
    pub other_collations: Vec<String>,
    pub tablespaces: Vec<String>,
    /// The oldest file whose archiving fails or hangs.
    pub unarchived: Option<String>,
    pub slots: Vec<String>,
}

/// A row of `pg_file_settings`.
#[derive(Deserialize)]
pub struct Line {
    pub file: PathBuf,
    pub number: usize,
    pub name: Option<String>,
    value: Option<String>,
    pub error: Option<String>,
}

#[derive(Deserialize)]
pub struct Running {
    pub name: String,
    pub value: String,
    pub default: Option<String>,
    pub is_pending: bool,
}

impl Line {
    /// The server ignores a reload altogether. A bad value only costs its own setting.
    pub fn blocks_reload(&self) -> bool {
        self.error.as_ref().is_some_and(|error| error != "setting could not be applied")
    }
}

impl Display for Line {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}", self.file.display(), self.number)
    }
}

impl Survey {
    pub fn last_line(&self, name: &str) -> Option<&Line> {
        self.lines.iter().rfind(|line| line.name.as_deref() == Some(name))
    }

    pub fn written(&self, name: &str) -> Option<&str> {
        self.last_line(name)?.value.as_deref()
    }

    pub fn limit(&self, name: &str) -> Option<u64> {
        self.running.iter().find(|it| it.name == name)?.value.parse().ok()
    }

    /// The lines that override the settings of the copy's role.
    pub fn overriding(&self) -> impl Iterator<Item = &Line> {
        ROLE_SETTINGS
            .iter()
            .filter_map(|name| self.last_line(name))
            .filter(|line| !line.file.ends_with(OWN_FILE))
    }

    /// The settings that all copies should have. `None`: the server has not read all files.
    pub fn shared(&self) -> Option<BTreeMap<String, String>> {
        let lines = self
            .lines
            .iter()
            .filter(|line| !line.file.ends_with(OWN_FILE) && !line.file.ends_with(NODE_FILE));
        let settings = lines.filter_map(|line| line.name.clone().zip(line.value.clone()));
        (!self.lines.iter().any(Line::blocks_reload))
            .then(|| settings.filter(|(name, _)| is_shared(name)).collect())
    }
}

impl Server<'_> {
    /// One row, and the survey if the server gives it, over one connection.
    pub fn row_and_survey<const N: usize>(&self, query: &str) -> Result<([String; N], Option<Survey>)> {
        let answer = self.sql(&format!("{query};\n{}", include_str!("survey.sql")))?;
        let (row, survey) = answer.split_once('\n').unwrap_or((&answer, ""));
        Ok((columns(row)?, serde_json::from_str(survey).ok()))
    }
}
