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

/// Follows the containers of the project with that name, or all containers.
pub async fn changes(project: Option<&str>) -> io::Result<Changes<impl AsyncBufRead + Unpin + use<>>> {
    let events = ["create", "start", "die", "destroy", "pause", "unpause", "health_status"];
    let labels = Vec::from_iter(project.map(|it| format!("{PROJECT_LABEL}={it}")));
    let filter = json!({"type": ["container"], "label": labels, "event": events});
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
        let stops = |it: &Value| {
            !HARMLESS_SIGNALS.iter().any(|signal| it["Actor"]["Attributes"]["signal"] == *signal)
        };
        Ok(self
            .since_start(&json!({"container": [self.id], "event": ["kill", "stop"]}))
            .await?
            .iter()
            .any(stops))
    }

    /// Whether the container has ended with an error, although nobody has asked it to stop.
    /// One that has ended with an earlier Docker does not count.
    pub async fn has_crashed(&self) -> io::Result<bool> {
        let ends = json!({"container": [self.id], "event": ["die"]});
        Ok(self.state.exit_code != 0
            && !self.was_asked_to_stop().await?
            && !self.since_start(&ends).await?.is_empty())
    }

    /// Whether a prune has removed this container. `None` while that is not known: Docker reports a prune at its end.
    pub async fn was_pruned(&self) -> io::Result<Option<bool>> {
        let filter = json!({"type": ["container", "network"], "event": ["destroy", "prune"]});
        Ok(is_pruned(&self.id, &self.since_start(&filter).await?))
    }

    async fn since_start(&self, filter: &Value) -> io::Result<Vec<Value>> {
        let [since, until] = [self.state.started_at.parse().unwrap_or_default(), Timestamp::now()]
            .map(|it: Timestamp| format!("{}.{:09}", it.as_second().max(0), it.subsec_nanosecond()));
        let path = format!("/events?since={since}&until={until}&filters={}", escaped(&filter.to_string()));
        let events = call(Method::GET, &path, "", ANSWER_TIMEOUT).await?.unwrap_or_default();
        Ok(events.lines().flat_map(serde_json::from_str).collect())
    }
}

/// A prune removes containers, and then reports itself. `compose down` goes on with the project's network instead.
fn is_pruned(id: &str, events: &[Value]) -> Option<bool> {
    let mut later = events.iter().skip_while(|it| it["Actor"]["ID"] != id);
    later
        .find(|it| it["Type"] != "container" || it["Action"] != "destroy")
        .map(|it| it["Type"] == "container")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_removal_that_ends_in_a_prune_is_one() {
        for (story, expected) in [
            (
                "container:destroy:own container:destroy:other container:prune: network:destroy:net",
                Some(true),
            ),
            ("container:destroy:own network:destroy:net container:prune:", Some(false)),
            ("container:prune: container:destroy:own container:destroy:other", None),
            ("container:prune:", None),
        ] {
            let event = |text: &str| {
                let parts = Vec::from_iter(text.split(':'));
                json!({"Type": parts[0], "Action": parts[1], "Actor": {"ID": parts[2]}})
            };
            assert_eq!(is_pruned("own", &Vec::from_iter(story.split(' ').map(event))), expected, "{story}");
        }
    }
}
