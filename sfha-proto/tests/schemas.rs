//! `docs/json/` is generated from the types. `SFHA_RENEW=1` (`make reference`) rewrites it.

#![allow(clippy::unwrap_used, reason = "these are tests, their helpers included")]

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{JsonSchema, Schema};
use serde_json::Value;
use sfha_proto::bootstrap::{Bootstrapped, SecretMade};
use sfha_proto::carrier::VipTested;
use sfha_proto::config::{Applied, Exported, Propagated, Reloaded};
use sfha_proto::documents::*;
use sfha_proto::fencing::{FencingHistory, FencingPlan, FencingStatus, FencingTested};
use sfha_proto::firewall::Firewall;
use sfha_proto::history::{History, HistoryEvent};
use sfha_proto::inspect::ServiceLog;
use sfha_proto::mesh::{Joined, MeshStatus, TokenMade};
use sfha_proto::message::{FailoverDone, RotateDone, VipsAnnounced};
use sfha_proto::simulate::Simulation;

#[derive(JsonSchema)]
#[schemars(untagged)]
#[allow(dead_code, reason = "only its schema is used")]
enum Either<A, B> {
    First(A),
    Second(B),
}

#[derive(JsonSchema)]
struct NoResults {}

/// A failure has the results, too.
type OrFailed<T> = Either<Versioned<T>, Failed<'static, T>>;

/// The text of each schema, by name.
fn schemas() -> BTreeMap<&'static str, String> {
    BTreeMap::from([
        (
            "apply",
            schema::<Applied<ReloadWarning>>("sfha apply, sfha service set and sfha vip set, with --json"),
        ),
        ("bootstrap", schema::<Versioned<Bootstrapped<'_>>>("sfha bootstrap --json")),
        ("secret-new", schema::<Versioned<SecretMade<'_>>>("sfha secret new --json")),
        ("backup", schema::<Versioned<Backup<'_>>>("sfha backup FILE --json")),
        (
            "config-check",
            schema::<Versioned<ConfigChecked<'_>>>(
                "sfha config-check --json; a file with an error is a failure",
            ),
        ),
        ("config-example", schema::<Versioned<ConfigExample<'_>>>("sfha config-example --json")),
        ("config-export", schema::<Versioned<Exported>>("sfha config-export --json")),
        ("service-logs", schema::<Versioned<ServiceLog>>("sfha service logs NAME --json")),
        ("doctor", schema::<Doctor<'_>>("sfha doctor --json")),
        ("done", schema::<Versioned<Done>>("every change that has no result, with --json")),
        ("error", schema::<Failed<'_, NoResults>>("every command that fails, with --json")),
        ("event", schema::<HistoryEvent>("one line of sfha events --json, and what hooks receive")),
        ("failover", schema::<FailoverDone>("sfha failover --json")),
        ("firewall", schema::<Firewall>("sfha firewall [open|close] --json")),
        ("health", schema::<Versioned<Health<'_>>>("sfha health --json")),
        ("history", schema::<History>("sfha history --json")),
        ("import", schema::<Versioned<Import<'_>>>("sfha import PROGRAM FILE --json")),
        ("init", schema::<Either<TokenMade, Versioned<NoToken<'_>>>>("sfha init --json")),
        ("join", schema::<Joined>("sfha join --json")),
        ("mesh-add-peer", schema::<Versioned<PeerAdded<'_>>>("sfha mesh add-peer --json")),
        ("mesh-peer-config", schema::<Versioned<PeerAdded<'_>>>("sfha mesh peer-config NAME --json")),
        ("rotate-secrets", schema::<sfha_proto::message::SecretsRotated>("sfha rotate-secrets --json")),
        ("mesh-rotate-keys", schema::<RotateDone>("sfha mesh rotate-keys --json")),
        ("mesh-status", schema::<MeshStatus>("sfha mesh status --json")),
        ("mesh-token", schema::<TokenMade>("sfha mesh token --json")),
        ("mesh-tokens", schema::<Versioned<Tokens<'_>>>("sfha mesh tokens --json")),
        ("nodes", schema::<Versioned<Nodes<'_>>>("sfha nodes --json")),
        ("propagate", schema::<Propagated>("sfha propagate --json")),
        ("drill", schema::<OrFailed<sfha_proto::drill::DrillReport>>("sfha drill --json")),
        ("alert-list", schema::<Versioned<sfha_proto::alert::AlertList>>("sfha alert list --json")),
        ("alert-test", schema::<OrFailed<sfha_proto::alert::AlertsTested>>("sfha alert test --json")),
        ("protect", schema::<Versioned<sfha_proto::protect::ProtectPlan>>("sfha protect --json")),
        ("qdevice-setup", schema::<Versioned<DeviceSetup<'_>>>("sfha qdevice setup --json")),
        ("qdevice-status", schema::<Versioned<DeviceStatus<'_>>>("sfha qdevice status --json")),
        ("reload", schema::<Reloaded<ReloadWarning>>("sfha reload --json")),
        ("report", schema::<Versioned<Report<'_>>>("sfha report --json")),
        ("resources", schema::<Versioned<Resources<'_>>>("sfha resources --json")),
        ("restore", schema::<Versioned<Restore<'_>>>("sfha restore FILE --json")),
        ("service-list", schema::<Versioned<Services<'_>>>("sfha service list --json")),
        ("simulate", schema::<Simulation>("sfha simulate EVENT... --json")),
        ("status", schema::<Status<'_>>("sfha status --json")),
        (
            "stonith-fence",
            schema::<Either<FencingPlan, Fenced<'_>>>(
                "sfha stonith fence NODE --json; phase and proof are absent with --dry-run",
            ),
        ),
        ("stonith-history", schema::<FencingHistory>("sfha stonith history --json")),
        ("stonith-setup", schema::<Versioned<FencingSetup<'_>>>("sfha stonith setup --json")),
        ("stonith-status", schema::<FencingStatus>("sfha stonith status --json")),
        (
            "stonith-test",
            schema::<Either<FencingTested, Failed<'_, FencingTested>>>("sfha stonith test --json"),
        ),
        ("version", schema::<Versioned<Version<'_>>>("sfha version --json")),
        ("volume-list", schema::<Versioned<sfha_proto::volume::Volumes<'_>>>("sfha volume list --json")),
        ("vip-announce", schema::<VipsAnnounced>("sfha vip announce --json")),
        ("vip-list", schema::<Versioned<Vips<'_>>>("sfha vip list --json")),
        ("vip-test", schema::<Either<VipTested, Failed<'_, VipTested>>>("sfha vip test --json")),
    ])
}

fn schema<T: JsonSchema>(title: &str) -> String {
    let settings = SchemaSettings::draft2020_12()
        .for_serialize()
        .with_transform(RecursiveTransform(forbid_null_in_omitted_fields))
        .with_transform(RecursiveTransform(make_later_fields_optional))
        .with_transform(RecursiveTransform(tidy));
    let mut schema = settings.into_generator().into_root_schema_for::<T>();
    schema.insert("title".to_owned(), title.into());
    serde_json::to_string_pretty(&schema).unwrap() + "\n"
}

/// A field that is marked with `since` is missing in the documents of older versions, which stay valid.
fn make_later_fields_optional(schema: &mut Schema) {
    let mut later = Vec::new();
    for (name, field) in fields(schema) {
        if let Some(Value::String(version)) = field.as_object_mut().and_then(|field| field.remove("since")) {
            let text = field["description"].as_str().unwrap_or_default();
            field["description"] = format!("{text} Always present since {version}.").into();
            later.push(Value::from(name.as_str()));
        }
    }
    if let Some(Value::Array(required)) = schema.get_mut("required") {
        required.retain(|name| !later.contains(name));
    }
}

fn fields(schema: &mut Schema) -> impl Iterator<Item = (&String, &mut Value)> {
    schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten()
}

/// A field that is left out when it has no value is never `null`, unless a released schema has allowed it (`nullable`).
fn forbid_null_in_omitted_fields(schema: &mut Schema) {
    let required = schema.get("required").and_then(Value::as_array).cloned().unwrap_or_default();
    for (_, field) in fields(schema).filter(|(name, _)| !required.contains(&name.as_str().into())) {
        if field.as_object_mut().and_then(|field| field.remove("nullable")).is_some() {
            continue;
        }
        if let Some(Value::Array(types)) = field.get("type") {
            field["type"] = types[0].clone();
        } else if let Some(options) = field.as_object_mut().and_then(|field| field.remove("anyOf")) {
            field["$ref"] = options[0]["$ref"].clone();
        }
    }
}

/// Removes what only concerns Rust: formats such as `uint32`, defaults for reading, links and line breaks.
fn tidy(schema: &mut Schema) {
    schema.remove("default");
    if schema.get("format").is_some_and(|format| format != "date-time") {
        schema.remove("format");
    }
    if let Some(Value::String(text)) = schema.remove("description").filter(|text| text != "") {
        let text = text.replace("[`", "`").replace("`]", "`");
        schema.insert("description".to_owned(), text.split_whitespace().collect::<Vec<_>>().join(" ").into());
    }
}

#[test]
fn the_schemas_are_up_to_date() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/json");
    let schemas = schemas();
    let mut outdated = Vec::new();
    for (name, text) in &schemas {
        let path = folder.join(format!("{name}.schema.json"));
        if std::env::var_os("SFHA_RENEW").is_some() {
            fs::write(&path, text).unwrap();
        }
        if fs::read_to_string(&path).ok().as_ref() != Some(text) {
            outdated.push(name);
        }
    }
    assert!(outdated.is_empty(), "run `make reference` to rewrite {outdated:?}");
    for entry in fs::read_dir(folder).unwrap() {
        let file = entry.unwrap().file_name().into_string().unwrap();
        let name = file.strip_suffix(".schema.json");
        assert!(name.is_none_or(|name| schemas.contains_key(name)), "{file} is not generated from a type");
    }
}

/// Collects what a schema says about each field, in the words of `released.txt`.
fn collect(schema: &Value, root: &Value, path: &str, fields: &mut BTreeMap<String, BTreeSet<String>>) {
    let list = |key: &str| match schema.get(key) {
        Some(Value::Array(values)) => values.iter().collect(),
        other => Vec::from_iter(other),
    };
    let texts =
        |key: &str| list(key).into_iter().filter_map(Value::as_str).map(str::to_owned).collect::<Vec<_>>();
    let null = list("enum").contains(&&Value::Null).then(|| "null".to_owned());
    let codes = texts("enum").into_iter().chain(texts("const")).chain(null).map(|code| format!("={code}"));
    fields.entry(path.to_owned()).or_default().extend(texts("type").into_iter().chain(codes));
    let referenced = texts("$ref").into_iter().map(|to| root.pointer(&to[1..]).unwrap());
    for part in referenced.chain(["anyOf", "oneOf", "allOf"].into_iter().flat_map(list)) {
        collect(part, root, path, fields);
    }
    for (key, suffix) in [("items", "[]"), ("additionalProperties", ".*")] {
        if let Some(part) = schema.get(key) {
            collect(part, root, &format!("{path}{suffix}"), fields);
        }
    }
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        collect(field, root, &format!("{path}.{name}"), fields);
    }
    for name in texts("required") {
        fields.entry(format!("{path}.{name}")).or_default().insert("required".to_owned());
    }
}

#[test]
fn no_field_or_code_of_a_release_is_renamed_or_removed() {
    let mut fields = BTreeMap::new();
    for (name, text) in schemas() {
        let schema: Value = serde_json::from_str(&text).unwrap();
        collect(&schema, &schema, name, &mut fields);
    }
    let mut missing = Vec::new();
    for line in include_str!("released.txt").lines().filter(|line| !line.starts_with('#')) {
        let mut words = line.split(' ');
        let path = words.next().unwrap();
        match fields.get(path) {
            Some(now) => {
                missing.extend(words.filter(|word| !now.contains(*word)).map(|word| format!("{path} {word}")))
            }
            None => missing.push(path.to_owned()),
        }
    }
    assert!(missing.is_empty(), "programs rely on these: {missing:#?}");
}
