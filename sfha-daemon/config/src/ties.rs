//! VIPs that a provider only moves together, or never routes to one server. They need a constraint.
//!
//! It is an ordinary one, so that operators see it and nodes of all versions place the VIPs alike.

use std::collections::{BTreeMap, BTreeSet};

use ipnet::IpNet;
use sfha_core::config::provider::{BLOCK, PRIVATE_IPS, Providers, evicts};
use sfha_core::config::resources::{Configured, Constraint, Vip};
use sfha_core::state::command::contradiction;
use sfha_proto::carrier::Via;

/// Providers route IPv6 networks of this size.
const IPV6_PREFIX: u8 = 64;

/// What the VIPs of one tie have in common.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Common {
    Network(IpNet),
    /// The place that they take on a server: these private addresses, or the first one.
    Place(Option<String>),
}

/// Two or more VIPs of one provider.
pub struct Tie {
    pub via: Via,
    pub is_together: bool,
    pub names: Vec<String>,
}

fn common(vip: &Vip, providers: &Providers) -> Option<Common> {
    let options = providers.get(&vip.via).cloned().unwrap_or_default().options_with(&vip.via_options);
    let is_ipv6 = vip.address.addr().is_ipv6();
    let network = match vip.via {
        via if evicts(via, &options) => return Some(Common::Place(options.get(PRIVATE_IPS).cloned())),
        Via::HetznerCloud | Via::HetznerRobot | Via::Scaleway if is_ipv6 => {
            IpNet::new(vip.address.addr(), IPV6_PREFIX).ok()?
        }
        _ => options.get(BLOCK)?.trim().parse().ok()?,
    };
    Some(Common::Network(network.trunc()))
}

impl Tie {
    fn constraint(&self, resources: Vec<String>) -> Constraint {
        if self.is_together {
            Constraint::Group { resources, ordered: false }
        } else {
            Constraint::Apart { resources, strict: true }
        }
    }

    /// Whether these rules, without groups, place the VIPs as the provider needs.
    fn is_met(&self, rules: &[Constraint]) -> bool {
        if self.is_together {
            let near = rules.iter().filter(|rule| matches!(rule, Constraint::Colocation { .. }));
            return self.names.windows(2).all(|pair| {
                let apart = Constraint::Apart { resources: pair.to_vec(), strict: true };
                contradiction(&near.clone().cloned().chain([apart]).collect::<Vec<_>>()).is_some()
            });
        }
        self.names.iter().all(|name| {
            let is_strict = |rule: &&Constraint| matches!(rule, Constraint::Apart { strict: true, .. });
            let sets = rules.iter().filter(is_strict).map(Constraint::names);
            let apart: BTreeSet<&str> = sets.filter(|set| set.contains(&name.as_str())).flatten().collect();
            self.names.iter().all(|other| apart.contains(other.as_str()))
        })
    }
}

/// The ties that no constraint provides for.
pub fn unmet(configured: &Configured) -> Vec<Tie> {
    let mut sets: BTreeMap<(Via, Common), Vec<String>> = BTreeMap::new();
    for (name, vip) in configured.vips.iter().filter(|(_, vip)| vip.via.has_provider()) {
        if let Some(common) = common(vip, &configured.providers) {
            sets.entry((vip.via, common)).or_default().push(name.clone());
        }
    }
    let with = configured.services.iter().flat_map(|(name, service)| service.ties(name));
    let rules: Vec<_> =
        configured.constraints.iter().cloned().chain(with).flat_map(|it| it.in_pairs()).collect();
    let tie = |((via, common), names)| Tie { via, is_together: matches!(common, Common::Network(_)), names };
    let ties = sets.into_iter().map(tie).filter(|tie| tie.names.len() > 1);
    ties.filter(|tie| !tie.is_met(&rules)).collect()
}

/// Adds the constraint that a new VIP needs, or extends that of the others.
pub fn provide_for(configured: &mut Configured, name: &String) {
    let Some(tie) = unmet(configured).into_iter().find(|tie| tie.names.contains(name)) else { return };
    let mut others: Vec<String> = tie.names.iter().filter(|other| *other != name).cloned().collect();
    let listed =
        |constraint: &Constraint| constraint.names().into_iter().map(str::to_owned).collect::<Vec<_>>();
    let is_theirs = |constraint: &Constraint| {
        let mut names = listed(constraint);
        let is_of_that_type = *constraint == tie.constraint(names.clone());
        names.sort();
        is_of_that_type && names == others
    };
    match configured.constraints.iter().position(is_theirs) {
        Some(place) => others = listed(&configured.constraints.remove(place)),
        // The others may be tied in another order already.
        None if tie.is_together => others.truncate(1),
        None => {}
    }
    others.push(name.clone());
    configured.constraints.push(tie.constraint(others));
    configured.constraints.sort();
}
