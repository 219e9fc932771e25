//! Collects the metrics.

use std::collections::BTreeSet;

use sfha_proto::carrier::CarrierState;
use sfha_proto::config::FileState;
use sfha_proto::findings::{Severity, listed};
use sfha_proto::history::EventKind;
use sfha_proto::mesh::{MeshStatus, PeerState};
use sfha_proto::status::{ClusterStatus, NodeStatus, Phase, ResourceProblem, ServiceState, VipState};

use super::text::{Labels, Text};
use crate::control::daemon::{Daemon, Mode};
use crate::control::hooks::Calls;
use crate::engine::history::{Counted, FAILOVER_ENDS_MS};
use crate::engine::turns::{BUCKETS_US, Turns};

pub fn all(daemon: &Daemon, hooks: &crate::control::hooks::Tally) -> String {
    let status = daemon.any_status();
    let mut text = Text::of_cluster(&status.cluster);
    put_status(&mut text, &status);
    if let Some(mesh) = &status.mesh_detail {
        put_mesh(&mut text, mesh);
    }
    if let Mode::Running(runtime) = daemon.mode() {
        put_history(&mut text, &runtime.history.counted());
        put_loop(&mut text, &runtime.core.turns, &runtime.core.late);
        put_losses(&mut text, runtime.history.dropped(), runtime.history.not_written());
    }
    put_hooks(&mut text, &hooks.read());
    text.finish()
}

fn flag(is: bool) -> f64 {
    f64::from(u8::from(is))
}

fn label<const N: usize>(labels: [(&'static str, &str); N]) -> Labels {
    labels.map(|(name, value)| (name, value.to_owned())).to_vec()
}

/// The name of a phase in JSON.
fn phase(phase: Phase) -> String {
    serde_json::to_value(phase).ok().and_then(|phase| phase.as_str().map(str::to_owned)).unwrap_or_default()
}

fn put_status(text: &mut Text, status: &ClusterStatus) {
    let version = label([("version", &status.version), ("cluster", &status.cluster), ("node", &status.node)]);
    text.family("sfha_info", "Version of the daemon; name of its cluster and node.", [(version, 1.0)]);
    let now = label([("phase", &phase(status.phase))]);
    text.family("sfha_phase", "Phase of the daemon.", [(now, 1.0)]);
    let operational = flag(status.phase == Phase::Operational);
    text.one("sfha_operational", "Whether this node is synchronised with a quorate group.", operational);
    text.one("sfha_quorate", "Whether this node has quorum.", flag(status.quorum.quorate));
    let quorum = &status.quorum;
    for (name, help, votes) in [
        ("sfha_votes", "Votes present.", quorum.votes),
        ("sfha_votes_expected", "Votes expected.", quorum.expected),
        ("sfha_votes_needed", "Votes needed for quorum.", quorum.needed),
    ] {
        text.family(name, help, votes.map(|votes| ([], f64::from(votes))));
    }
    let device = quorum.device.as_ref().map(|device| ([], flag(device.votes == Some(true))));
    text.family("sfha_quorum_device_votes", "Whether the quorum device votes for this node's side.", device);
    let leader = status.leader.as_deref();
    text.one("sfha_has_leader", "Whether there is a leader.", flag(leader.is_some()));
    let leads = leader == Some(status.node.as_str());
    text.one("sfha_is_leader", "Whether this node is the leader.", flag(leads));
    text.one("sfha_maintenance", "Whether maintenance is on.", flag(status.maintenance));
    let mut nodes = |name: &str, help: &str, is: fn(&NodeStatus) -> bool| {
        let samples = status.nodes.iter().map(|node| (label([("node", &node.name)]), flag(is(node))));
        text.family(name, help, samples);
    };
    nodes("sfha_node_online", "Whether a node is in Corosync's membership.", |node| node.online);
    nodes("sfha_node_daemon", "Whether a node's daemon is in the group.", |node| node.daemon);
    nodes("sfha_node_standby", "Whether a node is on standby.", |node| node.standby);
    put_findings(text, status);
    put_resources(text, status);
    put_copies(text, status);
    put_safety(text, status);
    text.one("sfha_fencing_enabled", "Whether fencing is on.", flag(status.fencing.enabled));
    let pending = status.fencing.pending.len() as f64;
    text.one("sfha_fencing_pending", "Nodes whose fencing is in progress.", pending);
    let storm = status.fencing.storm.is_some_and(|storm| storm.holding);
    text.one("sfha_fencing_storm", "Whether the storm limit delays a fencing.", flag(storm));
    let alerts = status.fencing.alerts.len() as f64;
    text.one("sfha_fencing_test_failures", "Fencing levels that failed this node's last test.", alerts);
    let version = status.state.as_ref().map(|state| ([], state.version as f64));
    text.family("sfha_state_version", "Version of the replicated state on this node.", version);
    let epoch = status.state.as_ref().map(|state| ([], state.epoch as f64));
    text.family("sfha_state_epoch", "Epoch of the replicated state on this node.", epoch);
    let file = status.config_file.map(|file| ([], flag(file == FileState::InStep)));
    text.family("sfha_config_in_step", "Whether config.yml matches the configuration of the cluster.", file);
    let down = status.links.iter().map(|link| (label([("link", &link.name)]), link.down.len() as f64));
    text.family("sfha_link_nodes_down", "Online nodes that a Corosync link does not reach.", down);
}

fn put_findings(text: &mut Text, status: &ClusterStatus) {
    let found = listed(status);
    let is_ok = found.iter().all(|it| it.severity == Severity::Info);
    text.one("sfha_all_ok", "Whether the status says that all is OK.", flag(is_ok));
    let samples = found.iter().map(|it| {
        (
            label([("code", it.code.as_str()), ("severity", it.severity.as_str()), ("subject", &it.subject)]),
            1.0,
        )
    });
    text.family("sfha_finding", "A finding of the status.", samples);
}

fn put_safety(text: &mut Text, status: &ClusterStatus) {
    let safety = status.assess_safety();
    let survived = safety.failures_survived.map(|count| ([], f64::from(count)));
    text.family("sfha_failures_survived", "Failures of nodes that all resources would survive.", survived);
    let points = safety.single_points.iter();
    let points = points.map(|it| (label([("node", &it.node), ("cause", it.cause.as_str())]), 1.0));
    text.family("sfha_single_point", "A node whose failure would not be survived.", points);
    let not_ready = status.readiness().flat_map(|resource| {
        resource.not_ready.iter().map(move |it| {
            (label([("resource", resource.name), ("node", &it.node), ("reason", it.reason.as_str())]), 1.0)
        })
    });
    text.family("sfha_not_ready", "A node that could not take a resource now.", not_ready);
}

fn put_copies(text: &mut Text, status: &ClusterStatus) {
    let copies = || {
        let all =
            status.services.iter().flat_map(|service| service.copies.iter().map(move |copy| (service, copy)));
        all.map(|(service, copy)| (label([("service", &service.name), ("node", &copy.node)]), service, copy))
    };
    let in_sync = copies().map(|(labels, service, copy)| (labels, flag(service.is_in_sync(&copy.node))));
    text.family("sfha_copy_in_sync", "Whether a copy of a replicated service may be promoted.", in_sync);
    let is_async = copies().map(|(labels, _, copy)| (labels, flag(copy.is_async)));
    text.family("sfha_copy_async", "Whether a copy is meant to follow without being in sync.", is_async);
    let lags = copies().filter_map(|(labels, _, copy)| Some((labels, copy.lag_ms? as f64 / 1000.0)));
    text.family(
        "sfha_copy_lag_seconds",
        "For how long a copy has lacked something that the primary has.",
        lags,
    );
    let free =
        copies().filter_map(|(labels, _, copy)| Some((labels, copy.volume.as_ref()?.free_bytes as f64)));
    text.family("sfha_volume_free_bytes", "What an application can still write to its volume.", free);
    let lags = copies().filter_map(|(labels, _, copy)| Some((labels, copy.replay_lag_ms? as f64 / 1000.0)));
    text.family(
        "sfha_copy_replay_lag_seconds",
        "For how long a copy has had something left to replay.",
        lags,
    );
    let warnings = copies().flat_map(|(_, service, copy)| {
        let codes: BTreeSet<&str> = copy.warnings.iter().map(|it| it.code.as_str()).collect();
        codes
            .into_iter()
            .map(|code| (label([("service", &service.name), ("node", &copy.node), ("code", code)]), 1.0))
    });
    text.family("sfha_copy_warning", "What the driver of a copy warns of.", warnings);
    let replicated = status.services.iter().filter(|service| service.in_sync.is_some());
    let waiting = replicated
        .map(|it| (label([("service", &it.name)]), flag(it.problem == Some(ResourceProblem::WritesWait))));
    text.family("sfha_writes_wait", "Whether the writes of a service wait for a missing copy.", waiting);
    let stale = copies().filter_map(|(labels, _, copy)| Some((labels, copy.stale_since? as f64)));
    text.family("sfha_copy_stale_since_seconds", "Unix time from which a copy may lack writes.", stale);
}

fn put_carriers(text: &mut Text, status: &ClusterStatus) {
    let vips = || status.vips.iter().filter(|vip| vip.via.has_provider());
    let here = vips().map(|v| (label([("vip", &v.name)]), flag(v.carrier_state == CarrierState::Here)));
    text.family("sfha_vip_routed", "Whether the provider confirms that a VIP is routed to its holder.", here);
    let usable = vips().flat_map(|v| {
        v.carrier
            .iter()
            .map(|(node, it)| (label([("vip", &v.name), ("node", node)]), flag(it.error.is_none())))
    });
    text.family("sfha_vip_provider_ok", "Whether the last call of a node to the provider worked.", usable);
}

fn put_resources(text: &mut Text, status: &ClusterStatus) {
    let served = |state: VipState| matches!(state, VipState::Active | VipState::Conflict);
    let vips = || status.vips.iter();
    let vip = |name: &str| label([("vip", name)]);
    let samples = vips().map(|v| (vip(&v.name), flag(served(v.state) && v.holder.is_some())));
    text.family("sfha_vip_served", "Whether a VIP is on an interface of its holder.", samples);
    let holder = |vip: &sfha_proto::status::VipStatus| {
        let node = vip.holder.as_deref()?;
        Some((label([("vip", &vip.name), ("node", node)]), 1.0))
    };
    text.family("sfha_vip_holder", "The node that holds a VIP.", vips().filter_map(holder));
    let conflicts = vips().map(|v| (vip(&v.name), flag(v.conflict_with.is_some())));
    text.family("sfha_vip_conflict", "Whether another machine uses the address, too.", conflicts);
    let degraded = vips().map(|v| (vip(&v.name), flag(v.holder_lack().is_some())));
    text.family(
        "sfha_vip_degraded",
        "Whether the holder of a VIP lacks a link or gateway, or fails its check.",
        degraded,
    );
    put_carriers(text, status);
    let services = || status.services.iter();
    let service = |name: &str| label([("service", name)]);
    let active = services().map(|s| (service(&s.name), flag(s.state == ServiceState::Active)));
    text.family("sfha_service_active", "Whether a service runs.", active);
    let holder = |service: &sfha_proto::status::ServiceStatus| {
        let node = service.holder.as_deref()?;
        Some((label([("service", &service.name), ("node", node)]), 1.0))
    };
    text.family("sfha_service_holder", "The node that runs a service.", services().filter_map(holder));
    let failures = services().map(|s| (service(&s.name), f64::from(s.failures)));
    text.family("sfha_service_failures", "Recent failures of a service.", failures);
    let healthy = |check: &sfha_proto::status::HealthStatus| {
        let labels = label([("check", &check.name), ("type", check.kind.as_str())]);
        check.healthy.map(|healthy| (labels, flag(healthy)))
    };
    let checks = status.health.iter().filter_map(healthy);
    text.family("sfha_check_healthy", "Whether a health check succeeds; absent if unknown.", checks);
}

fn put_mesh(text: &mut Text, mesh: &MeshStatus) {
    text.one("sfha_mesh_up", "Whether the interface of the mesh is up.", flag(mesh.up));
    let peers = || mesh.peers.iter();
    let peer = |name: &str| label([("peer", name)]);
    let connected = peers().map(|p| (peer(&p.name), flag(p.state == PeerState::Connected)));
    text.family("sfha_mesh_peer_connected", "Whether a peer answers.", connected);
    let direct = peers().map(|p| (label([("peer", &p.name), ("path", &p.path)]), flag(p.path == "direct")));
    text.family("sfha_mesh_peer_direct", "Whether the path to a peer is direct.", direct);
    let handshake = |p: &sfha_proto::mesh::PeerStatus| {
        let time = p.latest_handshake.as_ref()?.parse::<jiff::Timestamp>().ok()?;
        Some((peer(&p.name), time.as_second() as f64))
    };
    let help = "Time of the last handshake with a peer, in seconds since 1970.";
    text.family("sfha_mesh_peer_handshake_timestamp_seconds", help, peers().filter_map(handshake));
    let rtt = peers().filter_map(|p| p.rtt_ms.map(|ms| (peer(&p.name), ms / 1000.0)));
    text.family("sfha_mesh_peer_rtt_seconds", "Round-trip time to a peer inside the tunnel.", rtt);
    let loss = peers().filter_map(|p| p.loss.map(|loss| (peer(&p.name), loss)));
    text.family("sfha_mesh_peer_loss_ratio", "Ratio of recent probes without an answer.", loss);
    let received = peers().map(|p| (peer(&p.name), p.rx_bytes as f64));
    text.family("sfha_mesh_peer_received_bytes_total", "Bytes received from a peer.", received);
    let sent = peers().map(|p| (peer(&p.name), p.tx_bytes as f64));
    text.family("sfha_mesh_peer_sent_bytes_total", "Bytes sent to a peer.", sent);
}

fn put_history(text: &mut Text, counted: &Counted) {
    // All kinds from the start, because a rate needs an earlier sample.
    let count = |kind: EventKind| {
        let count = counted.kinds.get(&kind).copied().unwrap_or_default();
        (label([("kind", &kind.as_str())]), count as f64)
    };
    let help = "Events that this node has seen since its daemon started.";
    let recorded = EventKind::ALL.into_iter().filter(|kind| *kind != EventKind::RoleChanged);
    text.family("sfha_events_total", help, recorded.map(count));
    let ends: Vec<f64> = FAILOVER_ENDS_MS.iter().map(|ms| *ms as f64 / 1000.0).collect();
    let of = counted.failovers.iter().map(|(reason, counts, sum_ms)| {
        (label([("reason", reason)]), counts.clone(), *sum_ms as f64 / 1000.0)
    });
    let help = "Time without service of a VIP that moved, after a failure or planned.";
    text.histogram("sfha_failover_duration_seconds", help, &ends, &of.collect::<Vec<_>>());
}

fn put_loop(text: &mut Text, turns: &Turns, late: &Turns) {
    let help = "Duration of the turns of the event loop.";
    put_times(text, "sfha_event_loop_turn_seconds", help, turns);
    let help = "Delay of the periodic work of the event loop.";
    put_times(text, "sfha_event_loop_late_seconds", help, late);
}

fn put_times(text: &mut Text, name: &'static str, help: &'static str, times: &Turns) {
    let ends: Vec<f64> = BUCKETS_US.iter().map(|us| *us as f64 / 1e6).collect();
    let (counts, sum_us) = times.read();
    text.histogram(name, help, &ends, &[(Vec::new(), counts, sum_us as f64 / 1e6)]);
}

fn put_losses(text: &mut Text, dropped: u64, not_written: u64) {
    let help = "Changes that the history could not process in time.";
    text.one("sfha_history_dropped_total", help, dropped as f64);
    let help = "Events that could not be written to disk.";
    text.one("sfha_history_unwritten_total", help, not_written as f64);
}

fn put_hooks(text: &mut Text, calls: &Calls) {
    let samples = calls
        .iter()
        .map(|((hook, outcome), count)| (label([("hook", hook), ("outcome", outcome)]), *count as f64));
    text.family("sfha_hook_calls_total", "Events handled by hooks, by outcome.", samples);
}

#[cfg(test)]
mod tests;
