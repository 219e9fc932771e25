//! The recipes with DRBD: what a client has written is there after a move and after a power cut.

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

/// Two nodes with fencing and a DRBD resource.
struct Pair {
    cluster: Cluster,
    started: Instant,
    _fencing: Fake,
}

impl Pair {
    fn formed(name: &str) -> Self {
        let started = Instant::now();
        host(&["modprobe", "brd", "rd_nr=3", "rd_size=163840"]);
        host(&["modprobe", "drbd", "usermode_helper=/bin/true"]);
        let cluster = Cluster::on(Lab::up(&LabOptions::named(name).nodes(2).switched_off()).unwrap());
        let prepare = |node: &Node| {
            let network = node.disk().join("root/guest-network");
            File::create(&network)?;
            host(&["mount", "--bind", "/proc/1/ns/net", network.to_str().unwrap()]);
            node.boot()?;
            node.write_file("/root/drbd.sh", include_str!("drbd.sh"))?;
            node.sh(&format!("sh /root/drbd.sh {}", node.index() + 1))?;
            node.sh(&format!("ip addr add 192.0.2.{}/24 dev eth0", node.index() + 1)).map(drop)
        };
        on_each(cluster.lab().nodes(), prepare).unwrap();
        cluster.node(0).sh(FORMAT).unwrap();
        let init = ["init", "--cluster", CLUSTER, "--profile", "wan"];
        let made: TokenMade = cluster.ask(0, &init).unwrap();
        cluster.join(1, &made.token).unwrap();
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
        let fencing = cluster.fence_by_stand_in("{fence_delay_on_node_left: 1s, head_start: 1s}").unwrap();
        cluster.lab().client().exec_ok(&["ip", "addr", "add", "192.0.2.250/24", "dev", "eth0"]).unwrap();
        on_each(cluster.lab().nodes(), |node| node.sh(PACKAGES).map(drop)).unwrap();
        follow(&cluster, PAGE, "Un disque répliqué par DRBD").unwrap();
        let pair = Self { cluster, started, _fencing: fencing };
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
        // The kernel outlives the node, and would replicate a clean unmount.
        let end = |node: usize| format!("ipv4:127.0.0.1:770{}", node + 1);
        host(&["drbdsetup", "disconnect", &end(second), &end(first), "--force"]);
        self.cluster.node(second).cut().unwrap();
        self.active_on(name, &[first]);
        write(3);
        self.reached("it serves after a power cut");
    }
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
