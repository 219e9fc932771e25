//! Incidents on real cores. A service with a volume runs on node 2, and one target gets the messages.

use sfha_proto::alert::Occasion;
use sfha_proto::status::ClusterStatus;

use super::volumes::application;
use super::*;
use crate::agreement::condition::Condition;
use crate::alerts::{self, Book, Comeback, Message, Tracker};

const TARGET: &str = "ops";

/// Plays the part of the daemons.
struct Scene {
    lab: Lab,
    daemons: BTreeMap<NodeId, (Tracker, Book)>,
    /// The nodes that reach the target.
    senders: Vec<NodeId>,
}

impl Scene {
    fn new() -> Self {
        let mut scene =
            Self { lab: lab(application("/srv/a")), daemons: BTreeMap::new(), senders: vec![1, 2, 3] };
        assert_eq!(scene.run(10), "");
        scene
    }

    /// Lets `seconds` pass, and returns the messages that arrive meanwhile.
    fn run(&mut self, seconds: u64) -> String {
        let mut arrived = Vec::new();
        for _ in 0..seconds / 2 {
            self.lab.pass(2000);
            for node in Vec::from_iter(self.lab.nodes.keys().copied()) {
                arrived.extend(self.turn(node));
            }
        }
        arrived.join(", ")
    }

    fn turn(&mut self, node: NodeId) -> Vec<String> {
        let (core, now, written) =
            (&self.lab.nodes[&node], self.lab.clock(node), self.lab.now_ms as i64 / 1000);
        let (status, (mut tracker, mut book)) =
            (core.status(), self.daemons.remove(&node).unwrap_or_default());
        status
            .nodes
            .iter()
            .filter(|it| it.online)
            .filter_map(|it| self.daemons.get(&it.id))
            .for_each(|it| book.merge(it.1.clone()));
        tracker.observe(core.state(), &status, &book, now);
        let message = Message {
            node: status.node.clone(),
            written,
            pending: [TARGET.into()].into(),
            ..Message::default()
        };
        match tracker.next(&status, &book, now) {
            Some(alerts::Step::Begin { troubles, .. }) => book.begin(troubles, written, message),
            Some(alerts::Step::Clear { id, troubles, .. }) => {
                book.clear(&id, &troubles, book.incidents[&id].ends_with(&troubles).then_some(message));
            }
            None => {}
        }
        let sent = if self.senders.contains(&node) { book.waiting(TARGET, written) } else { Vec::new() };
        sent.iter().for_each(|it| book.delivered(TARGET, it));
        self.daemons.insert(node, (tracker, book));
        let sign = |it: Occasion| if it == Occasion::Begin { '+' } else { '-' };
        sent.iter()
            .map(|it| format!("{}{:?}", sign(it.occasion), it.troubles.first().unwrap()).replace('"', ""))
            .collect()
    }

    fn cut(&mut self, node: NodeId) {
        self.lab.form(&Vec::from_iter((1..=3).filter(|it| *it != node)));
        self.lab.nodes.remove(&node);
        self.lab.on.remove(&node);
        self.daemons.get_mut(&node).unwrap().0 = Tracker::default();
    }

    fn boot(&mut self, node: NodeId) {
        self.lab.form(&[1, 2, 3]);
        self.lab.start(node);
    }
}

#[test]
fn a_power_cut_of_any_node_gives_one_message_and_its_return_one_more() {
    for node in 1..=3 {
        let mut scene = Scene::new();
        scene.cut(node);
        assert_eq!([scene.run(24), scene.run(400)], [&format!("+Node(n{node})"), ""]);
        scene.boot(node);
        assert_eq!(scene.run(400), format!("-Node(n{node})"));
    }
}

#[test]
fn the_first_node_is_reported_although_it_is_back_before_the_message() {
    let mut scene = Scene::new();
    scene.cut(1);
    assert_eq!(scene.run(10), "");
    scene.boot(1);
    assert_eq!(scene.run(100), "+Node(n1), -Node(n1)");
}

#[test]
fn planned_work_sends_nothing() {
    let mut scene = Scene::new();
    for node in 1..=3 {
        scene.lab.propose(1, 10 + u64::from(node), Command::SetStandby { node, standby: true });
        assert_eq!(scene.run(20), "");
        scene.cut(node);
        assert_eq!(scene.run(400), "");
        scene.boot(node);
        assert_eq!(scene.run(20), "");
        scene.lab.propose(1, 20 + u64::from(node), Command::SetStandby { node, standby: false });
    }
    scene.lab.propose(1, 30, Command::SetStopped { name: "db".into(), stopped: true });
    assert_eq!(scene.run(400), "");
}

#[test]
fn a_flapping_node_soon_stays_one_incident() {
    let (mut scene, mut arrived) = (Scene::new(), String::new());
    for _ in 0..10 {
        scene.cut(3);
        arrived += &scene.run(30);
        scene.boot(3);
        arrived += &scene.run(60);
    }
    assert_eq!([arrived, scene.run(100)], ["+Node(n3)-Node(n3)+Node(n3)", "-Node(n3)"]);
}

#[test]
fn a_container_that_its_owner_has_stopped_is_only_reported_after_an_hour() {
    for (problem, seconds) in [("restarting", 40), ("stopped", 3500)] {
        let mut scene = Scene::new();
        let containers = [("db".into(), [("web".into(), problem.into())].into())].into();
        let condition = Box::new(Condition { containers, ..Condition::default() });
        scene.lab.tell(scene.lab.holders("db")[0], Event::Condition { condition });
        assert_eq!([scene.run(seconds), scene.run(200)], ["", "+Resource(db)"], "{problem}");
    }
}

#[test]
fn a_lasting_loss_of_protection_hides_no_later_failure_and_its_message_outlives_its_writer() {
    let mut scene = Scene::new();
    for node in [1, 3] {
        let condition =
            Condition { lacks: [("db".into(), (Obstacle::NoImage, None))].into(), ..Condition::default() };
        scene.lab.tell(node, Event::Condition { condition: Box::new(condition) });
    }
    assert_eq!(scene.run(280), "");
    scene.senders.clear();
    scene.run(60);
    scene.cut(1);
    scene.senders.push(3);
    let arrived = scene.run(30);
    assert!(arrived.starts_with("+Unprotected(") && arrived.ends_with(", +Node(n1)"), "{arrived}");
}

#[test]
fn a_loss_of_quorum_is_reported_unless_the_others_have_reported_that_node() {
    for (others, expected) in [(&[1, 2][..], "+Node(n3), -Node(n3)"), (&[], "+Quorum")] {
        let mut scene = Scene::new();
        scene.senders.clear();
        keep(&mut scene.lab, others);
        scene.run(100);
        scene.lab.form(&[1, 2, 3]);
        scene.run(60);
        scene.senders.push(3);
        let arrived = scene.run(2);
        assert!(
            arrived.starts_with(expected) && arrived.contains("Quorum") == others.is_empty(),
            "{arrived}"
        );
    }
}

#[test]
fn a_message_that_has_waited_is_sent_by_one_node() {
    let mut scene = Scene::new();
    scene.senders.clear();
    scene.cut(3);
    scene.run(600);
    scene.senders = vec![1, 2];
    assert_eq!(scene.run(10), "+Node(n3)");
}

#[test]
fn the_cluster_was_down_if_no_member_had_quorum_before_the_others_came_back() {
    type Edit = fn(&mut ClusterStatus);
    let together = Some((8, 9));
    let (as_it_is, third_is_off, in_maintenance): (Edit, Edit, Edit) =
        (|_| {}, |it| it.nodes[2].daemon = false, |it| it.maintenance = true);
    let healthy = Scene::new().lab.nodes[&1].status();
    // For each node, the epochs before and after its last boot. It was last seen at 100 times its number.
    for (case, epochs, edit, began) in [
        ("all have booted together", [together; 3], as_it_is, Some(300)),
        ("one has noticed its quorum later", [together, together, Some((8, 10))], as_it_is, Some(300)),
        ("one is still off", [together, together, None], third_is_off, Some(200)),
        ("the others have booted before", [together, Some((6, 7)), Some((4, 5))], as_it_is, None),
        ("the others have booted since", [together, Some((9, 11)), Some((11, 13))], as_it_is, None),
        ("one has not booted, or runs 0.5.0", [together, together, None], as_it_is, None),
        ("only the daemons have restarted", [None; 3], as_it_is, None),
        ("the outage was planned", [together; 3], in_maintenance, None),
    ] {
        let (mut status, mut book) = (healthy.clone(), Book::default());
        edit(&mut status);
        for (node, (earlier_epoch, epoch)) in (1..).zip(epochs).filter_map(|(node, it)| Some((node, it?))) {
            let mut own = Book::default();
            own.note_comeback(format!("n{node}"), Comeback { epoch, earlier_epoch, last_seen: 100 * node });
            book.merge(own);
        }
        assert_eq!(book.untold_outage(&status), began, "{case}");
    }
}

#[test]
fn an_outage_is_one_message_even_if_two_nodes_write_it() {
    let (status, mut books) = (Scene::new().lab.nodes[&1].status(), [Book::default(), Book::default()]);
    for (book, written) in books.iter_mut().zip([500, 501]) {
        (1..=3).for_each(|node| {
            book.note_comeback(format!("n{node}"), Comeback { epoch: 9, earlier_epoch: 8, last_seen: 100 })
        });
        let began = book.untold_outage(&status).unwrap();
        book.add_outage(began, Message { written, pending: [TARGET.into()].into(), ..Message::default() });
    }
    let [mut book, other] = books;
    book.merge(other);
    let waiting = Vec::from_iter(book.waiting(TARGET, 600).into_iter().map(|it| it.occasion));
    assert_eq!(
        (waiting, book.untold_outage(&status), book.open_troubles().count()),
        (vec![Occasion::End], None, 0)
    );
}
