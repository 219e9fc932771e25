//! Notices two machines that run as the same node.
//!
//! Each daemon draws a number at its start and sends it with its [survey](super::survey). After a restart, the old
//! number never comes again. If it does, two daemons take turns.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::ids::NodeId;
use crate::time::Time;

/// How long a clone is reported after it was last noticed. One of the two may be unheard for some time.
const REPORTED_FOR: Duration = Duration::from_mins(1);

/// The daemons that this node has heard.
#[derive(Debug, Clone, Default)]
pub struct Clones {
    /// The number that each node sent last, and the one before.
    instances: BTreeMap<NodeId, [u32; 2]>,
    reported_until: BTreeMap<NodeId, Time>,
}

impl Clones {
    pub fn heard(&mut self, node: NodeId, instance: u32, now: Time) {
        let [last, before] = self.instances.entry(node).or_insert([instance; 2]);
        if instance != *last && std::mem::replace(before, std::mem::replace(last, instance)) == instance {
            self.reported_until.insert(node, now + REPORTED_FOR);
        }
    }

    pub fn expire(&mut self, now: Time) {
        self.reported_until.retain(|_, until| now < *until);
    }

    #[must_use]
    pub fn nodes(&self) -> BTreeSet<NodeId> {
        self.reported_until.keys().copied().collect()
    }

    #[must_use]
    pub fn next_expiry(&self) -> Option<Time> {
        self.reported_until.values().copied().min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn daemons_that_take_turns_are_clones_for_a_minute_and_restarts_are_not() {
        let cases =
            [(&[7, 7, 7][..], false), (&[7, 8, 8, 9], false), (&[7, 8, 7], true), (&[6, 7, 8, 8, 7], true)];
        for (instances, is_cloned) in cases {
            let mut clones = Clones::default();
            for instance in instances {
                clones.heard(2, *instance, Time::BEGIN);
                clones.heard(3, 1, Time::BEGIN);
            }
            assert_eq!(clones.nodes(), BTreeSet::from_iter(is_cloned.then_some(2)), "{instances:?}");
            clones.expire(Time::BEGIN + REPORTED_FOR);
            assert_eq!(clones.nodes(), BTreeSet::new());
        }
    }
}
