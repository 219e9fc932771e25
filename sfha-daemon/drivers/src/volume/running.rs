//! Remembers what ran of an application before its first import. If the service is removed before it has ever run, as
//! after an import that has failed, exactly that is started again.

use std::path::PathBuf;

use anyhow::Result;
use serde::{Deserialize, Serialize};
use sfha_core::config::ServiceKind;

use super::{containers, sources};
use crate::system;

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Running {
    /// The IDs of a project's containers, in the order in which they were started.
    Containers(Vec<String>),
    Unit(String),
}

fn file(name: &str) -> PathBuf {
    format!("/var/lib/sfha/running-{name}.json").into()
}

/// Called while the application of `unit` still runs without sfha.
pub fn note(name: &str, unit: &str) -> Result<()> {
    let running = match ServiceKind::of(unit) {
        ServiceKind::Compose(_) => {
            let mut all = containers::running()?;
            all.sort_by_key(|it| it.started_at);
            Running::Containers(all.into_iter().filter(|it| it.is_of(unit)).map(|it| it.id).collect())
        }
        _ if !unit.is_empty() && system::systemctl(&["is-active", "--", unit]).is_ok() => {
            Running::Unit(unit.into())
        }
        _ => return system::remove(&file(name)),
    };
    system::write(&file(name), serde_json::to_vec(&running)?, 0o600).map(drop)
}

/// Called when the folders are plain again. Starts nothing if files of the application have gone meanwhile. A failed
/// start is only logged, because the owner may have replaced a container.
pub fn start_again(name: &str) -> Result<()> {
    let noted = serde_json::from_slice(&system::read_bytes(&file(name))?).ok();
    let starts = match noted.filter(|_| sources::are_present(name)) {
        Some(Running::Containers(ids)) => ids.iter().map(|id| containers::docker(&["start", id])).collect(),
        Some(Running::Unit(unit)) => vec![system::systemctl(&["start", "--no-block", "--", &unit])],
        None => Vec::new(),
    };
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
