//! Which snapshots of a volume stay.

use std::collections::BTreeSet;

use sfha_proto::volume::{Deletion, DeletionReason};

use super::state::{Snapshot, State};

/// How long snapshots stay for an absent node. A node that was away for longer may need a full copy.
const PIN_SECONDS: i64 = 7 * 86_400;

/// How long a snapshot stays once an operator has chosen it. This outlasts the confirmation and the longest stop of
/// the application.
const CHOICE_SECONDS: i64 = 1800;

/// Lengths of periods, in seconds. For each length, the final snapshots of the last three periods with a change stay.
const PERIODS: [i64; 4] = [60, 900, 3600, 86_400];

/// Lengths of runs, in seconds. For each length, the snapshots of the last three stops after a run at least that long
/// stay, so that a version which keeps failing does not push out the last good one.
const RUNS: [u32; 3] = [1, 20, 300];

/// How many deletions the state remembers. The daemon reads them every few seconds.
const MAX_DELETIONS: usize = 4;

/// Deletions for lack of room are noted at most once in this time, because a volume that stays almost full gives up a
/// snapshot each minute.
const NO_ROOM_QUIET_SECONDS: i64 = 86_400;

/// A snapshot that holds fewer bytes than this is never given up for room.
const MIN_WEIGHT: u64 = 1 << 20;

impl State {
    /// The snapshots to which an operator can return.
    pub fn history(&self) -> Vec<Snapshot> {
        let stops = |seconds| self.snapshots.iter().rev().filter(move |it| it.ran >= Some(seconds)).take(3);
        let mut chosen: Vec<&Snapshot> = RUNS.into_iter().flat_map(stops).collect();
        chosen.extend(self.before_crashes());
        for period in PERIODS {
            let ends =
                self.snapshots.windows(2).filter(|pair| pair[0].time / period != pair[1].time / period);
            chosen.extend(ends.rev().take(3).map(|pair| &pair[0]));
        }
        self.snapshots.iter().filter(|it| chosen.contains(it) || self.is_chosen(it)).copied().collect()
    }

    /// The last snapshot of each recent run that ended without a stop, the newest first. The snapshot that follows such
    /// a run may have half-written files.
    pub fn before_crashes(&self) -> impl Iterator<Item = &Snapshot> {
        self.snapshots
            .iter()
            .rev()
            .filter(|it| it.ran.is_none() && self.lineage.has_ended_at(it) && self.is_recent(it))
            .take(3)
    }

    pub fn choose(&mut self, label: &str, now: i64) {
        self.chosen.insert(label.to_owned(), now + CHOICE_SECONDS);
    }

    fn is_chosen(&self, snapshot: &Snapshot) -> bool {
        self.chosen.contains_key(&snapshot.label())
    }

    /// Lets `drop` remove snapshots from the state, and notes the deletion if an operator could have
    /// restored one of them.
    pub fn give_up(&mut self, reason: DeletionReason, now: i64, drop: impl FnOnce(&mut Self)) {
        let listed = self.history();
        drop(self);
        if let Some(oldest) = listed.iter().find(|it| !self.snapshots.contains(it)) {
            self.note(Deletion { at: now, reason, snapshot: oldest.label() });
        }
    }

    pub fn note(&mut self, new: Deletion) {
        let is_recent = |it: &Deletion| it.reason == new.reason && new.at - it.at < NO_ROOM_QUIET_SECONDS;
        if new.reason != DeletionReason::NoRoom || !self.deletions.iter().any(is_recent) {
            self.deletions.push(new);
            self.deletions.drain(..self.deletions.len().saturating_sub(MAX_DELETIONS));
        }
    }

    pub fn prune(&mut self, in_use: &[Snapshot]) {
        let history = self.history();
        let stays = |it: &&Snapshot| history.contains(it) || self.is_base(it) || in_use.contains(it);
        let (old, last) = self.snapshots.split_at(self.snapshots.len().saturating_sub(3));
        self.snapshots = old.iter().filter(stays).chain(last).copied().collect();
    }

    /// Whether some node may need this snapshot as a parent, to avoid a full copy.
    fn is_base(&self, snapshot: &Snapshot) -> bool {
        pins(&self.snapshots).contains(&snapshot.number)
            || (self.is_recent(snapshot)
                && self.lineage.pins.values().any(|it| it.contains(&snapshot.number)))
    }

    fn is_recent(&self, snapshot: &Snapshot) -> bool {
        self.newest().is_some_and(|it| snapshot.time > it.time - PIN_SECONDS)
    }

    /// Chooses the snapshot that an almost full volume gives up next. The weight of a snapshot is the number of bytes
    /// that it holds and the newest snapshot does not.
    pub fn heaviest(
        &self,
        weights: &[(Snapshot, u64)],
        free_bytes: u64,
        in_use: &[Snapshot],
    ) -> Option<Snapshot> {
        let (_newest, older) = self.snapshots.split_last()?;
        let may_go = |it: &Snapshot| older.contains(it) && !self.is_chosen(it) && !in_use.contains(it);
        let heavy =
            weights.iter().filter(|(it, bytes)| may_go(it) && *bytes >= MIN_WEIGHT.max(free_bytes / 10));
        let is_last_of_a_node =
            |it: &Snapshot| self.lineage.pins.values().any(|pins| pins.last() == Some(&it.number));
        heavy.max_by_key(|(it, bytes)| (!self.is_base(it), !is_last_of_a_node(it), *bytes)).map(|it| it.0)
    }
}

/// The numbers of the snapshots to pin for a node that `has` these: its newest snapshot and its last two marks.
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
        state.prune(&[]);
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
                copy.prune(&[]);
                assert!(copy.newest().unwrap().time > time - pace);
            }
            assert!(copies[0].shared_with(&copies[1].snapshots).is_some(), "{time}");
        }
    }

    #[test]
    fn snapshots_that_go_for_lack_of_room_are_reported_once_a_day() {
        let mut state = State::default();
        for hour in 0..40 {
            let newest = take(&mut state, 1, hour * 3600, None);
            state.give_up(DeletionReason::NoRoom, newest.time, |it| {
                it.snapshots.retain(|it| hour < 10 || *it == newest)
            });
        }
        assert_eq!(Vec::from_iter(state.deletions.iter().map(|it| it.at / 3600)), [10, 34]);
    }

    #[test]
    fn the_evening_and_the_stop_before_a_bad_version_stay() {
        let mut state = State::default();
        let evening = (0..5000).map(|minute| take(&mut state, 1, 60 * minute, None)).last().unwrap();
        let morning = evening.time + 50_000;
        let stops: Vec<Snapshot> = (0..20)
            .map(|attempt| take(&mut state, 1, morning + attempt, Some(if attempt == 0 { 30 } else { 2 })))
            .collect();
        assert!(state.history().contains(&evening) && state.history().contains(&stops[0]));
        assert!(state.snapshots.len() < 25);
    }

    #[test]
    fn the_last_snapshot_before_a_crash_outlasts_failed_starts_and_reaches_the_copies() {
        let mut state = State::default();
        let [first, _, last] = [0; 3].map(|time| take(&mut state, 1, time, None));
        for number in 0..80 {
            take(&mut state, 2 + number / 8, 1, (number % 2 == 1).then_some(1));
        }
        assert_eq!(Vec::from_iter(state.before_crashes()), [&last]);
        assert!(state.history().contains(&last));
        assert_eq!(state.next_for(&[first], None), Some(last));
    }

    #[test]
    fn only_snapshots_that_hold_much_go_for_room_and_the_base_of_an_absent_node_last() {
        let mut state = State::default();
        state.lineage.pins.insert([10, 0, 0, 3].into(), [1].into());
        let all = [0, 100_000, 200_000, 205_000, 206_000, 206_100, 206_200]
            .map(|time| take(&mut state, 1, time, None));
        state.choose(&all[4].label(), 0);
        let weights = Vec::from_iter(all.into_iter().zip([9, 900, 20, 30, 900, 900, 900].map(|it| it << 20)));
        let mut gone = Vec::new();
        while let Some(next) = state.heaviest(&weights, 100 << 20, &[all[5]]) {
            state.snapshots.retain(|it| *it != next);
            gone.push(next.number);
        }
        assert_eq!(gone, [3, 2, 1]);
    }
}
