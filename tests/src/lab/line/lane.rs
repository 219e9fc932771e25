//! The settings of one direction of a line.

use std::str::FromStr;
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use humantime::parse_duration;
use serde::{Deserialize, Serialize};

/// One direction of a line. Frames keep their order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lane {
    /// Every frame takes this long.
    pub delay: Duration,
    /// And up to this much longer, at random.
    pub jitter: Duration,
    /// So many frames of a hundred are lost.
    pub loss_percent: u8,
    /// The rate in kbit/s; 0 for no limit.
    pub kbit: u32,
    /// A frame that would wait longer than this for its turn at that rate is lost.
    pub queue: Duration,
}

impl Lane {
    /// Only a delay.
    pub fn delayed(delay: Duration) -> Self {
        Self { delay, ..Self::default() }
    }
}

/// Reads `delay=20ms,jitter=5ms,loss=3,kbit=10000,queue=1s`, or any part of it; `clear` is the default.
impl FromStr for Lane {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> Result<Self> {
        let mut lane = Self::default();
        for setting in text.split(',').filter(|setting| *setting != "clear") {
            match setting.split_once('=') {
                Some(("delay", time)) => lane.delay = parse_duration(time)?,
                Some(("jitter", time)) => lane.jitter = parse_duration(time)?,
                Some(("loss", percent)) => lane.loss_percent = percent.parse()?,
                Some(("kbit", rate)) => lane.kbit = rate.parse()?,
                Some(("queue", time)) => lane.queue = parse_duration(time)?,
                _ => bail!("{setting:?} is none of delay=, jitter=, loss=, kbit=, queue= and clear"),
            }
        }
        ensure!(lane.loss_percent <= 100, "loss is 0 to 100");
        ensure!((lane.kbit == 0) == lane.queue.is_zero(), "kbit and queue go together");
        Ok(lane)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_are_read_and_wrong_ones_refused() {
        let ms = Duration::from_millis;
        let lane = Lane { delay: ms(20), jitter: ms(5), loss_percent: 3, kbit: 800, queue: ms(1000) };
        assert_eq!("delay=20ms,jitter=5ms,loss=3,kbit=800,queue=1s".parse::<Lane>().unwrap(), lane);
        assert_eq!("clear".parse::<Lane>().unwrap(), Lane::default());
        for wrong in ["", "20ms", "delay=20", "loss=101", "kbit=800", "queue=1s"] {
            assert!(wrong.parse::<Lane>().is_err(), "{wrong}");
        }
    }
}
