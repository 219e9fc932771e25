//! Node 2 is in a home, node 3 may be in the same one, and node 1 sees both from outside.

use super::*;

const OWN: &str = "192.168.1.2:51820";
const THEIRS: &str = "192.168.1.3:51820";
const ROUTER: &str = "203.0.113.7:1";

fn seen(node: NodeId, endpoint: &str) -> Entry {
    Entry { endpoint: Some(endpoint.parse().unwrap()), ..entry(node, FINE, None) }
}

fn send_to(alone: &mut Alone, node: NodeId, endpoint: &str) {
    let observed = Observation { endpoint: Some(endpoint.parse().unwrap()), ..Observation::default() };
    alone.paths.observe(&[(node, observed)].into(), at(alone.now));
}

/// The arguments are the public endpoints of nodes 2 and 3.
fn home(own: &str, theirs: &str) -> Alone {
    let mut alone = Alone::new(2, 3);
    let addresses = [[192, 168, 1, 2].into(), [10, 0, 0, 2].into()].into();
    alone.paths.set_lan(OwnLan { endpoint: OWN.parse().ok(), addresses });
    alone.reports = [(1, vec![seen(2, own), seen(3, theirs)]), (3, vec![seen(2, own)])].into();
    send_to(&mut alone, 3, theirs);
    alone
}

fn trials(alone: &Alone) -> Vec<u64> {
    alone.actions.iter().filter(|it| matches!(it.1, Action::Prefer { .. })).map(|it| it.0 / 1000).collect()
}

fn last_probe(alone: &Alone, to: NodeId) -> &Datagram {
    let mut probes = alone.actions.iter().filter_map(|(_, action)| match action {
        Action::Send(node, it) if *node == to && it.kind == Kind::Probe => Some(it),
        _ => None,
    });
    probes.next_back().unwrap()
}

#[test]
fn only_the_private_address_of_a_neighbour_replaces_a_working_path() {
    for (own, theirs, invitation, is_tried) in [
        (ROUTER, "203.0.113.7:2", THEIRS, true),
        (ROUTER, "203.0.113.8:2", THEIRS, false),
        (ROUTER, "203.0.113.7:2", "none", false),
        (ROUTER, "203.0.113.7:2", OWN, false),
        ("[2001:db8::2]:1", "[2001:db8::3]:1", THEIRS, true),
        ("[2001:db8::2]:1", "[2001:db8::3]:1", "[fd00::3]:1", true),
        ("[2001:db8::2]:1", "[2001:db8::3]:1", "198.51.100.3:1", false),
        ("[2001:db8::2]:1", "[2001:db8:0:1::3]:1", THEIRS, false),
    ] {
        let mut alone = home(own, theirs);
        alone.invitations.extend(invitation.parse::<SocketAddr>().map(|it| (3, it)));
        alone.run(3000);
        assert_eq!(!trials(&alone).is_empty(), is_tried, "{own} {theirs} {invitation}");
    }
}

#[test]
fn a_node_that_is_reached_at_a_lasting_address_invites_to_no_other() {
    for (heard_at, invites) in [(ROUTER, true), (OWN, false), ("10.0.0.2:51820", false)] {
        let mut alone = home(heard_at, THEIRS);
        alone.run(3000);
        assert_eq!(last_probe(&alone, 3).local.is_some(), invites, "{heard_at}");
    }
}

#[test]
fn a_lan_that_does_not_answer_is_tried_less_often_and_shown_until_it_works() {
    let mut alone = home(ROUTER, ROUTER);
    let needs_line = |it: &Alone| it.paths.views(at(it.now))[&3].needs_line;
    alone.invitations.insert(3, THEIRS.parse().unwrap());
    alone.run(10_000);
    assert!(!needs_line(&alone));
    alone.run(200_000);
    assert_eq!(trials(&alone), [1, 2, 4, 8, 16, 32, 64, 128, 192]);
    assert!(needs_line(&alone));
    alone.invitations.clear();
    alone.run(2000);
    assert!(!needs_line(&alone));
}

#[test]
fn a_third_node_introduces_neighbours_and_they_call_each_other_once() {
    for (theirs, calls) in [(ROUTER, 1), ("203.0.113.8:2", 0)] {
        let mut third = Alone::new(1, 3);
        third.reports.insert(3, Vec::new());
        third.invitations.insert(3, THEIRS.parse().unwrap());
        send_to(&mut third, 2, ROUTER);
        send_to(&mut third, 3, theirs);
        third.run(3000);

        let mut alone = home(ROUTER, theirs);
        alone.silent.insert(3);
        alone.neighbours = last_probe(&third, 2).neighbours.clone();
        alone.run(2200);
        let call = Action::Reset(3, THEIRS.parse().ok());
        assert_eq!(alone.actions.iter().filter(|it| it.1 == call).count(), calls);
    }
}

#[test]
fn a_joining_node_calls_the_lan_of_each_member_that_may_be_its_neighbour() {
    let networks =
        ["192.168.1.2/24", "10.0.0.2/30", "fd00::2/64", "2001:db8::2/64"].map(|it| it.parse().unwrap());
    for (lan, theirs, is_called, why) in [
        (THEIRS, "203.0.113.7:2", true, "a forwarded port"),
        (THEIRS, "home.example:2", true, "a host name"),
        (THEIRS, "[2001:db8::3]:1", true, "a prefix that ends with the line"),
        ("[fd00::3]:1", "[2001:db8::3]:1", true, "a LAN without IPv4"),
        ("192.168.9.3:1", "203.0.113.7:2", true, "another network of the same router"),
        ("192.168.9.3:1", "203.0.113.8:2", false, "another home"),
        (OWN, "203.0.113.7:2", false, "another home behind the same CGNAT"),
        (THEIRS, "10.0.0.1:1", false, "a dedicated link"),
        (THEIRS, THEIRS, false, "the endpoint is on the LAN already"),
        ("203.0.113.7:2", "203.0.113.7:2", false, "a public address"),
    ] {
        let found =
            lan::may_be_neighbour(lan.parse().unwrap(), &networks, ROUTER.parse().ok(), theirs.parse().ok());
        assert_eq!(found, is_called, "{why}");
    }
}
