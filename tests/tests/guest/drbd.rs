//! The recipes with DRBD: what a client has written is there after a move, a power cut, and a break of DRBD's link.

use std::fs::{self, File};
use std::io::Write as _;
use std::time::Instant;

use serde_json::Value;
use sfha_proto::mesh::TokenMade;
use sfha_proto::status::ServiceState;
use sfha_providers::proxmox::Fake;
use sfha_tests::cluster::{CLUSTER, Cluster, MAX_WAIT};
use sfha_tests::lab::{Lab, LabOptions, Node, wait_for, wait_until};
use sfha_tests::recipe::{follow, on_each};

use crate::watchdog::host;

/// The guest may not see the project's folder.
const PAGE: &str = include_str!("../../../docs/fr/recettes.md");

/// An empty file system, without copying an empty disk first.
const FORMAT: &str = "drbdadm wait-connect data; drbdadm new-current-uuid --clear-bitmap data
    drbdadm primary data; mkfs.ext4 -q -E nodiscard /dev/drbd0; drbdadm secondary data";

/// The packages are installed, and apt takes long to find that out under emulation. Their generators add dependencies
/// between the units of the recipes. Nodes have no runlevels in which an init script could be disabled.
const PACKAGES: &str = "ln -s /bin/true /usr/local/bin/apt
    cd /etc/systemd; rm ../init.d/postgresql system/postgresql.service system-generators/postgresql-* system-generators/nfs-* system-generators/rpc-*";

const OPEN_POSTGRESQL: &str = "cd /etc/postgresql/15/main
    echo \"listen_addresses = '*'\" >>postgresql.conf; echo 'host all all 192.0.2.0/24 trust' >>pg_hba.conf";

/// The kernel calls one program for all nodes, with an event and a resource. Each resource has a script behind it.
const HELPER: &str = "#!/bin/sh\n[ \"$1\" != fence-peer ] || exec sh \"/run/fence-peer-$2\"\n";

const BREAK_LINK: &str = "table ip drbd { chain input { type filter hook input priority 0; tcp dport 7701-7702 drop; \
    tcp sport 7701-7702 drop; }; }";

/// The node's side of the resource, as the kernel knows it.
fn resource(node: &Node) -> String {
    format!("data{}", node.index() + 1)
}

fn on_lost_peer(node: &Node, script: &str) {
    fs::write(format!("/run/fence-peer-{}", resource(node)), script).unwrap();
}

/// Boots a node, and brings up its side of the resource with the lines of the page.
fn boot(node: &Node) -> anyhow::Result<()> {
    let lines = PAGE.split("```").find(|block| block.contains("fence-peer \"")).unwrap_or_default();
    let number = (node.index() + 1).to_string();
    node.boot()?;
    on_lost_peer(node, &format!("exec nsenter -t {} -a drbdadm fence-peer data", node.pid()?));
    node.write_file("/root/drbd.sh", include_str!("drbd.sh"))?;
    node.exec_ok(&["sh", "/root/drbd.sh", &number, lines])?;
    node.sh(&format!("ip addr replace 192.0.2.{number}/24 dev eth0")).map(drop)
}

/// Two nodes with fencing and a DRBD resource.
struct Pair {
    cluster: Cluster,
    started: Instant,
    fencing: Fake,
}

impl Pair {
    fn formed(name: &str) -> Self {
        let started = Instant::now();
        host(&["modprobe", "brd", "rd_nr=3", "rd_size=163840"]);
        fs::write("/run/drbd-helper", HELPER).unwrap();
        host(&["chmod", "755", "/run/drbd-helper"]);
        host(&["modprobe", "drbd", "usermode_helper=/run/drbd-helper"]);
        let cluster = Cluster::on(Lab::up(&LabOptions::named(name).nodes(2).switched_off()).unwrap());
        let prepare = |node: &Node| {
            let network = node.disk().join("root/guest-network");
            File::create(&network)?;
            host(&["mount", "--bind", "/proc/1/ns/net", network.to_str().unwrap()]);
            boot(node)
        };
        on_each(cluster.lab().nodes(), prepare).unwrap();
        cluster.node(0).sh(FORMAT).unwrap();
        let init = ["init", "--cluster", CLUSTER, "--profile", "wan"];
        let made: TokenMade = cluster.ask(0, &init).unwrap();
        cluster.join(1, &made.token).unwrap();
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
        let safety = "{fence_delay_on_node_left: 1s, head_start: 1s, min_delay_between_fence: 1s}";
        let fencing = cluster.fence_by_stand_in(safety).unwrap();
        cluster.lab().client().exec_ok(&["ip", "addr", "add", "192.0.2.250/24", "dev", "eth0"]).unwrap();
        on_each(cluster.lab().nodes(), |node| node.sh(PACKAGES).map(drop)).unwrap();
        follow(&cluster, PAGE, "Un disque répliqué par DRBD").unwrap();
        let pair = Self { cluster, started, fencing };
        pair.reached("two nodes share a disk");
        pair
    }

    fn reached(&self, what: &str) {
        println!("[{:4} s] {what}", self.started.elapsed().as_secs());
    }

    /// Waits until the service is active on one of these nodes, and returns which.
    fn active_on(&self, name: &str, nodes: &[usize]) -> usize {
        let services = || self.cluster.look(nodes[0]).map(|status| status.services);
        let holder = || {
            let service =
                services()?.into_iter().find(|it| it.name == name && it.state == ServiceState::Active)?;
            let holder = self.cluster.lab().find_node(&service.holder?).ok()?.index();
            nodes.contains(&holder).then_some(holder)
        };
        wait_for(name, MAX_WAIT, holder).unwrap_or_else(|error| panic!("{error:#}\n{:#?}", services()))
    }

    /// Has a client write 1, then 2 after a move, and 3 after a power cut.
    fn write_through_faults(&self, name: &str, mut write: impl FnMut(u8)) {
        let first = self.active_on(name, &[0, 1]);
        write(1);
        self.reached("it serves");
        let _: Value = self.cluster.ask(0, &["failover", name]).unwrap();
        let second = self.active_on(name, &[1 - first]);
        write(2);
        self.reached("it serves after a move");
        self.cluster.check_journals(&[0, 1]).unwrap();
        // The kernel outlives the node, and would replicate a clean unmount, or wait for ever with its writes.
        on_lost_peer(self.cluster.node(second), "exit 7");
        let end = |node: usize| format!("ipv4:127.0.0.1:770{}", node + 1);
        host(&["drbdsetup", "disconnect", &end(second), &end(first), "--force"]);
        self.cluster.node(second).cut().unwrap();
        self.active_on(name, &[first]);
        write(3);
        self.reached("it serves after a power cut");
    }
}

pub fn a_stale_disk_is_not_promoted() {
    let pair = Pair::formed("link");
    let cluster = &pair.cluster;
    let _: Value = cluster.ask(0, &["service", "add", "drbd", "drbd-data.service"]).unwrap();
    let first = pair.active_on("drbd", &[0, 1]);
    let (primary, other) = (cluster.node(first), cluster.node(1 - first));
    let write = |node: &Node, block: u8| {
        let dd = format!("echo {block} | dd of=/dev/drbd0 bs=4k seek={block} conv=sync,fsync oflag=direct");
        node.exec_with_input(4 * MAX_WAIT, &["sh", "-c", &dd], "").unwrap().ok().unwrap();
    };
    let machine = other.clone();
    let switch = move |on: bool| if on || !machine.is_running() { Ok(()) } else { machine.cut() };
    pair.fencing
        .on_power(if first == 0 { 102 } else { 101 }, move |on| switch(on).map_err(|it| it.to_string()));

    host(&["nft", BREAK_LINK]);
    write(primary, 0);
    assert!(!other.is_running(), "a write has succeeded that an UpToDate disk lacks");
    pair.reached("the other node is off");

    // The kernel outlives the node.
    host(&["drbdsetup", "down", &resource(other)]);
    boot(other).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    let refused = other.exec(&["drbdadm", "primary", "data"]).unwrap();
    assert!(refused.stderr.contains("Need access to UpToDate data"), "{refused:?}");
    pair.reached("its disk is refused after a boot");

    host(&["nft", "delete table ip drbd"]);
    let is_in_sync = || other.sh("drbdadm dstate data").unwrap().trim() == "UpToDate/UpToDate";
    wait_until("the resynchronisation", 4 * MAX_WAIT, is_in_sync).unwrap();
    pair.write_through_faults("drbd", |number| write(if number == 2 { other } else { primary }, number));
    let kept = primary.sh("dd if=/dev/drbd0 bs=4k count=4 iflag=direct | tr -d '\\0'").unwrap();
    assert_eq!(kept, "0\n1\n2\n3\n");
}

pub fn postgresql_keeps_its_rows() {
    let pair = Pair::formed("postgresql");
    on_each(pair.cluster.lab().nodes(), |node| node.sh(OPEN_POSTGRESQL).map(drop)).unwrap();
    follow(&pair.cluster, PAGE, "PostgreSQL, ses données sur DRBD").unwrap();
    let ask = |sql: &str| {
        let psql = "/usr/lib/postgresql/15/bin/psql";
        pair.cluster.lab().client().exec_ok(&[
            psql,
            "postgres://postgres@192.0.2.12?sslmode=disable",
            "-Atc",
            sql,
        ])
    };
    pair.write_through_faults("postgresql", |number| {
        wait_until("the end of the recovery", MAX_WAIT, || ask("select").is_ok()).unwrap();
        ask(&format!("create table if not exists kept (n int); insert into kept values ({number})")).unwrap();
    });
    assert_eq!(ask("select n from kept order by n").unwrap(), "1\n2\n3\n");
}

pub fn an_nfs_client_keeps_its_open_file() {
    host(&["modprobe", "--all", "nfsd", "nfsv4"]);
    let pair = Pair::formed("nfs");
    follow(&pair.cluster, PAGE, "NFS sur DRBD").unwrap();
    let server = pair.cluster.node(pair.active_on("nfs-server", &[0, 1]));
    server.sh("chmod 777 /srv/nfs").unwrap();
    let network = format!("--net=/run/netns/{}", pair.cluster.lab().client().netns());
    fs::create_dir("/tmp/nfs").unwrap();
    host(&["nsenter", &network, "mount", "-t", "nfs4", "192.0.2.13:/", "/tmp/nfs"]);
    let mut file = File::create("/tmp/nfs/kept").unwrap();
    pair.write_through_faults("nfs-server", |number| {
        writeln!(file, "{number}").unwrap();
        file.sync_all().unwrap();
    });
    drop(file);
    host(&["umount", "/tmp/nfs"]);
    assert_eq!(server.read_file("/srv/nfs/kept").unwrap(), "1\n2\n3\n");
}
