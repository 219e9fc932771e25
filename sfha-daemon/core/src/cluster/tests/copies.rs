//! On which node a service with two roles starts. [`Lab`] checks at every start that most disks name that node.

use sfha_proto::status::ResourceProblem;

use super::harness::{Lab, Slow};
use super::roles::{lab, pass_quickly, report_units, since};
use crate::agreement::impairments::Impairment;
use crate::config::fencing_settings::{FencingSettings, Level};
use crate::config::resources::Configured;
use crate::ids::NodeId;
use crate::state::last_run::LastRun;
use crate::{Command, Event, UnitState};

/// Longer than any wait for a lost node, shorter than a standby unit needs to catch up.
const TAKEOVER: u64 = 10_000;

fn configure(lab: &mut Lab, change: impl FnOnce(&mut Configured)) {
    let state = lab.nodes[&3].state().clone();
    let mut configured = Box::new(state.configured());
    change(&mut configured);
    lab.propose(3, 800 + state.revision, Command::Configure { revision: state.revision, configured });
    assert!(lab.applied(800 + state.revision), "{:?}", lab.answers);
}

fn move_to(lab: &mut Lab, to: Option<NodeId>) {
    let request = 700 + lab.answers.len() as u64;
    lab.tell(3, Event::Move { request, to, names: ["app".to_owned()].into() });
    lab.settle();
}

fn isolate(lab: &mut Lab, id: NodeId) {
    let others: Vec<NodeId> = (1..=3).filter(|other| *other != id).collect();
    lab.form(&[id]);
    lab.form(&others);
}

fn lose_all_links(lab: &mut Lab) {
    (1..=3).for_each(|id| lab.form(&[id]));
    lab.pass(4000);
}

/// Only these nodes come back.
fn lose_all_power(lab: &mut Lab, back: &[NodeId]) {
    lab.nodes.clear();
    lab.on.clear();
    lab.form(back);
    lab.net.hold_messages = true;
    back.iter().for_each(|id| lab.start(*id));
    lab.net.hold_messages = false;
    report_units(lab);
}

fn fail_standby_unit(lab: &mut Lab, id: NodeId, state: UnitState) {
    lab.tell(id, Event::StandbyUnitChanged { name: "app".into(), state });
    lab.settle();
}

/// The service runs on node 3, and node 1, the leader, has been away.
fn on_node_3_without_node_1() -> Lab {
    let mut lab = lab();
    move_to(&mut lab, Some(3));
    isolate(&mut lab, 1);
    lab.pass(1000);
    assert_eq!(lab.disks[&2].last_runs["app"], LastRun { node: 3, behind: [1].into() });
    assert_eq!(lab.nodes[&2].status().services[0].behind, ["n1"]);
    lab
}

#[test]
fn after_a_loss_of_quorum_or_of_all_power_it_starts_where_it_last_ran() {
    let mut lab = on_node_3_without_node_1();
    lose_all_links(&mut lab);
    // The others have quorum first.
    lab.form(&[1, 2]);
    lab.pass(1000);
    lab.form(&[1, 2, 3]);
    lab.pass(TAKEOVER);
    assert_eq!(lab.holders("app"), [3]);

    let mut lab = on_node_3_without_node_1();
    lose_all_power(&mut lab, &[1, 2, 3]);
    assert_eq!(lab.holders("app"), [3]);
}

#[test]
fn with_fencing_it_waits_until_the_return_of_that_node_is_recorded() {
    let mut lab = on_node_3_without_node_1();
    for disk in lab.disks.values_mut() {
        disk.stonith =
            FencingSettings { enabled: true, levels: vec![Level::Proxmox], ..FencingSettings::off() };
        disk.fencing.excused.insert(3);
    }
    lose_all_power(&mut lab, &[3, 1, 2]);
    lab.pass(1000);
    assert_eq!(lab.holders("app"), [3]);
    assert!(!lab.done.contains(&"2 start app".to_owned()), "{:?}", lab.done);
}

#[test]
fn without_that_node_one_that_was_away_comes_last() {
    let mut lab = on_node_3_without_node_1();
    lose_all_power(&mut lab, &[1, 2]);
    lab.pass(TAKEOVER);
    assert_eq!(lab.holders("app"), [2]);

    for (back_for, next) in [(30_000, 2), (45_000, 1)] {
        let mut lab = on_node_3_without_node_1();
        lab.form(&[1, 2, 3]);
        pass_quickly(&mut lab, back_for);
        lab.kill(3);
        lab.on.remove(&3);
        lab.pass(TAKEOVER);
        assert_eq!(lab.holders("app"), [next], "back for {back_for} ms");
    }
}

#[test]
fn a_node_that_was_away_is_better_than_none() {
    let mut lab = on_node_3_without_node_1();
    lab.form(&[1, 2, 3]);
    lab.propose(3, 1, Command::SetStandby { node: 2, standby: true });
    lab.propose(3, 2, Command::SetStandby { node: 3, standby: true });
    assert_eq!(lab.holders("app"), [1]);
}

#[test]
fn a_node_whose_standby_unit_has_failed_comes_last() {
    for state in [UnitState::Failed, UnitState::Died] {
        // It has been started again since.
        let mut lab = lab();
        fail_standby_unit(&mut lab, 2, state);
        lab.pass(2000);
        move_to(&mut lab, None);
        assert_eq!(lab.holders("app"), [3], "{state:?}");
    }
    // After the holder's loss, when no node could record it.
    let mut lab = lab();
    isolate(&mut lab, 1);
    lab.slow.insert((2, Slow::Start));
    fail_standby_unit(&mut lab, 2, UnitState::Failed);
    lab.pass(TAKEOVER);
    assert_eq!(lab.holders("app"), [3]);
}

#[test]
fn it_fails_back_alone_or_with_its_vip_once_the_standby_unit_has_caught_up() {
    for with_vip in [false, true] {
        let mut lab = lab();
        configure(&mut lab, |configured| {
            let (app, vip) =
                (configured.services.get_mut("app").unwrap(), configured.vips.get_mut("a").unwrap());
            if with_vip {
                app.with = vec!["a".into()];
            }
            *if with_vip { &mut vip.prefer } else { &mut app.prefer } = vec!["n1".into()];
        });
        lab.kill(1);
        lab.pass(TAKEOVER);
        lab.start(1);
        report_units(&mut lab);
        pass_quickly(&mut lab, 30_000);
        // Its time starts again when it is restarted, a second later.
        fail_standby_unit(&mut lab, 1, UnitState::Failed);
        pass_quickly(&mut lab, 1000 + 44_999);
        assert_eq!((lab.holders("app"), lab.holders("a")), (vec![2], vec![2]), "{with_vip}");
        let from = lab.done.len();
        lab.pass(1);
        let expected = ["2 stop app", "1 stop standby of app", "1 start app", "2 start standby of app"];
        assert_eq!(since(&lab, from), expected, "{with_vip}");
        assert_eq!(lab.holders("a"), [if with_vip { 1 } else { 2 }]);
    }
}

#[test]
fn what_the_last_node_lacks_moves_the_service_only_once_it_has_run_there() {
    let mut lab = lab();
    configure(&mut lab, |configured| configured.services.get_mut("app").unwrap().with = vec!["a".into()]);
    lose_all_links(&mut lab);
    lab.tell(1, Event::Impaired { name: "a".into(), impairment: Some(Impairment::Tracked("eth1".into())) });
    lab.pass(1000);
    let from = lab.done.len();
    lab.form(&[1, 2, 3]);
    lab.pass(1000);
    let starts: Vec<&str> =
        since(&lab, from).into_iter().filter(|line| line.ends_with("start app")).collect();
    assert_eq!(starts, ["1 start app", "2 start app"]);
}

#[test]
fn it_does_not_start_before_most_disks_know_where() {
    let mut lab = lab();
    lab.slow.extend([(1, Slow::Persist), (3, Slow::Persist)]);
    move_to(&mut lab, Some(2));
    lab.pass(20_000);
    assert_eq!(lab.holders("app"), [] as [NodeId; 0]);
    assert_eq!(lab.nodes[&1].status().services[0].problem.as_ref(), Some(&ResourceProblem::NotRecorded));
    // One disk stays away.
    lab.slow.remove(&(3, Slow::Persist));
    lab.disks.insert(3, lab.nodes[&3].state().clone());
    lab.pass(1000);
    assert_eq!(lab.holders("app"), [2]);
}
