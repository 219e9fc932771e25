//! `state.json` of a volume, and the rules about its snapshots. No IO.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::originals::Original;
use super::parents::Parents;

pub const FORMAT: u32 = 1;

/// Every so many snapshots is a mark. No copy skips the newest one, so that any two copies have one in common.
const MARK: u64 = 30;

/// What a node has from an earlier era counts as not replicated, and is kept.
const MAX_ERAS: usize = 16;

/// A node that was away for longer may need a full copy.
const PIN_SECONDS: i64 = 7 * 86_400;

/// A snapshot that an operator has chosen outlasts the question and the longest stop of the application.
const CHOICE_SECONDS: i64 = 1800;

/// Of each of the last three such periods with a change, the last snapshot stays.
const PERIODS: [i64; 4] = [60, 900, 3600, 86_400];

/// For each, the last three stops after a run of at least so many seconds stay. A version that keeps failing must not push
/// out the last good one.
const RUNS: [u32; 3] = [1, 20, 300];

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    pub generation: u64,
    /// One more than the snapshot before it.
    pub number: u64,
    /// Random, and new with each promotion and each start of the unit. No two snapshots have the same era and number.
    pub era: u32,
    pub time: i64,
    /// The application had stopped, after so many seconds; 0 if it had not started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ran: Option<u32>,
}

impl Snapshot {
    /// As operators know it.
    pub fn label(&self) -> String {
        let time = Timestamp::from_second(self.time).unwrap_or_default();
        format!(
            "{}-{}{}",
            time.strftime("%Y%m%dT%H%M%SZ"),
            self.number,
            if self.ran > Some(0) { "-stop" } else { "" }
        )
    }

    pub fn name(&self) -> String {
        format!("{}-{:08x}", self.label(), self.era)
    }

    /// Below 2⁵³ for the first half million generations, so that any reader of JSON gets it right.
    pub fn position(&self) -> u64 {
        (self.generation << 34) + self.number
    }

    fn is_mark(&self) -> bool {
        self.number.is_multiple_of(MARK)
    }
}

/// What travels with the snapshots.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage {
    pub data_id: String,
    /// Each with its last number.
    eras: Vec<(u32, u64)>,
    /// The numbers of the snapshots from which each node can go on.
    pub pins: BTreeMap<IpAddr, BTreeSet<u64>>,
    /// The users who own the folders on the primary.
    pub owners: BTreeMap<String, u32>,
    /// The folders above the replicated ones, as the primary has them.
    #[serde(default)]
    pub parents: Parents,
}

impl Lineage {
    /// The primary's files descend from this snapshot.
    pub fn includes(&self, snapshot: &Snapshot) -> bool {
        self.eras.iter().any(|(era, last)| *era == snapshot.era && snapshot.number <= *last)
    }
}

/// Tells whether a subvolume has been written to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    pub id: u64,
    /// The last transaction that has changed its contents.
    pub changed_in: u64,
}

/// What the subvolume `live` is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Live {
    /// If it exists, it has nothing of its own.
    #[default]
    Unused,
    /// It may have more than the newest snapshot.
    Open,
    /// The same, while the service runs nowhere: an operator may be repairing it.
    Editable,
    /// It is read-only, and the same as the newest snapshot.
    Sealed,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    pub format: u32,
    pub lineage: Lineage,
    /// Those that are complete and on disk, the oldest first.
    pub snapshots: Vec<Snapshot>,
    pub live: Live,
    /// What `live` was when its last snapshot was taken.
    #[serde(default)]
    pub snapshotted: Option<Version>,
    /// The generation of the cluster's record in which this node has last led.
    pub led: u64,
    pub resumed_from: Option<i64>,
    /// When it was last compared with the primary, and last found equal.
    pub compared_at: i64,
    pub verified_at: Option<i64>,
    /// The label of a snapshot on which nothing can be built. It takes a full copy.
    pub damaged: Option<String>,
    /// The labels of the snapshots that an operator wants to restore, and until when no retention deletes them.
    #[serde(default)]
    pub chosen: BTreeMap<String, i64>,
    /// The folders of this node that were moved aside, until nothing is left to do about them.
    #[serde(default)]
    pub originals: Vec<Original>,
    /// The IDs of other containers that were stopped for that, until they are started again.
    #[serde(default)]
    pub stopped_containers: Vec<String>,
    /// The inodes of the plain folders that a release has made.
    #[serde(default)]
    pub released: BTreeMap<String, u64>,
}

/// How many snapshots stay.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retention {
    Usual,
    /// The volume is almost full.
    Last(usize),
}

impl State {
    pub fn newest(&self) -> Option<Snapshot> {
        self.snapshots.last().copied()
    }

    /// Adds a snapshot that this node has taken.
    pub fn extend(&mut self, snapshot: Snapshot) {
        let (before, eras) = (self.newest(), &mut self.lineage.eras);
        // The last primary may have announced more than this node has received.
        if let Some(before) = before {
            eras.truncate(eras.iter().position(|(era, _)| *era == before.era).unwrap_or(0));
            eras.extend((before.era != snapshot.era).then_some((before.era, before.number)));
        }
        eras.push((snapshot.era, snapshot.number));
        eras.drain(..eras.len().saturating_sub(MAX_ERAS));
        self.snapshots.push(snapshot);
    }

    /// The snapshots to which an operator can return.
    pub fn history(&self) -> Vec<Snapshot> {
        let stops = |seconds| self.snapshots.iter().rev().filter(move |it| it.ran >= Some(seconds)).take(3);
        let mut chosen: Vec<&Snapshot> = RUNS.into_iter().flat_map(stops).collect();
        for period in PERIODS {
            let ends =
                self.snapshots.windows(2).filter(|pair| pair[0].time / period != pair[1].time / period);
            chosen.extend(ends.rev().take(3).map(|pair| &pair[0]));
        }
        self.snapshots.iter().filter(|it| chosen.contains(it) || self.is_chosen(it)).copied().collect()
    }

    pub fn choose(&mut self, label: &str, now: i64) {
        self.chosen.insert(label.to_owned(), now + CHOICE_SECONDS);
    }

    fn is_chosen(&self, snapshot: &Snapshot) -> bool {
        self.chosen.contains_key(&snapshot.label())
    }

    pub fn prune(&mut self, retention: Retention, in_use: &[Snapshot]) {
        let count = if let Retention::Last(count) = retention { count } else { 3 };
        let mut needed: BTreeSet<u64> = self.snapshots.iter().rev().take(count).map(|it| it.number).collect();
        needed.extend(self.snapshots.iter().filter(|it| self.is_chosen(it)).map(|it| it.number));
        if retention == Retention::Usual {
            let limit = self.newest().map_or(0, |it| it.time - PIN_SECONDS);
            let recent = self.snapshots.iter().filter(|it| it.time > limit).map(|it| it.number);
            needed
                .extend(recent.filter(|number| self.lineage.pins.values().any(|pins| pins.contains(number))));
            needed.extend(pins(&self.snapshots).into_iter().chain(self.history().iter().map(|it| it.number)));
        }
        self.snapshots.retain(|it| needed.contains(&it.number) || in_use.contains(it));
    }

    /// The newest snapshot that a copy has, too.
    pub fn shared_with(&self, has: &[Snapshot]) -> Option<Snapshot> {
        self.snapshots.iter().rfind(|it| has.contains(it)).copied()
    }

    /// What that copy gets next, if it has `begun` a full copy or otherwise.
    pub fn next_for(&self, has: &[Snapshot], begun: Option<&str>) -> Option<Snapshot> {
        let reached = has
            .iter()
            .filter(|it| self.lineage.includes(it) || self.snapshots.contains(it))
            .map(|it| it.number)
            .max();
        let newer = || self.snapshots.iter().rev().filter(|it| Some(it.number) > reached);
        newer()
            .find(|it| Some(it.name().as_str()) == begun)
            .or(newer().find(|it| it.is_mark()))
            .or(newer().next())
            .copied()
    }
}

/// Of a node that has these snapshots: the newest, and two marks.
pub fn pins(has: &[Snapshot]) -> BTreeSet<u64> {
    has.iter().rev().filter(|it| it.is_mark()).take(2).chain(has.last()).map(|it| it.number).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn take(state: &mut State, era: u32, time: i64, ran: Option<u32>) -> Snapshot {
        let number = state.newest().map_or(0, |it| it.number + 1);
        let snapshot = Snapshot { generation: 1, number, era, time, ran };
        state.extend(snapshot);
        state.prune(Retention::Usual, &[]);
        snapshot
    }

    #[test]
    fn what_was_announced_but_not_received_is_no_part_of_the_next_primary() {
        let mut old = State::default();
        let [first, second, third] = [7, 7, 8].map(|era| take(&mut old, era, 0, None));
        let mut new = State { snapshots: vec![first], ..old.clone() };
        let own = take(&mut new, 9, 0, None);
        assert_eq!(
            [first, second, third, own].map(|it| new.lineage.includes(&it)),
            [true, false, false, true]
        );
        assert_eq!(
            (new.shared_with(&old.snapshots), new.next_for(&old.snapshots, None)),
            (Some(first), Some(own))
        );
    }

    #[test]
    fn copies_that_skip_snapshots_still_have_one_in_common() {
        let (mut primary, mut copies) = (State::default(), [State::default(), State::default()]);
        for time in 0..1000 {
            take(&mut primary, 1, time, None);
            for (copy, pace) in copies.iter_mut().zip([7, 11]).filter(|(_, pace)| time % pace == 0) {
                copy.snapshots.extend(primary.next_for(&copy.snapshots, None));
                copy.prune(Retention::Usual, &[]);
                assert!(copy.newest().unwrap().time > time - pace);
            }
            assert!(copies[0].shared_with(&copies[1].snapshots).is_some(), "{time}");
        }
    }

    #[test]
    fn the_evening_and_the_stop_before_a_bad_version_stay_unless_room_is_short() {
        let mut state = State::default();
        let evening = (0..5000).map(|minute| take(&mut state, 1, 60 * minute, None)).last().unwrap();
        let morning = evening.time + 50_000;
        let stops: Vec<Snapshot> = (0..20)
            .map(|attempt| take(&mut state, 1, morning + attempt, Some(if attempt == 0 { 30 } else { 2 })))
            .collect();
        assert!(state.history().contains(&evening) && state.history().contains(&stops[0]));
        assert!(state.snapshots.len() < 25);
        state.prune(Retention::Last(1), &[evening]);
        assert_eq!(state.snapshots, [evening, stops[19]]);
    }
}
