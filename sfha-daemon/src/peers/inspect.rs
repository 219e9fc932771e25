//! Questions that only one node can answer.

use std::net::IpAddr;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};
use sfha_core::config::replicas::Replicas;
use sfha_core::config::resources::Service;
use sfha_core::refusal::not_found;
use sfha_core::state::secrets::replication_password;
use sfha_core::{ClusterState, NodeId};
use sfha_proto::{ErrorCode, Failure, Secret, secret};
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::api::Request;
use super::client::{self, Server};
use super::limits::{MAX_BURST, REFILL_INTERVAL};
use crate::actuators::compose::{Project, built_images};
use crate::actuators::{dockerd, driver, probes};
use crate::inspect::log::{Range, Subject};
use crate::inspect::{self, Task, addresses};
use crate::io::docker::images::{self, Image};
use crate::io::systemd::Systemd;
use crate::io::wireguard::PrivateKey;
use crate::storage::files;
use crate::storage::store::Node;

const OPEN_TIMEOUT: Duration = Duration::from_secs(4);

/// A question for one node.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Question {
    /// The answer is the `ServiceLog` of the service with this name.
    Log(String, Range),
    /// The answer is the list of that service's containers.
    Containers(String),
    /// An operator is about to start or restart this service, which approves its files.
    /// The answer is why that service would not start again, if its node can tell.
    Restart(String),
    /// The answer is the images of a snapshot that only nodes can provide, each with its name.
    BuiltImages {
        /// The service that has the volume.
        volume: String,
        /// As `sfha volume list` names it.
        snapshot: String,
    },
    /// The answer is whether the node's Docker lacks this image. A node whose Docker does not answer cannot tell.
    LacksImage(Box<Image>),
    /// The answer is the [`Survey`](dockerd::Survey) of the node's Docker, for containers with these needs.
    Docker(Box<dockerd::Needs>),
    /// The answer is the error of a health check with this target, if it fails.
    Check {
        /// A URL may hold a password.
        #[serde(serialize_with = "secret::reveal")]
        target: Secret<String>,
        /// The check that gives the other settings.
        name: Option<String>,
        /// Replaces that check's timeout.
        timeout_ms: Option<u64>,
    },
    /// The answer is the reason why a built-in driver could not take this database server over, if there is one.
    Database {
        /// The unit of the server.
        unit: String,
        /// The driver and its options.
        replicas: Box<Replicas>,
    },
    /// The answer is why the node could not serve such a VIP, if it could not.
    Address {
        /// Without its prefix length.
        ip: IpAddr,
        /// `None`: the one in its network.
        interface: Option<String>,
        /// The VIP has another address so far.
        is_new: bool,
    },
}

impl Question {
    pub(crate) async fn answer(self, here: &Node, state: &ClusterState) -> Result<Box<RawValue>, Failure> {
        let service =
            |name: &str| state.services.get(name).cloned().ok_or_else(|| not_found("service", name));
        let task = match self {
            Self::Log(name, range) => {
                let subject = Subject {
                    node: state.node_name(here.me),
                    service: Box::new(service(&name)?),
                    replication_password: replication_password(here.secret.own().reveal(), &name)
                        .to_string()
                        .into(),
                    name,
                };
                Task::Log(subject, range)
            }
            Self::Containers(name) => Task::Containers { unit: service(&name)?.unit },
            Self::Restart(name) => {
                let service = service(&name)?;
                let Some(project) = Project::of(&service.unit) else { return encoded(&None::<Failure>) };
                let files = state.files_of(&name);
                let obstacle = project.check_restart(files.volume.is_some()).await.err();
                if obstacle.is_none() {
                    project.approve(&name, &files).await;
                }
                return encoded(&obstacle);
            }
            Self::BuiltImages { volume, snapshot } => {
                let state = state.clone();
                return encoded(
                    &files::off_loop(move || Ok(built_images(&state, &volume, &snapshot))).await?,
                );
            }
            Self::LacksImage(image) => return encoded(&matches!(images::find(&image).await, Ok(None))),
            Self::Docker(needs) => return encoded(&dockerd::survey(&needs, state).await?),
            Self::Check { target, name, timeout_ms } => {
                let old = name.and_then(|it| state.checks.get(&it));
                let check = sfha_config::settings::with_target(old, target.reveal(), None)?;
                let limit =
                    Duration::from_millis(timeout_ms.unwrap_or(check.timeout_ms)).min(inspect::TIMEOUT);
                return encoded(&probes::once(&check.probe, limit).await.err());
            }
            Self::Database { unit, replicas } => {
                let own = state
                    .nodes
                    .get(&here.me)
                    .filter(|_| replicas.driver.is_built_in())
                    .ok_or(ErrorCode::NotFound)?;
                replicas.check(&Service::new(&unit))?;
                return encoded(&driver::check(&unit, &replicas, own.address).await.err());
            }
            Self::Address { ip, interface, is_new } => {
                return encoded(&addresses::obstacle(ip, interface, is_new).await);
            }
        };
        task.run(&Systemd::default()).await
    }

    pub(crate) async fn send<T: DeserializeOwned>(
        self,
        state: &ClusterState,
        key: &PrivateKey,
        to: NodeId,
    ) -> Result<T, Failure> {
        let node = state.nodes.get(&to).ok_or(ErrorCode::NotFound)?;
        tokio::time::timeout(inspect::TIMEOUT, pace()).await.map_err(|_| client::timed_out())?;
        let (server, deadline) = (Server::node(node), Instant::now() + OPEN_TIMEOUT);
        let mut connection = server.open(key, deadline).await.map_err(|_| silent(&node.name))?;
        connection.ask(&Request::Inspect(self), deadline + inspect::TIMEOUT).await
    }
}

fn encoded(answer: &impl Serialize) -> Result<Box<RawValue>, Failure> {
    to_raw_value(answer).map_err(|error| crate::error::internal("encode", &error))
}

/// The daemon of that node does not answer.
pub(crate) fn silent(node: &str) -> Failure {
    Failure::new(ErrorCode::Unreachable).with("kind", "daemon").with("name", node)
}

/// However many consoles ask, half of the connections that another node accepts from this one are left for the cluster.
async fn pace() {
    static BOOKED_UNTIL: Mutex<Option<Instant>> = Mutex::const_new(None);
    let mut booked = BOOKED_UNTIL.lock().await;
    let now = Instant::now();
    let until = booked.unwrap_or(now).max(now) + 2 * REFILL_INTERVAL;
    tokio::time::sleep((until - now).saturating_sub(MAX_BURST * REFILL_INTERVAL)).await;
    *booked = Some(until);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peers::limits::Waiting;

    #[tokio::test(start_paused = true)]
    async fn questions_leave_room_for_other_connections() {
        let mut server = Waiting::default();
        for _ in 0..100 {
            pace().await;
            assert!((0..2).all(|_| server.add([10, 0, 0, 1].into(), Instant::now()).is_some()));
        }
    }
}
