//! Clusters that mix releases while they are upgraded. No other file of the simulation names a release.
//!
//! Every node runs today's core. On a node with an older release, it announces, sends and reads only what that release
//! does. So this tests how the core treats older members, not their own decisions: `make upgrade-from` runs those.

use sfha_core::agreement::message::Hello;
use sfha_core::config::resources::{Configured, Constraint};
use sfha_core::state::in_sync::CopyCommand;
use sfha_core::{Action, ClusterState, Command, Event, GroupMessage, NodeId};

use super::world::World;

/// Of a thousand runs that may mix releases, this many do.
const MIXED_PER_MILLE: u64 = 200;

/// Of a thousand restarts of a daemon, this many are upgrades.
const UPGRADES_PER_MILLE: u64 = 400;

/// The release on a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Version {
    /// Commit 344bbd1.
    V0_1,
    /// Commit 8e196de8.
    V0_2,
    /// Commit 44b3d124.
    V0_3,
    /// This commit.
    #[default]
    Current,
}

impl Version {
    /// In this order, they have introduced the formats of the state from 1 on.
    const ALL: [Self; 4] = [Self::V0_1, Self::V0_2, Self::V0_3, Self::Current];

    pub(super) fn program(self) -> &'static str {
        match self {
            Self::V0_1 => "0.1.0",
            Self::V0_2 => "0.2.0",
            Self::V0_3 => "0.3.0",
            Self::Current => env!("CARGO_PKG_VERSION"),
        }
    }

    pub(super) fn has_guard(self) -> bool {
        self >= Self::V0_2
    }

    pub(super) fn has_leases(self) -> bool {
        self > Self::V0_3
    }

    /// Whether its daemon passes this event to its core.
    pub(super) fn reads(self, event: &Event) -> bool {
        self >= match event {
            Event::Delivered { message, .. } => Self::first_with_message(message),
            Event::Present { .. } => Self::V0_2,
            Event::Surveyed { .. } => Self::V0_3,
            _ => Self::V0_1,
        }
    }

    /// Goes by what the core requires for any command.
    fn first_with_state(state: &ClusterState) -> Self {
        let format = state.format_for(&Command::SetMaintenance { on: !state.maintenance, until: None });
        Self::ALL.get(format as usize - 1).copied().unwrap_or_default()
    }

    fn first_with_action(action: &Action) -> Self {
        match action {
            Action::Multicast(message) => Self::first_with_message(message),
            Action::ReportPresence { .. } => Self::V0_2,
            Action::Survey { .. } | Action::StoreLeases { .. } => Self::V0_3,
            _ => Self::V0_1,
        }
    }

    fn first_with_message(message: &GroupMessage) -> Self {
        use GroupMessage as M;
        match message {
            M::Command { command, .. } | M::Apply { command, .. } => Self::first_with_command(command),
            M::SyncStart { .. }
            | M::Hello(_)
            | M::Mute { .. }
            | M::Quorate { .. }
            | M::Snapshot { .. }
            | M::Ack { .. }
            | M::Released { .. }
            | M::Take { .. }
            | M::Report { .. }
            | M::Retry
            | M::Move { .. }
            | M::Announce { .. }
            | M::Checked { .. }
            | M::Failures { .. }
            | M::Stray { .. }
            | M::Conflict { .. }
            | M::Leaving => Self::V0_1,
            M::CleanUp { .. }
            | M::Impaired { .. }
            | M::Guarded { .. }
            | M::StandbyUnit { .. }
            | M::Carrier { .. }
            | M::TestCarrier { .. } => Self::V0_2,
            M::Restart { .. } | M::Followers { .. } | M::Copy { .. } | M::Condition(_) => Self::V0_3,
            M::Lease(_) => Self::Current,
        }
    }

    fn first_with_command(command: &Command) -> Self {
        match command {
            Command::Configure { configured, .. } => Self::first_with_settings(configured),
            Command::Copies { command: CopyCommand::Ask(..), .. } => Self::Current,
            Command::Copies { command: CopyCommand::Record(record), .. } if record.is_extended() => {
                Self::Current
            }
            Command::SetProfile { .. } | Command::LeaveOldDevice { .. } => Self::V0_2,
            Command::SetMaintained { .. }
            | Command::SetStopped { .. }
            | Command::SetMtu { .. }
            | Command::SetHosts { .. }
            | Command::RecordRun { .. }
            | Command::Copies { .. }
            | Command::Secret { .. } => Self::V0_3,
            _ => Self::V0_1,
        }
    }

    /// Only for the settings that the simulated operators change.
    fn first_with_settings(configured: &Configured) -> Self {
        let is_newer = |it: &Constraint| matches!(it, Constraint::Group { .. } | Constraint::Apart { .. });
        if configured.services.values().any(|service| !service.only.is_empty()) {
            Self::V0_3
        } else if configured.constraints.iter().any(is_newer) {
            Self::V0_2
        } else {
            Self::V0_1
        }
    }

    /// Removes what later releases have added.
    fn strip(self, hello: &mut Hello) {
        self.program().clone_into(&mut hello.program);
        if self < Self::Current {
            (hello.format, hello.restored, hello.accepts_loss) = (Some(3), false, false);
        }
        if self < Self::V0_3 {
            (hello.format, hello.watched_ms, hello.last_leases, hello.weakness, hello.copies) =
                Default::default();
            if let Some(ledger) = &mut hello.ledger {
                (ledger.copies, ledger.weak, ledger.followers) = Default::default();
            }
        }
        if self < Self::V0_2 {
            (hello.impairments, hello.guarded, hello.standby_units) = Default::default();
            if let Some(ledger) = &mut hello.ledger {
                (ledger.impairments, ledger.leases, ledger.standby_units) = Default::default();
            }
        }
    }
}

impl World {
    pub(super) fn version(&self, node: NodeId) -> Version {
        self.machines.get(&node).map(|machine| machine.version).unwrap_or_default()
    }

    /// Sometimes gives each node any release that can read its state.
    pub(super) fn draw_versions(&mut self) {
        if !self.scenario.may_mix_releases || !self.rng.chance(MIXED_PER_MILLE) {
            return;
        }
        // What is promised during lasting faults needs the survey.
        let oldest = if self.scenario.lasting.is_empty() { Version::V0_1 } else { Version::V0_3 };
        for node in self.nodes() {
            self.install(node, oldest);
        }
    }

    /// The daemon of that node has ended. Sometimes the next one is newer.
    pub(super) fn draw_upgrade(&mut self, node: NodeId) {
        let newer = Version::ALL.into_iter().find(|version| *version > self.version(node));
        if let Some(newer) = newer.filter(|_| self.is_outdated(node) || self.rng.chance(UPGRADES_PER_MILLE)) {
            self.install(node, newer);
        }
    }

    /// A daemon that has never met an absent node accepts settings that are too new for it. Once that node is back,
    /// commands are refused until the operator has upgraded it.
    pub(super) fn upgrade_outdated_nodes(&mut self) {
        for node in self.nodes() {
            if self.is_outdated(node) && self.daemon(node).is_some() {
                self.shut_down(node);
            }
        }
    }

    fn is_outdated(&self, node: NodeId) -> bool {
        let older = self.machines.get(&node).filter(|machine| machine.version < Version::Current);
        older.is_some_and(|machine| machine.version < Version::first_with_state(&machine.disk))
    }

    fn install(&mut self, node: NodeId, oldest: Version) {
        let Some(machine) = self.machines.get_mut(&node) else { return };
        let oldest = oldest.max(Version::first_with_state(&machine.disk));
        let choice: Vec<Version> = Version::ALL.into_iter().filter(|version| *version >= oldest).collect();
        let version = self.rng.pick(&choice).unwrap_or_default();
        machine.version = version;
        self.log(|| format!("-- node {node} has {}", version.program()));
    }

    /// What the release of that node makes of an action of the core.
    ///
    /// All members that the sender knows of must know its message. A node that joins while the message is under way may
    /// still receive it, and skips it.
    pub(super) fn as_done_by(&mut self, node: NodeId, mut action: Action) -> Option<Action> {
        let (own, needed) = (self.version(node), Version::first_with_action(&action));
        if own < needed {
            return None;
        }
        match &mut action {
            Action::Multicast(GroupMessage::Hello(hello)) => own.strip(hello),
            // The end of a lease cannot wait for the round in which a new member names its release.
            Action::Multicast(GroupMessage::Guarded { .. }) if !self.daemon(node)?.core.is_operational() => {}
            Action::Multicast(message) if needed > Version::V0_1 => {
                let members = self.daemon(node)?.core.daemons();
                if let Some(old) = members.into_iter().find(|member| self.version(*member) < needed) {
                    let program = self.version(old).program();
                    self.violate(|| {
                        format!("node {node} sends node {old}, which runs {program}: {message:?}")
                    });
                }
            }
            _ => {}
        }
        Some(action)
    }
}
