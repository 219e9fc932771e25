//! Checks that a new replicated service can join its group. At first, only its source has its data, so the whole group
//! has to run there. Otherwise sfha would stop the application, and find no node on which to start it.

use sfha_core::ClusterState;
use sfha_core::agreement::placement::Constraints;
use sfha_core::refusal::invalid;
use sfha_proto::Failure;
use sfha_proto::status::{ClusterStatus, ServiceStatus};

/// Refuses the new service `name` of the state `next` if its group cannot move to its source.
pub fn check(status: &ClusterStatus, next: &ClusterState, name: &str) -> Result<(), Failure> {
    let Some(source) = next.copies.get(name).map(|it| next.node_name(it.primary)) else { return Ok(()) };
    let order = Constraints::of(next);
    let group = order.group_of(name);
    let services = Vec::from_iter(status.services.iter().filter(|it| group.contains(&it.name)));
    let vips = status.vips.iter().filter(|it| group.contains(&it.name));
    let vip_holders = Vec::from_iter(vips.filter_map(|it| it.holder.as_deref()));
    match obstacle(&services, &vip_holders, &source) {
        Some(service) => Err(invalid("with", service, "group-not-ready").with("node", source)),
        None => Ok(()),
    }
}

/// Returns the service that keeps a group from moving to `source`, if the group has to move.
fn obstacle<'a>(services: &[&'a ServiceStatus], vip_holders: &[&str], source: &str) -> Option<&'a str> {
    let mut holders =
        services.iter().filter_map(|it| it.holder.as_deref()).chain(vip_holders.iter().copied());
    let must_move = holders.any(|node| node != source);
    let unready = services.iter().find(|it| it.not_ready.iter().any(|it| it.node == source));
    unready.filter(|_| must_move).map(|it| it.name.as_str())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_service_that_is_not_ready_on_the_source_only_matters_if_the_group_has_to_move() {
        for (vip_holder, holder, unready, expected) in [
            (Some("other"), Some("other"), "source", Some("blog")),
            (Some("other"), None, "source", Some("blog")),
            (None, Some("other"), "source", Some("blog")),
            (Some("other"), Some("other"), "third", None),
            (Some("source"), None, "source", None),
            (None, None, "source", None),
        ] {
            let service = json!({
                "name": "blog", "unit": "blog.service", "state": "active", "failures": 0, "holder": holder,
                "not_ready": [{"node": unready, "reason": "failed"}],
            });
            let service = serde_json::from_value(service).unwrap();
            let found = obstacle(&[&service], vip_holder.as_slice(), "source");
            assert_eq!(found, expected, "{vip_holder:?} {holder:?} {unready}");
        }
    }
}
