//! Which series there are, and their limits.

/// The bare detection that `corosync.conf`'s token 850 and consensus 250 give, in milliseconds, and what
/// sfha may add to it.
const CUT_LIMIT_MS: f64 = 1063.0 + 150.0;

/// System, series, statement.
pub(super) type Row = (&'static str, &'static str, &'static str);

/// System, series, statement, limit, and whether the worst run counts rather than the median.
type Promise = (&'static str, &'static str, &'static str, f64, bool);

/// The limits.
pub(super) const LIMITS: &[Promise] = &[
    ("postgresql", "cut_gap", "PostgreSQL, power cut: no write, ms", 6000.0, true),
    ("postgresql", "beside_patroni", "PostgreSQL, power cut: sfha : Patroni's best", 1.0 / 3.0, false),
    ("postgresql", "move_gap", "PostgreSQL, planned move: no write, ms", 2000.0, true),
    ("sfha", "join", "join, from the command to a quorate member, ms", 5000.0, true),
    ("sfha", "cut_gap", "power cut: VIP unavailable, ms", CUT_LIMIT_MS, false),
    ("sfha", "cut_beyond", "power cut: VIP unavailable beyond Corosync's detection, ms", 100.0, false),
    ("sfha", "stop_gap", "clean stop: VIP unavailable, ms", 100.0, true),
    ("sfha", "two_holders", "VIP on two nodes in any of the faults, ms", 0.0, true),
    ("sfha-lan", "two_holders", "VIP on two nodes in any of the faults, without a mesh, ms", 0.0, true),
    ("sfha", "pair_gap", "broken path: VIP unavailable, ms", 5000.0, true),
    ("sfha-lan", "pair_gap", "broken path, without a mesh: VIP unavailable, ms", 5000.0, true),
    ("sfha", "read_only_gap", "power cut beside a read-only disk: VIP unavailable, ms", 5000.0, true),
    ("sfha", "kill_address_left", "daemon killed: the address stays, ms", 1000.0, true),
    ("beside-pacemaker", "stop", "clean stop, without a mesh: unavailable, sfha : Pacemaker", 0.02, false),
    ("beside-pacemaker", "move", "planned move, without a mesh: unavailable, sfha : Pacemaker", 0.02, false),
    ("beside-pacemaker", "cpu", "at rest, without a mesh: processor time, sfhad : Pacemaker", 0.2, false),
    ("beside-pacemaker", "pss", "at rest, without a mesh: memory, sfhad : Pacemaker", 0.2, false),
    ("sfhad", "rss_mib", "sfhad idle, resident, MiB", 20.0, true),
    ("sfhad", "cpu_percent", "sfhad idle, share of a core, %", 1.0, true),
    ("services-lan", "cut_start", "power cut, profile lan: until the service starts, ms", 3200.0, true),
    ("services-fast", "cut_start", "power cut, profile fast: until the service starts, ms", 2500.0, true),
    ("services-metal", "cut_gap", "power cut, profile metal: VIP unavailable, ms", 360.0, true),
    ("services-fenced", "cut_gap", "power cut, with fencing: VIP unavailable, ms", 3000.0, true),
    ("services-fenced", "cut_start", "power cut, with fencing: until the service starts, ms", 3000.0, true),
    ("holding", "move_gap", "planned move of a VIP: unavailable, median, ms", 10.0, false),
    ("holding", "move_gap", "planned move of a VIP: unavailable, worst, ms", 30.0, true),
    (
        "holding",
        "upgrade_gap",
        "daemon restarted on the holder, as by an upgrade: VIP unavailable, ms",
        30.0,
        true,
    ),
    ("many-256", "move_gap", "256 VIPs moved together: longest silence, ms", 50.0, false),
    ("holding", "isolation_two_holders", "holder cut from the other nodes: VIP on two nodes, ms", 0.0, true),
    ("sixteen", "formed", "large cluster: all joined, ms", 120_000.0, true),
    ("sixteen", "join_lost", "packets lost between members while others join", 0.0, true),
    ("sixteen", "idle_rings", "large cluster, idle: new Corosync rings", 0.0, true),
    (
        "sixteen",
        "met_again",
        "large cluster cut in two: from the repaired network to one ring, ms",
        10_000.0,
        true,
    ),
    ("sixteen", "two_holders", "large cluster cut in two: two holders, ms", 0.0, true),
    (
        "sixteen",
        "rotation_gap",
        "large cluster, key rotation: longest interruption between two nodes, ms",
        250.0,
        true,
    ),
    ("sixteen", "rotation_rings", "large cluster, key rotation: new Corosync rings", 0.0, true),
    ("peers", "move_gap", "500 mesh-only peers: planned move of a VIP, unavailable, ms", 30.0, true),
    ("peers-sfhad", "rss_mib", "500 mesh-only peers: sfhad, resident, MiB", 20.0, true),
    ("peers-sfhad", "cpu_percent", "500 mesh-only peers: sfhad, share of a core, %", 1.0, true),
    ("alarms-metal", "idle_rings", "profile metal, idle: new Corosync rings", 0.0, true),
    ("alarms-metal", "load_rings", "profile metal, busy machine: new Corosync rings", 0.0, true),
    ("alarms-metal", "load_moves", "profile metal, busy machine: takeovers", 0.0, true),
    ("alarms-fast", "idle_moves", "profile fast, idle: takeovers", 0.0, true),
    ("alarms-lan", "idle_rings", "profile lan, idle: new Corosync rings", 0.0, true),
    ("alarms-lan", "load_moves", "profile lan, busy machine: takeovers", 0.0, true),
    ("alarms-wan", "idle_rings", "profile wan, idle: new Corosync rings", 0.0, true),
    ("alarms-wan", "load_moves", "profile wan, busy machine: takeovers", 0.0, true),
    ("wireguard", "apply_ratio", "200 peers: applied by sfhad : by wg setconf", 1.5, false),
    ("wireguard", "read_cpu_percent", "200 peers read every second, share of a core, %", 1.0, true),
    ("wireguard", "rate_ratio_1", "throughput, one stream: wireguard-go : sfha-wg", 1.0, false),
    ("wireguard", "rate_ratio_4", "throughput, four streams: wireguard-go : sfha-wg", 1.0, false),
    ("wireguard", "cpu_ratio_1", "CPU per byte, one stream: sfha-wg : wireguard-go", 1.0, false),
    ("wireguard", "cpu_ratio_4", "CPU per byte, four streams: sfha-wg : wireguard-go", 1.0, false),
    ("console", "first_small", "console: from the start to the cluster on the screen, ms", 50.0, false),
    ("console", "event_small", "console, 3 nodes: from a change to the screen, ms", 20.0, true),
    ("console", "event_large", "console, 16 nodes: from a change to the screen, ms", 20.0, true),
];

/// Name of the ratio, our system, Pacemaker's system, and the series.
pub(super) const BESIDE_PACEMAKER: [(&str, &str, &str, &str); 4] = [
    ("stop", "sfha-lan", "pacemaker", "stop_gap"),
    ("move", "sfha-lan", "pacemaker", "failover_gap"),
    ("cpu", "sfhad-lan", "pacemaker", "cpu_percent"),
    ("pss", "sfhad-lan", "pacemaker", "pss_mib"),
];

/// Systems that are measured side by side; the first two are ours.
pub(super) const SYSTEMS: &[(&str, &str)] = &[
    ("sfha", "sfha"),
    ("sfha-lan", "sfha, without a mesh"),
    ("keepalived", "keepalived, 1 s"),
    ("keepalived-0.1", "keepalived, 0.1 s"),
    ("pacemaker", "Pacemaker"),
];

/// The faults that all of them are measured with.
pub(super) const COMPARED: &[(&str, &str)] = &[
    ("cut_gap", "power cut: VIP unavailable"),
    ("stop_gap", "clean stop: VIP unavailable"),
    ("failover_gap", "planned move: VIP unavailable"),
    ("two_holders", "daemon killed: VIP on two nodes"),
    ("isolation_two_holders", "holder cut from the other nodes: VIP on two nodes"),
    ("pair_gap", "holder and one node lose each other for 10 s: VIP unavailable"),
    ("pair_two_holders", "the same: VIP on two nodes"),
    ("read_only_gap", "power cut beside a read-only disk: VIP unavailable, of 10 s"),
];

/// Clusters that lose the node with a VIP and a service.
pub(super) const SERVING: &[(&str, &str)] = &[
    ("services-lan", "sfha, `lan`"),
    ("services-fast", "sfha, `fast`"),
    ("services-metal", "sfha, `metal`"),
    ("services-fenced", "sfha, `lan`, with fencing"),
    ("services-pacemaker", "Pacemaker and Corosync with their defaults"),
];

/// Programs whose memory and processor time at rest are compared; Corosync is below two of them.
pub(super) const RESTING: &[(&str, &str)] = &[
    ("sfhad", "sfhad"),
    ("sfhad-lan", "sfhad, without a mesh"),
    ("sfha-wg", "sfha-wg"),
    ("keepalived", "keepalived, 1 s"),
    ("keepalived-0.1", "keepalived, 0.1 s"),
    ("pacemaker", "Pacemaker, all its processes"),
    ("corosync", "Corosync below sfha"),
    ("pacemaker-corosync", "Corosync below Pacemaker"),
];

/// The kinds of false alarms.
pub(super) const ALARMS: [(&str, &str); 4] = [
    ("rings", "new Corosync rings"),
    ("moves", "takeovers"),
    ("gap", "longest interruption of the VIP, ms"),
    ("two_holders", "VIP on two nodes, ms"),
];

/// Series of sfha alone that stand in the page, too.
pub(super) const HEADLINES: &[Row] = &[
    ("sfha", "corosync_detection", "power cut to Corosync's callback, ms"),
    ("services-metal", "corosync_detection", "power cut to Corosync's callback with `metal`, ms"),
    ("sfha", "kill_gap", "daemon killed: VIP unavailable, ms"),
    ("sfha", "failover_command", "planned failover: the command, ms"),
    ("sfha", "init", "init, ms"),
    ("sfha", "join", "join, ms"),
    ("sfha", "boot_to_operational", "power on to operational member, ms"),
    ("holding", "upgrade_gap", "daemon restarted on the holder, as by an upgrade: VIP unavailable, ms"),
    ("holding", "isolation_gap", "holder cut from the other nodes: VIP unavailable, ms"),
    ("sixteen", "cut_gap", "large cluster, 256 VIPs, power cut: longest silence, ms"),
    ("sixteen", "nodes", "large cluster: nodes"),
    ("sixteen", "formed", "large cluster: all joined, ms"),
    ("sixteen", "met_again", "large cluster cut in two: from the repaired network to one ring, ms"),
    ("sixteen", "rotation", "large cluster: key rotation of one node, ms"),
    ("sixteen", "rotation_gap", "large cluster, key rotation: longest interruption between two nodes, ms"),
    ("peers-sfhad", "rss_mib", "500 mesh-only peers: sfhad, resident, MiB"),
    ("peers-sfhad", "cpu_percent", "500 mesh-only peers: sfhad, share of a core, %"),
    ("sfha-wg", "gbit_1", "sfha-wg, one stream, Gbit/s"),
    ("wireguard-go", "gbit_1", "wireguard-go, one stream, Gbit/s"),
    ("sfha-wg", "cpu_1", "sfha-wg, one stream, CPU s per GB"),
    ("wireguard-go", "cpu_1", "wireguard-go, one stream, CPU s per GB"),
    ("console", "first_small", "console, 3 nodes: from the start to the cluster on the screen, ms"),
    ("console", "event_large", "console, 16 nodes: from a change to the screen, ms"),
];

/// Further series of sfha alone, which only a run prints.
pub(super) const DETAILS: &[Row] = &[
    ("sfha", "kill_address_left", "daemon killed: the address stays, ms"),
    ("sfha", "failover_gap", "planned failover: VIP unavailable, ms"),
    ("holding", "move_gap", "planned move of a VIP: unavailable, ms"),
    ("holding", "isolation_two_holders", "holder cut from the other nodes: VIP on two nodes, ms"),
    ("sixteen", "join", "large cluster: one join, ms"),
    ("sixteen", "prober_pause", "large cluster, key rotation: pauses of the measuring programs, ms"),
    ("peers", "add", "500 mesh-only peers: one more, the command, ms"),
    ("peers", "met", "500 mesh-only peers: from the first device's start to all connected, ms"),
    ("peers", "move_gap", "500 mesh-only peers: planned move of a VIP, unavailable, ms"),
    ("peers-sfha-wg", "rss_mib", "500 mesh-only peers: sfha-wg, resident, MiB"),
    ("peers-sfha-wg", "cpu_percent", "500 mesh-only peers: sfha-wg, share of a core, %"),
    ("wireguard", "apply", "200 peers applied by sfhad, ms"),
    ("wireguard", "setconf", "200 peers applied by wg setconf, ms"),
    ("wireguard", "read_cpu_percent", "200 peers read every second: share of a core, %"),
    ("sfha-wg", "gbit_4", "sfha-wg, four streams, Gbit/s"),
    ("wireguard-go", "gbit_4", "wireguard-go, four streams, Gbit/s"),
    ("sfha-wg", "cpu_4", "sfha-wg, four streams, CPU s per GB"),
    ("wireguard-go", "cpu_4", "wireguard-go, four streams, CPU s per GB"),
    ("console", "first_large", "console, 16 nodes: from the start to the cluster on the screen, ms"),
    ("console", "first_cpu_small", "console, 3 nodes: processor time until then, ms"),
    ("console", "first_cpu_large", "console, 16 nodes: processor time until then, ms"),
    ("console", "first_queue_small", "console, 3 nodes: waited for a processor until then, ms"),
    ("console", "first_queue_large", "console, 16 nodes: waited for a processor until then, ms"),
    ("console", "event_small", "console, 3 nodes: from a change to the screen, ms"),
];
