//! Hetzner Robot: failover IPs.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};

use crate::http::{Request, Response};
use crate::world::{Address, World};
use crate::{ACCESS_KEY, Provider, Refusal, SECRET, site};

pub struct Robot;

fn error(status: u16, code: &str) -> Response {
    Response::json(status, json!({"error": {"status": status, "code": code, "message": code.to_lowercase()}}))
}

fn ipv6_network(server: &str) -> String {
    format!("2001:db8:{}::", server.rsplit('.').next().unwrap_or_default())
}

fn as_target(server: &str, address: &Address) -> String {
    if address.ip.is_ipv4() { server.to_owned() } else { ipv6_network(server) }
}

fn failover(world: &World, address: &Address) -> Value {
    let (network, active) = (address.network(), address.server.as_ref().map(|id| as_target(id, address)));
    let status = if world.is_busy(address) { "processing" } else { "ready" };
    json!({"failover": {
        "ip": network.addr(), "netmask": network.netmask(), "active_server_ip": active, "status": status,
    }})
}

fn server((number, id): (usize, &String)) -> Value {
    json!({"server": {
        "server_ip": id, "server_ipv6_net": ipv6_network(id), "server_number": number, "server_name": "",
        "product": "AX42", "dc": "FSN1-DC1", "traffic": "unlimited", "status": "ready", "cancelled": false,
        "paid_until": "2030-01-01",
    }})
}

impl Provider for Robot {
    fn options(&self, origin: &str) -> Vec<(&'static str, String)> {
        vec![("api_url", origin.into())]
    }

    fn secret(&self) -> String {
        format!("user=#ws+{ACCESS_KEY}\npassword={SECRET}")
    }

    fn server_id(&self, index: usize) -> String {
        site(index)
    }

    fn is_authentic(&self, request: &Request) -> bool {
        let login = BASE64_STANDARD.encode(format!("#ws+{ACCESS_KEY}:{SECRET}"));
        request.header("authorization") == format!("Basic {login}")
    }

    fn refuse(&self, refusal: Refusal) -> Response {
        match refusal {
            Refusal::Unauthorized => error(401, "UNAUTHORIZED"),
            Refusal::RateLimited => Response::json(
                403,
                json!({"error": {
                    "status": 403, "code": "RATE_LIMIT_EXCEEDED", "message": "rate limit exceeded",
                    "max_request": 100, "interval": 3600,
                }}),
            ),
            Refusal::Locked => error(409, "FAILOVER_LOCKED"),
        }
    }

    fn answer(&self, request: &Request, world: &mut World) -> Result<Response, Response> {
        Ok(Response::ok(match request.route()[..] {
            ["GET", "failover"] if !world.addresses.is_empty() => {
                world.addresses.iter().map(|address| failover(world, address)).collect()
            }
            ["GET", "server"] => world.servers.iter().enumerate().map(server).collect(),
            ["POST", "failover", ip] => {
                let address = world.find(|address| ip.parse() == Ok(address.network().addr()));
                let address = address.ok_or_else(|| error(404, "NOT_FOUND"))?;
                let target = request.form("active_server_ip");
                let server = world.servers.iter().find(|id| as_target(id, &address) == target).cloned();
                let server = server.ok_or_else(|| error(404, "FAILOVER_NEW_SERVER_NOT_FOUND"))?;
                if address.is_at(&server) {
                    return Err(error(409, "FAILOVER_ALREADY_ROUTED"));
                }
                world.accept(address.ip, Some(&server));
                failover(world, &Address { server: Some(server), ..address })
            }
            _ => return Err(error(404, "NOT_FOUND")),
        }))
    }
}
