//! The quick start, followed verbatim on three servers with a bare Debian.

use std::path::Path;
use std::thread;
use std::time::Duration;

use sfha_tests::cluster::{Cluster, MAX_WAIT, package};
use sfha_tests::lab::{Debian, Lab, LabOptions, Node, bare_debian, wait_until};
use sfha_tests::pages::{blocks, root};

/// The page.
const PAGE: &str = "docs/fr/prise-en-main.md";

/// The same lines are in the README.
const README: &str = "README.md";

/// The VIP of the page.
const WEB: &str = "192.0.2.10";

/// apt has to unpack all that Corosync needs.
const INSTALL_TIMEOUT: Duration = Duration::from_secs(300);

/// Types a line in a root shell, and confirms its questions.
fn enter(node: &Node, line: &str) -> String {
    enter_and_answer(node, line, "y")
}

fn enter_and_answer(node: &Node, line: &str, answer: &str) -> String {
    let typed = format!("cd /root; export TERM=dumb; {line}");
    let output =
        node.exec_with_input(INSTALL_TIMEOUT, &["bash", "-ec", &typed], &format!("{answer}\n")).unwrap();
    assert!(output.success(), "{}: {line}: {output:#?}", node.name());
    output.stdout
}

#[test]
fn the_readme_has_no_other_commands() {
    let page = blocks(&root().join(PAGE)).concat();
    let readme = blocks(&root().join(README)).concat();
    let strange: Vec<&String> = readme
        .iter()
        .filter(|line| !line.starts_with("make ") && *line != "sfha" && !page.contains(line))
        .collect();
    assert_eq!(strange, Vec::<&String>::new(), "only in the README");
}

#[test]
#[ignore = "needs the lab"]
fn three_bare_servers_become_a_cluster_by_what_the_page_says() {
    followed_on(Debian::Bookworm, "quick");
}

#[test]
#[ignore = "needs the lab"]
fn so_do_three_servers_of_debian_13() {
    followed_on(Debian::Trixie, "quick13");
}

fn followed_on(debian: Debian, label: &str) {
    let system = bare_debian(debian, Path::new(env!("CARGO_TARGET_TMPDIR"))).unwrap();
    let cluster = Cluster::on(Lab::up(&LabOptions::unique(label).of_system(system)).unwrap());
    let nodes = cluster.lab().nodes();
    let file = package().unwrap();
    let name = file.file_name().unwrap();
    for (index, node) in nodes.iter().enumerate() {
        std::fs::copy(&file, node.disk().join("root").join(name)).unwrap();
        // The network that the page's address is in.
        let own = format!("ip addr add 192.0.2.{}/24 dev eth0", index + 1);
        let added = std::process::Command::new("ip")
            .args(["-n", &node.netns()])
            .args(own.split(' ').skip(1))
            .status()
            .unwrap();
        assert!(added.success());
    }
    cluster.lab().client().exec_ok(&["ip", "addr", "add", "192.0.2.250/24", "dev", "eth0"]).unwrap();

    let blocks = blocks(&root().join(PAGE));
    // The last step needs Docker, and is tested in `server`.
    let [install, init, join, address, moves, _] = blocks.as_slice() else { panic!("{blocks:#?}") };
    thread::scope(|scope| {
        for node in nodes {
            scope.spawn(move || install.iter().for_each(|line| drop(enter(node, line))));
        }
    });
    let first = &nodes[0];
    let mut said: String = init.iter().map(|line| enter(first, line)).collect();
    for (node, line) in nodes[1..].iter().zip(join) {
        let token = said.split_whitespace().find(|word| word.starts_with("sfha-join://")).unwrap();

        enter_and_answer(node, line, token);

        said = enter(first, "sfha mesh token");
    }
    cluster.wait_in_step(&[0, 1, 2], MAX_WAIT).unwrap();
    for line in address {
        enter(&nodes[1], line);
    }
    let holder = cluster.wait_active("web", &[0, 1, 2], MAX_WAIT).unwrap();
    cluster.wait_active("web6", &[0, 1, 2], MAX_WAIT).unwrap();
    let prober = cluster.lab().client().probe(WEB.parse().unwrap()).unwrap();
    prober.wait_answered_by(holder, MAX_WAIT).unwrap();

    // The VIP moves, and node1 no longer holds anything.
    assert_eq!(moves.len(), 2, "{moves:?}");
    enter(&nodes[2], &moves[0]);
    wait_until("another holder", MAX_WAIT, || {
        cluster.wait_active("web", &[0, 1, 2], MAX_WAIT).is_ok_and(|now| now != holder)
    })
    .unwrap();
    enter(&nodes[2], &moves[1]);
    let now = cluster.wait_active("web", &[1, 2], MAX_WAIT).unwrap();
    prober.wait_answered_by(now, MAX_WAIT).unwrap();
    prober.wait_answered_again(MAX_WAIT).unwrap();

    // Permissions.
    first
        .sh("useradd mary; adduser mary sfha; setpriv --reuid mary --regid mary --init-groups sfha status")
        .unwrap();
    cluster.check_journals(&[0, 1, 2]).unwrap();
    cluster.down().unwrap();
}
