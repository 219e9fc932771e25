//! Whether the failure of a node would be survived, and what keeps nodes from taking over.

use std::collections::BTreeMap;

use sfha_proto::doctor::{Level, Observation, Symptom};
use sfha_proto::readiness::{NotReady, Obstacle};
use sfha_proto::safety::SinglePointCause;
use sfha_proto::status::ClusterStatus;

pub fn judge(status: &ClusterStatus) -> Vec<Observation> {
    let safety = status.assess_safety();
    let warning = |code, node: &str, names: String| {
        Observation::new(Level::Warning, code).with("node", node).with("names", names)
    };
    let survived = safety.failures_survived.filter(|count| *count > 0);
    let mut all = Vec::from_iter(
        survived.map(|count| Observation::new(Level::Ok, Symptom::Survives).with("count", count)),
    );
    for point in &safety.single_points {
        let code =
            if point.cause == SinglePointCause::Relay { Symptom::OnlyRelay } else { Symptom::OnlyNode };
        all.push(warning(code, &point.node, point.names.join(", ")));
    }
    let mut obstacles: BTreeMap<(&str, String), Vec<&str>> = BTreeMap::new();
    for resource in status.readiness() {
        // Other checks report these.
        let is_reported = |NotReady { node, reason, .. }: &NotReady| {
            reason.is_expected()
                || *reason == Obstacle::Provider
                || (*reason == Obstacle::NoUnit && *node == status.node)
        };
        for found in resource.not_ready.iter().filter(|it| !is_reported(it)) {
            obstacles.entry((&found.node, found.to_text())).or_default().push(resource.name);
        }
    }
    all.extend(obstacles.into_iter().map(|((node, obstacle), names)| {
        warning(Symptom::NotReady, node, names.join(", ")).with("obstacle", obstacle)
    }));
    all
}
