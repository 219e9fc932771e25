//! A volume whose service runs nowhere. An operator may edit its files on the last primary, and the other copies receive
//! these edits like any write. That node also keeps the record, as a primary does.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::cluster::grants::GrantContext;
use crate::ids::NodeId;
use crate::state::in_sync::Record;
use crate::time::Time;

/// What the last primary knows of the other copies while its files are editable.
#[derive(Debug, Clone, Default)]
pub(super) struct Edits(BTreeMap<NodeId, Progress>);

#[derive(Debug, Clone, Copy)]
struct Progress {
    /// The position that the copy is taken to have.
    has: u64,
    /// A position that it lacks, and since when.
    lacks: Option<(u64, Time)>,
}

/// Where a copy stands, compared with the edited files.
#[derive(Debug, Clone, Copy)]
enum Standing {
    Equal,
    /// It has lacked an edit for this long.
    Behind(Duration),
    /// It is away or unfit, and nothing has been edited since.
    Silent,
    /// The same, and it lacks an edit.
    Missing,
}

fn is_in_sync(standing: Standing, was_in_sync: bool, max_lag: Duration) -> bool {
    match standing {
        Standing::Equal => true,
        Standing::Behind(lag) => was_in_sync && lag < max_lag,
        Standing::Silent => was_in_sync,
        Standing::Missing => false,
    }
}

impl Progress {
    fn observe(&mut self, own: u64, reported: Option<u64>, now: Time) -> Standing {
        self.has = reported.unwrap_or(self.has);
        let lacks = self.lacks.filter(|(position, _)| *position > self.has).unwrap_or((own, now));
        self.lacks = (self.has < own).then_some(lacks);
        match (reported, self.lacks) {
            (Some(_), None) => Standing::Equal,
            (Some(_), Some((_, since))) => Standing::Behind(now.since(since)),
            (None, None) => Standing::Silent,
            (None, Some(_)) => Standing::Missing,
        }
    }
}

impl Edits {
    /// The record, if the copies in sync have changed. Called while the service is idle on this node.
    pub fn next_record(&mut self, cx: &GrantContext<'_>, name: &str, now: Time) -> Option<Record> {
        let (old, replicas) = cx.state.copies.get(name).zip(cx.state.replicas_of(name))?;
        let own = cx.ledger.copy(name, cx.me).filter(|it| it.is_editable())?.number()?;
        cx.ledger.may_lead(cx.state, name, cx.me).then_some(())?;
        let mut record = old.clone();
        for node in cx.state.data_nodes(name).filter(|node| *node != cx.me) {
            let position = cx.ledger.copy(name, node).and_then(|it| it.position.as_ref());
            // A copy with a later position has files that this node lacks.
            let fit = position.filter(|it| Some(&it.data_id) == old.data_id.as_ref() && it.number <= own);
            let progress = self.0.entry(node).or_insert(Progress { has: own, lacks: None });
            let standing = progress.observe(own, fit.map(|it| it.number), now);
            let may_join =
                !cx.state.is_async(name, node) && old.request(node).is_none() && replicas.max_lag_ms > 0;
            if is_in_sync(standing, old.in_sync.contains(&node), replicas.max_lag()) {
                record.in_sync.extend(may_join.then_some(node));
            } else if record.in_sync.len() > replicas.min_copies && record.in_sync.remove(&node) {
                let since = progress.lacks.map_or(now, |(_, since)| since);
                record.stale_since.push((node, cx.grants.fencing.wall(since)));
            }
        }
        (record.in_sync != old.in_sync).then_some(record)
    }
}

#[cfg(test)]
mod tests {
    use super::Standing::{Behind, Equal, Missing, Silent};
    use super::*;

    #[test]
    fn a_copy_is_only_in_sync_with_the_edits_or_shortly_behind_them() {
        let max_lag = Duration::from_secs(120);
        for (standing, verdicts) in [
            (Equal, [true, true]),
            (Behind(max_lag / 2), [false, true]),
            (Behind(max_lag), [false, false]),
            (Silent, [false, true]),
            (Missing, [false, false]),
        ] {
            assert_eq!([false, true].map(|was| is_in_sync(standing, was, max_lag)), verdicts, "{standing:?}");
        }
    }
}
