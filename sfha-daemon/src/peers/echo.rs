//! Sends probes of a given size to another daemon's UDP port, from a port of their own.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use sfha_core::probing::size::{self, Datagram};
use tokio::net::UdpSocket;

/// Time for the answers to one round of probes.
const ROUND_TIME: Duration = Duration::from_millis(400);

const ROUNDS: usize = 3;

/// A size that any path passes, in bytes.
const SMALL: u32 = 100;

/// Whether the daemon answers.
pub async fn answers(daemon: SocketAddr) -> bool {
    largest(daemon, &[SMALL], ROUNDS).await.is_some()
}

/// The largest packet that reaches the daemon, if that is known to be less than `mtu`.
pub async fn narrow_path(daemon: SocketAddr, mtu: u32) -> Option<u32> {
    // An old version answers none.
    largest(daemon, &[SMALL, mtu], ROUNDS).await.filter(|size| *size < mtu)?;
    let sizes: Vec<u32> = size::smaller(mtu).chain([mtu]).collect();
    largest(daemon, &sizes, ROUNDS).await.filter(|size| *size < mtu)
}

/// The largest of these sizes that is answered. They are in ascending order.
async fn largest(daemon: SocketAddr, sizes: &[u32], rounds: usize) -> Option<u32> {
    let socket = connect(daemon).await.ok()?;
    let (mut largest, mut buffer) = (None, [0; 32]);
    for _ in 0..rounds {
        for size in sizes {
            // A packet that cannot be sent is not answered.
            let _ = socket.send(&Datagram::Probe(*size).encode(size::headers(daemon.ip()))).await;
        }
        let receive = async {
            while largest.as_ref() != sizes.last() {
                let length = socket.recv(&mut buffer).await?;
                if let Some(Datagram::Answer(size)) = Datagram::parse(&buffer[..length]) {
                    largest = largest.max(Some(size));
                }
            }
            io::Result::Ok(())
        };
        if let Ok(Ok(())) = tokio::time::timeout(ROUND_TIME, receive).await {
            break;
        }
    }
    largest
}

async fn connect(daemon: SocketAddr) -> io::Result<UdpSocket> {
    let any =
        if daemon.is_ipv4() { IpAddr::from(Ipv4Addr::UNSPECIFIED) } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).await?;
    socket.connect(daemon).await?;
    Ok(socket)
}
