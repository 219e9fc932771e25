//! Reads and rewrites the commands of a btrfs send stream, in version 1 of its format.

use std::io::{self, BufReader, PipeReader, Read};
use std::os::fd::AsFd;
use std::path::Path;
use std::thread::{self, JoinHandle};

use anyhow::{Context as _, Result};
use nix::fcntl::{FcntlArg, fcntl};

use crate::btrfs::{self, Contents};

pub const HEADER: &[u8; 17] = b"btrfs-stream\0\x01\0\0\0";

/// The header of a command has its length, its kind and its checksum.
const COMMAND_HEADER_BYTES: usize = 10;

const PIPE_BYTES: i32 = 1 << 20;

// Commands.
const SNAPSHOT: u16 = 2;
pub const MKFILE: u16 = 3;
pub const WRITE: u16 = 15;
const TRUNCATE: u16 = 17;
const CHMOD: u16 = 18;
pub const END: u16 = 21;
const UPDATE_EXTENT: u16 = 22;
/// This command belongs to version 2 of the format, but `btrfs receive` carries it out in any stream.
const FALLOCATE: u16 = 23;

// Attributes.
const SIZE: u16 = 4;
pub const PATH: u16 = 15;
pub const OFFSET: u16 = 18;
pub const DATA: u16 = 19;
const FALLOCATE_MODE: u16 = 25;

static ZEROS: [u8; 4096] = [0; _];

/// Enlarges the buffer of a pipe, so that its two ends wake each other less often.
pub fn widen(pipe: impl AsFd) {
    // A failure is ignored, because a small buffer works too.
    let _ = fcntl(pipe, FcntlArg::F_SETPIPE_SZ(PIPE_BYTES));
}

/// The send stream that the kernel produces for a snapshot.
pub struct Stream {
    pub bytes: BufReader<PipeReader>,
    sender: JoinHandle<io::Result<()>>,
}

impl Stream {
    pub fn of(snapshot: &Path, parent: Option<&Path>, contents: Contents) -> io::Result<Self> {
        let ((from, to), snapshot, parent) = (io::pipe()?, snapshot.to_owned(), parent.map(Path::to_owned));
        widen(&to);
        let sender = thread::spawn(move || btrfs::send(&snapshot, parent.as_deref(), contents, to));
        Ok(Self { bytes: BufReader::with_capacity(64 << 10, from), sender })
    }

    /// Yields the commands of the stream. They end early if the stream fails, which only `end` reports.
    pub fn commands(&mut self) -> impl Iterator<Item = Command> {
        let has_begun = self.bytes.read_exact(&mut [0; HEADER.len()]).is_ok();
        std::iter::from_fn(move || Command::read(&mut self.bytes).filter(|_| has_begun))
    }

    pub fn end(self) -> io::Result<()> {
        drop(self.bytes);
        self.sender.join().unwrap_or_else(|_| Err(io::ErrorKind::Other.into()))
    }
}

/// Estimates how many bytes of a snapshot the `other` one lacks, without reading any data. The result is 0 only if both
/// have the same files.
pub fn difference(snapshot: &Path, other: Option<&Path>) -> Result<u64> {
    let mut stream = Stream::of(snapshot, other, Contents::Lengths)?;
    let mut is_new = false;
    let weigh = |command: Command| {
        is_new = command.kind() == MKFILE || (is_new && command.kind() != CHMOD);
        match command.kind() {
            // Count the length of a new file: nothing else in the stream shows the room that the file has reserved.
            TRUNCATE if is_new => command.number(SIZE),
            SNAPSHOT | END => Ok(0),
            UPDATE_EXTENT => command.number(SIZE),
            _ => Ok(command.0.len() as u64),
        }
    };
    let bytes = stream.commands().map(weigh).sum();
    stream.end()?;
    bytes
}

pub struct Command(pub Vec<u8>);

impl Command {
    pub fn new<'a>(kind: u16, attributes: impl IntoIterator<Item = (u16, &'a [u8])>) -> Self {
        let attribute = |(kind, value): (u16, &[u8])| {
            [&kind.to_le_bytes(), &(value.len() as u16).to_le_bytes(), value].concat()
        };
        let body = Vec::from_iter(attributes.into_iter().flat_map(attribute));
        let with = |crc: u32| {
            [&(body.len() as u32).to_le_bytes()[..], &kind.to_le_bytes(), &crc.to_le_bytes(), &body].concat()
        };
        // CRC-32C without its usual inversions.
        let step = |crc: u32, _| (crc >> 1) ^ (0x82f6_3b78 * (crc & 1));
        Self(with(with(0).into_iter().fold(0, |crc, byte| (0..8).fold(crc ^ u32::from(byte), step))))
    }

    fn read(from: &mut impl Read) -> Option<Self> {
        let mut length = [0; 4];
        from.read_exact(&mut length).ok()?;
        let mut bytes = vec![0; COMMAND_HEADER_BYTES + u32::from_le_bytes(length) as usize];
        bytes[..4].copy_from_slice(&length);
        from.read_exact(&mut bytes[4..]).ok().map(|()| Self(bytes))
    }

    fn kind(&self) -> u16 {
        u16::from_le_bytes([self.0[4], self.0[5]])
    }

    fn attributes(&self) -> impl Iterator<Item = (u16, &[u8])> {
        let mut rest = &self.0[COMMAND_HEADER_BYTES..];
        std::iter::from_fn(move || {
            let (kind, after) = rest.split_first_chunk()?;
            let (length, after) = after.split_first_chunk()?;
            let value;
            (value, rest) = after.split_at_checked(u16::from_le_bytes(*length).into())?;
            Some((u16::from_le_bytes(*kind), value))
        })
    }

    fn get(&self, kind: u16) -> Result<&[u8]> {
        self.attributes()
            .find(|it| it.0 == kind)
            .map(|it| it.1)
            .context("a command of the stream lacks an attribute")
    }

    fn number(&self, kind: u16) -> Result<u64> {
        Ok(u64::from_le_bytes(self.get(kind)?.try_into()?))
    }
}

/// Rewrites a stream so that it carries no zeros.
pub fn compact(
    mut commands: impl Iterator<Item = Command>,
    mut write: impl FnMut(&[u8]) -> Result<()>,
) -> Result<()> {
    let Some(first) = commands.next() else { return Ok(()) };
    write(&[&HEADER[..], &first.0].concat())?;
    let mut run: Option<Zeros> = None;
    for command in commands {
        let zeros = Zeros::of(&command)?;
        let ended = run.take_if(|run| {
            zeros.as_ref().is_none_or(|next| (&next.path, next.start) != (&run.path, run.end))
        });
        // Write even if there is nothing to send: an empty write shows that the stream advances.
        write(&ended.map(Zeros::into_hole).unwrap_or_default())?;
        match zeros {
            Some(next) => run = Some(Zeros { start: run.map_or(next.start, |it| it.start), ..next }),
            None => write(&command.0)?,
        }
    }
    Ok(())
}

/// A range of a file that has only zeros. btrfs sends holes and reserved room as zeros.
struct Zeros {
    path: Vec<u8>,
    start: u64,
    end: u64,
}

impl Zeros {
    fn of(command: &Command) -> Result<Option<Self>> {
        let data = if command.kind() == WRITE { command.get(DATA)? } else { &[] };
        if data.len() < ZEROS.len() || !data.chunks(ZEROS.len()).all(|it| ZEROS.starts_with(it)) {
            return Ok(None);
        }
        let start = command.number(OFFSET)?;
        Ok(Some(Self { path: command.get(PATH)?.to_vec(), start, end: start + data.len() as u64 }))
    }

    /// Returns the commands that make this range a hole. They write its last byte first, because punching a hole does
    /// not extend a file.
    fn into_hole(self) -> Vec<u8> {
        let [start, last, length] = [self.start, self.end - 1, self.end - self.start].map(u64::to_le_bytes);
        let (path, mode) =
            ((PATH, &self.path[..]), (libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE).to_le_bytes());
        let extend = Command::new(WRITE, [path, (OFFSET, &last), (DATA, &[0])]);
        [
            extend.0,
            Command::new(FALLOCATE, [path, (FALLOCATE_MODE, &mode), (OFFSET, &start), (SIZE, &length)]).0,
        ]
        .concat()
    }
}
