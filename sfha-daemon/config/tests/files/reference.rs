//! Writes the reference of `config.yml` (`docs/*/reference.md`) from the tables of keys (`make reference`), and checks
//! that the reader does what the tables say. The last column and the text above a table are written by hand.

#![allow(clippy::disallowed_methods, reason = "the reference is read from files")]

use std::fmt::Write as _;
use std::path::Path;

use serde_json::{Value, json};
use sfha_config::reference::{KeyInfo, Kind, Need};
use sfha_config::values::duration_text;
use sfha_config::{Context, check, sections};
use sfha_proto::config::{Finding, FindingCode};

#[derive(Clone, Copy)]
enum Language {
    English,
    French,
}

impl Language {
    fn pick<'t>(self, english: &'t str, french: &'t str) -> &'t str {
        match self {
            Self::English => english,
            Self::French => french,
        }
    }
}

fn code(words: &[&str], separator: &str) -> String {
    words.iter().map(|word| format!("`{word}`")).collect::<Vec<_>>().join(separator)
}

fn type_cell(kind: &Kind, language: Language) -> String {
    let to = language.pick("to", "à");
    let (english, french) = match kind {
        Kind::Bool => return code(&["true", "false"], ", "),
        Kind::Words(words) => return code(words, ", "),
        Kind::Number(range) if *range != (0..=u64::MAX) => {
            return format!("{}, {} {to} {}", language.pick("number", "nombre"), range.start(), range.end());
        }
        Kind::Duration(range) => {
            let (least, most) = (duration_text(*range.start()), duration_text(*range.end()));
            return format!("{}, `{least}` {to} `{most}`", language.pick("duration", "durée"));
        }
        Kind::Number(_) => ("number", "nombre"),
        Kind::Text => ("text", "texte"),
        Kind::Name => ("name", "nom"),
        Kind::Address => ("address", "adresse"),
        Kind::Host => ("host", "hôte"),
        Kind::AddressOrPath => ("address or path", "adresse ou chemin"),
        Kind::Interface => ("interface", "interface"),
        Kind::Unit => ("unit", "unité"),
        Kind::Url => ("URL", "URL"),
        Kind::Path => ("path", "chemin"),
        Kind::Fingerprint => ("fingerprint", "empreinte"),
        Kind::FenceAgent => ("fence agent", "agent de fencing"),
        Kind::OcfAgent => ("OCF agent", "agent OCF"),
        Kind::List => ("list", "liste"),
        Kind::TextsByName => ("texts by name", "textes par nom"),
        Kind::Section(_) => ("section", "section"),
        Kind::ListOfSections(_) => ("list of sections", "liste de sections"),
        Kind::SectionsByName(_) => ("sections by name", "sections par nom"),
    };
    language.pick(english, french).to_owned()
}

fn default_cell(key: &KeyInfo, language: Language) -> String {
    let required = language.pick("required", "obligatoire");
    match key.need {
        Need::Optional => key.default.as_ref().map(|default| format!("`{default}`")).unwrap_or_default(),
        Need::Required | Need::WhenUsed => required.to_owned(),
        Need::With(any) => format!(
            "{required} {} {}",
            language.pick("with", "avec"),
            code(any, language.pick(" or ", " ou "))
        ),
        Need::Without(any) => format!(
            "{required} {} {}",
            language.pick("without", "sans"),
            code(any, language.pick(" or ", " ni "))
        ),
    }
}

/// The keys that mean the same for each provider that has them.
const PROVIDER_KEYS: &[&str] = &["token_file", "api_url", "metadata_url", "servers", "recheck", "timeout"];

/// The table that describes a health check, and those that only list what differs from it.
const CHECK: &str = "vips[].check";
const OTHER_CHECKS: &[&str] = &["services[].healthcheck", "health_checks[]"];

/// A key, and the first cell of its row.
type Row = (String, KeyInfo);

/// The rows of a section. A key in milliseconds shares the row of its twin, and an inner section has its own table.
fn rows(keys: &[KeyInfo]) -> Vec<Row> {
    let has = |name: &str| keys.iter().any(|key| key.name == name);
    let has_table = |key: &KeyInfo| match &key.kind {
        Kind::Section(inner) | Kind::ListOfSections(inner) | Kind::SectionsByName(inner) => !inner.is_empty(),
        _ => false,
    };
    let row = |key: &KeyInfo| {
        let twin = format!("{}_ms", key.name);
        let names = if has(&twin) { vec![key.name, &twin] } else { vec![key.name] };
        (code(&names, ", "), key.clone())
    };
    keys.iter()
        .filter(|key| !has_table(key) && !key.name.strip_suffix("_ms").is_some_and(has))
        .map(row)
        .collect()
}

/// One table for all providers: their common keys, then those of each.
fn provider_rows(providers: &[KeyInfo]) -> Vec<Row> {
    let (mut common, mut own): (Vec<Row>, Vec<Row>) = (Vec::new(), Vec::new());
    for provider in providers {
        let Kind::Section(keys) = &provider.kind else { panic!("{} is no section", provider.name) };
        for key in keys {
            if !PROVIDER_KEYS.contains(&key.name) {
                own.push((format!("`{}.{}`", provider.name, key.name), key.clone()));
            } else if let Some((_, first)) = common.iter().find(|(_, first)| first.name == key.name) {
                assert_eq!(key.kind, first.kind, "{}.{}", provider.name, key.name);
            } else {
                common.push((format!("`*.{}`", key.name), key.clone()));
            }
        }
    }
    [common, own].concat()
}

/// The tables of the page, which describe each key once.
fn tables() -> Vec<(String, Vec<Row>)> {
    let sections = sections();
    let check = rows(&sections.iter().find(|(map, _)| map == CHECK).unwrap().1);
    let mut tables = Vec::new();
    for (map, keys) in sections {
        let mut rows = if map == "providers" { provider_rows(&keys) } else { rows(&keys) };
        if OTHER_CHECKS.contains(&map.as_str()) {
            rows.retain(|row| !check.contains(row));
        }
        if !rows.is_empty() && !map.starts_with("providers.") {
            tables.push((map, rows));
        }
    }
    tables
}

/// The page with the keys of the tables, and the keys that it does not describe.
fn updated(page: &str, language: Language) -> (String, Vec<String>) {
    let columns = language.pick("| key | type | default | meaning |", "| clé | type | par défaut | sens |");
    let mut text = page.split("\n## ").next().unwrap().to_owned();
    let mut undescribed = Vec::new();
    for (map, rows) in tables() {
        let heading = format!("\n## `{map}`\n");
        let old = page.split_once(&heading).map_or("", |(_, rest)| rest).split("\n## ").next().unwrap();
        let intro = old.split(columns).next().unwrap().trim();
        let gap = if intro.is_empty() { "" } else { "\n\n" };
        write!(text, "{heading}\n{intro}{gap}{columns}\n|---|---|---|---|\n").unwrap();
        for (names, key) in rows {
            let start = format!("| {names} |");
            let row = old.lines().find(|line| line.starts_with(&start));
            let meaning = row.and_then(|row| row.rsplit('|').nth(1)).unwrap_or_default().trim();
            if meaning.is_empty() {
                undescribed.push(path(&map, key.name));
            }
            let (kind, default) = (type_cell(&key.kind, language), default_cell(&key, language));
            writeln!(text, "{start} {kind} | {default} | {meaning} |").unwrap();
        }
    }
    (text, undescribed)
}

#[test]
fn every_key_is_in_the_reference_with_its_type_in_both_languages() {
    let mut undescribed = Vec::new();
    for language in [Language::English, Language::French] {
        let name = language.pick("docs/en/reference.md", "docs/fr/reference.md");
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(name);
        let page = std::fs::read_to_string(&file).unwrap();
        let (wanted, keys) = updated(&page, language);
        undescribed.extend(keys.iter().map(|key| format!("{name}: {key}")));
        if std::env::var_os("SFHA_RENEW").is_some() {
            std::fs::write(&file, &wanted).unwrap();
        } else {
            let difference = page.lines().zip(wanted.lines()).find(|(is, wanted)| is != wanted);
            assert!(page == wanted, "{name}: run `make reference`: {difference:?}");
        }
    }
    assert_eq!(undescribed, Vec::<String>::new(), "keys without a description");
}

/// The minimal content of a map with which the given key is read.
fn base(map: &str, key: &str) -> Value {
    let http = ["url", "status", "body", "ca_file"].contains(&key);
    let probe = match key {
        "command" | "user" => json!({"type": "program", "command": ["/x"]}),
        _ if http => json!({"type": "http", "url": "http://h"}),
        _ => json!({"type": "tcp", "target": "h:1"}),
    };
    match map {
        "" => json!({"cluster": {"name": "prod"}, "node": {"name": "node1"}}),
        "cluster" => json!({"name": "prod"}),
        "node" => json!({"name": "node1"}),
        "corosync.qdevice" => json!({"host": "h"}),
        "vips[]" if key == "record" => json!({"name": "web", "via": "dns", "record": "a.b"}),
        "vips[]" if key == "via_options" => json!({"name": "web", "ip": "10.0.0.9", "via": "aws"}),
        "vips[]" => json!({"name": "web", "ip": "10.0.0.9"}),
        "services[]" if ["agent", "parameters"].contains(&key) => {
            json!({"name": "app", "type": "ocf", "agent": "heartbeat:Dummy"})
        }
        "services[]" if ["folder", "local_data", "exclude"].contains(&key) => {
            json!({"name": "app", "type": "compose", "folder": "/srv/app"})
        }
        "services[]" => json!({"name": "app"}),
        "services[].replicas" => json!({"driver": "/d"}),
        "vips[].check" | "services[].healthcheck" => probe,
        "health_checks[]" => {
            let mut check = probe;
            check["name"] = json!("up");
            check
        }
        "constraints[]" if ["group", "ordered"].contains(&key) => json!({"group": ["a", "b"]}),
        "constraints[]" if ["apart", "strict"].contains(&key) => json!({"apart": ["a", "b"]}),
        "constraints[]" if ["first", "then"].contains(&key) => {
            json!({"type": "order", "first": "a", "then": "b"})
        }
        "constraints[]" => json!({"type": "colocation", "resource": "a", "with": "b"}),
        "providers.aws" if key == "route_tables" => json!({"kind": "route"}),
        "providers.scaleway" if key == "servers" => json!({"kind": "metal"}),
        "stonith.proxmox" if key == "token_secret" => {
            json!({"api_url": "https://h", "token_id": "a@b!c", "token_secret": "s"})
        }
        "stonith.proxmox" if key == "api_urls" => {
            json!({"api_urls": ["https://h"], "token_id": "a@b!c", "token_secret_file": "/s"})
        }
        "stonith.proxmox" => json!({"api_url": "https://h", "token_id": "a@b!c", "token_secret_file": "/s"}),
        "stonith.webhook" => json!({"fence_url": "https://h"}),
        "stonith.fence_agents.NAME" => json!({"agent": "fence_x"}),
        "stonith.nodes.NAME" if key == "vmid" => json!({"vmid": 101, "levels": ["proxmox"]}),
        "stonith.nodes.NAME" => json!({"vmid": 101}),
        "hooks[]" if ["webhook", "headers_file", "ca_file"].contains(&key) => {
            json!({"name": "h", "webhook": "https://h"})
        }
        "hooks[]" => json!({"name": "h", "program": ["/x"]}),
        _ => json!({}),
    }
}

/// A file with this map at its path.
fn file(map: &str, inner: Value) -> String {
    let mut whole = base("", "");
    match map {
        "" => whole = inner,
        "vips[].check" => whole["vips"] = json!([{"name": "web", "ip": "10.0.0.9", "check": inner}]),
        "services[].replicas" => whole["services"] = json!([{"name": "app", "replicas": inner}]),
        "services[].healthcheck" => {
            whole["services"] =
                json!([{"name": "app", "type": "ocf", "agent": "heartbeat:Dummy", "healthcheck": inner}])
        }
        _ => {
            let mut value = inner;
            let mut parts: Vec<&str> = map.split('.').collect();
            let first = parts.remove(0);
            for part in parts.iter().rev() {
                value = json!({ *part: value });
            }
            match first.strip_suffix("[]") {
                Some(list) => whole[list] = json!([value]),
                None => whole[first] = value,
            }
        }
    }
    if let Some(via) = map.strip_prefix("providers.") {
        whole["vips"] = json!([{"name": "web", "via": via, "ip": "10.0.0.9"}]);
    }
    // JSON is valid YAML.
    whole.to_string()
}

/// A file with the key set to `value`, or without the key.
fn with(map: &str, key: &str, value: Option<Value>) -> String {
    let mut inner = base(map, key);
    let fields = inner.as_object_mut().unwrap();
    match value {
        Some(value) => fields.insert(key.to_owned(), value),
        None => fields.remove(key),
    };
    file(map, inner)
}

fn path(map: &str, key: &str) -> String {
    if map.is_empty() { key.to_owned() } else { format!("{map}.{key}") }
}

/// The findings about a key and everything below it.
fn findings_about(map: &str, key: &str, value: Option<Value>) -> Vec<Finding> {
    let found = check(&with(map, key, value), &Context::default()).findings;
    let path = path(map, key).replace("[]", "[0]");
    found.into_iter().filter(|finding| finding.key.starts_with(&path)).collect()
}

fn detail<'f>(found: &'f [Finding], code: FindingCode, name: &str) -> Option<&'f Value> {
    found.iter().find(|finding| finding.code == code)?.details.get(name)
}

/// Asserts that `fault` finds nothing wrong with any key.
fn assert_all_keys(fault: impl Fn(&str, &[KeyInfo], &KeyInfo) -> Option<String>) {
    let mut faults = Vec::new();
    for (map, keys) in sections() {
        for key in &keys {
            faults.extend(fault(&map, &keys, key).map(|fault| format!("{}: {fault}", path(&map, key.name))));
        }
    }
    assert_eq!(faults, Vec::<String>::new());
}

#[test]
fn the_types_of_the_reference_are_those_of_the_program() {
    assert_all_keys(|map, _, key| {
        let (value, code, name, wanted) = match &key.kind {
            Kind::Words(words) => (json!("?"), FindingCode::NotAllowed, "allowed", json!(words.join(", "))),
            Kind::Number(range) => (json!(-1), FindingCode::OutOfRange, "most", json!(range.end())),
            Kind::Duration(range) => {
                (json!("9999days"), FindingCode::DurationRange, "most", json!(duration_text(*range.end())))
            }
            Kind::Bool => (json!({}), FindingCode::WrongType, "wanted", json!("bool")),
            Kind::List | Kind::ListOfSections(_) => {
                (json!({}), FindingCode::WrongType, "wanted", json!("list"))
            }
            Kind::TextsByName | Kind::Section(_) | Kind::SectionsByName(_) => {
                (json!([]), FindingCode::WrongType, "wanted", json!("map"))
            }
            _ => (json!({}), FindingCode::WrongType, "wanted", json!("text")),
        };
        let found = findings_about(map, key.name, Some(value));
        (detail(&found, code, name) != Some(&wanted)).then(|| format!("no {name}={wanted} in {found:?}"))
    });
}

#[test]
fn the_defaults_of_the_reference_are_those_of_the_program() {
    assert_all_keys(|map, _, key| {
        let config = |value| check(&with(map, key.name, value), &Context::default()).config;
        let is_default = |text: &str| {
            config(Some(serde_json::from_str(text).unwrap_or_else(|_| json!(text)))) == config(None)
        };
        match (&key.default, &key.kind) {
            (Some(default), _) => (!is_default(default)).then(|| format!("{default} is not its default")),
            (None, _) if key.need != Need::Optional => None,
            // Its default depends on which devices are configured.
            (None, _) if path(map, key.name) == "stonith.provider" => None,
            (None, Kind::Bool) => ["true", "false"]
                .into_iter()
                .find(|word| is_default(word))
                .map(|word| format!("has the default {word}")),
            (None, Kind::Words(words)) => {
                words.iter().find(|word| is_default(word)).map(|word| format!("has the default {word}"))
            }
            (None, _) => None,
        }
    });
}

#[test]
fn a_key_is_called_required_only_if_no_valid_file_lacks_it() {
    assert_all_keys(|map, keys, key| {
        let is_reported = |file: &str| {
            let path = path(map, key.name).replace("[]", "[0]");
            check(file, &Context::default()).findings.iter().any(|finding| match finding.code {
                FindingCode::MissingKey => finding.key == path,
                FindingCode::ProviderNeeds => finding.details["name"] == key.name,
                _ => false,
            })
        };
        // The section in each of its forms, without the key.
        let lacking = keys.iter().map(|other| {
            let mut section = base(map, other.name);
            section.as_object_mut().unwrap().remove(key.name);
            is_reported(&file(map, section))
        });
        let lacking: Vec<bool> = lacking.collect();
        let is_right = match key.need {
            Need::Optional => !is_reported(&with(map, key.name, None)),
            Need::Required | Need::WhenUsed => !lacking.contains(&false),
            Need::With(_) | Need::Without(_) => lacking.contains(&true) && lacking.contains(&false),
        };
        (!is_right).then(|| format!("is not {:?}", key.need))
    });
}
