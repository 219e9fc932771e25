//! Resources, constraints and checks must fit together.

use super::*;

fn configured(change: impl FnOnce(&mut Configured)) -> Result<ClusterState, Failure> {
    let mut state = cluster();
    state.apply(&vip("web", "192.0.2.10/24")).unwrap();
    let mut configured = state.configured();
    for name in ["a", "b", "c"] {
        configured.services.insert(name.into(), Service::new(&format!("{name}.service")));
    }
    change(&mut configured);
    let revision = state.revision;
    state.apply(&Command::Configure { revision, configured: Box::new(configured) }).map(|()| state)
}

fn order(first: &str, then: &str) -> Constraint {
    Constraint::Order { first: first.into(), then: then.into() }
}

fn colocation(resource: &str, with: &str) -> Constraint {
    Constraint::Colocation { resource: resource.into(), with: with.into() }
}

fn group(names: &[&str]) -> Constraint {
    let resources = names.iter().map(|name| (*name).to_owned()).collect();
    Constraint::Group { resources, ordered: true }
}

fn apart(names: &[&str]) -> Constraint {
    let resources = names.iter().map(|name| (*name).to_owned()).collect();
    Constraint::Apart { resources, strict: true }
}

fn check(service: Option<&str>) -> HealthCheck {
    let text = serde_json::json!({ "probe": { "type": "tcp", "target": "h:1" }, "service": service });
    serde_json::from_value(text).unwrap()
}

/// Each case is a change with the value and the reason of its refusal.
#[test]
fn an_inconsistent_configuration_is_refused_with_a_reason() {
    type Change = fn(&mut Configured);
    let cases: [(Change, &str, &str); 19] = [
        (|c| c.constraints = vec![order("a", "nobody")], "nobody", "unknown-resource"),
        (
            |c| c.constraints = vec![order("a", "b"), order("web", "a"), order("b", "web")],
            "a → b → web → a",
            "order-circle",
        ),
        (|c| c.constraints = vec![order("a", "a")], "a → a", "order-circle"),
        (
            |c| c.constraints = vec![order("a", "b"), colocation("b", "a"), colocation("a", "b")],
            "a → b → a",
            "colocation-circle",
        ),
        (|c| c.constraints = vec![group(&["a", "b"]), order("b", "a")], "a → b → a", "order-circle"),
        (|c| c.constraints = vec![group(&["a"])], "a", "too-few"),
        (|c| c.constraints = vec![apart(&["a", "nobody"])], "nobody", "unknown-resource"),
        (
            |c| c.constraints = vec![group(&["a", "b", "c"]), apart(&["web", "c", "a"])],
            "c, a",
            "apart-together",
        ),
        (
            |c| {
                c.services.get_mut("a").unwrap().with = vec!["web".into()];
                c.services.get_mut("b").unwrap().with = vec!["web".into()];
                c.constraints = vec![apart(&["a", "b"])];
            },
            "a, b",
            "apart-together",
        ),
        (|c| c.services.get_mut("a").unwrap().with = vec!["a".into()], "a → a", "order-circle"),
        (|c| c.vips.get_mut("web").unwrap().prefer = vec!["n9".into()], "n9", "unknown-node"),
        (|c| c.services.get_mut("a").unwrap().prefer = vec!["n9".into()], "n9", "unknown-node"),
        (|c| drop(c.checks.insert("ping".into(), check(Some("web")))), "web", "unknown-service"),
        (|c| c.services.get_mut("a").unwrap().unit = "../a.service".into(), "../a.service", "unit"),
        (
            |c| c.services.get_mut("a").unwrap().unit = "corosync.service".into(),
            "corosync.service",
            "unit-of-the-cluster",
        ),
        (|c| c.services.get_mut("a").unwrap().standby_unit = Some("x".into()), "x", "unit"),
        (
            |c| c.services.get_mut("a").unwrap().standby_unit = Some("a.service".into()),
            "a.service",
            "same-unit",
        ),
        (|c| c.services.get_mut("a").unwrap().stop_timeout_ms = 0, "0", "range"),
        (|c| c.services.get_mut("a").unwrap().start_timeout_ms = 600_001, "600001", "range"),
    ];
    for (change, value, reason) in cases {
        let failure = configured(change).unwrap_err();
        assert_eq!((&failure.details["value"], &failure.details["reason"]), (&value.into(), &reason.into()));
    }
    let diamond = vec![order("a", "b"), order("a", "c"), order("b", "web"), order("c", "web")];
    configured(|c| c.constraints = diamond).unwrap();
}

#[test]
fn a_standby_unit_belongs_to_one_service() {
    let with_standby = |unit: &str| {
        let standby_unit = Some(unit.to_owned());
        configured(|c| c.services.get_mut("a").unwrap().standby_unit = standby_unit)
    };
    assert_eq!(with_standby("b.service").unwrap_err().code, ErrorCode::AlreadyExists);
    let plain = configured(|_| {}).unwrap();
    let mut state = with_standby("replica.service").unwrap();
    assert!(!serde_json::to_string(&plain).unwrap().contains("standby_unit"));
    state.apply(&Command::RemoveService { name: "a".into() }).unwrap();
}

#[test]
fn constraints_and_checks_of_a_removed_resource_are_removed() {
    let mut state = configured(|c| {
        c.constraints = vec![order("a", "web"), colocation("a", "web"), order("a", "b")];
        c.checks.insert("ping".into(), check(Some("a")));
    })
    .unwrap();
    state.apply(&Command::RemoveVip { name: "web".into() }).unwrap();
    assert_eq!(state.constraints, [order("a", "b")]);
    state.apply(&Command::RemoveService { name: "a".into() }).unwrap();
    assert!(state.constraints.is_empty() && state.checks.is_empty());
}

#[test]
fn a_group_loses_a_removed_resource_and_ends_with_the_last_pair() {
    let mut state = configured(|c| {
        c.constraints = vec![group(&["a", "b", "c"]), apart(&["web", "a"]), group(&["a", "c"])];
    })
    .unwrap();
    state.apply(&Command::RemoveService { name: "b".into() }).unwrap();
    assert_eq!(state.constraints, [group(&["a", "c"]), apart(&["web", "a"])]);
    state.apply(&Command::RemoveService { name: "a".into() }).unwrap();
    assert_eq!(state.constraints, []);
}

#[test]
fn a_service_goes_with_existing_resources_which_stay_as_long_as_it_does() {
    let mut state = configured(|_| {}).unwrap();
    let add = |with: &str| {
        let service = Service { with: vec![with.into()], ..Service::new("app.service") };
        Command::AddService { name: "app".into(), service: Box::new(service), check: None }
    };
    let before = state.clone();
    let failure = state.apply(&add("wbe")).unwrap_err();
    assert_eq!(
        (&failure.details["value"], &failure.details["reason"]),
        (&"wbe".into(), &"unknown-resource".into())
    );
    assert_eq!(state, before);
    state.apply(&add("web")).unwrap();
    assert_eq!(state.rules(), [colocation("app", "web"), order("web", "app")]);
    let failure = state.apply(&Command::RemoveVip { name: "web".into() }).unwrap_err();
    assert_eq!((failure.code, &failure.details["by"]), (ErrorCode::StillNeeded, &"app".into()));
    state.apply(&Command::RemoveService { name: "app".into() }).unwrap();
    state.apply(&Command::RemoveVip { name: "web".into() }).unwrap();
}

#[test]
fn a_service_with_an_agent_brings_its_check() {
    let mut state = cluster();
    let unit = ocf::unit("heartbeat:Filesystem", "fs");
    let check = Some(Box::new(ocf::monitor("fs", &unit)));
    let add = Command::AddService { name: "fs".into(), service: Box::new(Service::new(&unit)), check };
    let mut taken = state.clone();
    taken.checks.insert("fs".into(), self::check(None));
    let before = taken.clone();
    assert_eq!(taken.apply(&add).unwrap_err().code, ErrorCode::AlreadyExists);
    assert_eq!(taken, before, "refused as a whole");
    state.apply(&add).unwrap();
    assert_eq!(state.checks["fs"].service.as_deref(), Some("fs"));
    state.apply(&Command::RemoveService { name: "fs".into() }).unwrap();
    assert!(state.checks.is_empty());
}

#[test]
fn a_removed_node_that_a_resource_names_blocks_no_other_change() {
    let mut state = cluster();
    state.nodes.insert(2, Node::new("rebuilt", [10, 100, 0, 2].into()));
    let add = state.with_only(vip("web", "192.0.2.10/24"), vec!["rebuilt".to_owned()]).unwrap();
    state.apply(&add).unwrap();
    state.apply(&Command::RemoveNode { node: 2 }).unwrap();
    let mut configured = Box::new(state.configured());
    configured.policy.failback ^= true;
    assert_eq!(state.apply(&Command::Configure { revision: state.revision, configured }), Ok(()));
    assert_eq!(state.vips["web"].only, ["rebuilt"]);
}
