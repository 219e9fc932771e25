//! The cluster's resources as an operator configures them: VIPs, services, health checks and constraints.
//!
//! VIPs and services are *resources*: each runs on one node at most. They share one namespace, so that a constraint
//! can name either.

use std::collections::BTreeMap;
use std::fmt::{Display, Formatter};
use std::net::{AddrParseError, IpAddr};
use std::str::FromStr;

use ipnet::IpNet;
use serde::{Deserialize, Serialize};
use sfha_proto::carrier::{Options, Via};

use crate::config::alerts::AlertSettings;
use crate::config::fencing_settings::FencingSettings;
use crate::config::provider::{self, Providers, RECORD};
use crate::config::qdevice::{DeviceCertificate, Qdevice};
use crate::config::replicas::Replicas;
use crate::config::route::Route;
use crate::timing::{MIN_LEASE, millis};

pub const MAX_SERVICES: usize = 256;

pub const MAX_CHECKS: usize = 256;

pub const MAX_CONSTRAINTS: usize = 1024;

/// Maximum number of interfaces that a VIP tracks.
pub const MAX_TRACKED: usize = 16;

/// Maximum number of routes of a VIP.
pub const MAX_ROUTES: usize = 16;

/// Longest label of a VIP. With the interface and a colon, the kernel takes 15 bytes.
pub const MAX_LABEL: usize = 10;

/// Maximum start and stop timeout of a service. The daemon's own unit waits this long for its services to stop
/// (`TimeoutStopSec=`), with some time for itself, and so do the other nodes after the loss of a node.
pub const MAX_SERVICE_TIMEOUT_MS: u64 = 10 * 60 * 1000;

/// Shortest [`Service::cut_off_timeout_ms`].
pub const MIN_CUT_OFF_TIMEOUT_MS: u64 = millis(MIN_LEASE);

/// Default priority of a node; nodes with a higher priority are preferred.
pub const DEFAULT_PRIORITY: u32 = 100;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Vip {
    /// The address, with the prefix length of its network. Unspecified for a DNS record.
    pub address: IpNet,
    /// `None`: the interface whose network contains the address.
    pub interface: Option<String>,
    /// Preferred nodes, best first; the others follow by priority and id.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prefer: Vec<String>,
    /// The only nodes that may have it; all if empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<String>,
    /// Further interfaces that need a link, or the VIP leaves the node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub track: Vec<String>,
    /// A gateway that has to answer, or the VIP leaves the node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gateway: Option<Gateway>,
    #[serde(default, skip_serializing_if = "WhenUnhealthy::is_default")]
    pub when_unhealthy: WhenUnhealthy,
    /// Routes that its holder has.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub routes: Vec<Route>,
    /// Its label on the interface, as older programs show it: `INTERFACE:LABEL`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub label: Option<String>,
    /// Programs may bind to it on nodes that do not have it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub nonlocal_bind: bool,
    /// Never [`Via::Mesh`]: that follows from the address.
    #[serde(default, skip_serializing_if = "Via::is_default")]
    pub via: Via,
    /// Options of its provider that apply to this VIP alone.
    #[serde(default, skip_serializing_if = "Options::is_empty")]
    pub via_options: Options,
}

/// What becomes of a VIP whose check fails on its node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WhenUnhealthy {
    /// It moves to a node that passes, and stays if there is none.
    #[default]
    Move,
    /// It is only on a node that passes, or on none.
    Nowhere,
}

impl WhenUnhealthy {
    #[must_use]
    pub fn is_default(&self) -> bool {
        *self == Self::Move
    }
}

/// A gateway that the nodes ask.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub enum Gateway {
    /// That of the default route of the VIP's interface, on each node.
    Auto,
    Address(IpAddr),
}

impl Display for Gateway {
    fn fmt(&self, f: &mut Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Auto => f.write_str("auto"),
            Self::Address(address) => address.fmt(f),
        }
    }
}

impl From<Gateway> for String {
    fn from(gateway: Gateway) -> Self {
        gateway.to_string()
    }
}

impl FromStr for Gateway {
    type Err = AddrParseError;

    fn from_str(text: &str) -> Result<Self, AddrParseError> {
        if text == "auto" { Ok(Self::Auto) } else { text.parse().map(Self::Address) }
    }
}

impl TryFrom<String> for Gateway {
    type Error = AddrParseError;

    fn try_from(text: String) -> Result<Self, AddrParseError> {
        text.parse()
    }
}

impl Vip {
    /// The interface of a link-local address. Such an address is unique on its link only: routers have `fe80::1` on all.
    #[must_use]
    pub fn link(&self) -> Option<&str> {
        let is_link_local = matches!(self.address.addr(), IpAddr::V6(ip) if ip.is_unicast_link_local());
        self.interface.as_deref().filter(|_| is_link_local)
    }

    /// Whether both have the same address, other than on two different links.
    #[must_use]
    pub fn collides_with(&self, other: &Self) -> bool {
        let is_apart = self.link().zip(other.link()).is_some_and(|(one, other)| one != other);
        self.address.addr() == other.address.addr() && !is_apart
    }

    /// A VIP with default settings.
    #[must_use]
    pub fn new(address: IpNet) -> Self {
        Self {
            address,
            interface: None,
            prefer: Vec::new(),
            only: Vec::new(),
            track: Vec::new(),
            gateway: None,
            when_unhealthy: WhenUnhealthy::Move,
            routes: Vec::new(),
            label: None,
            nonlocal_bind: false,
            via: Via::Lan,
            via_options: Options::new(),
        }
    }

    /// The DNS record that stands for this VIP instead of an address.
    #[must_use]
    pub fn record(&self) -> Option<&String> {
        self.via_options.get(RECORD)
    }

    /// Whether its holder has the address on an interface.
    #[must_use]
    pub fn is_on_interface(&self, providers: &Providers) -> bool {
        let options = providers.get(&self.via).map(|provider| provider.options_with(&self.via_options));
        provider::is_on_interface(self.via, options.as_ref().unwrap_or(&self.via_options))
    }
}

/// The cluster-wide configuration, replaced as a whole by [`Command::Configure`](crate::Command::Configure).
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Configured {
    pub policy: Policy,
    pub vips: BTreeMap<String, Vip>,
    pub services: BTreeMap<String, Service>,
    pub checks: BTreeMap<String, HealthCheck>,
    pub constraints: Vec<Constraint>,
    #[serde(default)]
    pub stonith: FencingSettings,
    #[serde(default, skip_serializing_if = "Providers::is_empty")]
    pub providers: Providers,
    #[serde(default, skip_serializing_if = "AlertSettings::is_default")]
    pub alerts: AlertSettings,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub qdevice: Option<Qdevice>,
    /// A new certificate for the quorum device; `None` keeps the present one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<DeviceCertificate>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Policy {
    /// Whether a node that returns takes back the leadership and the resources that prefer it.
    pub failback: bool,
}

impl Default for Policy {
    fn default() -> Self {
        Self { failback: true }
    }
}

/// A systemd unit that runs on one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Service {
    /// With its suffix, as in `nginx.service`.
    pub unit: String,
    /// Parameters of the OCF agent, if an agent runs the service ([`super::ocf`]).
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub parameters: BTreeMap<String, String>,
    /// Runs on all other nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standby_unit: Option<String>,
    /// Its unit runs on all its nodes, each with a copy of the data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replicas: Option<Box<Replicas>>,
    /// Of a Compose project: each node has its own volumes and folders, and that is meant.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub local_data: bool,
    /// Like `local_data`, but only for these folders.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub exclude: Vec<String>,
    /// Preferred nodes, best first; the others follow by priority and id.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prefer: Vec<String>,
    /// The only nodes that may have it; all if empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub only: Vec<String>,
    /// After a failure, a critical service moves to another node, together with the resources colocated with it. The
    /// failure of any other service is only reported.
    #[serde(default)]
    pub critical: bool,
    /// Restarts on the same node before a critical service moves.
    #[serde(default)]
    pub restarts: u32,
    /// Failures older than this no longer count, in seconds.
    #[serde(default = "default_failure_expiry_s")]
    pub failure_expiry_s: u64,
    /// After this time a start has failed, in milliseconds.
    #[serde(default = "default_start_timeout_ms")]
    pub start_timeout_ms: u64,
    /// After this time the processes are killed, in milliseconds.
    #[serde(default = "default_stop_timeout_ms")]
    pub stop_timeout_ms: u64,
    /// Longest time that the service runs on a node that is cut off, in milliseconds, where a guard can end it.
    #[serde(default = "default_cut_off_timeout_ms", skip_serializing_if = "is_default_cut_off_timeout")]
    pub cut_off_timeout_ms: u64,
    /// Reaction to a start of the unit, by something other than sfha, on a node where it should not run.
    #[serde(default)]
    pub elsewhere: Elsewhere,
    /// VIPs and services that it goes with: it runs on their node, starts after them and stops before them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub with: Vec<String>,
}

#[must_use]
pub fn default_cut_off_timeout_ms() -> u64 {
    1_500
}

fn is_default_cut_off_timeout(ms: &u64) -> bool {
    *ms == default_cut_off_timeout_ms()
}

#[must_use]
pub fn default_failure_expiry_s() -> u64 {
    600
}

/// Less than systemd's default of 90 s, because a takeover waits for it.
#[must_use]
pub fn default_start_timeout_ms() -> u64 {
    30_000
}

#[must_use]
pub fn default_stop_timeout_ms() -> u64 {
    20_000
}

impl Service {
    /// A service as `service add` and the wizard create it: restarted on its node, then moved.
    #[must_use]
    pub fn restarted_then_moved(unit: &str) -> Self {
        Self { critical: true, restarts: 2, ..Self::new(unit) }
    }

    /// A service without any settings in `config.yml`. It is not restarted and does not move: that is what absent
    /// settings mean in existing files and states.
    #[must_use]
    pub fn new(unit: &str) -> Self {
        Self {
            unit: unit.to_owned(),
            parameters: BTreeMap::new(),
            standby_unit: None,
            replicas: None,
            local_data: false,
            exclude: Vec::new(),
            prefer: Vec::new(),
            only: Vec::new(),
            critical: false,
            restarts: 0,
            failure_expiry_s: default_failure_expiry_s(),
            start_timeout_ms: default_start_timeout_ms(),
            stop_timeout_ms: default_stop_timeout_ms(),
            cut_off_timeout_ms: default_cut_off_timeout_ms(),
            elsewhere: Elsewhere::default(),
            with: Vec::new(),
        }
    }
}

impl Service {
    /// Its unit, and its standby unit if it has one.
    pub fn units(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.unit).chain(&self.standby_unit)
    }

    /// The unit of a database may: it starts read-only.
    #[must_use]
    pub fn must_not_start_at_boot(&self) -> bool {
        self.elsewhere == Elsewhere::Stop && !self.is_database()
    }

    /// Its standby unit as a service of its own, with the same timeouts.
    #[must_use]
    pub fn standby(&self) -> Option<Self> {
        let unit = self.standby_unit.clone()?;
        Some(Self { unit, standby_unit: None, ..self.clone() })
    }
}

/// Reaction to a unit that was started on the wrong node by something other than sfha.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Elsewhere {
    /// Stop the unit.
    #[default]
    Stop,
    /// Only report it.
    Report,
}

/// A periodic health check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HealthCheck {
    pub probe: Probe,
    /// Interval between two probes, in milliseconds.
    #[serde(default = "default_interval_ms")]
    pub interval_ms: u64,
    /// Timeout of a probe, in milliseconds.
    #[serde(default = "default_timeout_ms")]
    pub timeout_ms: u64,
    /// Consecutive failures after which the check is unhealthy.
    #[serde(default = "default_fall")]
    pub fall: u32,
    /// Consecutive successes after which the check is healthy.
    #[serde(default = "default_rise")]
    pub rise: u32,
    /// Time after the start of the service during which failures do not count, in milliseconds.
    #[serde(default)]
    pub start_grace_ms: u64,
    /// The service that is checked, on the node where it runs. `None`: a check of the nodes, which runs on each of
    /// them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
    /// For node checks: the only VIP for which the check counts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vip: Option<String>,
    /// For node checks: while a better node is available, a node that fails the check gets no resources and gives up
    /// those that it has.
    #[serde(default)]
    pub critical: bool,
    /// For node checks: a unit that is restarted once when the check fails.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart_unit: Option<String>,
}

impl HealthCheck {
    /// It counts for everything on a node, not for a single service or VIP.
    #[must_use]
    pub fn is_of_nodes(&self) -> bool {
        self.service.is_none() && self.vip.is_none()
    }
}

#[must_use]
pub fn default_interval_ms() -> u64 {
    5_000
}

#[must_use]
pub fn default_timeout_ms() -> u64 {
    2_000
}

#[must_use]
pub fn default_fall() -> u32 {
    3
}

#[must_use]
pub fn default_rise() -> u32 {
    2
}

/// What a probe does. It succeeds if …
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "type")]
pub enum Probe {
    /// … an HTTP or HTTPS GET returns the expected response.
    Http {
        url: String,
        /// Expected status; any from 200 to 399 if absent.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        status: Option<u16>,
        /// Text that the body must contain.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        body: Option<String>,
        /// PEM file with the trusted certificates; the system's if absent.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ca_file: Option<String>,
    },
    /// … a TCP connection is accepted.
    Tcp {
        /// `HOST:PORT`.
        target: String,
    },
    /// … a systemd unit is active.
    Systemd { unit: String },
    /// … a program exits with status 0.
    Program {
        /// The program, with its full path, and its arguments.
        command: Vec<String>,
        /// The user that runs it; root if absent.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        user: Option<String>,
    },
    /// … the OCF agent of this unit finds its service running.
    Ocf { unit: String },
}

impl Probe {
    /// Name of the probe type, as in the configuration.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Http { .. } => "http",
            Self::Tcp { .. } => "tcp",
            Self::Systemd { .. } => "systemd",
            Self::Program { .. } => "program",
            Self::Ocf { .. } => "ocf",
        }
    }
}

/// A rule for the placement or the start order of resources.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "type")]
pub enum Constraint {
    /// `resource` runs only on the node of `with`.
    Colocation { resource: String, with: String },
    /// `then` starts after `first`, and stops before it.
    Order { first: String, then: String },
    /// Together on one node. The first one leads.
    Group {
        resources: Vec<String>,
        /// They start in this order, and stop in reverse.
        #[serde(default = "yes", skip_serializing_if = "is_yes")]
        ordered: bool,
    },
    /// On different nodes.
    Apart {
        resources: Vec<String>,
        /// Some of them wait if there are not enough nodes. Otherwise they then share nodes.
        #[serde(default = "yes", skip_serializing_if = "is_yes")]
        strict: bool,
    },
}

fn yes() -> bool {
    true
}

fn is_yes(is: &bool) -> bool {
    *is
}

impl Constraint {
    #[must_use]
    pub fn names(&self) -> Vec<&str> {
        match self {
            Self::Colocation { resource, with } => vec![resource, with],
            Self::Order { first, then } => vec![first, then],
            Self::Group { resources, .. } | Self::Apart { resources, .. } => {
                resources.iter().map(String::as_str).collect()
            }
        }
    }

    /// Whether it is about exactly two resources.
    #[must_use]
    pub fn is_pair(&self) -> bool {
        matches!(self, Self::Colocation { .. } | Self::Order { .. })
    }

    /// The same without groups: as colocations and orders of two resources each.
    #[must_use]
    pub fn in_pairs(&self) -> Vec<Self> {
        let Self::Group { resources, ordered } = self else { return vec![self.clone()] };
        let pairs = resources.iter().zip(resources.iter().skip(1));
        pairs
            .flat_map(|(first, then)| {
                let colocation = Self::Colocation { resource: then.clone(), with: first.clone() };
                let order = Self::Order { first: first.clone(), then: then.clone() };
                [Some(colocation), ordered.then_some(order)].into_iter().flatten()
            })
            .collect()
    }

    /// What is left of it without one of its resources.
    #[must_use]
    pub fn without(mut self, name: &str) -> Option<Self> {
        if !self.names().contains(&name) {
            return Some(self);
        }
        match &mut self {
            Self::Colocation { .. } | Self::Order { .. } => None,
            Self::Group { resources, .. } | Self::Apart { resources, .. } => {
                resources.retain(|resource| resource != name);
                (resources.len() > 1).then_some(self)
            }
        }
    }
}

impl Service {
    /// What [`Service::with`] means, as constraints. `name` is that of this service.
    pub fn ties(&self, name: &str) -> impl Iterator<Item = Constraint> + '_ {
        let name = name.to_owned();
        let group = move |with: &String| match self.is_database() {
            // Clients only reach a copy once it is promoted.
            true => vec![name.clone(), with.clone()],
            false => vec![with.clone(), name.clone()],
        };
        self.with.iter().map(move |with| Constraint::Group { resources: group(with), ordered: true })
    }
}
