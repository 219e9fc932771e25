//! Finds Compose projects that share a folder, a network or a container, and that a move could separate.

use std::collections::{BTreeMap, BTreeSet};

use sfha_proto::readiness::{MissingTie, SharedKind};

use super::placement::Constraints;
use crate::state::ClusterState;
use crate::state::sharing::Paths;

/// What a project needs on its node.
#[derive(Debug, Default)]
pub struct Needs {
    pub paths: Paths,
    /// The names of the Docker bridge networks that the project uses.
    pub networks: BTreeSet<String>,
    /// The names of the project's own containers.
    pub containers: BTreeSet<String>,
    /// The containers whose network, processes or Docker volumes the project uses.
    pub joined: BTreeSet<String>,
}

/// Returns one missing tie for each project that lacks any.
/// If two projects share a network, only one of them is asked to join the other.
#[must_use]
pub fn missing(state: &ClusterState, projects: &BTreeMap<String, Needs>) -> BTreeMap<String, MissingTie> {
    let order = Constraints::of(state);
    // Projects on one network are tied to the group's VIP if there is one, so that each can restart alone.
    let vip_of = |name: &str| order.group_of(name).iter().find(|it| state.vips.contains_key(*it));
    let weight =
        |name: &str| (vip_of(name).is_some(), order.group_of(name).len(), order.group_of(name).first());
    let may_meet = |name: &str, other: &String| {
        order.never_with(name).all(|it| it != other)
            && state.data_nodes(name).any(|node| state.allows(other, node))
    };
    let find = |(name, needs): (&String, &Needs)| {
        let with = &state.services.get(name)?.with;
        let is_tied = |other: &String| {
            order.group_of(name).contains(other) && order.ordered_with(name).contains(other.as_str())
        };
        let joined = projects.iter().filter(|(other, _)| *other != name).filter_map(|(other, theirs)| {
            Some((other, needs.joined.intersection(&theirs.containers).next()?, other, SharedKind::Container))
        });
        let needed = state
            .lenders(&needs.paths)
            .map(|(other, path)| (other, path, other, SharedKind::Folder))
            .chain(joined)
            .filter(|(other, ..)| !is_tied(other));
        let networks = projects.iter().filter(|(other, _)| weight(other) > weight(name)).filter_map(
            |(other, theirs)| {
                Some((
                    other,
                    needs.networks.intersection(&theirs.networks).next()?,
                    vip_of(other).unwrap_or(other),
                    SharedKind::Network,
                ))
            },
        );
        let mut networks = Vec::from_iter(networks);
        networks.sort_by_key(|(other, ..)| std::cmp::Reverse(weight(other)));
        let (other, shared, target, kind) =
            needed.chain(networks).find(|(other, ..)| may_meet(name, other))?;
        let with = with.iter().chain([target]).cloned().collect();
        Some((name.clone(), MissingTie { service: other.clone(), kind, shared: shared.clone(), with }))
    };
    projects.iter().filter_map(find).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::replicas::{Driver, Replicas};
    use crate::config::resources::{Service, Vip};
    use crate::state::Node;

    #[test]
    fn the_proposed_ties_bring_together_all_that_shares_something() {
        let mut state = ClusterState::new("prod", "lan", None, Node::new("n1", [10, 0, 0, 1].into()));
        state.vips.insert("web".into(), Vip::new("10.0.0.9/24".parse().unwrap()));
        let mut projects = BTreeMap::new();
        for (name, network, read) in [
            ("blog", "front", "/x"),
            ("dns", "own", "/x"),
            ("proxy", "front", "/x"),
            ("tunnel", "none", "/x"),
            ("wiki", "front", "/blog/public"),
        ] {
            let (folder, mut replicas) = (format!("/{name}"), Box::new(Replicas::new(Driver::Volume)));
            replicas.volume.folders.push(folder.clone());
            let with = Vec::from_iter((name == "proxy").then(|| "web".to_owned()));
            state
                .services
                .insert(name.into(), Service { replicas: Some(replicas), with, ..Service::new(name) });
            let paths = Paths { folder, written: Vec::new(), read: vec![read.into()] };
            projects.insert(
                name.to_owned(),
                Needs {
                    paths,
                    networks: [network.into()].into(),
                    containers: [format!("{name}-1")].into(),
                    joined: BTreeSet::new(),
                },
            );
        }
        projects.get_mut("tunnel").unwrap().joined.insert("dns-1".into());
        let found = missing(&state, &projects);
        let shown = found
            .iter()
            .map(|(name, it)| format!("{name} {} {} {}", it.service, it.shared, it.with.join(",")));
        assert_eq!(
            Vec::from_iter(shown),
            ["blog proxy front web", "tunnel dns dns-1 dns", "wiki blog /blog/public blog"]
        );
        found.into_iter().for_each(|(name, tie)| state.services.get_mut(&name).unwrap().with = tie.with);
        assert_eq!(missing(&state, &projects), BTreeMap::new());
    }
}
