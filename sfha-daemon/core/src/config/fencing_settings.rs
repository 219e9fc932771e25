//! Settings of fencing. They name the files with secrets and contain none themselves.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sfha_proto::secret::{self, Secret};

use super::placeholders;

/// The section `stonith` of `config.yml`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FencingSettings {
    /// The resources of a lost node are taken over only once it is fenced.
    pub enabled: bool,
    /// Fencing decides and reports, but calls no driver; takeovers work as without fencing.
    pub dry_run: bool,
    /// Fencing levels in the order in which they are tried, for nodes without levels of their own (`provider`).
    pub levels: Vec<Level>,
    pub proxmox: Option<Proxmox>,
    pub webhook: Option<Webhook>,
    /// Programs of Debian's `fence-agents`, by a name that the operator chose.
    pub agents: BTreeMap<String, Agent>,
    /// The watchdog of the nodes with the level `watchdog`.
    pub watchdog: WatchdogDevice,
    pub nodes: BTreeMap<String, Target>,
    pub safety: Safety,
    /// Reaction to a resource of a member that cannot be stopped.
    pub on_stop_failure: OnStopFailure,
    /// Interval between two tests of all levels of all nodes, in seconds; 0: never.
    pub test_interval_s: u64,
}

impl Default for FencingSettings {
    fn default() -> Self {
        Self::off()
    }
}

impl FencingSettings {
    #[must_use]
    pub fn off() -> Self {
        Self {
            enabled: false,
            dry_run: false,
            levels: Vec::new(),
            proxmox: None,
            webhook: None,
            agents: BTreeMap::new(),
            watchdog: WatchdogDevice::default(),
            nodes: BTreeMap::new(),
            safety: Safety::default(),
            on_stop_failure: OnStopFailure::default(),
            test_interval_s: 3600,
        }
    }

    #[must_use]
    pub fn is_default(&self) -> bool {
        *self == Self::off()
    }

    /// Whether takeovers wait for fencing.
    #[must_use]
    pub const fn gates(&self) -> bool {
        self.enabled && !self.dry_run
    }

    /// Levels of a node, in the order in which they are tried.
    #[must_use]
    pub fn levels_of(&self, node: &str) -> &[Level] {
        match self.nodes.get(node) {
            Some(target) if !target.levels.is_empty() => &target.levels,
            _ => &self.levels,
        }
    }

    /// Files named by the settings, each with its maximum mode.
    #[must_use]
    pub fn files(&self) -> Vec<(PathBuf, u32)> {
        let proxmox = self.proxmox.iter().map(|proxmox| &proxmox.token_secret_file);
        let webhook = self.webhook.iter().filter_map(|webhook| webhook.headers_file.as_ref());
        let agents = self.agents.values().filter_map(|agent| agent.secrets_file.as_ref());
        let secret = proxmox.chain(webhook).chain(agents).map(|path| (path.clone(), 0o600));
        let authorities = self.trusts().filter_map(|trust| match trust {
            Trust::CaFile(path) => Some((path.clone(), 0o644)),
            Trust::System | Trust::Fingerprint(_) | Trust::Fingerprints(_) | Trust::Any => None,
        });
        let files: BTreeMap<PathBuf, u32> = authorities.chain(secret).collect();
        files.into_iter().collect()
    }

    /// Which certificates are trusted, for each device that has one.
    pub fn trusts(&self) -> impl Iterator<Item = &Trust> {
        let proxmox = self.proxmox.iter().map(|proxmox| &proxmox.trust);
        proxmox.chain(self.webhook.iter().map(|webhook| &webhook.trust))
    }

    /// Whether this level's report that a node is off counts as proof, because it offers no status query.
    #[must_use]
    pub fn answer_is_proof(&self, level: &Level) -> bool {
        let is_proof = |device: &Level| {
            *device == Level::Webhook && self.webhook.as_ref().is_some_and(|webhook| webhook.answer_is_proof)
        };
        let devices = level.devices();
        !devices.is_empty() && devices.iter().all(is_proof)
    }

    /// The longest time that a call of this level may take, in milliseconds. The metadata of fence agents, which only
    /// their driver reads, can ask for more than [`Safety::call_ms`].
    #[must_use]
    pub fn longest_call_ms(&self, level: &Level) -> u64 {
        let has_agent = level.devices().iter().any(|device| matches!(device, Level::Agent(_)));
        if has_agent { self.safety.call_ms.max(LONGEST_AGENT_CALL_MS) } else { self.safety.call_ms }
    }
}

/// The longest time that a fence agent may ask for, in milliseconds.
pub const LONGEST_AGENT_CALL_MS: u64 = 300_000;

/// Reaction to a resource of a member that cannot be stopped.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OnStopFailure {
    /// Fence the node, so that another one can take over.
    Fence,
    /// Fence the node if the resource is a critical service.
    #[default]
    FenceCritical,
    /// Leave the resource on its node and keep trying to stop it.
    Wait,
}

/// Minimum timeout of a watchdog, in milliseconds. systemd needs up to 5 s (`WatchdogSec=`) to notice and restart a
/// hung daemon; a shorter watchdog would reset the machine for it.
pub const WATCHDOG_LEAST_MS: u64 = 10_000;

/// The watchdog device; the same settings apply to every node with this level.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct WatchdogDevice {
    pub device: PathBuf,
    /// Requested timeout, in milliseconds; devices take whole seconds.
    pub timeout_ms: u64,
}

impl Default for WatchdogDevice {
    fn default() -> Self {
        Self { device: "/dev/watchdog".into(), timeout_ms: 15_000 }
    }
}

/// A way to fence a node.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Level {
    Proxmox,
    Webhook,
    /// A `fence_*` program, named as in [`FencingSettings::agents`].
    Agent(String),
    /// The node's watchdog resets it: the survivors wait until that must have happened, in parallel to the other
    /// levels.
    Watchdog,
    /// Devices that must all have switched the node off, such as the outlets of its two power supplies. Neither a
    /// watchdog nor another group.
    All(Vec<Level>),
}

impl Level {
    /// Name in the configuration and in reports; of a group, the names of its devices.
    #[must_use]
    pub fn name(&self) -> String {
        match self {
            Self::Proxmox => "proxmox".to_owned(),
            Self::Webhook => "webhook".to_owned(),
            Self::Agent(name) => name.clone(),
            Self::Watchdog => "watchdog".to_owned(),
            Self::All(devices) => devices.iter().map(Self::name).collect::<Vec<_>>().join("+"),
        }
    }

    /// The devices of a group; otherwise only this one.
    #[must_use]
    pub fn devices(&self) -> &[Self] {
        match self {
            Self::All(devices) => devices,
            device => std::slice::from_ref(device),
        }
    }

    #[must_use]
    pub const fn is_group(&self) -> bool {
        matches!(self, Self::All(_))
    }
}

/// Which certificates are trusted.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Trust {
    /// Those signed by the system's certificate authorities.
    #[default]
    System,
    /// Those signed by an authority in this PEM file.
    CaFile(PathBuf),
    /// Only this one: SHA-256 of the certificate, 64 hexadecimal digits, with or without colons. Its name and expiry
    /// date are ignored.
    Fingerprint(String),
    /// Only these, at any URL: each host of a Proxmox cluster has its own certificate.
    Fingerprints(Vec<String>),
    /// Any (`verify_ssl: false`): a man in the middle can read the credentials.
    Any,
}

impl Trust {
    /// Only certificates with one of these fingerprints; without any, [`Trust::System`].
    #[must_use]
    pub fn pinned(mut fingerprints: Vec<String>) -> Self {
        match fingerprints.len() {
            0 => Self::System,
            1 => Self::Fingerprint(fingerprints.remove(0)),
            _ => Self::Fingerprints(fingerprints),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Proxmox {
    /// As the operator wrote them, for example `https://HOST:8006`. Requests go to [`Self::bases`].
    pub api_urls: Vec<String>,
    /// `USER@REALM!NAME`.
    pub token_id: String,
    /// File with the token's secret, 0600.
    pub token_secret_file: PathBuf,
    #[serde(default)]
    pub trust: Trust,
    /// The Proxmox host of the guests, if `/cluster/resources` does not list them (`pve_node`).
    #[serde(default)]
    pub host: Option<String>,
}

/// Port of the Proxmox API.
const PROXMOX_PORT: u16 = 8006;

impl Proxmox {
    /// What comes before `/api2/json` in the URLs of requests, in the order in which they are tried. An URL without a port
    /// stands for port 8006 and, after all others, for port 443, where a reverse proxy may listen.
    #[must_use]
    pub fn bases(&self) -> Vec<String> {
        let split = |url| {
            let (authority, path) = split_url(url);
            let has_port = authority.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
            (authority, path, has_port)
        };
        let urls: Vec<_> = self.api_urls.iter().map(|url| split(url)).collect();
        let first = urls.iter().map(|(authority, path, has_port)| match has_port {
            true => format!("{authority}{path}"),
            false => format!("{authority}:{PROXMOX_PORT}{path}"),
        });
        let last = urls.iter().filter(|(_, _, has_port)| !has_port);
        first.chain(last.map(|(authority, path, _)| format!("{authority}{path}"))).collect()
    }
}

/// Scheme and authority of an URL, and its path without `/api2/json`.
fn split_url(url: &str) -> (&str, &str) {
    let authority = url.find("://").map_or(0, |at| at + 3);
    let end = url[authority..].find(['/', '?', '#']).map_or(url.len(), |at| authority + at);
    let path = url[end..].split(['?', '#']).next().unwrap_or_default().trim_end_matches('/');
    let path = ["/api2/json", "/api2"].iter().find_map(|api| path.strip_suffix(api)).unwrap_or(path);
    (&url[..end], path.trim_end_matches('/'))
}

/// An HTTP service that can switch nodes on and off. In URLs and bodies, which may contain an API key, `{{node}}`,
/// `{{action}}` (`fence`, `unfence`, `status`) and the names of the node's parameters are replaced.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Webhook {
    #[serde(serialize_with = "secret::reveal")]
    pub fence_url: Secret<String>,
    #[serde(default, serialize_with = "secret::reveal")]
    pub unfence_url: Option<Secret<String>>,
    /// Returns the power state of a node; requested with GET.
    #[serde(default, serialize_with = "secret::reveal")]
    pub status_url: Option<Secret<String>>,
    /// `GET`, `POST`, `PUT` or `DELETE`; not for the status.
    pub method: String,
    #[serde(default, serialize_with = "secret::reveal")]
    pub headers: BTreeMap<String, Secret<String>>,
    /// File with further headers, one `Name: value` a line; mode 0600.
    #[serde(default)]
    pub headers_file: Option<PathBuf>,
    #[serde(default, serialize_with = "secret::reveal")]
    pub body_template: Option<Secret<String>>,
    pub timeout_ms: u64,
    #[serde(default)]
    pub trust: Trust,
    /// If there is no `status_url`: a successful request to `fence_url` counts as proof.
    #[serde(default)]
    pub answer_is_proof: bool,
    #[serde(default, skip_serializing_if = "StatusAnswer::is_default")]
    pub status_answer: StatusAnswer,
}

/// Where an answer of `status_url` contains the power state, and in which words.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct StatusAnswer {
    /// Place in a JSON answer: keys and indexes, separated by dots.
    pub path: Option<String>,
    /// Words for "on", instead of the usual ones.
    pub on: Vec<String>,
    /// Words for "off", instead of the usual ones.
    pub off: Vec<String>,
}

impl StatusAnswer {
    #[must_use]
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl Webhook {
    /// Names of placeholders that the driver fills in for every node.
    pub const PLACEHOLDERS: [&str; 2] = ["node", "action"];

    /// Names of the parameters that each node has to have, because a URL or the body refers to them.
    #[must_use]
    pub fn parameters(&self) -> BTreeSet<String> {
        let urls = [Some(&self.fence_url), self.unfence_url.as_ref(), self.status_url.as_ref()];
        let texts = urls.into_iter().chain([self.body_template.as_ref()]).flatten();
        let names = texts.flat_map(|text| placeholders::names(text.reveal()));
        names.filter(|name| !Self::PLACEHOLDERS.contains(&name.as_str())).collect()
    }

    /// Whether nothing ever shows that a node is off, so that its resources are never taken over.
    #[must_use]
    pub const fn proves_nothing(&self) -> bool {
        self.status_url.is_none() && !self.answer_is_proof
    }
}

/// A `fence_*` program.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Agent {
    /// For example `fence_ipmilan`, in `/usr/sbin`.
    pub program: String,
    /// Parameters without secrets, named as in the agent's metadata. `{{node}}` is replaced.
    #[serde(default)]
    pub parameters: BTreeMap<String, String>,
    /// File with further parameters, one `name=value` a line; mode 0600.
    #[serde(default)]
    pub secrets_file: Option<PathBuf>,
}

/// Fencing settings of one node.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Target {
    /// Proxmox only.
    #[serde(default)]
    pub guest: Option<GuestType>,
    /// Number of the guest; Proxmox only.
    #[serde(default)]
    pub vmid: Option<u32>,
    /// Levels of this node; if empty, the common ones.
    #[serde(default)]
    pub levels: Vec<Level>,
    /// Parameters that differ for this node, such as `port`, `plug` or `ip`: for the webhook, and for agents without
    /// an entry in `agents`.
    #[serde(default)]
    pub parameters: BTreeMap<String, String>,
    /// Parameters of single agents, by their names in [`FencingSettings::agents`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub agents: BTreeMap<String, BTreeMap<String, String>>,
}

impl Target {
    /// The parameters of this node for an agent.
    #[must_use]
    pub fn parameters_of(&self, agent: &str) -> &BTreeMap<String, String> {
        self.agents.get(agent).unwrap_or(&self.parameters)
    }
}

/// Types of guests in Proxmox VE.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum GuestType {
    Qemu,
    Lxc,
}

impl GuestType {
    /// Name in the paths of the API.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Qemu => "qemu",
            Self::Lxc => "lxc",
        }
    }
}

/// Default of [`Safety::delay_ms`].
pub const DEFAULT_DELAY_MS: u64 = 10_000;

/// Limits and delays.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Safety {
    /// Minimum time between two automatic fencings of the same node.
    pub min_delay_between_fence_ms: u64,
    /// Maximum number of automatic fencings started in five minutes, in the whole cluster.
    pub max_fences_per_5min: u32,
    /// After a start, time for the other nodes to appear before they count as lost.
    pub startup_grace_ms: u64,
    /// Delay between the loss of a node and its fencing.
    pub delay_ms: u64,
    /// The operator set `delay_ms` to its default value. It then applies to every fencing, as any other value does;
    /// otherwise only where it protects ([`crate::fencing`]).
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub always_delay: bool,
    /// If both sides of a split may keep quorum, extra delay of the side that holds fewer resources; longer than the
    /// other side needs to fence.
    pub head_start_ms: u64,
    /// Attempts with one level before the next one is tried.
    pub attempts: u32,
    /// Pause between two attempts.
    pub retry_ms: u64,
    /// Pause after all levels have failed; doubled after each further round.
    pub backoff_ms: u64,
    /// Upper limit of that pause.
    pub backoff_max_ms: u64,
    /// Timeout of a driver call.
    pub call_ms: u64,
    /// Time for a node that was switched off to be reported as off.
    pub verify_ms: u64,
    /// Interval between two status queries.
    pub verify_every_ms: u64,
    /// Added to a node's watchdog timeout, because the two sides do not notice a loss at the same time.
    pub watchdog_margin_ms: u64,
    /// Switch a node on again after a driver has fenced it.
    pub power_on: bool,
}

impl Default for Safety {
    fn default() -> Self {
        Self {
            min_delay_between_fence_ms: 60_000,
            max_fences_per_5min: 2,
            startup_grace_ms: 120_000,
            delay_ms: DEFAULT_DELAY_MS,
            always_delay: false,
            head_start_ms: 10_000,
            attempts: 2,
            retry_ms: 2_000,
            backoff_ms: 10_000,
            backoff_max_ms: 300_000,
            call_ms: 30_000,
            verify_ms: 20_000,
            verify_every_ms: 1_000,
            watchdog_margin_ms: 5_000,
            power_on: false,
        }
    }
}

impl Safety {
    /// Whether the operator set the delay between the loss of a node and its fencing.
    #[must_use]
    pub const fn is_delay_set(&self) -> bool {
        self.always_delay || self.delay_ms != DEFAULT_DELAY_MS
    }

    /// Pause after the given round, counted from 1, in which all levels failed.
    #[must_use]
    pub fn backoff(&self, round: u32) -> Duration {
        let doubled = self.backoff_ms.saturating_mul(1_u64 << round.saturating_sub(1).min(20));
        Duration::from_millis(doubled.min(self.backoff_max_ms))
    }
}

#[cfg(test)]
mod tests;
