//! The commands that read files and need no daemon.

use std::process::Command;

use serde_json::Value;

const HEAD: &str = "cluster: {name: prod}\nnode: {name: node1}\n";

/// Runs a command in a folder with these files. Returns its status, standard output and standard error.
fn run(line: &str, files: &[(&str, &[u8])]) -> (i32, String, String) {
    let folder = tempfile::tempdir().unwrap();
    for (name, content) in files {
        std::fs::write(folder.path().join(name), content).unwrap();
    }
    let mut command = Command::new(env!("CARGO_BIN_EXE_sfha"));
    let output = command.args(line.split(' ')).env("SFHA_LANG", "en").current_dir(&folder).output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

#[test]
fn text_from_a_file_never_controls_the_terminal() {
    let text = format!("{HEAD}vips: [{{name: \"web\\e[2J\\a\\x9b\u{202e}\", ip: 10.0.0.5, \"\\e[31m\": 1}}]");
    let files = [("c.yml", text.as_bytes())];
    let (shown, json) = (run("config-check c.yml", &files).2, run("config-check c.yml --json", &files).1);
    assert!(shown.contains(r"web\u001B[2J\u0007\u009B\u202E"), "{shown}");
    assert!(!format!("{shown}{json}").contains(['\x1b', '\x07', '\u{9b}', '\u{202e}']), "{shown}{json}");
    let json: Value = serde_json::from_str(&json).unwrap();
    assert_eq!(json["error"]["details"]["findings"][0]["details"]["value"], "web\x1b[2J\x07\u{9b}\u{202e}");
}

#[test]
fn a_refused_file_is_explained() {
    let url = format!("{HEAD}health_checks: [{{name: a, type: http, url: 'http://a:80800'}}]");
    for (line, content, wanted) in [
        ("config-check f", &b"\n# R\xe9seau\n"[..], "(line 2): wrong encoding"),
        ("config-check f", url.as_bytes(), "a port up to 65535"),
        ("import keepalived f", &b"include f"[..], "includes itself"),
        ("import keepalived f", &vec![b'#'; 2 << 20][..], "too large"),
    ] {
        let (status, _, shown) = run(line, &[("f", content)]);
        assert!(status == 1 && shown.contains(wanted), "{shown}");
    }
}

#[test]
fn an_import_shows_the_worst_loss_first_and_the_rest_in_one_line() {
    let main = "vrrp_instance A {\n advert_int 1\n priority 90\n virtual_router_id 1\n include *.inc\n}\n\
                static_ipaddress { 10.0.0.2/24 }\n";
    let included = "\u{feff}@lb1 virtual_ipaddress { 10.0.0.9/24 }\r\n";
    let included: Vec<u8> = included.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let files = [("k.conf", main.as_bytes()), ("a.inc", &included[..])];
    let (status, yaml, shown) = run("import keepalived k.conf --config-id lb1", &files);
    assert_eq!((status, yaml.as_str()), (0, "vips:\n  - name: A\n    ip: 10.0.0.9\n    cidr: 24\n"));
    let lines: Vec<&str> =
        shown.lines().filter(|line| !line.is_empty() && !line.starts_with("    ")).collect();
    let wanted = [
        "Traffic that sfha will not handle:",
        "  k.conf:7  static_ipaddress 10.0.0.2/24",
        "Differences to review:",
        "  k.conf:3  priority 90",
        "Not needed with sfha: advert_int, virtual_router_id.",
    ];
    assert_eq!(lines[..5], wanted);
    let json: Value = serde_json::from_str(&run("import keepalived k.conf --json", &files).1).unwrap();
    let left = &json["left_out"][4];
    assert!(left["cost"] == "unread" && left["file"].as_str().unwrap().ends_with("/a.inc"), "{json}");
}

#[test]
fn the_file_of_apply_is_checked_as_such_unless_it_has_a_section_of_one_node() {
    let services = "services: [{name: wiki, unit: 'compose:/srv/wiki'}]\n";
    let (status, shown, _) = run("config-check f", &[("f", services.as_bytes())]);
    assert!(status == 0 && shown.contains("sfha apply"), "{shown}");
    for text in [format!("{services}mesh: {{enabled: true}}"), services.replace("/srv/", ""), String::new()] {
        assert_eq!(run("config-check f", &[("f", text.as_bytes())]).0, 1, "{text}");
    }
}
