//! The keys of `config.yml` and their interpretation.

use sfha_core::config::ocf;
use sfha_core::config::resources::{
    Constraint, HealthCheck, Probe, default_fall, default_interval_ms, default_rise, default_timeout_ms,
};
use sfha_core::state::command::check_name;
use sfha_proto::config::FindingCode;

use crate::Config;
use crate::local::{Local, Logging};
use crate::reader::{Fields, Reader};
use crate::shared::Shared;
use crate::stonith::LocalSecrets;
use crate::values::is_account;
use crate::yaml::{Mark, Node};

mod address;
mod corosync;
mod local;
pub mod providers;
mod resources;
pub mod stonith;

/// Default interval of a check without a service, in milliseconds.
const DEFAULT_CHECK_INTERVAL_MS: u64 = 10_000;

/// Default timeout of a check without a service, in milliseconds.
const DEFAULT_CHECK_TIMEOUT_MS: u64 = 5_000;

/// What a health check has if the file does not say otherwise. Times are in milliseconds.
pub struct Defaults {
    pub interval: u64,
    pub timeout: u64,
    pub fall: u32,
    pub rise: u32,
}

impl Defaults {
    /// `nested`: the check is part of a VIP or service.
    pub fn new(probe: Option<&Probe>, nested: bool) -> Self {
        let (fall, rise) = (default_fall(), default_rise());
        match (probe, nested) {
            (Some(Probe::Ocf { unit }), _) => {
                let HealthCheck { interval_ms: interval, timeout_ms: timeout, fall, rise, .. } =
                    ocf::monitor("", unit);
                Self { interval, timeout, fall, rise }
            }
            (_, true) => {
                let (interval, timeout) = (default_interval_ms(), default_timeout_ms());
                Self { interval, timeout, fall, rise }
            }
            (_, false) => {
                let (interval, timeout) = (DEFAULT_CHECK_INTERVAL_MS, DEFAULT_CHECK_TIMEOUT_MS);
                Self { interval, timeout, fall, rise }
            }
        }
    }
}

pub const MAX_PRIORITY: u64 = 1_000_000;

/// The keys of a check that is part of a VIP or service.
const OWN_CHECK: &[&str] = &[
    "type",
    "target",
    "url",
    "status",
    "body",
    "ca_file",
    "command",
    "user",
    "interval",
    "interval_ms",
    "timeout",
    "timeout_ms",
    "failures_before_unhealthy",
    "successes_before_healthy",
    "start_grace",
    "start_grace_ms",
];

/// All keys, by the map to which they belong.
pub const SCHEMA: &[(&str, &[&str])] = &[
    (
        "",
        &[
            "cluster",
            "node",
            "mesh",
            "corosync",
            "vips",
            "providers",
            "services",
            "health_checks",
            "constraints",
            "stonith",
            "logging",
            "access",
            "metrics",
            "hooks",
        ],
    ),
    ("cluster", &["name", "failback", "quorum_required", "failover_delay_ms", "poll_interval_ms"]),
    ("node", &["name", "priority"]),
    ("mesh", &["enabled"]),
    ("corosync", &["qdevice"]),
    ("corosync.qdevice", &["model", "host", "port", "algorithm", "tls"]),
    (
        "vips[]",
        &[
            "name",
            "ip",
            "cidr",
            "interface",
            "prefer",
            "track",
            "gateway",
            "check",
            "when_unhealthy",
            "routes",
            "label",
            "nonlocal_bind",
            "via",
            "via_options",
            "record",
        ],
    ),
    ("vips[].check", OWN_CHECK),
    (
        "services[]",
        &[
            "name",
            "type",
            "unit",
            "agent",
            "parameters",
            "standby_unit",
            "prefer",
            "critical",
            "restarts",
            "restart_service",
            "failure_expiry",
            "failure_expiry_ms",
            "start_timeout",
            "start_timeout_ms",
            "stop_timeout",
            "stop_timeout_ms",
            "cut_off_timeout",
            "cut_off_timeout_ms",
            "elsewhere",
            "with",
            "healthcheck",
        ],
    ),
    ("services[].healthcheck", OWN_CHECK),
    (
        "health_checks[]",
        &[
            "name",
            "type",
            "target",
            "url",
            "status",
            "body",
            "ca_file",
            "command",
            "user",
            "interval",
            "interval_ms",
            "timeout",
            "timeout_ms",
            "failures_before_unhealthy",
            "successes_before_healthy",
            "start_grace",
            "start_grace_ms",
            "service",
            "vip",
            "critical",
            "restart_service",
        ],
    ),
    ("constraints[]", &["group", "ordered", "apart", "strict", "type", "resource", "with", "first", "then"]),
    (
        "stonith",
        &[
            "enabled",
            "dry_run",
            "provider",
            "levels",
            "proxmox",
            "webhook",
            "fence_agents",
            "watchdog",
            "nodes",
            "safety",
            "on_stop_failure",
            "test_interval",
        ],
    ),
    (
        "stonith.proxmox",
        &[
            "api_url",
            "api_urls",
            "token_id",
            "token_secret",
            "token_secret_file",
            "verify_ssl",
            "ca_file",
            "fingerprint",
            "pve_node",
        ],
    ),
    (
        "stonith.webhook",
        &[
            "fence_url",
            "unfence_url",
            "status_url",
            "status_path",
            "on_values",
            "off_values",
            "method",
            "headers",
            "headers_file",
            "body_template",
            "timeout",
            "verify_ssl",
            "ca_file",
            "fingerprint",
            "answer_is_proof",
        ],
    ),
    ("stonith.fence_agents.NAME", &["agent", "options", "options_file"]),
    ("stonith.watchdog", &["device", "timeout"]),
    ("stonith.nodes.NAME", &["type", "vmid", "levels", "plug", "options", "agents"]),
    (
        "stonith.safety",
        &[
            "require_quorum",
            "min_delay_between_fence",
            "max_fences_per_5min",
            "startup_grace_period",
            "fence_delay_on_node_left",
            "head_start",
            "attempts",
            "retry_delay",
            "backoff",
            "backoff_max",
            "call_timeout",
            "verify_timeout",
            "verify_interval",
            "watchdog_margin",
            "power_on",
        ],
    ),
    ("logging", &["level", "record"]),
    ("access", &["read", "write"]),
    ("metrics", &["listen"]),
    (
        "hooks[]",
        &[
            "name",
            "on",
            "program",
            "user",
            "webhook",
            "headers_file",
            "ca_file",
            "body_template",
            "timeout",
            "retries",
            "everywhere",
        ],
    ),
];

fn keys(map: &str) -> &'static [&'static str] {
    SCHEMA.iter().find(|(name, _)| *name == map).map_or(&[], |(_, keys)| keys)
}

/// A constraint in the text.
#[derive(Debug)]
pub struct Placed {
    pub constraint: Constraint,
    pub key: String,
    pub at: Mark,
    /// Positions of its names.
    pub names: Vec<Mark>,
}

/// Positions of entries in the text, for the consistency checks.
#[derive(Debug, Default)]
pub struct Places {
    /// In the order of the text.
    pub vips: Vec<(String, Mark)>,
    pub services: Vec<(String, Mark)>,
    /// The entries of `health_checks`.
    pub checks: Vec<(String, Mark)>,
    /// VIPs with a check of their own.
    pub vip_checks: Vec<(String, Mark)>,
    pub constraints: Vec<Placed>,
    /// What services go with.
    pub ties: Vec<Placed>,
    /// References to nodes: key, name, position.
    pub nodes: Vec<(String, String, Mark)>,
    /// References to services: key, name, position.
    pub references: Vec<(String, String, Mark)>,
    /// References of checks to VIPs: key, name, position.
    pub vip_references: Vec<(String, String, Mark)>,
    /// Services without a setting for failures: key, name, position.
    pub without_remedy: Vec<(String, String, Mark)>,
    /// Position of the cluster's name.
    pub cluster: Option<Mark>,
    /// Position of the node's name.
    pub node: Option<Mark>,
}

/// The valid part of the tree.
pub struct Decoded {
    pub config: Config,
    pub places: Places,
}

/// Reads the tree.
pub fn decode(root: &Node, reader: &mut Reader<'_>) -> Decoded {
    let mut decoded = Decoded {
        config: Config {
            cluster: String::new(),
            node: String::new(),
            priority: None,
            mesh: None,
            logging: Logging::default(),
            shared: Shared::default(),
            secrets: LocalSecrets::default(),
            local: Local::default(),
        },
        places: Places::default(),
    };
    let Some(top) = reader.fields(root, "", keys("")) else { return decoded };
    decode_cluster(&top, reader, &mut decoded);
    decode_node(&top, reader, &mut decoded);
    if let Some(mesh) = section(&top, "mesh", reader) {
        decoded.config.mesh = reader.boolean(&mesh, "enabled");
    }
    if let Some(corosync) = section(&top, "corosync", reader) {
        decoded.config.shared.qdevice = corosync::qdevice(&corosync, reader);
    }
    if let Some(logging) = section(&top, "logging", reader) {
        let levels = ["error", "warn", "info", "debug", "trace"].map(|level| (level, level));
        decoded.config.logging = Logging {
            level: reader.choice(&logging, "level", &levels).map(str::to_owned),
            record: reader.boolean(&logging, "record").unwrap_or_default(),
        };
    }
    decoded.config.local = local::decode(&top, reader);
    decoded.config.shared.providers = providers::decode(&top, reader);
    resources::decode(&top, reader, &mut decoded);
    if let Some(stonith) = section(&top, "stonith", reader) {
        let Decoded { config, places } = &mut decoded;
        config.shared.stonith = stonith::decode(&stonith, reader, places, &mut config.secrets);
        stonith::check_watchdog_timeout(&stonith, &config.shared, reader);
    }
    decoded
}

fn decode_cluster(top: &Fields<'_>, reader: &mut Reader<'_>, decoded: &mut Decoded) {
    let Some(cluster) = required_section(top, "cluster", reader) else { return };
    if reader.required(&cluster, "name").is_some()
        && let Some(name) = name(&cluster, "name", reader)
    {
        decoded.config.cluster = name;
        decoded.places.cluster = Some(cluster.place("name"));
    }
    if let Some(failback) = reader.boolean(&cluster, "failback") {
        decoded.config.shared.failback = failback;
    }
    if reader.boolean(&cluster, "quorum_required") == Some(false) {
        let at = cluster.place("quorum_required");
        reader.findings.warning(FindingCode::QuorumAlways, "cluster.quorum_required", at);
    }
    for name in ["failover_delay_ms", "poll_interval_ms"] {
        reader.number(&cluster, name, 0..=u64::MAX);
        reader.ignored(&cluster, name);
    }
}

fn decode_node(top: &Fields<'_>, reader: &mut Reader<'_>, decoded: &mut Decoded) {
    let Some(node) = required_section(top, "node", reader) else { return };
    if reader.required(&node, "name").is_some()
        && let Some(name) = name(&node, "name", reader)
    {
        decoded.config.node = name;
        decoded.places.node = Some(node.place("name"));
    }
    let priority = reader.number(&node, "priority", 0..=MAX_PRIORITY);
    decoded.config.priority = priority.and_then(|priority| u32::try_from(priority).ok());
}

fn section<'n>(top: &Fields<'n>, name: &'static str, reader: &mut Reader<'_>) -> Option<Fields<'n>> {
    reader.fields(top.get(name)?, name, keys(name))
}

fn required_section<'n>(top: &Fields<'n>, name: &'static str, reader: &mut Reader<'_>) -> Option<Fields<'n>> {
    if top.get(name).is_none() {
        reader.missing(top, name);
    }
    section(top, name, reader)
}

/// Reads the name of a cluster, node or resource.
fn name(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Option<String> {
    reader.parsed(fields, key, FindingCode::BadName, |text| {
        check_name(key, text).is_ok().then(|| text.to_owned())
    })
}

/// Reads the name of the user that runs a program. Whether it exists is known only on the node that runs it.
fn user(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<String> {
    reader.parsed(fields, "user", FindingCode::BadName, |text| is_account(text).then(|| text.to_owned()))
}

/// Reads a program, by its absolute path, and its arguments.
fn command(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Option<Vec<String>> {
    let words = reader.texts(fields, key);
    let path = fields.path_of(key);
    match words.first() {
        None => {
            reader.findings.error(FindingCode::EmptyCommand, &path, fields.place(key));
            None
        }
        Some((program, at)) if !program.starts_with('/') => {
            reader.findings.error(FindingCode::BadPath, &path, *at).with("value", *program);
            None
        }
        Some(_) => Some(words.into_iter().map(|(word, _)| word.to_owned()).collect()),
    }
}

/// Reports the keys that an entry of this kind cannot have.
fn not_for(kind: &str, keys: &[&str], fields: &Fields<'_>, reader: &mut Reader<'_>) {
    for key in keys.iter().filter(|key| fields.get(key).is_some()) {
        let (path, at) = (fields.path_of(key), fields.place(key));
        reader.findings.error(FindingCode::NotForType, &path, at).with("name", *key).with("kind", kind);
    }
}

/// Warns that the file itself contains a secret. [`crate::Checked::in_file`] removes this if the file is protected.
fn warn_about_secret(fields: &Fields<'_>, name: &str, reader: &mut Reader<'_>) {
    let (key, at) = (fields.path_of(name), fields.place(name));
    reader.findings.warning(FindingCode::SecretInFile, &key, at).with("name", name);
}

/// Reads an absolute path.
fn path(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Option<String> {
    reader.parsed(fields, key, FindingCode::BadPath, |text| {
        (text.starts_with('/') && !text.contains('\0')).then(|| text.to_owned())
    })
}

/// Whether this is an HTTP or HTTPS URL with a host and without credentials.
fn is_url(text: &str) -> bool {
    let Ok(uri) = text.parse::<http::Uri>() else { return false };
    let host = uri.authority().is_some_and(|authority| {
        !authority.host().is_empty() && !authority.as_str().contains('@') && authority.port_u16() != Some(0)
    });
    matches!(uri.scheme_str(), Some("http" | "https")) && host
}

/// Warns of a URL that passes [`is_url`] and cannot work: its port is out of range, or it has a space of some kind.
/// The URL may contain a secret, so it is not reported.
fn warn_about_url(url: &str, key: &str, at: Mark, reader: &mut Reader<'_>) {
    let has_bad_port = |authority: &http::uri::Authority| {
        authority.port_u16().is_none() && authority.as_str().trim_end_matches(':') != authority.host()
    };
    let uri = url.parse::<http::Uri>();
    if url.contains(crate::text::is_blank) || uri.is_ok_and(|uri| uri.authority().is_some_and(has_bad_port)) {
        reader.findings.warning(FindingCode::BadUrl, key, at).with("value", "…");
    }
}
