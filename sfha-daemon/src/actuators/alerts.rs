//! Makes one attempt to send one alert to one target. No error quotes the URL or the target's answer.

mod mail;

use std::time::Duration;

use reqwest::header::{CONTENT_TYPE, RETRY_AFTER};
use reqwest::{Client, RequestBuilder, StatusCode, Url};
use serde_json::{Value, json};
use sfha_config::alerts::Target;
use sfha_core::alerts::Waiting;
use sfha_core::state::command::rfc3339;
use sfha_proto::alert::{Occasion, TargetKind};
use sfha_proto::status::CheckError;

use super::probes::http;

const TIMEOUT: Duration = Duration::from_secs(15);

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
    /// Only some recipients of a mail have failed. The others have the message, so it is not sent again.
    SomeRecipients,
}

impl From<CheckError> for NotSent {
    fn from(error: CheckError) -> Self {
        Self { error, pause: Duration::ZERO, extent: Extent::Target }
    }
}

/// Sends the `alert` to the target, or a heartbeat if `alert` is `None`.
pub async fn send(target: &Target, cluster: &str, alert: Option<&Waiting>) -> Result<(), NotSent> {
    let attempt = async {
        match target {
            Target::Mail(server) => {
                mail::send(server.clone(), alert.ok_or(CheckError::Url)?.message.clone()).await
            }
            Target::Http { kind, url } => {
                // Building a client reads the system's certificates, which can change at any time.
                let client = tokio::task::spawn_blocking(|| http::client(None))
                    .await
                    .map_err(|_| CheckError::Killed)??;
                let url = Url::parse(url.reveal()).map_err(|_| CheckError::Url)?;
                call(match alert.filter(|_| *kind != TargetKind::Heartbeat) {
                    Some(alert) => request(&client, kind, url, cluster, alert),
                    None => client.get(url),
                })
                .await
            }
        }
    };
    tokio::time::timeout(TIMEOUT, attempt).await.map_err(|_| CheckError::TimedOut)?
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

async fn call(request: RequestBuilder) -> Result<(), NotSent> {
    let mut answer = request.send().await.map_err(http::failure)?;
    let status = answer.status();
    if status.is_success() {
        return Ok(());
    }
    let mut seconds = answer.headers().get(RETRY_AFTER).and_then(|it| it.to_str().ok()?.parse().ok());
    if status == StatusCode::TOO_MANY_REQUESTS && seconds.is_none() {
        // Telegram gives the pause in the body instead of a header.
        let body = answer.chunk().await.ok().flatten().unwrap_or_default();
        seconds =
            serde_json::from_slice::<Value>(&body).unwrap_or_default()["parameters"]["retry_after"].as_u64();
    }
    Err(NotSent {
        error: CheckError::Other(format!("status-{}", status.as_u16())),
        pause: Duration::from_secs(seconds.unwrap_or(0).min(MAX_RETRY_AFTER_S)),
        extent: if matches!(status.as_u16(), 400 | 413 | 422) { Extent::Message } else { Extent::Target },
    })
}

#[cfg(test)]
mod tests {
    use sfha_core::alerts::Message;
    use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
    use tokio::net::TcpListener;

    use super::*;

    /// The outcome of a request to a receiver that answers with this status, which headers may follow, and this body.
    async fn answered(head: &str, body: &str) -> Result<(), NotSent> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let request = http::client(None).unwrap().get(format!("http://{}/", listener.local_addr().unwrap()));
        let receiver = async {
            let mut lines = BufReader::new(listener.accept().await.unwrap().0).lines();
            while lines.next_line().await.unwrap().is_some_and(|line| !line.is_empty()) {}
            let answer = format!("HTTP/1.1 {head}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
            lines.get_mut().write_all(answer.as_bytes()).await.unwrap();
        };
        tokio::join!(call(request), receiver).0
    }

    #[tokio::test]
    async fn a_refusal_gives_the_pause_that_each_service_asks_for_and_spares_the_next_message() {
        let telegram = r#"{"ok":false,"error_code":429,"parameters":{"retry_after":35}}"#;
        let ntfy = r#"{"code":42901,"http":429,"error":"limit reached"}"#;
        for (head, body, seconds, extent) in [
            ("429 Too Many Requests\r\nRetry-After: 30", "rate_limited", 30, Extent::Target),
            ("429 Too Many Requests", telegram, 35, Extent::Target),
            ("429 Too Many Requests", ntfy, 0, Extent::Target),
            ("503 Service Unavailable\r\nRetry-After: 86400", "", MAX_RETRY_AFTER_S, Extent::Target),
            ("302 Found\r\nLocation: /login", "", 0, Extent::Target),
            ("404 Not Found", "no_service", 0, Extent::Target),
            ("400 Bad Request", "invalid_payload", 0, Extent::Message),
            ("413 Content Too Large", "", 0, Extent::Message),
        ] {
            let refused = answered(head, body).await.unwrap_err();
            assert_eq!((refused.pause.as_secs(), refused.extent), (seconds, extent), "{head}");
            assert_eq!(refused.error, CheckError::Other(format!("status-{}", &head[..3])));
        }
        answered("204 No Content", "").await.unwrap();
    }

    #[test]
    fn a_long_text_with_markup_stays_text_and_within_each_limit() {
        let message =
            Message {
                title: "nœud & co".into(), text: "<!here> @all *é*".repeat(500), ..Message::default()
            };
        let alert = Waiting { id: String::new(), occasion: Occasion::Begin, troubles: [].into(), message };
        let made = |kind| {
            let url = "http://a.example/x?chat_id=-5&parse_mode=HTML".parse().unwrap();
            let made = request(&http::client(None).unwrap(), &kind, url, "prod", &alert).build().unwrap();
            (
                made.url().to_string(),
                String::from_utf8(made.body().unwrap().as_bytes().unwrap().into()).unwrap(),
            )
        };
        let (url, body) = made(TargetKind::Ntfy);
        assert!(url.ends_with("title=n%C5%93ud+%26+co&priority=high") && body.len() < 4096, "{url}");

        let body: Value = made(TargetKind::Slack).1.parse().unwrap();
        let text = body["text"].as_str().unwrap();
        assert!(text.len() <= 2000 && !text.contains('<') && !text.contains("@all"));

        let (url, body) = made(TargetKind::Telegram);
        assert!(
            body.len() < 4096 && body.contains(r#""chat_id":"-5""#) && !(url + &body).contains("parse_mode")
        );
    }
}
