//! The documents that `sfha` prints with `--json`, checked against their schemas in `docs/json/`: no field may be
//! missing or undocumented. The tests of the command line read this file, too.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use jsonschema::Validator;
use serde_json::Value;

/// Commands whose document has a schema of their own name, a `-` between their words.
const WITH_OWN_SCHEMA: &[&str] = &[
    "status",
    "nodes",
    "resources",
    "health",
    "history",
    "init",
    "join",
    "secret new",
    "bootstrap",
    "apply",
    "mesh status",
    "mesh token",
    "mesh tokens",
    "mesh rotate-keys",
    "mesh add-peer",
    "mesh peer-config",
    "rotate-secrets",
    "vip list",
    "vip announce",
    "vip test",
    "service list",
    "service logs",
    "volume list",
    "qdevice status",
    "qdevice setup",
    "stonith status",
    "stonith fence",
    "stonith history",
    "stonith test",
    "stonith setup",
    "failover",
    "reload",
    "propagate",
    "protect",
    "drill",
    "alert list",
    "alert test",
    "simulate",
    "config-check",
    "config-example",
    "config-export",
    "doctor",
    "firewall",
    "report",
    "backup",
    "restore",
    "import",
    "version",
];

/// Commands that print no document, or a line for each of many.
const NONE: &[&str] = &["events", "describe", "logs", "run", "completions", "help"];

/// Options of all commands that a value follows.
const OPTIONS_WITH_VALUE: &[&str] = &["--lang", "--socket", "--theme"];

/// Where the schemas are.
pub fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/json")
}

/// The schema of what a command line prints when it succeeds; `None` if it prints no document.
pub fn schema_of(args: &[&str]) -> Option<String> {
    let mut words = Vec::new();
    let mut rest = args.iter();
    while let Some(arg) = rest.next() {
        if OPTIONS_WITH_VALUE.contains(arg) {
            rest.next();
        } else if !arg.starts_with('-') {
            words.push(*arg);
        }
    }
    let first = words.first().copied().unwrap_or("status");
    if NONE.contains(&first) {
        return None;
    }
    let both = words.iter().take(2).copied().collect::<Vec<_>>().join(" ");
    if ["service set", "vip set", "alert add"].contains(&both.as_str()) {
        return Some("apply".to_owned());
    }
    let own = [first, &both].into_iter().find(|name| WITH_OWN_SCHEMA.contains(name));
    Some(own.unwrap_or("done").replace(' ', "-"))
}

/// The violations of a document's schema. Panics if there is no such schema. A guest has no schemas: the tests in the
/// lab check the same documents.
pub fn faults(name: &str, document: &Value) -> Vec<String> {
    if !folder().exists() {
        return Vec::new();
    }
    static VALIDATORS: Mutex<BTreeMap<String, Validator>> = Mutex::new(BTreeMap::new());
    let mut validators = VALIDATORS.lock().unwrap_or_else(PoisonError::into_inner);
    let validator = validators.entry(name.to_owned()).or_insert_with(|| {
        let options = jsonschema::draft202012::options().should_validate_formats(true);
        options.build(&closed(schema(name))).unwrap_or_else(|error| panic!("{name}: {error}"))
    });
    validator
        .iter_errors(document)
        .map(|error| format!("{name} {}: {error}", error.instance_path()))
        .collect()
}

fn schema(name: &str) -> Value {
    let path = folder().join(format!("{name}.schema.json"));
    let text = fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    serde_json::from_str(&text).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The schema, changed to refuse fields that it does not name.
fn closed(mut schema: Value) -> Value {
    match &mut schema {
        Value::Object(fields) => {
            for value in fields.values_mut() {
                *value = closed(value.take());
            }
            // A field may be called that, too.
            let named = fields.get("properties").is_some_and(Value::is_object) && fields.contains_key("type");
            if named && !fields.contains_key("additionalProperties") {
                fields.insert("additionalProperties".to_owned(), Value::Bool(false));
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| *item = closed(item.take())),
        _ => {}
    }
    schema
}
