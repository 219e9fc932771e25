//! The stream of a full copy, as far as it has arrived. `btrfs receive` cannot resume, but it can read this again.

use std::fs::{self, File};
use std::io::{self, Read, Seek as _, Write};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::digest::Sha256;
use super::image;
use super::store::Store;
use crate::plan::Reason;
use crate::plan::volume::state::Snapshot;
use crate::{discard, system};

/// How often the spool is synced. A power cut loses no more of the transfer than this.
const SYNC_TIME: Duration = Duration::from_secs(1);

/// The rate in bytes per second above which spooling stops. On such a line the disk is the limit, and a spool would
/// halve the rate.
const FAST_RATE: u64 = 20 << 20;

/// The spool leaves this much of the host's disk alone.
const SPARE_BYTES: u64 = 1 << 30;

/// The beginning of a stream.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Begun {
    pub bytes: u64,
    digest: String,
}

impl Begun {
    pub fn of(mut stream: impl Read) -> io::Result<Self> {
        let mut digest = Sha256::default();
        Ok(Self { bytes: io::copy(&mut stream, &mut digest)?, digest: digest.finish() })
    }
}

fn folder(store: &Store) -> PathBuf {
    store.top().with_added_extension("spool")
}

/// The name of the snapshot that is being copied.
pub fn begun(store: &Store) -> Option<String> {
    fs::read_dir(folder(store)).ok()?.next()?.ok()?.file_name().into_string().ok()
}

pub fn discard(store: &Store) -> Result<()> {
    discard::files(&folder(store), Reason::Scratch)
}

pub struct Spool {
    path: PathBuf,
    file: File,
    synced: Instant,
    unsynced: u64,
}

impl Spool {
    pub fn open(store: &Store, snapshot: &Snapshot) -> Result<Self> {
        let path = folder(store).join(snapshot.name());
        if !path.exists() {
            discard(store)?;
            system::write(&path, "", 0o600)?;
        }
        Ok(Self {
            file: File::options().read(true).append(true).open(&path)?,
            path,
            synced: Instant::now(),
            unsynced: 0,
        })
    }

    pub fn begun(&self) -> io::Result<Begun> {
        Begun::of(&self.file)
    }

    /// Writes out its first bytes, and drops the rest.
    pub fn replay(&mut self, bytes: u64, to: &mut impl Write) -> io::Result<()> {
        self.file.set_len(bytes)?;
        self.file.rewind()?;
        io::copy(&mut self.file, to).map(drop)
    }

    /// Appends a piece. Returns `None` once the spool has no room or is not worth its cost. What it already
    /// has stays valid.
    pub fn append(mut self, piece: &[u8]) -> Option<Self> {
        (image::room(&self.path) > SPARE_BYTES).then(|| self.file.write_all(piece))?.ok()?;
        self.unsynced += piece.len() as u64;
        if self.unsynced > FAST_RATE * SYNC_TIME.as_secs() {
            return None;
        } else if self.synced.elapsed() >= SYNC_TIME {
            self.file.sync_data().ok()?;
            (self.synced, self.unsynced) = (Instant::now(), 0);
        }
        Some(self)
    }
}
