//! `sfha mesh hosts`: keeps the cluster's names in `/etc/hosts`, and removes them when this node leaves.

use std::sync::Arc;
use std::time::Duration;

use sfha_proto::Failure;
use tokio::sync::Mutex;
use tracing::warn;

use crate::control::daemon::{Daemon, Mode};
use crate::io::systemd::{HOSTS, Systemd};
use crate::storage::paths::Paths;
use crate::storage::{files, hosts_file};

/// Other programs, such as cloud-init, write the whole file again.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);

/// Follows the state and the mode of the daemon.
pub async fn keep(daemon: Arc<Daemon>, paths: Paths) {
    let (mut modes, systemd) = (daemon.watch_mode(), Systemd::default());
    let (mut written, mut has_failed) = (None, false);
    loop {
        modes.mark_unchanged();
        let (mut states, block) = match daemon.mode() {
            Mode::Running(runtime) => {
                let mut states = runtime.core.watch_state();
                let block = states.borrow_and_update().hosts_block();
                (Some(states), Some(block))
            }
            Mode::Unconfigured => (None, Some(String::new())),
            Mode::Starting | Mode::SettingUp | Mode::Broken(_) | Mode::MeshDown | Mode::Leaving => {
                (None, None)
            }
        };
        if let Some(block) = block.as_ref().filter(|_| written != block) {
            let outcome = write(&paths, &systemd, block).await;
            if let (Err(failure), false) = (&outcome, has_failed) {
                warn!(%failure, "cannot write the names of the cluster");
            }
            (written, has_failed) = (Some(block.clone()), outcome.is_err());
        }
        let needs_check = has_failed || block.is_some_and(|block| !block.is_empty());
        tokio::select! {
            Ok(()) = modes.changed() => {}
            Some(()) = async { states.as_mut()?.changed().await.ok() } => {}
            () = tokio::time::sleep(CHECK_INTERVAL), if needs_check => written = None,
        }
    }
}

/// Returns once the file has these lines.
///
/// # Errors
/// `file-write`.
pub async fn write(paths: &Paths, systemd: &Systemd, block: &str) -> Result<(), Failure> {
    static TURN: Mutex<()> = Mutex::const_new(());
    let _turn = TURN.lock().await;
    let (on_disk, block) = (paths.clone(), block.to_owned());
    let prepare = move || match hosts_file::has(&on_disk, &block) {
        true => Ok(false),
        false => files::write_atomic(&on_disk.hosts_block(), block.as_bytes(), 0o644).map(|()| true),
    };
    if !files::off_loop(prepare).await? {
        return Ok(());
    }
    let failed = |error| files::write_failed(&paths.hosts(), &std::io::Error::other(error));
    systemd.start(HOSTS).await.map_err(failed)
}
