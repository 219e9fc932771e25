//! The disk of the nodes: this machine's own file system, or another one, under a layer that all nodes share (units masked,
//! cluster configuration removed, packages installed) and a layer of each node's own. The layers are in the
//! lab's tmpfs: they survive a node's power cut and cost nothing.

use std::fs;
use std::io::ErrorKind;
use std::net::Ipv4Addr;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};
use nix::mount::{MntFlags, MsFlags, mount, umount2};

use super::place::Place;
use super::process::output_within;

/// Units of the host that must not run in a node. Removing the `.wants` folders disables the others; these can also
/// start as dependencies or on demand.
const MASKED_UNITS: &[&str] = &[
    "systemd-logind.service",
    "getty.target",
    "console-getty.service",
    "systemd-udevd.service",
    "systemd-udevd-control.socket",
    "systemd-udevd-kernel.socket",
    "systemd-udev-trigger.service",
    "systemd-timesyncd.service",
    "systemd-networkd.service",
    "systemd-resolved.service",
    "systemd-tmpfiles-clean.timer",
    "systemd-journald-audit.socket",
    "systemd-binfmt.service",
    "proc-sys-fs-binfmt_misc.automount",
    "systemd-random-seed.service",
    "systemd-pcrphase.service",
    "systemd-pcrphase-sysinit.service",
    "e2scrub_reap.service",
    "e2scrub_all.timer",
    "networking.service",
    "ssh.service",
    "ssh.socket",
    "cron.service",
    "rsyslog.service",
    "postgresql.service",
    "pacemaker.service",
    "keepalived.service",
    "apt-daily.timer",
    "apt-daily-upgrade.timer",
    "dpkg-db-backup.timer",
    "fstrim.timer",
    "man-db.timer",
    "logrotate.timer",
];

const IDLE_GENERATORS: &str = "cryptsetup debug getty gpt-auto hibernate-resume integritysetup rc-local run \
                               system-update sysv veritysetup";

/// Files of a cluster on the host, and the flag that makes every installation index the man pages for 4 s.
const REMOVED: &[&str] = &[
    "etc/corosync/corosync.conf",
    "etc/corosync/authkey",
    "var/lib/corosync",
    "etc/sfha",
    "var/lib/sfha",
    "etc/network/interfaces.d",
    "var/log/journal",
    "var/lib/man-db/auto-update",
];

/// The journal survives a power cut, keeps everything and forwards nothing.
const JOURNALD: &str = "[Journal]\nStorage=persistent\nRateLimitIntervalSec=0\nSystemMaxUse=256M\n\
                        SyncIntervalSec=1s\nForwardToSyslog=no\nForwardToConsole=no\nForwardToWall=no\n";

/// No daemon in a lab calls a provider or its metadata service at its public address.
const MANAGER: &str = "[Manager]\nDefaultEnvironment=SFHA_NO_PUBLIC_PROVIDERS=1\n";

/// The layer shared by all nodes of a lab.
#[derive(Debug)]
pub(crate) struct Image {
    dir: PathBuf,
    base: PathBuf,
}

impl Image {
    /// Over the system with this root.
    pub(crate) fn of(place: &Place, base: &Path) -> Self {
        Self { dir: place.dir().join("image"), base: base.to_owned() }
    }

    /// Makes the shared layer: once for each lab, so that a package is installed once for all nodes.
    pub(crate) fn build(
        &self,
        place: &Place,
        hosts: &[(Ipv4Addr, String)],
        packages: &[PathBuf],
    ) -> Result<()> {
        let root = self.dir.join("root");
        mount_overlay(&[&self.base], &self.dir)?;
        clean(&root)?;
        fs::write(root.join("etc/hosts"), hosts_file(hosts))?;
        fs::create_dir_all(root.join("etc/systemd/journald.conf.d"))?;
        fs::write(root.join("etc/systemd/journald.conf.d/lab.conf"), JOURNALD)?;
        fs::create_dir_all(root.join("etc/systemd/system.conf.d"))?;
        fs::write(root.join("etc/systemd/system.conf.d/lab.conf"), MANAGER)?;
        fs::create_dir_all(root.join("var/log/journal"))?;
        fs::create_dir_all(root.join("var/lib/corosync"))?;
        for package in packages {
            install(place, &root, package)?;
        }
        umount2(&root, MntFlags::MNT_DETACH).context("cannot unmount the shared layer")
    }

    /// Mounts a node's own layer over the shared one at `dir/root`.
    pub(crate) fn mount_node(&self, dir: &Path, hostname: &str) -> Result<()> {
        mount_overlay(&[&self.dir.join("layer/upper"), &self.base], dir)?;
        let root = dir.join("root");
        fs::write(root.join("etc/hostname"), format!("{hostname}\n"))?;
        let id = fs::read_to_string("/proc/sys/kernel/random/uuid")?.replace('-', "");
        fs::write(root.join("etc/machine-id"), id)?;
        remove(&root.join("var/lib/dbus/machine-id"))
    }
}

/// Mounts an empty disk of that size. On this machine, before the node boots: it survives the node's power cut as
/// the rest does, and goes with the lab.
pub(crate) fn mount_disk(target: &Path, bytes: u64) -> Result<()> {
    fs::create_dir_all(target)?;
    let options = format!("mode=0700,size={bytes}");
    mount(Some("sfha-lab"), target, Some("tmpfs"), MsFlags::empty(), Some(options.as_str()))
        .with_context(|| format!("cannot mount a tmpfs on {}", target.display()))
}

fn mount_overlay(lower: &[&Path], dir: &Path) -> Result<()> {
    for part in ["layer/upper", "layer/work"] {
        fs::create_dir_all(dir.join(part))?;
    }
    let lower: Vec<_> = lower.iter().map(|path| path.display().to_string()).collect();
    fs::write(dir.join("lower"), lower.join(":"))?;
    remount_overlay(dir)
}

/// Mounts `dir/root` from the layers that it had before.
pub(crate) fn remount_overlay(dir: &Path) -> Result<()> {
    fs::create_dir_all(dir.join("root"))?;
    let (lower, dir) = (fs::read_to_string(dir.join("lower"))?, dir.display());
    let options = format!("lowerdir={lower},upperdir={dir}/layer/upper,workdir={dir}/layer/work");
    let target = format!("{dir}/root");
    mount(Some("overlay"), target.as_str(), Some("overlay"), MsFlags::empty(), Some(options.as_str()))
        .with_context(|| format!("cannot mount an overlay with {options}"))
}

fn clean(root: &Path) -> Result<()> {
    let units = root.join("etc/systemd/system");
    for entry in fs::read_dir(&units).with_context(|| format!("cannot read {}", units.display()))? {
        let entry = entry?;
        if entry.file_name().to_string_lossy().ends_with(".wants") {
            remove(&entry.path())?;
        }
    }
    for level in ["rc2.d", "rc3.d", "rc4.d", "rc5.d", "rcS.d"] {
        remove(&root.join("etc").join(level))?;
    }
    for unit in MASKED_UNITS {
        remove(&units.join(unit))?;
        symlink("/dev/null", units.join(unit))?;
    }
    // They run at each boot and each reload of systemd, and find nothing.
    let masks = root.join("etc/systemd/system-generators");
    fs::create_dir_all(&masks)?;
    for name in IDLE_GENERATORS.split_whitespace() {
        let mask = masks.join(format!("systemd-{name}-generator"));
        remove(&mask)?;
        symlink("/dev/null", mask)?;
    }
    for path in REMOVED {
        remove(&root.join(path))?;
    }
    Ok(())
}

fn remove(path: &Path) -> Result<()> {
    let result = match fs::symlink_metadata(path) {
        Ok(metadata) if metadata.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    };
    result.with_context(|| format!("cannot remove {}", path.display()))
}

fn hosts_file(hosts: &[(Ipv4Addr, String)]) -> String {
    let lines = hosts.iter().map(|(ip, name)| format!("{ip} {name}\n"));
    ["127.0.0.1 localhost\n::1 localhost\n".to_owned()].into_iter().chain(lines).collect()
}

fn install(place: &Place, root: &Path, package: &Path) -> Result<()> {
    let copy = root.join("var/cache/lab.deb");
    fs::copy(package, &copy).with_context(|| format!("cannot read the package {}", package.display()))?;
    let mut command = Command::new("systemd-nspawn");
    command.args(["--quiet", "--register=no", "--keep-unit", "--private-users=no", "--private-network"]);
    command.args(["--settings=no", "--resolv-conf=off", "--timezone=off", "--link-journal=no", "--pipe"]);
    command.arg(format!("--machine={}", place.part("image"))).arg("-D").arg(root);
    command.args(["--setenv=DEBIAN_FRONTEND=noninteractive", "dpkg"]);
    command.args(["--force-unsafe-io", "--force-confnew", "--install", "/var/cache/lab.deb"]);
    output_within(&mut command, "", Duration::from_secs(120), None)?
        .ok()
        .with_context(|| format!("cannot install {}", package.display()))?;
    remove(&copy)
}
