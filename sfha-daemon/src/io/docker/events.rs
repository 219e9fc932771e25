//! What has happened to containers.

use std::io;

use jiff::Timestamp;
use reqwest::Method;
use serde_json::{Value, json};
use tokio::io::{AsyncBufRead, AsyncBufReadExt as _};

use super::http::{reader, request, send};
use super::{ANSWER_TIMEOUT, Container, PROJECT_LABEL, call, escaped};

/// SIGHUP, SIGUSR1 and SIGUSR2, by which tools ask a program to read its settings or to reopen its logs.
const HARMLESS_SIGNALS: [&str; 3] = ["1", "10", "12"];

/// Tells when the containers of a project have changed.
pub struct Changes<R>(R);

/// Follows the containers of the project with that name.
pub async fn changes(project: &str) -> io::Result<Changes<impl AsyncBufRead + Unpin + use<>>> {
    let events = ["create", "start", "die", "destroy", "pause", "unpause", "health_status"];
    let filter =
        json!({"type": ["container"], "label": [format!("{PROJECT_LABEL}={project}")], "event": events});
    let request = request(Method::GET, &format!("/events?filters={}", escaped(&filter.to_string())))?;
    let answer = tokio::time::timeout(ANSWER_TIMEOUT, send(request)).await??;
    Ok(Changes(reader(answer.ok_or(io::ErrorKind::NotFound)?)))
}

impl<R: AsyncBufRead + Unpin> Changes<R> {
    /// Waits for one change or several. Fails once Docker has stopped.
    pub async fn next(&mut self) -> io::Result<()> {
        let length = self.0.fill_buf().await?.len();
        self.0.consume(length);
        if length == 0 { Err(io::ErrorKind::UnexpectedEof.into()) } else { Ok(()) }
    }
}

impl Container {
    /// Whether a client of Docker has stopped or killed the container since its last start. A Docker that shuts down
    /// does that, too, but accepts no connection meanwhile, and its successor has forgotten it.
    pub async fn was_asked_to_stop(&self) -> io::Result<bool> {
        let filter = json!({"container": [self.id], "event": ["kill", "stop"]}).to_string();
        let [since, until] = [self.state.started_at.parse().unwrap_or_default(), Timestamp::now()]
            .map(|it: Timestamp| format!("{}.{:09}", it.as_second().max(0), it.subsec_nanosecond()));
        let path = format!("/events?since={since}&until={until}&filters={}", escaped(&filter));
        let events = call(Method::GET, &path, "", ANSWER_TIMEOUT).await?.unwrap_or_default();
        let stops =
            |it: Value| !HARMLESS_SIGNALS.iter().any(|signal| it["Actor"]["Attributes"]["signal"] == *signal);
        Ok(events.lines().flat_map(serde_json::from_str).any(stops))
    }
}
