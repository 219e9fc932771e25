//! How a node's Docker is installed. It is read from files, because Docker does not run on a standby.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::SystemTime;

use anyhow::{Context as _, Result};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sfha_drivers::volume::dockerd;
use sfha_proto::readiness::Obstacle;

use crate::lock::lock;

const PROGRAMS: [&str; 3] = ["/usr/bin/dockerd", "/usr/sbin/dockerd", "/usr/local/bin/dockerd"];

/// With another value of these, Docker does not find its images, or containers lose a part of their network.
const SETTINGS: [&str; 7] = [
    "/storage-driver",
    "/userns-remap",
    "/features/containerd-snapshotter",
    "/bip",
    "/ipv6",
    "/iptables",
    "/insecure-registries",
];

/// What decides whether a Docker can use the data of another one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Setup {
    /// The first number of Docker's version.
    pub release: u32,
    /// The folders of Docker's and of containerd's data.
    pub roots: [String; 2],
    settings: BTreeMap<String, Value>,
    runtimes: Vec<String>,
}

impl Setup {
    /// This function blocks.
    ///
    /// # Errors
    /// Docker is not installed, or its settings cannot be read.
    pub fn read() -> Result<Self> {
        Ok(Self::of(release()?, dockerd::roots()?, &dockerd::settings()?))
    }

    fn of(release: u32, roots: [String; 2], all: &Value) -> Self {
        let setting = |key: &str| Some((key[1..].replace('/', "."), all.pointer(key)?.clone()));
        let runtimes = all["runtimes"].as_object().into_iter().flat_map(|it| it.keys().cloned()).collect();
        Self { release, roots, settings: SETTINGS.into_iter().filter_map(setting).collect(), runtimes }
    }

    /// What keeps this Docker from going on where that of the `holder` has stopped. A setting comes with its value there.
    #[must_use]
    pub fn lacks(&self, holder: &Self) -> Vec<(Obstacle, String)> {
        let roots = ["data-root", "root (containerd)"].into_iter().zip(holder.roots.iter().zip(&self.roots));
        let roots =
            roots.filter(|(_, (theirs, own))| theirs != own).map(|(key, (it, _))| format!("{key}: {it}"));
        let mut keys = Vec::from_iter(holder.settings.keys());
        keys.extend(self.settings.keys().filter(|it| !holder.settings.contains_key(*it)));
        let settings = keys.into_iter().filter(|it| holder.settings.get(*it) != self.settings.get(*it));
        let settings =
            settings.map(|key| format!("{key}: {}", holder.settings.get(key).unwrap_or(&Value::Null)));
        let runtimes = holder.runtimes.iter().filter(|it| !self.runtimes.contains(it));
        (roots.chain(settings).map(|it| (Obstacle::OtherDockerSetting, it)))
            .chain((self.release < holder.release).then(|| (Obstacle::OldDocker, holder.release.to_string())))
            .chain(runtimes.map(|it| (Obstacle::NoRuntime, it.clone())))
            .collect()
    }
}

/// The program is only asked again when it has been replaced.
fn release() -> Result<u32> {
    static KNOWN: Mutex<Option<(PathBuf, SystemTime, u32)>> = Mutex::new(None);
    let program =
        PROGRAMS.into_iter().map(Path::new).find(|it| it.exists()).context("there is no dockerd")?;
    let changed = program.metadata()?.modified()?;
    if let Some((_, _, release)) = lock(&KNOWN).as_ref().filter(|it| it.0 == program && it.1 == changed) {
        return Ok(*release);
    }
    let said = std::process::Command::new(program).arg("--version").output()?.stdout;
    let release = String::from_utf8_lossy(&said).split([' ', '.']).find_map(|it| it.parse().ok());
    let release = release.context("dockerd does not name its version")?;
    *lock(&KNOWN) = Some((program.to_owned(), changed, release));
    Ok(release)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_difference_that_matters_is_named() {
        let setup = |release, root: &str, all: &Value| Setup::of(release, [root.into(), "/c".into()], all);
        let holder =
            json!({"features": {"containerd-snapshotter": true}, "runtimes": {"nvidia": {}}, "debug": true});
        let with = |key: &str, value: Value| {
            let mut all = holder.clone();
            all[key] = value;
            all
        };
        let other = |text: &str| Some((Obstacle::OtherDockerSetting, text.to_owned()));
        for (release, root, all, expected) in [
            (28, "/d", with("debug", json!(false)), None),
            (20, "/d", holder.clone(), Some((Obstacle::OldDocker, "26".to_owned()))),
            (26, "/e", holder.clone(), other("data-root: /d")),
            (26, "/d", with("features", json!({})), other("features.containerd-snapshotter: true")),
            (26, "/d", with("userns-remap", json!("default")), other("userns-remap: null")),
            (26, "/d", with("runtimes", json!({})), Some((Obstacle::NoRuntime, "nvidia".to_owned()))),
        ] {
            assert_eq!(setup(release, root, &all).lacks(&setup(26, "/d", &holder)), Vec::from_iter(expected));
        }
    }
}
