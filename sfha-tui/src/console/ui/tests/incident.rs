//! The first screen answers without a key: is it up, where is it, what broke, may I go back to bed?

use super::stage::{Stage, fixture, large, look, small};
use crate::console::app::{Item, Popup, View};
use crate::text::i18n::{self, Lang};

/// The screen with all runs of spaces as one.
pub fn words(stage: &Stage, width: u16, height: u16) -> String {
    stage.screen(width, height).split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
pub fn assert_shows(stage: &Stage, wanted: &[&str]) {
    let shown = words(stage, 80, 24);
    for text in wanted {
        assert!(shown.contains(text), "{text:?} is not in\n{}", stage.screen(80, 24));
    }
}

#[test]
fn the_first_screen_follows_a_failure_from_its_cause_to_its_end() {
    i18n::set(Lang::English);
    let mut stage = Stage::demo(small(), look(), 2);
    assert_shows(&stage, &["All OK", "Tolerates 1 node failure", "web active node2"]);
    stage.wait(20);
    let cause = "Cause, 18:00:21: node2";
    assert_shows(
        &stage,
        &["Recovering automatically: web, nginx.", cause, "Node node2 offline for 1 s", "fencing:"],
    );
    assert_shows(&stage, &["node2 has to be", "In service: db, postgres on node1; mail, wiki on node3"]);
    stage.wait(6);
    assert_shows(
        &stage,
        &["Everything is served, but one more failure", cause, "for 7 s", "web, nginx, postgres on node1"],
    );
}

#[test]
fn what_the_cluster_cannot_mend_asks_for_the_operator() {
    i18n::set(Lang::English);
    let mut status = fixture("failing-over");
    assert_shows(&Stage::of(&status, look()), &["You have to act. Out of service: web, db, nginx."]);
    status.maintenance = false;
    assert_shows(&Stage::of(&status, look()), &["You have to act. Out of service: db, nginx."]);
    let mut five = fixture("healthy");
    five.nodes.extend([five.nodes[2].clone(), five.nodes[2].clone()]);
    (five.nodes[4].online, five.quorum.votes, five.quorum.needed) = (false, Some(4), Some(3));
    assert_shows(&Stage::of(&five, look()), &["the repair can wait"]);
}

#[test]
fn a_node_that_is_cut_off_does_not_claim_that_the_others_are_down() {
    i18n::set(Lang::English);
    let mut stage = Stage::of(&fixture("no-quorum"), look());
    assert_shows(&stage, &["look at the cluster on another node", "Node node2 unknown", "VIP web unknown"]);
    for keys in ["", "3", "4", "a"] {
        stage.press(keys);
        let shown = words(&stage, 120, 40);
        assert!(!shown.contains("offline") && !shown.contains("stopped"), "{}", stage.screen(120, 40));
    }
}

#[test]
fn planned_work_is_no_incident() {
    let mut stage = Stage::demo(small(), look(), 1);
    for keys in ["js<yes>", "m<enter><yes>"] {
        stage.press(keys);
        for _ in 0..3 {
            assert!(!stage.app.shows_incident(), "{}", stage.screen(80, 24));
            stage.wait_half();
        }
    }
    assert!(stage.app.feed.status.is_some_and(|status| status.maintenance && status.nodes[1].standby));
}

#[test]
fn the_cause_and_what_is_well_stay_while_the_list_scrolls() {
    i18n::set(Lang::English);
    let mut stage = Stage::demo(large(), look(), 23);
    let count = stage.app.listing(View::Overview).len();
    assert!(count > 16, "{}", stage.screen(80, 24));
    for _ in 0..count {
        assert_shows(&stage, &["Cause, 18:00:22", "▸", "In service:"]);
        stage.press("j");
    }
}

#[test]
fn enter_leads_to_the_object() {
    let mut stage = Stage::of(&fixture("failing-over"), look());
    stage.press("jj<enter>");
    assert_eq!(stage.app.nav.popup, Some(Popup::Details(Item::Vip("db".into()))));
    for (keys, view, item) in [
        ("<esc>a<enter>", View::Nodes, Item::Node("node3".into())),
        ("aj<enter>", View::Resources, Item::Vip("db".into())),
    ] {
        stage.press(keys);
        assert_eq!(
            (stage.app.nav.view, stage.app.nav.selected(), &stage.app.nav.popup),
            (view, Some(&item), &None)
        );
    }
}

#[test]
fn it_is_drawn_in_three_sizes() {
    let stage = Stage::demo(small(), look(), 22);
    insta::assert_snapshot!("incident", stage.screen(80, 24));
    insta::assert_snapshot!("incident_large", stage.screen(120, 40));
    insta::assert_snapshot!("incident_of_sixteen", Stage::demo(large(), look(), 23).screen(200, 60));
}
