//! The screen of a service.

use serde_json::{Value, json};
use sfha_proto::message::{Right, method};

use super::incident::{assert_shows, words};
use super::*;

const WIKI: &str = "3jjjjj<enter>";

/// The screen of the project, before a daemon that has yet to answer.
fn opened() -> Stage {
    i18n::set(Lang::English);
    let mut stage = Stage::demo(stage::small(), look(), 1);
    stage.world = None;
    stage.press(WIKI);
    stage
}

/// Answers the one request for that method, and returns its parameters. A second passes.
fn answer(stage: &mut Stage, method: &str, outcome: Result<Value, Failure>) -> Value {
    let mut requests: Vec<_> = stage.unanswered.extract_if(.., |it| it.method == method).collect();
    assert_eq!(requests.len(), 1, "{requests:?}");
    stage.receive(LinkEvent::Answer { tag: requests[0].tag, outcome: outcome.map_err(Into::into) });
    stage.wait(1);
    requests.remove(0).params
}

fn line(number: i64, text: &str) -> Value {
    json!({"time_ms": stage::at(0).as_millisecond() + number, "source": "app", "text": text})
}

fn log(stage: &mut Stage, node: &str, numbers: std::ops::Range<i64>) -> Value {
    let lines: Value = numbers.clone().map(|number| line(number, &format!("Line {number}."))).collect();
    answer(
        stage,
        method::SERVICE_LOGS,
        Ok(json!({"node": node, "lines": lines, "cursor": numbers.end.to_string()})),
    )
}

#[test]
fn it_is_drawn_in_both_sizes_and_languages_and_without_colours() {
    for (language, lang, palette) in
        [("french", Lang::French, Palette::Sixteen), ("english_mono", Lang::English, Palette::Mono)]
    {
        i18n::set(lang);
        let mut stage = Stage::demo(stage::small(), Look { palette, utf8: true }, 19);
        for (name, keys) in [("project", WIKI), ("database", "<esc>k<enter><9s>")] {
            stage.press(keys);
            insta::assert_snapshot!(
                format!("{name}_{language}"),
                stage.screen(80, 24) + &stage.screen(120, 40)
            );
        }
    }
}

#[test]
fn it_is_plain_ascii_on_request_in_any_size() {
    i18n::set(Lang::English);
    let mut stage = Stage::demo(stage::small(), Look { palette: Palette::Mono, utf8: false }, 2);
    for keys in [WIKI, "k", "xG", "x<right>", "4"] {
        stage.press(keys);
        for (width, height) in [(1, 1), (2, 30), (21, 5), (40, 12), (80, 24), (120, 4)] {
            assert!(stage.screen(width, height).is_ascii(), "{}", stage.screen(width, height));
        }
    }
}

#[test]
fn the_log_is_followed_by_one_request_at_a_time_and_only_on_its_screen() {
    let mut stage = opened();
    stage.wait(20);
    assert_eq!(log(&mut stage, "node3", 0..2)["after"], Value::Null);
    assert_eq!(log(&mut stage, "node3", 2..3)["after"], "2");
    stage.press("<esc>k<enter>");
    assert_eq!(log(&mut stage, "node3", 3..4)["name"], "wiki");
    assert_shows(&stage, &["Log of postgres", "Reading the log."]);
    stage.press("<esc>");
    assert_eq!(log(&mut stage, "node1", 0..1)["name"], "postgres");
    answer(&mut stage, method::SERVICE_INSPECT, Ok(json!({})));
    stage.wait(20);
    assert_eq!((stage.app.nav.view, stage.unanswered), (View::Resources, vec![]));
}

#[test]
fn a_change_of_node_is_marked() {
    let mut stage = opened();
    stage.press("xx");
    for (node, numbers) in [("node3", 0..2), ("node1", 5..6), ("node3", 2..3)] {
        log(&mut stage, node, numbers);
    }
    assert_shows(
        &stage,
        &["Line 1. -- continued on node1 --", "Line 5. -- continued on node3 -- 18:00:00 app Line 2."],
    );
    stage.press("n");
    log(&mut stage, "node3", 3..4);
    assert_eq!(log(&mut stage, "node1", 0..0)["node"], "node1");
    assert_shows(&stage, &["Log of wiki on node1", "No lines on this node."]);
}

#[test]
fn a_flood_neither_moves_what_is_being_read_nor_fills_the_memory() {
    let mut stage = opened();
    log(&mut stage, "node3", 0..100);
    stage.press("xxkk");
    let paused = stage.screen(80, 24);
    log(&mut stage, "node3", 100..2600);
    assert!(stage.unanswered.iter().all(|it| it.method != method::SERVICE_LOGS));
    assert_eq!(stage.screen(80, 24), paused);
    stage.press("g");
    assert_shows(&stage, &["▸18:00:00 app Line 0.", "Line 18."]);
    stage.press("<esc><1s>");
    assert_eq!(log(&mut stage, "node3", 100..2600)["after"], "100");
    assert_shows(&stage, &["Line 2599."]);
    assert_eq!(stage.app.service.log.matching("").count(), 2000);
    stage.press("/LINE 1234<enter>");
    assert_shows(&stage, &["── 18:00:01 app Line 1234. w actions"]);
}

#[test]
fn a_log_that_cannot_be_followed_skips_to_its_newest_lines() {
    let mut stage = opened();
    log(&mut stage, "node3", 0..1);
    let full = json!({"node": "node3", "lines": [line(1, "Line 1.")], "cursor": "2", "more": true});
    answer(&mut stage, method::SERVICE_LOGS, Ok(full));
    assert_eq!(log(&mut stage, "node3", 900..901)["after"], Value::Null);
    assert_shows(&stage, &["Line 0. -- too many lines: some are left out -- 18:00:00 app Line 900."]);
}

#[test]
fn the_last_failure_shows_the_last_words_of_the_program_and_of_systemd() {
    let mut stage = opened();
    let mut status = stage::small().status();
    status.services[2].state = "failed".into();
    stage.app.feed.status = Some(status);
    let mut lines = Vec::from_iter((0..9).map(|number| line(number, &format!("Cause {number}."))));
    lines[4..].iter_mut().for_each(|line| line["source"] = json!("systemd"));
    let failure = json!({"node": "node1", "time_ms": 0, "problem": "start-failed", "lines": lines});
    answer(&mut stage, method::SERVICE_INSPECT, Ok(json!({"last_failure": failure})));
    let shown = words(&stage, 80, 24);
    let numbers = Vec::from_iter(shown.split("Cause ").skip(1).map(|rest| &rest[..1]));
    assert_eq!(numbers, ["2", "3", "7", "8"], "{shown}");
}

#[test]
fn the_end_of_a_long_line_and_of_the_facts_can_be_reached() {
    let mut stage = opened();
    let lines = [line(0, &format!("{}END", "界".repeat(180)))];
    answer(&mut stage, method::SERVICE_LOGS, Ok(json!({"node": "node3", "lines": lines, "cursor": ""})));
    assert!(!words(&stage, 80, 24).contains("END"));
    stage.press("<right><right>");
    assert_shows(&stage, &["END", "from column 81"]);
    let lines: Value = (0..30).map(|number| line(number, &format!("Cause {number}."))).collect();
    let failure = json!({"node": "node1", "time_ms": 0, "problem": "start-failed", "lines": lines});
    answer(&mut stage, method::SERVICE_INSPECT, Ok(json!({"last_failure": failure})));
    stage.press("<left><left>x");
    assert_shows(&stage, &["Last failure", "Cause 0."]);
    stage.press("G");
    assert_shows(&stage, &["Cause 29.", "Placement"]);
}

#[test]
fn text_of_other_programs_stays_text() {
    let mut stage = opened();
    let bad = "a\u{202e}\x1b]0;t\x07\x1b[2J\u{9b}\r\n\u{2066}\x7fz";
    let lines =
        json!([{"time_ms": i64::MAX, "source": bad, "text": bad}, line(0, "\x1b[1;31mred\x1b[m\ttab\r")]);
    answer(&mut stage, method::SERVICE_LOGS, Ok(json!({"node": bad, "lines": lines, "cursor": ""})));
    let inspected = json!({
        "containers": [{"service": bad, "image": bad, "state": bad, "started_at": i64::MIN}],
        "last_failure": {"node": bad, "time_ms": i64::MIN, "problem": bad, "lines": lines},
    });
    answer(&mut stage, method::SERVICE_INSPECT, Ok(inspected));
    let shown = stage.screen(400, 50);
    assert!(
        !shown.contains(|c: char| c != '\n' && c.is_control() || sfha_config::text::is_invisible(c)),
        "{shown:?}"
    );
    assert_eq!(shown.matches("a\\u202E").count(), 10, "{shown}");
    assert!(shown.contains(" red    tab\n"), "{shown}");
}

#[test]
fn a_log_that_cannot_be_read_is_explained() {
    let mut stage = opened();
    let partial = json!({"node": "node1", "lines": [line(0, "Started")], "cursor": "", "unread": ["db"]});
    answer(&mut stage, method::SERVICE_LOGS, Ok(partial));
    assert_shows(&stage, &["Cannot read the output of db", "Started"]);
    let mut stage = Stage::of(&fixture("failing-over"), look());
    stage.receive(LinkEvent::Connected { right: Right::Read });
    stage.press("3/nginx<enter><enter><9s>");
    assert_shows(&stage, &["Service nginx", "are for operators"]);
    assert_eq!(stage.unanswered, []);
    stage.receive(LinkEvent::Connected { right: Right::Operate });
    stage.press("nn");
    assert_shows(&stage, &["node3 does not answer"]);
}

#[test]
fn keys_act_on_the_service_until_it_is_gone() {
    i18n::set(Lang::English);
    let mut stage = Stage::demo(stage::small(), look(), 1);
    stage.press(WIKI);
    assert_shows(&stage, &["compose:/srv/wiki", "Health no check"]);
    stage.press("/upload<enter>dwiki<yes><1s>");
    stage.app.update(Msg::Leave);
    assert_shows(&stage, &["Service wiki", "no longer exists"]);
}

#[test]
fn a_lag_is_remembered_for_ten_minutes_and_asks_for_no_frame() {
    let mut stage = opened();
    let mut status = stage.app.feed.status.clone().unwrap();
    for lag in [7000, 900] {
        status.services[2].copies[0].lag_ms = Some(lag);
        stage.receive(LinkEvent::Status(Box::new(status.clone())));
        assert!(!stage.app.feed.has_news);
    }
    stage.wait(590);
    assert_shows(&stage, &["up to 7 s"]);
    stage.wait(20);
    assert_shows(&stage, &["lag over 10m 00s: up to 9"]);
    status.services[2].copies[0].state = "failed".into();
    stage.receive(LinkEvent::Status(Box::new(status)));
    assert!(stage.app.feed.has_news);
}
