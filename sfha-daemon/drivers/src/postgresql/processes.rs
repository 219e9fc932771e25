//! What the processes of a server show without a connection.

use std::fs;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::system::read;

const SAMPLES: usize = 9;
const SAMPLE_INTERVAL: Duration = Duration::from_millis(5);

/// How long a session of the driver waits for a lock.
const LOCK_TIMEOUT: Duration = Duration::from_secs(1);

/// From proc_pid_stat(5).
struct Process {
    pid: Pid,
    parent: Pid,
    sleeps: bool,
    started: u64,
}

impl Process {
    fn read(pid: Pid) -> Option<Self> {
        let stat = read(format!("/proc/{pid}/stat").as_ref()).ok()?;
        let fields: Vec<&str> = stat.rsplit_once(") ")?.1.split(' ').collect();
        let (parent, started) = (Pid::from_raw(fields.get(1)?.parse().ok()?), fields.get(19)?.parse().ok()?);
        Some(Self { pid, parent, sleeps: *fields.first()? == "S", started })
    }

    fn has_socket(&self) -> bool {
        let mut files = fs::read_dir(format!("/proc/{}/fd", self.pid)).into_iter().flatten().flatten();
        files.any(|it| fs::read_link(it.path()).is_ok_and(|it| it.to_string_lossy().starts_with("socket:")))
    }

    fn title(&self) -> String {
        let title = read(format!("/proc/{}/cmdline", self.pid).as_ref()).unwrap_or_default();
        title.trim_end_matches(['\0', ' ']).to_owned()
    }
}

fn children(parent: Pid) -> impl Iterator<Item = Process> {
    let all = fs::read_dir("/proc").into_iter().flatten().flatten();
    let all = all.filter_map(|it| Process::read(Pid::from_raw(it.file_name().to_str()?.parse().ok()?)));
    all.filter(move |it| it.parent == parent)
}

/// Without clients, the process that replays only sleeps when it has nothing left.
pub fn waits_for_log(postmaster: Pid) -> bool {
    let Some(startup) = children(postmaster).find(|it| it.title().contains(": startup")) else {
        return false;
    };
    let sleeps = |_: &usize| {
        std::thread::sleep(SAMPLE_INTERVAL);
        Process::read(startup.pid).is_some_and(|it| it.sleeps)
    };
    (0..SAMPLES).filter(sleeps).count() > SAMPLES / 2
}

/// `None` if the session was ended because a lock on the catalog holds it up, as during `VACUUM FULL`. Such a server is
/// not hung. `lock_timeout` does not apply to a login.
pub fn unless_locked<T>(postmaster: Pid, session: impl FnOnce() -> T) -> Option<T> {
    let (is_running, receiver) = mpsc::channel::<()>();
    let watch = move || {
        let begun = Process::read(nix::unistd::gettid())?.started;
        while receiver.recv_timeout(LOCK_TIMEOUT) == Err(RecvTimeoutError::Timeout) {
            if let Some(held_up) = held_up(postmaster, begun) {
                return kill(held_up, Signal::SIGTERM).ok();
            }
        }
        None
    };
    let (watcher, outcome) = (std::thread::spawn(watch), session());
    drop(is_running);
    watcher.join().ok().flatten().is_none().then_some(outcome)
}

/// Returns the process to end if the driver's session, which has `begun` at that clock tick, waits for a lock.
///
/// That is normally the session's backend. If an administrator has logged in since, the two backends cannot be told
/// apart, so the driver's client is returned, and its backend stays until the lock is released.
fn held_up(postmaster: Pid, begun: u64) -> Option<Pid> {
    let client = children(Pid::this()).find(|it| it.started >= begun && it.has_socket())?;
    let is_candidate =
        |it: &Process| it.started >= client.started && it.title().contains(" postgres [local] ");
    let backends = Vec::from_iter(children(postmaster).filter(is_candidate));
    let first = backends.iter().min_by_key(|it| it.started).filter(|it| it.title().ends_with(" waiting"))?;
    Some(if backends.len() == 1 { first.pid } else { client.pid })
}
