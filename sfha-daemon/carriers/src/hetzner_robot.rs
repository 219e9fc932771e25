//! Hetzner Robot: a failover IP or subnet of dedicated servers. A move is answered when it is done.
//!
//! A server's id is its main IPv4 address. For IPv6 the API names it by its main network, which is translated here.
//!
//! Reads are scarce and have a limit of their own. A move takes what it needs from the memory.

use std::net::IpAddr;
use std::sync::OnceLock;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use ipnet::IpNet;
use jiff::Timestamp;
use reqwest::Method;
use serde_json::Value;
use sfha_proto::Secret;

use crate::context::{Context, unexpected};
use crate::credentials::Profile;
use crate::http::{FORM, Reply, Request, encode, retry_after_ms};
use crate::json::{field, holder, id, list, text};
use crate::{Answer, Carrier, Kind, Progress, Result, Routed, while_busy};

pub struct Robot {
    cx: Context,
    url: String,
    login: Secret<String>,
    /// All failover addresses, once this call has read them.
    failovers: OnceLock<Vec<Value>>,
}

impl Robot {
    pub fn new(cx: Context) -> Result<Self> {
        cx.block()?;
        let profile = Profile::with(&cx, "user")?;
        let login = format!("{}:{}", profile.get("user")?.reveal(), profile.get("password")?.reveal());
        let login = cx.hide(&BASE64_STANDARD.encode(login));
        Ok(Self { url: cx.base_url("api_url")?, login, failovers: OnceLock::new(), cx })
    }

    fn request(&self, method: Method, path: &str) -> Request {
        Request::new(method, format!("{}{path}", self.url))
            .header("authorization", &format!("Basic {}", self.login.reveal()))
    }

    fn check(&self, reply: Reply, missing: Kind) -> Result<Value> {
        if reply.is_success() {
            return reply.into_json();
        }
        let said = &reply.json["error"];
        let kind = match text(&said["code"]) {
            "RATE_LIMIT_EXCEEDED" => Kind::RateLimited,
            "FAILOVER_NEW_SERVER_NOT_FOUND" => Kind::NoSuchServer,
            _ => reply.kind(missing),
        };
        let mut error = self.cx.failure(&reply, kind, text(&said["code"]), text(&said["message"]));
        // The answer does not say when the interval ends: slow down to the permitted rate.
        if let (Some(seconds), Some(requests)) = (said["interval"].as_u64(), said["max_request"].as_u64()) {
            error.retry_after_ms = seconds.checked_div(requests).map(retry_after_ms);
        }
        Err(error)
    }

    async fn entries(&self, what: &str, missing: Kind) -> Result<Vec<Value>> {
        let answer =
            self.check(self.cx.send(self.request(Method::GET, &format!("/{what}"))).await?, missing)?;
        list(&answer)?.iter().map(|entry| field(entry, what).cloned()).collect()
    }

    fn subnet_key(&self) -> String {
        format!("subnet of {}", self.cx.setup.address)
    }

    async fn failover(&self) -> Result<Value> {
        let has_vip = |entry: &&Value| subnet(entry).is_some_and(|net| net.contains(&self.cx.setup.address));
        let all = self.entries("failover", Kind::NoSuchAddress).await?;
        let found = all.iter().find(has_vip).cloned().ok_or_else(|| self.cx.no_such_address())?;
        self.cx.keep(&self.subnet_key(), &id(&found["ip"])?, Timestamp::MAX);
        self.failovers.get_or_init(|| all);
        Ok(found)
    }

    async fn servers(&self) -> Result<Vec<Value>> {
        let read = async { Ok(Value::from(self.entries("server", Kind::NoSuchServer).await?).to_string()) };
        serde_json::from_str(&self.cx.remembered("servers", read).await?).map_err(|_| unexpected())
    }

    async fn server(&self, server: &str) -> Result<Value> {
        let found = self.servers().await?.into_iter().find(|entry| entry["server_ip"] == server);
        found.ok_or_else(|| self.cx.no_such_server(server))
    }

    fn switch(&self, address: &str, target: &str) -> Answer<'_, Reply> {
        let request = self.request(Method::POST, &format!("/failover/{address}"));
        self.cx.send(request.body(FORM, format!("active_server_ip={}", encode(target))))
    }
}

fn is_busy(failover: &Value) -> bool {
    failover["status"] == "processing"
}

fn subnet(entry: &Value) -> Option<IpNet> {
    let address: IpAddr = text(&entry["ip"]).parse().ok()?;
    match text(&entry["netmask"]).parse() {
        Ok(mask) => IpNet::with_netmask(address, mask).ok(),
        Err(_) => Some(address.into()),
    }
}

impl Carrier for Robot {
    fn check_server<'a>(&'a self, server: &'a str) -> Answer<'a, ()> {
        Box::pin(async move { self.server(server).await.map(drop) })
    }

    fn routed(&self) -> Answer<'_, Routed> {
        Box::pin(async {
            let failover = self.failover().await?;
            if is_busy(&failover) {
                return Ok(Routed::Busy);
            }
            let active = field(&failover, "active_server_ip")?;
            if !text(active).contains(':') {
                return holder(active);
            }
            let servers = self.servers().await?;
            let server = servers.iter().find(|server| server["server_ipv6_net"] == *active);
            holder(server.map(|server| &server["server_ip"]).filter(|ip| ip.is_string()).unwrap_or(active))
        })
    }

    fn listed(&self, server: &str) -> Vec<IpNet> {
        let all = self.failovers.get().into_iter().flatten();
        all.filter(|entry| entry["active_server_ip"] == server && !is_busy(entry))
            .filter_map(subnet)
            .collect()
    }

    fn assign<'a>(&'a self, server: &'a str, _seen: &'a Routed) -> Answer<'a, Progress> {
        Box::pin(async move {
            let block = self.cx.block()?.map(|block| block.addr().to_string());
            let known = self.cx.recall(&self.subnet_key()).or(block);
            let (address, target) = match self.cx.setup.address {
                IpAddr::V4(address) => (known.unwrap_or_else(|| address.to_string()), server.to_owned()),
                IpAddr::V6(_) => {
                    let subnet = match known {
                        Some(subnet) => subnet,
                        None => id(&self.failover().await?["ip"])?,
                    };
                    (subnet, id(&self.server(server).await?["server_ipv6_net"])?)
                }
            };
            let mut reply = self.switch(&address, &target).await?;
            if reply.json["error"]["code"] == "NOT_FOUND" {
                let subnet = id(&self.failover().await?["ip"])?;
                if subnet != address {
                    reply = self.switch(&subnet, &target).await?;
                }
            }
            if reply.json["error"]["code"] == "FAILOVER_ALREADY_ROUTED" {
                return Ok(Progress::Done);
            }
            let is_running = is_busy(field(&self.check(reply, Kind::NoSuchAddress)?, "failover")?);
            Ok(if is_running { Progress::Running(server.to_owned()) } else { Progress::Done })
        })
    }

    fn poll<'a>(&'a self, ticket: &'a str) -> Answer<'a, Progress> {
        Box::pin(async move { while_busy(&self.routed().await?, ticket) })
    }
}
