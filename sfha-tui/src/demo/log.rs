//! The log of the simulated daemon: a line for each change that a real one logs.

use std::collections::BTreeMap;

use jiff::Timestamp;
use sfha_proto::fencing::FencingPhase;
use sfha_proto::message::{LogLevel, LogLine};
use sfha_proto::status::ClusterStatus;

/// The lines about the differences between two statuses.
pub fn changes(old: &ClusterStatus, new: &ClusterStatus, now: Timestamp) -> Vec<LogLine> {
    let mut lines = Vec::new();
    let mut log = |module: &str, message: String| {
        let (time, level) = (now.to_string(), LogLevel::Info);
        lines.push(LogLine { time, level, target: format!("sfha_daemon::{module}"), message });
    };
    let online = |status: &ClusterStatus| -> Vec<u32> {
        status.nodes.iter().filter(|node| node.online).map(|node| node.id).collect()
    };
    if online(old) != online(new) {
        let (quorate, members) = (new.quorum.quorate, online(new));
        log("engine::event_loop::translate", format!("quorum quorate={quorate} members={members:?}"));
    }
    if old.phase != new.phase {
        log("engine::event_loop::changes", format!("phase from={:?} to={:?}", old.phase, new.phase));
    }
    if old.leader != new.leader {
        let (from, to) = (field("from", old.leader.as_ref()), field("to", new.leader.as_ref()));
        log("engine::event_loop::changes", format!("leader{from}{to}"));
    }
    let known = by_name(old.health.iter().map(|check| (&check.name, check.healthy)));
    for check in &new.health {
        if let Some(healthy) = check.healthy.filter(|_| known.get(&check.name) != Some(&check.healthy)) {
            let error = field("error", check.last_error.clone().map(String::from).as_ref());
            log("actuators::probes", format!("health check={} healthy={healthy}{error}", check.name));
        }
    }
    let known = by_name(old.fencing.nodes.iter().map(|node| (&node.name, node.phase)));
    for node in new.fencing.nodes.iter().filter(|node| known.get(&node.name) != Some(&node.phase)) {
        let driver = format!("node={}{}", node.name, field("level", node.level.as_ref()));
        match node.phase {
            Some(FencingPhase::Fencing) => {
                log("actuators::fencing::calls", format!("fencing {driver} call=Off"));
            }
            Some(FencingPhase::Fenced) => {
                log("actuators::fencing::calls", format!("fencing: answered {driver} call=Status power=Off"));
            }
            _ => {}
        }
    }
    let known = by_name(old.vips.iter().map(|vip| (&vip.name, (vip.state, &vip.holder))));
    for vip in new.vips.iter().filter(|vip| known.get(&vip.name) != Some(&(vip.state, &vip.holder))) {
        let holder = field("holder", vip.holder.as_ref());
        log("engine::event_loop::changes", format!("vip vip={} state={:?}{holder}", vip.name, vip.state));
    }
    let known =
        by_name(old.services.iter().map(|service| (&service.name, (&service.state, &service.holder))));
    for service in &new.services {
        if known.get(&service.name) != Some(&(&service.state, &service.holder)) {
            let holder = field("holder", service.holder.as_ref());
            let text = format!("service service={} state={}{holder}", service.name, service.state);
            log("engine::event_loop::changes", text);
        }
    }
    lines
}

fn by_name<'a, T>(known: impl Iterator<Item = (&'a String, T)>) -> BTreeMap<&'a String, T> {
    known.collect()
}

/// ` name=value`; nothing without a value.
fn field(name: &str, value: Option<&String>) -> String {
    value.map(|value| format!(" {name}={value}")).unwrap_or_default()
}
