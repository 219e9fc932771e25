//! Volumes on disks that fail.

use sfha_core::driver::Answer::{Done, Failed};
use sfha_drivers::volume::{Order, Request};
use sfha_proto::replication::DriverProblem::{DiskError, DiskStalled, PrimaryUnreadable};

use crate::host::wait_for;
use crate::unit::{TOP, Unit};
use crate::volumes::copied;

/// Returns a primary whose volumes have a disk of their own.
fn on_disk(file_system: &str) -> Unit {
    let [unit, _] = Unit::pair();
    unit.host.sh("truncate -s 1G /run/lib; mkfs.ext4 -q /run/lib; mount /run/lib /var/lib");
    unit.add_disk(file_system, "600M");
    unit.import("echo old >file");
    unit.lead(1);
    unit
}

#[test]
#[ignore = "needs root"]
fn a_stalled_disk_is_named_until_it_answers_again() {
    // The first path freezes the file system of the image file. The second freezes the one below that file system's
    // device, which then takes no requests.
    let stall = |path: &str| {
        let unit = on_disk("ext4");
        // The script thaws the disk by itself, because a frozen disk would outlast a failed test.
        let freeze = format!(
            "cd {path}; fsfreeze -f .; touch /run/frozen /srv/app/new & timeout 50 cat || true; fsfreeze -u ."
        );
        let mut frozen = unit.host.shell(&freeze).stdin(std::process::Stdio::piped()).spawn().unwrap();
        wait_for(true, || unit.host.path("/run/frozen").exists());
        assert!(unit.host.attempt("/run/sfhad volume-run app true").1.ends_with("disk-stalled"));
        wait_for(Failed(DiskStalled), || unit.ask(&Request::CheckDisk));
        let answer = unit.order(Order::Confirm);
        frozen.wait().unwrap();
        assert_eq!(answer, Failed(DiskStalled));
        wait_for(Done, || unit.order(Order::Confirm));
    };
    std::thread::scope(|scope| {
        scope.spawn(|| stall("/var/lib/sfha-volumes"));
        stall("/var/lib");
    });
}

#[test]
#[ignore = "needs root"]
fn a_volume_recovers_once_its_host_has_room_again() {
    let unit = on_disk("btrfs");
    unit.host.sh(
        "cd /var/lib/sfha-volumes; fallocate -l $(($(df --output=avail . | tail -1) / 2))K half; sync -f .",
    );
    assert_eq!(unit.position().warnings[0].code.as_str(), "low-space");
    unit.host.sh("cd /var/lib/sfha-volumes; btrfs subvolume snapshot . copy; cat /dev/zero >filler || sync -f .; ! cat /dev/zero >>filler");
    wait_for(Failed(DiskError), || {
        unit.host.attempt("head -c 1M /dev/urandom >/srv/app/new; sync -f /srv/app");
        unit.order(Order::Confirm)
    });
    unit.host.sh("cd /var/lib/sfha-volumes; rm filler; sync -f .");
    assert_eq!(unit.order(Order::Seal { wait_ms: 0 }), Failed(DiskError));
    unit.restart();
    unit.lead(2);
    assert_eq!(unit.in_folder("touch more; sync -f .; cat file"), "old");
}

#[test]
#[ignore = "needs root"]
fn a_file_that_the_primary_cannot_read_condemns_no_copy() {
    let [first, second] = copied("true");
    // The file is written at once. A snapshot between two writes would put a second mark into the image.
    first.in_folder(&format!(
        "(echo MARKED; seq 9999) | dd of=bad bs=1M iflag=fullblock; sync -f .; at=$(grep -abom1 MARKED {TOP}.img | cut -d: -f1)
        echo rot | dd of={TOP}.img bs=1 seek=$at conv=notrunc"
    ));
    let problem = Failed(PrimaryUnreadable.about("Input/output error (os error 5)"));
    wait_for(problem.clone(), || second.follow());
    (0..3).for_each(|_| {
        std::thread::sleep(std::time::Duration::from_secs(1));
        assert_eq!(second.follow(), problem);
    });
    assert!(first.position().warnings[0].names.starts_with("primary-unreadable"));
    first.in_folder("rm bad");
    second.catch_up_with(&first);
    assert_eq!((first.position().warnings, second.full_copies().len()), (vec![], 1));
}

#[test]
#[ignore = "needs root"]
fn a_parent_that_the_primary_has_lost_is_not_offered_again() {
    let [first, second] = copied("true");
    second.catch_up_with(&first);
    second.restart();
    first
        .host
        .sh(&format!("btrfs subvolume delete $(ls -d {TOP}/snapshots/* | tail -1); echo new >/srv/app/file"));
    second.take_over_from(&first);
    assert_eq!((second.in_folder("cat file").as_str(), second.full_copies().len()), ("new", 1));
}

#[test]
#[ignore = "needs root"]
fn the_flush_before_a_move_gives_the_copy_of_an_idle_volume_something_to_write() {
    let [first, second] = copied("true");
    second.catch_up_with(&first);
    let before = second.position().stored;
    second.catch_up_with(&first);
    assert!(second.position().stored > before);
}

/// Databases write in this pattern. Only the first of the two sizes has mixed chunks.
#[test]
#[ignore = "needs root"]
fn synced_writes_into_scattered_reservations_survive_a_power_cut() {
    for megabytes in [1000, 1024] {
        let [unit, _] = Unit::pair();
        unit.add_disk("xfs", "4G");
        unit.megabytes.set(megabytes);
        unit.import("true");
        unit.lead(1);
        // Newer kernels replay such a log, so the power cut alone would not show that it is on.
        let options = unit.host.sh(&format!("findmnt --noheadings --output FS-OPTIONS {TOP}"));
        assert_eq!(options.contains("notreelog"), megabytes == 1000, "{options}");
        // Stop the process of the volume, so that no snapshot commits the writes or keeps the deleted files.
        unit.in_folder(&format!(
            "pkill -STOP -x sfhad
            seq -f 'falloc %.0f' 0 4096 16384000 | sed 's/$/ 4k/' | xfs_io -f file; sync -f .
            seq -f 'fpunch %.0f' 0 8192 16384000 | sed 's/$/ 4k/' | xfs_io file; sync -f .; sync -f .
            printf synced | dd of=file bs=4k seek=3001 conv=notrunc,sync,fsync status=none
            cp --reflink {TOP}.img {TOP}.cut"
        ));
        unit.restart();
        unit.host.sh(&format!("umount -l /srv/app {TOP}; mv {TOP}.cut {TOP}.img"));
        unit.lead(2);
        assert_eq!(unit.in_folder("tail -c +$((3001 * 4096 + 1)) file | head -c 6"), "synced", "{megabytes}");
    }
}
