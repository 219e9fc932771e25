//! What happens to replicated folders in a year. `applications` has the failures under real programs.

use sfha_proto::operation::{OperationProblem, OperationStatus, OperationStep};
use sfha_proto::readiness::Readiness;
use sfha_proto::replication::{CopyState, CopyStatus};
use sfha_proto::volume::VolumeStatus;
use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::database::wait_in_sync;
use sfha_tests::lab::{Debian, LabOptions, Line, Node, wait_until};
use sfha_tests::pages::root;
use sfha_tests::recipe;

use crate::common::{lab_of, rejoin};
use crate::containers;

const ALL: &[usize] = &[0, 1, 2];

const ADD: &str =
    "sfha --lang en service add app app.service --replicate '/srv/my app/,/etc/app.conf' --size 512M";

/// Prints a checksum of what a user would notice.
const SUM: &str = "tar --sort=name --xattrs --numeric-owner --mtime=@0 --pax-option=delete=atime,delete=ctime \
    -cC / 'srv/my app' etc/app.conf | sha256sum";

/// Each node has files of its own.
fn prepared(options: LabOptions) -> Cluster {
    let cluster = Cluster::formed_in(options).unwrap();
    let script = r#"printf '[Service]\nExecStartPre=test ! -e "/srv/my app/typo"\nExecStart=/bin/sleep infinity\n' >/etc/systemd/system/app.service
        mkdir '/srv/my app'; hostname | tee /etc/app.conf >'/srv/my app/origin'; systemctl daemon-reload; sync -f /"#;
    ALL.iter().for_each(|node| drop(cluster.node(*node).sh(script).unwrap()));
    cluster
}

fn replicated(label: &str) -> Cluster {
    let cluster = prepared(LabOptions::unique(label).with_volatile_disks());
    cluster.node(0).sh(ADD).unwrap();
    cluster
}

fn in_folder(node: &Node, script: &str) -> String {
    node.sh(&format!("set -e; cd '/srv/my app'; {script}")).unwrap().trim().to_owned()
}

fn wait_copy(cluster: &Cluster, node: usize, what: &str, is_so: impl Fn(&CopyStatus) -> bool) -> CopyStatus {
    let mut last = None;
    let waited = wait_until(what, 2 * MAX_WAIT, || {
        last = cluster.look(1).and_then(|it| it.services.first()?.copies.get(node).cloned());
        last.as_ref().is_some_and(&is_so)
    });
    assert!(waited.is_ok(), "{what}: {last:?}");
    last.unwrap()
}

fn warns(copy: &CopyStatus, code: &str) -> bool {
    copy.warnings.iter().any(|it| it.code.as_str() == code)
}

/// Moves the service, which must find the same files.
fn move_to(cluster: &Cluster, to: usize) {
    let from = cluster.node(wait_in_sync(cluster, ALL).unwrap());
    let before = from.sh(SUM).unwrap();
    from.sh(&format!("sfha failover app --to {}", cluster.node(to).name())).unwrap();
    assert_eq!(cluster.node(to).sh(SUM).unwrap(), before);
}

fn last_stop(volume: &VolumeStatus) -> &str {
    volume.snapshots.iter().rfind(|it| it.ends_with("-stop")).unwrap()
}

fn full_copies(node: &Node) -> Vec<u64> {
    let journal = node.journal(&["-u", "sfha-volume@app"]).unwrap();
    journal.lines().filter_map(|line| line.split_once("from byte ")?.1.trim().parse().ok()).collect()
}

fn set(node: &Node, line: &str) {
    node.sh(&format!(
        r"sed -i 's/^\( *\)driver: volume/&\n\1{line}/' /etc/sfha/config.yml; sfha reload --yes"
    ))
    .unwrap();
}

fn refusal(node: &Node, command: &str) -> String {
    node.sh(&format!("! SFHA_LANG=en {command} 2>&1")).unwrap()
}

fn wait_problem(cluster: &Cluster, node: usize, problem: &str) {
    wait_copy(cluster, node, problem, |it| it.problem.as_ref().is_some_and(|it| it.as_str() == problem));
}

/// Makes `program` take `seconds` longer until the next boot. `/run/copying` appears once the program has begun.
fn slow_down(node: &Node, program: &str, seconds: u32) {
    let script = format!(
        "#!/bin/sh\n[ ! -e /run/slow ] || {{ touch /run/copying; sleep $(cat /run/slow); }}\nexec /usr/sbin/{program} \"$@\"\n"
    );
    node.write_file(&format!("/usr/local/bin/{program}"), &script).unwrap();
    node.sh(&format!("chmod +x /usr/local/bin/{program}; echo {seconds} >/run/slow; sync -f /")).unwrap();
}

/// Takes a file lease, which keeps any other program from opening `file` for 45 s.
/// `/run/copying` appears once a program has tried.
fn hold_up_copy_of(node: &Node, file: &str) {
    let lease = r#"$SIG{IO} = sub { mkdir "/run/copying" }; open IT, shift; fcntl IT, 1024, 1 or die; mkdir "/run/leased"; sleep while 1"#;
    node.write_file("/run/lease.pl", lease).unwrap();
    node.sh(&format!("sync -f /; systemd-run -u lease perl /run/lease.pl {file}; until rmdir /run/leased; do sleep 0.1; done")).unwrap();
}

/// The third node is the holder, and loses power while it imports a folder.
fn add_folder_through_power_cut(cluster: &Cluster) {
    let [second, third] = [1, 2].map(|node| cluster.node(node));
    let add = "sfha service set app --replicate /srv/photos --yes";
    second.sh("mkdir /srv/photos; echo stale >/srv/photos/a").unwrap();
    third.sh("mkdir /srv/photos").unwrap();
    assert!(refusal(third, add).contains("node2 has files"));
    third.sh("echo real >/srv/photos/a").unwrap();
    let said = third.sh(&format!("cd /srv/photos; ln a b; SFHA_LANG=en {add} 2>&1 || rm b")).unwrap();
    assert!(said.contains("could go on writing"), "{said}");
    hold_up_copy_of(third, "/srv/photos/a");
    assert!(third.sh(&format!("cd /srv/photos; {add}; true")).unwrap().contains("sh (PID"));
    wait_until("the import", MAX_WAIT, || third.sh("test -e /run/copying").is_ok()).unwrap();
    third.cut().unwrap();
    cluster.wait_in_step(&[0, 1], MAX_WAIT).unwrap();
    (0..2).for_each(|node| wait_problem(cluster, node, "lacks-folder: /srv/photos"));
    cluster.boot_after_power_cut(2).unwrap();
    if wait_in_sync(cluster, ALL).unwrap() != 2 {
        move_to(cluster, 2);
    }
    wait_until("the folder", MAX_WAIT, || second.sh("grep real /srv/photos/a").is_ok()).unwrap();
}

fn start_without_the_data_disk(cluster: &Cluster) {
    let first = cluster.node(0);
    first
        .sh("systemctl stop sfha sfha-volume@app; umount -a -t btrfs; mv /var/lib/sfha-volumes /disk")
        .unwrap();
    wait_until("the node to be away", MAX_WAIT, || cluster.look(2).is_some_and(|it| !it.nodes[0].daemon))
        .unwrap();
    cluster.node(2).sh("mkdir /srv/empty").unwrap();
    let said = refusal(cluster.node(2), "sfha service set app --replicate /srv/empty --yes");
    assert!(said.contains("node1, which may have files"), "{said}");
    first.sh("systemctl start sfha").unwrap();
    wait_problem(cluster, 0, "no-image: app");
    first.sh("test ! -e /var/lib/sfha-volumes && mv /disk /var/lib/sfha-volumes").unwrap();
    wait_in_sync(cluster, ALL).unwrap();
}

/// Begins a restore, and kills the client as soon as the cluster has the request.
fn begin_restore(node: &Node, snapshot: &str) {
    node.sh(&format!("sfha --lang en volume restore app {snapshot} --yes 2>&1 | {{ grep -qm1 disconnect && pkill -KILL -x sfha; }}")).unwrap();
}

fn wait_step(cluster: &Cluster, is_so: impl Fn(&OperationStatus) -> bool) -> OperationStatus {
    let mut last = None;
    let waited = wait_until("the step", 3 * MAX_WAIT, || {
        last = cluster.look(1).and_then(|mut it| it.operations.pop());
        last.as_ref().is_some_and(&is_so)
    });
    assert!(waited.is_ok(), "{last:?}");
    last.unwrap()
}

#[test]
#[ignore = "needs the lab"]
fn a_restore_finishes_or_is_undone_after_a_power_cut_at_any_step() {
    use OperationStep::{Done, Replicate, Restore, Start, Stop};
    let cluster = replicated("volume-restore");
    let steps = [Stop, Restore, Start, Replicate, Done];
    // The first node coordinates, and the third is the primary.
    for (index, victims) in (0..4).flat_map(|index| [&[0], &[2], ALL].map(|victims| (index, victims))) {
        if wait_in_sync(&cluster, ALL).unwrap() != 2 {
            move_to(&cluster, 2);
        }
        in_folder(cluster.node(2), "echo good | tee a b; sfha service restart app");
        wait_in_sync(&cluster, ALL).unwrap();
        let volume =
            wait_copy(&cluster, 2, "the primary", |it| it.state == CopyState::Primary).volume.unwrap();
        let written_at: i64 =
            in_folder(cluster.node(2), "echo bad >a; cp a b; sleep 1; date +%s; touch a").parse().unwrap();
        for node in [0, 1] {
            wait_copy(&cluster, node, "the bad files", |it| {
                it.volume.as_ref().is_some_and(|it| it.changed_at >= written_at)
            });
        }
        begin_restore(cluster.node(1), last_stop(&volume));
        let reached = wait_step(&cluster, |it| steps[index..].contains(&it.step)).step;
        victims.iter().for_each(|node| cluster.node(*node).cut().unwrap());
        if victims != ALL {
            wait_step(&cluster, OperationStatus::has_ended);
        }
        for node in victims {
            cluster.node(*node).boot().unwrap();
        }
        let problem = wait_step(&cluster, OperationStatus::has_ended).problem;
        let files = in_folder(cluster.node(wait_in_sync(&cluster, ALL).unwrap()), "sort -u a b");
        println!("{victims:?} cut at {reached}: {problem:?}, {files}");
        match (problem, files.as_str()) {
            (None, "good") => {}
            (Some(OperationProblem::PrimaryLost), "bad")
            | (Some(OperationProblem::Unconfirmed), "good" | "bad") => assert_ne!(victims, [0]),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
#[ignore = "needs the lab"]
fn files_follow_go_back_in_time_and_are_handed_back() {
    let cluster = replicated("volume");
    let [first, second, third] = [0, 1, 2].map(|node| cluster.node(node));
    assert_eq!(
        second.sh("cat /var/lib/sfha-originals/srv/my*/origin /etc/app.conf").unwrap(),
        "node2\nnode1\n"
    );
    in_folder(second, "! touch new");
    wait_in_sync(&cluster, ALL).unwrap();
    assert_eq!(
        in_folder(second, "sfha volume run app -- sh -c 'cat origin /etc/app.conf; exit 7' || echo $?"),
        "node1\nnode1\n7"
    );
    in_folder(
        first,
        "seq 99999 >a; ln a hard; ln -s /etc soft; mkfifo pipe; chown 33:33 . a; chmod 2770 .; touch 'é\n'",
    );
    move_to(&cluster, 1);
    in_folder(second, "cp --reflink a b; echo >a; echo good >version");
    move_to(&cluster, 0);

    third.sh("systemctl start app").unwrap();
    wait_until("the stray to stop", MAX_WAIT, || third.sh("! systemctl is-active app").is_ok()).unwrap();
    let volume = wait_copy(&cluster, 0, "the primary", |it| it.state == CopyState::Primary).volume.unwrap();
    in_folder(first, "echo bad >version; rm b");
    assert!(
        third.sh("! sfha --lang en volume restore app never --yes 2>&1").unwrap().contains("no node has")
    );
    // After these two restarts, one more stop would push out the snapshot that is to be restored.
    for _ in 0..2 {
        first.sh("sfha service restart app").unwrap();
        wait_in_sync(&cluster, ALL).unwrap();
    }
    begin_restore(third, last_stop(&volume));
    assert_eq!(wait_step(&cluster, OperationStatus::has_ended).problem, None);
    second.sh(&format!("sfha --lang en history | grep 'snapshot {} has begun'", last_stop(&volume))).unwrap();
    move_to(&cluster, 2);
    assert_eq!(in_folder(third, "cat version; tail -1 b"), "good\n99999");
    let listed: serde_json::Value = cluster.ask(1, &["volume", "list"]).unwrap();
    let kept = listed["volumes"][0]["copies"][0]["kept"][0].as_str().unwrap();
    assert_eq!(first.sh(&format!("cat {kept}/srv/*/version")).unwrap(), "bad\n");
    second.sh(&format!("sfha volume forget app {kept} --yes")).unwrap();
    first.sh(&format!("test ! -e {kept}")).unwrap();
    let reports =
        || third.sh("sfha --lang en history").unwrap().matches("deleted the snapshot kept-").count();
    wait_until("the deletion in the history", MAX_WAIT, || reports() == 1).unwrap();
    assert_eq!([first, second, third].map(|node| full_copies(node).len()), [0, 1, 1]);

    add_folder_through_power_cut(&cluster);
    start_without_the_data_disk(&cluster);
    let run = cluster.unit_pid(2, "app.service").unwrap();
    assert!(refusal(third, "dpkg --remove sfha").contains("sfha service remove app"));
    let written_at: i64 =
        in_folder(third, "yes | head -c 130M >big; sleep 1; date +%s; touch big").parse().unwrap();
    wait_copy(&cluster, 1, "the large file", |it| {
        it.volume.as_ref().is_some_and(|it| it.changed_at >= written_at)
    });
    second.fill_disk().unwrap();
    let said = refusal(first, "sfha service remove app");
    assert!(said.contains("node2") && said.contains("lacks room"), "{said}");
    second.free_disk().unwrap();
    assert_eq!(cluster.unit_pid(2, "app.service").unwrap(), run);

    in_folder(third, "rm big; echo last >version");
    let before = third.sh(SUM).unwrap();
    assert!(first.sh("sfha --lang en service remove app").unwrap().contains("on node3: systemctl"));
    assert_eq!(third.sh(SUM).unwrap(), before);
    for node in [first, second, third] {
        in_folder(
            node,
            "touch new; ls /var/lib/sfha-volumes/app.img.sfha-old-*; ! grep btrfs /proc/self/mounts",
        );
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_full_volume_is_announced_still_moves_and_grows() {
    let cluster = replicated("volume-full");
    let [first, second] = [0, 1].map(|node| cluster.node(node));
    in_folder(first, "yes | head -c 390M >big");
    wait_copy(&cluster, 0, "the warning", |it| warns(it, "volume-filling"));
    let fill = "! yes >>rest";
    in_folder(first, fill);
    let before = first.sh(SUM).unwrap();
    first.exec_within(5 * MAX_WAIT, &["sfha", "failover", "app", "--to", "node2"]).unwrap().ok().unwrap();
    assert_eq!(second.sh(SUM).unwrap(), before);
    in_folder(second, fill);
    in_folder(second, "rm big");
    wait_copy(&cluster, 1, "room", |it| it.warnings.is_empty());

    let run = cluster.unit_pid(1, "app.service").unwrap();
    assert!(first.sh("! sfha --lang en volume grow app 1T 2>&1").unwrap().contains("too small"));
    assert!(first.sh("sfha volume grow app 1G").unwrap().contains(" 1G."));
    wait_until("the setting", MAX_WAIT, || first.sh("grep 'size:.*1G' /etc/sfha/config.yml").is_ok())
        .unwrap();
    in_folder(second, "fallocate -l 700M more; rm more; fstrim .");
    let is_reserved = "test $(du -m /var/lib/sfha-volumes/app.img | cut -f1) -ge 1024";
    wait_until("the reservation", MAX_WAIT, || second.sh(is_reserved).is_ok()).unwrap();
    assert_eq!(cluster.unit_pid(1, "app.service").unwrap(), run);
}

#[test]
#[ignore = "needs the lab"]
fn a_rebuild_converts_the_older_layout_or_says_what_prevents_it() {
    let cluster = replicated("volume-layout");
    let [first, second] = [0, 1].map(|node| cluster.node(node));
    let rebuild = |node: &str| {
        wait_in_sync(&cluster, ALL).unwrap();
        first.sh(&format!("sfha --lang en service rebuild app {node} --yes 2>&1")).unwrap()
    };
    let wait_volume = |what: &str, is_so: fn(&VolumeStatus) -> bool| {
        wait_copy(&cluster, 1, what, |it| it.volume.as_ref().is_some_and(is_so));
    };
    first.sh("sfha volume grow app 1G").unwrap();
    second.sh("fallocate -l $(($(df -m --output=avail / | tail -1) - 1000))M /ballast").unwrap();
    wait_volume("the lack of room", |it| it.conversion_lacks_bytes.is_some());
    let said = rebuild("node2");
    assert!(said.contains("free up to 1G more"), "{said}");

    second.sh("rm /ballast; sync -f /").unwrap();
    wait_volume("room", |it| it.outdated_layout && it.conversion_lacks_bytes.is_none());
    let said = rebuild("node2");
    assert!(said.contains("now has the new layout"), "{said}");
    second.sh("ls /var/lib/sfha-volumes/app.img.sfha-old-*").unwrap();

    in_folder(first, "btrfs subvolume create nested");
    first.sh("sfha failover app --to node2").unwrap();
    wait_copy(&cluster, 0, "a kept snapshot", |it| it.kept.iter().flatten().count() == 1);
    let said = rebuild("node1");
    assert!(said.contains("volume forget app"), "{said}");
    first.sh("sfha volume forget app $(ls /var/lib/sfha-volumes/app/kept) --yes").unwrap();
    let said = rebuild("node1");
    assert!(said.contains("now has the new layout"), "{said}");
    move_to(&cluster, 0);

    second.cut().unwrap();
    cluster.wait_in_step(&[0, 2], MAX_WAIT).unwrap();
    let said = refusal(first, "sfha failover app --to node2");
    assert!(said.contains("node2 is offline"), "{said}");
}

#[test]
#[ignore = "needs the lab"]
fn a_copy_that_differs_or_cannot_be_mounted_is_replaced() {
    let cluster = replicated("volume-differs");
    let [first, second, third] = [0, 1, 2].map(|node| cluster.node(node));
    in_folder(first, "cp /bin/true tool; chmod 4755 tool");
    move_to(&cluster, 1);
    move_to(&cluster, 0);
    wait_in_sync(&cluster, ALL).unwrap();
    // The stream has the new owner, which clears the bit, and not the mode, which is the same.
    in_folder(
        first,
        "chown 33 tool; chmod 4755 tool; btrfs subvolume create nested; echo inner >nested/file",
    );
    wait_copy(&cluster, 0, "the subvolume", |it| warns(it, "subvolumes"));
    set(first, "verify_interval: 5s");
    wait_until("new copies", 2 * MAX_WAIT, || [second, third].iter().all(|it| full_copies(it).len() == 2))
        .unwrap();
    assert!(first.sh("sfha --lang en history").unwrap().contains("does not match"));
    wait_copy(&cluster, 1, "an equal copy", |it| {
        it.volume.as_ref().is_some_and(|it| it.verified_at.is_some())
    });
    wait_in_sync(&cluster, ALL).unwrap();
    first.sh("sfha failover app --to node2").unwrap();
    assert_eq!(in_folder(second, "stat -c '%a %u' tool"), "4755 33");
    let is_kept = "grep inner /var/lib/sfha-volumes/app/kept/*/srv/*/nested/file";
    wait_until("the subvolume to be kept", MAX_WAIT, || first.sh(is_kept).is_ok()).unwrap();

    third.sh("systemctl stop sfha sfha-volume@app; umount -a -t btrfs; cd /var/lib/sfha-volumes; rm app.img; seq 999999 >app.img; systemctl start sfha").unwrap();
    wait_copy(&cluster, 2, "the failure", |it| it.state == CopyState::Failed);
    third.sh("sfha service rebuild app node3 --yes && ls /var/lib/sfha-volumes/app.img.sfha-old-*").unwrap();
    move_to(&cluster, 2);
}

#[test]
#[ignore = "needs the lab"]
fn on_a_narrow_line_a_first_copy_resumes_and_an_older_copy_takes_over_up_to_the_limit() {
    let cluster = prepared(LabOptions::unique("volume-line").with_volatile_disks().with_lines());
    let [first, second, third] = [0, 1, 2].map(|node| cluster.node(node));
    let narrow = |node: usize| {
        cluster.node(node).sh("ip route replace 10.100.0.0/24 dev wg-sfha congctl cubic").unwrap();
        cluster
            .lab()
            .set_line(node, Line { up: "kbit=10000,queue=3s".parse().unwrap(), ..Line::default() })
            .unwrap();
    };
    narrow(0);
    in_folder(first, "head -c 16M /dev/urandom >old");
    first.sh(&format!("systemd-run {ADD}")).unwrap();
    wait_copy(&cluster, 2, "a part", |it| it.percent > Some(35));
    third.cut().unwrap();
    cluster.boot_after_power_cut(2).unwrap();
    wait_copy(&cluster, 2, "the rest", |it| it.state == CopyState::Following);
    wait_in_sync(&cluster, ALL).unwrap();
    assert!(full_copies(third).last() >= Some(&(4 << 20)), "{:?}", full_copies(third));
    assert_eq!(
        first.journal(&["-u", "sfha"]).unwrap().matches("promoted").count(),
        1,
        "it has kept its lease"
    );

    let upload = "head -c 60M /dev/urandom >part; mv part upload; sync -f .";
    in_folder(first, upload);
    wait_copy(&cluster, 1, "a lag", |it| it.behind);
    assert!(second.sh("sfha --lang en status || true").unwrap().contains("without the last writes"));
    first.cut().unwrap();
    let holder = wait_in_sync(&cluster, &[1, 2]).unwrap();
    in_folder(
        cluster.node(holder),
        "test -e old; test ! -e upload; sfha --lang en history | grep 'with its files as of'",
    );
    cluster.boot_after_power_cut(0).unwrap();
    wait_in_sync(&cluster, ALL).unwrap();
    first.sh("ls /var/lib/sfha-volumes/app/kept/*/srv/*/upload").unwrap();

    set(first, "max_lag: 5s");
    narrow(holder);
    in_folder(cluster.node(holder), upload);
    for node in [0, 3 - holder] {
        wait_copy(&cluster, node, "the limit", |it| it.stale_since.is_some());
    }
    cluster.node(holder).cut().unwrap();
    wait_until("the refusal", MAX_WAIT, || first.sh("sfha service list | grep accept-loss").is_ok()).unwrap();
    first.sh("sfha failover app --to node1 --accept-loss --yes").unwrap();
    in_folder(first, "test -e old; touch new");
}

#[test]
#[ignore = "needs the lab"]
fn a_holder_is_only_removed_once_the_others_have_its_last_writes() {
    let cluster = prepared(LabOptions::unique("volume-removal").with_volatile_disks().with_lines());
    // Its stop takes longer than a removed node would grant.
    let slow_stop = r#"echo 'ExecStop=/bin/sh -c "sleep $$(cat /run/delay || echo 0); echo %H >>/etc/app.conf"' \
        >>/etc/systemd/system/app.service; systemctl daemon-reload"#;
    ALL.iter().for_each(|node| drop(cluster.node(*node).sh(slow_stop).unwrap()));
    cluster.node(0).sh(ADD).unwrap();
    let upload = |node, name: &str| {
        let narrow = Line { up: "kbit=10000,queue=50ms".parse().unwrap(), ..Line::default() };
        cluster.lab().set_line(node, narrow).unwrap();
        in_folder(cluster.node(node), &format!("head -c 12M /dev/urandom >{name}; sync -f .; cksum {name}"))
    };
    let run = |node, command: &str| {
        cluster.node(node).exec_within(4 * MAX_WAIT, &["sh", "-c", command]).unwrap().ok().unwrap()
    };
    let mut members = ALL.to_vec();
    let mut rejoin = |node| {
        cluster.lab().set_line(node, Line::default()).unwrap();
        rejoin(&cluster, &mut members, node)
    };
    wait_in_sync(&cluster, ALL).unwrap();

    // Nothing moves during a maintenance.
    run(1, "sfha maintenance on");
    assert!(refusal(cluster.node(1), "sfha --json node remove node1 --yes").contains("not-handed-over"));
    assert!(cluster.status(1).unwrap().nodes.iter().all(|it| !it.standby));
    run(1, "sfha maintenance off");

    // The node of a stopped service does not leave, but its standby waits for a copy of the edits.
    run(0, "sfha service stop app --yes");
    let stopped = wait_copy(&cluster, 1, "a stopped copy", |it| it.state == CopyState::Stopped);
    in_folder(cluster.node(0), "touch edited");
    assert!(refusal(cluster.node(0), "sfha --json leave --yes").contains("not-handed-over"));
    wait_copy(&cluster, 1, "the edit", |it| it.position > stopped.position);
    assert!(run(0, "sfha --lang en standby").contains("holds no resources"));
    run(0, "sfha unstandby; sfha service start app");
    assert_eq!(wait_in_sync(&cluster, ALL).unwrap(), 0);

    let sum = upload(0, "before-removal");
    run(0, "echo 8 >/run/delay");
    run(1, "sfha node remove node1 --yes");
    run(0, "rm /run/delay");
    let holder = rejoin(0);
    assert_eq!(in_folder(cluster.node(holder), "cksum before-removal"), sum);
    assert_eq!(run(holder, "grep -c node1 /etc/app.conf").trim(), "3", "the service has stopped by itself");

    let sum = upload(holder, "before-leave");
    run(holder, "sfha leave --yes");
    let holder = rejoin(holder);
    assert_eq!(in_folder(cluster.node(holder), "cksum before-leave"), sum);

    let sum = upload(holder, "before-restart");
    // A restart of the daemon ends the command, and the node stays in standby.
    let stopped = "until ! systemctl -q is-active app; do sleep 0.1; done";
    let said = run(holder, &format!("sfha --json leave --yes & {stopped}; systemctl restart sfha; wait"));
    assert!(!said.contains("no-quorum"), "{said}");
    cluster.wait_in_step(ALL, MAX_WAIT).unwrap();
    run(holder, "sfha leave --yes");
    let holder = rejoin(holder);
    assert_eq!(in_folder(cluster.node(holder), "cksum before-restart"), sum);

    // A node may be powered off once `standby` has ended.
    let sum = upload(holder, "before-standby");
    run(holder, "sfha standby");
    cluster.node(holder).cut().unwrap();
    let rest = Vec::from_iter(members.iter().copied().filter(|it| *it != holder));
    let next = wait_in_sync(&cluster, &rest).unwrap();
    assert_eq!(in_folder(cluster.node(next), "cksum before-standby"), sum);
    cluster.lab().set_line(holder, Line::default()).unwrap();
    cluster.boot_after_power_cut(holder).unwrap();

    // A stolen node cannot delay its removal.
    wait_in_sync(&cluster, &members).unwrap();
    run(holder, &format!("sfha maintenance on; sfha node remove node{} --force --yes", next + 1));
    assert_eq!(cluster.status(holder).unwrap().nodes.len(), 2);
}

#[test]
#[ignore = "needs the lab"]
fn a_removal_that_is_cancelled_or_loses_its_node_keeps_the_member_and_its_last_writes() {
    let cluster = prepared(LabOptions::unique("volume-cancel").with_volatile_disks().with_lines());
    let [first, second] = [0, 1].map(|node| cluster.node(node));
    first.sh(ADD).unwrap();
    // Begins a removal of the first node, and returns during the last transfer of that file.
    let begin = |asked: &Node, command: &str, file: &str| {
        if wait_in_sync(&cluster, ALL).unwrap() != 0 {
            first.sh("sfha failover app --to node1").unwrap();
            wait_in_sync(&cluster, ALL).unwrap();
        }
        let narrow = Line { up: "kbit=4000,queue=50ms".parse().unwrap(), ..Line::default() };
        cluster.lab().set_line(0, narrow).unwrap();
        let sum = in_folder(first, &format!("head -c 12M /dev/urandom >{file}; sync -f .; cksum {file}"));
        let script = format!("sfha --json {command} --yes >/root/answer 2>&1");
        let removal = asked.spawn(&["sh", "-c", &script]).unwrap();
        wait_until("the stop", MAX_WAIT, || first.sh("systemctl is-active app").is_err()).unwrap();
        wait_copy(&cluster, 0, "the last transfer", |it| it.state != CopyState::Primary);
        (removal, sum)
    };
    for reason in ["cancelled", "offline"] {
        let (mut removal, sum) = begin(second, "node remove node1", reason);
        if reason == "cancelled" {
            second.sh("sfha unstandby node1").unwrap();
        } else {
            first.cut().unwrap();
        }
        removal.wait(MAX_WAIT).unwrap();
        let answer = second.read_file("/root/answer").unwrap();
        assert!(answer.contains(&format!(r#""reason":"{reason}""#)), "{answer}");
        cluster.lab().set_line(0, Line::default()).unwrap();
        if reason == "offline" {
            cluster.boot_after_power_cut(0).unwrap();
        }
        let holder = wait_in_sync(&cluster, ALL).unwrap();
        assert_eq!(in_folder(cluster.node(holder), &format!("cksum {reason}")), sum);
        assert!(cluster.status(1).unwrap().nodes.iter().all(|it| !it.standby));
    }

    // After a crash, the node may have writes that the others lack, so it does not go on by itself.
    let (_leave, sum) = begin(first, "leave", "late");
    first.cut().unwrap();
    cluster.lab().set_line(0, Line::default()).unwrap();
    cluster.boot_after_power_cut(0).unwrap();
    crate::common::stays("its membership", MAX_WAIT / 3, || first.sh("test -e /etc/sfha/config.yml").is_ok());
    first.sh("sfha unstandby").unwrap();
    let holder = wait_in_sync(&cluster, ALL).unwrap();
    assert_eq!(in_folder(cluster.node(holder), "cksum late"), sum);
}

#[test]
#[ignore = "needs the lab"]
fn a_folder_is_added_later_and_a_lost_mount_or_another_owner_is_noticed() {
    let cluster = replicated("volume-later");
    let first = cluster.node(0);
    first
        .sh(r"useradd -u 4321 app; install -d -o app /srv/more; touch /srv/more/file
        sed -i 's|/etc/app.conf|&, /srv/more|' /etc/sfha/config.yml; sfha reload --yes")
        .unwrap();
    wait_copy(&cluster, 1, "the owner", |it| warns(it, "other-owners"));
    wait_until("the folder", MAX_WAIT, || cluster.node(1).sh("ls /srv/more/file").is_ok()).unwrap();
    first
        .sh("umount /srv/more; ! touch /srv/more/below && chattr -i /srv/more && touch /srv/more/below")
        .unwrap();
    wait_until("the mount", MAX_WAIT, || {
        first.sh("ls /srv/more/file /var/lib/sfha-originals/srv/more.sfha-old-*/below").is_ok()
    })
    .unwrap();
    first.sh("sed -i 's|, /srv/more||' /etc/sfha/config.yml; ! sfha reload --yes").unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn files_that_keep_the_service_from_starting_are_repaired_on_its_last_primary() {
    let cluster = replicated("volume-typo");
    let first = cluster.node(0);
    in_folder(first, "echo good >version; sfha service restart app");
    wait_in_sync(&cluster, ALL).unwrap();
    let volume = wait_copy(&cluster, 0, "the primary", |it| it.state == CopyState::Primary).volume.unwrap();
    let good = last_stop(&volume);
    in_folder(first, "touch typo; ! sfha service restart app");
    let editable = || {
        cluster.look(1)?.services[0]
            .copies
            .iter()
            .position(|it| it.volume.as_ref().is_some_and(|it| it.editable))
    };
    wait_until("a node for the repair", MAX_WAIT, || editable().is_some()).unwrap();
    in_folder(
        cluster.node(editable().unwrap()),
        &format!("sfha volume list | grep {good}; rm typo; sfha service cleanup app"),
    );
    wait_in_sync(&cluster, ALL).unwrap();

    // The next primary has what was edited. Without an edit, any copy can go on.
    for script in [
        &format!("sfha volume restore app {good} --yes; cd \"$PWD\"; sed -i s/good/edited/ version"),
        "sfha standby",
    ] {
        let holder = cluster.node(wait_in_sync(&cluster, ALL).unwrap());
        in_folder(holder, &format!("sfha service stop app; {script}; sfha service start app"));
        wait_in_sync(&cluster, ALL).unwrap();
    }
    assert_eq!(in_folder(cluster.node(wait_in_sync(&cluster, ALL).unwrap()), "cat version"), "edited");
}

#[test]
#[ignore = "needs the lab"]
fn a_lost_new_folder_is_given_up_on_request_and_a_slow_or_lone_node_gets_its_files_back() {
    let cluster = replicated("volume-out");
    let [first, second, third] = [0, 1, 2].map(|node| cluster.node(node));
    first.sh("mkdir /srv/b; touch /srv/b/own").unwrap();
    hold_up_copy_of(first, "/srv/b/own");
    first.sh("sfha service set app --replicate /srv/b --yes").unwrap();
    assert!(cluster.status(0).unwrap().services[0].copies.iter().any(|it| it.problem.is_some()));
    wait_until("the import", MAX_WAIT, || first.sh("test -e /run/copying").is_ok()).unwrap();
    first.cut().unwrap();
    cluster.wait_in_step(&[1, 2], MAX_WAIT).unwrap();
    wait_problem(&cluster, 1, "lacks-folder: /srv/b");
    let accept = "mkdir /srv/b; touch /srv/b/of-backup; sfha failover app --to node2 --accept-loss --yes";
    second.exec_within(4 * MAX_WAIT, &["sh", "-c", accept]).unwrap().ok().unwrap();
    cluster.boot_after_power_cut(0).unwrap();
    wait_in_sync(&cluster, ALL).unwrap();
    wait_until("both", MAX_WAIT, || {
        first.sh("ls /srv/b/of-backup /var/lib/sfha-originals/srv/b.sfha-old-*/own").is_ok()
    })
    .unwrap();

    assert!(refusal(third, "sfhad hand-back").contains("systemctl stop sfha"));
    assert!(third.sh("sfha leave --yes 2>&1").unwrap().contains("hand-back"));
    third.cut().unwrap();
    third.boot().unwrap();
    third.sh("systemctl stop sfha && sfhad hand-back && dpkg --purge sfha").unwrap();
    third.cut().unwrap();
    third.boot().unwrap();
    assert_eq!(in_folder(third, "touch new; cat origin"), "node1");

    slow_down(second, "fstrim", 95);
    let remove = "echo 'services: []' | sfha --lang en apply - --yes 2>&1";
    let said = first.exec_within(10 * MAX_WAIT, &["sh", "-c", remove]).unwrap().ok().unwrap();
    assert!(said.contains("%)") && said.contains(": systemctl enable"), "{said}");
    in_folder(second, "touch new");
}

/// Runs a command that begins a precopy, and kills the client once the copy has reached the file that is held up.
fn begin_precopy(node: &Node, command: &str) {
    hold_up_copy_of(node, "'/srv/my app/origin'");
    node.sh(&format!("{command} & until rmdir /run/copying; do sleep 0.1; done; kill -KILL $!")).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_precopy_leaves_the_application_running_and_can_be_cancelled_or_cut() {
    let cluster = prepared(LabOptions::unique("volume-precopy").with_volatile_disks());
    let [first, second] = [0, 1].map(|node| cluster.node(node));
    let cancel = |command: &str, leftovers: &str| {
        let run = cluster.unit_pid(0, "app.service").unwrap();
        wait_step(&cluster, |it| it.step == OperationStep::Precopy);
        second.sh(command).unwrap();
        assert_eq!(
            wait_step(&cluster, OperationStatus::has_ended).problem,
            Some(OperationProblem::Cancelled)
        );
        first.sh("systemctl stop lease").unwrap();
        wait_until("the precopy to go", MAX_WAIT, || first.sh(&format!("! ls -d {leftovers}")).is_ok())
            .unwrap();
        assert_eq!(cluster.unit_pid(0, "app.service").unwrap(), run);
    };
    first.sh("systemctl start app").unwrap();
    begin_precopy(first, ADD);
    cancel("sfha service remove app", "/var/lib/sfha-volumes/*");

    begin_precopy(first, ADD);
    in_folder(first, "echo late >file; sync -f .");
    first.cut().unwrap();
    cluster.boot_after_power_cut(0).unwrap();
    wait_in_sync(&cluster, ALL).unwrap();

    begin_precopy(first, "sfha service remove app");
    cancel("sfha service start app", "/srv/*.sfha-new");
    begin_precopy(first, "sfha service remove app");
    first.cut().unwrap();
    cluster.boot_after_power_cut(0).unwrap();
    wait_until("the removal", 2 * MAX_WAIT, || {
        cluster.look(1).is_some_and(|it| it.services.is_empty() && it.releasing.is_empty())
    })
    .unwrap();
    ALL.iter().for_each(|node| {
        assert_eq!(in_folder(cluster.node(*node), "touch new; cat origin file"), "node1\nlate")
    });
}

#[test]
#[ignore = "needs the lab"]
fn an_application_is_left_alone_while_its_group_cannot_come_to_its_files() {
    let cluster = prepared(LabOptions::unique("volume-group").with_volatile_disks());
    let (first, second) = (cluster.node(0), cluster.node(1));
    let install = r"printf '[Service]\nExecStart=/bin/sleep infinity\n' >/etc/systemd/system/proxy.service
        systemctl daemon-reload";
    let plug = "ip link add lan up type veth peer name far; ip link set far up";
    let group = "sfha vip add web 198.51.100.7/24 lan; sfha service add proxy proxy.service --with web";
    first.sh(&format!("set -e; {install}; {plug}; {group}; ip link add spare type veth")).unwrap();
    let wait_ready = |name: &str, is_ready: bool| {
        let is_so =
            |it: Readiness<'_>| it.name == name && it.is_known() && it.can_be_on(&second.name()) == is_ready;
        let is_shown = || cluster.look(1).is_some_and(|it| it.readiness().any(is_so));
        wait_until(&format!("the readiness of {name}"), MAX_WAIT, is_shown).unwrap();
    };
    let (add, process) = (format!("{ADD} --with proxy"), "systemctl show -p MainPID -p ActiveState app");
    let before = second.sh(&format!("systemctl start app; {process}")).unwrap();
    let is_refused = |command: &str, why: &str| {
        let refused = refusal(second, command);
        assert_eq!(second.sh(process).unwrap(), before, "{refused}");
        assert!(refused.contains(why), "{refused}");
    };
    second.sh(plug).unwrap();
    wait_ready("web", true);
    // In each round, only one resource is in the way.
    for (name, repair) in [("proxy", format!("{install}; ip link del lan")), ("web", plug.to_owned())] {
        wait_ready(name, false);
        is_refused(&add, &format!("{name}, which cannot run there"));
        second.sh(&repair).unwrap();
        wait_ready(name, true);
    }
    second.sh("sfha standby node2 --yes").unwrap();
    is_refused(ADD, "sfha unstandby node2");
    second.sh("sfha unstandby node2").unwrap();
    wait_ready("web", true);
    second.sh("sfha maintenance on proxy --yes").unwrap();
    is_refused(&add, "proxy, which is in maintenance");
    second.sh("sfha maintenance off proxy").unwrap();

    // A file may bring the obstacle along.
    let replicated = |name: &str, source: &str, folder: &str| {
        format!(
            "{{name: {name}, unit: {name}.service, with: web, \
            replicas: {{driver: volume, source: {source}, folders: [{folder}], size: 512M}}}}"
        )
    };
    let (app, other) =
        (replicated("app", "node2", "/srv/my app"), replicated("blog", "node3", "/etc/app.conf"));
    for (vip, services, why) in [
        ("interface: lan, only: [node1]", app.clone(), "web, whose “only” leaves the node out"),
        ("interface: spare", app.clone(), "web, for which the node has no interface"),
        ("interface: lan", format!("{app}, {other}"), "blog, of which the node has no copy"),
    ] {
        let proxy = "{name: proxy, unit: proxy.service, with: web}";
        let file =
            format!("vips: [{{name: web, ip: 198.51.100.7/24, {vip}}}]\nservices: [{proxy}, {services}]");
        second.write_file("/root/all.yml", &file).unwrap();
        is_refused("sfha apply /root/all.yml --yes", why);
    }
    second.sh(&format!("{add}; systemctl is-active app && systemctl is-active proxy")).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_host_without_loop_devices_is_refused_before_anything_changes() {
    let cluster = prepared(LabOptions::unique("volume-refused"));
    let first = cluster.node(0);
    first.sh("systemctl start app").unwrap();
    assert!(refusal(first, ADD).contains("LXC"));
    assert!(refusal(first, &ADD.replace("/app.conf", "")).contains("not one of the system"));
    first.sh("systemctl is-active app && test ! -e /var/lib/sfha-volumes").unwrap();
    assert!(cluster.status(0).unwrap().services.is_empty());
}

/// The page's project has run before, on the first node alone, and its user is not root.
#[test]
#[ignore = "needs the lab"]
fn the_pages_work_on_debian_13() {
    let cluster =
        Cluster::formed_in(lab_of(Debian::Trixie, "volume-pages").nodes(3).with_volatile_disks()).unwrap();
    let cluster = containers::prepared_in(cluster, Debian::Trixie, "docker", &[]);
    let [first, second, third] = [0, 1, 2].map(|node| cluster.node(node));
    third.sh("rm -f /etc/init.d/docker; systemctl enable --now docker").unwrap();
    let project = "services: {web: {image: nginx, container_name: web, user: '33', restart: always, stop_grace_period: 0s, \
        volumes: [files:/files]}}\nvolumes: {files: {}}";
    first.write_file("/srv/wiki/compose.yaml", project).unwrap();
    first
        .sh("cd /srv/wiki; docker compose up --detach; docker exec -u 0 web busybox chown 33 /files")
        .unwrap();
    let append = |node: &Node, word: &str| {
        node.sh(&format!("docker exec web sh -c 'echo {word} >/files/{word}; echo $(busybox cat /files/*)'"))
            .unwrap()
    };
    let follow = |page: &str, heading: &str, snapshot: &str| {
        let page = std::fs::read_to_string(root().join(format!("docs/fr/{page}.md"))).unwrap();
        let page = page.replace("apt install", "dpkg --status").replace("INSTANTANÉ", snapshot);
        recipe::follow(&cluster, &page, heading).unwrap();
    };
    append(first, "a");
    follow("applications", "Un projet Compose", "");
    assert_eq!(append(second, "b"), "a b\n");

    second.sh("cd /srv/wiki; echo [ >compose.override.yaml; sfha service restart wiki && exit 1; rm *.override.*; docker top web").unwrap();
    second.sh("docker commit --change 'ENV VERSION=2' web nginx").unwrap();
    follow("applications", "Une nouvelle version", "");
    let has_arrived = || third.sh("docker image inspect nginx | grep VERSION=2").is_ok();
    wait_until("the new image on node3", 2 * MAX_WAIT, has_arrived).unwrap();
    follow("volumes", "Espace", "");
    let volume = wait_copy(&cluster, 1, "the primary", |it| it.state == CopyState::Primary).volume.unwrap();
    assert_eq!(append(second, "c"), "a b c\n");
    follow("volumes", "Retour en arrière", last_stop(&volume));
    let copy = wait_copy(&cluster, 1, "the kept files", |it| it.kept.iter().flatten().count() == 1);
    follow("volumes", "Instantanés conservés", &copy.kept.unwrap()[0]);
    // The restore has brought the first image back.
    third.sh("sfha status --wait 1m; sfha failover wiki --to node3").unwrap();
    assert!(!third.sh("docker exec web busybox env").unwrap().contains("VERSION=2"));
    assert_eq!(append(third, "d"), "a b d\n");

    follow("volumes", "Retirer le service", "");
    third.sh("cd /srv/wiki; docker compose up --detach").unwrap();
    assert_eq!(append(third, "e"), "a b d e\n");

    for node in [first, second, third] {
        node.write_file("/etc/systemd/system/gitea.service", "[Service]\nExecStart=/bin/sleep infinity\n")
            .unwrap();
        node.sh("mkdir /var/lib/gitea /etc/gitea; hostname >/etc/gitea/app.ini; systemctl daemon-reload")
            .unwrap();
    }
    follow("applications", "Une unité ordinaire", "");
    assert_eq!(third.read_file("/etc/gitea/app.ini").unwrap().trim(), "node1");
}
