//! Traffic and quality of each peer over time, from successive reports.

use std::collections::{BTreeMap, VecDeque};

use jiff::Timestamp;
use sfha_proto::mesh::{MeshStatus, PairStatus};

/// Samples kept for each peer.
const MAX_SAMPLES: usize = 240;
/// Least time between two samples. Closer counters give no useful rate, and a graph that changes often costs bandwidth
/// on a remote terminal.
const MIN_INTERVAL_MS: i64 = 1900;
/// A round-trip time between two other nodes is shown as unchanged if it differs by at most this share, or by this
/// many milliseconds.
const TOLERATED_SHARE: f64 = 0.15;
const TOLERATED_MS: f64 = 0.3;
/// Seconds after which a rate is not shown any more.
const MAX_AGE_S: i64 = 10;

/// The measurements of a peer at one moment.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Sample {
    pub at: Timestamp,
    /// Bytes received per second.
    pub rx: f64,
    /// Bytes sent per second.
    pub tx: f64,
    /// Round-trip time in milliseconds.
    pub rtt: Option<f64>,
    /// Share of lost probes, from 0 to 1.
    pub loss: Option<f64>,
}

/// Counters and measurements in one report.
#[derive(Debug, Clone, Copy, Default)]
struct Reading {
    rx: u64,
    tx: u64,
    rtt: Option<f64>,
    loss: Option<f64>,
}

#[derive(Debug, Clone, Default)]
struct PeerHistory {
    counters: Option<(Timestamp, u64, u64)>,
    samples: VecDeque<Sample>,
}

/// The samples of every peer, by name.
#[derive(Debug, Clone, Default)]
pub struct Rates {
    peers: BTreeMap<String, PeerHistory>,
}

impl Rates {
    /// Adds the counters of a report.
    pub fn take(&mut self, mesh: &MeshStatus, now: Timestamp) {
        self.peers.retain(|name, _| mesh.peers.iter().any(|peer| peer.name == *name));
        for peer in &mesh.peers {
            let history = self.peers.entry(peer.name.clone()).or_default();
            let (rx, tx) = (peer.rx_bytes, peer.tx_bytes);
            history.take(now, Reading { rx, tx, rtt: peer.rtt_ms, loss: peer.loss });
        }
    }

    /// The latest sample of a peer, unless it is too old.
    pub fn current(&self, peer: &str, now: Timestamp) -> Option<Sample> {
        let history = self.peers.get(peer)?;
        let (at, ..) = history.counters?;
        (now.as_second() - at.as_second() <= MAX_AGE_S).then(|| history.samples.back().copied()).flatten()
    }

    /// The samples of a peer, the oldest first.
    pub fn history(&self, peer: &str) -> Vec<Sample> {
        self.peers.get(peer).map(|history| history.samples.iter().copied().collect()).unwrap_or_default()
    }
}

/// Keeps round-trip times that have hardly changed. With hundreds of pairs, some always differ a little; redrawing
/// them distracts and costs bandwidth.
pub fn steady(old: &MeshStatus, new: &mut MeshStatus) {
    for (number, pair) in new.pairs.iter_mut().enumerate() {
        let same = |was: &&PairStatus| was.from == pair.from && was.to == pair.to && was.path == pair.path;
        // The order is the same while the nodes are.
        let was = old.pairs.get(number).filter(same).or_else(|| old.pairs.iter().find(same));
        if let Some((shown, now)) = was.and_then(|was| was.rtt_ms).zip(pair.rtt_ms)
            && (now - shown).abs() <= (shown * TOLERATED_SHARE).max(TOLERATED_MS)
        {
            pair.rtt_ms = Some(shown);
        }
    }
}

impl PeerHistory {
    fn take(&mut self, now: Timestamp, seen: Reading) {
        let Reading { rx, tx, rtt, loss } = seen;
        if let Some((then, old_rx, old_tx)) = self.counters {
            let ms = now.as_millisecond() - then.as_millisecond();
            // Counters that decrease belong to a new interface; there is no rate for the time between.
            let same = rx >= old_rx && tx >= old_tx;
            if same && (0..MIN_INTERVAL_MS).contains(&ms) {
                return;
            }
            if same && ms > 0 {
                let rate = |new: u64, old: u64| (new - old) as f64 * 1000.0 / ms as f64;
                self.samples.push_back(Sample {
                    at: now,
                    rx: rate(rx, old_rx),
                    tx: rate(tx, old_tx),
                    rtt,
                    loss,
                });
                if self.samples.len() > MAX_SAMPLES {
                    self.samples.pop_front();
                }
            }
        }
        self.counters = Some((now, rx, tx));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: i64) -> Timestamp {
        Timestamp::from_millisecond(ms).unwrap()
    }

    fn seen(rx: u64, tx: u64) -> Reading {
        Reading { rx, tx, ..Reading::default() }
    }

    #[test]
    fn a_rate_needs_two_counters_far_enough_apart() {
        let mut history = PeerHistory::default();
        history.take(at(0), seen(1000, 0));
        assert!(history.samples.is_empty());
        history.take(at(100), seen(1900, 0));
        assert!(history.samples.is_empty());
        history.take(at(2000), seen(5000, 1000));
        assert_eq!(history.samples, [Sample { at: at(2000), rx: 2000.0, tx: 500.0, rtt: None, loss: None }]);
    }

    #[test]
    fn a_time_stays_on_the_screen_until_it_is_another() {
        let text = include_str!("../../../tests/fixtures/healthy.json");
        let status: sfha_proto::status::ClusterStatus = serde_json::from_str(text).unwrap();
        let mesh = |times: &[f64]| {
            let mut mesh = status.mesh_detail.clone().unwrap();
            let pair = |(number, rtt): (usize, &f64)| PairStatus {
                from: "node2".into(),
                to: format!("n{number}"),
                path: "direct".into(),
                rtt_ms: Some(*rtt),
            };
            mesh.pairs = times.iter().enumerate().map(pair).collect();
            mesh
        };
        let mut now = mesh(&[0.6, 24.0, 30.0]);
        steady(&mesh(&[0.4, 22.0, 20.0]), &mut now);
        let shown: Vec<_> = now.pairs.iter().filter_map(|pair| pair.rtt_ms).collect();
        assert_eq!(shown, [0.4, 22.0, 30.0]);
    }

    #[test]
    fn counters_that_begin_anew_give_no_rate() {
        let mut history = PeerHistory::default();
        history.take(at(0), seen(1000, 1000));
        history.take(at(1000), seen(10, 10));
        assert!(history.samples.is_empty());
        history.take(at(3000), seen(30, 10));
        assert_eq!(history.samples, [Sample { at: at(3000), rx: 10.0, tx: 0.0, rtt: None, loss: None }]);
    }

    #[test]
    fn the_past_is_bounded_and_a_clock_set_back_is_survived() {
        let mut history = PeerHistory::default();
        for second in 0..500 {
            history.take(at(second * 2000), seen(u64::try_from(second).unwrap(), 0));
        }
        assert_eq!(history.samples.len(), MAX_SAMPLES);
        history.take(at(0), seen(600, 0));
        history.take(at(2000), seen(800, 0));
        assert_eq!(
            history.samples.back(),
            Some(&Sample { at: at(2000), rx: 100.0, tx: 0.0, rtt: None, loss: None })
        );
    }
}
