//! Events that a script holds back, so that it decides a race.

use sfha_core::NodeId;

use super::Run;
use crate::actions::Work;
use crate::device;
use crate::world::Scheduled;

/// What does not happen from [`Run::delay`] until [`Run::allow`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delay {
    /// Corosync forms rings by itself. [`Run::form_ring`] still forms one.
    Rings,
    /// Corosync orders messages.
    Ordering,
    /// The datagrams of handovers arrive.
    Handovers,
    /// Corosync reads its file again.
    Reloads,
    /// The node boots after it was fenced or reset.
    Boot(NodeId),
    /// systemd starts the node's daemon.
    Daemon(NodeId),
    /// The node's Corosync starts.
    Corosync(NodeId),
    /// The node's daemon connects to a Corosync that has started.
    Connection(NodeId),
    /// `ExecStopPost=` releases what the node's dead daemon held.
    Cleanup(NodeId),
    /// The node's kernel removes an address on request.
    Release(NodeId),
    /// The processes that the node's guard has killed end.
    Exit(NodeId),
    /// The node's watchdog resets it.
    Reset(NodeId),
    /// A late fencing device cuts the node's power.
    PowerOff(NodeId),
    /// The node notices that it has lost the quorum device.
    DeviceTimeout(NodeId),
}

impl Delay {
    fn of(event: &Scheduled) -> Option<Self> {
        Some(match event {
            Scheduled::Form(_) | Scheduled::FormAlone(_) => Self::Rings,
            Scheduled::Order(_) => Self::Ordering,
            Scheduled::HandedOver(..) => Self::Handovers,
            Scheduled::Done(.., Work::Reload { .. }) => Self::Reloads,
            Scheduled::WatchdogReset(node, _) => Self::Reset(*node),
            Scheduled::PowerOff(node) => Self::PowerOff(*node),
            Scheduled::Boot(node) => Self::Boot(*node),
            Scheduled::DaemonStart(node) => Self::Daemon(*node),
            Scheduled::CorosyncStart(node) => Self::Corosync(*node),
            Scheduled::Connect(node, _) => Self::Connection(*node),
            Scheduled::ReleaseAfterDeath(node) => Self::Cleanup(*node),
            Scheduled::Done(node, _, _, Work::Release { .. }) => Self::Release(*node),
            Scheduled::EndedByGuard(node, _) => Self::Exit(*node),
            Scheduled::Device(device::Step::DeviceTimedOut(node, ..)) => Self::DeviceTimeout(*node),
            _ => return None,
        })
    }
}

#[derive(Debug, Default)]
pub(super) struct Delays {
    active: Vec<Delay>,
    /// With the time at which each was due.
    events: Vec<(u64, Scheduled)>,
}

impl Delays {
    /// Returns the event, unless it has to wait.
    pub(super) fn filter(&mut self, event: Scheduled, now: u64) -> Option<Scheduled> {
        if Delay::of(&event).is_none_or(|delay| !self.active.contains(&delay)) {
            return Some(event);
        }
        self.events.push((now, event));
        None
    }
}

impl Run {
    /// Holds these events back.
    pub fn delay(&mut self, delay: Delay) {
        self.world.log(|| format!("-- delayed: {delay:?}"));
        self.delays.active.push(delay);
    }

    /// Those that were held back happen now, and later ones in time.
    pub fn allow(&mut self, delay: Delay) {
        let Self { world, delays, .. } = self;
        world.log(|| format!("-- allowed: {delay:?}"));
        delays.active.retain(|other| *other != delay);
        for (due, event) in delays.events.extract_if(.., |(_, event)| Delay::of(event) == Some(delay)) {
            match event {
                Scheduled::Form(nodes) => {
                    let reports = world.net.form_planned(&nodes, due, &mut world.rng);
                    world.pass(reports);
                    world.replan();
                }
                // That only happens right after a start or a freeze.
                Scheduled::FormAlone(_) => {}
                event => world.after(0, event),
            }
        }
    }

    pub(super) fn allow_all(&mut self) {
        self.delays.active.clone().into_iter().for_each(|delay| self.allow(delay));
    }
}
