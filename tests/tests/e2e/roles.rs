//! A service with two units, set up as documented: one node runs the first, all others run the second, and no node ever
//! runs both.

use sfha_proto::status::StandbyUnitState;
use sfha_tests::cluster::{Cluster, MAX_WAIT};
use sfha_tests::lab::{Node, wait_for};
use sfha_tests::pages::{blocks, root};

const PAGE: &str = "docs/en/roles.md";

const UNITS: [&str; 2] = ["app.service", "app-standby.service"];

/// Records a unit that starts while the other one has not stopped.
const ALONE: &str = "#!/bin/sh\n\
    case $(systemctl is-active \"$1\") in inactive|failed) ;; *) echo \"beside $1\" >>/root/both ;; esac\n";

fn watch_both(node: &Node) {
    node.write_file("/root/alone", ALONE).unwrap();
    for (unit, other) in [(UNITS[0], UNITS[1]), (UNITS[1], UNITS[0])] {
        let file = format!("/etc/systemd/system/{unit}.d/alone.conf");
        node.write_file(&file, &format!("[Service]\nExecStartPre=/root/alone {other}\n")).unwrap();
    }
    node.sh("chmod 755 /root/alone; systemctl daemon-reload").unwrap();
}

/// The role that a node reports, if only that role's unit runs.
fn role(node: &Node) -> Option<String> {
    let runs =
        |unit| node.exec(&["systemctl", "is-active", unit]).ok().map(|out| out.stdout.trim() == "active");
    let role = node.sh("cat /run/role").ok()?.trim().to_owned();
    let expected = [role == "active", role == "standby"];
    (expected == [runs(UNITS[0])?, runs(UNITS[1])?]).then_some(role)
}

/// Waits until one of these nodes runs the service and the others its standby unit, in fact and in every status.
fn settled(cluster: &Cluster, nodes: &[usize]) -> usize {
    let found = wait_for("one role on each node", MAX_WAIT, || {
        let roles: Option<Vec<String>> = nodes.iter().map(|node| role(cluster.node(*node))).collect();
        let roles = roles?;
        let mut holders = nodes.iter().zip(&roles).filter(|(_, role)| *role == "active");
        let (holder, _) = holders.next().filter(|_| holders.next().is_none())?;
        let is_shown = |node: &usize| {
            let service = cluster.look(*node)?.services.into_iter().find(|service| service.name == "app")?;
            let standby =
                service.standby.iter().filter(|(_, standby)| standby.state == StandbyUnitState::Active);
            let standby: Vec<String> = standby.map(|(name, _)| name.clone()).collect();
            let others = nodes.iter().filter(|node| *node != holder).map(|node| cluster.node(*node).name());
            Some(standby == others.collect::<Vec<_>>())
        };
        nodes.iter().all(|node| is_shown(node) == Some(true)).then_some(*holder)
    });
    found.unwrap_or_else(|error| panic!("{error:#}\n{}", cluster.describe()))
}

#[test]
#[ignore = "needs the lab"]
fn every_node_has_one_of_two_roles_through_a_move_a_power_cut_and_a_return() {
    let cluster = Cluster::formed("roles", 3).unwrap();
    let all = cluster.all();
    let page = blocks(&root().join(PAGE));
    let [units, add, exchange] = page.as_slice() else { panic!("{page:#?}") };
    for node in cluster.lab().nodes() {
        units.iter().for_each(|line| drop(node.sh(line).unwrap()));
        watch_both(node);
    }
    add.iter().for_each(|line| drop(cluster.node(0).sh(line).unwrap()));
    assert_eq!(settled(&cluster, &all), 0);

    for line in exchange {
        let said = cluster.node(1).sh(line).unwrap();
        assert!(!line.starts_with("cat ") || said == "active\n", "{line}: {said}");
    }
    assert_eq!(settled(&cluster, &all), 1);

    // After the loss of all power it starts where it last ran, not on the leader.
    cluster.lab().nodes().iter().for_each(|node| node.cut().unwrap());
    cluster.lab().boot_all().unwrap();
    assert_eq!(settled(&cluster, &all), 1);

    // The leader has been away, so it comes last.
    cluster.node(0).cut().unwrap();
    settled(&cluster, &[1, 2]);
    cluster.boot_operational(0, MAX_WAIT).unwrap();
    settled(&cluster, &all);
    assert_eq!(cluster.status(2).unwrap().services[0].behind, [cluster.node(0).name()]);
    let history = cluster.node(1).sh("sfha history --json").unwrap();
    let since_added = history.split_once("service-added").unwrap().1;
    assert!(!since_added.contains("config-changed"), "records of runs are not logged as changes: {history}");

    cluster.node(1).cut().unwrap();
    let rest = [0, 2];
    let holder = settled(&cluster, &rest);
    assert_eq!(holder, 2);
    cluster.boot_operational(1, MAX_WAIT).unwrap();
    assert_eq!(settled(&cluster, &all), holder, "{}", cluster.describe());

    // When the daemon exits, the unit that its node runs is stopped.
    cluster.node(1).exec_ok(&["systemctl", "stop", "sfha.service"]).unwrap();
    for unit in UNITS {
        assert_eq!(
            cluster.node(1).exec(&["systemctl", "is-active", unit]).unwrap().stdout.trim(),
            "inactive"
        );
    }
    cluster.node(1).exec_ok(&["systemctl", "start", "sfha.service"]).unwrap();
    settled(&cluster, &all);
    for node in cluster.lab().nodes() {
        assert_eq!(node.read_file("/root/both").unwrap_or_default(), "", "{}", node.name());
    }
    cluster.check_journals(&all).unwrap();
    cluster.down().unwrap();
}
