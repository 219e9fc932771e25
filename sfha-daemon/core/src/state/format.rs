//! Formats of the state, and which of them a command needs.
//!
//! A version of sfha drops the fields that it does not know, and skips the commands that it does not know. Each node
//! therefore announces the newest format that it reads, and a command that needs a newer one is refused.
//!
//! The types are taken apart without `..` here, so that a new field does not compile before it has a format.

use sfha_proto::carrier::{Options, Via};
use sfha_proto::compat::{Feature, Release};

use super::ClusterState;
use super::command::Command;
use super::in_sync::{CopyCommand, Record};
use crate::config::ServiceKind;
use crate::config::fencing_settings::Trust;
use crate::config::provider::{BLOCK, PRIVATE_IPS};
use crate::config::resources::{Constraint, HealthCheck, Probe, Service, Vip};

/// The profiles that all versions know.
const FIRST_PROFILES: [&str; 3] = ["fast", "lan", "wan"];

/// The format that all versions read.
pub const STATE_FORMAT: u32 = Release::FIRST.format();

/// The format of a state with [`Feature::ExtendedSettings`].
pub const EXTENDED_STATE_FORMAT: u32 = Feature::ExtendedSettings.format();

/// The newest format that this version reads.
pub const NEWEST_STATE_FORMAT: u32 = Release::CURRENT.format();

impl ClusterState {
    /// The oldest format that holds this state.
    pub(super) fn needed_format(&self) -> u32 {
        if !self.operations.is_empty() {
            return Feature::Operations.format();
        }
        if !self.last_primaries.is_empty() {
            return Feature::LastPrimaries.format();
        }
        let records = if self.last_runs.is_empty() { STATE_FORMAT } else { Feature::LastRuns.format() };
        let mut copies = self.copies.values().chain(self.retired.values().map(|it| &it.record));
        let records = if copies.any(Record::is_extended) { Feature::WatchedCopies.format() } else { records };
        let is_plain = self.mesh_mtu.is_none() && !self.hosts && self.secrets.is_default();
        self.format_of_settings().max(records).max(if is_plain {
            STATE_FORMAT
        } else {
            Feature::MeshSettings.format()
        })
    }

    /// The format that a node has to read in order to apply this command like all others. Earlier records do not
    /// count: no member uses them while one is too old for them.
    #[must_use]
    pub fn format_for(&self, command: &Command) -> u32 {
        let own = match command {
            Command::SetProfile { .. } => EXTENDED_STATE_FORMAT,
            // The first release stores such a check, but drops it from this command.
            Command::AddService { check: Some(_), .. } => EXTENDED_STATE_FORMAT,
            Command::Operation { .. } | Command::Operations { .. } => Feature::Operations.format(),
            Command::SetSite { .. } => Feature::Sites.format(),
            Command::SetWitness { .. } => Feature::Witnesses.format(),
            Command::PinProfile { .. } => Feature::RoundTrips.format(),
            Command::RecordRun { .. } => Feature::LastRuns.format(),
            Command::Copies { command: CopyCommand::Ask(..), .. } => Feature::WatchedCopies.format(),
            Command::Copies { command: CopyCommand::RememberPrimary, .. } => Feature::LastPrimaries.format(),
            Command::Copies { .. } => Feature::Replicas.format(),
            Command::SetMtu { .. } | Command::SetHosts { .. } | Command::Secret { .. } => {
                Feature::MeshSettings.format()
            }
            Command::SetMaintained { .. } | Command::SetStopped { .. } => Feature::OneResource.format(),
            _ => STATE_FORMAT,
        };
        let mut next = self.clone();
        match (next.apply(command), command) {
            // `Configure` repeats all settings, so even a refused one needs their format. A node that cannot read them
            // might not refuse the command as the others do.
            (Err(_), Command::Configure { .. }) => self.format_of_settings(),
            (Err(_), _) => own,
            (Ok(()), _) if next.adds_folders_to(self) => Feature::AddedFolders.format(),
            // Earlier versions refuse it.
            (Ok(()), Command::Configure { .. }) if !next.removed_but_named().is_empty() => {
                Feature::OneResource.format().max(next.format_of_settings())
            }
            (Ok(()), _) => own.max(next.format_of_settings()),
        }
    }

    fn adds_folders_to(&self, before: &Self) -> bool {
        let mut both =
            self.services.keys().filter_map(|name| self.volume_of(name).zip(before.volume_of(name)));
        both.any(|(new, old)| new.folders.len() > old.folders.len())
    }

    fn format_of_settings(&self) -> u32 {
        if !self.alerts.is_default() {
            return Feature::Alerts.format();
        }
        let retired = self.retired.values().map(|retired| &retired.service);
        if self.services.values().chain(retired.clone()).filter_map(Service::volume).any(|it| it.auto_grow) {
            return Feature::GrowingVolumes.format();
        }
        if self.invites.values().any(|invite| invite.endpoint.is_some()) {
            return Feature::NamedEndpoints.format();
        }
        if self.nodes.values().any(|node| node.witness) {
            return Feature::Witnesses.format();
        }
        if self.services.values().chain(retired.clone()).any(|service| !service.exclude.is_empty()) {
            return Feature::SharedFolders.format();
        }
        if self.corosync.is_profile_pinned {
            return Feature::RoundTrips.format();
        }
        if self.nodes.values().any(|node| node.site.is_some()) {
            return Feature::Sites.format();
        }
        if self.services.values().any(|service| service.local_data) {
            return Feature::LocalData.format();
        }
        if self.services.values().chain(retired.clone()).any(|service| service.volume().is_some()) {
            return Feature::Volumes.format();
        }
        if self.services.values().chain(retired).any(|service| !service.async_nodes().is_empty()) {
            return Feature::AsyncCopies.format();
        }
        if self.vips.values().any(|vip| is_new_provider(vip.via, &vip.via_options))
            || self.providers.iter().any(|(via, provider)| is_new_provider(*via, &provider.options))
        {
            return Feature::MoreProviders.format();
        }
        let mut only =
            self.vips.values().map(|vip| &vip.only).chain(self.services.values().map(|it| &it.only));
        if only.any(|nodes| !nodes.is_empty()) || !self.stopped.is_empty() || !self.maintained.is_empty() {
            return Feature::OneResource.format();
        }
        if self.services.values().any(|service| ServiceKind::of(&service.unit).project().is_some()) {
            return Feature::Compose.format();
        }
        if !self.retired.is_empty() || self.services.values().any(|service| service.replicas.is_some()) {
            return Feature::Replicas.format();
        }
        let is_extended = self.vips.values().any(|vip| is_extended_vip(vip) || self.is_on_several_links(vip))
            || self.services.values().any(Service::is_extended)
            || self.checks.values().any(is_extended_check)
            || !self.constraints.iter().all(Constraint::is_old)
            || !FIRST_PROFILES.contains(&self.corosync.profile.as_str())
            || self.corosync.certificate.is_some()
            || !self.corosync.old_device.is_empty()
            || self.stonith.is_extended()
            || !self.providers.is_empty()
            || self.fencing.names_group()
            || self.stonith.trusts().any(|trust| matches!(trust, Trust::Fingerprints(_)))
            || self.stonith.safety.always_delay;
        if is_extended { EXTENDED_STATE_FORMAT } else { STATE_FORMAT }
    }
}

fn is_new_provider(via: Via, options: &Options) -> bool {
    match via {
        Via::Openstack | Via::Cloudflare | Via::Route53 => true,
        Via::Aws => options.contains_key(PRIVATE_IPS),
        Via::HetznerRobot => options.contains_key(BLOCK),
        _ => false,
    }
}

fn is_extended_vip(vip: &Vip) -> bool {
    let Vip {
        address: _,
        interface: _,
        prefer: _,
        only: _,
        track,
        gateway,
        when_unhealthy,
        routes,
        label,
        nonlocal_bind,
        via,
        via_options,
    } = vip;
    !track.is_empty()
        || gateway.is_some()
        || !when_unhealthy.is_default()
        || !routes.is_empty()
        || label.is_some()
        || *nonlocal_bind
        || !via.is_default()
        || !via_options.is_empty()
}

fn is_extended_check(check: &HealthCheck) -> bool {
    let HealthCheck {
        probe,
        interval_ms: _,
        timeout_ms: _,
        fall: _,
        rise: _,
        start_grace_ms: _,
        service: _,
        vip,
        critical: _,
        restart_unit: _,
    } = check;
    vip.is_some() || matches!(probe, Probe::Program { user: Some(_), .. })
}
