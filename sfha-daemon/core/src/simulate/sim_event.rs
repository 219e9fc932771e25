//! Events that can be simulated, and their textual form.

use std::collections::{BTreeMap, BTreeSet};

use ipnet::IpNet;
use sfha_proto::{ErrorCode, Failure};

use crate::config::resources::Service;
use crate::ids::NodeId;
use crate::state::ClusterState;
use crate::unit;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SimEvent {
    NodeLost(NodeId),
    /// The nodes of a site are lost at once.
    SiteLost(Vec<NodeId>),
    /// A node is booted or reachable again, and its daemon starts.
    NodeBack(NodeId),
    /// The daemon of a node dies and is not restarted.
    DaemonDead(NodeId),
    /// All nodes lose quorum.
    QuorumLost,
    Standby(NodeId, bool),
    /// An operator moves resources; see [`Event::Move`](crate::Event::Move) and `MoveFrom`.
    Failover {
        from: Option<NodeId>,
        to: Option<NodeId>,
        names: BTreeSet<String>,
    },
    Maintenance(bool),
    /// That of one resource.
    Maintained(String, bool),
    /// An operator stops a service, or starts it again.
    Stopped(String, bool),
    /// The unit of a service fails on the node where it runs.
    ServiceFailed(String),
    /// A health check fails on the node of its service; a check of the nodes, on the leader.
    CheckFailed(String),
    /// The VIPs of a node lose the link of an interface; if none is named, all VIPs outside the mesh lose theirs.
    LinkLost(NodeId, Option<String>),
    /// A node no longer reaches the gateways of VIPs.
    GatewayLost(NodeId),
    /// The network splits into sides. Nodes that are not listed are on the first one.
    Partition(BTreeMap<NodeId, usize>),
    VipAdded(String, IpNet),
    VipRemoved(String),
    /// The service has default settings except for its unit.
    ServiceAdded(String, Box<Service>),
    ServiceRemoved(String),
    NodeRemoved(NodeId),
    Fenced(NodeId),
    /// An operator has a node switched on, and its daemon starts.
    Unfenced(NodeId),
    /// An operator confirms that a node is off.
    Confirmed(NodeId),
}

/// Each part is optional; `name` can be repeated.
const MOVE_FORM: &str = "failover:from=NODE,to=NODE,name=NAME";

/// `with` can be repeated.
const SERVICE_FORM: &str = "service-add:NAME=UNIT[,with=NAME]";

/// The textual forms.
pub const FORMS: [&str; 25] = [
    "node-lost:NODE",
    "site-lost:SITE",
    "node-back:NODE",
    "daemon-dead:NODE",
    "quorum-lost",
    "standby:NODE",
    "unstandby:NODE",
    "failover[:NODE]",
    MOVE_FORM,
    "maintenance:on|off[:NAME]",
    "service-stop:SERVICE",
    "service-start:SERVICE",
    "service-failed:SERVICE",
    "check-failed:CHECK",
    "link-lost:NODE[:INTERFACE]",
    "gateway-lost:NODE",
    "partition:NODE,…/NODE,…",
    "vip-add:NAME=ADDRESS/PREFIX",
    "vip-remove:VIP",
    SERVICE_FORM,
    "service-remove:SERVICE",
    "node-remove:NODE",
    "fence:NODE",
    "unfence:NODE",
    "confirm:NODE",
];

impl SimEvent {
    /// Parses an event.
    ///
    /// # Errors
    /// `invalid-parameter`. For an unknown event, node, VIP, service or check, `choices` lists the known ones.
    pub fn read(text: &str, state: &ClusterState) -> Result<Self, Failure> {
        let (kind, argument) = split(text);
        let parser = Parser { text, state };
        let name = argument.unwrap_or_default();
        let node = || parser.node(name);
        let service = || parser.known(name, "unknown-service", &state.services);
        Ok(match (kind, argument) {
            ("node-lost", _) => Self::NodeLost(node()?),
            ("site-lost", _) => Self::SiteLost(parser.site(name)?),
            ("node-back", _) => Self::NodeBack(node()?),
            ("daemon-dead", _) => Self::DaemonDead(node()?),
            ("quorum-lost", None) => Self::QuorumLost,
            ("standby", _) => Self::Standby(node()?, true),
            ("unstandby", _) => Self::Standby(node()?, false),
            ("failover", Some(parts)) if parts.contains('=') => parser.failover(parts)?,
            ("failover", to) => {
                let to = to.map(|_| node()).transpose()?;
                Self::Failover { from: None, to, names: BTreeSet::new() }
            }
            ("maintenance", _) => match split(name) {
                (switch @ ("on" | "off"), None) => Self::Maintenance(switch == "on"),
                (switch @ ("on" | "off"), Some(name)) => Self::Maintained(name.to_owned(), switch == "on"),
                _ => return Err(parser.refused(name, "on-off", vec!["on", "off"])),
            },
            ("service-stop", _) => Self::Stopped(service()?, true),
            ("service-start", _) => Self::Stopped(service()?, false),
            ("service-failed", _) => Self::ServiceFailed(service()?),
            ("check-failed", _) => Self::CheckFailed(parser.known(name, "unknown-check", &state.checks)?),
            ("link-lost", Some(place)) => parser.link_lost(place)?,
            ("gateway-lost", _) => Self::GatewayLost(node()?),
            ("vip-add", _) => {
                let (name, address) = parser.pair(name, "vip-add:NAME=ADDRESS/PREFIX")?;
                let parsed = address.parse().map_err(|_| parser.refused(address, "cidr", Vec::new()))?;
                Self::VipAdded(name.to_owned(), parsed)
            }
            ("vip-remove", _) => Self::VipRemoved(parser.known(name, "unknown-vip", &state.vips)?),
            ("service-add", _) => parser.service_added(name)?,
            ("service-remove", _) => Self::ServiceRemoved(service()?),
            ("node-remove", _) => Self::NodeRemoved(node()?),
            ("fence", _) => Self::Fenced(node()?),
            ("unfence", _) => Self::Unfenced(node()?),
            ("confirm", _) => Self::Confirmed(node()?),
            ("partition", Some(sides)) => parser.partition(sides)?,
            _ => return Err(parser.refused(kind, "event", FORMS.to_vec())),
        })
    }
}

/// Splits at the first colon, if there is one.
fn split(text: &str) -> (&str, Option<&str>) {
    text.split_once(':').map_or((text, None), |(first, rest)| (first, Some(rest)))
}

/// Reads the arguments of the event `text`.
struct Parser<'a> {
    text: &'a str,
    state: &'a ClusterState,
}

impl Parser<'_> {
    fn refused(&self, value: &str, reason: &str, choices: Vec<&str>) -> Failure {
        Failure::new(ErrorCode::InvalidParameter)
            .with("parameter", self.text)
            .with("value", value)
            .with("reason", reason)
            .with("choices", choices)
    }

    fn node(&self, name: &str) -> Result<NodeId, Failure> {
        let names = || self.state.nodes.values().map(|node| node.name.as_str()).collect();
        self.state.node_id(name).ok_or_else(|| self.refused(name, "unknown-node", names()))
    }

    fn site(&self, name: &str) -> Result<Vec<NodeId>, Failure> {
        let mut sites: BTreeMap<&str, Vec<NodeId>> = BTreeMap::new();
        for (id, site) in self.state.nodes.iter().filter_map(|(id, node)| Some((*id, node.site.as_ref()?))) {
            sites.entry(site).or_default().push(id);
        }
        sites.remove(name).ok_or_else(|| self.refused(name, "unknown-site", sites.into_keys().collect()))
    }

    fn known<T>(&self, name: &str, reason: &str, all: &BTreeMap<String, T>) -> Result<String, Failure> {
        let refused = || self.refused(name, reason, all.keys().map(String::as_str).collect());
        all.contains_key(name).then(|| name.to_owned()).ok_or_else(refused)
    }

    /// `NAME=VALUE`. The state checks a new name when the resource is added.
    fn pair<'t>(&self, pair: &'t str, form: &str) -> Result<(&'t str, &'t str), Failure> {
        pair.split_once('=').ok_or_else(|| self.refused(pair, "event", vec![form]))
    }

    fn failover(&self, parts: &str) -> Result<SimEvent, Failure> {
        let (mut from, mut to, mut names) = (None, None, BTreeSet::new());
        for part in parts.split(',') {
            match part.split_once('=') {
                Some(("from", node)) => from = Some(self.node(node)?),
                Some(("to", node)) => to = Some(self.node(node)?),
                Some(("name", name)) => drop(names.insert(name.to_owned())),
                _ => return Err(self.refused(part, "event", vec![MOVE_FORM])),
            }
        }
        Ok(SimEvent::Failover { from, to, names })
    }

    fn link_lost(&self, place: &str) -> Result<SimEvent, Failure> {
        let (node, interface) = split(place);
        let node = self.node(node)?;
        let named = self.state.vips.values().flat_map(|vip| vip.interface.iter().chain(&vip.track));
        let named: BTreeSet<&str> = named.map(String::as_str).collect();
        if let Some(interface) = interface.filter(|interface| !named.contains(interface)) {
            return Err(self.refused(interface, "unknown-interface", named.into_iter().collect()));
        }
        Ok(SimEvent::LinkLost(node, interface.map(str::to_owned)))
    }

    fn service_added(&self, pair: &str) -> Result<SimEvent, Failure> {
        let (name, rest) = self.pair(pair, SERVICE_FORM)?;
        let (mut parts, mut with) = (rest.split(','), Vec::new());
        let unit = parts.next().unwrap_or_default();
        for part in parts {
            let other = part.strip_prefix("with=");
            with.push(other.ok_or_else(|| self.refused(part, "event", vec![SERVICE_FORM]))?.to_owned());
        }
        let unit = unit::whole_name(unit).ok_or_else(|| self.refused(unit, "unit", Vec::new()))?;
        let service = Service { with, ..Service::restarted_then_moved(&unit) };
        Ok(SimEvent::ServiceAdded(name.to_owned(), Box::new(service)))
    }

    fn partition(&self, sides: &str) -> Result<SimEvent, Failure> {
        let mut found = BTreeMap::new();
        for (number, side) in sides.split('/').enumerate() {
            for name in side.split(',') {
                found.insert(self.node(name)?, number);
            }
        }
        Ok(SimEvent::Partition(found))
    }
}
