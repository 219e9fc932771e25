//! Drops packets queued for unresolved neighbours.

use netlink_packet_core::NLM_F_DUMP;
use netlink_packet_route::RouteNetlinkMessage;
use netlink_packet_route::neighbour::{NeighbourAttribute, NeighbourMessage, NeighbourState};
use tracing::{info, warn};

use super::{Netlink, NetlinkError};

impl Netlink {
    /// Drops queued packets after a link has come up again.
    pub(super) async fn drop_queued_packets(&self, interface: &str) {
        match self.delete_unresolved_neighbours(interface).await {
            Ok(0) => {}
            Ok(neighbours) => {
                info!(interface, neighbours, "link is up, dropped packets queued while it was down")
            }
            Err(error) => warn!(interface, %error, "cannot drop packets queued while the link was down"),
        }
    }

    /// Deletes the unresolved entries of an interface from the neighbour table, and with them the packets queued for
    /// these neighbours. Returns the number of entries.
    ///
    /// While a link is down, the kernel queues up to a hundred packets per neighbour. It sends them when it next
    /// resolves the neighbour, up to a second after the link is up again. Corosync mistakes these outdated messages
    /// for new ones, and a ring that has just formed breaks up again. A deleted neighbour is resolved with the next
    /// packet.
    async fn delete_unresolved_neighbours(&self, interface: &str) -> Result<usize, NetlinkError> {
        let mut inner = self.lock().await;
        let index = inner.index(interface)?;
        let request = RouteNetlinkMessage::GetNeighbour(NeighbourMessage::default());
        let mut deleted = 0;
        for answer in inner.connection.ask("list neighbours", request, NLM_F_DUMP).await? {
            let RouteNetlinkMessage::NewNeighbour(mut neighbour) = answer else { continue };
            if neighbour.header.ifindex != index || neighbour.header.state != NeighbourState::Incomplete {
                continue;
            }
            neighbour.attributes.retain(|attribute| matches!(attribute, NeighbourAttribute::Destination(_)));
            let request = RouteNetlinkMessage::DelNeighbour(neighbour);
            match inner.requests.send("delete a neighbour", request, 0) {
                // The entry has been deleted in the meantime.
                Err(NetlinkError::Request { source, .. }) if source.raw_os_error() == Some(libc::ENOENT) => {}
                answer => {
                    answer?;
                    deleted += 1;
                }
            }
        }
        Ok(deleted)
    }
}

#[cfg(test)]
mod tests {
    use std::net::UdpSocket;

    use super::*;
    use sfha_netns::*;

    #[test]
    #[ignore = "needs root"]
    fn only_unresolved_neighbours_of_the_interface_are_deleted() {
        in_namespace(async || {
            veth("v0", "v1");
            ip("addr add 192.0.2.1/24 dev v0");
            ip("neigh add 192.0.2.2 lladdr 02:00:00:00:00:02 dev v0 nud stale");
            ip("addr add 198.51.100.1/24 dev v1");
            let socket = UdpSocket::bind("0.0.0.0:0").unwrap();
            for silent in ["192.0.2.3:9", "192.0.2.4:9", "198.51.100.2:9"] {
                socket.send_to(b"outdated", silent).unwrap();
            }
            let directory = tempfile::tempdir().unwrap();
            let netlink = Netlink::quiet(&directory.path().join("vips")).unwrap();
            assert_eq!(netlink.delete_unresolved_neighbours("v0").await.unwrap(), 2);
            let left = ip("neigh show");
            assert!(left.contains("192.0.2.2") && left.contains("198.51.100.2"), "{left}");
            assert!(!left.contains("192.0.2.3") && !left.contains("192.0.2.4"), "{left}");
            assert_eq!(netlink.delete_unresolved_neighbours("v0").await.unwrap(), 0);
        });
    }
}
