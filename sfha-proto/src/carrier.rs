//! What carries the address of a VIP to its node: the LAN, the mesh, a provider's API, DNS or BGP.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};
use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{ErrorCode, Failure, Secret};

/// What carries the address of a VIP to its node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Via {
    #[default]
    Lan,
    Mesh,
    HetznerCloud,
    HetznerRobot,
    Ovh,
    OvhCloud,
    Scaleway,
    Aws,
    Outscale,
    Digitalocean,
    Openstack,
    Dns,
    Cloudflare,
    Route53,
    Bgp,
    Webhook,
    Program,
}

impl Via {
    pub const ALL: [Self; 17] = [
        Self::Lan,
        Self::Mesh,
        Self::HetznerCloud,
        Self::HetznerRobot,
        Self::Ovh,
        Self::OvhCloud,
        Self::Scaleway,
        Self::Aws,
        Self::Outscale,
        Self::Digitalocean,
        Self::Openstack,
        Self::Dns,
        Self::Cloudflare,
        Self::Route53,
        Self::Bgp,
        Self::Webhook,
        Self::Program,
    ];

    /// As in `config.yml`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        self.names().0
    }

    /// As in a sentence.
    #[must_use]
    pub const fn title(self) -> &'static str {
        self.names().1
    }

    const fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Lan => ("lan", "LAN"),
            Self::Mesh => ("mesh", "mesh"),
            Self::HetznerCloud => ("hetzner-cloud", "Hetzner Cloud"),
            Self::HetznerRobot => ("hetzner-robot", "Hetzner Robot"),
            Self::Ovh => ("ovh", "OVHcloud"),
            Self::OvhCloud => ("ovh-cloud", "OVHcloud Public Cloud"),
            Self::Scaleway => ("scaleway", "Scaleway"),
            Self::Aws => ("aws", "AWS"),
            Self::Outscale => ("outscale", "Outscale"),
            Self::Digitalocean => ("digitalocean", "DigitalOcean"),
            Self::Openstack => ("openstack", "OpenStack"),
            Self::Dns => ("dns", "DNS"),
            Self::Cloudflare => ("cloudflare", "Cloudflare"),
            Self::Route53 => ("route53", "Route 53"),
            Self::Bgp => ("bgp", "BGP"),
            Self::Webhook => ("webhook", "webhook"),
            Self::Program => ("program", "program"),
        }
    }

    /// Whether the holder has to call a provider for the address to reach it.
    #[must_use]
    pub fn has_provider(self) -> bool {
        !matches!(self, Self::Lan | Self::Mesh | Self::Bgp)
    }

    /// Whether the VIP is a DNS record instead of an address.
    #[must_use]
    pub fn is_record(self) -> bool {
        matches!(self, Self::Dns | Self::Cloudflare | Self::Route53)
    }

    #[must_use]
    pub fn is_default(&self) -> bool {
        *self == Self::Lan
    }
}

impl Display for Via {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl FromStr for Via {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        Self::ALL.into_iter().find(|via| via.as_str().eq_ignore_ascii_case(text)).ok_or(())
    }
}

/// Settings that depend on the provider, such as `api_url` or `zone`.
pub type Options = BTreeMap<String, String>;

/// Where a provider sends the traffic of an address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Routed {
    /// To the server with this id.
    To(String),
    Nowhere,
    /// The provider is moving it.
    Busy,
}

/// How far a provider is with a move that it has accepted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Progress {
    /// With the ticket by which to ask again.
    Running(String),
    Done,
}

/// A call to a provider that failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CarrierError {
    pub kind: CarrierErrorKind,
    /// The provider's status and message, or the setting concerned. Contains no secret.
    pub detail: String,
    /// How long the provider asks to be left alone.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_after_ms: Option<u64>,
}

impl CarrierError {
    #[must_use]
    pub fn new(kind: CarrierErrorKind, detail: impl Into<String>) -> Self {
        Self { kind, detail: detail.into(), retry_after_ms: None }
    }

    /// `KIND:DETAIL`, where only a text fits.
    #[must_use]
    pub fn to_text(&self) -> String {
        format!("{}:{}", self.kind.code(), self.detail)
    }

    /// As the failure of a request.
    #[must_use]
    pub fn failure(&self, via: Via, node: &str) -> Failure {
        Failure::new(ErrorCode::CarrierFailed)
            .with("driver", via.title())
            .with("node", node)
            .with("carrier_error", self.to_text())
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(transform = crate::code::allow_others)]
pub enum CarrierErrorKind {
    /// A setting is missing or unusable; `detail` is its key.
    Setting,
    /// The file with the credentials is missing or unusable.
    Credentials,
    /// The credentials are wrong, or lack a right.
    Denied,
    NoSuchAddress,
    NoSuchServer,
    /// The provider has refused or given up the move for another reason.
    Refused,
    /// Another operation is running, or came in between.
    Locked,
    RateLimited,
    /// No usable answer. A move may have been accepted all the same.
    Unreachable,
    /// The move was accepted, and is not done in time.
    NotDone,
}

impl CarrierErrorKind {
    /// As in JSON.
    #[must_use]
    pub fn code(self) -> String {
        serde_json::to_value(self).ok().and_then(|code| code.as_str().map(str::to_owned)).unwrap_or_default()
    }

    /// Whether the same call may succeed a moment later.
    #[must_use]
    pub fn is_temporary(self) -> bool {
        matches!(self, Self::Locked | Self::RateLimited | Self::Unreachable | Self::NotDone)
    }
}

/// Where the carrier has the address, as seen from the node that holds the VIP.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum CarrierState {
    Here,
    Moving,
    Elsewhere,
    #[default]
    Unknown,
}

/// What a node has learned from the provider of a VIP.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct CarrierReport {
    /// The node's id at the provider.
    pub server: Option<String>,
    /// The address is routed to this node, or the provider has agreed to do so.
    pub routed_here: bool,
    /// Why its last call failed.
    pub error: Option<CarrierError>,
    /// Number of the last `vip test` that it has carried out.
    pub test: u32,
    /// `null` unless the VIP is given to this node.
    pub state: Option<CarrierState>,
    /// How long the provider took to move the address here; `null` if there was nothing to move.
    pub moved_in_ms: Option<u64>,
    /// How often the address was routed away while this node had the VIP.
    pub diversions: u32,
    /// The server to which it was routed the last time; `null`: none.
    pub diverted_to: Option<String>,
}

/// Parameters of `vip.add-via`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct VipAddViaParams {
    pub name: String,
    /// An IP address, or the name of a DNS record.
    pub address: String,
    pub via: Via,
    #[serde(default)]
    pub interface: Option<String>,
    #[serde(default)]
    pub options: Options,
    /// Ids at the provider, by node.
    #[serde(default)]
    pub servers: BTreeMap<String, String>,
    /// Written to the provider's file on this node.
    #[serde(default, serialize_with = "crate::secret::reveal")]
    pub secret: Option<Secret<String>>,
    /// Names of the only nodes that may have it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<String>,
    /// Without a test.
    #[serde(default)]
    pub force: bool,
}

/// Result of `vip.test`, and the document of `sfha vip test --json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct VipTested {
    /// Version of the document.
    #[schemars(extend("const" = crate::SCHEMA))]
    pub schema: u32,
    pub name: String,
    pub via: Via,
    /// By node; `null` for a node that gave no result. Empty if the VIP has no provider.
    pub nodes: BTreeMap<String, Option<CarrierReport>>,
}
