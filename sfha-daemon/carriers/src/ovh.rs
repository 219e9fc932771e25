//! OVHcloud: signed requests, and Additional IPs of dedicated servers and VPS. The ticket is the task's id.

use jiff::Timestamp;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use serde_json::{Value, json};
use sfha_proto::Secret;
use tokio::sync::OnceCell;

use crate::context::{Context, unexpected};
use crate::credentials::Profile;
use crate::http::{Reply, Request, encode, hex};
use crate::json::{field, holder_in, id, list, text};
use crate::{Answer, Carrier, CarrierError, Kind, Progress, Result, Routed, is_at};

pub struct Api {
    pub cx: Context,
    url: String,
    application_key: Secret<String>,
    application_secret: Secret<String>,
    consumer_key: Secret<String>,
    /// Seconds by which the provider's clock is ahead.
    clock_offset: OnceCell<i64>,
}

impl Api {
    pub fn new(cx: Context) -> Result<Self> {
        cx.require_ipv4()?;
        let profile = Profile::with(&cx, "application_key")?;
        Ok(Self {
            url: cx.base_url("api_url")?,
            application_key: profile.get("application_key")?,
            application_secret: profile.get("application_secret")?,
            consumer_key: profile.get("consumer_key")?,
            clock_offset: OnceCell::new(),
            cx,
        })
    }

    async fn read_clock_offset(&self) -> Result<i64> {
        let reply = self.cx.send(Request::json(format!("{}/auth/time", self.url), None)).await?;
        if !reply.is_success() {
            return Err(self.failure(&reply, Kind::Unreachable));
        }
        Ok(reply.json.as_i64().ok_or_else(unexpected)?.saturating_sub(Timestamp::now().as_second()))
    }

    pub async fn call(&self, path: &str, body: Option<Value>, missing: Kind) -> Result<Value> {
        let offset = self.clock_offset.get_or_try_init(|| self.read_clock_offset()).await?;
        let time = Timestamp::now().as_second().saturating_add(*offset).to_string();
        let request = Request::json(format!("{}{path}", self.url), body);
        let (secret, consumer) = (self.application_secret.reveal(), self.consumer_key.reveal());
        let signed =
            format!("{secret}+{consumer}+{}+{}+{}+{time}", request.method, request.url, request.body);
        let signature = hex(digest(&SHA1_FOR_LEGACY_USE_ONLY, signed.as_bytes()).as_ref());
        self.cx.hide(&signature);
        let request = request
            .header("x-ovh-application", self.application_key.reveal())
            .header("x-ovh-consumer", consumer)
            .header("x-ovh-timestamp", &time)
            .header("x-ovh-signature", &format!("$1${signature}"));
        let reply = self.cx.send(request).await?;
        if reply.is_success() { reply.into_json() } else { Err(self.failure(&reply, missing)) }
    }

    fn failure(&self, reply: &Reply, missing: Kind) -> CarrierError {
        let code = text(&reply.json["errorCode"]);
        let kind = if code == "INVALID_SIGNATURE" { Kind::Denied } else { reply.kind(missing) };
        self.cx.failure(reply, kind, code, text(&reply.json["message"]))
    }
}

pub struct Ovh {
    api: Api,
    path: String,
}

impl Ovh {
    pub fn new(cx: Context) -> Result<Self> {
        let block = cx.block()?.map_or_else(|| cx.setup.address.to_string(), |block| block.to_string());
        Ok(Self { api: Api::new(cx)?, path: format!("/ip/{}", encode(&block)) })
    }

    async fn holder(&self) -> Result<Routed> {
        let answer = self.api.call(&self.path, None, Kind::NoSuchAddress).await?;
        holder_in(field(&answer, "routedTo")?, "serviceName")
    }

    /// The address names its old holder until a move is done.
    async fn is_moving(&self) -> Result<bool> {
        let path = format!("{}/task?function=genericMoveFloatingIp", self.path);
        let tasks = self.api.call(&path, None, Kind::NoSuchAddress).await?;
        let Some(last) = list(&tasks)?.iter().filter_map(Value::as_u64).max() else { return Ok(false) };
        let task = self.api.call(&format!("{}/task/{last}", self.path), None, Kind::Unreachable).await?;
        Ok(matches!(text(&task["status"]), "init" | "todo" | "doing"))
    }

    fn progress(&self, task: &Value) -> Result<Progress> {
        match text(&task["status"]) {
            "done" => Ok(Progress::Done),
            status @ ("cancelled" | "customerError" | "ovhError") => {
                Err(self.api.cx.error(Kind::Refused, &format!("{status} {}", text(&task["comment"]))))
            }
            _ => id(&task["taskId"]).map(Progress::Running),
        }
    }
}

impl Carrier for Ovh {
    fn check_server<'a>(&'a self, server: &'a str) -> Answer<'a, ()> {
        Box::pin(async move {
            // The possible destinations need no right beyond `/ip/*`, but may leave out the holder.
            let answer = self.api.call(&format!("{}/move", self.path), None, Kind::NoSuchAddress).await?;
            let products = answer.as_object().ok_or_else(unexpected)?.values();
            let listed = products.filter_map(Value::as_array).flatten().any(|to| to["service"] == server);
            let known = listed || is_at(&self.holder().await?, server);
            if known { Ok(()) } else { Err(self.api.cx.no_such_server(server)) }
        })
    }

    fn routed(&self) -> Answer<'_, Routed> {
        Box::pin(async { if self.is_moving().await? { Ok(Routed::Busy) } else { self.holder().await } })
    }

    fn assign<'a>(&'a self, server: &'a str, _seen: &'a Routed) -> Answer<'a, Progress> {
        Box::pin(async move {
            // Another VIP of the same block may have moved it.
            match self.routed().await? {
                Routed::Busy => return Err(CarrierError::new(Kind::Locked, "another move is running")),
                routed if is_at(&routed, server) => return Ok(Progress::Done),
                _ => {}
            }
            let path = format!("{}/move", self.path);
            self.progress(&self.api.call(&path, Some(json!({"to": server})), Kind::NoSuchServer).await?)
        })
    }

    fn poll<'a>(&'a self, ticket: &'a str) -> Answer<'a, Progress> {
        Box::pin(async move {
            match self.api.call(&format!("{}/task/{}", self.path, encode(ticket)), None, Kind::NotDone).await
            {
                // A task can appear seconds after the move was accepted.
                Err(error) if error.kind == Kind::NotDone => Ok(Progress::Running(ticket.to_owned())),
                task => self.progress(&task?),
            }
        })
    }
}
