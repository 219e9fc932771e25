//! The services that have failed a drill on one node. That outlasts the record of the drill, which the state only keeps
//! for minutes.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use sfha_proto::drill::TrialOutcome::{CheckFailed, Failed, TimedOut};
use sfha_proto::status::ClusterStatus;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedTrials {
    /// The services that have not run well on this node since they failed a trial here.
    pub services: BTreeSet<String>,
    /// The last drill that has failed here. The status goes on showing it, even after the service has run well.
    last_drill: Option<u64>,
}

impl FailedTrials {
    /// Notes a trial that has failed on the node whose status this is. Returns its service, once for each drill.
    pub fn note<'a>(&mut self, status: &'a ClusterStatus) -> Option<&'a str> {
        let drill = status.operations.iter().find(|it| !it.trials.is_empty() && it.id != self.last_drill)?;
        let mut here = drill.trials.iter().filter(|it| it.node == status.node);
        let service =
            here.find(|it| matches!(it.outcome, Failed | CheckFailed | TimedOut))?.culprit.as_ref()?;
        self.last_drill = drill.id;
        self.services.insert(service.clone());
        Some(service)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    /// The status on n2, with a drill that has tried `app` on that node.
    fn status(drill: u64, step: &str, node: &str, outcome: &str) -> ClusterStatus {
        let trial = json!({"resources": ["app"], "node": node, "outcome": outcome, "culprit": "app", "down_ms": 0,
                           "unchecked": []});
        from_value(json!({
            "schema": 1, "cluster": "prod", "node": "n2", "version": "1", "maintenance": false,
            "quorum": {"quorate": true}, "nodes": [], "vips": [], "services": [], "health": [],
            "mesh": {"enabled": false, "peers": 0, "connected": 0}, "fencing": {"enabled": false, "pending": []},
            "operations": [{"name": "(drill)", "kind": "drill", "id": drill, "step": step, "nodes": [], "trials": [trial]}],
        }))
        .unwrap()
    }

    #[test]
    fn only_a_service_that_was_tried_on_this_node_has_failed_here() {
        for (step, node, outcome, has_failed) in [
            ("return", "n2", "failed", true),
            ("return", "n2", "check-failed", true),
            ("failed", "n2", "timed-out", true),
            ("failed", "n3", "failed", false),
            ("failed", "n2", "not-ready", false),
            ("failed", "n2", "interrupted", false),
            ("done", "n2", "worked", false),
        ] {
            let mut failed = FailedTrials::default();
            failed.note(&status(7, step, node, outcome));
            assert_eq!(failed.services.contains("app"), has_failed, "{outcome} on {node}");
        }
    }

    #[test]
    fn a_drill_counts_once_even_after_a_restart() {
        let (first, second) = (status(7, "failed", "n2", "failed"), status(9, "return", "n2", "failed"));
        let mut failed = FailedTrials::default();
        assert_eq!(failed.note(&first), Some("app"));
        let mut restarted: FailedTrials = from_value(json!(failed)).unwrap();
        assert_eq!([restarted.note(&first), restarted.note(&second)], [None, Some("app")]);
    }
}
