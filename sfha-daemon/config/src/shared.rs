//! The part of the configuration that is the same on all nodes, as entries that can be compared individually.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use sfha_core::config::alerts::AlertSettings;
use sfha_core::config::fencing_settings::FencingSettings;
use sfha_core::config::provider::Providers;
use sfha_core::config::qdevice::Qdevice;
use sfha_core::config::resources::{Configured, Constraint, HealthCheck, Policy, Service, Vip};

/// The shared configuration.
///
/// It has the same content as [`Configured`], but VIPs and services have their own checks, and references to unknown
/// resources are removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Shared {
    pub failback: bool,
    pub vips: BTreeMap<String, Vip>,
    /// The VIPs' own checks, by VIP.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub vip_checks: BTreeMap<String, HealthCheck>,
    pub services: BTreeMap<String, Managed>,
    pub checks: BTreeMap<String, HealthCheck>,
    /// Their order has no meaning.
    pub constraints: BTreeSet<Constraint>,
    /// Without secrets.
    #[serde(default)]
    pub stonith: FencingSettings,
    #[serde(default, skip_serializing_if = "Providers::is_empty")]
    pub providers: Providers,
    #[serde(default, skip_serializing_if = "AlertSettings::is_default")]
    pub alerts: AlertSettings,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub qdevice: Option<Qdevice>,
}

impl Default for Shared {
    fn default() -> Self {
        Self::from(&Configured::default())
    }
}

/// A service and its own health check.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Managed {
    pub service: Service,
    pub check: Option<HealthCheck>,
}

impl From<&Configured> for Shared {
    fn from(configured: &Configured) -> Self {
        let own = |name: &str, check: &HealthCheck| check.service.as_deref() == Some(name);
        let of_vip = |name: &str, check: &HealthCheck| check.vip.as_deref() == Some(name);
        let managed = |(name, service): (&String, &Service)| {
            let check = configured.checks.get(name).filter(|check| own(name, check)).cloned();
            (name.clone(), Managed { service: service.clone(), check })
        };
        let services: BTreeMap<String, Managed> = configured.services.iter().map(managed).collect();
        let alone = |(name, check): &(&String, &HealthCheck)| {
            !own(name, check)
                && !of_vip(name, check)
                && check.service.as_ref().is_none_or(|service| configured.services.contains_key(service))
                && check.vip.as_ref().is_none_or(|vip| configured.vips.contains_key(vip))
        };
        let known = |constraint: &&Constraint| {
            let there =
                |name: &str| configured.vips.contains_key(name) || configured.services.contains_key(name);
            constraint.names().into_iter().all(there)
        };
        Self {
            failback: configured.policy.failback,
            vips: configured.vips.clone(),
            vip_checks: configured
                .checks
                .iter()
                .filter(|(name, check)| of_vip(name, check) && configured.vips.contains_key(*name))
                .map(|(name, check)| (name.clone(), check.clone()))
                .collect(),
            services,
            checks: configured
                .checks
                .iter()
                .filter(alone)
                .map(|(name, check)| (name.clone(), check.clone()))
                .collect(),
            constraints: configured.constraints.iter().filter(known).cloned().collect(),
            stonith: configured.stonith.clone(),
            providers: configured.providers.clone(),
            alerts: configured.alerts.clone(),
            qdevice: configured.qdevice.clone(),
        }
    }
}

impl From<&Shared> for Configured {
    fn from(shared: &Shared) -> Self {
        let mut checks = shared.checks.clone();
        checks.extend(shared.vip_checks.clone());
        for (name, managed) in &shared.services {
            if let Some(check) = &managed.check {
                checks.insert(name.clone(), check.clone());
            }
        }
        let services =
            shared.services.iter().map(|(name, managed)| (name.clone(), managed.service.clone())).collect();
        Self {
            policy: Policy { failback: shared.failback },
            vips: shared.vips.clone(),
            services,
            checks,
            constraints: shared.constraints.iter().cloned().collect(),
            stonith: shared.stonith.clone(),
            providers: shared.providers.clone(),
            alerts: shared.alerts.clone(),
            qdevice: shared.qdevice.clone(),
            certificate: None,
        }
    }
}

/// Identifies an entry.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Key {
    Failback,
    Qdevice,
    Vip(String),
    Service(String),
    Check(String),
    /// A constraint has no name and identifies itself.
    Constraint(Constraint),
    Stonith,
    Providers,
    Alerts,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Entry {
    Failback(bool),
    Qdevice(Qdevice),
    /// With its own check.
    Vip(Vip, Option<Box<HealthCheck>>),
    Service(Box<Managed>),
    Check(Box<HealthCheck>),
    Constraint(Constraint),
    /// Absent if all settings have their default value.
    Stonith(Box<FencingSettings>),
    /// Absent if there are none.
    Providers(Providers),
    /// Absent if all settings have their default value.
    Alerts(AlertSettings),
}

/// An entry that is added, removed or replaced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    pub key: Key,
    pub from: Option<Entry>,
    pub to: Option<Entry>,
}

impl Shared {
    #[must_use]
    pub fn entries(&self) -> BTreeMap<Key, Entry> {
        let mut entries = BTreeMap::from([(Key::Failback, Entry::Failback(self.failback))]);
        if let Some(qdevice) = &self.qdevice {
            entries.insert(Key::Qdevice, Entry::Qdevice(qdevice.clone()));
        }
        for (name, vip) in &self.vips {
            let check = self.vip_checks.get(name).cloned().map(Box::new);
            entries.insert(Key::Vip(name.clone()), Entry::Vip(vip.clone(), check));
        }
        for (name, managed) in &self.services {
            entries.insert(Key::Service(name.clone()), Entry::Service(Box::new(managed.clone())));
        }
        for (name, check) in &self.checks {
            entries.insert(Key::Check(name.clone()), Entry::Check(Box::new(check.clone())));
        }
        for constraint in &self.constraints {
            entries.insert(Key::Constraint(constraint.clone()), Entry::Constraint(constraint.clone()));
        }
        if !self.providers.is_empty() {
            entries.insert(Key::Providers, Entry::Providers(self.providers.clone()));
        }
        if !self.alerts.is_default() {
            entries.insert(Key::Alerts, Entry::Alerts(self.alerts.clone()));
        }
        if !self.stonith.is_default() {
            entries.insert(Key::Stonith, Entry::Stonith(Box::new(self.stonith.clone())));
        }
        entries
    }

    /// The changes that turn `self` into `other`.
    #[must_use]
    pub fn changes_to(&self, other: &Self) -> Vec<Change> {
        let (mut from, to) = (self.entries(), other.entries());
        let mut changes = Vec::new();
        for (key, entry) in to {
            let old = from.remove(&key);
            if old.as_ref() != Some(&entry) {
                changes.push(Change { key, from: old, to: Some(entry) });
            }
        }
        for (key, old) in from {
            let shorter = changes.iter().position(|change| change.is_shorter(&key));
            let to = shorter.and_then(|index| changes.remove(index).to);
            changes.push(Change { key, from: Some(old), to });
        }
        changes.sort_by(|a, b| a.key.cmp(&b.key));
        changes
    }

    pub fn apply(&mut self, change: &Change) {
        match (&change.key, &change.to) {
            (Key::Failback, to) => {
                self.failback = !matches!(to, Some(Entry::Failback(false)));
            }
            (Key::Stonith, Some(Entry::Stonith(settings))) => self.stonith = (**settings).clone(),
            (Key::Stonith, _) => self.stonith = FencingSettings::off(),
            (Key::Providers, Some(Entry::Providers(providers))) => self.providers.clone_from(providers),
            (Key::Providers, _) => self.providers.clear(),
            (Key::Alerts, Some(Entry::Alerts(settings))) => self.alerts.clone_from(settings),
            (Key::Alerts, _) => self.alerts = AlertSettings::default(),
            (Key::Qdevice, to) => {
                self.qdevice = match to {
                    Some(Entry::Qdevice(qdevice)) => Some(qdevice.clone()),
                    _ => None,
                };
            }
            (Key::Vip(name), Some(Entry::Vip(vip, check))) => {
                self.vips.insert(name.clone(), vip.clone());
                match check {
                    Some(check) => drop(self.vip_checks.insert(name.clone(), (**check).clone())),
                    None => drop(self.vip_checks.remove(name)),
                }
            }
            (Key::Service(name), Some(Entry::Service(managed))) => {
                self.services.insert(name.clone(), (**managed).clone());
            }
            (Key::Check(name), Some(Entry::Check(check))) => {
                self.checks.insert(name.clone(), (**check).clone());
            }
            (Key::Constraint(constraint), Some(Entry::Constraint(new))) => {
                self.constraints.remove(constraint);
                self.constraints.insert(new.clone());
            }
            (Key::Vip(name), _) => {
                self.vips.remove(name);
                self.vip_checks.remove(name);
            }
            (Key::Service(name), _) => drop(self.services.remove(name)),
            (Key::Check(name), _) => drop(self.checks.remove(name)),
            (Key::Constraint(constraint), _) => {
                self.constraints.remove(constraint);
            }
        }
    }
}

impl Change {
    /// Whether the change adds what is left of this group after some of its resources were removed.
    fn is_shorter(&self, group: &Key) -> bool {
        let (Key::Constraint(new), None, Key::Constraint(old)) = (&self.key, &self.from, group) else {
            return false;
        };
        if new.is_pair() || old.is_pair() {
            return false;
        }
        let (names, before) = (new.names(), old.names());
        if names.len() >= before.len() || !names.iter().all(|name| before.contains(name)) {
            return false;
        }
        let mut left = before.into_iter().filter(|name| !names.contains(name));
        left.try_fold(old.clone(), |rest, name| rest.without(name)).as_ref() == Some(new)
    }
}

#[cfg(test)]
mod tests;
