//! What a failed stop has left, and what to do about it.

use sfha_proto::status::{Remains, RemainsReason, ServiceStatus};

use crate::text::escape::visible;
use crate::text::t;

/// For each node where the stop of a service has failed: what may still run, then the remedy.
pub fn sentences(service: &ServiceStatus) -> Vec<String> {
    service.remains.iter().flat_map(|(node, remains)| on_node(&service.name, node, remains)).collect()
}

fn on_node(name: &str, node: &str, remains: &Remains) -> [String; 2] {
    let unit = sfha_core::config::spelled(&remains.unit, false);
    let processes = remains.processes.iter().map(|it| format!("{} ({})", visible(&it.name), it.pid));
    let processes = processes.collect::<Vec<_>>().join(", ");
    let (confirm, journal) = (t!("remains-confirm", name = name), t!("remains-journal", node = node));
    match remains.reason {
        RemainsReason::Running if processes.is_empty() => {
            [t!("remains-active", unit = unit, node = node), journal]
        }
        RemainsReason::Running => [
            t!("remains-processes", unit = unit, node = node, processes = processes),
            t!("remains-end", name = name),
        ],
        RemainsReason::Stopping => {
            [t!("remains-stopping", unit = unit, node = node), t!("remains-wait", name = name)]
        }
        RemainsReason::CommandFailed => [t!("remains-command-failed", unit = unit, node = node), confirm],
        RemainsReason::ClientKilled => [t!("remains-client-killed", unit = unit, node = node), confirm],
        RemainsReason::Agent => [t!("remains-agent", name = name, node = node), journal],
        RemainsReason::Unknown => [t!("remains-unknown", unit = unit, node = node), journal],
    }
}
