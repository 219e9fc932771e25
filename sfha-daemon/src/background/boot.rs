//! Has systemd no longer start the units of services at boot: sfha starts them, on one node. Otherwise they would run on
//! two nodes until the daemon has joined the group.
//!
//! Only units of services that are added while this node is a member, or that the cluster has when it joins, are
//! disabled. What an operator enables later stays as it is; `sfha doctor` reports it, and units that a generator
//! enables.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use sfha_core::ClusterState;
use sfha_core::config::resources::Service;
use tracing::{info, warn};

use crate::engine::event_loop::CoreHandle;
use crate::error::describe;
use crate::io::systemd::{Systemd, SystemdError};
use crate::storage::files;

/// What `systemctl disable` runs for an init script.
const SYSV_INSTALL: &str = "/lib/systemd/systemd-sysv-install";

/// The folder with the links that enable units, mostly in subfolders such as `multi-user.target.wants`.
const LINKS: &str = "/etc/systemd/system";

/// Runs until the event loop has ended. `joined`: this node has just become a member.
pub async fn disable_new_units(systemd: Systemd, core: CoreHandle, joined: bool) {
    let mut states = core.watch_state();
    let mut known = BTreeSet::new();
    if !joined {
        known = units(&states.borrow_and_update());
        for unit in &known {
            if systemd.file_state(unit).await.is_ok_and(|state| state.as_deref() == Some("disabled")) {
                disable_init_script(&systemd, unit).await;
            }
        }
    }
    loop {
        let now = units(&states.borrow_and_update());
        for unit in now.difference(&known) {
            disable(&systemd, unit).await;
            disable_init_script(&systemd, unit).await;
        }
        known = now;
        if states.changed().await.is_err() {
            return;
        }
    }
}

fn units(state: &ClusterState) -> BTreeSet<String> {
    let services = state.services.values().filter(|service| service.must_not_start_at_boot());
    services.flat_map(Service::units).cloned().collect()
}

/// How a unit comes to be started at boot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AtBoot {
    /// By `systemctl enable`.
    Enabled,
    /// By a generator, from `/etc/fstab` or a Quadlet file. It cannot be disabled.
    Generated,
}

/// The targets to which generators add what is to start at boot.
const BOOT_TARGETS: [&str; 6] = [
    "local-fs.target",
    "remote-fs.target",
    "swap.target",
    "multi-user.target",
    "graphical.target",
    "default.target",
];

/// Whether systemd starts a unit at boot.
pub async fn at_boot(systemd: &Systemd, unit: &str) -> Option<AtBoot> {
    match systemd.file_state(unit).await.ok()??.as_str() {
        "enabled" => Some(AtBoot::Enabled),
        "generated" => {
            let wanted_by = systemd.wanted_by(unit).await.ok()?;
            wanted_by.iter().any(|by| BOOT_TARGETS.contains(&by.as_str())).then_some(AtBoot::Generated)
        }
        _ => None,
    }
}

/// Debian's packages start a service at each upgrade if a runlevel has a link to its init script (invoke-rc.d(8)).
/// `systemctl disable` changes these links, and systemd itself does not.
async fn disable_init_script(systemd: &Systemd, unit: &str) {
    let Some(script) = unit.strip_suffix(".service") else { return };
    let links = ["S", "2", "3", "4", "5"]
        .iter()
        .filter_map(|level| std::fs::read_dir(format!("/etc/rc{level}.d")).ok());
    let starts = |name: &str| name.starts_with('S') && name.get(3..) == Some(script);
    if !links.flatten().flatten().any(|link| starts(&link.file_name().to_string_lossy())) {
        return;
    }
    let command = [SYSV_INSTALL, "disable", script].map(str::to_owned).into();
    match systemd.spawn(&format!("sfha-disable-{unit}"), command).await {
        Ok(()) => info!(unit, "disabling its init script, so that an upgrade does not start it"),
        Err(error) => warn!(unit, error = describe(&error), "cannot disable the init script of a service"),
    }
}

async fn disable(systemd: &Systemd, unit: &str) {
    let Some(how) = at_boot(systemd, unit).await else { return };
    if how == AtBoot::Generated {
        return warn!(
            unit,
            "a generator starts this unit at boot, and sfha cannot disable it: see sfha doctor"
        );
    }
    match disable_on_disk(systemd, unit).await {
        Ok(()) => info!(unit, "disabled at boot: sfha starts this service"),
        Err(error) => warn!(unit, error = describe(&error), "cannot disable the start of a service at boot"),
    }
}

/// Disables a unit at boot and syncs the change to disk, so that a power cut does not enable the unit again.
///
/// # Errors
/// systemd fails to disable the unit. A failed sync is only logged: a bad disk must not keep a node out of its cluster.
pub async fn disable_on_disk(systemd: &Systemd, unit: &str) -> Result<(), SystemdError> {
    let sync = || sync_links().map_err(|error| files::write_failed(Path::new(LINKS), &error));
    if systemd.disable(unit).await?
        && let Err(failure) = files::off_loop(sync).await
    {
        warn!(unit, %failure, "a power cut may enable this unit again");
    }
    Ok(())
}

fn sync_links() -> io::Result<()> {
    let entries = std::fs::read_dir(LINKS)?.flatten().map(|entry| entry.path());
    entries.filter(|path| path.is_dir()).try_for_each(|folder| files::sync(&folder))?;
    files::sync(Path::new(LINKS))
}
