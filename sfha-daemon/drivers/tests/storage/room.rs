//! Volumes that run out of room.

use crate::host::wait_for;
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
