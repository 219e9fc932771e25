//! The record of each replicated service. It keeps one promise: every node in sync has every acknowledged write.
//!
//! [`crate::cluster`] has the rules by which the holder changes it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sfha_proto::replication::CopyTask;
use sfha_proto::{ErrorCode, Failure};

use super::ClusterState;
use crate::config::replicas::{MIN_NODES, Replicas};
use crate::config::resources::Service;
use crate::config::volume::{self, Size, Volume};
use crate::ids::NodeId;
use crate::refusal::{already, invalid, not_found};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The version of the state at its last change.
    pub version: u64,
    /// Rises with each promotion.
    pub generation: u64,
    pub primary: NodeId,
    pub in_sync: BTreeSet<NodeId>,
    /// The identity of the data; `None`: that of the next primary.
    pub data_id: Option<String>,
    /// Nodes whose data may be moved aside. An operator has agreed to that, until they are in sync or, if
    /// they are in `async`, follow.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub replace: BTreeSet<NodeId>,
    /// Nodes that were in sync since the last accepted loss, and until when, in seconds since 1970.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stale_since: Vec<(NodeId, i64)>,
    /// A position that all nodes in sync have had on disk. A copy below it has gone back in time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub floor: Option<u64>,
    /// At most one for each replica.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub requests: Vec<Request>,
}

/// What an operator has asked of a replica. The primary removes it once that node reports it as done.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// The version of the state that added it.
    pub id: u64,
    pub node: NodeId,
    pub task: CopyTask,
}

impl Record {
    /// Only that node has the data.
    #[must_use]
    pub fn only(node: NodeId) -> Self {
        let (replace, stale_since) = Default::default();
        Self {
            version: 0,
            generation: 0,
            primary: node,
            in_sync: [node].into(),
            data_id: None,
            replace,
            stale_since,
            floor: None,
            requests: Vec::new(),
        }
    }

    #[must_use]
    pub fn request(&self, node: NodeId) -> Option<&Request> {
        self.requests.iter().find(|request| request.node == node)
    }

    /// An operator has agreed that the data of the node is moved aside.
    #[must_use]
    pub fn may_replace(&self, node: NodeId) -> bool {
        self.replace.contains(&node) || self.request(node).is_some_and(|it| it.task == CopyTask::Rebuild)
    }

    /// Whether the node may have acknowledged writes that the primary lacks. The promise only covers nodes that have
    /// been in sync under this record.
    #[must_use]
    pub fn must_keep(&self, node: NodeId) -> bool {
        let is_covered = self.in_sync.contains(&node) || self.stale_since.iter().any(|(id, _)| *id == node);
        !is_covered || self.may_replace(node)
    }
}

/// A removed service whose driver has to undo its settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Retired {
    pub service: Service,
    pub record: Record,
    /// The nodes on which it has not done so yet.
    pub nodes: BTreeSet<NodeId>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CopyCommand {
    /// The holder replaces the record of that `version`. Refused if it has changed meanwhile.
    Record(Record),
    /// An operator declares the data of this node to be the service's.
    AcceptLoss(NodeId),
    /// An operator has this replica restarted or rebuilt, in place of any earlier request.
    Ask(NodeId, CopyTask),
    /// Records the primary of a service that is about to be removed.
    /// This is a separate command, as in the previous release.
    RememberPrimary,
    /// Changes nothing. Its sender learns from the acknowledgements that the removal of the service is on disk.
    ConfirmRemoval,
    /// The driver has undone its settings on this node.
    Released(NodeId),
}

impl ClusterState {
    #[must_use]
    pub fn replicas_of(&self, name: &str) -> Option<&Replicas> {
        self.services.get(name)?.replicas.as_deref()
    }

    #[must_use]
    pub fn is_replicated(&self, name: &str) -> bool {
        self.replicas_of(name).is_some()
    }

    #[must_use]
    pub fn is_database(&self, name: &str) -> bool {
        self.services.get(name).is_some_and(Service::is_database)
    }

    #[must_use]
    pub fn volume_of(&self, name: &str) -> Option<&Volume> {
        self.services.get(name)?.volume()
    }

    #[must_use]
    pub fn is_in_sync(&self, name: &str, node: NodeId) -> bool {
        self.copies.get(name).is_some_and(|record| record.in_sync.contains(&node))
    }

    /// `replicas.async` names the node.
    #[must_use]
    pub fn is_async(&self, name: &str, node: NodeId) -> bool {
        let both = self.services.get(name).zip(self.nodes.get(&node));
        both.is_some_and(|(service, node)| service.async_nodes().contains(&node.name))
    }

    /// The nodes that are to have a copy.
    pub fn data_nodes<'a>(&'a self, name: &'a str) -> impl Iterator<Item = NodeId> + 'a {
        self.nodes.keys().copied().filter(move |node| self.allows(name, *node))
    }

    pub(super) fn change_copies(&mut self, name: &str, command: &CopyCommand) -> Result<(), Failure> {
        let old = self.copies.get(name);
        let record = match command {
            CopyCommand::ConfirmRemoval | CopyCommand::Released(_) => {
                let retired = self.retired.get_mut(name).ok_or_else(|| not_found("service", name))?;
                retired.nodes.retain(|node| *command != CopyCommand::Released(*node));
                return Ok(());
            }
            _ if !self.is_replicated(name) => return Err(invalid("name", name, "not-replicated")),
            CopyCommand::RememberPrimary => {
                self.last_primaries.extend(old.map(|record| (name.to_owned(), record.primary)));
                return Ok(());
            }
            CopyCommand::Record(record) if record.version != old.map_or(0, |old| old.version) => {
                return Err(ErrorCode::ConfigChanged.into());
            }
            CopyCommand::Record(record) => record.clone(),
            CopyCommand::AcceptLoss(node) | CopyCommand::Ask(node, _) if !self.allows(name, *node) => {
                return Err(Failure::new(ErrorCode::NoCandidate).with("resource", name).with("what", "only"));
            }
            CopyCommand::AcceptLoss(node) => {
                self.check_unmaintained(name)?;
                let generation = old.map_or(0, |old| old.generation + 1);
                Record { generation, replace: self.data_nodes(name).collect(), ..Record::only(*node) }
            }
            CopyCommand::Ask(node, task) => {
                self.check_unmaintained(name)?;
                let mut record = old.ok_or_else(|| invalid("name", name, "no-primary"))?.clone();
                if record.primary == *node {
                    return Err(already("is-primary"));
                }
                record.requests.retain(|request| request.node != *node);
                record.requests.push(Request { id: self.version + 1, node: *node, task: task.clone() });
                record
            }
        };
        self.set_record(name, record);
        Ok(())
    }

    pub(super) fn grow_volume(&mut self, name: &str, size: Size) -> Result<(), Failure> {
        let old = self.volume_of(name).ok_or_else(|| invalid("name", name, "no-volume"))?;
        if size < old.size {
            return Err(invalid("size", &size.to_string(), "volume-shrinks"));
        }
        let volume = Volume { size, ..old.clone() };
        volume.check(&self.services[name].unit)?;
        if let Some(replicas) = self.services.get_mut(name).and_then(|it| it.replicas.as_mut()) {
            replicas.volume = volume;
        }
        self.revision += 1;
        Ok(())
    }

    fn set_record(&mut self, name: &str, mut record: Record) {
        record.version = self.version + 1;
        record
            .requests
            .retain(|it| it.node != record.primary && self.data_nodes(name).any(|node| node == it.node));
        record.replace.retain(|node| !record.in_sync.contains(node));
        record
            .stale_since
            .retain(|(node, _)| !record.in_sync.contains(node) && self.nodes.contains_key(node));
        self.copies.insert(name.to_owned(), record);
    }

    /// Checks the services against those `before`, and gives new ones their record. `may_replace`: an operator has agreed
    /// that the data of their other nodes is moved aside.
    pub(super) fn adopt_copies(&mut self, before: &Self, may_replace: bool) -> Result<(), Failure> {
        let kind =
            |service: &Service| Some((service.unit.clone(), service.replicas.as_ref()?.driver.clone()));
        let mut new = BTreeMap::new();
        for (name, service) in &self.services {
            let old = before.services.get(name);
            // Under another name or without its driver, it would start without its record.
            let is_renamed = before
                .services
                .iter()
                .any(|(other, it)| other != name && it.replicas.is_some() && it.unit == service.unit);
            if is_renamed || old.is_some_and(|old| kind(old) != kind(service)) {
                return Err(invalid("replicas", name, "replicas-changed"));
            }
            // Some node still has these folders mounted, and may be about to replace them.
            let is_taken = |(other, it): (&String, &Retired)| {
                let folders = it.service.replicated_folders().iter().chain(service.replicated_folders());
                it.service.volume().is_some()
                    && (other == name
                        || it.service.unit == service.unit
                        || volume::check_apart(folders).is_err())
            };
            if old != Some(service) && before.retired.iter().any(is_taken) {
                return Err(invalid("name", name, "volume-releasing"));
            }
            let Some(replicas) = service.replicas.as_ref().filter(|_| old != Some(service)) else { continue };
            replicas.check(service)?;
            let mut folders = old.into_iter().flat_map(Service::replicated_folders);
            if let Some(dropped) = folders.find(|it| !service.replicated_folders().contains(it)) {
                return Err(invalid("folders", dropped, "volume-dropped"));
            }
            if old.and_then(Service::volume).is_some_and(|old| replicas.volume.size < old.size) {
                return Err(invalid("size", &replicas.volume.size.to_string(), "volume-shrinks"));
            }
            if !(1..=self.data_nodes(name).count()).contains(&replicas.min_copies) {
                return Err(invalid("min_copies", &replicas.min_copies.to_string(), "min-copies"));
            }
            self.check_async(name, replicas, &before.removed_but_named())?;
            if old.is_none() {
                new.extend(
                    self.first_record(name, replicas, may_replace)?.map(|record| (name.clone(), record)),
                );
            } else if before.has_current_copy(name) && !self.has_current_copy(name) {
                return Err(invalid("only", name, "last-copy"));
            }
        }
        volume::check_apart(self.services.values().flat_map(Service::replicated_folders))?;
        self.check_docker()?;
        for (name, record) in new {
            self.last_primaries.remove(&name);
            self.set_record(&name, record);
        }
        for name in before.copies.keys() {
            if !self.services.contains_key(name) {
                self.retired.extend(before.as_retired(name));
                self.leave_vips_with_docker(name);
            }
        }
        Ok(())
    }

    fn check_async(&self, name: &str, replicas: &Replicas, removed: &[String]) -> Result<(), Failure> {
        for node in &replicas.async_nodes {
            match self.node_id(node) {
                None if !removed.contains(node) => return Err(invalid("async", node, "unknown-node")),
                Some(id) if !self.allows(name, id) => return Err(invalid("async", node, "async")),
                _ => {}
            }
        }
        if self.data_nodes(name).filter(|node| !self.is_async(name, *node)).count() < replicas.min_copies {
            return Err(invalid("async", &replicas.async_nodes.join(", "), "async"));
        }
        Ok(())
    }

    fn first_record(
        &self,
        name: &str,
        replicas: &Replicas,
        may_replace: bool,
    ) -> Result<Option<Record>, Failure> {
        if self.nodes.len() < MIN_NODES {
            return Err(Failure::new(ErrorCode::NeedsThreeNodes).with("name", name));
        }
        if replicas.source.is_none() && !replicas.driver.is_built_in() {
            return Ok(None);
        }
        let source = replicas.source.as_deref().unwrap_or(name);
        let node = replicas.source.as_ref().and_then(|source| self.node_id(source));
        let node = node
            .filter(|node| self.allows(name, *node))
            .ok_or_else(|| invalid("source", source, "source"))?;
        if let Some(last) = self.last_primaries.get(name).filter(|last| **last != node && !may_replace) {
            return Err(invalid("source", source, "source-is-old")
                .with("name", name)
                .with("node", self.node_name(*last)));
        }
        Ok(Some(Record {
            replace: self.data_nodes(name).filter(|_| may_replace).collect(),
            ..Record::only(node)
        }))
    }

    pub(super) fn has_current_copy(&self, name: &str) -> bool {
        self.data_nodes(name).any(|node| self.is_in_sync(name, node))
    }

    pub(super) fn as_retired(&self, name: &str) -> Option<(String, Retired)> {
        self.replicas_of(name).filter(|replicas| replicas.driver.is_built_in())?;
        let (service, record) = (self.services.get(name)?.clone(), self.copies.get(name)?.clone());
        Some((name.to_owned(), Retired { service, record, nodes: self.data_nodes(name).collect() }))
    }

    /// Refuses the removal of a node that alone has the last writes of a service.
    pub(super) fn check_not_last_copy(&self, node: NodeId) -> Result<(), Failure> {
        let is_last = |name: &&String| self.nodes.keys().filter(|id| self.is_in_sync(name, **id)).eq([&node]);
        self.copies
            .keys()
            .find(is_last)
            .map_or(Ok(()), |_| Err(invalid("node", &self.node_name(node), "last-copy")))
    }

    /// A state from a backup does not know who has the last writes. Each service then waits for an operator.
    pub fn distrust_copies(&mut self) {
        // A restore that has long ended must not run again.
        self.operations.clear();
        for record in self.copies.values_mut() {
            record.in_sync.clear();
            record.replace.clear();
            record.requests.clear();
            record.stale_since.clear();
        }
    }

    pub(super) fn tidy_copies(&mut self) {
        self.copies.retain(|name, _| self.services.contains_key(name));
        self.last_primaries.retain(|name, node| {
            *node = self.copies.get(name).map_or(*node, |record| record.primary);
            self.nodes.contains_key(node)
        });
        self.retired.retain(|name, retired| {
            retired.nodes.retain(|node| self.nodes.contains_key(node));
            let is_back = |(other, it): (&String, &Service)| other == name || it.unit == retired.service.unit;
            !retired.nodes.is_empty() && !self.services.iter().any(is_back)
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_copy_that_has_been_in_sync_may_drop_its_extra_writes() {
        let record = Record { stale_since: vec![(2, 0), (3, 0)], replace: [3].into(), ..Record::only(1) };
        assert_eq!([1, 2, 3, 4].map(|node| record.must_keep(node)), [false, false, true, true]);
    }
}
