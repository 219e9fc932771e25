//! The votequorum thread: reads the votes after every change, and regularly, to see that Corosync answers.
//!
//! votequorum is the only service that answers while Corosync synchronises after a membership change
//! (`cs_ipcs_check_for_flow_control` in its exec/ipc_glue.c). Requests to the others may wait for seconds while no
//! ring can be formed, even if this node works.

use std::time::{Duration, Instant};

use rust_corosync::CsError;

use super::liveness::Liveness;
use super::session::{Emit, Lost};
use super::votequorum::{Flags, Votequorum};
use super::wait::{IpcFd, Wake};
use super::{CorosyncError, CorosyncEvent, NodeId, PROBE_INTERVAL};

/// Delay before repeating a query that Corosync was too busy for.
const QUERY_RETRY_DELAY: Duration = Duration::from_millis(20);

/// A Corosync that replies within this time is not busy forming rings.
const PROMPT_REPLY_TIME: Duration = Duration::from_millis(50);

/// Interval between the queries that wait for a prompt reply.
const PROMPT_REPLY_INTERVAL: Duration = Duration::from_millis(200);

/// How long to wait for a prompt reply; a slow machine may never give one.
const PROMPT_REPLY_TIMEOUT: Duration = Duration::from_secs(10);

/// A connection to votequorum that reports changes.
pub(super) struct Votes {
    handle: Votequorum,
    fd: IpcFd,
}

impl Votes {
    pub(super) fn open() -> Result<Self, CorosyncError> {
        let handle = Votequorum::open().map_err(CorosyncError::refused("open votequorum"))?;
        let fd = IpcFd(handle.fd().map_err(CorosyncError::refused("open votequorum"))?);
        handle.track().map_err(CorosyncError::refused("track votequorum"))?;
        Ok(Self { handle, fd })
    }

    /// Waits until Corosync replies promptly. While rings are forming, a request to any other service would delay the
    /// next ring ([`super::timeout`]).
    pub(super) fn wait_for_prompt_reply(&self) {
        let deadline = Instant::now() + PROMPT_REPLY_TIMEOUT;
        loop {
            let sent = Instant::now();
            // Node 0 does not exist; an error is a reply, too.
            let _ = self.handle.info(0);
            if sent.elapsed() < PROMPT_REPLY_TIME || Instant::now() >= deadline {
                return;
            }
            std::thread::sleep(PROMPT_REPLY_INTERVAL);
        }
    }

    /// `deadline` returns the time limit for replies.
    pub(super) fn run(
        &self,
        local: NodeId,
        emit: Emit<'_>,
        stop: &Wake,
        liveness: &Liveness,
        deadline: impl Fn() -> Duration,
    ) -> Result<(), Lost> {
        let mut nodes = vec![local];
        let (mut last, mut last_device) = (None, None);
        let mut stale = true;
        let mut queried = Instant::now();
        while !stop.is_set() {
            let interval = PROBE_INTERVAL.min(deadline() / 4);
            let changes = self.handle.dispatch().map_err(|error| Lost::library("votequorum", error))?;
            nodes = changes.nodes.unwrap_or(nodes);
            stale |= changes.any;
            // The regular query also finds changes of a quorum device, which votequorum does not always report.
            if stale || queried.elapsed() >= interval {
                // To check that Corosync replies, the local node is enough.
                let count: &[NodeId] = if stale { &nodes } else { &[] };
                match liveness.query(|| self.query(local, count)) {
                    Ok((votes, device)) => {
                        queried = Instant::now();
                        if device != last_device {
                            last_device = device;
                            stale = true;
                            emit(CorosyncEvent::Device { votes: device });
                            continue;
                        }
                        if std::mem::take(&mut stale) && last.as_ref() != Some(&votes) {
                            emit(votes.clone());
                            last = Some(votes);
                        }
                    }
                    Err(CsError::CsErrTryAgain) => {}
                    Err(error) => return Err(Lost::library("votequorum", error)),
                }
            }
            let pause = if stale { QUERY_RETRY_DELAY } else { interval };
            self.fd.wait(&[stop], Some(pause)).map_err(Lost::poll)?;
        }
        Ok(())
    }

    /// Adds up the votes of `nodes`. If a node joins or leaves in between, another callback follows.
    fn query(&self, local: NodeId, nodes: &[NodeId]) -> Result<(CorosyncEvent, Option<bool>), CsError> {
        let mut total = 0;
        for node in nodes {
            match self.handle.info(*node) {
                Ok(info) if info.is_member => total += info.votes,
                Ok(_) | Err(CsError::CsErrNotExist) => {}
                Err(error) => return Err(error),
            }
        }
        let info = self.handle.info(local)?;
        // votequorum counts the vote of this node's own device only.
        let device = info.flags.device_votes();
        let votes = CorosyncEvent::Votes {
            expected: info.highest_expected,
            total: total + device.filter(|votes| *votes).map_or(0, |_| info.device_votes),
            needed: info.needed,
            quorate: info.flags.contains(Flags::QUORATE),
            two_node: info.flags.contains(Flags::TWO_NODE),
            wait_for_all: info.flags.contains(Flags::WAIT_FOR_ALL),
        };
        Ok((votes, device))
    }
}
