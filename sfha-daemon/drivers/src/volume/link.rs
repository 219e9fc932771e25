//! A connection of a volume's unit: lines of JSON, and pieces of a stream, each after a line with its length.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::IpAddr;
use std::os::fd::AsFd as _;
use std::os::unix::net::UnixStream;

use anyhow::{Context as _, Result, ensure};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use serde::Serialize;
use serde::de::DeserializeOwned;
use sfha_proto::replication::DriverProblem::NotConnected;

use super::protocol::{Destination, RELAY, Request};

/// Of a line or a piece.
pub const MAX_BYTES: usize = 256 << 10;

pub struct Link(BufReader<UnixStream>);

impl Link {
    pub fn new(socket: UnixStream) -> Self {
        Self(BufReader::new(socket))
    }

    /// Sends a request to the unit of another node.
    pub fn ask(address: IpAddr, name: &str, request: &Request) -> Result<Self> {
        let link = Self::new(UnixStream::connect(RELAY).context(NotConnected)?);
        link.send(&Destination { address, name: name.to_owned() })?;
        link.send(request)?;
        Ok(link)
    }

    pub fn socket(&self) -> &UnixStream {
        self.0.get_ref()
    }

    pub fn send(&self, message: &impl Serialize) -> Result<()> {
        self.socket().write_all((serde_json::to_string(message)? + "\n").as_bytes()).context(NotConnected)
    }

    pub fn receive<T: DeserializeOwned>(&mut self) -> Result<T> {
        let mut line = String::new();
        (&mut self.0).take(MAX_BYTES as u64).read_line(&mut line).context(NotConnected)?;
        ensure!(line.ends_with('\n'), NotConnected);
        Ok(serde_json::from_str(&line)?)
    }

    /// An empty one ends the stream.
    pub fn send_piece(&self, piece: &[u8]) -> Result<()> {
        self.send(&piece.len())?;
        self.socket().write_all(piece).context(NotConnected)
    }

    pub fn receive_piece(&mut self) -> Result<Option<Vec<u8>>> {
        let length: usize = self.receive()?;
        ensure!(length <= MAX_BYTES, "a piece of {length} bytes");
        let mut piece = vec![0; length];
        self.0.read_exact(&mut piece).context(NotConnected)?;
        Ok((length > 0).then_some(piece))
    }

    /// Only while the other end has nothing to say.
    pub fn is_closed(&self) -> bool {
        poll(&mut [PollFd::new(self.socket().as_fd(), PollFlags::POLLIN)], PollTimeout::ZERO) == Ok(1)
    }
}
