//! Where resources go when an operator moves them.

use proptest::prelude::*;
use sfha_proto::ErrorCode;

use super::*;

/// Holders of `v`, `s` and `t` after the events, or why the last one is refused.
fn after(events: &[&str]) -> Result<[String; 3], ErrorCode> {
    let result = predict(&seen(4, &[1, 2, 3, 4]), events);
    let step = result.steps.last().unwrap();
    match &step.refused {
        Some(failure) => Err(failure.code),
        None => Ok(["v", "s", "t"].map(|name| holder(step, name))),
    }
}

fn holder(step: &Step, name: &str) -> String {
    let place = step.after.resources.iter().find(|place| place.name == name).unwrap();
    place.holders.join(" ")
}

/// What is special, the events, and the holders of `v`, `s` and `t` after them.
type Case<'a> = (&'a str, &'a [&'a str], Result<[&'a str; 3], ErrorCode>);

/// `v` and `s` are together on the leader, `t` is on n2, which it prefers.
#[test]
fn a_failover_moves_what_it_names_and_nothing_else() {
    let cases: [Case<'_>; 16] = [
        ("the leader's resources", &["failover"], Ok(["n2", "n2", "n2"])),
        ("to one node", &["failover:n3"], Ok(["n3", "n3", "n2"])),
        ("those of a node", &["failover:from=n2"], Ok(["n1", "n1", "n1"])),
        ("from one to another", &["failover:from=n2,to=n4"], Ok(["n1", "n1", "n4"])),
        ("a name, and what is colocated", &["failover:name=s"], Ok(["n2", "n2", "n2"])),
        ("each from its own node", &["failover:name=s,name=t"], Ok(["n2", "n2", "n1"])),
        ("only if it is there", &["failover:name=s,name=t,from=n2"], Ok(["n1", "n1", "n1"])),
        ("the leader has nothing: the fullest", &["failover:n3", "failover"], Ok(["n1", "n1", "n2"])),
        ("all back to the leader", &["failover:n3", "failover:n1"], Ok(["n1", "n1", "n1"])),
        ("not to a node in standby", &["standby:n2", "failover"], Ok(["n3", "n3", "n3"])),
        ("nor where a check fails", &["check-failed:gateway", "failover:from=n2"], Ok(["n3", "n3", "n3"])),
        ("nothing there", &["failover:from=n3"], Err(ErrorCode::AlreadySo)),
        ("there already", &["failover:name=v,to=n1"], Err(ErrorCode::AlreadySo)),
        ("to where it comes from", &["failover:from=n1,to=n1"], Err(ErrorCode::AlreadySo)),
        ("unknown", &["failover:name=x"], Err(ErrorCode::NotFound)),
        ("to a node in standby", &["standby:n3", "failover:n3"], Err(ErrorCode::NoCandidate)),
    ];
    for (case, events, expected) in cases {
        assert_eq!(after(events), expected.map(|nodes| nodes.map(str::to_owned)), "{case}");
    }
}

const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];

/// Four nodes with these priorities, and VIPs with these preferences.
fn varied(priorities: &[u32], wishes: &[Vec<NodeId>]) -> (Cluster, Time) {
    let mut state = state(4);
    (state.vips, state.services, state.constraints) = Default::default();
    for (node, priority) in state.nodes.values_mut().zip(priorities) {
        node.priority = *priority;
    }
    for ((name, host), wishes) in NAMES.iter().zip(10..).zip(wishes) {
        let prefer = wishes.iter().map(|id| format!("n{id}")).collect();
        let address = format!("10.1.0.{host}/24").parse().unwrap();
        state.vips.insert((*name).to_owned(), Vip { prefer, ..Vip::new(address) });
    }
    let mut group = Group::off(&state, &settings(), Time::BEGIN + Duration::from_secs(1));
    (1..=4).for_each(|id| group.boot(id, state.clone()));
    assert!(settle(&mut group, &|| true).unwrap());
    (group.core(1).unwrap().clone(), group.now())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// Emptying a node moves nothing that is elsewhere. What it moves goes where it belongs without that node: to where
    /// a standby would send it.
    #[test]
    fn an_emptied_node_gives_each_resource_to_the_best_other_node(
        priorities in proptest::collection::vec(99_u32..102, 4),
        wishes in proptest::collection::vec(proptest::collection::vec(1_u32..5, 0..3), NAMES.len()),
        moves in proptest::collection::vec((0..NAMES.len(), 1_u32..5), 0..6),
        node in 1_u32..5,
    ) {
        let seen = varied(&priorities, &wishes);
        let moves = moves.iter().map(|(name, to)| format!("failover:name={},to=n{to}", NAMES[*name]));
        let last = |event: String| {
            let events: Vec<String> = moves.clone().chain(["maintenance:off".to_owned(), event]).collect();
            let mut steps = predict(&seen, &events.iter().map(String::as_str).collect::<Vec<_>>()).steps;
            (steps.pop().unwrap(), steps.pop().unwrap())
        };
        let (emptied, before) = last(format!("failover:from=n{node}"));
        let (standby, _) = last(format!("standby:n{node}"));
        for name in NAMES {
            let (old, new) = (holder(&before, name), holder(&emptied, name));
            if old == format!("n{node}") {
                prop_assert_eq!(&new, &holder(&standby, name), "{} belongs there", name);
            } else {
                prop_assert_eq!(&new, &old, "{} was elsewhere", name);
            }
        }
    }
}
