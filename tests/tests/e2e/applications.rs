//! Applications under `--replicate`, through failures. `sfha_tests::application` has the rounds and their checks.

use std::time::Duration;

use clap::ValueEnum as _;
use sfha_tests::application::stall::{Stall, VOLUMES, add_disk};
use sfha_tests::application::{Application, Fault, Site, Uploader, play, traps};
use sfha_tests::cluster::{MAX_WAIT, VIP};
use sfha_tests::database::{wait_in_sync, wait_service};

use crate::common::rounds;

/// What was acknowledged this long before a failure survives it, except during a large upload.
pub const MAX_LOSS: Duration = Duration::from_secs(3);

fn replicated(application: Application) -> Site {
    let site = Site::new(application).unwrap();
    site.replicate().unwrap();
    site
}

/// `make soak-volumes`
fn soak(application: Application) {
    let seed = rounds("SFHA_VOLUME_SEED", 1) as u64;
    let faults = match std::env::var("SFHA_VOLUME_FAULTS") {
        Ok(names) => Fault::named(&names).unwrap(),
        Err(_) => {
            Fault::drawn(seed).take(rounds("SFHA_VOLUME_ROUNDS", Fault::value_variants().len())).collect()
        }
    };
    let site = replicated(application);
    let worst = play(&site, &faults, seed).unwrap();
    assert!(worst <= MAX_LOSS, "a round has lost {worst:?}");
}

#[test]
#[ignore = "needs the lab"]
fn a_move_loses_no_upload_and_what_a_failure_loses_is_kept() {
    let faults = [Fault::PlannedMove, Fault::PowerCut, Fault::CutOff, Fault::Reboot, Fault::ColdStart];
    play(&replicated(Application::Plain), &faults, 0).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn wordpress_survives_every_fault() {
    soak(Application::WordPress);
}

#[test]
#[ignore = "needs the lab"]
fn mediawiki_survives_every_fault() {
    soak(Application::MediaWiki);
}

#[test]
#[ignore = "needs the lab"]
fn a_plain_unit_survives_every_fault() {
    soak(Application::Plain);
}

#[test]
#[ignore = "needs the lab"]
fn snapshots_lose_nothing_silently() {
    traps::check(&replicated(Application::Plain)).unwrap();
}

/// Moves a service off a stalled disk, on which its processes hang in their writes and cannot end.
fn leave_a_stalled_disk(application: Application, to: &str) {
    let site = Site::new(application).unwrap();
    let (cluster, first) = (&site.cluster, site.cluster.node(0));
    add_disk(first, VOLUMES).unwrap();
    site.replicate().unwrap();
    site.repair().unwrap();
    let uploader = Uploader::start(&site, VIP.parse().unwrap()).unwrap();
    let stall = Stall::begin(first, VOLUMES).unwrap();
    // The service leaves by itself before this move can begin, and goes to the second node.
    let moved =
        first.exec_within(3 * MAX_WAIT, &["sfha", "--lang", "en", "failover", "app", "--to", to]).unwrap();
    assert!(moved.success(), "{moved:?}");
    assert!(moved.stderr.contains("dmesg") && moved.stderr.contains("may lack its last writes"), "{moved:?}");
    wait_service(cluster, 1, "the disk's name", |it| it.copies[0].problem == Some("disk-stalled".into()))
        .unwrap();
    assert_ne!(wait_in_sync(cluster, &[1, 2]).unwrap(), 0);
    uploader.wait_written().unwrap();
    let history = cluster.node(1).sh("sfha --lang en history").unwrap();
    let since = history.split_once("the disk with its data has stalled").map(|(_, since)| since);
    assert!(since.is_some_and(|it| !it.contains("on node1 is in sync")), "{history}");
    for command in ["sfha failover app --to node1", "sfhad volume-run app true"] {
        let said = first.sh(&format!("! SFHA_LANG=en {command} 2>&1")).unwrap();
        assert!(said.contains("dmesg"), "{said}");
    }
    let said = first.sh("! sfha --lang en failover app --to node1 --accept-loss --yes 2>&1").unwrap();
    assert!(said.contains("even with a loss"), "{said}");
    drop(stall);
    site.repair().unwrap();
    first.sh("sfha failover app --to node1").unwrap();
    uploader.wait_written().unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_unit_leaves_a_stalled_disk_and_returns_later() {
    leave_a_stalled_disk(Application::Plain, "node2");
}

#[test]
#[ignore = "needs the lab"]
fn a_project_leaves_a_stalled_disk_and_returns_later() {
    leave_a_stalled_disk(Application::MediaWiki, "node3");
}
