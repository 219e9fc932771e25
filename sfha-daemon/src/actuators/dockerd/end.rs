//! Stops Docker, and leaves the node as a reboot would. The next start may have data that another node has changed.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use futures_util::future::join_all;
use sfha_drivers::volume::dockerd::{detach_containers, roots};
use sfha_drivers::volume::{detach_where, mounts_of};
use sfha_guard::groups::matching;
use tokio::time::{Instant, sleep, timeout};
use tracing::warn;

use super::{GROUPS_OF_RUN, KILL_TIME, UNITS, group_folders, unless_absent};
use crate::io::netlink::Netlink;
use crate::io::systemd::Systemd;
use crate::io::{cgroups, docker};

const KILL_INTERVAL: Duration = Duration::from_millis(20);

/// What Docker and containerd know about containers that run. The sockets of plugins are beside these, and stay.
const RUN_STATE: [&str; 4] = [
    "/run/docker/netns",
    "/run/docker/containerd",
    "/run/docker/runtime-runc",
    "/run/containerd/io.containerd.runtime.v2.task",
];

/// The database in Docker's `data-root` that describes its networks. Each record is JSON with sorted keys.
const NETWORKS: &str = "network/files/local-kv.db";

pub async fn end(patience: Duration) -> Result<()> {
    let systemd = Systemd::default();
    if timeout(patience, stop_gently(&systemd, patience)).await.is_err() {
        warn!(seconds = patience.as_secs(), "Docker does not stop in time; it is killed with its containers");
    }
    kill().await?;
    // systemd may be about to restart a unit that was killed.
    stop_units(&systemd, KILL_TIME).await;
    for unit in UNITS {
        // This fails for a unit that is not loaded.
        let _ = systemd.reset_failed(unit).await;
    }
    // Nothing runs any more, so the service may start elsewhere even if this fails.
    if let Err(error) = tidy().await {
        warn!(error = format!("{error:#}"), "cannot remove what Docker has left");
    }
    Ok(())
}

async fn stop_gently(systemd: &Systemd, limit: Duration) {
    let is_active = systemd.active_state(docker::UNIT).await.is_ok_and(|it| it == "active");
    if is_active && docker::info().await.is_ok_and(|it| it.live_restore_enabled) {
        // Such a Docker would leave them running. Those that do not stop are killed.
        let running = docker::list_of_running().await.unwrap_or_default();
        join_all(running.iter().map(|it| docker::ask_to_stop(&it.id, limit))).await;
    }
    stop_units(systemd, limit).await;
}

async fn stop_units(systemd: &Systemd, limit: Duration) {
    for unit in UNITS {
        // A unit may not be installed. The control groups tell whether anything is left.
        let _ = systemd.stop_out_of_order(unit, limit).await;
    }
}

async fn kill() -> Result<()> {
    let deadline = Instant::now() + KILL_TIME;
    loop {
        let all = group_folders().into_iter().flat_map(|it| matching(&it));
        let left = Vec::from_iter(all.filter(|it| cgroups::is_populated(it)));
        let Some(first) = left.first() else { return Ok(()) };
        ensure!(Instant::now() < deadline, "processes are left in {}", first.display());
        // This fails for a group that has gone meanwhile.
        left.iter().for_each(|it| drop(fs::write(it.join("cgroup.kill"), "1")));
        sleep(KILL_INTERVAL).await;
    }
}

async fn tidy() -> Result<()> {
    let points = || Vec::from_iter(mounts_of("/proc/self".as_ref()).into_iter().map(|it| it.point));
    let is_run_state = |point: &Path| RUN_STATE.iter().any(|it| point.starts_with(it));
    // In a folder that is still plain, a mount may be the operator's. The import then refuses that folder.
    let mut replicated = Vec::from(roots()?);
    replicated.retain(|root| points().iter().any(|it| it == Path::new(root)));
    detach_where(is_run_state);
    detach_containers(&replicated);
    ensure!(!points().iter().any(|it| is_run_state(it)), "the files of a container are still mounted");
    for folder in RUN_STATE {
        unless_absent(fs::remove_dir_all(folder)).context(folder)?;
    }
    unless_absent(fs::remove_file(GROUPS_OF_RUN))?;
    // The bridge of a network that is removed on another node would keep its route, and hide a new network.
    let netlink = Netlink::open_quiet()?;
    // A Docker that has never run has no such file.
    let networks = fs::read(Path::new(&roots()?[0]).join(NETWORKS)).unwrap_or_default();
    let networks = String::from_utf8_lossy(&networks);
    for name in fs::read_dir("/sys/class/net")?.flatten().flat_map(|it| it.file_name().into_string()) {
        if is_bridge_of_docker(&name, &networks) {
            netlink.link_delete(&name).await?;
        }
    }
    Ok(())
}

/// A bridge with a name of the owner's choice counts if Docker has created it, and would delete it with its network.
/// Only Docker's record of its `networks` says so. One that carries a port of the node is never Docker's alone.
fn is_bridge_of_docker(name: &str, networks: &str) -> bool {
    let is_id = |id: &str| id.len() == 12 && id.chars().all(|it| it.is_ascii_hexdigit());
    ["docker0", "docker_gwbridge"].contains(&name)
        || name.strip_prefix("br-").is_some_and(is_id)
        || (networks.contains(&format!(r#""BridgeIfaceCreator":1,"BridgeName":"{name}""#))
            && !has_own_port(name))
}

/// Whether a bridge has a port that leads to no container.
fn has_own_port(bridge: &str) -> bool {
    let ports = fs::read_dir(format!("/sys/class/net/{bridge}/brif")).into_iter().flatten().flatten();
    ports.map(|it| it.file_name()).any(|it| !it.as_encoded_bytes().starts_with(b"veth"))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_bridges_of_the_operator_stay() {
        let networks = r#"{"BridgeIfaceCreator":1,"BridgeName":"br-mail"} {"BridgeIfaceCreator":2,"BridgeName":"br-lan"}"#;
        for name in ["docker0", "docker_gwbridge", "br-0123456789ab", "br-mail"] {
            assert!(super::is_bridge_of_docker(name, networks), "{name}");
        }
        for name in ["br0", "br-lan", "br-m", "br-guest-wlan-0", "vmbr0"] {
            assert!(!super::is_bridge_of_docker(name, networks), "{name}");
        }
    }
}
