//! Tests that copy folders from real file systems while the files change.

#[path = "../../../tests/storage/churn.rs"]
mod churn;

use std::os::fd::AsRawFd as _;

use rustix::fs::{CWD, RenameFlags, renameat_with};

use super::*;
use crate::volume::tests::{isolate, sh};
use churn::{churn, describe};

const FROM: &str = "/srv/from";
const TO: &str = "/run/to";

fn source_on(file_system: &str) {
    isolate();
    if file_system != "tmpfs" {
        sh(&format!("truncate -s 320M /run/disk; mkfs.{file_system} -q /run/disk; mount /run/disk /srv"));
    }
    fs::create_dir(FROM).unwrap();
}

fn catch_up(mirror: &mut Mirror) {
    mirror.catch_up(FROM.as_ref(), TO.as_ref(), &Meter::default()).unwrap();
}

/// Runs the last pass and checks the copy. Returns how many bytes the pass has read.
#[track_caller]
fn finish(mut mirror: Mirror) -> u64 {
    let meter = Meter::default();
    mirror.finish(FROM.as_ref(), TO.as_ref(), &meter).unwrap();
    assert_eq!(describe(TO.as_ref()), describe(FROM.as_ref()));
    meter.copied_bytes.into_inner()
}

#[test]
#[ignore = "needs root"]
fn random_changes_during_and_between_passes_all_arrive() {
    for file_system in ["ext4", "btrfs", "xfs"] {
        source_on(file_system);
        for seed in 0..6 {
            let (mut mirror, random) = (Mirror::default(), &mut fastrand::Rng::with_seed(seed));
            churn(FROM.as_ref(), random, 100);
            std::thread::scope(|scope| {
                let passes = scope.spawn(|| (0..2).for_each(|_| catch_up(&mut mirror)));
                while !passes.is_finished() {
                    churn(FROM.as_ref(), random, 1);
                    std::thread::sleep(Duration::from_micros(seed * 500));
                }
            });
            churn(FROM.as_ref(), random, 5);
            finish(mirror);
        }
    }
}

#[test]
#[ignore = "needs root"]
fn the_last_pass_only_reads_changed_files_and_sees_a_write_to_a_dirty_mapped_page() {
    for (file_system, pages) in [("ext4", 1), ("btrfs", 1), ("xfs", 1), ("tmpfs", 2)] {
        source_on(file_system);
        sh("cd /srv/from; echo same | tee mapped other");
        let file = File::options().read(true).write(true).open("/srv/from/mapped").unwrap();
        // SAFETY: this maps the first byte of an open file at a new address.
        let page = unsafe {
            libc::mmap(std::ptr::null_mut(), 1, libc::PROT_WRITE, libc::MAP_SHARED, file.as_raw_fd(), 0)
        };
        assert_ne!(page, libc::MAP_FAILED);
        // SAFETY: the byte at `page` stays mapped.
        let (write, mut mirror) =
            (|byte| unsafe { page.cast::<u8>().write_volatile(byte) }, Mirror::default());
        write(b'1');
        catch_up(&mut mirror);
        write(b'2');
        assert_eq!(finish(mirror), pages * tree::BLOCK_BYTES, "{file_system}");
    }
}

#[test]
#[ignore = "needs root"]
fn owners_rights_times_holes_and_special_files_are_kept() {
    source_on("ext4");
    sh(
        "cd /srv/from; mkdir shared; setfacl -dm u:33:rwx shared; touch private; truncate -s 9M sparse; echo >>sparse",
    );
    let mut mirror = Mirror::default();
    catch_up(&mut mirror);
    sh("cd /srv/from; mv private shared; mkfifo pipe; mknod null c 1 3; ln -s pipe link; echo >tool; chown -h 33:34 link tool
        chmod 6755 tool; setcap cap_net_raw+p tool; setfacl -m g:35:r sparse");
    finish(mirror);
    let list = |folder| {
        sh(&format!(
            "cd {folder}; ls -dn --full-time */* [lnpt]*; stat -c %y . shared; getfacl * */*; getcap tool; du -m sparse"
        ))
    };
    assert_eq!(list(TO), list(FROM));
}

#[test]
#[ignore = "needs root"]
fn a_link_in_the_place_of_a_folder_leads_no_pass_outside() {
    source_on("ext4");
    sh("cd /srv; mkdir outside from/a; touch outside/secret from/a/own; ln -s /srv/outside from/b");
    std::thread::scope(|scope| {
        let passes = scope.spawn(|| {
            for _ in 0..2000 {
                Mirror::default()
                    .pass(FROM.as_ref(), TO.as_ref(), Some([].into()), &Meter::default())
                    .unwrap();
                assert!(!describe(TO.as_ref()).keys().any(|it| it.ends_with("secret")));
            }
        });
        while !passes.is_finished() {
            renameat_with(CWD, "/srv/from/a", CWD, "/srv/from/b", RenameFlags::EXCHANGE).unwrap();
        }
    });
    assert_eq!(sh("ls /srv/outside"), "secret");
}

/// The race above only meets this moment by chance.
#[test]
#[ignore = "needs root"]
fn a_folder_that_a_link_replaces_after_it_was_opened_is_still_the_one_listed() {
    source_on("tmpfs");
    let folder = File::open(FROM).unwrap();
    sh("cd /srv; mkdir outside /run/to; touch outside/secret from/own; mv from moved; ln -s outside from");
    let (mirror, meter) = (&mut Mirror::default(), &Meter::default());
    let (known, links) = Default::default();
    let mut pass = Pass { mirror, from: FROM.as_ref(), known, settled: None, links, meter };
    let place = Place { source: FROM.into(), name: PathBuf::new(), copy: TO.into(), has_copy: true };
    pass.visit_entries(&folder, &place, false).unwrap();
    assert_eq!(sh("ls /run/to"), "own");
}

#[test]
#[ignore = "needs root"]
fn a_file_that_was_deleted_from_the_copy_is_copied_again() {
    source_on("ext4");
    sh("cd /srv/from; mkdir below; echo data | tee file below/file");
    let mut mirror = Mirror::default();
    catch_up(&mut mirror);
    sh("cd /run/to; rm -r file below");
    finish(mirror);
}
