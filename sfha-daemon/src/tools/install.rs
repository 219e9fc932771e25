//! `sfhad install` and `sfhad uninstall`: what the package does, for programs that `cargo install` has built.
//!
//! Units, lists and scripts are those of the package. The programs are copied to `/usr/local/bin`: the units' sandbox
//! hides home directories, and root must not run a file that another user can replace.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use nix::sys::stat::{Mode, umask};
use sfha_proto::package_manager;

use crate::storage::files;

/// Everything is installed below it.
const PREFIX: &str = "/usr/local";

const PROGRAMS: [&str; 4] = ["sfhad", "sfha", "sfha-wg", "sfha-guard"];

/// The folders in which the package has its programs.
const PACKAGE_FOLDERS: [&str; 2] = ["/usr/bin/", "/usr/lib/sfha/"];

/// Files that show that a package is installed, this one or the original sfha.
const PACKAGE_FILES: [&str; 3] =
    ["/usr/bin/sfhad", "/usr/lib/systemd/system/sfha.service", "/lib/systemd/system/sfha.service"];

const COROSYNC: [&str; 2] = ["/usr/sbin/corosync", "/usr/local/sbin/corosync"];

/// Paths below [`PREFIX`] unless they are absolute, and their contents.
pub(super) const TEXTS: [(&str, &str); 21] = [
    ("lib/systemd/system/sfha.service", include_str!("../../../assets/systemd/sfha.service")),
    ("lib/systemd/system/sfha-wg.service", include_str!("../../../assets/systemd/sfha-wg.service")),
    ("lib/systemd/system/sfha-guard.service", include_str!("../../../assets/systemd/sfha-guard.service")),
    (
        "lib/systemd/system/sfha-handover.service",
        include_str!("../../../assets/systemd/sfha-handover.service"),
    ),
    (
        "lib/systemd/system/sfha-compose@.service",
        include_str!("../../../assets/systemd/sfha-compose@.service"),
    ),
    ("lib/systemd/system/sfha-folder@.service", include_str!("../../../assets/systemd/sfha-folder@.service")),
    ("lib/systemd/system/sfha-docker.service", include_str!("../../../assets/systemd/sfha-docker.service")),
    (
        "lib/systemd/system/sfha-docker-end@.service",
        include_str!("../../../assets/systemd/sfha-docker-end@.service"),
    ),
    ("lib/systemd/system/sfha-volume@.service", include_str!("../../../assets/systemd/sfha-volume@.service")),
    ("lib/systemd/system/sfha-hosts.service", include_str!("../../../assets/systemd/sfha-hosts.service")),
    (
        "lib/systemd/system/corosync.service.d/sfha.conf",
        include_str!("../../../assets/systemd/corosync.conf"),
    ),
    ("lib/systemd/system/docker.service.d/sfha.conf", include_str!("../../../assets/systemd/docker.conf")),
    (
        "lib/systemd/system/docker.service.d/sfha-gate.conf",
        include_str!("../../../assets/systemd/docker-gate.conf"),
    ),
    (
        "lib/systemd/system/containerd.service.d/sfha-gate.conf",
        include_str!("../../../assets/systemd/docker-gate.conf"),
    ),
    (
        "lib/systemd/system/docker.socket.d/sfha-gate.conf",
        include_str!("../../../assets/systemd/docker-socket.conf"),
    ),
    ("lib/systemd/system/sfha.slice.d/sfha.conf", include_str!("../../../assets/systemd/slices.conf")),
    ("lib/systemd/system/sfha-.slice.d/sfha.conf", include_str!("../../../assets/systemd/slices.conf")),
    ("lib/sysusers.d/sfha.conf", include_str!("../../../assets/systemd/sfha.sysusers")),
    ("lib/tmpfiles.d/sfha.conf", include_str!("../../../assets/systemd/sfha.tmpfiles")),
    ("/etc/NetworkManager/conf.d/90-sfha.conf", include_str!("../../../assets/host/network-manager.conf")),
    ("/etc/needrestart/conf.d/sfha.conf", include_str!("../../../assets/host/needrestart.conf")),
];

/// Paths below [`PREFIX`], and the shell that reads them.
const COMPLETIONS: [(&str, &str); 3] = [
    ("share/bash-completion/completions/sfha", "bash"),
    ("share/zsh/site-functions/_sfha", "zsh"),
    ("share/fish/vendor_completions.d/sfha.fish", "fish"),
];

const POSTINST: &str = include_str!("../../../assets/debian/postinst");
const PRERM: &str = include_str!("../../../assets/debian/prerm");
const POSTRM: &str = include_str!("../../../assets/debian/postrm");

/// Installs the programs that are next to this one. Enables, starts and restarts nothing. Returns a report.
///
/// # Errors
/// If the caller is not root, the package is installed, or a program or Corosync is missing: nothing is written then.
pub fn install() -> Result<String> {
    check_rights("install")?;
    if let Some(file) = first_existing(&PACKAGE_FILES) {
        bail!(
            "the sfha package is installed ({file}), and has all that this command would write.\n\
             To use these programs instead, remove it first: {} remove sfha",
            package_manager()
        );
    }
    ensure!(
        first_existing(&COROSYNC).is_some(),
        "Corosync is missing.\nInstall it: {} install corosync",
        package_manager()
    );
    let this = std::env::current_exe().context("cannot find this program")?;
    let files = contents(this.parent().unwrap_or(&this))?;
    let was_installed = is_installed();

    // Other users run `sfha`, too: new folders must be readable whatever root's mask is.
    umask(Mode::from_bits_truncate(0o022));
    let mut report = Vec::new();
    for File { path, content, mode } in files {
        let is_written = files::write_if_changed(&path, &content, mode).map_err(|failure| {
            let cause = failure.details.get("cause").and_then(|cause| cause.as_str()).unwrap_or_default();
            anyhow!("cannot write {}: {cause}.\nCorrect this, then run the command again.", path.display())
        })?;
        report.extend(is_written.then(|| format!("wrote {}", path.display())));
    }
    run_script(POSTINST, "configure")?;
    report.push(match (was_installed, report.is_empty()) {
        (_, true) => format!("Nothing changed: {PREFIX} already has the programs of {}.", this.display()),
        (true, _) => "Upgraded. To restart the daemon, when it suits you: systemctl try-restart sfha".into(),
        (false, _) => "Installed. Nothing runs yet: continue with sfha init or sfha join.".into(),
    });
    Ok(report.join("\n"))
}

/// Stops sfha and removes what [`install`] wrote. Configuration, keys and state stay. Returns a report.
///
/// # Errors
/// If the caller is not root, nothing is installed, or a file cannot be removed.
pub fn uninstall() -> Result<String> {
    check_rights("uninstall")?;
    ensure!(
        is_installed(),
        "sfhad install has installed nothing in {PREFIX}.\nTo remove the package: {} remove sfha",
        package_manager()
    );
    ensure!(run_script(PRERM, "remove").is_ok(), "nothing was uninstalled");
    let mut report = Vec::new();
    // The daemon's unit last: it marks an installation, so that an interrupted removal can be repeated.
    let others = COMPLETIONS.iter().chain(TEXTS.iter().rev()).map(|(path, _)| local(path));
    for path in PROGRAMS.into_iter().map(program).chain(others) {
        match fs::remove_file(&path).and_then(|()| files::sync_parent(&path)) {
            Ok(()) => report.push(format!("removed {}", path.display())),
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => bail!("cannot remove {}: {error}", path.display()),
        }
    }
    run_script(POSTRM, "remove")?;
    report.push("Uninstalled. Configuration, keys and state stay in /etc/sfha and /var/lib/sfha.".into());
    Ok(report.join("\n"))
}

struct File {
    path: PathBuf,
    content: Vec<u8>,
    mode: u32,
}

/// All files to install, given the folder that has the programs.
fn contents(folder: &Path) -> Result<Vec<File>> {
    let missing: Vec<&str> = PROGRAMS.into_iter().filter(|name| !folder.join(name).is_file()).collect();
    ensure!(
        missing.is_empty(),
        "missing in {}: {}.\nBuild all four programs, in the folder of the sources: \
         for crate in sfha-daemon sfha-daemon/wg sfha-daemon/guard sfha-tui; do cargo install --locked --path $crate; done",
        folder.display(),
        missing.join(", "),
    );
    let mut files = Vec::new();
    for name in PROGRAMS {
        let source = folder.join(name);
        let content = fs::read(&source).with_context(|| format!("cannot read {}", source.display()))?;
        files.push(File { path: program(name), content, mode: 0o755 });
    }
    for (path, text) in TEXTS {
        files.push(File { path: local(path), content: relocated(text).into_bytes(), mode: 0o644 });
    }
    for (path, shell) in COMPLETIONS {
        let content = output(Command::new(folder.join("sfha")).args(["completions", shell]))
            .with_context(|| format!("sfha completions {shell} failed"))?;
        files.push(File { path: local(path), content, mode: 0o644 });
    }
    Ok(files)
}

/// A file of the package, with the paths that its programs have here.
fn relocated(text: &str) -> String {
    let moved =
        |text: String, folder| text.replace(&format!("={folder}sfha"), &format!("={PREFIX}/bin/sfha"));
    PACKAGE_FOLDERS.into_iter().fold(text.to_owned(), moved)
}

fn local(path: &str) -> PathBuf {
    Path::new(PREFIX).join(path)
}

fn program(name: &str) -> PathBuf {
    local("bin").join(name)
}

fn is_installed() -> bool {
    local(TEXTS[0].0).exists()
}

fn first_existing<'a>(paths: &[&'a str]) -> Option<&'a str> {
    paths.iter().copied().find(|path| Path::new(path).exists())
}

fn check_rights(command: &str) -> Result<()> {
    // sudo does not search the folder of `cargo install`.
    let this = std::env::current_exe().unwrap_or_else(|_| "sfhad".into());
    ensure!(
        nix::unistd::geteuid().is_root(),
        "only root can change {PREFIX}.\nRun: sudo {} {command}",
        this.display()
    );
    Ok(())
}

/// Runs a maintainer script of the package as dpkg would.
/// Then syncs `/etc`, where the script changes user groups and the links of units.
fn run_script(script: &str, action: &str) -> Result<()> {
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", script, "sfhad", action]).env_clear().env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin");
    output(&mut shell).context("cannot set up systemd, which sfha needs")?;
    files::sync_file_system(Path::new("/etc")).context("cannot write /etc to disk")
}

/// What a program prints. Its errors go to the terminal.
fn output(command: &mut Command) -> Result<Vec<u8>> {
    let output = command.stdin(Stdio::null()).stderr(Stdio::inherit()).output()?;
    ensure!(output.status.success(), "{}", output.status);
    Ok(output.stdout)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_units_run_the_installed_programs() {
        let units: String = TEXTS.iter().map(|(_, text)| relocated(text)).collect();
        let commands = units.lines().filter_map(|line| line.strip_prefix("Exec")?.split(['=', ' ']).nth(1));
        let ours: Vec<PathBuf> = commands.filter(|path| path.contains("sfha")).map(PathBuf::from).collect();
        let expected = [&["sfhad"; 2][..], &["sfha-wg", "sfha-guard"], &["sfhad"; 7]].concat();
        assert_eq!(ours, Vec::from_iter(expected.into_iter().map(program)));
    }

    #[test]
    fn only_documentation_is_in_the_package_alone() {
        let list = include_str!("../../../assets/debian/files").lines().filter(|line| !line.starts_with('#'));
        let paths = list.filter_map(|line| Some(line.split(' ').nth(1)?.trim_start_matches("usr/")));
        let is_documentation =
            |path: &str| ["share/doc/", "share/man/", "share/lintian/"].iter().any(|at| path.starts_with(at));
        let name = |path: &'static str| path.rsplit('/').next().unwrap();
        let packaged: Vec<&str> = paths.filter(|path| !is_documentation(path)).map(name).collect();
        let others = TEXTS.iter().chain(&COMPLETIONS).map(|(path, _)| name(path));
        assert_eq!(PROGRAMS.into_iter().chain(others).collect::<Vec<_>>(), packaged);
    }
}
