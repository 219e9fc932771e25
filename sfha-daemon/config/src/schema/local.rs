//! `access:`, `metrics:` and `hooks:`, which are separate on every node.

use sfha_core::config::placeholders;
use sfha_proto::Secret;
use sfha_proto::config::FindingCode;
use sfha_proto::history::EventKind;

use super::{command, is_url, keys, name, not_for, path, section, user, warn_about_secret, warn_about_url};
use crate::local::{Access, Call, Hook, Listen, Local, PLACEHOLDERS, Principal};
use crate::reader::{Fields, Reader, Unit, closest};
use crate::secret_names::may_hold_key;
use crate::template;
use crate::values::is_account;

const MAX_HOOKS: usize = 32;

/// Maximum timeout of a hook, in milliseconds: ten minutes.
const MAX_TIMEOUT_MS: u64 = 10 * 60 * 1000;

pub fn decode(top: &Fields<'_>, reader: &mut Reader<'_>) -> Local {
    let mut local = Local::default();
    if let Some(fields) = section(top, "access", reader) {
        let read = fields.get("read").map(|_| users_and_groups(&fields, "read", reader));
        local.access = Access { read, write: users_and_groups(&fields, "write", reader) };
        warn_about_writers(&local.access.write, &fields, reader);
    }
    if let Some(fields) = section(top, "metrics", reader) {
        local.metrics = reader.parsed(&fields, "listen", FindingCode::BadListen, listen);
    }
    let mut names = std::collections::BTreeMap::new();
    for (index, node) in reader.list(top, "hooks").into_iter().enumerate() {
        let at = format!("hooks[{index}]");
        if index >= MAX_HOOKS {
            let limit = MAX_HOOKS;
            let finding = reader.findings.error(FindingCode::TooMany, &at, node.at);
            finding.with("what", "hooks").with("limit", limit);
            break;
        }
        let Some(fields) = reader.fields(node, &at, keys("hooks[]")) else { continue };
        let Some(hook) = hook(&fields, reader) else { continue };
        if let Some(first) = names.insert(hook.name.clone(), node.at) {
            reader
                .findings
                .error(FindingCode::DuplicateName, &fields.path_of("name"), fields.place("name"))
                .with("name", hook.name.clone())
                .with("first", first.line);
        }
        local.hooks.push(hook);
    }
    local
}

/// They can have every node run any program as root, for example as an OCF agent, and get the keys with a token.
fn warn_about_writers(writers: &[Principal], fields: &Fields<'_>, reader: &mut Reader<'_>) {
    let name = |writer: &Principal| match writer {
        Principal::User(name) => (name != "root").then(|| name.clone()),
        Principal::Group(name) => Some(format!("@{name}")),
    };
    let names: Vec<String> = writers.iter().filter_map(name).collect();
    if !names.is_empty() {
        let (key, at) = (fields.path_of("write"), fields.place("write"));
        reader.findings.warning(FindingCode::WriteIsRoot, &key, at).with("names", names.join(", "));
    }
}

/// Reads a list of users, and of groups with the prefix `@`.
fn users_and_groups(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Vec<Principal> {
    let mut people = Vec::new();
    for (text, at) in reader.texts(fields, key) {
        let (name, group) = text.strip_prefix('@').map_or((text, false), |name| (name, true));
        if !is_account(name) {
            reader.findings.error(FindingCode::BadName, &fields.path_of(key), at).with("value", text);
            continue;
        }
        people.push(if group { Principal::Group(name.to_owned()) } else { Principal::User(name.to_owned()) });
    }
    people
}

fn listen(text: &str) -> Option<Listen> {
    if text.starts_with('/') && !text.contains('\0') {
        return Some(Listen::Path(text.into()));
    }
    text.parse::<std::net::SocketAddr>().ok().filter(|address| address.port() > 0).map(Listen::Address)
}

fn hook(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<Hook> {
    reader.required(fields, "name");
    let name = name(fields, "name", reader);
    let on = kinds(fields, reader);
    let timeout = reader.duration(fields, &[("timeout", Unit::Seconds)], 100..=MAX_TIMEOUT_MS);
    let retries = reader.number(fields, "retries", 0..=100).unwrap_or(2);
    let everywhere = reader.boolean(fields, "everywhere").unwrap_or_default();
    let call = match reader.one_of(fields, &["program", "webhook"]) {
        None => {
            reader.missing(fields, "program");
            return None;
        }
        Some("program") => {
            not_for("program", &["headers_file", "ca_file"], fields, reader);
            program(fields, reader)?
        }
        Some(_) => {
            not_for("webhook", &["user"], fields, reader);
            let headers_file = path(fields, "headers_file", reader);
            let ca_file = path(fields, "ca_file", reader);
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
            Call::Webhook { url: url.into(), headers_file, ca_file }
        }
    };
    let body_template = body_template(fields, reader)?;
    Some(Hook {
        name: name?,
        on: on?,
        call,
        body_template,
        timeout_ms: timeout.unwrap_or(10_000),
        retries: u32::try_from(retries).unwrap_or(u32::MAX),
        everywhere,
    })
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

fn program(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<Call> {
    let user = user(fields, reader);
    Some(Call::Program { command: command(fields, "program", reader)?, user })
}

/// Reads the event kinds of a hook; the inner `None` stands for all kinds.
#[allow(clippy::option_option, reason = "the outer option tells whether the value is valid")]
fn kinds(
    fields: &Fields<'_>,
    reader: &mut Reader<'_>,
) -> Option<Option<std::collections::BTreeSet<EventKind>>> {
    let node = fields.get("on");
    if node.is_none_or(|node| node.text() == Some("all")) {
        return Some(None);
    }
    let mut kinds = std::collections::BTreeSet::new();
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
