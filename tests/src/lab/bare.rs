//! Other Debians than this machine's. They have no network in a lab, so the dependencies of our package are in apt's cache.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};
use nix::fcntl::{Flock, FlockArg};

use super::machine::quoted;
use super::process::run;

/// A server boots with systemd, and has D-Bus.
const INSTALLED: &str = "systemd-sysv,dbus";

/// In apt's cache: what our package depends on, and what shows its pages and completions.
const CACHED: &str = "ca-certificates corosync nftables man-db bash-completion";

/// What the package and the tests' scripts need in a node, and the services that the pages install.
const SERVICES: &str = "ca-certificates,corosync,nftables,iproute2,procps,busybox,postgresql,redis-server,\
                        docker.io,docker-cli,docker-compose,docker-registry,podman,runc,btrfs-progs";

/// The same, with Docker alone.
const DOCKER: &str = "ca-certificates,corosync,nftables,iproute2,procps,busybox,docker.io,docker-cli,docker-compose,btrfs-progs";

/// What an emulated machine has: a kernel, three managers of its network, and a server's programs.
const MACHINE: &str = "linux-image-amd64,udev,kmod,e2fsprogs,openssh-server,ifupdown,network-manager,ca-certificates,\
                       corosync,nftables,iproute2,procps,busybox,postgresql-15,docker.io,docker-compose,apparmor,\
                       btrfs-progs,wireguard-tools,nfs-kernel-server";

/// Gives Debian 13 the PostgreSQL of Debian 12, which an upgraded server keeps. Both can then have one database.
const OLD_SOURCE: &str =
    r#"--setup-hook=cd "$1/etc/apt"; sed -n '1s/ trixie / bookworm /p' sources.list >sources.list.d/12.list"#;

/// A release that the package is tried on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Debian {
    /// 12, on which the package is built.
    Bookworm,
    /// 13.
    Trixie,
}

impl Debian {
    fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Bookworm => ("debian-12", "bookworm"),
            Self::Trixie => ("debian-13", "trixie"),
        }
    }
}

/// Its root, made once by `mmdebstrap` from Debian's archive and kept in this folder.
pub fn bare_debian(debian: Debian, kept: &Path) -> Result<PathBuf> {
    let (name, release) = debian.names();
    make(name, release, INSTALLED, &[&download()], kept)
}

/// The root of a Debian 13 with its databases, Docker and Podman.
pub fn debian_13_with_services(kept: &Path) -> Result<PathBuf> {
    make(
        "debian-13-services",
        Debian::Trixie.names().1,
        &format!("{INSTALLED},{SERVICES}"),
        &[&download()],
        kept,
    )
}

/// The root of Debian's next release, which has the newest Docker of its archive.
pub fn debian_14_with_docker(kept: &Path) -> Result<PathBuf> {
    // Its signed lists expire within a week, and a mirror may be an older snapshot.
    let any_age = r#"--aptopt=Acquire::Check-Valid-Until "false""#;
    make("debian-14-docker", "forky", &format!("{INSTALLED},{DOCKER}"), &[any_age], kept)
}

/// The root of a Debian that boots on an [emulated machine](super::LabOptions::of_machines). Its disk is beside it.
pub fn machine_system(debian: Debian, kept: &Path) -> Result<PathBuf> {
    let (name, release) = debian.names();
    let own = if debian == Debian::Trixie { "docker-cli,dhcpcd-base" } else { "isc-dhcp-client" };
    let hook = format!("--customize-hook=sh -c {} machine.sh \"$1\"", quoted(include_str!("machine.sh")));
    let installed = format!("{INSTALLED},{MACHINE},{own}");
    let root = make(&format!("{name}-machine"), release, &installed, &[OLD_SOURCE, &hook], kept)?;
    let (disk, new) = (root.with_extension("img"), root.with_extension("img.new"));
    if !disk.exists() {
        run(
            "mke2fs",
            &["-q", "-F", "-t", "ext4", "-d", &root.to_string_lossy(), &new.to_string_lossy(), "8G"],
        )?;
        fs::rename(new, disk)?;
    }
    Ok(root)
}

fn download() -> String {
    format!(
        "--customize-hook=export APT_CONFIG=$MMDEBSTRAP_APT_CONFIG; apt-get clean; \
         apt-get install --yes --download-only -o APT::Install-Recommends=true {CACHED}"
    )
}

fn make(name: &str, release: &str, installed: &str, hooks: &[&str], kept: &Path) -> Result<PathBuf> {
    let root = kept.join(name);
    fs::create_dir_all(kept).with_context(|| kept.display().to_string())?;
    // Several tests may need it at the same time.
    let lock = File::create(kept.join(format!("{name}.lock")))?;
    let _lock = Flock::lock(lock, FlockArg::LockExclusive).map_err(|(_, errno)| errno)?;
    // One that was made otherwise is made again.
    let (list, packages) = (kept.join(format!("{name}.packages")), format!("{installed} {hooks:?}\n"));
    if root.exists() && fs::read_to_string(&list).is_ok_and(|made| made == packages) {
        return Ok(root);
    }
    let new = kept.join(format!("{name}.new"));
    for old in [&root, &new].into_iter().filter(|folder| folder.exists()) {
        fs::remove_dir_all(old).with_context(|| old.display().to_string())?;
    }
    // Only a machine's system has a disk.
    let _ = fs::remove_file(root.with_extension("img"));
    let made = Command::new("mmdebstrap")
        .args(["--quiet", "--variant=minbase", "--skip=cleanup/apt", &format!("--include={installed}")])
        .args(hooks)
        .arg(release)
        .arg(&new)
        .output()
        .context("mmdebstrap is missing: make setup")?;
    if !made.status.success() {
        let stderr = String::from_utf8_lossy(&made.stderr);
        bail!("no base system (is Debian's archive reachable?): {stderr}");
    }
    fs::rename(&new, &root)?;
    fs::write(&list, packages)?;
    Ok(root)
}
