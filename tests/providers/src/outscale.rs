//! Outscale: public IPs.

use serde_json::{Value, json};

use crate::http::{Request, Response};
use crate::sigv4::Verifier;
use crate::world::World;
use crate::{ACCESS_KEY, Provider, Refusal, SECRET};

const REGION: &str = "eu-west-2";
const VERIFIER: Verifier =
    Verifier { prefix: "OSC4", date_header: "x-osc-date", scope: [REGION, "api", "osc4_request"] };

pub struct Outscale;

fn respond(status: u16, key: &str, value: Value) -> Response {
    Response::json(status, json!({key: value, "ResponseContext": {"RequestId": "1"}}))
}

fn error(status: u16, kind: &str, code: &str) -> Response {
    respond(status, "Errors", json!([{"Type": kind, "Code": code, "Details": ""}]))
}

impl Provider for Outscale {
    fn options(&self, origin: &str) -> Vec<(&'static str, String)> {
        vec![
            ("api_url", format!("{origin}/api/v1")),
            ("metadata_url", origin.into()),
            ("region", REGION.into()),
        ]
    }

    fn secret(&self) -> String {
        format!("access_key={ACCESS_KEY}\nsecret_key={SECRET}")
    }

    fn server_id(&self, index: usize) -> String {
        format!("i-{:08}", 101 + index)
    }

    fn public(&self, request: &Request, caller: Option<&str>) -> Option<Response> {
        (request.target == "/latest/meta-data/instance-id").then(|| Response::found(caller))
    }

    fn is_authentic(&self, request: &Request) -> bool {
        // Outscale's client signs the host without the port, which the real API does not have.
        let host = request.header("host");
        let without_port = host.rsplit_once(':').map_or(host, |(host, _)| host);
        [host, without_port].iter().any(|host| VERIFIER.signer(request, host) == Some(ACCESS_KEY))
    }

    fn is_change(&self, request: &Request) -> bool {
        !request.target.starts_with("/api/v1/Read")
    }

    fn is_dry_run(&self, request: &Request) -> bool {
        request.json()["DryRun"] == true
    }

    fn refuse(&self, refusal: Refusal) -> Response {
        match refusal {
            Refusal::Unauthorized => error(401, "AccessDenied", "1"),
            Refusal::RateLimited => error(429, "AccessDenied", "24"),
            Refusal::Locked => error(409, "InvalidState", "6003"),
        }
    }

    fn answer(&self, request: &Request, world: &mut World) -> Result<Response, Response> {
        Ok(match request.route()[..] {
            _ if self.is_dry_run(request) => Response::ok(json!({"ResponseContext": {"RequestId": "1"}})),
            ["POST", "api", "v1", "ReadVms"] => {
                let found = world.server(&request.text("/Filters/VmIds/0"));
                respond(200, "Vms", found.iter().map(|id| json!({"VmId": id})).collect())
            }
            ["POST", "api", "v1", "ReadPublicIps"] => {
                let found = world.address(&request.text("/Filters/PublicIps/0")).map(|it| match it.server {
                    Some(server) => json!({"PublicIp": it.ip, "VmId": server}),
                    None => json!({"PublicIp": it.ip}),
                });
                respond(200, "PublicIps", found.into_iter().collect())
            }
            ["POST", "api", "v1", "LinkPublicIp"] => {
                let missing = |code| error(400, "InvalidResource", code);
                let address = world.address(&request.text("/PublicIp")).ok_or_else(|| missing("5025"))?;
                let server = world.server(&request.text("/VmId")).ok_or_else(|| missing("5063"))?;
                if address.server.is_some() && request.json()["AllowRelink"] != true {
                    return Err(self.refuse(Refusal::Locked));
                }
                let link = world.accept(address.ip, Some(&server));
                respond(200, "LinkPublicIpId", format!("eipassoc-{link:08}").into())
            }
            _ => error(400, "DefaultError", "0"),
        })
    }
}
