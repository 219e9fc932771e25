//! The stream of a full copy, as far as it has arrived. `btrfs receive` cannot resume, but it can read this again.

use std::fs::{self, File};
use std::io::{self, Read, Seek as _, Write};
use std::path::PathBuf;

use anyhow::Result;
use serde::{Deserialize, Serialize};

use super::digest::Sha256;
use super::image;
use super::store::Store;
use crate::plan::Reason;
use crate::plan::volume::state::Snapshot;
use crate::{discard, system};

/// A power cut costs no more than this.
const SYNC_BYTES: usize = 4 << 20;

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
    unsynced: usize,
}

impl Spool {
    pub fn open(store: &Store, snapshot: &Snapshot) -> Result<Self> {
        let path = folder(store).join(snapshot.name());
        if !path.exists() {
            discard(store)?;
            system::write(&path, "", 0o600)?;
        }
        Ok(Self { file: File::options().read(true).append(true).open(&path)?, path, unsynced: 0 })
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

    /// `None` once it can take no more. What it has stays valid.
    pub fn append(mut self, piece: &[u8]) -> Option<Self> {
        (image::room(&self.path) > SPARE_BYTES).then(|| self.file.write_all(piece))?.ok()?;
        self.unsynced += piece.len();
        if self.unsynced >= SYNC_BYTES {
            self.file.sync_data().ok()?;
            self.unsynced = 0;
        }
        Some(self)
    }
}
