//! DigitalOcean: a reserved IPv4 address. The ticket is `ACTION:SERVER`.

use jiff::Timestamp;
use serde_json::{Value, json};
use sfha_proto::Secret;

use crate::context::{Context, unexpected};
use crate::http::{Request, encode, retry_after_ms};
use crate::json::{field, holder_in, id, text};
use crate::{Answer, Carrier, Kind, Progress, Result, Routed, credentials, is_at};

pub struct DigitalOcean {
    cx: Context,
    url: String,
    path: String,
    token: Secret<String>,
}

impl DigitalOcean {
    pub fn new(cx: Context) -> Result<Self> {
        cx.require_ipv4()?;
        let path = format!("/reserved_ips/{}", cx.setup.address);
        Ok(Self { url: cx.base_url("api_url")?, path, token: credentials::token(&cx)?, cx })
    }

    async fn call(&self, path: &str, body: Option<Value>, missing: Kind) -> Result<Value> {
        let reply =
            self.cx.send(Request::json(format!("{}{path}", self.url), body).bearer(&self.token)).await?;
        if reply.is_success() {
            return reply.into_json();
        }
        let message = text(&reply.json["message"]);
        // A running action has no code of its own.
        let kind = if message.contains("pending event") { Kind::Locked } else { reply.kind(missing) };
        let mut error = self.cx.failure(&reply, kind, text(&reply.json["id"]), message);
        if kind == Kind::RateLimited && error.retry_after_ms.is_none() {
            let now = Timestamp::now().as_second().unsigned_abs();
            let seconds = reply.header_number("ratelimit-reset").and_then(|reset| reset.checked_sub(now));
            error.retry_after_ms = seconds.map(retry_after_ms);
        }
        Err(error)
    }

    fn progress(&self, answer: &Value, server: &str) -> Result<Progress> {
        let action = id(&answer["action"]["id"])?;
        match text(&answer["action"]["status"]) {
            "in-progress" => Ok(Progress::Running(format!("{action}:{server}"))),
            "completed" => Ok(Progress::Done),
            "errored" => Err(self.cx.error(Kind::Refused, &format!("action {action} errored"))),
            _ => Err(unexpected()),
        }
    }
}

impl Carrier for DigitalOcean {
    fn own_server(&self) -> Answer<'_, String> {
        Box::pin(self.cx.metadata_id("/metadata/v1/id", None))
    }

    fn check_server<'a>(&'a self, server: &'a str) -> Answer<'a, ()> {
        Box::pin(async move {
            let path = format!("/droplets/{}", self.cx.server_number(server)?);
            id(&self.call(&path, None, Kind::NoSuchServer).await?["droplet"]["id"]).map(drop)
        })
    }

    fn routed(&self) -> Answer<'_, Routed> {
        Box::pin(async {
            let ip = &self.call(&self.path, None, Kind::NoSuchAddress).await?["reserved_ip"];
            if ip["locked"] == true { Ok(Routed::Busy) } else { holder_in(field(ip, "droplet")?, "id") }
        })
    }

    fn assign<'a>(&'a self, server: &'a str, _seen: &'a Routed) -> Answer<'a, Progress> {
        Box::pin(async move {
            let body = json!({"type": "assign", "droplet_id": self.cx.server_number(server)?});
            // A Droplet that has a reserved IP is refused as a target.
            if is_at(&self.routed().await?, server) {
                return Ok(Progress::Done);
            }
            self.progress(
                &self.call(&format!("{}/actions", self.path), Some(body), Kind::NoSuchServer).await?,
                server,
            )
        })
    }

    fn poll<'a>(&'a self, ticket: &'a str) -> Answer<'a, Progress> {
        Box::pin(async move {
            let (action, server) = ticket.split_once(':').ok_or_else(unexpected)?;
            match self.call(&format!("{}/actions/{}", self.path, encode(action)), None, Kind::NotDone).await {
                // A fresh action may not be found yet.
                Err(error) if error.kind == Kind::NotDone => {
                    let is_done = is_at(&self.routed().await?, server);
                    Ok(if is_done { Progress::Done } else { Progress::Running(ticket.to_owned()) })
                }
                answer => self.progress(&answer?, server),
            }
        })
    }
}
