//! Restarts Docker if its own state keeps a project from starting, as after a restart of nftables.
//!
//! A restart interrupts all containers of the node, so a trouble that has outlasted one gets no other.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use tokio::time::{Instant, sleep};
use tracing::warn;

use super::KILL_INTERVAL;
use crate::actuators::child;
use crate::io::docker::{self, Listed, networks};

/// Has a file for each trouble that Docker was restarted for, until that trouble is over.
const FOLDER: &str = "/run/sfha/docker-restarts";

/// Docker's words if its firewall rules are gone, if it keeps a dead container's endpoint, and if its bridge is gone.
pub const STALE: [&str; 3] = ["iptables failed", "already exists in network", "failed to create endpoint"];

/// What a restart of Docker is to cure.
#[derive(Debug, Clone, Copy)]
pub enum Trouble<'a> {
    /// Docker lacks its firewall rules. Containers without ports still start, but reach no other host.
    NoRules,
    /// Docker refuses to start a container.
    Refusal { project: &'a str, service: &'a str },
}

impl Trouble<'_> {
    fn mark(self) -> PathBuf {
        Path::new(FOLDER).join(match self {
            Self::NoRules => "rules".to_owned(),
            Self::Refusal { project, service } => format!("{project}.{service}"),
        })
    }

    /// The trouble is over. If it comes back, it gets another restart.
    pub fn end(self) {
        // Mostly there is none.
        let _ = fs::remove_file(self.mark());
    }
}

/// A project that is starting. While one exists, no other project restarts Docker.
pub struct Start {
    /// All starts share its lock. Its length is the number of restarts.
    file: File,
    /// A restart that could not begin by then would come too late.
    deadline: Instant,
}

impl Start {
    /// Waits for the end of a restart.
    pub async fn begin(deadline: Instant) -> io::Result<Self> {
        fs::create_dir_all(FOLDER)?;
        let file = File::options().create(true).append(true).open(Path::new(FOLDER).join("lock"))?;
        let start = Self { file, deadline };
        start.share().await;
        Ok(start)
    }

    async fn share(&self) {
        while self.file.try_lock_shared().is_err() {
            sleep(KILL_INTERVAL).await;
        }
    }

    /// Restarts Docker if it has lost its rules.
    pub async fn restore_rules(&self) {
        if !lacks_rules().await
            || (self.cure(Trouble::NoRules, "it has lost its firewall rules").await && !lacks_rules().await)
        {
            Trouble::NoRules.end();
        }
    }

    /// Returns whether Docker has restarted. Projects that start together share one restart.
    pub async fn cure(&self, trouble: Trouble<'_>, cause: &str) -> bool {
        if trouble.mark().exists() {
            return false;
        }
        let outcome = self.restart_in_turn(cause).await.and_then(|()| Ok(fs::write(trouble.mark(), "")?));
        self.share().await;
        outcome.inspect_err(|error| warn!(%error, cause, "cannot restart Docker")).is_ok()
    }

    async fn restart_in_turn(&self, cause: &str) -> Result<()> {
        let restarts = || self.file.metadata().map(|it| it.len());
        let before = restarts()?;
        self.file.unlock()?;
        loop {
            let is_alone = self.file.try_lock().is_ok();
            if restarts()? != before {
                return Ok(());
            } else if is_alone {
                break;
            }
            ensure!(Instant::now() < self.deadline, "other projects are still starting");
            sleep(KILL_INTERVAL).await;
        }
        warn!(cause, "restarting Docker");
        // Docker's unit only allows three starts a minute.
        for verb in ["reset-failed", "restart"] {
            let output = child::command("systemctl", None).args([verb, docker::UNIT]).output().await?;
            ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
        }
        Ok(self.file.set_len(before + 1)?)
    }
}

async fn lacks_rules() -> bool {
    let chain = child::command("iptables", None)
        .args(["--wait", "--table=nat", "--list-rules=DOCKER"])
        .output()
        .await;
    chain.is_ok_and(|it| !it.status.success())
        && docker::info().await.is_ok_and(|it| it.uses_iptables())
        && networks::inspect("bridge").await.ok().flatten().is_some_and(|it| it.masquerades())
}

/// Whether Docker's own state is to blame for this refusal.
pub async fn blames_docker(refusal: &str) -> bool {
    let Ok(running) = docker::list_of_running().await else { return false };
    is_stale(refusal, &Vec::from_iter(running.iter().flat_map(Listed::published).map(|it| it.port())))
}

/// `published` are the ports of the containers that run.
fn is_stale(refusal: &str, published: &[u16]) -> bool {
    match refusal.split_once(" failed: port is already allocated") {
        Some((bind, _)) => {
            bind.rsplit(':').next().and_then(|it| it.parse().ok()).is_some_and(|it| !published.contains(&it))
        }
        None => STALE.iter().any(|it| refusal.contains(it)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn docker_is_only_restarted_for_its_own_state() {
        let ports = "driver failed programming external connectivity on endpoint shop-app-1";
        for (refusal, is_expected) in [
            (format!("{ports}: (iptables failed: iptables: No chain/target/match by that name."), true),
            (format!("{ports}: Bind for 0.0.0.0:81 failed: port is already allocated"), true),
            (format!("{ports}: Bind for :::81 failed: port is already allocated"), true),
            (format!("{ports}: Bind for 0.0.0.0:80 failed: port is already allocated"), false),
            (format!("{ports}: listen tcp4 0.0.0.0:81: bind: address already in use"), false),
            ("endpoint with name shop-app-1 already exists in network shop_default".to_owned(), true),
            ("failed to create endpoint shop-app-1 on network shop_default: no bridge".to_owned(), true),
            ("error gathering device information while adding custom device /dev/dri".to_owned(), false),
            ("exec: \"serve\": executable file not found in $PATH".to_owned(), false),
        ] {
            assert_eq!(is_stale(&refusal, &[80]), is_expected, "{refusal}");
        }
    }
}
