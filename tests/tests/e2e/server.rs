//! The reference server is protected by one command, lives through a year's events, and is given back.

#[path = "server/drill.rs"]
mod drill;

use sfha_proto::protect::{LeftKind, ProtectPlan};
use sfha_tests::cluster::MAX_WAIT;
use sfha_tests::lab::{PLAIN_FOLDER, wait_until};
use sfha_tests::server::{ADDRESS, PROJECTS, REGISTRY, Server};

pub struct Scene {
    pub server: Server,
    holder: usize,
    notes: String,
    version: u32,
}

impl Scene {
    pub fn new(label: &str) -> Self {
        let server = Server::new(label).unwrap();
        let mut scene = Self { server, holder: 0, notes: String::new(), version: 1 };
        wait_until("the proxy", MAX_WAIT, || scene.server.get("10.77.0.1", "wiki") == "wiki").unwrap();
        scene.write("10.77.0.1", "before.");
        scene
    }

    /// Runs a script on the holder.
    fn run(&self, script: &str) -> String {
        self.run_on(self.holder, script)
    }

    fn run_on(&self, node: usize, script: &str) -> String {
        let output = self.server.run(node, script).unwrap_or_else(|error| {
            panic!("{error:#}\n{}", self.server.run(2, "sfha status; sfha history").unwrap_or_default())
        });
        println!("node{}: {script}\n{output}", node + 1);
        output
    }

    fn standby(&self) -> usize {
        1 - self.holder
    }

    fn write(&mut self, address: &str, note: &str) {
        self.notes += note;
        for name in ["wiki", "photos"] {
            assert_eq!(self.server.get(address, &format!("{name}?{note}")), format!("{name} {}", self.notes));
        }
    }

    fn answers(&self) {
        self.server.wait_answers(ADDRESS, &self.notes, self.version).unwrap();
    }

    fn wait_all_ok(&self) {
        self.run_on(2, "sfha status --wait 3m");
        self.answers();
        assert_eq!(self.server.cluster.active_on("server", &[0, 1, 2]), Some(self.holder));
    }

    fn wait_for(&self, node: usize, script: &str) {
        self.run_on(
            node,
            &format!("for i in $(seq 120); do if {script}; then exit; fi; sleep 1; done; false"),
        );
    }

    /// The start times of all containers except the blog's.
    fn starts(&self) -> String {
        self.run("docker inspect --format '{{.State.StartedAt}}' db wiki photos git dns proxy")
    }

    pub fn survives_a_power_cut(&mut self) {
        self.wait_all_ok();
        let lost = self.holder;
        self.server.cluster.node(lost).cut().unwrap();
        self.holder = self.standby();
        self.answers();
        let status = self.run("sfha status");
        // On a busy host, the round trips are long enough to get lines of their own.
        let lines = status.lines().filter(|it| !it.contains("round trips") && !it.contains("--site"));
        assert!(status.contains("likewise for") && lines.count() <= 30);
        self.write(ADDRESS, "cut.");
        self.server.cluster.boot_after_power_cut(lost).unwrap();
        self.wait_all_ok();
    }

    fn protect(&self) {
        let plan: ProtectPlan =
            self.server.cluster.ask(0, &["protect", "--each", "--size", "512M", "--dry-run"]).unwrap();
        let shared = plan.services.iter().filter(|it| it.project.is_none()).flat_map(|it| &it.folders);
        assert_eq!(Vec::from_iter(shared), ["/data/media", "/srv/wiki"]);
        for (kind, name) in [
            (LeftKind::Data, "/mnt/films"),
            (LeftKind::CronJob, "/etc/cron.d/backup"),
            (LeftKind::Timer, "job.timer"),
        ] {
            assert!(plan.left_behind.iter().any(|it| it.kind == kind && it.name == name), "{plan:#?}");
        }
        assert!(self.run("! sfha protect --each").contains("all volumes together"));
        assert!(self.server.cluster.status(0).unwrap().vips.is_empty());

        self.run("sfha protect --each --size 512M");
        assert!(self.run("! sfha status --exit-code").contains("/mnt/films"));
        self.run(
            "sfha service set photos --exclude /mnt/films; sfha service add job job.timer --with server",
        );
        assert!(self.run("sfha protect").contains("runs no project"));
        self.wait_all_ok();
        assert!(self.run("sfha status").contains("Group server: 10 services"));
    }

    fn names_the_command_for_a_missing_tie(&self) {
        for change in ["git --with=", "blog --with server"] {
            self.run(&format!("sfha service set {change}"));
            self.wait_for(2, "sfha status | grep 'To keep them together'");
            self.run("$(sfha status | sed -n 's/.*To keep them together: //p')");
            self.wait_all_ok();
        }
    }

    fn survives_a_typo_and_an_update(&mut self) {
        let starts = self.starts();
        self.run("sed -i 's/command: httpd/user: typo\\n    &/' /srv/blog/compose.yaml; ! sfha service restart blog");
        self.wait_for(self.holder, "sfha status | grep 'blog can be edited'");
        self.run("cd /srv/blog; sed -i /typo/d compose.yaml; echo ENV VERSION=2 >>Dockerfile; docker-compose build");
        self.run("sfha service restart blog");
        self.version = 2;
        self.wait_for(self.standby(), "docker inspect $(docker images --quiet 'blog*') | grep -q VERSION=2");
        self.wait_all_ok();
        assert_eq!(self.starts(), starts, "no other project has restarted");
    }

    fn survives_a_prune(&mut self) {
        self.run_on(
            self.standby(),
            "docker system prune --all --force; docker volume prune --all --force; docker network create backend || true",
        );
        self.wait_for(
            self.standby(),
            "docker network inspect backend | grep -q compose.network && docker images | grep blog",
        );
        self.survives_a_power_cut();
    }

    fn warns_of_a_backup_through_the_wrong_volume(&self) {
        let said = |name| self.run(&format!("sfha volume run {name} -- test -d /data/media/photos"));
        assert!(said("photos").contains("media-files"));
        assert_eq!(said("media-files"), "");
    }

    fn survives_a_move_and_reboots(&mut self) {
        self.write(ADDRESS, "move.");
        self.run("sfha failover server");
        self.holder = self.standby();
        self.wait_all_ok();
        for node in [2, self.standby(), self.holder] {
            self.write(ADDRESS, "reboot.");
            self.server.cluster.node(node).shutdown().unwrap();
            if node == self.holder {
                self.holder = self.standby();
            }
            self.answers();
            self.server.cluster.boot_operational(node, MAX_WAIT).unwrap();
            self.wait_all_ok();
        }
    }

    /// The new server has nothing of the old one but Docker and the timer.
    fn survives_a_replaced_server(&mut self) {
        let (cluster, new) = (&self.server.cluster, self.standby());
        self.run_on(new, "sfha leave --yes; systemctl stop sfha; sfhad hand-back");
        self.run_on(
            new,
            &format!("docker system prune --all --force; rm -r {PLAIN_FOLDER}/docker?/volumes/*/"),
        );
        self.run_on(new, "systemctl restart docker");
        self.run_on(new, "rm -r /srv/* /data /var/lib/sfha-volumes");
        cluster.join(new, &cluster.token(self.holder).unwrap().token).unwrap();
        self.survives_a_power_cut();
    }

    fn give_back(&mut self) {
        self.write(ADDRESS, "last.");
        self.run("docker exec git sh -c 'echo anonymous >/repositories/note'");
        for name in PROJECTS {
            assert!(self.run_on(2, &format!("sfha service remove {name}")).contains("own restart policies"));
        }
        self.run(
            "for name in job media-files wiki-files; do sfha service remove $name; done; dpkg --purge sfha",
        );
        let node = self.server.cluster.node(self.holder);
        node.shutdown().unwrap();
        node.boot().unwrap();
        self.server.wait_answers(&node.ip().to_string(), &self.notes, self.version).unwrap();
        assert_eq!(self.run("docker exec git cat /repositories/note"), "anonymous\n");
        assert_eq!(self.run_on(self.standby(), "docker ps --quiet"), "");
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_whole_server_is_protected_and_given_back_on_debian_13() {
    let mut scene = Scene::new("server");
    scene.protect();
    scene.warns_of_a_backup_through_the_wrong_volume();
    scene.names_the_command_for_a_missing_tie();
    scene.survives_a_power_cut();
    scene.survives_a_typo_and_an_update();
    scene.survives_a_prune();
    scene.survives_a_move_and_reboots();
    scene.survives_a_replaced_server();
    scene.give_back();
}

/// The other server pulls a container image from the registry if the holder has no room to pack that image.
#[test]
#[ignore = "needs the lab"]
fn images_of_a_registry_and_a_joined_container_follow_on_debian_13() {
    let server = Server::running("registry", "").unwrap();
    let run = |node, script: &str| server.run(node, script).unwrap();
    let registry = format!(
        "version: 0.1\nstorage: {{filesystem: {{rootdirectory: /srv/images}}}}\nhttp: {{addr: '{REGISTRY}'}}"
    );
    server.cluster.node(2).write_file("/root/registry.yml", &registry).unwrap();
    run(2, "systemd-run --unit registry docker-registry serve /root/registry.yml");
    run(0, &format!("registry={REGISTRY}\n{}", include_str!("../../applications/server/registry.sh")));
    run(0, "sfha protect --each --size 512M");
    wait_until("a warning", 3 * MAX_WAIT, || run(2, "sfha status").contains("is published on 10.77.0.1"))
        .unwrap();
    run(0, "sed -i s/10.77.0.1:// /srv/vpn/compose.yaml; sfha service restart vpn; sfha status --wait 2m");

    // The tag moves on in the registry, but the standby has to get the image that runs.
    run(1, "systemctl stop docker.socket docker");
    run(0, "sh /root/publish 2; sfha service restart app; sh /root/publish 3");
    run(
        0,
        &format!(
            "cd {PLAIN_FOLDER}; fallocate --length $(($(df -m --output=avail . | tail -1) - 200))M filler"
        ),
    );
    run(1, "systemctl start docker");
    wait_until("a pull", 3 * MAX_WAIT, || run(1, "journalctl -u sfha").contains("pulling an image")).unwrap();
    run(0, &format!("sfha status --wait 2m; rm {PLAIN_FOLDER}/filler"));

    run(2, "systemctl stop registry");
    server.cluster.node(0).cut().unwrap();
    let ask = format!("busybox timeout 2 busybox wget -qO- http://{ADDRESS}:8080/version || true");
    wait_until("version 2", 3 * MAX_WAIT, || run(2, &ask).trim() == "2").unwrap();
    run(1, "sleep 5; docker restart vpn");
    wait_until("the new network", MAX_WAIT, || run(2, &ask).trim() == "2").unwrap();

    // The tag goes back in the registry, and a prune takes the image that has written the files.
    run(2, "systemd-run --unit again docker-registry serve /root/registry.yml");
    let first = "$(docker inspect --format '{{.Image}}' vpn)";
    run(1, "sfha service stop app --yes; docker container prune --force; docker image prune --all --force");
    run(
        1,
        &format!("docker tag {first} {REGISTRY}/app; docker push {REGISTRY}/app; docker rmi {REGISTRY}/app"),
    );
    run(1, "sfha service start app || true");
    wait_until("the application", 3 * MAX_WAIT, || run(2, &ask).trim().parse::<u32>().is_ok()).unwrap();
    assert_eq!(run(2, &ask).trim(), "2");
}
