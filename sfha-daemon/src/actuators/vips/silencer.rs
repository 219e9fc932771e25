//! Keeps this node from answering for its VIPs once its processes stand still, if the kernel can ([`Mute`]).
//!
//! Without it the kernel answers until their lifetimes end, more than a second later, and other nodes may have taken the
//! VIPs by then (docs/decisions/0011).

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use sfha_core::timing::RENEWAL_INTERVAL;
use tracing::info;

use crate::clock::since_boot;
use crate::io::mute::{Deadline, Mute};
use crate::io::netlink::interface_index;

/// After this time of standstill the VIPs are mute.
const MUTE_AFTER: Duration = Duration::from_millis(300);

/// Time between two moves of the deadline. Five may be late or missing.
const DEADLINE_INTERVAL: Duration = Duration::from_millis(50);

/// If only the event loop hangs, the deadline is no longer moved after this time.
const MAX_RENEWAL_AGE: Duration = RENEWAL_INTERVAL.saturating_mul(5).checked_div(2).expect("not zero");

/// The filter changes once no VIP has come or gone for this long. While the kernel attaches or detaches it, no address
/// can be added or removed.
const CHANGE_DELAY: Duration = Duration::from_millis(20);

/// The addresses of this node, each with the index of its interface.
type Held = BTreeSet<(IpAddr, u32)>;

#[derive(Debug, Default)]
pub(super) struct Silencer {
    /// Index of the interface, by address and interface: a link-local address can be on several.
    held: BTreeMap<(IpAddr, String), u32>,
    /// Milliseconds from the boot to the last renewal of the VIPs.
    renewed: Arc<AtomicU64>,
    /// To the thread that changes the filter; `None` before the first VIP.
    changes: Option<mpsc::Sender<Held>>,
    has_changed: bool,
}

impl Silencer {
    /// This node has a VIP.
    pub fn hold(&mut self, interface: &str, index: Option<u32>, address: IpAddr) {
        let Some(index) = index.or_else(|| interface_index(interface)) else { return };
        if self.held.is_empty() {
            self.renew(since_boot());
        }
        self.held.insert((address, interface.to_owned()), index);
        self.has_changed = true;
    }

    /// The event loop has renewed all VIPs, at this time since the boot.
    pub fn renew(&self, at: Duration) {
        self.renewed.fetch_max(ms(at), Ordering::Relaxed);
    }

    pub fn release(&mut self, interface: &str, address: IpAddr) {
        self.held.remove(&(address, interface.to_owned()));
        self.has_changed = true;
    }

    /// Has the filter follow the changes.
    pub fn publish(&mut self) {
        if !std::mem::take(&mut self.has_changed) {
            return;
        }
        let changes = self.changes.get_or_insert_with(|| start(Arc::clone(&self.renewed)));
        // The thread has ended if the kernel has no such filter.
        let _ = changes.send(self.held.iter().map(|((address, _), index)| (*address, *index)).collect());
    }
}

/// Changes the filter in a thread of its own: the kernel takes ten milliseconds and more to attach or detach it, which
/// is longer than the whole move of a VIP.
fn start(renewed: Arc<AtomicU64>) -> mpsc::Sender<Held> {
    // Expected in containers, and before Linux 6.6.
    let refused = |error: io::Error| info!(%error, "no filter for vips while this node stands still");
    let (sender, changes) = mpsc::channel();
    let work = move || follow(&changes, &renewed).unwrap_or_else(refused);
    std::thread::Builder::new().name("filter".to_owned()).spawn(work).map_or_else(refused, drop);
    sender
}

/// Keeps a filter while this node has a VIP.
fn follow(changes: &mpsc::Receiver<Held>, renewed: &Arc<AtomicU64>) -> io::Result<()> {
    let mut filter: Option<Filter> = None;
    while let Ok(mut held) = changes.recv() {
        while let Ok(newer) = changes.recv_timeout(CHANGE_DELAY) {
            held = newer;
        }
        match &mut filter {
            _ if held.is_empty() => filter = None,
            Some(filter) => filter.apply(&held)?,
            None => filter.insert(Filter::new(renewed)?).apply(&held)?,
        }
    }
    Ok(())
}

struct Filter {
    mute: Mute,
    addresses: BTreeSet<IpAddr>,
    /// The deadline moves until this is dropped.
    _moving: mpsc::Sender<()>,
}

impl Filter {
    fn new(renewed: &Arc<AtomicU64>) -> io::Result<Self> {
        let mute = Mute::new()?;
        let moving = keep_moving(mute.deadline(), Arc::clone(renewed))?;
        Ok(Self { mute, addresses: BTreeSet::new(), _moving: moving })
    }

    fn apply(&mut self, held: &Held) -> io::Result<()> {
        let (addresses, interfaces): (BTreeSet<IpAddr>, Vec<u32>) = held.iter().copied().unzip();
        self.addresses.difference(&addresses).for_each(|address| self.mute.remove(*address));
        addresses.difference(&self.addresses).try_for_each(|address| self.mute.add(*address))?;
        self.addresses = addresses;
        for index in &interfaces {
            match self.mute.attach(*index) {
                // The interface has gone since, and its VIPs with it. The others still need the filter.
                Err(error) if error.raw_os_error() == Some(libc::ENODEV) => {}
                attached => attached?,
            }
        }
        self.mute.keep(&interfaces);
        Ok(())
    }
}

fn ms(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

/// Notices standstills by the times at which a thread wakes up. All times are since the boot.
struct Wakes {
    last: Duration,
    /// The end of the last standstill.
    awake_since: Duration,
}

impl Wakes {
    fn new(now: Duration) -> Self {
        Self { last: now, awake_since: Duration::ZERO }
    }

    /// Records a wake-up. Returns whether the VIPs may go on answering, if this node was last known to be in its ring
    /// at `renewed`.
    fn record(&mut self, now: Duration, renewed: Duration) -> bool {
        if now - std::mem::replace(&mut self.last, now) >= MUTE_AFTER {
            self.awake_since = now;
        }
        renewed >= self.awake_since && now.saturating_sub(renewed) < MAX_RENEWAL_AGE
    }
}

/// Moves the deadline in a thread of its own, which waits for nothing else. It ends when the result is dropped.
fn keep_moving(deadline: Deadline, renewed: Arc<AtomicU64>) -> io::Result<mpsc::Sender<()>> {
    let (moving, end) = mpsc::channel();
    deadline.set(since_boot() + MUTE_AFTER);
    let mut wakes = Wakes::new(since_boot());
    let work = move || {
        while end.recv_timeout(DEADLINE_INTERVAL) == Err(RecvTimeoutError::Timeout) {
            let now = since_boot();
            if wakes.record(now, Duration::from_millis(renewed.load(Ordering::Relaxed))) {
                deadline.set(now + MUTE_AFTER);
            }
        }
    };
    std::thread::Builder::new().name("silencer".to_owned()).spawn(work)?;
    Ok(moving)
}

#[cfg(test)]
mod tests {
    use super::*;
    use sfha_netns::{blocking_in_namespace, ip, veth};

    #[test]
    #[ignore = "needs root"]
    fn an_interface_that_has_gone_leaves_the_others_filtered() {
        blocking_in_namespace(|| {
            veth("v0", "v1");
            veth("w0", "w1");
            let [gone, other] = ["v0", "w0"].map(|name| interface_index(name).unwrap());
            ip("link del v0");
            let held = [("192.0.2.100", gone), ("198.51.100.100", other)];
            let mut filter = Filter::new(&Arc::default()).unwrap();
            filter.apply(&held.map(|(address, index)| (address.parse().unwrap(), index)).into()).unwrap();
            assert_eq!(filter.mute.interfaces(), [other]);
        });
    }

    #[test]
    fn vips_answer_only_after_a_recent_renewal_that_no_standstill_has_followed() {
        let at = Duration::from_millis;
        let mut wakes = Wakes::new(at(1000));
        for (now, renewed, answers, case) in [
            (1050, 1000, true, "on time"),
            (1340, 1000, true, "late, but no standstill"),
            (1630, 1000, true, "the last renewal is still recent"),
            (1680, 1000, false, "the event loop hangs"),
            (1730, 1700, true, "it runs again"),
            (2030, 1700, false, "a standstill"),
            (2080, 1760, false, "a renewal from before the standstill, carried out after it"),
            (2130, 2100, true, "a renewal from after it"),
        ] {
            assert_eq!(wakes.record(at(now), at(renewed)), answers, "{case}");
        }
    }
}
