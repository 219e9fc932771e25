//! What the wizards ask of the daemon.

use serde_json::{from_value, json};
use sfha_proto::inspect::{Candidate, Found};
use sfha_proto::message::method;
use sfha_proto::status::{ClusterStatus, QuorumDevice, ServiceState};

use super::input::READ_ONLY_METHODS;
use super::stage::{Stage, look, small};
use crate::client::link::{LinkEvent, Request};
use crate::console::app::{Effect, Kind, Msg, Stage as Step};
use crate::jobs::Job;
use crate::jobs::protect::Protection;
use crate::text::problem::Problem;
use crate::text::words::Tone;

/// Methods that change something, and why the console does not offer them.
const WITHOUT_WIZARD: [(&str, &str); 6] = [
    (method::VOLUME_RESTORE, "it is a step of operation.restore"),
    (method::SERVICE_RESTART_COPY, "it is a step of operation.restart_copies"),
    (method::APPLY, "it is for automation, whose file replaces what wizards have set"),
    (method::NODE_REMOVE, "the wizard sends mesh.remove-peer, which does the same for a node"),
    (method::MESH_DOWN, "it takes this node, and so the console, out of the running cluster"),
    (method::MESH_UP, "it undoes mesh.down, while the console has no cluster"),
];

fn demo(keys: &str) -> Stage {
    let mut stage = Stage::demo(small(), look(), 1);
    stage.press(keys);
    stage
}

#[track_caller]
fn assert_shows(stage: &Stage, text: &str) {
    assert!(stage.screen(80, 24).contains(text), "{text:?} is not in\n{}", stage.screen(80, 24));
}

/// The demo's status with a change, and no daemon behind it.
fn edited(change: impl FnOnce(&mut ClusterStatus)) -> Stage {
    let mut status = demo("").app.feed.status.unwrap();
    change(&mut status);
    Stage::of(&status, look())
}

/// Runs the job that the wizard "Protect" proposes for two projects. The demo cannot make its plan.
fn with_two_projects() -> Stage {
    let mut stage = demo("p");
    stage.app.demo = false;
    let wizards = &mut stage.app.wizards;
    wizards.loaded.found.candidates[1].unit = "compose:/srv/shop".into();
    let mut wizard = wizards.open.take().unwrap();
    wizard.fields = (Kind::Protect.operation().fields)(&stage.app, None);
    let job = Kind::Protect.operation().job.unwrap()(&stage.app, &wizard);
    stage.run(0, job);
    stage
}

/// What the confirmation would do.
fn confirmed(stage: &mut Stage) -> Vec<Effect> {
    stage.wait(1);
    stage.app.update(Msg::Next)
}

fn protection(keys: &str) -> Protection {
    match confirmed(&mut demo(keys)).pop() {
        Some(Effect::Run(_, Job::Protect(protection))) => *protection,
        other => panic!("{other:?}\n{}", demo(keys).screen(80, 24)),
    }
}

#[test]
fn every_method_that_changes_something_has_a_wizard_or_a_reason() {
    let app = demo("m").app;
    let request =
        |kind: &Kind| (kind.operation().request)(&app, app.wizards.open.as_ref().unwrap()).0.to_owned();
    let mut sent = Vec::from_iter(Kind::ALL.iter().map(request));
    // The methods of a job only show when it runs.
    for keys in [
        "p<plan>",
        "p<enter><tab><left><plan>",
        "<do:RestartCopies><plan>",
        "<do:VolumeRestore><plan>wiki",
        "<do:ServiceRemove><plan>nginx",
        "<do:ServiceRemove>wi<plan>wiki",
        "pi<plan>",
        "<do:Drill><plan>",
        "<do:AlertAdd><tab><tab>https://a.example/topic<plan>",
        "<do:Secrets>",
        "<do:Reload>",
        "<do:Leave><plan>node1",
        "<do:DeviceSet>witness<plan>",
        "<do:DeviceSet>witness<tab><tab><tab>/dev/null<plan>",
    ] {
        sent.extend(demo(&format!("{keys}<yes>")).requested);
    }
    sent.extend(with_two_projects().requested);
    for method in method::ALL.iter().filter(|method| !READ_ONLY_METHODS.contains(method)) {
        let has_reason = WITHOUT_WIZARD.iter().any(|(listed, _)| listed == method);
        assert_ne!(
            sent.iter().any(|it| it == method),
            has_reason,
            "{method} needs either a wizard or a reason"
        );
    }
}

#[test]
fn each_kind_of_service_gets_its_own_proposal() {
    let Protection { service, new_vip } = protection("p<plan>");
    assert_eq!(
        (service.unit.as_str(), service.settings.check.as_deref()),
        ("compose:/srv/cloud", Some("http://127.0.0.1:8080/"))
    );
    assert_eq!((service.replicate, service.settings.prefer), (Some(Default::default()), None));
    assert_eq!(new_vip.map(|it| [it.name, it.address]).unwrap(), ["cloud-vip", "192.0.2.200/24"]);

    let database = protection("p<down><plan>").service;
    assert_eq!((database.replace_copies, database.settings.check, database.replicate), (true, None, None));
    assert_eq!(
        protection("p<down><down><down><plan>").service.replicate.unwrap().folders,
        ["/var/lib/gitea"]
    );

    // Without a port it needs no address, and it stays where it runs.
    let Protection { service, new_vip } = protection("pi<plan>");
    assert_eq!(
        (new_vip, service.replicate, service.settings.prefer),
        (None, None, Some(vec!["node1".to_owned()]))
    );
}

#[test]
fn a_typed_folder_is_a_compose_project() {
    let service = protection("p<left><enter>/srv/b/shop<tab>shop<plan>").service;
    assert_eq!((service.unit.as_str(), service.replicate.is_some()), ("compose:/srv/b/shop", true));
}

#[test]
fn answers_stay_until_another_service_is_chosen() {
    let Protection { service, new_vip } = protection("p<enter>2<tab>w<tab>up<tab><left><plan><esc>3<plan>");
    assert_eq!(
        (service.name.as_str(), service.settings.check.as_deref()),
        ("cloud23", Some("http://127.0.0.1:8080/up"))
    );
    assert_eq!(
        (new_vip, service.settings.with, service.settings.local_data, service.replicate),
        (None, Some(vec!["web".to_owned()]), Some(true), None)
    );
    assert_eq!(protection("p<enter><tab><right><plan>").new_vip.unwrap().address, "10.100.0.200/24");
    assert_eq!(protection("p<enter>2<esc>g<plan>").service.name, "gitea");
    let typed = protection("pa<enter>compose:/srv/other<enter>other<plan>").service;
    assert_eq!((typed.unit.as_str(), typed.replicate.is_some()), ("compose:/srv/other", true));
}

#[test]
fn data_that_would_stay_behind_is_named() {
    assert_shows(
        &demo("pg<enter><tab><tab><tab><tab><right><plan>"),
        "sans ces données\u{a0}: /var/lib/gitea",
    );
}

#[test]
fn the_loss_of_the_third_node_is_announced_as_the_end_of_failovers() {
    for keys in ["<do:Leave><plan>", "<do:Remove><plan>"] {
        let mut three = edited(|_| {});
        three.press(keys);
        assert_shows(&three, "ne basculent plus");
        assert_shows(&three, "sans qdevice");
        let mut four = edited(|status| status.nodes.push(status.nodes[2].clone()));
        four.press(keys);
        assert!(!four.screen(80, 24).contains("ne basculent plus"));
    }
}

#[test]
fn a_refused_service_leaves_no_vip() {
    let stage = demo("pa<enter>nginx<enter>twice<plan><yes><1s>");
    assert_shows(&stage, "Rien n’a été ajouté");
    assert!(stage.app.feed.status.unwrap().vips.iter().all(|vip| vip.name != "twice-vip"));
}

#[test]
fn all_is_ok_only_once_the_check_passes_and_the_copies_are_in_sync() {
    let mut stage = demo("p<plan><yes><2s>");
    assert_shows(&stage, "● Tout va bien.");
    let healthy = stage.app.feed.status.clone().unwrap();
    let changes: [fn(&mut ClusterStatus); 5] = [
        |status| {
            status.services[0].not_ready =
                from_value(json!([{"node": "node3", "reason": "no-docker"}])).unwrap()
        },
        |status| (status.services[0].state, status.services[0].retrying) = (ServiceState::Failed, true),
        |status| status.health.iter_mut().for_each(|check| check.healthy = None),
        |status| status.services[0].in_sync = Some(Vec::new()),
        |status| status.maintenance = true,
    ];
    for change in changes {
        let mut status = healthy.clone();
        change(&mut status);
        stage.receive(LinkEvent::Status(Box::new(status)));
        assert_shows(&stage, "pas encore prêt");
    }
}

#[test]
fn the_status_from_before_a_change_gives_no_verdict() {
    let mut stage = edited(|_| {});
    stage.press("<do:Rebuild><plan>postgres");
    let Some(Effect::Send(request)) = confirmed(&mut stage).pop() else { panic!("{}", stage.screen(80, 24)) };
    stage.receive(LinkEvent::Answer { tag: request.tag, outcome: Ok(json!(null)) });
    assert_shows(&stage, "pas encore prêt");
    stage.wait(1);
    assert_shows(&stage, "● Tout va bien.");
}

#[test]
fn nothing_is_confirmed_before_its_own_plan_was_read() {
    let mut stage = edited(|_| {});
    stage.press("<do:Firewall><plan><esc><plan><30s>");
    // That of the answers before Esc.
    stage.app.update(Msg::JobEnded(1, Ok(Vec::new())));
    assert_eq!(confirmed(&mut stage), []);
    stage.app.update(Msg::JobEnded(2, Ok(Vec::new())));
    assert_eq!(stage.app.update(Msg::Next), []);
    assert_eq!(confirmed(&mut stage).len(), 1);
}

#[test]
fn a_long_plan_shows_its_warnings_first_and_scrolls_to_its_end() {
    let mut stage = edited(|_| {});
    stage.press("<do:Reload>");
    let lines = (0..40).map(|number| (Tone::Plain, format!("line {number}")));
    stage.app.update(Msg::JobEnded(1, Ok(lines.chain([(Tone::Bad, "danger".to_owned())]).collect())));
    stage.wait(1);
    assert_shows(&stage, "danger");
    stage.press(&"<down>".repeat(50));
    assert_shows(&stage, "line 39");
    assert_shows(&stage, "│ Ctrl-Y");
}

#[test]
fn a_job_that_fails_in_the_background_keeps_its_error_as_text() {
    let mut stage = edited(|_| {});
    stage.press("<do:Secrets><yes><esc>");
    stage.app.update(Msg::JobEnded(1, Err(Problem::local("x", 1, "bad\x1b[2J".to_owned(), None))));
    stage.press("w<enter>");
    assert_shows(&stage, "bad\\u001B[2J");
}

#[test]
fn a_service_that_the_vip_cannot_reach_gets_a_warning() {
    let mut stage = edited(|_| {});
    stage.press("p");
    let app = Candidate {
        name: "app".into(),
        unit: "app.service".into(),
        bound_to_node: true,
        ..Candidate::default()
    };
    let found =
        Found { candidates: vec![app], mesh_address: Some("10.100.0.9/24".into()), ..Found::default() };
    stage.receive(LinkEvent::Answer { tag: 1, outcome: Ok(json!(found)) });
    stage.press("<plan>");
    assert_shows(&stage, "✗ app n’écoute pas");
}

#[test]
fn only_edited_settings_are_sent() {
    for (keys, method, wanted) in [
        (
            "3/nginx<enter>e<tab>tcp:localhost:80<tab><tab>node3, node1",
            method::SERVICE_SET,
            json!({"check": "tcp:localhost:80", "prefer": ["node3", "node1"], "parameters": {}}),
        ),
        ("3e<tab><tab><clear>", method::VIP_SET, json!({"interface": ""})),
        (
            "3/web-http<enter>e<tab><tab><tab><clear>1m",
            method::CHECK_SET,
            json!({"interval_ms": 60_000, "resource": "nginx"}),
        ),
    ] {
        let mut stage = demo(&format!("{keys}<plan>"));
        let Some(Effect::Send(mut request)) = confirmed(&mut stage).pop() else {
            panic!("{}", stage.screen(80, 24))
        };
        request.params["settings"].as_object_mut().unwrap().retain(|_, value| !value.is_null());
        assert_eq!(
            (request.method, &request.params["settings"], &request.params["dry_run"]),
            (method, &wanted, &json!(false))
        );
    }
}

#[test]
fn a_check_is_tried_first_and_removed_without_its_service() {
    assert_shows(&demo("<do:CheckAdd>new<enter>tcp:127.0.0.1:9999<plan>"), "✗ Le contrôle de santé échoue");
    let status = demo("3/web-http<enter>d<yes><1s>").app.feed.status.unwrap();
    assert!(status.health.iter().all(|it| it.name != "web-http") && status.services[0].name == "nginx");
}

#[test]
fn a_loss_is_offered_only_without_a_primary_and_needs_the_typed_name() {
    let stale = |holder: Option<&str>| {
        edited(|status| {
            let database = &mut status.services[1];
            (database.holder, database.in_sync) = (holder.map(str::to_owned), Some(vec!["node1".to_owned()]));
            database.copies[2].position = Some(7);
        })
    };
    assert!(!stale(Some("node1")).app.offers(Kind::AcceptLoss));
    let mut stage = stale(None);
    stage.press("<do:AcceptLoss><plan>");
    assert_eq!(confirmed(&mut stage), []);
    stage.press("postgres");
    let Some(Effect::Send(request)) = confirmed(&mut stage).pop() else { panic!("{}", stage.screen(80, 24)) };
    assert_eq!(request.params, json!({"name": "postgres", "node": "node3"}));
}

#[test]
fn what_exists_can_be_removed() {
    assert_shows(&demo("<do:Revoke>"), "Aucun jeton");
    assert_shows(&demo("2n<plan><yes><esc><do:Revoke><plan><yes>"), "révoqué");
    let mut stage = edited(|status| {
        status.quorum.device = from_value::<QuorumDevice>(json!({"host": "witness"})).ok();
        status.services[2].copies[0].kept = Some(vec!["/snapshots/kept-1".to_owned()]);
    });
    stage.press("<do:DeviceRemove><yes><esc><do:VolumeForget><plan>wiki<yes>");
    assert_eq!(stage.requested, [method::QDEVICE_REMOVE, method::VOLUME_FORGET]);
}

#[test]
fn the_demo_writes_no_file_on_this_machine() {
    for kind in ["Backup", "Report"] {
        assert_shows(
            &demo(&format!("<do:{kind}><clear>/nonexistent/file<plan><yes>")),
            "exige une vraie machine",
        );
    }
}

#[test]
fn an_operation_is_reached_by_search_group_or_key() {
    for (keys, kind) in [
        ("w/PROTEG", Kind::Protect),
        ("w/site noeud", Kind::Site),
        ("w/doctor", Kind::Doctor),
        ("w<right>", Kind::VipAdd),
        ("3/nginx<enter>r", Kind::ServiceRestart),
        ("3/nginx<enter><do:ServiceStop><plan><yes><2s>r", Kind::ServiceStart),
        ("w<left>", Kind::Maintenance),
    ] {
        assert_eq!(demo(&format!("{keys}<enter>")).app.wizards.open.map(|it| it.kind), Some(kind), "{keys}");
    }
    assert_shows(&demo("w/xyz<enter>"), "Aucune action");
}

#[test]
fn a_masked_url_does_not_block_other_changes() {
    let mut stage = demo("3/nginx<enter>e<tab>http://127.0.0.1/?token=hush<plan><yes><1s><esc>e");
    assert!(!stage.screen(80, 24).contains("hush"));
    stage.press("<tab><tab><tab>node3<plan>");
    assert_eq!(confirmed(&mut stage).len(), 1);
}

#[test]
fn no_service_is_tied_to_a_vip_that_does_not_become_active() {
    let stage = demo("m<enter><yes><1s>p<plan><yes><1s>");
    assert!(stage.app.feed.cluster().unwrap().services.iter().all(|it| it.name != "cloud"));
    assert_shows(&stage, "Rien n’a été ajouté");
}

#[test]
fn the_plan_of_a_stop_does_not_report_it_as_a_failure() {
    let stage = demo("<do:ServiceStop><plan><1s>");
    let plan = stage.app.plan(stage.app.wizards.open.as_ref().unwrap());
    assert!(plan.len() > 1 && plan.iter().all(|(tone, _)| *tone != Tone::Bad), "{plan:?}");
}

#[test]
fn a_token_is_shown_whole_or_not_at_all() {
    for (length, shown) in [(300, 300), (1000, 1000), (1700, 1700), (2000, 0)] {
        let mut stage = demo("2n<plan><yes>");
        let Some(Step::Token(invite)) = stage.app.wizards.open.as_mut().map(|it| &mut it.stage) else {
            panic!("{}", stage.screen(80, 24))
        };
        invite.made.token = "#".repeat(length);
        assert_eq!(stage.screen(80, 24).matches('#').count(), shown, "{}", stage.screen(80, 24));
    }
}

#[test]
fn a_plan_follows_what_another_operator_changes() {
    let mut stage = demo("3/nginx<enter>e<tab><tab><tab>node3<plan><1s>");
    assert_shows(&stage, "(vide) → node3");
    let params = json!({"name": "nginx", "settings": {"prefer": ["node2"]}});
    stage.world.as_mut().unwrap().take(Request { tag: u64::MAX, method: method::SERVICE_SET, params });
    stage.wait_half();
    assert_shows(&stage, "node2 → node3");
    assert_eq!(stage.app.update(Msg::Next), []);
    assert_eq!(confirmed(&mut stage).len(), 1);
}

#[test]
fn a_form_that_was_left_is_asked_anew_once_a_node_has_joined() {
    let mut stage = demo("p<enter>2<esc><esc>");
    assert_eq!(stage.app.wizards.parked.len(), 1);
    stage.press("2n<plan><yes><15s><esc>1p");
    assert_eq!(stage.app.feed.status.as_ref().unwrap().nodes.len(), 4);
    stage.press("<plan><1s>");
    assert_shows(&stage, "cloud-vip");
}

#[test]
fn a_remedy_names_its_wizard_to_those_who_may_use_it() {
    let mut stage = edited(|status| status.services[2].copies[0].state = "foreign".into());
    stage.press("a");
    let names_it = |stage: &Stage| super::incident::words(stage, 80, 24).contains("(ou w,");
    assert!(names_it(&stage), "{}", stage.screen(80, 24));
    stage.receive(LinkEvent::Connected { right: sfha_proto::message::Right::Read });
    assert!(!names_it(&stage));
}

#[test]
fn a_snapshot_has_its_local_time() {
    let mut stage = demo("");
    stage.app.zone = jiff::tz::TimeZone::fixed(jiff::tz::offset(1));
    stage.press("<do:VolumeRestore><enter>");
    assert_shows(&stage, "18:00:00  20261122T170000Z");
}

#[test]
fn a_service_that_was_removed_gets_its_vip_back() {
    let mut stage = demo("p<plan><yes><2s><esc><esc>3/compose:/srv/cloud<enter>d<1s>");
    assert_shows(&stage, "La VIP cloud-vip reste");
    assert_shows(&stage, "sont sur node1");
    stage.press("cloud<yes><2s><esc>1p<plan>");
    let Some(Effect::Run(_, Job::Protect(again))) = confirmed(&mut stage).pop() else {
        panic!("{}", stage.screen(80, 24))
    };
    assert_eq!((again.new_vip, again.service.settings.with), (None, Some(vec!["cloud-vip".to_owned()])));
}

#[test]
fn a_typed_unit_is_not_taken_to_have_no_data() {
    assert_shows(&demo("pa<enter>other.service<enter>other<plan>"), "n’a pas cherché les données");
}
