//! How far the replay of this node's copy is behind what it has received.

use std::collections::VecDeque;
use std::time::Duration;

use crate::driver::Position;
use crate::time::Time;

const MAX_SAMPLES: usize = 512;

/// A replay that has not advanced for this long stands still.
const STANDSTILL: Duration = Duration::from_secs(2);

#[derive(Debug, Clone, Default)]
pub(super) struct Replay {
    /// Positions that it has not replayed, and when it had received them; the oldest first.
    waiting: VecDeque<(Time, u64)>,
    replayed: Option<u64>,
    /// When it last advanced, and by how much. The first read counts as a step of nothing.
    last_step: (Time, u64),
    is_long: bool,
}

impl Replay {
    /// Returns the lag in milliseconds, if there is one.
    pub fn observe(&mut self, position: &Position, now: Time) -> Option<u64> {
        let replayed = position.number - position.backlog();
        let before = self.replayed.replace(replayed);
        if before != Some(replayed) {
            self.last_step = (now, before.map_or(0, |before| replayed.saturating_sub(before)));
        }
        let (at, step) = self.last_step;
        self.is_long = position.backlog() > step && now.since(at) < STANDSTILL;
        self.waiting.retain(|(_, number)| replayed < *number && *number <= position.number);
        let newest = self.waiting.back().map_or(replayed, |(_, number)| *number);
        if newest < position.number && self.waiting.len() < MAX_SAMPLES {
            self.waiting.push_back((now, position.number));
        }
        u64::try_from(now.since(self.waiting.front()?.0).as_millis()).ok()
    }

    /// It advances, and is not about to end.
    pub fn is_long(&self) -> bool {
        self.is_long
    }
}
