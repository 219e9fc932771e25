//! `config.yml`: the configuration of a node and its cluster.
//!
//! ```text
//!   text ──yaml──▶ tree ──schema──▶ Config, places ──references──▶ findings
//!    ▲                                 │ shared
//!    │                                 ▼
//!   edit ◀────────── changes ◀────── Shared ◀───▶ the replicated state
//! ```
//!
//! Each key is declared once, in a table of `schema`.
//!
//! Pure: text in, text and findings out. [`check`] reports all errors at once, as codes with positions; `sfha` turns
//! them into sentences. [`edit::edit`] changes single entries of a text and keeps all other lines byte by byte. Keys
//! have the same names and meanings as in the original program's file; there is a warning for each exception.

#![allow(missing_docs, reason = "a comment that only repeats a name costs more than it gives")]

use sfha_proto::config::{Finding, FindingCode, Severity};
use sfha_proto::{ErrorCode, Failure};

pub mod alerts;
pub mod carried;
pub mod edit;
mod export;
mod findings;
pub mod keepalived;
pub mod local;
mod masks;
mod merge;
mod places;
mod reader;
pub mod reference;
mod references;
mod render;
mod schema;
pub mod secret_names;
pub mod settings;
pub mod shared;
mod shown;
pub mod stonith;
mod stray;
mod table;
pub mod template;
pub mod text;
mod ties;
pub mod values;
mod yaml;

pub use export::export;
pub use render::{new_file, new_isolated_file};
pub use shared::Shared;
pub use yaml::MAX_TEXT;

/// The example file of the package.
pub const EXAMPLE: &str = include_str!("../../../assets/config.example.yml");

/// The content of a `config.yml`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Config {
    /// `cluster.name`; empty if invalid.
    pub cluster: String,
    /// `node.name`; empty if invalid.
    pub node: String,
    /// `node.priority`
    pub priority: Option<u32>,
    /// `mesh.enabled`
    pub mesh: Option<bool>,
    /// `logging:`
    pub logging: local::Logging,
    /// The part that is the same on all nodes.
    pub shared: Shared,
    /// Secrets that are written in `config.yml` itself; they belong into files of their own.
    pub secrets: stonith::LocalSecrets,
    /// Other settings of this node alone.
    pub local: local::Local,
}

/// Known facts that the file must agree with.
#[derive(Debug, Clone, Copy, Default)]
pub struct Context<'a> {
    pub cluster: Option<&'a str>,
    pub node: Option<&'a str>,
    pub nodes: Option<&'a [String]>,
    /// Addresses of nodes.
    pub addresses: &'a [std::net::IpAddr],
}

/// Result of [`check`].
#[derive(Debug, Clone, PartialEq)]
pub struct Checked {
    /// The valid part of the file; `None` if it is not YAML, or has masks without values.
    pub config: Option<Config>,
    /// In the order of the text.
    pub findings: Vec<Finding>,
}

/// Parses and checks a file.
#[must_use]
pub fn check(text: &str, context: &Context<'_>) -> Checked {
    check_with(text, context, &|_| None, schema::read)
}

/// Parses and checks the shared sections of a file. If it has no `stonith`, `corosync` or `alerts`, that section
/// stays as it is in `current`: commands set these up, with secrets and certificates. So do masked values.
#[must_use]
pub fn check_shared(text: &str, context: &Context<'_>, current: &Shared) -> Checked {
    let (_, secrets) = export::masked("", current);
    check_with(text, context, &|path| secrets.get(path).cloned(), |root, reader| {
        let mut config = schema::read_shared(root, reader);
        schema::spellings::keep_detected(root, &mut config.shared, current);
        if root.get("stonith").is_none() {
            config.shared.stonith.clone_from(&current.stonith);
        }
        if root.get("alerts").is_none() {
            config.shared.alerts.clone_from(&current.alerts);
        }
        if root.get("corosync").is_none() {
            config.shared.qdevice.clone_from(&current.qdevice);
        }
        config
    })
}

/// Checks a file for `sfha apply` without its cluster; `None` if it is empty, or has a section of one node.
#[must_use]
pub fn check_if_shared(text: &str, context: &Context<'_>) -> Option<Checked> {
    let mut is_shared = false;
    let checked = check_with(text, context, &|path| Some(masks::stand_in(path)), |root, reader| {
        is_shared = schema::is_shared(root);
        schema::read_shared(root, reader)
    });
    is_shared.then_some(checked)
}

fn check_with(
    text: &str,
    context: &Context<'_>,
    secrets: masks::Lookup<'_>,
    read: impl FnOnce(&yaml::Node, &mut reader::Reader<'_>) -> Config,
) -> Checked {
    // The mark counts towards the size: callers cut a file off just after the limit.
    let text = if text.len() > MAX_TEXT { text } else { text.trim_start_matches(text::BOM) };
    let mut reader = reader::Reader::new(text);
    let root = yaml::parse(text, &mut reader.findings)
        .and_then(|mut root| masks::fill(&mut root, "", secrets, &mut reader).then_some(root));
    let Some(root) = root else {
        return Checked { config: None, findings: reader.findings.into_vec() };
    };
    let config = read(&root, &mut reader);
    // Entries beyond a limit are not read, so each reference to them would be one more error.
    if !reader.findings.keep_only_long_sections() {
        references::check(&config, &reader.places, context, &mut reader.findings);
        stray::report(text, Severity::Warning, &mut reader.findings);
    }
    Checked { config: Some(config), findings: reader.findings.into_vec() }
}

/// All sections with their keys, by paths such as `vips[].check` and `stonith.nodes.NAME`. The first, with an empty
/// path, is the file.
#[must_use]
pub fn sections() -> Vec<(String, Vec<reference::KeyInfo>)> {
    reference::sections(&schema::describe())
}

impl Checked {
    /// Without the warnings about secrets in the file, if its mode keeps other users from reading it.
    #[must_use]
    pub fn in_file(mut self, mode: u32) -> Self {
        const READ_BY_OTHERS: u32 = 0o004;
        if mode & READ_BY_OTHERS == 0 {
            self.findings.retain(|finding| finding.code != FindingCode::SecretInFile);
        }
        self
    }

    /// With errors for URLs that can never work, for a file that an operator is about to apply. Otherwise they are
    /// warnings: the state of a running cluster can have them, and its files have to follow it.
    #[must_use]
    pub fn strict(mut self) -> Self {
        for finding in self.findings.iter_mut().filter(|finding| findings::is_unusable(finding.code)) {
            finding.severity = Severity::Error;
        }
        self
    }

    /// The configuration, if the file has no errors.
    #[must_use]
    pub fn valid(&self) -> Option<&Config> {
        self.config.as_ref().filter(|_| self.errors().next().is_none())
    }

    pub fn errors(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| finding.severity == Severity::Error)
    }

    pub fn warnings(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| finding.severity == Severity::Warning)
    }

    /// `file-invalid` with the position of the first error and all findings; `None` if there are no errors.
    #[must_use]
    pub fn failure(&self, path: &str) -> Option<Failure> {
        let first = self.errors().next()?;
        let code = serde_json::to_value(first.code).unwrap_or_default();
        let reason = match (code.as_str(), first.key.as_str()) {
            (Some(code), "") => code.to_owned(),
            (Some(code), key) => format!("{key}: {code}"),
            (None, key) => key.to_owned(),
        };
        Some(
            Failure::new(ErrorCode::FileInvalid)
                .with("path", path)
                .with("line", first.line)
                .with("column", first.column)
                .with("reason", reason)
                .with("findings", serde_json::to_value(&self.findings).unwrap_or_default()),
        )
    }
}

#[cfg(test)]
mod tests;
