//! Imports the files in `keepalived/`, and compares the result with what keepalived itself makes of them.
//!
//! A line that the import has to report ends with `# reported: REASON`. keepalived runs the scripts of these files, so
//! they must be harmless.

#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "reads files and runs keepalived")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use sfha_config::keepalived::{Cost, Imported, Server, import};
use sfha_config::{Context, Shared, check, new_file};
use sfha_core::config::resources::{HealthCheck, Probe};
use sfha_core::config::route::Route;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/keepalived");

/// For each set of addresses that move together: the addresses, their routes, and all that they depend on.
type Facts = BTreeSet<BTreeSet<String>>;

fn list(folder: &str) -> Vec<String> {
    let entries = fs::read_dir(folder).into_iter().flatten();
    entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect()
}

fn files() -> Vec<String> {
    let files: Vec<String> = list(FOLDER)
        .iter()
        .filter(|name| name.ends_with(".conf"))
        .map(|name| format!("{FOLDER}/{name}"))
        .collect();
    assert!(files.len() >= 30);
    files
}

fn imported(path: &str) -> (Imported, Shared) {
    let server = Server {
        path,
        find: &|program| Some(Path::new("/usr/bin").join(program).display().to_string()),
        list: &list,
        read: &|path| fs::read_to_string(path).ok(),
        ..Server::named("lb1")
    };
    let imported = import(&fs::read_to_string(path).unwrap(), &server).unwrap();
    let checked = check(&(new_file("prod", "lb1", false) + &imported.yaml), &Context::default());
    assert_eq!(checked.findings, [], "{path}");
    (imported, checked.config.unwrap().shared)
}

#[test]
fn exactly_the_marked_lines_are_reported() {
    for path in files() {
        let mut wanted = Vec::new();
        for (text, line) in fs::read_to_string(&path).unwrap().lines().zip(1..) {
            let reasons = text.split("# reported: ").skip(1).flat_map(|reasons| reasons.split(','));
            wanted.extend(reasons.map(|reason| (line, serde_json::json!(reason))));
        }
        let (imported, _) = imported(&path);
        let costly = imported.left_out.iter().filter(|left| left.reason.cost() != Cost::Nothing);
        let found: Vec<_> = costly.map(|left| (left.line, serde_json::json!(left.reason))).collect();
        assert_eq!(found, wanted, "{path}");
        assert!(imported.vips > 0 && !format!("{imported:?}").contains("hush"), "{path}");
    }
}

#[test]
#[ignore = "needs root"]
fn keepalived_reads_the_same_addresses_groups_routes_and_checks() {
    let mut differences = Vec::new();
    // The import reads backslashes as keepalived did until 2.3.1, and the manual says so.
    let is_comparable =
        |path: &String| !path.ends_with("script-backslashes.conf") || version() < vec![2, 3, 2];
    for path in files().into_iter().filter(is_comparable) {
        let (ours, theirs) = (our_facts(&imported(&path).1), their_facts(&dump(&path)));
        if ours != theirs {
            differences.push(format!("{path}\n  sfha:       {ours:?}\n  keepalived: {theirs:?}"));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

/// The numbers in "Keepalived v2.2.7 (01/16,2022)".
fn version() -> Vec<u32> {
    let said =
        String::from_utf8(Command::new("keepalived").arg("--version").output().unwrap().stderr).unwrap();
    let numbers = said.split_whitespace().nth(1).unwrap().trim_start_matches('v').split('.');
    numbers.map(|number| number.parse().unwrap()).collect()
}

fn our_facts(shared: &Shared) -> Facts {
    let mut groups: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for (name, vip) in &shared.vips {
        let group =
            shared.constraints.iter().map(|group| group.names()).find(|names| names.contains(&name.as_str()));
        let facts = groups.entry(group.map_or(name, |names| names[0])).or_default();
        let interface = vip.interface.as_ref().unwrap();
        let label = vip.label.as_ref().map(|label| format!("{interface}:{label}"));
        facts.insert(format!("{} {interface} {label:?}", vip.address));
        facts.extend(vip.track.iter().chain([interface]).map(|link| format!("link {link}")));
        facts.extend(vip.routes.iter().map(Route::to_string));
        let checks = shared.vip_checks.values().chain(shared.checks.values());
        facts.extend(checks.filter(|check| check.vip.as_ref() == Some(name)).map(our_check));
    }
    groups.into_values().collect()
}

fn our_check(check: &HealthCheck) -> String {
    let Probe::Program { command, user } = &check.probe else { panic!("{check:?}") };
    // keepalived resolves links to folders, such as `/bin`.
    let (folder, name) = command[0].rsplit_once('/').unwrap();
    let program = fs::canonicalize(folder).unwrap().join(name).display().to_string();
    let command = [&[program], &command[1..]].concat().join("' '");
    let uid = Command::new("id").args(["-u", user.as_deref().unwrap_or("root")]).output().unwrap().stdout;
    let uid = String::from_utf8(uid).unwrap();
    let (interval, timeout) = (check.interval_ms as f64 / 1000.0, check.timeout_ms as f64 / 1000.0);
    format!("'{command}' {interval} {timeout} {} {} {}", check.fall, check.rise, uid.trim())
}

/// A line of keepalived's dump, and the lines that are indented below it.
#[derive(Default)]
struct Entry {
    text: String,
    below: Vec<Entry>,
}

impl Entry {
    fn named(&self, kind: &str, name: &str) -> &Self {
        self.below.iter().find(|entry| entry.text == format!("{kind} = {name}")).unwrap()
    }

    fn value(&self, key: &str) -> Option<&str> {
        self.below.iter().find_map(|entry| entry.text.strip_prefix(key)?.strip_prefix(" = "))
    }

    fn number(&self, key: &str) -> f64 {
        self.value(key).unwrap().split([' ', 's', ':']).next().unwrap().parse().unwrap()
    }

    /// The words of each line under a title.
    fn items(&self, title: &str) -> Vec<Vec<&str>> {
        let lines =
            self.below.iter().filter(|entry| entry.text.starts_with(title)).flat_map(|entry| &entry.below);
        // The import reports these instead of converting them.
        let lines = lines.filter(|line| !line.text.contains("reverse") && !line.text.contains("blackhole"));
        lines
            .map(|line| {
                line.text.split([' ', ',']).filter(|word| !["prepend", "inet"].contains(word)).collect()
            })
            .collect()
    }
}

/// Runs keepalived with a network, processes and a `/run` of its own, until it has printed its configuration.
/// Without its BFD process, which would print its own lines in between.
fn dump(path: &str) -> Entry {
    let script = r#"mount -t tmpfs run /run
        for n in 0 1 2; do ip link add eth$n type veth peer name peer$n; done
        exec timeout 60 keepalived --vrrp --no_bfd -n --log-console --no-syslog --dump-conf -i lb1 -f "$0""#;
    let mut command = Command::new("unshare");
    command.args(["--net", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", script, path]);
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let lines = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    let lines: Vec<String> = lines.take_while(|line| !line.contains("< Interfaces >")).collect();
    child.kill().unwrap();
    child.wait().unwrap();
    let mut root = Entry::default();
    for line in lines.iter().skip_while(|line| !line.contains("< VRRP Topology >")) {
        // After the time, the dump is indented and log messages are not.
        let Some((_, text)) = line.split_once(":  ") else { continue };
        let mut parent = &mut root;
        for _ in 0..(text.len() - text.trim_start().len()) / 2 {
            parent = parent.below.last_mut().unwrap();
        }
        parent.below.push(Entry { text: text.trim().to_owned(), below: Vec::new() });
    }
    assert!(!root.below.is_empty(), "{path}: {lines:#?}");
    root
}

fn their_facts(dump: &Entry) -> Facts {
    let mut groups: BTreeMap<&str, BTreeSet<String>> = BTreeMap::new();
    for instance in dump.below.iter().filter(|entry| entry.text.starts_with("VRRP Instance")) {
        let group = instance.value("Sync group");
        let facts = groups.entry(group.unwrap_or(&instance.text)).or_default();
        // With `use_vmac`, the real interface is named after the virtual one.
        let own = instance
            .value("Interface")
            .unwrap()
            .split([' ', ','])
            .find(|word| word.starts_with("eth"))
            .unwrap();
        if !instance.below.iter().any(|entry| entry.text.contains("tracking disabled")) {
            facts.insert(format!("link {own}"));
        }
        for words in instance.items("Virtual IP") {
            let address: ipnet::IpNet =
                words[0].parse().unwrap_or_else(|_| words[0].parse::<std::net::IpAddr>().unwrap().into());
            let device = after(&words, "dev").filter(|device| device.starts_with("eth")).unwrap_or(own);
            facts.extend([
                format!("{address} {device} {:?}", after(&words, "label")),
                format!("link {device}"),
            ]);
        }
        for words in instance.items("Virtual Routes") {
            let options = ["via", "table", "metric"]
                .map(|key| after(&words, key).map(|value| format!(" {key} {value}")).unwrap_or_default());
            facts.insert(format!("{}{}", words[0], options.concat()).parse::<Route>().unwrap().to_string());
        }
        for tracker in group
            .map(|name| dump.named("VRRP Sync Group", &format!("{name}, FAULT")))
            .into_iter()
            .chain([instance])
        {
            facts
                .extend(tracker.items("Tracked interfaces").iter().map(|words| format!("link {}", words[0])));
            facts.extend(their_checks(dump, tracker));
        }
    }
    groups.into_values().collect()
}

fn their_checks(dump: &Entry, tracker: &Entry) -> Vec<String> {
    let mut checks = Vec::new();
    for words in tracker.items("Tracked scripts") {
        let script = dump.named("VRRP Script", words[0]);
        let [interval, timeout, fall, rise, uid] =
            ["Interval", "Timeout", "Fall", "Rise", "Script uid:gid"].map(|key| script.number(key));
        let timeout = if timeout > 0.0 { timeout } else { interval };
        checks.push(format!("{} {interval} {timeout} {fall} {rise} {uid}", script.value("Command").unwrap()));
    }
    for words in tracker.items("Tracked processes") {
        let process = dump.named("VRRP Track process", words[0]);
        let [fall, rise] = ["Terminate delay", "Fork delay"].map(|key| process.number(key) + 1.0);
        checks.push(format!(
            "'/usr/bin/pgrep' '-x' '{}' 1 1 {fall} {rise} 0",
            process.value("Process").unwrap()
        ));
    }
    checks
}

fn after<'a>(words: &[&'a str], key: &str) -> Option<&'a str> {
    words.iter().skip_while(|word| **word != key).nth(1).copied()
}
