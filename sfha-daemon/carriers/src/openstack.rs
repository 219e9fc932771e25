//! OpenStack: a floating IP of Neutron, with an application credential. A server's id is that of its port.

use std::net::IpAddr;

use reqwest::Method;
use serde_json::{Value, json};
use sfha_proto::Secret;

use crate::context::{Context, plain_id, setting, unexpected, web_url};
use crate::credentials::Profile;
use crate::http::{JSON, Reply, Request, encode};
use crate::json::{covers, field, holder, id, list, text};
use crate::{Answer, Carrier, CarrierError, Kind, Progress, Result, Routed};

/// The name of the token and Neutron's URL in the memory, where a space separates them.
const SESSION: &str = "session";

pub struct OpenStack {
    cx: Context,
    auth_url: String,
    /// Replaces the one in the catalog.
    api_url: Option<String>,
    credential: Secret<String>,
    secret: Secret<String>,
}

/// Operators and catalogs write a URL with or without its version.
fn with_version(url: &str, version: &str) -> String {
    format!("{}{version}", url.trim_end_matches('/').trim_end_matches(version))
}

fn routed(ip: &Value) -> Result<Routed> {
    holder(field(ip, "port_id")?)
}

impl OpenStack {
    pub fn new(cx: Context) -> Result<Self> {
        cx.require_ipv4()?;
        let profile = Profile::with(&cx, "application_credential_id")?;
        Ok(Self {
            auth_url: with_version(&cx.base_url("auth_url")?, "/v3"),
            api_url: cx.optional("api_url").map(|_| cx.base_url("api_url")).transpose()?,
            credential: profile.get("application_credential_id")?,
            secret: profile.get("application_credential_secret")?,
            cx,
        })
    }

    fn check(&self, reply: &Reply, missing: Kind) -> Result<()> {
        if reply.is_success() {
            return Ok(());
        }
        let said = reply.json.get("NeutronError").unwrap_or(&reply.json["error"]);
        // The address has changed since it was read.
        let kind = if reply.status == 412 { Kind::Locked } else { reply.kind(missing) };
        Err(self.cx.failure(reply, kind, text(&said["type"]), text(&said["message"])))
    }

    /// Neutron's public URL, in the only region or in that of the settings.
    fn endpoint(&self, catalog: &Value) -> Result<String> {
        let services = list(catalog)?.iter().filter(|service| service["type"] == "network");
        let is_wanted = |it: &&Value| {
            it["interface"] == "public"
                && self.cx.optional("region").is_none_or(|region| it["region"] == region)
        };
        let mut found = services.filter_map(|it| it["endpoints"].as_array()).flatten().filter(is_wanted);
        match (found.next(), found.next()) {
            (Some(only), None) => web_url(text(&only["url"])).map(String::from).ok_or_else(unexpected),
            _ => Err(setting("region")),
        }
    }

    async fn log_in(&self) -> Result<String> {
        let credential = json!({"id": self.credential.reveal(), "secret": self.secret.reveal()});
        let identity = json!({"methods": ["application_credential"], "application_credential": credential});
        let body = json!({"auth": {"identity": identity}});
        let request = Request::json(format!("{}/auth/tokens", self.auth_url), Some(body));
        let reply = self.cx.send(request.changes(false)).await?;
        // Keystone answers 404 for a credential that was deleted.
        self.check(&reply, Kind::Denied)?;
        let token = reply.header("x-subject-token").filter(|it| !it.contains(' ')).ok_or_else(unexpected)?;
        let about = &reply.json["token"];
        let url = self.api_url.clone().map_or_else(|| self.endpoint(&about["catalog"]), Ok)?;
        let session = format!("{token} {}", with_version(&url, "/v2.0"));
        self.cx.keep(SESSION, &session, text(&about["expires_at"]).parse().map_err(|_| unexpected())?);
        Ok(session)
    }

    /// `request` gets Neutron's URL.
    async fn call(&self, request: impl Fn(&str) -> Request, missing: Kind) -> Result<Value> {
        let send = |session: String| {
            let (token, url) = session.split_once(' ').unwrap_or_default();
            self.cx.send(request(url).header("x-auth-token", self.cx.hide(token).reveal()))
        };
        let mut reply = None;
        if let Some(session) = self.cx.recall(SESSION) {
            // A token can be revoked while the credential is still good.
            reply = Some(send(session).await?).filter(|reply| reply.status != 401);
        }
        let reply = match reply {
            Some(reply) => reply,
            None => send(self.log_in().await?).await?,
        };
        self.check(&reply, missing)?;
        reply.into_json()
    }

    async fn get(&self, path: &str, missing: Kind) -> Result<Value> {
        self.call(|url| Request::json(format!("{url}{path}"), None), missing).await
    }

    async fn ip(&self) -> Result<Value> {
        let address = self.cx.setup.address;
        let answer =
            self.get(&format!("/floatingips?floating_ip_address={address}"), Kind::Unreachable).await?;
        let found =
            list(&answer["floatingips"])?.iter().find(|ip| covers(&ip["floating_ip_address"], address));
        found.cloned().ok_or_else(|| self.cx.no_such_address())
    }

    async fn own_port(&self) -> Result<String> {
        let instance = self.cx.metadata_id("/openstack/latest/meta_data.json", Some("uuid")).await?;
        let answer = self.get(&format!("/ports?device_id={}", encode(&instance)), Kind::Unreachable).await?;
        match list(&answer["ports"])?.as_slice() {
            [only] => plain_id(text(&only["id"])),
            _ => Err(setting("servers")),
        }
    }
}

impl Carrier for OpenStack {
    fn own_server(&self) -> Answer<'_, String> {
        Box::pin(self.cx.remembered("port", self.own_port()))
    }

    fn check_server<'a>(&'a self, server: &'a str) -> Answer<'a, ()> {
        Box::pin(async move {
            let port = self.cx.server_uuid(server)?;
            id(&self.get(&format!("/ports/{port}"), Kind::NoSuchServer).await?["port"]["id"])?;
            // Neutron gives no port a second floating IP. Another VIP would leave first.
            let held = self.get(&format!("/floatingips?port_id={port}"), Kind::Unreachable).await?;
            let mut held = list(&held["floatingips"])?
                .iter()
                .flat_map(|it| text(&it["floating_ip_address"]).parse::<IpAddr>());
            match held.find(|ip| *ip != self.cx.setup.address && !self.cx.setup.rivals.contains(ip)) {
                Some(other) => Err(self
                    .cx
                    .error(Kind::Refused, &format!("the port already has the floating IP {other}"))),
                None => Ok(()),
            }
        })
    }

    fn routed(&self) -> Answer<'_, Routed> {
        Box::pin(async { routed(&self.ip().await?) })
    }

    fn assign<'a>(&'a self, server: &'a str, seen: &'a Routed) -> Answer<'a, Progress> {
        Box::pin(async move {
            let body = json!({"floatingip": {"port_id": self.cx.server_uuid(server)?}}).to_string();
            let ip = self.ip().await?;
            if routed(&ip)? != *seen {
                return Err(CarrierError::new(Kind::Locked, "the address has moved"));
            }
            let path = format!("/floatingips/{}", encode(&id(&ip["id"])?));
            let put = |url: &str| {
                let request = Request::new(Method::PUT, format!("{url}{path}")).body(JSON, body.clone());
                match ip["revision_number"].as_u64() {
                    Some(revision) => request.header("if-match", &format!("revision_number={revision}")),
                    None => request,
                }
            };
            field(&self.call(put, Kind::NoSuchServer).await?, "floatingip").map(|_| Progress::Done)
        })
    }
}
