//! Runs `sfhad` and other programs.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::{Command, Output, Stdio};
use std::sync::LazyLock;

use serde::Serialize;
use serde_json::Value;
use sfha_proto::{ErrorCode, Failure};

use crate::model::units::UNIT;
use crate::text::i18n::{self, Lang};
use crate::text::problem::Problem;

pub static DAEMON: LazyLock<String> = LazyLock::new(|| sfha_proto::program_path("sfhad"));

/// Replaces this process with the daemon. Returns only if that fails.
pub fn daemon(args: &[OsString]) -> Problem {
    let language = if i18n::current() == Lang::English { "en" } else { "fr" };
    let error = Command::new(&*DAEMON).args(args).env("SFHA_LANG", language).exec();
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

/// The document that `sfhad` prints, or its error.
pub fn answer(command: &mut Command) -> Result<Value, Problem> {
    let output =
        command.stderr(Stdio::piped()).output().map_err(|error| Problem::program(&DAEMON, &error))?;
    read_answer(&output)
}

/// The same with a document on standard input, where other users cannot see it.
pub fn answer_to(command: &mut Command, input: &impl Serialize) -> Result<Value, Problem> {
    let mut run = || {
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        // If `sfhad` has ended early, its output says why.
        drop(child.stdin.take().map(|stdin| serde_json::to_writer(stdin, input)));
        child.wait_with_output()
    };
    read_answer(&run().map_err(|error| Problem::program(&DAEMON, &error))?)
}

fn read_answer(output: &Output) -> Result<Value, Problem> {
    let Ok(mut document) = serde_json::from_slice::<Value>(&output.stdout) else {
        let stderr = String::from_utf8_lossy(&output.stderr);
        let cause = stderr.lines().last().unwrap_or("?").trim().to_owned();
        return Err(Failure::new(ErrorCode::Internal)
            .with("what", DAEMON.as_str())
            .with("cause", cause)
            .into());
    };
    let error = document.get_mut("error").map(Value::take);
    match error.and_then(|error| serde_json::from_value::<Failure>(error).ok()) {
        Some(failure) => Err(failure.into()),
        None => Ok(document),
    }
}
