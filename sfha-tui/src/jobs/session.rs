//! How a job reaches the daemon, and the operator who waits for it.

use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use sfha_proto::SOCKET_PATH;
use sfha_proto::message::method;
use sfha_proto::status::ClusterStatus;

use crate::client::Connection;
use crate::demo::Caller;
use crate::text::problem::Problem;
use crate::text::words::{Sentence, Tone};

/// Time limit of a request that changes nothing.
pub const READ_TIMEOUT: Duration = Duration::from_secs(10);

/// Time limit of a change, which every member writes to its disk.
pub const CHANGE_TIMEOUT: Duration = Duration::from_secs(30);

/// The daemon gives up earlier: services may take ten minutes.
pub const MOVE_TIMEOUT: Duration = Duration::from_secs(620);

/// The timeout of a request for which the daemon looks at each file of the folders to replicate. Before it applies a
/// config file, the daemon also copies these files.
pub const SURVEY_TIMEOUT: Duration = Duration::from_secs(24 * 3600);

#[derive(Clone)]
pub enum Daemon {
    Socket(PathBuf),
    Demo(Caller),
}

pub struct Session {
    daemon: Daemon,
    progress: Box<dyn Fn(Sentence)>,
}

impl Session {
    pub fn new(daemon: Daemon, progress: impl Fn(Sentence) + 'static) -> Self {
        Self { daemon, progress: Box::new(progress) }
    }

    pub fn progress(&self, tone: Tone, text: String) {
        (self.progress)((tone, text));
    }

    pub fn is_demo(&self) -> bool {
        matches!(self.daemon, Daemon::Demo(_))
    }

    /// systemd manages only the daemon at the default socket.
    pub fn has_unit(&self) -> bool {
        matches!(&self.daemon, Daemon::Socket(path) if path == Path::new(SOCKET_PATH))
    }

    pub async fn call<T: DeserializeOwned>(
        &self,
        method: &'static str,
        params: &impl Serialize,
        limit: Duration,
    ) -> Result<T, Problem> {
        match &self.daemon {
            Daemon::Socket(path) => {
                Ok(Connection::open(path).await?.call(method, params, limit, drop).await?)
            }
            Daemon::Demo(caller) => {
                caller.call(method, params).await.map_err(|error| Problem::from(error).of_demo())
            }
        }
    }

    /// Sends a change whose result has no content.
    pub async fn change(&self, method: &'static str, params: &impl Serialize) -> Result<(), Problem> {
        self.call::<Value>(method, params, CHANGE_TIMEOUT).await.map(drop)
    }

    pub async fn status(&self) -> Result<ClusterStatus, Problem> {
        self.call(method::STATUS, &json!({}), READ_TIMEOUT).await
    }
}
