//! Joins a cluster without a mesh.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};

use sfha_core::state::token::Initiator;
use sfha_proto::Failure;
use sfha_proto::message::Step;
use tokio::time::Instant;

use super::{Attempt, CONTACT_DEADLINE, Unanswered};
use crate::io::netlink::Netlink;
use crate::io::wireguard::PrivateKey;
use crate::mesh::underlay;
use crate::peers::api::Admission;
use crate::peers::client::NotOpened;
use crate::progress::Progress;

/// This node's address on the LAN: the given one, or the source address of its route to the initiator.
///
/// # Errors
/// `invalid-parameter`.
pub(super) async fn address(
    netlink: &Netlink,
    initiator: &Initiator,
    given: Option<&str>,
) -> Result<Option<IpAddr>, Failure> {
    if given.is_some() {
        return underlay::lan_address(netlink, given).await;
    }
    let any: IpAddr = match initiator.ip {
        IpAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        IpAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    // Connecting a UDP socket sends nothing: the kernel looks up the route (udp(7)).
    let own = || {
        let socket = UdpSocket::bind((any, 0))?;
        socket.connect(SocketAddr::new(initiator.ip, 9))?;
        socket.local_addr()
    };
    Ok(own().ok().map(|own| own.ip()))
}

impl Attempt {
    /// Asks for admission.
    pub(super) async fn request_on_lan(
        &self,
        key: &PrivateKey,
        progress: &Progress,
    ) -> Result<Admission, Failure> {
        progress.step(Step::Contacting);
        let contact = (Instant::now() + CONTACT_DEADLINE).min(self.deadline);
        self.ask(
            &super::contact::initiator(&self.token)?,
            &self.invite_key()?,
            key,
            contact,
            self.deadline,
            progress,
        )
        .await
        .map_err(|error| match error {
            Unanswered::NotOpened(NotOpened::NoResponse) => {
                self.unreachable(NotOpened::NoResponse, CONTACT_DEADLINE).with("kind", "lan")
            }
            Unanswered::NotOpened(other) => self.unreachable(other, CONTACT_DEADLINE),
            Unanswered::Failure(failure) => failure,
        })
    }
}
