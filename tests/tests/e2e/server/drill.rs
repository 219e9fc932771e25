//! Alerts and drills on the reference server.

use sfha_proto::drill::DrillReport;
use sfha_proto::findings::{Fault, Severity, findings};
use sfha_tests::inbox::{INBOX, Inbox};

use super::*;

fn protected(label: &str, preparation: &str) -> (Scene, Inbox) {
    let scene = Scene::new(label);
    let inbox = Inbox::open(scene.server.cluster.lab()).unwrap();
    (0..2).for_each(|node| drop(scene.run_on(node, preparation)));
    scene.run(&format!(
        "sfha alert add ops http://{INBOX}/json; sfha protect --each --size 512M --exclude /mnt/films"
    ));
    scene.wait_all_ok();
    (scene, inbox)
}

#[test]
#[ignore = "needs the lab"]
fn planned_work_sends_nothing_and_a_power_cut_two_messages_on_debian_13() {
    let (mut scene, inbox) = protected("told", "true");
    scene.wait_for(2, "sfha status | grep 'Not yet proven on node2'");
    assert!(scene.run("sfha drill --dry-run").contains("Expect 2 interruptions"));
    scene.write(ADDRESS, "drill.");
    let report: DrillReport =
        serde_json::from_str(&scene.run_on(2, "sfha drill --json 2>/dev/null")).unwrap();
    assert!(report.worked && report.trials.len() == 1 && report.trials[0].down_ms > 0);
    scene.wait_all_ok();
    assert!(
        scene.server.cluster.status(2).unwrap().services.iter().all(|it| it.proven_on.contains_key("node2"))
    );
    scene.names_a_container_that_would_stay_behind();
    scene.survives_a_new_version_without_its_proof();

    for node in [2, 1, 0] {
        scene.run_on(node, "sfha standby");
        scene.server.cluster.node(node).shutdown().unwrap();
        std::thread::sleep(MAX_WAIT / 3);
        scene.server.cluster.boot_operational(node, MAX_WAIT).unwrap();
        scene.run_on(node, "sfha unstandby; sfha status --wait 3m");
    }
    assert!(
        scene.server.cluster.status(2).unwrap().services.iter().all(|it| it.proven_on.contains_key("node1"))
    );

    let begun = std::time::Instant::now();
    scene.server.cluster.node(1).cut().unwrap();
    let message = inbox.next_message().unwrap();
    println!("the alert took {:?}", begun.elapsed());
    assert!(message.contains("Incident: loss of node2") && message.contains("from node2 to node1"));
    scene.server.cluster.boot_after_power_cut(1).unwrap();
    assert!(inbox.next_message().unwrap().contains("Resolved: loss of node2"));
    scene.wait_all_ok();
    crate::common::stays("no further message", MAX_WAIT, || inbox.take("/").is_empty());
}

impl Scene {
    fn wait_until_only_drills_have_failed(&self) {
        let is_settled = || {
            let status = self.server.cluster.status(2).unwrap();
            findings(&status).iter().all(|it| match it.fault {
                Fault::DrillFailed(..) => true,
                Fault::CheckPending(_) => false,
                _ => it.severity == Severity::Info,
            })
        };
        sfha_tests::lab::wait_until("no other finding than a failed drill", 6 * MAX_WAIT, is_settled)
            .unwrap();
        self.answers();
    }

    /// Starts three containers outside the projects, of which only the first is a finding.
    fn names_a_container_that_would_stay_behind(&self) {
        self.run(
            "docker run -d --name forgotten -p 8091:80 base busybox sleep 1000
            docker run -d --name private -p 127.0.0.1:8092:80 base busybox sleep 1000
            docker run -d --name meant --label sfha.stays=true -p 8093:80 base busybox sleep 1000",
        );
        self.wait_for(2, "sfha status | grep -F 'would stay on node1: forgotten (8091).'");
        assert!(self.run("! sfha status --exit-code").contains("SFHA WARNING"));
        for command in ["sfha doctor || true", "sfha drill --dry-run"] {
            assert!(self.run(command).contains("forgotten"), "{command}");
        }
        assert!(self.run("sfha failover server --to node2 2>&1").contains("forgotten (8091)"));
        self.run(
            "docker rm -f forgotten private meant; sfha status --wait 3m; sfha failover server --to node1",
        );
        self.wait_all_ok();
        self.wait_for(2, "sfha status --exit-code");
    }

    fn survives_a_new_version_without_its_proof(&mut self) {
        self.run(
            "cd /srv/blog; echo ENV VERSION=2 >>Dockerfile; docker-compose build; sfha service restart blog",
        );
        self.version = 2;
        self.wait_for(2, "sfha status | grep 'Not yet proven on node2: blog\\.'");
        self.wait_all_ok();
    }
}

/// A script that sets up an eighth project, which needs a device and files of its host.
const PICKY: &str = r#"mknod /dev/stick c 1 3; mkdir -p /etc/systemd/system/docker.service.d
    printf '[Service]\nExecStartPre=-mknod /dev/stick c 1 3\n' >/etc/systemd/system/docker.service.d/stick.conf
    mkdir /etc/picky; cd /etc/picky; touch licence key index.html; sync -f /
    [ -d /srv/db ] || exit 0; mkdir /srv/picky; cd /srv/picky
    echo 'services: {picky: {image: base, init: true, restart: always, ports: ["8081:80"], devices: [/dev/stick],
        volumes: ["/etc/picky:/host:ro"], command: [sh, -c, "cat /host/licence && httpd -f -h /host"],
        healthcheck: {test: cat /host/key, interval: 2s}}}' >compose.yaml; docker-compose up --detach"#;

/// For each fault: the command that breaks the other server, the command that mends it, and what the report says.
const FAULTS: [(&str, &str, &str); 5] = [
    ("systemd-run --unit squatter busybox httpd -f -p 443", "systemctl stop squatter", "in use"),
    ("rm /dev/stick; touch /dev/stick", "rm /dev/stick; mknod /dev/stick c 1 3", "/dev/stick"),
    ("rm /etc/picky/licence", "touch /etc/picky/licence", "picky has failed"),
    ("rm /etc/picky/key", "touch /etc/picky/key", "unhealthy"),
    ("rm /etc/picky/index.html", "touch /etc/picky/index.html", "health check"),
];

#[test]
#[ignore = "needs the lab"]
fn a_drill_finds_five_faults_and_survives_its_client_and_a_power_cut_on_debian_13() {
    let (mut scene, inbox) = protected("drill", PICKY);
    scene.run("sfha service set picky --check http://127.0.0.1:8081/");
    for block in include_str!("../../../../docs/en/drill.md").split("```") {
        if let Some((path, text)) = block.strip_prefix("ini\n# ").and_then(|it| it.split_once('\n')) {
            scene.server.cluster.node(2).write_file(path, text).unwrap();
        }
    }
    for (fault, remedy, reason) in FAULTS {
        scene.run_on(1, fault);
        scene.wait_until_only_drills_have_failed();
        scene.write(ADDRESS, "fault.");
        let by_timer = "systemctl enable --now sfha-drill.timer; systemctl start sfha-drill || journalctl -I -u sfha-drill";
        assert!(
            scene.run_on(2, if fault == FAULTS[0].0 { by_timer } else { "! sfha drill" }).contains(reason)
        );
        scene.answers();
        let message = inbox.next_message().unwrap();
        assert!(message.contains("failed drill") && message.contains(reason));
        scene.wait_for(0, "sfha status | grep 'has failed a drill on node2'");
        scene.run_on(1, &format!("{remedy}; sfha service cleanup proxy; sfha service cleanup picky"));
    }

    // The failures are on the disk of the second server, and only a good run there ends them.
    scene.run_on(1, "systemctl restart sfha");
    scene.wait_for(0, "sfha status | grep 'picky has failed a drill on node2'");
    scene.wait_until_only_drills_have_failed();
    assert!(scene.run("! sfha status --exit-code").contains("SFHA WARNING"));

    // The first node coordinates, and is the group's home.
    scene.run("! timeout --signal INT 3 sfha drill");
    scene.wait_for(2, "sfha status | grep 'keep working on node2'");
    scene.write(ADDRESS, "away.");
    scene.server.cluster.node(0).cut().unwrap();
    scene.server.cluster.boot_after_power_cut(0).unwrap();
    scene.wait_all_ok();
    assert!(scene.server.cluster.status(2).unwrap().operations.iter().all(|it| it.problem.is_none()));

    assert!(!scene.run("sfha status").contains("Not yet proven"));
    scene.run_on(1, FAULTS[1].0);
    assert!(scene.run("! sfha drill; sfha status").contains("Not yet proven on node2: picky."));
}
