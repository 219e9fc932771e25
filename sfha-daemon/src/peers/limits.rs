//! Limits the connections whose clients are not authenticated yet. Any user of a member can open some, with any
//! address of that machine, and so can every machine on a LAN. So a new connection is not refused because of silent
//! ones: it replaces the oldest of them.

use std::collections::{BTreeMap, VecDeque};
use std::net::IpAddr;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::Instant;

/// Maximum number of waiting connections.
const MAX_WAITING: usize = 128;

/// Maximum number of waiting connections of a source. A client opens up to four at the same time.
const MAX_WAITING_OF_SOURCE: usize = 8;

/// Number of connections that a source may open at once after a pause.
pub const MAX_BURST: u32 = 20;

/// Interval at which a source may open further connections.
pub const REFILL_INTERVAL: Duration = Duration::from_millis(200);

/// Maximum number of sources in the table.
const MAX_SOURCES: usize = 256;

/// The connections that a source may still open (token bucket), as of `refilled_at`.
#[derive(Debug, Clone)]
struct Rate {
    tokens: u32,
    refilled_at: Instant,
}

/// The connections whose clients are not authenticated yet, oldest first.
#[derive(Debug, Default)]
pub struct Waiting {
    connections: VecDeque<(IpAddr, oneshot::Sender<()>)>,
    rates: BTreeMap<IpAddr, Rate>,
}

impl Waiting {
    /// Adds a connection until the receiver is dropped. The receiver resolves if the connection is replaced. `None` if
    /// the source opens connections too often.
    pub fn add(&mut self, source: IpAddr, now: Instant) -> Option<oneshot::Receiver<()>> {
        if !self.take_token(source, now) {
            return None;
        }
        self.connections.retain(|(_, connection)| !connection.is_closed());
        let of_source = (0..).zip(&self.connections).filter(|(_, (from, _))| *from == source);
        let of_source: Vec<usize> = of_source.map(|(at, _)| at).collect();
        if of_source.len() >= MAX_WAITING_OF_SOURCE {
            self.connections.remove(of_source[0]);
        } else if self.connections.len() >= MAX_WAITING {
            self.connections.pop_front();
        }
        let (connection, replaced) = oneshot::channel();
        self.connections.push_back((source, connection));
        Some(replaced)
    }

    fn take_token(&mut self, source: IpAddr, now: Instant) -> bool {
        if self.rates.len() >= MAX_SOURCES && !self.rates.contains_key(&source) {
            // No source is refused for lack of space: the worst case is another burst for each source.
            self.rates.clear();
        }
        let rate = self.rates.entry(source).or_insert(Rate { tokens: MAX_BURST, refilled_at: now });
        let refills = (now - rate.refilled_at).as_millis() / REFILL_INTERVAL.as_millis();
        if refills > 0 {
            let refills = u32::try_from(refills).unwrap_or(u32::MAX);
            rate.tokens = rate.tokens.saturating_add(refills).min(MAX_BURST);
            rate.refilled_at = now;
        }
        let has_token = rate.tokens > 0;
        rate.tokens = rate.tokens.saturating_sub(1);
        has_token
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn source(number: usize) -> IpAddr {
        u32::try_from(number).unwrap().to_be_bytes().into()
    }

    fn poll_replaced(connection: &mut oneshot::Receiver<()>) -> bool {
        connection.try_recv() == Err(oneshot::error::TryRecvError::Closed)
    }

    #[tokio::test]
    async fn a_new_connection_replaces_the_oldest_silent_one() {
        let (mut waiting, now) = (Waiting::default(), Instant::now());
        let mut other = waiting.add(source(2), now).unwrap();
        let mut silent: Vec<_> =
            (0..=MAX_WAITING_OF_SOURCE).map(|_| waiting.add(source(1), now).unwrap()).collect();
        assert!(poll_replaced(&mut silent[0]), "the limit for a source");
        assert!(!silent[1..].iter_mut().any(poll_replaced) && !poll_replaced(&mut other));

        let mut many: Vec<_> = (10..10 + MAX_WAITING).map(|n| waiting.add(source(n), now).unwrap()).collect();
        assert!(poll_replaced(&mut other) && silent.iter_mut().all(poll_replaced), "the limit for all");
        assert!(!many.iter_mut().any(poll_replaced));
        many.clear();
        waiting.add(source(1), now).unwrap();
        assert_eq!(waiting.connections.len(), 1, "authenticated connections do not count");
    }

    #[test]
    fn the_rate_of_new_connections_is_limited() {
        let (mut waiting, mut now) = (Waiting::default(), Instant::now());
        let mut connect = |now| waiting.add(source(1), now).is_some();
        assert_eq!((0..100).filter(|_| connect(now)).count(), usize::try_from(MAX_BURST).unwrap());
        now += REFILL_INTERVAL * 3;
        assert_eq!((0..100).filter(|_| connect(now)).count(), 3);
    }

    #[test]
    fn many_sources_do_not_keep_another_one_out() {
        let (mut waiting, now) = (Waiting::default(), Instant::now());
        assert!((0..MAX_SOURCES * 3).all(|number| waiting.add(source(number), now).is_some()));
        assert!(waiting.rates.len() <= MAX_SOURCES);
    }
}
