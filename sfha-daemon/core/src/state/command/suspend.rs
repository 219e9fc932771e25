//! Commands that stop one service, or leave one resource alone.

use std::collections::{BTreeMap, BTreeSet};

use sfha_proto::{ErrorCode, Failure};

use crate::config::resources::Constraint;
use crate::refusal::{already, not_found};
use crate::state::ClusterState;

impl ClusterState {
    pub(super) fn set_maintained(&mut self, name: &str, on: bool) -> Result<(), Failure> {
        if !self.vips.contains_key(name) && !self.services.contains_key(name) {
            return Err(not_found("resource", name));
        }
        if !set(&mut self.maintained, name, on) {
            return Err(already("maintenance"));
        }
        self.revision += 1;
        Ok(())
    }

    pub(super) fn set_stopped(&mut self, name: &str, stopped: bool) -> Result<(), Failure> {
        if !self.services.contains_key(name) {
            return Err(not_found("service", name));
        }
        self.check_unmaintained(name)?;
        if !set(&mut self.stopped, name, stopped) {
            return Err(already(if stopped { "stopped" } else { "started" }).with("name", name));
        }
        self.revision += 1;
        Ok(())
    }

    /// Resources in a maintenance of their own, and the services that these need; each with the one that it was set
    /// for. A file system must not be taken from under a database that is left alone.
    pub(crate) fn under_maintenance(&self) -> BTreeMap<String, String> {
        let mut found = BTreeMap::new();
        if self.maintained.is_empty() {
            return found;
        }
        let rules = self.rules();
        let mut next: Vec<(&String, &String)> = self.maintained.iter().map(|name| (name, name)).collect();
        while let Some((name, set_for)) = next.pop() {
            let set_for = if self.maintained.contains(name) { name } else { set_for };
            if found.insert(name.clone(), set_for.clone()).is_none() {
                for rule in &rules {
                    if let Constraint::Order { first, then } = rule
                        && then == name
                        && self.services.contains_key(first)
                    {
                        next.push((first, set_for));
                    }
                }
            }
        }
        found
    }

    /// Refuses to start, stop or move a resource in maintenance.
    pub(crate) fn check_unmaintained(&self, name: &str) -> Result<(), Failure> {
        match self.under_maintenance().remove(name) {
            _ if self.maintenance => Err(ErrorCode::Maintenance.into()),
            Some(by) => Err(Failure::new(ErrorCode::Maintenance).with("name", by)),
            None => Ok(()),
        }
    }

    pub(super) fn tidy_suspensions(&mut self) {
        self.stopped.retain(|name| self.services.contains_key(name));
        self.maintained.retain(|name| self.services.contains_key(name) || self.vips.contains_key(name));
    }
}

/// Returns whether that is a change.
fn set(names: &mut BTreeSet<String>, name: &str, is_in: bool) -> bool {
    if is_in { names.insert(name.to_owned()) } else { names.remove(name) }
}
