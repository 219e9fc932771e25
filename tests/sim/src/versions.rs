//! Nodes whose release is too old, and which join all the same.
//!
//! Such a node runs today's core. It announces an old format, asks for no leases, and takes all members for its equals. It
//! skips the messages that later releases have added, so it places resources by other facts than the others do.
//! `make upgrade-from` runs the real releases.

use sfha_core::{Action, Event, GroupMessage, NodeId};
use sfha_proto::compat::Release;

use super::world::World;

/// Of a thousand runs that may have old nodes, this many do.
const MIXED_PER_MILLE: u64 = 60;

/// Of a thousand restarts of an old daemon, this many are upgrades.
const UPGRADES_PER_MILLE: u64 = 400;

/// The release on a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Version {
    /// Older than the previous release.
    TooOld,
    /// This commit.
    #[default]
    Current,
}

impl Version {
    pub(super) fn has_leases(self) -> bool {
        self == Self::Current
    }

    /// What its daemon passes to its core.
    pub(super) fn read(self, mut event: Event) -> Option<Event> {
        use GroupMessage::{Condition, Followers, Hello, Impaired, Lease};
        match &mut event {
            _ if self == Self::Current => {}
            Event::Delivered { message: Hello(hello), .. } => hello.format = Release::CURRENT.format(),
            Event::Delivered {
                message: Condition(_) | Followers { .. } | Impaired { .. } | Lease(_),
                ..
            } => return None,
            _ => {}
        }
        Some(event)
    }

    /// What its daemon makes of an action of its core.
    pub(super) fn carry_out(self, mut action: Action) -> Action {
        if let (Self::TooOld, Action::Multicast(GroupMessage::Hello(hello))) = (self, &mut action) {
            (hello.program, hello.format) = ("0.3.0".to_owned(), 3);
        }
        action
    }
}

impl World {
    pub(super) fn version(&self, node: NodeId) -> Version {
        self.machines.get(&node).map(|machine| machine.version).unwrap_or_default()
    }

    /// Sometimes gives some nodes a release that is too old. Beside them, nothing is promised during lasting faults.
    pub(super) fn draw_versions(&mut self) {
        if self.scenario.may_mix_releases
            && self.rng.chance(MIXED_PER_MILLE)
            && self.scenario.lasting.is_empty()
        {
            for node in self.nodes() {
                let version = self.rng.pick(&[Version::TooOld, Version::Current]).unwrap_or_default();
                self.install(node, version);
            }
        }
    }

    /// The daemon of that node has ended. Sometimes the next one is newer.
    pub(super) fn draw_upgrade(&mut self, node: NodeId) {
        if self.version(node) == Version::TooOld && self.rng.chance(UPGRADES_PER_MILLE) {
            self.install(node, Version::Current);
        }
    }

    /// The operator follows the advice of the status.
    pub(super) fn upgrade_old_nodes(&mut self) {
        for node in self.nodes() {
            if self.version(node) == Version::TooOld {
                self.install(node, Version::Current);
                self.shut_down(node);
            }
        }
    }

    fn install(&mut self, node: NodeId, version: Version) {
        let Some(machine) = self.machines.get_mut(&node) else { return };
        machine.version = version;
        self.log(|| format!("-- node {node} has the release {version:?}"));
    }
}
