//! Commands that replace this process with another program.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::LazyLock;

use crate::model::units::UNIT;
use crate::text::problem::Problem;

pub static DAEMON: LazyLock<String> = LazyLock::new(|| sfha_proto::program_path("sfhad"));

/// Replaces this process with the daemon. Returns only if that fails.
pub fn daemon(args: &[OsString]) -> Problem {
    let error = Command::new(&*DAEMON).args(args).exec();
    Problem::program(&DAEMON, &error)
}

/// Replaces this process with journalctl. Returns only if that fails.
pub fn logs(follow: bool, json: bool) -> Problem {
    let mut command = Command::new("journalctl");
    command.args(["--unit", UNIT, "--lines", "200"]);
    if follow {
        command.arg("--follow");
    }
    if json {
        command.args(["--output", "json", "--no-pager"]);
    }
    Problem::program("journalctl", &command.exec())
}
