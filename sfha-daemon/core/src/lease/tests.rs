use super::*;

const TICKET: Ticket = Ticket { issuer: 7, round: 3 };

fn at(ms: u64) -> Clocks {
    let time = Time::BEGIN + Duration::from_millis(ms);
    Clocks { lease: time, promise: time }
}

/// One of five nodes. Node 1 wants a lease.
fn keeper(me: NodeId) -> Keeper {
    let tickets = (1..=5).filter(|node| *node != me).map(|node| (node, TICKET)).collect();
    let terms = Terms {
        profile: Profile::Lan,
        nodes: 5,
        config: 5,
        issuer: Some(7),
        unleased_round: 2,
        tickets,
        is_wanted: me == 1,
    };
    let mut keeper = Keeper::new(me);
    keeper.set_terms(terms, at(0));
    keeper.attend(at(0));
    keeper
}

fn ask(to: NodeId, sent_ms: u64) -> Ask {
    Ask { from: 1, to, ticket: TICKET, sent: at(sent_ms).lease, profile: Profile::Lan, config: 5 }
}

fn close(voter: &mut Keeper, is_overdue: bool, ms: u64) -> Option<i64> {
    let overdue = is_overdue.then_some(1).into_iter().collect();
    voter.close(&Closing { round: TICKET.round, nodes: [1].into(), overdue }, at(ms))[&1]
}

#[test]
fn a_lease_counts_from_the_ask_that_completes_the_majority() {
    let mut holder = keeper(1);
    let stale = Ask { ticket: Ticket { round: 2, ..TICKET }, ..ask(4, 600) };
    for (vote, left_ms) in [
        (ask(2, 500), 0),
        (ask(2, 500), 0),
        (stale, 0),
        (ask(4, 9000), 0),
        (ask(3, 100), 400),
        (ask(4, 600), 800),
    ] {
        holder.receive(Datagram::Vote(vote), at(700));
        assert_eq!(holder.report(at(700)), Duration::from_millis(left_ms), "{vote:?}");
    }
}

#[test]
fn a_voter_refuses_other_issuers_older_node_lists_and_all_while_it_is_unattended() {
    for (ask, ms, votes) in [
        (ask(2, 0), 3999, true),
        (Ask { config: 6, ..ask(2, 0) }, 0, true),
        (Ask { config: 4, ..ask(2, 0) }, 0, false),
        (Ask { ticket: Ticket { issuer: 8, ..TICKET }, ..ask(2, 0) }, 0, false),
        (Ask { ticket: Ticket { round: 2, ..TICKET }, ..ask(2, 0) }, 0, false),
        (ask(3, 0), 0, false),
        (ask(2, 0), 4000, false),
    ] {
        assert_eq!(keeper(2).receive(Datagram::Ask(ask), at(ms)), votes.then_some(Datagram::Vote(ask)));
    }
}

#[test]
fn a_node_is_closed_once_it_is_silent_or_overdue_and_then_needs_a_later_ticket() {
    assert_eq!(close(&mut keeper(2), false, 500), Some(5000), "what a new daemon assumes");
    for (is_overdue, ms, promise) in [(false, 499, None), (false, 500, Some(620)), (true, 20, Some(1100))] {
        let mut voter = keeper(2);
        voter.receive(Datagram::Ask(ask(2, 0)), at(0));
        assert_eq!(close(&mut voter, is_overdue, ms), promise);
        assert_eq!(voter.receive(Datagram::Ask(ask(2, ms)), at(ms)).is_some(), promise.is_none());
        let later = Ask { ticket: Ticket { round: 4, ..TICKET }, ..ask(2, ms) };
        assert!(voter.receive(Datagram::Ask(later), at(ms)).is_some());
    }
}

#[test]
fn an_idle_node_only_asks_new_daemons_until_they_answer() {
    let mut idle = keeper(2);
    for datagram in idle.asks(at(0)).into_iter().skip(1) {
        idle.receive(keeper(datagram.receiver()).receive(datagram, at(1)).unwrap(), at(2));
    }
    assert_eq!(idle.asks(at(200)).iter().map(Datagram::receiver).collect::<Vec<_>>(), [1]);
    assert_eq!((idle.asks(at(1000)), idle.next_ask()), (Vec::new(), None));
}

#[test]
fn an_ask_cannot_be_turned_into_a_vote_without_the_secret() {
    let datagram = Datagram::Ask(ask(2, 0));
    let bytes = datagram.encode(b"secret");
    assert!(bytes.starts_with(Datagram::PREFIX));
    assert_eq!(Datagram::parse(&bytes, b"secret"), Some(datagram));
    assert_eq!(Datagram::parse(&bytes, b"another"), None);
    let vote = String::from_utf8(bytes).unwrap().replacen("ask", "vote", 1);
    assert_eq!(Datagram::parse(vote.as_bytes(), b"secret"), None);
}
