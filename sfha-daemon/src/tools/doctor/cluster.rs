//! The findings of the status that belong to a diagnosis: those about the votes, and about the next failure.

use std::collections::BTreeMap;

use sfha_proto::doctor::{Level, Observation, Symptom};
use sfha_proto::findings::{Fault, findings};
use sfha_proto::readiness::Obstacle;
use sfha_proto::safety::SinglePointCause;
use sfha_proto::status::ClusterStatus;

pub fn judge(status: &ClusterStatus) -> Vec<Observation> {
    let warning = |code| Observation::new(Level::Warning, code);
    let mut all = what_is_well(status);
    let mut obstacles: BTreeMap<(&str, String), Vec<&str>> = BTreeMap::new();
    for finding in findings(status) {
        match finding.fault {
            Fault::DeviceSilent(device, problem) => all.push(
                warning(Symptom::QdeviceSilent)
                    .with("problem", problem.as_str())
                    .with("nodes", device.without.join(", "))
                    .with("host", device.host.as_str()),
            ),
            Fault::TwoVotes => all.push(warning(Symptom::TwoVotes)),
            Fault::EvenVotes => all.push(warning(Symptom::EvenVotes).with("count", status.nodes.len())),
            Fault::SinglePoint(point) => {
                let is_relay = point.cause == SinglePointCause::Relay;
                let found = warning(if is_relay { Symptom::OnlyRelay } else { Symptom::OnlyNode });
                all.push(found.with("node", point.node).with("names", point.names.join(", ")));
            }
            Fault::DrillFailed(service, node) => {
                all.push(
                    warning(Symptom::DrillFailed).with("name", service.name.as_str()).with("node", node),
                );
            }
            Fault::ContainerUncovered(it) => {
                let found =
                    warning(Symptom::ContainerUncovered).with("name", it.container).with("node", it.node);
                all.push(found.with("ports", it.port_list()));
            }
            // Other checks of the doctor report these in more detail.
            Fault::NotReady(_, it) if it.reason == Obstacle::Provider => {}
            Fault::NotReady(_, it) if it.reason == Obstacle::NoUnit && it.node == status.node => {}
            Fault::NotReady(resource, it) => {
                obstacles.entry((&it.node, it.to_text())).or_default().push(resource.name)
            }
            _ => {}
        }
    }
    all.extend(obstacles.into_iter().map(|((node, obstacle), names)| {
        warning(Symptom::NotReady)
            .with("node", node)
            .with("names", names.join(", "))
            .with("obstacle", obstacle)
    }));
    all
}

fn what_is_well(status: &ClusterStatus) -> Vec<Observation> {
    let ok = |code| Observation::new(Level::Ok, code);
    let device = status.quorum.device.iter().filter(|_| status.nodes.len() > 1);
    let voting = device.filter(|it| it.problem.is_none() && it.votes == Some(true));
    let survived = status.assess_safety().failures_survived.filter(|count| *count > 0);
    let survives = survived.map(|count| ok(Symptom::Survives).with("count", count));
    voting.map(|it| ok(Symptom::Qdevice).with("host", it.host.as_str())).chain(survives).collect()
}
