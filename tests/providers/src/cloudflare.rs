//! Cloudflare: one zone, in which each address stands for a name with at most one record.

use serde_json::{Value, json};

use crate::http::{Request, Response};
use crate::world::{Address, World};
use crate::{Provider, Refusal, ZONE, record_of, site};

const ZONE_ID: &str = "0123456789abcdef0123456789abcdef";

pub struct Cloudflare;

fn error(status: u16, code: u32, message: &str) -> Response {
    let errors = json!([{"code": code, "message": message}]);
    Response::json(status, json!({"success": false, "errors": errors, "messages": [], "result": null}))
}

fn success(result: Value) -> Response {
    Response::ok(json!({"success": true, "errors": [], "messages": [], "result": result}))
}

/// All entries are on the first page.
fn list(request: &Request, entries: impl Iterator<Item = Value>) -> Response {
    success(entries.filter(|_| request.query_number("page").unwrap_or(1) == 1).collect())
}

fn record(address: &Address, content: &str) -> Value {
    let (id, name) = (address.id.to_string(), record_of(address.ip));
    json!({"id": id, "name": name, "type": "A", "content": content, "proxied": false, "ttl": 60})
}

fn write(request: &Request, world: &mut World, address: &Address) -> Result<Response, Response> {
    let server = world.server(&request.text("/content")).filter(|_| request.text("/type") == "A");
    let server = server.ok_or_else(|| error(400, 9005, "invalid content"))?;
    if !request.json()["ttl"].as_u64().is_some_and(|ttl| ttl == 1 || ttl >= 60) {
        return Err(error(400, 9021, "invalid TTL"));
    }
    world.accept(address.ip, Some(&server));
    Ok(success(record(address, &server)))
}

impl Provider for Cloudflare {
    fn options(&self, origin: &str) -> Vec<(&'static str, String)> {
        vec![("api_url", format!("{origin}/client/v4")), ("zone", ZONE.into())]
    }

    fn server_id(&self, index: usize) -> String {
        site(index)
    }

    fn refuse(&self, refusal: Refusal) -> Response {
        match refusal {
            Refusal::Unauthorized => error(403, 10000, "authentication error"),
            Refusal::RateLimited => error(429, 971, "too many requests").header("Retry-After", 300),
            Refusal::Locked => error(409, 1000, "conflict"),
        }
    }

    fn answer(&self, request: &Request, world: &mut World) -> Result<Response, Response> {
        let named = |name: String| world.find(|address| record_of(address.ip) == name);
        let missing = || error(404, 81044, "no such record");
        match request.route()[..] {
            ["GET", "client", "v4", "zones"] => {
                let zone = (request.parameter("name") == ZONE).then(|| json!({"id": ZONE_ID, "name": ZONE}));
                Ok(list(request, zone.into_iter()))
            }
            ["GET", "client", "v4", "zones", ZONE_ID, "dns_records"] => {
                let found = named(request.parameter("name.exact"));
                Ok(list(request, found.and_then(|it| Some(record(&it, it.server.as_ref()?))).into_iter()))
            }
            ["POST", "client", "v4", "zones", ZONE_ID, "dns_records"] => {
                let address = named(request.text("/name")).filter(|address| address.server.is_none());
                write(request, world, &address.ok_or_else(|| error(400, 81057, "the record exists"))?)
            }
            ["PATCH", "client", "v4", "zones", ZONE_ID, "dns_records", id] => {
                let address = world.find(|address| id.parse() == Ok(address.id) && address.server.is_some());
                write(request, world, &address.ok_or_else(missing)?)
            }
            _ => Err(missing()),
        }
    }
}
