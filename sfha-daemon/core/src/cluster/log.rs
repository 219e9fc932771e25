//! Whether a command is on enough disks: from its proposal to its answer.

pub(super) mod authors;
pub(super) mod disk;
pub(super) mod invites;
pub(super) mod majority;
pub(super) mod proposals;
pub(super) mod provisional;
pub(super) mod removal;
pub(super) mod restored;

use crate::cluster::membership::GroupContext;
use crate::cluster::outbox::Outbox;
use crate::time::Time;

use disk::Disk;
use invites::Invites;
use proposals::Proposals;
use removal::Removal;
use restored::Restored;

#[derive(Debug, Clone, Default)]
pub(crate) struct Log {
    pub(crate) proposals: Proposals,
    pub(crate) disk: Disk,
    pub(crate) restored: Restored,
    pub(crate) invites: Invites,
    pub(crate) removal: Option<Removal>,
}

impl Log {
    /// Sends and writes what is due.
    pub(super) fn follow_commands(&mut self, cx: &GroupContext<'_>, out: &mut Outbox, now: Time) {
        self.end_restore(cx, out);
        self.proposals.send(cx, out);
        self.disk.check_writes(cx, out, now);
    }

    /// Corosync is gone.
    pub(super) fn disconnected(&mut self, cx: &GroupContext<'_>) {
        self.disk.reset();
        self.disk.keep_faults_of(|node| node == cx.me);
        self.invites.reset();
        self.removal = None;
    }
}
