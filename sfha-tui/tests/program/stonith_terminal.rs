//! `sfha stonith` on a real terminal: its questions, and the effect of the answers.

use std::io::{Read as _, Write as _};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use crate::common::{Fake, error, result};
use crate::terminal::{Dialogue, spawn, start};
use serde_json::{Value, json};

const SECRET: &str = "3f2b7c1e-0d5a-hush";
const CARD_SECRET: &str = "calvin-hush";

const FINGERPRINT: &str =
    "AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB:AB";

/// A daemon of three nodes that returns these test results in turn. The last one is repeated.
fn daemon(tests: &'static [Value]) -> Fake {
    let asked = AtomicUsize::new(0);
    Fake::start(move |request| match request["method"].as_str().unwrap() {
        "status" => result(request, serde_json::from_str(include_str!("../fixtures/healthy.json")).unwrap()),
        "stonith.check" => {
            let at = asked.fetch_add(1, Ordering::Relaxed).min(tests.len() - 1);
            let results: Vec<Value> = ["node2", "node3"]
                .map(|node| {
                    let power = if tests[at].is_null() { json!("on") } else { Value::Null };
                    json!({"node": node, "level": "proxmox", "power": power, "error": tests[at], "elapsed_ms": 9})
                })
                .into();
            result(request, json!({"schema": 1, "by": "node1", "results": results}))
        }
        "stonith.confirm" | "stonith.configure" => result(request, json!({})),
        "stonith.fence" => error(request, "no-quorum", json!({})),
        other => panic!("{other}"),
    })
}

fn leak(tests: Vec<Value>) -> &'static [Value] {
    Box::leak(tests.into_boxed_slice())
}

fn issuer() -> Value {
    json!({"code": "fence-certificate", "details": {"driver": "proxmox", "endpoint": "https://pve:8006",
           "fingerprint": FINGERPRINT, "reason": "issuer"}})
}

fn sent(fake: &Fake, method: &str) -> Vec<Value> {
    fake.requests().into_iter().filter(|request| request["method"] == method).collect()
}

/// Answers every question up to the test.
fn answer_all(dialogue: &mut Dialogue) {
    dialogue.answer("Dispositif de fencing", "proxmox");
    dialogue.answer("URL de l’API de Proxmox", "http://pve:8006");
    dialogue.expect("Réponse invalide");
    dialogue.answer("URL de l’API de Proxmox", "https://pve:8006");
    dialogue.answer("Jeton", "sfha@pve!fence");
    dialogue.answer("Empreinte SHA-256", "");
    dialogue.answer("Machine de node1", "qemu/101");
    dialogue.answer("Machine de node2", "qemu102");
    dialogue.expect("Réponse invalide");
    dialogue.answer("Machine de node2", "qemu/102");
    dialogue.answer("Machine de node3", "lxc/103");
    dialogue.answer("Secret", SECRET);
}

fn answer_all_but_the_last_machine(dialogue: &mut Dialogue) {
    dialogue.answer("Dispositif de fencing", "proxmox");
    dialogue.answer("URL de l’API de Proxmox", "https://pve:8006");
    dialogue.answer("Jeton", "sfha@pve!fence");
    dialogue.answer("Empreinte SHA-256", "");
    dialogue.answer("Machine de node1", "qemu/101");
    dialogue.answer("Machine de node2", "qemu/102");
}

#[test]
fn setup_asks_tries_shows_what_it_will_write_and_writes() {
    let fake = daemon(leak(vec![issuer(), Value::Null]));
    let mut dialogue = start(&fake, "stonith setup");
    answer_all(&mut dialogue);
    // No authority has signed the certificate, so the operator compares it.
    dialogue.expect("https://pve:8006");
    dialogue.expect(FINGERPRINT);
    dialogue.answer("Est-ce la même", "o");
    dialogue.expect("node2");
    // One level leaves resources stopped if it fails.
    dialogue.expect("pendant sa sauvegarde");
    dialogue.answer("Second niveau", "proxmox");
    dialogue.expect("Réponse invalide");
    dialogue.answer("Second niveau", "fence_ipmilan");
    dialogue.answer("Paramètres de l’agent", "lanplus=1 username=fence");
    for node in 1..=3 {
        dialogue.answer(&format!("paramètres de node{node}"), &format!("ip=10.0.0.{node}"));
    }
    dialogue.answer("Secret", CARD_SECRET);
    dialogue.expect("Réglages à écrire");
    for line in ["proxmox", "node1", "qemu/101", "lxc/103", "/etc/sfha/proxmox.secret"] {
        dialogue.expect(line);
    }
    assert_eq!(sent(&fake, "stonith.configure").len(), 0, "not before the operator confirms");
    dialogue.answer("Écrire ces réglages", "oui");
    let (code, screen) = dialogue.end();
    assert_eq!(code, 0, "{screen}");
    assert!(!screen.contains(SECRET) && !screen.contains(CARD_SECRET), "a secret is not echoed: {screen}");
    let configured = sent(&fake, "stonith.configure");
    assert_eq!(configured.len(), 1, "both levels are written at once");
    let written = &configured[0]["params"];
    assert_eq!(written["settings"]["levels"], json!(["proxmox", {"agent": "ipmilan"}]));
    assert_eq!(written["settings"]["proxmox"]["trust"]["fingerprint"], FINGERPRINT);
    assert_eq!(written["settings"]["nodes"]["node3"]["guest"], "lxc");
    let secrets = json!({"/etc/sfha/proxmox.secret": SECRET, "/etc/sfha/ipmilan.secret": CARD_SECRET});
    assert_eq!(written["secrets"], secrets);
    let tried = sent(&fake, "stonith.check");
    assert_eq!((tried.len(), &tried[0]["params"]["settings"]["proxmox"]["trust"]), (3, &json!("system")));
}

#[test]
fn setup_reports_what_failed_and_writes_nothing() {
    let other = "CD".repeat(32);
    let failure = |code: &str, details: Value| json!({"code": code, "details": details});
    let pinned = json!({"driver": "proxmox", "endpoint": "https://pve:8006", "fingerprint": other,
                        "expected": FINGERPRINT, "reason": "fingerprint"});
    let gone = json!({"driver": "proxmox", "endpoint": "https://pve:8006", "cause": "connection refused"});
    let denied = json!({"driver": "proxmox", "status": 401});
    for (failure, told) in [
        (failure("fence-denied", denied), vec!["HTTP 401"]),
        (failure("fence-certificate", pinned), vec![FINGERPRINT, &other]),
        (failure("fence-unreachable", gone), vec!["https://pve:8006", "connection refused"]),
    ] {
        let fake = daemon(leak(vec![failure]));
        let mut dialogue = start(&fake, "stonith setup");
        answer_all(&mut dialogue);
        let (code, screen) = dialogue.end();
        assert_eq!(code, 1, "{screen}");
        assert!(!screen.contains(SECRET), "a secret is not echoed: {screen}");
        assert!(screen.contains("Rien n’a été écrit"), "{screen}");
        let flat: String = screen.split_whitespace().collect();
        for word in told {
            assert!(flat.contains(&word.replace(' ', "")), "{word} is not told: {screen}");
        }
        assert!(sent(&fake, "stonith.configure").is_empty());
    }
}

/// A secret that is pasted too early is visible, but it still answers the question.
#[test]
fn what_is_typed_ahead_of_the_question_for_the_secret_is_not_lost() {
    let fake = daemon(leak(vec![Value::Null]));
    let mut dialogue = start(&fake, "stonith setup");
    answer_all_but_the_last_machine(&mut dialogue);
    dialogue.answer("Machine de node3", &format!("lxc/103\r{SECRET}"));
    dialogue.answer("Second niveau", "watchdog");
    dialogue.answer("Écrire ces réglages", "oui");
    let (code, screen) = dialogue.end();
    assert_eq!(code, 0, "{screen}");
    let written = &sent(&fake, "stonith.configure")[0]["params"]["secrets"];
    assert_eq!(*written, json!({"/etc/sfha/proxmox.secret": SECRET}));
}

#[test]
fn a_secret_can_be_corrected_and_broken_off() {
    for (typed, code) in [("é\u{7f}\u{8}hush\u{7f}", 0), ("hus\u{3}", 1), ("hus\u{1b}", 1)] {
        let fake = daemon(leak(vec![Value::Null]));
        let mut dialogue = start(&fake, "stonith setup");
        answer_all_but_the_last_machine(&mut dialogue);
        dialogue.answer("Machine de node3", "lxc/103");
        dialogue.answer("Secret", typed);
        if code == 0 {
            dialogue.answer("Second niveau", "");
            dialogue.answer("Écrire ces réglages", "oui");
        }
        let (ended, screen) = dialogue.end();
        assert_eq!(ended, code, "{typed:?}: {screen}");
        let written: Vec<_> = sent(&fake, "stonith.configure")
            .iter()
            .map(|asked| asked["params"]["secrets"]["/etc/sfha/proxmox.secret"].clone())
            .collect();
        assert_eq!(written, if code == 0 { vec![json!("hus")] } else { vec![] }, "{typed:?}");
    }
}

#[test]
fn the_question_for_a_secret_ends_with_its_terminal() {
    let fake = daemon(leak(vec![Value::Null]));
    let (mut child, mut terminal) = spawn(&fake, "stonith setup");
    let answers = "proxmox\nhttps://pve:8006\nsfha@pve!fence\n\nqemu/101\nqemu/102\nlxc/103\n";
    terminal.write_all(answers.as_bytes()).unwrap();
    let mut screen = Vec::new();
    while !String::from_utf8_lossy(&screen).contains("Secret") {
        let mut chunk = [0; 4096];
        let count = terminal.read(&mut chunk).unwrap();
        screen.extend(&chunk[..count]);
    }
    drop(terminal);
    let end = Instant::now() + Duration::from_secs(20);
    let code = loop {
        if let Some(status) = child.try_wait().unwrap() {
            break status.code();
        }
        if Instant::now() > end {
            child.kill().unwrap();
            panic!("it goes on without a terminal");
        }
        std::thread::sleep(Duration::from_millis(5));
    };
    assert_eq!((code, sent(&fake, "stonith.configure").len()), (Some(1), 0));
}

#[test]
fn a_certificate_that_the_operator_rejects_is_not_trusted() {
    let fake = daemon(leak(vec![issuer(), Value::Null]));
    let mut dialogue = start(&fake, "stonith setup");
    answer_all(&mut dialogue);
    dialogue.answer("Est-ce la même", "n");
    let (code, screen) = dialogue.end();
    assert_eq!((code, sent(&fake, "stonith.check").len()), (1, 1), "{screen}");
    assert!(sent(&fake, "stonith.configure").is_empty());
}

#[test]
fn confirming_that_a_node_is_off_needs_its_name_typed() {
    for (typed, done) in [("node2", true), ("node3", false), ("oui", false), ("", false)] {
        let fake = daemon(leak(vec![Value::Null]));
        let mut dialogue = start(&fake, "stonith confirm node2 --reason débranché");
        dialogue.expect("Constatez-le");
        dialogue.answer("(node2)", typed);
        let (code, screen) = dialogue.end();
        let confirmed = sent(&fake, "stonith.confirm");
        assert_eq!((code == 0, confirmed.len() == 1), (done, done), "{typed:?}: {screen}");
        if done {
            assert_eq!(confirmed[0]["params"], json!({"node": "node2", "why": "débranché"}));
        }
    }
}

#[test]
fn a_node_is_not_switched_off_without_a_yes() {
    let fake = daemon(leak(vec![Value::Null]));
    let mut dialogue = start(&fake, "stonith fence node2");
    dialogue.answer("de force", "n");
    assert_eq!((dialogue.end().0, sent(&fake, "stonith.fence").len()), (1, 0));
    let mut dialogue = start(&fake, "stonith fence node2");
    dialogue.answer("de force", "o");
    let (code, screen) = dialogue.end();
    assert_eq!((code, sent(&fake, "stonith.fence").len()), (4, 1), "{screen}");
}
