//! The predictions of `sfha simulate`, compared with what then happens.

use std::collections::BTreeMap;
use std::time::Duration;

use sfha_proto::simulate::{Simulation, Step};
use sfha_proto::status::ServiceState;
use sfha_tests::cluster::{MAX_WAIT, NOTED_UNIT};
use sfha_tests::lab::wait_until;

use crate::common::{WEB, Watched, configure, stays};

/// Added to the predicted time, for a busy machine; `sfha-bench` measures on an idle one.
const TIME_MARGIN: Duration = Duration::from_secs(1);

const OTHER: &str = "10.77.0.101";

/// The holder of each resource, by name.
type Holders = BTreeMap<String, Option<String>>;

/// The holders that a node reports; `None` while a resource is moving.
fn actual_holders(watched: &Watched, on: usize) -> Option<Holders> {
    let status = watched.cluster.look(on)?;
    let vips = status.vips.iter().map(|vip| (vip.name.clone(), vip.holder.clone(), vip.target.is_none()));
    let services = status
        .services
        .iter()
        .map(|service| (service.name.clone(), service.holder.clone(), service.target.is_none()));
    let all: Vec<_> = vips.chain(services).collect();
    all.iter()
        .all(|(.., still)| *still)
        .then(|| all.into_iter().map(|(name, holder, _)| (name, holder)).collect())
}

fn reported_holders(step: &Step) -> Holders {
    assert!(step.settled && step.refused.is_none(), "{step:#?}");
    let first = |holders: &[String]| {
        assert!(holders.len() <= 1, "{step:#?}");
        holders.first().cloned()
    };
    step.after.resources.iter().map(|place| (place.name.clone(), first(&place.holders))).collect()
}

/// Simulates an event on a node, causes it, and compares.
fn simulated(watched: &Watched, on: usize, event: &str, eyes: &[usize], happen: impl FnOnce()) -> Step {
    let cluster = &watched.cluster;
    wait_until("all to be served", MAX_WAIT, || actual_holders(watched, on).is_some()).unwrap();
    let before = actual_holders(watched, on);
    let mut simulation: Simulation = cluster.ask(on, &["simulate", event]).unwrap();
    let step = simulation.steps.remove(0);
    let wanted = reported_holders(&step);
    assert_eq!(actual_holders(watched, on), before, "nothing has happened yet");
    happen();
    for eye in eyes {
        wait_until(&format!("{event} to end as predicted"), MAX_WAIT, || {
            actual_holders(watched, *eye).as_ref() == Some(&wanted)
        })
        .unwrap_or_else(|error| panic!("{error:#}\n{step:#?}\n{:#?}", actual_holders(watched, *eye)));
    }
    stays(event, Duration::from_secs(1), || actual_holders(watched, eyes[0]).as_ref() == Some(&wanted));
    let status = cluster.look(eyes[0]).unwrap();
    assert_eq!(status.leader, step.after.leader, "{step:#?}");
    println!("{event}: at most {} ms were predicted", step.within_ms);
    step
}

#[test]
#[ignore = "needs the lab"]
fn the_predictions_of_simulate_come_true() {
    let watched = Watched::new("simulate", 3);
    let cluster = &watched.cluster;
    cluster.install_noted().unwrap();
    cluster.vip_add(0, "other", OTHER).unwrap();
    cluster.wait_active("other", &cluster.all(), MAX_WAIT).unwrap();
    let what = format!(
        "services:\n  - {{name: app, unit: {NOTED_UNIT}, stop_timeout: 2s}}\n\
         constraints:\n  - {{type: colocation, resource: app, with: {WEB}}}\n  \
         - {{type: order, first: {WEB}, then: app}}\n"
    );
    configure(cluster, 0, &what);
    let settled = |node: usize| {
        actual_holders(&watched, node).is_some_and(|all| all.len() == 3 && all.values().all(Option::is_some))
    };
    wait_until("all resources to run", MAX_WAIT, || cluster.all().into_iter().all(settled)).unwrap();
    wait_until("the service to run", MAX_WAIT, || {
        cluster.look(0).is_some_and(|status| status.services[0].state == ServiceState::Active)
    })
    .unwrap();

    let apart = watched.others(watched.holder())[0];
    let to = cluster.node(apart).name();
    assert!(cluster.sfha(0, &["failover", "other", "--to", &to]).unwrap().success());

    // A power cut on the node with the most resources.
    let first = watched.holder();
    let rest = watched.others(first);
    let before = watched.prober.started().elapsed();
    let step =
        simulated(&watched, rest[1], &format!("node-lost:{}", cluster.node(first).name()), &rest, || {
            cluster.node(first).cut().unwrap();
        });
    watched.prober.wait_answered_again(MAX_WAIT).unwrap();
    let change = step.changes.iter().find(|change| change.name == WEB).unwrap();
    let gap = watched.gap_since(before);
    println!("{gap:?} without an answer, at most {} ms were predicted", change.within_ms);
    assert!(gap <= Duration::from_millis(change.within_ms) + TIME_MARGIN, "{gap:?}: {change:#?}");
    assert!(change.waits.iter().any(|wait| wait.reason.as_str() == "detection"), "{change:#?}");

    let name = cluster.node(first).name();
    simulated(&watched, rest[0], &format!("node-back:{name}"), &cluster.all(), || {
        cluster.boot_operational(first, MAX_WAIT).unwrap();
        cluster.wait_in_step(&cluster.all(), MAX_WAIT).unwrap();
    });

    let holder = watched.holder();
    let name = cluster.node(holder).name();
    let asked = watched.others(holder)[0];
    simulated(&watched, asked, &format!("standby:{name}"), &cluster.all(), || {
        assert!(cluster.sfha(asked, &["standby", &name]).unwrap().success());
    });
    simulated(&watched, asked, &format!("unstandby:{name}"), &cluster.all(), || {
        assert!(cluster.sfha(asked, &["unstandby", &name]).unwrap().success());
    });

    let holder = watched.holder();
    let to = cluster.node(watched.others(holder)[1]).name();
    let before = watched.prober.started().elapsed();
    let step = simulated(&watched, holder, &format!("failover:{to}"), &cluster.all(), || {
        assert!(cluster.sfha(holder, &["failover", "--to", &to]).unwrap().success());
    });
    let change = step.changes.iter().find(|change| change.name == WEB).unwrap();
    watched.prober.wait_answered_again(MAX_WAIT).unwrap();
    let gap = watched.gap_since(before);
    println!("{gap:?} without an answer, at most {} ms were predicted", change.within_ms);
    assert!(gap <= Duration::from_millis(change.within_ms) + TIME_MARGIN, "{gap:?}: {change:#?}");

    // A predicted refusal is also a real one.
    let holder = cluster.node(watched.holder()).name();
    let again = format!("failover:{holder}");
    let everything =
        actual_holders(&watched, 0).unwrap().values().all(|at| at.as_deref() == Some(holder.as_str()));
    let simulation: Simulation = cluster.ask(0, &["simulate", &again]).unwrap();
    assert_eq!(simulation.steps[0].refused.is_some(), everything, "{simulation:#?}");
    cluster.check_journals(&cluster.all()).unwrap();
    watched.finish();
}
