//! The list of events, and their causes.

use sfha_proto::history::{EventKind, HistoryEvent};

use super::*;

fn event(id: u64, kind: EventKind, cause: Option<u64>) -> HistoryEvent {
    HistoryEvent {
        node: Some("node2".into()),
        resource: matches!(kind, EventKind::VipLost | EventKind::VipMoved).then(|| "db".into()),
        from: Some("node2".into()),
        to: Some("node3".into()),
        duration_ms: (kind == EventKind::VipMoved).then_some(412),
        cause,
        chain: 1,
        ..HistoryEvent::new(id, at(i64::try_from(id).unwrap()).to_string(), kind, "node1".into())
    }
}

#[test]
fn the_chain_of_causes_of_an_event_is_shown() {
    let mut app = app("healthy");
    let received = vec![
        event(1, EventKind::NodeLost, None),
        event(2, EventKind::VipLost, Some(1)),
        event(3, EventKind::VipMoved, Some(2)),
    ];
    receive(&mut app, LinkEvent::Happened(received), 4);
    let chain: Vec<(usize, &str)> =
        app.feed.events.chain(3).into_iter().map(|(depth, event)| (depth, event.text.as_str())).collect();
    let expected = [
        (0, "node2 ne répond plus."),
        (1, "VIP db perdue par node2."),
        (2, "VIP db basculée de node2 à node3."),
    ];
    assert_eq!(chain, expected);
}

#[test]
fn the_end_of_the_events_is_followed_until_one_moves_up_and_again_at_the_end() {
    let mut app = app("healthy");
    let received = (1..4).map(|id| event(id, EventKind::MaintenanceOn, None)).collect();
    receive(&mut app, LinkEvent::Happened(received), 4);
    app.update(Msg::Show(View::Events));
    assert_eq!(app.nav.selected(), None);
    app.update(Msg::Move(-1));
    assert_eq!(app.nav.selected(), Some(&Item::Event(2)));
    // An event that was missed arrives later: the selection stays.
    receive(&mut app, LinkEvent::Happened(vec![event(4, EventKind::MaintenanceOff, Some(3))]), 5);
    assert_eq!(app.nav.selected(), Some(&Item::Event(2)));
    // There are no events of this topic: the list follows its end again.
    app.update(Msg::Topic(2));
    assert_eq!((app.listing(View::Events), app.nav.selected()), (Vec::new(), None));
    app.update(Msg::Close);
    assert_eq!((app.listing(View::Events).len(), app.nav.view), (4, View::Events));
    app.update(Msg::Move(-1));
    app.update(Msg::Move(1));
    assert_eq!(app.nav.selected(), None);
}
