//! `sfhad install`: a node whose programs come from `cargo install`, in a cluster with one that has the package.

use std::process::Command;

use sfha_tests::cluster::{Cluster, MAX_WAIT, NOTED_UNIT, VIP, target_folder};
use sfha_tests::lab::{LabOptions, Node, wait_until};
use sfha_tests::pages::root;

use crate::repository::{Publisher, page_block, succeeds};

/// Where cargo would have put the programs: in root's home, which the units hide.
const BUILT: &str = "/root/built";

/// Position of the node without the package.
const NODE: usize = 1;

/// A hook for which the daemon has to run `sfha`.
const HOOK: &str =
    "hooks: [{name: note, on: all, program: [/usr/bin/tee, -a, /run/sfha/noted], body_template: '{{text}}'}]";

#[test]
#[ignore = "needs root"]
fn a_node_without_the_package_joins_serves_and_changes_to_the_package() {
    let cluster = Cluster::fresh(LabOptions::unique("cargo").nodes(2)).unwrap();
    let node = cluster.node(NODE);
    node.sh(&format!("mkdir {BUILT}; cp /usr/bin/sfha /usr/bin/sfhad /usr/lib/sfha/* {BUILT}")).unwrap();
    refusals(node);
    installs(node);
    serves(&cluster);

    let from_repository = Publisher::new().serve(&node.disk()).join("\n");
    refused(node, &from_repository, "sfhad uninstall");
    node.sh("sfhad uninstall").unwrap();
    assert_eq!(local_files(node), "");
    refused(node, "systemctl is-active sfha sfha-wg sfha-guard", "inactive");
    node.sh("apt install sfha; systemctl start sfha").unwrap();
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    cluster.down().unwrap();
}

/// Cargo clones this repository, so it builds the last commit. Optimisation is off to save time.
#[test]
#[ignore = "needs root"]
fn programs_from_a_git_url_form_a_cluster() {
    let block = page_block("sfhad install");
    let line = block.iter().find(|line| line.starts_with("cargo install")).unwrap();
    let installed = tempfile::tempdir().unwrap();
    // The dependencies stay compiled. Cargo would also reuse sfha's crates of an earlier commit (rust-lang/cargo#13259).
    let script = format!("cargo clean --release --workspace && {}", line.replace("URL", "\"file://$PWD\""));
    succeeds(
        Command::new("sh")
            .args(["-c", &script])
            .current_dir(root())
            .env("CARGO_INSTALL_ROOT", installed.path())
            .env("CARGO_TARGET_DIR", target_folder().join("from-git"))
            .env("CARGO_PROFILE_RELEASE_OPT_LEVEL", "0"),
    );
    let cluster = Cluster::fresh(LabOptions::unique("git").nodes(2)).unwrap();
    for node in [cluster.node(0), cluster.node(1)] {
        let built = node.disk().join(BUILT.trim_start_matches('/'));
        succeeds(Command::new("cp").arg("-r").arg(installed.path().join("bin")).arg(built));
        node.sh(&format!("dpkg --force-unsafe-io --purge sfha; groupdel sfha; {BUILT}/sfhad install"))
            .unwrap();
    }
    serves(&cluster);
    cluster.down().unwrap();
}

fn refused(node: &Node, script: &str, wanted: &str) {
    let output = node.exec(&["sh", "-ec", script]).unwrap();
    let said = format!("{}{}", output.stdout, output.stderr);
    assert!(!output.success() && said.contains(wanted), "{script}: {output:#?}");
}

fn local_files(node: &Node) -> String {
    let folders = "bin lib/systemd lib/sysusers.d lib/tmpfiles.d share/bash-completion share/zsh share/fish";
    node.sh(&format!("cd /usr/local; find {folders} -name '*sfha*' 2>/dev/null | sort")).unwrap()
}

/// Leaves the node without a trace of the package.
fn refusals(node: &Node) {
    let install = format!("{BUILT}/sfhad install");
    refused(node, &install, "apt remove sfha");
    refused(node, "sfhad uninstall", "apt remove sfha");
    refused(node, "setpriv --reuid nobody sfhad install", "sudo /usr/bin/sfhad install");
    node.sh("dpkg --force-unsafe-io --purge sfha; groupdel sfha").unwrap();
    for (file, wanted) in [
        ("/usr/sbin/corosync", "apt install corosync".to_owned()),
        (&format!("{BUILT}/sfha-guard"), format!("missing in {BUILT}: sfha-guard.")),
    ] {
        node.sh(&format!("mv {file} {file}.away")).unwrap();
        refused(node, &install, &wanted);
        node.sh(&format!("mv {file}.away {file}")).unwrap();
    }
    assert_eq!(local_files(node), "");
}

fn installs(node: &Node) {
    let line = page_block("sfhad install").pop().unwrap();
    let install = || node.sh(&format!("umask 077; PATH={BUILT}:$PATH; {line}")).unwrap();
    assert!(install().contains("sfha init or sfha join"));
    assert!(install().starts_with("Nothing changed"));
    node.sh(&format!("echo >>{BUILT}/sfha-guard")).unwrap();
    assert!(install().starts_with("wrote /usr/local/bin/sfha-guard\nUpgraded."));
    node.sh(&format!("rm -r {BUILT}; getent group sfha")).unwrap();
    node.sh("setpriv --reuid nobody bash -n /usr/local/share/bash-completion/completions/sfha").unwrap();
    assert_eq!(
        node.sh("stat -c %a /etc/sfha/wireguard /usr/local/lib/systemd/system").unwrap(),
        "700\n755\n"
    );
    let states = node.exec(&["systemctl", "is-enabled", "sfha", "sfha-wg", "sfha-guard"]).unwrap();
    assert_eq!(states.stdout, "disabled\nstatic\nstatic\n");
}

/// All four programs work.
fn serves(cluster: &Cluster) {
    let node = cluster.node(NODE);
    // Even if the kernel has WireGuard.
    node.sh("systemctl set-environment SFHA_WIREGUARD=userspace").unwrap();
    cluster.form().unwrap();
    cluster.install_noted().unwrap();
    node.sh(&format!("echo \"{HOOK}\" >>/etc/sfha/config.yml; sfha reload")).unwrap();
    cluster.node(0).sh("sfha standby --yes").unwrap();
    cluster.vip_add(0, "web", VIP).unwrap();
    cluster.node(0).sh(&format!("sfha service add app {NOTED_UNIT}")).unwrap();
    assert_eq!(cluster.wait_active("web", &cluster.all(), MAX_WAIT).unwrap(), NODE);
    let holds = |script: &str| wait_until(script, MAX_WAIT, || node.sh(script).is_ok()).unwrap();
    holds("grep -q web /run/sfha/noted");
    holds("sfha --json doctor | grep -q '\"service-guard\"'");
    node.sh("systemctl is-active sfha-wg").unwrap();
    node.sh("sfha mesh hosts on; getent hosts web.prod.internal").unwrap();
    cluster.check_journals(&cluster.all()).unwrap();
}
