//! A cluster behind real firewalls, which are opened with the commands that sfha prints.

use std::fs;

use serde_json::Value;
use sfha_tests::cluster::{Cluster, MAX_WAIT, node_packages};
use sfha_tests::lab::{LabOptions, Node};
use sfha_tests::pages::{blocks, root};

const UFW: usize = 0;
const NFTABLES: usize = 1;

/// Debian's `/etc/nftables.conf`, with a policy of drop.
const RULES: &str = "table inet filter { chain input { type filter hook input priority filter; policy drop;
    ct state established,related accept; iif lo accept; }; }";

fn install_ufw(node: &Node) {
    for file in node_packages().unwrap() {
        fs::copy(&file, node.disk().join("root").join(file.file_name().unwrap())).unwrap();
    }
    node.sh("DEBIAN_FRONTEND=noninteractive dpkg --force-unsafe-io --no-triggers --install /root/*.deb")
        .unwrap();
}

/// The commands of a program in a text that sfha printed.
fn commands(text: &str, program: &str) -> Vec<String> {
    let lines = text.lines().map(str::trim).filter(|line| line.starts_with(&format!("{program} ")));
    lines.map(str::to_owned).collect()
}

/// The firewall findings of `sfha doctor`: levels with codes, and the remedies.
fn diagnosis(cluster: &Cluster, node: usize) -> (Vec<String>, String) {
    let told: Value = cluster.sfha(node, &["doctor", "--json"]).unwrap().json().unwrap();
    let text = |found: &Value, field: &str| found[field].as_str().unwrap_or_default().to_owned();
    let all = told["findings"].as_array().unwrap().iter();
    let found: Vec<&Value> = all.filter(|found| text(found, "code").starts_with("firewall-")).collect();
    let codes = found.iter().map(|found| format!("{} {}", text(found, "level"), text(found, "code")));
    (codes.collect(), found.iter().map(|found| text(found, "next") + "\n").collect())
}

#[test]
fn nodes_behind_firewalls_join_after_the_commands_that_sfha_prints() {
    let cluster = Cluster::fresh(LabOptions::unique("firewall").nodes(2)).unwrap();
    let page = blocks(&root().join("docs/fr/prise-en-main.md")).concat().join("\n");
    install_ufw(cluster.node(UFW));
    cluster.node(UFW).sh("ufw allow 51820/udp; ufw --force enable").unwrap();
    let token = cluster.init(UFW).unwrap().token;

    let refused = cluster.sfha(NFTABLES, &["join", "--timeout", "6s", &token]).unwrap();
    assert_eq!(refused.code, 1, "{refused:?}");
    let (codes, remedy) = diagnosis(&cluster, UFW);
    assert_eq!(codes, ["warning firewall-drops-tunnel"]);
    for program in ["ufw", "firewall-cmd", "nft"] {
        let mut documented = commands(&page, program);
        documented.retain(|line| !line.contains("51820"));
        assert_eq!(commands(&refused.stderr, program), documented, "{refused:?}");
    }
    assert_eq!(commands(&remedy, "ufw"), commands(&refused.stderr, "ufw"));
    cluster.node(UFW).sh(&commands(&remedy, "ufw").join("\n")).unwrap();
    assert_eq!(diagnosis(&cluster, UFW).0, ["ok firewall-mentions"]);

    // Before it has a cluster.
    cluster.node(NFTABLES).exec_ok(&["nft", RULES]).unwrap();
    let (codes, remedy) = diagnosis(&cluster, NFTABLES);
    assert_eq!(codes, ["warning firewall-drops", "warning firewall-drops-tunnel"]);
    assert_eq!(commands(&remedy, "nft"), commands(&page, "nft"));
    cluster.node(NFTABLES).sh(&commands(&remedy, "nft").join("\n")).unwrap();

    cluster.join(NFTABLES, &token).unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    assert_eq!(diagnosis(&cluster, NFTABLES).0, ["ok firewall-mentions"]);
    for (from, to) in [(UFW, NFTABLES), (NFTABLES, UFW)] {
        cluster.wait_path(from, to, "direct", MAX_WAIT).unwrap();
        // The rest of the tunnel stays closed.
        let script = format!(
            "! timeout 0.5 bash -c ': </dev/tcp/10.100.0.{}/22'; [ ${{PIPESTATUS[0]}} = 124 ]",
            to + 1
        );
        cluster.node(from).exec_ok(&["bash", "-c", &script]).unwrap();
    }
    cluster.down().unwrap();
}
