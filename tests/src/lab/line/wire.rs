//! The thread that carries the frames of one site.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, PipeReader, PipeWriter, Read, Write};
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::fs::OpenOptionsExt;
use std::os::unix::net::UnixDatagram;
use std::thread;
use std::time::Instant;

use anyhow::{Context, Result};
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, ppoll};

use super::Line;
use super::queue::Queue;
use crate::lab::netns;
use crate::lab::realtime::prioritise_this_thread;

/// The two ends of a line for one node. The devices exist as long as this value.
#[derive(Debug)]
pub(super) struct Taps {
    switch: File,
    site: File,
}

impl Taps {
    /// Makes devices with these names in the namespace of this thread.
    pub(super) fn open(switch: &str, site: &str) -> Result<Self> {
        Ok(Self { switch: open_tap(switch)?, site: open_tap(site)? })
    }
}

/// It announces no offloads, so the kernel hands it frames as they would be on a cable.
fn open_tap(name: &str) -> Result<File> {
    let tap = File::options().read(true).write(true).custom_flags(libc::O_NONBLOCK).open("/dev/net/tun")?;
    let mut request = netns::link_request(name)?;
    request.ifr_ifru.ifru_flags = (libc::IFF_TAP | libc::IFF_NO_PI) as libc::c_short;
    // SAFETY: the call gets a whole ifreq, which lives until it returns.
    let result = unsafe { libc::ioctl(tap.as_raw_fd(), libc::TUNSETIFF, &mut request) };
    Errno::result(result).with_context(|| format!("cannot make the tap {name}"))?;
    Ok(tap)
}

/// Dropping it ends the thread.
#[derive(Debug)]
pub(crate) struct Wire {
    _alive: PipeWriter,
}

impl Wire {
    pub(super) fn start(taps: Vec<Taps>, settings: UnixDatagram, line: Line) -> Result<Self> {
        settings.set_nonblocking(true)?;
        let (end, alive) = io::pipe()?;
        thread::spawn(move || {
            // A busy machine must add no delay.
            prioritise_this_thread();
            if let Err(error) = carry(&taps, &settings, &end, line) {
                eprintln!("a line of the lab has ended: {error:#}");
            }
        });
        Ok(Self { _alive: alive })
    }
}

fn carry(taps: &[Taps], settings: &UnixDatagram, end: &PipeReader, mut line: Line) -> Result<()> {
    let devices = taps.iter().flat_map(|taps| [taps.switch.as_fd(), taps.site.as_fd()]);
    let fds = [end.as_fd(), settings.as_fd()].into_iter().chain(devices);
    let mut fds: Vec<_> = fds.map(|fd| PollFd::new(fd, PollFlags::POLLIN)).collect();
    // Any number that differs between sites: they must not lose the same frames.
    let seed = u64::try_from(settings.as_raw_fd())?;
    let (mut up, mut down) = (Queue::new(seed), Queue::new(!seed));
    // Hardware addresses within the site. Frames between them skip the queues.
    let mut local = BTreeSet::new();
    let mut buffer = vec![0; 1 << 16];
    let start = Instant::now();
    while fds[0].any() != Some(true) {
        // Before the frames, so that a change applies to all that were sent after it.
        while let Ok(length) = settings.recv(&mut buffer) {
            line = serde_json::from_slice(&buffer[..length])?;
        }
        let now = start.elapsed();
        for Taps { switch, site } in taps {
            if let Some(frame) = Frame::read(site, switch, &mut buffer)? {
                local.insert(frame.source().to_vec());
                match local.contains(frame.destination()) {
                    true => frame.deliver(),
                    false => up.push(now, &line.up, frame.bytes.len(), frame),
                }
            }
            if let Some(frame) = Frame::read(switch, site, &mut buffer)? {
                match local.contains(frame.source()) {
                    true => frame.deliver(),
                    false => down.push(now, &line.down, frame.bytes.len(), frame),
                }
            }
        }
        while let Some(frame) = up.pop(now).or_else(|| down.pop(now)) {
            frame.deliver();
        }
        let next = up.next_arrival().into_iter().chain(down.next_arrival()).min();
        match ppoll(&mut fds, next.map(|at| at.saturating_sub(start.elapsed()).into()), None) {
            Ok(_) | Err(Errno::EINTR) => {}
            Err(error) => return Err(error).context("poll"),
        }
    }
    Ok(())
}

/// An Ethernet frame, and the tap that it goes to.
struct Frame<'a> {
    bytes: Vec<u8>,
    to: &'a File,
}

impl<'a> Frame<'a> {
    fn read(mut from: &File, to: &'a File, buffer: &mut [u8]) -> Result<Option<Self>> {
        match from.read(buffer) {
            Ok(length) => Ok(Some(Self { bytes: buffer[..length].to_vec(), to })),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(None),
            Err(error) => Err(error).context("cannot read from a tap"),
        }
    }

    fn destination(&self) -> &[u8] {
        &self.bytes[..6]
    }

    fn source(&self) -> &[u8] {
        &self.bytes[6..12]
    }

    fn deliver(mut self) {
        // A device that is down loses the frame.
        let _ = self.to.write_all(&self.bytes);
    }
}
