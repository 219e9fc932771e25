//! Every member learns who has asked for what.

use std::collections::BTreeSet;

use serde::Deserialize;
use sfha_proto::history::Author;

use super::harness::{Lab, add_vip};
use crate::action::OperatorAction;
use crate::agreement::message::{Asked, Note};
use crate::cluster::log::authors::note;
use crate::event::Event;
use crate::ids::NodeId;

fn author(user: &str) -> Author {
    Author { user: user.into(), login: None, node: "n3".into() }
}

fn by(user: &str, request: Event) -> Event {
    Event::By { author: author(user), request: Box::new(request) }
}

fn operator_actions(lab: &Lab, node: NodeId) -> Vec<String> {
    let text = |operator_action: &OperatorAction| match operator_action {
        OperatorAction::Changed { by, before, after } => {
            format!("{}: {} to {} VIPs", by.user, before.vips.len(), after.vips.len())
        }
        OperatorAction::Asked(Note { by, asked }) => format!("{}: {asked:?}", by.user),
    };
    lab.operator_actions
        .iter()
        .filter(|(id, _)| *id == node)
        .map(|(_, operator_action)| text(operator_action))
        .collect()
}

#[test]
fn all_members_record_what_was_done_with_its_author_and_nothing_that_was_refused() {
    let add = |request, name, last| Event::Propose { request, command: add_vip(name, last) };
    let move_to = |request, to| Event::Move { request, to: Some(to), names: ["a".to_owned()].into() };
    let table: [(_, &[&str]); 6] = [
        (vec![(1, by("alice", add(1, "c", 102)))], &["alice: 2 to 3 VIPs"]),
        // Both have the same number on their nodes.
        (
            vec![(2, by("alice", add(1, "c", 102))), (3, by("bob", add(2, "d", 103)))],
            &["alice: 2 to 3 VIPs", "bob: 3 to 4 VIPs"],
        ),
        (vec![(3, by("alice", add(1, "a", 102))), (3, add(2, "c", 102))], &[]),
        (vec![(3, by("alice", move_to(1, 2)))], &[r#"alice: Move { names: {"a"}, to: "n2" }"#]),
        (vec![(3, by("alice", move_to(1, 1)))], &[]),
        (vec![(3, Event::MeshDown { by: author("bob") })], &["bob: MeshDown"]),
    ];
    for (requests, wanted) in table {
        let mut lab = Lab::new(3);
        for (node, request) in requests {
            lab.tell(node, request);
        }
        lab.settle();
        for node in 1..=3 {
            assert_eq!(operator_actions(&lab, node), wanted, "node {node}");
        }
    }
}

#[test]
fn a_note_is_an_empty_announcement_to_the_first_version() {
    #[derive(Debug, PartialEq, Deserialize)]
    #[serde(rename_all = "kebab-case")]
    enum FirstMessage {
        Announce { names: BTreeSet<String> },
    }
    let wire = serde_json::to_vec(&note(author("alice"), Asked::Command { seq: 7 })).unwrap();
    let read: FirstMessage = serde_json::from_slice(&wire).unwrap();
    assert_eq!(read, FirstMessage::Announce { names: BTreeSet::new() });
}
