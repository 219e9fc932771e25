//! How many failures of nodes the resources and the paths survive, of those that quorum allows; and which sites they need.

use std::collections::{BTreeMap, BTreeSet};

use crate::fencing::FencingFailure;
use crate::readiness::Readiness;
use crate::safety::{CriticalSite, SinglePoint, SinglePointCause, SiteCause};
use crate::status::{ClusterStatus, ConstraintStatus, NodeStatus, Phase};

/// Some nodes: one bit for each, by its place in the status.
type Nodes = u32;

fn nodes_where(status: &ClusterStatus, is_one: impl Fn(&NodeStatus) -> bool) -> Nodes {
    let numbered = status.nodes.iter().zip(0..Nodes::BITS);
    numbered.filter(|(node, _)| is_one(node)).map(|(_, bit)| 1 << bit).sum()
}

fn names_of(status: &ClusterStatus, nodes: Nodes) -> impl Iterator<Item = String> + '_ {
    let numbered = status.nodes.iter().zip(0..Nodes::BITS);
    numbered.filter(move |(_, bit)| nodes & (1 << bit) != 0).map(|(node, _)| node.name.clone())
}

/// Each resource needs a node that can also run those colocated with it. Those that are kept apart need one each.
pub(crate) fn of_resources(status: &ClusterStatus, spare: u32) -> (u32, Vec<SinglePoint>) {
    if spare == 0 {
        return (0, Vec::new());
    }
    let places = places(status);
    let alone = places.values().map(|nodes| nodes.count_ones().saturating_sub(1));
    let apart = status.constraints.iter().filter_map(|constraint| match constraint {
        ConstraintStatus::Apart { resources, strict: true } => spare_of(
            &resources.iter().filter_map(|name| places.get(name.as_str()).copied()).collect::<Vec<_>>(),
        ),
        _ => None,
    });
    let mut sole: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (name, nodes) in places.iter().filter(|(_, nodes)| nodes.count_ones() == 1) {
        names_of(status, *nodes).for_each(|node| sole.entry(node).or_default().push((*name).to_owned()));
    }
    let point = |(node, names)| SinglePoint { node, cause: SinglePointCause::Resource, names };
    (alone.chain(apart).fold(spare, u32::min), sole.into_iter().map(point).collect())
}

/// The nodes on which each resource can be, together with those colocated with it.
fn places(status: &ClusterStatus) -> BTreeMap<&str, Nodes> {
    let known = status.readiness().filter(Readiness::is_known);
    let mut places: BTreeMap<&str, Nodes> =
        known.map(|it| (it.name, nodes_where(status, |node| it.can_be_on(&node.name)))).collect();
    let mut has_changed = true;
    while std::mem::take(&mut has_changed) {
        for constraint in &status.constraints {
            if let ConstraintStatus::Colocation { resource, with } = constraint
                && let (Some(&one), Some(&other)) = (places.get(resource.as_str()), places.get(with.as_str()))
                && one != other
            {
                places.extend([(resource.as_str(), one & other), (with.as_str(), one & other)]);
                has_changed = true;
            }
        }
    }
    places
}

/// How many nodes may fail while each of these resources has one of its own. By Hall's theorem, that is the least that
/// the nodes of any of them together exceed their number by.
fn spare_of(resources: &[Nodes]) -> Option<u32> {
    margins(resources).map(Option::unwrap_or_default).min()
}

/// For each union of the resources' nodes, by how many it exceeds the resources confined to it; `None` if it has too few.
fn margins(resources: &[Nodes]) -> impl Iterator<Item = Option<u32>> {
    let mut unions: BTreeSet<Nodes> = BTreeSet::new();
    for nodes in resources {
        unions.extend(unions.iter().map(|union| union | nodes).chain([*nodes]).collect::<Vec<_>>());
    }
    let confined_to = move |union: Nodes| resources.iter().map(|nodes| u32::from(nodes & !union == 0)).sum();
    unions.into_iter().map(move |union| union.count_ones().checked_sub(confined_to(union)))
}

/// Two nodes without a direct path need a third one that reaches both. If the last of these fails, one of the two has to
/// step out, which costs its vote.
pub(crate) fn of_paths(status: &ClusterStatus, spare: u32) -> (u32, Vec<SinglePoint>) {
    let paths = relayed_paths(status);
    let Some(fewest) = paths.iter().map(|(_, relays)| relays.count_ones()).min() else {
        return (spare, Vec::new());
    };
    let survived = fewest.saturating_sub(1).max(spare.saturating_sub(stepping_out(&paths))).min(spare);
    let mut sole: BTreeMap<String, Nodes> = BTreeMap::new();
    for (ends, relays) in
        paths.iter().filter(|(_, relays)| relays.count_ones() == 1 && survived == 0 && spare > 0)
    {
        names_of(status, *relays).for_each(|node| *sole.entry(node).or_default() |= ends);
    }
    let point = |(node, ends)| SinglePoint {
        node,
        cause: SinglePointCause::Relay,
        names: names_of(status, ends).collect(),
    };
    (survived, sole.into_iter().map(point).collect())
}

/// The ends of each path that is not direct, and its possible relays.
fn relayed_paths(status: &ClusterStatus) -> Vec<(Nodes, Nodes)> {
    let is_relayed =
        |a: &NodeStatus, b: &NodeStatus| a.relayed.contains_key(&b.name) || b.relayed.contains_key(&a.name);
    let online: Vec<&NodeStatus> = status.nodes.iter().filter(|node| node.online).collect();
    let pairs = online.iter().flat_map(|a| online.iter().map(move |b| (*a, *b)));
    pairs
        .filter(|(a, b)| a.id < b.id && is_relayed(a, b))
        .map(|(a, b)| {
            let ends = nodes_where(status, |node| node.id == a.id || node.id == b.id);
            let near =
                nodes_where(status, |node| node.online && !is_relayed(node, a) && !is_relayed(node, b));
            (ends, near & !ends)
        })
        .collect()
}

/// How many nodes step out at most if these paths lose their relays.
fn stepping_out(paths: &[(Nodes, Nodes)]) -> u32 {
    let ends = paths.iter().fold(0, |all: Nodes, (ends, _)| all | ends).count_ones();
    u32::try_from(paths.len()).unwrap_or(u32::MAX).min(ends.saturating_sub(1))
}

/// The sites whose loss would not be survived. `None` without sites or without quorum.
pub(crate) fn critical_sites(status: &ClusterStatus) -> Option<Vec<CriticalSite>> {
    let sites: BTreeSet<&String> = status.nodes.iter().filter_map(|node| node.site.as_ref()).collect();
    if sites.is_empty() || status.phase != Phase::Operational {
        return None;
    }
    let spare_votes = status.common_votes()?.saturating_sub(status.quorum.needed?);
    let critical = |site: &String| {
        let lost = nodes_where(status, |node| node.online && node.site.as_ref() == Some(site));
        let (cause, names) = harm_of_loss(status, lost, spare_votes)?;
        Some(CriticalSite { site: site.clone(), cause, names })
    };
    Some(sites.into_iter().filter_map(critical).collect())
}

fn harm_of_loss(status: &ClusterStatus, lost: Nodes, spare_votes: u32) -> Option<(SiteCause, Vec<String>)> {
    let Some(spare_votes) = spare_votes.checked_sub(lost.count_ones()) else {
        return Some((SiteCause::Quorum, Vec::new()));
    };
    let mut broken = relayed_paths(status);
    broken.retain(|(ends, relays)| ends & lost == 0 && relays & !lost == 0);
    if stepping_out(&broken) > spare_votes {
        return Some((SiteCause::Relay, Vec::new()));
    }
    // The hosts and the fencing devices of its nodes are lost with a site.
    let gaps = status
        .fencing
        .outlook
        .iter()
        .filter(|it| it.failure != FencingFailure::Lock && it.freed_by.is_none());
    let is_unfenced = |node: &String| gaps.clone().any(|it| it.node == *node);
    let unfenced = names_of(status, lost).filter(is_unfenced).collect();
    [(SiteCause::Resource, stranded(status, lost)), (SiteCause::Fencing, unfenced)]
        .into_iter()
        .find(|(_, names)| !names.is_empty())
}

/// The resources that have enough nodes now, and too few without the `lost` ones.
fn stranded(status: &ClusterStatus, lost: Nodes) -> Vec<String> {
    let places = places(status);
    let fit_without = |names: &[&str], lost: Nodes| {
        let left: Vec<Nodes> = names.iter().filter_map(|name| Some(places.get(name)? & !lost)).collect();
        margins(&left).all(|margin| margin.is_some())
    };
    let apart = status.constraints.iter().filter_map(|constraint| match constraint {
        ConstraintStatus::Apart { resources, strict: true } => {
            Some(resources.iter().map(String::as_str).collect())
        }
        _ => None,
    });
    let sets = places.keys().map(|name| vec![*name]).chain(apart);
    let names: BTreeSet<&str> =
        sets.filter(|names| fit_without(names, 0) && !fit_without(names, lost)).flatten().collect();
    names.into_iter().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::safety::tests::cluster;

    /// VIPs `a`, `b`, … that are ready on these nodes, and held by the first of them.
    fn with_vips(nodes: u32, ready: &[&[u32]], constraints: &[ConstraintStatus]) -> ClusterStatus {
        let mut status = cluster(nodes, 0, nodes / 2 + 1);
        for (name, nodes) in ('a'..).zip(ready) {
            let ready_on: Vec<String> = nodes.iter().map(|id| format!("node{id}")).collect();
            let vip = json!({"name": name, "address": "10.0.0.9/24", "interface": null, "state": "active",
                             "holder": ready_on[0], "ready_on": ready_on});
            status.vips.push(serde_json::from_value(vip).unwrap());
        }
        status.constraints = constraints.to_vec();
        status
    }

    fn assessed(status: &ClusterStatus) -> String {
        let safety = status.assess_safety();
        let points =
            safety.single_points.iter().map(|it| format!(" {} {} {}", it.node, it.cause, it.names.join(",")));
        format!("{}{}", safety.failures_survived.unwrap(), points.collect::<Vec<_>>().concat())
    }

    #[test]
    fn only_nodes_that_could_take_a_resource_count() {
        let with = |resource: &str, with: &str| ConstraintStatus::Colocation {
            resource: resource.into(),
            with: with.into(),
        };
        let apart =
            |strict| ConstraintStatus::Apart { resources: ["a", "b", "c"].map(Into::into).into(), strict };
        let all: &[u32] = &[1, 2, 3, 4, 5];
        let check = |ready: &[&[u32]], constraints: &[ConstraintStatus], expected: &str| {
            assert_eq!(assessed(&with_vips(5, ready, constraints)), expected, "{ready:?} {constraints:?}");
        };
        check(&[all], &[], "2");
        check(&[all, &[1, 2]], &[], "1");
        check(&[&[2], all, &[2]], &[], "0 node2 resource a,c");
        check(&[&[1, 2], &[1, 3]], &[], "1");
        check(&[all, &[1, 2], &[1, 3]], &[with("a", "b"), with("b", "c")], "0 node1 resource a,b,c");
        check(&[all, all, all], &[apart(true)], "2");
        check(&[&[1, 2], &[2, 3], &[3, 1]], &[apart(true)], "0");
        check(&[&[1, 2], &[2, 3], &[3, 1]], &[apart(false)], "1");
        check(&[&[1, 2], &[3, 4], all], &[apart(true)], "1");
    }

    /// One letter for the site of each node; `-` for none.
    fn at_sites(mut status: ClusterStatus, sites: &str) -> String {
        for (node, site) in status.nodes.iter_mut().zip(sites.chars()) {
            node.site = (site != '-').then(|| site.to_string());
        }
        let safety = status.assess_safety();
        let critical =
            safety.critical_sites.iter().map(|it| format!("{} {} {}", it.site, it.cause, it.names.join(",")));
        format!("{} {}", json!(safety.site_loss_survived), critical.collect::<Vec<_>>().concat())
            .trim()
            .to_owned()
    }

    #[test]
    fn the_site_whose_loss_is_not_survived_is_named() {
        let plain = |nodes| with_vips(nodes, &[], &[]);
        let with_device = |problem: Option<&str>| {
            let mut status = plain(4);
            status.quorum.votes = Some(5);
            status.quorum.device =
                serde_json::from_value(json!({"host": "q", "votes": true, "problem": problem})).unwrap();
            status
        };
        let mut unfenced = plain(3);
        unfenced.fencing.outlook =
            serde_json::from_value(json!([{"node": "node2", "failure": "host"}])).unwrap();
        let mut relayed = plain(3);
        relayed.nodes[1].relayed.insert("node3".into(), "node1".into());
        let apart = [ConstraintStatus::Apart { resources: vec!["a".into(), "b".into()], strict: true }];
        for (status, sites, expected) in [
            (plain(3), "---", "null"),
            (plain(3), "xy-", "null"),
            (plain(3), "xyz", "true"),
            (plain(3), "xx-", "false x quorum"),
            (plain(3), "xxy", "false x quorum"),
            (plain(4), "xxyy", "false x quorum y quorum"),
            (with_device(None), "xxyy", "true"),
            (with_device(Some("elsewhere")), "xxyy", "false x quorum y quorum"),
            (plain(5), "xxyyz", "true"),
            (cluster(5, 1, 3), "xxyyz", "false y quorum"),
            (ClusterStatus { maintenance: true, ..plain(3) }, "xyz", "false"),
            (ClusterStatus { phase: Phase::Inquorate, ..plain(3) }, "xyz", "null"),
            (unfenced, "xyz", "false y fencing node2"),
            (relayed, "xyz", "false x relay"),
            (with_vips(5, &[&[1, 2], &[1, 3]], &[]), "xxyyz", "false x resource a"),
            (with_vips(5, &[&[1, 2, 3], &[1, 2, 3]], &apart), "xxyyz", "false x resource a,b"),
        ] {
            assert_eq!(at_sites(status, sites), expected, "{sites}");
        }
    }

    #[test]
    fn a_holder_counts_whatever_it_lacks_and_an_old_status_counts_all_nodes() {
        let mut status = with_vips(3, &[&[1, 2]], &[]);
        status.vips[0].ready_on.remove(0);
        assert_eq!(assessed(&status), "1");
        status.vips[0].ready_on.clear();
        assert_eq!(assessed(&status), "1");
    }

    #[test]
    fn the_only_relay_is_a_single_point_unless_one_end_can_be_spared() {
        let check = |nodes: u32, pairs: &[(usize, u32)], expected: &str| {
            let mut status = with_vips(nodes, &[], &[]);
            for (one, other) in pairs {
                status.nodes[one - 1].relayed.insert(format!("node{other}"), "node1".to_owned());
            }
            assert_eq!(assessed(&status), expected, "{pairs:?}");
        };
        check(3, &[(2, 3)], "0 node1 relay node2,node3");
        check(3, &[(3, 2), (2, 3)], "0 node1 relay node2,node3");
        check(4, &[(3, 4)], "1");
        check(5, &[(4, 5)], "2");
        check(5, &[(3, 4), (3, 5), (4, 5)], "1");
        let behind_nat = [(2, 3), (2, 4), (2, 5), (3, 4), (3, 5), (4, 5)];
        check(5, &behind_nat, "0 node1 relay node2,node3,node4,node5");
    }
}
