//! A server in memory, which answers in the place of Docker and of the other nodes.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use sfha_config::settings::add_service;
use sfha_core::config::compose;
use sfha_core::config::replicas::{Driver, Replicas};
use sfha_core::config::resources::Service;
use sfha_core::config::volume::Size;
use sfha_core::state::Node;
use sfha_core::state::sharing::{Limits, Paths};
use sfha_core::{ClusterState, Command};
use sfha_proto::inspect::Found;
use sfha_proto::message::ServiceChecked;
use sfha_proto::protect::{LeftKind, ProtectParams, ProtectPlan};
use sfha_proto::replication::DriverProblem;
use sfha_proto::status::ClusterStatus;
use sfha_proto::volume::{FolderUsers, VolumePlan};
use sfha_proto::{ErrorCode, Failure};

use crate::actuators::compose::Data;
use crate::control::protect::facts::{Facts, ProjectFacts};
use crate::control::protect::plan::{NewService, Plan, check_node, plan};
use crate::control::protect::refusal::{Refusal, needed_bytes};
use crate::control::protect::{findings, projects};

pub const GIB: u64 = 1 << 30;

/// `node1` of three nodes. It has a disk at `/mnt/disk`.
pub struct Server {
    pub state: ClusterState,
    pub status: ClusterStatus,
    pub found: Found,
    pub wishes: ProtectParams,
    /// The running projects, as [`project`] reads them.
    pub projects: Vec<String>,
    /// The projects that Compose or Docker refuses, by their folders.
    pub unreadable: BTreeMap<&'static str, Failure>,
    /// The services that the examination refuses, by their folders.
    pub refused: BTreeMap<&'static str, Failure>,
    /// The bytes in each folder that is not empty.
    pub bytes: BTreeMap<&'static str, u64>,
    pub users: Vec<FolderUsers>,
    /// The free bytes of `node2`, or why it cannot tell.
    pub room: Result<u64, Failure>,
}

impl Server {
    pub fn with(projects: &[&str]) -> Self {
        let node = |id: u8| Node::new(format!("node{id}"), [10, 0, 0, id].into());
        let mut state = ClusterState::new("prod", "lan", None, node(1));
        state.nodes.extend([(2, node(2)), (3, node(3))]);
        let fixture = include_str!("../../../../../sfha-tui/tests/fixtures/healthy.json");
        let status: ClusterStatus = serde_json::from_str(fixture).unwrap();
        Self {
            state,
            status: ClusterStatus { node: "node1".into(), vips: Vec::new(), services: Vec::new(), ..status },
            found: Found { lan_address: Some("10.0.0.200/24".into()), ..Found::default() },
            wishes: ProtectParams::default(),
            projects: projects.iter().map(ToString::to_string).collect(),
            unreadable: BTreeMap::new(),
            refused: BTreeMap::new(),
            bytes: BTreeMap::new(),
            users: Vec::new(),
            room: Ok(u64::MAX),
        }
    }

    /// Adds a VIP that works on this node.
    pub fn add_vip(&mut self, name: &str) {
        let address = format!("10.0.0.{}/24", 100 + self.state.vips.len()).parse().unwrap();
        self.state.apply(&Command::AddVip { name: name.into(), address, interface: None }).unwrap();
        self.report_new_resources();
    }

    /// Adds a service without a volume, which runs on this node.
    pub fn add_service(&mut self, name: &str, unit: &str, with: &str) {
        let service = Box::new(Service { with: words(with), ..Service::new(unit) });
        self.state.apply(&Command::AddService { name: name.into(), service, check: None }).unwrap();
        self.report_new_resources();
    }

    fn report_new_resources(&mut self) {
        for (name, vip) in &self.state.vips {
            if self.status.vips.iter().all(|it| it.name != *name) {
                let vip =
                    json!({"name": name, "address": vip.address, "state": "active", "ready_on": ["node1"]});
                self.status.vips.push(serde_json::from_value(vip).unwrap());
            }
        }
        for (name, Service { unit, .. }) in &self.state.services {
            if self.status.services.iter().all(|it| it.name != *name) {
                let service =
                    json!({"name": name, "unit": unit, "state": "active", "holder": "node1", "failures": 0});
                self.status.services.push(serde_json::from_value(service).unwrap());
            }
        }
    }

    pub fn facts(&self) -> Facts {
        let mut all =
            BTreeMap::from_iter(self.projects.iter().map(|it| project(it)).map(|it| (it.folder.clone(), it)));
        let running = BTreeSet::from_iter(all.keys().cloned());
        let names_of = |service: &Service| {
            let own = all.values().filter(|it| compose::unit(&it.folder).as_ref() == Some(&service.unit));
            own.flat_map(|it| it.data.container_names.clone()).collect()
        };
        let container_names =
            self.state.services.iter().map(|(name, it)| (name.clone(), names_of(it))).collect();
        let read = |folder: &str| match self.unreadable.get(folder) {
            Some(failure) => (folder.to_owned(), Err(failure.clone())),
            None => (folder.to_owned(), Ok(all.remove(folder).unwrap_or_else(|| project(folder)))),
        };
        Facts {
            status: self.status.clone(),
            found: self.found.clone(),
            projects: projects::wanted(&self.state, &running, &self.wishes).into_iter().map(read).collect(),
            running,
            container_names,
            containers_without_project: Vec::new(),
            jobs: Vec::new(),
            refusals: Vec::new(),
        }
    }

    /// Takes the steps of `protect::run`, and then has all new services run here.
    pub fn protect(&mut self) -> Result<ProtectPlan, Failure> {
        check_node(&self.state, 1)?;
        let mut facts = self.facts();
        loop {
            let mut plan = plan(&self.state, &facts, &self.wishes)?;
            if plan.services.is_empty() {
                return Ok(plan.shown);
            }
            match self.examine(&mut plan) {
                Err(refusal) => facts.refusals.push(refusal),
                Ok(()) => {
                    self.state = plan.next;
                    self.report_new_resources();
                    return Ok(plan.shown);
                }
            }
        }
    }

    fn examine(&self, plan: &mut Plan<'_>) -> Result<(), Refusal> {
        let mut found = Vec::new();
        for service in &plan.services {
            found.push(self.add(&mut plan.next, service).map_err(|it| Refusal::about(&service.folder, it))?);
        }
        findings::complete(plan, &found, &self.status, &self.wishes)?;
        match self.room.clone() {
            Ok(room) if room >= needed_bytes(&found) => Ok(()),
            answer => Err(Refusal::of_room(answer.err().unwrap_or_else(disk_full), &found, &self.wishes)),
        }
    }

    /// Stands in for `new_service::plan`, and applies its command.
    fn add(&self, next: &mut ClusterState, new: &NewService<'_>) -> Result<ServiceChecked, Failure> {
        if let Some(failure) = self.refused.get(new.folder.as_str()) {
            return Err(failure.clone());
        }
        let (mut params, mut found) = (new.params.clone(), ServiceChecked::default());
        let asked = params.replicate.unwrap();
        let (mut service, mut folders) = (Service::new(&params.unit), asked.folders);
        if let Some(ProjectFacts { folder, data, .. }) = new.project {
            let excluded = params.settings.exclude.as_deref().unwrap();
            let limits = Limits { state: next, mounts: &data.mounts, excluded };
            (folders, found.local_data) = (limits.folders(&data.paths), limits.left_behind(&data.paths));
            found.lenders.extend(next.lenders(&data.paths).map(|(name, _)| name.clone()));
            params.settings.with.get_or_insert_default().extend(found.lenders.clone());
            service.unit = compose::unit(folder).unwrap();
        }
        if !folders.is_empty() {
            let bytes = |folder: &String| self.bytes.get(folder.as_str()).copied().unwrap_or_default();
            let size = asked.size_bytes.map_or(Size::with_margin(folders.iter().map(bytes).sum()), Size);
            found.volume = Some(VolumePlan {
                folders: folders.iter().map(|it| (it.clone(), bytes(it))).collect(),
                size_bytes: size.0,
                users: self.users.iter().filter(|it| folders.contains(&it.folder)).cloned().collect(),
                ..VolumePlan::default()
            });
            let mut replicas = Replicas { source: Some("node1".into()), ..Replicas::new(Driver::Volume) };
            (replicas.volume.folders, replicas.volume.size) = (folders, size);
            service.replicas = Some(Box::new(replicas));
        }
        next.apply(&add_service(&params.name, service, None, params.settings)?).map(|()| found)
    }
}

pub fn disk_full() -> Failure {
    Failure::new(ErrorCode::VolumeFailed)
        .with("node", "node2")
        .with("problem", DriverProblem::DiskFull.as_str())
}

pub fn words(text: &str) -> Vec<String> {
    text.split_whitespace().map(str::to_owned).collect()
}

/// Reads a project from its folder, the paths that it writes, and any of `read:PATH`, `node:PATH`, `device:PATH`,
/// `port:PORT` and `joins:CONTAINER`. Its one container has the name of its folder.
fn project(text: &str) -> ProjectFacts {
    let mut words = text.split_whitespace();
    let folder = words.next().unwrap().to_owned();
    let container = folder.rsplit('/').next().unwrap().to_owned();
    let mut data = Data {
        paths: Paths { folder: folder.clone(), ..Paths::default() },
        mounts: vec!["/".into(), "/mnt/disk".into()],
        container_names: [container.clone()].into(),
        ..Data::default()
    };
    let (mut ports, mut devices) = (Vec::new(), Vec::new());
    for word in words {
        match word.split_once(':') {
            None => data.paths.written.push(word.into()),
            Some(("read", path)) => data.paths.read.push(path.into()),
            Some(("node", path)) => data.of_node.push(path.into()),
            Some(("device", path)) => devices.push((LeftKind::Device, path.into())),
            Some(("port", port)) => ports.push(port.parse().unwrap()),
            Some(("joins", name)) => data.joined.extend([name.to_owned()]),
            Some(_) => panic!("{word}"),
        }
    }
    ProjectFacts { folder, data, containers: vec![container], ports, devices }
}
