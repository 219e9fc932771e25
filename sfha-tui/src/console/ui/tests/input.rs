//! What is typed or pasted by mistake changes nothing, and an operation acts on the selection.

use super::*;

#[test]
fn pasted_text_never_starts_an_operation() {
    let mut stage = Stage::demo(stage::small(), look(), 2);
    let lines = "ssh root@node3\nsystemctl restart nginx\n";
    assert_eq!(crate::console::app::keymap::paste(&stage.app, lines), []);
    stage.press("2/");
    for msg in crate::console::app::keymap::paste(&stage.app, lines) {
        stage.app.update(msg);
    }
    let typed = stage.app.nav.search.as_ref().map(|search| search.value().to_owned());
    assert_eq!(typed.as_deref(), Some("ssh root@node3systemctl restart nginx"));
}

/// Words that an operator might type by mistake, as if a search was open.
const TYPED_WORDS: &[&str] = &[
    "mail",
    "slow",
    "web",
    "node2",
    "nginx",
    "maintenance",
    "failover",
    "standby",
    "fencing",
    "quorum",
    "database",
    "offline",
    "summary",
    "yes",
    "oui",
    "non",
    "dns",
    "couper",
    "sauvegarde",
    "Serveur",
    "FAILED",
    "memory",
];

/// Methods that change nothing.
pub(super) const READ_ONLY_METHODS: &[&str] = &[
    "simulate",
    "mesh.tokens",
    "stonith.check",
    "status",
    "subscribe",
    "history",
    "mesh.status",
    "propagate",
    "settings",
    "config.export",
    "check.test",
    "vip.test",
    "service.check",
    "service.find",
    "service.logs",
    "service.inspect",
    "volume.releases",
    "stonith.status",
    "stonith.history",
    "stonith.test",
];

#[test]
fn no_word_that_is_typed_anywhere_changes_the_cluster() {
    let views = ["1", "2", "3", "4", "5", "6", "7", "?", "1j", "3j", "4j", "5j"];
    let over = [
        "1<enter>",
        "a",
        "w",
        "m",
        "m<enter>",
        "4jd",
        "3d",
        "f",
        "3n",
        "2n<enter><enter>",
        "2n<enter><enter><yes>",
    ];
    for screen in views.iter().chain(&over) {
        for word in TYPED_WORDS {
            for before in ["", "/"] {
                let mut stage = Stage::demo(stage::small(), look(), 2);
                stage.press(screen);
                stage.requested.clear();
                stage.press(&format!("{before}{word}<1s><enter><enter>"));
                stage.requested.retain(|method| !READ_ONLY_METHODS.contains(&method.as_str()));
                assert_eq!(stage.requested, Vec::<String>::new(), "{before}{word} after {screen}");
            }
        }
    }
}

#[test]
fn what_is_typed_after_a_slash_is_searched_for_on_every_screen() {
    for screen in ["1", "2", "3", "4", "5", "6", "7", "?", "1<enter>", "a", "w", "2n<enter><enter><yes>"] {
        let mut stage = Stage::demo(stage::small(), look(), 2);
        stage.press(&format!("{screen}/node2"));
        let typed = stage.app.nav.search.as_ref().map(|search| search.value().to_owned());
        assert_eq!(typed.as_deref(), Some("node2"), "{screen}");
    }
    let mut stage = Stage::demo(stage::large(), look(), 2);
    stage.press("/vip77<enter>");
    let shown = stage.screen(80, 24);
    assert!(shown.contains("vip77 ") && !shown.contains("vip78 "), "also what is well:\n{shown}");
}

#[test]
fn a_question_that_was_just_put_is_not_confirmed() {
    let mut stage = Stage::demo(stage::small(), look(), 2);
    stage.press("m<enter>");
    stage.wait_half();
    assert!(!stage.screen(80, 24).contains("Ctrl-Y"), "{}", stage.screen(80, 24));
    let yes = crate::console::app::Msg::Next;
    assert_eq!(stage.app.update(yes.clone()), []);
    stage.wait_half();
    assert!(stage.screen(80, 24).contains("Ctrl-Y confirmer"), "{}", stage.screen(80, 24));
    assert!(!stage.app.update(yes).is_empty());
}

#[test]
fn the_selection_is_what_is_removed() {
    let mut stage = Stage::demo(stage::small(), look(), 2);
    stage.press("3jjjd");
    assert!(stage.screen(80, 24).contains("Retirer un service"), "{}", stage.screen(80, 24));
    stage.press("<esc><esc>4d");
    assert!(stage.app.wizards.open.is_none(), "this node is not taken out, and no other one instead");
}

#[test]
fn the_demo_continues_after_nodes_and_services_are_removed() {
    let mut stage = Stage::demo(stage::large(), look(), 2);
    let gone =
        |stage: &Stage| stage.app.feed.status.as_ref().unwrap().nodes.iter().all(|node| node.name != "node6");
    stage.press("4/node6<enter>dnode6<yes><60s>");
    assert!(gone(&stage), "{}", stage.screen(80, 24));
    let mut stage = Stage::demo(stage::small(), look(), 2);
    stage.press("3/nginx<enter>dnginx<yes><60s>");
    let services = &stage.app.feed.status.as_ref().unwrap().services;
    assert!(services.iter().all(|service| service.name != "nginx"), "{}", stage.screen(80, 24));
}
