//! Whether a command is on enough disks: from its proposal to its answer.

pub(super) mod authors;
pub(super) mod disk;
pub(super) mod invites;
pub(super) mod majority;
pub(super) mod proposals;
pub(super) mod provisional;
pub(super) mod removal;
pub(super) mod restored;

use crate::cluster::Cluster;
use crate::time::Time;

impl Cluster {
    /// Sends and writes what is due.
    pub(crate) fn follow_commands(&mut self, now: Time) {
        self.end_restore();
        self.send_proposals();
        self.check_writes(now);
    }

    /// Corosync is gone.
    pub(crate) fn forget_commands(&mut self) {
        self.disk.reset();
        self.disk.keep_faults_of(|node| node == self.settings.me);
        self.invites.reset();
        self.removal = None;
    }
}
