//! The `stonith.*` requests.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use sfha_core::Command;
use sfha_core::config::fencing_settings::FencingSettings;
use sfha_core::config::resources::Configured;
use sfha_core::fencing::{Cause, FencingCommand, summary};
use sfha_core::refusal::invalid;
use sfha_proto::fencing::{
    ConfirmParams, FenceParams, FencedNodeParams, FencingHistory, FencingHistoryParams, FencingPlan,
    FencingSettingsParams, FencingStatus, FencingTestParams, FencingTested,
};
use sfha_proto::{ErrorCode, Failure, SCHEMA, Secret};

use crate::actuators::fencing::driver;
use crate::background::fencing_test::{self, others};
use crate::clock::unix_now;
use crate::control::cluster_requests::find_node;
use crate::engine::author;
use crate::error::internal;
use crate::lifecycle::runtime::Runtime;
use crate::storage::files;

/// Required extension of secret files, so that a request cannot overwrite any other file of the folder.
const SECRET_EXTENSION: &str = "secret";

/// Attempts to save the settings when other changes of the configuration come first.
const MAX_CONFIGURE_ATTEMPTS: usize = 3;

/// Longest reason an operator can give, in characters: every node stores it.
const MAX_REASON_CHARS: usize = 200;

pub fn status(runtime: &Runtime) -> FencingStatus {
    let status = runtime.status();
    FencingStatus { schema: SCHEMA, node: status.node, fencing: status.fencing }
}

pub async fn fence(runtime: &Runtime, params: FenceParams) -> Result<FencingPlan, Failure> {
    let FenceParams { node, dry_run } = params;
    let node = find_node(runtime, &node)?;
    require_enabled(runtime)?;
    let plan = runtime.core.inspect(move |core, now| core.fencing().plan_summary(node, dry_run, now)).await?;
    if !dry_run {
        let cause = Cause::Requested { by: operator(runtime) };
        propose(runtime, FencingCommand::Suspect { node, cause, at: unix_now() }).await?;
    }
    Ok(plan)
}

pub async fn switch_on(runtime: &Runtime, params: FencedNodeParams) -> Result<(), Failure> {
    let node = find_node(runtime, &params.node)?;
    require_enabled(runtime)?;
    propose(runtime, FencingCommand::SwitchOn { node, by: operator(runtime), at: unix_now() }).await
}

pub async fn confirm(runtime: &Runtime, params: ConfirmParams) -> Result<(), Failure> {
    let node = find_node(runtime, &params.node)?;
    require_enabled(runtime)?;
    let why = params.why.as_deref().map(one_line).filter(|why| !why.is_empty());
    propose(runtime, FencingCommand::Confirm { node, by: operator(runtime), why, at: unix_now() }).await
}

pub fn history(runtime: &Runtime, params: FencingHistoryParams) -> FencingHistory {
    let state = runtime.core.state();
    let history = &state.fencing.history;
    let skip = history.len().saturating_sub(params.limit.unwrap_or(usize::MAX));
    let entries = history.iter().skip(skip);
    let entries = entries.map(|entry| summary::entry(entry, |node| state.node_name(node))).collect();
    FencingHistory { schema: SCHEMA, entries }
}

pub async fn test(runtime: &Runtime, params: FencingTestParams) -> Result<FencingTested, Failure> {
    require_enabled(runtime)?;
    let nodes = match params.node {
        Some(node) => {
            find_node(runtime, &node)?;
            vec![node]
        }
        None => others(&runtime.core, runtime.node.me),
    };
    Ok(test_levels(runtime, &runtime.core.state().stonith, &nodes).await)
}

/// Tests settings before they are saved.
pub async fn check(runtime: &Runtime, params: FencingSettingsParams) -> Result<FencingTested, Failure> {
    let settings = read_settings(&params)?;
    let nodes = others(&runtime.core, runtime.node.me);
    let (_folder, settings) = with_temporary_secrets(runtime, settings, &params.secrets)?;
    Ok(test_levels(runtime, &settings, &nodes).await)
}

pub async fn configure(runtime: &Runtime, params: FencingSettingsParams) -> Result<(), Failure> {
    let settings = read_settings(&params)?;
    sfha_config::stonith::judge(&settings).map_err(|findings| {
        Failure::new(ErrorCode::FileInvalid)
            .with("path", runtime.node.paths.config().display().to_string())
            .with("findings", serde_json::to_value(findings).unwrap_or_default())
    })?;
    for (path, content) in &params.secrets {
        files::write_atomic(&secret_path(runtime, path)?, content.reveal().as_bytes(), 0o600)?;
    }
    if settings.enabled {
        let own = settings.nodes.values().flat_map(|node| &node.levels);
        for level in settings.levels.iter().chain(own) {
            driver(&settings, level)?;
        }
    }
    for _ in 0..MAX_CONFIGURE_ATTEMPTS {
        let state = runtime.core.state();
        let configured = Box::new(Configured { stonith: settings.clone(), ..state.configured() });
        let command = Command::Configure { revision: state.revision, configured };
        match runtime.core.propose(command).await {
            Err(failure) if failure.code == ErrorCode::ConfigChanged => {}
            Err(failure) if failure.code == ErrorCode::AlreadySo => return Ok(()),
            other => return other,
        }
    }
    Err(Failure::new(ErrorCode::ConfigChanged).with("revision", runtime.core.state().revision))
}

async fn propose(runtime: &Runtime, command: FencingCommand) -> Result<(), Failure> {
    runtime.core.propose(Command::Fencing { command: Box::new(command) }).await
}

fn operator(runtime: &Runtime) -> String {
    let node = &runtime.node.config.node.name;
    format!("{}@{node}", author::current(node).map_or_else(|| "root".to_owned(), |by| by.user))
}

fn one_line(text: &str) -> String {
    let words = text
        .split(|c: char| sfha_config::text::is_blank(c) || c.is_control())
        .filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join(" ").chars().take(MAX_REASON_CHARS).collect()
}

fn require_enabled(runtime: &Runtime) -> Result<(), Failure> {
    if runtime.core.state().stonith.enabled {
        return Ok(());
    }
    Err(Failure::new(ErrorCode::NotFound).with("kind", "stonith").with("name", "stonith"))
}

async fn test_levels(runtime: &Runtime, settings: &FencingSettings, nodes: &[String]) -> FencingTested {
    let by = runtime.node.config.node.name.clone();
    FencingTested { schema: SCHEMA, by, results: fencing_test::test(&runtime.core, settings, nodes).await }
}

fn read_settings(params: &FencingSettingsParams) -> Result<FencingSettings, Failure> {
    // The text of serde's error may contain parts of the settings.
    serde_json::from_value(params.settings.clone()).map_err(|_| invalid("settings", "", "json"))
}

/// Secret files must be directly in this node's configuration folder.
fn secret_path(runtime: &Runtime, path: &str) -> Result<PathBuf, Failure> {
    let wanted = Path::new(path);
    let named = wanted.file_stem().is_some_and(|stem| !stem.is_empty());
    let fine = wanted.parent() == Some(runtime.node.paths.etc())
        && wanted.extension().is_some_and(|extension| extension == SECRET_EXTENSION);
    if fine && named { Ok(wanted.to_owned()) } else { Err(invalid("secrets", path, "path")) }
}

/// Writes the secrets to a temporary folder and points the settings to it.
fn with_temporary_secrets(
    runtime: &Runtime,
    mut settings: FencingSettings,
    secrets: &BTreeMap<String, Secret<String>>,
) -> Result<(Option<tempfile::TempDir>, FencingSettings), Failure> {
    if secrets.is_empty() {
        return Ok((None, settings));
    }
    // /run is in memory; tempfile creates the folder with mode 0700.
    let folder = tempfile::Builder::new()
        .prefix("check-")
        .tempdir_in(runtime.node.paths.run())
        .map_err(|error| internal("secrets", &error))?;
    for (index, (path, content)) in secrets.iter().enumerate() {
        let real = secret_path(runtime, path)?;
        let temporary = folder.path().join(index.to_string());
        files::write_atomic(&temporary, content.reveal().as_bytes(), 0o600)?;
        let agents = settings.agents.values_mut().filter_map(|agent| agent.secrets_file.as_mut());
        let proxmox = settings.proxmox.as_mut().map(|proxmox| &mut proxmox.token_secret_file);
        let webhook = settings.webhook.as_mut().and_then(|webhook| webhook.headers_file.as_mut());
        for file in agents.chain(proxmox).chain(webhook).filter(|file| **file == real) {
            file.clone_from(&temporary);
        }
    }
    Ok((Some(folder), settings))
}
