//! Containers with Debian's Docker, Compose and Podman, set up by the page. There is no registry: an image of busybox
//! has the name of the page's.

use std::time::Duration;

use sfha_proto::readiness::Obstacle;
use sfha_tests::cluster::{Cluster, MAX_WAIT, UnixSignal, install_in, now};
use sfha_tests::lab::{Debian, Node, wait_until};
use sfha_tests::pages::root;
use sfha_tests::recipe;

use crate::common::{diagnosis, lab_of, stays};
use crate::guard::{heartbeats, ran_on};
use crate::recipes::{holder, moved, on_all, page_at, remove};

pub const IMAGE: &str = "docker.io/library/nginx";

/// The image's program serves a page. If it has the node's `/root`, it also logs heartbeats and ignores signals.
const FILES: &str = r#"
mkdir -p /image/bin /image/www /srv/wiki /etc/docker /etc/containers; cd /image
cp /bin/busybox /bin/date bin/; ln -s busybox bin/sh; echo a page >www/index.html
for library in $(ldd /bin/date /bin/busybox 2>/dev/null | grep -o '/[^ :]*\.so[^ ]*'); do cp --parents "$library" .; done
cat >serve <<'END'
[ -d /node ] || exec busybox httpd -f -h /www
trap '' TERM
busybox httpd -h /www
while :; do /bin/date +%s%N >>/node/beats.log; busybox sleep 0.02; done
END
echo '{"storage-driver": "vfs"}' >/etc/docker/daemon.json
printf '[storage]\ndriver="vfs"\nrunroot="/run/containers"\ngraphroot="/var/lib/containers"\n' >/etc/containers/storage.conf
printf '[containers]\npids_limit=0\ndefault_ulimits=["nofile=1024:1024","nproc=1024:1024"]\n[engine]\nruntime="runc"\n' \
    >/etc/containers/containers.conf
printf '[Unit]\nBefore=sfha.service\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=ip addr add 192.0.2.%s/24 dev eth0\n[Install]\nWantedBy=sfha.service\n' \
    "$(hostname | tr -dc 0-9)" >/etc/systemd/system/network-of-page.service
systemctl enable --now --quiet network-of-page
"#;

/// Added to the page's project.
const WRITES: &str = "    volumes: [\"/root:/node\"]\n    stop_grace_period: 1s\n";

pub fn import(node: &Node, engine: &str) {
    node.sh(&format!(
        "tar -C /image -c . | /usr/bin/{engine} import --change 'CMD /bin/sh /serve' - {IMAGE}"
    ))
    .unwrap();
}

/// Copies the container image to another node. The copy has the same ID, which a second import would not.
fn copy_image(from: &Node, to: &Node, engine: &str) {
    let archive = from.sh(&format!("/usr/bin/{engine} save {IMAGE} | base64")).unwrap();
    to.write_file("/root/image", &archive).unwrap();
    to.sh(&format!("base64 -d /root/image | /usr/bin/{engine} load")).unwrap();
}

/// The lab has its own way to packages and images.
pub fn follow(cluster: &Cluster, heading: &str) {
    let page = std::fs::read_to_string(root().join("docs/fr/conteneurs.md")).unwrap();
    let needs_network =
        |line: &&str| ["apt install ", "docker pull ", "podman pull "].iter().any(|it| line.starts_with(it));
    let page: Vec<&str> = page.lines().filter(|line| !needs_network(line)).collect();
    let page = page.join("\n").replace("    restart: always\n", &format!("    restart: always\n{WRITES}"));
    recipe::follow(cluster, &page, heading).unwrap();
}

/// The first two nodes have the packages. A third one only votes.
pub fn prepared(debian: Debian, label: &str, nodes: usize, engine: &str, packages: &[&str]) -> Cluster {
    prepared_in(Cluster::formed_in(lab_of(debian, label).nodes(nodes)).unwrap(), debian, engine, packages)
}

pub fn prepared_in(cluster: Cluster, debian: Debian, engine: &str, packages: &[&str]) -> Cluster {
    cluster.lab().client().exec_ok(&["ip", "addr", "add", "192.0.2.250/24", "dev", "eth0"]).unwrap();
    on_all(&cluster, |node| drop(node.sh(FILES).unwrap()));
    // One after the other, so that the cluster keeps some processor time.
    for node in &cluster.lab().nodes()[..2] {
        if debian == Debian::Bookworm {
            packages.iter().for_each(|package| install_in(node, package).unwrap());
        }
        if engine == "docker" {
            // systemctl fails on an init script whose links the lab has removed.
            node.sh("rm -f /etc/init.d/docker; systemctl enable --now docker").unwrap();
        }
        if node.index() == 0 { import(node, engine) } else { copy_image(cluster.node(0), node, engine) }
    }
    cluster
}

pub fn containers(node: &Node, engine: &str) -> usize {
    let names = node.sh(&format!("/usr/bin/{engine} ps --format '{{{{.Names}}}}'")).unwrap();
    names.lines().filter(|it| !it.starts_with("sfha-keeps-volumes")).count()
}

/// Waits until the first two nodes agree on what that node lacks for `wiki`.
pub fn wait_lack(cluster: &Cluster, node: usize, wanted: Option<Obstacle>) {
    let lack = |asked| {
        let wiki = cluster.look(asked)?.services.into_iter().find(|it| it.name == "wiki")?;
        Some(
            wiki.not_ready.iter().find(|it| it.node == cluster.node(node).name()).map(|it| it.reason.clone()),
        )
    };
    wait_until(&format!("{wanted:?}"), MAX_WAIT, || {
        (0..2).all(|asked| lack(asked).as_ref() == Some(&wanted))
    })
    .unwrap_or_else(|error| panic!("{error:#}\n{:#?}", cluster.status(0)));
}

pub fn wait_writes(cluster: &Cluster, node: usize) {
    let since = now();
    let writes = || heartbeats(cluster).last().is_some_and(|(at, on)| *at > since && *on == node);
    wait_until("the container's writes", MAX_WAIT, writes)
        .unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()));
}

fn print_gap(cluster: &Cluster, fault: &str, since: u128, next: usize) {
    let first = heartbeats(cluster).into_iter().find(|(at, on)| *at > since && *on == next).unwrap().0;
    println!("{fault}: writes again after {} ms", (first - since) / 1_000_000);
}

#[test]
#[ignore = "needs the lab"]
fn a_compose_project_never_writes_on_two_nodes() {
    check_compose(Debian::Bookworm);
}

#[test]
#[ignore = "needs the lab"]
fn a_compose_project_on_debian_13() {
    check_compose(Debian::Trixie);
}

fn check_compose(debian: Debian) {
    let cluster = prepared(debian, "compose", 3, "docker", &["docker.io", "docker-compose"]);
    follow(&cluster, "Un projet Compose");
    let first = holder(&cluster, "wiki", &[]);
    let second = 1 - first;
    wait_writes(&cluster, first);
    assert!(page_at(&cluster, "192.0.2.10").contains("a page"));
    wait_lack(&cluster, 2, Some(Obstacle::NoDocker));

    wait_lack(&cluster, second, Some(Obstacle::LocalData));
    let said = cluster.sfha(2, &["status", "--wait", "30s", "--lang", "en"]).unwrap().ok().unwrap();
    assert!(said.contains("would leave behind /root") && !said.contains("All OK"), "{said}");
    cluster
        .node(0)
        .sh("sed -i 's/^\\( *\\)folder: .*/&\\n\\1local_data: true/' /etc/sfha/config.yml; sfha reload")
        .unwrap();
    wait_lack(&cluster, second, None);

    cluster.node(second).sh(&format!("/usr/bin/docker rmi {IMAGE}")).unwrap();
    wait_lack(&cluster, second, Some(Obstacle::NoImage));
    import(cluster.node(second), "docker");
    wait_lack(&cluster, second, None);
    cluster.node(second).write_file("/image/newer", "").unwrap();
    import(cluster.node(second), "docker");
    wait_lack(&cluster, second, Some(Obstacle::OtherImage));
    copy_image(cluster.node(first), cluster.node(second), "docker");
    wait_lack(&cluster, second, None);

    // Cut off while Docker hangs.
    let docker =
        |signal: &str| cluster.node(first).sh(&format!("pkill -{signal} -x 'dockerd|containerd'")).unwrap();
    docker("STOP");
    let since = now();
    cluster.node(first).unplug().unwrap();
    wait_writes(&cluster, second);
    print_gap(&cluster, "cut off", since, second);
    docker("CONT");
    cluster.node(first).plug().unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    wait_lack(&cluster, first, None);
    assert_eq!(ran_on(&cluster), [first, second]);

    // Docker does not bring it back after a power cut, although the file says `restart: always`.
    let since = now();
    cluster.node(second).cut().unwrap();
    wait_writes(&cluster, first);
    print_gap(&cluster, "power cut", since, first);
    cluster.boot_operational(second, MAX_WAIT).unwrap();
    wait_lack(&cluster, second, None);
    assert_eq!(containers(cluster.node(second), "docker"), 0);

    assert_eq!(moved(&cluster, "wiki", &[]), second);
    wait_writes(&cluster, second);
    assert_eq!(ran_on(&cluster), [first, second, first, second]);

    // The container of a service that has left the file is removed.
    cluster
        .node(second)
        .sh("sed -i 's/^  web:/  site:/' /srv/wiki/compose.yaml; sfha service restart wiki")
        .unwrap();
    let names = || cluster.node(second).sh("/usr/bin/docker ps --all --format '{{.Names}}'").unwrap();
    wait_until("the renamed service", MAX_WAIT, || names().contains("site") && !names().contains("web"))
        .unwrap();
    wait_writes(&cluster, holder(&cluster, "wiki", &[]));

    // A container that dies is started again.
    let process = "/usr/bin/docker inspect --format '{{.State.Pid}}' $(/usr/bin/docker ps --quiet)";
    cluster.node(second).sh(&format!("kill -KILL $({process})")).unwrap();
    wait_writes(&cluster, second);

    // A project that runs without sfha is stopped before sfha starts it anywhere.
    remove(&cluster, "service", "wiki");
    wait_until("the stop", MAX_WAIT, || containers(cluster.node(second), "docker") == 0).unwrap();
    cluster.node(first).sh("cd /srv/wiki; docker-compose up --detach").unwrap();
    wait_writes(&cluster, first);
    // Another project, which Compose calls `wiki`, too.
    let other = cluster.node(second);
    let project =
        |service: &str| format!("services: {{{service}: {{image: {IMAGE}, stop_grace_period: 0s}}}}");
    other.write_file("/srv/mail/wiki/compose.yaml", &project("mail")).unwrap();
    other.sh("cd /srv/mail/wiki; docker-compose up --detach; chmod 777 /srv/wiki").unwrap();
    let add = ["service", "add", "wiki", "compose:/srv/wiki", "--only", &other.name(), "--lang", "en"];
    let added = cluster.sfha(second, &add).unwrap();
    let warnings = ["wait for that node after a failure: /root", "other than root can change /srv/wiki"];
    assert!(added.success() && warnings.iter().all(|it| added.stderr.contains(it)), "{added:#?}");
    wait_writes(&cluster, second);
    stays("the project", Duration::from_secs(1), || ran_on(&cluster) == [first, second].repeat(3));
    assert_eq!(containers(other, "docker"), 2);
    assert_eq!(diagnosis(&cluster, second, "program-"), ["program-open"]);

    other.write_file("/srv/shop/wiki/compose.yaml", &project("mail")).unwrap();
    let refused =
        cluster.sfha(second, &["service", "add", "shop", "compose:/srv/shop/wiki", "--json"]).unwrap();
    assert_eq!(refused.json().unwrap()["error"]["details"]["path"], "/srv/mail/wiki");
}

/// The client dies, and its container keeps running: the unit has to remove it before it starts another.
fn survives_its_client(cluster: &Cluster, engine: &str) {
    let node = moved(cluster, "shop", &["shop"]);
    let client = cluster.unit_pid(node, "shop.service").unwrap();
    cluster.signal(node, "shop.service", UnixSignal::SIGKILL).unwrap();
    wait_until("another client", MAX_WAIT, || {
        cluster.unit_pid(node, "shop.service").is_ok_and(|now| now != client)
    })
    .unwrap();
    let node = holder(cluster, "shop", &["shop"]);
    wait_until("the page", MAX_WAIT, || page_at(cluster, "192.0.2.11").contains("a page")).unwrap();
    assert_eq!([node, 1 - node].map(|node| containers(cluster.node(node), engine)), [1, 0]);
}

#[test]
#[ignore = "needs the lab"]
fn a_docker_container_runs_on_one_node() {
    check_docker(Debian::Bookworm);
}

#[test]
#[ignore = "needs the lab"]
fn a_docker_container_on_debian_13() {
    check_docker(Debian::Trixie);
}

fn check_docker(debian: Debian) {
    let cluster = prepared(debian, "docker", 2, "docker", &["docker.io"]);
    follow(&cluster, "Un conteneur avec Docker");
    survives_its_client(&cluster, "docker");

    // With Docker itself as the service, the containers are outside of the unit.
    remove(&cluster, "service", "shop");
    cluster.node(0).sh("sfha service add engine docker.service --only node1").unwrap();
    let node = holder(&cluster, "engine", &[]);
    assert_eq!(diagnosis(&cluster, node, "service-guard"), [""; 0]);
    assert_eq!(diagnosis(&cluster, node, "service-unguarded"), ["service-unguarded"]);

    // With `live-restore`, they outlive its stop.
    let run = |script: &str| cluster.node(node).sh(&format!("export SFHA_LANG=en; {script}")).unwrap();
    run(r#"sed -i 's/^{/{"live-restore": true,/' /etc/docker/daemon.json; systemctl reload docker"#);
    let lives = "/usr/bin/docker info --format '{{.LiveRestoreEnabled}}'";
    wait_until("the new setting", MAX_WAIT, || run(lives).trim() == "true").unwrap();
    let start = format!("/usr/bin/docker run --detach --name left {IMAGE} >/dev/null");
    let left = run(&format!("{start}; /usr/bin/docker inspect --format '{{{{.State.Pid}}}}' left"));
    let left: u32 = left.trim().parse().unwrap();
    run(
        "sed -i 's/^\\( *\\)unit: docker.service/&\\n\\1stop_timeout: 3s/' /etc/sfha/config.yml; sfha reload",
    );
    run("sfha service stop engine --yes || true");
    let remains = || cluster.status(node).unwrap().services.remove(0).remains;
    wait_until("a failed stop", 3 * MAX_WAIT, || {
        remains().values().any(|it| it.processes.iter().any(|it| it.pid == left))
    })
    .unwrap();
    run(&format!("kill -KILL {left}"));
    wait_until("the proof of the stop", 3 * MAX_WAIT, || remains().is_empty()).unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn a_podman_container_is_covered_by_the_guard_and_starts_after_a_power_cut() {
    check_podman(Debian::Bookworm);
}

#[test]
#[ignore = "needs the lab"]
fn a_podman_container_on_debian_13() {
    check_podman(Debian::Trixie);
}

fn check_podman(debian: Debian) {
    let cluster = prepared(debian, "podman", 2, "podman", &["podman", "runc"]);
    follow(&cluster, "Un conteneur avec Podman");
    survives_its_client(&cluster, "podman");
    let node = holder(&cluster, "shop", &["shop"]);
    crate::guard::covered(&cluster, node, "shop");

    // The container's name is still in use then.
    cluster.node(node).cut().unwrap();
    cluster.boot_operational(node, MAX_WAIT).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    if holder(&cluster, "shop", &["shop"]) != node {
        moved(&cluster, "shop", &["shop"]);
    }
    wait_until("the page", MAX_WAIT, || page_at(&cluster, "192.0.2.11").contains("a page")).unwrap();
}
