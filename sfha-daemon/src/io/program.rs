//! Runs programs of the system.

use std::process::Stdio;
use std::time::Duration;

use tokio::process::Command;

/// What a program prints, in English.
///
/// # Errors
/// Why it did not run, or the last line of its error output.
pub async fn output(words: &[impl AsRef<str>], limit: Duration) -> Result<String, String> {
    let mut words = words.iter().map(AsRef::as_ref);
    let mut command = Command::new(words.next().unwrap_or_default());
    // Only system folders: `PATH` may contain folders of users.
    command.args(words).env_clear().env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin");
    let output = tokio::time::timeout(limit, command.stdin(Stdio::null()).kill_on_drop(true).output()).await;
    let output = output.map_err(|error| error.to_string())?.map_err(|error| error.to_string())?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let errors = String::from_utf8_lossy(&output.stderr);
    Err(errors.trim().lines().last().map_or_else(|| output.status.to_string(), str::to_owned))
}
