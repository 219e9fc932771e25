//! The processes of the guard, and those with which it has systemd stop units.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::{ForkResult, Pid, fork};

use crate::clock;
use crate::table::{Leased, Table};
use crate::watch::{Stopper, scan};

/// Above everything but the kernel, Corosync and what an operator has put there.
const PRIORITY: libc::c_int = 50;

/// Time between two attempts to open the table.
const TABLE_INTERVAL: Duration = Duration::from_secs(1);

/// Time until systemd is asked again about a unit that has not stopped.
const STOP_INTERVAL: Duration = Duration::from_secs(1);

/// Logs a warning, in one piece: both processes write to the same stream. `eprintln!` would panic if the journal does not
/// take it.
fn warn(text: std::fmt::Arguments<'_>) {
    let _ = io::stderr().write_all(format!("<4>{text}\n").as_bytes());
}

/// Runs both processes of the guard. Each ends services by itself, and the first one starts the second again.
pub fn run(path: &Path) -> ! {
    // A journal that hangs must not delay the guard.
    let _ = fcntl(io::stderr(), FcntlArg::F_SETFL(OFlag::O_NONBLOCK));
    let table = open(path);
    let mut second = None;
    let mut units = Units::default();
    prepare();
    loop {
        if second.is_none_or(has_ended) {
            second = start_second(&table);
        }
        clock::sleep_until(scan(&table, 0, &mut units, clock::now()));
    }
}

/// Waits for a table of this version: after a downgrade, the daemon may have written another one.
fn open(path: &Path) -> Table {
    let mut is_logged = false;
    loop {
        match Table::open(path) {
            Ok(table) => return table,
            Err(error) if !is_logged => warn(format_args!("{}: {error}", path.display())),
            Err(_) => {}
        }
        is_logged = true;
        clock::sleep_until(clock::now() + TABLE_INTERVAL);
    }
}

fn start_second(table: &Table) -> Option<Pid> {
    match in_child(|| {
        prepare();
        let mut units = Units::default();
        loop {
            clock::sleep_until(scan(table, 1, &mut units, clock::now()));
        }
    }) {
        Ok(pid) => Some(pid),
        Err(error) => {
            warn(format_args!("cannot start the second process: {error}"));
            None
        }
    }
}

/// Runs a function in a child process, which ends with it.
fn in_child(run: impl FnOnce()) -> nix::Result<Pid> {
    // SAFETY: this process has a single thread.
    match unsafe { fork() }? {
        ForkResult::Parent { child } => Ok(child),
        ForkResult::Child => {
            run();
            std::process::exit(1)
        }
    }
}

fn has_ended(pid: Pid) -> bool {
    !matches!(waitpid(pid, Some(WaitPidFlag::WNOHANG)), Ok(nix::sys::wait::WaitStatus::StillAlive))
}

/// Keeps all memory of this process from being swapped out, code included, and has it run before ordinary processes.
/// A child inherits neither.
fn prepare() {
    // SAFETY: takes a number.
    if unsafe { libc::mlockall(libc::MCL_CURRENT | libc::MCL_FUTURE) } != 0 {
        warn(format_args!("cannot lock the memory: {}", io::Error::last_os_error()));
    }
    if !schedule(libc::SCHED_FIFO | libc::SCHED_RESET_ON_FORK, PRIORITY) {
        warn(format_args!("no real-time priority: {}", io::Error::last_os_error()));
    }
}

fn schedule(policy: libc::c_int, priority: libc::c_int) -> bool {
    let parameters = libc::sched_param { sched_priority: priority };
    // SAFETY: the pointer is valid for the call.
    unsafe { libc::sched_setscheduler(0, policy, &raw const parameters) == 0 }
}

/// Has systemd stop units, by `systemctl` in a process of its own: neither systemd nor a disk may block the guard.
#[derive(Debug, Default)]
struct Units {
    /// When each was asked to stop.
    asked: BTreeMap<String, Duration>,
    /// The processes that still ask, and for which units.
    children: Vec<(Pid, BTreeSet<String>)>,
}

impl Stopper for Units {
    fn stop(&mut self, over: &[Leased], now: Duration) {
        let over: BTreeSet<&String> = over.iter().map(|leased| &leased.unit).collect();
        self.asked.retain(|unit, _| over.contains(unit));
        self.children.retain(|(child, _)| !has_ended(*child));
        for (child, _) in
            self.children.iter().filter(|(_, units)| !units.iter().all(|unit| over.contains(unit)))
        {
            // The daemon may start a unit again: a late request must not stop it then.
            let _ = kill(*child, Signal::SIGKILL);
        }
        let is_due = |unit: &&String| {
            self.asked.get(*unit).is_none_or(|at| {
                now >= *at + STOP_INTERVAL && !self.children.iter().any(|(_, units)| units.contains(*unit))
            })
        };
        let due: BTreeSet<String> = over.into_iter().filter(is_due).cloned().collect();
        for unit in &due {
            if self.asked.insert(unit.clone(), now).is_none() {
                warn(format_args!("{unit}: its lease is over; killed"));
            }
        }
        if !due.is_empty() {
            self.children.extend(stop(&due).map(|child| (child, due)));
        }
    }
}

/// Asks systemd to stop units.
fn stop(units: &BTreeSet<String>) -> Option<Pid> {
    let ask = || {
        let error = Command::new("systemctl").args(["--no-block", "stop", "--"]).args(units).exec();
        warn(format_args!("cannot run systemctl: {error}"));
    };
    in_child(ask).inspect_err(|error| warn(format_args!("cannot ask systemd to stop units: {error}"))).ok()
}
