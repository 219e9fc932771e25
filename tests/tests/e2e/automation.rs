//! A cluster that is set up by a machine: `bootstrap`, `apply`, joins at the same time, and real Ansible.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::process::{Command, Stdio};
use std::time::Duration;

use serde_json::Value;
use sfha_tests::cluster::{Cluster, MAX_WAIT, VIP, install_in, package, socket};
use sfha_tests::database;
use sfha_tests::lab::{Lab, LabOptions, Output};
use sfha_tests::pages::root;

use crate::recipes::on_all;

const SECRET: &str = "/root/sfha.secret";

/// The block of the page that begins with this text, with the lab's addresses.
fn from_page(start: &str) -> String {
    let page = fs::read_to_string(root().join("docs/en/automation.md")).unwrap();
    let mut blocks = page.split("```").skip(1).step_by(2).map(|block| block.split_once('\n').unwrap().1);
    let block = blocks.find(|block| block.starts_with(start)).unwrap();
    block.replace("192.0.2.10", VIP).replace("192.0.2.", "10.77.0.")
}

fn at_once<T: Send>(nodes: &[usize], run: impl Fn(usize) -> T + Sync) -> Vec<T> {
    std::thread::scope(|scope| {
        let run = &run;
        let threads: Vec<_> = nodes.iter().map(|node| scope.spawn(move || run(*node))).collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    })
}

fn with_secret(label: &str, nodes: usize) -> Cluster {
    let cluster = Cluster::fresh(LabOptions::unique(label).nodes(nodes)).unwrap();
    cluster.node(0).sh(&from_page("(umask")).unwrap();
    let secret = cluster.node(0).read_file(SECRET).unwrap();
    on_all(&cluster, |node| node.write_file(SECRET, &secret).unwrap());
    cluster
}

/// With the first `hosts` nodes, listed in another order on each.
fn bootstrap(cluster: &Cluster, node: usize, hosts: usize, timeout: &str) -> Output {
    let list: Vec<String> =
        (0..hosts).map(|host| cluster.node((host + node) % hosts).ip().to_string()).collect();
    let options = ["--secret-file", SECRET, "--hosts", &list.join(","), "--timeout", timeout];
    cluster.sfha(node, &[&["bootstrap", "--json", "--cluster", "prod"], &options[..]].concat()).unwrap()
}

fn changed(outputs: Vec<Output>) -> Vec<bool> {
    let of =
        |output: &Output| output.json().unwrap()["changed"].as_bool().unwrap_or_else(|| panic!("{output:?}"));
    outputs.iter().map(of).collect()
}

fn error(output: &Output) -> (i32, Value) {
    (output.code, output.json().unwrap()["error"].take())
}

#[test]
#[ignore = "needs the lab"]
fn the_same_commands_on_every_machine_form_and_configure_one_cluster() {
    let cluster = with_secret("boot", 4);
    let own = "cluster: {name: prod}\nnode: {name: node2}\nlogging: {level: info} # mine\n";
    cluster.node(1).write_file("/etc/sfha/config.yml", own).unwrap();
    at_once(&[0, 1, 2], |node| {
        std::thread::sleep(Duration::from_secs([1, 0, 3][node]));
        cluster.node(node).write_file("/root/cluster.yml", &from_page("# cluster.yml")).unwrap();
        cluster
            .node(node)
            .sh(&format!("cd /root\n{}{}", from_page("sfha bootstrap"), from_page("sfha apply")))
            .unwrap();
    });
    cluster.wait_active("web", &[0, 1, 2], MAX_WAIT).unwrap();
    assert!(cluster.node(1).read_file("/etc/sfha/config.yml").unwrap().contains("# mine"));
    assert_eq!(changed(at_once(&[0, 1, 2], |node| bootstrap(&cluster, node, 3, "60s"))), [false; 3]);

    assert_eq!(
        changed(at_once(&[1, 2, 3], |node| bootstrap(&cluster, node, 4, "60s"))),
        [false, false, true]
    );
    let all = cluster.all();
    cluster.wait_in_step(&all, MAX_WAIT).unwrap();

    on_all(&cluster, |node| {
        node.write_file("/root/cluster.yml", "vips: [{name: db, ip: 10.77.0.101/24}]").unwrap()
    });
    let apply = |node, more: &[&str]| {
        cluster.sfha(node, &[&["apply", "/root/cluster.yml", "--json"], more].concat()).unwrap()
    };
    assert_eq!(changed(at_once(&all, |node| apply(node, &["--dry-run"]))), [true; 4]);
    assert_eq!(changed(at_once(&all, |node| apply(node, &[]))).iter().filter(|changed| **changed).count(), 1);
    cluster.wait_active("db", &all, MAX_WAIT).unwrap();
    assert_eq!(cluster.status(0).unwrap().vips.len(), 1);

    let other = cluster.node(0).read_file("/etc/sfha/config.yml").unwrap();
    cluster.node(3).write_file("/etc/sfha/config.yml", &other).unwrap();
    for command in ["config-check", "reload"] {
        let (_, error) = error(&cluster.sfha(3, &[command, "--json"]).unwrap());
        assert_eq!(error["details"]["findings"][0]["code"], "other-node", "{command}");
    }
}

#[test]
#[ignore = "needs the lab"]
fn no_cluster_is_created_unless_all_hosts_answer_that_they_have_none() {
    let cluster = with_secret("boot-refused", 3);
    let has_cluster = |node: usize| cluster.node(node).read_file("/var/lib/sfha/state.json").is_ok();
    for output in at_once(&[0, 1], |node| bootstrap(&cluster, node, 3, "4s")) {
        let (code, error) = error(&output);
        assert_eq!((code, error["details"]["names"].as_str()), (6, Some("10.77.0.3")));
    }
    cluster.node(2).sh(&format!("sfha secret new >{SECRET}")).unwrap();
    let outputs = at_once(&[0, 1, 2], |node| bootstrap(&cluster, node, 3, "4s"));
    assert_eq!(error(&outputs[0]).1["details"]["other"], "10.77.0.3");
    cluster.node(2).sh(&format!("sfha secret new --expires 1s >{SECRET}; sleep 1")).unwrap();
    assert_eq!(error(&bootstrap(&cluster, 2, 3, "4s")).1["code"], "secret-expired");
    assert!(!cluster.all().into_iter().any(has_cluster));

    cluster.node(2).write_file(SECRET, &cluster.node(0).read_file(SECRET).unwrap()).unwrap();
    assert_eq!(changed(at_once(&[0, 1, 2], |node| bootstrap(&cluster, node, 3, "60s"))), [true; 3]);
    cluster.node(0).sh("systemctl stop sfha corosync sfha-wg; rm -r /etc/sfha /var/lib/sfha").unwrap();
    drop(cluster.node(0).sh("ip link del wg-sfha"));
    cluster.wait_in_step(&[1, 2], MAX_WAIT).unwrap();
    let (code, late) = error(&cluster.sfha(1, &["status", "--wait", "1s", "--json"]).unwrap());
    assert!(code == 6 && late["message"].as_str().unwrap().contains("node1"), "{late}");
    assert_eq!(error(&bootstrap(&cluster, 0, 3, "3s")).0, 6, "no member answers");
    let outputs = at_once(&[0, 1], |node| bootstrap(&cluster, node, 3, "30s"));
    assert!(error(&outputs[0]).1["message"].as_str().unwrap().contains("node1") && outputs[1].success());
    assert!(!has_cluster(0));

    let token = cluster.token(1).unwrap().token;
    let (_, refused) = error(&cluster.sfha(0, &["join", &token, "--name", "new", "--json"]).unwrap());
    assert_eq!(refused["details"]["nodes"], "node1", "{refused}");
    let _: Value = cluster.ask(1, &["node", "remove", "node1", "--yes"]).unwrap();
    assert_eq!(changed(at_once(&[0, 1], |node| bootstrap(&cluster, node, 3, "60s"))), [true, false]);
    cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
}

/// `SFHA_BOOTSTRAP_NODES=16` needs more than two cores.
#[test]
#[ignore = "needs the lab"]
fn many_hosts_join_at_the_same_time() {
    let nodes = std::env::var("SFHA_BOOTSTRAP_NODES").map_or(5, |count| count.parse().unwrap());
    let cluster = with_secret("boot-many", nodes);
    let all = cluster.all();
    assert_eq!(changed(at_once(&all, |node| bootstrap(&cluster, node, nodes, "110s"))), vec![true; nodes]);
    cluster.wait_in_step(&all, MAX_WAIT).unwrap();
}

const SEEMS_OLD: &str = "sed -i '/^Package: sfha$/,/^$/s/^Version: .*/Version: 0.0.1/' /var/lib/dpkg/status";

/// The package that the role has copied becomes the only one that apt knows.
const REPOSITORY: &str =
    "mkdir /srv/apt; cd /srv/apt; cp /var/cache/sfha.deb .; dpkg-scanpackages . >Packages
    rm -f /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] file:/srv/apt ./' >/etc/apt/sources.list";

#[test]
#[ignore = "needs the lab"]
fn ansible_sets_up_bare_machines_once_and_upgrades_them_in_turn() {
    let cluster = Cluster::on(Lab::up(&LabOptions::unique("ansible").nodes(3)).unwrap());
    // apt takes seconds to read them.
    on_all(&cluster, |node| drop(node.sh("rm -rf /var/lib/apt/lists/*").unwrap()));
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    write("sfha.yml", &from_page("# sfha.yml"));
    write(
        "hosts",
        "[sfha]\nnode1 ansible_host=10.77.0.1\nnode2 ansible_host=10.77.0.2\nnode3 ansible_host=10.77.0.3\n",
    );
    let secret = sfha_core::state::bootstrap_secret::BootstrapSecret::new(&[7; 32], i32::MAX.into()).encode();
    write("sfha.secret", &secret);
    symlink(package().unwrap().canonicalize().unwrap(), folder.path().join("sfha.deb")).unwrap();
    // Stands in for ssh, whose last two arguments are the host and the command.
    let (lab, name) = (env!("CARGO_BIN_EXE_sfha-lab"), cluster.lab().name());
    write(
        "ssh",
        &format!("#!/bin/sh\nshift $(($# - 2))\nexec {lab} exec {name} node${{1##*.}} -- sh -c \"$2\"\n"),
    );
    fs::set_permissions(folder.path().join("ssh"), fs::Permissions::from_mode(0o755)).unwrap();
    let (roles, ssh) = (root().join("assets/ansible"), folder.path().join("ssh"));
    let settings = format!(
        "[defaults]\ninventory=hosts\nforks=2\nroles_path={}\ninterpreter_python=/usr/bin/python3\ngathering=explicit\n\
         [ssh_connection]\nssh_executable={}\nssh_args=\npipelining=true\ntransfer_method=piped\n",
        roles.display(),
        ssh.display()
    );
    write("ansible.cfg", &settings);
    let play = |options: &[&str]| {
        let mut ansible = Command::new("ansible-playbook");
        ansible
            .arg("sfha.yml")
            .args(options)
            .current_dir(&folder)
            .env("LC_ALL", "C.UTF-8")
            .stdin(Stdio::null());
        ansible.output().unwrap()
    };
    let unchanged_hosts = |options: &[&str]| {
        let output = play(options);
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success(), "{text}{}", String::from_utf8_lossy(&output.stderr));
        text.matches(" changed=0 ").count()
    };
    assert_eq!(unchanged_hosts(&[]), 0);
    cluster.wait_active("web", &cluster.all(), MAX_WAIT).unwrap();
    assert_eq!([unchanged_hosts(&[]), unchanged_hosts(&["--check"])], [3, 3]);

    let daemons =
        || cluster.all().into_iter().map(|node| cluster.unit_pid(node, "sfha").unwrap()).collect::<Vec<_>>();
    let before = daemons();
    on_all(&cluster, |node| {
        node.sh(SEEMS_OLD).unwrap();
    });
    assert_eq!(unchanged_hosts(&[]), 0);
    assert!(daemons().iter().all(|pid| !before.contains(pid)));
    for node in cluster.all() {
        let history = cluster.node(node).journal(&["-o", "cat"]).unwrap();
        assert!(!history.contains(secret.as_str()), "the secret is in the log");
    }

    let first = cluster.node(0);
    let refusal = |variables: &str| {
        let output = play(&["--limit=node1", "--extra-vars", variables]);
        assert!(!output.status.success(), "{variables}");
        String::from_utf8(output.stdout).unwrap()
    };
    let said = refusal("{sfha_config: {health_checks: [{name: a, command: [/bin/x, -phush], tpye: x}]}}");
    assert!(said.contains("tpye") && !said.contains("hush"), "{said}");

    (0..2).for_each(|node| database::install(cluster.node(node), "").unwrap());
    cluster.node(2).sh("rm -rf /etc/postgresql/15 /usr/lib/postgresql/15/bin/postgres").unwrap();
    let add = serde_json::json!({"name": "db", "unit": "postgresql:15/main", "replace_copies": true});
    socket::request(first, "service.add", add, MAX_WAIT).unwrap().unwrap();
    database::wait_in_sync(&cluster, &[0, 1]).unwrap();
    for (variables, reason) in
        [("{}", "would remove db."), ("{sfha_config: {}}", "db gets no copy on node3.")]
    {
        let said = refusal(variables);
        assert!(said.contains(reason), "{said}");
    }

    first.sh(&format!("{SEEMS_OLD}\n{REPOSITORY}")).unwrap();
    unchanged_hosts(&["--limit=node1", "--extra-vars", "{sfha_package: sfha, sfha_remove: [db]}"]);
    assert!(!first.sh("dpkg-query -W sfha").unwrap().contains("0.0.1"));
    assert!(cluster.status(0).unwrap().services.is_empty());
}

#[test]
#[ignore = "needs the lab"]
fn cloud_init_sets_up_machines_that_boot_together() {
    let cluster = Cluster::fresh(LabOptions::unique("cloud").nodes(3)).unwrap();
    let secret = cluster.node(0).sh("sfha secret new").unwrap();
    let data =
        from_page("#cloud-config").replace("sfha-secret-…", secret.trim()).replace("packages: [sfha]\n", "");
    on_all(&cluster, |node| {
        install_in(node, "cloud-init").unwrap();
        node.sh("mkdir -p /var/lib/cloud/seed/nocloud").unwrap();
        node.write_file("/var/lib/cloud/seed/nocloud/user-data", &data).unwrap();
        node.write_file("/var/lib/cloud/seed/nocloud/meta-data", "instance-id: lab\n").unwrap();
        let settings = "datasource_list: [NoCloud]\nnetwork: {config: disabled}\npreserve_hostname: true\nusers: []\n\
                        cloud_init_modules: [write-files]\ncloud_config_modules: [runcmd]\ncloud_final_modules: [scripts-user]\n";
        node.write_file("/etc/cloud/cloud.cfg", settings).unwrap();
    });
    on_all(&cluster, |node| {
        let stages = "cloud-init init --local; cloud-init init; cloud-init modules -m config; cloud-init modules -m final";
        node.exec_within(Duration::from_secs(120), &["sh", "-ec", stages]).unwrap().ok().unwrap();
    });
    cluster.wait_active("web", &cluster.all(), MAX_WAIT).unwrap();
}

/// On Debian, with its `rpm`: no Red Hat system boots here.
#[test]
#[ignore = "needs the lab"]
fn the_rpm_installs_upgrades_and_goes() {
    let cluster = Cluster::on(Lab::up(&LabOptions::unique("rpm").nodes(1)).unwrap());
    let node = cluster.node(0);
    let mut build = Command::new(root().join("assets/dev/rpm.sh"));
    build
        .arg(package().unwrap().canonicalize().unwrap())
        .arg(node.disk().join("root"))
        .env("RPM_PAYLOAD", "w.ufdio");
    assert!(build.status().unwrap().success());
    node.sh("rpm --force-debian --nodeps -i /root/sfha-*.rpm").unwrap();
    assert_eq!(
        node.sh("systemctl is-enabled sfha || true; getent group sfha | cut -d: -f1").unwrap(),
        "disabled\nsfha\n"
    );
    cluster.init(0).unwrap();
    let daemon = cluster.unit_pid(0, "sfha").unwrap();
    node.sh("systemctl start sfha-guard").unwrap();
    let guard = node.sh("readlink /proc/$(systemctl show -P MainPID sfha-guard)/exe").unwrap();
    assert_eq!(guard, "/usr/libexec/sfha/sfha-guard\n");
    let said = node
        .sh("rpm --force-debian --nodeps -U --replacepkgs /root/sfha-*.rpm; rpm -V --nodeps sfha")
        .unwrap();
    assert!(said.contains("systemctl try-restart sfha"), "{said}");
    assert_eq!(cluster.unit_pid(0, "sfha").unwrap(), daemon);
    node.sh("rpm --force-debian -e sfha").unwrap();
    node.sh("! systemctl is-active sfha && test ! -e /usr/libexec/sfha && test -e /etc/sfha/cluster.key")
        .unwrap();
}
