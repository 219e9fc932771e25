//! The wizards that change a cluster's settings and members, each with its effect on the nodes.

use sfha_tests::cluster::VIP;
use sfha_tests::lab::wait_until;

use super::*;

fn open(cluster: &Cluster, node: usize, title: &str) -> Console {
    let mut console = Console::open(cluster, node);
    console.see(&["● en direct", "quorum"]);
    console.pick(title);
    console
        .0
        .wait(MAX_WAIT, |shown| {
            shown.contains("Vérification") && (shown.contains("│ ▸") || shown.contains("Ctrl-Y"))
        })
        .unwrap_or_else(|error| panic!("{error:#}"));
    console
}

/// Goes through a wizard, and leaves the console open.
fn run(cluster: &Cluster, node: usize, title: &str, answers: &str) -> Console {
    let mut console = open(cluster, node, title);
    console.press(answers);
    console.finish_form(&[]);
    console
}

#[test]
#[ignore = "needs the lab"]
fn settings_and_members_are_changed_from_the_console() {
    let cluster = &Cluster::formed("wizards", 3).unwrap();
    cluster.vip_add(0, "web", VIP).unwrap();
    // Runs a wizard, and waits until a script succeeds on the first node.
    let change = |node, title, answers: &str, proof: &str| {
        let holds = || cluster.node(0).sh(proof).is_ok();
        assert!(!holds(), "true before the change: {proof}");
        let mut console = run(cluster, node, title, answers);
        wait_until(proof, 2 * MAX_WAIT, || {
            console.0.read_for(std::time::Duration::from_millis(50));
            holds()
        })
        .unwrap_or_else(|error| panic!("{error:#}\n{}", console.0.shown()));
        console.quit();
    };
    let in_file = |text| format!("grep -q {text} /etc/sfha/config.yml");
    let in_status = |text| format!("sfha status --json | grep -q '\"{text}\"'");
    let second = |text| format!("{DOWN}{CTRL_U}{text}");
    change(1, "Modifier une VIP", &second("10.77.0.101/24"), "ip address | grep -q 10.77.0.101/");
    change(1, "Ajouter un contrôle de santé", "far\rtcp:10.77.0.250:22", &in_file("250:22"));
    change(1, "Modifier un contrôle de santé", &second("tcp:10.77.0.250:23"), &in_file("250:23"));
    change(1, "Supprimer un contrôle de santé", "", &format!("! {}", in_file("250:23")));
    change(0, "Publier les noms", "", "grep -q node2.prod.internal /etc/hosts");
    change(1, "Changer la MTU", &format!("{CTRL_U}1380"), "ip link | grep -q 'mtu 1380'");
    change(1, "Définir le site", "\rparis", &in_status("paris"));
    change(1, "Changer le profil", &DOWN.repeat(3), &in_status("wan"));
    change(2, "Quitter le cluster", "\rnode3", "! grep -q node3 /etc/corosync/corosync.conf");

    crate::qdevice::sign(cluster, 2);
    let device = |port| format!("10.77.0.3\r{port}\r\r/root/qdevice.pem");
    let votes = "corosync-quorumtool | grep -q A,V,";
    change(0, "Configurer un qdevice", &device(5403), votes);
    let mut console = run(cluster, 0, "Configurer un qdevice", &device(5404));
    console.see(&["ne répond pas sur le port 5404"]);
    console.quit();
    change(1, "Retirer le qdevice", "", &format!("! {votes}"));
}

#[test]
#[ignore = "needs the lab"]
fn a_new_target_is_tried_with_the_timeout_of_the_same_form() {
    const SLOW_PAGE: &str = r"mkdir -p /srv/cgi-bin; cd /srv/cgi-bin
        printf '#!/bin/sh\nsleep 4; echo Content-Type: text/plain; echo\n' >slow; chmod +x slow
        systemd-run -p Type=forking busybox httpd -p 8080 -h /srv";
    let cluster = &Cluster::formed("trial", 1).unwrap();
    cluster.node(0).sh(SLOW_PAGE).unwrap();
    let mut console = run(cluster, 0, "Ajouter un contrôle de santé", "page\rtcp:127.0.0.1:8080");
    console.see(&["Échap fermer"]);
    console.quit();
    for (timeout, verdict) in [("1s", "échoue sur node1"), ("9s", "réussit sur node1")] {
        let mut console = open(cluster, 0, "Modifier un contrôle de santé");
        console.press(&format!("{DOWN}{CTRL_U}http://127.0.0.1:8080/cgi-bin/slow"));
        console.press(&format!("\r\r\r\r{CTRL_U}{timeout}{CTRL_S}"));
        console.see(&[verdict]);
        console.quit();
    }
}

#[test]
#[ignore = "needs the lab"]
fn a_command_a_file_and_a_wizard_refuse_the_same_change_for_the_same_reason() {
    let cluster = &Cluster::formed("verdict", 2).unwrap();
    cluster.vip_add(0, "web", VIP).unwrap();
    let sh = |script: &str| cluster.node(1).sh(script).unwrap();
    let before = sh("sfha config-export");
    for (address, reason) in
        [("10.77.0.250", "déjà cette adresse"), ("10.78.0.101", "aucun nœud susceptible")]
    {
        sh(&format!("sfha config-export | sed 's/{VIP}/{address}/' >/root/edited.yml"));
        for line in [format!("vip set web --address {address}"), "apply /root/edited.yml".to_owned()] {
            let said = sh(&format!("! sfha {line} 2>&1"));
            assert!(said.contains(reason), "{line}: {said}");
        }
        let mut console = open(cluster, 1, "Modifier une VIP");
        console.press(&format!("{DOWN}{CTRL_U}{address}{CTRL_S}"));
        console.see(&[reason]);
        console.quit();
    }
    assert_eq!(sh("sfha config-export"), before);
}
