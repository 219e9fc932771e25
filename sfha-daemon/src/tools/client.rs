//! A connection to the daemon of this node.

use std::path::Path;

use serde::de::DeserializeOwned;
use serde_json::Value;
use sfha_proto::message::{Greeting, Outcome, RequestLine, ServerLine};
use sfha_proto::{ErrorCode, Failure, codec};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::net::UnixStream;

pub struct Client {
    lines: Lines<BufReader<UnixStream>>,
    last_id: u64,
    /// Of the daemon.
    pub version: String,
}

impl Client {
    /// `None` if no daemon answers.
    pub async fn open(socket: &Path) -> Option<Self> {
        let mut lines = BufReader::new(UnixStream::connect(socket).await.ok()?).lines();
        let greeting: Greeting = codec::decode(lines.next_line().await.ok()??.as_bytes()).ok()?;
        Some(Self { lines, last_id: 0, version: greeting.sfha })
    }

    /// # Errors
    /// The daemon's, or `no-daemon` if there is no valid answer.
    pub async fn ask<T: DeserializeOwned>(&mut self, method: &str, params: Value) -> Result<T, Failure> {
        match self.exchange(method, params).await.ok_or(ErrorCode::NoDaemon)? {
            Outcome::Result(value) => serde_json::from_value(value).map_err(|_| ErrorCode::NoDaemon.into()),
            Outcome::Error(failure) => Err(failure),
        }
    }

    async fn exchange(&mut self, method: &str, params: Value) -> Option<Outcome> {
        self.last_id += 1;
        let request = RequestLine { id: self.last_id, method: method.to_owned(), params };
        self.lines.get_mut().write_all(&codec::encode(&request).ok()?).await.ok()?;
        loop {
            let line = self.lines.next_line().await.ok()??;
            if let ServerLine::Response(response) = codec::decode(line.as_bytes()).ok()?
                && response.id == Some(self.last_id)
            {
                return Some(response.outcome);
            }
        }
    }
}
