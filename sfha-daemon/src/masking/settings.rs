//! What a report shows of `config.yml`, the state and the other files with settings.
//!
//! Operators put passwords anywhere: in a check's arguments, in a URL, in an agent's parameter, in a comment. So a value
//! is only shown if its key is in [`PUBLIC`]. A setting that is added later is hidden until it is listed there.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::Path;

use serde_yaml::{Mapping, Value};

use super::mask::HIDDEN;

/// Keys whose values are never secret, in `config.yml` and then in the files that sfha writes. Keys that end in
/// [`PUBLIC_ENDS`] are public, too.
const PUBLIC: &str = "
    agent algorithm apart attempts backoff backoff_max cidr device elsewhere failure_expiry failures_before_unhealthy
    fence_delay_on_node_left fingerprint first folder gateway group head_start host interface interval ip label level levels
    listen max_fences_per_5min method min_delay_between_fence model name off_values on on_stop_failure on_values
    only operate plug port prefer priority provider pve_node read recheck record resource restart_service restarts retries
    retry_delay routes service standby_unit start_grace startup_grace_period status status_path successes_before_healthy
    test_interval then timeout tls token_id track type unit user verify_interval via vip vmid watchdog_margin
    when_unhealthy with write driver max_lag min_copies source

    address all answer by ca-file cause cluster code endpoint fenced fingerprints guest held lan_address links mtu
    network next_key node off old_key path phase profile proof public_key resources restart_unit stage trust version
    what data_id site do end login problem snapshot step follows language home outcome culprit";

const PUBLIC_ENDS: [&str; 3] = ["_file", "_ms", "_timeout"];

/// Keys whose values are shown up to the port.
const URLS: [&str; 4] = ["api_url", "api_urls", "target", "url"];

/// Keys whose values are shown up to the program.
const COMMANDS: [&str; 2] = ["command", "program"];

/// Maps whose keys are chosen by the operator: a public name means nothing there.
const FREE_FORM: [&str; 4] = ["headers", "options", "parameters", "via_options"];

/// Maps whose keys are the names of their entries, and say nothing about the values.
const BY_NAME: [&str; 10] = [
    "agents",
    "checks",
    "fence_agents",
    "invites",
    "nodes",
    "operations",
    "peers",
    "services",
    "vip_checks",
    "vips",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// Edited by operators.
    Yaml,
    /// Written by sfha, which stores what operators wrote as strings. Numbers are its own.
    Json,
}

/// The values of the files that were seen so far.
#[derive(Debug, Default)]
pub struct Values {
    shown: BTreeSet<String>,
    hidden: BTreeSet<String>,
}

impl Values {
    /// The text of a file for the report, without comments. Of a file that cannot be parsed, only the place of the error.
    pub fn redact(&mut self, text: &str, format: Format) -> String {
        let text = text.trim_start_matches('\u{feff}');
        let parsed = match format {
            Format::Yaml => serde_yaml::from_str(text).map_err(|error| error.location().map(|at| at.line())),
            Format::Json => serde_json::from_str(text).map_err(|error| Some(error.line())),
        };
        match (parsed.map(|value| self.value(value, "", format)), format) {
            (Ok(value), Format::Yaml) => serde_yaml::to_string(&value).unwrap_or_default(),
            (Ok(value), Format::Json) => serde_json::to_string_pretty(&value).unwrap_or_default(),
            (Err(line), _) => {
                self.hide(text);
                format!("{HIDDEN}: cannot be parsed, line {}\n", line.unwrap_or(1))
            }
        }
    }

    /// The hidden values, which programs may have written to the log.
    pub fn hidden(&self) -> impl Iterator<Item = &str> {
        self.hidden.iter().map(String::as_str)
    }

    /// Whether a text is in plain view anyway, and would be missed in the log: an argument can be a unit or an address.
    pub fn is_harmless(&self, text: &str) -> bool {
        self.shown.contains(text) || text.parse::<IpAddr>().is_ok()
    }

    fn value(&mut self, value: Value, key: &str, format: Format) -> Value {
        match value {
            Value::Null | Value::Bool(_) => value,
            Value::Number(_) if format == Format::Json || is_public(key) => value,
            Value::String(text) if is_public(key) => self.show(text),
            Value::String(text) if URLS.contains(&key) => {
                let origin = origin(&text);
                if origin != text {
                    self.hide(&text);
                }
                self.show(origin)
            }
            Value::String(text) if COMMANDS.contains(&key) && is_program(&text) => self.show(text),
            Value::Sequence(words) if COMMANDS.contains(&key) => {
                let word = |(index, word)| match word {
                    Value::String(_) if index == 0 => self.value(word, key, format),
                    word => self.hide_all(&word),
                };
                words.into_iter().enumerate().map(word).collect()
            }
            Value::Sequence(items) => {
                // In `config.yml`, VIPs and services are lists.
                let key = if BY_NAME.contains(&key) { "" } else { key };
                items.into_iter().map(|item| self.value(item, key, format)).collect()
            }
            Value::Mapping(map) => Value::Mapping(self.map(map, key, format)),
            other => self.hide_all(&other),
        }
    }

    fn map(&mut self, map: Mapping, key: &str, format: Format) -> Mapping {
        let mut shown = Mapping::new();
        for (name, value) in map {
            let name = scalar(&name);
            // A slip such as `{password:x}` turns a value into a key without a value.
            if !is_name(&name) || value.is_null() && format == Format::Yaml && !is_public(&name) {
                self.hide(&name);
                self.hide_all(&value);
                shown.insert(HIDDEN.into(), Value::Null);
                continue;
            }
            let value = match key {
                "targets" => self.hide_all(&value),
                _ if FREE_FORM.contains(&key) && !name.ends_with("_file") => self.hide_all(&value),
                _ if BY_NAME.contains(&key) => {
                    // The state's agents have a `program`; those of a node have only options.
                    let is_options =
                        key == "agents" && value.get("parameters").or(value.get("program")).is_none();
                    self.value(value, if is_options { "options" } else { "" }, format)
                }
                _ => self.value(value, &name, format),
            };
            shown.insert(self.show(name), value);
        }
        shown
    }

    fn show(&mut self, text: String) -> Value {
        self.shown.insert(text.clone());
        Value::String(text)
    }

    fn hide(&mut self, text: &str) {
        self.hidden.insert(text.to_owned());
    }

    fn hide_all(&mut self, value: &Value) -> Value {
        match value {
            Value::Sequence(items) => items.iter().for_each(|item| drop(self.hide_all(item))),
            Value::Mapping(map) => map.values().for_each(|item| drop(self.hide_all(item))),
            other => self.hide(&scalar(other)),
        }
        HIDDEN.into()
    }
}

fn scalar(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Number(number) => number.to_string(),
        _ => String::new(),
    }
}

fn is_public(key: &str) -> bool {
    PUBLIC.split_whitespace().any(|public| public == key) || PUBLIC_ENDS.iter().any(|end| key.ends_with(end))
}

fn is_name(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.@".contains(c))
}

/// Whether this is a path or the name of a fence agent, and no command line.
fn is_program(text: &str) -> bool {
    (Path::new(text).is_absolute() || text.starts_with("fence_")) && !text.contains(char::is_whitespace)
}

/// A URL or `HOST:PORT` without user, password, path and query.
fn origin(url: &str) -> String {
    let scheme =
        ["http://", "https://"].into_iter().find(|scheme| url.starts_with(scheme)).unwrap_or_default();
    let rest = &url[scheme.len()..];
    let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
    let (user, host) = authority.rsplit_once('@').map_or((false, authority), |(_, host)| (true, host));
    // A password with a slash looks like the end of the host.
    if path.contains('@') || !host.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:[]".contains(c)) {
        return format!("{scheme}{HIDDEN}");
    }
    let user = if user { format!("{HIDDEN}@") } else { String::new() };
    let path = if path.len() > 1 { format!("/{HIDDEN}") } else { path.to_owned() };
    format!("{scheme}{user}{host}{path}")
}

#[cfg(test)]
mod tests;
