//! Keeps this node's last sign of life on its disk, and reports an outage of the whole cluster once it is over.

use std::sync::Arc;
use std::time::Duration;

use sfha_core::alerts::{Comeback, rank};
use sfha_proto::alert::{Notice, Occasion, Trouble};
use sfha_proto::findings::{Severity, verdict};
use sfha_proto::status::{ClusterStatus, Phase};
use tokio::time::sleep;

use super::Alerts;
use super::delivery::wait_while;
use crate::clock::{self, unix_now};
use crate::storage::remembered;

/// How often the sign of life is renewed. The start of an outage is known to within this time.
const SIGN_INTERVAL: Duration = Duration::from_secs(60);

/// The members begin their epoch a moment after they have become operational.
const EPOCH_DELAY: Duration = Duration::from_secs(2);

/// How long the message waits for all to be OK again.
const RECOVERY_TIME: Duration = Duration::from_secs(60);

/// The time between the turns of two nodes. The first one waits as long, for the others to note their return.
const TURN: Duration = Duration::from_secs(8);

impl Alerts {
    pub(super) async fn watch_for_outage(&self) {
        // The kernel's id of the boot would not do: in a container, the daemon's sandbox shows that of the host.
        let (path, mark) = (self.node.paths.last_sign(), self.node.paths.signed());
        if let Some(last_seen) = remembered::load_aside(path.clone()).await
            && !mark.exists()
        {
            self.come_back(last_seen).await;
        }
        remembered::save_aside(mark, ()).await;
        while self.with_quorum().await.is_some() {
            remembered::save_aside(path.clone(), unix_now()).await;
            clock::pause(SIGN_INTERVAL).await;
        }
    }

    /// Waits until this node is operational. Returns `None` if the event loop has ended.
    async fn with_quorum(&self) -> Option<Arc<ClusterStatus>> {
        Some(Arc::clone(&*self.core.watch_status().wait_for(|it| it.phase == Phase::Operational).await.ok()?))
    }

    /// Without targets the sign is not renewed, so an old one would later pass for an outage.
    pub(super) async fn forget_last_sign(&self) {
        remembered::save_aside(self.node.paths.last_sign(), None::<i64>).await;
    }

    /// Notes this node's return from a boot, and writes the message if that return has ended an outage.
    async fn come_back(&self, last_seen: i64) {
        self.with_quorum().await;
        let ended = unix_now();
        sleep(EPOCH_DELAY).await;
        let Some(first) = &self.with_quorum().await else { return };
        let epoch = first.state.as_ref().map_or(0, |it| it.epoch);
        let comeback = Comeback { epoch, earlier_epoch: self.node.state.epoch, last_seen };
        self.change(|book| book.note_comeback(first.node.clone(), comeback));
        wait_while(RECOVERY_TIME, || verdict(&self.status()) > Severity::Info).await;
        sleep(TURN * (rank(first) + 1)).await;
        self.merge().await;
        let Some(began) = self.book.borrow().untold_outage(first) else { return };
        let notice = self.notice(Occasion::End, &[Trouble::Quorum].into(), began, Some(ended));
        let message = self.describe(Notice { is_outage: true, ..notice }).await;
        self.change(|book| book.add_outage(began, message));
        self.announce().await;
    }
}
