//! Types keys, and compares the screen with a snapshot.

use sfha_proto::{ErrorCode, Failure};

use super::*;
use crate::client::link::LinkEvent;
use crate::console::app::{Look, Palette};
use crate::model::host::Membership;
use crate::text::i18n::{self, Lang};

mod findings;
mod incident;
mod input;
mod keys;
mod pictures;
mod service;
mod sites;
pub mod stage;
mod urgency;
mod wizards;

use stage::{Stage, fixture, look};

/// The screen of a fixture after these keys.
fn state(name: &str, keys: &str, width: u16, height: u16) -> String {
    let mut stage = Stage::of(&fixture(name), look());
    stage.press(keys);
    stage.screen(width, height)
}

/// The screen of the simulated cluster after that many seconds and these keys.
fn demo(seconds: i64, keys: &str, width: u16, height: u16) -> String {
    let mut stage = Stage::demo(stage::small(), look(), seconds);
    stage.press(keys);
    stage.screen(width, height)
}

macro_rules! snapshots {
    ($($(#[$more:meta])* $test:ident: $from:ident($what:expr), $keys:literal, $width:literal x $height:literal;)*) => {$(
        #[test]
        $(#[$more])*
        fn $test() {
            insta::assert_snapshot!($from($what, $keys, $width, $height));
        }
    )*};
}

// States of the cluster.
snapshots! {
    healthy: state("healthy"), "", 80 x 24;
    failing_over: state("failing-over"), "j", 80 x 24;
    no_quorum: state("no-quorum"), "", 80 x 24;
    unconfigured: state("unconfigured"), "", 80 x 24;
    alerts: state("failing-over"), "a", 80 x 24;
    notice: state("failing-over"), "4js", 80 x 24;
}

/// The lines with the titles of columns.
fn columns(stage: &Stage, width: u16) -> Vec<String> {
    let shown = stage.screen(width, 45);
    // The latencies between nodes may stand beside them.
    let titles = |line: &str| line.split(|c: char| c.is_ascii_digit()).next().unwrap().trim_end().to_owned();
    shown.lines().filter(|line| line.starts_with("   NOM ")).map(titles).collect()
}

/// A check fails, a node is lost, fenced and back, another one goes on standby: no column may move.
#[test]
fn no_state_moves_a_column() {
    // Where details stand beside a list, they share its lines.
    for (width, views) in [(80, "12345"), (120, "15"), (200, "1")] {
        for view in views.chars().map(String::from) {
            let mut stage = Stage::demo(stage::small(), look(), 2);
            stage.press(&view);
            let before = columns(&stage, width);
            assert!(!before.is_empty());
            for half in 0..100 {
                if half == 80 {
                    stage.press("<do:Standby><right><enter><yes><1s>");
                    let standby =
                        stage.app.feed.status.iter().flat_map(|s| &s.nodes).any(|node| node.standby);
                    assert!(standby, "{}", stage.screen(width, 45));
                    stage.press(&view);
                }
                stage.wait_half();
                if view != "1" || !stage.app.shows_incident() {
                    assert_eq!(columns(&stage, width), before, "{view}\n{}", stage.screen(width, 45));
                }
            }
        }
    }
}

/// From the first question to the outcome, with and without errors.
#[test]
fn a_wizard_stays_where_it_is() {
    for (width, height) in [(60, 20), (80, 24), (120, 40)] {
        let mut stage = Stage::demo(stage::small(), look(), 2);
        let edge = |stage: &Stage, corner: char| {
            let shown = stage.screen(width, height);
            let found = shown
                .lines()
                .enumerate()
                .find_map(|(y, line)| Some((y, line.chars().position(|c| c == corner)?)));
            found.unwrap_or_else(|| panic!("{shown}"))
        };
        stage.press("3n");
        let (upper, lower) = (edge(&stage, '╭'), edge(&stage, '╰'));
        for keys in ["é è à", "<enter>", "<tab>", "192.0.2.1", "<enter>"] {
            stage.press(keys);
            assert_eq!(
                (edge(&stage, '╭'), edge(&stage, '╰')),
                (upper, lower),
                "{}",
                stage.screen(width, height)
            );
        }
        let mut stage = Stage::demo(stage::small(), look(), 2);
        stage.press("3n");
        for keys in ["blog<enter>192.0.2.90/24<enter>", "<enter>", "<yes>"] {
            stage.press(keys);
            assert_eq!(edge(&stage, '╭'), upper, "{}", stage.screen(width, height));
        }
    }
}

// Fencing: one node waits for the storm limit, with a watchdog; another one could not be switched off.
snapshots! {
    fencing_stuck: state("fencing"), "5", 80 x 24;
    fencing_stuck_large: state("fencing"), "5", 120 x 40;
    fencing_counts_down: state("fencing"), "5<3s>", 120 x 40;
    fencing_banner: state("fencing"), "", 80 x 24;
    confirm_off: state("fencing"), "5jjc", 80 x 24;
    fence_review: demo(2), "5jF<1s>", 80 x 24;
    confirm_lets_move: demo(22), "5jc", 80 x 24;
    confirm_refused: demo(24), "5jc", 80 x 24;
    unfence: demo(24), "5ju<1s>", 80 x 24;
    fence_done: demo(2), "5jFnode2<yes><4s><esc>", 80 x 24;
}

/// Answers for a Proxmox VE cluster, up to the test, which shows a certificate to compare.
macro_rules! answered {
    () => {
        "5n<enter>https://pve1:8006<enter>sfha@pve!fence<enter>hush<enter><enter>qemu/101<enter>qemu/102<enter>"
    };
}
pub(crate) use answered;

/// The simulated cluster after two seconds, the answers above, and these keys.
fn set_up(last: &str, width: u16, height: u16) -> String {
    demo(2, &format!("{}{last}", answered!()), width, height)
}

// Setting up fencing.
snapshots! {
    fencing_setup: demo(2), "5n", 80 x 24;
    fencing_setup_webhook: demo(2), "5n<right>", 80 x 24;
    fencing_setup_agent: demo(2), "5n<right><right><enter>ipmilan", 80 x 24;
    fencing_setup_small: demo(2), "5n<enter>http://pve1", 60 x 20;
}

#[test]
fn fencing_is_set_up_in_the_dashboard() {
    insta::assert_snapshot!("fencing_setup_certificate", set_up("qemu/103<enter><enter>", 80, 24));
    let compared = "qemu/103<enter><enter><enter><enter><enter><enter><enter><1s>";
    insta::assert_snapshot!("fencing_setup_review", set_up(compared, 80, 24));
    insta::assert_snapshot!("fencing_setup_done", set_up(&format!("{compared}<yes>"), 80, 24));
    let unknown = "qemu/999<enter><enter><enter><enter><enter><enter><enter>";
    insta::assert_snapshot!("fencing_setup_failed", set_up(unknown, 80, 24));
    i18n::set(Lang::English);
    insta::assert_snapshot!("english_fencing", state("fencing", "5", 80, 24));
    insta::assert_snapshot!("english_fencing_setup", demo(2, "5n", 80, 24));
    insta::assert_snapshot!("english_fencing_setup_review", set_up(compared, 80, 24));
    insta::assert_snapshot!("english_fencing_setup_failed", set_up(unknown, 80, 24));
    insta::assert_snapshot!("english_confirm_off", state("fencing", "5jjc", 80, 24));
}

// The views, 28 s after the start: node2 was lost and fenced, and its VIP was taken over.
snapshots! {
    overview_small: demo(28), "", 60 x 20;
    overview_large: demo(28), "", 120 x 40;
    overview_very_large: demo(6), "jj", 200 x 60;
    mesh: demo(28), "2", 80 x 24;
    mesh_matrix: demo(22), "2x", 80 x 24;
    mesh_large: demo(28), "2j", 120 x 40;
    resources: demo(23), "3jj", 80 x 24;
    resources_large: demo(28), "3jj", 120 x 40;
    resources_searched: demo(28), "3/node3<enter>", 80 x 24;
    nodes: demo(28), "4j", 80 x 24;
    nodes_large: demo(28), "4jj", 120 x 40;
    nodes_sorted: demo(28), "4o", 80 x 24;
    fencing: demo(22), "5", 80 x 24;
    events: demo(28), "6", 80 x 24;
    event_chain: demo(28), "6kkk<enter>", 80 x 24;
    #[ignore = "needs a process of its own, because tui-logger has one log for all threads"]
    logs: demo(28), "7", 80 x 24;
    #[ignore = "needs a process of its own, because tui-logger has one log for all threads"]
    logs_levels: demo(28), "7jj<left><left><left>/node2<enter>", 120 x 40;
    help: demo(1), "?", 80 x 24;
    help_large: demo(1), "?", 120 x 40;
    details_of_a_vip: demo(28), "3jj<enter>", 80 x 24;
}

// Wizards.
snapshots! {
    menu: demo(2), "w", 80 x 24;
    token_form: demo(2), "2n", 80 x 24;
    token_wrong: demo(2), "2n<enter>10.9.0.4", 80 x 24;
    token_waits: demo(2), "2n<enter><enter><yes><4s>", 80 x 24;
    token_used: demo(2), "2n<enter><enter><yes><15s>", 80 x 24;
    vip_add_review: demo(2), "3nblog<enter>192.0.2.90/24<enter><enter><1s>", 80 x 24;
    public_vip: demo(2), "<do:VipAddVia><right><enter>shop<enter>203.0.113.7<enter>me<enter>hush", 80 x 24;
    public_vip_done: demo(2), "<do:VipAddVia><enter>shop<enter>203.0.113.7<enter>hush<enter><yes><1s>", 80 x 24;
    protect_found: demo(2), "p", 80 x 24;
    protect_form: demo(2), "p<enter>", 80 x 24;
    protect_plan: demo(2), "p<plan><1s>", 80 x 24;
    protect_done: demo(2), "p<plan><yes><2s>", 80 x 24;
    service_set: demo(2), "<do:ServiceSet>", 80 x 24;
    doctor: demo(2), "<do:Doctor>", 80 x 24;
    vip_remove: demo(2), "3jjdwe", 80 x 24;
    service_remove: demo(2), "<do:ServiceRemove><enter>ng", 80 x 24;
    remove_node: demo(2), "4jd", 80 x 24;
    rotation_runs: demo(2), "<do:Rotate><enter><yes><4s>", 80 x 24;
    rotation_done: demo(2), "<do:Rotate><enter><yes><8s>", 80 x 24;
    rotation_refused: demo(26), "<do:Rotate><enter><yes>", 80 x 24;
    failover_review: demo(2), "f<right><enter><enter><1s>", 80 x 24;
    failover_done: demo(2), "f<enter><enter><yes><2s>", 80 x 24;
    standby_small: demo(2), "js<1s>", 60 x 20;
    unstandby: demo(2), "js<yes><2s>S<1s>", 80 x 24;
    maintenance: demo(2), "m2h<enter><1s>", 80 x 24;
    maintenance_ends: demo(2), "m<enter><yes><20s>m<1s>", 80 x 24;
    peer_add: demo(2), "<do:PeerAdd>laptop<enter><enter>clef", 80 x 24;
    peer_configuration: demo(2), "<do:PeerAdd>laptop<enter><enter><enter><enter><yes><1s>", 80 x 24;
    menu_small: demo(2), "wjjjjj", 60 x 15;
    left_and_running: demo(2), "2n<enter><enter><yes><esc>w", 80 x 24;
    init: state("unconfigured"), "w<enter>prod<enter>", 80 x 24;
    init_review: state("unconfigured"), "w<enter>prod<enter><enter><enter><enter><enter><1s>", 80 x 24;
    join: state("unconfigured"), "wj<enter>sfha-join://abc", 80 x 24;
}

#[test]
fn english() {
    i18n::set(Lang::English);
    insta::assert_snapshot!("english_overview", demo(28, "", 80, 24));
    insta::assert_snapshot!("english_resources", demo(28, "3jj", 80, 24));
    insta::assert_snapshot!("english_token", demo(2, "2n<enter><enter><yes>", 80, 24));
    insta::assert_snapshot!("english_help", demo(1, "?", 120, 40));
}

#[test]
fn nothing_is_lost_without_colours_and_in_ascii() {
    for (name, keys) in [("ascii", ""), ("ascii_mesh", "2x"), ("ascii_wizard", "2n")] {
        let mut stage = Stage::demo(stage::small(), Look { palette: Palette::Mono, utf8: false }, 28);
        stage.press(keys);
        let shown = stage.screen(80, 24);
        let signs = "●○✗▸◂─…→←↑↓▁█·–•╭›";
        assert!(!shown.contains(|c| signs.contains(c)), "{shown}");
        insta::assert_snapshot!(name, shown);
    }
}

#[test]
fn without_colours_there_are_none() {
    for keys in ["", "2", "3", "4", "5", "6", "7", "?", "w", "2n", "m"] {
        let mut stage = Stage::demo(stage::small(), Look { palette: Palette::Mono, utf8: true }, 28);
        stage.press(keys);
        let buffer = stage.buffer(120, 40);
        let reset = ratatui::style::Color::Reset;
        let coloured = buffer.content().iter().find(|cell| cell.fg != reset || cell.bg != reset);
        assert_eq!(coloured, None, "{keys}");
    }
}

/// A painted background has no holes, not even in popups.
#[test]
fn a_painted_background_is_everywhere() {
    for palette in [Palette::Dark, Palette::Light, Palette::Contrast] {
        for keys in ["", "2", "7", "<enter>", "w", "2n", "a"] {
            let mut stage = Stage::demo(stage::small(), Look { palette, utf8: true }, 28);
            stage.press(keys);
            let buffer = stage.buffer(120, 40);
            let hole = buffer.content().iter().find(|cell| cell.bg == ratatui::style::Color::Reset);
            assert_eq!(hole, None, "{palette:?} {keys}");
        }
    }
}

#[test]
fn a_lost_connection_is_drawn_over_what_was_known() {
    let mut stage = Stage::demo(stage::small(), look(), 4);
    stage.world = None;
    stage.receive(LinkEvent::Lost(
        Failure::new(ErrorCode::NoDaemon).with("socket", "/run/sfha/sfhad.sock").into(),
    ));
    stage.wait(70);
    insta::assert_snapshot!("lost", stage.screen(80, 24));
}

#[test]
fn a_daemon_that_was_never_there_is_drawn_with_what_to_do() {
    let stage = Stage::empty(look());
    insta::assert_snapshot!("connecting", stage.screen(80, 24));
    let stage = Stage::without_daemon(look());
    insta::assert_snapshot!("no_daemon", stage.screen(80, 24));
    let mut stage = Stage::new_server(look());
    insta::assert_snapshot!("welcome", stage.screen(80, 24));
    stage.press("j");
    assert_eq!(stage.app.wizards.open.map(|wizard| wizard.kind), Some(crate::console::app::Kind::Join));
}

#[test]
fn a_daemon_that_is_stopped_on_a_member_can_be_started() {
    let mut stage = Stage::without_daemon(look());
    stage.app.feed.membership = Membership::Member;
    insta::assert_snapshot!("stopped", stage.screen(80, 24));
    let mut stage = Stage::demo(stage::small(), look(), 4);
    (stage.world, stage.app.feed.membership) = (None, Membership::Member);
    stage.receive(LinkEvent::Lost(Failure::new(ErrorCode::NoDaemon).into()));
    stage.press("w<enter><1s>");
    insta::assert_snapshot!("stopped_start", stage.screen(80, 24));
}

#[test]
fn sixteen_nodes_a_hundred_vips_two_hundred_services_stay_legible() {
    let mut stage = Stage::demo(stage::large(), look(), 15);
    insta::assert_snapshot!("large_overview", stage.screen(120, 40));
    insta::assert_snapshot!("large_screen", Stage::demo(stage::large(), look(), 6).screen(200, 60));
    stage.press("2x");
    insta::assert_snapshot!("large_matrix", stage.screen(80, 24));
    stage.press("3GG");
    insta::assert_snapshot!("large_resources", stage.screen(80, 24));
    // A failover from fifteen nodes leaves room for the confirmation.
    stage.press("1f<right><enter><enter><1s>");
    insta::assert_snapshot!("large_failover", stage.screen(80, 24));
    // Its outcome does not fill the screen.
    stage.press("<yes><2s>");
    insta::assert_snapshot!("large_failover_done", stage.screen(80, 24));
    stage.press("<esc><esc>1g");
    for _ in 0..60 {
        let shown = stage.screen(80, 24);
        assert!(shown.contains('▸'), "{:?} is not on the screen:\n{shown}", stage.app.nav.selected());
        stage.press("jjjjjjj");
    }
}

#[test]
fn nothing_is_cut_at_eighty_columns_in_either_language() {
    // These texts end with an ellipsis: « connexion… », « nœud… ».
    let cut = |shown: &str| {
        let found = shown
            .lines()
            .find(|line| line.contains('…') && !line.contains("nnex") && !line.contains("nœud…"));
        let known = ["node…", "onnect", "bascules…", "failovers…"];
        found.filter(|line| !known.iter().any(|text| line.contains(text))).map(str::to_owned)
    };
    for lang in [Lang::French, Lang::English] {
        i18n::set(lang);
        for name in ["healthy", "failing-over", "no-quorum", "unconfigured", "fencing"] {
            for keys in ["", "<enter>", "m", "?", "3", "4", "5", "6", "7", "w"] {
                let shown = state(name, keys, 80, 24);
                assert_eq!(cut(&shown), None, "{lang:?} {name} {keys}");
                assert!(shown.lines().nth(23).is_some_and(|footer| footer.len() > 5));
            }
        }
        for kind in Stage::demo(stage::small(), look(), 2).app.offered() {
            let mut stage = Stage::demo(stage::small(), look(), 2);
            for keys in [&format!("<do:{kind:?}>"), "<enter>", "<enter>"] {
                stage.press(keys);
                assert_eq!(cut(&stage.screen(80, 24)), None, "{lang:?} {kind:?}");
            }
        }
    }
}

#[test]
fn no_size_is_too_small_to_survive() {
    for width in [1, 5, 20, 21, 40, 60] {
        for height in [1, 2, 4, 5, 8, 12] {
            for keys in
                ["", "<enter>", "2", "2x", "3", "4", "5", "6", "7", "?", "w", "2n", "2n<enter><enter><yes>"]
            {
                let mut stage = Stage::demo(stage::small(), look(), 2);
                stage.press(keys);
                stage.buffer(width, height);
            }
        }
    }
}

#[test]
fn clicks_hit_tabs_rows_keys_and_lines_of_the_menu() {
    let mut stage = Stage::demo(stage::small(), look(), 2);
    let spots = |stage: &Stage| {
        let mut terminal = ratatui::Terminal::new(ratatui::backend::TestBackend::new(80, 24)).unwrap();
        let mut spots = Spots::default();
        terminal.draw(|frame| spots = draw(&stage.app, frame)).unwrap();
        spots
    };
    let find = |stage: &Stage, text: &str| -> (u16, u16) {
        let shown = stage.screen(80, 24);
        let (y, line) = shown.lines().enumerate().find(|(_, line)| line.contains(text)).unwrap();
        let x = line[..line.find(text).unwrap()].width();
        (u16::try_from(x).unwrap(), u16::try_from(y).unwrap())
    };
    let at = |stage: &Stage, text: &str| {
        let (x, y) = find(stage, text);
        spots(stage).at(x, y)
    };
    assert_eq!(at(&stage, "3 Ressources"), Some(Msg::Show(View::Resources)));
    assert_eq!(at(&stage, "● mail "), Some(Msg::Select(Item::Vip("mail".into()))));
    assert_eq!(at(&stage, "w actions"), Some(Msg::Menu));
    stage.press("w");
    assert_eq!(at(&stage, "Modifier un service"), Some(Msg::Pick(1)));
    assert_eq!(at(&stage, "Données"), Some(Msg::Point(stage.app.groups()[2].1)));
    // What lies under the menu cannot be clicked.
    assert_eq!(spots(&stage).at(1, 1), None);
}
