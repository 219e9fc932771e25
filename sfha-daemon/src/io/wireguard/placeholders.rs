//! Keeps the kernel's device from failing a send.
//!
//! The kernel fails a send with `ENOKEY` if no peer has its address, and with `EDESTADDRREQ` if that peer has no
//! endpoint. Corosync repeats such a send without a pause and at real-time priority, so a healthy node stops answering.
//! A spare peer therefore has all the addresses that no other peer has, and a peer without an endpoint gets one that leads
//! nowhere. Their packets are lost like those to a node that is off, as they are with `sfha-wg`.
//!
//! Neither placeholder is seen outside of [`Device`](super::Device).

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::LazyLock;

use ipnet::{IpNet, Ipv4Net, Ipv6Net};

use super::changes::{AllowedIps, Changes, PeerChange};
use super::{PeerStatus, PublicKey};

/// The kernel gives a packet for this address to the loopback interface, without asking its routes. So no handshake
/// leaves the machine, even if that interface is down, and no program can listen on this port.
pub(super) const NOWHERE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);

/// The key of the spare peer explains itself in `wg show`. Nobody has the private key to a chosen text.
static SPARE: LazyLock<PublicKey> =
    LazyLock::new(|| "sfha+drops+packets+to+unused+addresses++++A=".parse().expect("32 bytes in base64"));

/// The change that adds the placeholders which these peers of a device lack.
pub(super) fn missing(peers: &[PeerStatus]) -> Changes {
    let to_nowhere = |public_key, new, networks| PeerChange {
        public_key,
        new,
        endpoint: Some(NOWHERE),
        keepalive: None,
        allowed_ips: AllowedIps::Add(networks),
    };
    // The longest prefix wins, so these take no address from another peer.
    let everything = BTreeSet::from([IpNet::from(Ipv4Net::default()), IpNet::from(Ipv6Net::default())]);
    let spare = peers.iter().find(|peer| peer.public_key == *SPARE);
    let mut set = Vec::new();
    if spare.is_none_or(|spare| everything.iter().any(|network| !spare.allowed_ips.contains(network))) {
        set.push(to_nowhere(*SPARE, spare.is_none(), everything));
    }
    let without_endpoint = peers.iter().filter(|peer| peer.endpoint.is_none());
    set.extend(without_endpoint.map(|peer| to_nowhere(peer.public_key, false, BTreeSet::new())));
    Changes { set, removed: Vec::new() }
}

/// Makes the peers of a device look as they would without placeholders.
pub(super) fn hide(peers: &mut Vec<PeerStatus>) {
    peers.retain(|peer| peer.public_key != *SPARE);
    for peer in peers.iter_mut().filter(|peer| peer.endpoint == Some(NOWHERE)) {
        // The kernel counts the handshakes that it has sent nowhere.
        (peer.endpoint, peer.tx_bytes) = (None, 0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOMEWHERE: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(192, 0, 2, 1)), 51820);

    fn peer(public_key: PublicKey, endpoint: Option<SocketAddr>, networks: &[&str]) -> PeerStatus {
        PeerStatus {
            public_key,
            endpoint,
            allowed_ips: networks.iter().map(|text| text.parse().unwrap()).collect(),
            latest_handshake: None,
            rx_bytes: 0,
            tx_bytes: 0,
            keepalive: None,
        }
    }

    fn spare() -> PeerStatus {
        peer(*SPARE, Some(NOWHERE), &["0.0.0.0/0", "::/0"])
    }

    fn node(endpoint: Option<SocketAddr>) -> PeerStatus {
        peer(PublicKey([1; 32]), endpoint, &["10.100.0.2/32"])
    }

    #[test]
    fn only_the_placeholders_that_are_missing_are_added() {
        let (of_spare, of_node) = ((*SPARE, 2), (node(None).public_key, 0));
        for (peers, expected) in [
            (vec![], vec![of_spare]),
            (vec![node(Some(SOMEWHERE))], vec![of_spare]),
            (vec![node(None)], vec![of_spare, of_node]),
            (vec![spare(), node(None)], vec![of_node]),
            (vec![peer(*SPARE, Some(NOWHERE), &["0.0.0.0/0"])], vec![of_spare]),
            (vec![spare(), node(Some(NOWHERE))], vec![]),
            (vec![spare(), node(Some(SOMEWHERE))], vec![]),
        ] {
            let added = |change: &PeerChange| match (&change.allowed_ips, change.endpoint) {
                (AllowedIps::Add(networks), Some(NOWHERE)) => (change.public_key, networks.len()),
                _ => panic!("{change:?}"),
            };
            assert_eq!(missing(&peers).set.iter().map(added).collect::<Vec<_>>(), expected, "{peers:?}");
        }
    }

    #[test]
    fn the_placeholders_are_hidden() {
        let sending = |endpoint| PeerStatus { tx_bytes: 148, ..node(Some(endpoint)) };
        let mut peers = vec![sending(NOWHERE), spare(), sending(SOMEWHERE)];
        hide(&mut peers);
        assert_eq!(peers, [node(None), sending(SOMEWHERE)]);
    }
}
