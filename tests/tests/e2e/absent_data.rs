//! Data that a Compose project has outside its replicated folders is never taken for empty, and a project that would
//! not start again is refused while it runs.

use sfha_proto::protect::{LeftKind, ProtectPlan};
use sfha_proto::readiness::Obstacle;
use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::lab::{Debian, PLAIN_FOLDER, wait_until};

use crate::common::lab_of;
use crate::containers::{IMAGE, prepared_in};

/// Mounts the three disks of the first server. A boot does not.
fn mount() -> String {
    let each = format!("mkdir -p {PLAIN_FOLDER}/$disk /$disk; mount --bind {PLAIN_FOLDER}/$disk /$disk");
    format!("for disk in mnt/films mnt/uploads media/usb; do {each}; done")
}

/// The containers use a child of a disk, a whole disk, the parent of a disk, and what belongs to the node.
const PHOTOS: [(&str, &str); 5] = [
    ("player", "volumes: ['/mnt/films/new:/films:ro']"),
    ("uploader", "volumes: ['/mnt/uploads:/uploads']"),
    ("browser", "volumes: ['/media:/media:ro', 'marks:/marks', /tabs]"),
    ("monitor", "volumes: ['/var/lib/docker:/a:ro', '/etc/machine-id:/b:ro', '/var/log:/c', /notes]"),
    ("extra", "profiles: [more]"),
];

const ALL: &str = "browser extra monitor player uploader wiki";

struct Scene(Cluster);

impl Scene {
    fn run(&self, node: usize, script: &str) -> String {
        let script = format!("export PATH=/usr/bin:$PATH SFHA_LANG=en LANG=C.UTF-8; exec 2>&1; {script}");
        let output = self.0.node(node).exec_within(6 * MAX_WAIT, &["sh", "-ec", &script]).unwrap();
        println!("node{}: {script}\n{}", node + 1, output.stdout);
        output.ok().unwrap()
    }

    fn says(&self, node: usize, script: &str, text: &str) {
        assert!(self.run(node, script).contains(text), "{script} does not say: {text}");
    }

    fn write(&self, node: usize, folder: &str, services: &[(&str, &str)], rest: &str) {
        let service = |(name, keys): &(&str, &str)| {
            format!("  {name}: {{image: {IMAGE}, stop_grace_period: 0s, {keys}}}\n")
        };
        let text = format!("services:\n{}{rest}\n", String::from_iter(services.iter().map(service)));
        self.0.node(node).write_file(&format!("{folder}/compose.yaml"), &text).unwrap();
    }

    fn wait(&self, what: &str, is_so: impl Fn() -> bool) {
        wait_until(what, 4 * MAX_WAIT, is_so)
            .unwrap_or_else(|error| panic!("{error:#}\n{}", self.run(2, "sfha status; sfha resources")));
    }

    /// Waits until exactly these Compose services run on a node, and those wait for their data.
    fn wait_running(&self, node: usize, running: &str, waiting: &str) {
        let list = "/usr/bin/docker ps --format '{{.Label \"com.docker.compose.service\"}}' | sort | xargs";
        self.wait(&format!("“{running}” on node{}, and not “{waiting}”", node + 1), || {
            let Some(status) = self.0.look(2) else { return false };
            let problems = status.services.iter().flat_map(|it| &it.container_problems);
            let names =
                Vec::from_iter(problems.filter(|it| it.1.as_str() == "no-data").map(|it| it.0.as_str()));
            names.join(" ") == waiting && self.0.node(node).sh(list).is_ok_and(|it| it.trim() == running)
        });
    }

    fn wait_lack(&self, service: &str, node: usize, reason: Obstacle, name: &str) {
        self.wait(&format!("{reason} {name}"), || {
            let services = self.0.look(2).into_iter().flat_map(|it| it.services);
            services.filter(|it| it.name == service).flat_map(|it| it.not_ready).any(|it| {
                it.node == self.0.node(node).name() && it.reason == reason && it.name.as_deref() == Some(name)
            })
        });
    }

    fn wait_in_sync(&self, node: &str) {
        self.wait("a copy in sync", || self.0.look(2).is_some_and(|it| it.services[0].is_in_sync(node)));
    }

    fn refuses_what_would_not_start_again(&self) {
        // A manager has the file of this stack in its own container.
        for folder in ["/data/compose/7", "/srv/copy"] {
            self.write(0, folder, &[("shop", "volumes: ['orders:/orders']")], "volumes: {orders: {}}");
        }
        self.run(0, "cd /data/compose/7; docker-compose -p shop up --detach; rm compose.yaml");
        let advice = "COMPOSE_PROJECT_NAME=shop";
        self.says(0, "! sfha service add shop compose:/data/compose/7", advice);
        self.says(0, "! sfha service add shop compose:/srv/copy", advice);
        self.says(
            0,
            &format!("echo {advice} >/srv/copy/.env; ! sfha service add shop compose:/srv/copy"),
            advice,
        );

        self.run(0, "cd /srv/photos; docker-compose --profile more up --detach");
        self.says(0, "! sfha protect /srv/photos --yes", "COMPOSE_PROFILES");
        self.run(0, "echo COMPOSE_PROFILES=more >/srv/photos/.env");

        let plan: ProtectPlan = self.0.ask(0, &["protect", "--each", "--dry-run", "--size", "512M"]).unwrap();
        assert_eq!(plan.skipped[0].error.details["reason"], "project-of-manager");
        let left =
            plan.left_behind.iter().filter(|it| [LeftKind::Data, LeftKind::ReadOnly].contains(&it.kind));
        assert_eq!(Vec::from_iter(left.map(|it| &it.name)), ["/mnt/uploads", "/media", "/mnt/films/new"]);

        // The operator stops the stack, and runs the copy in its place.
        self.run(0, "docker stop shop_shop_1");
        self.says(0, "! sfha service add shop compose:/srv/copy", advice);
        self.run(0, "cd /srv/copy; rm .env; docker-compose up --detach");
        self.says(0, "! sfha protect /srv/copy --yes", advice);
        self.run(0, "docker rm --force shop_shop_1 copy_shop_1");
    }

    fn a_server_without_the_data_is_not_ready(&self) {
        self.run(1, "mkdir -p /mnt/films/new/empty /mnt/uploads /media/usb; touch /media/readme; sync -f /");
        self.run(
            0,
            "cd /srv/wiki; docker-compose up --detach; docker exec wiki_wiki_1 sh -c 'echo kept >/pages/a'",
        );
        self.run(0, "docker exec photos_monitor_1 sh -c 'echo noted >/notes/a'");
        self.run(0, "docker exec photos_browser_1 sh -c 'echo marked >/marks/a'");
        self.run(0, "sfha service add wiki compose:/srv/wiki --only node1,node2 --yes");
        self.run(
            0,
            "sfha service add photos compose:/srv/photos --replicate --size 512M --exclude /mnt/uploads --only node1,node2 --yes",
        );
        self.wait_running(0, ALL, "");
        self.wait_lack("wiki", 1, Obstacle::VolumeElsewhere, "wiki_pages");
        self.wait_lack("photos", 1, Obstacle::NoData, "/media/usb");
        self.says(2, "! sfha status --exit-code", "/media/usb is empty or not mounted");
        self.says(2, "! sfha drill photos --yes", "/media/usb");
    }

    fn each_container_waits_for_its_own_data(&self) {
        self.wait_in_sync("node2");
        self.run(0, &format!("sync -f {PLAIN_FOLDER}"));
        self.0.node(0).cut().unwrap();
        self.wait_running(1, "extra monitor", "browser player uploader wiki");
        self.says(2, "sfha resources", "/media/usb/.sfha-accept");
        self.run(1, "touch /mnt/uploads/.sfha-accept; mkdir -p /disk/new; touch /disk/new/a; mount --bind /disk /mnt/films");
        self.wait_running(1, "extra monitor player uploader", "browser wiki");
    }

    fn a_prune_costs_a_waiting_container_no_file(&self) {
        self.run(1, "docker system prune --volumes --force");
        self.says(1, "! docker volume rm photos_marks 2>&1", "read-only file system");
        self.says(1, "cat /var/lib/docker/volumes/photos_marks/_data/a", "marked");
    }

    fn the_owner_starts_a_container_without_its_data(&self) {
        self.run(1, "cd /srv/photos; docker-compose up --detach browser");
        let inspect = "/usr/bin/docker inspect --format '{{.State.Running}} {{.State.StartedAt}} {{.Mounts}}' photos_browser_1";
        let container = || self.0.node(1).sh(inspect).ok().filter(|it| it.starts_with("true"));
        self.wait("its replicated volume", || container().is_some_and(|it| it.contains("sfha_browser_tabs")));
        self.wait_running(1, "browser extra monitor player uploader", "browser wiki");
        let start = || Some(container()?.split(' ').nth(1)?.to_owned());
        let first = start();
        self.run(1, "touch /media/usb/.sfha-accept");
        self.wait("its restart", || start().is_some_and(|it| Some(it) != first));
        self.wait_running(1, "browser extra monitor player uploader", "wiki");
        self.run(1, "rm /media/usb/.sfha-accept; sfha service restart photos || true");
        self.wait_running(1, "extra monitor player uploader", "browser wiki");
    }

    fn the_projects_return_to_their_data(&self) {
        self.0.boot_after_power_cut(0).unwrap();
        self.run(0, "touch /mnt/uploads/stray");
        self.wait_running(0, "wiki", "browser");
        self.says(0, "docker exec wiki_wiki_1 busybox cat /pages/a", "kept");
        self.wait_lack("photos", 0, Obstacle::NoPath, "/mnt/films/new");
        self.wait_in_sync("node1");
        self.run(0, "sfha failover photos --to node1 --yes");
        self.wait_running(0, "extra monitor wiki", "browser player uploader");
        self.wait_lack("photos", 0, Obstacle::NoData, "/media/usb");
        self.run(0, &mount());
        self.wait_running(0, ALL, "");
        self.wait("all folders", || self.0.look(2).is_some_and(|it| it.services[0].ready_on == ["node1"]));

        self.run(
            0,
            "sfha service stop photos --yes; rm /mnt/films/new/* /media/usb/*; sfha service start photos",
        );
        self.wait_running(0, ALL, "");
    }

    fn a_removal_starts_no_waiting_container_and_names_the_anonymous_volume(&self) {
        let name = "photos_sfha_monitor_notes";
        self.run(0, "sfha service stop photos --yes; umount /mnt/uploads; sfha service start photos || true");
        self.wait_running(0, "browser extra monitor player wiki", "uploader");
        self.says(0, "sfha service remove photos --yes", &format!("name: {name}"));
        self.wait_running(0, "browser extra monitor player wiki", "");
        self.run(0, "cd /srv/photos; docker-compose down");
        let volumes = format!("volumes: {{notes: {{name: {name}}}}}");
        self.write(1, "/srv/photos", &[("monitor", "volumes: ['notes:/notes']")], &volumes);
        self.says(1, "cd /srv/photos; docker-compose run --rm -T monitor busybox cat /notes/a", "noted");
    }

    fn a_cold_start_waits_even_without_a_record(&self) {
        for has_record in [true, false] {
            for node in self.0.lab().nodes().iter().skip(usize::from(!has_record)) {
                if !has_record {
                    // An earlier release has added the service.
                    node.sh("systemctl stop sfha; rm /var/lib/sfha/project-data.json; sync -f /").unwrap();
                }
                node.cut().unwrap();
            }
            for node in &self.0.lab().nodes()[1..] {
                node.boot().unwrap();
            }
            self.wait_running(1, "", "wiki");
        }
        self.run(1, "sfha service set wiki --local-data --yes");
        self.wait_running(1, "wiki", "");
    }

    fn a_node_that_leaves_has_no_keeper(&self) {
        let keeper = "/usr/bin/docker ps --all --filter volume=wiki_pages | grep sfha-keeps";
        self.0.lab().isolate(0).unwrap();
        self.0.node(0).boot().unwrap();
        self.wait("its keeper", || self.0.look(0).is_some() && self.0.node(0).sh(keeper).is_ok());
        self.run(0, "sfha leave --force --yes");
        self.wait("no keeper", || self.0.node(0).sh(keeper).is_err());
    }

    fn a_smaller_spare_is_not_ready(&self) {
        for (keys, reason, name) in [
            ("cpus: 4096", Obstacle::TooFewProcessors, "4096"),
            ("runtime: other", Obstacle::NoRuntime, "other"),
            ("devices: [/dev/stick]", Obstacle::NoDevice, "/dev/stick"),
        ] {
            self.write(1, "/srv/wiki", &[("wiki", keys)], "");
            self.wait_lack("wiki", 1, reason, name);
        }
        self.write(1, "/srv/wiki", &[("wiki", "volumes: ['pages:/pages']")], "volumes: {pages: {}}");
        self.0.node(1).sync_disk().unwrap();
    }
}

#[test]
#[ignore = "needs the lab"]
fn no_container_starts_without_its_data() {
    let cluster =
        Cluster::formed_in(lab_of(Debian::Bookworm, "absent").nodes(3).with_volatile_disks()).unwrap();
    let scene = Scene(prepared_in(cluster, Debian::Bookworm, "docker", &["docker.io", "docker-compose"]));
    scene.run(
        0,
        &format!("{}; mkdir /mnt/films/new; touch /mnt/films/new/a /media/usb/b /media/readme", mount()),
    );
    scene.write(0, "/srv/photos", &PHOTOS, "volumes: {marks: {}}");
    for node in [0, 1] {
        scene.write(node, "/srv/wiki", &[("wiki", "volumes: ['pages:/pages']")], "volumes: {pages: {}}");
    }
    scene.refuses_what_would_not_start_again();
    scene.a_server_without_the_data_is_not_ready();
    scene.a_smaller_spare_is_not_ready();
    scene.each_container_waits_for_its_own_data();
    scene.a_prune_costs_a_waiting_container_no_file();
    scene.the_owner_starts_a_container_without_its_data();
    scene.the_projects_return_to_their_data();
    scene.a_removal_starts_no_waiting_container_and_names_the_anonymous_volume();
    scene.a_cold_start_waits_even_without_a_record();
    scene.a_node_that_leaves_has_no_keeper();
}
