//! What runs in the guest: a cluster whose first two nodes have kernel WireGuard and whose third has `sfha-wg`, and a
//! node with a watchdog. Only what depends on the kernel's device or on the watchdog: the guest is ten times slower
//! than this machine, where the scenarios of `e2e` run. One test per guest, since a boot costs more than a step.

use std::path::Path;
use std::time::Duration;

use sfha_tests::application::{Fault, play, traps};
use sfha_tests::cluster::Cluster;
use sfha_tests::home;
use sfha_tests::lab::{Lab, LabOptions, Nat};

use crate::steps::{BACKENDS, MixedCluster, skip_system_call_filters};
use crate::unreachable::Pair;
use crate::watchdog::Watched;
use crate::{dead_host, drbd, volumes};

#[test]
#[ignore = "runs in the guest"]
fn a_cluster_of_both_backends() {
    only_here();
    let both = MixedCluster::formed();
    both.backends_are(&BACKENDS);
    both.all_connected();
    both.wg_and_sfha_agree();
    both.tunnels_carry_packets();
    both.the_mesh_outlives_the_daemon();
    both.keys_rotate();
    both.the_interface_comes_back();
    both.a_node_changes_its_backend();
    both.a_mesh_vip_moves_between_backends();
    both.a_broken_path_is_relayed_and_healed();
    both.no_send_has_failed();
}

#[test]
#[ignore = "runs in the guest"]
fn addresses_that_lead_nowhere() {
    only_here();
    skip_system_call_filters();
    let pair = Pair::formed();
    pair.a_node_starts_without_the_endpoint_of_another();
    pair.a_device_without_placeholders_is_adopted();
    pair.corosync_lists_a_node_without_a_peer();
    pair.nothing_leaves_the_node();
}

#[test]
#[ignore = "runs in the guest"]
fn a_home_with_forwarded_ports() {
    only_here();
    skip_system_call_filters();
    let cluster = Cluster::on(Lab::up(&LabOptions::named("home").home(&home::HOME, Nat::Cone)).unwrap());
    home::form(&cluster, home::Endpoints::Forwarded, "wan").unwrap();
    assert_eq!(cluster.mesh(1).unwrap().backend, sfha_proto::mesh::Backend::Kernel);
    home::outlive_break(&cluster, Duration::from_secs(12)).unwrap();
}

/// This test resets the guest.
#[test]
#[ignore = "runs in the guest"]
fn a_node_with_a_watchdog() {
    only_here();
    let watched = Watched::formed();
    watched.systemd_replaces_a_daemon_that_hangs();
    watched.a_clean_stop_switches_it_off();
    watched.it_is_fed();
    watched.a_daemon_that_hangs_takes_the_machine_with_it();
}

#[test]
#[ignore = "runs in the guest"]
fn nodes_whose_host_dies() {
    only_here();
    skip_system_call_filters();
    let site = dead_host::Site::formed();
    for round in 1..=dead_host::rounds() {
        site.the_host_dies(round);
    }
}

#[test]
#[ignore = "runs in the guest"]
fn a_broken_link_of_drbd() {
    only_here();
    skip_system_call_filters();
    drbd::a_stale_disk_is_not_promoted();
}

#[test]
#[ignore = "runs in the guest"]
fn postgresql_on_drbd() {
    only_here();
    skip_system_call_filters();
    drbd::postgresql_keeps_its_rows();
}

#[test]
#[ignore = "runs in the guest"]
fn nfs_on_drbd() {
    only_here();
    skip_system_call_filters();
    drbd::an_nfs_client_keeps_its_open_file();
}

#[test]
#[ignore = "runs in the guest"]
fn faults_of_a_volume() {
    only_here();
    skip_system_call_filters();
    let faults = Fault::named("planned-move,power-cut,cut-off,cold-start,killed-volume").unwrap();
    play(&volumes::replicated(), &faults, 0).unwrap();
}

#[test]
#[ignore = "runs in the guest"]
fn traps_of_btrfs() {
    only_here();
    skip_system_call_filters();
    traps::check(&volumes::replicated()).unwrap();
}

fn only_here() {
    assert!(Path::new("/sfha-guest").exists(), "only for the guest");
}
