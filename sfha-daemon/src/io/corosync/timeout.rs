//! Timeouts for requests to Corosync.
//!
//! While a new ring is synchronised, Corosync reads only requests to votequorum, but still polls for the others.
//! Their sockets are ready, so its main thread loops without a pause, with real-time priority, until the ring is
//! complete (`qb_ipcs_dispatch_connection_request` in libqb's lib/ipcs.c, `cs_ipcs_check_for_flow_control` in
//! Corosync's exec/ipc_glue.c; seen with Corosync 3.1.7 and libqb 2.0.6). On a machine with one CPU this starves the
//! mesh, which the ring needs. Closing the socket ends the loop.

use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread;
use std::time::Duration;

use nix::sys::socket::{Shutdown, shutdown};
use rust_corosync::CsError;

use super::wait::IpcFd;

/// Time limit for a reply. A ring of few nodes is synchronised in less time.
pub(super) const REPLY_TIMEOUT: Duration = Duration::from_millis(200);

/// Restarts the timeout of a request that consists of several calls.
pub(super) struct Progress(Sender<()>);

impl Progress {
    /// Call this after each reply.
    pub(super) fn reply_received(&self) {
        // Without the watching thread there is no timeout.
        let _ = self.0.send(());
    }
}

/// Runs a request on a connection, and shuts the connection down if no reply comes within `limit`. The connection is
/// unusable then, and the request fails with [`CsError::CsErrTryAgain`], up to 2 s later (`QB_IPC_MAX_WAIT_MS`).
pub(super) fn within<T>(
    fd: IpcFd,
    limit: Duration,
    request: impl FnOnce(&Progress) -> Result<T, CsError>,
) -> Result<T, CsError> {
    let (progress, replies) = mpsc::channel();
    let watch = move || loop {
        match replies.recv_timeout(limit) {
            Ok(()) => {}
            Err(RecvTimeoutError::Disconnected) => return false,
            Err(RecvTimeoutError::Timeout) => {
                shut_down(fd);
                return true;
            }
        }
    };
    thread::scope(|scope| {
        let watcher = thread::Builder::new().name("corosync-watch".to_owned()).spawn_scoped(scope, watch);
        let progress = Progress(progress);
        let result = request(&progress);
        drop(progress);
        let timed_out = watcher.is_ok_and(|watcher| watcher.join().unwrap_or(false));
        // Even if the reply arrived at the last moment, the connection is unusable.
        if timed_out { Err(CsError::CsErrTryAgain) } else { result }
    })
}

/// Shuts down the connection in both directions. The descriptor stays valid.
pub(super) fn shut_down(fd: IpcFd) {
    use std::os::fd::AsRawFd as _;
    // Fails only if Corosync has closed the connection already.
    let _ = shutdown(fd.borrow().as_raw_fd(), Shutdown::Both);
}

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::os::fd::AsRawFd as _;
    use std::os::unix::net::UnixStream;

    use super::*;

    const SHORT_TIMEOUT: Duration = Duration::from_millis(30);

    /// Reads `wanted` replies; fails if the connection is closed before.
    fn read_replies(mut socket: &UnixStream, wanted: usize, progress: &Progress) -> Result<usize, CsError> {
        for _ in 0..wanted {
            socket.read_exact(&mut [0]).map_err(|_| CsError::CsErrLibrary)?;
            progress.reply_received();
        }
        Ok(wanted)
    }

    #[test]
    fn a_request_without_reply_fails_and_the_other_side_sees_the_shutdown() {
        let (client, mut server) = UnixStream::pair().unwrap();
        let fd = IpcFd(client.as_raw_fd());
        let result = within(fd, SHORT_TIMEOUT, |progress| read_replies(&client, 1, progress));
        std::assert_matches!(result, Err(CsError::CsErrTryAgain));
        assert_eq!(server.read(&mut [0]).unwrap(), 0, "shut down");
    }

    #[test]
    fn the_limit_applies_to_each_reply() {
        let (client, mut server) = UnixStream::pair().unwrap();
        let fd = IpcFd(client.as_raw_fd());
        let replies = thread::spawn(move || {
            for _ in 0..8 {
                thread::sleep(Duration::from_millis(100));
                server.write_all(&[1]).unwrap();
            }
            server
        });
        let limit = Duration::from_millis(500);
        assert_eq!(within(fd, limit, |progress| read_replies(&client, 8, progress)).unwrap(), 8);
        let mut server = replies.join().unwrap();
        server.write_all(&[1]).unwrap();
        (&client).read_exact(&mut [0]).expect("still open");
    }
}
