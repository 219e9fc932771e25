//! `sfha status --exit-code`: one line and an exit status for Nagios, Icinga and similar monitoring
//! (<https://www.monitoring-plugins.org/doc/guidelines.html>).

use sfha_proto::findings::{Severity, verdict};
use sfha_proto::mesh::PeerState;
use sfha_proto::status::{ClusterStatus, ServiceState, VipState};

use crate::model::concerns;
use crate::text::problem::Problem;
use crate::text::t;

/// The state of a monitoring plugin, which decides the first word and the exit status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PluginState {
    Ok,
    Warning,
    Critical,
    /// The status is not known.
    Unknown,
}

impl PluginState {
    pub fn exit(self) -> u8 {
        match self {
            Self::Ok => 0,
            Self::Warning => 1,
            Self::Critical => 2,
            Self::Unknown => 3,
        }
    }

    /// The first word. It is the same in every language.
    fn word(self) -> &'static str {
        match self {
            Self::Ok => "OK",
            Self::Warning => "WARNING",
            Self::Critical => "CRITICAL",
            Self::Unknown => "UNKNOWN",
        }
    }
}

/// The state for a status, and the line.
pub fn judge(status: &ClusterStatus) -> (PluginState, String) {
    let concerns = concerns::concerns(status);
    let state = match verdict(status) {
        Severity::Info => PluginState::Ok,
        Severity::Warning => PluginState::Warning,
        Severity::Error => PluginState::Critical,
    };
    let text = if concerns.is_empty() {
        t!("all-well", nodes = status.nodes.len(), vips = serving(status))
    } else {
        // A concern that ends with a command has no full stop.
        let joined =
            |all: String, next: String| format!("{all}{} {next}", if all.ends_with('.') { "" } else { ";" });
        concerns.into_iter().map(|it| it.text).reduce(joined).unwrap_or_default()
    };
    let about = if status.cluster.is_empty() {
        text
    } else {
        t!("check-cluster", cluster = status.cluster.as_str(), text = text)
    };
    (state, line(state, &about, Some(&figures(status))))
}

/// The state for a failed request, and the line.
pub fn failed(problem: &Problem) -> (PluginState, String) {
    (PluginState::Unknown, line(PluginState::Unknown, &problem.message, None))
}

fn line(state: PluginState, text: &str, figures: Option<&str>) -> String {
    // Performance data follows the first bar, so the text may have none.
    let text = text.replace('|', "/").replace('\n', " ");
    let figures = figures.map(|figures| format!(" | {figures}")).unwrap_or_default();
    format!("SFHA {} - {text}{figures}\n", state.word())
}

fn serving(status: &ClusterStatus) -> usize {
    status.vips.iter().filter(|vip| vip.state == VipState::Active).count()
}

/// Performance data: `label=value;warn;crit;min;max`
fn figures(status: &ClusterStatus) -> String {
    let mut figures = Vec::new();
    let mut counted =
        |label: &str, found: usize, all: usize| figures.push(format!("{label}={found};;;0;{all}"));
    let online = status.nodes.iter().filter(|node| node.online && node.daemon).count();
    counted("nodes", online, status.nodes.len());
    counted("vips", serving(status), status.vips.len());
    let active = status.services.iter().filter(|service| service.state == ServiceState::Active).count();
    counted("services", active, status.services.len());
    let healthy = status.health.iter().filter(|check| check.healthy == Some(true)).count();
    counted("checks", healthy, status.health.len());
    let count = |number: u32| usize::try_from(number).unwrap_or(usize::MAX);
    let connected = status.mesh_detail.as_ref().map_or(count(status.mesh.connected), |mesh| {
        mesh.peers.iter().filter(|peer| peer.member && peer.state == PeerState::Connected).count()
    });
    if status.mesh.enabled {
        counted("peers", connected, count(status.mesh.peers));
    }
    if let (Some(votes), Some(needed), Some(expected)) =
        (status.quorum.votes, status.quorum.needed, status.quorum.expected)
    {
        figures.push(format!("votes={votes};;{needed}:;0;{expected}"));
    }
    figures.join(" ")
}
