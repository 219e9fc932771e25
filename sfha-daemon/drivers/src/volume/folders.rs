//! The folders of the application on the host, and what is mounted on them.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use sfha_proto::replication::DriverProblem;
use walkdir::WalkDir;

use super::direct::Direct;
use super::parents::{self, Parents};
use crate::system::{self, output, output_within};

const DOCKER_TIMEOUT: Duration = Duration::from_secs(60);

pub struct Mount {
    device: String,
    point: PathBuf,
    pub source: String,
}

fn mounts() -> Vec<Mount> {
    let read = |line: &str| {
        let (fields, source) =
            (Vec::from_iter(line.split(' ')), line.split_once(" - ")?.1.split(' ').nth(1)?);
        let point = fields.get(4)?.replace("\\040", " ").replace("\\134", "\\").into();
        Some(Mount { device: fields[2].to_owned(), point, source: source.to_owned() })
    };
    system::read("/proc/thread-self/mountinfo".as_ref())
        .unwrap_or_default()
        .lines()
        .filter_map(read)
        .collect()
}

pub fn mount_on(path: &Path) -> Option<Mount> {
    let path = fs::canonicalize(path).ok()?;
    mounts().into_iter().rfind(|it| it.point == path)
}

pub fn leads_to_mount(path: &Path) -> bool {
    mounts().iter().any(|it| it.point.starts_with(path))
}

/// Where a subvolume has a folder.
pub fn inside(subvolume: &Path, folder: &str) -> PathBuf {
    subvolume.join(folder.trim_start_matches('/'))
}

/// A folder must be movable, and be all that its name stands for. `top` is where its volume is mounted.
pub fn check(top: &Path, folder: &str) -> Result<()> {
    let own = mount_on(top).map(|it| it.device);
    let is_foreign = |it: &Mount| it.point.starts_with(folder) && Some(&it.device) != own.as_ref();
    if Path::new(folder).ancestors().any(Path::is_symlink) || mounts().iter().any(is_foreign) {
        return Err(anyhow!("{folder}").context(DriverProblem::BadFolder));
    }
    Ok(())
}

/// What a copy of it takes. Files may come and go meanwhile.
pub fn bytes(path: &Path) -> u64 {
    WalkDir::new(path).into_iter().filter_map(|it| it.ok()?.metadata().ok()).map(|it| it.blocks() * 512).sum()
}

/// Copies a folder or file to a name beside `to`, and returns that name.
pub fn copy_beside(from: &Path, to: &Path) -> Result<PathBuf> {
    let new = system::beside(to, "new");
    if new.is_dir() { system::remove_folder(&new) } else { system::remove(&new) }?;
    fs::create_dir_all(new.parent().unwrap_or(to))?;
    output(
        Command::new("cp").args(["--archive", "--reflink=auto", "--no-target-directory"]).arg(from).arg(&new),
        "",
    )?;
    system::sync_disk(&new)?;
    Ok(new)
}

pub fn is_attached(subvolume: &Path, folder: &str) -> bool {
    let identity = |path: &Path| fs::symlink_metadata(path).map(|it| (it.dev(), it.ino())).ok();
    identity(&inside(subvolume, folder)).is_some_and(|it| Some(it) == identity(folder.as_ref()))
}

/// Mounts a folder from a subvolume, unless that lacks it.
pub fn attach(top: &Path, subvolume: &Path, folder: &str, parents: &Parents) -> Result<()> {
    let (source, path) = (inside(subvolume, folder), Path::new(folder));
    if !source.exists() || is_attached(subvolume, folder) {
        return Ok(());
    }
    let source = Direct::open(&source)?;
    vacate(top, folder)?;
    if !path.exists() {
        parents::create(path, parents)?;
        let new = Direct::entry(path)?;
        if source.is_dir() { fs::create_dir(&*new) } else { File::create_new(&*new).map(drop) }?;
    }
    mount(Some(&*source), &*Direct::open(path)?, None::<&str>, MsFlags::MS_BIND, None::<&str>)
        .context(folder.to_owned())
}

/// Leaves nothing at that path but an empty folder or file. What the host had there is moved aside.
pub fn vacate(top: &Path, folder: &str) -> Result<()> {
    let path = Path::new(folder);
    check(top, folder)?;
    while mount_on(path).is_some() {
        umount2(&*Direct::entry(path)?, MntFlags::MNT_DETACH | MntFlags::UMOUNT_NOFOLLOW)
            .context(folder.to_owned())?;
    }
    match fs::metadata(path) {
        Err(_) => create_docker_volume(path),
        Ok(found) if found.is_file() && found.len() == 0 => Ok(()),
        Ok(found) if found.is_dir() && fs::read_dir(path)?.next().is_none() => Ok(()),
        Ok(_) => system::move_aside(&Direct::entry(path)?),
    }
}

/// Otherwise Docker would create it at the takeover, and give the application's folder to root. A Docker that does not
/// run finds it at its start.
fn create_docker_volume(path: &Path) -> Result<()> {
    let volume = path
        .parent()
        .filter(|it| path.ends_with("_data") && it.parent().is_some_and(|it| it.ends_with("volumes")));
    let socket = "/run/docker.sock";
    if let Some(name) = volume.and_then(Path::file_name)
        && std::os::unix::net::UnixStream::connect(socket).is_ok()
    {
        let mut docker = Command::new("docker");
        docker.args(["--host", &format!("unix://{socket}"), "volume", "create", "--"]).arg(name);
        output_within(&mut docker, "", DOCKER_TIMEOUT)
            .map_err(|error| anyhow!("docker volume create: {error}"))?;
    }
    Ok(())
}
