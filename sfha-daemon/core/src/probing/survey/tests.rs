use proptest::prelude::*;

use super::*;
use crate::probing::packet::MAX_UDP_PAYLOAD;
use crate::state::MAX_NODES;

const INTERVAL: Duration = Duration::from_millis(100);

/// Nodes that send one after the other, once in each round.
#[derive(Default)]
struct Net {
    nodes: BTreeMap<NodeId, (Survey, Row)>,
    size: usize,
    /// Sender and receiver between which nothing passes.
    cut: BTreeSet<Pair>,
    /// The same for datagrams of full size.
    narrow: BTreeSet<Pair>,
    now: Time,
    /// The nodes that were told to stay out.
    evicted: BTreeSet<NodeId>,
}

impl Net {
    fn new(size: NodeId) -> Self {
        let node = |node| (node, (Survey::default(), Row { node, ring: Some(4), ..Row::default() }));
        Self { nodes: (1..=size).map(node).collect(), size: size as usize, ..Self::default() }
    }

    fn row(&mut self, node: NodeId) -> &mut Row {
        &mut self.nodes.get_mut(&node).unwrap().1
    }

    fn cut(&mut self, pairs: &[Pair]) {
        self.cut.extend(pairs.iter().flat_map(|(a, b)| [(*a, *b), (*b, *a)]));
    }

    fn run(&mut self, rounds: u32) -> Vec<NodeId> {
        for _ in 0..rounds {
            self.now = self.now + INTERVAL;
            let pace = Pace { round_trip: Duration::from_millis(250), interval: INTERVAL, now: self.now };
            for from in self.nodes.keys().copied().collect::<Vec<_>>() {
                let own_ring = self.nodes[&from].1.ring;
                let members = self.nodes.values().filter(|(_, row)| row.ring == own_ring);
                let ring = members.map(|(_, row)| row.node).collect();
                let (survey, row) = self.nodes.get_mut(&from).unwrap();
                let report =
                    survey.round(Row { sent: self.now, ..row.clone() }, Some(&ring), self.size, pace);
                for (to, (survey, _)) in self.nodes.iter_mut().filter(|(to, _)| **to != from) {
                    let is_full = !self.narrow.contains(&(from, *to));
                    if !self.cut.contains(&(from, *to)) && survey.receive(*to, report.clone(), is_full, pace)
                    {
                        self.evicted.insert(*to);
                    }
                }
            }
        }
        std::mem::take(&mut self.evicted).into_iter().collect()
    }
}

#[test]
fn as_few_nodes_as_possible_are_evicted_and_the_holder_last() {
    let cases: [(NodeId, NodeId, &[Pair], &[NodeId]); 9] = [
        (3, 1, &[], &[]),
        (3, 1, &[(1, 2)], &[2]),
        (3, 2, &[(1, 2)], &[1]),
        (3, 1, &[(2, 3)], &[3]),
        // Cut off from all: Corosync deals with that.
        (3, 1, &[(1, 2), (1, 3)], &[]),
        (5, 2, &[(1, 2), (2, 3)], &[2]),
        (5, 2, &[(1, 2), (3, 4)], &[1, 4]),
        (5, 3, &[(1, 2), (1, 3), (2, 3)], &[1, 2]),
        // No majority would be left.
        (4, 1, &[(1, 2), (3, 4)], &[]),
    ];
    for (size, holder, pairs, evicted) in cases {
        let mut net = Net::new(size);
        net.row(holder).holds = 1;
        net.cut(pairs);
        assert_eq!(net.run(30), evicted, "{size} nodes, {pairs:?}");
    }
}

#[test]
fn a_path_is_broken_if_one_direction_is() {
    for cut in [(1, 2), (2, 1)] {
        let mut net = Net::new(3);
        net.cut.insert(cut);
        assert_eq!(net.run(30), [2], "{cut:?}");
    }
}

#[test]
fn a_node_whose_large_packets_are_lost_is_evicted_even_if_it_holds_everything() {
    for narrow in [[(1, 2), (1, 3)], [(2, 1), (3, 1)]] {
        let mut net = Net::new(3);
        net.row(1).holds = 9;
        assert_eq!(net.run(10), [] as [NodeId; 0]);
        net.narrow.extend(narrow);
        assert_eq!(net.run(30), [1], "{narrow:?}");
    }
}

#[test]
fn the_end_that_corosync_has_left_out_stays_out_whatever_it_holds() {
    let mut net = Net::new(3);
    net.row(1).holds = 9;
    (net.row(2).ring, net.row(3).ring) = (Some(8), Some(8));
    net.cut(&[(1, 2)]);
    assert_eq!(net.run(30), [1]);
}

#[test]
fn a_verdict_stands_when_resources_move_and_ends_with_the_fault() {
    let mut net = Net::new(3);
    net.cut(&[(1, 2)]);
    assert_eq!(net.run(10), [2]);
    net.row(2).holds = 1;
    assert_eq!(net.run(10), [2]);
    net.cut.clear();
    net.run(4);
    assert_eq!(net.run(10), [] as [NodeId; 0]);
}

#[test]
fn the_death_of_a_node_evicts_no_other() {
    for (dead, last_hearer) in [(1, 2), (1, 3), (2, 1), (2, 3), (3, 1), (3, 2)] {
        let mut net = Net::new(3);
        net.row(dead).holds = 1;
        net.run(10);
        // Its last datagram reaches one node only.
        net.cut.extend((1..=3).filter(|to| *to != last_hearer).map(|to| (dead, to)));
        net.run(1);
        net.nodes.remove(&dead);
        assert_eq!(net.run(30), [] as [NodeId; 0], "{dead}, {last_hearer}");
    }
}

#[test]
fn a_daemon_that_was_busy_only_obeys_a_verdict_that_lasts() {
    for (is_broken, evicted) in [(false, &[][..]), (true, &[2])] {
        let mut net = Net::new(3);
        net.cut(&[(1, 2)]);
        net.run(30);
        let pace = Pace { round_trip: INTERVAL, interval: INTERVAL, now: net.now };
        net.nodes.get_mut(&2).unwrap().0.forget(pace);
        net.cut.retain(|_| is_broken);
        assert_eq!(net.run(30), evicted);
    }
}

#[test]
fn a_replayed_verdict_evicts_no_node() {
    let (then, evicts) = (Time::BEGIN, BTreeSet::from([2]));
    let heard = vec![Row { node: 2, sent: then, ..Row::default() }];
    let report = Report { own: Row { node: 3, evicts, ..Row::default() }, heard, clones: BTreeSet::new() };
    let obeys = |now| {
        Survey::default().receive(
            2,
            report.clone(),
            true,
            Pace { round_trip: Duration::from_millis(250), interval: INTERVAL, now },
        )
    };
    assert!(obeys(then + INTERVAL));
    assert!(!obeys(then + MAX_VERDICT_AGE));
    assert!(!obeys(then.offset_ms(-1)), "sent by an earlier process");
}

#[test]
fn the_report_of_the_largest_cluster_fits_and_needs_the_secret() {
    let ids: BTreeSet<NodeId> = (1000..).take(MAX_NODES).collect();
    let row = |node: &NodeId| Row {
        node: *node,
        sent: Time::BEGIN + Duration::from_hours(24 * 365 * 10),
        hears: ids.clone(),
        ring: Some(u64::from(u32::MAX) * 16),
        holds: 320,
        is_troubled: false,
        avoids: ids.clone(),
        evicts: BTreeSet::new(),
    };
    let own = Row { evicts: ids.clone(), ..row(&1000) };
    let report = Report { own, heard: ids.iter().skip(1).map(row).collect(), clones: [1001].into() };
    let mut bytes = report.encode(u32::MAX, b"secret");
    let sent = Datagram { report, instance: u32::MAX, is_full: false };
    assert_eq!(Datagram::parse(&bytes, b"secret"), Some(sent.clone()), "{} bytes", bytes.len());
    assert_eq!(Datagram::parse(&bytes, b"another"), None);
    let changed = String::from_utf8(bytes.clone()).unwrap().replacen("320", "321", 1);
    assert_eq!(Datagram::parse(changed.as_bytes(), b"secret"), None);
    bytes.resize(MAX_UDP_PAYLOAD.into(), b' ');
    assert_eq!(Datagram::parse(&bytes, b"secret"), Some(Datagram { is_full: true, ..sent }));
}

proptest! {
    #[test]
    fn a_majority_always_stays(size in 3..8_u32, pairs in proptest::collection::vec((1..8_u32, 1..8_u32), 0..4)) {
        let mut net = Net::new(size);
        net.cut(&pairs);
        net.run(20);
        let evicted = net.run(10);
        prop_assert!(evicted.len() * 2 < size as usize);
        let stays = |node: &NodeId| *node <= size && !evicted.contains(node);
        // With three broken paths, five nodes or more all hear of each other and have such a majority, or none at all.
        if size >= 5 && !evicted.is_empty() {
            prop_assert!(!pairs.iter().any(|(a, b)| a != b && stays(a) && stays(b)), "{evicted:?}");
        }
    }
}

#[test]
fn a_datagram_that_repeats_an_old_report_shows_a_slow_path_unless_the_daemon_was_busy() {
    for (age_ms, was_busy, is_heard) in [(450, false, true), (451, false, false), (2000, true, true)] {
        let now = Time::BEGIN + Duration::from_millis(age_ms);
        let pace = Pace { round_trip: Duration::from_millis(250), interval: INTERVAL, now };
        let own = Row { node: 1, sent: Time::BEGIN, ..Row::default() };
        let report = Report {
            own: Row { node: 2, ..Row::default() },
            heard: vec![own.clone()],
            clones: BTreeSet::new(),
        };
        let mut survey = Survey::default();
        survey.receive(1, report, true, pace);
        if was_busy {
            survey.forget(pace);
        }
        assert_eq!(survey.round(own, None, 3, pace).own.hears.contains(&2), is_heard, "{age_ms} ms");
    }
}
