//! What a conversion leaves out or changes, and what that costs.

use serde::Serialize;

/// A statement that was not converted, or not exactly.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct LeftOut {
    /// The included file that has it; `None` for the main one.
    pub file: Option<String>,
    /// From 1.
    pub line: usize,
    /// The statement, without secrets.
    pub what: String,
    pub reason: Reason,
}

/// What an operator risks by ignoring a statement, the worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Cost {
    /// It was not understood, so anything may be missing.
    Unread,
    /// An address, a route or a load balancer is missing.
    Traffic,
    /// A failure no longer moves a VIP.
    Failover,
    /// It works in another way.
    Behaviour,
    Nothing,
}

/// Why a statement was not converted, or not exactly.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reason {
    /// A block is not closed.
    MissingBrace,
    /// A brace closes nothing.
    ExtraBrace,
    /// An included file cannot be read, or nothing matches its pattern.
    Include,
    /// There are `@host` lines, but none for this server.
    UnknownHost,
    /// A variable or the placeholder of a template has no value.
    Variable,
    /// The value is not valid in `config.yml`.
    Invalid,
    /// Unknown statement.
    Unknown,
    /// The file does not define this instance.
    UnknownInstance,
    /// The maximum number per cluster is reached.
    TooMany,
    /// An address, route or rule of this server alone, which ends with keepalived.
    Static,
    /// sfha has no load balancer.
    LoadBalancing,
    /// sfha works in the main network namespace.
    Namespace,
    /// More than one address on a line.
    SecondAddress,
    /// A rule, or a route that `routes` of a VIP cannot express.
    Routes,
    /// The script has no absolute path and was not found on this machine.
    ScriptPath,
    /// Checks cannot use `sudo`.
    Sudo,
    /// The file does not define this script.
    UnknownScript,
    /// Files, BFD, numbers of processes and reversed results cannot be tracked.
    Tracking,
    /// Converted, but the script names the address of one server: all nodes would test that one.
    ServerAddress,
    /// Converted, but the program is not on this machine.
    ScriptMissing,
    /// Converted, but the command looks as if it expected a shell.
    Shell,
    /// A notification script: use a hook.
    Hook,
    /// E-mail, SNMP or D-Bus.
    Monitoring,
    /// A VIP has no interface of its own.
    VirtualMac,
    /// An `@host` line for another server.
    OtherNode,
    /// Another server may be the main one of these addresses: `prefer` of the VIP, with the name of that node.
    Priority,
    /// `nopreempt` together with `state MASTER`.
    Preferred,
    /// Health checks have no weights: a failure moves the VIP.
    Weight,
    /// If the check fails on all nodes, sfha keeps the VIP and keepalived removes it.
    StaysUp,
    /// No VIP depends on this script.
    Untracked,
    /// Converted, with the VIP as source address.
    RouteSource,
    /// Converted as meant; keepalived ignores the mask.
    Netmask,
    /// Converted as meant; keepalived ignores names outside `group`.
    Grouped,
    /// The address or name was already converted.
    Duplicate,
    /// An option without an equivalent.
    Unsupported,
    /// The default of sfha: a VIP without `prefer` does not return.
    Failback,
    /// sfha does this automatically, or in another way.
    NotNeeded,
}

impl Reason {
    #[must_use]
    pub fn cost(self) -> Cost {
        match self {
            Self::MissingBrace
            | Self::ExtraBrace
            | Self::Include
            | Self::UnknownHost
            | Self::Variable
            | Self::Invalid
            | Self::Unknown
            | Self::UnknownInstance => Cost::Unread,
            Self::TooMany
            | Self::Static
            | Self::LoadBalancing
            | Self::Namespace
            | Self::SecondAddress
            | Self::Routes => Cost::Traffic,
            Self::ScriptPath | Self::Sudo | Self::UnknownScript | Self::Tracking | Self::ServerAddress => {
                Cost::Failover
            }
            Self::ScriptMissing
            | Self::Shell
            | Self::Hook
            | Self::Monitoring
            | Self::VirtualMac
            | Self::OtherNode
            | Self::Priority
            | Self::Preferred
            | Self::Weight
            | Self::StaysUp
            | Self::Untracked
            | Self::RouteSource
            | Self::Netmask
            | Self::Grouped
            | Self::Duplicate
            | Self::Unsupported => Cost::Behaviour,
            Self::Failback | Self::NotNeeded => Cost::Nothing,
        }
    }
}

/// Directives that are never converted. A `*` stands for any ending; the first match counts.
type Directives = [(Reason, &'static str)];

pub(super) const TOP: &Directives = &[
    (Reason::LoadBalancing, "virtual_server virtual_server_group SSL"),
    (Reason::Namespace, "net_namespace"),
    (Reason::Unsupported, "interface_up_down_delays"),
    // Files and BFD sessions are reported where they are tracked.
    (
        Reason::NotNeeded,
        "track_file vrrp_track_file bfd_instance track_group garp_group instance linkbeat_* \
     use_pid_dir child_wait_time net_namespace_ipvs namespace_with_ipsets",
    ),
];

pub(super) const GLOBAL: &Directives = &[
    (Reason::Unknown, "vrrp_instance vrrp_script vrrp_sync_group vrrp_track_process"),
    (Reason::Hook, "startup_script shutdown_script notify_fifo* vrrp_notify_fifo*"),
    (Reason::Monitoring, "notification_email enable_snmp* enable_traps enable_dbus"),
    (Reason::LoadBalancing, "lvs_sync_daemon"),
    (
        Reason::NotNeeded,
        "router_id vrrp_* lvs_* bfd_* checker_* smtp_* notification_email_from no_* \
     enable_script_security default_interface dynamic_interfaces max_auto_priority min_auto_* \
     nftables* process_* reload_* snmp_socket dbus_* vmac_* startup_* shutdown_* umask \
     include_check random_seed log_* rs_init_notifies fifo_* disable_local_igmp \
     data_use_instance tmp_config_directory config_save_dir use_symlink_paths",
    ),
];

/// Of instances and their groups.
pub(super) const INSTANCE: &Directives = &[
    (Reason::Hook, "notify*"),
    (Reason::Monitoring, "smtp_alert"),
    (Reason::VirtualMac, "use_vmac use_vmac_addr use_ipvlan"),
    (Reason::LoadBalancing, "lvs_sync_daemon_interface"),
    (Reason::Tracking, "track_src_ip"),
    (Reason::Unsupported, "preempt_delay no_accept dont_track_primary vrf"),
    (
        Reason::NotNeeded,
        "state priority preempt virtual_router_id advert_int authentication auth_* \
     unicast_* mcast_* garp_* gna_interval version native_ipv6 vmac_xmit_base accept debug \
     check_unicast_src old_unicast_checksum down_timer_adverts lower_prio_no_advert \
     higher_prio_send_advert promote_secondaries skip_check_adv_addr strict_mode \
     kernel_rx_buf_size linkbeat_use_polling global_tracking sync_group_tracking_weight",
    ),
];

pub(super) fn reason(directives: &Directives, keyword: &str) -> Reason {
    let fits =
        |name: &str| name.strip_suffix('*').map_or(name == keyword, |start| keyword.starts_with(start));
    let found = directives.iter().find(|(_, names)| names.split(' ').any(fits));
    found.map_or(Reason::Unknown, |(reason, _)| *reason)
}
