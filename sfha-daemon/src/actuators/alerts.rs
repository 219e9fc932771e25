//! Makes one attempt to send one alert to one target. No error quotes the URL or the text of the target's answer.

mod mail;

use std::time::Duration;

use reqwest::header::{CONTENT_TYPE, RETRY_AFTER};
use reqwest::{Client, RequestBuilder, StatusCode, Url};
use serde_json::{Value, json};
use sfha_carriers::client::{http_client, read_body};
use sfha_config::alerts::Target;
use sfha_core::alerts::Waiting;
use sfha_core::state::command::rfc3339;
use sfha_proto::alert::{CHAT_MOVED, Occasion, TargetKind, UNKNOWN_TO_MONITOR};
use sfha_proto::status::CheckError;
use tokio::time::{Instant, timeout};

use super::probes::http;

pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);

/// How long a target that has accepted the connection may take for one answer. It may act on the message even later.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(120);

/// A connection that ends this soon counts as refused. Docker's proxy accepts one while its container does not listen.
const REFUSAL_TIME: Duration = Duration::from_secs(5);

/// The time limit for all the answers of one attempt.
pub const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(300);

/// Limits for the body of an answer. Without it, the status alone counts.
const BODY_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_BODY_BYTES: usize = 4096;

const MAX_RETRY_AFTER_S: u64 = 3600;

/// ntfy turns more than 4096 bytes into an attachment, and Telegram refuses more than 4096 characters.
const MAX_TEXT_BYTES: usize = 3800;

/// Discord takes Slack's format, but only 2000 characters.
const MAX_CHAT_BYTES: usize = 1990;

#[derive(Debug)]
pub struct NotSent {
    pub error: CheckError,
    /// How long the target has asked to wait before the next attempt.
    pub pause: Duration,
    pub extent: Extent,
}

/// Whether a failure concerns the whole target or only one message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    Target,
    /// The target has refused this message, but may accept the next one.
    Message,
    /// The message has arrived, and is not sent again. But the target's URL has a recipient that fails, or an old chat.
    Address,
    /// The target was handed the message, and has not answered. It may have the message.
    Answer,
}

impl From<CheckError> for NotSent {
    fn from(error: CheckError) -> Self {
        Self { error, pause: Duration::ZERO, extent: Extent::Target }
    }
}

impl NotSent {
    fn unanswered(error: CheckError) -> Self {
        Self { extent: Extent::Answer, ..error.into() }
    }
}

/// Sends the `alert` to the target, or a heartbeat if `alert` is `None`. Gives up after `limit`.
pub async fn send(
    target: &Target,
    cluster: &str,
    alert: Option<&Waiting>,
    limit: Duration,
) -> Result<(), NotSent> {
    let attempt = async {
        match target {
            Target::Mail(server) => mail::send(server.clone(), cluster, alert.ok_or(CheckError::Url)?).await,
            Target::Http { kind, url } => {
                // Building a client reads the system's certificates, which can change at any time.
                let client = tokio::task::spawn_blocking(client).await.map_err(|_| CheckError::Killed)??;
                let url = Url::parse(url.reveal()).map_err(|_| CheckError::Url)?;
                match alert.filter(|_| *kind != TargetKind::Heartbeat) {
                    Some(alert) => post(&client, kind, url, cluster, alert).await,
                    None => call(client.get(url)).await?.outcome(),
                }
            }
        }
    };
    timeout(limit, attempt).await.map_err(|_| NotSent::unanswered(CheckError::TimedOut))?
}

fn client() -> Result<Client, CheckError> {
    let builder = http_client().pool_max_idle_per_host(0);
    builder.connect_timeout(CONNECT_TIMEOUT).timeout(ANSWER_TIMEOUT).build().map_err(http::failure)
}

/// Sends the message. If Telegram answers that the group has a new id, as it does once the group has become a
/// supergroup, the message goes there.
async fn post(
    client: &Client,
    kind: &TargetKind,
    url: Url,
    cluster: &str,
    alert: &Waiting,
) -> Result<(), NotSent> {
    let answer = call(request(client, kind, url.clone(), cluster, alert)).await?;
    let Some(chat) = answer.parameter("migrate_to_chat_id").filter(|_| *kind == TargetKind::Telegram) else {
        return answer.outcome();
    };
    let mut moved = url.clone();
    let others = url.query_pairs().filter(|(key, _)| key != "chat_id");
    moved.query_pairs_mut().clear().extend_pairs(others).append_pair("chat_id", &chat.to_string());
    call(request(client, kind, moved, cluster, alert)).await?.outcome()?;
    Err(NotSent { extent: Extent::Address, ..CheckError::Other(format!("{CHAT_MOVED}{chat}")).into() })
}

fn request(
    client: &Client,
    kind: &TargetKind,
    mut url: Url,
    cluster: &str,
    alert: &Waiting,
) -> RequestBuilder {
    let (title, text) = (&alert.message.title, &alert.message.text);
    let whole = format!("{title}\n\n{text}");
    let body = match kind {
        TargetKind::Ntfy => {
            // The title goes into the query, because a header can only hold ASCII.
            url.query_pairs_mut().append_pair("title", title);
            if alert.occasion == Occasion::Begin && url.query_pairs().all(|(key, _)| key != "priority") {
                url.query_pairs_mut().append_pair("priority", "high");
            }
            return client
                .post(url)
                .header(CONTENT_TYPE, "text/plain; charset=utf-8")
                .body(cut(text, MAX_TEXT_BYTES));
        }
        TargetKind::Slack => {
            // `@` is defused too, or Mattermost and Discord would notify everybody at `@all` or `@everyone`.
            let escaped = whole
                .replace('&', "&amp;")
                .replace('<', "&lt;")
                .replace('>', "&gt;")
                .replace('@', "@\u{200b}");
            json!({"text": cut(&escaped, MAX_CHAT_BYTES), "mrkdwn": false, "unfurl_links": false})
        }
        TargetKind::Telegram => {
            // Without `parse_mode`, no character is markup.
            let mut body = Value::from_iter(url.query_pairs().filter(|(key, _)| key != "parse_mode"));
            body["text"] = cut(&whole, MAX_TEXT_BYTES).into();
            url.set_query(None);
            body
        }
        _ => json!({
            "schema": sfha_proto::SCHEMA,
            "incident": alert.id,
            "occasion": alert.occasion,
            "cluster": cluster,
            "node": alert.message.node,
            "time": rfc3339(alert.message.written),
            "troubles": alert.troubles,
            "title": title,
            "text": text,
        }),
    };
    client.post(url).json(&body)
}

fn cut(text: &str, bytes: usize) -> String {
    if text.len() <= bytes {
        text.to_owned()
    } else {
        format!("{}…", &text[..text.floor_char_boundary(bytes)])
    }
}

async fn call(request: RequestBuilder) -> Result<Answer, NotSent> {
    let begun = Instant::now();
    let mut response = request.send().await.map_err(|error| {
        match error.is_connect() || error.is_builder() || begun.elapsed() < REFUSAL_TIME {
            true => http::failure(error).into(),
            false => NotSent::unanswered(http::failure(error)),
        }
    })?;
    let body = timeout(BODY_TIMEOUT, read_body(&mut response, MAX_BODY_BYTES)).await;
    Ok(Answer {
        status: response.status(),
        retry_after: response.headers().get(RETRY_AFTER).and_then(|it| it.to_str().ok()?.parse().ok()),
        body: body.ok().and_then(Result::ok).flatten().unwrap_or_default(),
    })
}

struct Answer {
    status: StatusCode,
    /// In seconds.
    retry_after: Option<u64>,
    body: Vec<u8>,
}

impl Answer {
    /// A number with which Telegram explains a refusal.
    fn parameter(&self, name: &str) -> Option<i64> {
        serde_json::from_slice::<Value>(&self.body).ok()?["parameters"][name].as_i64()
    }

    fn outcome(&self) -> Result<(), NotSent> {
        let extent = match self.status.as_u16() {
            // That is how Healthchecks.io answers for a check that does not exist.
            200 if self.body.trim_ascii() == b"OK (not found)" => {
                return Err(CheckError::from(UNKNOWN_TO_MONITOR).into());
            }
            200..300 => return Ok(()),
            400 | 413 | 422 => Extent::Message,
            // A proxy has given up waiting for the target. Cloudflare has a status of its own for that.
            504 | 524 => Extent::Answer,
            _ => Extent::Target,
        };
        let seconds = self.retry_after.or_else(|| self.parameter("retry_after")?.try_into().ok());
        Err(NotSent {
            error: CheckError::Other(format!("status-{}", self.status.as_u16())),
            pause: Duration::from_secs(seconds.unwrap_or(0).min(MAX_RETRY_AFTER_S)),
            extent,
        })
    }
}

#[cfg(test)]
mod tests;
