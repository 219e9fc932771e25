//! Compares a copy with its primary. A stream can succeed and still give other files.

use std::fs::{self, File};
use std::io::{self, Read as _, Write};
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use jiff::Timestamp;
use ring::digest::{Context, SHA256};
use rustix::fs::{Advice, fadvise, lgetxattr, llistxattr};
use sfha_proto::replication::DriverProblem::{Incomplete, NotConnected};

use super::link::Link;
use super::protocol::Request;
use super::store::{Store, lock};
use crate::plan::volume::memory::Chore;
use crate::plan::volume::state::{Live, Snapshot};

/// In a snapshot, an empty folder with this number stands for a nested subvolume. No stream has it.
const SUBVOLUME_STUB: u64 = 2;

const MAX_ATTRIBUTE_BYTES: usize = 64 << 10;

/// Copies that ask within this time share one checksum, so that the primary reads its files only once.
const SHARED_TIME: Duration = Duration::from_secs(300);

// From `linux/ioprio.h`.
const IOPRIO_WHO_PROCESS: libc::c_int = 1;
const IOPRIO_IDLE: libc::c_int = 3 << 13;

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

/// Of all names, contents, owners, modes and attributes. It lowers the priority of its thread for good, and fails
/// once the comparison `is_over`.
fn of_tree(root: &Path, is_over: &AtomicBool) -> Result<String> {
    rustix::process::nice(19)?;
    // SAFETY: the call takes only numbers, and 0 names the calling thread.
    unsafe { libc::syscall(libc::SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, IOPRIO_IDLE) };
    let (mut digest, mut list, mut value) =
        (Sha256::default(), vec![0; MAX_ATTRIBUTE_BYTES], vec![0; MAX_ATTRIBUTE_BYTES]);
    let field = |digest: &mut Sha256, bytes: &[u8]| {
        write!(digest, "{}:", bytes.len()).and_then(|()| digest.write_all(bytes))
    };
    let go_on = || {
        ensure!(!is_over.load(Ordering::Relaxed), NotConnected);
        Ok(())
    };
    for entry in super::tree::walker(root).min_depth(1).sort_by_file_name() {
        go_on()?;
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
            let mut file = File::open(&path)?;
            while let length @ 1.. = file.read(&mut value).with_context(|| path.display().to_string())? {
                digest.write_all(&value[..length])?;
                go_on()?;
            }
            fadvise(&file, 0, None, Advice::DontNeed)?;
        }
    }
    Ok(digest.finish())
}

/// A checksum that the primary is computing, or has computed, for all its copies.
#[derive(Clone)]
pub struct Reading {
    snapshot: Snapshot,
    begun: Instant,
    digest: Arc<OnceLock<Option<String>>>,
}

/// The primary's part of a comparison. Sends the snapshot to compare, and then its checksum if the files can be read.
pub fn answer(
    store: &Store,
    link: &Link,
    last: &Mutex<Option<Reading>>,
    name: &str,
    others: &[String],
) -> Result<()> {
    let (writer, mut last) = (store.writer(), lock(last));
    let max_age = SHARED_TIME.min(Duration::from_millis(store.settings().volume.verify_interval_ms / 2));
    if !last.as_ref().is_some_and(|it| it.begun.elapsed() < max_age && others.contains(&it.snapshot.name())) {
        let snapshot = writer.state().snapshots.into_iter().find(|it| it.name() == name);
        *last = snapshot.map(|snapshot| Reading { snapshot, begun: Instant::now(), digest: Arc::default() });
    }
    let (reading, snapshot) = (last.clone(), last.as_ref().map(|it| it.snapshot));
    let _hold = store.hold(snapshot);
    drop((last, writer));
    link.send(&snapshot)?;
    let Reading { snapshot, digest, .. } = reading.context(NotConnected)?;
    link.send(digest.get_or_init(|| {
        eprintln!("reading {} for a comparison with the copies", snapshot.label());
        let digest = of_tree(&store.path(&snapshot), &AtomicBool::new(false));
        store.note(Chore::Reading, digest.as_ref().err());
        digest.ok()
    }))
}

/// Whether a comparison is due. All copies are due at the same time, which is midnight UTC with the default interval.
pub fn is_due(store: &Store) -> bool {
    let period =
        |second: i64| (second.unsigned_abs() * 1000).checked_div(store.settings().volume.verify_interval_ms);
    period(Timestamp::now().as_second()) != period(store.state().compared_at)
}

/// The copy's part. It ends once it `is_over`: after a takeover, the application needs the disk for its start.
pub fn verify(store: &Store, primary: IpAddr, is_over: &AtomicBool) -> Result<()> {
    let (writer, state) = (store.writer(), store.state());
    let all = store.hold(state.snapshots.clone());
    drop(writer);
    // Prefer a recent mark: while the files change, the other copies may have skipped any other snapshot.
    let since = state.compared_at.max(Timestamp::now().as_second() - SHARED_TIME.as_secs() as i64);
    let mark = state.snapshots.iter().rfind(|it| it.is_mark() && it.time > since).copied();
    let snapshot = mark.or(state.newest()).context(Incomplete)?.name();
    let others = state.snapshots.iter().map(Snapshot::name).collect();
    let mut link = Link::ask(primary, &store.name, &Request::Digest { snapshot, others })?;
    let snapshot = link.receive::<Option<Snapshot>>()?.context(Incomplete)?;
    let _hold = store.hold([snapshot]);
    drop(all);
    let own = of_tree(&store.path(&snapshot), is_over);
    // An interrupted reading says nothing about the files.
    ensure!(!is_over.load(Ordering::Relaxed), NotConnected);
    let own = own.inspect_err(|error| eprintln!("{error:#}")).ok();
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
            assert!(seen.insert(of_tree(folder.path(), &false.into()).unwrap()), "{change}");
        }
        assert!(of_tree(folder.path(), &true.into()).is_err());
        assert!(seen.contains(&of_tree(folder.path(), &false.into()).unwrap()));
    }
}
