//! The quorum thread: reports changes of quorum and of the ring.

use std::cell::RefCell;

use rust_corosync::quorum::{self, Model1Data, Model1Flags, ModelData};
use rust_corosync::{CsError, DispatchFlags, TrackFlags};

use super::session::{Emit, Lost};
use super::wait::{IpcFd, Wake};
use super::{CorosyncError, CorosyncEvent, RingId, timeout};

/// Connects to the quorum service.
fn connect() -> Result<(quorum::Handle, IpcFd), CsError> {
    let model = ModelData::ModelV1(Model1Data {
        flags: Model1Flags::None,
        quorum_notification_fn: Some(on_quorum),
        nodelist_notification_fn: None,
    });
    let (handle, _) = quorum::initialize(&model, 0)?;
    let fd = IpcFd(quorum::fd_get(&handle)?);
    Ok((handle, fd))
}

/// Asks whether this node has quorum, without the group. For a process that outlives the daemon.
#[derive(Default)]
pub struct QuorumQuery(Option<(quorum::Handle, IpcFd)>);

impl QuorumQuery {
    /// Whether Corosync reports quorum. Blocks for as long as Corosync does not accept a connection.
    pub fn query_quorate(&mut self) -> bool {
        let mut query = || {
            if self.0.is_none() {
                self.0 = Some(connect()?);
            }
            let Some((handle, fd)) = &self.0 else { return Ok(false) };
            timeout::within(*fd, timeout::REPLY_TIMEOUT, |_| quorum::getquorate(handle))
        };
        query().unwrap_or_else(|_: CsError| {
            self.0 = None;
            false
        })
    }
}

thread_local! {
    /// Events created by the callback, which runs on the dispatching thread.
    static CALLBACKS: RefCell<Vec<CorosyncEvent>> = const { RefCell::new(Vec::new()) };
}

fn on_quorum(_: &quorum::Handle, quorate: bool, ring: quorum::RingId, members: Vec<rust_corosync::NodeId>) {
    let mut members: Vec<_> = members.into_iter().map(Into::into).collect();
    members.sort_unstable();
    let ring = RingId { node: ring.nodeid.into(), seq: ring.seq };
    let event = CorosyncEvent::Quorum { quorate, ring, members };
    let _ = CALLBACKS.try_with(|list| list.try_borrow_mut().map(|mut list| list.push(event)));
}

/// A connection to the quorum service that reports changes.
pub(super) struct Quorum {
    handle: quorum::Handle,
    fd: IpcFd,
}

impl Quorum {
    /// Connects and requests the current state and all changes (`CS_TRACK_CHANGES` includes both).
    pub(super) fn open() -> Result<Self, CorosyncError> {
        let (handle, fd) = connect().map_err(CorosyncError::refused("open quorum"))?;
        timeout::within(fd, timeout::REPLY_TIMEOUT, |_| quorum::trackstart(&handle, TrackFlags::Changes))
            .map_err(CorosyncError::refused("track quorum"))?;
        Ok(Self { handle, fd })
    }

    pub(super) fn run(&self, emit: Emit<'_>, stop: &Wake) -> Result<(), Lost> {
        while !stop.is_set() {
            self.dispatch(emit)?;
            self.fd.wait(&[stop], None).map_err(Lost::poll)?;
        }
        Ok(())
    }

    fn dispatch(&self, emit: Emit<'_>) -> Result<(), Lost> {
        loop {
            match quorum::dispatch(&self.handle, DispatchFlags::OneNonblocking) {
                Ok(()) => CALLBACKS.take().into_iter().for_each(emit),
                Err(CsError::CsErrTryAgain) => return Ok(()),
                Err(error) => return Err(Lost::library("quorum", error)),
            }
        }
    }
}
