use std::collections::BTreeSet;

use super::*;
use crate::agreement::message::GroupMessage;
use crate::event::LeaveReason;
use crate::ids::{Member, Ring};
use crate::state::Node;

const ME: Member = Member { node: 1, pid: 7 };

fn start() -> Start {
    let node = Node::new("node1", "10.100.0.1".parse().unwrap());
    let settings = Settings { me: 1, program: "0.1.0".into() };
    Start { format: FORMAT, began: 0, settings, state: ClusterState::new("prod", "lan", None, node) }
}

/// Recording of a single node that gains quorum and receives its own messages.
fn log() -> Log {
    let start = start();
    let mut core = Cluster::new(start.settings.clone(), start.state.clone());
    let ring = Ring { node: 1, seq: 4 };
    let mut coming = std::collections::VecDeque::from([
        Event::Connected { member: ME },
        Event::Ring { ring, members: BTreeSet::from([1]) },
        Event::Quorum { quorate: true, ring, members: BTreeSet::from([1]) },
        Event::Membership { members: BTreeSet::from([ME]), left: Vec::new() },
    ]);
    let (mut turns, mut at) = (Vec::new(), 0);
    while let Some(event) = coming.pop_front() {
        at += 10;
        core.handle_event(event.clone(), Time::from_micros(at));
        let actions: Vec<Action> = std::iter::from_fn(|| core.poll_action()).collect();
        for action in &actions {
            match action {
                Action::Multicast(message) => {
                    coming.push_back(Event::Delivered { from: ME, message: message.clone() });
                }
                Action::Persist { id, .. } => {
                    coming.push_back(Event::ActionFinished { id: *id, outcome: Ok(()) });
                }
                _ => {}
            }
        }
        turns.push(Turn::new(Time::from_micros(at), event, &actions));
    }
    assert!(core.is_established());
    Log { start, turns, cut: false }
}

#[test]
fn a_recording_can_be_written_read_and_replayed() {
    let log = log();
    let text = log.to_lines().unwrap();
    let read = Log::from_lines(&text).unwrap();
    assert_eq!(read, log);
    assert_eq!(read.to_lines().unwrap(), text);
    assert!(replay(&read).unwrap().is_established());
    assert_eq!(renew(&read), log);
    let kinds = |kind: &str| log.turns.iter().flat_map(|turn| &turn.actions).any(|a| a.get(kind).is_some());
    assert!(kinds("multicast") && kinds("persist"), "{text}");
}

#[test]
fn a_replay_reports_the_first_difference() {
    let mut log = log();
    let (index, turn) = log
        .turns
        .iter_mut()
        .enumerate()
        .find(|(_, turn)| matches!(turn.event, Event::Membership { .. }))
        .unwrap();
    let recorded = turn.actions[0].clone();
    turn.event = Event::Membership {
        members: BTreeSet::from([ME, Member { node: 2, pid: 1 }]),
        left: vec![(Member { node: 3, pid: 1 }, LeaveReason::NodeDown)],
    };
    turn.actions.push(Value::Null);
    let difference = replay(&log).unwrap_err();
    assert_eq!((difference.line, difference.at), (index + 2, 10 * (index as u64 + 1)));
    assert_eq!(difference.same, 1, "{difference:#?}");
    assert_eq!((difference.recorded, difference.replayed), (Some(Value::Null), None));
    assert!(serde_json::from_value::<GroupMessage>(recorded["multicast"].clone()).is_ok());
    // With the actions of the current core, the replay matches again.
    assert!(replay(&renew(&log)).is_ok());
}

#[test]
fn an_incomplete_last_line_is_omitted() {
    let log = log();
    let text = log.to_lines().unwrap();
    let read = Log::from_lines(&text[..text.len() - 3]).unwrap();
    assert!(read.cut);
    assert_eq!(read.turns, log.turns[..log.turns.len() - 1]);
    assert!(replay(&read).is_ok());
}

#[test]
fn an_invalid_recording_is_refused_with_the_line_number() {
    let why = |text: &str| Log::from_lines(text).unwrap_err().to_string();
    assert_eq!(why(""), "the recording is empty");
    assert_eq!(why("{\"format\":1"), "the recording is empty");
    assert!(why("nonsense\n").starts_with("line 1: "));
    assert!(why("{\"format\":1}\n").starts_with("line 1: "));
    assert_eq!(why("{\"format\":2}\n"), "the recording has format 2; this program reads format 1");
    let text = log().to_lines().unwrap().replacen("{\"at\":20,", "{\"at\":\"soon\",", 1);
    assert!(why(&text).starts_with("line 3: "), "{}", why(&text));
}
