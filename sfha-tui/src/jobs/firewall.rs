//! Runs `sfhad firewall`, and turns its findings into sentences.

use std::process::{Command, Stdio};

use sfha_proto::documents::sorted;
use sfha_proto::firewall::{Firewall, Need, Way};

use super::programs::{DAEMON, answer};
use crate::text::problem::Problem;
use crate::text::t;
use crate::text::words::{Sentence, Tone};

/// Begins the commands that `open` leaves to the operator.
const NFT: &str = "nft ";

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Change {
    Open,
    Close,
}

/// Makes the change, if any, and reads the rules. Opening fails if a port stays blocked.
pub fn run(change: Option<Change>, database_ports: &[u16]) -> Result<Firewall, Problem> {
    let options: Vec<String> = database_ports.iter().map(|port| format!("--database-port={port}")).collect();
    let firewall = call(change, &options)?;
    if change == Some(Change::Open) && firewall.blocked_ports().next().is_some() {
        let message = t!("firewall-still-blocked", ports = blocked(&firewall));
        return Err(
            Problem::local("firewall-blocked", 1, message, Some(remedy(&firewall))).beside(sorted(&firewall))
        );
    }
    Ok(firewall)
}

pub fn call(change: Option<Change>, options: &[String]) -> Result<Firewall, Problem> {
    let change = change.map(|it| match it {
        Change::Open => "open",
        Change::Close => "close",
    });
    let found =
        answer(Command::new(&*DAEMON).arg("firewall").args(change).args(options).stdin(Stdio::null()))?;
    serde_json::from_value(found)
        .map_err(|_| Problem::local("internal", 1, t!("doctor-strange"), Some(t!("doctor-strange-next"))))
}

fn name(need: &Need) -> String {
    let port = need.port.as_deref().unwrap_or_default();
    match need.way {
        Way::Relay => t!("firewall-relay"),
        Way::Tunnel => t!("firewall-tunnel", port = port),
        _ => port.to_owned(),
    }
}

pub fn blocked(firewall: &Firewall) -> String {
    firewall.blocked_ports().map(name).collect::<Vec<_>>().join(", ")
}

pub fn remedy(firewall: &Firewall) -> String {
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

pub fn lines(firewall: &Firewall, change: Option<Change>) -> Vec<Sentence> {
    let done = change.map(|_| match firewall.changed {
        true => (Tone::Plain, t!("firewall-changed", tool = firewall.tool.as_str())),
        false => (Tone::Plain, t!("firewall-unchanged")),
    });
    let line = |need: &Need| match need.blocked {
        Some(false) => (Tone::Good, t!("firewall-passes", what = name(need))),
        Some(true) if need.way == Way::Relay => (Tone::Warn, t!("firewall-blocks", what = name(need))),
        Some(true) => (Tone::Bad, t!("firewall-blocks", what = name(need))),
        None => (Tone::Dim, t!("firewall-unknown", what = name(need))),
    };
    let is_open = firewall.commands.is_empty() && firewall.blocked_ports().next().is_none();
    let remedy = (!is_open).then(|| (Tone::Plain, remedy(firewall)));
    done.into_iter().chain(firewall.needs.iter().map(line)).chain(remedy).collect()
}
