//! `sfha firewall`, and the same step before `init` and `join`.

use std::path::Path;

use sfha_proto::SOCKET_PATH;
use sfha_proto::firewall::{Firewall, FirewallTool};

use super::{ask, show};
use crate::cli::Global;
use crate::jobs::firewall::{self, Change, blocked, call, remedy};
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::Tone;

pub fn run(global: &Global, change: Option<Change>, database_ports: &[u16]) -> Result<(), Problem> {
    show(global, &firewall::run(change, database_ports)?, |found, paint| {
        paint.lines(&firewall::lines(found, change))
    })
}

/// The mesh that a node is about to get.
pub struct Mesh {
    pub port: Option<u16>,
    pub network: String,
}

/// Before `init` or `join`: opens the ports if that is `wanted`, or if they are blocked and the operator agrees. Returns
/// whether it has.
pub fn prepare(global: &Global, wanted: bool, mesh: Option<Mesh>) -> Result<bool, Problem> {
    let is_offered =
        ask::asks(global) && global.socket == Path::new(SOCKET_PATH) && nix::unistd::geteuid().is_root();
    let options: Vec<String> = match mesh {
        Some(Mesh { port, network }) => port
            .map(|port| format!("--port={port}"))
            .into_iter()
            .chain([format!("--network={network}")])
            .collect(),
        None => vec!["--lan".to_owned()],
    };
    if !wanted {
        // The operator has not asked for the firewall, so a failure to read it stops nothing.
        let Some(Ok(firewall)) = is_offered.then(|| call(None, &options)) else { return Ok(false) };
        if firewall.blocked_ports().next().is_none() || firewall.tool == FirewallTool::Nftables {
            warn(&firewall);
            return Ok(false);
        }
        if !ask::yes(&t!("ask-open-firewall", tool = firewall.tool.as_str(), ports = blocked(&firewall))) {
            return Ok(false);
        }
    }
    let firewall = call(Some(Change::Open), &options)?;
    if firewall.changed {
        paint::err(&format!(
            "{} {}",
            Paint::stderr().mark(Tone::Good),
            t!("firewall-changed", tool = firewall.tool.as_str())
        ));
    }
    warn(&firewall);
    Ok(true)
}

/// After `init` or `join`: opens what only the cluster itself knows, such as the ports of a second link.
pub fn complete() {
    // The node is a member all the same.
    if let Err(problem) = call(Some(Change::Open), &[]) {
        paint::err(&problem.message);
    }
}

fn warn(firewall: &Firewall) {
    if firewall.blocked_ports().next().is_some() {
        let text = t!("firewall-still-blocked", ports = blocked(firewall));
        paint::err(&format!("{} {text}\n{}", Paint::stderr().mark(Tone::Warn), remedy(firewall)));
    }
}
