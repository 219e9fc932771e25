//! VIPs that a provider routes.

use std::collections::{BTreeMap, VecDeque};

use sfha_proto::ErrorCode;
use sfha_proto::carrier::CarrierErrorKind::{self, Denied, Locked, RateLimited, Unreachable};
use sfha_proto::carrier::{CarrierError, CarrierState, Progress, Routed, Via};
use sfha_proto::status::{VipState, VipStatus};

use super::harness::Lab;
use crate::carrier::{Answer, ProviderCall};
use crate::config::resources::Vip;
use crate::{ActionId, Command, Event, NodeId};

const RETRY_AFTER: u64 = 40_000;

#[derive(Default)]
pub(super) struct Provider {
    pub(super) answers: VecDeque<(NodeId, Event)>,
    routed: Option<NodeId>,
    /// Nodes whose calls all fail.
    fails: BTreeMap<NodeId, CarrierErrorKind>,
    /// Nodes whose moves fail.
    refuses: BTreeMap<NodeId, CarrierErrorKind>,
    /// All calls but moves fail.
    hides: Option<CarrierErrorKind>,
    /// Moves are carried out before they are answered, even if the answer is an error.
    is_prompt: bool,
    /// How long it asks to be left alone, if not [`RETRY_AFTER`].
    retry_after: Option<u64>,
    /// It accepts moves and does nothing.
    is_lazy: bool,
    calls: usize,
    moves: Vec<NodeId>,
}

impl Provider {
    pub(super) fn call(&mut self, node: NodeId, id: ActionId, name: String, call: &ProviderCall) {
        let is_move = matches!(call, ProviderCall::Assign { .. });
        self.calls += 1;
        self.moves.extend(is_move.then_some(node));
        if is_move && self.is_prompt {
            self.routed = Some(node);
        }
        let refusal = if is_move { self.refuses.get(&node) } else { self.hides.as_ref() };
        let outcome = match (self.fails.get(&node).or(refusal), call) {
            (Some(kind), _) => Err(CarrierError {
                retry_after_ms: (*kind == RateLimited).then_some(self.retry_after.unwrap_or(RETRY_AFTER)),
                ..CarrierError::new(*kind, "")
            }),
            (None, ProviderCall::Assign { .. }) if self.is_prompt => Ok(Answer::Moving(Progress::Done)),
            (None, ProviderCall::Assign { .. }) => Ok(Answer::Moving(Progress::Running(String::new()))),
            (None, ProviderCall::Poll { .. }) => {
                self.routed = if self.is_lazy { self.routed } else { Some(node) };
                Ok(Answer::Moving(Progress::Done))
            }
            (None, ProviderCall::Look | ProviderCall::Test) => {
                let routed = self.routed.map_or(Routed::Nowhere, |to| Routed::To(to.to_string()));
                Ok(Answer::Seen { server: node.to_string(), routed })
            }
        };
        self.answers.push_back((node, Event::CarrierAnswered { id, name, outcome }));
    }
}

fn all(kind: CarrierErrorKind) -> BTreeMap<NodeId, CarrierErrorKind> {
    (1..=3).map(|node| (node, kind)).collect()
}

/// Three nodes, a second after the VIP `web` was added.
fn with(provider: Provider) -> Lab {
    with_via(Via::HetznerCloud, provider)
}

fn with_via(via: Via, provider: Provider) -> Lab {
    let mut lab = Lab::new(3);
    lab.provider = provider;
    let state = lab.nodes[&1].state();
    let mut configured = Box::new(state.configured());
    let vip = Vip { via, prefer: vec!["n1".into()], ..Vip::new("203.0.113.7/32".parse().unwrap()) };
    configured.vips = [("web".to_owned(), vip)].into();
    lab.propose(1, 1, Command::Configure { revision: state.revision, configured });
    lab.pass(1000);
    lab
}

fn web(lab: &Lab) -> VipStatus {
    lab.nodes[&3].status().vips.remove(0)
}

#[track_caller]
fn assert_on(lab: &Lab, node: NodeId, state: CarrierState) {
    assert_eq!((lab.holders("web"), web(lab).carrier_state), (vec![node], state), "{:#?}", web(lab));
    assert!(state != CarrierState::Here || lab.provider.routed == Some(node));
}

fn cut_off_the_first(lab: &mut Lab) {
    lab.form(&[1]);
    lab.form(&[2, 3]);
}

#[test]
fn only_the_holder_on_the_side_with_quorum_moves_the_address() {
    let mut lab = with(Provider::default());
    assert_on(&lab, 1, CarrierState::Here);
    assert_eq!(web(&lab).carrier["n1"].moved_in_ms, Some(1000));
    cut_off_the_first(&mut lab);
    lab.pass(500);
    assert_on(&lab, 2, CarrierState::Moving);
    assert!(lab.done.contains(&"1 cancel web".to_owned()));
    lab.pass(70_000);
    assert_on(&lab, 2, CarrierState::Here);
    assert_eq!(lab.provider.moves, [1, 2]);
}

#[test]
fn what_somebody_else_changed_is_put_right_except_in_maintenance() {
    let mut lab = with(Provider::default());
    lab.pass(200_000);
    lab.provider.routed = Some(9);
    lab.pass(61_000);
    assert_on(&lab, 1, CarrierState::Here);
    assert_eq!(web(&lab).carrier["n1"].diverted_to.as_deref(), Some("9"));
    lab.propose(1, 2, Command::SetMaintenance { on: true, until: None });
    lab.provider.routed = Some(9);
    lab.pass(70_000);
    assert_on(&lab, 1, CarrierState::Elsewhere);
    lab.propose(1, 3, Command::SetMaintenance { on: false, until: None });
    lab.pass(61_000);
    assert_on(&lab, 1, CarrierState::Here);
}

#[test]
fn no_error_takes_the_vip_from_the_node_that_it_is_routed_to() {
    for kind in [Denied, Unreachable, RateLimited] {
        let mut lab = with(Provider::default());
        lab.provider.fails.insert(1, kind);
        lab.pass(70_000);
        assert_on(&lab, 1, CarrierState::Unknown);
        assert!(!lab.done.contains(&"1 release web".to_owned()), "{kind:?}");
    }
}

#[test]
fn a_node_that_is_refused_never_has_the_address_and_does_not_take_it_back() {
    let mut lab = with(Provider { refuses: [(1, Denied)].into(), ..Provider::default() });
    lab.pass(70_000);
    assert_on(&lab, 2, CarrierState::Here);
    assert!(!lab.done.contains(&"1 acquire web".to_owned()));
    assert_eq!(lab.provider.moves, [1, 2]);
    lab.provider.refuses.clear();
    lab.tell(3, Event::TestCarrier { name: "web".into(), number: 1 });
    lab.pass(1100);
    assert_on(&lab, 1, CarrierState::Here);
    assert!(web(&lab).carrier.values().all(|report| report.test == 1 && report.error.is_none()));
}

#[test]
fn wrong_credentials_are_not_tried_all_the_time() {
    let mut lab = with(Provider { fails: all(Denied), ..Provider::default() });
    lab.pass(120_000);
    assert_eq!((lab.holders("web"), web(&lab).state), (vec![], VipState::Failed));
    assert!(lab.provider.calls <= 3 * 5, "{}", lab.provider.calls);
    lab.provider.fails.clear();
    lab.pass(70_000);
    assert_on(&lab, 1, CarrierState::Here);
}

#[test]
fn a_move_while_the_provider_cannot_be_used_ends_where_the_address_still_is() {
    for kind in [Denied, Unreachable] {
        let mut lab = with(Provider::default());
        lab.provider.fails = all(kind);
        lab.tell(1, Event::Move { request: 2, to: Some(2), names: ["web".to_owned()].into() });
        lab.pass(3100);
        assert_on(&lab, 1, CarrierState::Unknown);
        assert_eq!(lab.code(2), Some(ErrorCode::NoCandidate));
    }
}

#[test]
fn a_takeover_goes_to_a_node_that_reaches_the_provider_or_waits_for_it() {
    for (fails, state) in
        [([(2, Unreachable)].into(), CarrierState::Here), (all(Unreachable), CarrierState::Unknown)]
    {
        let mut lab = with(Provider::default());
        lab.provider.fails = fails;
        cut_off_the_first(&mut lab);
        lab.pass(7000);
        assert_on(&lab, 3, state);
        lab.provider.fails.remove(&3);
        lab.pass(9000);
        assert_on(&lab, 3, CarrierState::Here);
    }
}

#[test]
fn a_node_that_gave_up_tries_again_when_the_holder_is_lost() {
    let mut lab = with(Provider { refuses: [(1, Denied), (2, Denied)].into(), ..Provider::default() });
    lab.pass(10_000);
    assert_on(&lab, 3, CarrierState::Here);
    lab.provider.refuses.clear();
    lab.form(&[3]);
    lab.form(&[1, 2]);
    lab.pass(1500);
    assert_eq!((lab.holders("web"), lab.provider.routed), (vec![1], Some(1)));
}

#[test]
fn a_lock_and_a_move_that_was_not_done_are_tried_again_by_the_same_node() {
    for (refuses, is_lazy) in [(all(Locked), false), (BTreeMap::new(), true)] {
        let mut lab = with(Provider { refuses, is_lazy, ..Provider::default() });
        lab.pass(20_000);
        assert_ne!(web(&lab).carrier_state, CarrierState::Here);
        (lab.provider.refuses, lab.provider.is_lazy) = (BTreeMap::new(), false);
        lab.pass(10_000);
        assert_on(&lab, 1, CarrierState::Here);
        assert_eq!(lab.provider.moves, [1; 6]);
    }
}

#[test]
fn a_provider_is_left_alone_for_as_long_as_it_asks() {
    let mut lab = with(Provider { fails: all(RateLimited), ..Provider::default() });
    let calls = lab.provider.calls;
    lab.provider.fails.clear();
    lab.pass(RETRY_AFTER - 1100);
    assert_eq!(lab.provider.calls, calls);
    lab.pass(2000);
    assert_on(&lab, 1, CarrierState::Here);
}

#[test]
fn a_rate_limit_hands_the_vip_to_no_other_node_since_all_share_it() {
    for pause in [5000, RETRY_AFTER] {
        let mut lab = with(Provider { retry_after: Some(pause), ..Provider::default() });
        lab.provider.fails.insert(2, RateLimited);
        cut_off_the_first(&mut lab);
        lab.pass(1000);
        lab.provider.fails.clear();
        lab.pass(pause + 2000);
        assert_on(&lab, 2, CarrierState::Here);
        assert_eq!(lab.provider.moves, [1, 2]);
    }
}

#[test]
fn a_move_by_an_operator_outlasts_a_short_rate_limit_and_returns_after_a_long_one() {
    for (pause, node) in [(5000, 2), (RETRY_AFTER, 1)] {
        let mut lab = with(Provider { retry_after: Some(pause), ..Provider::default() });
        lab.provider.fails.insert(2, RateLimited);
        lab.tell(1, Event::Move { request: 2, to: Some(2), names: ["web".to_owned()].into() });
        lab.pass(1000);
        lab.provider.fails.clear();
        lab.pass(9000);
        assert_on(&lab, node, CarrierState::Here);
    }
}

#[test]
fn a_move_without_an_answer_is_given_up_only_after_a_look_at_the_holder() {
    for (is_prompt, node) in [(true, 2), (false, 3)] {
        let mut lab = with(Provider { retry_after: Some(0), ..Provider::default() });
        (lab.provider.is_prompt, lab.provider.hides) = (is_prompt, Some(RateLimited));
        lab.provider.refuses.insert(2, Unreachable);
        // Two failures make the pause after the move longer than the node's patience.
        cut_off_the_first(&mut lab);
        lab.pass(2000);
        lab.provider.hides = None;
        lab.pass(9000);
        assert_on(&lab, node, CarrierState::Here);
    }
}

#[test]
fn hetzner_robot_moves_an_address_with_no_reads_left() {
    let mut lab = with_via(Via::HetznerRobot, Provider { is_prompt: true, ..Provider::default() });
    lab.provider.hides = Some(RateLimited);
    lab.tell(3, Event::TestCarrier { name: "web".into(), number: 1 });
    cut_off_the_first(&mut lab);
    lab.pass(500);
    assert_on(&lab, 2, CarrierState::Here);
    assert_eq!(lab.provider.moves, [1, 2]);
}

#[test]
fn new_vips_cause_no_test_of_the_others_and_their_calls_share_one_budget() {
    let mut lab = with_via(Via::HetznerRobot, Provider { is_prompt: true, ..Provider::default() });
    let state = lab.nodes[&1].state();
    let (mut configured, revision) = (Box::new(state.configured()), state.revision);
    for host in 10..30 {
        let vip =
            Vip { address: format!("203.0.113.{host}/32").parse().unwrap(), ..state.vips["web"].clone() };
        configured.vips.insert(format!("web{host}"), vip);
    }
    let calls = lab.provider.calls;
    lab.propose(1, 2, Command::Configure { revision, configured });
    lab.pass(1000);
    assert_eq!(lab.provider.calls - calls, 20, "the holder looks once; the others have spent their share");
    lab.pass(120_000);
    assert!(lab.provider.calls - calls < 30, "{}", lab.provider.calls - calls);
}

#[test]
fn the_profile_changes_only_while_all_nodes_are_there() {
    let mut lab = Lab::new(3);
    lab.propose(2, 1, Command::SetProfile { profile: "wan".into() });
    assert_eq!((lab.disks[&1].corosync.profile.as_str(), lab.disks[&1].corosync.config_version), ("wan", 2));
    cut_off_the_first(&mut lab);
    lab.propose(2, 2, Command::SetProfile { profile: "lan".into() });
    assert_eq!(lab.code(2), Some(ErrorCode::NeedsAllNodes));
}
