//! Cloudflare DNS: the [records](crate::record) of a name.

use std::net::IpAddr;

use reqwest::Method;
use serde_json::{Value, json};
use sfha_proto::Secret;

use crate::context::{Context, setting, unexpected};
use crate::http::{JSON, Request, encode};
use crate::json::{field, id, list, text};
use crate::{Answer, Carrier, Kind, Progress, Result, Routed, credentials, record};

/// The shortest that all plans allow, and the default.
const TTL_SECONDS: u32 = 60;

/// The shortest for Enterprise zones.
const ENTERPRISE_TTL_SECONDS: u32 = 30;

const MAX_TTL_SECONDS: u32 = 86_400;

/// The code for a token that is not even well-formed, which comes with status 400.
const INVALID_HEADERS: u64 = 6003;

struct Record {
    id: String,
    address: IpAddr,
    is_proxied: bool,
}

pub struct Cloudflare {
    cx: Context,
    url: String,
    token: Secret<String>,
    zone: String,
    name: String,
    ttl: u32,
}

fn routed(records: &[Record]) -> Routed {
    record::routed(records.iter().map(|record| record.address))
}

impl Cloudflare {
    pub fn new(cx: Context) -> Result<Self> {
        let (zone, name, ttl) = (cx.domain("zone")?, cx.domain("record")?, cx.ttl(TTL_SECONDS)?);
        // Cloudflare would append the zone to any other name.
        if name != zone && !name.ends_with(&format!(".{zone}")) {
            return Err(setting("record"));
        }
        if !(ENTERPRISE_TTL_SECONDS..=MAX_TTL_SECONDS).contains(&ttl) {
            return Err(setting("ttl"));
        }
        Ok(Self { url: cx.base_url("api_url")?, token: credentials::token(&cx)?, zone, name, ttl, cx })
    }

    async fn call(&self, method: Method, path: &str, body: Option<Value>, missing: Kind) -> Result<Value> {
        let mut request = Request::new(method, format!("{}{path}", self.url)).bearer(&self.token);
        if let Some(body) = body {
            request = request.body(JSON, body.to_string());
        }
        let reply = self.cx.send(request).await?;
        if reply.is_success() && reply.json["success"] == true {
            return field(&reply.json, "result").cloned();
        }
        let error = &reply.json["errors"][0];
        let code = error["code"].as_u64();
        let kind = if code == Some(INVALID_HEADERS) { Kind::Denied } else { reply.kind(missing) };
        let code = code.map(|code| code.to_string()).unwrap_or_default();
        Err(self.cx.failure(&reply, kind, &code, text(&error["message"])))
    }

    /// The path of the zone's records.
    async fn path(&self) -> Result<String> {
        let read = async {
            let path = format!("/zones?name={}", self.zone);
            let zones = self.call(Method::GET, &path, None, Kind::Unreachable).await?;
            let zone = list(&zones)?.iter().find(|zone| zone["name"] == self.zone);
            let unknown =
                || self.cx.error(Kind::NoSuchAddress, &format!("the token sees no zone {}", self.zone));
            id(&zone.ok_or_else(unknown)?["id"])
        };
        let zone = self.cx.remembered(&format!("zone {}", self.zone), read).await?;
        Ok(format!("/zones/{}/dns_records", encode(&zone)))
    }

    async fn records(&self) -> Result<Vec<Record>> {
        let path = format!("{}?name.exact={}&per_page=1000", self.path().await?, self.name);
        let all = self.call(Method::GET, &path, None, Kind::NoSuchAddress).await?;
        let mut records = Vec::new();
        for entry in list(&all)?.iter().filter(|entry| entry["name"] == self.name) {
            match text(&entry["type"]) {
                "CNAME" => return Err(record::is_an_alias()),
                "A" | "AAAA" => records.push(Record {
                    id: id(&entry["id"])?,
                    address: text(&entry["content"]).parse().map_err(|_| unexpected())?,
                    is_proxied: entry["proxied"] == true,
                }),
                _ => {}
            }
        }
        Ok(records)
    }

    /// Changes one record or creates it, then deletes the others: the name always has an address.
    async fn replace(&self, old: &[Record], address: IpAddr) -> Result<()> {
        let path = self.path().await?;
        let of = |record: &Record| format!("{path}/{}", encode(&record.id));
        let same_type = old.iter().filter(|record| record.address.is_ipv4() == address.is_ipv4());
        let kept = same_type.max_by_key(|record| record.address == address);
        // Without the proxy, the node's address would become public. A proxied record has no TTL of its own.
        let is_proxied = old.iter().any(|record| record.is_proxied);
        let body = json!({
            "type": record::type_of(address), "name": self.name, "content": address, "proxied": is_proxied,
            "ttl": if is_proxied { 1 } else { self.ttl },
        });
        match kept {
            Some(record) => self.call(Method::PATCH, &of(record), Some(body), Kind::Locked).await?,
            None => self.call(Method::POST, &path, Some(body), Kind::NoSuchAddress).await?,
        };
        for record in old.iter().filter(|record| kept.is_none_or(|kept| kept.id != record.id)) {
            self.call(Method::DELETE, &of(record), None, Kind::Locked).await?;
        }
        Ok(())
    }
}

impl Carrier for Cloudflare {
    fn check_server<'a>(&'a self, server: &'a str) -> Answer<'a, ()> {
        Box::pin(async move { self.cx.server_address(server).map(drop) })
    }

    fn routed(&self) -> Answer<'_, Routed> {
        Box::pin(async { Ok(routed(&self.records().await?)) })
    }

    fn assign<'a>(&'a self, server: &'a str, seen: &'a Routed) -> Answer<'a, Progress> {
        Box::pin(async move {
            let (address, old) = (self.cx.server_address(server)?, self.records().await?);
            record::check_unchanged(&routed(&old), seen)?;
            self.replace(&old, address).await.map(|()| Progress::Done)
        })
    }
}
