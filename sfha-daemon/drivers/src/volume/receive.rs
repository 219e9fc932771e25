//! Turns one stream into a snapshot on this node's disk.

use std::io::{Read as _, Seek as _, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use anyhow::{Context as _, Result, anyhow, ensure};
use sfha_proto::replication::DriverProblem;

use super::link::Link;
use super::spool::Spool;
use super::store::Store;
use super::stream;
use crate::btrfs;
use crate::plan::volume::state::Snapshot;
use crate::plan::volume::stream::Offer;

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
        link.receive::<Result<(), String>>()?
            .map_err(|text| anyhow!(DriverProblem::PrimaryUnreadable.about(&text)))
    })?;
    ensure!(btrfs::inspect(&store.path(snapshot))?.is_received, "the stream is incomplete");
    Ok(())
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
    let written =
        child.stdin.take().inspect(|it| stream::widen(it)).map_or(Ok(()), |mut input| write(&mut input));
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

#[cfg(test)]
mod tests {
    use std::fs;

    use nix::sched::{CloneFlags, unshare};

    use super::*;
    use crate::system;
    use crate::volume::image::Image;
    use crate::volume::stream::{DATA, END, HEADER, MKFILE, OFFSET, PATH, WRITE};

    // Commands and attributes of version 1 of the stream.
    const SUBVOL: u16 = 1;
    const MKNOD: u16 = 5;
    const SYMLINK: u16 = 8;
    const UUID: u16 = 1;
    const CTRANSID: u16 = 2;
    const INO: u16 = 3;
    const MODE: u16 = 5;
    const RDEV: u16 = 8;
    const PATH_LINK: u16 = 17;

    fn command(kind: u16, path: &str, attributes: &[(u16, &[u8])]) -> Vec<u8> {
        stream::Command::new(
            kind,
            attributes.iter().copied().chain([(PATH, path.as_bytes()), (INO, &[1; 8][..])]),
        )
        .0
    }

    #[test]
    #[ignore = "needs root"]
    fn a_stream_writes_nothing_outside_its_volume() {
        unshare(CloneFlags::CLONE_NEWNS).unwrap();
        system::output(Command::new("mount").args(["--make-rprivate", "/"]), "").unwrap();
        let folder = tempfile::tempdir().unwrap();
        let (image, outside) = (
            Image { file: folder.path().join("img"), top: folder.path().join("top") },
            folder.path().join("outside"),
        );
        image.create(64 << 20).and_then(|()| image.mount()).unwrap();
        fs::write(&outside, "").unwrap();
        let null = [(MODE, &0o20666u64.to_le_bytes()[..]), (RDEV, &0x103u64.to_le_bytes())];
        for (name, first, path) in [
            ("harmless", command(MKFILE, "a", &[]), "a"),
            ("upwards", Vec::new(), "../../outside"),
            ("link", command(SYMLINK, "a", &[(PATH_LINK, outside.as_os_str().as_encoded_bytes())]), "a"),
            ("device", command(MKNOD, "a", &null), "a"),
        ] {
            let subvolume = command(SUBVOL, name, &[(UUID, &[1; 16]), (CTRANSID, &[0; 8])]);
            let write = command(WRITE, path, &[(OFFSET, &[0; 8]), (DATA, b"x")]);
            let stream = [HEADER.to_vec(), subvolume, first, write, command(END, "", &[])].concat();
            let outcome = apply(&image.top, |to| Ok(to.write_all(&stream)?));
            assert_eq!(outcome.is_ok(), name == "harmless", "{name}: {outcome:?}");
        }
        assert_eq!(fs::read(outside).unwrap(), b"");
        nix::mount::umount(&image.top).unwrap();
    }
}
