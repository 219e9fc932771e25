//! OVHcloud Public Cloud: an Additional IP of a project.

use serde_json::{Value, json};

use crate::context::Context;
use crate::http::encode;
use crate::json::{covers, field, holder, id, list};
use crate::ovh::Api;
use crate::{Answer, Carrier, CarrierError, Kind, Progress, Result, Routed, is_at, until_at, while_busy};

pub struct OvhCloud {
    api: Api,
    path: String,
}

impl OvhCloud {
    pub fn new(cx: Context) -> Result<Self> {
        Ok(Self { path: format!("/cloud/project/{}", cx.word("project")?), api: Api::new(cx)? })
    }

    async fn ip(&self) -> Result<Value> {
        let answer = self.api.call(&format!("{}/ip/failover", self.path), None, Kind::NoSuchAddress).await?;
        let found = list(&answer)?.iter().find(|ip| covers(&ip["ip"], self.api.cx.setup.address));
        found.cloned().ok_or_else(|| self.api.cx.no_such_address())
    }
}

fn routed(ip: &Value) -> Result<Routed> {
    if ip["status"] == "operationPending" { Ok(Routed::Busy) } else { holder(field(ip, "routedTo")?) }
}

impl Carrier for OvhCloud {
    fn own_server(&self) -> Answer<'_, String> {
        Box::pin(self.api.cx.metadata_id("/openstack/latest/meta_data.json", Some("uuid")))
    }

    fn check_server<'a>(&'a self, server: &'a str) -> Answer<'a, ()> {
        Box::pin(async move {
            let path = format!("{}/instance/{}", self.path, self.api.cx.server_uuid(server)?);
            id(&self.api.call(&path, None, Kind::NoSuchServer).await?["id"]).map(drop)
        })
    }

    fn routed(&self) -> Answer<'_, Routed> {
        Box::pin(async { routed(&self.ip().await?) })
    }

    fn assign<'a>(&'a self, server: &'a str, _seen: &'a Routed) -> Answer<'a, Progress> {
        Box::pin(async move {
            let body = json!({"instanceId": self.api.cx.server_uuid(server)?});
            let ip = self.ip().await?;
            if is_at(&routed(&ip)?, server) {
                return Ok(Progress::Done);
            }
            let path = format!("{}/ip/failover/{}/attach", self.path, encode(&id(&ip["id"])?));
            match self.api.call(&path, Some(body), Kind::NoSuchServer).await {
                // An instance that is not ready yet has no code of its own.
                Err(error) if error.detail.starts_with("HTTP 400") => {
                    Err(CarrierError { kind: Kind::Locked, ..error })
                }
                ip => Ok(until_at(&routed(&ip?)?, server)),
            }
        })
    }

    fn poll<'a>(&'a self, ticket: &'a str) -> Answer<'a, Progress> {
        Box::pin(async move { while_busy(&self.routed().await?, ticket) })
    }
}
