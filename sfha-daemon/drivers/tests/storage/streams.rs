//! What the streams of a volume carry.

use std::fs::File;
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::Path;
use std::thread;

use rustix::fs::{FallocateFlags, fallocate};

use crate::churn::{churn, describe};
use crate::unit::Unit;
use crate::volumes::{SUM, copied};

/// Checks the log for rejected streams. Equal files would not prove that there were none, because a rejected stream is
/// sent again in another form.
fn assert_nothing_rejected(unit: &Unit) {
    assert_eq!(unit.host.attempt("grep btrfs /run/log").1, "");
}

#[test]
#[ignore = "needs root"]
fn little_is_sent_for_preallocated_sparse_and_cloned_files_in_both_directions() {
    let [first, second] = copied("head -c 2M /dev/urandom >data");
    for (from, to) in [(&first, &second), (&second, &first)] {
        to.received_bytes();
        for change in [
            "rm -f log; fallocate -l 9M log",
            "date | dd of=log conv=notrunc",
            "date | dd of=log conv=notrunc seek=9",
            "fallocate -l 18M log",
            "seq 9999 >sparse; truncate -s 140M sparse",
            "fallocate -p -o 4096 -l 1M sparse",
            "cp --reflink data clone",
        ] {
            from.in_folder(change);
            to.catch_up_with(from);
            let bytes = to.received_bytes();
            assert!((1..150_000).contains(&bytes), "{change}: {bytes}");
        }
        let before = from.in_folder("cksum *");
        to.take_over_from(from);
        assert_eq!(to.in_folder("cksum *"), before);
        assert_nothing_rejected(to);
    }
}

#[test]
#[ignore = "needs root"]
fn a_copy_that_rejects_a_compact_stream_gets_a_plain_one() {
    let [first, second] = copied("head -c 1M /dev/urandom >data");
    // This damages each command that punches a hole.
    second.wrap_receive(r"sed 's|\x19\x00\x04\x00\x03|x&|'");
    first.restart();
    let before =
        first.in_folder(&format!("dd if=/dev/zero of=data bs=64K count=1 conv=notrunc status=none; {SUM}"));
    second.take_over_from(&first);
    assert_eq!((second.in_folder(SUM), second.full_copies().len()), (before, 1));
    second.host.sh("grep 'btrfs receive' /run/log");
}

/// `SFHA_MOVES=N` plays more rounds.
#[test]
#[ignore = "needs root"]
fn random_operations_arrive_whole_while_the_roles_change() {
    let [mut from, mut to] = Unit::pair();
    // Give the second volume separate chunks, so that both layouts are tested.
    to.add_disk("xfs", "9G");
    to.megabytes.set(4096);
    from.import("true");
    from.lead(1);
    assert_eq!(to.rebuild(false), sfha_core::driver::Answer::Done);
    for seed in 0..std::env::var("SFHA_MOVES").map_or(8, |it| it.parse().unwrap()) {
        let (folder, random) = (from.host.path("/srv/app"), &mut fastrand::Rng::with_seed(seed));
        if seed % 8 == 0 {
            from.in_folder("rm -rf *; mkdir a b");
        }
        for _ in 0..3 {
            churn(&folder, random, 40);
            to.catch_up_with(&from);
        }
        let before = describe(&folder);
        to.take_over_from(&from);
        assert_eq!(describe(&to.host.path("/srv/app")), before, "round {seed}");
        assert_nothing_rejected(&to);
        (from, to) = (to, from);
    }
}

#[test]
#[ignore = "needs root"]
fn holes_replace_no_data_between_them() {
    let [first, second] = copied("yes | head -c 64K >file");
    first.restart();
    let before = first.in_folder(&format!("for it in 1 5; do dd if=/dev/zero of=file bs=8K count=1 seek=$it conv=notrunc status=none; done; {SUM}"));
    second.take_over_from(&first);
    assert_eq!(second.in_folder(SUM), before);
}

/// Extends a file as InnoDB does: it reserves room, and fills that room past the page cache.
fn fill_directly(path: &Path) {
    #[repr(align(4096))]
    struct Block([u8; 4096]);
    const STEP: u64 = 64 << 10;

    let file = File::options().write(true).create_new(true).custom_flags(libc::O_DIRECT).open(path).unwrap();
    let block = Block([b'x'; _]);
    for offset in (0..8 << 20).step_by(block.0.len()) {
        if offset % STEP == 0 {
            fallocate(&file, FallocateFlags::empty(), offset, STEP).unwrap();
        }
        file.write_all_at(&block.0, offset).unwrap();
    }
}

#[test]
#[ignore = "needs root"]
fn direct_writes_into_reserved_room_arrive_although_snapshots_interrupt_them() {
    let [first, second] = Unit::pair();
    [&first, &second].iter().for_each(|it| it.megabytes.set(512));
    first.import("true");
    first.lead(1);
    assert_eq!(second.rebuild(false), sfha_core::driver::Answer::Done);
    let folder = first.host.path("/srv/app");
    let writers = ["a", "b", "c", "d"]
        .map(|name| folder.join(name))
        .map(|path| thread::spawn(move || fill_directly(&path)));
    while !writers.iter().all(thread::JoinHandle::is_finished) {
        second.catch_up_with(&first);
    }
    writers.into_iter().for_each(|it| it.join().unwrap());
    let before = first.in_folder("cksum *");
    second.take_over_from(&first);
    assert_eq!(second.in_folder("cksum *"), before);
    assert_nothing_rejected(&second);
}

/// The test above only fails if a snapshot meets a write. This one checks the rule that prevents that failure.
#[test]
#[ignore = "needs root"]
fn blocks_that_only_the_parent_shares_are_sent_again() {
    let [first, second] = copied("head -c 1M /dev/urandom >data");
    second.catch_up_with(&first);
    second.received_bytes();
    // No snapshot has both names.
    first.in_folder("exec 3<data; rm data; cp --reflink /proc/self/fd/3 clone");
    second.catch_up_with(&first);
    let bytes = second.received_bytes();
    assert!(bytes > 1 << 20, "{bytes}");
}
