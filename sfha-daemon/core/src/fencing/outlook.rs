//! What happens to the resources of a lost node if something fails that its fencing depends on.

use sfha_proto::fencing::{FencingFailure, FencingOutlook};

use super::FencingView;
use crate::config::fencing_settings::{FencingSettings, Level};

/// Agents that ask the virtualisation host of the node, or its cluster.
const HYPERVISORS: [&str; 9] = [
    "fence_hyperv",
    "fence_kubevirt",
    "fence_ovirt",
    "fence_pve",
    "fence_rhevm",
    "fence_vbox",
    "fence_virsh",
    "fence_vmware",
    "fence_xenapi",
];

/// Agents that ask a management card in the machine, which has no power if the machine has none.
const CARDS: [&str; 9] = [
    "fence_amt",
    "fence_drac",
    "fence_idrac",
    "fence_ilo",
    "fence_imm",
    "fence_ipmilan",
    "fence_redfish",
    "fence_rsa",
    "fence_rsb",
];

/// What a level depends on. Levels with the same hypervisor or card fail together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Device<'a> {
    Hypervisor,
    Card,
    /// A device that does not depend on the machine, such as a power strip.
    Apart(&'a Level),
}

/// A node's fencing.
#[derive(Debug, Clone, Copy)]
pub struct Outlook<'a> {
    pub settings: &'a FencingSettings,
    pub node: &'a str,
    /// Time after a loss until the node's watchdog must have reset it, in milliseconds; `None` if it is not running, or
    /// proves nothing because both sides of a split keep quorum.
    pub watchdog_ms: Option<u64>,
}

impl<'a> Outlook<'a> {
    /// For each failure that concerns the node: the level that makes it harmless, if any does.
    #[must_use]
    pub fn all(self) -> Vec<FencingOutlook> {
        let levels = self.settings.levels_of(self.node);
        let devices = || levels.iter().flat_map(Level::devices);
        let has_device = devices().any(|device| self.device(device).is_some());
        let can_be_locked = devices().any(|device| self.is_proxmox(device));
        let failures = [
            Some(FencingFailure::Host),
            has_device.then_some(FencingFailure::Device),
            can_be_locked.then_some(FencingFailure::Lock),
        ];
        let outlook = |failure| {
            let works = |level: &&Level| level.devices().iter().all(|device| self.works(device, failure));
            let mut left = levels.iter().filter(works);
            // The watchdog counts in parallel to the other levels, which are usually faster.
            let watchdog = levels.contains(&Level::Watchdog).then_some(self.watchdog_ms).flatten();
            let by = left.find(|level| **level != Level::Watchdog);
            FencingOutlook {
                node: self.node.to_owned(),
                failure,
                freed_by: by.or(watchdog.map(|_| &Level::Watchdog)).map(Level::name),
                after_ms: watchdog.filter(|_| by.is_none()),
            }
        };
        failures.into_iter().flatten().map(outlook).collect()
    }

    /// Whether a device can prove the node off in spite of that failure.
    fn works(self, level: &Level, failure: FencingFailure) -> bool {
        let proves = match level {
            Level::Watchdog => return self.watchdog_ms.is_some(),
            Level::Webhook => self
                .settings
                .webhook
                .as_ref()
                .is_some_and(|webhook| webhook.status_url.is_some() || webhook.answer_is_proof),
            Level::Proxmox | Level::Agent(_) => true,
            // The devices of a group are asked one by one.
            Level::All(_) => false,
        };
        let survives = match failure {
            FencingFailure::Host => matches!(self.device(level), Some(Device::Apart(_))),
            // The first device, on which the others have to improve.
            FencingFailure::Device => {
                let levels = self.settings.levels_of(self.node).iter();
                let mut devices = levels.flat_map(Level::devices).filter_map(|device| self.device(device));
                self.device(level) != devices.next()
            }
            FencingFailure::Lock => !self.is_proxmox(level),
            _ => false,
        };
        proves && survives
    }

    /// `None` for the watchdog, and for a group.
    fn device(self, level: &'a Level) -> Option<Device<'a>> {
        match level {
            Level::Watchdog | Level::All(_) => None,
            Level::Proxmox => Some(Device::Hypervisor),
            Level::Webhook => Some(Device::Apart(level)),
            Level::Agent(name) => {
                let program = self.settings.agents.get(name).map_or(name.as_str(), |agent| &agent.program);
                let is = |names: &[&str]| names.iter().any(|name| program.starts_with(name));
                Some(match () {
                    () if is(&HYPERVISORS) => Device::Hypervisor,
                    () if is(&CARDS) => Device::Card,
                    () => Device::Apart(level),
                })
            }
        }
    }

    fn is_proxmox(self, level: &Level) -> bool {
        let agent = |name: &String| self.settings.agents.get(name).is_some_and(|a| a.program == "fence_pve");
        matches!(level, Level::Proxmox) || matches!(level, Level::Agent(name) if agent(name))
    }
}

impl FencingView<'_> {
    /// For every node, this one included; empty if takeovers do not wait for fencing.
    pub(super) fn outlook(&self) -> Vec<FencingOutlook> {
        let settings = &self.own.settings;
        if !settings.gates() {
            return Vec::new();
        }
        let of = |(id, name): (_, &String)| {
            let timeout = self.state.watchdogs.get(id).filter(|_| !self.own.group.two_node);
            let watchdog_ms =
                timeout.map(|timeout| timeout.saturating_add(settings.safety.watchdog_margin_ms));
            Outlook { settings, node: name, watchdog_ms }.all()
        };
        self.own.group.nodes.iter().flat_map(of).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::fencing_settings::{Agent, Trust, Webhook};

    fn settings(levels: &[&str], answer_is_proof: bool) -> FencingSettings {
        let level = |name: &&str| match *name {
            "proxmox" => Level::Proxmox,
            "webhook" => Level::Webhook,
            "watchdog" => Level::Watchdog,
            agent => Level::Agent(agent.to_owned()),
        };
        let agent = |program: &str| Agent {
            program: program.to_owned(),
            parameters: Default::default(),
            secrets_file: None,
        };
        let webhook = Webhook {
            fence_url: "https://x".into(),
            unfence_url: None,
            status_url: None,
            method: "POST".into(),
            headers: Default::default(),
            headers_file: None,
            body_template: None,
            timeout_ms: 1000,
            trust: Trust::System,
            answer_is_proof,
            status_answer: Default::default(),
        };
        let agents = [("ipmi", "fence_ipmilan"), ("fish", "fence_redfish"), ("strip", "fence_apc_snmp")];
        FencingSettings {
            enabled: true,
            levels: levels.iter().map(level).collect(),
            webhook: Some(webhook),
            agents: agents.map(|(name, program)| (name.to_owned(), agent(program))).into(),
            ..FencingSettings::off()
        }
    }

    /// Levels, the watchdog's time, and who frees the resources after each failure.
    type Case<'a> = (&'a [&'a str], Option<u64>, &'a [(FencingFailure, Option<&'a str>)]);

    #[test]
    fn each_kind_of_level_covers_its_own_failures() {
        use FencingFailure::{Device, Host, Lock};
        let watchdog = Some(20_000);
        let cases: [Case<'_>; 10] = [
            (&[], watchdog, &[(Host, None)]),
            (&["watchdog"], watchdog, &[(Host, Some("watchdog"))]),
            (&["watchdog"], None, &[(Host, None)]),
            (&["proxmox"], watchdog, &[(Host, None), (Device, None), (Lock, None)]),
            (
                &["proxmox", "watchdog"],
                watchdog,
                &[(Host, Some("watchdog")), (Device, Some("watchdog")), (Lock, Some("watchdog"))],
            ),
            (&["proxmox", "watchdog"], None, &[(Host, None), (Device, None), (Lock, None)]),
            (&["ipmi", "fish"], None, &[(Host, None), (Device, None)]),
            (&["ipmi", "strip", "watchdog"], watchdog, &[(Host, Some("strip")), (Device, Some("strip"))]),
            (&["strip"], None, &[(Host, Some("strip")), (Device, None)]),
            (&["webhook", "strip"], None, &[(Host, Some("webhook")), (Device, Some("strip"))]),
        ];
        for (levels, watchdog_ms, wanted) in cases {
            let settings = settings(levels, true);
            let found = Outlook { settings: &settings, node: "n1", watchdog_ms }.all();
            let freed: Vec<_> = found.iter().map(|one| (one.failure, one.freed_by.as_deref())).collect();
            assert_eq!(freed, wanted, "{levels:?}, {watchdog_ms:?}");
            for one in found {
                let by_watchdog = one.freed_by.as_deref() == Some("watchdog");
                assert_eq!(one.after_ms, watchdog_ms.filter(|_| by_watchdog), "{levels:?}");
            }
        }
    }

    #[test]
    fn a_webhook_that_proves_nothing_frees_nothing() {
        let settings = settings(&["webhook"], false);
        let found = Outlook { settings: &settings, node: "n1", watchdog_ms: None }.all();
        assert!(found.len() == 2 && found.iter().all(|one| one.freed_by.is_none()), "{found:?}");
    }
}
