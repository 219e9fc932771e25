//! Adds VIPs to interfaces, renews and removes them. A single task does it, one request at a time.
//!
//! Addresses are added with a lifetime, and live only as long as the event loop calls [`Vips::renew`]: if this process
//! hangs or dies, the kernel removes them.

mod conflicts;
mod gateways;
mod lifetime;
mod query;
mod queue;
mod silencer;
mod task;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use sfha_core::config::resources::Vip;
use sfha_core::{ActionId, Event};
use tokio::sync::mpsc;
use tokio::time::Instant;
use tracing::warn;

use crate::io::announce::Mac;
use crate::io::netlink::{NetEvent, Netlink};
use crate::lock::lock;

pub use query::Ask;
use task::Task;

#[derive(Debug)]
enum VipRequest {
    Expect { name: String, vip: Vip, until: Option<Instant> },
    Acquire { id: ActionId, name: String, vip: Vip, ask: Ask },
    Release { id: ActionId, name: String, vip: Vip },
    Answered { id: ActionId, name: String, taken_by: Option<Mac> },
    Announce { name: String },
    Watch { vips: BTreeMap<String, Vip> },
    Renew { in_ring_at: Option<Duration>, grace: Duration },
}

/// Sends requests to the task. Outcomes arrive as events.
#[derive(Debug, Clone)]
pub struct Vips {
    requests: mpsc::UnboundedSender<VipRequest>,
    watched: Arc<Mutex<BTreeMap<String, Vip>>>,
}

impl Vips {
    /// Starts the task. It ends when the last [`Vips`] is dropped.
    pub fn start(
        netlink: Netlink,
        net_events: mpsc::Receiver<NetEvent>,
        events: mpsc::UnboundedSender<Event>,
    ) -> Self {
        let (requests, queue) = mpsc::unbounded_channel();
        tokio::spawn(Task::new(netlink, events).run(queue, net_events));
        Self { requests, watched: Arc::default() }
    }

    /// Prepares for a VIP that will probably be acquired soon. `until` is set for the VIP of a lost node: the time at
    /// which that node's kernel has removed it at the latest.
    pub fn expect(&self, name: String, vip: Vip, until: Option<Instant>) {
        self.send(VipRequest::Expect { name, vip, until });
    }

    /// Asks the neighbours about a VIP as `ask` says, then adds it to its interface and announces it.
    pub fn acquire(&self, id: ActionId, name: String, vip: Vip, ask: Ask) {
        self.send(VipRequest::Acquire { id, name, vip, ask });
    }

    /// Removes a VIP from its interface.
    pub fn release(&self, id: ActionId, name: String, vip: Vip) {
        self.send(VipRequest::Release { id, name, vip });
    }

    /// Announces a VIP again.
    pub fn announce(&self, name: String) {
        self.send(VipRequest::Announce { name });
    }

    /// Sets the VIPs for which links and gateways are watched: all that are configured, whether this node holds them or
    /// not. Changes of what this node lacks arrive as events.
    pub fn watch(&self, vips: &BTreeMap<String, Vip>) {
        let mut watched = lock(&self.watched);
        if *watched != *vips {
            watched.clone_from(vips);
            self.send(VipRequest::Watch { vips: vips.clone() });
        }
    }

    /// Renews the lifetime of every VIP. `in_ring_at` is the time since the boot at which this node was in its ring, if
    /// that is known. After a standstill, the VIPs stay silent until such a time follows it. `grace` lengthens the lifetimes.
    pub fn renew(&self, in_ring_at: Option<Duration>, grace: Duration) {
        self.send(VipRequest::Renew { in_ring_at, grace });
    }

    fn send(&self, request: VipRequest) {
        if self.requests.send(request).is_err() {
            warn!("the task that keeps VIPs has ended");
        }
    }
}
