//! Values and rules that several sections have.

use std::collections::{BTreeMap, BTreeSet};

use sfha_core::state::command::check_name;
use sfha_proto::config::FindingCode;

use crate::reader::{Fields, Reader};
use crate::reference::Kind;
use crate::render::Written;
use crate::table::value::{Value, list, parsed};
use crate::values::is_account;
use crate::yaml::Mark;

/// Maximum of most durations, in milliseconds.
pub const DAY_MS: u64 = 24 * 60 * 60 * 1000;

/// Maximum number of consecutive results, and of restarts.
pub const MAX_COUNT: u64 = 1000;

/// The name of a cluster, node or resource.
pub fn name() -> Value<String> {
    Value::new(Kind::Name, read_name, Written::text)
}

/// An absolute path.
pub fn path() -> Value<String> {
    Value::new(Kind::Path, read_path, Written::text)
}

pub fn unit() -> Value<String> {
    parsed(Kind::Unit, FindingCode::BadUnit, unit_name)
}

/// Names of nodes, each once.
pub fn nodes() -> Value<Vec<String>> {
    list(read_nodes)
}

pub fn read_name(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Option<String> {
    reader.parsed(fields, key, FindingCode::BadName, |text| {
        check_name(key, text).is_ok().then(|| text.to_owned())
    })
}

pub fn read_path(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Option<String> {
    reader.parsed(fields, key, FindingCode::BadPath, |text| {
        (text.starts_with('/') && !text.contains('\0')).then(|| text.to_owned())
    })
}

/// Reads the name of the user that runs a program. Whether it exists is known only on the node that runs it.
pub fn read_user(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<String> {
    reader.parsed(fields, "user", FindingCode::BadName, |text| is_account(text).then(|| text.to_owned()))
}

/// Reads a program, by its absolute path, and its arguments.
pub fn read_command(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Option<Vec<String>> {
    let words = reader.texts(fields, key);
    let path = fields.path_of(key);
    match words.first() {
        None => {
            reader.findings.error(FindingCode::EmptyCommand, &path, fields.place(key));
            None
        }
        Some((program, at)) if !program.starts_with('/') => {
            reader.findings.error(FindingCode::BadPath, &path, *at).with("value", *program);
            None
        }
        Some(_) => Some(words.into_iter().map(|(word, _)| word.to_owned()).collect()),
    }
}

pub fn read_required_name(fields: &Fields<'_>, reader: &mut Reader<'_>) -> Option<String> {
    reader.required(fields, "name")?;
    read_name(fields, "name", reader)
}

fn read_nodes(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Vec<String> {
    let path = fields.path_of(key);
    let mut nodes: Vec<String> = Vec::new();
    let mut seen = BTreeSet::new();
    for (node, at) in reader.texts(fields, key) {
        if check_name(key, node).is_err() {
            reader.findings.error(FindingCode::BadName, &path, at).with("value", node);
        } else if !seen.insert(node) {
            reader
                .findings
                .error(FindingCode::DuplicateName, &path, at)
                .with("name", node)
                .with("first", at.line);
        } else {
            reader.places.nodes.push((path.clone(), node.to_owned(), at));
            nodes.push(node.to_owned());
        }
    }
    nodes
}

/// Reads texts whose keys are names chosen by the operator. The values may be secret, so they are not reported.
pub fn read_texts(fields: &Fields<'_>, name: &str, reader: &mut Reader<'_>) -> BTreeMap<String, String> {
    let mut texts = BTreeMap::new();
    let Some(node) = fields.get(name) else { return texts };
    let path = fields.path_of(name);
    for (name, key, value) in reader.named(node, &path) {
        match value.text() {
            Some(text) => drop(texts.insert(name.to_owned(), text.to_owned())),
            None => {
                let found = value.kind();
                let finding =
                    reader.findings.error(FindingCode::WrongType, &format!("{path}.{name}"), key.at);
                finding.with("wanted", "text").with("found", found);
            }
        }
    }
    texts
}

/// Reads names of VIPs and services: one, or a list without duplicates.
pub fn read_resources(fields: &Fields<'_>, key: &str, reader: &mut Reader<'_>) -> Vec<(String, Mark)> {
    let mut names: Vec<(String, Mark)> = Vec::new();
    let mut seen = BTreeMap::new();
    for (name, at) in reader.one_or_more(fields, key) {
        match seen.insert(name, at) {
            None => names.push((name.to_owned(), at)),
            Some(first) => {
                let first = first.line;
                reader
                    .findings
                    .error(FindingCode::DuplicateName, &fields.path_of(key), at)
                    .with("name", name)
                    .with("first", first);
            }
        }
    }
    names
}

/// The full name of a unit that can be a service.
pub fn unit_name(text: &str) -> Option<String> {
    sfha_core::unit::whole_name(text).filter(|name| !sfha_core::unit::is_own(name))
}

/// Reports the keys that an entry of this kind cannot have.
pub fn not_for(kind: &str, keys: &[&str], fields: &Fields<'_>, reader: &mut Reader<'_>) {
    for key in keys.iter().filter(|key| fields.get(key).is_some()) {
        let (path, at) = (fields.path_of(key), fields.place(key));
        reader.findings.error(FindingCode::NotForType, &path, at).with("name", *key).with("kind", kind);
    }
}

/// Warns that the file itself contains a secret. [`crate::Checked::in_file`] removes this if the file is protected.
pub fn warn_about_secret(fields: &Fields<'_>, name: &str, reader: &mut Reader<'_>) {
    let (key, at) = (fields.path_of(name), fields.place(name));
    if !reader.places.masks.contains(&at.offset) {
        reader.findings.warning(FindingCode::SecretInFile, &key, at).with("name", name);
    }
}

/// Whether this is an HTTP or HTTPS URL with a host and without credentials.
pub fn is_url(text: &str) -> bool {
    let Ok(uri) = text.parse::<http::Uri>() else { return false };
    let host = uri.authority().is_some_and(|authority| {
        !authority.host().is_empty() && !authority.as_str().contains('@') && authority.port_u16() != Some(0)
    });
    matches!(uri.scheme_str(), Some("http" | "https")) && host
}

/// Whether a URL that passes [`is_url`] cannot work: its port is out of range, or it has a space of some kind.
pub fn is_unusable_url(url: &str) -> bool {
    let has_bad_port = |authority: &http::uri::Authority| {
        authority.port_u16().is_none() && authority.as_str().trim_end_matches(':') != authority.host()
    };
    let uri = url.parse::<http::Uri>();
    url.contains(crate::text::is_blank) || uri.is_ok_and(|uri| uri.authority().is_some_and(has_bad_port))
}

/// The URL may contain a secret, so it is not reported.
pub fn warn_about_url(url: &str, key: &str, at: Mark, reader: &mut Reader<'_>) {
    if is_unusable_url(url) {
        reader.findings.warning(FindingCode::BadUrl, key, at).with("value", "…");
    }
}

/// Warns of a setting of the original program that is `false`: sfha always needs quorum.
pub fn warn_about_quorum(fields: &Fields<'_>, name: &str, reader: &mut Reader<'_>) {
    if reader.boolean(fields, name) == Some(false) {
        reader.findings.warning(FindingCode::QuorumAlways, &fields.path_of(name), fields.place(name));
    }
}
