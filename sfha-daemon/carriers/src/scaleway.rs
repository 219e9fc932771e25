//! Scaleway: requests, and flexible IPs of Instances.

use reqwest::Method;
use serde_json::{Value, json};
use sfha_proto::Secret;

use crate::context::{Context, unexpected};
use crate::http::{JSON, MAX_PAGES, Request, encode};
use crate::json::{covers, field, holder_in, id, list, text};
use crate::{Answer, Carrier, Kind, Progress, Result, Routed, credentials, is_at};

const PAGE_ENTRIES: usize = 100;
const INSTANCES: &str = "instance/v1";

pub struct Api {
    pub cx: Context,
    url: String,
    zone: String,
    token: Secret<String>,
}

impl Api {
    pub fn new(cx: Context) -> Result<Self> {
        Ok(Self { url: cx.base_url("api_url")?, zone: cx.word("zone")?, token: credentials::token(&cx)?, cx })
    }

    pub fn url(&self, product: &str, path: &str) -> String {
        format!("{}/{product}/zones/{}/{path}", self.url, self.zone)
    }

    pub async fn call(&self, request: Request, missing: Kind) -> Result<Value> {
        let reply = self.cx.send(request.header("x-auth-token", self.token.reveal())).await?;
        if reply.is_success() {
            return reply.into_json();
        }
        let code = text(&reply.json["type"]);
        let kind = match code {
            "transient_state" | "locked" => Kind::Locked,
            "quotas_exceeded" => Kind::Refused,
            _ => reply.kind(missing),
        };
        Err(self.cx.failure(&reply, kind, code, text(&reply.json["message"])))
    }

    /// The entry of the list `name` whose `key` covers the VIP. `url` ends with the parameter for the size of a page.
    pub async fn find(&self, url: &str, name: &str, key: &str) -> Result<Value> {
        for page in 1..=MAX_PAGES {
            let request = Request::json(format!("{url}={PAGE_ENTRIES}&page={page}"), None);
            let answer = self.call(request, Kind::NoSuchAddress).await?;
            let entries = list(&answer[name])?;
            let found = entries.iter().find(|entry| covers(&entry[key], self.cx.setup.address));
            if found.is_some() || entries.len() < PAGE_ENTRIES {
                return found.cloned().ok_or_else(|| self.cx.no_such_address());
            }
        }
        Err(unexpected())
    }

    pub async fn server(&self, product: &str, server: &str) -> Result<Value> {
        let url = self.url(product, &format!("servers/{}", self.cx.server_uuid(server)?));
        self.call(Request::json(url, None), Kind::NoSuchServer).await
    }
}

pub struct Instances(pub Api);

impl Instances {
    async fn ip(&self) -> Result<Value> {
        let address = self.0.cx.setup.address;
        if address.is_ipv6() {
            return self.0.find(&self.0.url(INSTANCES, "ips?per_page"), "ips", "prefix").await;
        }
        let request = Request::json(self.0.url(INSTANCES, &format!("ips/{address}")), None);
        field(&self.0.call(request, Kind::NoSuchAddress).await?, "ip").cloned()
    }

    async fn attach(&self, ip: &Value, server: Option<&str>) -> Result<Progress> {
        let url = self.0.url(INSTANCES, &format!("ips/{}", encode(&id(&ip["id"])?)));
        let request = Request::new(Method::PATCH, url).body(JSON, json!({"server": server}).to_string());
        self.0.call(request, Kind::NoSuchServer).await.map(|_| Progress::Done)
    }
}

/// The state `pending` is not `Busy`: it lasts as long as the holder is powered off.
fn routed(ip: &Value) -> Result<Routed> {
    if ip["state"] == "error" { Ok(Routed::Nowhere) } else { holder_in(field(ip, "server")?, "id") }
}

impl Carrier for Instances {
    fn own_server(&self) -> Answer<'_, String> {
        Box::pin(self.0.cx.metadata_id("/conf?format=json", Some("id")))
    }

    fn check_server<'a>(&'a self, server: &'a str) -> Answer<'a, ()> {
        Box::pin(async move { id(&self.0.server(INSTANCES, server).await?["server"]["id"]).map(drop) })
    }

    fn routed(&self) -> Answer<'_, Routed> {
        Box::pin(async { routed(&self.ip().await?) })
    }

    fn assign<'a>(&'a self, server: &'a str, _seen: &'a Routed) -> Answer<'a, Progress> {
        Box::pin(async move {
            let ip = self.ip().await?;
            if is_at(&routed(&ip)?, self.0.cx.server_uuid(server)?) {
                return Ok(Progress::Done);
            }
            match self.attach(&ip, Some(server)).await {
                // Scaleway does not document whether an attached address can move in one call.
                Err(error) if error.kind == Kind::Refused && !ip["server"].is_null() => {
                    self.check_server(server).await?;
                    self.attach(&ip, None).await?;
                    self.attach(&ip, Some(server)).await
                }
                result => result,
            }
        })
    }
}
