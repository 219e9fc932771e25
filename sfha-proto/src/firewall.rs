//! What this node's firewall blocks: `sfhad firewall` prints it, and `sfha firewall` shows it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::code::codes;

/// The firewall of one node, after the changes of the command.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Firewall {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    /// The program that manages it.
    pub tool: FirewallTool,
    /// Whether the command has changed its rules.
    pub changed: bool,
    /// What sfha needs on this node.
    pub needs: Vec<Need>,
    /// The commands that would open what is blocked.
    pub commands: Vec<String>,
}

/// Packets that have to pass.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Need {
    pub way: Way,
    /// Such as `51820/udp`; `null` for relayed packets.
    pub port: Option<String>,
    /// `null` if the rules cannot be read.
    pub blocked: Option<bool>,
}

codes! {
    /// The program through which rules are added.
    FirewallTool {
        Ufw = "ufw",
        Firewalld = "firewalld",
        /// Neither of them runs. sfha changes no rules.
        Nftables = "nftables",
    }
}

codes! {
    /// How packets reach a node.
    Way {
        /// Not through the mesh.
        Outside = "outside",
        /// On `wg-sfha`.
        Tunnel = "tunnel",
        /// On `wg-sfha`, for another node. Only a relay needs that.
        Relay = "relay",
    }
}

impl Firewall {
    /// The blocked ports. Without them this node cannot be a member.
    pub fn blocked_ports(&self) -> impl Iterator<Item = &Need> {
        self.needs.iter().filter(|need| need.port.is_some() && need.blocked == Some(true))
    }
}
