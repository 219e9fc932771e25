use proptest::prelude::*;

use super::exchange::{Offer, Question, ask};
use super::newcomer::Newcomer;
use super::*;

const HOSTS: &str = "192.0.2.10,192.0.2.2,192.0.2.3";

fn plan_with(hosts: &str, key: u8) -> Plan {
    Plan::new(&params(hosts, key)).unwrap()
}

fn params(hosts: &str, key: u8) -> BootstrapParams {
    BootstrapParams {
        cluster: "prod".to_owned(),
        secret: BootstrapSecret::new(&[key; 32], i64::from(i32::MAX)).encode().as_str().into(),
        hosts: hosts.split(',').map(str::to_owned).collect(),
        witness: None,
        network: "10.100.0.0/24".to_owned(),
        port: None,
        name: None,
        timeout_ms: 0,
    }
}

fn sender(port: u16) -> SocketAddr {
    SocketAddr::from(([192, 0, 2, 3], port))
}

fn question(plan: &Plan, to: usize, from_member: bool) -> (exchange::Asked, Vec<u8>) {
    ask(&plan.key, &Question { to, from_member }).unwrap()
}

#[test]
fn the_order_and_the_spelling_of_the_hosts_do_not_matter() {
    let (one, other) =
        (plan_with(HOSTS, 1), plan_with("192.0.2.3:51820, 192.0.2.2,192.0.2.10,192.0.2.2,", 1));
    assert_eq!(one.hosts, ["192.0.2.2:51820", "192.0.2.3:51820", "192.0.2.10:51820"]);
    assert_eq!(one.key, other.key);
}

#[test]
fn only_the_first_host_creates_a_cluster_and_only_while_all_others_answer() {
    let (plan, now) = (plan_with(HOSTS, 1), Instant::now());
    let later = now + Duration::from_secs(4);
    for (own, answered, at, has_seen_member, may) in [
        (0, &[1, 2][..], now, false, true),
        (0, &[0, 1], now, false, false),
        (0, &[1, 2], later, false, false),
        (0, &[1, 2], now, true, false),
        (1, &[0, 2], now, false, false),
    ] {
        let mut newcomer = Newcomer::new(&plan, "n".to_owned());
        newcomer.answer(&question(&plan, own, has_seen_member).1, sender(1), now).unwrap();
        answered.iter().for_each(|host| newcomer.answered(*host, now));
        assert_eq!(newcomer.may_create(at), may, "{own} {answered:?} {has_seen_member}");
    }
}

#[test]
fn an_answer_counts_for_one_question_and_one_host() {
    let (plan, now) = (plan_with(HOSTS, 1), Instant::now());
    let mut newcomer = Newcomer::new(&plan, "n".to_owned());
    let (mut first, datagram) = question(&plan, 1, false);
    let answer = newcomer.answer(&datagram, sender(1), now).unwrap();
    assert_eq!(question(&plan, 1, false).0.read(&answer), None, "repeated later");
    assert_eq!(first.read(&[0; 100]), None);
    assert_eq!(first.read(&answer).unwrap().name, "n");
    assert_eq!(
        newcomer.answer(&question(&plan, 2, false).1, sender(1), now),
        None,
        "diverted from another host"
    );
}

#[test]
fn a_host_with_another_secret_or_list_gets_no_answer_and_is_named() {
    let (plan, now) = (plan_with(HOSTS, 1), Instant::now());
    for other in [plan_with(HOSTS, 2), plan_with(&format!("{HOSTS},192.0.2.99"), 1)] {
        let mut newcomer = Newcomer::new(&plan, "n".to_owned());
        assert_eq!(newcomer.answer(&question(&other, 1, true).1, sender(1), now), None);
        assert_eq!(newcomer.timed_out(now).details["other"], "192.0.2.3");
    }
}

#[test]
fn one_member_is_asked_for_a_token_which_no_other_host_can_read() {
    let (plan, now) = (plan_with(HOSTS, 1), Instant::now());
    let mut newcomer = Newcomer::new(&plan, "n".to_owned());
    let mut exchange = |port| {
        let (mut asked, datagram) = question(&plan, 1, true);
        let answer = asked.read(&newcomer.answer(&datagram, sender(port), now).unwrap()).unwrap();
        (answer.wants_offer, asked.offer(&Offer::Token("sfha-join://x".into())).unwrap())
    };
    let ((wanted, offer), (also_wanted, other_offer)) = (exchange(1), exchange(2));
    assert_eq!((wanted, also_wanted), (true, false));
    assert!(!String::from_utf8_lossy(&offer).contains("sfha-join"));
    assert!(newcomer.read_offer(&other_offer).unwrap().is_none());
    let Ok(Some(NextStep::Join { endpoint, token, witness: false })) = newcomer.read_offer(&offer) else {
        panic!("no token")
    };
    assert_eq!((endpoint.as_str(), token.reveal().as_str()), ("192.0.2.3:51820", "sfha-join://x"));
}

#[test]
fn a_node_that_has_joined_by_hand_is_found() {
    let node = sfha_core::state::Node {
        endpoint: Some("192.0.2.2:51820".to_owned()),
        ..sfha_core::state::Node::new("web1", "10.100.0.1".parse().unwrap())
    };
    let state = sfha_core::ClusterState::new("prod", "lan", None, node);
    for (host, address, is_found) in [
        ("192.0.2.2:51820", None, true),
        ("a.example.org:51820", Some("192.0.2.2:51820"), true),
        ("web1.example.org:51820", None, true),
        ("web2.example.org:51820", None, false),
        ("192.0.2.2:51821", Some("192.0.2.2:51821"), false),
    ] {
        let found = member::find_node(&state, host, address.map(|text| text.parse().unwrap()));
        assert_eq!(found.is_some(), is_found, "{host}");
    }
}

proptest! {
    #[test]
    fn a_damaged_question_gets_no_answer(at in 0usize..100, change in 1u8.., is_cut in any::<bool>()) {
        let plan = plan_with(HOSTS, 1);
        let (_, mut datagram) = question(&plan, 1, true);
        let at = at % datagram.len();
        if is_cut { datagram.truncate(at) } else { datagram[at] ^= change }
        prop_assert_eq!(Newcomer::new(&plan, "n".to_owned()).answer(&datagram, sender(1), Instant::now()), None);
    }
}

#[test]
fn the_size_of_a_message_is_the_documented_one() {
    let row = format!("`bootstrap` | {} bytes", exchange::MAX_DATAGRAM);
    assert!(include_str!("../../../../docs/en/limits.md").contains(&row));
}

#[test]
fn a_witness_never_creates_the_cluster_whether_or_not_it_is_listed() {
    for hosts in [HOSTS, "192.0.2.10,192.0.2.3"] {
        let plan =
            Plan::new(&BootstrapParams { witness: Some("192.0.2.2".into()), ..params(hosts, 1) }).unwrap();
        assert_eq!(plan.hosts, ["192.0.2.3:51820", "192.0.2.10:51820", "192.0.2.2:51820"]);
        assert_eq!(plan.witness.as_ref(), plan.hosts.last());
    }
}
