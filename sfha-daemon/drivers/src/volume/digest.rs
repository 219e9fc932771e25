//! Compares a copy with its primary. A stream can succeed and still give other files.

use std::fs::{self, File};
use std::io::{self, BufReader, Write};
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use anyhow::{Context as _, Result};
use jiff::Timestamp;
use ring::digest::{Context, SHA256};
use rustix::fs::{Advice, fadvise, lgetxattr, llistxattr};
use sfha_proto::replication::DriverProblem::{Incomplete, NotConnected};
use walkdir::WalkDir;

use super::link::Link;
use super::protocol::Request;
use super::store::Store;
use crate::plan::volume::memory::Chore;
use crate::plan::volume::state::Live;

/// In a snapshot, an empty folder with this number stands for a nested subvolume. No stream has it.
const SUBVOLUME_STUB: u64 = 2;

const MAX_ATTRIBUTE_BYTES: usize = 64 << 10;

pub struct Sha256(Context);

impl Default for Sha256 {
    fn default() -> Self {
        Self(Context::new(&SHA256))
    }
}

impl Sha256 {
    pub fn finish(self) -> String {
        self.0.finish().as_ref().iter().map(|byte| format!("{byte:02x}")).collect()
    }
}

impl Write for Sha256 {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Of all names, contents, owners, modes and attributes. It lowers the priority of its thread for good.
fn of_tree(root: &Path) -> Result<String> {
    rustix::process::nice(19)?;
    let (mut digest, mut list, mut value) =
        (Sha256::default(), vec![0; MAX_ATTRIBUTE_BYTES], vec![0; MAX_ATTRIBUTE_BYTES]);
    let field = |digest: &mut Sha256, bytes: &[u8]| {
        write!(digest, "{}:", bytes.len()).and_then(|()| digest.write_all(bytes))
    };
    for entry in WalkDir::new(root).min_depth(1).sort_by_file_name() {
        let path = entry?.into_path();
        let found = fs::symlink_metadata(&path)?;
        if found.ino() == SUBVOLUME_STUB {
            continue;
        }
        field(&mut digest, path.strip_prefix(root)?.as_os_str().as_encoded_bytes())?;
        writeln!(digest, "{} {} {} {}", found.mode(), found.uid(), found.gid(), found.rdev())?;
        let length = llistxattr(&path, &mut list[..])?;
        // Each host labels its files itself.
        let mut names = Vec::from_iter(
            list[..length].split(|byte| *byte == 0).filter(|it| !it.is_empty() && *it != b"security.selinux"),
        );
        names.sort_unstable();
        for name in names {
            let length = lgetxattr(&path, name, &mut value[..])?;
            field(&mut digest, name)?;
            field(&mut digest, &value[..length])?;
        }
        if found.is_symlink() {
            field(&mut digest, fs::read_link(&path)?.as_os_str().as_encoded_bytes())?;
        } else if found.is_file() {
            writeln!(digest, "{} {}", found.nlink(), found.len())?;
            let file = File::open(&path)?;
            io::copy(&mut BufReader::with_capacity(64 << 10, &file), &mut digest)
                .with_context(|| path.display().to_string())?;
            fadvise(&file, 0, None, Advice::DontNeed)?;
        }
    }
    Ok(digest.finish())
}

/// The primary's part: it tells whether it has the snapshot, and then the checksum if it can read it.
pub fn answer(store: &Store, link: &Link, name: &str) -> Result<()> {
    let writer = store.writer();
    let snapshot = writer.state().snapshots.into_iter().find(|it| it.name() == name);
    let _hold = store.hold(snapshot);
    drop(writer);
    link.send(&snapshot)?;
    let digest = of_tree(&store.path(&snapshot.context(NotConnected)?));
    store.note(Chore::Reading, digest.as_ref().err());
    link.send(&digest.ok())
}

pub fn is_due(store: &Store) -> bool {
    let (state, interval_ms) = (store.state(), store.settings().volume.verify_interval_ms);
    interval_ms > 0 && Timestamp::now().as_second().abs_diff(state.compared_at) >= interval_ms / 1000
}

/// The copy's part.
pub fn verify(store: &Store, primary: IpAddr) -> Result<()> {
    let writer = store.writer();
    let snapshot = writer.state().newest().context(Incomplete)?;
    let _hold = store.hold([snapshot]);
    drop(writer);
    let mut link = Link::ask(primary, &store.name, &Request::Digest { snapshot: snapshot.name() })?;
    link.receive::<Option<crate::plan::volume::state::Snapshot>>()?.context(Incomplete)?;
    let own = of_tree(&store.path(&snapshot)).inspect_err(|error| eprintln!("{error:#}")).ok();
    let (other, now): (Option<String>, _) = (link.receive()?, Timestamp::now().as_second());
    store.writer().save(|state| {
        state.compared_at = now;
        if other.is_some() && own == other {
            state.verified_at = Some(now);
        } else if other.is_some() && state.live == Live::Unused {
            eprintln!("{} differs from the primary's", snapshot.label());
            (state.damaged, state.verified_at) = (Some(snapshot.label()), None);
        }
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::process::Command;

    use super::*;

    #[test]
    fn each_kind_of_change_gives_another_checksum() {
        let (folder, mut seen) = (tempfile::tempdir().unwrap(), BTreeSet::new());
        for change in [
            "echo 1 >a",
            "echo 2 >a",
            "chmod u+s a",
            "mv a b",
            "cp -a b c",
            "ln -f b c",
            "ln -s b d",
            "ln -sf c d",
            "mkfifo e",
        ] {
            assert!(Command::new("sh").args(["-c", change]).current_dir(&folder).status().unwrap().success());
            assert!(seen.insert(of_tree(folder.path()).unwrap()), "{change}");
        }
        assert!(seen.contains(&of_tree(folder.path()).unwrap()));
    }
}
