//! Volumes that run out of room.

use sfha_core::driver::Answer::Done;

use crate::host::wait_for;
use crate::unit::Unit;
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
    for (unit, size) in [(&first, "9G"), (&second, "4G")] {
        unit.add_disk("xfs", size);
        unit.megabytes.set(2048);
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
