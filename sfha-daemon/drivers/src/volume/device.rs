//! The loop device of a mounted volume. Its counters can be read while its disk hangs.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result};
use rustix::fs::{major, minor};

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

    /// Reads the counters of the loop device. `host` is the device of the file system that has the image file.
    pub fn counters(&self, host: u64) -> Result<Counters> {
        let [reads, _, _, _, writes, _, sectors] = self.numbers("stat")?;
        let below = match self.numbers("loop/dio")? {
            [0] => numbers(&format!("/sys/dev/block/{}:{}/stat", major(host), minor(host)))
                .ok()
                .map(|[_, _, _, _, writes]| writes),
            _ => Some(0),
        };
        Ok(Counters {
            ended: [reads, writes + below.unwrap_or(0)],
            waiting: self.numbers("inflight")?,
            written_bytes: sectors * SECTOR_BYTES,
            is_blind: below.is_none(),
        })
    }

    fn numbers<const N: usize>(&self, file: &str) -> Result<[u64; N]> {
        numbers(&format!("{}/{file}", self.0.replace("/dev/", "/sys/block/")))
    }
}

fn numbers<const N: usize>(path: &str) -> Result<[u64; N]> {
    let text = fs::read_to_string(path).with_context(|| path.to_owned())?;
    Vec::from_iter(text.split_whitespace().map_while(|it| it.parse().ok()))
        .first_chunk()
        .copied()
        .with_context(|| path.to_owned())
}
