//! Hetzner Cloud: floating IPs and alias IPs.

use serde_json::{Value, json};

use crate::http::{Request, Response};
use crate::world::{Address, Status, World};
use crate::{NETWORK, Provider, Refusal};

pub struct HetznerCloud;

fn error(status: u16, code: &str) -> Response {
    Response::json(
        status,
        json!({"error": {"code": code, "message": code.replace('_', " "), "details": null}}),
    )
}

fn not_found() -> Response {
    error(404, "not_found")
}

fn number(id: &str) -> Option<u64> {
    id.parse().ok()
}

fn action(http_status: u16, (id, status): (usize, Status)) -> Response {
    let (status, error) = match status {
        Status::Running => ("running", Value::Null),
        Status::Done => ("success", Value::Null),
        Status::Failed => ("error", json!({"code": "action_failed", "message": "action failed"})),
    };
    Response::json(http_status, json!({"action": {"id": id, "status": status, "error": error}}))
}

fn floating_ip(address: &Address) -> Value {
    let ip = if address.ip.is_ipv4() { address.ip.to_string() } else { address.network().to_string() };
    json!({"id": address.id, "ip": ip, "server": address.server.as_deref().and_then(number)})
}

fn server(world: &World, id: &str) -> Value {
    let aliases: Vec<_> = world.addresses.iter().filter(|it| it.is_at(id)).map(|it| it.ip).collect();
    let net = |network: u64, aliases: &[_]| json!({"network": network, "ip": "10.0.0.2", "alias_ips": aliases, "mac_address": "02:00:00:00:00:01"});
    let primary =
        |ip: &str| world.is_ready().then(|| json!({"id": 1, "ip": ip, "blocked": false, "dns_ptr": []}));
    let public = json!({"ipv4": primary("192.0.2.1"), "ipv6": primary("2001:db8::/64"), "floating_ips": [], "firewalls": []});
    json!({"id": number(id), "public_net": public, "private_net": [net(NETWORK - 1, &aliases[..0]), net(NETWORK, &aliases)]})
}

fn list(request: &Request, name: &str, all: impl Iterator<Item = Value>) -> Response {
    let (entries, next) = request.page("per_page", all);
    let pagination = json!({"page": request.query_number("page"), "per_page": request.query_number("per_page"), "next_page": next});
    Response::ok(json!({name: entries, "meta": {"pagination": pagination}}))
}

fn change_aliases(request: &Request, world: &mut World, server: &str) -> Result<Response, Response> {
    let body = request.json();
    let wanted = body["alias_ips"].as_array().filter(|_| body["network"] == NETWORK);
    let wanted = wanted.ok_or_else(|| error(400, "invalid_input"))?;
    let is_available = |address: Address| address.server.is_none() || address.is_at(server);
    if !wanted.iter().all(|ip| ip.as_str().and_then(|ip| world.address(ip)).is_some_and(is_available)) {
        return Err(error(422, "ip_not_available"));
    }
    let mut task = (0, Status::Done);
    for address in world.addresses.clone() {
        let listed = wanted.contains(&json!(address.ip));
        if listed != address.is_at(server) {
            task = (world.accept(address.ip, listed.then_some(server)), Status::Running);
        }
    }
    Ok(action(201, task))
}

impl Provider for HetznerCloud {
    fn options(&self, origin: &str) -> Vec<(&'static str, String)> {
        vec![("api_url", format!("{origin}/v1")), ("metadata_url", origin.into())]
    }

    fn public(&self, request: &Request, caller: Option<&str>) -> Option<Response> {
        (request.target == "/hetzner/v1/metadata/instance-id").then(|| Response::found(caller))
    }

    fn refuse(&self, refusal: Refusal) -> Response {
        match refusal {
            Refusal::Unauthorized => error(401, "unauthorized"),
            Refusal::RateLimited => error(429, "rate_limit_exceeded").over_limit(3600),
            Refusal::Locked => error(423, "locked"),
        }
    }

    fn answer(&self, request: &Request, world: &mut World) -> Result<Response, Response> {
        let address = |id: &str| world.find(|address| id.parse() == Ok(address.id)).ok_or_else(not_found);
        let known = |id: &str| world.server(id).ok_or_else(not_found);
        Ok(match request.route()[..] {
            ["GET", "v1", name @ "floating_ips"] => {
                list(request, name, world.addresses.iter().map(floating_ip))
            }
            ["GET", "v1", name @ "servers"] => {
                list(request, name, world.servers.iter().map(|id| server(world, id)))
            }
            ["GET", "v1", "servers", id] => Response::ok(json!({"server": server(world, &known(id)?)})),
            ["GET", "v1", "networks", id] if number(id) == Some(NETWORK) => {
                Response::ok(json!({"network": {"id": NETWORK, "ip_range": "10.0.0.0/8"}}))
            }
            ["GET", "v1", "actions", id] => action(200, world.task(id).ok_or_else(not_found)?),
            ["POST", "v1", "floating_ips", id, "actions", "assign"] => {
                let address = address(id)?;
                if world.require_detach && address.server.is_some() {
                    return Err(error(422, "floating_ip_assigned"));
                }
                let server = known(&request.json()["server"].to_string())?;
                action(201, (world.accept(address.ip, Some(&server)), Status::Running))
            }
            ["POST", "v1", "floating_ips", id, "actions", "unassign"] => {
                action(201, (world.accept(address(id)?.ip, None), Status::Running))
            }
            ["POST", "v1", "servers", id, "actions", "change_alias_ips"] => {
                known(id)?;
                change_aliases(request, world, id)?
            }
            _ => not_found(),
        })
    }
}
