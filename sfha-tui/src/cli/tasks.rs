//! The commands and their arguments.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgAction, Args, Subcommand, ValueEnum, value_parser};
use clap_complete::Shell;
use jiff::Timestamp;
use sfha_core::timing::Profile;
use sfha_proto::carrier::Via;
use sfha_proto::history::HistoryParams;

use super::set_args::ServiceOptions;
use super::{DashboardArgs, ServiceSetArgs, VipSetArgs};
use crate::jobs::firewall;
use crate::model::fencing_setup::SetupOptions;
use crate::model::values;
use crate::text::t;

fn profiles() -> [&'static str; Profile::ALL.len()] {
    Profile::ALL.map(Profile::name)
}

#[derive(Subcommand)]
pub enum Task {
    Status {
        #[arg(long, help = t!("arg-exit-code"))]
        exit_code: bool,
        #[arg(long, value_name = t!("value-duration"), value_parser = values::duration,
              conflicts_with = "exit_code", help = t!("arg-wait"))]
        wait: Option<Duration>,
        #[arg(long, requires = "wait", help = t!("arg-mixed-versions"))]
        mixed_versions: bool,
    },
    Dashboard(DashboardArgs),
    Nodes,
    Resources,
    Health,
    History {
        #[arg(short = 'n', long, value_name = "N", value_parser = value_parser!(u32).range(1..),
              help = t!("arg-history-limit", count = HistoryParams::LIMIT))]
        limit: Option<u32>,
        #[arg(long, value_name = t!("value-since"), value_parser = values::since,
              help = t!("arg-since", example = "1h"))]
        since: Option<Timestamp>,
        #[command(flatten)]
        filter: EventFilter,
    },
    Events(EventFilter),
    Describe {
        #[arg(long, hide = true)]
        no_snapshot: Option<String>,
        #[arg(long, hide = true)]
        alert: bool,
    },
    Init(InitArgs),
    Join(JoinArgs),
    #[command(subcommand)]
    Secret(SecretTask),
    Bootstrap(BootstrapArgs),
    RotateSecrets,
    Leave {
        #[arg(long, help = t!("arg-leave-force"))]
        force: bool,
    },
    #[command(subcommand)]
    Node(NodeTask),
    #[command(subcommand)]
    Mesh(MeshTask),
    Protect(ProtectArgs),
    #[command(subcommand)]
    Alert(AlertTask),
    Drill {
        #[arg(value_name = t!("value-name"), num_args = 0.., help = t!("arg-drill-names"))]
        names: Vec<String>,
        #[arg(long, help = t!("arg-reload-dry-run"))]
        dry_run: bool,
    },
    #[command(subcommand)]
    Vip(VipTask),
    #[command(subcommand)]
    Service(ServiceTask),
    #[command(subcommand)]
    Volume(VolumeTask),
    #[command(subcommand)]
    Qdevice(QdeviceTask),
    #[command(subcommand)]
    Stonith(StonithTask),
    Standby {
        #[arg(value_name = t!("value-node"), help = t!("arg-node"))]
        node: Option<String>,
    },
    Unstandby {
        #[arg(value_name = t!("value-node"), help = t!("arg-node"))]
        node: Option<String>,
    },
    Failover {
        #[arg(long, value_name = t!("value-node"), help = t!("arg-from"))]
        from: Option<String>,
        #[arg(long, value_name = t!("value-node"), help = t!("arg-to"))]
        to: Option<String>,
        #[arg(value_name = t!("value-name"), num_args = 0.., help = t!("arg-failover-names"))]
        names: Vec<String>,
        #[arg(long, requires_all = ["to", "names"], conflicts_with = "from", help = t!("arg-accept-loss"))]
        accept_loss: bool,
    },
    Maintenance {
        #[arg(value_name = "on|off", help = t!("arg-on-off"))]
        state: Switch,
        #[arg(value_name = t!("value-name"), conflicts_with_all = ["until", "lasts"],
              help = t!("arg-maintenance-resource"))]
        resource: Option<String>,
        #[arg(long, value_name = t!("value-since"), value_parser = values::until,
              help = t!("arg-maintenance-until", time = "18h00", duration = "2h"))]
        until: Option<Duration>,
        #[arg(long = "for", value_name = t!("value-duration"), value_parser = values::duration,
              conflicts_with = "until", help = t!("arg-maintenance-for", example = "2h"))]
        lasts: Option<Duration>,
    },
    ConfigCheck {
        #[arg(value_name = t!("value-path"), help = t!("arg-config-file"))]
        file: Option<PathBuf>,
    },
    ConfigExample,
    ConfigExport,
    Reload {
        #[arg(long, help = t!("arg-reload-dry-run"))]
        dry_run: bool,
    },
    Apply {
        #[arg(value_name = t!("value-path"), help = t!("arg-apply-file"))]
        file: PathBuf,
        #[arg(long, help = t!("arg-reload-dry-run"))]
        dry_run: bool,
    },
    Propagate,
    Profile {
        #[arg(value_name = "metal|fast|lan|wan", value_parser = profiles(), help = t!("arg-new-profile"))]
        name: String,
    },
    Doctor,
    Firewall {
        #[arg(value_name = "open|close", help = t!("arg-firewall"))]
        change: Option<firewall::Change>,
        #[arg(long, value_name = "PORT", value_parser = values::port, help = t!("arg-database-port"))]
        database_port: Vec<u16>,
    },
    #[command(after_help = t!("simulate-events"))]
    Simulate {
        #[arg(value_name = t!("value-event"), required = true, help = t!("arg-events"))]
        events: Vec<String>,
    },
    Report {
        #[arg(value_name = t!("value-path"), help = t!("arg-report-file"))]
        file: Option<PathBuf>,
    },
    Backup {
        #[arg(value_name = t!("value-path"), help = t!("arg-backup-file"))]
        file: PathBuf,
    },
    Restore {
        #[arg(value_name = t!("value-path"), help = t!("arg-restore-file"))]
        file: PathBuf,
        #[arg(long, help = t!("arg-restore-alone"))]
        alone: bool,
    },
    Import {
        #[arg(value_name = "keepalived", help = t!("arg-import-program"))]
        program: ForeignProgram,
        #[arg(value_name = t!("value-path"), help = t!("arg-import-file"))]
        file: PathBuf,
        #[arg(long, value_name = t!("value-name"), help = t!("arg-import-config-id"))]
        config_id: Option<String>,
    },
    Logs {
        #[arg(short, long, help = t!("arg-follow"))]
        follow: bool,
    },
    Run {
        #[arg(value_name = t!("value-args"), num_args = 0.., last = true, help = t!("arg-run-args"))]
        args: Vec<OsString>,
    },
    Completions {
        #[arg(help = t!("arg-shell"))]
        shell: Shell,
    },
    Version,
    Help {
        #[arg(value_name = t!("value-command"), num_args = 0.., help = t!("arg-help-command"))]
        command: Vec<String>,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Switch {
    On,
    Off,
}

/// A program whose configuration can be imported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum ForeignProgram {
    Keepalived,
}

#[derive(Args)]
pub struct EventFilter {
    #[arg(long, value_name = t!("value-name"), help = t!("arg-history-resource"))]
    pub resource: Option<String>,
    #[arg(long, value_name = t!("value-node"), help = t!("arg-history-node"))]
    pub node: Option<String>,
}

#[derive(Args)]
pub struct InitArgs {
    #[arg(long, value_name = t!("value-name"), help = t!("arg-cluster"))]
    pub cluster: String,
    #[arg(long, value_name = t!("value-node"), help = t!("arg-name"))]
    pub name: Option<String>,
    #[arg(long, value_name = t!("value-name"), value_parser = values::site, help = t!("arg-site"))]
    pub site: Option<String>,
    #[arg(long, requires = "ip", help = t!("arg-mesh"))]
    pub mesh: bool,
    #[arg(long, value_name = "IP/CIDR", requires = "mesh", value_parser = values::cidr, help = t!("arg-init-ip"))]
    pub ip: Option<String>,
    #[arg(long, requires = "mesh", value_parser = values::port, help = t!("arg-port"))]
    pub port: Option<u16>,
    #[arg(long, value_name = t!("value-endpoint"), requires = "mesh", help = t!("arg-init-endpoint"))]
    pub endpoint: Option<String>,
    #[arg(long, value_name = t!("value-bytes"), requires = "mesh", value_parser = values::mtu, help = t!("arg-mtu"))]
    pub mtu: Option<u32>,
    #[arg(long, value_name = "mesh[,lan]", requires = "mesh", value_delimiter = ',', value_parser = ["mesh", "lan"],
          action = ArgAction::Set, help = t!("arg-links"))]
    pub links: Option<Vec<String>>,
    #[arg(long, value_name = "IP", requires = "links", value_parser = values::ip, help = t!("arg-init-lan-ip"))]
    pub lan_ip: Option<String>,
    #[arg(long, value_name = "metal|fast|lan|wan", value_parser = profiles(), help = t!("arg-profile"))]
    pub profile: Option<String>,
    #[arg(long, help = t!("arg-open-firewall"))]
    pub open_firewall: bool,
    #[arg(long, help = t!("arg-force"))]
    pub force: bool,
}

#[derive(Subcommand)]
pub enum AlertTask {
    Add {
        #[arg(value_name = t!("value-name"), help = t!("arg-alert"))]
        name: String,
        #[arg(value_name = "URL", help = t!("arg-alert-url"))]
        url: Option<String>,
    },
    List,
    Test {
        #[arg(value_name = t!("value-name"), help = t!("arg-alert"))]
        name: Option<String>,
    },
    Remove {
        #[arg(value_name = t!("value-name"), help = t!("arg-alert"))]
        name: String,
    },
}

#[derive(Args)]
pub struct ProtectArgs {
    #[arg(value_name = t!("value-folders"), num_args = 0.., help = t!("arg-protect-folders"))]
    pub folders: Vec<PathBuf>,
    #[arg(long, value_name = "VIP", help = t!("arg-protect-with"))]
    pub with: Option<String>,
    #[arg(long, value_name = t!("value-size"), value_parser = values::size, help = t!("arg-protect-size"))]
    pub size: Option<u64>,
    #[arg(long, value_name = t!("value-folders"), value_delimiter = ',', help = t!("arg-exclude"))]
    pub exclude: Vec<PathBuf>,
    #[arg(long, conflicts_with = "include", help = t!("arg-protect-each"))]
    pub each: bool,
    #[arg(long, conflicts_with_all = ["folders", "each"], help = t!("arg-protect-whole"))]
    pub whole: bool,
    #[arg(long, value_name = t!("value-folders"), value_delimiter = ',', help = t!("arg-protect-include"))]
    pub include: Vec<PathBuf>,
    #[arg(long, help = t!("arg-reload-dry-run"))]
    pub dry_run: bool,
}

#[derive(Args)]
pub struct JoinArgs {
    #[arg(value_name = t!("value-token"), help = t!("arg-token"))]
    pub token: Option<String>,
    #[arg(long, value_name = t!("value-path"), conflicts_with = "token", help = t!("arg-token-file"))]
    pub token_file: Option<PathBuf>,
    #[arg(long, value_name = t!("value-node"), help = t!("arg-name"))]
    pub name: Option<String>,
    #[arg(long, value_name = t!("value-name"), value_parser = values::site, help = t!("arg-site"))]
    pub site: Option<String>,
    #[arg(long, help = t!("arg-witness"))]
    pub witness: bool,
    #[arg(long, value_name = t!("value-endpoint"), help = t!("arg-join-endpoint"))]
    pub endpoint: Option<String>,
    #[arg(long, value_name = "IP", value_parser = values::ip, help = t!("arg-join-lan-ip"))]
    pub lan_ip: Option<String>,
    #[arg(long, value_name = t!("value-duration"), default_value = "60s", value_parser = values::duration,
          help = t!("arg-timeout"))]
    pub timeout: Duration,
    #[arg(long, help = t!("arg-open-firewall"))]
    pub open_firewall: bool,
    #[arg(long, help = t!("arg-force"))]
    pub force: bool,
}

#[derive(Debug, PartialEq, Eq, Subcommand)]
pub enum SecretTask {
    New {
        #[arg(long, value_name = t!("value-duration"), default_value = "24h", value_parser = values::expires,
              help = t!("arg-secret-expires"))]
        expires: Duration,
    },
}

#[derive(Args)]
pub struct BootstrapArgs {
    #[arg(long, value_name = t!("value-name"), help = t!("arg-cluster"))]
    pub cluster: String,
    #[arg(long, value_name = t!("value-path"), help = t!("arg-secret-file"))]
    pub secret_file: PathBuf,
    #[arg(long, value_name = format!("{},…", t!("value-host")), required = true, value_delimiter = ',',
          action = ArgAction::Set, help = t!("arg-hosts"))]
    pub hosts: Vec<String>,
    #[arg(long, value_name = t!("value-host"), help = t!("arg-bootstrap-witness"))]
    pub witness: Option<String>,
    #[arg(long, value_name = "IP/CIDR", default_value = "10.100.0.0/24", value_parser = values::cidr,
          help = t!("arg-bootstrap-mesh"))]
    pub mesh: String,
    #[arg(long, value_parser = values::port, help = t!("arg-port"))]
    pub port: Option<u16>,
    #[arg(long, value_name = t!("value-node"), help = t!("arg-name"))]
    pub name: Option<String>,
    #[arg(long, value_name = t!("value-name"), value_parser = values::site, help = t!("arg-site"))]
    pub site: Option<String>,
    #[arg(long, value_name = "metal|fast|lan|wan", value_parser = profiles(), help = t!("arg-profile"))]
    pub profile: Option<String>,
    #[arg(long, value_name = t!("value-duration"), default_value = "5m", value_parser = values::duration,
          help = t!("arg-bootstrap-timeout"))]
    pub timeout: Duration,
    #[arg(long, help = t!("arg-open-firewall"))]
    pub open_firewall: bool,
    #[arg(long, help = t!("arg-force"))]
    pub force: bool,
}

#[derive(Debug, PartialEq, Eq, Subcommand)]
pub enum NodeTask {
    Set {
        #[arg(value_name = t!("value-node"), help = t!("arg-node-set"))]
        node: String,
        #[arg(long, value_name = t!("value-name"), value_parser = values::site,
              required_unless_present_any = ["no_site", "witness"], help = t!("arg-site"))]
        site: Option<String>,
        #[arg(long, conflicts_with = "site", help = t!("arg-no-site"))]
        no_site: bool,
        #[arg(long, value_name = "yes|no", num_args = 0..=1, require_equals = true, default_missing_value = "yes",
              value_parser = clap::builder::BoolishValueParser::new(), help = t!("arg-witness"))]
        witness: Option<bool>,
    },
    Remove {
        #[arg(value_name = t!("value-node"), help = t!("arg-node-remove"))]
        node: String,
        #[arg(long, help = t!("arg-node-remove-force"))]
        force: bool,
    },
}

/// Seconds; `None` for `off`. By this name, clap does not take it for an optional argument.
type AutoRemove = Option<u64>;

#[derive(Debug, PartialEq, Eq, Subcommand)]
pub enum MeshTask {
    Status,
    Token {
        #[arg(long, value_name = t!("value-duration"), value_parser = values::expires, help = t!("arg-expires"))]
        expires: Option<Duration>,
        #[arg(long, value_name = "IP", value_parser = values::ip, help = t!("arg-token-ip"))]
        ip: Option<String>,
        #[arg(long, value_name = t!("value-endpoint"), help = t!("arg-token-endpoint"))]
        endpoint: Option<String>,
    },
    Tokens,
    Revoke {
        #[arg(help = t!("arg-token-id"))]
        id: String,
    },
    RotateKeys {
        #[arg(long, group = "step", help = t!("arg-rotate-prepare"))]
        prepare: bool,
        #[arg(long, group = "step", help = t!("arg-rotate-commit"))]
        commit: bool,
        #[arg(long, group = "step", help = t!("arg-rotate-cleanup"))]
        cleanup: bool,
        #[arg(long, value_name = t!("value-node"), conflicts_with = "all", help = t!("arg-node"))]
        node: Option<String>,
        #[arg(long, help = t!("arg-rotate-all"))]
        all: bool,
    },
    AddPeer {
        #[arg(long, value_name = t!("value-name"), help = t!("arg-peer-name"))]
        name: String,
        #[arg(long, value_name = "KEY", help = t!("arg-peer-key"))]
        pubkey: Option<String>,
        #[arg(long, value_name = "IP", value_parser = values::ip, help = t!("arg-peer-ip"))]
        ip: Option<String>,
        #[arg(long, value_name = t!("value-endpoint"), help = t!("arg-peer-endpoint"))]
        endpoint: Option<String>,
    },
    RemovePeer {
        #[arg(value_name = t!("value-name"), help = t!("arg-peer-name"))]
        name: String,
    },
    SetMtu {
        #[arg(value_name = t!("value-bytes"), value_parser = values::mtu, help = t!("arg-set-mtu"))]
        mtu: u32,
    },
    Hosts {
        #[arg(value_name = "on|off", help = t!("arg-mesh-hosts"))]
        state: Switch,
    },
    PeerConfig {
        #[arg(value_name = t!("value-name"), help = t!("arg-peer-config"))]
        name: String,
    },
    SetEndpoint {
        #[arg(value_name = t!("value-endpoint"), help = t!("arg-set-endpoint"))]
        endpoint: String,
        #[arg(long, value_name = t!("value-node"), help = t!("arg-node"))]
        node: Option<String>,
    },
    AutoRemove {
        #[arg(value_name = format!("{}|off", t!("value-duration")), value_parser = values::auto_remove,
              help = t!("arg-auto-remove"))]
        after: AutoRemove,
    },
    Up,
    Down,
}

#[derive(Debug, PartialEq, Eq, Subcommand)]
pub enum VipTask {
    List,
    Add {
        #[arg(value_name = t!("value-name"), help = t!("arg-vip"))]
        name: String,
        #[arg(value_name = "IP[/CIDR]", help = t!("arg-vip-address"))]
        address: String,
        #[arg(help = t!("arg-vip-interface"))]
        interface: Option<String>,
        #[arg(long, value_name = t!("value-nodes"), value_delimiter = ',', action = ArgAction::Set,
              help = t!("arg-only"))]
        only: Vec<String>,
        #[command(flatten)]
        carrier: CarrierArgs,
    },
    #[command(after_help = t!("set-help"))]
    Set(VipSetArgs),
    Test {
        #[arg(value_name = t!("value-name"), help = t!("arg-vip"))]
        name: String,
    },
    Remove {
        #[arg(value_name = t!("value-name"), help = t!("arg-vip"))]
        name: String,
    },
    Announce {
        #[arg(value_name = t!("value-name"), num_args = 0.., help = t!("arg-announce-names"))]
        names: Vec<String>,
    },
}

#[derive(Debug, Default, PartialEq, Eq, Args)]
pub struct CarrierArgs {
    #[arg(long, value_name = t!("value-name"), value_parser = values::via, help = t!("arg-vip-via"))]
    pub via: Option<Via>,
    #[arg(long, requires = "via", value_name = t!("value-path"), help = t!("arg-vip-secret-file"))]
    pub secret_file: Option<PathBuf>,
    #[arg(long = "server", requires = "via", value_name = t!("value-node-id"), value_parser = values::pair,
          help = t!("arg-vip-server"))]
    pub servers: Vec<(String, String)>,
    #[arg(long = "option", requires = "via", value_name = t!("value-key-value"), value_parser = values::pair,
          help = t!("arg-vip-option"))]
    pub options: Vec<(String, String)>,
    #[arg(long, requires = "via", help = t!("arg-vip-force"))]
    pub force: bool,
}

#[derive(Debug, PartialEq, Eq, Subcommand)]
#[allow(clippy::large_enum_variant, reason = "there is one for each run")]
pub enum ServiceTask {
    List,
    Add {
        #[arg(value_name = t!("value-name"), help = t!("arg-service"))]
        name: String,
        #[arg(value_name = t!("value-unit"), help = t!("arg-service-unit"))]
        unit: String,
        #[command(flatten)]
        options: ServiceOptions,
        #[command(flatten)]
        volume: VolumeOptions,
    },
    #[command(after_help = t!("set-help"))]
    Set(ServiceSetArgs),
    Logs(ServiceLogsArgs),
    Remove {
        #[arg(value_name = t!("value-name"), help = t!("arg-service"))]
        name: String,
    },
    Stop {
        #[arg(value_name = t!("value-name"), help = t!("arg-service"))]
        name: String,
    },
    Start {
        #[arg(value_name = t!("value-name"), help = t!("arg-service"))]
        name: String,
    },
    Restart {
        #[arg(value_name = t!("value-name"), help = t!("arg-service"))]
        name: String,
        #[arg(long, help = t!("arg-all-copies"))]
        all_copies: bool,
    },
    Rebuild {
        #[arg(value_name = t!("value-name"), help = t!("arg-service"))]
        name: String,
        #[arg(value_name = t!("value-node"), help = t!("arg-rebuild-node"))]
        node: String,
    },
    Cleanup {
        #[arg(value_name = t!("value-name"), help = t!("arg-service"))]
        name: String,
    },
}

#[derive(Debug, PartialEq, Eq, Args)]
pub struct ServiceLogsArgs {
    #[arg(value_name = t!("value-name"), help = t!("arg-service"))]
    pub name: String,
    #[arg(short, long, help = t!("arg-follow"))]
    pub follow: bool,
    #[arg(short = 'n', long, value_name = "N", help = t!("arg-log-lines"))]
    pub lines: Option<u32>,
    #[arg(long, value_name = t!("value-node"), help = t!("arg-log-node"))]
    pub node: Option<String>,
}

#[derive(Debug, PartialEq, Eq, Subcommand)]
pub enum QdeviceTask {
    Status,
    Setup(QdeviceArgs),
    Remove,
}

#[derive(Debug, PartialEq, Eq, Args)]
pub struct QdeviceArgs {
    #[arg(value_name = t!("value-host"), help = t!("arg-qdevice-host"))]
    pub host: Option<String>,
    #[arg(long, requires = "host", value_parser = values::port, help = t!("arg-qdevice-port"))]
    pub port: Option<u16>,
    #[arg(long, value_name = t!("value-name"), default_value = "root", help = t!("arg-qdevice-user"))]
    pub user: String,
    #[arg(long, value_name = t!("value-path"), default_value = "ssh", help = t!("arg-qdevice-ssh"))]
    pub ssh: String,
    #[arg(long, value_name = t!("value-path"), requires = "host", help = t!("arg-qdevice-certificate"))]
    pub certificate: Option<PathBuf>,
}

#[derive(Debug, PartialEq, Eq, Subcommand)]
pub enum StonithTask {
    Status,
    Fence {
        #[arg(value_name = t!("value-node"), help = t!("arg-stonith-node"))]
        node: String,
        #[arg(long, help = t!("arg-stonith-dry-run"))]
        dry_run: bool,
    },
    Unfence {
        #[arg(value_name = t!("value-node"), help = t!("arg-stonith-node"))]
        node: String,
    },
    Confirm {
        #[arg(value_name = t!("value-node"), help = t!("arg-stonith-node"))]
        node: String,
        #[arg(long, value_name = t!("value-text"), help = t!("arg-stonith-reason"))]
        reason: Option<String>,
    },
    History {
        #[arg(long, value_name = "N", help = t!("arg-stonith-limit"))]
        limit: Option<usize>,
    },
    Test {
        #[arg(value_name = t!("value-node"), help = t!("arg-stonith-node"))]
        node: Option<String>,
    },
    Setup(Box<SetupOptions>),
}

#[derive(Debug, PartialEq, Eq, clap::Args)]
pub struct VolumeOptions {
    #[arg(long, value_name = t!("value-folders"), num_args = 0..=1, value_delimiter = ',',
          help = t!("arg-service-replicate"))]
    pub replicate: Option<Vec<String>>,
    #[arg(long, value_name = t!("value-size"), value_parser = values::size, requires = "replicate",
          help = t!("arg-size"))]
    pub size: Option<u64>,
    #[arg(long, value_name = t!("value-duration"), value_parser = values::duration, requires = "replicate",
          help = t!("arg-service-max-lag"))]
    pub max_lag: Option<Duration>,
}

#[derive(Debug, PartialEq, Eq, Subcommand)]
#[allow(clippy::large_enum_variant, reason = "there is one for each run")]
pub enum VolumeTask {
    List,
    Grow {
        #[arg(value_name = t!("value-name"), help = t!("arg-service"))]
        name: String,
        #[arg(value_name = t!("value-size"), value_parser = values::size, help = t!("arg-size"))]
        size: u64,
    },
    Restore {
        #[arg(value_name = t!("value-name"), help = t!("arg-service"))]
        name: String,
        #[arg(value_name = t!("value-snapshot"), help = t!("arg-snapshot"))]
        snapshot: String,
    },
    Run {
        #[arg(value_name = t!("value-name"), help = t!("arg-service"))]
        name: String,
        #[arg(last = true, required = true, value_name = t!("value-program"), help = t!("arg-volume-program"))]
        command: Vec<std::ffi::OsString>,
    },
    Forget {
        #[arg(value_name = t!("value-name"), help = t!("arg-service"))]
        name: String,
        #[arg(value_name = t!("value-snapshot"), help = t!("arg-snapshot"))]
        snapshot: String,
    },
}
