//! Files are copied into and out of a volume while they change.

use sfha_core::driver::Answer::{Done, Failed};
use sfha_drivers::volume::{Order, Precopied, Request};
use sfha_proto::replication::DriverProblem::{FolderInUse, NewFolder, VolumeFull};

use crate::host::wait_for;
use crate::unit::{TOP, Unit};
use crate::volumes::{SUM, copied};

const FILES: &str = "yes | head -c 20M >large; echo old | tee changed gone";
const CHANGES: &str = "echo new | tee changed added >/dev/null; rm gone";

/// Returns a unit whose folder has `FILES` on ext4. On tmpfs, the last pass would compare all contents.
fn with_files() -> Unit {
    let [unit, _] = Unit::pair();
    unit.host.sh("truncate -s 200M /run/srv; mkfs.ext4 -q /run/srv; mount /run/srv /srv; mkdir /srv/app");
    unit.in_folder(FILES);
    unit
}

fn precopy_in(unit: &Unit) -> Precopied {
    unit.exchange(&Request::PrecopyIn { settings: unit.settings(), origins: [].into() })
}

/// Starts the volume, and returns whether its import has read the large file.
fn start(unit: &Unit) -> bool {
    let read = || unit.host.sh("sed -n 's/^rchar: //p' /proc/$(pgrep -ox sfhad)/io").parse::<u64>().unwrap();
    let before = read();
    unit.carry_out(Order::Start { import: Some([].into()), is_primary: true });
    read() - before > 10 << 20
}

#[test]
#[ignore = "needs root"]
fn an_import_only_copies_the_difference_unless_its_precopy_is_lost() {
    for is_lost in [false, true] {
        let unit = with_files();
        wait_for(Precopied::Ready, || precopy_in(&unit));
        let before = unit.in_folder(&format!("{CHANGES}; {SUM}"));
        assert_eq!(unit.ask(&Request::End), Done);
        if is_lost {
            unit.restart();
        }
        assert_eq!(start(&unit), is_lost);
        unit.lead(1);
        assert_eq!(unit.in_folder(&format!("mountpoint -q .; {SUM}")), before);
    }
}

#[test]
#[ignore = "needs root"]
fn a_precopy_that_fails_and_is_dropped_leaves_nothing_behind() {
    let unit = with_files();
    unit.in_folder("yes | head -c 140M >large");
    wait_for(Precopied::Failed(VolumeFull), || precopy_in(&unit));
    assert_eq!(unit.ask(&Request::DropPrecopy), Done);
    assert_eq!(unit.in_folder("touch new; find /var/lib/sfha* -mindepth 1"), "");
}

#[test]
#[ignore = "needs root"]
fn an_added_folder_is_copied_before_the_service_stops() {
    let unit = with_files();
    start(&unit);
    unit.lead(1);
    unit.host.sh(&format!("mkdir /srv/more; cd /srv/more; {FILES}"));
    unit.added.set(Some("/srv/more"));
    // The precopy of a removal has priority until it is cancelled.
    wait_for((Precopied::Ready, Done), || {
        (unit.exchange::<Precopied>(&Request::PrecopyOut), unit.order(Order::Confirm))
    });
    assert_eq!(unit.ask(&Request::DropPrecopy), Done);
    wait_for(Failed(NewFolder), || unit.order(Order::Confirm));
    let before = unit.host.sh(&format!("cd /srv/more; {CHANGES}; {SUM}"));
    unit.stop();
    assert!(!start(&unit));
    unit.lead(2);
    assert_eq!(unit.host.sh(&format!("cd {TOP}/live/srv/more; {SUM}")), before);
}

#[test]
#[ignore = "needs root"]
fn a_release_completes_the_precopy_of_each_node() {
    let units = copied(FILES);
    let [first, second] = &units;
    let precopy = |unit: &Unit| {
        wait_for(Precopied::Ready, || unit.exchange::<Precopied>(&Request::PrecopyOut));
        unit.host.sh("stat -c %z /srv/app.sfha-new/files/large")
    };
    precopy(first);
    assert_eq!(first.ask(&Request::DropPrecopy), Done);
    first.host.sh("test ! -e /srv/app.sfha-new");
    let copied_at = units.each_ref().map(precopy);
    let before = first.in_folder(&format!("{CHANGES}; {SUM}"));
    second.catch_up_with(first);
    for (unit, copied_at) in units.iter().zip(copied_at) {
        assert_eq!([unit.ask(&Request::End), unit.order(Order::Release)], [Done, Done]);
        assert_eq!(unit.in_folder(&format!("! mountpoint -q . && {SUM}")), before);
        assert_eq!(unit.in_folder("stat -c %z large"), copied_at);
    }
}

#[test]
#[ignore = "needs root"]
fn a_program_that_opens_a_file_during_the_precopy_keeps_a_release_from_stopping_the_service() {
    let [unit, _] = Unit::pair();
    unit.import("echo old >changed");
    unit.lead(1);
    assert_eq!(unit.ask(&Request::CheckRelease), Done);
    unit.in_folder("exec >>changed 2>&1; sleep 600 &");
    wait_for(
        true,
        || matches!(unit.exchange(&Request::PrecopyOut), Precopied::Failed(it) if it.parts().0 == FolderInUse),
    );
}
