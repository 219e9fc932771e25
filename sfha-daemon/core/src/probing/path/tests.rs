use super::*;

mod neighbours;
mod net;
mod simulation;

fn at(ms: u64) -> Time {
    Time::from_micros(ms * 1000)
}

fn members(count: u32) -> BTreeMap<NodeId, Member> {
    (1..=count).map(|id| (id, net::member(id))).collect()
}

fn entry(node: NodeId, claim: Claim, rtt_us: Option<u32>) -> Entry {
    Entry { node, claim, rtt_us, reported: None, endpoint: None }
}

const FINE: Claim = Claim { via: None, direct: true, version: 1 };
const DEAD: Claim = Claim { via: None, direct: false, version: 1 };

/// A single node. All peers but those in `silent` answer at once and send `reports`.
struct Alone {
    paths: Paths,
    now: u64,
    number: u32,
    reports: BTreeMap<NodeId, Vec<Entry>>,
    silent: BTreeSet<NodeId>,
    invitations: BTreeMap<NodeId, SocketAddr>,
    neighbours: BTreeMap<NodeId, SocketAddr>,
    actions: Vec<(u64, Action)>,
}

impl Alone {
    fn new(me: NodeId, count: u32) -> Self {
        let mut paths = Paths::new(me, 1_000_000);
        paths.set_members(members(count), at(0));
        Self {
            paths,
            now: 0,
            number: 0,
            reports: BTreeMap::new(),
            silent: BTreeSet::new(),
            invitations: BTreeMap::new(),
            neighbours: BTreeMap::new(),
            actions: Vec::new(),
        }
    }

    fn run(&mut self, ms: u64) {
        let end = self.now + ms;
        while self.now < end {
            self.now += 10;
            let now = at(self.now);
            if self.now.is_multiple_of(1000) {
                for (from, report) in self.reports.clone() {
                    self.number += 1;
                    let (number, stamp) = (self.number, now.as_micros());
                    let probe = Datagram {
                        kind: Kind::Probe,
                        number,
                        stamp,
                        answered_at: None,
                        report,
                        local: self.invitations.get(&from).copied(),
                        neighbours: self.neighbours.clone(),
                    };
                    self.paths.receive(from, &probe, now);
                }
            }
            self.paths.handle_timeout(now);
            let mut answers = Vec::new();
            while let Some(action) = self.paths.poll_action() {
                if let Action::Send(to, datagram) = &action
                    && datagram.kind == Kind::Probe
                    && !self.silent.contains(to)
                {
                    let (kind, answered_at, report) = (Kind::Answer, Some(now.as_micros()), Vec::new());
                    answers.push((*to, Datagram { kind, answered_at, report, ..datagram.clone() }));
                }
                self.actions.push((self.now, action));
            }
            for (from, answer) in answers {
                self.paths.receive(from, &answer, now);
            }
        }
    }

    fn route(&self, node: NodeId) -> Route {
        self.paths.relays().get(&node).map_or(Route::Direct, |relay| Route::Via(*relay))
    }

    fn health(&self, node: NodeId) -> Health {
        self.paths.views(at(self.now))[&node].health
    }
}

#[test]
fn a_peer_is_connected_only_while_it_answers() {
    let mut alone = Alone::new(1, 2);
    assert_eq!(alone.health(2), Health::Never);
    alone.run(2000);
    assert_eq!(alone.health(2), Health::Connected);
    assert_eq!(alone.paths.views(at(alone.now))[&2].loss_permille, Some(0));
    alone.silent.insert(2);
    alone.run(4500);
    assert_eq!(alone.health(2), Health::Stale);
    assert_eq!(alone.paths.views(at(alone.now))[&2].rtt, None);
}

#[test]
fn the_health_of_a_peer_with_a_handshake_is_unknown_until_its_first_answer_is_due() {
    for (answers, verdict) in [(true, Health::Connected), (false, Health::Stale)] {
        let mut alone = Alone::new(1, 3);
        if !answers {
            alone.silent.insert(2);
        }
        let seen = Observation { handshake: Some(at(0)), ..Observation::default() };
        alone.paths.observe(&BTreeMap::from([(2, seen)]), at(0));
        assert_eq!(alone.health(2), Health::Unknown);
        assert_eq!(alone.health(3), Health::Never, "there was no handshake");
        alone.run(240);
        assert_eq!(alone.health(2), if answers { Health::Connected } else { Health::Unknown });
        alone.run(10);
        assert_eq!(alone.health(2), verdict);
    }
}

#[test]
fn the_fastest_relay_is_chosen_and_if_equal_the_one_with_the_lowest_id() {
    for (rtts, wanted) in [([500, 400], 4), ([400, 500], 3), ([500, 500], 3)] {
        let mut alone = Alone::new(1, 4);
        for (relay, rtt) in [(3, rtts[0]), (4, rtts[1])] {
            let theirs = Claim { version: 7, ..DEAD };
            let mut about = entry(2, FINE, Some(rtt));
            about.reported = Some(theirs);
            alone.reports.insert(relay, vec![entry(1, FINE, Some(300)), about]);
        }
        alone.silent.insert(2);
        alone.run(6000);
        assert_eq!(alone.route(2), Route::Via(wanted), "{rtts:?}");
    }
}

#[test]
fn a_relay_needs_working_direct_paths_to_both_ends() {
    let relayed = Claim { via: Some(9), ..FINE };
    let cases = [
        ("its own path to the other end is relayed", entry(1, FINE, Some(1)), entry(2, relayed, Some(1))),
        ("its path to the other end is dead", entry(1, FINE, Some(1)), entry(2, DEAD, Some(1))),
        ("the other end does not answer it", entry(1, FINE, Some(1)), entry(2, FINE, None)),
        ("its path to this end is relayed", entry(1, relayed, Some(1)), entry(2, FINE, Some(1))),
    ];
    for (why, to_me, mut to_other) in cases {
        let mut alone = Alone::new(1, 3);
        to_other.reported = Some(DEAD);
        alone.reports.insert(3, vec![to_me, to_other]);
        alone.silent.insert(2);
        alone.run(10_000);
        assert_eq!(alone.route(2), Route::Direct, "{why}");
    }
}

#[test]
fn a_stopped_daemon_does_not_make_the_path_dead() {
    let mut alone = Alone::new(1, 3);
    alone.run(3000);
    alone.silent.insert(2);
    let mut about = entry(2, FINE, Some(100));
    about.reported = Some(FINE);
    alone.reports.insert(3, vec![entry(1, FINE, Some(100)), about]);
    for second in 0..20 {
        // Traffic of Corosync.
        let seen = Observation { rx_bytes: 1000 * (second + 1), ..Observation::default() };
        alone.paths.observe(&BTreeMap::from([(2, seen)]), at(alone.now));
        alone.run(1000);
    }
    assert_eq!(alone.route(2), Route::Direct);
    assert_ne!(alone.health(2), Health::Connected, "it does not answer");
}

#[test]
fn without_claims_of_the_other_end_the_path_stays_direct() {
    let mut alone = Alone::new(1, 3);
    alone.silent.insert(2);
    alone.reports.insert(3, vec![entry(1, FINE, Some(100)), entry(2, FINE, Some(100))]);
    alone.run(20_000);
    assert_eq!(alone.route(2), Route::Direct);
}

#[test]
fn a_node_that_returns_is_probed_before_a_relay_is_used() {
    for (answers, route) in [(true, Route::Direct), (false, Route::Via(3))] {
        let mut alone = Alone::new(1, 3);
        alone.run(2000);
        alone.silent.insert(2);
        alone.reports.insert(3, vec![entry(1, FINE, Some(100)), entry(2, FINE, None)]);
        alone.run(20_000);
        let mut about = entry(2, FINE, Some(100));
        about.reported = Some(FINE);
        alone.reports.insert(3, vec![entry(1, FINE, Some(100)), about]);
        alone.run(1000);
        assert_eq!(alone.route(2), Route::Direct, "it had no time to answer yet");
        if answers {
            alone.silent.clear();
        }
        alone.run(5000);
        assert_eq!(alone.route(2), route);
    }
}

#[test]
fn the_node_with_the_higher_id_follows_the_newest_claim_from_any_node() {
    let mut alone = Alone::new(2, 4);
    let report = |via, version| {
        let mut about = entry(1, FINE, Some(100));
        about.reported = Some(Claim { via, direct: false, version });
        vec![about, entry(2, FINE, Some(100))]
    };
    alone.reports.insert(3, report(Some(3), 20));
    alone.run(1500);
    assert_eq!(alone.route(1), Route::Via(3));
    alone.reports.insert(4, report(Some(4), 19));
    alone.run(1500);
    assert_eq!(alone.route(1), Route::Via(3), "the claim is older");
    alone.reports.insert(4, report(None, 21));
    alone.run(1500);
    assert_eq!(alone.route(1), Route::Direct);
}

#[test]
fn endpoints_seen_by_other_nodes_are_tried_for_a_dead_peer() {
    let mut alone = Alone::new(1, 3);
    alone.run(2000);
    alone.silent.insert(2);
    let moved: SocketAddr = "192.0.2.2:7".parse().unwrap();
    let mut about = entry(2, FINE, Some(100));
    about.endpoint = Some(moved);
    alone.reports.insert(3, vec![entry(1, FINE, Some(100)), about]);
    alone.actions.clear();
    alone.run(8000);
    let tried = alone.actions.iter().find(|(_, action)| *action == Action::Try(2, moved));
    assert!(tried.is_some(), "{:?}", alone.actions);
}

#[test]
fn endpoints_inside_the_mesh_are_never_tried() {
    let mut alone = Alone::new(1, 3);
    alone.silent.insert(2);
    let mut about = entry(2, FINE, Some(100));
    about.endpoint = Some(SocketAddr::new(net::member(3).address, 51820));
    alone.reports.insert(3, vec![entry(1, FINE, Some(100)), about]);
    alone.run(8000);
    let own = net::member(2).endpoints;
    let inside =
        alone.actions.iter().find(|(_, action)| matches!(action, Action::Try(_, at) if !own.contains(at)));
    assert_eq!(inside, None);
}

#[test]
fn the_routes_of_the_device_are_kept_after_a_restart() {
    let mut alone = Alone::new(1, 3);
    alone.paths.adopt(2, 3, at(0));
    let mut about = entry(2, FINE, Some(100));
    about.reported = Some(Claim { via: Some(3), direct: false, version: 5 });
    alone.reports.insert(3, vec![entry(1, FINE, Some(100)), about]);
    alone.run(6000);
    assert_eq!(alone.route(2), Route::Via(3));
}

#[test]
fn a_relay_that_does_not_forward_is_replaced() {
    let mut alone = Alone::new(1, 4);
    alone.silent.insert(2);
    for relay in [3, 4] {
        let mut about = entry(2, FINE, Some(100));
        about.reported = Some(Claim { via: None, direct: false, version: 5 });
        alone.reports.insert(relay, vec![entry(1, FINE, Some(100)), about]);
    }
    alone.run(5000);
    assert_eq!(alone.route(2), Route::Via(3));
    alone.run(5000);
    assert_eq!(alone.route(2), Route::Via(4));
}

#[test]
fn a_node_learns_its_endpoint_as_seen_by_each_other_node() {
    use net::Nat;
    let mut net = net::Net::new(7, &[Nat::None, Nat::None, Nat::Cone, Nat::Symmetric]);
    net.run(Duration::from_secs(20));
    let heard = |net: &net::Net, id: NodeId, by: NodeId| {
        net.nodes[&id].paths.views(Time::from_micros(net.now))[&by].heard_at.unwrap()
    };
    assert_eq!(heard(&net, 1, 2), "192.0.2.1:51820".parse().unwrap());
    assert_eq!(heard(&net, 3, 1), heard(&net, 3, 2));
    assert_ne!(heard(&net, 4, 1), heard(&net, 4, 2));
    // Node 1 no longer receives anything from there.
    net.cut.insert((3, 1));
    net.cut.insert((1, 3));
    net.run(Duration::from_secs(20));
    assert_eq!(net.nodes[&3].paths.views(Time::from_micros(net.now))[&1].heard_at, None);
}

#[test]
fn recent_claims_of_other_nodes_about_their_paths_are_reported() {
    let mut alone = Alone::new(1, 3);
    let relayed = Claim { via: Some(1), direct: false, version: 1 };
    alone.reports.insert(2, vec![entry(1, FINE, Some(800)), entry(3, relayed, Some(24_000))]);
    alone.run(2000);
    let claim = |to, via, us| ReportedPath { from: 2, to, via, rtt: Some(Duration::from_micros(us)) };
    assert_eq!(alone.paths.reported(at(alone.now)), [claim(1, None, 800), claim(3, Some(1), 24_000)]);
    alone.reports.clear();
    alone.run(5000);
    assert_eq!(alone.paths.reported(at(alone.now)), []);
}

#[test]
fn a_report_counts_once_and_only_after_the_node_has_answered() {
    let probe = |stamp, claim| {
        let report = vec![entry(1, claim, Some(100))];
        Datagram {
            kind: Kind::Probe,
            number: 1,
            stamp,
            answered_at: None,
            report,
            local: None,
            neighbours: [].into(),
        }
    };
    let theirs = |alone: &Alone| {
        let reported = alone.paths.reported(at(alone.now));
        reported.first().map(|path| path.rtt.is_some() && path.via.is_none())
    };
    let relayed = Claim { via: Some(3), ..FINE };
    let mut alone = Alone::new(1, 3);
    alone.silent.insert(2);
    alone.run(1000);
    alone.paths.receive(2, &probe(900_000, FINE), at(alone.now));
    assert_eq!(theirs(&alone), None, "it may be a repeated one");
    alone.silent.clear();
    alone.run(1000);
    let later = at(alone.now).as_micros() + 1000;
    for (stamp, claim, direct, why) in [
        (later, FINE, true, "a new one"),
        (later, relayed, true, "a repeated one"),
        (later - 5000, relayed, true, "a late one"),
        (later + 1, relayed, false, "the next one"),
    ] {
        alone.paths.receive(2, &probe(stamp, claim), at(alone.now));
        assert_eq!(theirs(&alone), Some(direct), "{why}");
    }
}

#[test]
fn an_answer_counts_for_the_probe_with_its_number_and_time() {
    let mut alone = Alone::new(1, 2);
    alone.silent.insert(2);
    alone.run(10);
    let sent = alone.actions.iter().find_map(|(_, action)| match action {
        Action::Send(2, datagram) => Some(datagram.clone()),
        _ => None,
    });
    let answer = Datagram { kind: Kind::Answer, answered_at: Some(1), report: Vec::new(), ..sent.unwrap() };
    // Of an earlier start of the daemon, which counted from one, too.
    let earlier = Datagram { stamp: answer.stamp - 1, ..answer.clone() };
    for (answer, health) in [(earlier, Health::Never), (answer, Health::Connected)] {
        alone.paths.receive(2, &answer, at(alone.now));
        assert_eq!(alone.health(2), health);
    }
}

#[test]
fn peers_without_a_handshake_start_over_once_when_a_late_clock_is_set() {
    let mut paths = Alone::new(1, 3).paths;
    paths.observe(&[(2, Observation { handshake: Some(at(0)), ..Observation::default() })].into(), at(0));
    for (unix, seconds, is_reset) in
        [(1_000_061, 60, false), (1_001_861, 61, true), (1_001_862, 62, false), (0, 63, false)]
    {
        paths.actions.clear();
        paths.read_clock(unix, at(seconds * 1000));
        assert_eq!(paths.actions, Vec::from_iter(is_reset.then_some(Action::Reset(3, None))), "{unix}");
    }
}
