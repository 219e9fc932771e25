//! `sfhad firewall`: which of sfha's ports this node's firewall blocks, and the commands that open them.
//!
//! ```text
//!   the cluster ──▶ packets that must pass ──nft's rules──▶ those that are dropped ──▶ commands of ufw, firewalld or nft
//! ```
//!
//! Only what is blocked is opened, and marked as sfha's. `close` removes what has that mark.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use sfha_proto::firewall::{Firewall, FirewallTool, Need};
use sfha_proto::{ErrorCode, Failure, SCHEMA};

use crate::io::program;
use crate::storage::config_file::ConfigFile;
use crate::storage::mesh_file::MeshFile;
use crate::storage::paths::Paths;
use crate::storage::{files, store};

mod commands;
pub(super) mod databases;
pub(super) mod needs;
pub(super) mod nftables;

use commands::{Manager, Words};
use databases::Databases;
pub use needs::Layout;
use nftables::{Packet, Ruleset};

/// firewalld takes seconds to reload many rules.
const PROGRAM_TIMEOUT: Duration = Duration::from_secs(60);

/// A change of the firewall.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Change {
    /// Allow what sfha needs.
    Open,
    /// Remove what `open` has added.
    Close,
}

/// Makes the change, if any, and reads the rules afterwards. `expected` applies to a node without a cluster.
/// `database_ports` count in addition to those of the services.
///
/// # Errors
/// `not-permitted`, `firewall-failed`, or a file of the node is invalid.
pub async fn run(
    paths: &Paths,
    change: Option<Change>,
    expected: Layout,
    database_ports: &[u16],
) -> Result<Firewall, Failure> {
    let user = nix::unistd::geteuid();
    if !user.is_root() {
        return Err(Failure::new(ErrorCode::NotPermitted).with("user", user.to_string()));
    }
    let mut databases = Databases::read(paths).await.unwrap_or_default();
    databases.ports.extend(database_ports);
    let packets = layout(paths)?.unwrap_or(expected).packets_with(&databases);
    let mut found = Found::read().await?;
    let commands = match change {
        Some(Change::Open) => found.manager.open(&found.left_to_manager(&packets)),
        Some(Change::Close) => found.manager.close(),
        None => Vec::new(),
    };
    for command in &commands {
        output(command).await?;
    }
    if !commands.is_empty() {
        // ufw and firewalld keep their rules in /etc, and do not promise to sync them.
        let etc = Path::new("/etc");
        files::sync_file_system(etc).map_err(|error| files::write_failed(etc, &error))?;
        found = Found::read().await?;
    }
    Ok(found.report(&packets, !commands.is_empty()))
}

fn layout(paths: &Paths) -> Result<Option<Layout>, Failure> {
    let (Some(config), Some(state)) = (ConfigFile::load(paths)?, store::load_state(paths)?) else {
        return Ok(None);
    };
    let Some(mesh) = MeshFile::load(paths)?.filter(|_| state.mesh.is_some()) else {
        let me = state.nodes.values().find(|node| node.name == config.node.name);
        return Ok(Some(Layout::Lan { is_ipv6: me.is_some_and(|me| me.address.is_ipv6()) }));
    };
    let endpoint = mesh.endpoint.and_then(|endpoint| endpoint.parse::<SocketAddr>().ok());
    Ok(Some(Layout::Mesh {
        port: mesh.port,
        network: Some(mesh.address.trunc()),
        is_ipv6: endpoint.is_some_and(|endpoint| endpoint.is_ipv6()),
        has_lan_link: state.links().len() > 1,
    }))
}

/// The rules of the kernel; `None` if nft is missing or fails.
pub(super) async fn rules() -> Option<Ruleset> {
    output(&["nft", "list", "ruleset"]).await.ok().as_deref().map(Ruleset::parse)
}

async fn output(words: &[impl AsRef<str>]) -> Result<String, Failure> {
    program::output(words, PROGRAM_TIMEOUT).await.map_err(|cause| {
        Failure::new(ErrorCode::FirewallFailed).with("program", commands::line(words)).with("cause", cause)
    })
}

/// The firewall as it is now.
struct Found {
    manager: Manager,
    rules: Option<Ruleset>,
}

impl Found {
    async fn read() -> Result<Self, Failure> {
        let manager = if output(&["firewall-cmd", "--state"]).await.is_ok() {
            Manager::Firewalld {
                policies: output(&["firewall-cmd", "--permanent", "--list-all-policies"]).await?,
            }
        } else if output(&["ufw", "status"]).await.is_ok_and(|text| text.starts_with("Status: active")) {
            Manager::Ufw { added: output(&["ufw", "show", "added"]).await? }
        } else {
            Manager::None
        };
        // nft does not show the rules of iptables-legacy.
        let tool = manager.tool();
        let rules = rules().await.filter(|rules| tool == FirewallTool::Nftables || rules.tool() == tool);
        Ok(Self { manager, rules })
    }

    /// The packets that ufw or firewalld drops, or may drop.
    fn left_to_manager(&self, packets: &[Packet]) -> Vec<Packet> {
        let drops = |packet: &&Packet| {
            let is_own = |chain: String| self.manager.owns(&chain);
            self.rules.as_ref().is_none_or(|rules| rules.dropping(packet).any(is_own))
        };
        packets.iter().filter(drops).copied().collect()
    }

    fn report(&self, packets: &[Packet], changed: bool) -> Firewall {
        let mut commands: Vec<Words> = self.manager.open(&self.left_to_manager(packets));
        commands.extend(self.rules.iter().flat_map(|rules| commands::nft(rules, &self.manager, packets)));
        let need = |alike: &[Packet]| Need {
            way: alike[0].way(),
            port: alike[0].port_name(),
            blocked: self.rules.as_ref().map(|rules| alike.iter().any(|it| rules.dropped_by(it).is_some())),
        };
        let needs = packets.chunk_by(Packet::is_like).map(need).collect();
        let commands = commands.iter().map(|words| commands::line(words)).collect();
        Firewall { schema: SCHEMA, tool: self.manager.tool(), changed, needs, commands }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mesh() -> Vec<Packet> {
        Layout::Mesh {
            port: 51820,
            network: "10.100.0.0/24".parse().ok(),
            is_ipv6: false,
            has_lan_link: false,
        }
        .packets()
    }

    /// Docker drops what is forwarded, whatever firewalld allows.
    #[test]
    fn a_chain_that_the_manager_does_not_own_gets_a_rule_for_nft() {
        let docker = "table ip filter {\nchain FORWARD {\ntype filter hook forward priority filter; policy drop;\n}\n}\n";
        let rules =
            Some(Ruleset::parse(&format!("{}{docker}", include_str!("firewall/nftables/firewalld.nft"))));
        let found = Found { manager: Manager::Firewalld { policies: String::new() }, rules };
        let report = found.report(&mesh(), false);
        assert_eq!(report.blocked_ports().count(), 0);
        assert_eq!(
            report.commands,
            [
                "nft add table ip filter",
                "nft add chain ip filter FORWARD '{ type filter hook forward priority filter; }'",
                "nft insert rule ip filter FORWARD iifname wg-sfha oifname wg-sfha accept"
            ]
        );
    }

    #[test]
    fn rules_that_cannot_be_read_may_block_anything() {
        let found = Found { manager: Manager::Ufw { added: String::new() }, rules: None };
        let report = found.report(&mesh(), false);
        assert!(report.needs.iter().all(|need| need.blocked.is_none()));
        assert_eq!(report.commands.len(), mesh().len());
    }
}
