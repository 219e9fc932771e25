//! A provider that routes the VIPs. The last call that it carries out wins, also if its caller is long gone.

use std::collections::BTreeMap;
use std::net::IpAddr;

use sfha_core::carrier::{Answer, ProviderCall};
use sfha_core::config::provider::Provider;
use sfha_core::{ActionId, ClusterState, Event, NodeId};
use sfha_proto::carrier::{CarrierError, CarrierErrorKind, CarrierState, Progress, Routed, Via};
use sfha_proto::status::VipStatus;

use super::world::{MS, Scheduled, World};

/// The node to which each address is routed.
pub(super) type Routes = BTreeMap<IpAddr, NodeId>;

const ERRORS: [CarrierErrorKind; 4] = [
    CarrierErrorKind::Unreachable,
    CarrierErrorKind::Locked,
    CarrierErrorKind::RateLimited,
    CarrierErrorKind::Denied,
];

/// A call on its way to the provider.
#[derive(Debug)]
pub(super) struct Request {
    pub node: NodeId,
    pub pid: u32,
    pub id: ActionId,
    pub name: String,
    pub address: IpAddr,
    pub call: ProviderCall,
}

pub(super) fn configure(state: &mut ClusterState) {
    state.vips.values_mut().for_each(|vip| vip.via = Via::Webhook);
    // The longest pause after errors is 64 times `recheck`, and has to end before a run does.
    let provider = Provider { recheck_ms: Some(250), timeout_ms: Some(4000), ..Provider::default() };
    state.providers.insert(Via::Webhook, provider);
}

impl World {
    pub(super) fn call_provider(&mut self, request: Request) {
        let holders = self.daemon(request.node).and_then(|daemon| daemon.core.holders()).unwrap_or_default();
        if matches!(request.call, ProviderCall::Assign { .. })
            && holders.get(&request.name) != Some(&request.node)
        {
            self.violate(|| format!("a node without quorum or without the VIP calls: {request:?}"));
        }
        let is_slow = !self.settling && self.rng.chance(100);
        let wait = self.rng.millis(1, if is_slow { 6000 } else { 300 });
        self.after(wait, Scheduled::Provider(Box::new(request)));
    }

    pub(super) fn provider_answers(&mut self, Request { node, pid, id, name, address, call }: Request) {
        let mut happens = |per_mille| !self.settling && self.rng.chance(per_mille);
        let (fails, is_ignored, is_diverted) = (happens(200), happens(200), happens(30));
        if is_diverted {
            self.routes.remove(&address);
        }
        let answer = match call {
            ProviderCall::Look | ProviderCall::Test => {
                let routed =
                    self.routes.get(&address).map_or(Routed::Nowhere, |to| Routed::To(to.to_string()));
                Answer::Seen { server: node.to_string(), routed }
            }
            ProviderCall::Assign { .. } => {
                self.routes.extend((!is_ignored).then_some((address, node)));
                Answer::Moving(Progress::Running(String::new()))
            }
            ProviderCall::Poll { .. } => Answer::Moving(Progress::Done),
        };
        let error = CarrierError::new(ERRORS[self.rng.below(4) as usize], "");
        if self.process(node, pid).is_some() {
            let outcome = if fails { Err(error) } else { Ok(answer) };
            self.push(node, 3, MS, Event::CarrierAnswered { id, name, outcome });
        }
    }

    /// At the end of a run, the address is routed to its holder, and the status says so.
    pub(super) fn check_route(&self, vip: &VipStatus, address: IpAddr, holder: NodeId) -> Result<(), String> {
        let routed = self.routes.get(&address);
        if vip.via.has_provider() && (routed, vip.carrier_state) != (Some(&holder), CarrierState::Here) {
            return Err(format!("at the end the provider routes to {routed:?}: {vip:?}"));
        }
        Ok(())
    }
}
