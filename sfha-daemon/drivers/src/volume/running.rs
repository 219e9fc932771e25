//! Remembers what ran of an application before its first import. If the service is removed before it has ever run, as
//! after an import that has failed, exactly that is started again.

use std::path::PathBuf;

use anyhow::Result;
use serde::{Deserialize, Serialize};
use sfha_core::config::ServiceKind;
use sfha_core::config::volume::FOLDER_UNIT;

use super::containers::Container;
use super::{containers, sources};
use crate::system;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Running {
    /// The IDs of a project's containers, in the order in which they were started. Each has its restart policy, which
    /// sfha turns off.
    Containers(Vec<(String, Option<String>)>),
    /// sfha disables the unit.
    Unit { name: String, is_active: bool, is_enabled: bool },
}

impl Running {
    fn project(unit: &str, mut all: Vec<Container>) -> Self {
        all.sort_by_key(|it| it.started_at);
        let own = all.iter().filter(|it| it.is_of(unit));
        Self::Containers(own.map(|it| (it.id.clone(), it.restart_policy())).collect())
    }

    fn save(&self, name: &str) -> Result<()> {
        system::write(&file(name), serde_json::to_vec(self)?, 0o600).map(drop)
    }

    /// Returns the outcome of each command.
    fn start(&self) -> Vec<Result<String>> {
        let mut outcomes = Vec::new();
        match self {
            Self::Containers(all) => {
                for (id, policy) in all {
                    outcomes
                        .extend(policy.iter().map(|it| containers::docker(&["update", "--restart", it, id])));
                    outcomes.push(containers::docker(&["start", id]));
                }
            }
            Self::Unit { name, is_active, is_enabled } => {
                outcomes.extend(is_enabled.then(|| system::systemctl(&["enable", "--", name])));
                outcomes.extend(is_active.then(|| system::systemctl(&["start", "--no-block", "--", name])));
            }
        }
        outcomes
    }
}

fn file(name: &str) -> PathBuf {
    format!("/var/lib/sfha/running-{name}.json").into()
}

/// Called while the application of `unit` still runs without sfha.
pub fn note(name: &str, unit: &str) -> Result<()> {
    let is =
        |verb: &str, state: &str| system::systemctl(&[verb, "--", unit]).is_ok_and(|it| it.trim() == state);
    match ServiceKind::of(unit) {
        _ if unit.is_empty() => Ok(()),
        // Docker's own folder has its record.
        ServiceKind::Docker => Ok(()),
        ServiceKind::Compose(_) => Running::project(unit, containers::running()?).save(name),
        _ => {
            let (is_active, is_enabled) = (is("is-active", "active"), is("is-enabled", "enabled"));
            Running::Unit { name: unit.into(), is_active, is_enabled }.save(name)
        }
    }
}

/// Called when a first import has failed. A service that comes from a file of settings has had no precopy, so nobody
/// has seen what ran. That file asks for the whole application.
pub fn assume(name: &str, unit: &str) -> Result<()> {
    match ServiceKind::of(unit) {
        _ if unit.is_empty() || unit.starts_with(FOLDER_UNIT) || file(name).exists() => Ok(()),
        ServiceKind::Docker => Ok(()),
        ServiceKind::Compose(_) => Running::project(unit, containers::of_compose()?).save(name),
        _ => Running::Unit { name: unit.into(), is_active: true, is_enabled: false }.save(name),
    }
}

/// Called when the folders are plain again. Starts nothing if files of the application have gone meanwhile. A failed
/// start is only logged, because the owner may have replaced a container.
pub fn start_again(name: &str) -> Result<()> {
    let noted: Option<Running> = serde_json::from_slice(&system::read_bytes(&file(name))?).ok();
    let starts = noted.filter(|_| sources::are_present(name)).map(|it| it.start()).unwrap_or_default();
    starts.iter().filter_map(|it| it.as_ref().err()).for_each(|error| eprintln!("{error:#}"));
    forget(name);
    Ok(())
}

/// Called once the application may have run under sfha, on any node. An error is only logged: a read-only system disk
/// must not stop a volume.
pub fn forget(name: &str) {
    if file(name).exists()
        && let Err(error) = system::remove(&file(name))
    {
        eprintln!("{error:#}");
    }
}
