//! Compose projects as people write them: several containers, with restart policies, health checks and dependencies.

use sfha_proto::readiness::Obstacle;
use sfha_proto::status::{ContainerProblem, ServiceStatus};
use sfha_tests::cluster::{Cluster, MAX_WAIT, install_in};
use sfha_tests::lab::{Debian, Node, wait_until};

use crate::common::lab_of;
use crate::containers::{IMAGE, containers, follow, prepared, prepared_in, wait_lack};
use crate::recipes::{holder, moved};

/// Runs a container until it is stopped. Files in the node's `/root` make it fail.
const PROGRAM: &str = r#"
echo "$1 $TOKEN" >>/node/starts
trap 'echo $1 >>/node/stops; exit' TERM
while [ ! -e /node/crash-$1 ]; do busybox sleep 0.3; done
exit 3
"#;

/// Docker would first check the database after an hour.
const PROJECT: &str = r#"
x-common: &common
  image: docker.io/library/nginx
  volumes: ["/root:/node", "/opt/program:/program:ro"]
  env_file: settings
services:
  db:
    <<: *common
    command: sh /program db
    restart: unless-stopped
    stop_grace_period: 1m
    healthcheck: {test: "test -e /node/db-ready", interval: 1h}
  web:
    <<: *common
    command: sh /program web
    restart: on-failure
    pull_policy: always
    ports: ["80:80"]
    networks: [default, proxy]
    healthcheck: {test: [CMD, busybox, test, "!", -e, /node/sick], interval: 1s, retries: 1}
    depends_on: {db: {condition: service_healthy}, migrate: {condition: service_completed_successfully}}
  migrate:
    <<: *common
    command: sh -c 'test -e /node/db-ready'
    network_mode: service:db
    depends_on: {db: {condition: service_healthy}}
  debug: {image: absent, profiles: [debug]}
networks: {proxy: {external: true}}
"#;

fn run(node: &Node, script: &str) -> String {
    let output = node
        .exec_within(4 * MAX_WAIT, &["sh", "-ec", &format!("PATH=/usr/bin:$PATH; cd /srv/wiki; {script}")]);
    output.unwrap().ok().unwrap()
}

fn wait_said(node: &Node, script: &str, text: &str) {
    let said = || run(node, &format!("{script} 2>&1 || true"));
    wait_until(text, 2 * MAX_WAIT, || said().contains(text))
        .unwrap_or_else(|error| panic!("{error:#}\n{}", said()));
}

fn wait_wiki(cluster: &Cluster, what: &str, is: impl Fn(&ServiceStatus) -> bool) {
    wait_until(what, 2 * MAX_WAIT, || cluster.look(0).is_some_and(|it| it.services.iter().any(&is)))
        .unwrap_or_else(|error| panic!("{error:#}\n{:#?}", cluster.status(0)));
}

fn with_docker(debian: Debian, label: &str) -> Cluster {
    prepared(debian, label, 3, "docker", &["docker.io", "docker-compose"])
}

#[test]
#[ignore = "needs the lab"]
fn a_project_runs_as_under_compose() {
    check_project(Debian::Bookworm);
}

#[test]
#[ignore = "needs the lab"]
fn a_project_runs_as_under_compose_on_debian_13() {
    check_project(Debian::Trixie);
}

fn check_project(debian: Debian) {
    let cluster = &with_docker(debian, "project");
    for node in &cluster.lab().nodes()[..2] {
        node.write_file("/srv/wiki/compose.yaml", PROJECT).unwrap();
    }
    starts_in_order_and_restarts_in_place(cluster);
    a_node_that_differs_is_not_ready(cluster);
    leftovers_and_second_copies_do_no_harm(cluster);
    lasting_failures_count_and_are_explained(cluster);
}

fn starts_in_order_and_restarts_in_place(cluster: &Cluster) {
    let first = cluster.node(0);
    let said = run(first, "! sfha --lang en service add wiki compose:/srv/wiki 2>&1");
    assert!(said.contains("has an error"), "{said}");
    first.write_file("/opt/program", PROGRAM).unwrap();
    run(
        first,
        "echo TOKEN=4512e87 >settings; docker network create proxy; touch /root/crash-db /root/crash-web",
    );
    run(
        first,
        "systemd-run sfha service add wiki compose:/srv/wiki --local-data --only node1,node2 --prefer node1",
    );
    wait_said(first, "cat /root/starts", "db 4512e87\ndb 4512e87");
    run(first, "rm /root/crash-db; touch /root/db-ready");
    wait_said(first, "cat /root/starts", "web 4512e87\nweb 4512e87\nweb");
    wait_said(first, "sfha status --lang en", "container web is restarting");
    wait_said(first, "sfha status --lang en", "degraded");
    run(first, "rm /root/crash-web");
    wait_wiki(cluster, "calm, without a failure", |it| it.container_problems.is_empty() && it.failures == 0);
    let config = first.read_file("/etc/sfha/config.yml").unwrap();
    assert!(config.contains("start_timeout: 10m") && config.contains("1m 22s"), "{config}");

    run(first, "touch /root/sick");
    wait_wiki(cluster, "unhealthy", |it| {
        it.container_problems.get("web") == Some(&ContainerProblem::Unhealthy)
    });
    run(first, "rm /root/sick; test ! -e /root/stops");
}

fn a_node_that_differs_is_not_ready(cluster: &Cluster) {
    let (first, second) = (cluster.node(0), cluster.node(1));
    wait_lack(cluster, 1, Some(Obstacle::NoProject));
    run(second, "echo TOKEN=second >settings; touch /root/db-ready");
    wait_said(second, "docker network ls", "proxy");
    wait_lack(cluster, 1, Some(Obstacle::NoPath));
    // The holder's files only count once it runs them.
    run(first, "echo TOKEN=second >settings");
    second.write_file("/opt/program", PROGRAM).unwrap();
    wait_lack(cluster, 1, Some(Obstacle::OtherProject));
    run(first, "sfha service restart wiki");
    wait_said(first, "cat /root/starts", "web second");
    wait_lack(cluster, 1, None);
    assert_eq!(first.read_file("/root/stops").unwrap(), "web\ndb\n");
}

fn leftovers_and_second_copies_do_no_harm(cluster: &Cluster) {
    assert_eq!(moved(cluster, "wiki", &[]), 1);
    run(cluster.node(0), "docker network prune --force");
    wait_said(cluster.node(0), "docker network ls", "wiki_default");
    wait_lack(cluster, 0, None);
    assert_eq!(moved(cluster, "wiki", &[]), 0);
    wait_wiki(cluster, "no failure", |it| it.failures == 0);

    // A container is renamed, as version 1 of Compose leaves it when its successor did not start.
    let names = || run(cluster.node(0), "docker ps --format '{{.Names}}' | sort");
    let before = names();
    assert_eq!(before.lines().count(), 2, "{}", run(cluster.node(0), "journalctl -u 'sfha-compose@*' -n 60"));
    run(cluster.node(0), "docker rename $(docker ps --format '{{.ID}} {{.ID}}_{{.Names}}' | sed -n 1p)");
    run(cluster.node(0), "sfha service restart wiki");
    assert_eq!(names(), before);

    run(cluster.node(1), "docker-compose up --detach db");
    wait_until("the stop of the second copy", MAX_WAIT, || containers(cluster.node(1), "docker") == 0)
        .unwrap();
    assert_eq!(holder(cluster, "wiki", &[]), 0);

    // By habit, on the holder: the old container does not come back beside the new one, and sfha adopts the new one.
    let first = cluster.node(0);
    run(first, ": >/root/starts; echo TOKEN=third >settings; docker-compose up --detach db");
    wait_said(first, "cat /root/starts", "db third");
    wait_lack(cluster, 1, Some(Obstacle::OtherProject));
    assert_eq!(first.read_file("/root/starts").unwrap(), "db third\n");
    run(cluster.node(1), "echo TOKEN=third >settings");
}

fn lasting_failures_count_and_are_explained(cluster: &Cluster) {
    let (first, history) = (cluster.node(0), "sfha history --json");
    let set_limit = |limit: &str| {
        run(first, "sfha service stop wiki; sfha service cleanup wiki");
        run(
            first,
            &format!(
                "sed -i 's/start_timeout: .*/start_timeout: {limit}/' /etc/sfha/config.yml; sfha reload"
            ),
        );
    };
    set_limit("40s");
    let said = run(first, "touch /root/crash-web; sfha --lang en service start wiki; rm /root/crash-web");
    assert!(said.contains("but container web is restarting"), "{said}");
    wait_said(first, "cat /run/sfha/projects/*/passed.json | grep -c $(docker ps -qf name=web)", "1");
    // A container that stays unhealthy is restarted alone. The project fails once none of its containers works.
    run(first, ": >/root/starts; touch /root/sick");
    wait_said(first, "cat /root/starts", "web third");
    assert_eq!(run(first, "grep -c db /root/starts || true"), "0\n");
    run(first, "mv /root/sick /root/crash-web; touch /root/crash-db");
    wait_said(cluster.node(2), history, "db: exited (3)");
    run(first, "rm /root/crash-db");

    // If Docker starts none of the containers, the takeover does not wait for the timeout.
    set_limit("5m");
    run(first, "sed -i 's/sh .program .*/absent-${SECRET}/' compose.yaml; echo SECRET=hunter2 >.env");
    run(first, "sfha service start wiki || true");
    wait_wiki(cluster, "a takeover", |it| it.holder.as_deref() == Some("node2"));
    wait_said(cluster.node(2), history, "absent-$SECRET");
    wait_said(cluster.node(2), "sfha status", "absent-$SECRET");
}

#[test]
#[ignore = "needs the lab"]
fn a_container_reaches_the_database_on_its_own_node_and_on_another() {
    let cluster = &with_docker(Debian::Bookworm, "project-db");
    cluster.lab().nodes().iter().for_each(|node| {
        install_in(node, "ufw").unwrap();
        run(node, "ufw allow 51820/udp; ufw allow in on wg-sfha; ufw --force enable");
        sfha_tests::database::install(node, "").unwrap();
        run(node, "pg_conftool set listen_addresses '*'; systemctl restart postgresql@15-main");
    });
    run(
        cluster.node(0),
        "runuser -u postgres -- psql -c \"CREATE USER wiki PASSWORD 'secret'\" -c 'CREATE DATABASE wiki'",
    );
    let ask = format!(
        "docker run --rm -v /usr:/usr:ro -v /lib:/lib:ro {IMAGE} /usr/lib/postgresql/15/bin/psql 'host=192.0.2.1 user=wiki password=secret connect_timeout=3' -c 'SELECT 1'"
    );
    run(cluster.node(0), &format!("! {ask}"));
    follow(cluster, "Une base hors du projet");
    for node in [0, 1] {
        run(cluster.node(node), &ask);
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_built_image_and_an_anonymous_volume_follow_a_replicated_project() {
    let cluster =
        Cluster::formed_in(lab_of(Debian::Bookworm, "images").nodes(3).with_volatile_disks()).unwrap();
    let cluster = &prepared_in(cluster, Debian::Bookworm, "docker", &["docker.io", "docker-compose"]);
    let (first, second) = (cluster.node(0), cluster.node(1));
    let project = "services: {web: {build: ., container_name: web, stop_grace_period: 0s, volumes: [files:/files]}}\nvolumes: {files: {external: true}}";
    first.write_file("/srv/wiki/compose.yaml", project).unwrap();
    first
        .write_file("/srv/wiki/Dockerfile", &format!("FROM {IMAGE}\nVOLUME /data\nENV VERSION=1\n"))
        .unwrap();
    run(
        first,
        "docker volume create files; docker-compose up --detach; docker exec web sh -c 'echo before >/data/log'",
    );
    let add = "sfha service add wiki compose:/srv/wiki --replicate --size 512M --only node1,node2 --yes";
    let started = || run(first, "docker inspect --format '{{.State.Running}} {{.State.StartedAt}}' web");
    let before = started();
    run(first, &format!("docker run --detach --name neighbour --volumes-from web {IMAGE}"));
    let said = first.sh(&format!("! {add} 2>&1")).unwrap();
    assert!(said.contains("neighbour") && started() == before, "{said}");
    run(first, "docker rm --force neighbour");
    run(first, add);
    let (image, version) =
        ("docker images --quiet wiki_web", "docker exec web sh -c 'echo version $VERSION'");
    let old = run(first, image);
    wait_said(second, image, &old);

    run(first, "sed -i 's/build: \\./image: typo/' compose.yaml");
    let said = second.sh("! sfha --lang en service restart wiki 2>&1").unwrap();
    assert!(said.contains("node1 lacks the image"), "{said}");
    run(first, "sed -i 's/image: typo/build: ./' compose.yaml");

    run(first, "docker exec web sh -c 'echo after | busybox tee -a /data/log /files/log'");
    run(first, "echo ENV VERSION=2 >>Dockerfile; docker-compose build; sfha service restart wiki");
    wait_said(first, version, "version 2");
    wait_said(second, image, &run(first, image));
    wait_lack(cluster, 1, None);
    assert_eq!(moved(cluster, "wiki", &[]), 1);
    wait_said(second, version, "version 2");
    assert_eq!(
        run(second, "docker exec web busybox cat /data/log /files/log").trim(),
        "before\nafter\nafter"
    );
    run(second, &format!("docker image inspect {old}"));

    // The first node does not start the project without the Docker volume that a new version has added.
    run(
        second,
        "sed -i 's|files:/files|&, more:/more|; s|true}|&, more: {}|' compose.yaml; sfha service restart wiki",
    );
    wait_said(second, "docker exec web sh -c 'echo kept >/more/log && echo written'", "written");
    wait_lack(cluster, 0, Some(Obstacle::VolumeElsewhere));
    run(second, "sfha standby --yes || true");
    wait_wiki(cluster, "the wait", |it| it.container_problems.get("web") == Some(&ContainerProblem::NoData));
    assert_eq!(containers(first, "docker"), 0);
    run(second, "sfha unstandby");
    wait_wiki(cluster, "the end of the start", |it| it.holder.is_some() && it.problem.is_none());
    wait_said(second, "docker exec web busybox cat /more/log", "kept");

    // Compose only builds the image once sfha has chosen the volumes.
    run(
        second,
        "sfha service stop wiki --yes; sfha service set wiki --only node2 --yes; docker rm web; docker rmi wiki_web",
    );
    run(second, "sfha service start wiki");
    wait_said(second, "docker exec web busybox cat /data/log", "before\nafter");
}

#[test]
#[ignore = "needs the lab"]
fn a_neighbour_loses_no_write_and_a_container_cannot_change_its_project() {
    let cluster =
        Cluster::formed_in(lab_of(Debian::Bookworm, "neighbour").nodes(3).with_volatile_disks()).unwrap();
    let cluster = &prepared_in(cluster, Debian::Bookworm, "docker", &["docker.io", "docker-compose"]);
    let (first, second) = (cluster.node(0), cluster.node(1));
    let project = format!(
        "services: {{web: {{image: {IMAGE}, container_name: web, stop_grace_period: 0s, privileged: false, volumes: ['.:/app', '/data/media:/media']}}}}"
    );
    first.write_file("/srv/wiki/compose.yaml", &project).unwrap();
    let writes = "(exec 3>>/media/log; busybox sleep 1d) & while busybox sleep 0.05; do n=$(/bin/date +%s%N); echo >/media/$n && echo $n; done";
    run(
        first,
        &format!(
            "docker-compose up --detach; docker run -d --name other --stop-timeout 0 -v /data/media:/media {IMAGE} sh -c '{writes}'"
        ),
    );
    let loses_nothing = || {
        run(first, "touch /root/now");
        wait_said(first, "find /data/media -type f -newer /root/now", "/media/1");
        run(first, "for n in $(docker logs other 2>/dev/null); do ls /data/media/$n; done");
    };
    let plan = run(
        first,
        "sfha --lang en service add wiki compose:/srv/wiki --replicate --size 512M --only node1,node2 --yes 2>&1",
    );
    assert!(plan.contains("/data/media on node1: other.") && plan.contains("become root"), "{plan}");
    loses_nothing();

    let privileged = |node| run(node, "docker inspect --format '{{.HostConfig.Privileged}}' web");
    run(first, "docker exec web busybox sed -i s/false/true/ /app/compose.yaml");
    wait_lack(cluster, 1, None);
    assert_eq!(moved(cluster, "wiki", &[]), 1);
    assert_eq!(privileged(second), "false\n");
    let version = "docker exec web busybox env";
    run(second, "sed -i 's/privileged: true/environment: [V=2]/' compose.yaml; sfha service restart wiki");
    wait_said(second, version, "V=2");
    wait_lack(cluster, 0, None);
    assert_eq!(moved(cluster, "wiki", &[]), 0);
    wait_said(first, version, "V=2");

    loses_nothing();
    run(first, "sfha service remove wiki --yes");
    loses_nothing();
}
