//! Files, users and programs.

use std::fs::{self, File, Permissions};
use std::io::{ErrorKind, Write as _};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, anyhow, bail};
use nix::fcntl::OFlag;
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Gid, Pid, Uid, User, setgroups, setresgid, setresuid};
use ring::digest::{SHA256, digest};
use sfha_core::driver::{KEPT, MAX_KEPT};
use sfha_proto::replication::DriverProblem;

/// In the data directory. A database's own identity is not enough: machines made from one image share it.
const ID_FILE: &str = "sfha.id";

/// A server that takes longer for a simple question is hung.
pub const ANSWER_TIMEOUT: Duration = Duration::from_secs(8);

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The user as whom a driver works on a database: the owner of its folder, or else the user of its package. That user can
/// replace the folder by a link, so the owner only counts if no link leads there, and never if it is root.
pub fn owner(folder: &Path, package_user: &str) -> Result<User> {
    let opened = File::options().read(true).custom_flags(OFlag::O_PATH.bits()).open(folder);
    let opened = opened.ok().context(DriverProblem::NotInstalled)?;
    let is_direct = fs::read_link(format!("/proc/self/fd/{}", opened.as_raw_fd()))? == folder;
    match Uid::from_raw(opened.metadata()?.uid()) {
        uid if is_direct && !uid.is_root() => {
            User::from_uid(uid)?.context("the owner of the database is no user")
        }
        _ => user(package_user),
    }
}

pub fn user(name: &str) -> Result<User> {
    User::from_name(name)?.context(DriverProblem::NotInstalled)
}

/// Runs as that user, who could otherwise have root follow a link.
pub fn as_user<T>(&User { uid, gid, .. }: &User, work: impl FnOnce() -> Result<T>) -> Result<T> {
    let (root, root_group) = (Uid::from_raw(0), Gid::from_raw(0));
    setgroups(&[gid]).context("only root can run a driver")?;
    setresgid(gid, gid, root_group)?;
    setresuid(uid, uid, root)?;
    let outcome = work();
    setresuid(root, root, root)?;
    setresgid(root_group, root_group, root_group)?;
    outcome
}

/// Empty if there is no such file.
pub fn read_bytes(path: &Path) -> Result<Vec<u8>> {
    match fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
        read => read.with_context(|| path.display().to_string()),
    }
}

/// Empty if the folder cannot be read.
pub fn names_in(folder: &str) -> Vec<String> {
    fs::read_dir(folder).into_iter().flatten().flatten().flat_map(|it| it.file_name().into_string()).collect()
}

/// For text that is not written back.
pub fn read(path: &Path) -> Result<String> {
    Ok(String::from_utf8_lossy(&read_bytes(path)?).into_owned())
}

/// Replaces a file in one step, durably. A new one gets `mode`. Returns whether it has changed.
pub fn write(path: &Path, content: impl AsRef<[u8]>, mode: u32) -> Result<bool> {
    if fs::read(path).is_ok_and(|old| old == content.as_ref()) {
        return Ok(false);
    }
    let replace = || {
        let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
        let folder = path.parent().unwrap_or(&path);
        fs::create_dir_all(folder)?;
        let mut new = tempfile::NamedTempFile::new_in(folder)?;
        new.write_all(content.as_ref())?;
        new.as_file().set_permissions(
            fs::metadata(&path).map_or(Permissions::from_mode(mode), |it| it.permissions()),
        )?;
        new.as_file().sync_all()?;
        new.persist(&path)?;
        File::open(folder)?.sync_all()
    };
    replace().with_context(|| path.display().to_string())?;
    Ok(true)
}

/// As [`write()`], for a file that is smaller than a block. On a full disk, it is overwritten in place.
pub fn write_small(path: &Path, content: &str, mode: u32) -> Result<()> {
    let in_place = || {
        let mut file = File::options().write(true).open(path)?;
        let old_length = usize::try_from(file.metadata()?.len()).unwrap_or(0);
        // Nobody ever reads the end of the old text.
        let padding = "\n".repeat(old_length.saturating_sub(content.len()));
        file.write_all([content, &padding].concat().as_bytes())?;
        file.set_len(content.len() as u64)?;
        file.sync_all()
    };
    write(path, content, mode).map(drop).or_else(|error| in_place().map_err(|_| error))
}

pub fn remove(path: &Path) -> Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed.and_then(|()| sync_parent(path)).with_context(|| path.display().to_string()),
    }
}

pub fn rename(from: &Path, to: &Path) -> Result<()> {
    fs::rename(from, to)
        .and_then(|()| sync_parent(to))
        .with_context(|| format!("cannot rename {}", from.display()))
}

/// Syncs the whole file system that has this path.
pub fn sync_disk(path: &Path) -> Result<()> {
    Ok(nix::unistd::syncfs(File::open(path)?)?)
}

pub fn sync_parent(path: &Path) -> std::io::Result<()> {
    File::open(path.parent().unwrap_or(path))?.sync_all()
}

/// `PATH.sfha-SUFFIX`
pub fn beside(path: &Path, suffix: &str) -> PathBuf {
    path.with_added_extension(format!("sfha-{suffix}"))
}

/// A new name under which to keep a file or folder.
pub fn aside(path: &Path) -> PathBuf {
    beside(path, &jiff::Timestamp::now().strftime("old-%Y%m%dT%H%M%S%3fZ").to_string())
}

/// Prints the newest names under which a file or folder is kept, the oldest first. Returns whether there is any.
pub fn print_kept(path: &Path) -> bool {
    let start = beside(path, "old-").display().to_string();
    let all = fs::read_dir(path.parent().unwrap_or(path)).into_iter().flatten().flatten();
    let mut kept: Vec<String> =
        all.map(|it| it.path().display().to_string()).filter(|it| it.starts_with(&start)).collect();
    kept.sort_unstable();
    for path in &kept[kept.len().saturating_sub(MAX_KEPT)..] {
        println!("{KEPT}{path}");
    }
    !kept.is_empty()
}

/// Renames a file or folder. Unlike rename(2), this can also move a folder out of the lower layer of an overlay.
pub fn move_to(from: &Path, to: &Path) -> Result<()> {
    match fs::rename(from, to) {
        Err(error) if error.kind() == ErrorKind::CrossesDevices => {
            output(Command::new("mv").arg("-T").args([from, to]), "").map(drop)
        }
        renamed => renamed.with_context(|| format!("cannot rename {}", from.display())),
    }
}

pub fn data_id(data: &Path) -> Result<Option<String>> {
    Ok(Some(read(&data.join(ID_FILE))?.trim().to_owned()).filter(|id| !id.is_empty()))
}

pub fn set_data_id(data: &Path, id: Option<&str>) -> Result<()> {
    let path = data.join(ID_FILE);
    id.map_or_else(|| remove(&path), |id| write(&path, format!("{id}\n"), 0o600).map(drop))
}

pub fn new_data_id(data: &Path) -> Result<()> {
    set_data_id(data, Some(&format!("{:016x}", getrandom::u64()?)))
}

/// In hexadecimal digits.
pub fn sha256(text: &str) -> String {
    digest(&SHA256, text.as_bytes()).as_ref().iter().map(|byte| format!("{byte:02x}")).collect()
}

/// What a program prints. The error is the first line of its complaint.
pub fn output(command: &mut Command, input: &str) -> Result<String> {
    output_within(command, input, Duration::MAX)
}

/// As [`output`]. After that time the program is killed, and the server that it asks counts as hung.
pub fn output_within(command: &mut Command, input: &str, limit: Duration) -> Result<String> {
    command.env("LC_ALL", "C.UTF-8").current_dir("/");
    let mut child = match command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()
    {
        Err(error) if error.kind() == ErrorKind::NotFound => bail!(DriverProblem::NotInstalled),
        child => child?,
    };
    let written = child.stdin.take().map(|mut stdin| stdin.write_all(input.as_bytes()));
    let (pid, (sender, receiver)) = (Pid::from_raw(child.id().try_into()?), mpsc::channel());
    std::thread::spawn(move || sender.send(child.wait_with_output()).is_ok());
    let Ok(ended) = receiver.recv_timeout(limit) else {
        kill(pid, Signal::SIGKILL)?;
        bail!(DriverProblem::Hung);
    };
    let ended = ended?;
    if !ended.status.success() {
        let said = String::from_utf8_lossy(&ended.stderr);
        let line = said.lines().find(|line| line.contains("error")).or(said.lines().next());
        bail!(line.map_or_else(|| ended.status.to_string(), str::to_owned));
    }
    written.transpose()?;
    Ok(String::from_utf8_lossy(&ended.stdout).trim_end().to_owned())
}

pub fn systemctl(arguments: &[&str]) -> Result<String> {
    output(Command::new("systemctl").args(arguments), "")
}

/// The problem of a server that answers, but does not let the driver in.
pub fn refusal(is_primary: bool) -> anyhow::Error {
    anyhow!(if is_primary { DriverProblem::PrimaryRefusesLogin } else { DriverProblem::ReplicaRefusesLogin })
}

/// Whether it comes true within that time.
pub fn soon(limit: Duration, mut is_so: impl FnMut() -> Result<bool>) -> Result<bool> {
    let end = Instant::now() + limit;
    while !is_so()? {
        if Instant::now() >= end {
            return Ok(false);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(true)
}

pub fn drop_in(unit: &str) -> PathBuf {
    format!("/etc/systemd/system/{unit}.d/zz-sfha.conf").into()
}

/// The command with which a unit calls its driver.
pub fn hook(verb: &str) -> Result<String> {
    Ok(format!("+{} driver {verb} %n", std::env::current_exe()?.display()))
}

/// Has the unit call `starting`, and gives it more settings.
pub fn extend_unit(unit: &str, settings: &str) -> Result<()> {
    let text = format!(
        "# Written by sfha: the server starts read-only. `sfha service remove` undoes it.\n\
         [Service]\nRestart=no\nExecStartPre={}\n{settings}",
        hook("starting")?
    );
    // An earlier call may have ended between these two steps.
    if write(&drop_in(unit), text, 0o644)?
        || !systemctl(&["show", "-p", "DropInPaths", unit])?.contains("zz-sfha")
    {
        systemctl(&["daemon-reload"])?;
    }
    Ok(())
}

pub fn is_extended(unit: &str) -> bool {
    drop_in(unit).exists()
}

pub fn restore_unit(unit: &str) -> Result<()> {
    remove(&drop_in(unit))?;
    systemctl(&["daemon-reload"]).map(drop)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{chown, symlink};

    use super::*;

    #[test]
    #[ignore = "needs root"]
    fn a_link_or_a_folder_of_root_does_not_choose_the_user() {
        let folder = tempfile::tempdir().unwrap();
        let [of_root, of_other] =
            ["of-root", "of-other"].map(|name| folder.path().canonicalize().unwrap().join(name));
        for path in [&of_root, &of_other] {
            fs::create_dir(path).unwrap();
            symlink(path, path.with_extension("link")).unwrap();
        }
        chown(&of_other, Some(user("daemon").unwrap().uid.as_raw()), None).unwrap();
        assert_eq!(owner(&of_other, "nobody").unwrap().name, "daemon");
        for path in [of_root.with_extension("link"), of_other.with_extension("link"), of_root] {
            assert_eq!(owner(&path, "nobody").unwrap().name, "nobody", "{}", path.display());
        }
    }
}
