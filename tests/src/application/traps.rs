//! Three ways in which snapshots of btrfs can lose data without an error. They need an application without clients.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::thread;
use std::time::Duration;

use anyhow::{Result, ensure};

use super::site::VOLUME_UNIT;
use super::{FOLDER, Site, inside};
use crate::cluster::{MAX_WAIT, UnixSignal};
use crate::database::wait_in_sync;
use crate::lab::{Node, wait_for, wait_until};
use crate::recipe::on_each;

/// Longer than the way of a change into a snapshot and into the status.
const QUIET_TIME: Duration = Duration::from_secs(3);

const SNAPSHOTS: &str = "/var/lib/sfha-volumes/app/snapshots";

/// Enough to catch a fault of one snapshot in six.
const EXAMINED_SNAPSHOTS: usize = 40;

const RENAMED: [u8; 9000] = [b'x'; 9000];

/// Tries all three.
pub fn check(site: &Site) -> Result<()> {
    a_renamed_file_is_whole(site)?;
    a_reported_snapshot_is_on_disk(site)?;
    a_synced_write_outlives_its_primary(site)
}

/// Waits until these nodes stay at one position, and returns it.
fn wait_quiet(site: &Site, nodes: &[&Node]) -> Result<u64> {
    wait_for("an idle volume", MAX_WAIT, || {
        let position = site.copy(nodes[0])?.position;
        thread::sleep(QUIET_TIME);
        position.filter(|_| {
            nodes.iter().all(|node| site.copy(node).is_some_and(|copy| copy.position == position))
        })
    })
}

/// Waits until the two other nodes are in sync, and returns their primary.
fn wait_without<'a>(site: &'a Site, absent: &Node) -> Result<&'a Node> {
    let mut rest = site.cluster.all();
    rest.remove(absent.index());
    Ok(site.cluster.node(wait_in_sync(&site.cluster, &rest)?))
}

/// `btrfs receive` ends before the data is on the disk.
fn a_reported_snapshot_is_on_disk(site: &Site) -> Result<()> {
    let [primary, copy, other] = site.repair()?;
    other.cut()?;
    wait_without(site, other)?;
    let before = wait_quiet(site, &[primary, copy])?;
    let (file, content) = (format!("{FOLDER}/reported"), "reported\n".repeat(50_000));
    // So that the next snapshot has the whole file.
    site.cluster.signal(primary.index(), VOLUME_UNIT, UnixSignal::SIGSTOP)?;
    primary.write_file(&file, &content)?;
    site.cluster.signal(primary.index(), VOLUME_UNIT, UnixSignal::SIGCONT)?;
    wait_until("the copy's report", MAX_WAIT, || {
        site.copy(copy).is_some_and(|it| it.position > Some(before))
    })?;
    site.black_out()?;
    on_each(&[copy.clone(), other.clone()], |node| node.boot().map(drop))?;
    let found = wait_without(site, primary)?.read_file(&file)?;
    ensure!(found == content, "the reported file differs, and has {} bytes", found.len());
    println!("a reported snapshot has survived a power cut");
    Ok(())
}

/// Writes that btrfs replays from its log do not mark the subvolume as changed.
fn a_synced_write_outlives_its_primary(site: &Site) -> Result<()> {
    let file = format!("{FOLDER}/synced");
    let write_unseen = |text: &str| -> Result<&Node> {
        let nodes @ [primary, ..] = site.repair()?;
        primary.write_file(&file, &"-".repeat(9000))?;
        wait_quiet(site, &nodes)?;
        site.cluster.signal(primary.index(), VOLUME_UNIT, UnixSignal::SIGSTOP)?;
        primary.sh(&format!("printf {text} | dd of={file} conv=notrunc,fsync"))?;
        Ok(primary)
    };
    let has = |node: &Node, root: &str, text| {
        node.read_file(&format!("{root}{file}")).is_ok_and(|it| it.starts_with(text))
    };

    let old = write_unseen("first")?;
    old.cut()?;
    ensure!(!has(wait_without(site, old)?, "", "first"), "a snapshot had the write: this test shows nothing");
    site.repair()?;
    let kept = site.kept(old)?;
    ensure!(kept.iter().any(|root| has(old, root, "first")), "the synced write is not in {kept:?}");
    println!("a synced write is kept after a takeover");

    let old = write_unseen("second")?;
    site.black_out()?;
    old.boot()?;
    ensure!(
        has(site.repair()?[0], "", "second"),
        "the synced write is not served; kept: {:?}",
        site.kept(old)?
    );
    println!("a synced write is served after a cold start");
    Ok(())
}

/// A snapshot can have the new name of a file, and not yet its data.
fn a_renamed_file_is_whole(site: &Site) -> Result<()> {
    let [primary, ..] = site.repair()?;
    let (folder, snapshots) = (inside(primary, FOLDER)?, inside(primary, SNAPSHOTS)?);
    fs::create_dir(folder.join("renamed"))?;
    thread::scope(|scope| {
        let examiner = scope.spawn(|| examine(&snapshots));
        for number in (0..50).cycle().take_while(|_| !examiner.is_finished()) {
            let new = folder.join(format!("renamed/{number}"));
            // btrfs treats a rename that replaces a file differently.
            let _ = fs::remove_file(&new);
            for name in [new, folder.join("renamed/replaced")] {
                fs::write(folder.join("files/next"), RENAMED)?;
                fs::rename(folder.join("files/next"), name)?;
                thread::sleep(Duration::from_millis(5));
            }
        }
        examiner.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    })
}

fn examine(snapshots: &Path) -> Result<()> {
    let (mut seen, mut damaged) = (BTreeSet::new(), Vec::new());
    let entries =
        |folder: &Path| fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    wait_until("enough snapshots", 5 * MAX_WAIT, || {
        for snapshot in entries(snapshots).filter(|snapshot| !seen.contains(snapshot)).collect::<Vec<_>>() {
            for file in entries(&snapshot.join(format!(".{FOLDER}/renamed"))) {
                // The snapshot may be deleted meanwhile.
                let Ok(content) = fs::read(&file) else { continue };
                damaged.extend((content != RENAMED).then_some((file, content.len())));
                seen.insert(snapshot.clone());
            }
        }
        seen.len() >= EXAMINED_SNAPSHOTS
    })?;
    ensure!(damaged.is_empty(), "renamed files, and their sizes: {damaged:?}");
    println!("renamed files are whole in {} snapshots", seen.len());
    Ok(())
}
