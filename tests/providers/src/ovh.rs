//! OVHcloud: Additional IPs of dedicated servers and of Public Cloud.

use ipnet::IpNet;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use serde_json::{Value, json};

use crate::http::{Request, Response, hex};
use crate::world::{Address, Status, World};
use crate::{ACCESS_KEY, Provider, Refusal, SECRET, uuid};

pub const TIME: &str = "/1.0/auth/time";
const CONSUMER_KEY: &str = "standinconsumerkey";
const PROJECT: &str = "0123456789abcdef0123456789abcdef";

pub enum Ovh {
    Dedicated,
    Cloud,
}

/// An hour ahead, so that a client that signs with its own time is refused.
fn now() -> i64 {
    jiff::Timestamp::now().as_second() + 3600
}

fn error(status: u16, message: &str) -> Response {
    Response::json(status, json!({"message": message}))
}

fn not_found() -> Response {
    error(404, "no such object")
}

fn task((id, status): (usize, Status)) -> Value {
    let status = match status {
        Status::Running => "doing",
        Status::Done => "done",
        Status::Failed => "ovhError",
    };
    json!({"taskId": id, "status": status, "comment": null})
}

fn dedicated(request: &Request, world: &mut World, block: &str, rest: &[&str]) -> Result<Value, Response> {
    let inside = |it: &Address| {
        block.parse() == Ok(it.ip) || block.parse().is_ok_and(|net: IpNet| net.contains(&it.ip))
    };
    let address = world.find(inside).ok_or_else(not_found)?;
    Ok(match (request.method.as_str(), rest) {
        ("GET", []) => json!({"ip": block, "routedTo": {"serviceName": address.server}}),
        ("GET", ["task"]) if request.query() == "function=genericMoveFloatingIp" => {
            world.tasks_of(&address).into_iter().rev().collect()
        }
        ("GET", ["task", id]) => task(world.task(id).ok_or_else(not_found)?),
        ("GET", ["move"]) => {
            let others = world.servers.iter().filter(|id| !address.is_at(id));
            let others: Value = others.map(|id| json!({"service": id, "nexthop": null})).collect();
            json!({"cloudProject": [], "dedicatedServer": others, "vps": []})
        }
        ("POST", ["move"]) => {
            let server = world.server(&request.text("/to")).ok_or_else(not_found)?;
            if address.is_at(&server) {
                return Err(error(400, "already routed to this service"));
            }
            for address in world.addresses.clone().into_iter().filter(inside) {
                world.accept(address.ip, Some(&server));
            }
            task((world.tasks.len(), Status::Running))
        }
        _ => return Err(not_found()),
    })
}

fn cloud_ip(address: &Address, busy: bool) -> Value {
    let status = if busy { "operationPending" } else { "ok" };
    let server = address.server.as_deref().unwrap_or_default();
    json!({"id": uuid(address.id), "ip": address.ip, "routedTo": server, "status": status})
}

fn cloud(request: &Request, world: &mut World, rest: &[&str]) -> Option<Value> {
    Some(match (request.method.as_str(), rest) {
        ("GET", ["instance", id]) => json!({"id": world.server(id)?}),
        ("GET", ["ip", "failover"]) => {
            world.addresses.iter().map(|it| cloud_ip(it, world.is_busy(it))).collect()
        }
        ("POST", ["ip", "failover", id, "attach"]) => {
            let address = world.find(|address| uuid(address.id) == *id)?;
            world.accept(address.ip, Some(&world.server(&request.text("/instanceId"))?));
            cloud_ip(&address, true)
        }
        _ => return None,
    })
}

impl Provider for Ovh {
    fn options(&self, origin: &str) -> Vec<(&'static str, String)> {
        let api = ("api_url", format!("{origin}/1.0"));
        match self {
            Self::Dedicated => vec![api],
            Self::Cloud => vec![api, ("metadata_url", origin.into()), ("project", PROJECT.into())],
        }
    }

    fn secret(&self) -> String {
        format!(
            "[default]\nendpoint=ovh-eu\n\n[ovh-eu]\n\
             application_key={ACCESS_KEY}\napplication_secret={SECRET}\nconsumer_key={CONSUMER_KEY}"
        )
    }

    fn server_id(&self, index: usize) -> String {
        match self {
            Self::Dedicated => format!("ns{}.ip-198-51-100.example", 101 + index),
            Self::Cloud => uuid(101 + index),
        }
    }

    fn public(&self, request: &Request, caller: Option<&str>) -> Option<Response> {
        match request.target.as_str() {
            TIME => Some(Response::ok(now().into())),
            "/openstack/latest/meta_data.json" => Some(Response::found(caller.map(|id| json!({"uuid": id})))),
            _ => None,
        }
    }

    fn is_authentic(&self, request: &Request) -> bool {
        let (url, time) = (
            format!("http://{}{}", request.header("host"), request.target),
            request.header("x-ovh-timestamp"),
        );
        let signed = [SECRET, CONSUMER_KEY, &request.method, &url, &request.body, time].join("+");
        let signature = hex(digest(&SHA1_FOR_LEGACY_USE_ONLY, signed.as_bytes()));
        request.header("x-ovh-application") == ACCESS_KEY
            && request.header("x-ovh-consumer") == CONSUMER_KEY
            && request.header("x-ovh-signature") == format!("$1${signature}")
            && time.parse().is_ok_and(|time| now().abs_diff(time) < 900)
    }

    fn refuse(&self, refusal: Refusal) -> Response {
        match refusal {
            Refusal::Unauthorized => Response::json(
                403,
                json!({"errorCode": "INVALID_CREDENTIAL", "message": "invalid credential"}),
            ),
            Refusal::RateLimited => error(429, "too many requests"),
            Refusal::Locked => error(409, "a task is running"),
        }
    }

    fn answer(&self, request: &Request, world: &mut World) -> Result<Response, Response> {
        match (self, &request.route()[1..]) {
            (Self::Dedicated, ["1.0", "ip", block, rest @ ..]) => dedicated(request, world, block, rest),
            (Self::Cloud, [.., "attach"]) if !world.is_ready() => Err(error(400, "the instance has no IP")),
            (Self::Cloud, ["1.0", "cloud", "project", PROJECT, rest @ ..]) => {
                cloud(request, world, rest).ok_or_else(not_found)
            }
            _ => Err(not_found()),
        }
        .map(Response::ok)
    }
}
