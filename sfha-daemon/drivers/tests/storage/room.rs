//! Volumes that run out of room.

use std::time::Duration;

use sfha_core::driver::Answer::{Done, Failed};
use sfha_proto::replication::DriverProblem::{Incomplete, NoImage};

use crate::host::{wait_for, wait_within};
use crate::unit::{TOP, Unit};
use crate::volumes::copied;

#[test]
#[ignore = "needs root"]
fn an_almost_full_volume_only_gives_up_the_snapshot_that_holds_a_deleted_file() {
    let [first, second] = copied("echo small >file");
    let volume = || first.position().volume.unwrap();
    let [light, heavy] = ["true", "yes | head -c 50M >old"].map(|script| {
        first.in_folder(script);
        first.stop();
        let snapshot = volume().snapshots.pop().unwrap();
        first.lead(1);
        snapshot
    });
    first.in_folder("rm old; fallocate -l 55M new");
    wait_for(true, || volume().free_bytes > 40 << 20 && !volume().snapshots.contains(&heavy));
    assert!(volume().snapshots.contains(&light));
    assert_eq!(volume().deletions[0].reason.as_str(), "no-room");
    second.take_over_from(&first);
    assert_eq!(second.full_copies().len(), 1);
}

#[test]
#[ignore = "needs root"]
fn a_volume_grows_by_itself_as_far_as_its_smallest_host_allows() {
    let [first, second] = Unit::pair();
    // A copy gets an odd size like 2560 MB if it reads its primary's size in the middle of a growth.
    for (unit, size, megabytes) in [(&first, "9G", 2048), (&second, "4608M", 2560)] {
        unit.add_disk("xfs", size);
        unit.megabytes.set(megabytes);
        unit.auto_grow.set(true);
    }
    first.import("true");
    first.lead(1);
    assert_eq!(second.rebuild(false), Done);
    let sizes = || {
        first.in_folder("date +%N >file");
        second.catch_up_with(&first);
        [&first, &second].map(|it| it.position().volume.unwrap().size_bytes >> 30)
    };
    assert_eq!(sizes(), [2, 2]);
    first.in_folder("fallocate -l 1G a");
    wait_for([3, 3], sizes);
    first.in_folder("fallocate -l 1G b; sync -f .; sleep 2");
    assert_eq!(sizes(), [3, 3]);
}

#[test]
#[ignore = "needs root"]
fn half_empty_chunks_give_their_room_to_metadata() {
    fill_and_half_empty(false);
}

#[test]
#[ignore = "needs root"]
fn a_large_volume_without_room_for_metadata_still_stops_and_recovers() {
    fill_and_half_empty(true);
}

/// btrfs frees the room of deleted files bit by bit, so a repacking may begin too early to find a chunk.
#[test]
#[ignore = "needs root"]
fn a_futile_repacking_is_repeated_if_more_room_was_freed_meanwhile() {
    let [unit, _] = Unit::pair();
    unit.add_disk("xfs", "9G");
    unit.megabytes.set(1024);
    unit.import("true");
    unit.lead(1);
    let too_early = format!(
        r#"#!/bin/sh
        [ $1 = balance ] && mkdir /run/tried || exec /usr/bin/true-btrfs "$@"
        rm {TOP}/big*[3-6]; sync -f {TOP}"#
    );
    unit.host.sh(&format!(
        "cp /usr/bin/btrfs /usr/bin/true-btrfs; echo '{too_early}' >/run/btrfs; install /run/btrfs /usr/bin
         pkill -STOP -x sfhad; cd {TOP}; n=0; while fallocate -l 8M big$n; do n=$((n + 1)); done
         rm big*[0-2]; sync -f .; pkill -CONT -x sfhad"
    ));
    wait_for(0, || unit.host.attempt("test $(grep -c repacking /run/log) -ge 2").0);
    wait_for(1 << 30, || unit.position().volume.unwrap().size_bytes);
}

fn fill_and_half_empty(with_small_files: bool) {
    let [unit, _] = Unit::pair();
    unit.add_disk("xfs", "9G");
    unit.megabytes.set(1024);
    unit.import("true");
    unit.lead(1);
    let create =
        |name: &str| unit.host.attempt(&format!("yes | head -c 6M | split -a4 -b2000 - /srv/app/{name}")).0;
    unit.in_folder("n=0; while fallocate -l 8M big$n; do n=$((n + 1)); done");
    assert!(!with_small_files || (0..99).any(|round| create(&round.to_string()) != 0));
    unit.stop();
    unit.lead(2);
    // A snapshot in the middle of the removal would keep a part of the room.
    unit.in_folder("pkill -STOP -x sfhad");
    // With lent room, the volume may be below 90 %, and would rightly keep the snapshot that has the large files.
    unit.in_folder("n=0; while fallocate -l 8M late$n; do n=$((n + 1)); done");
    unit.in_folder("rm big*[0-6]; pkill -CONT -x sfhad");
    // The repacking and the return of the lent room are two steps, and a full volume rests for up to a minute before each.
    wait_within(Duration::from_secs(300), (true, true, true), || {
        let volume = unit.position().volume.unwrap();
        let has_repacked = unit.host.attempt("grep repacking /run/log").0 == 0;
        // The metadata of the small files may need the lent room for good.
        (volume.free_bytes > 100 << 20, has_repacked, with_small_files || volume.size_bytes == 1 << 30)
    });
    assert_eq!(["a", "b"].map(create), [0, 0]);
}

#[test]
#[ignore = "needs root"]
fn a_rebuild_on_request_gives_a_grown_copy_the_large_layout() {
    let [first, second] = Unit::pair();
    second.add_disk("xfs", "12G");
    first.import("echo data >file");
    first.lead(1);
    assert_eq!(second.rebuild(false), Done);
    let is_outdated = || second.position().volume.unwrap().outdated_layout;
    assert!(!is_outdated());
    second.megabytes.set(1024);
    wait_for(true, is_outdated);
    assert_eq!([second.rebuild(false), second.rebuild(true)], [Done, Failed(Incomplete)]);
    second.restart();
    second.host.sh(&format!("mv {TOP}.img {TOP}.away"));
    assert_eq!(second.rebuild(true), Failed(NoImage.about("app")));
    second.host.sh(&format!("mv {TOP}.away {TOP}.img"));
    assert_eq!([second.rebuild(true), second.rebuild(true)], [Done, Done]);
    second.take_over_from(&first);
    assert!(!is_outdated());
    second.in_folder(&format!(
        "grep data file; btrfs filesystem df . | grep ^Metadata; ls {TOP}.img.sfha-old-*"
    ));
}
