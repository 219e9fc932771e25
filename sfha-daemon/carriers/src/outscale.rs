//! Outscale: a public IP, linked to a VM.

use serde_json::{Value, json};

use crate::context::Context;
use crate::credentials::Profile;
use crate::http::Request;
use crate::json::{covers, field, holder, list, text};
use crate::sigv4::{Keys, Scheme};
use crate::{Answer, Carrier, Kind, Progress, Result, Routed};

const SCHEME: Scheme = Scheme { prefix: "OSC4", date_header: "x-osc-date", service: "api" };

pub struct Outscale {
    cx: Context,
    url: String,
    region: String,
    keys: Keys,
}

impl Outscale {
    pub fn new(cx: Context) -> Result<Self> {
        cx.require_ipv4()?;
        let profile = Profile::with(&cx, "access_key")?;
        let keys = Keys { access: profile.get("access_key")?, secret: profile.get("secret_key")? };
        Ok(Self { region: cx.word("region")?, url: cx.base_url("api_url")?, keys, cx })
    }

    async fn call(&self, action: &str, body: Value) -> Result<Value> {
        let changes = !action.starts_with("Read") && body["DryRun"] != true;
        let request = Request::json(format!("{}/{action}", self.url), Some(body)).changes(changes);
        let reply = self.cx.send(SCHEME.sign(&self.cx, request, &self.keys, &self.region)?).await?;
        if reply.is_success() {
            return reply.into_json();
        }
        let error = &reply.json["Errors"][0];
        let code = text(&error["Code"]);
        let kind = match code {
            "6" => Kind::RateLimited,
            "4120" => Kind::Denied,
            "5025" => Kind::NoSuchAddress,
            "5063" => Kind::NoSuchServer,
            _ => reply.kind(Kind::Unreachable),
        };
        Err(self.cx.failure(
            &reply,
            kind,
            &format!("{} {code}", text(&error["Type"])),
            text(&error["Details"]),
        ))
    }

    async fn link(&self, server: &str, is_dry_run: bool) -> Result<()> {
        let address = self.cx.setup.address;
        let body = json!({"PublicIp": address, "VmId": server, "AllowRelink": true, "DryRun": is_dry_run});
        field(&self.call("LinkPublicIp", body).await?, "ResponseContext").map(drop)
    }
}

impl Carrier for Outscale {
    fn own_server(&self) -> Answer<'_, String> {
        Box::pin(self.cx.metadata_id("/latest/meta-data/instance-id", None))
    }

    fn check_server<'a>(&'a self, server: &'a str) -> Answer<'a, ()> {
        Box::pin(async move {
            let answer = self.call("ReadVms", json!({"Filters": {"VmIds": [server]}})).await?;
            let known = list(&answer["Vms"])?.iter().any(|vm| vm["VmId"] == server);
            if known { self.link(server, true).await } else { Err(self.cx.no_such_server(server)) }
        })
    }

    fn routed(&self) -> Answer<'_, Routed> {
        Box::pin(async {
            let address = self.cx.setup.address;
            let answer = self.call("ReadPublicIps", json!({"Filters": {"PublicIps": [address]}})).await?;
            let ip = list(&answer["PublicIps"])?.iter().find(|ip| covers(&ip["PublicIp"], address));
            holder(&ip.ok_or_else(|| self.cx.no_such_address())?["VmId"])
        })
    }

    fn assign<'a>(&'a self, server: &'a str, _seen: &'a Routed) -> Answer<'a, Progress> {
        Box::pin(async move { self.link(server, false).await.map(|()| Progress::Done) })
    }
}
