//! The recipes of the documentation, followed verbatim: files and commands on every node, `sfha` commands on one.
//!
//! The routers are in `routers`, the containers in `containers`. DRBD needs a kernel with its module: `guest/drbd.rs`.

use std::time::Duration;

use sfha_proto::status::ServiceState;
use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::database::patroni;
use sfha_tests::lab::{Node, wait_for, wait_until};
use sfha_tests::pages::root;
use sfha_tests::recipe;

/// The disk in the page, and its replacement in the lab.
const DISK: [(&str, &str); 2] = [("device=/dev/vg/data", "device=tmpfs"), ("fstype=ext4", "fstype=tmpfs")];

/// A backend for HAProxy, and the files that the recipe with a job assumes.
const SETUP: &str = r"
mkdir -p /srv/pages
echo a page >/srv/pages/index.html
printf '[Service]\nExecStart=/bin/busybox httpd -f -p 8080 -h /srv/pages\n' >/etc/systemd/system/pages.service
printf '#!/bin/sh\nexec sleep infinity\n' >/usr/local/bin/report
chmod 755 /usr/local/bin/report
systemctl daemon-reload
systemctl start pages
ip addr add 192.0.2.${HOSTNAME#node}/24 dev eth0
";

/// A unit of each type. The last three start `kind.service`.
const KINDS: &str = r"
cd /etc/systemd/system
printf '[Service]\nExecStart=/bin/sleep infinity\n' >kind@.service
printf '[Mount]\nWhat=tmpfs\nWhere=/srv/kind\nType=tmpfs\n' >srv-kind.mount
printf '[Unit]\nPartOf=kind.target\n[Service]\nExecStart=/bin/sleep infinity\n' >kind.service
printf '[Unit]\nWants=kind.service\n' >kind.target
printf '[Path]\nPathExists=/root/kind\n' >kind.path
printf '[Socket]\nListenDatagram=7007\n' >kind.socket
systemctl daemon-reload
";

pub fn on_all(cluster: &Cluster, work: impl Fn(&Node) + Sync) {
    let work = |node: &Node| {
        work(node);
        Ok(())
    };
    recipe::on_each(cluster.lab().nodes(), work).unwrap();
}

/// Follows the section of the page with this heading.
pub fn follow(cluster: &Cluster, heading: &str) {
    let page = std::fs::read_to_string(root().join(recipe::PAGE)).unwrap();
    let page = DISK.iter().fold(page, |page, (theirs, ours)| page.replace(theirs, ours));
    recipe::follow(cluster, &page, heading).unwrap();
}

fn runs(node: &Node, unit: &str) -> bool {
    node.exec(&["systemctl", "is-active", unit]).unwrap().success()
}

/// The holder of a service according to all nodes. Its units run there and on no other node.
pub fn holder(cluster: &Cluster, name: &str, units: &[&str]) -> usize {
    let held = || {
        let seen = |node| {
            let service = cluster.look(node)?.services.into_iter().find(|service| service.name == name)?;
            service.holder.filter(|_| service.state == ServiceState::Active)
        };
        let holder = cluster.lab().find_node(&seen(0)?).ok()?.index();
        let same = cluster.all().into_iter().all(|node| {
            let units_fit = units.iter().all(|unit| runs(cluster.node(node), unit) == (node == holder));
            seen(node) == seen(0) && units_fit
        });
        same.then_some(holder)
    };
    wait_for(&format!("{name} on one node"), MAX_WAIT, held)
        .unwrap_or_else(|error| panic!("{error:#}\n{}\n{:#?}", cluster.describe(), cluster.status(0)))
}

/// Moves a service, and returns where it is then.
pub fn moved(cluster: &Cluster, name: &str, units: &[&str]) -> usize {
    let before = holder(cluster, name, units);
    let _: serde_json::Value = cluster.ask(0, &["failover", name]).unwrap();
    let after = holder(cluster, name, units);
    assert_ne!(before, after, "{name}");
    after
}

pub fn remove(cluster: &Cluster, kind: &str, name: &str) {
    let _: serde_json::Value = cluster.ask(0, &[kind, "remove", name, "--yes"]).unwrap();
}

/// The page that a client on the network gets from this address.
pub fn page_at(cluster: &Cluster, address: &str) -> String {
    let ask = format!("exec 3<>/dev/tcp/{address}/80; printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3");
    cluster.lab().client().exec(&["timeout", "5", "bash", "-c", &ask]).unwrap().stdout
}

fn prepared(label: &str, nodes: usize) -> Cluster {
    let cluster = Cluster::formed(label, nodes).unwrap();
    cluster.lab().client().exec(&["ip", "addr", "add", "192.0.2.250/24", "dev", "eth0"]).unwrap();
    on_all(&cluster, |node| {
        node.exec_ok(&["bash", "-ec", SETUP]).unwrap();
    });
    cluster
}

#[test]
#[ignore = "needs the lab"]
fn servers_and_jobs_run_on_one_node_by_what_the_page_says() {
    let cluster = prepared("recipes", 2);

    follow(&cluster, "nginx avec son adresse");
    let node = moved(&cluster, "nginx", &["nginx"]);
    assert_eq!(cluster.wait_active("web", &cluster.all(), MAX_WAIT).unwrap(), node);
    assert!(page_at(&cluster, "192.0.2.10").contains("nginx"));
    remove(&cluster, "service", "nginx");

    follow(&cluster, "Derrière le répartiteur de charge d’Azure ou de Google Cloud");
    let node = moved(&cluster, "nginx", &["nginx"]);
    assert_eq!(holder(&cluster, "probe", &["probe"]), node);
    let answers = |node: usize| {
        let connect = format!("exec 3<>/dev/tcp/{}/61000", cluster.node(node).ip());
        cluster.lab().client().exec(&["timeout", "5", "bash", "-c", &connect]).unwrap().success()
    };
    wait_until("the probe's port", MAX_WAIT, || answers(node)).unwrap();
    assert!(answers(node) && !answers(1 - node));
    ["probe", "nginx"].into_iter().for_each(|name| remove(&cluster, "service", name));

    follow(&cluster, "HAProxy sur une adresse flottante");
    let node = moved(&cluster, "haproxy", &["haproxy"]);
    assert_eq!(cluster.wait_active("front", &cluster.all(), MAX_WAIT).unwrap(), node);
    wait_until("a page through HAProxy", MAX_WAIT, || page_at(&cluster, "192.0.2.11").contains("a page"))
        .unwrap();

    follow(&cluster, "Une tâche planifiée sur un seul nœud");
    let node = holder(&cluster, "report", &["report.timer"]);
    // The job never ends by itself. It is stopped when its timer moves.
    cluster.node(node).exec_ok(&["systemctl", "start", "--no-block", "report.service"]).unwrap();
    let job = || cluster.node(node).exec(&["systemctl", "is-active", "report.service"]).unwrap().stdout;
    wait_until("the job", MAX_WAIT, || job().trim() == "activating").unwrap();
    assert_ne!(moved(&cluster, "report", &["report.timer"]), node);
    assert_ne!(job().trim(), "activating");
    // A node that gets the timer back does not run the job that another node has run since. systemd could tell that it
    // was due from its stamp file, and from the last start of the timer.
    let due = cluster.node(node).sh("date -d '1 second' '+%F %T'").unwrap();
    let once = format!(
        "printf 'OnCalendar=\\nOnCalendar={}\\nAccuracySec=1ms\\nPersistent=true\\n' >>/etc/systemd/system/report.timer
        systemctl daemon-reload",
        due.trim()
    );
    on_all(&cluster, |node| drop(node.sh(&once).unwrap()));
    let stale =
        "mkdir -p /var/lib/systemd/timers; touch -d yesterday /var/lib/systemd/timers/stamp-report.timer";
    cluster.node(node).sh(stale).unwrap();
    let has_run = |node: usize| {
        !cluster
            .node(node)
            .sh("systemctl show report.timer --value -p LastTriggerUSec")
            .unwrap()
            .trim()
            .is_empty()
    };
    wait_until("the job on the other node", MAX_WAIT, || has_run(1 - node)).unwrap();
    assert_eq!(moved(&cluster, "report", &["report.timer"]), node);
    assert!(!has_run(node));

    follow(&cluster, "Un système de fichiers, ou toute autre ressource, avec un agent OCF");
    let node = moved(&cluster, "data", &[]);
    for other in cluster.all() {
        let mounted = cluster.node(other).exec(&["mountpoint", "-q", "/srv"]).unwrap().success();
        assert_eq!(mounted, other == node);
    }
    remove(&cluster, "service", "data");

    // The kinds of units in `services.md`.
    on_all(&cluster, |node| drop(node.sh(KINDS).unwrap()));
    for unit in ["kind@1.service", "srv-kind.mount", "kind.target", "kind.path", "kind.socket"] {
        let _: serde_json::Value = cluster.ask(0, &["service", "add", "kind", unit]).unwrap();
        let before = holder(&cluster, "kind", &[unit]);
        if ["kind.path", "kind.socket"].contains(&unit) {
            let ask = "touch /root/kind; echo >/dev/udp/127.0.0.1/7007 || true";
            cluster.node(before).exec_ok(&["bash", "-c", ask]).unwrap();
        }
        if ["kind.path", "kind.socket", "kind.target"].contains(&unit) {
            wait_until("what the unit starts", MAX_WAIT, || runs(cluster.node(before), "kind.service"))
                .unwrap();
        }
        moved(&cluster, "kind", &[unit]);
        assert!(!runs(cluster.node(before), "kind.service"), "{unit}");
        remove(&cluster, "service", "kind");
    }
    cluster.check_journals(&cluster.all()).unwrap();
    cluster.down().unwrap();
}

#[test]
#[ignore = "needs the lab"]
fn an_address_follows_the_primary_that_patroni_has_elected() {
    let cluster = Cluster::formed("patroni", 2).unwrap();
    let nodes = cluster.lab().nodes();
    on_all(&cluster, |node| {
        node.write_file(
            "/etc/patroni/config.yml",
            &patroni(node, nodes, "ttl: 20, loop_wait: 1, retry_timeout: 3"),
        )
        .unwrap();
        let address = format!("192.0.2.{}/24", node.index() + 1);
        node.exec_ok(&["ip", "addr", "add", &address, "dev", "eth0"]).unwrap();
        node.sh("mkdir -p /var/run/postgresql; chown postgres: /var/run/postgresql; systemctl start patroni")
            .unwrap();
    });
    follow(&cluster, "PostgreSQL avec Patroni");
    let is_primary = |node: &usize| {
        let ask =
            "exec 3<>/dev/tcp/127.0.0.1/8008; printf 'GET /primary HTTP/1.0\\r\\n\\r\\n' >&3; head -n 1 <&3";
        cluster
            .node(*node)
            .exec(&["timeout", "5", "bash", "-c", ask])
            .is_ok_and(|said| said.stdout.contains(" 200 "))
    };
    let follows = || {
        let primary = cluster.all().into_iter().find(is_primary)?;
        let holder = cluster.wait_active("primary", &cluster.all(), Duration::from_secs(1)).ok()?;
        (holder == primary).then_some(primary)
    };
    let first = wait_for("the address on the first primary", 2 * MAX_WAIT, follows).unwrap_or_else(|error| {
        panic!("{error:#}\n{}", cluster.node(0).journal(&["-u", "patroni", "-n", "30"]).unwrap())
    });
    // Refused until the other node has its copy of the data.
    let switch = "patronictl -c /etc/patroni/config.yml switchover --force";
    wait_until("the switchover", MAX_WAIT, || cluster.node(first).sh(switch).is_ok()).unwrap();
    wait_until("the address on the next primary", MAX_WAIT, || follows().is_some_and(|now| now != first))
        .unwrap();
    cluster.down().unwrap();
}
