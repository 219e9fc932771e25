//! The lag of each copy over time, since the console was opened.

use std::collections::{BTreeMap, VecDeque};

use jiff::Timestamp;
use sfha_proto::replication::CopyState;
use sfha_proto::status::ClusterStatus;

const MAX_SECONDS: usize = 600;

/// The highest lag in each second, in milliseconds, the oldest first. `None` while the copy followed no primary.
type Series = VecDeque<Option<u32>>;

#[derive(Debug, Clone, Default)]
pub struct Lags {
    /// By service and node.
    series: BTreeMap<(String, String), Series>,
    /// Unix time of the last samples.
    second: i64,
}

impl Lags {
    pub(super) fn record(&mut self, status: &ClusterStatus, now: Timestamp) {
        let passed = usize::try_from(now.as_second() - self.second).unwrap_or(1).min(MAX_SECONDS);
        self.second = now.as_second();
        let mut old = std::mem::take(&mut self.series);
        for service in &status.services {
            for copy in &service.copies {
                let key = (service.name.clone(), copy.node.clone());
                let lag =
                    copy.lag_ms.max(copy.replay_lag_ms).or((copy.state == CopyState::Following).then_some(0));
                let lag = lag
                    .filter(|_| copy.state != CopyState::Primary)
                    .map(|ms| u32::try_from(ms).unwrap_or(u32::MAX));
                let mut series = old.remove(&key).unwrap_or_default();
                series.extend(std::iter::repeat_n(None, if series.is_empty() { 1 } else { passed }));
                series.drain(..series.len().saturating_sub(MAX_SECONDS));
                if let Some(last) = series.back_mut() {
                    *last = lag.max(*last);
                }
                self.series.insert(key, series);
            }
        }
    }

    /// The whole series in at most `count` peaks, and the seconds that it covers.
    pub fn peaks(&self, service: &str, node: &str, count: usize) -> (Vec<Option<u32>>, usize) {
        let series = self.series.get(&(service.to_owned(), node.to_owned()));
        let all: Vec<Option<u32>> = series.into_iter().flatten().copied().collect();
        let chunks = all.rchunks(all.len().div_ceil(count.max(1)).max(1)).rev();
        (chunks.map(|chunk| chunk.iter().copied().max().flatten()).collect(), all.len())
    }
}
