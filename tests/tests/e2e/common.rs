//! Shared helpers.

use std::net::IpAddr;
use std::thread;
use std::time::Duration;

use sfha_tests::cluster::{Cluster, MAX_WAIT, VIP};
use sfha_tests::lab::{
    AddressWatcher, Debian, Endpoint, LabOptions, Node, ProbeReport, Prober, WatchReport,
    debian_13_with_services, wait_until,
};

/// Longest interruption after a power cut. Detection, takeover delay and announcement take 1.4 s, and 2.3 s more if the
/// members agree before Corosync reports quorum. `sfha-bench` checks the real target.
pub const CUT_LIMIT: Duration = Duration::from_secs(5);

/// Longest time for which a holder may be without the VIP when a ring breaks while nodes meet (docs/decisions/0016).
const RING_BREAK_LIMIT: Duration = Duration::from_millis(300);

/// The name of the VIP of most tests.
pub const WEB: &str = "web";

pub fn vip() -> IpAddr {
    VIP.parse().unwrap()
}

/// A formed cluster with one VIP, which is watched from before it is added.
pub struct Watched {
    pub cluster: Cluster,
    pub watcher: AddressWatcher,
    pub prober: Prober,
}

impl Watched {
    pub fn new(label: &str, nodes: usize) -> Self {
        Self::over(Cluster::formed(label, nodes).unwrap_or_else(|error| panic!("{error:#}")))
    }

    /// Adds the VIP to a cluster that has none, and watches it.
    pub fn over(cluster: Cluster) -> Self {
        let watcher = cluster.lab().watch_address(vip()).unwrap();
        let prober = cluster.lab().client().probe(vip()).unwrap();
        cluster.vip_add(cluster.all().len() - 1, WEB, VIP).unwrap();
        prober.wait_answered(MAX_WAIT).unwrap();
        cluster.wait_active(WEB, &cluster.all(), MAX_WAIT).unwrap();
        Self { cluster, watcher, prober }
    }

    /// The node that has the address now.
    pub fn holder(&self) -> usize {
        self.watcher.wait_one_holder(MAX_WAIT).unwrap()
    }

    /// All nodes but one.
    pub fn others(&self, node: usize) -> Vec<usize> {
        self.cluster.all().into_iter().filter(|other| *other != node).collect()
    }

    /// Waits until all of these nodes report one of them as the holder, and the client reaches the VIP there.
    pub fn served_by_one_of(&self, nodes: &[usize]) -> usize {
        let holder = self.cluster.wait_active(WEB, nodes, MAX_WAIT).unwrap();
        self.watcher.wait_holders(&[holder], MAX_WAIT).unwrap_or_else(|error| {
            panic!("{error:#}\n{}", self.cluster.describe());
        });
        self.prober.wait_answered_again(MAX_WAIT).unwrap();
        assert_eq!(self.prober.report().last_node(), Some(holder));
        holder
    }

    /// Waits until all nodes are in sync, and the holder keeps the VIP for a while.
    pub fn settled_on(&self, holder: usize) {
        self.cluster.wait_in_step(&self.cluster.all(), MAX_WAIT).unwrap();
        self.watcher.wait_holders(&[holder], RING_BREAK_LIMIT).unwrap();
        let before = self.watcher.report().holdings.len();
        stays("the holder", Duration::from_secs(2), || self.watcher.holders() == [holder]);
        assert_eq!(self.watcher.report().holdings.len(), before, "nothing moves any more");
        assert_eq!(self.cluster.wait_active(WEB, &self.cluster.all(), MAX_WAIT).unwrap(), holder);
    }

    /// Fails if two nodes ever had the address at once.
    pub fn never_two_holders(&self) {
        let report = self.watcher.report();
        assert_eq!(
            report.two_holders,
            Duration::ZERO,
            "two holders: {report:#?}\n{}",
            self.cluster.describe()
        );
    }

    /// Two nodes cannot reach each other, but both reach all others, including `between`. Corosync cannot put them all
    /// in one ring: it leaves some without a ring for seconds, and keeps reporting their last one.
    pub fn survives_a_partial_cut(&self, between: usize) {
        let cluster = &self.cluster;
        let others = self.others(between);
        let (one, other) = (Endpoint::Node(others[0]), Endpoint::Node(others[1]));
        cluster.lab().block(one, other).unwrap();
        thread::sleep(Duration::from_secs(6));
        cluster.lab().heal().unwrap();
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
        self.settled_on(self.served_by_one_of(&cluster.all()));
        self.never_two_holders();
    }

    /// Repeats the partial cut this many times, then until a node was notified that it has no ring, eight times at
    /// most. Corosync forms the same ring for the same cut, so each cut is elsewhere; the first has the holder between
    /// its ends.
    pub fn survives_partial_cuts(&self, times: usize) {
        let (first, mut cuts) = (self.holder(), 0);
        while cuts < times || (cuts < 8 && !self.a_node_got_a_ring_notice()) {
            self.survives_a_partial_cut((first + cuts) % self.cluster.all().len());
            cuts += 1;
        }
    }

    fn a_node_got_a_ring_notice(&self) -> bool {
        let told = |node: &usize| {
            let log = self.cluster.node(*node).journal(&["-u", "sfha.service", "-o", "cat"]).unwrap();
            log.contains("others have quorum without this node")
        };
        self.cluster.all().iter().any(told)
    }

    /// The longest interruption that ended after this time of the prober.
    pub fn gap_since(&self, moment: Duration) -> Duration {
        let silences = self.prober.report().silences;
        let after = silences.iter().filter(|silence| silence.from + silence.length > moment);
        after.map(|silence| silence.length).max().unwrap_or_default()
    }

    /// Ends the observation.
    pub fn finish(self) -> (Cluster, WatchReport, ProbeReport) {
        self.never_two_holders();
        (self.cluster, self.watcher.finish().unwrap(), self.prober.finish().unwrap())
    }
}

/// Appends to a node's `config.yml` and reloads it.
pub fn configure(cluster: &Cluster, node: usize, what: &str) {
    let path = "/etc/sfha/config.yml";
    let old = cluster.node(node).read_file(path).unwrap();
    cluster.node(node).write_file(path, &format!("{old}\n{what}")).unwrap();
    let done: sfha_proto::config::Reloaded = cluster.ask(node, &["reload"]).unwrap();
    assert!(!done.changes.is_empty());
}

/// Number of rounds: the environment variable `name`, or a small default.
pub fn rounds(name: &str, few: usize) -> usize {
    std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(few)
}

/// Checks that a condition stays true for this long.
pub fn stays(what: &str, time: Duration, condition: impl Fn() -> bool) {
    let broke = wait_until(what, time, || !condition());
    assert!(broke.is_err(), "{what} did not stay");
}

/// Adds a removed node again, and returns the primary once all copies are in sync. `members` lists the nodes as the
/// status does, in the order of their joins.
pub fn rejoin(cluster: &Cluster, members: &mut [usize], node: usize) -> usize {
    let has_left = || cluster.node(node).sh("test ! -e /etc/sfha/config.yml").is_ok();
    wait_until("its end", 2 * MAX_WAIT, has_left).unwrap();
    members.sort_by_key(|it| *it == node);
    cluster.join(node, &cluster.token(members[0]).unwrap().token).unwrap();
    sfha_tests::database::wait_in_sync(cluster, members).unwrap()
}

/// Drops a node's incoming and outgoing packets for this UDP port, until [`unblock`].
pub fn block(node: &Node, port: u16) {
    let rules = format!(
        "table inet sfhatest {{
           chain in {{ type filter hook input priority 0; udp dport {port} drop; }}
           chain out {{ type filter hook output priority 0; udp dport {port} drop; }}
         }}"
    );
    let file = "/root/block.nft";
    node.write_file(file, &rules).unwrap();
    node.exec_ok(&["nft", "-f", file]).unwrap();
}

/// Ends every [`block`].
pub fn unblock(node: &Node) {
    node.exec_ok(&["nft", "delete", "table", "inet", "sfhatest"]).unwrap();
}

/// The codes of `sfha doctor` that begin with `start`.
pub fn diagnosis(cluster: &Cluster, node: usize, start: &str) -> Vec<String> {
    let told = cluster.sfha(node, &["doctor", "--json"]).unwrap().json().unwrap();
    let codes = told["findings"].as_array().unwrap().iter().filter_map(|found| found["code"].as_str());
    codes.filter(|code| code.starts_with(start)).map(str::to_owned).collect()
}

/// Nodes of that release. Those of Debian 13 already have the packages of databases and containers.
pub fn lab_of(debian: Debian, label: &str) -> LabOptions {
    let options = LabOptions::unique(label);
    match debian {
        Debian::Bookworm => options,
        Debian::Trixie => {
            options.of_system(debian_13_with_services(env!("CARGO_TARGET_TMPDIR").as_ref()).unwrap())
        }
    }
}
