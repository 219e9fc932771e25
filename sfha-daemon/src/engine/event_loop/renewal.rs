//! What keeps this node's resources alive: its own lease, and the renewals of VIPs and services.

use std::time::Duration;

use sfha_core::Event;
use sfha_core::timing::RENEWAL_INTERVAL;
use tokio::time::{Instant, Interval};
use tracing::{error, warn};

use super::EventLoop;
use crate::actuators::keeper::Asking;
use crate::clock::{self, since_boot};

impl EventLoop {
    /// Without its thread, this node asks through Corosync's ring.
    pub(super) fn start_keeper(&mut self) -> Option<Asking> {
        self.handle(Event::KeeperStarted { seed: getrandom::u64().unwrap_or_default() });
        self.actuators
            .keeper
            .start()
            .inspect_err(|error| warn!(%error, "cannot start the thread of the lease"))
            .ok()
    }

    /// Before anything else, the core has to know how long its lease lasts.
    pub(super) fn catch_up(&mut self) {
        if self.core.is_in_group() {
            self.actuators.keeper.attend();
        }
        // The core's clock misses a suspend. It is read first, so that a standstill in between shortens the lease.
        let (was_suspended, now) = (self.suspends.happened(), self.now());
        if let Some(left) = self.actuators.keeper.report(was_suspended) {
            self.handle(Event::Leased { until: now + left });
        }
        if was_suspended {
            self.handle(Event::StoodStill);
        }
    }

    /// Before an event that could count against a service, names those that the guard is ending.
    pub(super) fn report_lost_leases(&mut self, event: &Event) {
        use Event::{ActionFinished, CheckChanged, CopyAnswered, UnitChanged};
        if !matches!(
            event,
            UnitChanged { .. }
                | CheckChanged { .. }
                | CopyAnswered { .. }
                | ActionFinished { outcome: Err(_), .. }
        ) {
            return;
        }
        let units = self.actuators.services.lost_leases();
        let services = self.core.state().services.iter().filter(|(_, service)| units.contains(&service.unit));
        for name in services.map(|(name, _)| name.clone()).collect::<Vec<_>>() {
            self.handle(Event::LeaseOver { name });
        }
    }

    /// Renews what this node has. `at` is the time since the boot, `delay` how late that is.
    pub(super) fn renew(&mut self, at: Duration, delay: Duration) {
        let pause = self.held_at.map(|last| at.saturating_sub(last + RENEWAL_INTERVAL));
        if let Some(pause) = pause.filter(|pause| *pause > self.timing.standstill()) {
            self.publisher.history.paused(pause);
        }
        self.catch_up();
        if delay > self.timing.standstill() {
            self.handle(Event::StoodStill);
        } else if self.core.poll_timeout().is_some_and(|(due, _)| due <= self.now()) {
            // The lease may have ended.
            self.handle(Event::Tick);
        }
        if self.core.is_heartbeat_due(self.now()) {
            self.handle(Event::Heartbeat);
        }
        self.held_at = self.core.holds_any().then_some(at);
        let (may, grace) = (self.core.may_renew(), self.core.grace(self.now()));
        self.actuators.vips.renew(may.then_some(at), grace);
        if may {
            // A lease is proof enough, however late.
            self.actuators
                .services
                .renew(if self.core.has_lease() { since_boot().saturating_sub(at) } else { delay }, grace);
            self.actuators.carriers.permit(RENEWAL_INTERVAL * 2);
        }
    }

    /// Renews and feeds the watchdog. Returns an event for the core.
    pub(super) fn renew_when_due(
        &mut self,
        due: Instant,
        renewal: &mut Interval,
        idle: bool,
    ) -> Option<Event> {
        // In this order: a standstill then either comes after the time stamp, or counts as delay.
        let at = since_boot();
        let delay = due.elapsed();
        self.late.record(delay);
        self.overload.renewed(delay, self.now());
        if self.overload.is_too_slow(self.now())
            && (self.core.holds_any() || self.core.is_holder())
            && self.core.daemons().len() > 1
        {
            // Like one that hangs. It would keep its lease, and be given its VIPs again and again.
            error!(
                "this node has too little processor time to keep its vips; sfhad ends, so that others take over"
            );
            std::process::exit(1);
        }
        if idle {
            renewal.reset_at(clock::after(clock::LONG_TICK));
        }
        self.renew(at, delay);
        self.feed_watchdog()
    }
}
