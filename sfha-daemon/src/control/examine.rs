//! Decides whether a change of the settings is accepted, whether it comes from a command, a file or a wizard.

use futures_util::future::join_all;
use sfha_config::Shared;
use sfha_core::config::resources::{Service, Vip};
use sfha_core::refusal::invalid;
use sfha_core::state::in_sync::CopyCommand;
use sfha_core::{ClusterState, Command};
use sfha_drivers::volume::Survey;
use sfha_proto::carrier::Via;
use sfha_proto::config::Change;
use sfha_proto::replication::DriverProblem;
use sfha_proto::status::ResourceProblem;
use sfha_proto::volume::{FolderUsers, VolumePlan};
use sfha_proto::{ErrorCode, Failure};

use super::inspect_requests::{ask, last_holder};
use super::{docker_nodes, group, volume_requests};
use crate::actuators::compose::Project;
use crate::actuators::ocf;
use crate::lifecycle::runtime::Runtime;
use crate::peers::inspect::Question;
use crate::peers::port_test::PortTest;

/// What a permitted command would do.
#[derive(Default)]
pub struct Examined {
    pub changes: Vec<Change>,
    /// One plan for each volume that imports folders.
    pub volumes: Vec<VolumePlan>,
    /// The replicated services that the command removes.
    removed: Vec<String>,
}

impl Examined {
    /// Records the primary of each replicated service that the command removes. Called before the command is proposed.
    pub async fn remember_primaries(&self, runtime: &Runtime) -> Result<(), Failure> {
        for service in self.removed.iter().cloned() {
            match runtime
                .core
                .propose(Command::Copies { service, command: CopyCommand::RememberPrimary })
                .await
            {
                // Another operator has removed the service meanwhile.
                Err(failure) if failure.code == ErrorCode::InvalidParameter => {}
                outcome => outcome?,
            }
        }
        Ok(())
    }

    pub fn folder_users(&self) -> Vec<FolderUsers> {
        self.volumes.iter().flat_map(|it| it.users.clone()).collect()
    }
}

/// Checks a command with the core, the OCF agents, Docker, the databases, the disks and the network, and changes
/// nothing. If the command adds one volume that the caller has already surveyed, the caller passes that `survey`.
pub async fn examine(
    runtime: &Runtime,
    now: &ClusterState,
    command: &Command,
    survey: Option<Survey>,
) -> Result<Examined, Failure> {
    let next = match now.after(command) {
        Err(failure) if failure.code == ErrorCode::AlreadySo => return Ok(Examined::default()),
        next => next?,
    };
    ocf::check_changed(&now.services, next.services.iter()).await?;
    for (name, new) in &next.vips {
        if let Some(old) = now.vips.get(name) {
            check_address(runtime, now, old, new).await?;
        }
    }
    let removed =
        Vec::from_iter(now.copies.keys().filter(|name| !next.services.contains_key(*name)).cloned());
    for name in &removed {
        volume_requests::check_removal(runtime, name).await?;
    }
    let mut volumes = Vec::new();
    for (name, service) in &next.services {
        if now.services.values().all(|it| it.unit != service.unit) {
            // With `service add`, the operator has been warned if another node has newer data, and has agreed.
            if !matches!(command, Command::AddService { .. }) {
                check_source(runtime, &next, name)?;
            }
            if !now.services.contains_key(name) {
                group::check(runtime, &next, name).await?;
            }
            check_new_service(runtime, service).await?;
            if service.is_docker() {
                docker_nodes::check(runtime, &next, name).await?;
            }
        }
        volumes.extend(volume_requests::check_change(runtime, name, now, &next, survey.as_ref()).await?);
    }
    let changes = Shared::from(&now.configured()).changes_to(&Shared::from(&next.configured()));
    Ok(Examined { changes: changes.iter().map(|it| it.report()).collect(), volumes, removed })
}

/// Examines a command, and has the cluster apply it.
pub async fn submit(runtime: &Runtime, command: Command) -> Result<(), Failure> {
    examine(runtime, &runtime.core.state(), &command, None).await?.remember_primaries(runtime).await?;
    runtime.core.propose(command).await
}

/// The node that has the newest data of a removed service. If an earlier release has removed
/// it, the state has no record, and the history is asked instead.
pub fn last_primary(runtime: &Runtime, name: &str) -> Option<String> {
    let state = runtime.core.state();
    state.last_primaries.get(name).map(|node| state.node_name(*node)).or_else(|| last_holder(runtime, name))
}

fn check_source(runtime: &Runtime, next: &ClusterState, name: &str) -> Result<(), Failure> {
    let Some(source) = next.copies.get(name).map(|it| next.node_name(it.primary)) else { return Ok(()) };
    match last_primary(runtime, name).filter(|it| *it != source) {
        Some(last) => Err(invalid("source", &source, "source-is-old").with("name", name).with("node", last)),
        None => Ok(()),
    }
}

async fn check_new_service(runtime: &Runtime, service: &Service) -> Result<(), Failure> {
    if let Some(project) = Project::of(&service.unit) {
        return project.check().await;
    }
    let Some(replicas) =
        service.replicas.as_ref().filter(|it| service.is_database() && it.driver.is_built_in())
    else {
        return Ok(());
    };
    let question = Question::Database { unit: service.unit.clone(), replicas: replicas.clone() };
    // Nothing can be told about a server that is stopped, or on a node that is older or away.
    if let Some(source) = &replicas.source
        && let Ok(Some::<DriverProblem>(problem)) = ask(runtime, source, question).await
        && problem != DriverProblem::NotRunning
    {
        return Err(not_replicable(&service.unit, &problem));
    }
    let test = PortTest { state: runtime.core.state(), me: runtime.node.me, key: runtime.key() };
    test.prove(service, &runtime.status().nodes).await
}

pub fn not_replicable(unit: &str, problem: &DriverProblem) -> Failure {
    Failure::new(ErrorCode::NotReplicable).with("name", unit).with("problem", problem.as_str())
}

/// Refuses to change a VIP so that no online node could serve it: a typo would take it down.
async fn check_address(runtime: &Runtime, now: &ClusterState, old: &Vip, new: &Vip) -> Result<(), Failure> {
    // An address that any VIP has already is not new: a file may swap the addresses of two VIPs.
    let ip = new.address.addr();
    let is_new = now.vips.values().all(|it| it.address.addr() != ip);
    if new.via != Via::Lan || !is_new && new.interface == old.interface {
        return Ok(());
    }
    let status = runtime.core.watch_status().borrow().clone();
    let nodes = status
        .nodes
        .iter()
        .filter(|it| it.daemon && !it.witness && (new.only.is_empty() || new.only.contains(&it.name)));
    let question = Question::Address { ip, interface: new.interface.clone(), is_new };
    let answers = join_all(nodes.map(|it| ask(runtime, &it.name, question.clone()))).await;
    let obstacles: Vec<Option<ResourceProblem>> =
        answers.into_iter().map(Result::unwrap_or_default).collect();
    if obstacles.contains(&Some(ResourceProblem::DuplicateAddress)) {
        return Err(invalid("address", &ip.to_string(), "address-answers"));
    }
    match &new.interface {
        _ if obstacles.is_empty() || obstacles.contains(&None) => Ok(()),
        Some(name) => Err(invalid("interface", name, "interface-nowhere")),
        None => Err(invalid("address", &ip.to_string(), "network-nowhere")),
    }
}
