//! The owner of a protected server goes on using Compose, an updater, a manager and a backup tool.

use std::time::Duration;

use sfha_proto::status::{ServiceState, ServiceStatus};
use sfha_tests::cluster::MAX_WAIT;
use sfha_tests::lab::{PLAIN_FOLDER, wait_until};
use sfha_tests::server::{ADDRESS, Server};

use crate::common::stays;

/// The application notes its version at each start, writes all the time, and serves its files.
const INSTALL: &str = r#"
cat >/root/program <<'END'
trap exit TERM
cat /version >>/data/versions
httpd -h /data
while :; do echo >>/data/beats; busybox sleep 0.2; done
END
sh /root/tools publish 1
app='image: app, command: sh /data/program, restart: unless-stopped'
# project NAME: standard input has its services.
project() {
    mkdir -p /srv/$1/data /srv/$1/db; cd /srv/$1
    cp /root/program data; cp /root/program db
    { echo services:; sed 's/^/  /'; } >compose.yaml
    docker compose up --detach || true
}
"#;

struct Home {
    server: Server,
    holder: usize,
}

impl Home {
    fn new(label: &str, projects: &str) -> Self {
        let tools = include_str!("../../applications/habits/tools.sh");
        let script = format!("cat >/root/tools <<'TOOLS'\n{tools}TOOLS\n{INSTALL}{projects}");
        let server = Server::running(label, &script).unwrap();
        server.cluster.node(1).write_file("/root/tools", tools).unwrap();
        let home = Self { server, holder: 0 };
        home.run("sfha protect --each --size 512M");
        home
    }

    /// Runs a script on the holder.
    fn run(&self, script: &str) -> String {
        self.run_on(self.holder, script)
    }

    fn run_on(&self, node: usize, script: &str) -> String {
        let output =
            self.server.run(node, script).unwrap_or_else(|error| panic!("{error:#}\n{}", self.describe()));
        println!("node{}: {script}\n{output}", node + 1);
        output
    }

    fn describe(&self) -> String {
        let script = "sfha status; sfha history; docker ps --all; journalctl -u 'sfha-compose@*' -n 60";
        self.server.run(self.holder, script).unwrap_or_default()
    }

    fn wait(&self, what: &str, condition: impl FnMut() -> bool) {
        wait_until(what, 3 * MAX_WAIT, condition)
            .unwrap_or_else(|error| panic!("{error:#}\n{}", self.describe()));
    }

    fn wait_for(&self, node: usize, script: &str) {
        self.wait(script, || self.server.run(node, script).is_ok());
    }

    fn service(&self, name: &str) -> Option<ServiceStatus> {
        self.server.cluster.look(2)?.services.into_iter().find(|it| it.name == name)
    }

    /// Waits until a project is active on the holder with exactly these problems, as in `db stopped`.
    fn wait_problems(&self, name: &str, expected: &[&str]) {
        self.wait(&format!("{name}: {expected:?}"), || {
            self.service(name).is_some_and(|it| {
                let problems =
                    it.container_problems.iter().map(|(name, problem)| format!("{name} {problem}"));
                it.state == ServiceState::Active
                    && it.holder == Some(self.server.cluster.node(self.holder).name())
                    && problems.eq(expected.iter().copied())
            })
        });
    }

    fn has_no_failure(&self) {
        let services = self.server.cluster.status(2).unwrap().services;
        assert!(services.iter().all(|it| it.failures == 0), "{}", self.describe());
    }

    fn start_of(&self, container: &str) -> String {
        self.run(&format!("docker inspect --format '{{{{.Id}}}} {{{{.State.StartedAt}}}}' {container}"))
    }

    fn runs(&self, container: &str) -> bool {
        self.server.run(self.holder, &format!("docker exec {container} busybox true")).is_ok()
    }

    fn wait_served(&self) {
        self.wait_for(2, &format!("busybox timeout 2 busybox wget -qO- http://{ADDRESS}/versions"));
    }

    /// Waits until the other server has all that the holder has written to a project's volume so far.
    fn wait_copied(&self, name: &str) {
        let mark = format!("mark-{}", sfha_tests::cluster::now());
        let count = format!(
            "test $(ls /var/lib/sfha-volumes/{name}/snapshots/*/srv/{name}/data/{mark} | wc -l) -gt 1"
        );
        // The snapshot that has the mark is complete once a second one has begun to arrive.
        self.wait("the copy", || {
            self.server.run(self.holder, &format!("touch /srv/{name}/data/{mark}")).unwrap();
            self.server.run(1 - self.holder, &count).is_ok()
        });
    }

    fn cut_power(&mut self) {
        self.server.cluster.node(self.holder).cut().unwrap();
        self.holder = 1 - self.holder;
    }

    fn boot_the_other(&self) {
        self.server.cluster.boot_after_power_cut(1 - self.holder).unwrap();
    }

    fn move_all(&mut self) {
        self.run("sfha failover server --yes");
        self.holder = 1 - self.holder;
    }
}

const SITE: &str = r#"
project site <<END
web: {$app, container_name: web, ports: ['80:80'], volumes: ['./data:/data', /uploads]}
db: {$app, container_name: db, volumes: ['./db:/data']}
END
project old <<END
old: {$app, container_name: old, volumes: ['./data:/data']}
END
"#;

#[test]
#[ignore = "needs the lab"]
fn what_the_owner_does_to_a_container_is_no_failure_on_debian_13() {
    let mut home = Home::new("habits", SITE);
    home.run("sfha status --wait 2m");
    a_stop_stays_a_stop(&home);
    a_stop_of_docker_stays_a_stop(&home);
    a_replacement_is_adopted(&home);
    a_new_anonymous_volume_is_replicated(&home);
    home.has_no_failure();
    the_guard_ends_what_was_adopted(&mut home);
    a_stop_and_a_deletion_outlast_a_power_cut(&mut home);
}

fn a_stop_stays_a_stop(home: &Home) {
    home.run("sfha service set site --check http://127.0.0.1/versions; sfha status --wait 1m");
    let other = home.start_of("db");
    home.run("sh /root/tools back-up web /srv/site/data/beats 20");
    home.wait_problems("site", &[]);
    assert_eq!(home.start_of("db"), other);

    let crash = "kill -KILL $(docker inspect --format '{{.State.Pid}}' db)";
    home.run(&format!("sfha maintenance on; docker stop web; {crash}"));
    home.wait_problems("site", &["db restarting", "web stopped"]);
    assert!(home.run("sfha status").contains("web was stopped outside sfha"));
    stays("the hands off", Duration::from_secs(3), || !home.runs("db"));
    home.run("sfha maintenance off");
    home.wait("the restart", || home.runs("db"));
    assert!(!home.runs("web"));
    home.run("sfha service restart site");
    home.wait_problems("site", &[]);
}

fn a_stop_of_docker_stays_a_stop(home: &Home) {
    for (units, seconds) in [("docker", 15), ("docker.socket docker", 5)] {
        home.run(&format!("systemctl stop {units}; cp /srv/site/data/beats /root/backup"));
        home.wait_problems("site", &["db docker-stopped", "web docker-stopped"]);
        home.run(&format!("sleep {seconds}; cmp /srv/site/data/beats /root/backup"));
        home.run("! systemctl is-active docker && systemctl start docker");
        home.wait_problems("site", &[]);
        home.wait_served();
    }
    // A Docker that has lost its `live-restore` stops the containers as it starts.
    for edit in [r#"s/^{/{"live-restore":true,/"#, r#"s/"live-restore":true,//"#] {
        // Docker's unit only allows three starts a minute.
        home.run("systemctl reset-failed docker");
        home.run(&format!("sed -i '{edit}' /etc/docker/daemon.json; systemctl restart docker"));
        assert!(home.runs("web") && home.runs("db"), "{}", home.describe());
    }
    home.run("sfha status --wait 2m");
    home.has_no_failure();
}

fn a_replacement_is_adopted(home: &Home) {
    for edit in 1..=3 {
        home.run(&format!(
            "cd /srv/site; sed -i 's/^  web: {{/&hostname: h{edit}, /; s/hostname: h{}, //' compose.yaml",
            edit - 1
        ));
        home.run("cd /srv/site; docker compose up --detach");
    }
    home.run("sh /root/tools recreate db; sh /root/tools update old");
    let starts = home.start_of("web db old");
    stays("the owner's containers", Duration::from_secs(12), || {
        home.service("site").is_some_and(|it| it.failures == 0)
    });
    assert_eq!(home.start_of("web db old"), starts);
    assert_eq!(home.run("docker inspect --format '{{.HostConfig.RestartPolicy.Name}}' web db"), "no\nno\n");

    home.run("kill -KILL $(docker inspect --format '{{.State.Pid}}' db)");
    home.wait("the restart of an adopted container", || home.runs("db"));
}

fn a_new_anonymous_volume_is_replicated(home: &Home) {
    let again = "cd /srv/site; docker compose down; docker compose up --detach";
    let is_back =
        "docker inspect --format '{{.Mounts}}' web | grep sfha_web_uploads && docker exec web cat /version";
    home.run(&format!(
        "docker exec web sh -c 'echo 1 >/uploads/a'; {again}; docker exec web sh -c 'echo 2 >/uploads/b'"
    ));
    home.wait_for(home.holder, is_back);
    assert_eq!(home.run("docker exec web cat /uploads/a /uploads/b"), "1\n2\n");

    // In maintenance, the application has time to write other files under the same names.
    home.run(&format!(
        "sfha maintenance on; {again}; docker exec web sh -c 'echo 3 >/uploads/b'; sfha maintenance off"
    ));
    home.wait_for(home.holder, is_back);
    assert_eq!(home.run("docker exec web sh -c 'cat /uploads/*'"), "3\n");
    let earlier =
        "docker volume inspect --format '{{.Mountpoint}}' $(docker volume ls --quiet | grep _before_)";
    assert_eq!(home.run(&format!("cat $({earlier})/*")), "1\n2\n");
}

fn the_guard_ends_what_was_adopted(home: &mut Home) {
    let (first, cluster) = (home.holder, &home.server.cluster);
    home.run("cd /srv/site; docker compose up --detach; sfha status --wait 2m");
    let groups = "for it in web db; do sed 's/^0:://' /proc/$(docker inspect --format '{{.State.Pid}}' $it)/cgroup; done";
    let groups = home.run(&format!("({groups}) | grep docker"));
    assert!(!groups.contains("sfha"), "{groups}");
    groups.lines().for_each(|it| home.wait_for(first, &format!("grep -aq {it} /run/sfha/leases")));
    home.run("pkill -STOP -x 'dockerd|containerd|sfhad'");
    cluster.node(first).unplug().unwrap();
    home.holder = 1 - first;
    home.wait("the takeover", || home.runs("web"));
    home.run_on(first, "! pgrep -f '^sh /data/program'; pkill -CONT -x 'dockerd|containerd|sfhad'");
    assert_eq!(home.run("docker exec web sh -c 'cat /uploads/*; busybox hostname'"), "3\nh3\n");
    cluster.node(first).plug().unwrap();
    home.run("sfha status --wait 3m");
}

fn a_stop_and_a_deletion_outlast_a_power_cut(home: &mut Home) {
    home.run("docker stop db; sh /root/tools delete /srv/old");
    home.wait_problems("old", &["old removed"]);
    assert!(home.run("sfha status").contains("sfha service remove old"));
    for name in ["site", "old"] {
        let snapshots = format!("/var/lib/sfha-volumes/{name}/snapshots");
        home.wait_for(
            1 - home.holder,
            &format!("grep '\"has_lasted\":true' {snapshots}/*/sfha-containers.json"),
        );
    }
    home.wait_copied("site");
    home.cut_power();
    home.wait_served();
    home.wait_problems("site", &["db stopped"]);
    home.wait_problems("old", &["old removed"]);
    home.has_no_failure();
    home.wait_for(home.holder, "docker start db");
    home.wait_problems("site", &[]);

    // The containers that the owner has started get their restart policy back.
    home.boot_the_other();
    home.run("cd /srv/site; docker compose up --detach; sfha service remove old; sfha status --wait 3m");
    home.run(
        "sfha service stop site --yes; sfha service remove site; cd /srv/site; docker compose up --detach",
    );
    assert_eq!(
        home.run("docker inspect --format '{{.HostConfig.RestartPolicy.Name}}' web"),
        "unless-stopped\n"
    );
}

const APP: &str = r#"
project site <<END
web: {$app, container_name: web, ports: ['80:80'], volumes: ['./data:/data']}
cache: {image: base, command: httpd -f, init: true, container_name: cache, restart: always}
END
"#;

#[test]
#[ignore = "needs the lab"]
fn files_never_meet_an_older_image_and_go_back_with_theirs_on_debian_13() {
    let mut home = Home::new("versions", APP);
    let versions = |home: &Home| home.run("uniq /srv/site/data/versions").replace('\n', " ");
    home.run("sfha status --wait 2m");

    // The other server gets the upgraded files, but not the image.
    home.run_on(1, "systemctl mask --now docker.socket docker");
    home.run("sh /root/tools publish 2; sh /root/tools update web; sync -f /srv/site; sync -f /var/lib/sfha-volumes");
    home.wait_for(0, "grep 2 /srv/site/data/versions");
    home.wait_copied("site");
    home.server.cluster.node(0).sync_disk().unwrap();
    home.run_on(1, "pkill -STOP -x sfhad; systemctl unmask docker.socket docker");
    home.cut_power();
    home.run("pkill -CONT -x sfhad");
    home.wait_problems("site", &["web no-image"]);
    assert!(home.runs("cache") && !home.runs("web"));
    home.boot_the_other();
    home.wait_served();
    assert_eq!(versions(&home), "1 2 ");
    home.run("sfha status --wait 3m");

    // A bad version comes with a restart, and is undone.
    let good = home.run("docker inspect --format '{{.Image}}' web");
    home.run("sh /root/tools publish 3; sfha service restart site");
    home.wait_for(home.holder, "grep 3 /srv/site/data/versions");
    // As an updater that cleans up. Only the other server has that image then.
    home.run(&format!("docker rmi --force {good}"));
    home.run(&format!("sfha volume restore site $({LAST_STOP}) --yes"));
    home.wait_served();
    home.run("sfha service restart site; cd /srv/site; docker compose up --detach; sfha status --wait 3m");
    home.move_all();
    home.wait_served();
    assert_eq!(versions(&home), "1 2 ");

    // The next version is welcome, also while the other server is away.
    home.server.cluster.node(1 - home.holder).shutdown().unwrap();
    home.run("sh /root/tools publish 4; sfha service restart site");
    home.wait("version 4", || versions(&home) == "1 2 4 ");

    // No online node has the image of the last stop, so its restore is refused, and nothing stops.
    home.run("docker image prune --force");
    let before = home.start_of("web");
    let refusal = home.run(&format!("! sfha volume restore site $({LAST_STOP}) --yes"));
    assert!(refusal.contains("that no online node has"), "{refusal}");
    assert_eq!(home.start_of("web"), before);

    // The container of an updater has the labels of the one before it, so Compose takes it for current after a restore.
    home.run("sfha service restart site; sh /root/tools publish 5; sh /root/tools update web");
    home.wait("version 5", || versions(&home) == "1 2 4 5 ");
    home.run(&format!("sfha volume restore site $({LAST_STOP}) --yes"));
    home.wait_served();
    assert_eq!(home.run("docker exec web busybox cat /version").trim(), "4");
    assert_eq!(versions(&home), "1 2 4 ");
    home.has_no_failure();

    // The owner repairs a project that has failed, and starts it by habit.
    home.run("cd /srv/site; cp compose.yaml good; sed -i 's/{image/{user: typo, image/' compose.yaml");
    home.run("! sfha service restart site");
    home.wait_for(home.holder, "sfha status | grep 'site can be edited'");
    home.run("cd /srv/site; cp good compose.yaml; docker compose up --detach");
    home.wait_problems("site", &[]);
    home.wait_served();
}

/// The job has always failed, and the second one only succeeds once.
const MIXED: &str = r#"
project site <<END
web: {$app, container_name: web, ports: ['80:80'], volumes: ['./data:/data'], depends_on: {once: {condition: service_completed_successfully}}}
once: {image: app, command: busybox mkdir /data/once, volumes: ['./data:/data']}
job: {image: app, command: sh -c 'exit 3'}
side: {$app, container_name: side, ports: ['81:80'], volumes: ['./db:/data']}
unused: {$app, container_name: unused, volumes: ['./db:/data']}
END
docker stop unused
"#;

#[test]
#[ignore = "needs the lab"]
fn one_broken_container_stops_no_other_on_debian_13() {
    let mut home = Home::new("broken", MIXED);
    let usual = ["job failed", "once failed", "unused stopped"];
    home.wait_problems("site", &usual);
    home.wait_served();

    // On the other server, the port of one container is taken for a while.
    home.run_on(1, "systemd-run --unit other busybox httpd -f -p 81");
    home.wait("a copy", || home.service("site").is_some_and(|it| it.ready_on.len() == 2));
    home.wait_for(
        1,
        "grep '\"has_lasted\":true' /var/lib/sfha-volumes/site/snapshots/*/sfha-containers.json",
    );
    // The power fails in the middle of an edit.
    home.run("cp /srv/site/compose.yaml /srv/site/good; echo '  typo: [' >>/srv/site/compose.yaml");
    home.wait_copied("site");
    home.cut_power();
    home.wait_problems("site", &["job failed", "once failed", "side not-started", "unused stopped"]);
    home.wait_served();
    let start = home.start_of("web");
    home.run("systemctl stop other; cp /srv/site/good /srv/site/compose.yaml");
    home.wait_problems("site", &usual);

    // A prune removes what has ended.
    home.run("docker container prune --force");
    home.wait_problems("site", &["unused removed"]);
    assert_eq!(home.start_of("web"), start);

    // Two containers keep crashing for longer than the start timeout.
    home.run("sed -i 's/start_timeout: .*/start_timeout: 15s/' /etc/sfha/config.yml; sfha reload");
    home.run("sfha service stop site --yes; echo 'exit 1' >/srv/site/db/program; sfha service start site");
    home.wait_served();
    let start = home.start_of("web");
    stays("the site", Duration::from_secs(20), || home.runs("web"));
    home.wait_problems("site", &["job failed", "once failed", "side restarting", "unused restarting"]);
    assert_eq!(home.start_of("web"), start);
    home.has_no_failure();

    // Compose would not start the site after the job that fails.
    home.boot_the_other();
    home.wait("the copy", || home.service("site").is_some_and(|it| it.ready_on.len() == 2));
    home.run("sfha service remove site || true");
    home.wait("the site without sfha", || home.service("site").is_none() && home.runs("web"));
}

const UNUSED: &str = r#"
project site <<END
web: {$app, container_name: web, ports: ['80:80'], volumes: ['./data:/data', 'pages:/kept']}
loop: {image: base, container_name: loop, restart: always, init: true, volumes: ['rows:/kept'], command: sh -c 'test ! -e /kept/crash && busybox sleep 1d'}
extra: {image: base, container_name: extra, init: true, command: busybox sleep 1d, profiles: [more]}
END
sed -i '1i volumes: {pages: {}, rows: {}, later: {}}' compose.yaml
docker compose up --detach
for it in web loop; do docker exec $it sh -c 'echo kept >/kept/note'; done
"#;

/// Prints the snapshot of the last stop.
const LAST_STOP: &str = "sfha volume list --json | grep -o '[^\"]*-stop' | sort | tail -1";

const PRUNE: &str = "docker system prune --force --volumes; docker volume prune --force --all";

/// Counts the containers that keep Docker volumes in use.
const KEEPERS: &str = "$(docker ps --quiet --filter label=sfha.keeps | wc -l)";

#[test]
#[ignore = "needs the lab"]
fn a_container_that_is_down_keeps_its_volumes_and_its_image_on_debian_13() {
    let mut home = Home::new("unused", UNUSED);
    home.run("sfha status --wait 2m");
    a_prune_follows_a_restart_of_docker_and_a_crash(&home);
    no_prune_empties_a_replicated_volume(&mut home);
    a_profile_that_would_stay_behind_is_named(&home);
    a_prune_of_the_idle_server_spares_what_has_stayed_there(&mut home);
    a_stopped_container_waits_for_the_image_of_its_migration(&mut home);
}

fn a_prune_follows_a_restart_of_docker_and_a_crash(home: &Home) {
    let ids = || home.run("docker inspect --format '{{.Id}}' web loop");
    let before = ids();
    home.run(&format!("systemctl restart docker; {PRUNE}"));
    assert_eq!(ids(), before);

    let rows = home.run("docker volume inspect --format '{{.Mountpoint}}' site_rows").trim().to_owned();
    home.run(&format!("touch {rows}/crash; kill -KILL $(docker inspect --format '{{{{.State.Pid}}}}' loop)"));
    home.wait_for(home.holder, &format!("({PRUNE}) | grep {}", before.lines().nth(1).unwrap()));
    home.run(&format!("rm {rows}/crash"));
    home.wait("the new container", || home.runs("loop"));
    home.wait_problems("site", &[]);
    assert_eq!(home.run("for it in web loop; do docker exec $it cat /kept/note; done"), "kept\nkept\n");
    home.has_no_failure();
}

fn no_prune_empties_a_replicated_volume(home: &mut Home) {
    let has_its_files = |home: &Home| {
        home.wait_problems("site", &[]);
        assert_eq!(home.run("for it in web loop; do docker exec $it cat /kept/note; done"), "kept\nkept\n");
        home.run(&format!("test {KEEPERS} = 0"));
    };
    // The volumes are mounted, and the project's unit has yet to run.
    let hook = "/etc/systemd/system/sfha-compose@.service.d";
    let arm = format!(
        "mkdir -p {hook}; printf '[Service]\\nExecStartPre=+sh -c \"{PRUNE}; touch /root/pruned\"\\n' >{hook}/prune.conf
         systemctl daemon-reload"
    );
    let disarm = format!("rm -r /root/pruned {hook}; systemctl daemon-reload");
    home.run(&format!("{arm}; sfha service restart site; {disarm}"));
    has_its_files(home);

    // The other server takes over, and is then alone while its service is stopped.
    home.run_on(1 - home.holder, &arm);
    home.wait_copied("site");
    home.cut_power();
    has_its_files(home);
    home.run(&format!("{disarm}; sfha service stop site --yes"));
    home.wait_for(home.holder, "touch /srv/site/data/edit");
    home.run(&format!("{PRUNE}; ! docker volume rm site_rows; sfha service start site"));
    has_its_files(home);
    home.boot_the_other();
    home.run("sfha status --wait 3m");
}

fn a_profile_that_would_stay_behind_is_named(home: &Home) {
    home.run("cd /srv/site; docker compose --profile more up --detach extra");
    home.wait_problems("site", &["extra not-in-project"]);
    home.run("docker rm --force extra");
    home.wait_problems("site", &[]);
}

fn a_prune_of_the_idle_server_spares_what_has_stayed_there(home: &mut Home) {
    let late = "late: {image: base, container_name: late, init: true, command: busybox sleep 1d, volumes: [later:/a, /b]}";
    home.run(&format!("cd /srv/site; echo '  {late}' >>compose.yaml; sfha service restart site"));
    home.run("docker exec late sh -c 'echo a >/a/note; echo b >/b/note'");
    let first = home.holder;
    home.wait_for(first, "test $(docker inspect $(docker ps --quiet --filter label=sfha.keeps) | grep -c 'Destination.*/volumes/') = 2");
    home.wait_for(
        first,
        r#"test $(grep -o '"has_files": *true' /var/lib/sfha/project-data.json | wc -l) = 2"#,
    );
    home.wait_copied("site");
    home.run(&format!("systemctl mask sfha; sync -f {PLAIN_FOLDER}"));
    home.server.cluster.node(first).sync_disk().unwrap();
    home.cut_power();
    home.wait_problems("site", &["late no-data"]);

    // The prune comes before sfha does.
    home.server.cluster.node(first).boot().unwrap();
    home.run_on(first, &format!("{PRUNE}; ! docker inspect late"));
    home.run_on(first, "systemctl unmask sfha; systemctl start sfha");
    home.holder = first;
    home.wait_problems("site", &[]);
    assert_eq!(home.run("docker exec late cat /a/note /b/note"), "a\nb\n");

    // A prune also comes after sfha has looked at the containers, and before Compose does.
    let with_a_late_prune = |call: &str, script: &str| {
        home.run(&format!(
            "compose=/usr/libexec/docker/cli-plugins/docker-compose; mv $compose /root/compose
             printf '#!/bin/sh\\ncase \"$*\" in *{call}*) touch /root/pruned; {{ {PRUNE}; }} >&2;; esac\\nexec /root/compose \"$@\"\\n' >$compose
             chmod +x $compose; {script}; mv /root/compose $compose; rm /root/pruned"
        ));
    };
    let adopt = || {
        home.run("cd /srv/site; docker compose up --detach --force-recreate late web");
        home.wait_for(first, "docker inspect --format '{{.HostConfig.RestartPolicy.Name}}' web | grep -x no");
    };
    let has_its_files = || assert_eq!(home.run("docker exec late cat /a/note /b/note"), "a\nb\n");
    home.run("sfha service restart site");
    adopt();
    with_a_late_prune("--no-start", "sfha service stop site --yes");
    home.run(&format!("sleep 4; {PRUNE}; sfha service start site"));
    has_its_files();
    with_a_late_prune("--detach", "sfha service restart site");
    has_its_files();
    // Naming the volume costs no container that has not changed.
    let id = || home.run("docker inspect --format '{{.Id}}' late");
    let before = id();
    home.run("sfha service restart site");
    assert_eq!(id(), before);
    home.run("sfha service set site --local-data --yes; sfha status --wait 2m");
    home.wait_for(first, &format!("test {KEEPERS} = 0"));
}

fn a_stopped_container_waits_for_the_image_of_its_migration(home: &mut Home) {
    let other = 1 - home.holder;
    home.run_on(other, "systemctl mask --now docker.socket docker");
    home.run("docker stop web; sh /root/tools publish 2; cd /srv/site; docker compose run --rm -T web busybox sleep 2");
    home.wait_for(
        other,
        "grep '\"has_lasted\":true' /var/lib/sfha-volumes/site/snapshots/*/sfha-containers.json",
    );
    home.wait_copied("site");
    home.server.cluster.node(home.holder).sync_disk().unwrap();
    home.run_on(other, "pkill -STOP -x sfhad; systemctl unmask docker.socket docker");
    home.cut_power();
    home.run("pkill -CONT -x sfhad");
    home.wait_problems("site", &["web no-image"]);
    home.run("! docker start web");
    home.boot_the_other();
    home.wait_problems("site", &["web stopped"]);
    home.wait_for(home.holder, "docker start web");
    assert_eq!(home.run("docker exec web cat /version"), "2\n");
}
