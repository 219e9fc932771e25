//! The life of a server whose Docker itself is the service.

use std::path::PathBuf;
use std::time::Instant;

use sfha_proto::protect::{LeftKind, ProtectPlan, ProtectVerdict};
use sfha_tests::cluster::{Cluster, MAX_WAIT, target_folder};
use sfha_tests::lab::{
    LabOptions, Node, PLAIN_FOLDER, debian_13_with_services, debian_14_with_docker, wait_until,
};

use super::{Life, at_once, is_clean, run, start_projects_and_join, with_docker};

#[path = "docker/conversion.rs"]
mod conversion;
#[path = "docker/month.rs"]
pub mod month;

const PROTECT: &str = "sfha protect --size 1G --yes";

/// What runs after `habits.sh`, except its one-off job.
const CONTAINERS: &str = "apart clock-clock-1 films follower plain shop-app-1 shop-db-1";

const MOUNT_FILMS: &str = "mkdir -p /mnt/films /mnt/plain/films; echo >/mnt/plain/films/one
                           echo '/mnt/plain/films /mnt/films none bind' >>/etc/fstab; systemctl daemon-reload; mount /mnt/films; sync";

pub fn running(node: &Node) -> String {
    run(node, "docker ps --format '{{.Names}}' | tr _ - | sort | xargs").trim().to_owned()
}

fn wait_for(node: &Node, script: &str) {
    wait_until(script, MAX_WAIT, || node.sh(&format!("export SFHA_LANG=en; {script}")).is_ok())
        .unwrap_or_else(|it| panic!("{it}\n{}", run(node, "sfha status; docker ps --all || true")));
}

/// No process of Docker or of a container.
const HAS_NO_DOCKER: &str = "! pgrep -l 'dockerd|containerd|busybox'";

impl Life {
    /// Nothing is protected yet.
    fn with_projects(cluster: Cluster) -> Self {
        // The lab's overlay cannot rename a folder that comes from this machine.
        at_once(&cluster.lab().nodes()[..2], |node| drop(run(node, "rm -r /srv; mkdir /srv")));
        start_projects_and_join(&cluster);
        let mut life = Self::of(cluster);
        life.services = &["docker"];
        life
    }

    /// The second server has a container of its own, and lacks the disk with the films.
    fn with_habits(cluster: Cluster) -> Self {
        let life = Self::with_projects(cluster);
        let (first, second) = (life.cluster.node(0), life.cluster.node(1));
        run(first, MOUNT_FILMS);
        run(first, include_str!("../../../applications/life/habits.sh"));
        run(first, "docker save life >/root/life.tar");
        second.upload(&first.disk().join("root/life.tar"), "/root/life.tar").unwrap();
        run(second, "docker load </root/life.tar; docker run --detach --name own life busybox sleep 1d");
        life
    }

    fn of_docker(cluster: Cluster) -> Self {
        let life = Self::with_habits(cluster);
        let (cluster, first, second) = (&life.cluster, life.cluster.node(0), life.cluster.node(1));
        let plan = || cluster.ask::<ProtectPlan>(0, &["protect", "--size", "1G", "--dry-run"]).unwrap();
        assert_eq!(plan().refusal().unwrap().details["name"], "own");
        assert!(run(first, &format!("! {PROTECT}")).contains("containers run there"));
        run(second, "docker kill own");
        let plan = plan();
        assert_eq!(plan.verdict, Some(ProtectVerdict::Partly), "{plan:#?}");
        assert_eq!(plan.services[0].folders[2..], ["/srv"]);
        for (kind, name) in [(LeftKind::Library, "/mnt/films"), (LeftKind::Temporary, "job")] {
            assert!(plan.left_behind.iter().any(|it| it.kind == kind && it.name == name), "{plan:#?}");
        }
        assert!(
            matches!(&plan.steps[..], [it] if it.node == "node2" && it.command.contains("node1:/mnt/films"))
        );

        println!("{}", run(first, PROTECT));
        assert_eq!(running(first), CONTAINERS);
        wait_for(life.witness(), "sfha status | grep -E 'shop +shop.app.1 +running +:80 +CPU'");
        life
    }

    /// Plays a step, after which the holder runs all that ran, and no other node has a Docker.
    fn step_of_docker(&self, name: &str, play: impl FnOnce(&Self)) {
        self.step(name, play);
        assert_eq!(running(self.holder()), CONTAINERS);
        assert_eq!(
            run(self.holder(), "docker exec plain sh -c 'busybox cat /own-layer; ! test -e /serve'"),
            "kept\n"
        );
        run(self.other(self.holder()), HAS_NO_DOCKER);
    }

    fn moves_to_a_server_without_the_films(&self) {
        let (first, second) = (self.cluster.node(0), self.cluster.node(1));
        wait_for(first, "sfha status | grep '/mnt/films is empty'");
        self.failure.set(Some(Instant::now()));
        first.cut().unwrap();
        wait_for(second, "sfha status | grep 'container films lacks its files'");
        run(second, "SFHA_LANG=en sfha status | grep -E 'films +starting'");
        run(second, "docker inspect stopped; docker restart films; docker container prune --force");
        assert_eq!(running(second), CONTAINERS);
        // Its program would have left a file.
        assert_eq!(run(second, "ls /mnt/films"), "");
        run(second, MOUNT_FILMS);
        wait_for(second, "docker exec films busybox test -e /films/one && test -e /mnt/films/started");
        self.is_taken_over_from(first);
        first.boot().unwrap();
    }

    fn starts_no_docker_on_its_standby(&self) {
        run(
            self.other(self.holder()),
            "! docker ps && systemctl restart docker containerd docker.socket && ! docker ps",
        );
    }

    /// Docker itself does not start a container without a restart policy again.
    fn has_its_docker_restarted_by_its_owner(&self) {
        let holder = self.holder();
        run(holder, "systemctl stop docker");
        wait_for(
            holder,
            "grep live-restore /etc/docker/daemon.json || sfha status | grep 'stopped with Docker'",
        );
        run(
            holder,
            "! systemctl is-active docker && systemctl restart docker && docker start plain follower",
        );
        run(holder, "sfha status --wait 1m");
        assert_eq!(self.cluster.status(2).unwrap().services[0].failures, 0);
        assert_eq!(self.holder().index(), holder.index());
    }

    fn gets_a_container_that_writes_elsewhere(&self) {
        let holder = self.holder();
        run(
            holder,
            "docker volume create moved; data=$(docker volume inspect --format '{{.Mountpoint}}' moved)
             mkdir /var/lib/late; mv $data /var/lib/late/data; ln -s /var/lib/late/data $data
             docker run --detach --name late --volume moved:/data life sh /serve late 0",
        );
        run(holder, "docker exec late sh -c 'echo new >/data/file'");
        wait_for(holder, "sfha status | grep 'container late writes to a folder that is not replicated'");
        assert!(run(holder, "sfha protect --yes").contains("/var/lib/late"));
        wait_for(holder, "mountpoint /var/lib/late/data");
        run(holder, "sfha status --wait 2m");
        let network = "docker network create --opt com.docker.network.bridge.name";
        run(holder, &format!("ip link add br-own type bridge; {network}=br-own own; {network}=br-mail mail"));
        run(holder, "sfha status --wait 2m; sfha failover server --yes; sfha status --wait 2m");
        run(holder, "test ! -e /sys/class/net/br-mail; ip link delete br-own");
        assert_eq!(run(self.other(holder), "docker exec late busybox cat /data/file"), "new\n");
        assert!(run(holder, "sfha service logs docker").contains("dockerd"));
        self.moves_to_a_disk_that_came_late();
    }

    /// The standby mounts the disk of a replicated folder after sfha has mounted that folder.
    fn moves_to_a_disk_that_came_late(&self) {
        let next = self.other(self.holder());
        run(next, "mount --mkdir --bind $(mktemp -d -p /mnt/plain) /var/lib/late");
        run(next, "sfha failover server --yes; sfha status --wait 2m");
        assert_eq!(self.holder().index(), next.index());
        assert_eq!(
            run(next, "docker exec late busybox cat /data/file; docker rm --force late"),
            "new\nlate\n"
        );
        wait_for(
            next,
            "tr -d ' \n' </var/lib/sfha-volumes/docker/state.json | grep 'own_disks[^]]*/var/lib/late'",
        );
    }

    fn moves_to_a_server_whose_interface_comes_late(&self) {
        let holder = self.holder();
        run(
            holder,
            "ip link add lan9 type veth; docker network create --driver macvlan --opt parent=lan9 lan9
             docker network connect lan9 apart; docker restart apart",
        );
        wait_for(holder, "! sfha status --exit-code && sfha status | grep lan9");
        let next = self.other(holder);
        self.failure.set(Some(Instant::now()));
        holder.cut().unwrap();
        wait_for(next, "sfha status | grep 'container apart does not start'");
        run(next, "ip link add lan9 type veth");
        wait_for(next, "docker exec apart sh -c : && docker exec follower sh -c :");
        run(next, "docker network disconnect lan9 apart; docker network rm lan9; docker restart apart");
        self.is_taken_over_from(holder);
        run(next, "! sfha history | grep 'clock.*not-started'");
        holder.boot().unwrap();
    }

    /// The container has a network and an anonymous volume to itself, and so has its image.
    fn is_pruned_where_a_device_is_missing(&self) {
        let (holder, next) = (self.holder(), self.other(self.holder()));
        run(
            holder,
            "ln -s zero /dev/stick; docker network create radio; docker commit plain radio
             docker run --detach --name radio --restart always --device /dev/stick --network radio --volume /keys radio
             docker exec radio sh -c 'echo paired >/keys/one'",
        );
        wait_for(holder, "sfha status | grep 'cannot start in full.*/dev/stick'");
        run(holder, "! SFHA_LANG=en sfha status | grep 'no other node'");
        self.failure.set(Some(Instant::now()));
        run(holder, "sleep 5");
        holder.cut().unwrap();
        wait_for(next, "sfha status | grep 'container radio does not start'");
        assert!(run(next, "docker system prune --all --volumes --force").contains("radio"));
        run(next, "ln -s zero /dev/stick");
        wait_for(next, "docker exec radio busybox grep paired /keys/one");
        wait_for(next, "! docker inspect sfha-keeps-radio");
        // Another prune comes while sfha is about to be killed.
        run(next, "rm /dev/stick; sfha service restart docker");
        wait_for(next, "docker inspect sfha-keeps-radio");
        let signal = "systemctl kill --kill-whom=main sfha-docker --signal";
        run(next, &format!("{signal} STOP; docker container prune --force | grep Deleted; {signal} KILL"));
        run(next, "ln -s zero /dev/stick");
        wait_for(next, "docker start radio && docker exec radio busybox grep paired /keys/one");
        run(next, "docker rm --force radio");
        self.is_taken_over_from(holder);
        holder.boot().unwrap();
    }

    /// A unit of the owner would delete the project `clock` at this shutdown.
    fn reboots_a_holder_with_a_unit_for_a_project(&self) {
        let (holder, file) = (self.holder(), "/run/systemd/system/clock.service");
        let unit = "[Unit]\nRequires=docker.service\nAfter=docker.service\n\
                    [Service]\nRemainAfterExit=yes\nExecStart=true\nExecStop=-sh -c 'docker rm --force $(docker ps -qf name=clock)'\n";
        holder.write_file(file, unit).unwrap();
        run(holder, "systemctl daemon-reload; systemctl start clock");
        wait_for(holder, "systemctl show --property Before clock | grep sfha-order");
        self.reboots_its_holder();
    }

    /// Only the guard can end the containers. They then start on that node again, in spite of what the kill has left.
    fn has_its_holder_cut_off_while_all_hangs(&self) {
        let holder = self.holder();
        self.failure.set(Some(Instant::now()));
        run(holder, "pkill -STOP -x 'dockerd|containerd'");
        run(holder, "systemctl kill --kill-whom=main --signal=STOP sfha");
        self.cluster.lab().isolate(holder.index()).unwrap();
        wait_until("Docker on the other server", MAX_WAIT, || {
            self.other(holder).sh("pgrep -x dockerd").is_ok()
        })
        .unwrap();
        run(holder, HAS_NO_DOCKER);
        self.is_taken_over_from(holder);
        self.cluster.lab().heal().unwrap();
        run(self.witness(), "sfha status --wait 2m");
        if self.holder().index() != holder.index() {
            run(self.witness(), "sfha failover server --yes");
        }
    }

    fn is_given_back(&self) {
        let (holder, other) = (self.holder(), self.other(self.holder()));
        // The replicated folders in `/var` would be written below the mount point of their disk.
        run(holder, "echo 'LABEL=data /var ext4 nofail' >>/etc/fstab");
        assert!(run(holder, "! sfha service remove docker --yes").contains("/var is not mounted"));
        run(holder, "sed -i /^LABEL=data/d /etc/fstab");
        println!("{}", run(self.witness(), "sfha service remove docker --yes"));
        assert_eq!(running(holder), CONTAINERS);
        self.client.iter().for_each(|it| it.check(holder, None));
        // The first server's old data would run all containers a second time.
        let own = if other.index() == 1 { "own\n" } else { "" };
        assert_eq!(run(other, "docker ps --all --format '{{.Names}}'"), own);
        for node in [holder, other] {
            run(node, "test -z \"$(findmnt /srv)\"; systemctl restart docker; docker ps");
            is_clean(node);
        }
    }

    fn lives_with_its_docker(&self) {
        self.step_of_docker(
            "a power cut, and a disk that comes late",
            Self::moves_to_a_server_without_the_films,
        );
        self.step_of_docker("Docker on the standby", Self::starts_no_docker_on_its_standby);
        self.step_of_docker("a restart of Docker", Self::has_its_docker_restarted_by_its_owner);
        self.step_of_docker("a holder that hangs", Self::has_its_holder_cut_off_while_all_hangs);
        self.step_of_docker("a missing interface", Self::moves_to_a_server_whose_interface_comes_late);
        self.step_of_docker("a prune without a device", Self::is_pruned_where_a_device_is_missing);
        self.step_of_docker("a reboot of the holder", Self::reboots_a_holder_with_a_unit_for_a_project);
        // This comes after the reboot: systemd would fail to unmount the mount that the late disk hides.
        self.step_of_docker("a new folder", Self::gets_a_container_that_writes_elsewhere);
    }
}

/// As the page about backups says, with `tar` in the place of restic.
#[test]
#[ignore = "needs the lab"]
fn docker_runs_again_from_one_backup() {
    let old = Life::of_docker(with_docker("docker-old"));
    let save = format!(
        "sfha backup /root/cluster.backup
         sfha volume run docker -- tar --xattrs -cf /root/all.tar /root/cluster.backup {PLAIN_FOLDER}/docker /var/lib/containerd /srv"
    );
    old.answers();
    let writes = run(old.holder(), "cat /srv/shop/data/writes");
    run(old.holder(), &save);
    let backup = tempfile::NamedTempFile::new().unwrap();
    std::fs::copy(old.holder().disk().join("root/all.tar"), &backup).unwrap();
    drop(old);

    let cluster = with_docker("docker-new");
    let node = cluster.node(0);
    node.upload(backup.path(), "/root/all.tar").unwrap();
    run(node, MOUNT_FILMS);
    let restore = format!(
        "systemctl stop docker.socket docker containerd
         rm -r /srv {PLAIN_FOLDER}/docker /var/lib/containerd
         tar --xattrs --xattrs-include='*' -xf /root/all.tar -C /
         sfha restore /root/cluster.backup --alone --yes
         sfha failover docker --to node1 --accept-loss --yes"
    );
    run(node, &restore);
    wait_for(node, "sfha status | grep 'docker: *active'");
    assert_eq!(running(node), CONTAINERS);
    assert!(
        run(node, "docker exec plain sh -c '! test -e /serve'; cat /srv/shop/data/writes")
            .starts_with(&writes)
    );
}

/// Each cut comes at the first sight of a step. The containers without a restart policy have to come back, too.
#[test]
#[ignore = "needs the lab"]
fn a_power_cut_in_the_pause_of_protect_or_of_the_way_out_loses_nothing() {
    let life = Life::with_habits(with_docker("docker-cut"));
    let first = life.cluster.node(0);
    run(life.cluster.node(1), &format!("docker kill own; {MOUNT_FILMS}"));
    let cut_when = |script: &str| {
        run(first, &format!("until {script}; do sleep 0.02; done"));
        first.cut().unwrap();
        life.cluster.boot_after_power_cut(0).unwrap();
    };
    let start = |node, command: &str| run(node, &format!("sync; systemd-run --collect --quiet {command}"));
    start(first, PROTECT);
    run(first, "until test -e /var/lib/sfha/docker-moves; do sleep 0.02; done");
    let cut_at = Instant::now();
    cut_when("! systemctl is-active --quiet docker");
    // As on a plain server, the power cut has lost what the containers had not synced.
    life.failure.set(Some(cut_at));
    cut_when(&format!("mountpoint --quiet {PLAIN_FOLDER}/docker"));
    life.step_of_docker("it is protected", |_| {});
    assert_eq!(life.holder().index(), 0);

    start(life.witness(), "sfha service remove docker --yes");
    cut_when(&format!("! mountpoint --quiet {PLAIN_FOLDER}/docker"));
    cut_when("test -e /run/sfha-docker");
    wait_for(first, "! test -e /var/lib/sfha/docker-moves");
    assert_eq!(running(first), CONTAINERS);
    life.client.iter().for_each(|it| it.check(first, None));
}

/// It ends on the first server, so the second one gets its own Docker back.
#[test]
#[ignore = "needs the lab"]
fn docker_moves_with_all_its_containers() {
    let life = Life::of_docker(with_docker("docker"));
    life.lives_with_its_docker();
    if life.holder().index() == 1 {
        life.step_of_docker("a move", |life| drop(run(life.witness(), "sfha failover server --yes")));
    }
    life.is_given_back();
}

#[test]
#[ignore = "needs the lab"]
fn docker_moves_with_live_restore_and_the_other_image_store_and_cgroup_driver_on_debian_13() {
    let settings = r#"{"live-restore": true, "features": {"containerd-snapshotter": true},
                       "exec-opts": ["native.cgroupdriver=cgroupfs"]}"#;
    lives_on(
        debian_13_with_services(&target_folder().canonicalize().unwrap().join("tmp")).unwrap(),
        settings,
    );
}

/// These settings are the defaults of Docker 29.
#[test]
#[ignore = "needs the lab"]
fn docker_moves_on_debians_next_release() {
    let system = debian_14_with_docker(&target_folder().canonicalize().unwrap().join("tmp")).unwrap();
    lives_on(system, r#"{"features": {"containerd-snapshotter": true}}"#);
}

/// It ends on the second server.
fn lives_on(system: PathBuf, settings: &str) {
    let cluster =
        Cluster::fresh(LabOptions::unique("docker").of_system(system).with_volatile_disks()).unwrap();
    for node in &cluster.lab().nodes()[..2] {
        node.write_file("/etc/docker/daemon.json", settings).unwrap();
        node.write_file(
            "/etc/containerd/config.toml",
            &format!("version = 2\nroot = \"{PLAIN_FOLDER}/containerd\"\n"),
        )
        .unwrap();
        run(node, "rm -f /etc/init.d/docker; systemctl enable --now docker");
    }
    let life = Life::of_docker(cluster);
    life.lives_with_its_docker();
    if life.holder().index() == 0 {
        life.step_of_docker("a move", |life| drop(run(life.witness(), "sfha failover server --yes")));
    }
    life.is_given_back();
}

/// The main job, by the console. It is short enough for each run of CI.
#[test]
#[ignore = "needs the lab"]
fn docker_is_protected_by_default_and_survives_a_power_cut() {
    let life = Life::with_projects(with_docker("docker-main"));
    let first = life.cluster.node(0);
    run(first, "docker run --detach --name plain life sh -c 'trap exit TERM; busybox sleep 1d & wait'");
    let before = running(first);
    let socket = "mkdir -p /run/user/1000; systemd-run --unit rootless --socket-property ListenStream=/run/user/1000/docker.sock true";
    assert!(run(first, &format!("{socket}; ! {PROTECT}")).contains("rootless Docker runs there"));
    run(first, "systemctl stop rootless.socket; rm -r /run/user/1000");
    // The Swarm leaves a bridge behind, with the subnet that a project has on the first server.
    let second = life.other(first);
    run(second, &format!("docker swarm init --advertise-addr {}", second.ip()));
    assert!(run(first, &format!("! {PROTECT}")).contains("part of a Swarm"));
    run(second, "docker swarm leave --force");
    life.step("it is protected", |life| crate::console::protect::protect_docker(&life.cluster));
    life.step("a power cut", Life::loses_the_power_of_its_holder);
    assert_eq!(running(life.holder()), before);
}
