//! Which package the nodes get.

use std::fs;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result};

use crate::lab::Node;

const INSTALL_TIMEOUT: Duration = Duration::from_secs(300);

/// The package that `make` names in `SFHA_DEB`; without that, the newest that `make lab-deb` has built.
pub fn package() -> Result<PathBuf> {
    if let Some(file) = std::env::var_os("SFHA_DEB").filter(|file| !file.is_empty()) {
        return Ok(file.into());
    }
    let folder = target_folder().join("lab-deb");
    let built =
        |file: &PathBuf| file.metadata().and_then(|data| data.modified()).unwrap_or(SystemTime::UNIX_EPOCH);
    fs::read_dir(&folder)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "deb"))
        .max_by_key(built)
        .with_context(|| format!("no package in {}: `make lab-deb` builds one", folder.display()))
}

/// Installs one of the packages that `make setup` has downloaded for single nodes. Its services are not started.
pub fn install_in(node: &Node, package: &str) -> Result<()> {
    let (from, to) = (target_folder().join("node-packages").join(package), format!("root/{package}"));
    let files = fs::read_dir(&from).with_context(|| format!("no {}: make setup", from.display()))?;
    fs::create_dir_all(node.disk().join(&to))?;
    for file in files.flatten().filter(|file| file.path().extension().is_some_and(|it| it == "deb")) {
        fs::copy(file.path(), node.disk().join(&to).join(file.file_name()))?;
    }
    let script = format!(
        "echo 'exit 101' | install /dev/stdin /usr/sbin/policy-rc.d
         DEBIAN_FRONTEND=noninteractive dpkg --force-unsafe-io --no-triggers --install /{to}/*.deb
         rm /usr/sbin/policy-rc.d; systemctl daemon-reload; systemctl reload dbus"
    );
    let output = node.exec_within(INSTALL_TIMEOUT, &["sh", "-ec", &script])?;
    anyhow::ensure!(output.success(), "cannot install {package}: {output:#?}");
    node.sync_disk()
}

/// Where cargo builds.
pub fn target_folder() -> PathBuf {
    let named = std::env::var_os("CARGO_TARGET_DIR").map(PathBuf::from);
    named.unwrap_or_else(|| [env!("CARGO_MANIFEST_DIR"), "..", "target"].iter().collect())
}
