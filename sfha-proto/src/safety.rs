//! What a cluster still survives.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::code::codes;
use crate::status::{ClusterStatus, DeviceProblem, HoldRule, MissingVote, Phase};
use crate::tolerance;

/// How safe a cluster is now, even if nothing is wrong.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Safety {
    /// How many more nodes may fail, one after the other, before a resource stops; `null` if unknown.
    pub failures_survived: Option<u32>,
    /// The nodes whose failure would not be survived although enough votes would be left.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub single_points: Vec<SinglePoint>,
    /// Whether the loss of any one site is survived; `null` if unknown, as when nodes have no site. The quorum device is
    /// taken to be at none of the sites.
    #[serde(default)]
    #[schemars(extend("since" = crate::compat::V0_4))]
    pub site_loss_survived: Option<bool>,
    /// The sites whose loss would not be survived.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub critical_sites: Vec<CriticalSite>,
    /// Whether nodes that cannot be trusted are switched off.
    pub fencing: bool,
    /// Whether one side has a majority if the network splits the nodes into two halves.
    pub third_voice: bool,
    /// What a single further failure could bring about.
    pub warnings: Vec<SafetyWarning>,
}

/// A site whose loss would not be survived.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CriticalSite {
    pub site: String,
    pub cause: SiteCause,
    /// The resources that no other site could run, or the nodes that could not be fenced.
    pub names: Vec<String>,
}

codes! {
    /// Why the loss of a site would not be survived.
    SiteCause {
        /// The other nodes would have too few votes.
        Quorum = "quorum",
        /// The other nodes reach each other only through it.
        Relay = "relay",
        /// The other nodes could not run some resources.
        Resource = "resource",
        /// Nothing would confirm that its nodes are off.
        Fencing = "fencing",
    }
}

/// A single point of failure.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SinglePoint {
    pub node: String,
    pub cause: SinglePointCause,
    /// The resources that no other node could run, or the nodes that need it as their relay.
    pub names: Vec<String>,
}

codes! {
    /// Why the failure of a node would not be survived.
    SinglePointCause {
        /// No other node could run some resources.
        Resource = "resource",
        /// Other nodes reach each other only through it.
        Relay = "relay",
    }
}

codes! {
    /// What a single further failure could bring about.
    SafetyWarning {
        TwoHoldersPossible = "two-holders-possible",
        /// Everything stops.
        StandstillPossible = "standstill-possible",
        /// Some stay stopped: no other node could run them, or their node cannot be fenced.
        StoppedResourcesPossible = "stopped-resources-possible",
    }
}

impl ClusterStatus {
    /// What the cluster still survives. It follows from the rest of the status.
    #[must_use]
    pub fn assess_safety(&self) -> Safety {
        let spare = self.spare_nodes();
        let (by_paths, relays) = tolerance::of_paths(self, spare.unwrap_or_default());
        let (by_resources, holders) = tolerance::of_resources(self, spare.unwrap_or_default());
        let missing = self.missing_vote();
        let stands_still = missing == Some(MissingVote::Neither) || (spare.is_some() && by_paths == 0);
        let stay_stopped = (by_resources == 0 && spare > Some(0))
            || self.fencing.outlook.iter().any(|one| one.freed_by.is_none());
        let warnings = [
            (missing == Some(MissingVote::Both), SafetyWarning::TwoHoldersPossible),
            (stands_still, SafetyWarning::StandstillPossible),
            (stay_stopped, SafetyWarning::StoppedResourcesPossible),
        ];
        let device = self.quorum.device.as_ref();
        let is_suspended = self.maintenance || self.maintained().next().is_some();
        let critical_sites = tolerance::critical_sites(self);
        let site_loss_survived = critical_sites.as_ref().and_then(|critical| {
            let is_survived = critical.is_empty() && !is_suspended;
            (!is_survived || self.nodes.iter().all(|node| node.site.is_some())).then_some(is_survived)
        });
        Safety {
            site_loss_survived,
            critical_sites: critical_sites.unwrap_or_default(),
            failures_survived: spare
                .map(|_| if is_suspended { 0 } else { by_paths.min(by_resources).min(self.spare_daemons()) }),
            single_points: [relays, holders].concat(),
            fencing: self.fencing.enabled && !self.fencing.dry_run,
            third_voice: device.map_or(self.nodes.len() % 2 == 1, |device| device.votes == Some(true)),
            warnings: warnings.into_iter().filter(|(is, _)| *is).map(|(_, code)| code).collect(),
        }
    }

    /// Returns how many more daemons the cluster can lose, or `u32::MAX` if holders have no leases. With leases, a
    /// takeover needs the daemons of a majority. If only Corosync's votes make up the majority, a takeover is slow and
    /// no promotion can be recorded.
    fn spare_daemons(&self) -> u32 {
        if !matches!(self.quorum.holds_by, Some(HoldRule::Lease | HoldRule::QuorumAndLease)) {
            return u32::MAX;
        }
        let daemons: u32 = self.nodes.iter().map(|node| u32::from(node.online && node.daemon)).sum();
        daemons.saturating_sub(self.quorum.needed.unwrap_or_default())
    }

    /// The votes that every online node has: those of the quorum device only count if all get them.
    pub(crate) fn common_votes(&self) -> Option<u32> {
        match self.quorum.device.as_ref().and_then(|device| device.problem.as_ref()) {
            Some(DeviceProblem::Elsewhere) => {
                Some(self.nodes.iter().map(|node| u32::from(node.online)).sum())
            }
            _ => self.quorum.votes,
        }
    }

    /// How many nodes may fail so that quorum remains, and a node that is not on standby.
    #[must_use]
    pub fn spare_nodes(&self) -> Option<u32> {
        let (votes, needed) = (self.common_votes()?, self.quorum.needed?);
        if self.phase != Phase::Operational {
            return Some(0);
        }
        let able = self.nodes.iter().filter(|node| node.is_in_service()).count();
        let able = u32::try_from(able).unwrap_or(u32::MAX);
        Some(votes.saturating_sub(needed).min(able.saturating_sub(1)))
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::json;

    use super::*;

    /// That many nodes, of which some are offline.
    pub(crate) fn cluster(nodes: u32, offline: u32, needed: u32) -> ClusterStatus {
        let node = |id: u32| {
            json!({"name": format!("node{id}"), "id": id, "online": id > offline, "daemon": id > offline,
                   "standby": false, "leader": false, "address": "10.0.0.1"})
        };
        serde_json::from_value(json!({
            "schema": 1, "cluster": "prod", "node": "node1", "version": "1", "maintenance": false, "leader": null,
            "quorum": {"quorate": true, "votes": nodes - offline, "expected": nodes, "needed": needed},
            "nodes": (1..=nodes).map(node).collect::<Vec<_>>(), "vips": [], "services": [], "health": [],
            "mesh": {"enabled": false, "peers": 0, "connected": 0}, "phase": "operational",
            "fencing": {"enabled": false, "provider": null, "pending": []},
        }))
        .unwrap()
    }

    #[test]
    fn it_is_known_what_one_more_failure_would_bring_about() {
        for (nodes, offline, needed, survived, third_voice, warnings) in [
            (1, 0, 1, 0, true, &["standstill-possible"][..]),
            (2, 0, 1, 1, false, &["two-holders-possible"]),
            (2, 1, 1, 0, false, &["two-holders-possible", "standstill-possible"]),
            (3, 0, 2, 1, true, &[]),
            (3, 1, 2, 0, true, &["standstill-possible"]),
            (4, 0, 3, 1, false, &["standstill-possible"]),
            (5, 0, 3, 2, true, &[]),
        ] {
            let safety = cluster(nodes, offline, needed).assess_safety();
            let found = (safety.failures_survived, safety.third_voice, safety.warnings);
            let expected =
                (Some(survived), third_voice, warnings.iter().map(|code| (*code).into()).collect());
            assert_eq!(found, expected, "{offline} of {nodes} nodes offline");
        }
    }

    #[test]
    fn with_leases_a_node_only_counts_once_its_daemon_is_back() {
        for (nodes, needed, rule, survived) in
            [(3, 2, HoldRule::Lease, 0), (5, 3, HoldRule::QuorumAndLease, 1), (3, 2, HoldRule::Quorum, 1)]
        {
            let mut status = cluster(nodes, 0, needed);
            (status.nodes[2].daemon, status.quorum.holds_by) = (false, Some(rule));
            assert_eq!(status.assess_safety().failures_survived, Some(survived), "{nodes} nodes");
        }
    }

    #[test]
    fn nodes_on_standby_and_fencing_in_dry_run_do_not_count() {
        let mut status = cluster(3, 0, 2);
        status.nodes[0].standby = true;
        status.nodes[1].standby = true;
        assert_eq!(status.assess_safety().failures_survived, Some(0));
        let mut two = cluster(2, 0, 1);
        two.fencing.enabled = true;
        assert_eq!((two.assess_safety().fencing, two.assess_safety().warnings), (true, Vec::new()));
        two.fencing.dry_run = true;
        assert_eq!((two.assess_safety().fencing, two.assess_safety().warnings.len()), (false, 1));
    }
}
