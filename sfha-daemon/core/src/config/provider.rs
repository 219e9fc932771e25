//! `providers:`: how to reach what routes the address of a VIP to a server.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sfha_proto::carrier::{Options, Via};

pub type Providers = BTreeMap<Via, Provider>;

/// The option that names a DNS record.
pub const RECORD: &str = "record";

/// The option that names the network which the provider moves as a whole.
pub const BLOCK: &str = "block";

/// The option that names, for each node, the private address that an Elastic IP goes to.
pub const PRIVATE_IPS: &str = "private_ips";

pub const TOKEN_FILE: &str = "token_file";

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Provider {
    /// See [`settings`].
    pub options: Options,
    /// Ids at the provider, by node. If there are none, each node asks the metadata service.
    pub servers: BTreeMap<String, String>,
    /// Time between two checks by the holder.
    pub recheck_ms: Option<u64>,
    /// Time for one move.
    pub timeout_ms: Option<u64>,
}

/// An option of a provider.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Setting {
    pub name: &'static str,
    pub form: Form,
    pub is_required: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    Text,
    /// Letters, digits and dashes: it becomes part of a URL.
    Name,
    Domain,
    Number,
    Path,
    Url,
    Word(&'static [&'static str]),
}

/// The options that a provider takes.
#[must_use]
pub fn settings(via: Via) -> Vec<Setting> {
    use Form::{Domain, Name, Number, Path, Text, Url, Word};
    let may = |name, form| Setting { name, form, is_required: false };
    let must = |name, form| Setting { name, form, is_required: true };
    let on_interface = may("on_interface", Word(&["true", "false"]));
    let own = match via {
        Via::Lan | Via::Mesh | Via::Bgp => return Vec::new(),
        Via::Program => return vec![must("program", Path), on_interface],
        Via::Digitalocean => Vec::new(),
        Via::HetznerCloud => vec![may("network", Number)],
        Via::HetznerRobot | Via::Ovh => vec![may(BLOCK, Text)],
        Via::OvhCloud => vec![must("project", Name)],
        Via::Scaleway => vec![must("zone", Name), may("kind", Word(&["instance", "metal"]))],
        Via::Aws => vec![
            must("region", Name),
            may("kind", Word(&["elastic", "secondary", "route"])),
            may("route_tables", Text),
            may(PRIVATE_IPS, Text),
        ],
        Via::Outscale => vec![must("region", Name)],
        Via::Dns => vec![must("server", Text), must("zone", Domain), may("ttl", Number)],
        Via::Cloudflare => vec![must("zone", Domain), may("ttl", Number)],
        Via::Route53 => vec![must("zone_id", Name), may("ttl", Number), may("region", Name)],
        Via::Openstack => vec![must("auth_url", Url), may("region", Text), may("api_url", Url)],
        Via::Webhook => vec![
            must("assign_url", Url),
            must("holder_url", Url),
            may("holder_path", Text),
            may("method", Word(&["GET", "POST", "PUT", "PATCH"])),
            may("body_template", Text),
            on_interface,
        ],
    };
    let urls = default_urls(via, &Options::new()).into_iter().map(|(name, _)| may(name, Url));
    own.into_iter().chain([may(TOKEN_FILE, Path)]).chain(urls).collect()
}

/// The public addresses of a provider, by option.
#[must_use]
pub fn default_urls(via: Via, options: &Options) -> Vec<(&'static str, String)> {
    const METADATA: Option<&str> = Some("http://169.254.169.254");
    let (api, metadata) = match via {
        Via::HetznerCloud => ("https://api.hetzner.cloud/v1", METADATA),
        Via::HetznerRobot => ("https://robot-ws.your-server.de", None),
        Via::Ovh => ("https://eu.api.ovh.com/1.0", None),
        Via::OvhCloud => ("https://eu.api.ovh.com/1.0", METADATA),
        Via::Scaleway => ("https://api.scaleway.com", Some("http://169.254.42.42")),
        Via::Aws => ("https://ec2.REGION.amazonaws.com/", METADATA),
        Via::Outscale => ("https://api.REGION.outscale.com/api/v1", METADATA),
        Via::Digitalocean => ("https://api.digitalocean.com/v2", METADATA),
        Via::Cloudflare => ("https://api.cloudflare.com/client/v4", None),
        Via::Route53 => ("https://route53.amazonaws.com", METADATA),
        Via::Openstack => return Vec::from_iter(METADATA.map(|url| ("metadata_url", url.to_owned()))),
        Via::Lan | Via::Mesh | Via::Dns | Via::Bgp | Via::Webhook | Via::Program => return Vec::new(),
    };
    let api = ("api_url", api.replace("REGION", options.get("region").map_or("", String::as_str)));
    [api].into_iter().chain(metadata.map(|url| ("metadata_url", url.to_owned()))).collect()
}

/// Whether there is no metadata service that gives a node its id, and its name cannot replace the id.
#[must_use]
pub fn needs_servers(via: Via, options: &Options) -> bool {
    matches!(via, Via::HetznerRobot | Via::Ovh) || via.is_record() || is_kind(options, "metal")
}

/// Whether a provider cannot be called without a file of credentials.
#[must_use]
pub fn needs_secret(via: Via) -> bool {
    via.has_provider() && !matches!(via, Via::Aws | Via::Route53 | Via::Webhook | Via::Program)
}

fn is_kind(options: &Options, kind: &str) -> bool {
    options.get("kind").is_some_and(|own| own == kind)
}

impl Provider {
    /// The options for a VIP: its own replace the provider's.
    #[must_use]
    pub fn options_with(&self, own: &Options) -> Options {
        self.options.clone().into_iter().chain(own.clone()).collect()
    }

    /// Keys without which a VIP with these options cannot move.
    #[must_use]
    pub fn missing(&self, via: Via, own: &Options) -> Vec<&'static str> {
        let options = self.options_with(own);
        let required = settings(via).into_iter().filter(|setting| setting.is_required);
        let tables = is_kind(&options, "route").then_some("route_tables");
        let servers = (self.servers.is_empty() && needs_servers(via, &options)).then_some("servers");
        let names = required.map(|setting| setting.name).chain(tables);
        names.filter(|name| !options.contains_key(*name)).chain(servers).collect()
    }
}

/// All that one node needs to call the provider of one VIP.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Target {
    pub via: Via,
    pub address: IpAddr,
    pub options: Options,
    pub server: Server,
    /// The addresses of the VIPs that this one may replace on a server.
    pub rivals: Vec<IpAddr>,
    pub recheck: Duration,
    pub timeout: Duration,
}

/// A node's id at the provider.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Server {
    Known(String),
    /// The metadata service knows it.
    Metadata,
    /// `servers` names other nodes only.
    Missing,
}

impl Target {
    /// `vips`: how many VIPs share the provider's rate limit.
    #[must_use]
    pub fn new(
        via: Via,
        address: IpAddr,
        own: &Options,
        provider: &Provider,
        node: &str,
        vips: usize,
    ) -> Self {
        let options = provider.options_with(own);
        let server = match provider.servers.get(node) {
            Some(id) => Server::Known(id.clone()),
            None if !provider.servers.is_empty() => Server::Missing,
            None if matches!(via, Via::Webhook | Via::Program) => Server::Known(node.to_owned()),
            None => Server::Metadata,
        };
        let recheck = Duration::from_secs((5 * vips as u64).max(60));
        let timeout = Duration::from_secs(match via {
            Via::Ovh | Via::OvhCloud => 300,
            Via::HetznerRobot | Via::Route53 => 180,
            _ if is_kind(&options, "route") => 180,
            _ => 60,
        });
        Self {
            via,
            address,
            options,
            server,
            rivals: Vec::new(),
            recheck: provider.recheck_ms.map_or(recheck, Duration::from_millis),
            timeout: provider.timeout_ms.map_or(timeout, Duration::from_millis),
        }
    }

    /// Whether the answer to a move comes only when the address is routed.
    #[must_use]
    pub fn answers_when_routed(&self) -> bool {
        self.via == Via::HetznerRobot
    }

    /// Whether moves have a quota apart from that of reads, and one to the present holder does no harm.
    #[must_use]
    pub fn moves_without_reads(&self) -> bool {
        self.via == Via::HetznerRobot
    }

    /// Shortest time between two questions about a move.
    #[must_use]
    pub fn pace(&self) -> Duration {
        let seconds = match self.via {
            Via::HetznerRobot => 15,
            Via::Ovh | Via::OvhCloud | Via::Route53 => 3,
            _ => 1,
        };
        Duration::from_secs(seconds).min(self.recheck)
    }
}

/// Whether packets arrive with the VIP as their destination. Some providers translate it to an address of the server.
#[must_use]
pub fn is_on_interface(via: Via, options: &Options) -> bool {
    match via {
        _ if via.is_record() => false,
        Via::Digitalocean | Via::Outscale | Via::Openstack => false,
        Via::Aws => is_kind(options, "secondary") || is_kind(options, "route"),
        _ => options.get("on_interface").is_none_or(|is| is != "false"),
    }
}

/// Whether a server has one place for such an address, so that a second one replaces the first or is refused.
#[must_use]
pub fn evicts(via: Via, options: &Options) -> bool {
    matches!(via, Via::Aws | Via::Outscale | Via::Digitalocean | Via::Openstack)
        && !is_on_interface(via, options)
}

/// Whether an option describes one address rather than the account.
#[must_use]
pub fn is_of_address(option: &str) -> bool {
    ["network", BLOCK, "kind", "route_tables", PRIVATE_IPS].contains(&option)
}

/// A DNS name in lower case and without its last dot; `None` if it is none.
#[must_use]
pub fn domain(text: &str) -> Option<String> {
    let name = text.trim_suffix('.').to_ascii_lowercase();
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c))
    };
    (name.len() <= 253 && name.split('.').all(is_label) && name.parse::<IpAddr>().is_err()).then_some(name)
}
