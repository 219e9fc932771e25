//! Threads that run before all ordinary ones.

use std::io;
use std::thread::{Builder, JoinHandle};

use tracing::info;

/// The lowest: Corosync and the guard come first. The unit allows it by `LimitRTPRIO=`.
const PRIORITY: libc::c_int = 1;

/// Where real time is refused, as in most containers, the thread keeps the daemon's priority.
pub fn spawn(name: &'static str, work: impl FnOnce() + Send + 'static) -> io::Result<JoinHandle<()>> {
    Builder::new().name(name.to_owned()).spawn(move || {
        let parameters = libc::sched_param { sched_priority: PRIORITY };
        // SAFETY: the pointer is valid for the call. On Linux, 0 names the calling thread.
        if unsafe { libc::sched_setscheduler(0, libc::SCHED_FIFO, &raw const parameters) } != 0 {
            info!(thread = name, error = %io::Error::last_os_error(), "no real-time priority");
        }
        work();
    })
}
