//! The loop device of a mounted volume. Its counters can be read while its disk hangs.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result};

use super::folders::mount_on;
use crate::plan::volume::activity::Counters;
use crate::system::output;

const SECTOR_BYTES: u64 = 512;

pub struct Device(String);

impl Device {
    pub fn of(top: &Path) -> Result<Self> {
        Ok(Self(mount_on(top).context("the volume is not mounted")?.source))
    }

    /// Passes an option to `losetup`.
    pub fn set(&self, option: &str) -> Result<()> {
        output(Command::new("losetup").args([option, &self.0]), "").map(drop)
    }

    pub fn bytes(&self) -> Result<u64> {
        self.numbers("size").map(|[sectors]| sectors * SECTOR_BYTES)
    }

    pub fn counters(&self) -> Result<Counters> {
        let [reads, _, _, _, writes, _, sectors] = self.numbers("stat")?;
        Ok(Counters {
            ended: [reads, writes],
            waiting: self.numbers("inflight")?,
            written_bytes: sectors * SECTOR_BYTES,
            is_cached: self.numbers("loop/dio")? == [0],
        })
    }

    fn numbers<const N: usize>(&self, file: &str) -> Result<[u64; N]> {
        let path = format!("{}/{file}", self.0.replace("/dev/", "/sys/block/"));
        let text = fs::read_to_string(&path).with_context(|| path.clone())?;
        Vec::from_iter(text.split_whitespace().map_while(|it| it.parse().ok()))
            .first_chunk()
            .copied()
            .context(path)
    }
}
