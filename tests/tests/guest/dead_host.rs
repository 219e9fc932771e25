//! A Proxmox host dies, with its node and its API: no device can confirm that the node is off, so its resources are
//! taken over once its watchdog must have reset it. Here `softdog` does not reboot, because the guest has to survive.

use std::time::{Duration, Instant};

use serde_json::Value;
use sfha_proto::fencing::{FencingHappened, FencingHistory, FencingProof};
use sfha_providers::proxmox::{Condition, Fake, Kind, TOKEN_ID, TOKEN_SECRET};
use sfha_tests::cluster::{CLUSTER, Cluster, MAX_WAIT, NOTED_UNIT, VIP, now};
use sfha_tests::lab::{Lab, LabOptions, wait_until};

use crate::watchdog::{DEVICE, attribute, host, timeout};

/// The environment variable with the number of rounds.
pub const ROUNDS: &str = "SFHA_DEAD_HOST_ROUNDS";

const WEB: &str = "web";
const CONFIG: &str = "/etc/sfha/config.yml";
const SECRET_FILE: &str = "/etc/sfha/proxmox.secret";

/// The node on the host that dies. Only it has the watchdog: the guest has one.
const VICTIM: usize = 0;

/// Three nodes: the first on pve1, the others on pve2.
pub struct Site {
    cluster: Cluster,
    fake: Fake,
    started: Instant,
}

impl Site {
    pub fn formed() -> Self {
        let started = Instant::now();
        host(&["modprobe", "softdog", "soft_noboot=1"]);
        let cluster = Cluster::on(Lab::up(&LabOptions::named("deadhost").nodes(3)).unwrap());
        // Without a mesh, which is slow under emulation and irrelevant here.
        let init = ["init", "--cluster", CLUSTER, "--profile", "wan"];
        let mut made: Value = cluster.ask(0, &init).unwrap();
        for node in 1..3 {
            if node > 1 {
                made = cluster.ask(0, &["mesh", "token"]).unwrap();
            }
            let token = made["token"].as_str().unwrap();
            cluster.join(node, token).unwrap();
        }
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();

        let ip = cluster.lab().client().ip();
        let start = move || {
            let mut fake = Fake::start_on((ip, 8006).into(), &["pve1", "pve2"])?;
            let second = fake.answer_at((ip, 8007).into(), "pve2")?;
            Ok((fake, second))
        };
        let (fake, second) = cluster.lab().client().within_network(start).unwrap();
        for (vmid, place) in [(101, "pve1"), (102, "pve2"), (103, "pve2")] {
            fake.add_guest(Kind::Qemu, vmid, place);
        }
        let site = Self { cluster, fake, started };
        site.configure(&second);
        site.reached("three nodes have a VIP, a service and two ways to be fenced");
        site
    }

    fn configure(&self, (url, fingerprint): &(String, String)) {
        let cluster = &self.cluster;
        cluster.install_noted().unwrap();
        for node in cluster.all() {
            cluster.node(node).write_file(SECRET_FILE, TOKEN_SECRET).unwrap();
            cluster.node(node).exec_ok(&["chmod", "600", SECRET_FILE]).unwrap();
        }
        let old = cluster.node(VICTIM).read_file(CONFIG).unwrap();
        let (first_url, first) = (self.fake.url(), self.fake.fingerprint());
        let new = format!(
            "vips: [{{name: {WEB}, ip: {VIP}/24}}]\n\
             services: [{{name: app, unit: {NOTED_UNIT}, stop_timeout: 2s, cut_off_timeout: 10s}}]\n\
             constraints: [{{type: colocation, resource: app, with: {WEB}}}]\n\
             stonith:\n  enabled: true\n  levels: [proxmox]\n  \
             proxmox:\n    api_urls: ['{first_url}', '{url}']\n    fingerprint: ['{first}', '{fingerprint}']\n    \
             token_id: {TOKEN_ID}\n    token_secret_file: {SECRET_FILE}\n  \
             watchdog: {{timeout: 12s}}\n  nodes:\n    \
             node1: {{type: qemu, vmid: 101, levels: [proxmox, watchdog]}}\n    \
             node2: {{type: qemu, vmid: 102}}\n    node3: {{type: qemu, vmid: 103}}\n  \
             safety: {{min_delay_between_fence: 0, max_fences_per_5min: 100}}\n"
        );
        cluster.node(VICTIM).write_file(CONFIG, &format!("{old}\n{new}")).unwrap();
        let _: Value = cluster.ask(VICTIM, &["reload"]).unwrap();
    }

    fn reached(&self, what: &str) {
        println!("[{:4} s] {what}", self.started.elapsed().as_secs());
    }

    /// The victim holds the VIP and the service, and the others rely on its watchdog.
    fn victim_holds_all(&self) {
        let cluster = &self.cluster;
        // A container only has the devices that are passed to it.
        let devices = format!("/proc/{}/root/dev", cluster.node(VICTIM).pid().unwrap());
        host(&["cp", "--archive", DEVICE, &devices]);
        wait_until("a watchdog that the others know", MAX_WAIT, || {
            let nodes = cluster.look(1).map(|status| status.fencing.nodes).unwrap_or_default();
            nodes.iter().any(|node| node.name == "node1" && node.watchdog_timeout_ms.is_some())
        })
        .unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()));
        assert_eq!(attribute("state"), "active");
        if cluster.wait_active(WEB, &cluster.all(), MAX_WAIT).unwrap() != VICTIM {
            let _: Value = cluster.ask(1, &["failover", "--to", "node1"]).unwrap();
        }
        self.served_by(&[VICTIM], &cluster.all());
    }

    /// Waits until one of these has the VIP and the service, for all nodes that are `up`.
    fn served_by(&self, nodes: &[usize], up: &[usize]) {
        let cluster = &self.cluster;
        let runs =
            |node: &usize| cluster.node(*node).exec_ok(&["systemctl", "is-active", NOTED_UNIT]).is_ok();
        wait_until("the VIP and the service", MAX_WAIT, || {
            cluster.active_on(WEB, up).is_some_and(|holder| nodes.contains(&holder) && runs(&holder))
        })
        .unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()));
    }

    pub fn the_host_dies(&self, round: usize) {
        let (cluster, rest) = (&self.cluster, [1, 2]);
        self.victim_holds_all();
        let watcher = cluster.lab().watch_address(VIP.parse().unwrap()).unwrap();
        assert_eq!(watcher.wait_one_holder(MAX_WAIT).unwrap(), VICTIM);
        self.fake.set_host("pve1", Condition::Dead);
        let (cut, cut_at) = (watcher.started().elapsed(), now());
        cluster.node(VICTIM).cut().unwrap();
        self.served_by(&rest, &rest);
        let vip = watcher.finish().unwrap().holdings[1].from - cut;
        let run = cluster.noted_runs(&[]).unwrap().into_iter().find(|run| run.from > cut_at).unwrap();
        let service = Duration::from_nanos(u64::try_from(run.from - cut_at).unwrap());
        assert!(vip.min(service) >= timeout(), "{vip:?}, {service:?}: the node may still have run");
        let history: FencingHistory = cluster.ask(1, &["stonith", "history"]).unwrap();
        let last = history.entries.iter().rfind(|entry| entry.what == FencingHappened::Fenced).unwrap();
        assert_eq!((last.node.as_str(), last.proof), ("node1", Some(FencingProof::Watchdog)), "{history:#?}");
        self.reached(&format!(
            "round {round}: VIP {vip:.2?} and service {service:.2?} after the host's death"
        ));

        self.fake.set_host("pve1", Condition::Up);
        cluster.boot_operational(VICTIM, MAX_WAIT).unwrap();
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    }
}

/// From the environment; 1 by default.
pub fn rounds() -> usize {
    std::env::var(ROUNDS).ok().and_then(|text| text.parse().ok()).unwrap_or(1)
}
