//! Probes with a program: exit status 0 is success. No shell is involved. Background processes of the program end
//! with it, unless they have left its process group.

use std::process::Stdio;

use sfha_proto::status::CheckError;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tracing::{debug, warn};

use crate::actuators::child::{self, Account, Running};

/// Longest part of the standard error that is logged, in bytes.
pub(crate) const MAX_OUTPUT_BYTES: usize = 1024;

/// Runs a program as root or as another user. It is killed when the future is dropped.
pub async fn run(command: &[String], user: Option<&str>) -> Result<(), CheckError> {
    feed(command, user, Vec::new()).await
}

/// The same with this standard input.
pub async fn feed(command: &[String], user: Option<&str>, input: Vec<u8>) -> Result<(), CheckError> {
    let Some((program, arguments)) = command.split_first() else { return Err(CheckError::Program) };
    let account = match user {
        Some(user) => Some(account(user).await?),
        None => None,
    };
    let mut command = child::command(program, account);
    command
        .args(arguments)
        .stdin(if input.is_empty() { Stdio::null() } else { Stdio::piped() })
        .stdout(Stdio::null())
        .stderr(Stdio::piped());
    let mut running = Running::start(&mut command).map_err(|error| {
        warn!(program, %error, "cannot run the program");
        CheckError::Program
    })?;
    let stdin = running.child.stdin.take();
    let feeding = async move {
        if let Some(mut stdin) = stdin {
            // Fails if the program does not read its input.
            let _ = stdin.write_all(&input).await;
        }
        // The input is closed here, so that the program sees its end.
        std::future::pending::<()>().await;
    };
    let mut output = Vec::new();
    let status = match running.child.stderr.take() {
        None => tokio::select! {
            status = running.child.wait() => status,
            () = feeding => return Err(CheckError::Program),
        },
        Some(mut stderr) => {
            let listening = async {
                let mut buffer = [0; MAX_OUTPUT_BYTES];
                // Read to the end, so that the program never blocks.
                while let Ok(count @ 1..) = stderr.read(&mut buffer).await {
                    let room = MAX_OUTPUT_BYTES - output.len();
                    output.extend_from_slice(&buffer[..count.min(room)]);
                }
                // A background process may keep the pipe open: only the end of the program counts.
                std::future::pending::<()>().await;
            };
            tokio::select! {
                status = running.child.wait() => status,
                () = feeding => return Err(CheckError::Program),
                () = listening => return Err(CheckError::Program),
            }
        }
    };
    match status {
        Ok(status) if status.success() => Ok(()),
        Ok(status) => {
            debug!(program, output = %String::from_utf8_lossy(&output), "program failed");
            Err(status.code().map_or(CheckError::Killed, |code| CheckError::Other(format!("exit-{code}"))))
        }
        Err(error) => {
            warn!(program, %error, "cannot wait for the program");
            Err(CheckError::Program)
        }
    }
}

async fn account(user: &str) -> Result<Account, CheckError> {
    let error = match Account::find(user).await {
        Ok(Some(account)) => return Ok(account),
        Ok(None) => "no such user".to_owned(),
        Err(error) => error.to_string(),
    };
    warn!(user, error, "cannot run a program as this user");
    Err(CheckError::User)
}
