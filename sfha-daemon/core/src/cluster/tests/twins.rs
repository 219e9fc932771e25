//! A clone of a member, and a member that was put back to an old snapshot.

use sfha_proto::status::WaitCause;

use super::harness::{Lab, Slow};
use crate::config::resources::Service;
use crate::ids::Ring;
use crate::probing::notice::RingNotice;
use crate::probing::survey::{Datagram, Report, Row};
use crate::{Command, Event, NodeId};

#[test]
fn a_clone_is_reported_by_all_nodes_that_take_part_in_the_survey() {
    let mut lab = Lab::new(3);
    lab.net.paths = Some([(1, 2), (1, 3), (2, 3)].into());
    let cloned =
        |lab: &Lab| -> Vec<bool> { lab.nodes.values().map(|node| node.status().nodes[1].cloned).collect() };
    (lab.heartbeats, lab.net.hold_messages) = (true, true);
    lab.pass(2000);
    assert_eq!(cloned(&lab), [false; 3]);
    let report = Report { own: Row { node: 2, ..Row::default() }, heard: Vec::new(), clones: [].into() };
    lab.tell(1, Event::Surveyed { datagram: Box::new(Datagram { report, instance: 7, is_full: true }) });
    lab.pass(500);
    assert_eq!(cloned(&lab), [true; 3]);
    lab.net.hold_messages = false;
    lab.pass(61_000);
    assert_eq!(cloned(&lab), [false; 3]);
}

#[test]
fn a_node_gives_up_its_own_quorum_if_nodes_that_joined_later_have_one() {
    let mut lab = Lab::new(1);
    assert_eq!(lab.holders("a"), [1]);
    let notice = RingNotice { ring: Ring { node: 2, seq: 0 }, members: [2, 3].into() };
    lab.tell(1, Event::Notice { notice });
    lab.settle();
    assert_eq!(lab.holders("a"), [] as [NodeId; 0]);
    assert!(lab.nodes[&1].status().outdated);
}

#[test]
fn a_single_node_starts_no_service_until_no_other_machine_has_its_vips() {
    let mut lab = Lab::new(1);
    let service = Box::new(Service::new("db.service"));
    lab.propose(1, 1, Command::AddService { name: "db".into(), service, check: None });
    let disks = lab.disks;
    let mut lab = Lab::off(1);
    lab.disks = disks;
    lab.slow.insert((1, Slow::Acquire));
    lab.form(&[1]);
    lab.start(1);
    let waits_for_a = |lab: &Lab| {
        let waits = lab.nodes[&1].status().services[0].waits_for.clone();
        lab.holders("db").is_empty()
            && waits.is_some_and(|it| (it.code, it.name) == (WaitCause::Dependency, Some("a".into())))
    };
    assert!(waits_for_a(&lab), "it has not been probed");
    lab.tell(1, Event::Conflict { name: "a".into(), by: Some("02:00:00:00:00:02".into()) });
    lab.finish(Slow::Acquire, Err("duplicate-address".into()));
    lab.pass(5000);
    assert!(waits_for_a(&lab));
    lab.pass(6000);
    assert_eq!(lab.holders("db"), [1]);
}
