//! Tests of what only the guest is sure to have: kernel WireGuard, DRBD and a watchdog. The tests on this machine boot
//! the guest, and run the tests of `inside` in it, from this same program.

#![allow(clippy::unwrap_used, reason = "a failure of a helper fails the test")]

#[path = "guest/dead_host.rs"]
mod dead_host;
#[path = "guest/drbd.rs"]
mod drbd;
#[path = "guest/inside.rs"]
mod inside;
#[path = "guest/steps.rs"]
mod steps;
#[path = "guest/unreachable.rs"]
mod unreachable;
#[path = "guest/volumes.rs"]
mod volumes;
#[path = "guest/watchdog.rs"]
mod watchdog;

use std::time::Duration;

use sfha_tests::cluster::package;
use sfha_tests::guest::Guest;

/// Allows for a busy machine. Less than nextest's timeout, so that this test reports the hang.
const GUEST_TIMEOUT: Duration = Duration::from_secs(29 * 60);

/// Added for each further round of a scenario.
const TIMEOUT_PER_ROUND: Duration = Duration::from_secs(5 * 60);

/// Enough for a panic's message.
const PANIC_LINES: usize = 15;

#[test]
#[ignore = "needs the lab"]
fn kernel_wireguard_carries_the_cluster_and_works_with_userspace() {
    pass_inside("inside::a_cluster_of_both_backends");
}

#[test]
#[ignore = "needs the lab"]
fn kernel_wireguard_fails_no_send_to_the_mesh() {
    pass_inside("inside::addresses_that_lead_nowhere");
}

#[test]
#[ignore = "needs the lab"]
fn neighbours_use_their_lan_with_kernel_wireguard() {
    pass_inside("inside::a_home_with_forwarded_ports");
}

#[test]
#[ignore = "needs the lab"]
fn the_watchdog_ends_a_machine_whose_daemon_hangs() {
    let (guest, program) = made();
    let (mut hangs, mut resets) = (false, false);
    let reset =
        guest.run_until_reset(&command(&program, "inside::a_node_with_a_watchdog"), GUEST_TIMEOUT, |line| {
            tell(line);
            hangs |= line.contains(watchdog::HANG_MESSAGE);
            resets |= line.contains(watchdog::RESET_MESSAGE);
        });
    reset.unwrap_or_else(|error| panic!("{error:#}"));
    assert!(hangs, "the daemon was not stopped");
    assert!(resets, "it was not the watchdog");
}

/// Twenty times in `make soak-fencing`.
#[test]
#[ignore = "needs the lab"]
fn the_watchdog_frees_what_a_dead_host_held() {
    let (guest, program) = made();
    let rounds = dead_host::rounds();
    let environment = format!("{}={rounds}", dead_host::ROUNDS);
    let mut all = vec!["env", environment.as_str()];
    all.extend(command(&program, "inside::nodes_whose_host_dies"));
    pass(&guest, &all, GUEST_TIMEOUT + TIMEOUT_PER_ROUND * u32::try_from(rounds - 1).unwrap());
}

#[test]
#[ignore = "needs the lab"]
fn replicated_folders_survive_faults_on_debians_kernel() {
    pass_inside("inside::faults_of_a_volume");
}

#[test]
#[ignore = "needs the lab"]
fn replicated_folders_survive_faults_on_linux_6_12() {
    let (guest, program) = made();
    let guest = guest.with_kernel("6.12").unwrap();
    pass(&guest, &command(&program, "inside::faults_of_a_volume"), GUEST_TIMEOUT);
}

#[test]
#[ignore = "needs the lab"]
fn snapshots_lose_nothing_silently_on_debians_kernel() {
    pass_inside("inside::traps_of_btrfs");
}

#[test]
#[ignore = "needs the lab"]
fn streams_and_layouts_work_on_linux_6_1() {
    pass_storage_tests("6.1");
}

#[test]
#[ignore = "needs the lab"]
fn streams_and_layouts_work_on_linux_6_12() {
    pass_storage_tests("6.12");
}

/// Runs the drivers' storage tests in a guest with a kernel of `series`. Cargo builds their program with this one.
fn pass_storage_tests(series: &str) {
    let entries = |folder: std::path::PathBuf| std::fs::read_dir(folder).into_iter().flatten().flatten();
    let builds = entries(sfha_tests::cluster::target_folder().join("debug/build/sfha-drivers"));
    let all = builds.flat_map(|it| entries(it.path().join("out")));
    let built = all.filter(|it| {
        it.file_name().to_str().is_some_and(|it| it.starts_with("storage-") && !it.contains('.'))
    });
    let newest = built.max_by_key(|it| it.metadata().unwrap().modified().unwrap()).unwrap();
    let guest = Guest::new("guest", None).unwrap().with_kernel(series).unwrap();
    let script = "modprobe -a loop crc32c_generic btrfs xfs ext4; uname -r
        $0 --ignored --nocapture streams:: half_empty almost_full failed_while_idle host_has_room stalled an_added_folder scattered large_layout";
    pass(&guest, &["sh", "-c", script, &guest.install(&newest.path()).unwrap()], GUEST_TIMEOUT);
}

/// Only in `make test-drbd`.
#[test]
#[ignore = "needs the lab"]
fn the_recipes_with_drbd_promote_no_stale_disk() {
    pass_inside("inside::a_broken_link_of_drbd");
}

/// Only in `make test-drbd`.
#[test]
#[ignore = "needs the lab"]
fn the_recipes_with_drbd_keep_the_rows_of_postgresql() {
    pass_inside("inside::postgresql_on_drbd");
}

/// Only in `make test-drbd`.
#[test]
#[ignore = "needs the lab"]
fn the_recipes_with_drbd_keep_the_open_file_of_an_nfs_client() {
    pass_inside("inside::nfs_on_drbd");
}

/// Boots a guest for this test.
fn pass_inside(test: &str) {
    let (guest, program) = made();
    pass(&guest, &command(&program, test), GUEST_TIMEOUT);
}

/// A failure repeats the guest's panic, which the nodes' journals push far up in the output.
fn pass(guest: &Guest, command: &[&str], limit: Duration) {
    let mut panic = Vec::new();
    let status = guest.run(command, limit, |line| {
        tell(line);
        if (!panic.is_empty() || line.contains("panicked at")) && panic.len() < PANIC_LINES {
            panic.push(line.to_owned());
        }
    });
    let status = status.unwrap_or_else(|error| panic!("{error:#}"));
    assert_eq!(status, 0, "it failed in the guest:\n{}", panic.join("\n"));
}

/// With this program on its disk.
fn made() -> (Guest, String) {
    let guest = Guest::new("guest", Some(&package().unwrap())).unwrap();
    let program = guest.install(&std::env::current_exe().unwrap()).unwrap();
    (guest, program)
}

/// Runs one test of the program in the guest.
fn command<'a>(program: &'a str, test: &'a str) -> [&'a str; 5] {
    [program, "--exact", test, "--ignored", "--nocapture"]
}

/// The guest's output is the test's.
fn tell(line: &str) {
    println!("guest: {line}");
}
