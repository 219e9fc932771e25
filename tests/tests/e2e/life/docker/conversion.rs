//! `sfha protect --whole` turns the services of single projects into the service `docker`.

use super::*;

/// This project shares a folder with `clock`, and has an anonymous volume. It notes each of its starts.
const DIARY: &str = r#"mkdir -p /srv/diary; cd /srv/diary; cat >compose.yaml <<'END'
services:
  app:
    image: life
    restart: always
    command: [sh, -c, 'echo start >>/own/starts; trap exit TERM; busybox sleep 1d & wait']
    volumes: [/own, /srv/clock/data:/clock]
END
docker-compose up --detach
docker run --detach --name plain life sh -c 'trap exit TERM; busybox sleep 1d & wait'"#;

const ALL: &str = "clock-clock-1 diary-app-1 plain shop-app-1 shop-db-1";

const CONVERT: &str = "sfha protect --whole --size 1G --yes";

fn starts(node: &Node) -> usize {
    run(node, "cd /srv/diary; docker-compose exec -T app busybox cat /own/starts").lines().count()
}

impl Life {
    fn of_single_projects(label: &str) -> Self {
        let mut life = Self::with_projects(with_docker(label));
        life.services = &["shop", "clock", "diary"];
        let first = life.cluster.node(0);
        run(first, DIARY);
        life.step("the projects are protected", |_| {
            drop(run(first, "sfha protect --each --size 512M --yes"))
        });
        run(first, "cd /srv/shop; docker-compose exec -T db sh -c 'echo row >/rows/one'");
        life.services = &["docker"];
        life
    }

    /// All runs on the other server, with its files.
    fn moves_after_its_conversion(&self) {
        let (first, second) = (self.cluster.node(0), self.cluster.node(1));
        let names = Vec::from_iter(self.cluster.status(2).unwrap().services.into_iter().map(|it| it.name));
        assert_eq!((names, running(first)), (vec!["docker".to_owned()], ALL.to_owned()));
        let before = starts(first);
        self.step("a move", |_| drop(run(first, "sfha failover server --yes")));
        assert_eq!((running(second), starts(second)), (ALL.to_owned(), before + 1));
        assert_eq!(run(second, "cd /srv/shop; docker-compose exec -T db busybox cat /rows/one"), "row\n");
    }
}

#[test]
#[ignore = "needs the lab"]
fn single_projects_become_the_service_docker_with_one_pause() {
    let life = Life::of_single_projects("convert");
    let first = life.cluster.node(0);
    let before = starts(first);
    assert!(run(first, "sfha protect --yes").contains("runs no project that sfha could add"));
    assert!(run(life.cluster.node(1), &format!("! {CONVERT}")).contains("Move it first"));
    life.step("the conversion", |_| println!("{}", run(first, CONVERT)));
    assert_eq!(starts(first), before + 1);
    let policy = "docker inspect --format '{{.HostConfig.RestartPolicy.Name}} {{.HostConfig.CgroupParent}}' $(docker ps -qf name=diary)";
    assert_eq!(run(first, policy), "always \n");
    life.moves_after_its_conversion();
    assert!(run(first, "! sfha protect --each").contains("Docker would only run on one node"));

    // The holder's package goes first, while the cluster works.
    let second = life.cluster.node(1);
    run(second, "dpkg --purge sfha");
    assert_eq!((running(second), running(first)), (ALL.to_owned(), String::new()));
}

/// Each cut comes at the first sight of a step.
#[test]
#[ignore = "needs the lab"]
fn a_power_cut_in_a_conversion_loses_nothing() {
    let life = Life::of_single_projects("convert-cut");
    let (first, second) = (life.cluster.node(0), life.cluster.node(1));
    run(first, &format!("sync; systemd-run --collect --quiet {CONVERT}"));
    for sign in ["! mountpoint --quiet /srv/shop", "test -e /var/lib/sfha/docker-moves"] {
        run(first, &format!("until {sign}; do sleep 0.02; done"));
        life.failure.set(life.failure.get().or(Some(Instant::now())));
        first.cut().unwrap();
        life.cluster.boot_after_power_cut(0).unwrap();
    }
    wait_for(first, "sfha status | grep 'docker: *active'");
    // As at any boot, a container without a restart policy has stayed down.
    life.step("the conversion", |_| drop(run(first, "docker start plain")));
    life.moves_after_its_conversion();

    // The holder's package goes last, when it has lost its quorum.
    for node in [first, life.witness(), second] {
        if node.index() == 1 {
            wait_for(node, "! test -e /run/sfha-docker");
        }
        run(node, "dpkg --purge sfha");
    }
    assert_eq!((running(second), running(first)), (ALL.to_owned(), String::new()));
}
