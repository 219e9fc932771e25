//! Projects that share a network may keep records of each other's files. Each volume has its own snapshots, so a failure can
//! return such projects to different moments. The plan has to say so.

use std::collections::{BTreeMap, BTreeSet};

use sfha_core::ClusterState;
use sfha_core::config::compose;
use sfha_proto::protect::SharedNetwork;

use crate::io::docker;

/// Finds the networks that a service which is only in `next` shares with the service of another volume.
pub async fn find(now: &ClusterState, next: &ClusterState) -> Vec<SharedNetwork> {
    let containers = docker::containers_of_all_projects().await.unwrap_or_default();
    let mut users = Vec::new();
    for container in containers.iter().filter(|it| it.state.running) {
        let unit = compose::unit(container.folder());
        let Some((name, _)) = next.services.iter().find(|(_, it)| Some(&it.unit) == unit.as_ref()) else {
            continue;
        };
        let joined = container.host_config.network_mode.strip_prefix("container:");
        let is_joined =
            |it: &&docker::Container| [&it.id, it.name.trim_start_matches('/')].map(Some).contains(&joined);
        for network in containers.iter().find(is_joined).unwrap_or(container).networks() {
            let is_new = !now.services.contains_key(name);
            users.extend(next.files_of(name).volume.map(|volume| User {
                network,
                service: name,
                volume,
                is_new,
            }));
        }
    }
    shared(&users)
}

struct User<'a> {
    network: &'a str,
    service: &'a str,
    volume: String,
    is_new: bool,
}

fn shared(users: &[User<'_>]) -> Vec<SharedNetwork> {
    let mut networks = BTreeMap::<_, Vec<_>>::new();
    users.iter().for_each(|it| networks.entry(it.network).or_default().push(it));
    networks
        .retain(|_, all| all.iter().any(|it| it.is_new) && all.iter().any(|it| it.volume != all[0].volume));
    let named = networks.into_iter().map(|(name, all)| SharedNetwork {
        name: name.to_owned(),
        services: BTreeSet::from_iter(all.iter().map(|it| it.service.to_owned())).into_iter().collect(),
    });
    named.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_is_named_if_it_joins_a_new_service_to_another_volume() {
        for (network, volume, is_new, count) in [
            ("back", "db", true, 1),
            ("back", "db", false, 0),
            ("back", "app", true, 0),
            ("front", "db", true, 0),
        ] {
            let old = User { network: "back", service: "app", volume: "app".into(), is_new: false };
            let other = User { network, service: "db", volume: volume.into(), is_new };
            assert_eq!(shared(&[old, other]).len(), count, "{network} {volume} {is_new}");
        }
    }
}
