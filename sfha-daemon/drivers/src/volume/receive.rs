//! Turns one stream into a snapshot on this node's disk.

use std::io::{Read as _, Seek as _, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, anyhow, ensure};
use sfha_proto::replication::DriverProblem;

use super::btrfs;
use super::feed::Offer;
use super::link::Link;
use super::spool::{self, Spool};
use super::state::Snapshot;
use super::store::Store;
use crate::system;

/// The caller holds the snapshot, and records it afterwards. `progress` gets percentages of a full copy.
pub fn receive(
    store: &Store,
    link: &mut Link,
    offer: &Offer,
    snapshot: &Snapshot,
    progress: &dyn Fn(u8),
) -> Result<()> {
    apply(&store.top().join("snapshots"), |mut to| {
        let (mut spool, mut bytes) =
            (offer.parent.is_none().then(|| Spool::open(store, snapshot)).transpose()?, 0);
        if let Some(spool) = &mut spool {
            link.send(&spool.begun()?)?;
            bytes = link.receive()?;
            eprintln!("full copy of {}, from byte {bytes}", snapshot.label());
            spool.replay(bytes, &mut to)?;
        }
        while let Some(piece) = link.receive_piece()? {
            spool = spool.and_then(|it| it.append(&piece));
            to.write_all(&piece)?;
            bytes += piece.len() as u64;
            progress((100 * bytes / offer.bytes.max(1)).min(99) as u8);
        }
        link.receive::<Result<(), String>>()?.map_err(|text| anyhow!(text))
    })?;
    ensure!(btrfs::inspect(&store.path(snapshot))?.is_received, "the stream is incomplete");
    // `btrfs receive` ends before the files are on disk.
    system::sync_disk(store.top())?;
    spool::discard(store)
}

/// The stream cannot name anything outside `folder`.
fn apply(folder: &Path, write: impl FnOnce(&mut dyn Write) -> Result<()>) -> Result<()> {
    let mut complaints = tempfile::tempfile_in("/run")?;
    let mut command = Command::new("btrfs");
    command.args(["--quiet", "receive", "-e", "--chroot"]).arg(folder).env("LC_ALL", "C");
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(complaints.try_clone()?)
        .spawn()
        .context("btrfs")?;
    let written = child.stdin.take().map_or(Ok(()), |mut input| write(&mut input));
    let has_failed = !child.wait()?.success();
    // A stream that has broken off is the cause of the complaint; a broken pipe is its effect.
    let is_cause = |error: &anyhow::Error| error.is::<DriverProblem>() || !error.is::<std::io::Error>();
    if !has_failed || written.as_ref().is_err_and(is_cause) {
        return written;
    }
    let mut text = Vec::new();
    complaints.rewind().and_then(|()| complaints.read_to_end(&mut text))?;
    Err(anyhow!("btrfs receive: {}", String::from_utf8_lossy(&text).lines().last().unwrap_or_default()))
}
