//! How much of a stream may be on its way. TCP alone fills the queue of a narrow line, and Corosync then waits in it.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// Fits into one message of Noise.
pub const MAX_PIECE: usize = 60 << 10;

const MIN_BYTES: usize = 64 << 10;
const MAX_BYTES: usize = 8 << 20;

/// A round trip that exceeds the shortest by more has met a queue.
const MAX_QUEUE: Duration = Duration::from_millis(40);

/// A busy machine or disk delays some pieces. A queue delays all of them for this long.
const PATIENCE: Duration = Duration::from_millis(500);

/// The shortest round trip is forgotten after this time: the path may have changed.
const MEMORY: Duration = Duration::from_secs(300);

#[derive(Debug)]
pub struct Window {
    limit: usize,
    on_the_way: usize,
    pieces: VecDeque<(usize, Instant)>,
    shortest: Option<(Duration, Instant)>,
    /// All pieces that were sent since then have been late.
    late_since: Option<Instant>,
}

impl Default for Window {
    fn default() -> Self {
        Self { limit: MIN_BYTES, on_the_way: 0, pieces: VecDeque::new(), shortest: None, late_since: None }
    }
}

impl Window {
    /// The length of the next piece; 0: wait.
    pub fn room(&self) -> usize {
        if self.on_the_way < self.limit { MAX_PIECE.min(self.limit / 4) } else { 0 }
    }

    pub fn is_empty(&self) -> bool {
        self.pieces.is_empty()
    }

    pub fn sent(&mut self, bytes: usize, now: Instant) {
        self.on_the_way += bytes;
        self.pieces.push_back((bytes, now));
    }

    pub fn acknowledged(&mut self, now: Instant) {
        let Some((bytes, sent)) = self.pieces.pop_front() else { return };
        let trip = now - sent;
        let is_forgotten = self.shortest.take_if(|(_, at)| now - *at > MEMORY).is_some();
        self.shortest.take_if(|(shortest, _)| trip <= *shortest);
        let (shortest, _) = *self.shortest.get_or_insert((trip, now));
        if is_forgotten {
            // To measure it without a queue of its own.
            self.limit = MIN_BYTES;
        } else if trip <= shortest + MAX_QUEUE {
            let is_used = self.on_the_way >= self.limit / 2;
            self.limit = MAX_BYTES.min(self.limit + if is_used { bytes / 4 } else { 0 });
            self.late_since = None;
        } else if sent >= *self.late_since.get_or_insert(sent) + PATIENCE {
            (self.limit, self.late_since) = (MIN_BYTES.max(self.limit / 2), Some(now));
        }
        self.on_the_way -= bytes;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_used_and_its_queue_stays_short() {
        for (rate, delay_ms) in [(1_200_000.0, 20), (12_000_000.0, 1), (12_000_000.0, 60)] {
            let (mut window, mut arrivals, start) = (Window::default(), VecDeque::new(), Instant::now());
            let (mut now, mut free_at, mut longest, mut total) = (start, start, Duration::ZERO, 0);
            while now - start < 4 * MEMORY {
                while let bytes @ 1.. = window.room() {
                    window.sent(bytes, now);
                    free_at = free_at.max(now) + Duration::from_secs_f64(bytes as f64 / rate);
                    arrivals.push_back(free_at + Duration::from_millis(delay_ms));
                    (longest, total) = (longest.max(free_at - now), total + bytes);
                }
                now = arrivals.pop_front().unwrap();
                window.acknowledged(now);
            }
            assert!(longest < 3 * MAX_QUEUE, "{rate}: {longest:?}");
            assert!(total as f64 > 0.85 * rate * (now - start).as_secs_f64(), "{rate}: {total}");
        }
    }
}
