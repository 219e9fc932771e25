//! Announces VIPs to their neighbours, and watches for other hosts that claim them.

use std::time::Duration;

use sfha_core::Event;
use tokio::time::{Instant, sleep};
use tokio_util::task::AbortOnDropHandle;
use tracing::{info, warn};

use super::super::conflicts::Heard;
use super::{Placement, Task};
use crate::error::describe;
use crate::io::announce::Speaker;
use crate::io::conflict;

/// Time between the first and the second burst of announcements.
const SECOND_BURST_DELAY: Duration = Duration::from_secs(5);

/// So many VIPs get a second burst. The others are announced once more after that, at this interval: a switch that limits
/// ARP has dropped the same ones from all of the first.
const SECOND_BURSTS: u32 = 4;
const SPACING: Duration = Duration::from_millis(200);

impl Task {
    /// Opens the socket for announcements when it is first needed.
    fn speaker(&mut self) -> Option<Speaker> {
        if self.speaker.is_none() {
            let opened = Speaker::open().inspect_err(|error| warn!(%error, "cannot announce"));
            self.speaker = opened.ok();
        }
        self.speaker.clone()
    }

    pub(super) fn announce(&mut self, name: &str) {
        let Some(Placement { interface, address, ethernet, lifetime, .. }) = self.held.get(name).cloned()
        else {
            return;
        };
        let Some((index, mac)) = ethernet else { return };
        let Some(speaker) = self.speaker() else { return };
        // After a hang this task may go on here before it learns that another node has the address.
        let is_held = {
            let lifetime = lifetime.clone();
            move || !lifetime.lapsed()
        };
        let burst = move || match speaker.burst(index, mac, address, is_held.clone()) {
            Ok(burst) => Some(burst),
            Err(error) => {
                warn!(interface, error = describe(&error), "cannot announce");
                None
            }
        };
        let place = self.held.keys().take_while(|other| *other != name).count();
        let place = u32::try_from(place).unwrap_or_default();
        let first = burst();
        let bursts = tokio::spawn(async move {
            if let Some(first) = first {
                first.finished().await;
            }
            sleep(SECOND_BURST_DELAY).await;
            if place >= SECOND_BURSTS {
                sleep(Duration::from_secs(1) + SPACING * place).await;
            }
            if !lifetime.lapsed()
                && let Some(second) = burst()
                && place < SECOND_BURSTS
            {
                second.finished().await;
            }
        });
        self.announcing.insert(name.to_owned(), AbortOnDropHandle::new(bursts));
    }

    /// Listens for claims on the interfaces of all VIPs that are held.
    pub(super) fn listen(&mut self) {
        let held = self.held.values().filter_map(|held| {
            let (index, _) = held.ethernet?;
            Some((held.interface.as_str(), index, held.address))
        });
        self.conflicts.listen(held);
    }

    /// Reports and defends a VIP that another host claims.
    pub(super) async fn check_claim(&mut self, (interface, claim): Heard) {
        let claimed = self.held.iter().find_map(|(name, held)| {
            let (index, mac) = held.ethernet?;
            let same = held.interface == interface && held.address == claim.address && mac != claim.mac;
            same.then(|| (name.clone(), index, mac))
        });
        let Some((name, index, mac)) = claimed else { return };
        // Another card of this node in the same network answers for all of its addresses.
        if self.netlink.has_mac(claim.mac).await.unwrap_or_default() {
            return;
        }
        let response = self.conflicts.claimed(&name, claim.mac, Instant::now());
        let by = conflict::show(claim.mac);
        if response.defend
            && let Some(speaker) = self.speaker()
            && let Err(error) = speaker.announce(index, mac, claim.address)
        {
            warn!(vip = name, error = describe(&error), "cannot announce");
        }
        if response.report {
            warn!(vip = name, interface, address = %claim.address, by, "another host claims the address");
            self.pending_events.push(Event::Conflict { name, by: Some(by) });
        }
    }

    /// Reports the conflicts that are over. Neighbours may still send to the other host.
    pub(super) fn end_conflicts(&mut self) {
        for name in self.conflicts.over(Instant::now()) {
            info!(vip = name, "no other host claims the address any more");
            self.announce(&name);
            self.pending_events.push(Event::Conflict { name, by: None });
        }
    }
}
