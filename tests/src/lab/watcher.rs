//! The address watcher: each node's kernel notifies it when the address is added or removed. It also probes a paused
//! node, whose address a filter may have silenced.

use std::net::IpAddr;
use std::os::unix::fs::MetadataExt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

use super::asker::Asker;
use super::netlink::AddressSocket;
use super::netns;
use super::node::Node;
use super::realtime::prioritise_this_thread;
use super::wait::wait_for;
use super::watch_report::{Change, WatchReport};

/// Time between two checks for a node that has booted, and so has a new network. A boot takes far longer.
const REBOOT_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// Watches one address on all nodes of a lab, also across power cuts, boots and pauses.
#[derive(Debug)]
pub struct AddressWatcher {
    ip: IpAddr,
    shared: Arc<Shared>,
    thread: Option<JoinHandle<Result<()>>>,
}

#[derive(Debug)]
struct Shared {
    stop: AtomicBool,
    start: Instant,
    changes: Mutex<Vec<Change>>,
}

impl Shared {
    fn changes(&self) -> MutexGuard<'_, Vec<Change>> {
        self.changes.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl AddressWatcher {
    pub(crate) fn start(nodes: Vec<Node>, client: &str, ip: IpAddr) -> Result<Self> {
        let asker = Asker::open(client)?;
        let shared = Arc::new(Shared {
            stop: AtomicBool::new(false),
            start: Instant::now(),
            changes: Mutex::default(),
        });
        let mut listeners: Vec<_> = nodes.into_iter().map(Listener::new).collect();
        for listener in &mut listeners {
            listener.follow(ip, &shared)?;
        }
        let thread = thread::spawn({
            let shared = Arc::clone(&shared);
            move || {
                prioritise_this_thread();
                watch(&mut listeners, &asker, ip, &shared)
            }
        });
        Ok(Self { ip, shared, thread: Some(thread) })
    }

    /// The start, from which the times in a report count.
    pub fn started(&self) -> Instant {
        self.shared.start
    }

    /// The nodes that have the address now, counted from 0, in ascending order.
    pub fn holders(&self) -> Vec<usize> {
        let mut holders = std::collections::BTreeSet::new();
        for change in self.shared.changes().iter() {
            if change.held {
                holders.insert(change.node);
            } else {
                holders.remove(&change.node);
            }
        }
        holders.into_iter().collect()
    }

    /// Waits until exactly these nodes have the address.
    pub fn wait_holders(&self, wanted: &[usize], timeout: Duration) -> Result<()> {
        let what = format!("{} on exactly the nodes {wanted:?}", self.ip);
        wait_for(&what, timeout, || (self.holders() == wanted).then_some(()))
            .with_context(|| format!("it is on {:?}", self.holders()))
    }

    /// Waits until one node has the address, and returns which.
    pub fn wait_one_holder(&self, timeout: Duration) -> Result<usize> {
        wait_for(&format!("{} on one node", self.ip), timeout, || match self.holders()[..] {
            [one] => Some(one),
            _ => None,
        })
    }

    /// The report so far; the watcher continues.
    pub fn report(&self) -> WatchReport {
        let end = self.shared.start.elapsed();
        WatchReport::new(&self.shared.changes(), end)
    }

    /// Stops the watcher.
    pub fn finish(mut self) -> Result<WatchReport> {
        self.stop()?;
        Ok(self.report())
    }

    fn stop(&mut self) -> Result<()> {
        self.shared.stop.store(true, Ordering::Relaxed);
        match self.thread.take() {
            Some(thread) => thread.join().map_err(|_| anyhow!("the address watcher panicked"))?,
            None => Ok(()),
        }
    }
}

impl Drop for AddressWatcher {
    fn drop(&mut self) {
        // A caller that wants the error calls `finish`.
        let _ = self.stop();
    }
}

/// The listener for one node.
#[derive(Debug)]
struct Listener {
    node: Node,
    /// The namespace that the socket is in: a node gets another with each boot.
    netns_inode: Option<(u64, u64)>,
    socket: Option<AddressSocket>,
    held: bool,
    /// How often in a row it has not answered for the address while it was paused.
    unanswered: u32,
}

impl Listener {
    fn new(node: Node) -> Self {
        Self { node, netns_inode: None, socket: None, held: false, unanswered: 0 }
    }

    /// Opens the socket again if the node has a new network namespace.
    fn follow(&mut self, ip: IpAddr, shared: &Shared) -> Result<()> {
        let inode = inode_of(&self.node);
        if inode == self.netns_inode {
            return Ok(());
        }
        self.socket = match inode {
            // The namespace may be removed meanwhile; the next check then finds the new one.
            Some(_) => netns::within(&self.node.netns(), move || AddressSocket::open(ip)).ok(),
            None => None,
        };
        self.netns_inode = if self.socket.is_some() { inode } else { None };
        self.note(shared.start.elapsed(), shared);
        Ok(())
    }

    fn receive(&mut self, at: Duration, shared: &Shared) -> Result<()> {
        while let Some(socket) = &mut self.socket {
            if !socket.update()? {
                break;
            }
            self.note(at, shared);
        }
        Ok(())
    }

    fn ask(&mut self, asker: &Asker, ip: IpAddr, shared: &Shared) -> Result<()> {
        let has_it = self.socket.as_ref().is_some_and(AddressSocket::is_held);
        // The filter lasts longer than the pause.
        let may_be_silent = self.node.is_paused() || self.unanswered > 0;
        let is_silent = has_it && may_be_silent && !asker.answers(self.node.index(), ip)?;
        self.unanswered = if is_silent { self.unanswered + 1 } else { 0 };
        self.note(shared.start.elapsed(), shared);
        Ok(())
    }

    fn note(&mut self, at: Duration, shared: &Shared) {
        // A single answer may be late on a busy machine.
        let held = self.socket.as_ref().is_some_and(AddressSocket::is_held) && self.unanswered < 2;
        if held != self.held {
            self.held = held;
            let change = Change { at, node: self.node.index(), held };
            shared.changes().push(change);
        }
    }
}

/// Distinguishes a namespace from an earlier one of the same name. While `ip` creates one, its name is an empty file:
/// entering it fails, and the next check finds the namespace.
fn inode_of(node: &Node) -> Option<(u64, u64)> {
    let metadata = std::fs::metadata(netns::path(&node.netns())).ok()?;
    Some((metadata.dev(), metadata.ino()))
}

fn watch(listeners: &mut [Listener], asker: &Asker, ip: IpAddr, shared: &Shared) -> Result<()> {
    let mut next_check = Instant::now();
    while !shared.stop.load(Ordering::Relaxed) {
        if Instant::now() >= next_check {
            for listener in listeners.iter_mut() {
                listener.follow(ip, shared)?;
                listener.ask(asker, ip, shared)?;
            }
            next_check = Instant::now() + REBOOT_CHECK_INTERVAL;
        }
        {
            let sockets = listeners.iter().filter_map(|listener| listener.socket.as_ref());
            let mut fds: Vec<_> =
                sockets.map(|socket| PollFd::new(socket.as_fd(), PollFlags::POLLIN)).collect();
            match poll(&mut fds, PollTimeout::try_from(REBOOT_CHECK_INTERVAL)?) {
                Ok(_) | Err(nix::errno::Errno::EINTR) => {}
                Err(error) => return Err(error).context("poll"),
            }
        }
        // Messages that arrived while this thread waited for a processor have no known order, so they get one
        // timestamp. An idle virtual processor may take longer to wake up than an address takes to move.
        let at = shared.start.elapsed();
        for listener in listeners.iter_mut() {
            listener.receive(at, shared)?;
        }
    }
    Ok(())
}
