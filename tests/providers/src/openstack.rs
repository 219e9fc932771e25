//! OpenStack: Keystone, and floating IPs of Neutron. Each instance has one port.

use serde_json::{Value, json};

use crate::http::{Request, Response};
use crate::world::{Address, World};
use crate::{ACCESS_KEY, Provider, Refusal, SECRET, uuid};

const TOKEN: &str = "standintoken";
const REGION: &str = "RegionTwo";

pub struct OpenStack;

fn error(status: u16, kind: &str) -> Response {
    Response::json(
        status,
        json!({"NeutronError": {"type": kind, "message": kind.to_lowercase(), "detail": ""}}),
    )
}

fn is_login(request: &Request) -> bool {
    request.route() == ["POST", "v3", "auth", "tokens"]
}

fn instance_of(port: &str) -> String {
    port.replace("abcdef", "fedcba")
}

fn floating_ip(world: &World, address: &Address) -> Value {
    json!({
        "id": uuid(address.id), "floating_ip_address": address.ip, "port_id": address.server,
        "revision_number": world.tasks_of(address).len() + 1,
    })
}

/// Only one of the catalog's entries leads to Neutron.
fn token(request: &Request) -> Response {
    let endpoint = |interface: &str, region: &str, path: &str| {
        let url = format!("http://{}/{path}", request.header("host"));
        json!({"interface": interface, "region": region, "region_id": region, "url": url})
    };
    let network = [
        endpoint("internal", REGION, "no"),
        endpoint("public", "RegionOne", "no"),
        endpoint("public", REGION, "network/"),
    ];
    let catalog = json!([
        {"type": "compute", "endpoints": [endpoint("public", REGION, "no")]},
        {"type": "network", "endpoints": network},
    ]);
    let token = json!({
        "methods": ["application_credential"], "expires_at": "2099-01-01T00:00:00.000000Z", "catalog": catalog,
        "project": {"id": "1", "name": "sfha"},
    });
    Response::json(201, json!({"token": token})).header("X-Subject-Token", TOKEN)
}

fn update(request: &Request, world: &mut World, id: &str) -> Result<Value, Response> {
    let address =
        world.find(|address| uuid(address.id) == id).ok_or_else(|| error(404, "FloatingIPNotFound"))?;
    // Neutron also takes a request without the condition.
    if request.header("if-match")
        != format!("revision_number={}", floating_ip(world, &address)["revision_number"])
    {
        return Err(error(412, "RevisionNumberConstraintFailed"));
    }
    let port =
        world.server(&request.text("/floatingip/port_id")).ok_or_else(|| error(404, "PortNotFound"))?;
    if world.find(|other| other.is_at(&port) && other.ip != address.ip).is_some() {
        return Err(error(409, "FloatingIPPortAlreadyAssociated"));
    }
    world.accept(address.ip, Some(&port));
    Ok(json!({"floatingip": floating_ip(world, &Address { server: Some(port), ..address })}))
}

impl Provider for OpenStack {
    fn options(&self, origin: &str) -> Vec<(&'static str, String)> {
        vec![("auth_url", format!("{origin}/v3")), ("metadata_url", origin.into()), ("region", REGION.into())]
    }

    fn secret(&self) -> String {
        format!("application_credential_id={ACCESS_KEY}\napplication_credential_secret={SECRET}")
    }

    fn server_id(&self, index: usize) -> String {
        uuid(101 + index)
    }

    fn public(&self, request: &Request, caller: Option<&str>) -> Option<Response> {
        let href = format!("http://{}/network/v2.0/", request.header("host"));
        let version = json!({"id": "v2.0", "status": "CURRENT", "links": [{"rel": "self", "href": href}]});
        match request.route()[..] {
            ["GET", "network"] => Some(Response::ok(json!({"versions": [version]}))),
            ["GET", "openstack", "latest", "meta_data.json"] => {
                Some(Response::found(caller.map(|port| json!({"uuid": instance_of(port)}))))
            }
            _ => None,
        }
    }

    fn is_authentic(&self, request: &Request) -> bool {
        let part = |name: &str| request.text(&format!("/auth/identity/application_credential/{name}"));
        if is_login(request) {
            request.text("/auth/identity/methods/0") == "application_credential"
                && part("id") == ACCESS_KEY
                && part("secret") == SECRET
        } else {
            request.header("x-auth-token") == TOKEN
        }
    }

    fn is_change(&self, request: &Request) -> bool {
        request.method != "GET" && !is_login(request)
    }

    fn refuse(&self, refusal: Refusal) -> Response {
        match refusal {
            Refusal::Unauthorized => {
                Response::json(401, json!({"error": {"code": 401, "message": "unauthorized"}}))
            }
            Refusal::RateLimited => error(429, "TooManyRequests"),
            Refusal::Locked => error(409, "Conflict"),
        }
    }

    fn answer(&self, request: &Request, world: &mut World) -> Result<Response, Response> {
        Ok(Response::ok(match request.route()[..] {
            _ if is_login(request) => return Ok(token(request)),
            ["GET", "network", "v2.0", "floatingips"] => {
                let found = world.address(&request.parameter("floating_ip_address"));
                let found = found.or_else(|| world.find(|it| it.is_at(&request.parameter("port_id"))));
                json!({"floatingips": Vec::from_iter(found.map(|address| floating_ip(world, &address)))})
            }
            ["GET", "network", "v2.0", "ports"] => {
                let own =
                    world.servers.iter().filter(|port| instance_of(port) == request.parameter("device_id"));
                json!({"ports": own.map(|port| json!({"id": port})).collect::<Value>()})
            }
            ["GET", "network", "v2.0", "ports", id] => {
                let port = world.server(id).ok_or_else(|| error(404, "PortNotFound"))?;
                json!({"port": {"id": port, "device_id": instance_of(id)}})
            }
            ["PUT", "network", "v2.0", "floatingips", id] => update(request, world, id)?,
            _ => return Err(error(404, "HTTPNotFound")),
        }))
    }
}
