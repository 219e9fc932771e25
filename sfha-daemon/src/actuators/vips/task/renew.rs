//! Renews the lifetimes of VIPs, and gives up those that have lapsed.

use std::time::Duration;

use sfha_core::Event;
use sfha_core::timing::{ADDRESS_LIFETIME, RENEWAL_INTERVAL};
use tracing::warn;

use super::{Placement, Task};
use crate::clock::since_boot;
use crate::io::netlink::VipPut;

/// How long renewals share one dump: the kernel reports changes in between, and also if it has lost reports.
const RENEWAL_DUMP_AGE: Duration = Duration::from_secs(10);

impl Task {
    /// The lifetime in seconds of an address that is added or renewed now, and the time at which that counts as done.
    pub(super) fn next_lifetime(&self) -> (u32, Duration) {
        let ((grace, granted), now) = (self.grace, since_boot());
        let extra = Duration::from_secs(if now <= granted + RENEWAL_INTERVAL { grace.as_secs() } else { 0 });
        (u32::try_from((ADDRESS_LIFETIME + extra).as_secs()).unwrap_or(1), now + extra)
    }

    /// Renews all VIPs with one request, and singly those that it does not cover.
    pub(super) async fn renew_all(&mut self) {
        if self.held.is_empty() {
            return;
        }
        let has_dump = self.dump(RENEWAL_DUMP_AGE).await.is_ok();
        let mut renewal = self.netlink.renewal(self.dump.as_ref().filter(|_| has_dump)).await;
        let (seconds, renewed) = self.next_lifetime();
        let (together, mut singly): (Vec<_>, Vec<_>) = self
            .held
            .iter()
            .partition(|(_, vip)| renewal.add(&vip.interface, vip.address, vip.label.as_deref(), seconds));
        if renewal.send_if(together.iter().all(|(_, vip)| !vip.lifetime.lapsed())) {
            together.iter().for_each(|(_, vip)| vip.lifetime.renew(renewed));
        } else {
            singly.extend(together);
        }
        for name in singly.into_iter().map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            self.renew(&name, false).await;
        }
    }

    /// Renews a VIP, or adds it again if another program removed it. A VIP whose lifetime has lapsed is given up, since
    /// another node may have it. `removed`: the kernel reported the removal, which the last renewal may have undone.
    pub(super) async fn renew(&mut self, name: &str, removed: bool) {
        let Some(mut held) = self.held.remove(name) else { return };
        if held.lifetime.lapsed() {
            return self.give_up(name, &held).await;
        }
        let put = self.put(&mut held, RENEWAL_DUMP_AGE).await;
        let interface = held.interface.clone();
        self.held.insert(name.to_owned(), held);
        match put {
            Ok(None) => {}
            Ok(Some(VipPut::Renewed)) if !removed => {}
            Ok(Some(_)) => {
                warn!(vip = name, interface, "another program removed the address; it is back");
                self.add_routes(name).await;
                self.announce(name);
            }
            Err(error) => warn!(vip = name, interface, %error, "cannot renew the address"),
        }
    }

    async fn give_up(&mut self, name: &str, held: &Placement) {
        self.announcing.remove(name);
        warn!(vip = name, interface = held.interface, "the address was not renewed in time: it has lapsed");

        if let Err(error) = self.remove(&held.interface, held.address).await {
            warn!(vip = name, %error, "cannot remove a lapsed address");
        }
        self.silencer.release(&held.interface, held.address);
        self.remove_routes(held).await;
        self.pending_events.push(Event::Vanished { name: name.to_owned() });
        self.send_events();
    }
}
