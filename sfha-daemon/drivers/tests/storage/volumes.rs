//! Two copies of a volume, each a btrfs on a loop device.

use std::process::Stdio;

use sfha_core::driver::Answer::{Done, Failed, Foreign, Outdated};
use sfha_drivers::volume::{Order, Request};
use sfha_proto::replication::DriverProblem::{Incomplete, NoImage, NotConnected, OtherData, VolumeFull};

use crate::host::wait_for;
use crate::unit::{TOP, Unit};

pub const SUM: &str = "tar --sort=name --numeric-owner --mtime=@0 -c . | md5sum";

/// Returns two units. The first leads. The second has a copy, but does not follow yet.
pub fn copied(script: &str) -> [Unit; 2] {
    let [first, second] = Unit::pair();
    first.import(script);
    first.lead(1);
    assert_eq!(second.rebuild(false), Done);
    [first, second]
}

fn kept(unit: &Unit, file: &str) -> String {
    unit.host.sh(&format!("cat {TOP}/kept/*/srv/app/{file}"))
}

#[test]
#[ignore = "needs root"]
fn files_move_there_and_back_without_a_second_full_copy_and_are_released() {
    let [first, second] = copied("seq 99999 >a; ln a hard; ln -s /etc soft; mkfifo pipe; chown 33:33 . a");
    for (from, to, change) in
        [(&first, &second, "mv a b; echo >>hard"), (&second, &first, "cp --reflink b c; rm soft")]
    {
        let before = from.in_folder(&format!("{change}; {SUM}"));
        to.take_over_from(from);
        assert_eq!(to.in_folder(SUM), before);
    }
    assert_eq!([first.full_copies().len(), second.full_copies().len()], [0, 1]);
    let before = first.in_folder(SUM);
    for unit in [first, second] {
        assert!(unit.position().kept.is_empty());
        unit.carry_out(Order::Release);
        assert_eq!(unit.in_folder(&format!("! mountpoint -q . && {SUM}")), before);
    }
}

#[test]
#[ignore = "needs root"]
fn a_primary_that_has_diverged_keeps_its_writes_until_they_are_forgotten() {
    let [first, second] = copied("echo common >file");
    first.in_folder("echo unsent >file");
    first.restart();
    second.lead(2);
    second.in_folder("echo newer >file");
    wait_for(Outdated, || first.follow());
    assert_eq!(first.rebuild(false), Done);
    first.take_over_from(&second);
    assert_eq!([first.in_folder("cat file"), kept(&first, "file")], ["newer", "unsent"]);
    assert!(first.full_copies().is_empty());
    assert_eq!(first.ask(&Request::Forget { snapshot: first.host.sh(&format!("ls {TOP}/kept")) }), Done);
    assert!(first.position().kept.is_empty());
}

#[test]
#[ignore = "needs root"]
fn other_data_is_only_replaced_on_request_and_is_kept() {
    let [first, second] = Unit::pair();
    first.import("echo first >file");
    second.import("echo second >file");
    first.lead(1);
    wait_for(Foreign, || second.follow());
    assert_eq!([second.rebuild(false), second.rebuild(true)], [Failed(OtherData), Done]);
    second.take_over_from(&first);
    assert_eq!([second.in_folder("cat file"), kept(&second, "file")], ["first", "second"]);
    assert_eq!(second.position().volume.unwrap().deletions[0].reason.as_str(), "replaced");
}

#[test]
#[ignore = "needs root"]
fn a_copy_whose_parent_is_missing_gets_a_full_copy() {
    let [first, second] = copied("echo old >file");
    second.restart();
    second.host.sh(&format!("umount /srv/app || true; btrfs subvolume delete {TOP}/snapshots/*"));
    first.in_folder("echo new >file");
    wait_for(Outdated, || second.follow());
    assert_eq!(second.rebuild(false), Done);
    second.take_over_from(&first);
    assert_eq!((second.in_folder("cat file").as_str(), second.full_copies().len()), ("new", 2));
}

#[test]
#[ignore = "needs root"]
fn half_a_stream_never_counts_and_a_full_copy_resumes() {
    let [first, second] = Unit::pair();
    first.import("head -c 4M /dev/urandom >file");
    first.lead(1);
    second.break_streams_after(3 << 20);
    assert_eq!(second.rebuild(false), Failed(NotConnected));
    second.restart();
    assert_eq!(second.order(Order::Lead { generation: 2 }), Failed(Incomplete));
    assert_eq!(second.rebuild(false), Done);
    assert!(second.full_copies()[1] > 2 << 20);

    let before = first.in_folder(SUM);
    // Restart the unit first, so that no snapshot has only the beginning of the file.
    first.restart();
    first.in_folder("head -c 4M /dev/urandom >file");
    first.stop();
    second.follow();
    wait_for(0, || second.host.attempt("grep 'not following.*not-connected' /run/log").0);
    second.lead(2);
    assert_eq!(second.in_folder(SUM), before);
}

#[test]
#[ignore = "needs root"]
fn a_full_volume_still_moves_and_grows() {
    let [first, second] = copied("true");
    first.in_folder("! yes >big");
    let before = first.in_folder(SUM);
    second.take_over_from(&first);
    assert_eq!(second.in_folder(SUM), before);
    second.megabytes.set(256);
    wait_for(256 << 20, || second.position().volume.unwrap().size_bytes);
    second.in_folder("head -c 30M /dev/zero >more");
}

#[test]
#[ignore = "needs root"]
fn a_copy_without_room_says_so_and_keeps_its_files() {
    let [first, second] = copied("echo old >file");
    second.host.sh(&format!("head -c 100M /dev/zero >{TOP}/filler"));
    first.restart();
    first.in_folder("head -c 40M /dev/urandom >file");
    first.stop();
    wait_for(Failed(VolumeFull), || second.follow());
    wait_for("old", || second.host.attempt("cat /srv/app/file").1);
    second.host.sh(&format!("rm {TOP}/filler"));
    second.take_over_from(&first);
    assert_eq!(second.in_folder(SUM), first.in_folder(SUM));
}

#[test]
#[ignore = "needs root"]
fn a_restore_keeps_the_present_and_reaches_the_copy() {
    let [first, second] = copied("true");
    first.in_folder("echo good >file");
    first.stop();
    let restore = Request::Restore { snapshot: first.position().volume.unwrap().snapshots.pop().unwrap() };
    first.lead(2);
    first.in_folder("echo bad >file");
    assert_ne!(first.ask(&restore), Done);
    first.stop();
    assert_eq!(first.ask(&restore), Done);
    second.take_over_from(&first);
    assert_eq!([second.in_folder("cat file"), kept(&first, "file")], ["good", "bad"]);
}

#[test]
#[ignore = "needs root"]
fn a_missing_image_is_not_replaced_by_an_empty_one() {
    let [_first, second] = copied("echo old >file");
    second.restart();
    second.host.sh(&format!("umount -l {TOP}; mv {TOP}.img /run"));
    for replace in [false, true] {
        assert_eq!(second.rebuild(replace), Failed(NoImage.about("app")));
    }
}

/// The file in the image has had four contents: `imported`, `undone` (which a restore undid), `snapshotted`, and `last`
/// (written after the last snapshot).
#[test]
#[ignore = "needs root"]
fn a_volume_of_the_last_release_opens_whole() {
    let [first, second] = Unit::pair();
    std::fs::write(first.host.path("/run/image.xz"), include_bytes!("written-by-0.4.0.img.xz")).unwrap();
    first.host.sh(&format!("mkdir -p {TOP}; xz -dc /run/image.xz >{TOP}.img"));
    first.carry_out(Order::Start { import: None, is_primary: true });
    assert_eq!(second.rebuild(false), Done);
    second.take_over_from(&first);
    assert_eq!([second.in_folder("cat file"), kept(&first, "file")], ["last", "undone"]);
    assert_eq!(
        first.ask(&Request::Restore { snapshot: first.position().volume.unwrap().snapshots.remove(0) }),
        Done
    );
    assert_eq!(first.in_folder("cat file"), "imported");
}

#[test]
#[ignore = "needs root"]
fn a_nested_subvolume_is_kept_after_a_move_until_an_operator_forgets_it() {
    let [first, second] = copied("true");
    first.in_folder("btrfs subvolume create nested; echo inner >nested/file");
    second.take_over_from(&first);
    first.take_over_from(&second);
    assert_eq!(kept(&first, "nested/file"), "inner");

    let snapshot = first.host.sh(&format!("ls {TOP}/kept"));
    let nested = format!("{TOP}/kept/{snapshot}/srv/app/nested");
    first.host.sh(&format!(
        "cd {TOP}; btrfs subvolume create other; btrfs subvolume create other/inner
         cd {nested}; btrfs subvolume create deep; mount --bind --mkdir {TOP}/other mounted"
    ));
    assert_eq!(first.ask(&Request::Forget { snapshot: snapshot.clone() }), Done);
    first.host.sh(&format!("test -d {TOP}/other/inner; test ! -e {TOP}/kept/{snapshot}"));
}

#[test]
#[ignore = "needs root"]
fn a_primary_that_has_failed_while_idle_keeps_nothing() {
    let [first, second] = copied("echo common >file");
    second.catch_up_with(&first);
    first.restart();
    second.lead(2);
    wait_for(Outdated, || first.follow());
    assert_eq!((first.rebuild(false), first.position().kept), (Done, vec![]));
}

#[test]
#[ignore = "needs root"]
fn a_backup_sees_one_moment_through_restarts_and_a_move() {
    let [first, second] = copied("echo old >file");
    wait_for(0, || second.host.attempt("cat /srv/app/file").0);
    let backup = "cd /srv/app; /run/sfhad volume-run app -- sh -c 'touch /run/begun; cat; touch new 2>&- || cat file $PWD/file; exit 7'";
    let backups = [&first, &second].map(|unit| {
        let child = unit.host.shell(backup).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        wait_for(true, || unit.host.path("/run/begun").exists());
        unit.restart();
        child
    });
    first.in_folder("echo new >file");
    second.take_over_from(&first);
    first.catch_up_with(&second);
    // The snapshot of a program that has ended is deleted, and that of the running backup stays.
    let running = first.host.sh(&format!("ls {TOP}/lent; /run/sfhad volume-run app true"));
    // Check the list itself, because a deleted snapshot can stay readable where it is mounted.
    assert_ne!(running, "");
    wait_for(running, || first.host.sh(&format!("ls {TOP}/lent")));
    for ended in backups.map(|it| it.wait_with_output().unwrap()) {
        assert_eq!((ended.status.code(), &ended.stdout[..]), (Some(7), &b"old\nold\n"[..]));
    }
    wait_for("", || first.host.sh(&format!("ls {TOP}/lent")));
    assert_eq!(first.host.sh("/run/sfhad volume-run app cat /srv/app/file"), "new");
    assert_eq!(
        ["app nothing", "other true"].map(|it| first.host.attempt(&format!("/run/sfhad volume-run {it}")).0),
        [127, 125]
    );
}

#[test]
#[ignore = "needs root"]
fn the_primary_reads_its_files_once_for_copies_at_different_snapshots() {
    let [first, _] = Unit::pair();
    first.import("true");
    first.lead(1);
    let mut settings = first.settings();
    settings.volume.verify_interval_ms = 86_400_000;
    first.ask(&Request::Order(Order::Confirm, settings));
    let all = Vec::from_iter(first.host.sh(&format!("ls {TOP}/snapshots")).lines().map(String::from));
    let compared = |index: usize, others: &[String]| {
        let request = Request::Digest { snapshot: all[index].clone(), others: others.into() };
        first.exchange::<serde_json::Value>(&request)["number"].clone()
    };
    assert_eq!([compared(0, &all), compared(1, &all), compared(1, &all[1..])], [0, 0, 1]);
    wait_for("2", || first.host.attempt("grep -c ^reading /run/log").1);
}

#[test]
#[ignore = "needs root"]
fn edits_of_a_stopped_service_reach_a_copy_that_was_away() {
    let [first, second] = copied("echo old >file");
    first.stop();
    second.restart();
    first.order(Order::Position { is_idle: true, is_primary: true, edits: None });
    first.in_folder("echo edited >file");
    let edits = Some(sfha_drivers::volume::Source {
        me: second.host.address,
        primary: first.host.address,
        generation: 1,
    });
    second.order(Order::Position { is_idle: false, is_primary: false, edits });
    wait_for(0, || second.host.attempt(&format!("grep -r edited {TOP}/snapshots")).0);
    second.lead(2);
    assert_eq!(second.in_folder("cat file"), "edited");
}

#[test]
#[ignore = "needs root"]
fn a_copy_is_never_easier_to_read_than_its_original() {
    let [first, second] = copied("echo secret >file");
    let is_open = |unit: &Unit| unit.host.attempt("setpriv --reuid=65534 cat /srv/app/file").0 == 0;
    let position =
        |unit: &Unit| unit.order(Order::Position { is_idle: false, is_primary: false, edits: None });
    let refusal = || Failed("open-parent: /srv (root:root 700)".into());
    wait_for(true, || is_open(&second));
    first.host.sh("chmod 700 /srv");
    wait_for((Done, refusal(), false), || (second.follow(), position(&second), is_open(&second)));
    assert_eq!(second.order(Order::Lead { generation: 2 }), refusal());
    assert_eq!(second.host.sh("stat -c %a /srv; chmod 700 /srv"), "755");
    wait_for(0, || second.host.attempt("cat /srv/app/file").0);

    // A node that is stricter than the original does not shut the others out by taking over.
    first.host.sh("chmod 755 /srv");
    let has_heard = format!("grep -q '\"/srv\":[^}}]*\"mode\":493' {TOP}/state.json");
    wait_for((Done, 0), || (second.follow(), second.host.attempt(&has_heard).0));
    second.take_over_from(&first);
    first.take_over_from(&second);

    second.host.sh("chmod 755 /srv");
    first.host.sh("chmod 700 /srv");
    wait_for((Done, refusal()), || (second.follow(), position(&second)));
    second.carry_out(Order::Release);
    assert_eq!((is_open(&second), second.in_folder("cat file").as_str()), (false, "secret"));
}

#[test]
#[ignore = "needs root"]
fn an_added_folder_that_cannot_be_imported_stays_plain_until_the_next_start() {
    let [first, _second] = copied("echo old >file");
    first.host.sh("mkdir -p /srv/fixed/new; echo own >/srv/fixed/new/file; chattr +i /srv/fixed");
    first.added.set(Some("/srv/fixed/new"));
    let restart = |generation| {
        first.stop();
        first.carry_out(Order::Start { import: None, is_primary: true });
        first.carry_out(Order::Lead { generation });
        first.order(Order::Confirm)
    };
    assert!(matches!(restart(2), sfha_core::driver::Answer::Warning(_)));
    first.host.sh("echo more >>/srv/fixed/new/file; chattr -i /srv/fixed");
    assert_eq!(restart(3), Done);
    assert_eq!(first.host.sh(&format!("cat {TOP}/live/srv/fixed/new/file")), "own\nmore");
}
