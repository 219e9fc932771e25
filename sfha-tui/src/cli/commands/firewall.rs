//! `sfha firewall`, and the same step before `init` and `join`: runs `sfhad firewall`.

use std::path::Path;
use std::process::{Command, Stdio};

use sfha_proto::SOCKET_PATH;
use sfha_proto::documents::sorted;
use sfha_proto::firewall::{Firewall, FirewallTool, Need, Way};

use super::programs::{DAEMON, answer};
use super::{ask, show};
use crate::cli::Global;
use crate::text::paint::{self, Paint};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::Tone;

const OPEN: &str = "open";

/// Begins the commands that `open` leaves to the operator.
const NFT: &str = "nft ";

/// `sfha firewall`. Opening fails if a port stays blocked.
pub fn run(global: &Global, change: Option<&str>, database_ports: &[u16]) -> Result<(), Problem> {
    let options: Vec<String> = database_ports.iter().map(|port| format!("--database-port={port}")).collect();
    let firewall = call(change, &options)?;
    if change == Some(OPEN) && firewall.blocked_ports().next().is_some() {
        let message = t!("firewall-still-blocked", ports = blocked(&firewall));
        return Err(
            Problem::local("firewall-blocked", 1, message, Some(remedy(&firewall))).beside(sorted(&firewall))
        );
    }
    show(global, &firewall, |firewall, paint| {
        let done = match (change, firewall.changed) {
            (None, _) => String::new(),
            (Some(_), false) => format!("{}\n", t!("firewall-unchanged")),
            (Some(_), true) => format!("{}\n", t!("firewall-changed", tool = firewall.tool.as_str())),
        };
        done + &render(firewall, paint)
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
    let firewall = call(Some(OPEN), &options)?;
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
    if let Err(problem) = call(Some(OPEN), &[]) {
        paint::err(&problem.message);
    }
}

fn call(change: Option<&str>, options: &[String]) -> Result<Firewall, Problem> {
    let found =
        answer(Command::new(&*DAEMON).arg("firewall").args(change).args(options).stdin(Stdio::null()))?;
    serde_json::from_value(found)
        .map_err(|_| Problem::local("internal", 1, t!("doctor-strange"), Some(t!("doctor-strange-next"))))
}

fn warn(firewall: &Firewall) {
    if firewall.blocked_ports().next().is_some() {
        let text = t!("firewall-still-blocked", ports = blocked(firewall));
        paint::err(&format!("{} {text}\n{}", Paint::stderr().mark(Tone::Warn), remedy(firewall)));
    }
}

fn name(need: &Need) -> String {
    let port = need.port.as_deref().unwrap_or_default();
    match need.way {
        Way::Relay => t!("firewall-relay"),
        Way::Tunnel => t!("firewall-tunnel", port = port),
        _ => port.to_owned(),
    }
}

fn blocked(firewall: &Firewall) -> String {
    firewall.blocked_ports().map(name).collect::<Vec<_>>().join(", ")
}

fn remedy(firewall: &Firewall) -> String {
    let (by_hand, by_open): (Vec<String>, Vec<String>) =
        firewall.commands.iter().cloned().partition(|command| command.starts_with(NFT));
    // Quotes are for the shell: in nft's file they are an error.
    let for_file = by_hand.iter().map(|command| command.trim_start_matches(NFT).replace('\'', "")).collect();
    let lists = [
        (t!("firewall-run-open"), by_open),
        (t!("firewall-add-rules"), by_hand),
        (t!("firewall-keep-rules"), for_file),
    ];
    let lists = lists.into_iter().filter(|(_, lines)| !lines.is_empty());
    let lists: Vec<String> = lists.map(|(head, lines)| format!("{head}\n  {}", lines.join("\n  "))).collect();
    if lists.is_empty() { t!("firewall-no-command") } else { lists.join("\n") }
}

fn render(firewall: &Firewall, paint: Paint) -> String {
    let line = |need: &Need| {
        let (tone, text) = match need.blocked {
            Some(false) => (Tone::Good, t!("firewall-passes", what = name(need))),
            Some(true) if need.way == Way::Relay => (Tone::Warn, t!("firewall-blocks", what = name(need))),
            Some(true) => (Tone::Bad, t!("firewall-blocks", what = name(need))),
            None => (Tone::Dim, t!("firewall-unknown", what = name(need))),
        };
        format!("{} {text}\n", paint.mark(tone))
    };
    let lines: String = firewall.needs.iter().map(line).collect();
    let is_open = firewall.commands.is_empty() && firewall.blocked_ports().next().is_none();
    if is_open { lines } else { format!("{lines}\n{}\n", remedy(firewall)) }
}
