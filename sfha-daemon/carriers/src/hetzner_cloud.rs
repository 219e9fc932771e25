//! Hetzner Cloud: a floating IP, or an alias IP in a private network.
//!
//! The ticket is `ACTION`, or `ACTION:SERVER` while the address is being taken off its old server.

use serde_json::{Value, json};
use sfha_proto::Secret;
use tokio::sync::Mutex;

use crate::context::{Context, setting, unexpected};
use crate::http::{MAX_PAGES, Reply, Request, encode};
use crate::json::{covers, field, holder, id, list, text};
use crate::{Answer, Carrier, Kind, Progress, Result, Routed, credentials};

/// The API replaces a server's whole list of aliases. VIPs that move together must not write from the same old list.
static ALIAS_LISTS: Mutex<()> = Mutex::const_new(());

/// One request is refilled each second. `RateLimit-Reset` says when all are, which can be an hour away.
const REFILL_MS: u64 = 5000;

pub struct HetznerCloud {
    cx: Context,
    url: String,
    token: Secret<String>,
    network: Option<u64>,
}

impl HetznerCloud {
    pub fn new(cx: Context) -> Result<Self> {
        let network = cx.optional("network").map(str::parse).transpose().map_err(|_| setting("network"))?;
        Ok(Self { url: cx.base_url("api_url")?, token: credentials::token(&cx)?, network, cx })
    }

    fn send(&self, path: &str, body: Option<Value>) -> Answer<'_, Reply> {
        self.cx.send(Request::json(format!("{}{path}", self.url), body).bearer(&self.token))
    }

    fn check(&self, reply: Reply, missing: Kind) -> Result<Value> {
        if reply.is_success() {
            return reply.into_json();
        }
        let (code, message) = (text(&reply.json["error"]["code"]), text(&reply.json["error"]["message"]));
        let mut error = self.cx.failure(&reply, reply.kind(missing), code, message);
        if error.kind == Kind::RateLimited {
            error.retry_after_ms.get_or_insert(REFILL_MS);
        }
        Err(error)
    }

    async fn call(&self, path: &str, body: Option<Value>, missing: Kind) -> Result<Value> {
        self.check(self.send(path, body).await?, missing)
    }

    async fn find(&self, what: &str, wanted: &(dyn Fn(&Value) -> bool + Sync)) -> Result<Option<Value>> {
        for page in 1..=MAX_PAGES {
            let answer =
                self.call(&format!("/{what}?per_page=50&page={page}"), None, Kind::Unreachable).await?;
            let found = list(&answer[what])?.iter().find(|entry| wanted(entry));
            if found.is_some() || answer["meta"]["pagination"]["next_page"].is_null() {
                return Ok(found.cloned());
            }
        }
        Err(unexpected())
    }

    fn is_vip(&self, value: &Value) -> bool {
        covers(value, self.cx.setup.address)
    }

    async fn floating_ip(&self) -> Result<Value> {
        self.find("floating_ips", &|ip| self.is_vip(&ip["ip"]))
            .await?
            .ok_or_else(|| self.cx.no_such_address())
    }

    async fn server(&self, server: &str) -> Result<Value> {
        let path = format!("/servers/{}", self.cx.server_number(server)?);
        field(&self.call(&path, None, Kind::NoSuchServer).await?, "server").cloned()
    }

    async fn assign_floating(&self, server: &str) -> Result<Progress> {
        let number = self.cx.server_number(server)?;
        let actions = format!("/floating_ips/{}/actions", id(&self.floating_ip().await?["id"])?);
        let reply = self.send(&format!("{actions}/assign"), Some(json!({"server": number}))).await?;
        if reply.json["error"]["code"] != "floating_ip_assigned" {
            return self.progress(&self.check(reply, Kind::NoSuchServer)?);
        }
        if self.floating_ip().await?["server"] == number {
            return Ok(Progress::Done);
        }
        // A wrong id must not leave the address without a server.
        self.server(server).await?;
        let answer = self.call(&format!("{actions}/unassign"), Some(json!({})), Kind::NoSuchAddress).await?;
        then_assign(&answer, server)
    }

    fn aliases(&self, server: &Value) -> Result<Vec<Value>> {
        match list(&server["private_net"])?.iter().find(|net| net["network"].as_u64() == self.network) {
            Some(net) => list(&net["alias_ips"]).cloned(),
            None => {
                Err(self.cx.error(Kind::NoSuchServer, &format!("{} is not in the network", server["id"])))
            }
        }
    }

    fn has_alias(&self, server: &Value) -> bool {
        self.aliases(server).is_ok_and(|aliases| aliases.iter().any(|alias| self.is_vip(alias)))
    }

    async fn routed_alias(&self, network: u64) -> Result<Routed> {
        if let Some(server) = self.find("servers", &|server| self.has_alias(server)).await? {
            return id(&server["id"]).map(Routed::To);
        }
        let answer = self.call(&format!("/networks/{network}"), None, Kind::NoSuchAddress).await?;
        let inside = self.is_vip(field(&answer["network"], "ip_range")?);
        if inside { Ok(Routed::Nowhere) } else { Err(self.cx.no_such_address()) }
    }

    async fn set_aliases(&self, server: &Value, aliases: Vec<Value>) -> Result<Value> {
        let path = format!("/servers/{}/actions/change_alias_ips", id(&server["id"])?);
        self.call(&path, Some(json!({"network": self.network, "alias_ips": aliases})), Kind::NoSuchServer)
            .await
    }

    async fn assign_alias(&self, server: &str) -> Result<Progress> {
        let _turn = ALIAS_LISTS.lock().await;
        let target = self.server(server).await?;
        let mut aliases = self.aliases(&target)?;
        if self.has_alias(&target) {
            return Ok(Progress::Done);
        }
        if let Some(old) = self.find("servers", &|server| self.has_alias(server)).await? {
            let mut kept = self.aliases(&old)?;
            kept.retain(|alias| !self.is_vip(alias));
            return then_assign(&self.set_aliases(&old, kept).await?, server);
        }
        aliases.push(self.cx.setup.address.to_string().into());
        self.progress(&self.set_aliases(&target, aliases).await?)
    }

    fn progress(&self, answer: &Value) -> Result<Progress> {
        let action = &answer["action"];
        match text(&action["status"]) {
            "running" => id(&action["id"]).map(Progress::Running),
            "success" => Ok(Progress::Done),
            "error" => {
                let (code, message) = (text(&action["error"]["code"]), text(&action["error"]["message"]));
                Err(self.cx.error(Kind::Refused, &format!("{code}: {message}")))
            }
            _ => Err(unexpected()),
        }
    }
}

fn then_assign(answer: &Value, server: &str) -> Result<Progress> {
    Ok(Progress::Running(format!("{}:{server}", id(&answer["action"]["id"])?)))
}

impl Carrier for HetznerCloud {
    fn own_server(&self) -> Answer<'_, String> {
        Box::pin(self.cx.metadata_id("/hetzner/v1/metadata/instance-id", None))
    }

    fn check_server<'a>(&'a self, server: &'a str) -> Answer<'a, ()> {
        Box::pin(async move {
            let server = self.server(server).await?;
            if self.network.is_some() {
                return self.aliases(&server).map(drop);
            }
            let family = if self.cx.setup.address.is_ipv4() { "ipv4" } else { "ipv6" };
            if field(&server["public_net"], family)?.is_null() {
                return Err(self
                    .cx
                    .error(Kind::Refused, &format!("{} has no primary {family} address", server["id"])));
            }
            Ok(())
        })
    }

    fn routed(&self) -> Answer<'_, Routed> {
        match self.network {
            Some(network) => Box::pin(self.routed_alias(network)),
            None => Box::pin(async { holder(field(&self.floating_ip().await?, "server")?) }),
        }
    }

    fn assign<'a>(&'a self, server: &'a str, _seen: &'a Routed) -> Answer<'a, Progress> {
        match self.network {
            Some(_) => Box::pin(self.assign_alias(server)),
            None => Box::pin(self.assign_floating(server)),
        }
    }

    fn poll<'a>(&'a self, ticket: &'a str) -> Answer<'a, Progress> {
        Box::pin(async move {
            let (action, server) = ticket.split_once(':').unwrap_or((ticket, ""));
            let answer = match self.call(&format!("/actions/{}", encode(action)), None, Kind::NotDone).await {
                // A fresh action may not be found yet.
                Err(error) if error.kind == Kind::NotDone => return Ok(Progress::Running(ticket.to_owned())),
                answer => answer?,
            };
            match self.progress(&answer)? {
                Progress::Running(_) => Ok(Progress::Running(ticket.to_owned())),
                Progress::Done if server.is_empty() => Ok(Progress::Done),
                Progress::Done => self.assign(server, &Routed::Nowhere).await,
            }
        })
    }
}
