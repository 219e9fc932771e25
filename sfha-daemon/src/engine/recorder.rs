//! Records the core's initial state, its events and its actions as JSON lines, to be replayed
//! ([`sfha_core::record`]): a failure in the field becomes a test.
//!
//! `logging.record` in `config.yml` turns it on. A recording holds no keys, but it holds the passwords and URLs of the
//! settings. A thread writes it, so that the event loop never waits for a disk. If the disk is too slow the recording
//! ends: one with a gap could not be replayed.

use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, SyncSender, TrySendError, sync_channel};
use std::time::{Duration, SystemTime};

use sfha_core::record::{FORMAT, Start, Turn, line};
use sfha_core::{Action, ClusterState, Event, Settings, Time};
use tracing::{info, warn};

/// Largest recording, in bytes.
const MAX_BYTES: u64 = 16 * 1024 * 1024;

/// How many recordings are kept: with [`MAX_BYTES`], 64 MiB.
const MAX_RECORDINGS: usize = 4;

/// Turns that can wait for the disk.
const TURN_QUEUE: usize = 1024;

/// An event with its time and the actions that followed.
type QueuedTurn = (Time, Event, Vec<Action>);

/// A recording in progress.
#[derive(Debug)]
pub struct Recorder {
    turns: Option<SyncSender<QueuedTurn>>,
}

impl Recorder {
    /// Starts a recording of a core with these settings and this state, and removes the oldest recordings.
    ///
    /// # Errors
    /// If the folder or the file cannot be created.
    pub fn start(folder: &Path, settings: &Settings, state: &ClusterState) -> io::Result<Self> {
        std::fs::DirBuilder::new().recursive(true).mode(0o700).create(folder)?;
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or(Duration::ZERO);
        // Milliseconds since 1970, zero-padded: the names sort by age.
        let path = folder.join(format!("{:013}.jsonl", now.as_millis()));
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path)?;
        remove_old(folder)?;
        let start = Start {
            format: FORMAT,
            began: i64::try_from(now.saturating_sub(Time::BEGIN.since(Time::default())).as_secs())
                .unwrap_or(i64::MAX),
            settings: settings.clone(),
            state: state.clone(),
        };
        let (turns, queue) = sync_channel(TURN_QUEUE);
        info!(file = %path.display(), "recording");
        std::thread::Builder::new()
            .name("record".to_owned())
            .spawn(move || write_all(file, &start, &queue))?;
        Ok(Self { turns: Some(turns) })
    }

    /// Queues one turn. If the recording fails it ends, and the daemon goes on.
    pub fn record(&mut self, at: Time, event: Event, actions: Vec<Action>) {
        let Some(turns) = &self.turns else { return };
        match turns.try_send((at, event, actions)) {
            Ok(()) => {}
            Err(TrySendError::Full(_)) => {
                warn!("recording ends: the disk is too slow");
                self.turns = None;
            }
            // The thread has logged the reason.
            Err(TrySendError::Disconnected(_)) => self.turns = None,
        }
    }
}

fn remove_old(folder: &Path) -> io::Result<()> {
    let entries = std::fs::read_dir(folder)?.collect::<io::Result<Vec<_>>>()?;
    let mut all: Vec<PathBuf> = entries.iter().map(std::fs::DirEntry::path).collect();
    all.retain(|path| path.extension().is_some_and(|extension| extension == "jsonl"));
    all.sort();
    all[..all.len().saturating_sub(MAX_RECORDINGS)].iter().try_for_each(std::fs::remove_file)
}

/// Writes until the recorder is dropped or an error occurs.
fn write_all(mut file: File, start: &Start, queue: &Receiver<QueuedTurn>) {
    let turns = queue.iter().map(|(at, event, actions)| line(&Turn::new(at, event, &actions)));
    let mut written = 0;
    for text in std::iter::once(line(start)).chain(turns) {
        let outcome = text.map_err(io::Error::from).and_then(|text| {
            written += text.len() as u64;
            if written > MAX_BYTES {
                return Err(io::ErrorKind::FileTooLarge.into());
            }
            file.write_all(text.as_bytes())
        });
        if let Err(error) = outcome {
            warn!(%error, "recording ends");
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use sfha_core::record::{Log, replay};
    use sfha_core::state::Node;
    use sfha_core::{Cluster, Member};

    use super::*;

    fn start() -> (Settings, ClusterState) {
        let node = Node::new("node1", "10.100.0.1".parse().unwrap());
        let settings = Settings { me: 1, program: "0.1.0".into() };
        (settings, ClusterState::new("prod", "lan", None, node))
    }

    fn files(folder: &Path) -> Vec<PathBuf> {
        let mut all: Vec<_> = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()).collect();
        all.sort();
        all
    }

    /// Waits until the thread has written that many turns.
    fn written(path: &Path, turns: usize) -> Log {
        let begun = Instant::now();
        loop {
            let text = std::fs::read_to_string(path).unwrap();
            match Log::from_lines(&text) {
                Ok(log) if log.turns.len() == turns => return log,
                _ => assert!(begun.elapsed() < Duration::from_secs(20), "not written: {text}"),
            }
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    #[test]
    fn a_recording_can_be_replayed() {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("record");
        let (settings, state) = start();
        let mut recorder = Recorder::start(&folder, &settings, &state).unwrap();
        let mut core = Cluster::new(settings, state);
        let member = Member { node: 1, pid: 1 };
        let members = std::collections::BTreeSet::from([member]);
        let events =
            [Event::Connected { member }, Event::Membership { members, left: Vec::new() }, Event::Tick];
        for (event, at) in events.into_iter().zip([5, 7, 9]) {
            core.handle_event(event.clone(), Time::from_micros(at));
            let actions = std::iter::from_fn(|| core.poll_action()).collect();
            recorder.record(Time::from_micros(at), event, actions);
        }
        let log = written(&files(&folder)[0], 3);
        assert!(log.turns.iter().any(|turn| !turn.actions.is_empty()));
        assert!(replay(&log).is_ok());
    }

    #[test]
    fn a_recording_ends_at_its_limit_and_only_the_last_are_kept() {
        let root = tempfile::tempdir().unwrap();
        let (settings, state) = start();
        for number in 0..6 {
            std::fs::write(root.path().join(format!("000000000000{number}.jsonl")), "old").unwrap();
        }
        std::fs::write(root.path().join("note.txt"), "mine").unwrap();
        let mut recorder = Recorder::start(root.path(), &settings, &state).unwrap();
        let left = files(root.path());
        assert_eq!(left.len(), MAX_RECORDINGS + 1, "{left:?}");
        assert!(left[0].ends_with("0000000000003.jsonl") && left[4].ends_with("note.txt"), "{left:?}");

        let action = Action::Announce { name: "x".repeat(1024 * 1024) };
        let begun = Instant::now();
        while recorder.turns.is_some() {
            recorder.record(Time::default(), Event::Tick, vec![action.clone()]);
            std::thread::sleep(Duration::from_millis(1));
            assert!(begun.elapsed() < Duration::from_secs(60), "it never ends");
        }
        let length = std::fs::metadata(&left[3]).unwrap().len();
        assert!((MAX_BYTES - 2 * 1024 * 1024..=MAX_BYTES).contains(&length), "{length}");
        let log = Log::from_lines(&std::fs::read_to_string(&left[3]).unwrap()).unwrap();
        assert_eq!((log.cut, log.turns.len()), (false, 15));
    }
}
