//! Schedules the probes to one peer and evaluates the answers.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use crate::time::{LONG_TICK, Time};

/// Interval between probes to a peer that answers.
pub const INTERVAL: Duration = LONG_TICK;

/// Interval after an overdue answer.
const FAST_INTERVAL: Duration = Duration::from_millis(250);

/// How long an unresponsive peer is probed at the fast interval.
const FAST_PERIOD: Duration = Duration::from_secs(10);

/// A probe without an answer after this time is lost.
const LOSS_TIMEOUT: Duration = Duration::from_secs(2);

/// A silence of this length counts as a break of the path, and does not enter the loss rate.
const BREAK: Duration = Duration::from_secs(4);

/// More than this many unanswered probes in a row also count as a break. That many probes take about a second.
const BREAK_PROBES: u32 = 4;

/// Among this many first answers, the quickest gives the round trip:
/// the others may have waited for a handshake or a booting machine.
const FIRST_ANSWERS: u32 = 4;

/// Minimum time between two probes.
const MIN_INTERVAL: Duration = Duration::from_millis(100);

/// Number of probes over which the loss rate is computed.
const LOSS_WINDOW: usize = 60;

#[derive(Debug, Clone)]
pub(super) struct Probing {
    number: u32,
    sent: BTreeMap<u32, Time>,
    last_sent: Option<Time>,
    next: Time,
    hurried: bool,
    fast_since: Option<Time>,
    outcomes: VecDeque<bool>,
    /// Time of the last answer.
    pub answered: Option<Time>,
    /// Number of probes since then.
    pub unanswered: u32,
    smoothed: Option<Duration>,
    /// Number of answers in `smoothed`.
    samples: u32,
}

impl Probing {
    pub fn new(now: Time) -> Self {
        Self {
            number: 0,
            sent: BTreeMap::new(),
            last_sent: None,
            next: now,
            hurried: false,
            fast_since: None,
            outcomes: VecDeque::new(),
            answered: None,
            unanswered: 0,
            smoothed: None,
            samples: 0,
        }
    }

    pub fn due(&self) -> Time {
        self.next
    }

    /// Sends the next probe as soon as possible, because the report has changed.
    pub fn hurry(&mut self, now: Time) {
        let earliest = self.last_sent.map_or(now, |sent| (sent + MIN_INTERVAL).max(now));
        if earliest < self.next {
            self.next = earliest;
            self.hurried = true;
        }
    }

    /// Returns the number of the probe to send, if one is due.
    pub fn send(&mut self, now: Time) -> Option<u32> {
        if now < self.next {
            return None;
        }
        while let Some((number, at)) = self.sent.first_key_value().map(|(number, at)| (*number, *at)) {
            if now - at < LOSS_TIMEOUT {
                break;
            }
            self.sent.remove(&number);
            if self.answered.is_some() {
                self.record(false);
            }
        }
        // If the answer arrives in time, it postpones the next probe to the normal interval.
        let fast = self.unanswered == 0 || now - *self.fast_since.get_or_insert(now) < FAST_PERIOD;
        self.next = now + if fast { self.answer_timeout() } else { INTERVAL };
        self.hurried = false;
        self.number = self.number.wrapping_add(1);
        self.unanswered = self.unanswered.saturating_add(1);
        self.sent.insert(self.number, now);
        self.last_sent = Some(now);
        Some(self.number)
    }

    /// Time after which an answer is overdue.
    fn answer_timeout(&self) -> Duration {
        let usual = self.smoothed.map_or(FAST_INTERVAL, |rtt| rtt * 3);
        usual.clamp(FAST_INTERVAL, INTERVAL)
    }

    /// When an open probe was sent.
    pub fn sent_at(&self, number: u32) -> Option<Time> {
        self.sent.get(&number).copied()
    }

    /// Handles an answer; returns `false` if it belongs to no open probe.
    pub fn answer(&mut self, number: u32, now: Time) -> bool {
        let Some(sent) = self.sent.remove(&number) else { return false };
        if self.unanswered > BREAK_PROBES || self.answered.is_none_or(|at| now - at >= BREAK) {
            // Probes sent while the node or the tunnel was down are not losses.
            while self.outcomes.pop_back_if(|answered| !*answered).is_some() {}
            self.sent = self.sent.split_off(&number);
        }
        let rtt = now - sent;
        self.samples = self.samples.saturating_add(1);
        self.smoothed = Some(match self.smoothed {
            Some(smoothed) if self.samples <= FIRST_ANSWERS => smoothed.min(rtt),
            // Weighted as in TCP (RFC 6298): a new sample counts for an eighth.
            Some(smoothed) => (smoothed * 7 + rtt) / 8,
            None => rtt,
        });
        self.record(true);
        self.answered = Some(now);
        self.unanswered = 0;
        self.fast_since = None;
        if !self.hurried {
            self.next = self.next.max((sent + INTERVAL).long_tick());
        }
        true
    }

    /// Discards the measurements after a change of the path.
    pub fn start_over(&mut self, now: Time) {
        self.sent.clear();
        (self.smoothed, self.samples) = (None, 0);
        self.unanswered = 0;
        self.fast_since = None;
        self.next = self.next.min(now + FAST_INTERVAL);
    }

    fn record(&mut self, answered: bool) {
        self.outcomes.push_back(answered);
        if self.outcomes.len() > LOSS_WINDOW {
            self.outcomes.pop_front();
        }
    }

    /// Smoothed round-trip time.
    pub fn rtt(&self) -> Option<Duration> {
        self.smoothed
    }

    /// Whether the peer has never answered and its first probe is not overdue yet.
    pub fn is_open(&self, now: Time) -> bool {
        let overdue = |sent: &Time| now - *sent >= FAST_INTERVAL;
        self.answered.is_none() && self.unanswered <= 1 && !self.sent.values().any(overdue)
    }

    /// Share of lost probes in thousandths; `None` before the first answer. The share is always taken of a whole
    /// window, so that one loss among the first two probes does not look like a high rate.
    pub fn loss_permille(&self) -> Option<u16> {
        let lost = self.outcomes.iter().filter(|answered| !**answered).count();
        (!self.outcomes.is_empty()).then(|| u16::try_from(lost * 1000 / LOSS_WINDOW).unwrap_or(1000))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Time {
        Time::from_micros(ms * 1000)
    }

    #[test]
    fn a_responsive_peer_is_probed_once_a_second() {
        let mut probing = Probing::new(at(0));
        let mut sent = 0;
        for ms in 0..10_000 {
            if let Some(number) = probing.send(at(ms)) {
                sent += 1;
                assert!(probing.answer(number, at(ms + 20)));
            }
        }
        assert_eq!(sent, 10);
        assert_eq!(probing.rtt(), Some(Duration::from_millis(20)));
        assert_eq!(probing.loss_permille(), Some(0));
    }

    #[test]
    fn probes_to_all_responsive_peers_are_sent_at_the_same_time() {
        let mut peers = [0, 130, 740].map(|ms| (Probing::new(at(ms)), Vec::new()));
        for ms in 0..5000 {
            for (probing, sent) in &mut peers {
                if let Some(number) = probing.send(at(ms)) {
                    sent.push(u128::from(ms) % LONG_TICK.as_millis());
                    assert!(probing.answer(number, at(ms + 20)));
                }
            }
        }
        for (_, sent) in peers {
            assert!(sent.len() >= 5 && sent[1..].iter().all(|after| *after == 0), "{sent:?}");
        }
    }

    #[test]
    fn after_a_missed_answer_probes_are_faster_for_a_limited_time() {
        let mut probing = Probing::new(at(0));
        let number = probing.send(at(0)).unwrap();
        assert!(probing.answer(number, at(1)));
        let times: Vec<u64> = (1000..60_000).filter(|ms| probing.send(at(*ms)).is_some()).collect();
        let within = |from, to| times.iter().filter(|ms| (from..to).contains(*ms)).count();
        assert!(within(1000, 4000) >= 7, "{times:?}");
        assert!(within(30_000, 40_000) <= 10, "{times:?}");
        assert!(probing.loss_permille().unwrap() > 900);
        let number = probing.send(at(61_000)).unwrap();
        assert!(probing.answer(number, at(61_001)));
        assert_eq!(probing.loss_permille(), Some(0), "a break is no loss once it is over");
    }

    #[test]
    fn probes_before_the_first_answer_are_not_counted_as_lost() {
        let mut probing = Probing::new(at(0));
        let times = (0..3000).filter(|ms| probing.send(at(*ms)).is_some()).count();
        assert!(times > 3);
        assert_eq!(probing.loss_permille(), None);
        let first = (3000..4000).find_map(|ms| Some((ms, probing.send(at(ms))?))).unwrap();
        assert!(probing.answer(first.1, at(first.0 + 1)));
        for ms in first.0 + 2..first.0 + 10_000 {
            if let Some(number) = probing.send(at(ms)) {
                assert!(probing.answer(number, at(ms)));
            }
        }
        assert_eq!(probing.loss_permille(), Some(0), "including those that became overdue later");
    }

    /// Simulates `seconds` of probing. `round_trip` maps the send time of a probe to its round trip in milliseconds, or
    /// to `None` if the probe is lost.
    fn played(seconds: u64, mut round_trip: impl FnMut(u64) -> Option<u64>) -> Probing {
        let (mut probing, mut answers) = (Probing::new(at(0)), BTreeMap::new());
        for ms in 0..seconds * 1000 {
            if let Some(number) = probing.send(at(ms)) {
                answers.extend(round_trip(ms).map(|time| (ms + time, number)));
            }
            if let Some(number) = answers.remove(&ms) {
                probing.answer(number, at(ms));
            }
        }
        probing
    }

    #[test]
    fn what_has_passed_is_no_measurement() {
        let after_a_boot = played(3, |ms| Some(if ms < 400 { 473 - ms / 2 } else { 1 }));
        assert_eq!(after_a_boot.rtt(), Some(Duration::from_millis(1)));
        let after_a_short_break = played(20, |ms| (!(10_000..12_000).contains(&ms)).then_some(1));
        assert_eq!(after_a_short_break.loss_permille(), Some(0));
        let after_an_early_loss = played(5, |ms| (!(900..1100).contains(&ms)).then_some(1));
        assert_eq!(after_an_early_loss.loss_permille(), Some(16));
    }

    #[test]
    fn what_lasts_is_measured() {
        let mut count = 0;
        let lossy = played(120, |_| {
            count += 1;
            (count % 5 != 0).then_some(1)
        });
        assert!(matches!(lossy.loss_permille(), Some(180..=220)), "{:?}", lossy.loss_permille());
        let slower = played(90, |ms| Some(if ms < 30_000 { 1 } else { 200 }));
        assert!(slower.rtt() > Some(Duration::from_millis(190)), "{:?}", slower.rtt());
    }

    #[test]
    fn the_state_is_open_until_the_first_probe_is_answered_or_overdue() {
        let mut probing = Probing::new(at(0));
        assert!(probing.is_open(at(0)), "no probe was sent");
        let number = probing.send(at(0)).unwrap();
        assert!(probing.is_open(at(249)));
        assert!(!probing.is_open(at(250)));
        let mut answered = probing.clone();
        assert!(answered.answer(number, at(10)));
        assert!(!answered.is_open(at(10)));
        probing.send(at(250)).unwrap();
        assert!(!probing.is_open(at(251)));
    }

    #[test]
    fn an_answer_without_an_open_probe_is_ignored() {
        let mut probing = Probing::new(at(0));
        let number = probing.send(at(0)).unwrap();
        assert!(!probing.answer(number + 1, at(1)));
        assert!(probing.answer(number, at(2)));
        assert!(!probing.answer(number, at(3)), "repeated answer");
        assert_eq!(probing.answered, Some(at(2)));
    }

    #[test]
    fn hurried_probes_keep_the_minimum_interval() {
        let mut probing = Probing::new(at(0));
        probing.send(at(0)).unwrap();
        probing.hurry(at(10));
        assert_eq!(probing.send(at(50)), None);
        assert!(probing.send(at(100)).is_some());
    }
}
