//! Asks `sfha describe` for sentences, since the daemon itself has none.

use std::process::Stdio;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::child::{self, Running};

const MAX_TEXT_BYTES: u64 = 8192;

/// Returns the text for a `document`, in the language of this machine unless the document names one.
pub async fn describe(options: &[&str], document: &[u8]) -> Option<String> {
    let mut command = child::command(sfha_proto::program_path("sfha"), None);
    let language = ["SFHA_LANG", "LC_ALL", "LC_MESSAGES", "LANG"];
    command
        .env_remove("LANG")
        .envs(language.into_iter().filter_map(|name| Some((name, std::env::var_os(name)?))));
    command.arg("describe").args(options).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut running = Running::start(&mut command).ok()?;
    running.child.stdin.take()?.write_all(document).await.ok()?;
    let mut bytes = Vec::new();
    running.child.stdout.take()?.take(MAX_TEXT_BYTES).read_to_end(&mut bytes).await.ok()?;
    Some(String::from_utf8_lossy(&bytes).trim().to_owned()).filter(|it| !it.is_empty())
}
