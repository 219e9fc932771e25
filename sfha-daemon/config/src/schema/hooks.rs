//! `hooks:`, which are separate on every node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use sfha_core::config::placeholders;
use sfha_proto::Secret;
use sfha_proto::config::FindingCode;
use sfha_proto::history::EventKind;

use super::common::{
    is_url, not_for, read_command, read_name, read_path, read_user, warn_about_secret, warn_about_url,
};
use crate::local::{Hook, HookTarget, PLACEHOLDERS};
use crate::reader::{Fields, Reader, closest};
use crate::reference::{Kind, Need};
use crate::secret_names::may_hold_key;
use crate::table::value::{Value, duration, flag, number};
use crate::table::{Key, Table};
use crate::template;

const MAX_HOOKS: usize = 32;

/// Maximum timeout of a hook, in milliseconds: ten minutes.
const MAX_TIMEOUT_MS: u64 = 10 * 60 * 1000;

type Row = Key<Hook>;

/// [`hook`] reads the custom keys: a hook is left out if one of them is invalid.
static KEYS: LazyLock<Table<Hook>> = LazyLock::new(|| {
    let keys = [
        Row::custom("name", Kind::Name).required(),
        Row::custom("on", Kind::List).default("all"),
        Row::custom("program", Kind::List).needed(Need::Without(&["webhook"])),
        Row::custom("user", Kind::Name),
        Row::custom("webhook", Kind::Url),
        Row::custom("headers_file", Kind::Path),
        Row::custom("ca_file", Kind::Path),
        Row::custom("body_template", Kind::Text),
        Row::field("timeout", duration(100..=MAX_TIMEOUT_MS), |it| &mut it.timeout_ms),
        Row::field("retries", number(0..=100), |it| &mut it.retries),
        Row::field("everywhere", flag(), |it| &mut it.everywhere),
    ];
    let blank = Hook {
        name: String::new(),
        on: None,
        target: HookTarget::Program { command: Vec::new(), user: None },
        body_template: None,
        timeout_ms: 10_000,
        // The retries span a minute, which outlasts a failover of the receiver or of its DNS.
        retries: 6,
        everywhere: false,
    };
    Table::new(blank, keys)
});

pub fn all() -> Value<Vec<Hook>> {
    Value::read_only(Kind::ListOfSections(KEYS.describe()), |file, key, reader| {
        Some(hooks(file, key, reader))
    })
}

fn hooks(file: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Vec<Hook> {
    let mut hooks = Vec::new();
    let mut names = BTreeMap::new();
    for (index, node) in reader.list(file, key).into_iter().enumerate() {
        let at = format!("{key}[{index}]");
        if index >= MAX_HOOKS {
            let finding = reader.findings.error(FindingCode::TooMany, &at, node.at);
            finding.with("what", key).with("limit", MAX_HOOKS);
            break;
        }
        let Some(fields) = KEYS.fields(node, &at, reader) else { continue };
        let Some(hook) = hook(&fields, reader) else { continue };
        if let Some(first) = names.insert(hook.name.clone(), node.at) {
            reader
                .findings
                .error(FindingCode::DuplicateName, &fields.path_of("name"), fields.place("name"))
                .with("name", hook.name.clone())
                .with("first", first.line);
        }
        hooks.push(hook);
    }
    hooks
}

fn hook(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<Hook> {
    reader.required(fields, "name");
    let (name, on) = (read_name(fields, "name", reader), kinds(fields, reader));
    let rest = KEYS.read(fields, reader)?;
    let target = target(fields, reader)?;
    let body_template = body_template(fields, reader)?;
    Some(Hook { name: name?, on: on?, target, body_template, ..rest })
}

fn target(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<HookTarget> {
    match reader.one_of(fields, &["program", "webhook"]) {
        None => {
            reader.missing(fields, "program");
            None
        }
        Some("program") => {
            not_for("program", &["headers_file", "ca_file"], fields, reader);
            let user = read_user(fields, reader);
            Some(HookTarget::Program { command: read_command(fields, "program", reader)?, user })
        }
        Some(_) => {
            not_for("webhook", &["user"], fields, reader);
            let headers_file = read_path(fields, "headers_file", reader);
            let ca_file = read_path(fields, "ca_file", reader);
            let url = reader.text(fields, "webhook")?;
            if !is_url(url) {
                // The URL may contain a secret, so it is not reported.
                let (key, at) = (fields.path_of("webhook"), fields.place("webhook"));
                reader.findings.error(FindingCode::BadUrl, &key, at).with("value", "…");
                return None;
            }
            warn_about_url(url, &fields.path_of("webhook"), fields.place("webhook"), reader);
            if may_hold_key(url) {
                warn_about_secret(fields, "webhook", reader);
            }
            Some(HookTarget::Webhook { url: url.into(), headers_file, ca_file })
        }
    }
}

/// Reads the template; the inner `None` stands for the event as JSON.
#[allow(clippy::option_option, reason = "the outer option tells whether the value is valid")]
fn body_template(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<Option<Secret<String>>> {
    if fields.get("body_template").is_none() {
        return Some(None);
    }
    let text = reader.text(fields, "body_template")?;
    let (path, at) = (fields.path_of("body_template"), fields.place("body_template"));
    let names = placeholders::names(text);
    if let Some(name) = names.into_iter().find(|name| !PLACEHOLDERS.contains(&name.as_str())) {
        let allowed = PLACEHOLDERS.join(", ");
        let finding = reader.findings.error(FindingCode::BadPlaceholder, &path, at);
        finding.with("name", name).with("allowed", allowed);
        return None;
    }
    if template::is_json(text)
        && let Err(error) =
            serde_json::from_str::<serde_json::Value>(&template::fill(text, |_| String::new()))
    {
        // Only the place: the text may contain a key.
        let cause = format!("{}:{}", error.line(), error.column());
        reader.findings.error(FindingCode::BadJson, &path, at).with("cause", cause);
        return None;
    }
    Some(Some(text.into()))
}

/// Reads the event kinds of a hook; the inner `None` stands for all kinds.
#[allow(clippy::option_option, reason = "the outer option tells whether the value is valid")]
fn kinds(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<Option<BTreeSet<EventKind>>> {
    let node = fields.get("on");
    if node.is_none_or(|node| node.text() == Some("all")) {
        return Some(None);
    }
    let mut kinds = BTreeSet::new();
    let texts = reader.texts(fields, "on");
    if let [("all", _)] = texts[..] {
        return Some(None);
    }
    for (text, at) in texts {
        match EventKind::named(text) {
            None if text == "all" => {
                kinds.extend(EventKind::ALL.iter().filter(|kind| **kind != EventKind::RoleChanged))
            }
            Some(kind) => {
                kinds.insert(kind);
            }
            None => {
                let names: Vec<String> = EventKind::ALL.iter().map(|kind| kind.as_str()).collect();
                reader
                    .findings
                    .error(FindingCode::NotAllowed, &fields.path_of("on"), at)
                    .with("value", text)
                    .with_some("suggestion", closest(text, names.iter().map(String::as_str)))
                    .with("allowed", names.join(", "));
                return None;
            }
        }
    }
    if kinds.is_empty() {
        reader.bad(fields, "on", FindingCode::NotAllowed).with("allowed", "all");
        return None;
    }
    Some(Some(kinds))
}
