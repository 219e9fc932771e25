//! The daemon's systemd unit, as far as `init`, `join` and `leave` need it.

use std::fs::File;
use std::process::Stdio;

use tokio::process::Command;

use sfha_proto::{ErrorCode, Failure};

pub const UNIT: &str = "sfha.service";

pub trait Units {
    /// Starts the unit, and waits until it has started.
    async fn start(&self) -> Result<(), Failure>;
    async fn stop(&self);
    /// Has it start at boot. Returns whether that succeeded.
    async fn enable(&self) -> bool;
}

/// Has it no longer start at boot. A running daemon goes on.
pub async fn disable() -> bool {
    change_links("disable").await
}

pub struct Systemd;

impl Units for Systemd {
    async fn start(&self) -> Result<(), Failure> {
        let failed = |cause: String| {
            Failure::new(ErrorCode::Internal)
                .with("what", format!("systemctl start {UNIT}"))
                .with("cause", cause)
        };
        let output = systemctl("start").output().await.map_err(|error| failed(error.to_string()))?;
        if output.status.success() {
            return Ok(());
        }
        let stderr = String::from_utf8_lossy(&output.stderr);
        Err(failed(stderr.lines().next().unwrap_or("?").trim().to_owned()))
    }

    async fn stop(&self) {
        let _ = systemctl("stop").status().await;
    }

    async fn enable(&self) -> bool {
        change_links("enable").await
    }
}

/// Runs `systemctl` with this verb, and returns whether the change is on disk.
/// systemd itself does not sync the links that enable a unit.
async fn change_links(verb: &str) -> bool {
    let sync = || File::open("/etc/systemd/system").is_ok_and(|folder| nix::unistd::syncfs(folder).is_ok());
    systemctl(verb).arg("--quiet").status().await.is_ok_and(|status| status.success())
        && tokio::task::spawn_blocking(sync).await.unwrap_or(false)
}

fn systemctl(verb: &str) -> Command {
    let mut command = Command::new("systemctl");
    command.args([verb, UNIT]).stdin(Stdio::null()).stdout(Stdio::null());
    if verb != "start" {
        command.stderr(Stdio::null());
    }
    command
}
