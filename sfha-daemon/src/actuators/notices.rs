//! Datagrams between daemons, outside of Corosync's group: they notify nodes without quorum of the ring that has it,
//! and the next holder of a VIP of its release, and test the paths when the group is in trouble. UDP port 7777: in a mesh
//! the socket of the probes receives them, on a LAN a socket of its own. The core evaluates them.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::sync::{Arc, LazyLock, Mutex};
use std::time::{Duration, Instant};

use sfha_core::ids::Ring;
use sfha_core::probing::notice::{Handover, Presence, RingNotice};
use sfha_core::probing::packet::MAX_UDP_PAYLOAD;
use sfha_core::probing::size;
use sfha_core::probing::survey::{Datagram, Report};
use sfha_core::{ClusterState, Event};
use socket2::{Socket, Type};
use tokio::sync::{mpsc, watch};
use tracing::{debug, warn};

use super::keeper::SharedKeeper;
use super::port::Port;
use crate::io::freebind;
use crate::lock::lock;
use crate::storage::keyring::Keyring;
use crate::storage::paths::MESH_API_PORT;

/// Time between two attempts to open the socket.
const REBIND_INTERVAL: Duration = Duration::from_secs(1);

/// Shortest time between two notices of one ring for the core. All its members send them, and others may replay them.
const REPEAT_INTERVAL: Duration = Duration::from_millis(20);

/// How long a ring or a released VIP is remembered after its last notice.
const NOTICE_RETENTION: Duration = Duration::from_mins(1);

/// By how many bytes the header of IPv4 is shorter than that of IPv6.
const IPV4_SAVES: u16 = 20;

/// Datagrams of the survey that can wait: one round of the largest cluster, on two links.
pub const SURVEY_QUEUE: usize = 64;

/// Distinguishes this daemon from that of a clone.
static INSTANCE: LazyLock<u32> = LazyLock::new(|| getrandom::u32().unwrap_or_default());

/// Sends and receives notices.
pub struct Notices {
    /// This node's address, in the mesh or on the LAN.
    address: IpAddr,
    secret: Keyring,
    keeper: Arc<SharedKeeper>,
    events: mpsc::UnboundedSender<Event>,
    surveys: mpsc::Sender<Box<Datagram>>,
    /// For sending; opened when it is first needed.
    socket: Mutex<Option<UdpSocket>>,
    /// Rings, and when the core was last notified of each.
    rings: Mutex<BTreeMap<Ring, Instant>>,
    /// Released VIPs, and when. The core is notified of each once.
    handovers: Mutex<BTreeMap<Handover, Instant>>,
}

impl Notices {
    /// Received notices are sent to `events`. Datagrams of the survey have their own queue: a wait would count as a slow path.
    pub fn new(
        address: IpAddr,
        secret: Keyring,
        keeper: Arc<SharedKeeper>,
        events: mpsc::UnboundedSender<Event>,
        surveys: mpsc::Sender<Box<Datagram>>,
    ) -> Arc<Self> {
        let (socket, rings, handovers) = Default::default();
        Arc::new(Self { address, secret, keeper, events, surveys, socket, rings, handovers })
    }

    /// The cluster's secret, which also proves probes.
    pub fn secret(&self) -> &Keyring {
        &self.secret
    }

    /// Notifies these nodes of a ring. Does not block; the core repeats notices.
    pub fn notify(&self, nodes: Vec<IpAddr>, notice: &RingNotice) {
        self.send(nodes, &notice.encode(self.secret.own().reveal()));
    }

    /// Reports to the members of a ring that this node is alive. Does not block.
    pub fn report_presence(&self, nodes: Vec<IpAddr>, presence: &Presence) {
        self.send(nodes, &presence.encode(self.secret.own().reveal()));
    }

    /// Notifies a node that it may take a VIP. Does not block. The group carries the same message, later.
    pub fn hand_over(&self, node: IpAddr, handover: &Handover) {
        self.send(vec![node], &handover.encode(self.secret.own().reveal()));
    }

    /// Sends a report of the survey: in full size to `nodes`, and as it is to the `unconfirmed` ones. Does not block.
    pub fn survey(&self, nodes: Vec<IpAddr>, unconfirmed: Vec<IpAddr>, report: &Report) {
        let mut bytes = report.encode(*INSTANCE, self.secret.own().reveal());
        self.send(unconfirmed, &bytes);
        let size = if self.address.is_ipv4() { MAX_UDP_PAYLOAD + IPV4_SAVES } else { MAX_UDP_PAYLOAD };
        bytes.resize(bytes.len().max(size.into()), b' ');
        self.send(nodes, &bytes);
    }

    fn send(&self, nodes: Vec<IpAddr>, bytes: &[u8]) {
        let mut socket = lock(&self.socket);
        for node in nodes {
            let sent = match &*socket {
                Some(open) => open.send_to(bytes, (node, MESH_API_PORT)),
                None => freebind::bind(SocketAddr::new(self.address, 0), Type::DGRAM)
                    .map(UdpSocket::from)
                    .and_then(|new| {
                        let sent = new.send_to(bytes, (node, MESH_API_PORT));
                        *socket = Some(new);
                        sent
                    }),
            };
            if let Err(error) = sent {
                debug!(%node, %error, "notice not sent");
                *socket = None;
            }
        }
    }

    /// Handles a datagram; `false` if it is not a notice of this cluster.
    pub fn receive(&self, bytes: &[u8]) -> bool {
        if let Some(handover) = self.secret.open(|secret| Handover::parse(bytes, secret)) {
            let (now, mut known) = (Instant::now(), lock(&self.handovers));
            known.retain(|_, at| now.duration_since(*at) < NOTICE_RETENTION);
            if known.insert(handover.clone(), now).is_none() {
                // Fails once the event loop has ended.
                let _ = self.events.send(Event::HandedOver { handover });
            }
            return true;
        }
        if let Some(datagram) = self.secret.open(|secret| Datagram::parse(bytes, secret)) {
            // Lost if the queue is full.
            let _ = self.surveys.try_send(Box::new(datagram));
            return true;
        }
        if let Some(presence) = self.secret.open(|secret| Presence::parse(bytes, secret)) {
            let _ = self.events.send(Event::Present { presence });
            return true;
        }
        let Some(notice) = self.secret.open(|secret| RingNotice::parse(bytes, secret)) else { return false };
        let (now, mut rings) = (Instant::now(), lock(&self.rings));
        rings.retain(|_, at| now.duration_since(*at) < NOTICE_RETENTION);
        match rings.get(&notice.ring) {
            Some(at) if now.duration_since(*at) < REPEAT_INTERVAL => return true,
            Some(_) => {}
            None => {
                warn!(ring = notice.ring.seq, members = ?notice.members, "others have quorum without this node")
            }
        }
        rings.insert(notice.ring, now);
        let _ = self.events.send(Event::Notice { notice });
        true
    }

    /// Begins to read a socket that is bound to the port.
    ///
    /// # Errors
    /// The process may have no more threads.
    pub fn open_port(&self, socket: Socket) -> std::io::Result<Port> {
        Port::open(socket, Arc::clone(&self.keeper))
    }

    /// Receives notices on a LAN.
    pub async fn listen(self: Arc<Self>, state: watch::Receiver<Arc<ClusterState>>) {
        let mut logged = false;
        loop {
            let open = freebind::bind(SocketAddr::new(self.address, MESH_API_PORT), Type::DGRAM)
                .and_then(|socket| self.open_port(socket));
            match open {
                Ok(mut port) => {
                    logged = false;
                    while let Some((bytes, from)) = port.receive().await {
                        let (bytes, may_notify) = (&bytes, state.borrow().may_notify(from.ip()));
                        if let Some(answer) = size::Datagram::answer(bytes) {
                            // An answer that cannot be sent counts as lost.
                            let _ = port.send(&answer, from);
                        } else if !may_notify || !self.receive(bytes) {
                            debug!(%from, "datagram is not a notice of a member");
                        }
                    }
                }
                Err(error) if !std::mem::replace(&mut logged, true) => {
                    warn!(%error, address = %self.address, port = MESH_API_PORT, "cannot receive notices");
                }
                Err(_) => {}
            }
            tokio::time::sleep(REBIND_INTERVAL).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use sfha_core::ids::{Member, Round};

    use super::*;

    fn notices(secret: &[u8], address: &str) -> (Arc<Notices>, mpsc::UnboundedReceiver<Event>) {
        let (sender, events) = mpsc::unbounded_channel();
        (
            Notices::new(
                address.parse().unwrap(),
                secret.to_vec().into(),
                SharedKeeper::new(1, secret.to_vec().into()),
                sender,
                mpsc::channel(1).0,
            ),
            events,
        )
    }

    #[tokio::test]
    async fn notices_are_received_and_those_with_another_secret_or_of_a_removed_node_are_not() {
        let notice = |seq| RingNotice { ring: Ring { node: 2, seq }, members: [2, 3].into() };
        let (one, mut events) = notices(b"secret", "127.7.7.1");
        let mut state =
            ClusterState::new("prod", "lan", None, sfha_core::state::Node::new("n1", one.address));
        state.nodes.insert(2, sfha_core::state::Node::new("n2", [127, 7, 7, 2].into()));
        state.next_node_id = 4;
        let task = tokio::spawn(Arc::clone(&one).listen(watch::channel(Arc::new(state)).1));
        let (removed, _) = notices(b"secret", "127.7.7.6");
        let (other, _) = notices(b"secret", "127.7.7.2");
        let (stranger, _) = notices(b"another", "127.7.7.2");
        let received = loop {
            stranger.notify(vec![one.address], &notice(12));
            removed.notify(vec![one.address], &notice(16));
            other.notify(vec![one.address], &notice(8));
            // Until the socket is open, they are lost.
            match tokio::time::timeout(Duration::from_millis(50), events.recv()).await {
                Ok(Some(Event::Notice { notice })) => break notice,
                Ok(other) => panic!("{other:?}"),
                Err(_) => {}
            }
        };
        assert_eq!(received, notice(8));
        task.abort();
    }

    #[test]
    fn the_core_is_notified_once_of_a_vip_that_is_handed_over() {
        let (one, mut events) = notices(b"secret", "127.7.7.5");
        let round = Round { by: Member { node: 2, pid: 7 }, count: 1 };
        for count in [0, 1, 0, 1] {
            let ring = Ring { node: 2, seq: 8 };
            let handover = Handover { ring, round, from: 2, name: "web".to_owned(), count };
            assert!(one.receive(&handover.encode(b"secret")));
        }
        let received = std::iter::from_fn(|| events.try_recv().ok());
        let counts = received.map(|event| match event {
            Event::HandedOver { handover } => handover.count,
            other => panic!("{other:?}"),
        });
        assert_eq!(counts.collect::<Vec<_>>(), [0, 1]);
    }

    /// The core decides which ring is the newest: that may be one with a lower number.
    #[test]
    fn a_ring_with_a_lower_number_is_passed_on_too() {
        let (one, mut events) = notices(b"secret", "127.7.7.4");
        for seq in [8, 3] {
            let notice = RingNotice { ring: Ring { node: 2, seq }, members: [2, 3].into() };
            assert!(one.receive(&notice.encode(b"secret")));
            assert_eq!(events.try_recv().unwrap(), Event::Notice { notice });
        }
    }
}
