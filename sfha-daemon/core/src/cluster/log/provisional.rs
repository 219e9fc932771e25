//! Fencing while too few disks work to establish an epoch.
//!
//! With one of three nodes lost and one disk read-only, no command can be stored on a majority. Fencing still has to
//! happen. Its commands are then applied to a provisional copy of the state, which no disk and no other node gets. What
//! they record holds as long as the members stay the same, since no other side can have quorum meanwhile. The next
//! round discards the copy, and a node that is still missing is fenced again. If the disks recover first, it is stored.

use crate::cluster::Cluster;
use crate::ids::NodeId;
use crate::state::LAST_RUN_FORMAT;
use crate::state::command::Command;

impl Cluster {
    /// Whether the group applies such a command now. The same on all members at the same point of the order.
    pub(crate) fn applies(&self, command: &Command) -> bool {
        self.membership.rounds.is_established()
            || match command {
                Command::BeginEpoch { .. } => {
                    self.membership.rounds.is_confirmed() && !self.state.is_provisional()
                }
                Command::Fencing { .. } => self.state.is_provisional(),
                _ => false,
            }
    }

    pub(crate) fn may_fence_provisionally(&self) -> bool {
        // Older versions would not apply the commands.
        let knows_it = |node: &NodeId| {
            self.membership.rounds.version(*node).is_some_and(|it| it.format >= LAST_RUN_FORMAT)
        };
        self.state.stonith.enabled && self.daemons().iter().all(knows_it)
    }
}
