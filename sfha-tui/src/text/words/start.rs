//! What has become of a VIP or a service that was just added or started.

use jiff::Timestamp;
use sfha_proto::replication::CopyState;
use sfha_proto::status::{
    ClusterStatus, ContainerProblem, ResourceProblem, ServiceState, ServiceStatus, VipState, VipStatus,
};

use super::{Tone, waiting};
use crate::text::t;

/// How far a new resource is, with the sentence for it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Start {
    Active(String),
    /// The service runs, but one of its containers does not work.
    Degraded(String),
    /// A node is starting it.
    UnderWay(String),
    /// No node tries to start it, and none has failed to.
    Waiting(String),
    Failed {
        why: String,
        remedy: String,
    },
}

impl Start {
    /// `None` if the cluster has no such resource.
    pub fn of(status: &ClusterStatus, name: &str, now: Timestamp) -> Option<Self> {
        if let Some(vip) = status.vips.iter().find(|vip| vip.name == name) {
            return Some(Self::of_vip(status, vip, now));
        }
        let service = status.services.iter().find(|service| service.name == name)?;
        Some(Self::of_service(status, service, now))
    }

    fn of_vip(status: &ClusterStatus, vip: &VipStatus, now: Timestamp) -> Self {
        let name = vip.name.as_str();
        let (tone, state) = super::vip(vip, status);
        let plain = || t!("concern-vip", name = name, state = state.as_str());
        match (vip.holder.as_deref(), super::vip_problem(vip)) {
            (Some(node), _) if tone == Tone::Good => Self::Active(t!("vip-runs", name = name, node = node)),
            _ if matches!(vip.state, VipState::Acquiring | VipState::Active) => Self::UnderWay(plain()),
            (_, Some(why)) => Self::Failed {
                why: t!("start-failed", name = name, why = why),
                remedy: t!(
                    "start-remedy-vip",
                    name = name,
                    problem = vip.problem.as_ref().map_or("none", ResourceProblem::as_str)
                ),
            },
            (_, None) => Self::Waiting(waiting::vip(vip, now).unwrap_or_else(plain)),
        }
    }

    fn of_service(status: &ClusterStatus, service: &ServiceStatus, now: Timestamp) -> Self {
        let (name, unit) = (service.name.as_str(), super::unit(service));
        let plain = || t!("concern-service", name = name, state = super::service_phrase(service, status));
        let mut able = status.nodes.iter().filter(|node| node.is_in_service()).peekable();
        let is_missing = able.peek().is_some() && able.all(|node| service.without_unit.contains(&node.name));
        let problem = match service.state {
            _ if is_missing => Some(ResourceProblem::NoSuchUnit),
            ServiceState::Failed => Some(service.problem.clone().unwrap_or(ResourceProblem::UnitFailed)),
            _ => service.problem.clone(),
        };
        // The service was found on a node that cannot stop it.
        let left = super::remains::sentences(service);
        match (&service.state, service.holder.as_deref(), problem) {
            (ServiceState::Active, Some(node), _) if !service.container_problems.is_empty() => {
                let why = super::service_problem(service).unwrap_or_default();
                if service.container_problems.values().any(ContainerProblem::has_not_started) {
                    let why = t!("start-partly", name = name, node = node, why = why);
                    return Self::Failed { why, remedy: t!("start-remedy-logs", name = name) };
                }
                Self::Degraded(t!("service-runs-degraded", name = name, node = node, why = why))
            }
            (ServiceState::Active, Some(node), _)
                if super::pending_checks(service, status).next().is_some() =>
            {
                Self::Active(t!("service-runs-unchecked", name = name, node = node))
            }
            (ServiceState::Active, Some(node), _) => {
                Self::Active(t!("service-runs", name = name, node = node))
            }
            _ if left.len() > 1 => Self::Failed { why: left[0].clone(), remedy: left[1..].join(" ") },
            (ServiceState::Starting, ..) => Self::UnderWay(plain()),
            (ServiceState::Stopped, ..)
                if service.copies.iter().any(|it| it.state == CopyState::Starting) =>
            {
                Self::UnderWay(t!("concern-service", name = name, state = t!("service-being-started")))
            }
            (_, _, Some(problem)) => Self::Failed {
                why: t!("start-failed", name = name, why = super::problem(&problem)),
                remedy: t!("start-remedy-service", name = name, unit = unit, problem = problem.as_str()),
            },
            _ => Self::Waiting(waiting::service(service, now).unwrap_or_else(plain)),
        }
    }

    pub fn sentence(self) -> (Tone, String) {
        match self {
            Self::Active(text) => (Tone::Good, text),
            Self::Degraded(text) | Self::UnderWay(text) | Self::Waiting(text) => (Tone::Warn, text),
            Self::Failed { why, remedy } => (Tone::Bad, format!("{why} {remedy}")),
        }
    }
}
