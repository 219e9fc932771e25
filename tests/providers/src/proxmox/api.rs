//! The API's paths and their answers.

use std::sync::{Arc, Mutex};

use serde_json::{Value, json};

use super::world::{Guest, Kind, World};
use super::{PASSWORD, TOKEN_ID, TOKEN_SECRET, USER, lock};
use crate::http::{Request, Response};

const TICKET: &str = "PVE:root@pam:65A00000::c2ZoYQ==";
const CSRF: &str = "65A00000:c2ZoYSBjc3Jm";

const JSON: &str = "application/json;charset=UTF-8";

fn success(data: Value) -> Response {
    Response::with_reason(200, "OK", JSON, json!({ "data": data }).to_string())
}

/// Proxmox puts its error message into the reason phrase.
pub(super) fn error(status: u16, reason: &str) -> Response {
    Response::with_reason(status, reason, JSON, json!({ "data": null }).to_string())
}

/// If the request starts a task, `task_error` makes it fail with that message.
pub(super) fn answer(world: &Arc<Mutex<World>>, request: &Request, task_error: Option<String>) -> Response {
    let (method, route) = (request.method.as_str(), request.route());
    let parts = route[1..].strip_prefix(&["api2", "json"]).unwrap_or_default();
    let not_implemented = || error(501, &format!("Method '{method} /{}' not implemented", parts.join("/")));
    if method == "POST" && parts == ["access", "ticket"] {
        return ticket(request);
    }
    let user = match user(request) {
        Ok(user) => user,
        Err(answer) => return answer,
    };
    match (method, parts) {
        ("GET", ["version"]) => success(json!({"version": "8.2.4", "release": "8.2", "repoid": "stand-in"})),
        ("GET", ["nodes"]) => nodes(&lock(world)),
        ("GET", ["cluster", "resources"]) => resources(&lock(world), request.query()),
        ("GET", ["nodes", host, kind @ ("qemu" | "lxc")]) => guests(&lock(world), host, kind),
        ("GET", ["nodes", host, kind @ ("qemu" | "lxc"), vmid, "status", "current"]) => {
            let here = lock(world);
            match allowed(&here, vmid, "VM.Audit").and_then(|()| find(&here, host, kind, vmid)) {
                Ok((vmid, guest)) => success(current(vmid, guest)),
                Err(answer) => answer,
            }
        }
        ("POST", ["nodes", host, kind @ ("qemu" | "lxc"), vmid, "status", action]) => {
            let known = match *kind {
                "qemu" => ["start", "stop", "reset", "shutdown", "reboot"].contains(action),
                _ => ["start", "stop", "shutdown", "reboot"].contains(action),
            };
            if !known {
                return not_implemented();
            }
            let found = {
                let here = lock(world);
                allowed(&here, vmid, "VM.PowerMgmt")
                    .and_then(|()| find(&here, host, kind, vmid))
                    .map(|(vmid, _)| vmid)
            };
            match found {
                Ok(vmid) => {
                    let upid = World::begin(world, vmid, action, user, task_error);
                    success(json!(upid))
                }
                Err(answer) => answer,
            }
        }
        ("GET", ["nodes", host, "tasks", upid, "status"]) => task(&lock(world), host, upid),
        _ => not_implemented(),
    }
}

fn ticket(request: &Request) -> Response {
    if request.form("username") != USER || request.form("password") != PASSWORD {
        return error(401, "authentication failure");
    }
    success(json!({"username": USER, "ticket": TICKET, "CSRFPreventionToken": CSRF, "cap": {}}))
}

/// The authenticated user or token.
fn user(request: &Request) -> Result<&'static str, Response> {
    if let Some(token) = request.header("authorization").strip_prefix("PVEAPIToken=") {
        return if token == format!("{TOKEN_ID}={TOKEN_SECRET}") {
            Ok(TOKEN_ID)
        } else {
            Err(error(401, "invalid token value!"))
        };
    }
    let cookie = request.header("cookie").split(';').filter_map(|pair| pair.trim().split_once('='));
    let ticket = cookie.clone().find(|(name, _)| *name == "PVEAuthCookie").map(|(_, value)| value);
    if ticket != Some(TICKET) {
        return Err(error(401, "No ticket"));
    }
    if request.method != "GET" && request.header("csrfpreventiontoken") != CSRF {
        return Err(error(401, "Permission denied - invalid csrf token"));
    }
    Ok(USER)
}

fn allowed(world: &World, vmid: &str, privilege: &str) -> Result<(), Response> {
    if world.privileges.contains(privilege) {
        Ok(())
    } else {
        Err(error(403, &format!("Permission check failed (/vms/{vmid}, {privilege})")))
    }
}

fn find<'a>(world: &'a World, host: &str, kind: &str, vmid: &str) -> Result<(u32, &'a Guest), Response> {
    if !world.hosts.iter().any(|known| known == host) {
        return Err(error(500, &format!("hostname lookup '{host}' failed - failed to get address info")));
    }
    let folder = if kind == "qemu" { "qemu-server" } else { "lxc" };
    let absent =
        || error(500, &format!("Configuration file 'nodes/{host}/{folder}/{vmid}.conf' does not exist"));
    let number: u32 = vmid.parse().map_err(|_| error(400, "Parameter verification failed."))?;
    let guest = world.guests.get(&number).ok_or_else(absent)?;
    if guest.host == host && guest.kind.as_str() == kind { Ok((number, guest)) } else { Err(absent()) }
}

const fn state(guest: &Guest) -> &'static str {
    if guest.running { "running" } else { "stopped" }
}

fn current(vmid: u32, guest: &Guest) -> Value {
    let mut data = json!({
        "vmid": vmid, "name": format!("guest{vmid}"), "status": state(guest), "uptime": 0, "cpus": 1,
        "maxmem": 536_870_912, "ha": {"managed": 0},
    });
    if guest.managed.is_some() {
        data["ha"] = json!({"managed": 1, "state": "started"});
    }
    if let Some(lock) = &guest.lock {
        data["lock"] = lock.as_str().into();
    }
    match guest.kind {
        Kind::Qemu => data["qmpstatus"] = state(guest).into(),
        Kind::Lxc => data["type"] = "lxc".into(),
    }
    data
}

fn nodes(world: &World) -> Response {
    let row = |host: &String| json!({"node": host, "status": "online", "type": "node", "id": format!("node/{host}")});
    success(world.hosts.iter().map(row).collect())
}

/// Guests that may not be audited are left out, not refused.
fn resources(world: &World, query: &str) -> Response {
    if !query.is_empty() && query != "type=vm" {
        return error(400, "Parameter verification failed.");
    }
    if !world.privileges.contains("VM.Audit") {
        return success(json!([]));
    }
    let row = |(vmid, guest): (&u32, &Guest)| {
        let kind = guest.kind.as_str();
        let mut row = json!({
            "id": format!("{kind}/{vmid}"), "vmid": vmid, "type": kind, "node": guest.host,
            "name": format!("guest{vmid}"), "status": state(guest), "template": 0,
        });
        if guest.managed.is_some() {
            row["hastate"] = "started".into();
        }
        row
    };
    success(world.guests.iter().map(row).collect())
}

fn guests(world: &World, host: &str, kind: &str) -> Response {
    let here = world.guests.iter().filter(|(_, guest)| guest.host == host && guest.kind.as_str() == kind);
    success(here.map(|(vmid, guest)| current(*vmid, guest)).collect())
}

fn task(world: &World, host: &str, upid: &str) -> Response {
    let Some(task) = world.tasks.get(upid) else { return error(500, "no such task") };
    let mut data = json!({
        "upid": upid, "node": host, "type": task.kind, "id": task.id, "user": task.user, "pid": 4000,
        "starttime": 1_700_000_000, "status": if task.exit.is_none() { "running" } else { "stopped" },
    });
    if let Some(exit) = &task.exit {
        data["exitstatus"] = exit.as_str().into();
    }
    success(data)
}
