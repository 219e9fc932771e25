//! What a volume does by itself: snapshots, its reserve, and the mounts of a copy.

use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::Result;

use super::reserve;
use super::store::{Store, Writer};
use super::{dockerd, folders, room, shield};
use crate::plan::volume::memory::Chore;
use crate::plan::volume::state::{Live, Snapshot};
use crate::plan::volume::{cleanup, primary};

const MAX_PAUSE: Duration = Duration::from_secs(1);

/// The folders of a copy show a snapshot for this long. systemd logs each change of a mount.
const SHOW_TIME: Duration = Duration::from_secs(300);

/// How long other containers wait for their folder to become writable before they are started anyway.
const LEAD_TIME: Duration = Duration::from_secs(20);

/// Keeps doing the work that follows the replacement of a folder: starting containers and unlocking originals. This has
/// its own thread, because Docker and large folders take time.
pub fn tend_originals(store: &Store) -> ! {
    let mut has_shelved = false;
    let mut tend = || {
        store.writer().tidy_import()?;
        if store.state().live != Live::Sealed || store.memory().looked.elapsed() > LEAD_TIME {
            store.start_containers()?;
            store.restart_outdated_containers()?;
        }
        store.unlock_unused_originals()?;
        // Once, because covers do not outlast a boot. Older releases have left originals beside their folders, and no shields.
        if store.state().newest().is_some() && !std::mem::replace(&mut has_shelved, true) {
            let (writer, folders) = (store.writer(), store.settings().volume.folders);
            writer.shelve_originals();
            folders
                .iter()
                .filter(|it| folders::is_attached(&store.live(), it))
                .for_each(|it| shield::raise(it));
        }
        anyhow::Ok(())
    };
    loop {
        tend().unwrap_or_else(|error| eprintln!("{error:#}"));
        sleep(MAX_PAUSE);
    }
}

/// Samples the counters of the volume's device every second. This thread never waits for the disk.
pub fn watch_disk(store: &Store) -> ! {
    let host = fs::metadata(&store.image.file).map_or(0, |it| it.dev());
    loop {
        let sampled =
            store.device.counters(host).map(|it| store.memory().activity.observe(it, Instant::now()));
        store.note(Chore::Watching, sampled.err().as_ref());
        sleep(MAX_PAUSE);
    }
}

pub fn run(store: &Store) -> ! {
    let mut due = Instant::now();
    loop {
        let (begun, interval) = (Instant::now(), Duration::from_millis(store.settings().volume.interval_ms));
        let is_due = due <= begun || store.memory().snapshot_required;
        let writer = store.writer();
        let steps = [if is_due { primary::snapshot_if_changed(&writer) } else { Ok(()) }, writer.tidy()];
        drop(writer);
        store.note(Chore::Snapshots, steps.into_iter().find_map(Result::err).as_ref());
        due = if is_due { begun + interval } else { due.min(begun + interval) };
        sleep(due.saturating_duration_since(Instant::now()).clamp(MAX_PAUSE / 20, MAX_PAUSE));
    }
}

impl Writer<'_> {
    fn tidy(&self) -> Result<()> {
        let (state, is_tight) = (self.state(), room::is_tight(self)?);
        let shown = self.memory().shown;
        let is_stale = |(old, since): (Snapshot, Instant), new: Snapshot| {
            old != new
                && (is_tight || since.elapsed() > SHOW_TIME || self.outline(&old) != self.outline(&new))
        };
        self.correct_parents()?;
        let hidden = self.hidden_folders();
        let is_outdated = hidden != self.memory().hidden;
        if state.live == Live::Unused
            && state.newest().is_some_and(|new| is_outdated || shown.is_none_or(|it| is_stale(it, new)))
        {
            cleanup::mount_folders(self)?;
        }
        self.memory().hidden = hidden;
        if state.live == Live::Open {
            reserve::fill(self.top())?;
        }
        if matches!(state.live, Live::Open | Live::Editable) { self.note_own_parents() } else { Ok(()) }
    }

    /// What decides whether this node is ready: which folders there are, the files of a project, and the needs of Docker.
    fn outline(&self, snapshot: &Snapshot) -> impl PartialEq {
        let roots =
            self.settings().volume.folders.into_iter().map(|it| folders::inside(&self.path(snapshot), &it));
        let roots: Vec<_> = roots.filter(|it| it.exists()).collect();
        let is_described = self.settings().is_project || self.settings().is_docker();
        let project = roots.first().filter(|_| is_described).and_then(|it| fs::read_dir(it).ok());
        let describes = |file: &fs::DirEntry| {
            [".yaml", ".yml", ".env", dockerd::NEEDS]
                .iter()
                .any(|end| file.file_name().to_string_lossy().ends_with(end))
        };
        let files = project.into_iter().flatten().flatten().filter(describes);
        (
            roots.len(),
            Vec::from_iter(files.map(|it| (it.file_name(), it.metadata().and_then(|it| it.modified()).ok()))),
        )
    }
}
