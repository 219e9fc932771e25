//! Gives Docker its firewall rules back before a project starts.
//!
//! A restart of nftables deletes them. Docker then publishes no port and creates no network until it has restarted.

use std::fs::{self, File};
use std::path::Path;

use anyhow::{Result, ensure};
use tracing::warn;

use crate::actuators::child;
use crate::io::docker::{self, networks};

/// Projects that start together wait here for one restart.
const TURN: &str = "/run/sfha/docker-rules.lock";

/// A restart has not brought the rules back, so this Docker keeps them elsewhere.
const RESTART_IS_USELESS: &str = "/run/sfha/docker-rules-unknown";

/// Restarts Docker if it has lost its rules.
pub async fn restore_rules() -> Result<()> {
    let _turn =
        tokio::task::spawn_blocking(|| File::create(TURN).and_then(|it| it.lock().map(|()| it))).await??;
    if Path::new(RESTART_IS_USELESS).exists() || !lacks_rules().await? {
        return Ok(());
    }
    warn!("Docker has lost its firewall rules, as in a restart of nftables: restarting it");
    // Docker's unit only allows three starts a minute.
    for verb in ["reset-failed", "restart"] {
        let output = child::command("systemctl", None).args([verb, docker::UNIT]).output().await?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
    }
    if lacks_rules().await? {
        fs::write(RESTART_IS_USELESS, "")?;
    }
    Ok(())
}

async fn lacks_rules() -> Result<bool> {
    let chain = child::command("iptables", None)
        .args(["--wait", "--table=nat", "--list-rules=DOCKER"])
        .output()
        .await;
    Ok(chain.is_ok_and(|it| !it.status.success())
        && docker::info().await?.uses_iptables()
        && networks::inspect("bridge").await?.is_some_and(|it| it.masquerades()))
}
