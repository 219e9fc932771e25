//! What a volume tells its daemon.

use std::time::Duration;

use anyhow::{Context as _, Result};
use nix::unistd::User;
use sfha_core::config::volume::HOME;
use sfha_core::driver::{MAX_KEPT, Position};
use sfha_proto::replication::{CopyWarning, CopyWarningCode as Code, DriverProblem};
use sfha_proto::volume::VolumeStatus;

use super::reserve::{Space, is_full};
use super::store::Store;
use super::{image, layout};
use crate::btrfs;
use crate::plan::volume::activity::advised_interval_ms;
use crate::plan::volume::memory::Chore;
use crate::plan::volume::primary;
use crate::plan::volume::state::{Live, Snapshot, State};

const WARNING_PERCENT: u64 = 80;

/// A primary whose snapshot is later than this has more than its copies.
const LATE: Duration = Duration::from_secs(2);

const MAX_SHOWN_CHARS: usize = 200;

pub fn problem(error: &anyhow::Error) -> DriverProblem {
    match error.downcast_ref::<DriverProblem>() {
        Some(problem) => problem.clone(),
        None if is_full(error) => DriverProblem::VolumeFull,
        None => format!("{error:#}")
            .replace(char::is_control, " ")
            .chars()
            .take(MAX_SHOWN_CHARS)
            .collect::<String>()
            .into(),
    }
}

pub fn position(store: &Store, is_restarting: bool) -> Result<Position> {
    let (state, is_ahead) = {
        let mut memory = store.memory();
        memory.snapshot_required |= memory.state.live == Live::Open
            && memory.looked.elapsed() > Duration::from_millis(memory.settings.volume.interval_ms) + LATE;
        (memory.state.clone(), memory.snapshot_required && memory.state.live == Live::Open)
    };
    let (newest, space) = (state.newest().context(DriverProblem::Incomplete)?, Space::of(store.top())?);
    primary::check_promotable(&state, is_restarting, &store.lacking_folders())?;
    store.check_parents()?;
    let wear = store.memory().activity.wear();
    let outdated_layout = layout::is_outdated(store.top(), space.size)?;
    let lacking = outdated_layout.then(|| image::lacking(&store.image.file, image::length_for(space.size)));
    let volume = VolumeStatus {
        size_bytes: space.size,
        free_bytes: space.free,
        changed_at: newest.time,
        verified_at: state.verified_at,
        resumed_from: state.resumed_from,
        deletions: state.deletions.clone(),
        before_crashes: state.before_crashes().map(Snapshot::label).collect(),
        written_bytes_per_day: wear,
        advised_interval_ms: wear.and_then(|it| advised_interval_ms(it, store.settings().volume.interval_ms)),
        outdated_layout,
        conversion_lacks_bytes: lacking.filter(|it| *it > 0).map(|it| it.next_multiple_of(1 << 30)),
        precopy: store.precopy.of_added_folders(),
        editable: state.live == Live::Editable,
        snapshots: state.history().iter().map(Snapshot::label).collect(),
    };
    let kept = store.kept();
    Ok(Position {
        stored: Some(newest.position()),
        kept: kept
            .iter()
            .skip(kept.len().saturating_sub(MAX_KEPT))
            .map(|it| it.display().to_string())
            .collect(),
        warnings: warnings(store, &state, &space),
        volume: Some(Box::new(volume)),
        ..Position::new(&state.lineage.data_id, newest.position() + u64::from(is_ahead))
    })
}

fn warnings(store: &Store, state: &State, space: &Space) -> Vec<CopyWarning> {
    let differs = |(name, id): &(&String, &u32)| !matches!(User::from_name(name), Ok(Some(user)) if user.uid.as_raw() == **id);
    let owners =
        Vec::from_iter(state.lineage.owners.iter().filter(differs).map(|(name, id)| format!("{name}={id}")));
    let counts =
        |chore: &Chore| state.live == Live::Open || !matches!(chore, Chore::Sending | Chore::Reading);
    let trouble = store.memory().troubles.iter().find(|it| counts(it.0)).map(|it| it.1.clone());
    let found = [
        (
            Code::VolumeFilling,
            (space.percent() >= WARNING_PERCENT).then(|| (space.percent() / 10 * 10).min(90).to_string()),
        ),
        (Code::VolumeFails, trouble.map(String::from)),
        (Code::OldFiles, Some(store.users_of_old_files().join(", ")).filter(|it| !it.is_empty())),
        (Code::LowSpace, store.image.may_lack_room().then(|| HOME.to_owned())),
        (Code::Differs, state.damaged.clone()),
        (Code::Subvolumes, btrfs::has_subvolumes(&store.live()).then(|| store.live().display().to_string())),
        (Code::OtherOwners, (!owners.is_empty()).then(|| owners.join(", "))),
    ];
    found.into_iter().filter_map(|(code, names)| Some(CopyWarning { code, names: names? })).collect()
}
