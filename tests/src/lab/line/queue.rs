//! The frames that are on their way in one direction. The caller has the clock.

use std::collections::VecDeque;
use std::time::Duration;

use super::Lane;
use crate::rng::Rng;

#[derive(Debug)]
pub(super) struct Queue<T> {
    rng: Rng,
    /// When all frames so far have had their turn at the lane's rate.
    free_at: Duration,
    /// Each with its earliest arrival. Only the first can leave, so none overtakes another.
    frames: VecDeque<(Duration, T)>,
}

impl<T> Queue<T> {
    pub(super) fn new(seed: u64) -> Self {
        Self { rng: Rng::new(seed), free_at: Duration::ZERO, frames: VecDeque::new() }
    }

    /// Sends a frame of that many bytes, or loses it. Later settings do not affect it.
    pub(super) fn push(&mut self, now: Duration, lane: &Lane, bytes: usize, frame: T) {
        let mut sent = now;
        if let Some(nanos) = (bytes as u64 * 8_000_000).checked_div(lane.kbit.into()) {
            if self.free_at > now + lane.queue {
                return;
            }
            sent = self.free_at.max(now) + Duration::from_nanos(nanos);
            self.free_at = sent;
        }
        if !self.rng.chance(u64::from(lane.loss_percent) * 10) {
            let jitter = lane.jitter.mul_f64(self.rng.range(0, 1000) as f64 / 1000.0);
            self.frames.push_back((sent + lane.delay + jitter, frame));
        }
    }

    pub(super) fn next_arrival(&self) -> Option<Duration> {
        self.frames.front().map(|(at, _)| *at)
    }

    /// The next frame, if it has arrived.
    pub(super) fn pop(&mut self, now: Duration) -> Option<T> {
        self.frames.pop_front_if(|(at, _)| *at <= now).map(|(_, frame)| frame)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    /// Sends frames of 1000 bytes at these milliseconds. Returns when those that arrive were sent, and when they do.
    fn carry<'a>(frames: impl IntoIterator<Item = (u64, &'a str)>) -> Vec<(u64, u64)> {
        let mut queue = Queue::new(1);
        for (at, lane) in frames {
            queue.push(ms(at), &lane.parse().unwrap(), 1000, at);
        }
        let (mut arrived, mut now) = (Vec::new(), 0);
        while queue.next_arrival().is_some() {
            match queue.pop(ms(now)) {
                Some(sent) => arrived.push((sent, now)),
                None => now += 1,
            }
        }
        arrived
    }

    #[test]
    fn a_frame_on_its_way_survives_a_break_and_is_not_overtaken() {
        let frames = [(0, "delay=50ms"), (1, "loss=100"), (2, "clear"), (60, "clear")];
        assert_eq!(carry(frames), [(0, 50), (2, 50), (60, 60)]);
    }

    #[test]
    fn a_rate_spaces_frames_and_a_full_queue_loses_the_newest() {
        let frames = [0, 1, 2, 3, 10, 100].map(|at| (at, "kbit=800,queue=20ms,delay=5ms"));
        assert_eq!(carry(frames), [(0, 15), (1, 25), (2, 35), (10, 45), (100, 115)]);
    }

    #[test]
    fn jitter_and_loss_are_as_large_as_was_asked() {
        let arrived = carry((0..1000).map(|number| (number * 20, "delay=5ms,jitter=10ms,loss=30")));
        assert!((650..750).contains(&arrived.len()), "{}", arrived.len());
        let times = arrived.iter().map(|(sent, at)| at - sent);
        assert!(matches!((times.clone().min(), times.max()), (Some(5 | 6), Some(15))));
    }
}
