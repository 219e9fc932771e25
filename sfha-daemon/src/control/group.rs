//! Checks that a new replicated service can join its group. At first, only its source has its data, so the whole group
//! has to run there. Otherwise sfha would stop the application, and find no node on which to start it.

use sfha_core::ClusterState;
use sfha_core::agreement::placement::Constraints;
use sfha_core::refusal::invalid;
use sfha_proto::Failure;
use sfha_proto::readiness::Readiness;
use sfha_proto::status::ClusterStatus;

/// Refuses the new service `name` of the state `next` if its group cannot move to its source.
pub fn check(status: &ClusterStatus, next: &ClusterState, name: &str) -> Result<(), Failure> {
    let Some(source) = next.copies.get(name).map(|it| next.node_name(it.primary)) else { return Ok(()) };
    let order = Constraints::of(next);
    let names = order.group_of(name);
    let group = Vec::from_iter(status.readiness().filter(|it| names.iter().any(|name| name == it.name)));
    match obstacle(&group, &source) {
        Some(resource) => Err(invalid("with", resource, "group-not-ready").with("node", source)),
        None => Ok(()),
    }
}

/// Returns the VIP or the service that keeps a group from moving to `source`, if the group has to move.
fn obstacle<'a>(group: &[Readiness<'a>], source: &str) -> Option<&'a str> {
    let must_move = group.iter().filter_map(|it| it.holder).any(|node| node != source);
    let unready = group.iter().find(|it| it.is_known() && !it.can_be_on(source));
    unready.filter(|_| must_move).map(|it| it.name)
}

#[cfg(test)]
mod tests {
    use sfha_proto::readiness::{NotReady, Obstacle};

    use super::*;

    #[test]
    fn a_resource_that_is_not_ready_on_the_source_only_matters_if_the_group_has_to_move() {
        let ready_on = ["source".to_owned()];
        for (vip_holder, holder, reason, expected) in [
            (Some("other"), Some("other"), Some(Obstacle::Failed), Some("blog")),
            (Some("other"), None, Some(Obstacle::NoUnit), Some("blog")),
            (None, Some("other"), Some(Obstacle::NotInSync), Some("blog")),
            // The replica takes over once it has replayed its log.
            (Some("other"), Some("other"), Some(Obstacle::ReplayLate), None),
            // Without quorum, nothing is known. The command is refused for that reason.
            (Some("other"), Some("other"), None, None),
            (Some("source"), None, Some(Obstacle::Failed), None),
            (None, None, Some(Obstacle::Failed), None),
        ] {
            let not_ready = reason.map(|reason| NotReady { node: "source".to_owned(), reason, name: None });
            let group = [
                Readiness { name: "web", holder: vip_holder, ready_on: &ready_on, not_ready: &[] },
                Readiness { name: "blog", holder, ready_on: &[], not_ready: not_ready.as_slice() },
            ];
            assert_eq!(obstacle(&group, "source"), expected, "{vip_holder:?} {holder:?} {reason:?}");
        }
    }
}
