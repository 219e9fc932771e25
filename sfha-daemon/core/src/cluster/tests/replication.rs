//! What operators ask of a replicated service. The simulation tests its failures.

mod alerts;
mod neighbours;
mod operations;
mod removal;
mod volumes;

use std::collections::BTreeMap;

use sfha_proto::ErrorCode;
use sfha_proto::readiness::Obstacle;
use sfha_proto::replication::{CopyState, CopyTask, DriverProblem};
use sfha_proto::status::{ResourceProblem, ServiceStatus, WaitCause};

use super::harness::{Lab, Slow};
use crate::config::replicas::{Driver, Replicas};
use crate::config::resources::{Configured, Service};
use crate::driver::{Answer, Context, Position, Step};
use crate::state::in_sync::CopyCommand;
use crate::{Command, Event, NodeId};

/// Each node has data of its own until it is rebuilt.
#[derive(Default)]
pub(super) struct Copies {
    positions: BTreeMap<NodeId, Position>,
    /// Each entry is a node that has received one more write of the named service than the other nodes.
    ahead: Vec<(NodeId, &'static str)>,
    wait_for: Vec<String>,
    /// What all calls of `position` fail with.
    problem: Option<DriverProblem>,
    /// The answer to the next `lead`.
    next_lead: Option<Answer>,
    /// The node on which each start fails, and why.
    failing_start: Option<(NodeId, DriverProblem)>,
    /// The node whose edits a copy receives when it is told to.
    edited_on: Option<NodeId>,
}

impl Copies {
    fn of(&mut self, node: NodeId) -> &mut Position {
        self.positions.entry(node).or_insert(Position::new(node.to_string(), 0))
    }

    pub(super) fn answer(&mut self, node: NodeId, name: &str, step: Step, context: Context) -> Answer {
        if let Some(edited) = self.edited_on.filter(|_| context.follows_edits) {
            self.of(node).number = self.of(edited).number;
        }
        match step {
            Step::Start if let Some((_, problem)) = self.failing_start.clone().filter(|it| it.0 == node) => {
                return Answer::Failed(problem);
            }
            Step::Position if let Some(problem) = self.problem.clone() => return Answer::Failed(problem),
            Step::Position => {
                let number = self.of(node).number + u64::from(self.ahead.contains(&(node, name)));
                return Answer::At(Position { number, ..self.of(node).clone() });
            }
            Step::Rebuild => self.of(node).data_id = context.data_id.unwrap(),
            Step::Lead if let Some(answer) = self.next_lead.take() => return answer,
            Step::Lead => self.wait_for = context.wait_for,
            Step::Follow => assert_eq!(Some(&self.of(node).data_id), context.data_id.as_ref(), "other data"),
            Step::Start | Step::Stop | Step::Release => {}
        }
        Answer::Done
    }
}

fn service(only: &[&str], min_copies: usize) -> Service {
    let replicas = Replicas { source: Some("n2".into()), min_copies, ..Replicas::new(Driver::Postgresql) };
    Service {
        replicas: Some(Box::new(replicas)),
        only: only.iter().map(ToString::to_string).collect(),
        with: vec!["a".into()],
        ..Service::new("postgresql@15-main.service")
    }
}

fn add(service: Service) -> Command {
    Command::AddService { name: "db".into(), service: Box::new(service), check: None }
}

fn lab(service: Service) -> Lab {
    let mut lab = Lab::new(3);
    lab.propose(1, 1, add(service));
    lab.pass(10_000);
    lab
}

fn configure(lab: &mut Lab, request: u64, change: impl FnOnce(&mut Configured)) {
    let (revision, mut configured) = (lab.nodes[&1].state().revision, lab.nodes[&1].state().configured());
    change(&mut configured);
    lab.propose(1, request, Command::Configure { revision, configured: Box::new(configured) });
    lab.pass(10_000);
}

fn ask(lab: &mut Lab, request: u64, command: CopyCommand) {
    lab.propose(1, request, Command::Copies { service: "db".into(), command });
    lab.pass(10_000);
}

fn keep(lab: &mut Lab, nodes: &[NodeId]) {
    if !nodes.is_empty() {
        lab.form(nodes);
    }
    (1..=3).filter(|node| !nodes.contains(node)).for_each(|node| lab.form(&[node]));
    lab.pass(40_000);
}

fn status(lab: &Lab, node: NodeId) -> ServiceStatus {
    lab.nodes[&node].status().services.remove(0)
}

fn in_sync(lab: &Lab) -> String {
    status(lab, 1).in_sync.unwrap().join(" ")
}

fn reason(lab: &Lab, request: u64) -> &str {
    lab.answers[&request].as_ref().unwrap_err().details["reason"].as_str().unwrap()
}

#[test]
fn the_most_advanced_copy_takes_over_before_its_vip_and_nothing_fails_back() {
    let mut lab = lab(Service { prefer: vec!["n2".into()], ..service(&[], 1) });
    assert_eq!((lab.holders("a"), in_sync(&lab)), (vec![2], "n1 n2 n3".into()));
    lab.copies.of(3).number = 1;
    lab.done.clear();
    keep(&mut lab, &[1, 3]);
    lab.done.retain(|it| it.contains("promote") || it.ends_with("acquire a"));
    assert_eq!(lab.done, ["3 promote db", "3 acquire a"]);
    (lab.copies.of(1).number, lab.copies.of(2).number) = (1, 1);
    keep(&mut lab, &[1, 2, 3]);
    assert_eq!((lab.holders("db"), in_sync(&lab)), (vec![3], "n1 n2 n3".into()));
}

#[test]
fn a_failed_stop_of_a_copy_is_forgotten_once_it_has_stopped() {
    let mut lab = Lab::new(3);
    lab.tell(3, Event::StopFailed { name: "db".into(), remains: super::findings::remains() });
    lab.propose(1, 1, add(service(&[], 1)));
    lab.pass(10_000);
    assert_eq!((status(&lab, 1).remains.len(), in_sync(&lab)), (0, "n1 n2 n3".into()));
}

#[test]
fn other_data_is_neither_followed_nor_replaced_before_an_operator_agrees() {
    let mut lab = Lab::new(3);
    configure(&mut lab, 1, |it| drop(it.services.insert("db".into(), service(&[], 1))));
    assert_eq!((status(&lab, 1).copies.remove(0).state, in_sync(&lab)), (CopyState::Foreign, "n2".into()));
    lab.tell(1, Event::Move { request: 2, to: Some(1), names: ["db".into()].into() });
    assert_eq!(lab.code(2), Some(ErrorCode::NotInSync));
    lab.propose(1, 3, Command::RemoveNode { node: 2 });
    configure(&mut lab, 4, |it| it.services.get_mut("db").unwrap().only = vec!["n1".into()]);
    assert_eq!([reason(&lab, 3), reason(&lab, 4)], ["last-copy"; 2]);
    ask(&mut lab, 5, CopyCommand::Ask(3, CopyTask::Rebuild));
    assert_eq!(in_sync(&lab), "n2 n3");
    // The consent was for that one time.
    lab.copies.of(3).data_id = "new".into();
    lab.kill(3);
    lab.start(3);
    lab.pass(10_000);
    assert_eq!((in_sync(&lab), lab.copies.of(3).data_id.as_str()), ("n2".into(), "new"));
}

#[test]
fn a_stale_copy_waits_for_the_current_one_or_for_an_operator() {
    let mut lab = lab(service(&["n1", "n2"], 1));
    ask(&mut lab, 2, CopyCommand::AcceptLoss(1));
    assert_eq!(lab.code(2), Some(ErrorCode::AlreadySo));
    keep(&mut lab, &[2, 3]);
    keep(&mut lab, &[1, 3]);
    let ServiceStatus { waits_for, copies, .. } = status(&lab, 1);
    assert_eq!(waits_for.map(|it| (it.code, it.name)), Some((WaitCause::CurrentCopy, Some("n2".into()))));
    assert!(copies[0].stale_since.is_some() && lab.holders("a").is_empty());
    ask(&mut lab, 3, CopyCommand::AcceptLoss(3));
    assert_eq!(lab.code(3), Some(ErrorCode::NoCandidate));
    ask(&mut lab, 4, CopyCommand::AcceptLoss(1));
    assert_eq!((lab.holders("a"), in_sync(&lab)), (vec![1], "n1".into()));
}

#[test]
fn with_min_copies_writes_wait_and_the_lost_copy_stays_in_sync() {
    let mut lab = lab(service(&["n1", "n2"], 2));
    assert_eq!(status(&lab, 1).not_ready[0].reason, Obstacle::TooFewNodes);
    keep(&mut lab, &[2, 3]);
    assert_eq!(status(&lab, 3).problem, Some(ResourceProblem::WritesWait));
    assert_eq!(lab.copies.wait_for, ["n1"]);
    keep(&mut lab, &[1, 3]);
    assert_eq!(lab.holders("db"), [1]);
}

#[test]
fn with_max_lag_zero_only_the_primary_is_in_sync() {
    let mut lab = lab(service(&[], 1));
    configure(&mut lab, 2, |it| it.services.get_mut("db").unwrap().replicas.as_mut().unwrap().max_lag_ms = 0);
    assert_eq!((in_sync(&lab), lab.copies.wait_for.len()), ("n2".into(), 0));
}

#[test]
fn two_nodes_are_refused_and_two_that_are_left_change_nothing_alone() {
    let mut two = Lab::new(2);
    two.propose(1, 1, add(service(&[], 1)));
    assert_eq!(two.code(1), Some(ErrorCode::NeedsThreeNodes));

    let mut lab = lab(service(&["n1", "n2"], 1));
    lab.kill(3);
    lab.form(&[1, 2]);
    lab.propose(1, 2, Command::RemoveNode { node: 3 });
    lab.disks.remove(&3);
    lab.pass(10_000);
    assert_eq!(status(&lab, 1).not_ready[0].reason, Obstacle::TooFewNodes);
    keep(&mut lab, &[1]);
    assert!(lab.nodes[&1].is_established() && lab.nodes[&2].is_established());
    assert_eq!((lab.holders("db"), &lab.copies.wait_for), (vec![2], &vec!["n1".to_owned()]));
}

#[test]
fn a_copy_that_admits_other_clients_or_has_other_uids_is_not_ready() {
    let mut lab = lab(service(&[], 1));
    lab.copies.of(3).settings = Some("other".into());
    lab.pass(3000);
    let ServiceStatus { ready_on, not_ready, .. } = status(&lab, 1);
    assert_eq!((ready_on.join(" "), &not_ready[0].reason), ("n1 n2".into(), &Obstacle::OtherSettings));
    lab.copies.of(1).warnings = vec![sfha_proto::replication::CopyWarning::parse("other-owners app=999")];
    lab.pass(3000);
    assert_eq!(status(&lab, 1).ready_on, ["n2"]);
}

#[test]
fn each_node_releases_its_copy_once_the_removal_is_on_most_disks() {
    let mut lab = lab(service(&[], 1));
    configure(&mut lab, 2, |it| it.services.get_mut("db").unwrap().replicas = None);
    assert_eq!(reason(&lab, 2), "replicas-changed");
    keep(&mut lab, &[1, 2]);
    lab.slow.insert((1, Slow::Persist));
    lab.propose(1, 3, Command::RemoveService { name: "db".into() });
    let released = |lab: &Lab| lab.done.iter().filter(|it| it.ends_with("Release db")).count();
    assert_eq!(released(&lab), 0);
    lab.slow.clear();
    lab.finish(Slow::Persist, Ok(()));
    lab.pass(1000);
    assert_eq!((released(&lab), &lab.nodes[&1].status().releasing["db"]), (2, &vec!["n3".to_owned()]));
    keep(&mut lab, &[1, 2, 3]);
    assert_eq!((released(&lab), lab.nodes[&1].state().retired.len()), (3, 0));
}

#[test]
fn a_primary_that_was_restarted_with_less_data_is_not_promoted_again() {
    let mut lab = lab(Service { restarts: 2, ..service(&["n1", "n2"], 1) });
    (lab.copies.of(1).number, lab.copies.of(2).number) = (9, 9);
    lab.pass(3000);
    lab.copies.of(2).number = 8;
    lab.done.clear();
    lab.pass(10_000);
    assert_eq!(lab.holders("db"), [1]);
    assert!(!lab.done.iter().any(|it| it == "2 Lead db" || it == "2 promote db"), "{:?}", lab.done);
}

/// Only node 2 has the last writes, and is gone. Node 3 alone knew that, and is restored from an older backup.
fn restored_beside_a_stale_copy() -> Lab {
    let mut lab = lab(service(&["n1", "n2"], 1));
    let mut backup = lab.disks[&3].clone();
    backup.distrust_copies();
    keep(&mut lab, &[2, 3]);
    keep(&mut lab, &[]);
    lab.kill(3);
    lab.disks.insert(3, backup);
    lab.start_after(3, Event::Restored);
    lab.done.clear();
    keep(&mut lab, &[1, 3]);
    lab
}

#[test]
fn a_restored_disk_counts_once_it_has_met_a_majority_of_intact_ones() {
    let mut lab = restored_beside_a_stale_copy();
    let waits = status(&lab, 1).waits_for.map(|it| (it.code, it.name));
    assert_eq!((waits, in_sync(&lab)), (Some((WaitCause::IntactDisks, Some("n3".into()))), String::new()));
    lab.propose(1, 2, Command::SetStandby { node: 1, standby: true });
    assert_eq!(lab.code(2), Some(ErrorCode::DiskRestored));
    assert!(!lab.done.iter().any(|it| it.contains("promote") || it.contains("counts")), "{:?}", lab.done);
    keep(&mut lab, &[1, 2, 3]);
    lab.done.retain(|it| it.contains("promote") || it.contains("counts"));
    assert_eq!(lab.done, ["3 counts again", "2 promote db"]);
    keep(&mut lab, &[1, 3]);
    assert_eq!(lab.holders("db"), [1]);
}

#[test]
fn an_operator_who_accepts_the_loss_ends_the_wait_for_intact_disks() {
    let mut lab = restored_beside_a_stale_copy();
    ask(&mut lab, 2, CopyCommand::AcceptLoss(1));
    assert_eq!((lab.code(2), lab.holders("db"), in_sync(&lab)), (None, vec![1], "n1".into()));
    assert!(lab.done.contains(&"3 counts again".to_owned()));
    assert!(lab.nodes[&1].state().copies["db"].must_keep(2));
}

fn redis(only: &[&str]) -> Service {
    let replicas = Replicas { source: Some("n2".into()), ..Replicas::new(Driver::Redis) };
    Service {
        unit: "redis-server.service".into(),
        replicas: Some(Box::new(replicas)),
        restarts: 2,
        ..service(only, 1)
    }
}

#[test]
fn a_restarted_copy_waits_for_one_that_is_ahead_and_in_standby() {
    let mut lab = lab(redis(&["n1", "n2"]));
    lab.propose(1, 2, Command::SetStandby { node: 1, standby: true });
    (lab.copies.of(1).number, lab.copies.of(2).number) = (100, 100);
    lab.pass(3000);
    lab.copies.of(2).number = 0;
    lab.done.clear();
    lab.pass(60_000);
    assert!(!lab.done.iter().any(|it| it.contains("promote")), "{:?}", lab.done);
    assert_eq!(
        status(&lab, 3).waits_for.map(|it| (it.code, it.name)),
        Some((WaitCause::CopyAhead, Some("n1".into())))
    );
    lab.propose(1, 3, Command::SetStandby { node: 1, standby: false });
    lab.pass(10_000);
    assert_eq!(lab.holders("db"), [1]);
}

#[test]
fn a_replica_that_has_not_restarted_takes_over_although_one_in_standby_is_ahead() {
    let mut lab = lab(redis(&[]));
    lab.propose(1, 2, Command::SetStandby { node: 1, standby: true });
    lab.copies.of(1).number = 1;
    keep(&mut lab, &[1, 3]);
    assert_eq!(lab.holders("db"), [3]);
}

#[test]
fn a_primary_is_stopped_if_it_does_not_answer_but_not_if_it_refuses_the_login() {
    for (problem, holders) in
        [(DriverProblem::PrimaryRefusesLogin, vec![2]), (DriverProblem::TimedOut, vec![])]
    {
        let mut lab = lab(service(&[], 1));
        lab.copies.problem = Some(problem.clone());
        lab.pass(120_000);
        assert_eq!((lab.holders("db"), status(&lab, 1).copies.remove(1).problem), (holders, Some(problem)));
    }
}

#[test]
fn a_move_of_a_service_that_is_lost_with_its_node_does_not_say_that_it_is_there() {
    let mut lab = lab(Service { with: Vec::new(), ..service(&[], 1) });
    lab.form(&[1, 3]);
    lab.tell(1, Event::Move { request: 7, to: Some(3), names: ["db".into()].into() });
    let failure = lab.answers[&7].clone().unwrap_err();
    assert_eq!((failure.code, failure.details["what"].as_str()), (ErrorCode::NoCandidate, Some("lost")));
}

#[test]
fn kept_data_stays_named_while_its_copy_has_no_position() {
    let mut lab = lab(service(&[], 1));
    lab.copies.of(3).kept = vec!["/old".into()];
    lab.pass(3000);
    lab.copies.problem = Some(DriverProblem::Incomplete);
    lab.pass(10_000);
    let copy = status(&lab, 1).copies.remove(2);
    assert_eq!((copy.position, copy.kept), (None, Some(vec!["/old".into()])));
}

#[test]
fn only_a_replica_of_an_active_primary_is_rebuilt() {
    let mut lab = lab(service(&[], 1));
    ask(&mut lab, 2, CopyCommand::Ask(2, CopyTask::Rebuild));
    // A primary without its data gets no time.
    lab.copies.problem = Some(DriverProblem::OtherData);
    lab.pass(3000);
    ask(&mut lab, 3, CopyCommand::Ask(1, CopyTask::Rebuild));
    assert_eq!(lab.answers[&2].as_ref().unwrap_err().details["what"], "is-primary");
    assert_eq!(reason(&lab, 3), "no-primary");
}

#[test]
fn the_floor_follows_the_slowest_disk_every_30_s_and_is_no_setting() {
    let mut lab = lab(service(&[], 1));
    let before = lab.nodes[&1].state().clone();
    for second in 1..=70 {
        for node in 1..=3 {
            let position = lab.copies.of(node);
            (position.number, position.stored) = (1000, Some(second * u64::from(node)));
        }
        lab.pass(1000);
    }
    let after = lab.nodes[&1].state();
    assert_eq!((after.version - before.version, after.revision), (3, before.revision));
    // The third record has what was read up to two seconds before it.
    let floor = after.copies["db"].floor.unwrap();
    assert!((58..=62).contains(&floor), "{floor}");
}

#[test]
fn a_promotion_that_times_out_is_no_failure_while_the_replay_advances() {
    let mut lab = lab(service(&["n1", "n2"], 1));
    (lab.copies.of(1).number, lab.copies.of(1).replayed) = (100, Some(1));
    lab.slow.insert((1, Slow::Start));
    keep(&mut lab, &[1, 3]);
    for failures in [0, 1] {
        lab.finish(Slow::Start, Err(ResourceProblem::StartTimedOut));
        lab.slow.insert((1, Slow::Start));
        lab.pass(10_000);
        assert_eq!(status(&lab, 1).failures, failures);
    }
}

#[test]
fn a_file_only_brings_a_removed_service_back_from_its_last_primary() {
    let mut lab = lab(service(&[], 1));
    ask(&mut lab, 2, CopyCommand::RememberPrimary);
    lab.copies.of(3).number = 1;
    keep(&mut lab, &[1, 3]);
    lab.propose(1, 3, Command::RemoveService { name: "db".into() });
    keep(&mut lab, &[1, 2, 3]);
    assert_eq!(lab.disks[&2].retired.len(), 0);
    configure(&mut lab, 4, |it| drop(it.services.insert("db".into(), service(&[], 1))));
    assert_eq!(reason(&lab, 4), "source-is-old");
    lab.propose(1, 5, add(service(&[], 1)));
    assert!(lab.applied(5) && lab.disks[&2].last_primaries.is_empty());
}
