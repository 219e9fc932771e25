//! Masks in place of the secrets of an exported file.
//!
//! A mask is a map where a text belongs, so a version that does not know masks refuses the file instead of storing one.

use sfha_core::config::provider::PRIVATE_IPS;
use sfha_proto::config::FindingCode;

use crate::reader::Reader;
use crate::render::{Field, Written};
use crate::secret_names::{is_secret, is_secret_key};
use crate::yaml::{Node, Value};

const KEY: &str = "sfha-secret";
const VALUE: &str = "unchanged";

const MAX_PATH: usize = 1024;

/// Gives the value for the mask at a path, such as `services[db].parameters.password`.
pub type Lookup<'a> = &'a dyn Fn(&str) -> Option<Written>;

pub fn mask() -> Written {
    Written::Bare(format!("{{{KEY}: {VALUE}}}"))
}

/// A valid value, for checking a file without its cluster.
pub fn stand_in(path: &str) -> Written {
    match path.ends_with(".command") && !is_free_form(path.trim_end_matches(".command")) {
        true => Written::texts(&["/bin/true"]),
        false => Written::text("https://example.org/"),
    }
}

/// Visits each value that may be secret, with its path.
pub fn for_each_secret(fields: &mut [Field], path: &str, visit: &mut dyn FnMut(String, &mut Written)) {
    fields.iter_mut().for_each(|(key, value)| descend(path, key, value, visit));
}

fn descend(parent: &str, key: &str, value: &mut Written, visit: &mut dyn FnMut(String, &mut Written)) {
    let path = format!("{parent}.{key}");
    match value {
        Written::Map(fields) => for_each_secret(fields, &path, visit),
        Written::Named(pairs) => pairs.iter_mut().for_each(|(key, value)| descend(&path, key, value, visit)),
        Written::Text(text) if may_be_secret(parent, key, text) => visit(path, value),
        // No rule tells a password from another argument.
        Written::Texts(words) if key == "command" && words.len() > 1 => visit(path, value),
        _ => {}
    }
}

fn may_be_secret(parent: &str, key: &str, text: &str) -> bool {
    // Such as the options of a mount: `user=a,password=b`.
    let sets_secret = text.split([' ', ',', ';']).any(|word| match word.split_once('=') {
        Some((name, _)) => is_secret(name),
        None => word.starts_with('-') && is_secret(word),
    });
    is_secret_key(key) && key != PRIVATE_IPS && !parent.ends_with(".servers")
        || parent.ends_with(".headers")
        || parent.ends_with(".targets")
        || text.contains("://") && text.contains(['?', '@'])
        || is_free_form(parent) && sets_secret
}

fn is_free_form(path: &str) -> bool {
    path.ends_with(".parameters") || path.ends_with(".options")
}

/// Replaces the masks in a tree. Reports those without a value, and then returns `false`.
pub fn fill(node: &mut Node, path: &str, lookup: Lookup<'_>, reader: &mut Reader<'_>) -> bool {
    if node.text_of(KEY) == Some(VALUE) {
        reader.places.masks.insert(node.at.offset);
        match lookup(path) {
            Some(Written::Text(text)) => *node = node.with_text(&text),
            Some(Written::Texts(texts)) => {
                node.value = Value::List(texts.iter().map(|it| node.with_text(it)).collect())
            }
            _ => {
                reader.findings.error(FindingCode::Masked, path, node.at);
                return false;
            }
        }
        return true;
    }
    // Keys and names can be very long, and each value below them would copy the path.
    if path.len() > MAX_PATH {
        return true;
    }
    let mut is_complete = true;
    match &mut node.value {
        Value::Map(pairs) => {
            for (key, value) in pairs {
                let path = format!("{path}.{}", key.text().unwrap_or_default());
                is_complete &= fill(value, path.trim_start_matches('.'), lookup, reader);
            }
        }
        Value::List(items) => {
            for item in items {
                let path = format!("{path}[{}]", item.text_of("name").unwrap_or_default());
                is_complete &= fill(item, &path, lookup, reader);
            }
        }
        Value::Scalar { .. } | Value::Refused => {}
    }
    is_complete
}
