//! What runs on this node: services that could be protected, and the log and the containers of one that is.
//!
//! Each question is answered by a process, `sfhad inspect`. The daemon's thread renews leases, and must neither search
//! megabytes of text nor wait for a disk.

use std::io::{Read as _, Write as _};
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use sfha_proto::{ErrorCode, Failure};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use zeroize::Zeroizing;

use crate::actuators::{child, driver};
use crate::io::systemd::Systemd;

pub(crate) mod addresses;
mod containers;
pub(crate) mod find;
pub(crate) mod jobs;
pub(crate) mod log;

pub(crate) const TIMEOUT: Duration = Duration::from_secs(10);

/// The rest of an answer does not wait longer for Docker's list of containers.
const DOCKER_TIMEOUT: Duration = Duration::from_secs(2);

/// The processes that run at a time.
static TURNS: Semaphore = Semaphore::const_new(4);

#[derive(Serialize, Deserialize)]
pub(crate) enum Task {
    Find(find::Taken),
    Log(log::Subject, log::Range),
    Containers { unit: String },
}

impl Task {
    pub(crate) async fn run<T: DeserializeOwned>(&self, systemd: &Systemd) -> Result<T, Failure> {
        match timeout(TIMEOUT, self.in_subprocess(systemd)).await {
            Ok(outcome) => outcome.map_err(|error| crate::error::internal("sfhad inspect", &*error)),
            Err(_) => Err(Failure::new(ErrorCode::TimedOut)
                .with("what", "inspect")
                .with("seconds", TIMEOUT.as_secs())),
        }
    }

    async fn in_subprocess<T: DeserializeOwned>(&self, systemd: &Systemd) -> Result<T> {
        let _turn = TURNS.acquire().await?;
        let (own, other) = UnixStream::pair()?;
        let _process = if let Self::Find(_) = self {
            // The daemon's sandbox hides which sockets other processes have.
            let unit = format!("sfha-find-{:08x}.service", getrandom::u32()?);
            systemd.spawn_helper(&unit, vec![driver::sfhad(), "inspect".to_owned()], other.into()).await?;
            None
        } else {
            Some(child::Running::start(
                child::command(driver::sfhad(), None).arg("inspect").stdin(OwnedFd::from(other)),
            )?)
        };
        own.set_nonblocking(true)?;
        let (mut stream, mut answer) = (tokio::net::UnixStream::from_std(own)?, Vec::new());
        stream.write_all(&Zeroizing::new(serde_json::to_vec(self)?)).await?;
        stream.shutdown().await?;
        stream.read_to_end(&mut answer).await?;
        serde_json::from_slice::<Result<T, String>>(&answer)
            .context("no answer")?
            .map_err(|cause| anyhow!(cause))
    }

    async fn carry_out(self) -> Result<serde_json::Value> {
        Ok(match self {
            Self::Find(taken) => serde_json::to_value(find::candidates(taken).await?),
            Self::Log(subject, range) => serde_json::to_value(log::read(&subject, &range).await?),
            Self::Containers { unit } => serde_json::to_value(containers::described(&unit).await),
        }?)
    }
}

/// Carries out the task that the daemon sends on standard input, which is a socket.
///
/// # Errors
/// The daemon has sent none, or waits no longer.
pub async fn serve() -> Result<()> {
    // Ends this process if a call blocks.
    nix::unistd::alarm::set(u32::try_from(TIMEOUT.as_secs())? + 1);
    let mut stream = UnixStream::from(std::io::stdin().as_fd().try_clone_to_owned()?);
    let mut task = Zeroizing::new(Vec::new());
    stream.read_to_end(&mut task)?;
    let outcome = serde_json::from_slice::<Task>(&task)?.carry_out().await;
    stream.write_all(&serde_json::to_vec(&outcome.map_err(|error| format!("{error:#}")))?)?;
    // systemd has a copy of the socket.
    Ok(stream.shutdown(std::net::Shutdown::Write)?)
}
