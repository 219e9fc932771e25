//! `sfhad run-driver`: runs the programs that the daemon sends, one at a time, and ends with their connection.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::os::fd::AsFd as _;
use std::process::Stdio;

use serde::{Deserialize, Serialize};
use tokio::io::{
    AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
};
use tokio::net::UnixStream;
use tracing::info;

use crate::actuators::child::{self, Running};

/// A longer line is read in pieces.
const MAX_LINE_BYTES: u64 = 64 << 10;

/// So much of a line goes into the status.
const MAX_SHOWN_CHARS: usize = 200;

/// Most lines in [`Ended::earlier`].
const MAX_EARLIER_LINES: usize = 32;

#[derive(Serialize, Deserialize)]
pub struct Program {
    pub path: String,
    pub arguments: Vec<String>,
    pub environment: BTreeMap<String, String>,
    /// Hidden in what it prints.
    pub secrets: Vec<String>,
    /// Its error output goes to the journal.
    pub is_logged: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub enum Reply {
    Progress(u8),
    Ended(Ended),
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Ended {
    pub status: Option<u8>,
    /// The last line of its output.
    pub output: String,
    /// The lines just before it.
    #[serde(default)]
    pub earlier: Vec<String>,
    /// The last line of its error output, or how it ended.
    pub complaint: String,
}

/// Serves the socket that is its standard input.
///
/// # Errors
/// That is no socket, or what arrives is no program.
pub async fn serve() -> anyhow::Result<()> {
    let socket = std::os::unix::net::UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    socket.set_nonblocking(true)?;
    let (requests, mut replies) = UnixStream::from_std(socket)?.into_split();
    let mut requests = BufReader::new(requests).lines();
    while let Ok(Some(line)) = requests.next_line().await {
        let program: Program = serde_json::from_str(&line)?;
        let ended = tokio::select! {
            ended = program.run(&mut replies) => ended,
            _ = requests.next_line() => break,
        };
        if send(&mut replies, &Reply::Ended(ended)).await.is_err() {
            break;
        }
    }
    Ok(())
}

pub async fn send(to: &mut (impl AsyncWrite + Unpin), message: &impl Serialize) -> io::Result<()> {
    to.write_all((serde_json::to_string(message)? + "\n").as_bytes()).await
}

impl Program {
    /// Runs the driver. Its progress goes to `replies`.
    pub async fn run(&self, replies: &mut (impl AsyncWrite + Unpin)) -> Ended {
        let failed = |error| Ended {
            status: None,
            output: String::new(),
            earlier: Vec::new(),
            complaint: format!("{}: {error}", self.path),
        };
        self.try_to_run(replies).await.unwrap_or_else(failed)
    }

    async fn try_to_run(&self, replies: &mut (impl AsyncWrite + Unpin)) -> io::Result<Ended> {
        let mut command = child::command(&self.path, None);
        command.args(&self.arguments).envs(&self.environment);
        let mut running =
            Running::start(command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()))?;
        let (mut stdout, mut stderr) = (
            running.child.stdout.take().map(BufReader::new),
            running.child.stderr.take().map(BufReader::new),
        );
        let output = async {
            let mut lines = VecDeque::new();
            while let Some(line) = self.next_line(&mut stdout).await {
                let percent = line.strip_suffix('%').and_then(|number| number.parse().ok());
                if let Some(percent) =
                    percent.filter(|percent| *percent <= 100 && lines.back() != Some(&line))
                {
                    send(replies, &Reply::Progress(percent)).await?;
                }
                lines.drain(..lines.len().saturating_sub(MAX_EARLIER_LINES));
                lines.push_back(line);
            }
            Ok((lines.pop_back().unwrap_or_default(), lines.into()))
        };
        let complaint = async {
            let mut last = None;
            while let Some(line) = self.next_line(&mut stderr).await {
                if self.is_logged {
                    info!("{line}");
                }
                last = Some(line);
            }
            Ok(last)
        };
        let status = async move {
            let status = running.child.wait().await;
            // What it has left behind would keep the pipes open.
            drop(running);
            status
        };
        let (status, (output, earlier), complaint) = tokio::try_join!(status, output, complaint)?;
        let complaint = complaint.unwrap_or_else(|| status.to_string());
        Ok(Ended { status: status.code().and_then(|code| code.try_into().ok()), output, earlier, complaint })
    }

    /// The next line that is not empty, fit to be shown.
    async fn next_line(&self, from: &mut Option<BufReader<impl AsyncRead + Unpin>>) -> Option<String> {
        let mut bytes = Vec::new();
        while bytes.trim_ascii().is_empty() {
            bytes.clear();
            from.as_mut()?
                .take(MAX_LINE_BYTES)
                .read_until(b'\n', &mut bytes)
                .await
                .ok()
                .filter(|count| *count > 0)?;
        }
        let line = String::from_utf8_lossy(bytes.trim_ascii()).into_owned();
        let line = self.secrets.iter().fold(line, |line, secret| line.replace(secret, "***"));
        Some(line.replace(char::is_control, " ").chars().take(MAX_SHOWN_CHARS).collect())
    }
}
