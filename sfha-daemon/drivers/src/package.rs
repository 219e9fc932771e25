//! The Debian package of a server.

use std::fs::{self, File};
use std::process::Command;

use anyhow::{Result, ensure};
use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use nix::unistd::Pid;
use sfha_proto::replication::DriverProblem;

use crate::system::output;

/// apt holds it from its first call of dpkg to its last.
const LOCK: &str = "/var/lib/dpkg/lock-frontend";

/// Fails while dpkg replaces the package: a server that started now would run the old program. An upgrade that was
/// interrupted holds up nothing.
pub fn ensure_settled(package: &str) -> Result<()> {
    if is_locked() {
        let state = output(Command::new("dpkg-query").args(["-Wf", "${db:Status-Status}", package]), "");
        let is_replaced = matches!(state.as_deref(), Ok("half-configured" | "half-installed" | "unpacked"));
        ensure!(!is_replaced, DriverProblem::Upgrading);
    }
    Ok(())
}

fn is_locked() -> bool {
    let mut lock = libc::flock { l_type: libc::F_RDLCK as _, l_whence: 0, l_start: 0, l_len: 0, l_pid: 0 };
    let is_asked = File::open(LOCK).is_ok_and(|file| fcntl(file, FcntlArg::F_GETLK(&mut lock)).is_ok());
    is_asked && i32::from(lock.l_type) != libc::F_UNLCK
}

/// The path of a process's program, if that file has been replaced since.
pub fn replaced_program(pid: Pid) -> Option<String> {
    let path = fs::read_link(format!("/proc/{pid}/exe")).ok()?;
    path.to_str()?.strip_suffix(" (deleted)").map(str::to_owned)
}
