//! The command line as people use it: Tab in real shells, other words, and an `add` that reports what became of it.

use std::fs::File;
use std::path::Path;
use std::process::{Command, Output};

use serde_json::{Value, json};

use crate::common::dialogue::Dialogue;
use crate::common::{Fake, error, result};

const SFHA: &str = env!("CARGO_BIN_EXE_sfha");

/// A daemon whose status is that fixture after this change, and that accepts every request.
fn daemon(name: &str, change: impl Fn(&mut Value)) -> Fake {
    let path = format!("{}/tests/fixtures/{name}.json", env!("CARGO_MANIFEST_DIR"));
    let mut status: Value = serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap();
    change(&mut status);
    Fake::start(move |request| match request["method"].as_str().unwrap() {
        "status" => result(request, status.clone()),
        "mesh.status" => result(request, status["mesh_detail"].clone()),
        "failover" => error(request, "not-found", json!({"kind": "resource", "name": "node2"})),
        "stonith.history" => {
            let missing = json!({"code": "invalid-parameter", "details": {"parameter": "unfence_url", "reason": "missing"}});
            let entry =
                json!({"at": 1, "node": "node2", "episode": 1, "what": "switch-on-failed", "error": missing});
            result(request, json!({"schema": 1, "entries": [entry]}))
        }
        _ => result(request, json!({})),
    })
}

fn run(fake: &Fake, line: &str) -> (i32, String, String) {
    let mut sfha = Command::new(SFHA);
    sfha.args(["--lang", "en", "--socket"]).arg(fake.socket()).args(line.split(' '));
    let Output { status, stdout, stderr } = sfha.output().unwrap();
    (status.code().unwrap(), String::from_utf8(stdout).unwrap(), String::from_utf8(stderr).unwrap())
}

fn sent(fake: &Fake, method: &str) -> Vec<Value> {
    let requests = fake.requests().into_iter().filter(|request| request["method"] == method);
    requests.map(|request| request["params"].clone()).collect()
}

/// An interactive shell on a terminal, with `sfha` in its path.
fn shell(program: &str, args: &[&str], home: &Path) -> Dialogue<File> {
    let size = nix::pty::Winsize { ws_row: 24, ws_col: 200, ws_xpixel: 0, ws_ypixel: 0 };
    let pty = nix::pty::openpty(&size, None).unwrap();
    let slave = || pty.slave.try_clone().unwrap();
    let path = format!("{}:/usr/bin:/bin", Path::new(SFHA).parent().unwrap().display());
    let mut shell = Command::new("setsid");
    shell.args(["--ctty", "--wait", program]).args(args).current_dir(home).env_clear();
    shell
        .env("PATH", path)
        .env("HOME", home)
        .env("TERM", "vt100")
        .env("LANG", "C.UTF-8")
        .env("SFHA_LANG", "en");
    let child = shell.stdin(slave()).stdout(slave()).stderr(slave()).spawn().unwrap();
    let keyboard = File::from(pty.master);
    Dialogue::new(child, keyboard.try_clone().unwrap(), keyboard)
}

#[test]
#[ignore = "needs zsh and fish"]
fn tab_completes_names_from_the_daemon_and_files_in_each_shell() {
    for (program, args, load) in [
        ("bash", &["--norc", "-i"][..], "source <(sfha completions bash)"),
        // As the package installs it: a file that is loaded at the first Tab.
        (
            "zsh",
            &["-f", "-i"],
            "sfha completions zsh >_sfha; fpath+=(~); autoload -U compinit; compinit -u -D",
        ),
        ("fish", &["--no-config", "-i"], "sfha completions fish | source"),
    ] {
        let (fake, home) = (daemon("healthy", |_| {}), tempfile::tempdir().unwrap());
        std::fs::write(home.path().join("settings.yml"), "nonsense").unwrap();
        let sfha = format!("sfha --socket {}", fake.socket().display());
        let mut shell = shell(program, args, home.path());
        shell.answer("", &format!("{load}; printf 'load%s\\n' ed"));
        shell.answer("loaded", &format!("{sfha} vip rem\tw\t--y\t"));
        shell.answer("removed", &format!("{sfha} failover -y --to=node3\td\t"));
        shell.answer("Error", "sfha config-check sett\t");
        shell.expect("settings.yml:1");
        assert_eq!(sent(&fake, "vip.remove"), [json!({"name": "web"})], "{program}");
        assert_eq!(sent(&fake, "failover"), [json!({"to": "node3", "names": ["db"]})], "{program}");
    }
}

#[test]
fn tab_offers_nothing_without_names() {
    let mut sfha = Command::new(SFHA);
    let output = sfha
        .env("SFHA_COMPLETE", "1")
        .args(["--socket", "/nonexistent", "vip", "remove", ""])
        .output()
        .unwrap();
    assert!(output.status.success() && output.stdout.is_empty() && output.stderr.is_empty(), "{output:?}");
}

#[test]
fn other_words_and_another_order_reach_the_daemon() {
    let fake = daemon("healthy", |_| {});
    let (code, said, _) = run(&fake, "add vip 10.77.0.100 web");
    assert!(code == 0 && said.contains("web is active on node1"), "{said}");
    assert_eq!(sent(&fake, "vip.add"), [json!({"name": "web", "address": "10.77.0.100", "interface": null})]);
    assert_eq!(run(&fake, "node ls -j"), run(&fake, "nodes -j"));
    let (_, _, said) = run(&fake, "failover node2");
    assert!(said.contains("sfha failover --to node2"), "{said}");
}

#[test]
fn what_does_not_start_is_an_error_with_its_remedy() {
    let missing = |status: &mut Value| {
        let service = json!({"name": "app", "unit": "app.service", "state": "stopped", "holder": null, "healthy": null,
                             "failures": 0, "without_unit": ["node1", "node2", "node3"]});
        status["services"] = json!([service]);
    };
    for (fake, line, wanted) in [
        (
            daemon("failing-over", |_| {}),
            "vip add db fd00:77::100/64",
            ["address conflict", "sfha vip remove db"],
        ),
        (daemon("healthy", missing), "service add app app", ["unit not found", "Install app.service"]),
        (daemon("healthy", |_| {}), "stonith unfence node2", ["unfence_url", "missing"]),
    ] {
        let (code, done, said) = run(&fake, line);
        assert!(
            code != 0 && done.is_empty() && wanted.iter().all(|it| said.contains(it)),
            "{line}: {done}{said}"
        );
    }
}

#[test]
fn a_peer_gets_a_free_address_and_keys_that_belong_together() {
    let fake = daemon("healthy", |_| {});
    let (code, config, said) = run(&fake, "mesh add-peer --name laptop");
    assert!(
        code == 0 && config.starts_with("[Interface]\n") && said.contains("10.100.0.254"),
        "{config}{said}"
    );
    let private = config.lines().find_map(|line| line.strip_prefix("PrivateKey=")).unwrap();
    let public = wireguard_control::Key::from_base64(private).unwrap().get_public().to_base64();
    let wanted = json!({"name": "laptop", "ip": "10.100.0.254", "public_key": public, "endpoint": null});
    assert_eq!(sent(&fake, "mesh.add-peer"), [wanted]);
    assert!(!said.contains(private));
}
