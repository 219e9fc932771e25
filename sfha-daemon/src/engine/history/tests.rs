use super::*;

fn event(id: u64, time: &str, resource: Option<&str>, node: Option<&str>) -> HistoryEvent {
    HistoryEvent {
        node: node.map(str::to_owned),
        resource: resource.map(str::to_owned),
        from: Some("n3".into()),
        to: node.map(str::to_owned),
        ..HistoryEvent::new(id, time.to_owned(), EventKind::VipMoved, "n1".into())
    }
}

fn ids(events: &[HistoryEvent], params: &HistoryParams) -> Vec<u64> {
    select(events.iter(), params).iter().map(|event| event.id).collect()
}

#[test]
fn a_move_counts_as_a_loss_unless_an_operator_requested_it() {
    let is_loss = |chain: &[EventKind]| {
        let events = chain.iter().zip(1..).map(|(kind, id)| {
            let cause = (id > 1).then(|| id - 1);
            Arc::new(HistoryEvent { kind: *kind, cause, ..event(id, "", Some("web"), None) })
        });
        let ring: VecDeque<_> = events.collect();
        follows_from_a_loss(&ring, ring.back().unwrap())
    };
    use EventKind::{DaemonLost, FailoverRequested, NodeLost, NodeRemoved, StandbyOn, VipLost, VipMoved};
    for loss in [&[NodeLost, VipLost, VipMoved][..], &[NodeLost, VipMoved], &[DaemonLost, VipMoved]] {
        assert!(is_loss(loss), "{loss:?}");
    }
    // The cause is unknown, for example a failed health check.
    assert!(is_loss(&[VipLost, VipMoved]));
    for order in [
        &[VipMoved][..],
        &[StandbyOn, VipMoved],
        &[FailoverRequested, VipMoved],
        &[NodeRemoved, VipLost, VipMoved],
    ] {
        assert!(!is_loss(order), "{order:?}");
    }
}

#[test]
fn the_newest_matching_events_are_returned_in_order() {
    let events = [
        event(1, "2026-01-01T00:00:00.000Z", Some("web"), Some("n1")),
        event(2, "2026-01-01T00:00:01.000Z", Some("db"), Some("n2")),
        event(3, "2026-01-01T00:00:02.000Z", Some("web"), Some("n2")),
    ];
    let all = HistoryParams::default();
    assert_eq!(ids(&events, &all), [1, 2, 3]);
    assert_eq!(ids(&events, &HistoryParams { limit: Some(2), ..all.clone() }), [2, 3]);
    let web = HistoryParams { resource: Some("web".into()), limit: Some(1), ..all.clone() };
    assert_eq!(ids(&events, &web), [3]);
    assert_eq!(ids(&events, &HistoryParams { node: Some("n1".into()), ..all.clone() }), [1]);
    assert_eq!(ids(&events, &HistoryParams { node: Some("n3".into()), ..all.clone() }), [1, 2, 3]);
    let many: Vec<HistoryEvent> =
        (1..=1500).map(|id| event(id, "2026-01-01T00:00:00.000Z", None, None)).collect();
    let selected = select(many.iter(), &HistoryParams { limit: Some(u32::MAX), ..all.clone() });
    assert_eq!((selected.len(), selected[0].id), (MAX_ANSWER_EVENTS, 501));
    assert!(serde_json::to_vec(&selected).unwrap().len() < sfha_proto::MAX_LINE / 2);
    let since = HistoryParams { since_ms: Some(1_767_225_601_000), ..all };
    assert_eq!(ids(&events, &since), [2, 3]);
}

#[test]
fn an_answer_fits_in_a_line_and_leaves_replaced_events_out() {
    let long = |id| HistoryEvent { detail: Some("x".repeat(5000)), ..event(id, "", None, None) };
    let mut events: Vec<HistoryEvent> = (1..=1000).map(long).collect();
    events[999].replaces = Some(998);
    let selected = select(events.iter(), &HistoryParams { limit: Some(1000), ..HistoryParams::default() });
    assert!(serde_json::to_vec(&selected).unwrap().len() < sfha_proto::MAX_LINE);
    assert_eq!(selected.iter().rev().take(3).map(|event| event.id).collect::<Vec<_>>(), [1000, 999, 997]);
}

fn state() -> Arc<ClusterState> {
    let node = sfha_core::state::Node::new("n1", [10, 0, 0, 1].into());
    Arc::new(ClusterState::new("c", "lan", None, node))
}

#[tokio::test]
async fn statuses_are_dropped_and_counted_while_the_task_hangs() {
    let root = tempfile::tempdir().unwrap();
    let paths = Paths::under(root.path());
    let (history, observer, _follower) = History::start(&paths, "n1");
    let text = include_str!("../../../../sfha-tui/tests/fixtures/healthy.json");
    let status: Arc<ClusterStatus> = Arc::new(serde_json::from_str(text).unwrap());
    for _ in 0..STATUS_QUEUE + 7 {
        observer.observe(Arc::clone(&status), state(), Departures::default());
    }
    assert_eq!(history.dropped(), 7);
}

#[tokio::test]
async fn events_and_their_numbers_survive_a_restart() {
    let root = tempfile::tempdir().unwrap();
    let paths = Paths::under(root.path());
    let text = include_str!("../../../../sfha-tui/tests/fixtures/healthy.json");
    let status: ClusterStatus = serde_json::from_str(text).unwrap();
    for round in 1..=2_u64 {
        let (history, observer, follower) = History::start(&paths, "n1");
        observer.observe(Arc::new(status.clone()), state(), Departures::default());
        let mut lost = status.clone();
        lost.nodes[1].online = false;
        observer.observe(Arc::new(lost), state(), Departures::default());
        drop(observer);
        let (_, links) = watch::channel(Links::default());
        follower.run(None, links).await;
        let answer = history.answer(&HistoryParams::default());
        let kinds: Vec<EventKind> = answer.events.iter().map(|event| event.kind).collect();
        let one = [EventKind::DaemonStarted, EventKind::NodeLost];
        assert_eq!(kinds, one.repeat(usize::try_from(round).unwrap()));
        assert_eq!(answer.events.last().unwrap().id, 2 * round);
        assert_eq!(*history.watch().borrow(), 2 * round);
        assert_eq!(history.after(2 * round - 1).len(), 1);
    }
    assert_eq!(stored(&paths, &HistoryParams::default()).events.len(), 4);
}
