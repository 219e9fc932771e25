//! Sites with networks of their own. The lab's client is the router between them, and the place of all APIs.
//!
//! ```text
//!   node1 198.51.100.18/28 ─┐
//!   node2 198.51.100.34/28 ─┼─ client 198.51.100.1: forwards, and routes a VIP where a stand-in says
//!   node3 198.51.100.50/28 ─┘
//! ```

use std::net::{IpAddr, TcpListener};
use std::process::{Child, Command, Stdio};

use sfha_proto::carrier::Via;
use sfha_providers::StandIn;
use sfha_tests::cluster::Cluster;
use sfha_tests::lab::LabOptions;

pub const API: &str = "198.51.100.1";

pub fn address(node: usize) -> String {
    format!("198.51.100.{}", 16 * node + 18)
}

pub fn on_router(cluster: &Cluster, script: &str) -> String {
    cluster.lab().client().exec_ok(&["sh", "-ec", script]).unwrap()
}

/// Three machines that are in no cluster yet. Each serves its name on port 80.
pub fn sites(label: &str) -> Cluster {
    let cluster = Cluster::fresh(LabOptions::unique(label)).unwrap();
    cluster.lab().partition(&[&[0], &[1], &[2]]).unwrap();
    on_router(&cluster, &format!("ip addr add {API}/32 dev eth0"));
    on_router(&cluster, "cd /proc/sys/net/ipv4; echo 1 >ip_forward; echo 0 | tee conf/*/send_redirects");
    on_router(
        &cluster,
        "nft 'add table ip cuts; add chain ip cuts between { type filter hook forward priority 0; }'",
    );
    for node in cluster.lab().nodes() {
        let (own, gateway) = (address(node.index()), format!("198.51.100.{}", 16 * node.index() + 17));
        on_router(&cluster, &format!("ip addr add {gateway}/28 dev eth0"));
        let unit = format!(
            "[Unit]\nBefore=sfha.service\n[Service]\n\
             ExecStartPre=ip addr flush dev eth0 scope global\n\
             ExecStartPre=ip addr add {own}/28 dev eth0\n\
             ExecStartPre=ip route replace default via {gateway}\n\
             ExecStart=/bin/busybox httpd -f -h /srv\n[Install]\nWantedBy=multi-user.target\n"
        );
        node.write_file("/etc/systemd/system/site.service", &unit).unwrap();
        node.sh("hostname >/srv/index.html; systemctl enable --now site").unwrap();
    }
    cluster
}

/// The site still reaches the APIs.
pub fn cut_off(cluster: &Cluster, node: usize) {
    for end in ["saddr", "daddr"] {
        on_router(cluster, &format!("nft add rule ip cuts between ip {end} {} drop", address(node)));
    }
}

pub fn heal(cluster: &Cluster) {
    on_router(cluster, "nft flush chain ip cuts between");
}

/// The node that a client reaches at this address.
pub fn reached(cluster: &Cluster, host: &str) -> Option<usize> {
    let get = ["timeout", "1", "busybox", "wget", "-Y", "off", "-qO-", &format!("http://{host}/")];
    let page = cluster.lab().client().exec(&get).ok()?.stdout;
    cluster.all().into_iter().find(|node| cluster.node(*node).name() == page.trim())
}

/// A provider of the three sites and of this address, and the ids of their servers.
pub fn provider(cluster: &Cluster, via: Via, vip: IpAddr) -> (StandIn, Vec<String>) {
    let client = cluster.lab().client();
    let stand_in = StandIn::start(via, client.within_network(|| Ok(TcpListener::bind((API, 0))?)).unwrap());
    let servers: Vec<String> = cluster.all().into_iter().map(|node| stand_in.add_server(node)).collect();
    stand_in.add_address(vip);
    let (netns, ids) = (client.netns(), servers.clone());
    stand_in.on_route(move |vip, server| {
        let route = match ids.iter().position(|id| Some(id.as_str()) == server) {
            Some(node) => format!("{vip} via {}", address(node)),
            None => format!("unreachable {vip}"),
        };
        let replaced =
            Command::new("ip").args(["-n", &netns, "route", "replace"]).args(route.split(' ')).status();
        assert!(replaced.unwrap().success());
    });
    (stand_in, servers)
}

/// A program on the router, with its own folder. It is killed on drop.
pub struct Server {
    child: Child,
    _folder: tempfile::TempDir,
}

impl Server {
    pub fn start(cluster: &Cluster, files: &[(&str, &str)], command: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        files.iter().for_each(|(name, text)| std::fs::write(folder.path().join(name), text).unwrap());
        let mut ip = Command::new("ip");
        ip.args(["netns", "exec", &cluster.lab().client().netns()]).args(command.split(' '));
        Self { child: ip.current_dir(&folder).stdin(Stdio::null()).spawn().unwrap(), _folder: folder }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // Fails if it has already exited; the test has detected that.
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}
