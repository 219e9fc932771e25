//! Widths of columns. They cover every possible value, so that no change of a state moves a column.

use unicode_width::UnicodeWidthStr;

use crate::console::app::App;
use crate::text::t;

/// The longest state in either language.
pub const STATE_COLUMNS: usize = 10;
/// The longest phase of fencing.
pub const PHASE_COLUMNS: usize = 14;
/// An IPv4 address with its port. IPv6 addresses are wider.
pub const ENDPOINT_COLUMNS: usize = 21;
/// Longest name that counts for the shared column of names.
const MAX_NAME_COLUMNS: usize = 12;

/// The names of nodes and resources.
pub fn name(app: &App) -> usize {
    let status = app.feed.status.iter();
    let named = status.flat_map(|status| {
        let nodes = status.nodes.iter().map(|node| &node.name);
        let vips = status.vips.iter().map(|vip| &vip.name);
        let services = status.services.iter().map(|service| &service.name);
        nodes.chain(vips).chain(services).chain(status.health.iter().map(|check| &check.name))
    });
    named.map(|name| name.width()).filter(|width| *width <= MAX_NAME_COLUMNS).max().unwrap_or(0)
}

/// Where a resource is or goes, for example `node1 → node2`.
pub fn place(app: &App) -> usize {
    let nodes = app.feed.status.iter().flat_map(|status| &status.nodes);
    2 * nodes.map(|node| node.name.width()).max().unwrap_or(0) + 3
}

/// What a node holds: names in a wide list, otherwise a number.
pub fn holds(width: u16) -> usize {
    if width < super::WIDE_COLUMNS { 19 } else { 44 }
}

/// The roles of a node: leader, and the node that the console is connected to.
pub fn role() -> usize {
    t!("role-leader").width() + 2 + t!("role-here").width()
}

#[cfg(test)]
mod tests {
    use serde_json::from_value;
    use sfha_proto::fencing::FencingPhase;
    use sfha_proto::status::{NodeStatus, ServiceStatus, VipStatus};

    use super::*;
    use crate::fixtures::fixture;
    use crate::text::i18n::{self, Lang};
    use crate::text::words;

    /// Parses the names of enum variants.
    fn all<T: serde::de::DeserializeOwned>(words: &[&str]) -> Vec<T> {
        words.iter().map(|word| from_value((*word).into()).unwrap()).collect()
    }

    #[test]
    fn every_state_has_room_in_its_column() {
        let status = fixture("healthy");
        let node =
            |online, daemon, standby| NodeStatus { online, daemon, standby, ..status.nodes[0].clone() };
        let vip = |state| VipStatus { state, ..status.vips[0].clone() };
        let nginx = fixture("failing-over").services.remove(0);
        let service = |state: &str| ServiceStatus { state: state.into(), ..nginx.clone() };
        for lang in [Lang::French, Lang::English] {
            i18n::set(lang);
            let known =
                [(true, true, false), (true, true, true), (true, false, false), (false, false, false)];
            let nodes = known.map(|(online, daemon, standby)| node(online, daemon, standby));
            let vips =
                ["active", "acquiring", "releasing", "waiting", "stopped", "failed", "conflict", "unknown"];
            let services = ["active", "starting", "stopping", "stopped", "failed", "unknown"];
            let states = (nodes.iter().map(|node| words::node(node, &status)))
                .chain(all(&vips).into_iter().map(|state| words::vip(&vip(state), &status)))
                .chain(services.into_iter().map(|state| words::service(&service(state), &status)))
                .chain([None, Some(true), Some(false)].into_iter().map(words::health))
                .chain(all(&["connected", "stale", "never"]).into_iter().map(words::peer));
            for (_, state) in states {
                assert!(state.width() <= STATE_COLUMNS, "{lang:?}: {state}");
            }
            let phases: Vec<FencingPhase> =
                all(&["suspected", "delayed", "fencing", "verifying", "fenced", "failed"]);
            for phase in phases.into_iter().map(Some).chain([None]) {
                let (_, phase) = crate::text::fencing::phase(phase);
                assert!(phase.width() <= PHASE_COLUMNS, "{lang:?}: {phase}");
            }
        }
    }
}
