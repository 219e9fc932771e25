//! Programs that operators configure: health checks, hooks, fence agents.
//!
//! They start as if systemd had started them, with a clean environment and without the daemon's priority and protection
//! from the OOM killer. Each has its own process group, which is killed at the end.

use std::ffi::{CStr, CString, OsStr};
use std::io;

use nix::fcntl::{OFlag, open};
use nix::sys::resource::{Resource, setrlimit};
use nix::sys::signal::{Signal, killpg};
use nix::sys::stat::Mode;
use nix::unistd::{Gid, Pid, Uid, User, getgrouplist, setgid, setgroups, setuid, write};
use tokio::process::{Child, Command};
use tokio::sync::{Semaphore, oneshot};

/// Not the daemon's environment: that has `NOTIFY_SOCKET`, and differs if the daemon is run by hand.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The user that runs a program.
#[derive(Debug)]
pub struct Account {
    user: User,
    groups: Vec<Gid>,
}

/// Name services can block for long: one lookup at a time, in a thread of its own.
static LOOKUP: Semaphore = Semaphore::const_new(1);

impl Account {
    /// Finds a user by name, with all its groups. `None` if there is none.
    ///
    /// # Errors
    /// As getpwnam_r(3) and getgrouplist(3).
    pub async fn find(name: &str) -> io::Result<Option<Self>> {
        let turn = LOOKUP.acquire().await.map_err(io::Error::other)?;
        let (sender, found) = oneshot::channel();
        let name = CString::new(name)?;
        let look = move || {
            // Fails if the program is no longer wanted.
            let _ = sender.send(Self::look_up(&name));
            drop(turn);
        };
        std::thread::Builder::new().name("users".to_owned()).spawn(look)?;
        found.await.map_err(io::Error::other)?
    }

    fn look_up(name: &CStr) -> io::Result<Option<Self>> {
        let Some(user) = User::from_name(&name.to_string_lossy())? else { return Ok(None) };
        let groups = getgrouplist(name, user.gid)?;
        Ok(Some(Self { user, groups }))
    }
}

/// A command with the usual environment. It runs as root if there is no account.
pub fn command(program: impl AsRef<OsStr>, account: Option<Account>) -> Command {
    let mut command = Command::new(program);
    command.env_clear().env("PATH", PATH).env("LANG", "C.UTF-8").current_dir("/").process_group(0);
    if let Some(Account { user, .. }) = &account {
        command.env("USER", &user.name).env("LOGNAME", &user.name).env("HOME", &user.dir);
    }
    let identity = account.map(|account| (account.user.uid, account.user.gid, account.groups));
    // SAFETY: after fork(2) only system calls run, and nothing is allocated.
    unsafe {
        command.pre_exec(move || {
            give_up_privileges();
            identity.as_ref().map_or(Ok(()), |(uid, gid, groups)| become_user(*uid, *gid, groups))
        });
    }
    command
}

/// Resets what the unit gives the daemon alone. A failure leaves an operator's own setting in place, such as a higher
/// `Nice=`.
fn give_up_privileges() {
    // SAFETY: both calls take numbers only.
    unsafe {
        libc::setpriority(libc::PRIO_PROCESS, 0, 0);
        libc::prctl(libc::PR_CAP_AMBIENT, libc::PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
    }
    let _ = setrlimit(Resource::RLIMIT_RTPRIO, 0, 0);
    if let Ok(file) = open(c"/proc/self/oom_score_adj", OFlag::O_WRONLY | OFlag::O_CLOEXEC, Mode::empty()) {
        let _ = write(&file, b"0");
    }
}

fn become_user(uid: Uid, gid: Gid, groups: &[Gid]) -> io::Result<()> {
    setgroups(groups)?;
    setgid(gid)?;
    Ok(setuid(uid)?)
}

/// A running program. Its process group is killed when this is dropped.
#[derive(Debug)]
pub struct Running {
    /// The program itself.
    pub child: Child,
    group: Option<Pid>,
}

impl Running {
    /// # Errors
    /// As fork(2) and execve(2), or if the program cannot run as its user.
    pub fn start(command: &mut Command) -> io::Result<Self> {
        let child = command.spawn()?;
        let group = child.id().and_then(|id| i32::try_from(id).ok()).map(Pid::from_raw);
        Ok(Self { child, group })
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let Some(group) = self.group else { return };
        // The number of a group is not reused while a process of the group lives, and soon afterwards only if the
        // kernel has gone through all others.
        let _ = killpg(group, Signal::SIGKILL);
        // Tokio reaps the child.
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_program_is_no_better_protected_than_others() {
        // As the unit does for the daemon; without privileges a process can only make itself a likelier victim.
        std::fs::write("/proc/self/oom_score_adj", "300").unwrap();
        let mut command = command("/bin/sh", None);
        command.args(["-c", "test \"$(cat /proc/self/oom_score_adj)\" = 0"]);
        let status = Running::start(&mut command).unwrap().child.wait().await.unwrap();
        assert!(status.success(), "{status}");
    }

    #[tokio::test]
    async fn a_user_is_found_with_its_groups() {
        let root = Account::find("root").await.unwrap().unwrap();
        assert!(root.user.uid.is_root() && root.groups.contains(&root.user.gid));
        assert!(Account::find("no such user").await.unwrap().is_none());
    }
}
