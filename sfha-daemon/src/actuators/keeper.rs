//! Runs the [`Keeper`] of the holder's lease apart from the event loop: two busy daemons must not stop a healthy holder.
//!
//! A thread of its own asks. Asks and votes are received in the threads of the [ports](super::port).

use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

use sfha_core::lease::{Clocks, Closing, Datagram, Keeper, Promises, Terms};
use sfha_core::{ClusterState, NodeId, Time};
use socket2::Type;
use tokio::sync::Notify;

use crate::clock;
use crate::io::{freebind, realtime};
use crate::lock::lock;
use crate::storage::keyring::Keyring;
use crate::storage::paths::MESH_API_PORT;

/// The keeper, for all threads.
pub struct SharedKeeper {
    me: NodeId,
    secret: Keyring,
    inner: Mutex<Inner>,
    changed: Condvar,
    news: Notify,
}

struct Inner {
    keeper: Keeper,
    /// Of each node: in the mesh or its only one, and on the LAN. It may be reachable at one of them alone.
    addresses: BTreeMap<NodeId, [Option<IpAddr>; 2]>,
    is_stopped: bool,
}

/// The thread asks until this is dropped.
pub struct Asking(Arc<SharedKeeper>);

impl Drop for Asking {
    fn drop(&mut self) {
        lock(&self.0.inner).is_stopped = true;
        self.0.changed.notify_one();
    }
}

fn now() -> Clocks {
    Clocks { lease: Time::BEGIN + clock::since_boot(), promise: Time::BEGIN + clock::raw() }
}

impl SharedKeeper {
    /// It neither asks nor votes before it has terms.
    pub fn new(me: NodeId, secret: Keyring) -> Arc<Self> {
        let inner =
            Mutex::new(Inner { keeper: Keeper::new(me), addresses: BTreeMap::new(), is_stopped: false });
        Arc::new(Self { me, secret, inner, changed: Condvar::new(), news: Notify::new() })
    }

    /// Starts the thread.
    ///
    /// # Errors
    /// The process may have no more threads.
    pub fn start(self: &Arc<Self>) -> io::Result<Asking> {
        let this = Arc::clone(self);
        realtime::spawn("lease", move || this.ask()).map(|_| Asking(Arc::clone(self)))
    }

    /// See [`Keeper::set_terms`].
    pub fn set_terms(&self, terms: Terms, state: &ClusterState) {
        let addresses =
            state.nodes.iter().map(|(id, node)| (*id, [Some(node.address), node.lan_address])).collect();
        let mut inner = lock(&self.inner);
        inner.addresses = addresses;
        inner.keeper.set_terms(terms, now());
        drop(inner);
        self.changed.notify_one();
    }

    /// See [`Keeper::close`].
    pub fn close(&self, closing: &Closing) -> Promises {
        lock(&self.inner).keeper.close(closing, now())
    }

    /// See [`Keeper::attend`].
    pub fn attend(&self) {
        lock(&self.inner).keeper.attend(now());
    }

    /// How long the lease still lasts, if that is news or `is_needed`.
    pub fn report(&self, is_needed: bool) -> Option<Duration> {
        let keeper = &mut lock(&self.inner).keeper;
        (is_needed || keeper.has_news(now())).then(|| keeper.report(now()))
    }

    /// Waits until there may be news.
    pub async fn news(&self) {
        self.news.notified().await;
    }

    /// Returns the answer, if there is one.
    pub(super) fn receive(&self, bytes: &[u8], from: IpAddr) -> Option<Vec<u8>> {
        let datagram = self.secret.open(|secret| Datagram::parse(bytes, secret))?;
        let Inner { keeper, addresses, .. } = &mut *lock(&self.inner);
        // A removed node still has the secret.
        addresses.get(&datagram.sender()).filter(|known| known.contains(&Some(from)))?;
        let vote = keeper.receive(datagram, now());
        if keeper.has_news(now()) {
            self.news.notify_one();
        }
        Some(vote?.encode(self.secret.own().reveal()))
    }

    fn ask(&self) {
        let mut sockets = BTreeMap::new();
        let mut inner = lock(&self.inner);
        while !inner.is_stopped {
            for ask in inner.keeper.asks(now()) {
                let bytes = ask.encode(self.secret.own().reveal());
                let of = |node| inner.addresses.get(&node).copied().unwrap_or_default();
                for (from, to) in
                    of(self.me).into_iter().zip(of(ask.receiver())).filter_map(|(from, to)| from.zip(to))
                {
                    // An ask that cannot be sent counts as lost. To log it could block.
                    let _ = send(&mut sockets, from, to, &bytes);
                }
            }
            let wait = inner.keeper.next_ask().map_or(Duration::from_hours(1), |at| at.since(now().lease));
            inner = self.changed.wait_timeout(inner, wait).unwrap_or_else(PoisonError::into_inner).0;
        }
    }
}

/// One socket for each path: packets for a dead neighbour would fill the buffer of a common one.
fn send(
    sockets: &mut BTreeMap<(IpAddr, IpAddr), UdpSocket>,
    from: IpAddr,
    to: IpAddr,
    bytes: &[u8],
) -> io::Result<usize> {
    let open = || freebind::bind(SocketAddr::new(from, 0), Type::DGRAM).map(UdpSocket::from);
    let socket = sockets.remove(&(from, to)).map_or_else(open, Ok)?;
    sockets.entry((from, to)).or_insert(socket).send_to(bytes, (to, MESH_API_PORT))
}
