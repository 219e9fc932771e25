//! Creates the networks of a project on this node as its holder has them.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};
use std::{fs, io};

use ipnet::{IpNet, Ipv4Net};
use serde_json::Value;
use tracing::{debug, info};

use super::Project;
use super::model::Model;
use super::notes::Note;
use crate::io::docker::networks::{self, Network};

/// A network that the containers of a project join.
#[derive(Default)]
struct Joined {
    name: String,
    /// Compose does not create this network.
    is_external: bool,
    /// The fixed addresses that the project gives its containers in this network.
    addresses: Vec<IpAddr>,
}

#[derive(Debug, PartialEq, Eq)]
enum Step {
    Keep,
    Remove,
    Create,
    /// Create the network, but let Docker choose another subnet.
    CreateElsewhere,
}

fn joined(model: &Model) -> Vec<Joined> {
    let services = || model.services().map(|(_, it)| it).filter(|it| it["network_mode"].is_null());
    let keys = services().flat_map(|it| match it["networks"].as_object().filter(|all| !all.is_empty()) {
        Some(all) => all.keys().map(String::as_str).collect(),
        None => vec!["default"],
    });
    let describe = |key: &str| {
        let addresses =
            services().flat_map(|it| ["ipv4_address", "ipv6_address"].map(|kind| &it["networks"][key][kind]));
        Joined {
            name: model.network_name(key),
            is_external: model.network(key)["external"] == true,
            addresses: addresses.filter_map(|it| it.as_str()?.parse().ok()).collect(),
        }
    };
    BTreeSet::from_iter(keys).into_iter().map(describe).collect()
}

/// The networks of a project that runs on this node.
pub async fn of_holder(model: &Model) -> Vec<Network> {
    let mut all = Vec::new();
    for network in joined(model) {
        // A network that Docker does not describe is left out: the project runs all the same.
        all.extend(networks::inspect(&network.name).await.ok().flatten().filter(|it| it.scope == "local"));
    }
    all
}

impl Joined {
    fn has_addresses_in(&self, network: &Network) -> bool {
        self.addresses.iter().all(|address| network.subnets().any(|it| it.contains(address)))
    }

    /// Whether the project can use this node's `own` network. That network must contain the fixed addresses and, unless
    /// it is external, have the label without which Compose refuses it.
    fn fits(&self, own: &Network, wanted: Option<&Network>) -> bool {
        let key = wanted.and_then(Network::compose_key).filter(|_| !self.is_external);
        self.has_addresses_in(own) && key.is_none_or(|key| own.compose_key() == Some(key))
    }

    /// Decides how to bring this node's `own` network closer to the holder's. A network that the project can use stays,
    /// because an operator may have given it other options on purpose.
    fn next_step(&self, own: Option<&Network>, wanted: &Network, routes: &[IpNet]) -> Step {
        // Check the routes here, because Docker would accept a subnet that hides this node's LAN.
        let mut others =
            routes.iter().filter(|route| own.is_none_or(|own| own.subnets().all(|it| it != **route)));
        let is_taken = wanted.is_bridge()
            && others.any(|route| wanted.subnets().any(|it| it.contains(route) || route.contains(&it)));
        match own {
            _ if !self.has_addresses_in(wanted) || (is_taken && !self.addresses.is_empty()) => Step::Keep,
            Some(own) if self.fits(own, Some(wanted)) => Step::Keep,
            Some(_) => Step::Remove,
            None if is_taken => Step::CreateElsewhere,
            None => Step::Create,
        }
    }

    /// Creates or replaces the network to match the `wanted` one. Returns the network that this node has afterwards.
    async fn provide(&self, wanted: Option<&Network>) -> io::Result<Option<Network>> {
        let mut own = networks::inspect(&self.name).await?;
        let Some(wanted) = wanted else { return Ok(own) };
        // At most two steps are needed: a removal, and then a creation.
        for _ in 0..2 {
            let step = self.next_step(own.as_ref(), wanted, &routes());
            let outcome = match step {
                Step::Keep => break,
                Step::Remove => networks::remove(&self.name).await,
                Step::Create => networks::create(wanted).await,
                Step::CreateElsewhere => {
                    let mut moved = wanted.clone();
                    moved.ipam = Value::Null;
                    networks::create(&moved).await
                }
            };
            match outcome {
                Ok(()) => info!(network = self.name, ?step, "following the holder's network"),
                Err(error) => {
                    debug!(network = self.name, ?step, %error, "cannot follow the holder's network")
                }
            }
            own = networks::inspect(&self.name).await?;
        }
        Ok(own)
    }
}

impl Project {
    /// The networks of the project's last run, on this node or another.
    pub(super) fn networks(&self) -> Vec<Network> {
        self.noted(Note::Networks).unwrap_or_default()
    }

    /// Creates the project's networks on this node.
    /// Returns the name of one that would still keep the project from starting.
    ///
    /// If the project `starts`, its files may describe new networks, so only external ones are created here.
    /// Compose creates the others.
    pub(super) async fn provide_networks(&self, model: &Model, starts: bool) -> io::Result<Option<String>> {
        let (all, mut lacking) = (self.networks(), None);
        for network in joined(model).into_iter().filter(|it| it.is_external || !starts) {
            let wanted = all.iter().find(|it| it.name == network.name);
            let works = match network.provide(wanted).await {
                Ok(Some(own)) => network.fits(&own, wanted),
                Ok(None) => !network.is_external && wanted.is_none(),
                Err(error) if network.is_external => return Err(error),
                // Docker fails if a network of the project exists twice, and the next start repairs that.
                Err(_) => true,
            };
            lacking = lacking.or((!works).then_some(network.name));
        }
        Ok(lacking)
    }
}

/// The IPv4 networks to which this node has a route, except default routes.
fn routes() -> Vec<IpNet> {
    let route = |line: &str| {
        let field = |index| u32::from_str_radix(line.split('\t').nth(index)?, 16).ok();
        let address = |index| field(index).map(|it| Ipv4Addr::from(it.to_ne_bytes()));
        Ipv4Net::with_netmask(address(1)?, address(7)?).ok().filter(|it| it.prefix_len() > 1).map(IpNet::V4)
    };
    fs::read_to_string("/proc/net/route").unwrap_or_default().lines().filter_map(route).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn network(subnet: &str, is_of_compose: bool) -> Network {
        let labels = is_of_compose.then(|| json!({"com.docker.compose.network": "backend"}));
        serde_json::from_value(
            json!({"Driver": "bridge", "IPAM": {"Config": [{"Subnet": subnet}]}, "Labels": labels}),
        )
        .unwrap()
    }

    #[test]
    fn a_network_is_only_replaced_if_that_helps_and_never_hides_a_route() {
        let (same, other, fixed) = ("172.20.0.0/16", "172.21.0.0/16", Some("172.20.0.5"));
        for (own, address, route, expected) in [
            (None, None, other, Step::Create),
            (None, None, "172.20.3.0/24", Step::CreateElsewhere),
            (None, fixed, "172.16.0.0/12", Step::Keep),
            (Some((other, true)), None, other, Step::Keep),
            (Some((same, false)), fixed, same, Step::Remove),
            (Some((other, true)), fixed, other, Step::Remove),
            (Some((other, true)), fixed, same, Step::Keep),
        ] {
            let joined = Joined {
                addresses: Vec::from_iter(address.map(|it| it.parse().unwrap())),
                ..Joined::default()
            };
            let found = own.map(|(subnet, is_of_compose)| network(subnet, is_of_compose));
            let step = joined.next_step(found.as_ref(), &network(same, true), &[route.parse().unwrap()]);
            assert_eq!(step, expected, "{own:?} {address:?} {route}");
        }
    }
}
