//! Shows Docker's folders as they will be once it has stopped, so that they can be measured and copied while it runs.
//!
//! The mounts of containers are gone by then. So are the volumes of single projects, which the service `docker` replaces.

use std::path::Path;
use std::thread;

use anyhow::{Result, anyhow};
use nix::mount::{MsFlags, mount};
use sfha_core::config::docker::UNIT;
use sfha_proto::replication::DriverProblem::Killed;

use super::direct::Direct;
use super::release::{COPY, staging};
use super::{dockerd, folders, inventory, shelf};

/// For the service of `unit`, the folders of the volumes that it replaces.
pub fn replaced_folders(unit: &str) -> Vec<String> {
    let names = if unit == UNIT { inventory::names() } else { Vec::new() };
    let all = names.iter().filter_map(|it| inventory::settings(it).ok()).filter(|it| !it.is_docker());
    all.flat_map(|it| it.volume.folders).collect()
}

/// Runs `work`, which reads folders while the service of `unit` runs. If that is Docker, `work` does not see the mounts
/// of containers, neither in Docker's folders nor in the volume at `top`, to which they spread. It sees the replaced
/// folders as empty.
pub fn without_mounts<T: Send>(unit: &str, top: &Path, work: impl FnOnce() -> Result<T> + Send) -> Result<T> {
    if unit != UNIT {
        return work();
    }
    let (roots, replaced) = (dockerd::roots()?, replaced_folders(unit));
    let originals = Vec::from_iter(replaced.iter().flat_map(|it| shelf::beside(it)));
    let run = || {
        folders::unshare_mounts()?;
        dockerd::detach_containers(&roots);
        folders::detach_where(|it| it.starts_with(top) && it != top);
        folders::detach_where(|point| {
            replaced.iter().any(|it| point == Path::new(it)) || originals.iter().any(|it| point == it)
        });
        work()
    };
    thread::scope(|scope| scope.spawn(run).join()).map_err(|_| anyhow!(Killed))?
}

/// Called within [`without_mounts`]. Shows each replaced folder with the plain copy that its release has prepared. These very
/// files take its place later, so the last pass of an import finds them unchanged.
pub fn show_prepared(unit: &str) -> Result<()> {
    for folder in replaced_folders(unit).iter().filter(|it| staging(it).join(COPY).exists()) {
        folders::mount_over(&staging(folder).join(COPY), &Direct::open(folder.as_ref())?)?;
        let beside = Direct::open(&staging(folder))?;
        mount(Some("none"), &*beside, Some("tmpfs"), MsFlags::MS_RDONLY, Some("size=4k,mode=700"))?;
    }
    Ok(())
}
