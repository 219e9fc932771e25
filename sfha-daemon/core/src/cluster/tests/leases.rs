//! Services that the guard of their node ends, and how soon others take them.

use super::harness::{DAEMON_LOST, Lab, NODE_LOST, Slow, UNIT_MARGIN};
use crate::config::resources::{Constraint, Service};
use crate::{Command, Event, NodeId};

const STOP: u64 = 20_000;
const LEASE: u64 = 1500;
const MARGIN: u64 = 250;

/// The services `db` and `web`, which starts after `db`, and `alone`, all on node 1.
fn lab_of(nodes: NodeId) -> Lab {
    let mut lab = Lab::off(nodes);
    let ids: Vec<NodeId> = (1..=nodes).collect();
    lab.form(&ids);
    ids.iter().for_each(|id| lab.start(*id));
    let state = lab.nodes[&1].state().clone();
    let mut configured = state.configured();
    for name in ["alone", "db", "web"] {
        let service = Service { stop_timeout_ms: STOP, ..Service::new(&format!("{name}.service")) };
        configured.services.insert(name.into(), service);
    }
    configured.constraints = vec![Constraint::Order { first: "db".into(), then: "web".into() }];
    let revision = state.revision;
    lab.propose(1, 900, Command::Configure { revision, configured: Box::new(configured) });
    assert_eq!((lab.holders("alone"), lab.holders("web")), (vec![1], vec![1]));
    lab
}

fn lab() -> Lab {
    lab_of(3)
}

fn guard(lab: &mut Lab, id: NodeId, names: &[&str], lease_ms: Option<u64>) {
    for name in names {
        lab.tell(id, Event::Guarded { name: (*name).into(), lease_ms });
    }
    lab.settle();
}

/// These nodes lose power. How long the others wait before they start each of these services.
fn waits(lab: &mut Lab, lost: &[NodeId], names: &[&str]) -> Vec<u64> {
    let left: Vec<NodeId> = lab.disks.keys().filter(|id| !lost.contains(id)).copied().collect();
    lab.on.retain(|id, _| !lost.contains(id));
    lab.form(&left);
    lab.nodes.retain(|id, _| !lost.contains(id));
    let mut waits = vec![None; names.len()];
    for passed in 0..100_000 {
        for (wait, name) in waits.iter_mut().zip(names) {
            *wait = wait.or((!lab.holders(name).is_empty()).then_some(passed));
        }
        if waits.iter().all(Option::is_some) {
            break;
        }
        lab.pass(1);
    }
    waits.into_iter().map(|wait| wait.unwrap_or(u64::MAX)).collect()
}

/// The wait of a service that no guard covers.
const LONG: u64 = NODE_LOST + STOP + UNIT_MARGIN;

#[test]
fn a_guarded_service_of_a_lost_node_starts_after_its_lease() {
    let mut lab = lab();
    guard(&mut lab, 1, &["alone"], Some(LEASE));
    let short = NODE_LOST + LEASE + MARGIN;
    assert_eq!(waits(&mut lab, &[1], &["alone", "web", "db"]), [short, LONG + STOP, LONG + STOP]);
}

#[test]
fn a_chain_starts_when_its_last_service_has_ended() {
    let mut lab = lab();
    guard(&mut lab, 1, &["db", "web"], Some(LEASE));
    guard(&mut lab, 1, &["web"], Some(3000));
    let short = NODE_LOST + 3000 + MARGIN;
    assert_eq!(waits(&mut lab, &[1], &["web", "db"]), [short, short]);
    let mut lab = self::lab();
    guard(&mut lab, 1, &["db"], Some(LEASE));
    assert_eq!(waits(&mut lab, &[1], &["web", "db"]), [LONG, LONG]);
}

#[test]
fn a_service_that_the_guard_no_longer_covers_has_its_long_wait() {
    let mut lab = lab();
    guard(&mut lab, 1, &["alone"], Some(LEASE));
    guard(&mut lab, 1, &["alone"], None);
    assert_eq!(waits(&mut lab, &[1], &["alone"]), [LONG]);
}

#[test]
fn a_node_that_takes_a_service_has_to_report_its_own_guard() {
    let mut lab = lab();
    guard(&mut lab, 1, &["alone"], Some(LEASE));
    let names = ["alone".to_owned()].into();
    lab.tell(3, Event::Move { request: 1, to: Some(2), names });
    lab.settle();
    assert_eq!(lab.holders("alone"), [2]);
    assert_eq!(waits(&mut lab, &[2], &["alone"]), [LONG]);
}

#[test]
fn the_group_remembers_leases_after_other_changes_of_its_members() {
    let mut lab = lab_of(4);
    guard(&mut lab, 1, &["alone"], Some(LEASE));
    lab.kill(4);
    lab.start(4);
    lab.pass(10_000);
    assert_eq!(waits(&mut lab, &[1], &["alone"]), [NODE_LOST + LEASE + MARGIN]);
}

/// What stops the services of a dead daemon renews their leases meanwhile.
#[test]
fn the_death_of_a_daemon_means_the_long_wait_even_if_its_node_is_lost_too() {
    let mut lab = lab();
    guard(&mut lab, 1, &["alone"], Some(LEASE));
    lab.kill(1);
    lab.pass(10);
    let long = DAEMON_LOST + STOP + UNIT_MARGIN - 10;
    assert_eq!(waits(&mut lab, &[1], &["alone"]), [long]);
}

/// A node that is lost with the holder may have taken the service with its last message.
#[test]
fn two_nodes_lost_at_once_mean_the_long_wait() {
    let mut lab = lab_of(5);
    guard(&mut lab, 1, &["alone"], Some(LEASE));
    assert_eq!(waits(&mut lab, &[1, 5], &["alone"]), [LONG]);
}

#[test]
fn without_quorum_leases_end_at_once_and_services_start_again_when_it_is_back() {
    let mut lab = lab();
    guard(&mut lab, 1, &["alone", "db", "web"], Some(LEASE));
    lab.slow.insert((1, Slow::Stop));
    let (from, now) = (lab.done.len(), lab.now_ms);
    lab.form(&[1]);
    assert_eq!(lab.leases_ended, [(now, 1)]);
    assert_eq!(lab.done[from..], ["1 release a", "1 release b", "1 stop alone", "1 stop web"]);
    lab.pass(10);
    lab.form(&[1, 2, 3]);
    lab.finish(Slow::Stop, Ok(()));
    // The guard would end `db`, too, although it has not been stopped.
    let of_db: Vec<&str> =
        lab.done[from..].iter().map(String::as_str).filter(|it| it.ends_with("db")).collect();
    assert_eq!(of_db, ["1 stop db", "1 start db"]);
    assert_eq!(["alone", "db", "web"].map(|name| lab.holders(name)), [[1], [1], [1]]);
    assert_eq!(lab.leases_ended.len(), 1);
}

#[test]
fn what_others_depend_on_is_stopped_before_the_guard_ends_it() {
    let mut lab = lab();
    guard(&mut lab, 1, &["db", "web"], Some(LEASE));
    lab.slow.insert((1, Slow::Stop));
    lab.form(&[1]);
    lab.pass(LEASE / 2 - 1);
    assert!(!lab.done.contains(&"1 stop db".to_owned()));
    lab.pass(1);
    assert!(lab.done.contains(&"1 stop db".to_owned()));
}

#[test]
fn services_that_only_share_a_vip_do_not_wait_for_each_other() {
    let mut lab = super::services::lab(|configured| {
        for service in configured.services.values_mut() {
            (service.with, service.stop_timeout_ms) = (vec!["a".into()], STOP);
        }
    });
    guard(&mut lab, 1, &["web"], Some(LEASE));
    assert_eq!(waits(&mut lab, &[1], &["web", "db"]), [NODE_LOST + LEASE + MARGIN, LONG]);
}
