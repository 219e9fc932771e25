//! Sends probes of a given size to another daemon's UDP port, from a port of their own, and measures round trips.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use futures_util::stream::{FuturesUnordered, StreamExt};
use sfha_core::probing::latency::FAR_MS;
use sfha_core::probing::size::{self, Datagram};
use tokio::net::UdpSocket;
use tokio::time::{Instant, sleep, timeout};

/// Time for the answers to one round of probes.
const ROUND_TIME: Duration = Duration::from_millis(400);

const ROUNDS: usize = 3;

/// A size that any path passes, in bytes.
const SMALL: u32 = 100;

/// The samples of a round trip are spread out, so that one pause of a busy machine does not delay them all.
const SAMPLES: u32 = 8;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);
const SAMPLE_TIMEOUT: Duration = Duration::from_millis(1500);
const MIN_SAMPLES: usize = 4;

/// The round trip to a daemon, in milliseconds.
pub async fn round_trip(daemon: SocketAddr) -> Option<u32> {
    shortest(|| async move {
        let socket = connect(daemon).await?;
        socket.send(&Datagram::Probe(SMALL).encode(size::headers(daemon.ip()))).await?;
        socket.recv(&mut [0; 32]).await
    })
    .await
}

/// The shortest time that an exchange takes, in milliseconds; `None` if too few succeed. A near host needs only one.
pub async fn shortest<T, F: Future<Output = io::Result<T>>>(exchange: impl Fn() -> F) -> Option<u32> {
    let mut samples = FuturesUnordered::new();
    for number in 0..SAMPLES {
        let exchange = exchange();
        samples.push(async move {
            sleep(SAMPLE_INTERVAL * number).await;
            let begun = Instant::now();
            timeout(SAMPLE_TIMEOUT, exchange).await.ok()?.ok()?;
            u32::try_from(begun.elapsed().as_millis()).ok()
        });
    }
    let mut times = Vec::new();
    while let Some(time) = samples.next().await {
        if time.is_some_and(|time| time < FAR_MS) {
            return time;
        }
        times.extend(time);
    }
    times.iter().min().copied().filter(|_| times.len() >= MIN_SAMPLES)
}

/// Whether the daemon answers.
pub async fn answers(daemon: SocketAddr) -> bool {
    largest(daemon, &[SMALL], ROUNDS).await.is_some()
}

/// The largest packet that reaches the daemon, if that is known to be less than `mtu`.
pub async fn narrow_path(daemon: SocketAddr, mtu: u32) -> Option<u32> {
    // A firewall may let none through.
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
        if let Ok(Ok(())) = timeout(ROUND_TIME, receive).await {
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

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_shortest_sample_counts_if_enough_arrive() {
        const LOST: u64 = 9000;
        for (times, expected) in [
            ([600, 500, 400, 300, 200, 100, 1, 300], Some(1)),
            ([LOST, 400, 35, 90, 36, 300, LOST, 200], Some(35)),
            ([LOST, LOST, LOST, LOST, LOST, LOST, 1400, 1300], None),
        ] {
            let times = RefCell::new(times.into_iter());
            let exchange = || async {
                let time = times.borrow_mut().next().unwrap();
                sleep(Duration::from_millis(time)).await;
                Ok(())
            };
            assert_eq!(shortest(exchange).await, expected);
        }
    }
}
