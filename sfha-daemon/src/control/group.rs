//! Checks that a new replicated service can start. At first, only its source has its data, so its whole group has to
//! run there. Otherwise sfha would stop the application, and find no node on which to start it.

use sfha_core::agreement::placement::Constraints;
use sfha_core::refusal::invalid;
use sfha_core::{ClusterState, NodeId};
use sfha_proto::Failure;
use sfha_proto::carrier::Via;
use sfha_proto::readiness::Obstacle;
use sfha_proto::status::ResourceProblem;

use super::inspect_requests::ask;
use crate::lifecycle::runtime::Runtime;
use crate::peers::inspect::Question;

/// A VIP or a service in the group of the new service.
#[derive(Debug, Clone, Copy, Default)]
struct Member<'a> {
    name: &'a str,
    holder: Option<NodeId>,
    /// The new service only starts after this member.
    is_needed: bool,
    is_maintained: bool,
    /// Its `only` leaves out the source.
    is_excluded: bool,
    /// It is replicated, and the source has no copy of it in sync.
    lacks_copy: bool,
    /// The source lacks something else for it, such as a unit or an interface.
    is_unready: bool,
}

/// Why a member keeps its group from running on the source.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Conflict {
    Excluded,
    NoCopy,
    Maintained,
    NotReady,
}

/// Refuses the new service `name` of the state `next` if it could not start on its source.
pub async fn check(runtime: &Runtime, next: &ClusterState, name: &str) -> Result<(), Failure> {
    let Some(source) = next.copies.get(name).map(|it| it.primary) else { return Ok(()) };
    let node = next.node_name(source);
    let refusal = |reason| invalid("source", &node, reason).with("node", node.as_str());
    if next.nodes.get(&source).is_some_and(|it| it.standby) {
        return Err(refusal("source-standby"));
    }
    let (order, status) = (Constraints::of(next), runtime.status());
    let needed = order.ordered_with(name);
    let mut group = Vec::new();
    for member in order.group_of(name).iter().filter(|it| *it != name) {
        let known = status.readiness().find(|it| it.name == member);
        // The same change may lift an exclusion, so only `next` decides that.
        let is_unready = known.filter(|it| !it.can_be_on(&node)).is_some_and(|it| {
            it.not_ready.iter().any(|it| it.node == node && it.reason != Obstacle::Excluded)
        });
        group.push(Member {
            name: member,
            holder: known.and_then(|it| next.node_id(it.holder?)),
            is_needed: needed.contains(member.as_str()),
            is_maintained: order.maintained_by(member).is_some(),
            is_excluded: !next.allows(member, source),
            lacks_copy: next.copies.contains_key(member) && !next.is_in_sync(member, source),
            is_unready,
        });
    }
    if let Some((member, conflict)) = conflict(&group, source) {
        let reason = match conflict {
            Conflict::Excluded => "group-excluded",
            Conflict::NoCopy => "group-no-copy",
            Conflict::Maintained => "group-maintained",
            Conflict::NotReady => "group-not-ready",
        };
        return Err(refusal(reason).with("name", member));
    }
    for member in &group {
        if lacks_interface(runtime, next, member.name, &node).await {
            return Err(refusal("group-no-interface").with("name", member.name));
        }
    }
    Ok(())
}

/// Asks `node` about a VIP that comes or changes with the service: the status knows nothing of it yet.
async fn lacks_interface(runtime: &Runtime, next: &ClusterState, name: &str, node: &str) -> bool {
    let now = runtime.core.state();
    let changed = next.vips.get(name).filter(|it| it.via == Via::Lan && now.vips.get(name) != Some(it));
    let Some(vip) = changed else { return false };
    let question =
        Question::Address { ip: vip.address.addr(), interface: vip.interface.clone(), is_new: false };
    matches!(ask(runtime, node, question).await, Ok(Some(ResourceProblem::NoInterface)))
}

/// Returns the first member that keeps the new service from starting on `source`.
fn conflict<'a>(group: &[Member<'a>], source: NodeId) -> Option<(&'a str, Conflict)> {
    let is_elsewhere = |it: &Member<'_>| it.holder.is_some_and(|node| node != source);
    let must_move = group.iter().any(is_elsewhere);
    group.iter().find_map(|it| {
        let conflict = match it {
            Member { is_excluded: true, .. } => Conflict::Excluded,
            Member { lacks_copy: true, .. } => Conflict::NoCopy,
            Member { is_maintained: true, .. } if is_elsewhere(it) => Conflict::Maintained,
            Member { is_unready: true, .. } if must_move || it.is_needed => Conflict::NotReady,
            _ => return None,
        };
        Some((it.name, conflict))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_is_only_in_the_way_if_the_new_service_could_not_start() {
        let (source, other) = (Some(1), Some(2));
        let blog = Member { name: "blog", ..Member::default() };
        let (unready, maintained) =
            (Member { is_unready: true, ..blog }, Member { is_maintained: true, ..blog });
        for (vip_holder, member, expected) in [
            (other, Member { holder: other, ..blog }, None),
            (None, Member { is_excluded: true, ..blog }, Some(Conflict::Excluded)),
            (None, Member { lacks_copy: true, ..blog }, Some(Conflict::NoCopy)),
            (source, Member { holder: other, ..maintained }, Some(Conflict::Maintained)),
            (source, Member { holder: source, ..maintained }, None),
            (other, unready, Some(Conflict::NotReady)),
            (None, Member { holder: other, ..unready }, Some(Conflict::NotReady)),
            (None, Member { is_needed: true, ..unready }, Some(Conflict::NotReady)),
            (source, unready, None),
            (None, unready, None),
        ] {
            let group = [Member { name: "web", holder: vip_holder, ..Member::default() }, member];
            assert_eq!(conflict(&group, 1), expected.map(|it| ("blog", it)), "{group:?}");
        }
    }
}
